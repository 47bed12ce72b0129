/*
 * cluster_reach - how a restore or a rehearsal talks to storage nodes and voters: with a short-lived voter's certificate that it issues
 * to itself. Thread: main; calls block.
 */
#ifndef SERVER_RECOVERY_CLUSTER_REACH_H
#define SERVER_RECOVERY_CLUSTER_REACH_H

#include "common/base/id_table.h"
#include "common/rpc/rpc_client.h"
#include "gateway/data/cluster_map_roster.h"
#include "metadata/voter/voter_tail.h"
#include "server/datadir/recovery_file.h"

#define REACH_STEPS_MAX 96 /* of rotations of the certificate authority since the recovery file, three for each */

struct reached_process {
    struct reached_process *next;
    char *address;
    uint8_t role;
    struct rpc_client *client; /* NULL: it has not answered, for the reason in `error` */
    struct error error;
    struct node_id id;
    bool hears_leader, is_fenced; /* of a storage node */
    bool has_log;                 /* of a voter: it has just shown its log */
};

struct cluster_reach {
    struct recovery_file *secrets; /* borrowed; gets the newest CA certificates that are seen */
    struct loop *loop;
    struct executor *completions;
    char *key_pem, *guessed_ca_pem;
    struct node_id self;
    struct tls_context *tls[REACH_STEPS_MAX]; /* for each step of a rotation */
    unsigned tls_count;
    struct reached_process *processes;
    struct id_table disks; /* struct roster_disk */
    uint64_t epoch;        /* the highest that is seen */
};

MUST_CHECK enum errc cluster_reach_open(struct cluster_reach *reach, struct recovery_file *secrets, struct error *e);
void cluster_reach_close(struct cluster_reach *reach); /* also if it is zeroed */
/* Tries the address, unless it has already. A storage node adds its disks, and the voters that it knows. */
struct reached_process *cluster_reach_add(struct cluster_reach *reach, enum cluster_role role, struct slice address);
struct reached_process *cluster_reach_find(const struct cluster_reach *reach, struct node_id id);
/* Replaces the contents of `ret_reply`. */
MUST_CHECK enum errc cluster_reach_call(struct cluster_reach *reach, struct reached_process *process, uint16_t method, struct slice head,
                                        struct enc *ret_reply, struct error *e);
/* Tries a process again that has not answered. Returns whether it is connected. */
bool cluster_reach_retry(struct cluster_reach *reach, struct reached_process *process);
/* RAFT_LOG_READ. The reply borrows `memory`. */
MUST_CHECK enum errc cluster_reach_log_read(struct cluster_reach *reach, struct reached_process *voter, uint64_t index, uint64_t term,
                                            struct enc *memory, struct voter_log_reply *ret, struct error *e);
/* Tries everybody again. CONFLICT: a majority of the voters answers, or a storage node hears a leader. */
MUST_CHECK enum errc cluster_reach_check_no_majority(struct cluster_reach *reach, struct error *e);
struct map_roster cluster_reach_roster(void *reach);

#endif
