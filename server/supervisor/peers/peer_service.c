#include "server/supervisor/peers/peer_service.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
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
    /* A disk's key is good only while the disk is in the cluster, and its storage node is stopped and expected back. */
    json_auto_t *view = supervisor_published(supervisor, "view");
    const json_t *node = machine_process_with_id(view, member_text(machine_disk_with_id(view, key->name), "node"));
    machine_keys_derive(supervisor, key);
    return node != NULL && !member_is(node, "intent", "replace") && !member_flag(node, "running");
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

static enum errc admission_check(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    const char *name = member_text(request, "name");
    json_auto_t *question = json_pack("{s:s}", "op", "view");
    json_auto_t *view = leader_call_serve(supervisor, question, e);
    if (view == NULL) {
        return e->code;
    }
    const json_t *namesake = machine_process(machine_named(view, name), "storage-node");
    if (member_flag(namesake, "running")) {
        return error_set(e, ERRC_EXISTS, "a machine called %s is running, or was a few seconds ago: each machine needs its own name", name);
    }
    if (namesake != NULL && member_is(namesake, "intent", "")) {
        return error_set(e, ERRC_EXISTS,
                         "this machine's data is not in its directories. Mount its disks, or if they are lost, run 'cairn machine replace "
                         "%s' with --admin set to another machine",
                         name);
    }
    if (namesake == NULL && machine_staying_count(view) >= MACHINES_MAX) {
        return error_set(e, ERRC_LIMIT, "the cluster has %d machines, which is the limit", MACHINES_MAX);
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
        return admission_check(supervisor, request, e) == ERRC_OK ? secret_answer(supervisor, key_name) : NULL;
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

json_t *peer_service_call(struct supervisor *supervisor, const json_t *machine, json_t *request, struct error *e)
{
    json_auto_t *taken = request;
    supervisor_handler *handler = main_handler(taken);
    struct server_address address;
    ASSERT(handler != NULL);
    if (member_is(machine, "name", supervisor->self->name)) {
        return handler(supervisor, taken, e);
    }
    if (!peer_address_of(machine, &address)) {
        (void)error_set(e, ERRC_UNAVAILABLE, "its address is unknown");
        return NULL;
    }
    return peer_channel_call(supervisor->tls, &address, &supervisor->member_key, taken, PEER_CALL_MS, e);
}
