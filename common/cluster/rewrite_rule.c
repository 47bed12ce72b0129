#include "common/cluster/rewrite_rule.h"

static uint32_t shards_of(const struct extent *extent)
{
    return ((UINT32_C(1) << (extent->code.k + extent->code.m)) - 1) & ~extent->missing;
}

static struct loss_tolerance tolerance_of(const struct rewrite_side *side)
{
    return durability_tolerance(side->places, shards_of(side->extent) & ~side->removed, side->extent->code.k);
}

static int leaving_count(const struct rewrite_side *side)
{
    return __builtin_popcount(shards_of(side->extent) & side->leaving);
}

static bool has_same_code(const struct extent *before, const struct extent *after)
{
    return before->code.k == after->code.k && before->code.m == after->code.m;
}

bool rewrite_is_complete(const struct extent *extent, struct scheme class)
{
    const bool is_small_copies = extent->code.k == 1 && extent->code.m > 0 && extent->logical_bytes <= CELL_BYTES_MAX;
    return extent->missing == 0 && extent->code.m == class.m && (extent->code.k == class.k || is_small_copies);
}

bool rewrite_only_adds_shards(const struct extent *before, const struct extent *after)
{
    if (!extent_id_equal(before->id, after->id) || before->group != after->group || !has_same_code(before, after)) {
        return false;
    }
    for (uint32_t left = shards_of(before); left != 0; left &= left - 1) {
        const int shard = __builtin_ctz(left);
        if ((after->missing >> shard & 1) != 0 || after->position[shard] != before->position[shard]) {
            return false;
        }
    }
    return true;
}

struct scheme rewrite_repair_class(const struct extent *before, const struct extent *after)
{
    if (extent_awaits_upgrade(before) && !extent_awaits_upgrade(after)) {
        return (struct scheme){ before->upgrade.k, before->upgrade.m };
    }
    return (struct scheme){ before->class_k, before->class_m };
}

bool rewrite_gains_zone(struct loss_tolerance before, struct loss_tolerance after)
{
    return before.zones == 0 && after.zones > 0 && after.disks >= before.disks;
}

bool rewrite_is_safe(const struct rewrite_case *rewrite)
{
    const struct extent *old = rewrite->before.extent, *new = rewrite->after.extent;
    if (extent_is_tiered(new)) {
        return true;
    }
    const struct loss_tolerance after = tolerance_of(&rewrite->after);
    if (extent_is_tiered(old) || old->is_twin) {
        return after.disks >= rewrite->class.m;
    }
    const struct loss_tolerance before = tolerance_of(&rewrite->before);
    const bool keeps_disks = after.disks >= before.disks;
    if (keeps_disks && (!rewrite->counts_machines || (after.nodes >= before.nodes && after.zones >= before.zones))) {
        return true;
    }
    const bool is_complete = rewrite_is_complete(new, rewrite->class) && rewrite->after.removed == 0;
    if (!extent_id_equal(old->id, new->id)) {
        return is_complete;
    }
    if (is_complete && !has_same_code(old, new)) {
        return true;
    }
    const bool is_drain = leaving_count(&rewrite->after) < leaving_count(&rewrite->before);
    return (is_drain && keeps_disks) || (rewrite->counts_machines && before.nodes == 0 && after.nodes > 0) ||
           rewrite_gains_zone(before, after);
}

bool rewrite_shrinks(const struct extent *before, uint64_t stored_bytes, struct scheme scheme)
{
    return !extent_is_tiered(before) && !before->is_twin &&
           stored_bytes * (scheme.k + scheme.m) * before->code.k < before->stored_bytes * (before->code.k + before->code.m) * scheme.k;
}

double rewrite_unused_share(const struct extent *extent, uint64_t length)
{
    if (extent_is_tiered(extent) || extent->is_twin || extent->packed > 0 || extent->references == 0) {
        return 0;
    }
    /* An encrypted range keeps the whole units at its ends, also after a repack. */
    const uint64_t kept_bytes = length + (extent->transform.kind == TRANSFORM_SEALED ? 2 * SEALED_TEXT_BYTES : 0);
    const double used = (double)kept_bytes * extent->references / (double)extent->logical_bytes;
    return used <= 0.5 ? 1 - used : 0;
}
