/*
 * batch_list - sends a list of keys to the job that is to work on it. The job begins with the first key, which says the bucket, and runs
 * when the last one is there; where the list turns out to be wrong it is canceled, and has changed nothing.
 */
#ifndef TOOLS_CLI_BUCKETS_BATCH_LIST_H
#define TOOLS_CLI_BUCKETS_BATCH_LIST_H

#include "tools/cli/admin_http.h"
#include "tools/cli/security/key_line.h"

#include <stdio.h>

struct batch_list {
    const struct admin_connection *options;
    json_t *body;        /* of the job, without its source; borrowed */
    const char *bucket;  /* lines are keys as they are, of this bucket; NULL: they are as key_line.h says */
    json_t *job;         /* as it was answered last; NULL: there is none yet */

    /* its own */
    json_t *keys;        /* that wait to be sent */
    size_t waiting_bytes;
    long long sent;
};

MUST_CHECK enum errc batch_list_add(struct batch_list *list, const struct key_line *line, struct error *e);
/* All lines of a file; `name` is for messages. */
MUST_CHECK enum errc batch_list_read(struct batch_list *list, FILE *file, const char *name, struct error *e);
/* rc: how reading went. OK: `job` runs, and is the caller's to free. */
MUST_CHECK enum errc batch_list_end(struct batch_list *list, enum errc rc, struct error *e);

#endif
