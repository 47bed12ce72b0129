/*
 * batch_verb - `cairn batch`, and `cairn bucket clone` and `snapshot`: each begins a job.
 */
#ifndef TOOLS_CLI_BUCKETS_BATCH_VERB_H
#define TOOLS_CLI_BUCKETS_BATCH_VERB_H

#include "tools/cli/admin_options.h"

struct clone_options {
    const char *at, *report, *rate; /* NULL: not given */
    bool waits;
};

/* The arguments are "clone" or "snapshot", the bucket, and the new one's name, which a snapshot may lack. Gives the exit status. */
int batch_clone(const struct admin_options *options, const struct clone_options *clone);

#endif
