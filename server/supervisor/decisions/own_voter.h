/*
 * own_voter - this machine's voter: where its data is, and when it starts, joins or is given up. Pure.
 *
 * A voter is never started again without its data, since it could then vote twice in a term. The leader removes it, and the machine
 * may be asked to run a new one, with a new identity.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_OWN_VOTER_H
#define SERVER_SUPERVISOR_DECISIONS_OWN_VOTER_H

#include "server/supervisor/decisions/round_state.h"

/* First in each round: finds the voter's data or notices its loss, and learns of a restore from it. */
void own_voter_locate(struct round *round);
/* Starts a voter that has joined, and sets aside the folders of any that the cluster has gone on without. */
void own_voter_run(struct round *round);
/* In service: lets a new voter join, and has the leader remove one that is broken or lost. */
void own_voter_tend(struct round *round);

/* Answers the leader's request to run a voter. *ret_dir is the directory that needs an empty folder for it, or NULL if there is one. */
MUST_CHECK enum errc own_voter_invite(const struct machine_facts *facts, const struct round_state *state, const struct dir_facts **ret_dir,
                                      struct error *e);
/* The directory for a new voter. NULL: *e says why there is none. */
const struct dir_facts *own_voter_dir_choose(const struct machine_facts *facts, const struct machine_record *record, struct error *e);
/* Whether a voter may be given a folder there, as far as this machine can tell. */
MUST_CHECK enum errc own_voter_dir_check(const struct machine_facts *facts, const struct machine_record *record,
                                         const struct dir_facts *dir, struct error *e);
/* Call this once that directory has the folder, empty or restored. */
void own_voter_note_placed(const struct machine_facts *facts, struct round_state *state, const struct dir_facts *dir);

/* Whether the record has its voter in this directory. */
bool own_voter_is_recorded_in(const struct machine_record *record, const struct dir_facts *dir);
/* Whether the directory may have a voter that cannot be read now. A bare mount point has none, whoever owns it. */
bool own_voter_is_unknown_in(const struct machine_record *record, const struct dir_facts *dir);
/* The record names a voter whose data is not there. */
bool own_voter_is_missing(const struct round_state *state);
/* No directory has a voter's metadata, and none is unknown. */
bool own_voter_is_known_to_lack_metadata(const struct round *round);
bool own_voter_has_metadata(const struct machine_facts *facts, const struct round_state *state);
/* NULL: the machine has no voter that the view lists. */
const struct view_process *own_voter_listed(const struct round *round);

#endif
