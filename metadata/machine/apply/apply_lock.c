/*
 * Object lock (S3-SURFACE 4.10): what a bucket gives its new versions, and what stands against removing or changing a version.
 *
 * "Now" is the clock of the leader that took the command into its log, but never more than an hour ahead of the one that lifecycle rules go
 * by: a clock that is set wrong ends no retention. For a command that has no place for it (a plain put, which drops a locked version only
 * where a rebuild brought back an older bucket) none has ended.
 */
#include "metadata/machine/machine_state.h"

#include "common/base/bytes.h"

#define LOCK_DAYS_MAX 36500u
#define LOCK_YEARS_MAX 100u

void machine_rule_clock_set(struct machine *m, struct slice value)
{
    const uint64_t lead_ms = value.len >= 2 * sizeof(uint64_t) ? load_le64(value.data + sizeof(uint64_t)) : META_CLOCK_JUMP_MS;
    m->rule_clock_ms = value.len >= sizeof(uint64_t) ? load_le64(value.data) : 0;
    m->rule_clock_room_ms = lead_ms < META_CLOCK_JUMP_MS ? META_CLOCK_JUMP_MS - lead_ms : 0;
}

enum errc machine_setting_load(struct machine *m, const char *name, struct slice *ret_value, struct error *e)
{
    struct key key;
    struct enc *record = machine_scratch(m);
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    *ret_value = SLICE_EMPTY;
    const enum errc rc = m->kv->vt->get(m->kv, key_slice(&key), false, record, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    return record_bytes_decode(enc_slice(record), ret_value) == ERRC_OK ? ERRC_OK : record_error(e, ERRC_CORRUPT, name);
}

enum errc machine_rule_clock_load(struct machine *m, struct error *e)
{
    struct slice value = SLICE_EMPTY;
    const enum errc rc = machine_setting_load(m, META_SETTING_RULE_CLOCK, &value, e);
    machine_rule_clock_set(m, value);
    return rc;
}

uint64_t machine_lock_ms(const struct machine *m, uint64_t leader_ms)
{
    uint64_t most_ms = m->rule_clock_ms + META_LOCK_MARGIN_MS;
    const uint64_t room_ms = machine_level(m) >= META_CLOCK_RESTS_LEVEL ? m->rule_clock_room_ms : 0;
    return m->rule_clock_ms > 0 && leader_ms > most_ms + room_ms ? most_ms : leader_ms;
}

/* One of both, within bounds. */
static bool period_valid(uint32_t days, uint32_t years)
{
    return (days == 0) != (years == 0) && days <= LOCK_DAYS_MAX && years <= LOCK_YEARS_MAX;
}

bool apply_lock_valid(const struct meta_attributes *attributes)
{
    if (attributes->event_hold != META_HOLD_ON) {
        return (attributes->lock_mode == META_LOCK_NONE) == (attributes->retain_until_ms == 0) && attributes->event_days == 0 &&
               attributes->event_years == 0;
    }
    return attributes->lock_mode != META_LOCK_NONE && period_valid(attributes->event_days, attributes->event_years);
}

static bool retained(const struct apply *a, const struct meta_attributes *attributes)
{
    return attributes->lock_mode != META_LOCK_NONE &&
           (a->lock_ms == 0 || attributes->event_hold == META_HOLD_ON || attributes->retain_until_ms > a->lock_ms);
}

void apply_lock_removal_check(struct apply *a, const struct meta_attributes *attributes)
{
    bool retention = retained(a, attributes) && !(attributes->lock_mode == META_LOCK_GOVERNANCE && a->bypass);
    /* A mirror cannot tell of a hold that was lifted from a version which is gone by now. */
    if (retention || (attributes->hold == META_HOLD_ON && !apply_is_mirrors(a))) {
        apply_outcome(a, META_LOCKED);
    }
}

static void retention_set(struct apply *a, const struct meta_attributes *wanted, bool bypass, struct meta_attributes *to)
{
    bool is_retained = retained(a, to);
    bool is_free = !is_retained || (to->lock_mode == META_LOCK_GOVERNANCE && bypass);
    bool releases = wanted->event_hold == META_HOLD_OFF && to->event_hold == META_HOLD_ON;
    uint64_t until_ms = meta_retained_until(to, a->leader_ms);
    struct meta_attributes next = *wanted;
    if (wanted->event_hold == META_HOLD_UNSET && wanted->lock_mode != META_LOCK_NONE && to->event_hold == META_HOLD_ON) {
        next.event_hold = META_HOLD_ON; /* the time is the least, beside a hold that stays */
        next.event_days = to->event_days;
        next.event_years = to->event_years;
    }
    if (releases && wanted->retain_until_ms == 0) {
        next.retain_until_ms = until_ms;
    } else if (!is_free && (releases || next.event_hold == META_HOLD_ON) &&
               (next.retain_until_ms == 0 || next.retain_until_ms >= to->retain_until_ms) && next.retain_until_ms < until_ms) {
        next.retain_until_ms = until_ms; /* a shorter duration takes nothing back */
    }
    if (!apply_lock_valid(&next)) {
        apply_outcome(a, META_INVALID);
    } else if (!is_free && (next.lock_mode != to->lock_mode || next.retain_until_ms < to->retain_until_ms)) {
        apply_outcome(a, META_LOCKED);
    } else {
        to->lock_mode = next.lock_mode;
        to->retain_until_ms = next.retain_until_ms;
        to->event_hold = next.event_hold;
        to->event_days = next.event_days;
        to->event_years = next.event_years;
    }
}

void apply_lock_change(struct apply *a, const struct meta_version_set *cmd, struct meta_attributes *to)
{
    if ((cmd->parts & (META_SET_RETENTION | META_SET_HOLD)) != 0 && !a->bucket->bucket.lock.enabled) {
        apply_outcome(a, META_BUCKET_STATE);
        return;
    }
    if ((cmd->parts & META_SET_RETENTION) != 0) {
        retention_set(a, &cmd->attributes, cmd->bypass, to);
    }
    if ((cmd->parts & META_SET_HOLD) != 0) {
        to->hold = cmd->attributes.hold;
    }
}

void apply_lock_new_check(struct apply *a, const struct meta_attributes *attributes)
{
    if (!apply_lock_valid(attributes)) {
        apply_outcome(a, META_INVALID);
    } else if ((attributes->lock_mode != META_LOCK_NONE || attributes->hold != META_HOLD_UNSET) && !a->bucket->bucket.lock.enabled) {
        apply_outcome(a, META_BUCKET_STATE);
    }
}

void apply_lock_default(const struct apply *a, uint64_t mtime_ms, struct meta_attributes *attributes)
{
    const struct meta_bucket_lock *lock = &a->bucket->bucket.lock;
    if (lock->mode != META_LOCK_NONE && attributes->lock_mode == META_LOCK_NONE) {
        bool event = lock->event_days > 0 || lock->event_years > 0;
        bool period = lock->days > 0 || lock->years > 0;
        attributes->lock_mode = lock->mode;
        attributes->retain_until_ms = period ? mtime_ms + meta_period_ms(lock->days, lock->years) : 0;
        attributes->event_hold = event ? META_HOLD_ON : META_HOLD_UNSET;
        attributes->event_days = lock->event_days;
        attributes->event_years = lock->event_years;
    }
}

bool apply_bucket_lock_valid(const struct meta_bucket_lock *lock)
{
    bool period = lock->days > 0 || lock->years > 0;
    bool event = lock->event_days > 0 || lock->event_years > 0;
    if (lock->mode == META_LOCK_NONE || !lock->enabled) {
        return lock->mode == META_LOCK_NONE && !period && !event;
    }
    return (period || event) && (!period || period_valid(lock->days, lock->years)) &&
           (!event || period_valid(lock->event_days, lock->event_years));
}

enum errc apply_bucket_lock(struct apply *a, const struct meta_bucket_lock_put *cmd)
{
    if (!cmd->lock.enabled || !apply_bucket_lock_valid(&cmd->lock)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    struct meta_bucket bucket = a->bucket->bucket;
    if (bucket.versioning != META_VERSIONING_ENABLED) {
        apply_outcome(a, META_BUCKET_STATE);
        return ERRC_OK;
    }
    bucket.lock = cmd->lock;
    bucket.revision++;
    a->result.value = bucket.id;
    apply_bucket_put(a, &bucket);
    return ERRC_OK;
}
