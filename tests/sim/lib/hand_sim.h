/*
 * hand_sim - the part of a simulated storage node or gateway that works for the leader's repairs (upkeep/repair_hand.h).
 *
 * It speaks as its host, and has a machine of its own: so it can stand still while the disk beside it serves.
 */
#ifndef TESTS_SIM_LIB_HAND_SIM_H
#define TESTS_SIM_LIB_HAND_SIM_H

#include "tests/sim/lib/process_sim.h"
#include "upkeep/repair_hand.h"

struct hand_sim {
    struct process_sim process; /* first */
    struct repair_hand *hand;
    struct node *node;      /* of its host; NULL: a gateway, or it is dead */
    struct rpc_channel own; /* to that */
    uint64_t served;        /* a gateway's: raised by whoever uses it */
    bool trapped;           /* it stands still when it has begun its next order */
    bool stands_still;
    uint64_t still_ns; /* since when */
    struct task stop;
    struct timer linger;
};

/* node: NULL on a gateway. */
struct hand_sim *hand_sim_open(struct net_sim *net, struct env_sim *sim, unsigned host, struct node *node);
void hand_sim_leader(struct hand_sim *h, unsigned host);
void hand_sim_pause(struct hand_sim *h, bool paused);
void hand_sim_close(struct hand_sim *h); /* before its node */

#endif
