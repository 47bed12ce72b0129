#include "server/cluster/copy_guard.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/tiering/tier_probe.h"
#include "gateway/data/tier_io.h"
#include "server/cluster/cluster.h"
#include "server/cluster/file_identity.h"

#include <stdio.h>
#include <stdlib.h>

#define IDENTITIES_SETTING "file-identities"
#define INODES_SETTING     "disk-inodes"
#define IDENTITIES_MAX     1024 /* those of absent disks and voters are kept up to this number */
#define NAME_BYTES         32
#define PERMIT_NS          UINT64_C(60000000000)

/* Only through this process's voter: a former leader must not overwrite what its successor has noted. */
static enum errc setting_write(struct server *server, const char *name, struct slice value, struct error *e)
{
    struct metadata_client *own = server->cluster != NULL ? &server->cluster->own : &server->meta;
    return meta_setting_write(META_VIA(own, server->completions), name, value, e);
}

/* The index 1 also keeps what has died already. */
static enum errc deletions_hold(struct server *server, const char *reason, struct error *e)
{
    const struct meta_command command = {
        .type = META_CMD_BACKUP_PUT,
        .backup_put = { .step = META_BACKUP_SET, .name = slice_str(COPY_GUARD_DESTINATION), .oldest_index = 1 },
    };
    LOG_WARN(log_event("tier_deletions_held"), log_text("reason", reason));
    return meta_call_require(&server->context, &command, "holding deletions", e);
}

bool copy_guard_is_held(const struct meta_tiers_reply *reply)
{
    for (uint32_t i = 0; i < reply->backup_count; i++) {
        if (slice_equal_str(reply->backups[i].name, COPY_GUARD_DESTINATION)) {
            return true;
        }
    }
    return false;
}

/* ---- the store's files ---- */

static json_t *identities_load(struct server *server)
{
    META_CALL(call);
    if (meta_call_setting(&server->context, &call, IDENTITIES_SETTING, NULL) != ERRC_OK) {
        return NULL;
    }
    if (call.op.setting.value.len > 0) {
        return json_loadb((const char *)call.op.setting.value.data, call.op.setting.value.len, 0, NULL);
    }
    return meta_call_setting(&server->context, &call, INODES_SETTING, NULL) == ERRC_OK ? file_identities_of_inodes(call.op.setting.value)
                                                                                       : NULL;
}

enum errc copy_guard_check_files(struct server *server, const json_t *own, struct error *e)
{
    json_auto_t *present = json_deep_copy(own);
    const bool has_majority = file_identities_survey(server, present);
    json_auto_t *stored = identities_load(server);
    if (stored == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "the setting " IDENTITIES_SETTING " cannot be read");
    }
    if (file_identities_differ(stored, present, server->cluster != NULL)) {
        if (!has_majority) {
            return error_set(e, ERRC_UNAVAILABLE, "a voter's files were copied, and most voters are offline or not upgraded");
        }
        if (deletions_hold(server, "this store's files were copied", e) != ERRC_OK) {
            return e->code;
        }
    }
    if (json_object_size(stored) < IDENTITIES_MAX) {
        (void)json_object_update_missing(present, stored);
    }
    if (json_equal(stored, present)) {
        return ERRC_OK;
    }
    char *text = json_dumps(present, JSON_COMPACT);
    const enum errc rc = setting_write(server, IDENTITIES_SETTING, slice_str(text), e);
    free(text);
    return rc;
}

/* ---- the record at the remote ---- */

/* A class that is removed and defined again finds its old history through the record, even under another name of the remote. */
static uint32_t place_of(const struct storage_tier *tier, const struct owner_record *record)
{
    if (record != NULL) {
        return record->place;
    }
    char *text = mem_format("%s/%s/%s", tier->remote, tier->bucket, tier->prefix);
    const uint32_t place = crc32c(text, strlen(text));
    mem_free(text);
    return place;
}

static enum errc history_store(struct server *server, const char *name, const struct owner_history *history, struct slice stored,
                               struct error *e)
{
    struct enc value = ENC_INIT;
    owner_history_encode(&value, history);
    const enum errc rc = slice_equal(enc_slice(&value), stored) ? ERRC_OK : setting_write(server, name, enc_slice(&value), e);
    enc_free(&value);
    return rc;
}

/* Steps 2 and 3 of the README. */
static enum errc plan_commit(struct copy_guard *guard, struct server *server, const struct storage_tier *tier, struct owner_view *view,
                             struct owner_plan *ret, struct error *e)
{
    META_CALL(tiers);
    META_CALL(setting);
    char name[NAME_BYTES];
    struct owner_history history;
    const uint32_t place = place_of(tier, view->record);
    (void)snprintf(name, sizeof(name), "tier-owner/%08x", place);
    if (meta_call_query(&server->context, &tiers, &(const struct meta_query){ .type = META_QRY_TIERS, .want_body = true }, e) != ERRC_OK ||
        meta_call_setting(&server->context, &setting, name, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (!owner_history_decode(setting.op.setting.value, &history)) {
        return error_set(e, ERRC_CORRUPT, "the setting %s cannot be read", name);
    }
    if (guard->lead_ns != voter_lead_taken_ns(server->voter)) {
        return error_set(e, ERRC_UNAVAILABLE, "the leader has changed");
    }
    view->is_held = copy_guard_is_held(&tiers.op.tiers);
    *ret = owner_plan_make(&history, &guard->session, view);
    ret->record.place = place;
    if (!ret->may_delete) {
        tier_io_permit_deletions(server->store.tiers, tier->id, 0);
    }
    if (ret->holds && !view->is_held && deletions_hold(server, "another store has written the record of ownership", e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    return history_store(server, name, &history, setting.op.setting.value, e);
}

enum errc copy_guard_check_tier(struct copy_guard *guard, struct server *server, const struct storage_tier *tier,
                                const struct tier_probe *probe, struct error *e)
{
    const uint64_t now_ns = env_now_ns(server->env), lead_ns = voter_lead_taken_ns(server->voter);
    if (guard->lead_ns != lead_ns) {
        *guard = (struct copy_guard){ .lead_ns = lead_ns, .is_claimed = guard->is_claimed };
    }
    struct owner_record record;
    enum errc rc = tier_probe_owner_read(probe, server->dirs.cluster, &record, e);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND && !(rc == ERRC_FORMAT && guard->is_claimed)) {
        return rc;
    }
    error_clear(e);
    struct owner_view view = { .record = rc == ERRC_OK ? &record : NULL, .now_ms = now_ns / 1000000u };
    struct owner_plan plan = { .may_delete = false };
    env_random(server->env, &view.random, sizeof(view.random));
    rc = plan_commit(guard, server, tier, &view, &plan, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (plan.writes) {
        rc = tier_probe_owner_write(probe, server->dirs.cluster, &plan.record, e);
    }
    /* A claim lasts while the record cannot be written, because only deletions may make room for it. */
    guard->is_claimed = guard->is_claimed && !plan.holds && rc != ERRC_OK;
    if (plan.may_delete || guard->is_claimed) {
        tier_io_permit_deletions(server->store.tiers, tier->id, now_ns + PERMIT_NS);
        error_clear(e);
        return ERRC_OK;
    }
    return rc;
}
