/*
 * voter_spread - the directories that this machine's voter uses, and those of them that may hold its log. Pure.
 *
 * The log is mirrored over two directories of --metadata-dir, or else over two disks of the medium that it is on. If there are two such
 * directories, every other disk records the generation too, so that a start can tell whether a mirror is current.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_VOTER_SPREAD_H
#define SERVER_SUPERVISOR_DECISIONS_VOTER_SPREAD_H

#include "server/supervisor/decisions/round_state.h"

/* After own_voter_run(): fills the plan's advice, makes the folders that are missing, and ends a voter that cannot go on. */
void voter_spread_plan(struct round *round);

#endif
