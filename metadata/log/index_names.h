/* index_names - lists the files of a metadata directory that are named by a prefix and a log index. Calls block. */
#ifndef METADATA_LOG_INDEX_NAMES_H
#define METADATA_LOG_INDEX_NAMES_H

#include "common/base/env.h"

#define LOG_SEGMENT_PREFIX "log-"
#define LOG_ARCHIVE_PREFIX "retained-"
#define CHECKPOINT_PREFIX  "checkpoint-"

struct index_names {
    uint64_t *indexes; /* ascending */
    size_t count;
};

/* The list is empty after an error. */
MUST_CHECK enum errc index_names_list(struct env *env, const char *dir, const char *prefix, struct index_names *ret_names, struct error *e);
void index_names_free(struct index_names *names);
char *index_names_path(const char *dir, const char *prefix, uint64_t index); /* gives */

#endif
