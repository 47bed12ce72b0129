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
    const struct view_machine *machines[KEY_HOLDERS_MAX];
    bool is_whole, machines_agree;
    bool has_failed; /* another dealer may be at work, so nothing more is written */
};

bool share_parse(const struct supervisor *supervisor, const char *text, struct sealed_credentials *ret)
{
    if (sealed_credentials_parse(text, "a share", ret, NULL) == ERRC_OK && ret->seal_count > 0 &&
        cluster_id_equal(ret->cluster, supervisor->facts.cluster)) {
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
                     supervisor->state.record.shares);
}

/* Only over the share that the dealer has seen, so that two who both believe that they lead cannot drop each other's. */
json_t *share_put(struct supervisor *supervisor, const json_t *request, struct error *e)
{
    struct sealed_credentials file;
    (void)share_parse(supervisor, supervisor->state.record.shares, &file);
    json_auto_t *before = share_text(&file);
    if (!json_equal(before, json_object_get(request, "before")) || !share_parse(supervisor, member_text(request, "shares"), &file)) {
        (void)error_set(e, ERRC_CONFLICT, "another machine has distributed key shares in the meantime");
        return NULL;
    }
    char *shares = supervisor->state.record.shares;
    shares[sealed_credentials_print(&file, shares)] = '\0';
    machine_record_flush(supervisor);
    FOR_EACH_OF (slot, supervisor->slots, supervisor->facts.disk_count) {
        if (slot->has_record) {
            supervisor->keys.wants_rotation = true;
            supervisor->keys.settle_due_ns = 0;
            supervisor_wake(supervisor);
            return json_object();
        }
    }
    (void)snprintf(shares, sizeof(supervisor->state.record.shares), "%s", json_string_value(before));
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
    return answer != NULL ? ERRC_OK : error_set(e, why.code, "%s: %s", dealing->machines[index]->name, why.text);
}

static void holder_add(struct dealing *dealing, struct key_holders *holders, const struct view_machine *machine)
{
    struct error e = ERROR_INIT;
    const bool may_answer = view_machine_runs(machine, ROLE_STORAGE_NODE) && holders->count < KEY_HOLDERS_MAX;
    json_auto_t *answer = may_answer ? peer_service_call(dealing->supervisor, machine, json_pack("{s:s}", "op", "get-share"), &e) : NULL;
    dealing->is_whole = dealing->is_whole && answer != NULL;
    json_auto_t *own_method = machine_keys_method(dealing->supervisor);
    dealing->machines_agree = dealing->machines_agree && json_equal(own_method, json_object_get(answer, "method"));
    if (answer != NULL && !member_flag(answer, "declines")) {
        (void)share_parse(dealing->supervisor, member_text(answer, "shares"), &holders->of[holders->count].file);
        dealing->machines[holders->count++] = machine;
    }
}

/* Returns whether every machine has what it should. */
static bool shares_deal(struct supervisor *supervisor, bool rotates)
{
    struct dealing dealing = { .supervisor = supervisor, .is_whole = true, .machines_agree = true };
    struct key_holders *holders = key_holders_create(env_real(), supervisor->facts.cluster);
    holders->write = holder_write;
    holders->data = &dealing;
    FOR_EACH_OF (machine, supervisor->view->machines, supervisor->view->machine_count) {
        if (view_machine_stays(machine)) {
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

static uint32_t id_checksum(const uint8_t id[ID_BYTES])
{
    char text[ID_HEX_BYTES];
    id_hex(id, text);
    return crc32c(text, strlen(text));
}

void share_dealer_follow(struct supervisor *supervisor)
{
    struct machine_keys *keys = &supervisor->keys;
    struct supervision *voter = supervisor->roles.of[CHILD_VOTER].shared;
    const unsigned asked = atomic_load(&voter->rotations_asked);
    uint32_t disks = 0, running = 0;
    FOR_EACH_OF (machine, supervisor->view->machines, supervisor->view->machine_count) {
        FOR_EACH_OF (disk, machine->disks, machine->disk_count) {
            disks ^= id_checksum(disk->id.bytes);
        }
        if (view_machine_is_witness(machine)) { /* its disk has a share too */
            disks ^= crc32c(view_machine_process(machine, ROLE_STORAGE_NODE)->id.bytes, ID_BYTES);
        }
        if (view_machine_runs(machine, ROLE_STORAGE_NODE)) {
            running ^= id_checksum(view_machine_process(machine, ROLE_STORAGE_NODE)->id.bytes);
        }
    }
    if ((disks ^ running ^ asked) == keys->dealt_to && peer_deadline_ns(0) < keys->deal_due_ns) {
        return;
    }
    const bool rotates = asked != atomic_load(&voter->rotations_done) || supervisor->state.record.dealt_for != disks;
    const bool is_complete = shares_deal(supervisor, rotates);
    keys->dealt_to = disks ^ running ^ asked;
    keys->deal_due_ns = peer_deadline_ns(is_complete && keys->machines_agree ? CHECK_MS : RETRY_MS);
    if (!is_complete || !rotates) {
        return;
    }
    supervisor->state.record.dealt_for = disks;
    keys->wants_rotation = true;
    keys->settle_due_ns = 0;
    machine_keys_follow(supervisor);
    if (!keys->wants_rotation) {
        atomic_store(&voter->rotations_done, asked);
    }
}
