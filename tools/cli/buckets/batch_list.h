/*
 * batch_list - sends a list of keys to the job that is to work on it. The job begins with the first key, which says the bucket, and runs
 * when the last one is there; where the list turns out to be wrong it is canceled, and has changed nothing.
 */
#ifndef TOOLS_CLI_BUCKETS_BATCH_LIST_H
#define TOOLS_CLI_BUCKETS_BATCH_LIST_H

#include "tools/cli/admin_http.h"
#include "tools/cli/buckets/key_line.h"

struct batch_list {
    const struct connection *options;
    json_t *body;        /* of the job, without its source; borrowed */
    json_t *job;         /* as it was answered last; NULL: there is none yet */

    /* its own */
    json_t *keys;        /* that wait to be sent */
    size_t waiting_bytes;
    long long sent;
};

MUST_CHECK enum errc batch_list_add(struct batch_list *list, const struct key_line *line, struct error *e);
/* rc: how reading went. OK: `job` runs, and is the caller's to free. */
MUST_CHECK enum errc batch_list_end(struct batch_list *list, enum errc rc, struct error *e);

#endif
