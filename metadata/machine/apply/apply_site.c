/*
 * A stand-by takes changes from its mirror alone, and no other site takes any from a mirror (replication/site/README.md).
 *
 * It is decided here, in the order of the log: what was under way when a site was promoted is refused like what comes later.
 */
#include "metadata/machine/machine_state.h"

void machine_site_set(struct machine *m, struct slice setting)
{
    m->is_stand_by = setting.len >= 2 && setting.data[1] == META_SITE_STAND_BY;
}

enum errc machine_site_load(struct machine *m, struct error *e)
{
    struct key key;
    struct slice value = SLICE_EMPTY;
    struct enc *record = machine_scratch(m);
    key_table_raw(&key, TABLE_SETTING, META_SETTING_SITE, sizeof(META_SETTING_SITE) - 1);
    enum errc rc = m->kv->vt->get(m->kv, key_slice(&key), false, record, e);
    if (rc == ERRC_OK && record_bytes_decode(enc_slice(record), &value) != ERRC_OK) {
        return record_error(e, ERRC_CORRUPT, "the role of the site");
    }
    machine_site_set(m, value);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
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

void apply_site_check(struct apply *a, const struct meta_command *cmd)
{
    if (apply_is_mirrors(a) && !a->m->is_stand_by) {
        apply_outcome(a, META_NO_STAND_BY);
    } else if (!apply_is_mirrors(a) && a->m->is_stand_by && changes_mirrored(cmd)) {
        apply_outcome(a, META_STAND_BY);
    }
}
