/*
 * batch_file - reads the keys of a batch job from a file that a program or a person has written (docs/reference/input-files.md).
 *
 * Where a line has two readings, it asks the store about the other one, and refuses the list if that object exists.
 */
#ifndef TOOLS_CLI_BUCKETS_BATCH_FILE_H
#define TOOLS_CLI_BUCKETS_BATCH_FILE_H

#include "tools/cli/buckets/batch_list.h"

#include <stdio.h>

struct batch_file {
    FILE *stream;
    const char *name;     /* for messages */
    const char *bucket;   /* each line is one key of this bucket; NULL: lines are as key_line.h says */
    const char *encoding; /* "url" or "raw"; NULL: not stated */
};

MUST_CHECK enum errc batch_file_read(const struct batch_file *file, struct batch_list *list, struct error *e);

#endif
