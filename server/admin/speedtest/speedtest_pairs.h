/*
 * speedtest_pairs - chooses the links to measure, and their rounds. Pure.
 *
 * A machine is in one pair of a round at most, so each pair has both ports to itself. Up to seven machines with disks form all pairs.
 * In a larger cluster each has six partners, which keeps the number of rounds from growing. A machine without disks has three.
 */
#ifndef SERVER_ADMIN_SPEEDTEST_SPEEDTEST_PAIRS_H
#define SERVER_ADMIN_SPEEDTEST_SPEEDTEST_PAIRS_H

#define SPEEDTEST_ROUNDS_MAX 16 /* pairs that do not fit are left out */

struct speedtest_pair {
    unsigned from, to; /* `to` has disks */
    unsigned round;
};

struct speedtest_pairs {
    struct speedtest_pair *all; /* the caller frees it with mem_free() */
    unsigned count, round_count;
};

/* Machines are numbered from 0, and those with disks come first. */
struct speedtest_pairs speedtest_pairs_plan(unsigned storage_count, unsigned machine_count);

#endif
