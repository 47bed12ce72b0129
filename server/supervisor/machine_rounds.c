#include "server/supervisor/machine_rounds.h"

#include "common/base/hex.h"
#include "common/io/log.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/leader_duties.h"
#include "server/supervisor/machine_banner.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/role_setup.h"
#include "server/supervisor/scheme_choice.h"
#include "server/supervisor/waiting_page.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <signal.h>
#include <string.h>

#define IDLE_MS        2000
#define BUSY_FOR_MS    20000 /* a role that takes longer to start is not watched closely */
#define COMPARE_MS     300000
#define LEADER_COMPARE_MS 30000 /* what the leader finds is in the status */
#define DRAINED_FOR_MS 6000 /* gateways write to a node until they have heard of its drain */

struct rounds {
    struct supervisor *supervisor;
    struct role_identity storage, gateway;
    struct leader_duties duties;
    uint64_t busy_until_ns;
    uint64_t drained_at_ns; /* when a machine that is being removed may stop; 0: it is not empty */
    bool was_listed, has_served;
};

static const json_t *own_storage(const struct rounds *rounds)
{
    return machine_process_with_id(rounds->supervisor->view, rounds->storage.id);
}

/* Two machines with one name, or two names with one identity, would corrupt each other's entries. */
static bool name_is_free(struct rounds *rounds)
{
    struct supervisor *supervisor = rounds->supervisor;
    const char *name = supervisor->self->name;
    const json_t *own = own_storage(rounds);
    if (supervisor->roles.of[CHILD_STORAGE].pid != 0) {
        return true;
    }
    if (member_flag(own, "running") && !member_is(own, "name", name)) {
        waiting_say(supervisor, "these disks belong to %s, which is running: give this machine empty disks", member_text(own, "name"));
        return false;
    }
    const bool may_swap = own != NULL && member_is(own, "intent", ""); /* members may have exchanged their addresses */
    FOR_EACH_IN (process, machine_named(supervisor->view, name), "processes") {
        if (process != own && member_is(process, "role", "storage-node") &&
            ((member_is(process, "intent", "") && !may_swap) || member_flag(process, "running"))) {
            waiting_say(supervisor,
                        "the cluster knows %s with other disks than these. Mount those, or if they are lost, run 'cairn machine replace "
                        "%s' with --admin set to another machine",
                        name, name);
            return false;
        }
    }
    return true;
}

/* Disks that are a whole cluster by themselves would serve other data than the listed machines do. */
static bool list_fits(struct rounds *rounds)
{
    struct supervisor *supervisor = rounds->supervisor;
    if (supervisor->roles.of[CHILD_STORAGE].pid != 0 || rounds->has_served || !member_flag(supervisor->record, "alone")) {
        return true;
    }
    PEER_SURVEY(survey);
    peer_survey_run(supervisor, &survey, &supervisor->root_key, "hello");
    for (const struct peer_reply *reply = survey.replies; reply < survey.replies + survey.count; reply++) {
        if (member_is(reply->answer, "stage", STAGE_MEMBER) &&
            !member_is(reply->answer, "cluster", member_text(supervisor->record, "cluster"))) {
            waiting_say(supervisor, "waiting for %s (" FOREIGN_PEER_TEXT ")", reply->name);
            return false;
        }
    }
    return true;
}

static void record_follow(struct supervisor *supervisor)
{
    json_t *peers = json_array();
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        struct server_address address;
        char text[SERVER_ADDRESS_TEXT_BYTES];
        if (machine_stays(machine) && !member_is(machine, "name", supervisor->self->name) && peer_address_of(machine, &address) &&
            json_array_size(peers) < MACHINES_MAX) {
            server_address_text(&address, text);
            (void)json_array_append_new(peers, json_string(text));
        }
    }
    const bool has_peers = json_array_size(peers) > 0;
    /* Only a removal leaves a machine alone. While a cluster forms, the others are just not listed yet. */
    if ((has_peers || json_array_size(json_object_get(supervisor->record, "peers")) > 0) &&
        machine_record_set(supervisor, "alone", json_boolean(!has_peers))) {
        supervisor->keys.settle_due_ns = 0;
    }
    (void)machine_record_set(supervisor, "peers", peers);
    (void)machine_record_set(supervisor, "name", json_string(supervisor->self->name));
}

