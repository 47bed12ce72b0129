/*
 * speedtest_crew - the processes that take part in a speed test, and how the leader has them measure at the same time.
 *
 * Thread: one that may block.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_CREW_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_CREW_H

#include "common/base/id.h"
#include "server/admin/live/survey.h"

struct crew_member {
    struct node_id node;
    json_t *name, *address;
    bool has_disks, is_gateway;
    struct rpc_channel *channel; /* NULL: it fetches its questions */
    json_t *order;               /* the caller's, for the next measurement, which takes it */
    json_t *result;              /* of the last measurement; NULL if it had no order */
    uint64_t ticket, asked_ns, heard_ns;
    bool is_idle;
};

struct speedtest_crew {
    struct server *server;
    bool (*continues)(void *data);
    void *data;
    struct crew_member *members; /* storage nodes first */
    unsigned count;
};

/* Finds the storage nodes, and the gateways that are running. The caller has set `server`. */
MUST_CHECK enum errc speedtest_crew_gather(struct speedtest_crew *crew, struct error *e);
/* Each member with an order gets a result, which has "error" if the member fell silent or took longer than the limit. */
void speedtest_crew_measure(struct speedtest_crew *crew, uint64_t limit_ms);
/* Cancels all measurements, and waits a while for them to end. Ignores `continues`. */
void speedtest_crew_dismiss(struct speedtest_crew *crew);
void speedtest_crew_free(struct speedtest_crew *crew);

#endif
