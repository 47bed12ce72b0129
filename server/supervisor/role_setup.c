#include "server/supervisor/role_setup.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/config/dir_limit_option.h"
#include "server/config/medium_option.h"
#include "server/datadir/recovery_file.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_self.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_survey.h"

#include <string.h>

static void seed_derive(const struct supervisor *supervisor, enum child_role role, uint8_t ret_seed[SHA256_BYTES])
{
    char machine[ID_HEX_BYTES];
    id_hex(supervisor->state.record.machine.bytes, machine);
    char *purpose = mem_format("%s %u of machine %s", role_name(role), role == CHILD_GATEWAY ? supervisor->gateway_generation : 0, machine);
    credentials_derive(&supervisor->credentials, purpose, ret_seed, SHA256_BYTES);
    mem_free(purpose);
}

static enum errc key_derive(const struct supervisor *supervisor, enum child_role role, char **ret_key, struct node_id *ret_id,
                            struct error *e)
{
    uint8_t seed[SHA256_BYTES];
    seed_derive(supervisor, role, seed);
    const enum errc rc = certificate_key_derive(seed, ret_key, e);
    mem_wipe(seed, sizeof(seed));
    return rc == ERRC_OK ? cluster_node_id_of(*ret_key, ret_id, e) : rc;
}

enum errc role_ids_derive(struct supervisor *supervisor, struct error *e)
{
    char *storage_key = NULL, *gateway_key = NULL;
    enum errc rc = key_derive(supervisor, CHILD_STORAGE, &storage_key, &supervisor->facts.storage_id, e);
    if (rc == ERRC_OK) {
        rc = key_derive(supervisor, CHILD_GATEWAY, &gateway_key, &supervisor->facts.gateway_id, e);
    }
    certificate_key_free(storage_key);
    certificate_key_free(gateway_key);
    return rc;
}

static void join_add(struct supervision *shared, struct server_address address)
{
    for (unsigned i = 0; i < shared->join_count; i++) {
        if (shared->join[i].port == address.port && strcmp(shared->join[i].host, address.host) == 0) {
            return;
        }
    }
    if (shared->join_count < SERVER_JOIN_MAX) {
        shared->join[shared->join_count++] = address;
    }
}

static void voters_add(const struct cluster_view *view, bool only_leader, struct supervision *shared)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        const struct view_process *voter = view_machine_process(machine, ROLE_METADATA);
        struct server_address address;
        if (voter != NULL && (only_leader ? voter->leads : voter->is_running) &&
            server_address_parse_named(voter->address, &address, NULL) == ERRC_OK) {
            join_add(shared, address);
        }
    }
}

/* Any machine may have a voter later, or have a new address now. */
static void joins_fill(const struct supervisor *supervisor, struct supervision *shared)
{
    PEER_SURVEY(peers);
    if (supervisor->view != NULL) {
        voters_add(supervisor->view, true, shared);
        voters_add(supervisor->view, false, shared);
    }
    join_add(shared, machine_address(supervisor->self->s3, MACHINE_PORT_VOTER));
    peer_survey_list(supervisor, &peers);
    for (unsigned i = 0; i < peers.count; i++) {
        peers.replies[i].address.port += MACHINE_PORT_VOTER;
        join_add(shared, peers.replies[i].address);
    }
}

static void shared_fill(struct supervisor *supervisor, enum child_role role, struct supervision *shared)
{
    static const enum server_command commands[CHILD_COUNT] = { SERVER_GATEWAY, SERVER_STORAGE_NODE, SERVER_METADATA };
    shared->command = commands[role];
    shared->epoch = supervisor->state.record.epoch;
    (void)snprintf(shared->name, sizeof(shared->name), "%s", supervisor->self->name);
    (void)snprintf(shared->zone, sizeof(shared->zone), "%s", supervisor->state.record.zone);
    shared->s3_listen = supervisor->options->s3_listen;
    shared->admin_listen = supervisor->options->admin_listen;
    shared->machine_listed = supervisor->self->s3;
    shared->machine_listen = supervisor->listen;
    shared->voter_admin = machine_self_voter_admin(supervisor);
    if (role != CHILD_STORAGE) {
        shared->credentials = supervisor->credentials;
    }
    if (role != CHILD_GATEWAY) {
        const enum machine_port port = role == CHILD_VOTER ? MACHINE_PORT_VOTER : MACHINE_PORT_STORAGE;
        shared->listen = machine_address(supervisor->listen, port);
        shared->advertise = machine_address(supervisor->self->s3, port);
    }
    if (role == CHILD_VOTER) {
        machine_voter_share(supervisor, shared);
    } else {
        seed_derive(supervisor, role, shared->key_seed);
    }
    for (unsigned i = 0; i < supervisor->facts.disk_count; i++) {
        const struct dir_facts *dir = &supervisor->facts.dirs[i];
        if (role == CHILD_STORAGE) {
            supervisor->slots[i].is_left_out = dir_hangs(dir); /* it would block the start of all other disks */
        }
        if (role != CHILD_STORAGE || !dir_hangs(dir)) {
            shared->dir_cap_bytes[shared->dir_count] = dir_limit_option_find(supervisor->options, supervisor->options->dirs[i]);
            shared->dir_media[shared->dir_count] = medium_option_find(supervisor->options, supervisor->options->dirs[i]);
            (void)snprintf(shared->dirs[shared->dir_count++], PATH_MAX, "%s", dir->path);
        }
    }
    joins_fill(supervisor, shared);
}

