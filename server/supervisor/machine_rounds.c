#include "server/supervisor/machine_rounds.h"

#include "common/base/hex.h"
#include "common/io/log.h"
#include "server/supervisor/decisions/disk_plan.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/round_plan.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_banner.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/plan_actions.h"
#include "server/supervisor/role_setup.h"
#include "server/supervisor/share_dealer.h"
#include "server/supervisor/waiting_page.h"

#include <string.h>

#define IDLE_MS           2000
#define COMPARE_MS        300000
#define LEADER_COMPARE_MS 30000 /* what the leader finds is in the status */

/* ---- observing ---- */

static void roles_observe(struct supervisor *supervisor)
{
    struct machine_facts *facts = &supervisor->facts;
    roles_reap(&supervisor->roles);
    for (enum child_role role = 0; role < CHILD_COUNT; role++) {
        const struct role_process *process = &supervisor->roles.of[role];
        facts->roles[role] = (struct role_facts){ .is_running = process->pid != 0,
                                                  .is_ready = role_is_ready(process),
                                                  .is_due = role_is_due(process),
                                                  .may_blame_data = process->may_blame_data,
                                                  .failures = process->failures };
    }
    atomic_store(&supervisor->has_ready_voter, supervisor->state.voter.stage != VOTER_NONE && facts->roles[CHILD_VOTER].is_ready);
}

static void storage_observe(struct supervisor *supervisor)
{
    struct machine_facts *facts = &supervisor->facts;
    const struct role_facts *storage = &facts->roles[CHILD_STORAGE];
    facts->storage_is_outdated = supervision_serves_restore(supervisor->roles.of[CHILD_STORAGE].shared);
    facts->storage_is_stuck = false;
    for (unsigned i = 0; i < facts->disk_count && storage->is_running && !supervisor->options->is_witness; i++) {
        const bool is_left_out = supervisor->slots[i].is_left_out, hangs = dir_hangs(&facts->dirs[i]);
        facts->storage_is_outdated |= is_left_out && !hangs;
        facts->storage_is_stuck |= !is_left_out && hangs && !storage->is_ready;
    }
}

static bool comparison_is_due(struct supervisor *supervisor)
{
    if (supervisor->view == NULL || !(supervisor->state.has_served || supervisor->facts.roles[CHILD_STORAGE].failures > 0)) {
        return false;
    }
    const struct view_process *voter = view_process_with_id(supervisor->view, supervisor->state.voter.id);
    return voter != NULL && voter->leads ? supervisor_is_due(supervisor, "compare machines as the leader", LEADER_COMPARE_MS)
                                         : supervisor_is_due(supervisor, "compare machines", COMPARE_MS);
}

/* Returns whether the members were asked in order to compare their settings. */
static bool facts_gather(struct supervisor *supervisor, struct peer_survey *members, struct peer_survey *others)
{
    struct machine_facts *facts = &supervisor->facts;
    roles_observe(supervisor);
    dir_access_look(supervisor);
    storage_observe(supervisor);
    machine_voter_observe(supervisor);
    machine_keys_follow(supervisor);
    leader_view_refresh(supervisor, members);
    const bool compares = comparison_is_due(supervisor);
    if (compares) {
        peer_survey_run(supervisor, members, &supervisor->member_key, "hello");
    }
    facts->members = members->count > 0 ? members : NULL;
    facts->others = NULL;
    if (round_needs_others(facts, &supervisor->state)) {
        peer_survey_run(supervisor, others, &supervisor->root_key, "hello");
        facts->others = others;
    }
    facts->now_ns = peer_deadline_ns(0);
    return compares;
}

/* ---- reporting ---- */

/* A machine that has missed a rotation still accepts the old root keys. */
static void peers_compare(struct supervisor *supervisor, struct peer_survey *members)
{
    const struct peer_hello *own = &supervisor->hello;
    char difference[SUPERVISION_TEXT_BYTES] = "", other_keys[SUPERVISION_TEXT_BYTES] = "";
    FOR_EACH_OF (reply, members->replies, members->count) {
        if (reply->is_usable && reply->hello.epoch > own->epoch) {
            peer_reply_reject(reply, "it has restored the metadata although these voters are running: see docs/guides/restore.md");
        }
        if (reply->is_usable && strcmp(reply->hello.root_keys, own->root_keys) != 0) {
            peer_reply_reject(reply, "it has different root keys: restart every machine with the same ones");
            const size_t len = strlen(other_keys);
            (void)snprintf(other_keys + len, sizeof(other_keys) - len, "%s%.*s", len > 0 ? ", " : "", CLUSTER_NAME_BYTES_MAX, reply->name);
        }
        if (reply->is_usable && reply->hello.has_key_file != own->has_key_file) {
            peer_reply_reject(reply, "only one of the two has --master-key-file, which protects nothing until every machine has it");
        }
        peer_reply_check_clock(reply);
        if (reply->error.code == ERRC_CONFLICT) {
            LOG_WARN(log_event("machine_differs"), log_text("machine", reply->name), log_error_of(&reply->error));
            (void)snprintf(difference, sizeof(difference), "The machine %.*s differs from %.*s: %.*s.", CLUSTER_NAME_BYTES_MAX, reply->name,
                           CLUSTER_NAME_BYTES_MAX, supervisor->self->name, (int)sizeof(reply->error.text), reply->error.text);
        }
    }
    if (supervisor->roles.of[CHILD_VOTER].pid != 0) {
        supervision_text_write(&supervisor->roles.of[CHILD_VOTER].shared->difference, difference);
        supervision_text_write(&supervisor->roles.of[CHILD_VOTER].shared->other_root_keys, other_keys);
    }
}

