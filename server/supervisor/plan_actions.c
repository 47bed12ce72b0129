#include "server/supervisor/plan_actions.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/round_plan.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_service.h"
#include "server/supervisor/role_setup.h"
#include "server/supervisor/waiting_page.h"

#include <signal.h>

static bool dir_result_log(struct supervisor *supervisor, const char *path, const struct error *e)
{
    if (e->code != ERRC_OK && supervisor_is_news(supervisor, path)) {
        LOG_ERROR(log_event("dir_not_used"), log_text("path", path), log_error_of(e));
    }
    return e->code == ERRC_OK;
}

static bool dir_format(struct supervisor *supervisor, const struct dir_facts *dir)
{
    struct error e = ERROR_INIT;
    return machine_dir_format(supervisor, dir, &e) == ERRC_OK || dir_result_log(supervisor, dir->path, &e);
}

static bool disk_replace(struct supervisor *supervisor, const struct view_disk *disk)
{
    struct error e = ERROR_INIT;
    json_t *request = json_pack("{s:s}", "op", "replace-disk");
    json_id_set(request, "disk", disk->id.bytes);
    json_decref(leader_call(supervisor, request, &e));
    return dir_result_log(supervisor, disk->path, &e);
}

static bool scheme_set(struct supervisor *supervisor, struct scheme scheme)
{
    char *what = mem_format("new buckets use %u+%u", scheme.k, scheme.m);
    json_t *request = json_pack("{s:s,s:o}", "op", "set-scheme", "erasure", json_sprintf("%u+%u", scheme.k, scheme.m));
    const bool is_set = leader_change(supervisor, request, what, supervisor->self->name);
    mem_free(what);
    return is_set;
}

static bool voter_invite(struct supervisor *supervisor, const struct view_process *storage)
{
    struct error e = ERROR_INIT;
    const struct view_machine *machine = view_machine_named(supervisor->view, storage->name);
    json_auto_t *answer = peer_service_call(supervisor, machine, json_pack("{s:s}", "op", "run-voter"), &e);
    if (answer == NULL && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("cluster_not_changed"), log_text("change", "metadata added"), log_text("machine", storage->name),
                 log_error_of(&e));
    }
    return answer != NULL;
}

/* `state` is NULL for a promotion. */
static bool process_change(struct supervisor *supervisor, const struct view_process *process, const char *state)
{
    const char *role = cluster_role_name(process->role);
    char *what = mem_format("%s %s", role, state != NULL ? state : "promoted");
    json_t *subject = json_pack("{s:s,s:s}", "name", process->name, "role", role);
    json_id_set(subject, "id", process->id.bytes);
    json_t *request = json_pack("{s:s,s:o,s:s*}", "op", state != NULL ? "set-state" : "promote", "process", subject, "state", state);
    const bool is_changed = leader_change(supervisor, request, what, process->name);
    mem_free(what);
    return is_changed;
}

static bool role_begin(struct supervisor *supervisor, enum child_role role)
{
    if (role == CHILD_GATEWAY) {
        waiting_end(supervisor); /* the page has its port */
    }
    if (role == CHILD_STORAGE && !supervisor->options->is_witness) { /* that of a witness locks no directory */
        machine_dirs_release(supervisor);
    }
    role_launch(supervisor, role);
    return supervisor->roles.of[role].pid != 0;
}

static bool gateway_id_renew(struct supervisor *supervisor)
{
    struct error e = ERROR_INIT;
    supervisor->gateway_generation++;
    if (role_ids_derive(supervisor, &e) != ERRC_OK) {
        supervisor->gateway_generation--;
        LOG_WARN(log_event("role_not_started"), log_text("role", role_name(CHILD_GATEWAY)), log_error_of(&e));
        return false;
    }
    supervisor_wake(supervisor);
    return true;
}

static bool action_run(struct supervisor *supervisor, const struct action *action)
{
    switch (action->kind) {
    case ACTION_START_ROLE:
        return role_begin(supervisor, action->role);
    case ACTION_STOP_ROLE:
    case ACTION_KILL_ROLE:
        role_signal(&supervisor->roles, action->role, action->kind == ACTION_KILL_ROLE ? SIGKILL : SIGTERM);
        return true;
    case ACTION_RENEW_GATEWAY_ID:
        return gateway_id_renew(supervisor);
    case ACTION_FORMAT_DIR:
        return dir_format(supervisor, &supervisor->facts.dirs[action->dir]);
    case ACTION_MAKE_VOTER_FOLDER:
        return machine_voter_make_folder(supervisor, &supervisor->facts.dirs[action->dir]);
    case ACTION_SET_VOTER_ASIDE: /* a failed disk may not allow it, and the next round tries again */
        return machine_voter_set_aside(supervisor, &supervisor->facts.dirs[action->dir], NULL) == ERRC_OK;
    case ACTION_ARCHIVE_VOTER:
        return machine_voter_archive(supervisor, &supervisor->facts.dirs[action->dir], VOTER_FOLDER_NAME);
    case ACTION_ARCHIVE_REMOVED_VOTER:
        return machine_voter_archive(supervisor, &supervisor->facts.dirs[action->dir], REMOVED_VOTER_NAME);
    case ACTION_REPLACE_DISK:
        return disk_replace(supervisor, action->disk);
    case ACTION_SET_SCHEME:
        return scheme_set(supervisor, action->scheme);
    case ACTION_INVITE_VOTER:
        return voter_invite(supervisor, action->process);
    case ACTION_PROMOTE_VOTER:
        return process_change(supervisor, action->process, NULL);
    case ACTION_REMOVE_PROCESS:
        return process_change(supervisor, action->process, "removed");
    case ACTION_KEEP_STORAGE:
        return process_change(supervisor, action->process, "in");
    }
    return false;
}

static void record_announce(struct supervisor *supervisor)
{
    const struct machine_record *record = &supervisor->state.record;
    if (record->epoch > supervisor->hello.epoch) {
        LOG_WARN(log_event("metadata_restored"), log_u64("epoch", record->epoch));
        supervisor_wake(supervisor);
    }
    supervisor->hello.epoch = record->epoch;
    supervisor->hello.is_forming = record->is_forming;
    supervisor->hello.lacks_voter = own_voter_is_missing(&supervisor->state);
    supervisor->hello.voter_needs = supervisor->facts.voter_needs[0] != '\0' ? supervisor->facts.voter_needs : NULL;
    supervisor_announce(supervisor);
}

bool plan_actions_run(struct supervisor *supervisor, const struct round_plan *plan)
{
    bool is_changing = false;
    machine_record_flush(supervisor);
    record_announce(supervisor);
    FOR_EACH_OF (action, plan->actions, plan->action_count) {
        const bool has_succeeded = action_run(supervisor, action);
        round_note_result(&supervisor->facts, &supervisor->state, action, has_succeeded);
        is_changing |= has_succeeded && action->kind == ACTION_INVITE_VOTER;
    }
    return is_changing;
}
