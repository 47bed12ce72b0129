/*
 * admin_replication - how far each destination of each bucket is, and `resync` (docs/reference/admin-api.md). Remotes: admin_journal.h.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_REPLICATION_H
#define SERVER_ADMIN_BUCKETS_ADMIN_REPLICATION_H

#include "replication/bucket/progress.h"
#include "service/admin_query.h"

struct destination_state {
    uint64_t bucket_id;
    struct slice bucket, remote, far_bucket;
    unsigned slot;
    bool is_closed;           /* its bucket is gone; deletes are left */
    bool lacks_remote;        /* it was removed by force */
    struct meta_lag lag;
    uint64_t oldest_ms;       /* of the first change that it has not been through; 0: none */
    uint64_t cursor, last;    /* of its reader, and of the journal */
    uint64_t missed;          /* changes that the journal has dropped: deletes among them are not made there */
    bool is_catching_up;      /* a walk is under way or due: something older than oldest_ms may be missing there */
    struct progress progress;
};

/* Each destination, the mirror's too, until `visit` returns another status than 200. */
unsigned destinations_visit(struct server *server, unsigned (*visit)(void *data, const struct destination_state *state, struct error *e),
                            void *data, struct error *e);

unsigned admin_replication(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_replication_resync(const struct admin_query *query, json_t **ret_json, struct error *e);
/* Those that wait, or have failed versions, as admin_replication() shows them. Gives. */
json_t *admin_replication_troubled(struct server *server);

#endif
