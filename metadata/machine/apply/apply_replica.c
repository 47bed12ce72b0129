/*
 * Versions that come from another bucket, and changes of their tags and locks (meta_command.replica).
 *
 * In whichever order and however often they come, two buckets end alike: versions stand by (time, origin), and each part of the attributes
 * is that with the greater (stamp, value). But nothing that comes from elsewhere weakens a compliance retention.
 */
#include "metadata/machine/machine_state.h"

static uint64_t origin_of(const struct apply *a, const struct meta_row *row)
{
    return row->replication.alias != 0 ? row->replication.origin : a->replica->here;
}

bool apply_row_is_later(const struct apply *a, const struct meta_row *there, const struct meta_row *row)
{
    if (there->is_imported || row->is_imported) { /* they keep the source's order, below all others */
        return row->is_imported && (!there->is_imported || meta_row_place(there) > meta_row_place(row));
    }
    return there->mtime_ms > row->mtime_ms ||
           (a->replica != NULL && there->mtime_ms == row->mtime_ms && origin_of(a, there) > origin_of(a, row));
}

/* EXISTS: it is there, or it is a null version and a later one is. */
static enum errc arrival_check(struct apply *a, const struct stack *stack, const struct meta_row *row)
{
    struct meta_row there;
    bool found = false;
    if (row->replication.alias == 0 || (!row->null_version && a->bucket->bucket.versioning == META_VERSIONING_UNSET)) {
        apply_outcome(a, row->replication.alias == 0 ? META_INVALID : META_BUCKET_STATE);
        return ERRC_OK;
    }
    enum errc rc = stack_find(a, stack, &(struct meta_version_ref){ .seq = row->replication.alias, .nonce = row->nonce }, &found, &there);
    if (rc == ERRC_OK && !found && row->null_version) {
        rc = stack_find(a, stack, &(struct meta_version_ref){ .null_version = true }, &found, &there);
        found = found && apply_row_is_later(a, &there, row);
    }
    if (found) {
        apply_outcome(a, META_EXISTS);
    }
    return rc;
}

enum errc apply_replica_place(struct apply *a, struct stack *stack, struct meta_row *row)
{
    const struct meta_replica *replica = a->replica;
    struct meta_attributes attributes = row->delete_marker ? (struct meta_attributes){ .tags = SLICE_EMPTY } : replica->attributes;
    row->nonce = replica->nonce;
    row->mtime_ms = replica->mtime_ms;
    row->is_imported = replica->is_imported;
    row->foreign_id = replica->foreign_id;
    row->null_version = replica->null_version;
    row->etag = replica->etag.len > 0 && !row->delete_marker ? replica->etag : row->etag;
    row->owner = replica->owner.len > 0 ? replica->owner : row->owner;
    row->replication = (struct meta_row_replication){ .alias = replica->alias, .origin = replica->origin };
    apply_lock_new_check(a, &attributes);
    if (!row->delete_marker && !replica->is_mirror && attributes.lock_mode == META_LOCK_NONE) {
        apply_lock_default(a, a->leader_ms, &attributes);
        attributes.stamps[META_STAMP_RETENTION] *= attributes.lock_mode == META_LOCK_NONE; /* without a stamp it stays on this side */
    }
    row->has_attributes = meta_attributes_any(&attributes);
    enum errc rc = apply_ok(a) ? arrival_check(a, stack, row) : ERRC_OK;
    rc = rc == ERRC_OK && apply_ok(a) ? apply_replication_new(a, stack->key, attributes.tags, row) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? stack_place(a, stack, row) : rc;
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_attributes_put(a, stack->key, row, &attributes);
    }
    return rc;
}

/* ---- attributes ---- */

static int number_order(uint64_t x, uint64_t y)
{
    return (x > y) - (x < y);
}

static int retention_order(const struct meta_attributes *x, const struct meta_attributes *y)
{
    const uint64_t pairs[][2] = { { x->lock_mode, y->lock_mode },     { x->retain_until_ms, y->retain_until_ms },
                                  { x->event_hold, y->event_hold },   { x->event_years, y->event_years },
                                  { x->event_days, y->event_days } };
    int order = 0;
    for (size_t i = 0; order == 0 && i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        order = number_order(pairs[i][0], pairs[i][1]);
    }
    return order;
}

