#include "server/supervisor/leader_duties.h"

#include "common/io/log.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/peers/peer_service.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/share_dealer.h"
#include "server/supervisor/voter_plan.h"

#define NS_PER_S 1000000000LL

static json_t *overdue_find(const struct supervisor *supervisor, struct leader_duties *duties)
{
    const long long now_ns = (long long)peer_deadline_ns(0);
    json_t *away_since = json_object(), *overdue = json_object();
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        FOR_EACH_IN (process, machine, "processes") {
            const char *id = member_text(process, "id");
            if (!member_is(process, "role", "metadata") || member_flag(process, "running")) {
                continue;
            }
            const long long since_ns = json_object_get(duties->away_since, id) != NULL ? member_number(duties->away_since, id) : now_ns;
            (void)json_object_set_new(away_since, id, json_integer(since_ns));
            if (now_ns - since_ns >= supervisor->options->repair_wait_s * NS_PER_S) {
                (void)json_object_set_new(overdue, id, json_true());
            }
        }
    }
    json_decref(duties->away_since);
    duties->away_since = away_since;
    return overdue;
}

static bool accepts_invitation(struct supervisor *supervisor, const json_t *machine)
{
    struct error e = ERROR_INIT;
    json_auto_t *answer = peer_service_call(supervisor, machine, json_pack("{s:s}", "op", "run-voter"), &e);
    if (answer == NULL && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("cluster_not_changed"), log_text("change", "metadata added"), log_text("machine", member_text(machine, "name")),
                 log_error_of(&e));
    }
    return answer != NULL;
}

static bool voters_follow(struct supervisor *supervisor, struct leader_duties *duties)
{
    json_auto_t *overdue = overdue_find(supervisor, duties);
    json_auto_t *unwilling = json_object();
    struct voter_plan plan = voter_plan_make(supervisor->view, overdue, unwilling);
    while (plan.step == VOTER_STEP_INVITE && !accepts_invitation(supervisor, plan.subject)) {
        (void)json_object_set_new(unwilling, member_text(plan.subject, "name"), json_true());
        plan = voter_plan_make(supervisor->view, overdue, unwilling);
    }
    if (plan.step == VOTER_STEP_PROMOTE) {
        json_t *request = json_pack("{s:s,s:o}", "op", "promote", "process", json_deep_copy(plan.subject));
        return leader_change(supervisor, request, "metadata promoted", member_text(plan.subject, "name"));
    }
    if (plan.step == VOTER_STEP_REMOVE) {
        return leader_state_set(supervisor, plan.subject, "removed");
    }
    return plan.step == VOTER_STEP_INVITE;
}

/* The storage node goes last, because the intent is stored with it. */
static const json_t *next_to_remove(const json_t *machine, const json_t *storage)
{
    if (machine_process(machine, "storage-node") != storage) {
        return storage; /* its successor retires the other roles */
    }
    if (member_is(storage, "intent", "replace") || member_flag(machine_process(machine, "metadata"), "votes")) {
        return NULL;
    }
    FOR_EACH_IN (process, machine, "processes") {
        if (!member_is(process, "role", "storage-node")) {
            return process;
        }
    }
    return storage;
}

static void intent_follow(struct supervisor *supervisor, const json_t *machine, const json_t *storage)
{
    if (member_flag(storage, "running")) {
        if (member_is(storage, "intent", "replace")) {
            (void)leader_state_set(supervisor, storage, "in"); /* it was not lost after all */
        }
        return;
    }
    const json_t *process = machine_storage_is_empty(supervisor->view, storage) ? next_to_remove(machine, storage) : NULL;
    if (process != NULL) {
        (void)leader_state_set(supervisor, process, "removed");
    }
}

bool leader_duties_run(struct supervisor *supervisor, struct leader_duties *duties)
{
    if (!atomic_load(&supervisor->has_ready_voter) ||
        !member_flag(machine_process_with_id(supervisor->view, supervisor->voter_id), "leads")) {
        json_decref(duties->away_since);
        duties->away_since = NULL;
        return false;
    }
    share_dealer_follow(supervisor);
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        FOR_EACH_IN (process, machine, "processes") {
            if (!member_is(process, "intent", "")) {
                intent_follow(supervisor, machine, process);
            }
        }
    }
    return voters_follow(supervisor, duties);
}
