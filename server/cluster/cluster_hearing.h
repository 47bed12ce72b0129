/*
 * cluster_hearing - what a voter hears of the other processes, and whom it calls silent.
 *
 * Heartbeats live in memory. A node that was not heard of for CLUSTER_SILENT_NS counts as away, and nothing more is concluded: silence
 * frees and deletes nothing.
 * Thread: any; under the cluster's guard.
 */
#ifndef SERVER_CLUSTER_CLUSTER_HEARING_H
#define SERVER_CLUSTER_CLUSTER_HEARING_H

#include "common/messages/cluster_messages.h"
#include "common/messages/node_messages.h"
#include "server/cluster/disks/disk_reports.h"
#include "server/datadir/process_identity.h"

#define CLUSTER_SILENT_NS UINT64_C(3500000000) /* a node not heard of for so long counts as away: three heartbeats */

struct cluster;
struct rpc_call;
struct rpc_peer;
struct server;

#define CLUSTER_ORIGIN_BYTES 64 /* of the host from which heartbeats come, as text */

/* The latest process that was refused because another one has its id. */
struct cluster_rival {
    uint64_t started_ms;
    uint64_t at_ns; /* when it last spoke; 0: there is none */
    char origin[CLUSTER_ORIGIN_BYTES];
    bool is_confirmed; /* both were running at once, so it is not just a restart */
};

/* What a process said of itself last. */
struct cluster_heard {
    struct node_id node;
    uint8_t role;
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    char version[IDENTITY_TEXT_BYTES];
    uint16_t level;                /* common/base/level.h */
    uint64_t started_ms;           /* of the process that speaks: another one with this id is told from it */
    uint64_t at_ns;                /* when it last spoke; 0: not yet */
    char origin[CLUSTER_ORIGIN_BYTES];
    struct cluster_rival rival;
    uint64_t other_logged_ns;
    bool is_moving;                /* the map had another address at its last heartbeat, so its disks cannot be reached yet */
    int64_t ahead_ms;              /* a gateway's clock, of ours: cluster_clock.h */
    struct enc disks;              /* an encoded node_disk_status_reply, or empty */
};

static inline bool cluster_heard_is_contested(const struct cluster_heard *heard, uint64_t now_ns)
{
    return heard->rival.is_confirmed && heard->rival.at_ns + CLUSTER_SILENT_NS > now_ns;
}

/* Written by cluster_hearing.c. */
struct cluster_hearing {
    struct id_table heard;      /* of struct cluster_heard */
    struct disk_roster *roster; /* NULL until it is needed */
    uint64_t judge_due_ns;      /* heartbeats before then do not judge silence */
    uint64_t judge_count;
    uint64_t kick_due_ns;          /* heartbeats before then do not have the map looked at */
    uint64_t started_ns;           /* nodes can be heard since then; 0: not yet */
    bool led;                      /* did this voter lead when silence was last judged? */
    uint64_t logged_ns;            /* when it was last said that a process has no place here */
};

/* Heartbeats can come from now on. */
void cluster_hearing_begin(struct server *server);
void cluster_hearing_free(struct cluster *cluster);
/* Notes what a process says. *ret_kick: the map wants to be looked at. LIMIT: there is no room for one more. UNAVAILABLE, CONFLICT:
 * another one may have this id, or has it. */
MUST_CHECK enum errc cluster_heartbeat_take(struct server *server, const struct rpc_peer *peer, const struct node_heartbeat *message,
                                            bool *ret_kick, struct error *e);
/* What runs there with this id is a copy. If it was taken for the original, it is refused from now on, and its rival is heard. */
void cluster_hearing_bar(struct server *server, struct node_id node, const char *origin);
/* The offline disks, or the offer to fetch them, so that a gateway of this level need not find out by calls that fail. */
void cluster_away_fill(struct server *server, unsigned level, struct node_heartbeat_reply *reply);
/* Answers RPC_DISK_CHANGES. */
MUST_CHECK enum errc cluster_disk_changes_answer(struct server *server, struct rpc_call *call);
/* A gateway's clock is so far ahead of ours. */
void cluster_hearing_clock(struct cluster *cluster, struct node_id node, int64_t ahead_ms);

typedef void cluster_heard_see(void *data, const struct cluster_heard *heard);
/* Shows what each said last, under the guard. */
void cluster_hearing_walk(struct cluster *cluster, cluster_heard_see *see, void *data);
/* The word at that place, copied: enc_free() its disks. False: there are no more. */
bool cluster_hearing_copy(struct cluster *cluster, unsigned index, struct cluster_heard *ret);
/* Like the walk, for one process. `see` is not called if it was never heard. */
void cluster_hearing_show(struct cluster *cluster, struct node_id node, cluster_heard_see *see, void *data);
/* Copies what the process said last, without its disks. False: it was never heard. */
bool cluster_hearing_find(struct cluster *cluster, struct node_id node, struct cluster_heard *ret);
/* What the nodes that are heard now said last. The caller frees it. */
void cluster_disk_reports(struct server *server, struct disk_reports *ret);
/*
 * The one judge of silence: disks of nodes that were not heard of for CLUSTER_SILENT_NS count as away in this voter's map
 * from now on. A node that was not heard of since the voter's start has that time from there. Heartbeats do this once a second,
 * and when the time of a node has run out. server_poll does it too, in case none arrives. Any thread.
 */
void cluster_silence_judge(struct server *server);
bool cluster_node_silent(struct server *server, struct node_id node);
/* Nanoseconds since the node was heard of; UINT64_MAX: never. */
uint64_t cluster_heard_age(struct server *server, struct node_id node);

#endif
