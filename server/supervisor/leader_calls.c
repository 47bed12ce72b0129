#include "server/supervisor/leader_calls.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/authority_bundle.h"
#include "server/supervisor/decisions/round_plan.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/machine_self.h"
#include "server/supervisor/peers/peer_survey.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <string.h>

#define VOTER_TIMEOUT_S 7 /* more than a voter waits for an election */
#define CONTACT_MS      8000
#define CHANGE_RETRY_MS 1000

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

/* ---- the view ---- */

struct cluster_view *leader_view_ask_own(struct supervisor *supervisor, struct error *e)
{
    json_auto_t *question = json_pack("{s:s}", "op", "view");
    json_auto_t *answer = leader_call_serve(supervisor, question, e);
    return answer != NULL ? cluster_view_parse(answer, e) : NULL;
}

static bool view_fetch(struct supervisor *supervisor, struct server_address contact)
{
    struct error e = ERROR_INIT, problem = ERROR_INIT;
    supervisor->contact = contact;
    json_auto_t *answer = leader_call(supervisor, json_pack("{s:s}", "op", "view"), &e);
    struct cluster_view *view = answer != NULL ? cluster_view_parse(answer, &problem) : NULL;
    if (problem.code != ERRC_OK) {
        supervisor->view_problem = problem;
    }
    if (view == NULL || view->epoch != supervisor->state.record.epoch) {
        cluster_view_destroy(view);
        supervisor->contact.port = 0;
        return false;
    }
    supervisor->facts.view = supervisor->view = view;
    supervisor_publish(supervisor, "view", json_deep_copy(answer));
    return true;
}

void leader_view_refresh(struct supervisor *supervisor, struct peer_survey *members)
{
    const struct server_address former = supervisor->contact;
    cluster_view_destroy(supervisor->view);
    supervisor->facts.view = supervisor->view = NULL;
    error_clear(&supervisor->view_problem);
    supervisor->hello.reaches_leader = view_fetch(supervisor, (struct server_address){ .port = 0 });
    supervisor_announce(supervisor);
    if (supervisor->hello.reaches_leader || (former.port != 0 && view_fetch(supervisor, former))) {
        return;
    }
    peer_survey_run(supervisor, members, &supervisor->member_key, "hello");
    FOR_EACH_OF (reply, members->replies, members->count) {
        if (round_may_ask(&supervisor->state, reply) && view_fetch(supervisor, reply->address)) {
            return;
        }
    }
    /* An old view would not show that a stolen disk has been replaced, and would go on accepting its key. */
    supervisor_publish(supervisor, "view", json_object());
}
