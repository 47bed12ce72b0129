/*
 * The destinations of metadata backups, which keep dead bundles from being deleted.
 */
#include "metadata/machine/apply/apply_tier.h"

struct backup_survey {
    struct slice name;
    unsigned count;
    uint64_t oldest_index, named_index; /* UINT64_MAX: there is none */
};

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static enum errc backup_visit(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct backup_survey *survey = data;
    struct meta_backup backup;
    const enum errc rc = tier_backup_decode(value, &backup, a->e);
    survey->count++;
    survey->oldest_index = lower(survey->oldest_index, backup.oldest_index);
    if (slice_equal(slice_skip(key, 1), survey->name)) {
        survey->named_index = backup.oldest_index;
    }
    return rc;
}

static enum errc backups_survey(struct apply *a, struct slice name, struct backup_survey *ret)
{
    *ret = (struct backup_survey){ .name = name, .oldest_index = UINT64_MAX, .named_index = UINT64_MAX };
    return apply_table_walk(a, TABLE_BACKUP, backup_visit, ret);
}

enum errc apply_backups_oldest(struct apply *a, uint64_t *ret_index)
{
    struct backup_survey survey;
    const enum errc rc = backups_survey(a, SLICE_EMPTY, &survey);
    *ret_index = survey.oldest_index;
    return rc;
}

static uint64_t index_wanted(const struct meta_backup_put *cmd, uint64_t stored)
{
    if (cmd->step == META_BACKUP_SET) {
        return cmd->oldest_index;
    }
    return cmd->oldest_index != 0 ? lower(stored, cmd->oldest_index) : stored;
}

enum errc apply_backup_put(struct apply *a, const struct meta_backup_put *cmd)
{
    struct key key;
    struct backup_survey survey;
    const enum errc rc = backups_survey(a, cmd->name, &survey);
    if (rc != ERRC_OK) {
        return rc;
    }
    const bool exists = survey.named_index != UINT64_MAX;
    key_table_raw(&key, TABLE_BACKUP, cmd->name.data, cmd->name.len);
    if (cmd->step == META_BACKUP_FORGET) {
        apply_delete(a, &key);
        return exists ? ERRC_OK : apply_refuse(a, META_NO_KEY);
    }
    if (!exists && survey.count >= META_BACKUPS_MAX) {
        return apply_refuse(a, META_TOO_LARGE);
    }
    struct enc *record = machine_record(a->m);
    a->result.value = lower(a->index, index_wanted(cmd, survey.named_index));
    tier_backup_encode(record, &(struct meta_backup){ .name = cmd->name, .oldest_index = a->result.value, .noted_ms = a->leader_ms });
    apply_put(a, &key, record);
    return ERRC_OK;
}
