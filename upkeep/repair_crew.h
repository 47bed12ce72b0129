/*
 * repair_crew - the processes that ask the leader for work, and the leases that they hold.
 *
 *   a seat:  SEEKING -> GRANTED (it has a worker and a lease) -> ORDERED -> TAKEN -> reported as ended | lapsed
 *
 * Workers ask (REPAIR_ASK), so they need no port, say themselves how much they take, and a program that does not know of this gets
 * nothing. A lease lapses without a report for REPAIR_LEASE_MS. That only decides when the work is given to another one: what keeps
 * the first from doing harm is the fencing number, which the storage nodes compare. Nothing of this is stored: the queue and the
 * records say what is to be done, to whoever leads.
 * Where there is no worker that may have it, the leader is the worker, of one extent at a time.
 * Thread: its executor (serial); calls to its channel from any thread.
 */
#ifndef UPKEEP_REPAIR_CREW_H
#define UPKEEP_REPAIR_CREW_H

#include "common/base/list.h"
#include "common/messages/cluster_messages.h"
#include "common/messages/repair_messages.h"
#include "common/rpc/rpc.h"
#include "upkeep/permit_places.h"

#define REPAIR_WORKER_TRIES 2   /* at one extent; then the leader does it */

struct rebuild_claim;
struct rebuild_load;
struct repair_crew;

struct repair_crew_config {
    struct node_id self;
    /* Of this lead, higher than that of any before it; 0: storage nodes may not know of leases. */
    uint64_t (*term)(void *data);
    /* Where the storage node listens; empty: not known. */
    void (*address)(void *data, struct node_id node, char ret_address[CLUSTER_ADDRESS_BYTES_MAX + 1]);
    void *data;
};

enum repair_seat_state { SEAT_NONE, SEAT_SEEKING, SEAT_GRANTED, SEAT_ORDERED, SEAT_TAKEN };

/* One extent's place in the crew; lives in its owner, and begins as zeros. */
struct repair_seat {
    /* the owner's */
    const struct rebuild_claim *claim;
    void (*on_granted)(struct repair_seat *seat);                                   /* perhaps inside any call here: it makes none */
    void (*on_ended)(struct repair_seat *seat, const struct repair_report *report); /* report NULL: the lease has lapsed */

    /* the crew's; read by the owner once it is granted */
    struct node_id worker;
    uint8_t role;              /* of the worker; ROLE_METADATA: this process */
    struct repair_lease lease; /* zero: this process, by the calls that every release knows */

    /* the crew's */
    enum repair_seat_state state;
    struct list node; /* among those that seek, or those of its member */
    struct crew_member *member;
    struct enc order;
    uint64_t granted_ns, heard_ns;
    struct node_id failed[REPAIR_WORKER_TRIES]; /* at this extent */
    unsigned failed_count;
    struct permit_place permits[CODE_SHARDS_MAX];
    unsigned permit_count;
};

struct repair_crew_worker { /* counts are since it first asked this process */
    struct node_id node;
    uint8_t role;
    unsigned slots; /* extents that it is given at a time now; 0: it is busy, gone, or rests after a failure */
    unsigned under_way;
    uint64_t extents, bytes_written, failed;
};

/* `load` is told which nodes are busy with clients. on_grown: a worker has come, or takes more. */
struct repair_crew *repair_crew_new(const struct repair_crew_config *config, struct executor *executor, struct rebuild_load *load,
                                    void (*on_grown)(void *data), void *data);
/* Serves REPAIR_ASK and REPAIR_REPORT. */
struct rpc_channel *repair_crew_channel(struct repair_crew *crew);
/* Those who wait are answered, and those who come later refused. */
void repair_crew_dismiss(struct repair_crew *crew);
void repair_crew_free(struct repair_crew *crew); /* no seat is left, no call comes any more */

/* on_granted follows, at once or later. */
void repair_crew_seek(struct repair_crew *crew, struct repair_seat *seat);
/* A place at this node for a permit, which the granted seat keeps until it leaves. As permit_places_take(). */
bool repair_crew_permit(struct repair_crew *crew, struct repair_seat *seat, struct node_id node, bool is_needed, uint8_t *ret_place);
/* Of a seat that another process has: on_ended follows, later. Fills in no_clients, and the addresses of named nodes. */
void repair_crew_order(struct repair_crew *crew, struct repair_seat *seat, const struct repair_order *order);
/* The attempt has copied so much, and all. Those who failed at this extent before rest for a while: it was not the extent's fault. Where
 * they were all storage nodes, every storage node does: they may not reach one another, and to try each in turn would take all the time. */
void repair_crew_credit(struct repair_crew *crew, struct repair_seat *seat, uint64_t bytes_written);
/* The attempt has failed; this worker does not get the seat again. */
void repair_crew_debit(struct repair_seat *seat);
/* In any state: its lease is over. It may seek again. */
void repair_crew_leave(struct repair_crew *crew, struct repair_seat *seat);

/* So many workers are busy with clients that the whole cluster counts as busy. */
bool repair_crew_serves_clients(const struct repair_crew *crew);
/* Extents that other processes take at a time, all together. */
unsigned repair_crew_slots(const struct repair_crew *crew);
/* This process first; returns how many. The caller frees the list. */
unsigned repair_crew_workers(const struct repair_crew *crew, struct repair_crew_worker **ret_workers);

#endif
