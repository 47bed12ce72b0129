/*
 * object_sim - one PUT or GET through a simulated gateway, in a cluster where it must succeed.
 *
 * An object is a number: that is its key, and says what its bytes are. It has one extent of 4+2. A failure or a wrong byte is an
 * assertion; clients that live with faults are in cluster_workload.h.
 * Thread: the one that steps env_sim.
 */
#ifndef TESTS_SIM_LIB_OBJECT_SIM_H
#define TESTS_SIM_LIB_OBJECT_SIM_H

#include "common/base/arena.h"
#include "tests/sim/lib/process_sim.h"

struct object_sim {
    /* the caller's */
    struct data_sim *gateway;
    uint64_t bucket;
    unsigned number;
    uint64_t bytes;                      /* a multiple of 8 */
    bool may_fail;                       /* a PUT that is refused or unanswered is no assertion */
    void (*done)(struct object_sim *op); /* once, later; may free it */

    struct extent_id extent; /* of a PUT that is done */
    struct extent written;   /* likewise */
    bool has_failed;

    char key[16];
    uint8_t *content;
    struct slice left; /* of that */
    struct meta_op meta;
    struct arena arena;
    struct session_read pin;
    struct object_writer *writer;
    struct object_reader *reader;
};

void object_sim_put(struct object_sim *op);
void object_sim_get(struct object_sim *op);
void object_sim_content(unsigned number, uint8_t *target, uint64_t bytes);

#endif