/* A new cluster serves only once it is complete, so that its first write is as safe as any other. */
static bool is_forming(struct supervisor *supervisor)
{
    if (!member_flag(supervisor->record, "forming")) {
        return false;
    }
    const struct machine_list *list = supervisor->options->machines;
    unsigned voters = 0, gateways = 0;
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        voters += member_flag(machine_process(machine, "metadata"), "votes");
        gateways += machine_process(machine, "gateway") != NULL;
    }
    for (unsigned i = 0; i < list->count && gateways == 0; i++) {
        if (json_array_size(json_object_get(machine_named(supervisor->view, list->machines[i].name), "disks")) == 0) {
            waiting_say(supervisor, "waiting for %s to join the new cluster. If this lasts, see its log", list->machines[i].name);
            return true;
        }
    }
    if (gateways == 0 && (voters < machine_voter_target(list->count) || member_flag(supervisor->view, "planning"))) {
        waiting_say(supervisor,
                    "waiting for the new cluster's voters and placement groups. If this lasts, check that all machines are running");
        return true;
    }
    (void)machine_record_set(supervisor, "forming", NULL);
    supervisor_announce(supervisor, json_pack("{s:b}", "forming", false));
    return false;
}

static bool has_left(struct rounds *rounds)
{
    const json_t *storage = own_storage(rounds);
    if (!member_is(storage, "intent", "remove") || !machine_storage_is_empty(rounds->supervisor->view, storage) ||
        member_flag(machine_process_with_id(rounds->supervisor->view, rounds->supervisor->voter_id), "votes")) {
        rounds->drained_at_ns = 0;
        return false;
    }
    if (rounds->drained_at_ns == 0) {
        rounds->drained_at_ns = peer_deadline_ns(DRAINED_FOR_MS);
    }
    return peer_deadline_ns(0) >= rounds->drained_at_ns;
}

