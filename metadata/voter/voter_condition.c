/*
 * The leader's verdict on each member. Heartbeats need no disk, so an answer proves nothing: a member counts only while the entries
 * that it has stored keep up with the leader's.
 */
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

#define CURRENT_ENTRIES 1024u /* an entry carries many commands; a follower under load is some behind */

static void stall_log(struct voter *voter, uint64_t id)
{
    struct raft_core_members members;
    const char *node = voter_member_node(voter, id, &members);
    char *text = mem_format("the voter %s answers, but stores no new entries", node != NULL ? node : "");
    voter_event(voter, "metadata_follower_stalled", "", text);
    mem_free(text);
}

static void progress_follow(struct voter *voter, uint64_t id, struct voter_progress *progress, uint64_t now_ns)
{
    const uint64_t match_index = raft_core_match(voter->raft.core, id);
    if (progress->id != id || !voter_peer_answers(voter, id)) {
        *progress = (struct voter_progress){ id, match_index, now_ns, PROGRESS_UNPROVEN };
    } else if (match_index >= voter->log.durable_index) {
        *progress = (struct voter_progress){ id, match_index, now_ns, PROGRESS_MADE };
    } else if (match_index > progress->match_index) {
        const bool was_late = progress->state == PROGRESS_STALLED; /* a disk that is this slow must not count after each write */
        *progress = (struct voter_progress){ id, match_index, now_ns, was_late ? PROGRESS_UNPROVEN : PROGRESS_MADE };
    } else if (progress->state != PROGRESS_STALLED && now_ns - progress->since_ns >= voter_hang_ns(voter)) {
        progress->state = PROGRESS_STALLED;
        stall_log(voter, id);
    }
}

void voter_progress_follow(struct voter *voter)
{
    if (!voter->lead.leading || voter->raft.other_count == 0) {
        return;
    }
    const uint64_t now_ns = voter_lease_clock_ns(voter);
    for (unsigned i = 0; i < voter->raft.other_count; i++) {
        progress_follow(voter, voter->raft.others[i].id, &voter->progress[i], now_ns);
    }
}

bool voter_peer_is_current(struct voter *voter, uint64_t id, uint64_t match_index)
{
    return voter_peer_answers(voter, id) && !voter_peer_differs(voter, id) && match_index + CURRENT_ENTRIES >= voter->raft.commit_index;
}

enum voter_condition voter_member_condition(struct voter *voter, uint64_t id)
{
    if (id == voter->dirs.state.raft_id) { /* a leader whose own disk hangs hands over: voter_yields_to_disks() */
        return voter_own_room(voter) == VOTER_ROOM_ENOUGH ? VOTER_WORKING : VOTER_FULL;
    }
    if (voter->lead.leading && voter_peer_differs(voter, id)) {
        return VOTER_FORKED;
    }
    if (!voter->lead.leading || !voter_peer_answers(voter, id)) {
        return VOTER_OFFLINE;
    }
    const struct voter_peer *peer = voter_peer_find(voter, id);
    const struct voter_progress *progress = &voter->progress[peer - voter->raft.others];
    if (progress->state == PROGRESS_STALLED) {
        return VOTER_STALLED;
    }
    if (progress->state == PROGRESS_UNPROVEN || !voter_peer_is_current(voter, id, raft_core_match(voter->raft.core, id))) {
        return VOTER_BEHIND;
    }
    return peer->room == VOTER_ROOM_ENOUGH ? VOTER_WORKING : VOTER_FULL;
}

const char *voter_condition_name(enum voter_condition condition)
{
    static const char *const names[] = {
        [VOTER_OFFLINE] = "offline", [VOTER_FORKED] = "forked", [VOTER_STALLED] = "stalled",
        [VOTER_BEHIND] = "behind",   [VOTER_FULL] = "full",     [VOTER_WORKING] = "working",
    };
    return names[condition];
}
