/*
 * stopped_voter - the metadata of a voter that does not run, found by the rules of a start but without Raft.
 *
 * Like a start, it repairs logs and replays into the database, so pass copies of directories that must not change. Blocks.
 */
#ifndef METADATA_VOTER_STOPPED_VOTER_H
#define METADATA_VOTER_STOPPED_VOTER_H

#include "metadata/log/raft_message.h"
#include "metadata/voter/voter.h"

struct machine;

struct stopped_voter {
    uint64_t index, term; /* of the last entry of its log */
    struct raft_core_members members;
    bool lacks_dirs; /* so many are missing that they may have a newer log */
    struct start *start;
};

/* Reads the logs. Call stopped_voter_close() also after an error. */
MUST_CHECK enum errc stopped_voter_open(const struct voter_config *config, struct stopped_voter *ret, struct error *e);
/* Applies the whole log, because any entry may have been acknowledged. The machine is borrowed until the close. */
MUST_CHECK enum errc stopped_voter_replay(struct stopped_voter *stopped, struct machine **ret_machine, struct error *e);
void stopped_voter_close(struct stopped_voter *stopped); /* a zeroed one is fine */

#endif
