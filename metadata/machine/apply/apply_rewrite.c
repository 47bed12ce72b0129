#include "metadata/machine/apply/apply_rewrite.h"

#include "common/base/level.h"
#include "common/cluster/layout.h"
#include "common/cluster/rewrite_rule.h"
#include "metadata/machine/apply/apply_tier.h"

static bool is_enforced(const struct apply *a)
{
    return machine_level(a->m) >= LEVEL_REWRITES;
}

static enum errc node_leaves(struct apply *a, struct node_id id, bool *ret_leaves)
{
    struct key key;
    struct meta_node node;
    struct enc *value = machine_record(a->m);
    key_table_raw(&key, TABLE_NODE, id.bytes, ID_BYTES);
    const enum errc rc = apply_get(a, &key, value);
    *ret_leaves = false;
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc; /* a single server has no such record */
    }
    if (record_node_decode(enc_slice(value), &node) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a node");
    }
    *ret_leaves = node.state == META_NODE_DRAINING || node.state == META_NODE_REMOVED_FOR_EVER;
    return ERRC_OK;
}

static enum errc shard_read(struct apply *a, struct disk_id id, unsigned shard, struct rewrite_side *side, struct layout_disk *ret_disk)
{
    struct key key;
    struct meta_disk disk;
    struct enc *value = machine_record(a->m);
    key_table_raw(&key, TABLE_DISK, id.bytes, ID_BYTES);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_disk_decode(enc_slice(value), &disk) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a disk");
    }
    *ret_disk = (struct layout_disk){ .id = id, .node = disk.node, .zone = arena_copy(&a->m->arena, disk.zone) };
    if (disk.zone.len > 0 && ret_disk->zone.data == NULL) {
        return error_set(a->e, ERRC_LIMIT, "a command needs too much memory");
    }
    bool is_drained = false;
    rc = node_leaves(a, disk.node, &is_drained);
    side->removed |= (uint32_t)(disk.state == META_DISK_REMOVED) << shard;
    side->leaving |= (uint32_t)(disk.state != META_DISK_IN || is_drained) << shard;
    return rc;
}

/* Disks without a record count as one machine. */
static enum errc side_read(struct apply *a, const struct extent *extent, struct rewrite_side *ret)
{
    struct layout_disk disks[CODE_SHARDS_MAX] = { { .bytes = 0 } };
    const struct group_record *record = extent_is_tiered(extent) ? NULL : machine_group(a->m, extent->group);
    const unsigned count = (unsigned)extent->code.k + extent->code.m;
    *ret = (struct rewrite_side){ .extent = extent };
    for (unsigned i = 0; record != NULL && i < count; i++) {
        const unsigned position = extent->position[i];
        const enum errc rc =
            position < record->group.disk_count ? shard_read(a, record->group.disks[position], i, ret, &disks[i]) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    (void)layout_places(disks, count, ret->places); /* so few nodes can always be numbered */
    return ERRC_OK;
}

static enum errc rewrite_judge(struct apply *a, const struct extent *before, const struct extent *after, struct scheme class)
{
    struct rewrite_case rewrite = { .class = class };
    struct slice rule;
    enum errc rc = apply_setting_get(a, META_SETTING_DURABILITY_RULE, &rule);
    rewrite.counts_machines = !slice_equal_str(rule, META_DURABILITY_RULE_DISK);
    if (rc == ERRC_OK) {
        rc = side_read(a, before, &rewrite.before);
    }
    if (rc == ERRC_OK) {
        rc = side_read(a, after, &rewrite.after);
    }
    return rc == ERRC_OK && !rewrite_is_safe(&rewrite) ? apply_refuse(a, META_WEAKER) : rc;
}

/* As for a PUT, a class without a local scheme has the bucket's. */
static enum errc class_scheme_get(struct apply *a, struct slice storage_class, struct scheme *ret)
{
    struct storage_classes classes;
    const enum errc rc = apply_classes_get(a, &classes);
    const struct storage_class *own = storage_classes_find(&classes, storage_class);
    if (own != NULL && !storage_class_is_remote(own)) {
        *ret = (struct scheme){ own->k, own->m };
    } else {
        *ret = (struct scheme){ a->bucket->bucket.class_k, a->bucket->bucket.class_m };
    }
    return rc;
}

/* A copy, because the working set moves when it grows. The record has the shards that the command found displaced. */
static enum errc extent_get(struct apply *a, struct extent_id id, struct extent *ret)
{
    struct extent_change *change;
    const enum errc rc = extent_find(a, id, &change);
    if (rc != ERRC_OK) {
        return rc;
    }
    *ret = change->after;
    if (change->exists) {
        return ERRC_OK;
    }
    const enum errc tiered = apply_tiered_get(a, id, ret);
    return tiered == ERRC_OK && !extent_is_tiered(ret) ? record_error(a->e, ERRC_CORRUPT, "a reference: it has no extent") : tiered;
}

enum errc apply_rewrite_check(struct apply *a, struct extent_id replaced, struct extent_id written, struct slice storage_class)
{
    struct extent before, after;
    struct scheme class;
    if (!is_enforced(a)) {
        return ERRC_OK;
    }
    enum errc rc = extent_get(a, replaced, &before);
    if (rc == ERRC_OK) {
        rc = extent_get(a, written, &after);
    }
    if (rc == ERRC_OK) {
        rc = class_scheme_get(a, storage_class, &class);
    }
    return rc == ERRC_OK ? rewrite_judge(a, &before, &after, class) : rc;
}

struct first_ref {
    bool exists;
    struct extent_id extent;
};

static enum errc first_ref_take(struct apply *a, const struct extent_ref *ref, uint64_t offset, void *data)
{
    (void)a;
    (void)offset;
    *(struct first_ref *)data = (struct first_ref){ true, ref->extent };
    return APPLY_WALK_STOP;
}

/* A version survives no more than its first extent does, so nothing that matches that one weakens it. */
enum errc apply_rewrite_put_check(struct apply *a, const struct meta_object_put *cmd, const struct meta_row *replaced)
{
    struct first_ref first = { .exists = false };
    if (!is_enforced(a) || cmd->extent_count == 0 || replaced->delete_marker) {
        return ERRC_OK;
    }
    enum errc rc =
        apply_refs_walk(a, &(struct refs_walk){ .key = cmd->key, .seq = replaced->seq, .visit = first_ref_take, .data = &first });
    for (uint32_t i = 0; first.exists && i < cmd->extent_count && rc == ERRC_OK && apply_ok(a); i++) {
        rc = apply_rewrite_check(a, first.extent, cmd->extents[i].id, cmd->row.storage_class);
    }
    return rc;
}

enum errc apply_rewrite_repair_check(struct apply *a, const struct extent *before, const struct extent *after)
{
    if (!is_enforced(a) || rewrite_only_adds_shards(before, after)) {
        return ERRC_OK;
    }
    return rewrite_judge(a, before, after, rewrite_repair_class(before, after));
}
