/*
 * voter_tail - hands the applied entries of the log to the metadata backup, and applies them again in a restore.
 *
 * An index and a term identify an entry and all before it, even across restores (voter_new_history_term()).
 * Each entry is a u8 type and its data as `bytes`. Thread: any, between voter_open() and voter_close().
 */
#ifndef METADATA_VOTER_VOTER_TAIL_H
#define METADATA_VOTER_VOTER_TAIL_H

#include "metadata/log/log_reader.h"
#include "metadata/log/raft_message.h"

#define VOTER_TAIL_NONE UINT64_MAX

struct machine;
struct voter;

struct voter_tail {
    uint64_t index, term; /* of the last entry that the caller has; a read advances them */
    struct enc *entries;  /* a read appends, up to a total of bytes_max */
    size_t bytes_max;
    /* NOT_FOUND: the log no longer has that entry, or never had it. UNAVAILABLE: the voter does not lead. */
    void (*done)(void *data, enum errc status);
    void *data;

    uint64_t applied_index; /* of the voter, at the read */
    uint64_t command_count; /* in the entries that were read */

    struct voter *voter;
    struct task task;
    struct log_reader reader; /* the owner closes it */
};

void voter_tail_read(struct voter *voter, struct voter_tail *tail);
/* Nothing after this index has been acknowledged. It is 0 until the first entry after a start. */
uint64_t voter_tail_applied(struct voter *voter);
/* Retains the log from this entry on, within the usual budget. After the first call, a follower retains what its leader does. */
void voter_tail_keep(struct voter *voter, uint64_t index);

/* The reply to RAFT_LOG_READ, whose head is the u64 index and u64 term of the caller's last entry. VOTER_TAIL_NONE asks for no entries. */
struct voter_log_reply {
    uint64_t index, term; /* of the last of these entries, or else of the whole log */
    bool leads, is_forked;
    struct raft_core_members members;
    struct slice entries; /* borrows */
};

MUST_CHECK enum errc voter_log_reply_decode(struct slice bytes, struct voter_log_reply *ret); /* CORRUPT */

/* Applies those of the entries after `after_index` that the machine lacks, up to `until_index`. Blocks. */
MUST_CHECK enum errc voter_tail_apply(struct machine *machine, struct slice entries, uint64_t after_index, uint64_t until_index,
                                      struct error *e);
/* Far above any term that the lost voters can have reached, and random, so that two restores from one state differ. */
uint64_t voter_new_history_term(struct env *env, uint64_t last_term);

#endif
