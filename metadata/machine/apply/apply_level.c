/*
 * The cluster's level (common/base/level.h): setting "level", one `uint`; without it LEVEL_FIRST.
 *
 * It only rises. A program that does not speak it cannot know what the commands behind it do: it opens no such state, and stops
 * where the log raises it.
 */
#include "common/base/level.h"
#include "metadata/machine/apply/apply_names.h"
#include "metadata/machine/machine_state.h"

static enum errc too_new(unsigned level, struct error *e)
{
    return error_set(e, ERRC_FORMAT, "the cluster is at level %u and this program (cairn " CAIRN_VERSION ") speaks %u: install the "
                     "version that the other processes run", level, level_ours());
}

/* 0: the value makes no sense. */
static unsigned level_of(struct slice value)
{
    struct dec dec = dec_of(value);
    uint64_t level = dec_uint(&dec);
    return dec_done(&dec) && level <= UINT16_MAX ? (unsigned)level : 0;
}

enum errc machine_level_load(struct machine *m, struct error *e)
{
    struct key key;
    struct slice value;
    struct enc *record = machine_scratch(m);
    key_table_raw(&key, TABLE_SETTING, META_SETTING_LEVEL, sizeof(META_SETTING_LEVEL) - 1);
    atomic_store(&m->level, LEVEL_FIRST);
    enum errc rc = m->kv->vt->get(m->kv, key_slice(&key), false, record, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_bytes_decode(enc_slice(record), &value);
    unsigned level = rc == ERRC_OK ? level_of(value) : 0;
    if (level == 0) {
        return record_error(e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "the level");
    }
    atomic_store(&m->level, level);
    return level <= level_ours() ? ERRC_OK : too_new(level, e);
}

enum errc machine_level_check(const struct meta_setting_put *cmd, struct error *e)
{
    unsigned level = slice_equal_str(cmd->name, META_SETTING_LEVEL) ? level_of(cmd->value) : 0;
    return level <= level_ours() ? ERRC_OK : too_new(level, e);
}

enum errc apply_level(struct apply *a, struct slice value)
{
    unsigned level = level_of(value);
    if (level > level_ours()) {
        return too_new(level, a->e);
    }
    if (level <= atomic_load(&a->m->level)) {
        apply_outcome(a, level == 0 ? META_INVALID : META_STALE);
        return ERRC_OK;
    }
    const bool gains_owners = atomic_load(&a->m->level) < LEVEL_TENANTS && level >= LEVEL_TENANTS;
    const bool gains_names = atomic_load(&a->m->level) < LEVEL_NAMES && level >= LEVEL_NAMES;
    atomic_store(&a->m->level, level);
    enum errc rc = gains_owners ? apply_owners_upgrade(a) : ERRC_OK;
    if (rc == ERRC_OK && gains_names) {
        rc = apply_names_upgrade(a);
    }
    if (rc != ERRC_OK || level < META_INDEX_LEVEL) {
        return rc;
    }
    return apply_index_fill(a, &(struct meta_index_fill){ META_INDEX_FILL_ROWS_MAX });
}
