/*
 * Supplies the entries that a follower lacks: from the window, or else from the log on disk and its archive.
 *
 * Reads block the voter's executor, as lookups in the state do. They are sequential, and Raft asks for at most 32 entries before the
 * follower has confirmed some.
 */
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

void voter_catchup_close(struct voter *voter)
{
    for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++) {
        log_reader_close(&voter->catchup.readers[i]);
    }
}

void voter_catchup_rest(struct voter *voter)
{
    for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++) {
        if (!voter->catchup.was_used[i]) {
            log_reader_close(&voter->catchup.readers[i]);
        }
        voter->catchup.was_used[i] = false;
    }
}

bool voter_catchup_read(struct voter *voter, struct log_reader *reader, uint64_t index, struct raft_core_entry *ret_entry,
                        struct enc *ret_data)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (mirror->state != MIRROR_LIVE) {
            continue;
        }
        if (log_reader_read(reader, &mirror->mirror, index, ret_entry, ret_data) &&
            ret_entry->term == raft_core_term(voter->raft.core, index)) {
            return true;
        }
        log_reader_close(reader);
    }
    return false;
}

/* Once Raft has forgotten the entry, it tells the follower to fetch a checkpoint. That has to cover the entry. */
static void entry_give_up(struct voter *voter, uint64_t index)
{
    if (index <= voter->checkpoints.newest.index) {
        char *text = mem_format("log entry %llu was discarded or cannot be read", (unsigned long long)index);
        voter_event(voter, "metadata_entry_not_at_hand", "", text);
        mem_free(text);
        raft_core_forget(voter->raft.core, index + 1);
    } else if (voter->checkpoints.wanted == 0 && !voter->checkpoints.under_way) {
        voter_checkpoint_at(voter, index);
    }
}

bool voter_catchup_entry(struct voter *voter, uint64_t to, uint64_t index, struct raft_core_entry *ret_entry, struct enc *ret_data)
{
    const struct voter_entry *entry = window_at(&voter->window, index);
    if (entry != NULL) {
        *ret_entry = (struct raft_core_entry){ entry->term, entry->type, enc_slice(&entry->data) };
        return true;
    }
    if (!voter_peer_answers(voter, to)) { /* Raft offers the same entries to an offline follower with every heartbeat */
        return false;
    }
    const size_t slot = (size_t)(voter_peer_find(voter, to) - voter->raft.others);
    voter->catchup.was_used[slot] = true;
    if (!voter_catchup_read(voter, &voter->catchup.readers[slot], index, ret_entry, ret_data)) {
        entry_give_up(voter, index);
        return false;
    }
    return true;
}