static enum errc gateway_follow(struct rounds *rounds, struct error *e)
{
    struct supervisor *supervisor = rounds->supervisor;
    const struct role_process *process = &supervisor->roles.of[CHILD_GATEWAY];
    while (machine_id_is_removed(supervisor->view, rounds->gateway.id)) {
        role_signal(&supervisor->roles, CHILD_GATEWAY, SIGTERM);
        rounds->gateway.generation++;
        if (role_identity_derive(supervisor, CHILD_GATEWAY, &rounds->gateway, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (is_forming(supervisor)) {
        return ERRC_OK;
    }
    if (process->pid != 0) {
        waiting_end(supervisor);
    }
    /* A small cluster cannot read without this machine's disks. Disks that take long to open do not hold up S3. */
    const bool awaits_disks = !rounds->has_served && peer_deadline_ns(0) < rounds->busy_until_ns &&
                              !(role_is_ready(&supervisor->roles.of[CHILD_STORAGE]) && member_flag(own_storage(rounds), "running") &&
                                json_array_size(json_object_get(machine_named(supervisor->view, supervisor->self->name), "disks")) > 0);
    if (role_is_due(process) && !awaits_disks) {
        waiting_end(supervisor);
        role_launch(supervisor, CHILD_GATEWAY, &rounds->gateway);
    }
    const json_t *own = machine_process_with_id(supervisor->view, rounds->gateway.id);
    FOR_EACH_IN (other, machine_named(supervisor->view, supervisor->self->name), "processes") {
        if (own != NULL && cluster_is_predecessor(other, own)) {
            (void)leader_state_set(supervisor, other, "removed");
        }
    }
    if (role_is_ready(process) && !rounds->has_served) {
        rounds->has_served = true;
        machine_banner_print(supervisor);
    }
    return ERRC_OK;
}

/* A machine that has missed a rotation still accepts the old root keys. */
static void peers_compare(struct supervisor *supervisor)
{
    PEER_SURVEY(survey);
    char difference[SUPERVISION_TEXT_BYTES] = "";
    json_auto_t *own = supervisor_published(supervisor, "hello");
    peer_survey_run(supervisor, &survey, &supervisor->member_key, "hello");
    machine_epoch_follow_peers(supervisor, &survey);
    for (struct peer_reply *reply = survey.replies; reply < survey.replies + survey.count; reply++) {
        if ((uint64_t)member_number(reply->answer, "epoch") > machine_epoch(supervisor)) {
            peer_reply_reject(reply, "it has restored the metadata although these voters are running: see docs/operate/restore.md");
        }
        if (reply->answer != NULL && !member_is(reply->answer, "root_keys", member_text(own, "root_keys"))) {
            peer_reply_reject(reply, "it has different root keys: restart every machine with the same ones");
        }
        if (reply->answer != NULL && member_flag(reply->answer, "key_file") != member_flag(own, "key_file")) {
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
    }
}

static bool comparison_is_due(struct supervisor *supervisor)
{
    return member_flag(machine_process_with_id(supervisor->view, supervisor->voter_id), "leads")
               ? supervisor_is_due(supervisor, "compare machines as the leader", LEADER_COMPARE_MS)
               : supervisor_is_due(supervisor, "compare machines", COMPARE_MS);
}

static enum errc roles_follow(struct rounds *rounds, struct error *e)
{
    struct supervisor *supervisor = rounds->supervisor;
    struct role_processes *roles = &supervisor->roles;
    record_follow(supervisor);
    machine_restore_follow(supervisor);
    machine_voter_follow(supervisor);
    if (has_left(rounds)) {
        role_signal(roles, roles->of[CHILD_GATEWAY].pid != 0 ? CHILD_GATEWAY : CHILD_STORAGE, SIGTERM);
        return ERRC_OK;
    }
    machine_dirs_adopt(supervisor);
    if (role_is_due(&roles->of[CHILD_STORAGE])) {
        machine_dirs_release(supervisor);
        role_launch(supervisor, CHILD_STORAGE, &rounds->storage);
    }
    if (rounds->has_served) {
        scheme_choice_follow(supervisor);
    }
    if ((rounds->has_served || roles->of[CHILD_STORAGE].failures > 0) && comparison_is_due(supervisor)) {
        peers_compare(supervisor);
    }
    return gateway_follow(rounds, e);
}

static enum errc removal_report(const struct rounds *rounds, struct error *e)
{
    if (!rounds->was_listed) {
        return error_set(e, ERRC_INVALID, "this machine was removed from the cluster, or replaced. To add it again, empty its directories");
    }
    LOG_WARN(log_event("machine_removed"), log_text("note", "this machine has left the cluster: disable its service, and erase its disks"));
    return ERRC_OK;
}

static void membership_announce(struct supervisor *supervisor)
{
    uint8_t mac[SHA256_BYTES];
    char fingerprint[ID_HEX_BYTES];
    hmac_sha256(slice_of(supervisor->member_key.bytes, SHA256_BYTES), slice_of(supervisor->root_key.bytes, SHA256_BYTES), mac);
    hex_encode(mac, ID_BYTES, fingerprint);
    supervisor_announce(supervisor, json_pack("{s:I,s:s,s:s,s:b,s:s}", "epoch", (json_int_t)machine_epoch(supervisor), "stage",
                                              STAGE_MEMBER, "cluster", member_text(supervisor->record, "cluster"), "forming",
                                              member_flag(supervisor->record, "forming"), "root_keys", fingerprint));
    atomic_store(&supervisor->is_member, true);
}

static unsigned pause_ms(const struct rounds *rounds, bool is_changing)
{
    if (rounds->supervisor->view == NULL) {
        return SUPERVISOR_WAIT_MS;
    }
    return is_changing || (!rounds->has_served && peer_deadline_ns(0) < rounds->busy_until_ns) ? SUPERVISOR_BUSY_MS : IDLE_MS;
}

enum errc machine_rounds_run(struct supervisor *supervisor, struct error *e)
{
    struct rounds rounds = { .supervisor = supervisor, .busy_until_ns = peer_deadline_ns(BUSY_FOR_MS) };
    if (role_identity_derive(supervisor, CHILD_STORAGE, &rounds.storage, e) != ERRC_OK ||
        role_identity_derive(supervisor, CHILD_GATEWAY, &rounds.gateway, e) != ERRC_OK) {
        return e->code;
    }
    machine_record_flush(supervisor);
    membership_announce(supervisor);
    for (;;) {
        roles_reap(&supervisor->roles);
        machine_dirs_scan(supervisor);
        machine_voter_scan(supervisor);
        machine_keys_follow(supervisor);
        machine_record_flush(supervisor);
        leader_view_refresh(supervisor);
        if (machine_id_is_removed(supervisor->view, rounds.storage.id)) {
            return removal_report(&rounds, e);
        }
        rounds.was_listed = rounds.was_listed || own_storage(&rounds) != NULL;
        if (supervisor->view == NULL) {
            rounds.busy_until_ns = peer_deadline_ns(BUSY_FOR_MS);
        } else if (name_is_free(&rounds) && list_fits(&rounds) && roles_follow(&rounds, e) != ERRC_OK) {
            return e->code;
        }
        supervisor_pause(supervisor, pause_ms(&rounds, leader_duties_run(supervisor, &rounds.duties)));
    }
}
