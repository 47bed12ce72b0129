/*
 * A stand-by takes changes from its mirror alone, and no other site takes any from a mirror (features/replication/site/README.md).
 *
 * It is decided here, in the order of the log: what was under way when a site was promoted is refused like what comes later.
 */
#include "common/base/bytes.h"
#include "common/base/level.h"
#include "metadata/machine/machine_state.h"

#define COMMAND_ARENA_BYTES (64u << 20) /* a limit, not an allocation */

/* docs/formats/sites.md has the fields. Those after the remote's name may be absent, and then read as 0. */
static bool setting_fences(struct slice setting)
{
    struct dec dec = dec_of(setting);
    (void)dec_raw(&dec, 2 + sizeof(struct cluster_id)); /* version, role and other site */
    (void)dec_uint(&dec);                               /* since */
    (void)dec_bytes(&dec);                              /* remote */
    (void)dec_uint(&dec);                               /* epoch */
    return dec_u8(&dec) != 0;
}

void machine_site_set(struct machine *m, struct slice setting)
{
    m->was_ever_paired = setting.len >= 2;
    m->site_role = m->was_ever_paired ? setting.data[1] : META_SITE_NONE;
    atomic_store(&m->is_fencing_primary, m->site_role == META_SITE_FIRST && setting_fences(setting));
}

enum errc machine_site_load(struct machine *m, struct error *e)
{
    struct slice value = SLICE_EMPTY;
    const enum errc rc = machine_setting_load(m, META_SETTING_SITE, &value, e);
    machine_site_set(m, value);
    return rc;
}

/* Parts need an upload, and change nothing that is mirrored; nor does the upkeep of disks. */
static bool changes_mirrored(const struct meta_command *cmd)
{
    switch (cmd->type) {
    case META_CMD_BUCKET_CREATE:
    case META_CMD_BUCKET_DELETE:
    case META_CMD_BUCKET_VERSIONING:
    case META_CMD_BUCKET_LOCK:
    case META_CMD_DOCUMENT_PUT:
    case META_CMD_NOTIFICATION_PUT:
    case META_CMD_REPLICATION_PUT:
    case META_CMD_OBJECT_PUT:
    case META_CMD_OBJECT_DELETE:
    case META_CMD_UPLOAD_CREATE:
    case META_CMD_UPLOAD_COMPLETE:
    case META_CMD_VERSION_SET:
    case META_CMD_VERSION_REWRAP:
    case META_CMD_VERSION_EXPIRE:
    case META_CMD_VERSION_COPY:
    case META_CMD_LIMITS_PUT:
    case META_CMD_IDENTITY_PUT: return true;
    case META_CMD_IDENTITY_SET: return cmd->identity_set.step == META_IDENTITY_PUT || cmd->identity_set.step == META_IDENTITY_REMOVE;
    case META_CMD_JOB_PUT: return cmd->job_put.step == META_JOB_BEGIN; /* it wakes lifecycle rules */
    case META_CMD_SETTING_PUT: return slice_starts(cmd->setting_put.name, slice_str(META_SETTING_BLOCKS));
    default: return false;
    }
}

/* Empty if it does not exist. */
static enum errc setting_get(struct apply *a, const char *name, struct slice *ret_value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    *ret_value = SLICE_EMPTY;
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    const enum errc rc = apply_get(a, &key, record);
    if (rc == ERRC_OK && record_bytes_decode(enc_slice(record), ret_value) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a setting of the site");
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc apply_site_put(struct apply *a, const struct meta_site_put *cmd)
{
    struct slice stored;
    const enum errc rc = setting_get(a, META_SETTING_SITE, &stored);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (stored.len > 0 && !slice_equal(stored, cmd->before)) {
        apply_outcome(a, META_STALE);
        return ERRC_OK;
    }
    return apply_setting_put(a, &(struct meta_setting_put){ slice_str(META_SETTING_SITE), cmd->after });
}

static enum meta_outcome refusal_of_clients(uint8_t role, const struct meta_command *cmd)
{
    if (role == META_SITE_STAND_BY) {
        return META_STAND_BY;
    }
    if (role != META_SITE_SWITCHING && role != META_SITE_REPLACED) {
        return META_OK;
    }
    if ((cmd->type == META_CMD_REPLICATION_PUT && cmd->replication_put.what != META_REPLICATION_RULES) ||
        (cmd->type == META_CMD_IDENTITY_SET && slice_starts(cmd->identity_set.name, slice_str(META_REVOCATIONS_PREFIX)))) {
        return META_OK;
    }
    return role == META_SITE_SWITCHING ? META_SITE_PAUSED : META_SITE_FENCED;
}

bool machine_site_would_fence(const struct machine *m, struct slice command)
{
    if (!atomic_load(&m->is_fencing_primary)) {
        return false;
    }
    struct arena arena;
    struct meta_command cmd;
    arena_init(&arena, COMMAND_ARENA_BYTES);
    const enum errc rc = machine_inner_command_decode(command, &arena, &cmd);
    const bool is_fenced = rc == ERRC_OK && changes_mirrored(&cmd) && refusal_of_clients(META_SITE_REPLACED, &cmd) != META_OK;
    arena_done(&arena);
    return is_fenced;
}

static bool changes_only_bucket(const struct meta_command *cmd, uint64_t bucket_id)
{
    switch (cmd->type) {
    case META_CMD_BUCKET_DELETE:
        return cmd->bucket_delete.bucket_id == bucket_id;
    case META_CMD_DOCUMENT_PUT:
        return cmd->document_put.bucket_id == bucket_id && cmd->document_put.document.kind == META_DOC_POLICY;
    case META_CMD_OBJECT_PUT:
        return cmd->object_put.bucket_id == bucket_id;
    case META_CMD_OBJECT_DELETE:
        return cmd->object_delete.bucket_id == bucket_id;
    case META_CMD_VERSION_COPY:
        return cmd->version_copy.bucket_id == bucket_id;
    default:
        return false;
    }
}

/* This is in the batch of the change, so a restored primary can rely on the setting while it exists. */
static void change_note(struct apply *a)
{
    struct key key;
    key_table_raw(&key, TABLE_SETTING, META_SETTING_SITE_UNCHANGED, strlen(META_SETTING_SITE_UNCHANGED));
    apply_delete(a, &key);
}

enum errc apply_site_check(struct apply *a, const struct meta_command *cmd)
{
    if (apply_is_mirrors(a)) {
        if (a->m->site_role != META_SITE_STAND_BY) {
            apply_outcome(a, META_NO_STAND_BY);
        } else if (changes_mirrored(cmd) && machine_level(a->m) >= LEVEL_SITES) {
            change_note(a);
        }
        return ERRC_OK;
    }
    const enum meta_outcome refusal = refusal_of_clients(a->m->site_role, cmd);
    if (refusal == META_OK || !changes_mirrored(cmd)) {
        return ERRC_OK;
    }
    struct slice kept;
    const enum errc rc = setting_get(a, META_SETTING_SITE_KEPT, &kept);
    if (kept.len != sizeof(uint64_t) || !changes_only_bucket(cmd, load_le64(kept.data))) {
        apply_outcome(a, refusal);
    }
    return rc;
}