static bool is_from_primary(const struct apply *a)
{
    return a->replica->is_mirror && machine_level(a->m) >= META_SITE_SWITCH_LEVEL;
}

/* The primary site wins a tie. That is how it overrides the changes of a site that has rejoined, and forgotten their stamps. */
static bool is_newer(const struct apply *a, const struct meta_attributes *x, const struct meta_attributes *y, enum meta_stamp part,
                     int value_order)
{
    if (x->stamps[part] != y->stamps[part]) {
        return x->stamps[part] > y->stamps[part];
    }
    return is_from_primary(a) ? value_order != 0 : value_order > 0;
}

/* Would `newer` have been refused, had `older` been known where it was made? A stamp of the future ends nothing. */
static bool retention_binds(const struct apply *a, enum meta_lock_mode mode, const struct meta_attributes *older,
                            const struct meta_attributes *newer)
{
    uint64_t at_ms = newer->stamps[META_STAMP_RETENTION] < a->lock_ms ? newer->stamps[META_STAMP_RETENTION] : a->lock_ms;
    uint64_t until_ms = meta_retained_until(older, at_ms);
    return older->lock_mode == mode && until_ms > at_ms && (newer->lock_mode != mode || meta_retained_until(newer, at_ms) < until_ms);
}

static bool retention_wins(const struct apply *a, const struct meta_attributes *from, const struct meta_attributes *to)
{
    return is_newer(a, from, to, META_STAMP_RETENTION, retention_order(from, to)) ? !retention_binds(a, META_LOCK_COMPLIANCE, to, from)
                                                                                  : retention_binds(a, META_LOCK_COMPLIANCE, from, to);
}

/* An event hold is released here no sooner than now, whenever that is said to have been. The later end goes back under a later stamp. */
static void retention_take(const struct apply *a, bool bypass, const struct meta_attributes *from, struct meta_attributes *to)
{
    bool is_held = to->event_hold == META_HOLD_ON && (to->lock_mode == META_LOCK_COMPLIANCE || !bypass);
    uint64_t least_ms = is_held ? meta_retained_until(to, a->leader_ms) : 0;
    bool is_short = meta_retained_until(from, a->leader_ms) < least_ms;
    to->lock_mode = is_short ? to->lock_mode : from->lock_mode;
    to->retain_until_ms = is_short ? least_ms : from->retain_until_ms;
    to->event_hold = from->event_hold;
    to->event_days = from->event_days;
    to->event_years = from->event_years;
    to->stamps[META_STAMP_RETENTION] = from->stamps[META_STAMP_RETENTION] + is_short;
}

unsigned apply_replica_merge(struct apply *a, bool bypass, struct meta_attributes *to)
{
    if (is_from_primary(a) && a->replica->alias == 0) { /* a rejoin: no version comes with it */
        memset(to->stamps, 0, sizeof(to->stamps));
        return 0;
    }
    const struct meta_attributes *from = &a->replica->attributes;
    const int hold_order = number_order(from->hold == META_HOLD_ON ? UINT8_MAX : from->hold,
                                        to->hold == META_HOLD_ON ? UINT8_MAX : to->hold);
    unsigned parts = (is_newer(a, from, to, META_STAMP_TAGS, slice_compare(from->tags, to->tags)) ? META_SET_TAGS : 0u) |
                     (is_newer(a, from, to, META_STAMP_ACL, slice_compare(from->acl, to->acl)) ? META_SET_ACL : 0u) |
                     (retention_wins(a, from, to) ? META_SET_RETENTION : 0u) |
                     (is_newer(a, from, to, META_STAMP_HOLD, hold_order) ? META_SET_HOLD : 0u);
    apply_lock_new_check(a, from);
    if ((parts & META_SET_RETENTION) != 0 && !bypass && retention_binds(a, META_LOCK_GOVERNANCE, to, from)) {
        apply_outcome(a, META_LOCKED);
    }
    to->tags = (parts & META_SET_TAGS) != 0 ? from->tags : to->tags;
    to->acl = (parts & META_SET_ACL) != 0 ? from->acl : to->acl;
    to->hold = (parts & META_SET_HOLD) != 0 ? from->hold : to->hold;
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        to->stamps[part] = (parts & 1u << part) != 0 ? from->stamps[part] : to->stamps[part];
    }
    if ((parts & META_SET_RETENTION) != 0) {
        retention_take(a, bypass, from, to);
    }
    return parts;
}
