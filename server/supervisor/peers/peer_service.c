#include "server/supervisor/peers/peer_service.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "server/supervisor/decisions/entry_plan.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_restore.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_listener.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/share_dealer.h"

#include <string.h>

static bool key_find(void *data, struct peer_key *key)
{
    struct supervisor *supervisor = data;
    if (strcmp(key->name, PEER_KEY_ROOT) == 0) {
        *key = supervisor->root_key;
        return true;
    }
    if (!atomic_load(&supervisor->is_member)) {
        return false;
    }
    if (strcmp(key->name, PEER_KEY_MEMBER) == 0) {
        *key = supervisor->member_key;
        return true;
    }
    json_auto_t *answer = supervisor_published(supervisor, "view");
    struct cluster_view *view = cluster_view_parse(answer, &(struct error)ERROR_INIT);
    struct disk_id disk;
    const bool is_valid = view != NULL && id_from_hex(key->name, strlen(key->name), disk.bytes) && entry_disk_may_unlock(view, disk);
    cluster_view_destroy(view);
    machine_keys_derive(supervisor, key);
    return is_valid;
}

static json_t *hello_answer(struct supervisor *supervisor)
{
    json_t *hello = supervisor_published(supervisor, "hello");
    json_number_set(hello, "time_ms", env_wall_ms(env_real()));
    return hello;
}

static json_t *secret_answer(struct supervisor *supervisor, const char *key_name)
{
    json_t *answer = hello_answer(supervisor);
    if (!atomic_load(&supervisor->is_member)) {
        (void)json_object_set_new(answer, "shares", supervisor_published(supervisor, "shares"));
        return answer;
    }
    char text[TEXT_FILE_BYTES_MAX];
    (void)json_object_set_new(answer, "credentials", json_stringn(text, credentials_print(&supervisor->credentials, text)));
    mem_wipe(text, sizeof(text));
    LOG_INFO(log_event("secret_shared"), log_text("key", key_name));
    return answer;
}

static enum errc admission_check(struct supervisor *supervisor, const json_t *request, bool *ret_is_replacement, struct error *e)
{
    const char *name = member_text(request, "name");
    const struct entry_applicant applicant = { name, json_string_value(json_object_get(request, "zone")), member_flag(request, "witness") };
    struct cluster_view *view = leader_view_ask_own(supervisor, e);
    const enum errc rc = view != NULL ? entry_admission_check(view, applicant, ret_is_replacement, e) : e->code;
    cluster_view_destroy(view);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (member_flag(request, "only_as_replacement") && !*ret_is_replacement) {
        return error_set(e, ERRC_CONFLICT, "%s is not being replaced", name);
    }
    struct server_address address = { .port = 0 };
    struct error why = ERROR_INIT;
    if (server_address_parse_named(member_text(request, "address"), &address, &why) != ERRC_OK ||
        peer_ports_check(address, &why) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s cannot reach %s (%s). Check the name, and open TCP ports %u to %u between all machines",
                         supervisor->self->name, name, why.text, address.port, address.port + MACHINE_PORT_STORAGE);
    }
    LOG_INFO(log_event("machine_admitted"), log_text("machine", name));
    return ERRC_OK;
}

static json_t *join_answer(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    bool is_replacement = false;
    if (admission_check(supervisor, request, &is_replacement, e) != ERRC_OK) {
        return NULL;
    }
    json_t *answer = secret_answer(supervisor, PEER_KEY_ROOT);
    (void)json_object_set_new(answer, "is_replacement", json_boolean(is_replacement));
    return answer;
}

/* NULL: the request does not need the main thread. */
static supervisor_handler *main_handler(const json_t *request)
{
    if (member_is(request, "op", "run-voter")) {
        return machine_voter_invited;
    }
    if (member_is(request, "op", "describe") || member_is(request, "op", "serve-disks") || member_is(request, "op", "fence")) {
        return machine_restore_answer;
    }
    if (member_is(request, "op", "get-share")) {
        return share_get;
    }
    return member_is(request, "op", "put-share") ? share_put : NULL;
}

static json_t *request_answer(void *data, const char *key_name, const json_t *request, struct error *e)
{
    struct supervisor *supervisor = data;
    if (member_is(request, "op", "hello")) {
        return hello_answer(supervisor);
    }
    if (member_is(request, "op", "unlock")) {
        return secret_answer(supervisor, key_name);
    }
    if (member_is(request, "op", "join") && strcmp(key_name, PEER_KEY_ROOT) == 0) {
        return join_answer(supervisor, request, e);
    }
    if (strcmp(key_name, PEER_KEY_MEMBER) != 0) {
        (void)error_set(e, ERRC_DENIED, "only a member of the cluster can ask that");
        return NULL;
    }
    supervisor_handler *handler = main_handler(request);
    return handler != NULL ? supervisor_hand_over(supervisor, handler, request, e) : leader_call_serve(supervisor, request, e);
}

enum errc peer_service_start(struct supervisor *supervisor, struct error *e)
{
    const struct server_address address = machine_address(supervisor->listen, MACHINE_PORT_SUPERVISOR);
    return peer_listener_start(supervisor->tls, &address, (struct peer_handler){ key_find, request_answer, supervisor }, e);
}

json_t *peer_service_call(struct supervisor *supervisor, const struct view_machine *machine, json_t *request, struct error *e)
{
    json_auto_t *taken = request;
    supervisor_handler *handler = main_handler(taken);
    struct server_address address;
    ASSERT(handler != NULL);
    if (strcmp(machine->name, supervisor->self->name) == 0) {
        return handler(supervisor, taken, e);
    }
    if (!peer_address_of(machine, &address)) {
        (void)error_set(e, ERRC_UNAVAILABLE, "its address is unknown");
        return NULL;
    }
    return peer_channel_call(supervisor->tls, &address, &supervisor->member_key, taken, PEER_CALL_MS, e);
}
