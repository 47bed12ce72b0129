#include "server/supervisor/share_dealer.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/peers/peer_service.h"
#include "server/supervisor/peers/peer_socket.h"

#include <string.h>

#define CHECK_MS 60000
#define RETRY_MS 5000

struct dealing {
    struct supervisor *supervisor;
    const json_t *machines[KEY_HOLDERS_MAX];
    bool is_whole, machines_agree;
    bool has_failed; /* another dealer may be at work, so nothing more is written */
};

bool share_parse(const struct supervisor *supervisor, const json_t *holder, struct sealed_credentials *ret)
{
    if (sealed_credentials_parse(member_text(holder, "shares"), "a share", ret, NULL) == ERRC_OK && ret->seal_count > 0 &&
        cluster_id_equal(ret->cluster, supervisor->cluster)) {
        return true;
    }
    mem_wipe(ret, sizeof(*ret));
    return false;
}

static json_t *share_text(const struct sealed_credentials *file)
{
    char text[TEXT_FILE_BYTES_MAX] = "";
    return json_stringn(text, file->seal_count > 0 ? sealed_credentials_print(file, text) : 0);
}

json_t *share_get(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    (void)request;
    (void)e;
    return json_pack("{s:o*,s:b,s:s}", "method", machine_keys_method(supervisor), "declines", supervisor->keys.has_file_key, "shares",
                     member_text(supervisor->record, "shares"));
}

/* Only over the share that the dealer has seen, so that two who both believe that they lead cannot drop each other's. */
json_t *share_put(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    struct sealed_credentials file;
    (void)share_parse(supervisor, supervisor->record, &file);
    json_auto_t *before = share_text(&file);
    if (!json_equal(before, json_object_get(request, "before")) || !share_parse(supervisor, request, &file)) {
        (void)error_set(e, ERRC_CONFLICT, "another machine has distributed key shares in the meantime");
        return NULL;
    }
    (void)machine_record_set(supervisor, "shares", share_text(&file));
    machine_record_flush(supervisor);
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        if (supervisor->dirs[i].has_record) {
            supervisor->keys.wants_rotation = true;
            supervisor->keys.settle_due_ns = 0;
            supervisor_wake(supervisor);
            return json_object();
        }
    }
    (void)machine_record_set(supervisor, "shares", json_incref(before));
    (void)error_set(e, ERRC_IO, "no directory of %s can be written", supervisor->self->name);
    return NULL;
}

static enum errc holder_write(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e)
{
    struct dealing *dealing = holders->data;
    struct error why = ERROR_INIT;
    if (dealing->has_failed) {
        return error_set(e, ERRC_CANCELED, "another machine did not take its key share");
    }
    json_t *request =
        json_pack("{s:s,s:o,s:o}", "op", "put-share", "before", share_text(&holders->of[index].file), "shares", share_text(file));
    json_auto_t *answer = peer_service_call(dealing->supervisor, dealing->machines[index], request, &why);
    dealing->has_failed = answer == NULL;
    return answer != NULL ? ERRC_OK : error_set(e, why.code, "%s: %s", member_text(dealing->machines[index], "name"), why.text);
}

static void holder_add(struct dealing *dealing, struct key_holders *holders, const json_t *machine)
{
    struct error e = ERROR_INIT;
    const bool may_answer = machine_role_runs(machine, "storage-node") && holders->count < KEY_HOLDERS_MAX;
    json_auto_t *answer = may_answer ? peer_service_call(dealing->supervisor, machine, json_pack("{s:s}", "op", "get-share"), &e) : NULL;
    dealing->is_whole = dealing->is_whole && answer != NULL;
    json_auto_t *own_method = machine_keys_method(dealing->supervisor);
    dealing->machines_agree = dealing->machines_agree && json_equal(own_method, json_object_get(answer, "method"));
    if (answer != NULL && !member_flag(answer, "declines")) {
        (void)share_parse(dealing->supervisor, answer, &holders->of[holders->count].file);
        dealing->machines[holders->count++] = machine;
    }
}

/* Returns whether every machine has what it should. */
static bool shares_deal(struct supervisor *supervisor, bool rotates)
{
    struct dealing dealing = { .supervisor = supervisor, .is_whole = true, .machines_agree = true };
    struct key_holders *holders = key_holders_create(env_real(), supervisor->cluster);
    holders->write = holder_write;
    holders->data = &dealing;
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        if (machine_stays(machine)) {
            holder_add(&dealing, holders, machine);
        }
    }
    const struct key_plan plan = { .threshold = MACHINE_KEYS_THRESHOLD,
                                   .is_whole = dealing.is_whole,
                                   .rotates = rotates && dealing.is_whole };
    struct key_standing standing = { .opens = false };
    struct error e = ERROR_INIT;
    const bool is_written =
        holders->count < plan.threshold || key_holders_settle(holders, &supervisor->credentials, &plan, &standing, &e) == ERRC_OK;
    key_keeper_log(&standing, &e);
    key_holders_destroy(holders);
    supervisor->keys.machines_agree = dealing.machines_agree;
    return is_written && dealing.is_whole;
}

static uint32_t id_checksum(const json_t *json)
{
    return crc32c(member_text(json, "id"), strlen(member_text(json, "id")));
}

void share_dealer_follow(struct supervisor *supervisor)
{
    struct machine_keys *keys = &supervisor->keys;
    struct supervision *voter = supervisor->roles.of[CHILD_VOTER].shared;
    const unsigned asked = atomic_load(&voter->rotations_asked);
    uint32_t disks = 0, running = 0;
    FOR_EACH_IN (machine, supervisor->view, "machines") {
        FOR_EACH_IN (disk, machine, "disks") {
            disks ^= id_checksum(disk);
        }
        running ^= machine_role_runs(machine, "storage-node") ? id_checksum(machine_process(machine, "storage-node")) : 0;
    }
    if ((disks ^ running ^ asked) == keys->dealt_to && peer_deadline_ns(0) < keys->deal_due_ns) {
        return;
    }
    const bool rotates = asked != atomic_load(&voter->rotations_done) || member_number(supervisor->record, "dealt_for") != disks;
    const bool is_complete = shares_deal(supervisor, rotates);
    keys->dealt_to = disks ^ running ^ asked;
    keys->deal_due_ns = peer_deadline_ns(is_complete && keys->machines_agree ? CHECK_MS : RETRY_MS);
    if (!is_complete || !rotates) {
        return;
    }
    (void)machine_record_set(supervisor, "dealt_for", json_integer(disks));
    keys->wants_rotation = true;
    keys->settle_due_ns = 0;
    machine_keys_follow(supervisor);
    if (!keys->wants_rotation) {
        atomic_store(&voter->rotations_done, asked);
    }
}