static void problems_report(struct supervisor *supervisor, const struct round_plan *plan)
{
    const struct machine_facts *facts = &supervisor->facts;
    if (supervisor->view == NULL && supervisor->view_problem.code != ERRC_OK) {
        waiting_say(supervisor, "%s. Run the same release on every machine", supervisor->view_problem.text);
    } else if (plan->waiting[0] != '\0') {
        waiting_say(supervisor, "%s", plan->waiting);
    } else if (supervisor->roles.of[CHILD_GATEWAY].pid != 0) {
        waiting_end(supervisor);
    }
    if (plan->scheme_problem.code != ERRC_OK && supervisor_is_news(supervisor, plan->scheme_problem.text)) {
        LOG_WARN(log_event("cluster_not_changed"), log_text("change", "erasure scheme"), log_error_of(&plan->scheme_problem));
    }
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        if (!dir->is_stale && own_voter_is_unknown_in(&supervisor->state.record, dir) &&
            supervisor_is_news(supervisor, "unreadable voter")) {
            LOG_ERROR(log_event("voter_unreadable"), log_text("path", dir->path));
        }
    }
    FOR_EACH_OF (dir, facts->dirs, plan->is_in_service ? facts->disk_count : 0) {
        char problem[MACHINE_TEXT_BYTES];
        if (disk_problem_explain(facts, &supervisor->state.record, dir, problem) && supervisor_is_news(supervisor, dir->path)) {
            LOG_ERROR(log_event("dir_not_used"), log_text("path", dir->path), log_text("error", problem));
        }
    }
}

/* ---- the loop ---- */

static unsigned pause_ms(const struct supervisor *supervisor, bool is_busy)
{
    if (supervisor->view == NULL) {
        return SUPERVISOR_WAIT_MS;
    }
    return is_busy ? SUPERVISOR_BUSY_MS : IDLE_MS;
}

static enum round_outcome round_run(struct supervisor *supervisor)
{
    struct round_state *state = &supervisor->state;
    PEER_SURVEY(members);
    PEER_SURVEY(others);
    struct round_plan plan;
    const bool compares = facts_gather(supervisor, &members, &others);
    const bool had_served = state->has_served, was_alone = state->record.is_alone;
    const unsigned voter_dir = state->voter.dir;
    round_plan_make(&supervisor->facts, state, &plan);
    if (plan.outcome != ROUND_CONTINUES) {
        return plan.outcome;
    }
    if (plan.has_lost_voter) {
        LOG_ERROR(log_event("voter_data_lost"), log_text("path", supervisor->facts.dirs[voter_dir].path));
    }
    if (state->record.is_alone != was_alone) {
        supervisor->keys.settle_due_ns = 0;
    }
    machine_voter_advise(supervisor, &plan);
    const bool is_changing = plan_actions_run(supervisor, &plan);
    problems_report(supervisor, &plan);
    if (state->has_served && !had_served) {
        machine_banner_print(supervisor);
    }
    if (compares) {
        peers_compare(supervisor, &members);
    }
    if (plan.is_in_service) {
        machine_restore_follow(supervisor);
    }
    if (plan.leads) {
        share_dealer_follow(supervisor);
    }
    machine_record_flush(supervisor);
    supervisor_pause(supervisor, pause_ms(supervisor, is_changing || plan.is_starting));
    return ROUND_CONTINUES;
}

static void membership_announce(struct supervisor *supervisor)
{
    const struct machine_record *record = &supervisor->state.record;
    uint8_t mac[SHA256_BYTES];
    hmac_sha256(slice_of(supervisor->member_key.bytes, SHA256_BYTES), slice_of(supervisor->root_key.bytes, SHA256_BYTES), mac);
    hex_encode(mac, ID_BYTES, supervisor->root_keys_fingerprint);
    supervisor->hello.stage = STAGE_MEMBER;
    supervisor->hello.cluster = record->cluster;
    supervisor->hello.epoch = record->epoch;
    supervisor->hello.is_forming = record->is_forming;
    supervisor_announce(supervisor);
    atomic_store(&supervisor->is_member, true);
}

enum errc machine_rounds_run(struct supervisor *supervisor, struct error *e)
{
    if (role_ids_derive(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    machine_record_flush(supervisor);
    membership_announce(supervisor);
    enum round_outcome outcome = ROUND_CONTINUES;
    while (outcome == ROUND_CONTINUES) {
        outcome = round_run(supervisor);
    }
    if (outcome == ROUND_WAS_REMOVED) {
        return error_set(e, ERRC_INVALID, "this machine was removed from the cluster, or replaced. To add it again, empty its directories");
    }
    LOG_WARN(log_event("machine_removed"), log_text("note", "this machine has left the cluster: disable its service, and erase its disks"));
    return ERRC_OK;
}
