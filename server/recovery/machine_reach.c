#include "server/recovery/machine_reach.h"

#include "common/base/mem.h"
#include "server/config/environment.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/peers/peer_survey.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEFAULT_PORT  9000
#define CALL_MS       10000
#define BUSY_ATTEMPTS 8 /* a supervisor without a leader spends most of its time looking for one */
#define START_WAIT_S  300

/* Takes the request. */
static json_t *machine_ask(struct machine_reach *reach, const json_t *machine, json_t *request, struct error *e)
{
    json_auto_t *taken = request;
    struct server_address address;
    if (server_address_parse_named(member_text(machine, "address"), &address, e) != ERRC_OK) {
        return NULL;
    }
    for (unsigned attempt = 1;; attempt++) {
        json_t *answer = peer_channel_call(reach->tls, &address, &reach->key, taken, CALL_MS, e);
        if (answer != NULL || strstr(e->text, SUPERVISOR_BUSY_TEXT) == NULL || attempt == BUSY_ATTEMPTS) {
            return answer;
        }
        error_clear(e);
    }
}

/* Adds the answer to what is known of the machine, or else the error. */
static enum errc machine_update(struct machine_reach *reach, json_t *machine, json_t *request)
{
    struct error e = ERROR_INIT;
    json_t *answer = machine_ask(reach, machine, request, &e);
    (void)json_object_update_new(machine, answer != NULL ? answer : json_pack("{s:s}", "error", e.text));
    return e.code;
}

static enum errc first_add(struct machine_reach *reach, const char *name, struct error *e)
{
    struct machine_list *list = mem_zalloc(sizeof(*list));
    list->default_port = DEFAULT_PORT;
    enum errc rc = machine_list_add_names(list, name, e);
    if (rc == ERRC_OK && list->count != 1) {
        rc = error_set(e, ERRC_INVALID, "--machine takes one machine, which knows the others");
    }
    if (rc == ERRC_OK) {
        char text[SERVER_ADDRESS_TEXT_BYTES];
        const struct server_address address = machine_address(list->machines[0].s3, MACHINE_PORT_SUPERVISOR);
        server_address_text(&address, text);
        reach->machines = json_pack("[{s:s}]", "address", text);
    }
    machine_list_destroy(list);
    return rc;
}

/* The root keys only admit the request. The machine has the secret because it has combined key shares. */
static enum errc credentials_ask(struct machine_reach *reach, struct credentials *ret, struct error *e)
{
    bool are_given = false;
    if (credentials_from_environment(ret, &are_given, e) != ERRC_OK) {
        return e->code;
    }
    if (!are_given) {
        return error_set(e, ERRC_INVALID, "give --recovery-file, or set CAIRN_ROOT_ACCESS_KEY and CAIRN_ROOT_SECRET_KEY as for the server");
    }
    if (peer_key_of_root(ret->access_key, ret->secret_key, &reach->key, e) != ERRC_OK) {
        return e->code;
    }
    json_auto_t *answer = machine_ask(reach, json_array_get(reach->machines, 0), json_pack("{s:s}", "op", "unlock"), e);
    if (answer == NULL) {
        return e->code;
    }
    if (credentials_parse(member_text(answer, "credentials"), "the answer", ret, NULL) != ERRC_OK) {
        return error_set(e, ERRC_DENIED, "it has too few key shares: start the other machines, or start it with --recovery-file");
    }
    return ERRC_OK;
}

static void authority_take(const json_t *machine, struct recovery_file *secrets)
{
    struct recovery_file stored = { .credentials = secrets->credentials };
    if (machine_authority_open(member_text(machine, "authority"), secrets->ca_pem[0] == '\0' ? secrets : &stored)) {
        recovery_file_authority_follow(secrets, slice_str(stored.ca_pem));
    }
    mem_wipe(&stored, sizeof(stored));
}

