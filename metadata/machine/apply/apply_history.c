/* The history of a cluster's metadata: its leads, and its forks (common/messages/metadata_history.h). */
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/machine.h"

#include <sys/param.h>

#define BUCKET_GAP_MASK ((UINT64_C(1) << 28) - 1) /* ids stay below 2^53 for tens of millions of leads */

enum errc machine_history_load(struct machine *m, struct error *e)
{
    struct key key;
    struct slice value;
    struct enc *record = machine_scratch(m);
    key_table_raw(&key, TABLE_SETTING, META_SETTING_HISTORY, sizeof(META_SETTING_HISTORY) - 1);
    enum errc rc = m->kv->vt->get(m->kv, key_slice(&key), false, record, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_bytes_decode(enc_slice(record), &value);
    if (rc == ERRC_OK) {
        rc = history_decode(value, &m->history);
    }
    return rc == ERRC_OK ? ERRC_OK : record_error(e, rc, "the history");
}

const struct history *machine_history(const struct machine *m, uint64_t *ret_index)
{
    *ret_index = m->decided.index;
    return &m->history;
}

static void history_store(struct apply *a)
{
    struct key key;
    struct enc *value = machine_scratch(a->m), *record = machine_record(a->m);
    history_encode(value, &a->m->history);
    record_bytes_encode(record, enc_slice(value));
    key_table_raw(&key, TABLE_SETTING, META_SETTING_HISTORY, sizeof(META_SETTING_HISTORY) - 1);
    apply_put(a, &key, record);
}

/* By the clock, so that it is also above the eras of earlier restores from the same state. */
static void era_raise(struct history *history, uint64_t wall_ms)
{
    history->era = MAX(history->era + 1, wall_ms);
}

void apply_history_rebuilt(struct apply *a)
{
    if (a->m->history.lead_count > 0) {
        era_raise(&a->m->history, a->leader_ms);
        history_store(a);
    }
}

/* A lost history may have created buckets after this point. If their ids came again, a salvage would give its objects to other tenants. */
static void lead_begin(struct apply *a, const struct meta_history_put *cmd)
{
    struct machine *m = a->m;
    if (m->history.lead_count == 0) {
        era_raise(&m->history, cmd->wall_ms);
    }
    m->counters.written_ms = MIN(m->counters.written_ms, cmd->wall_ms); /* a gateway's clock may have been ahead */
    history_lead_add(&m->history, (struct history_lead){ cmd->mark.nonce, a->index, m->counters.written_ms });
    m->counters.next_bucket += cmd->mark.nonce & BUCKET_GAP_MASK;
}

/* Both histories have used the same session numbers, so no closed session proves that its unrecorded shards are garbage. */
static enum errc fork_record(struct apply *a, const struct meta_history_put *cmd)
{
    struct history *history = &a->m->history;
    a->leader_ms = cmd->wall_ms;
    enum errc rc = history->is_forked ? ERRC_OK : apply_history_resume(a, &(struct meta_history_resume){ cmd->wall_ms });
    if (rc == ERRC_OK) {
        rc = apply_sessions_forget_all(a);
    }
    history->witness = history->is_forked ? history->witness : cmd->node;
    history->is_forked = true;
    return rc;
}

static bool is_news(const struct apply *a, const struct meta_history_put *cmd)
{
    const struct history *history = &a->m->history;
    switch ((enum meta_history_step)cmd->step) {
    case META_HISTORY_LEAD:
        return cmd->mark.nonce != 0;
    case META_HISTORY_DISK_DIFFERS:
        return history_is_disproved(history, a->index, cmd->mark);
    case META_HISTORY_VOTER_DIFFERS:
        return history->lead_count > 0 && !history_has_keeper(history, cmd->node);
    case META_HISTORY_VOTER_UNREAD:
        return history_has_keeper(history, cmd->node);
    case META_HISTORY_SALVAGED:
        return history->is_forked && history->era == cmd->mark.era;
    }
    return false;
}

enum errc apply_history_put(struct apply *a, const struct meta_history_put *cmd)
{
    struct history *history = &a->m->history;
    if (!is_news(a, cmd)) {
        return apply_refuse(a, META_STALE);
    }
    enum errc rc = ERRC_OK;
    switch ((enum meta_history_step)cmd->step) {
    case META_HISTORY_LEAD:
        lead_begin(a, cmd);
        break;
    case META_HISTORY_DISK_DIFFERS:
        rc = fork_record(a, cmd);
        era_raise(history, MAX(cmd->wall_ms, cmd->mark.era + 1));
        break;
    case META_HISTORY_VOTER_DIFFERS:
        rc = history->is_forked ? ERRC_OK : fork_record(a, cmd);
        era_raise(history, cmd->wall_ms); /* a salvage that is running has not read this voter */
        history_keeper_add(history, cmd->node);
        break;
    case META_HISTORY_VOTER_UNREAD:
        history_keeper_remove(history, cmd->node);
        break;
    case META_HISTORY_SALVAGED:
        history->is_forked = false;
        break;
    }
    history_store(a);
    return rc;
}
