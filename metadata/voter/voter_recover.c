/* A voter goes on without the others. Offline. */
#include "metadata/voter/voter_start.h"

#include "common/base/assert.h"
#include "metadata/voter/voter_tail.h"

#include <stdio.h>

/* The term is durable before the log has an entry of it. It is far above all that the others may have come to, so that no
 * two entries have the same index and term. A crash between leaves the quorum as it was. */
static enum errc recover_commit(struct start *start, uint64_t term, struct error *e)
{
    struct voter *voter = start->voter;
    const struct log_contents *log = &start->logs[start->base];
    struct raft_core_members members = { .count = 1, .list[0] = { .id = voter->dirs.state.raft_id, .votes = true } };
    struct enc data = ENC_INIT;
    struct enc record = ENC_INIT;
    uint64_t index = start_log_last(log) + 1;
    (void)snprintf(members.list[0].node, RAFT_NODE_TEXT_BYTES, "%s", voter->node);
    voter_generation_raft(voter, term, 0, &voter->dirs.state.members, 0);
    enum errc rc = start_generation_publish(start, e);
    rc = rc == ERRC_OK ? raft_core_change(&members, &data, e) : rc;
    if (rc == ERRC_OK) {
        (void)log_record_encode(&record, start->cluster, index, term, RAFT_CORE_CHANGE, index, log->chain, enc_slice(&data));
    }
    for (unsigned i = 0; i < voter->dirs.count && rc == ERRC_OK; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE) {
            rc = mirror_append(&voter->dirs.mirrors[i].mirror, enc_slice(&record), index, log->chain, e);
        }
    }
    enc_free(&record);
    enc_free(&data);
    return rc;
}

enum errc voter_recover(const struct voter_config *config, bool commit, struct voter_recovery *ret, struct error *e)
{
    ASSERT(!config->bootstrap && config->peers != NULL);
    struct voter *voter = start_voter_create(config);
    struct start *start = start_create(voter, config->cluster);
    start->mirrors_wanted = config->mirrors_wanted;
    start->start_without_count = config->start_without_count;
    start->start_without = config->start_without;
    start->node = config->node;
    enum errc rc = start_states_read(start, e);
    rc = rc == ERRC_OK ? start_majority_check(start, e) : rc;
    if (rc == ERRC_OK && start->states[start->best].install_index != 0) {
        rc = error_set(e, ERRC_CONFLICT, "a checkpoint was being installed here: this voter's metadata is incomplete");
    }
    rc = rc == ERRC_OK ? start_logs_load(start, e) : rc;
    for (unsigned i = 0; i < voter->dirs.count && rc == ERRC_OK; i++) {
        start_mirror_settle(start, i);
    }
    if (rc == ERRC_OK) {
        start_state_compose(start);
        const struct log_contents *log = &start->logs[start->base];
        uint64_t term = log->entries[log->count - 1].term;
        *ret = (struct voter_recovery){ term, start_log_last(log) };
        uint64_t newest = voter->dirs.state.term > term ? voter->dirs.state.term : term;
        rc = voter_store_check_not_ahead(voter, start_log_last(log), e);
        rc = rc != ERRC_OK ? rc : commit ? recover_commit(start, voter_new_history_term(voter->env, newest), e) : ERRC_OK;
    }
    start_free(start);
    voter_free(voter);
    return rc;
}