enum errc machine_reach_open(struct machine_reach *reach, const char *machine, struct recovery_file *secrets, struct error *e)
{
    if (first_add(reach, machine, e) != ERRC_OK || peer_tls_create(&reach->tls, e) != ERRC_OK) {
        return e->code;
    }
    if (cluster_id_is_zero(secrets->credentials.cluster) && credentials_ask(reach, &secrets->credentials, e) != ERRC_OK) {
        return e->code == ERRC_INVALID ? e->code : error_wrap(e, "the machine %s", machine);
    }
    reach->key = (struct peer_key){ .name = PEER_KEY_MEMBER };
    credentials_derive(&secrets->credentials, "machine key " PEER_KEY_MEMBER, reach->key.bytes, sizeof(reach->key.bytes));
    json_t *first = json_array_get(reach->machines, 0);
    const enum errc rc = machine_update(reach, first, json_pack("{s:s}", "op", "describe"));
    if (rc == ERRC_DENIED) {
        return error_set(e, rc, "%s refuses the recovery file: it is another cluster's, or the machine has no data or too few key shares",
                         machine);
    }
    if (rc != ERRC_OK) {
        return error_set(e, rc, "%s does not answer (%s): start 'cairn server --cluster' on every machine", machine,
                         member_text(first, "error"));
    }
    authority_take(first, secrets);
    FOR_EACH_IN (address, first, "peers") {
        json_t *peer = json_pack("{s:O}", "address", address);
        (void)machine_update(reach, peer, json_pack("{s:s}", "op", "describe"));
        authority_take(peer, secrets);
        (void)json_array_append_new(reach->machines, peer);
    }
    return ERRC_OK;
}

void machine_reach_close(struct machine_reach *reach)
{
    if (reach->tls != NULL) {
        peer_tls_destroy(reach->tls);
    }
    json_decref(reach->machines);
    mem_wipe(reach, sizeof(*reach));
}

void machine_reach_serve_disks(struct machine_reach *reach, const struct recovery_file *secrets)
{
    for (unsigned waited_s = 0; waited_s < START_WAIT_S; waited_s++) {
        bool is_starting = false;
        for (size_t i = 0; i < json_array_size(reach->machines); i++) {
            json_t *machine = json_array_get(reach->machines, i);
            if (member_is(machine, "error", "") && !member_flag(machine, "ready")) {
                json_t *request = json_pack("{s:s,s:o}", "op", "serve-disks", "authority", machine_authority_seal(secrets));
                is_starting |= machine_update(reach, machine, request) == ERRC_OK && !member_flag(machine, "ready");
            }
        }
        if (!is_starting) {
            return;
        }
        (void)sleep(1);
    }
}

void machine_reach_add_roles(const struct machine_reach *reach, enum cluster_role role, struct cluster_reach *cluster)
{
    for (size_t i = 0; i < json_array_size(reach->machines); i++) {
        const json_t *machine = json_array_get(reach->machines, i);
        if (!member_is(machine, "name", "")) {
            (void)cluster_reach_add(cluster, role, slice_str(member_text(machine, role == ROLE_METADATA ? "voter" : "storage")));
            cluster->epoch = MAX(cluster->epoch, (uint64_t)member_number(machine, "epoch"));
        }
    }
}

char *machine_reach_voter_folder(const struct machine_reach *reach, struct error *e)
{
    const json_t *machine = json_array_get(reach->machines, 0);
    const char *name = member_text(machine, "name"), *dir = member_text(machine, "dir");
    struct stat info;
    char id[40] = "";
    if (dir[0] == '\0') {
        (void)error_set(e, ERRC_UNAVAILABLE, "%s cannot hold a voter: %s", name, member_text(machine, "dir_error"));
        return NULL;
    }
    if (stat(dir, &info) == 0 && geteuid() == member_number(machine, "user")) {
        (void)snprintf(id, sizeof(id), "%llx:%llx", (unsigned long long)info.st_dev, (unsigned long long)info.st_ino);
    }
    if (!member_is(machine, "dir_id", id)) {
        (void)error_set(e, ERRC_INVALID, "run this command on %s itself, as the user that runs Cairn there (id %lld)", name,
                        member_number(machine, "user"));
        return NULL;
    }
    return mem_format("%s/" RESTORED_VOTER_NAME, dir);
}

enum errc machine_reach_fence(struct machine_reach *reach, uint64_t epoch, struct error *e)
{
    for (size_t i = 0; i < json_array_size(reach->machines); i++) {
        json_t *machine = json_array_get(reach->machines, i);
        const char *dir = i == 0 ? member_text(machine, "dir") : "";
        const enum errc rc =
            machine_update(reach, machine, json_pack("{s:s,s:I,s:s}", "op", "fence", "epoch", (json_int_t)epoch, "dir", dir));
        if (rc != ERRC_OK && i == 0) {
            return error_set(e, rc, "%s has not confirmed that it runs the restored voter: %s", member_text(machine, "name"),
                             member_text(machine, "error"));
        }
        (void)json_object_set_new(machine, "fenced", json_boolean(rc == ERRC_OK && !member_is(machine, "name", "")));
    }
    return ERRC_OK;
}
