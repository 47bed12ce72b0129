#include "server/supervisor/leader_calls.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/authority_bundle.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/machine_self.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/waiting_page.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <string.h>

#define VOTER_TIMEOUT_S 7 /* more than a voter waits for an election */
#define CONTACT_MS      8000
#define CHANGE_RETRY_MS 1000
#define NO_LEADER       "the metadata has no leader that this machine reaches: "

static enum errc authority_ask(const struct connection *voter, json_t **ret_answer, struct error *e)
{
    json_auto_t *exported = NULL;
    struct recovery_file secrets;
    struct authority_bundle bundle;
    if (cluster_post(voter, "/admin/v1/recovery/export", json_object(), &exported, e) == ERRC_OK &&
        recovery_file_unwrap(member_text(exported, "file"), voter->secret_key, &secrets, e) == ERRC_OK &&
        authority_bundle_parse(secrets.ca_pem, &bundle, e) == ERRC_OK) {
        *ret_answer = json_pack("{s:I,s:o}", "step", (json_int_t)bundle.step, "sealed", machine_authority_seal(&secrets));
    }
    mem_wipe(&secrets, sizeof(secrets));
    return e->code;
}

static enum errc voter_ask(const struct connection *voter, const json_t *request, json_t **ret_answer, struct error *e)
{
    if (member_is(request, "op", "view")) {
        return cluster_request(voter, "GET", "/admin/v1/machines", NULL, ret_answer, e);
    }
    if (member_is(request, "op", "authority")) {
        return authority_ask(voter, ret_answer, e);
    }
    if (member_is(request, "op", "token")) {
        return cluster_token_create(voter, member_text(request, "role"), ret_answer, e);
    }
    if (member_is(request, "op", "promote")) {
        return cluster_voter_promote(voter, json_object_get(request, "process"), e);
    }
    if (member_is(request, "op", "set-state")) {
        return cluster_node_state_set(voter, json_object_get(request, "process"), member_text(request, "state"), e);
    }
    if (member_is(request, "op", "replace-disk")) {
        return cluster_post(voter, "/admin/v1/disks/replace", json_pack("{s:s}", "for", member_text(request, "disk")), NULL, e);
    }
    if (member_is(request, "op", "set-scheme")) {
        return cluster_post(voter, "/admin/v1/classes",
                            json_pack("{s:s,s:s}", "name", "STANDARD", "erasure", member_text(request, "erasure")), NULL, e);
    }
    return error_set(e, ERRC_UNSUPPORTED, "it does not support this request: finish the upgrade");
}

json_t *leader_call_serve(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    if (!atomic_load(&supervisor->has_ready_voter)) {
        (void)error_set(e, ERRC_UNAVAILABLE, "its voter is not running");
        return NULL;
    }
    char address[SERVER_ADDRESS_TEXT_BYTES];
    const struct server_address admin = machine_self_voter_admin(supervisor);
    server_address_text(&admin, address);
    struct connection voter = { .admin_count = 1, .timeout_s = VOTER_TIMEOUT_S };
    (void)snprintf(voter.admins[0], sizeof(voter.admins[0]), "http://%s", address);
    (void)snprintf(voter.access_key, sizeof(voter.access_key), "%s", supervisor->credentials.access_key);
    (void)snprintf(voter.secret_key, sizeof(voter.secret_key), "%s", supervisor->credentials.secret_key);
    json_t *answer = NULL;
    const enum errc rc = voter_ask(&voter, request, &answer, e);
    mem_wipe(voter.secret_key, sizeof(voter.secret_key));
    return rc == ERRC_OK && answer == NULL ? json_object() : answer;
}

json_t *leader_call(struct supervisor *supervisor, json_t *request, struct error *e)
{
    json_t *answer = supervisor->contact.port != 0
                         ? peer_channel_call(supervisor->tls, &supervisor->contact, &supervisor->member_key, request, CONTACT_MS, e)
                         : leader_call_serve(supervisor, request, e);
    json_decref(request);
    return answer;
}

bool leader_change(struct supervisor *supervisor, json_t *request, const char *what, const char *machine)
{
    struct error e = ERROR_INIT;
    char *subject = mem_format("%s %s", what, machine);
    json_auto_t *answer =
        supervisor_is_due(supervisor, subject, CHANGE_RETRY_MS) ? leader_call(supervisor, json_incref(request), &e) : NULL;
    json_decref(request);
    mem_free(subject);
    if (answer != NULL) {
        LOG_INFO(log_event("cluster_changed"), log_text("change", what), log_text("machine", machine));
        supervisor_wake(supervisor); /* the next step may follow at once */
    } else if (e.code != ERRC_OK && supervisor_is_news(supervisor, e.text)) {
        LOG_WARN(log_event("cluster_not_changed"), log_text("change", what), log_text("machine", machine), log_error_of(&e));
    }
    return answer != NULL;
}