void role_launch(struct supervisor *supervisor, enum child_role role)
{
    struct error e = ERROR_INIT;
    struct supervision *shared = NULL;
    int fd = -1;
    const bool needs_token = role != CHILD_VOTER || supervisor->state.voter.stage != VOTER_MEMBER;
    json_auto_t *token = needs_token ? leader_call(supervisor, json_pack("{s:s,s:s}", "op", "token", "role", role_name(role)), &e) : NULL;
    if (e.code != ERRC_OK || supervision_create(&shared, &fd, &e) != ERRC_OK) {
        if (supervisor_is_news(supervisor, e.text)) {
            LOG_WARN(log_event("role_not_started"), log_text("role", role_name(role)), log_error_of(&e));
        }
        return;
    }
    shared_fill(supervisor, role, shared);
    (void)snprintf(shared->token, sizeof(shared->token), "%s", member_text(token, "token"));
    role_start(&supervisor->roles, role, shared, fd);
}

enum errc role_launch_for_restore(struct supervisor *supervisor, const struct recovery_file *secrets, struct error *e)
{
    const struct authority_secret secret = { secrets->ca_key_pem, &secrets->credentials };
    struct certificate_identity issued = authority_restore_identity(supervisor->facts.cluster, (struct node_id){ { 0 } }, ROLE_STORAGE_NODE,
                                                                    (int64_t)(env_wall_ms(env_real()) / 1000));
    struct supervision *shared = NULL;
    char *key = NULL, *certificate = NULL;
    int fd = -1;
    if (key_derive(supervisor, CHILD_STORAGE, &key, &issued.node, e) == ERRC_OK &&
        authority_issue(secrets->ca_pem, secret, key, &issued, &certificate, e) == ERRC_OK &&
        supervision_create(&shared, &fd, e) == ERRC_OK) {
        shared_fill(supervisor, CHILD_STORAGE, shared);
        (void)snprintf(shared->certificate_pem, sizeof(shared->certificate_pem), "%s", certificate);
        (void)snprintf(shared->ca_pem, sizeof(shared->ca_pem), "%s", secrets->ca_pem);
        role_start(&supervisor->roles, CHILD_STORAGE, shared, fd);
    }
    certificate_key_free(key);
    mem_free(certificate);
    return e->code;
}

enum errc role_run_init(struct supervisor *supervisor, const struct entry_plan *plan, struct error *e)
{
    struct role_process *process = &supervisor->roles.of[CHILD_VOTER];
    struct supervision *shared = NULL;
    int fd = -1;
    if (supervision_create(&shared, &fd, e) != ERRC_OK) {
        return e->code;
    }
    shared_fill(supervisor, CHILD_VOTER, shared);
    shared->command = SERVER_CLUSTER_INIT;
    shared->converts_server = plan->step == ENTRY_CONVERT;
    shared->starts_with_zone_rule = plan->has_zone_rule;
    shared->erasure_k = plan->scheme.k;
    shared->erasure_m = plan->scheme.m;
    role_start(&supervisor->roles, CHILD_VOTER, shared, fd);
    while (process->pid != 0) {
        supervisor_pause(supervisor, SUPERVISOR_WAIT_MS);
        roles_reap(&supervisor->roles);
    }
    process->due_ns = 0;
    dir_access_settle(supervisor); /* a signal also ends it with status 0 */
    if (!process->has_succeeded || supervisor->facts.dirs[supervisor->state.voter.dir].voter.state != COPY_WHOLE) {
        return error_set(e, ERRC_IO, "the cluster was not created: correct the cause above, and run the same command again");
    }
    return ERRC_OK;
}