bool leader_state_set(struct supervisor *supervisor, const json_t *process, const char *state)
{
    char *what = mem_format("%s %s", member_text(process, "role"), state);
    json_t *request = json_pack("{s:s,s:o,s:s}", "op", "set-state", "process", json_deep_copy(process), "state", state);
    const bool is_set = leader_change(supervisor, request, what, member_text(process, "name"));
    mem_free(what);
    return is_set;
}

/* ---- the view ---- */

static bool view_fetch(struct supervisor *supervisor, struct server_address contact)
{
    struct error e = ERROR_INIT;
    supervisor->contact = contact;
    supervisor->view = leader_call(supervisor, json_pack("{s:s}", "op", "view"), &e);
    if (supervisor->view == NULL || (uint64_t)member_number(supervisor->view, "epoch") != machine_epoch(supervisor)) {
        json_decref(supervisor->view);
        supervisor->view = NULL;
        supervisor->contact.port = 0;
        return false;
    }
    supervisor_publish(supervisor, "view", json_deep_copy(supervisor->view));
    return true;
}

static void absence_judge(const struct supervisor *supervisor, struct peer_reply *reply)
{
    if (member_is(reply->answer, "stage", STAGE_EMPTY)) {
        peer_reply_reject(reply, "its directories are empty: mount its disks");
    } else if (!member_is(reply->answer, "cluster", member_text(supervisor->record, "cluster"))) {
        peer_reply_reject(reply, FOREIGN_PEER_TEXT);
    } else if (member_flag(reply->answer, "lacks_voter")) {
        peer_reply_reject(reply, "the disk with its metadata is missing: mount it");
    } else {
        peer_reply_check_clock(reply);
    }
}

static void absence_report(struct supervisor *supervisor, struct peer_survey *survey)
{
    peer_survey_run(supervisor, survey, &supervisor->root_key, "hello");
    for (struct peer_reply *reply = survey->replies; reply < survey->replies + survey->count; reply++) {
        if (reply->answer != NULL) {
            absence_judge(supervisor, reply);
        }
    }
    const bool lacks_voter = supervisor->voter_data == NULL && !member_is(supervisor->record, "voter", "");
    if (lacks_voter) {
        waiting_say(supervisor,
                    NO_LEADER "its own copy in '%s' is missing. Mount that disk, and start all machines. If most copies are lost, see "
                              "docs/operate/lost-majority.md, and if all are, restore.md",
                    member_text(supervisor->record, "voter"));
    } else if (!peer_survey_report(supervisor, survey, NO_LEADER)) {
        waiting_say(supervisor,
                    NO_LEADER "the voters are starting. If this lasts, read their logs, and open TCP port %u between all machines",
                    machine_address(supervisor->listen, MACHINE_PORT_VOTER).port);
    }
}

void leader_view_refresh(struct supervisor *supervisor)
{
    const struct server_address former = supervisor->contact;
    json_decref(supervisor->view);
    const bool reaches_leader = view_fetch(supervisor, (struct server_address){ .port = 0 });
    supervisor_announce(supervisor, json_pack("{s:b}", "reaches_leader", reaches_leader));
    if (reaches_leader || (former.port != 0 && view_fetch(supervisor, former))) {
        return;
    }
    PEER_SURVEY(survey);
    peer_survey_run(supervisor, &survey, &supervisor->member_key, "hello");
    machine_epoch_follow_peers(supervisor, &survey);
    for (unsigned i = 0; i < survey.count; i++) {
        if ((uint64_t)member_number(survey.replies[i].answer, "epoch") > machine_epoch(supervisor)) {
            peer_reply_reject(&survey.replies[i],
                              "it has restored the metadata. If that was intended, move this machine's folder 'voter' away");
        } else if (member_flag(survey.replies[i].answer, "reaches_leader") && view_fetch(supervisor, survey.replies[i].address)) {
            return;
        }
    }
    /* An old view would not show that a stolen disk has been replaced, and would go on accepting its key. */
    supervisor_publish(supervisor, "view", json_object());
    absence_report(supervisor, &survey);
}
