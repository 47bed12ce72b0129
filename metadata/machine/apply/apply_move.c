/*
 * A version goes to another storage class: its bytes reference by reference, each to a new extent in that class's code, then its row.
 *
 * A version's bytes never change, and its sequence is never used again: so an offset says which bytes are meant, wherever they stand by
 * now. Nothing else of the version changes, and a read that is under way goes on with the same offsets.
 */
#include "common/base/medium.h"
#include "metadata/machine/apply/apply_rewrite.h"
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/pack_queue.h"

struct extent_class {
    uint8_t k, m, medium;
};

/* The class that the extent has, or is marked for. Whole copies have the k of their class only in their group, if that has a class. */
static struct extent_class class_of(struct machine *m, const struct extent *extent)
{
    if (extent_awaits_upgrade(extent)) {
        return (struct extent_class){ extent->upgrade.k, extent->upgrade.m, extent->upgrade.medium };
    }
    const struct group_record *record = machine_group(m, extent->group);
    if (record == NULL) {
        return (struct extent_class){ extent->class_k, extent->class_m, MEDIUM_ANY };
    }
    return (struct extent_class){ record->group.class_k > 0 ? record->group.class_k : extent->class_k, extent->class_m,
                                  record->group.medium };
}

/* Gateways decide which extents are small enough for whole copies, but none is larger than a cell. */
static bool class_is_kept(struct machine *m, const struct extent *before, const struct extent *after)
{
    const struct extent_class wanted = class_of(m, before), given = class_of(m, after);
    const bool is_small_copies = given.k == 1 && given.m > 0 && after->logical_bytes <= CELL_BYTES_MAX;
    return given.m == wanted.m && given.medium == wanted.medium && (given.k == wanted.k || is_small_copies);
}

/* PRECONDITION: the move would undo a change that came between. The id alone does not tell, because an upgrade keeps it. */
static enum errc replaced_check(struct apply *a, const struct meta_version_move *cmd, struct extent_id present)
{
    struct extent_change *change;
    if (!slice_equal(cmd->replaced, slice_of(present.bytes, ID_BYTES)) || extent_is_tiered(&cmd->extents[0])) {
        return apply_refuse(a, META_PRECONDITION);
    }
    const enum errc rc = extent_find(a, present, &change);
    if (rc != ERRC_OK) {
        return rc;
    }
    return change->exists && class_is_kept(a->m, &change->after, &cmd->extents[0]) ? ERRC_OK : apply_refuse(a, META_PRECONDITION);
}

/*
 * Writes `refs`, which begin at byte `base` of the object, to `moved` with the new extent in the place of the command's offset.
 * STALE: no reference begins there and has the extent's length. A sealed extent has the whole units that hold the reference's bytes.
 */
static enum errc refs_move(struct apply *a, const struct meta_version_move *cmd, const struct meta_row *row, struct slice refs,
                           uint64_t base, struct enc *moved)
{
    const struct extent *extent = &cmd->extents[0];
    struct dec dec = dec_of(refs);
    struct extent_ref ref = { .length = 0 };
    size_t at = 0;
    for (; dec_left(&dec) > 0 && base <= cmd->offset; base += ref.length) {
        at = dec.at;
        extent_ref_decode(&dec, &ref);
    }
    if (dec.failed) {
        return record_error(a->e, ERRC_CORRUPT, "references");
    }
    const bool is_sealed = extent->transform.kind == TRANSFORM_SEALED;
    const struct extent_ref new_ref = { extent->id, is_sealed ? ref.offset % SEALED_TEXT_BYTES : 0, ref.length, ref.key };
    const uint64_t end = new_ref.offset + new_ref.length;
    if (base - ref.length != cmd->offset || ref.length == 0 || extent->logical_bytes < end ||
        extent->logical_bytes - end >= (is_sealed ? SEALED_TEXT_BYTES : 1)) {
        apply_outcome(a, META_STALE);
        return ERRC_OK;
    }
    enum errc rc = cmd->replaced.len > 0 ? replaced_check(a, cmd, ref.extent) : ERRC_OK;
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    enc_raw(moved, refs.data, at);
    record_refs_encode(moved, 1, &new_ref);
    enc_raw(moved, refs.data + dec.at, refs.len - dec.at);
    const struct extent_use use = { .session = cmd->session, .map_revision = cmd->map_revision, .adopted = cmd->adopted,
                                    .extent_count = 1, .extents = cmd->extents, .ref_count = 1, .refs = &new_ref, .size = ref.length };
    struct dec old = dec_of(slice_skip(refs, at));
    rc = extent_use(a, &use);
    if (rc == ERRC_OK && apply_ok(a) && !cmd->adopted) { /* a salvage finds the new extent because the old one was freed */
        rc = apply_rewrite_check(a, ref.extent, extent->id, cmd->replaced.len > 0 ? row->storage_class : cmd->storage_class);
    }
    return rc == ERRC_OK && apply_ok(a) ? extent_drop(a, &old, 1, DROP_MOVED) : rc;
}

/* The part that has the command's offset, and where it begins. STALE: the object ends before. */
static enum errc part_find(struct apply *a, const struct meta_version_move *cmd, const struct body_record *body,
                           struct meta_part_ref *ret_part, uint64_t *ret_base)
{
    struct dec parts;
    uint32_t chunk = record_chunk_find(body, cmd->offset, UINT32_MAX, ret_base);
    enum errc rc = apply_chunk_get(a, cmd->bucket_id, body->upload_id, chunk, machine_scratch(a->m), &parts);
    while (rc == ERRC_OK && dec_left(&parts) > 0) {
        meta_part_ref_decode(&parts, ret_part);
        if (parts.failed) {
            return record_error(a->e, ERRC_CORRUPT, "a part list");
        }
        if (*ret_base + ret_part->size > cmd->offset) {
            return ERRC_OK;
        }
        *ret_base += ret_part->size;
    }
    apply_outcome(a, META_STALE);
    return rc;
}

static enum errc part_move(struct apply *a, const struct meta_version_move *cmd, const struct meta_row *row, const struct body_record *body,
                           struct enc *moved)
{
    struct key key;
    struct meta_part_ref part = { .size = 0 };
    struct manifest_record manifest = { .size = 0 };
    uint64_t base;
    enum errc rc = part_find(a, cmd, body, &part, &base);
    rc = rc == ERRC_OK && apply_ok(a) ? apply_manifest_get(a, part.part_id, machine_scratch(a->m), &manifest) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? refs_move(a, cmd, row, manifest.refs, base, moved) : rc;
    if (rc == ERRC_OK && apply_ok(a)) {
        struct enc *record = machine_record(a->m);
        manifest.refs = enc_slice(moved);
        key_table_raw(&key, TABLE_MANIFEST, part.part_id, sizeof(part.part_id));
        record_manifest_encode(record, &manifest);
        apply_put(a, &key, record);
    }
    return rc;
}

static enum errc inline_move(struct apply *a, const struct meta_version_move *cmd, const struct meta_row *row, struct body_record *body)
{
    const struct extent *extent = &cmd->extents[0];
    const struct extent_ref ref = { .extent = extent->id, .length = row->size };
    const struct extent_use use = {
        .adopted = cmd->adopted, .extent_count = 1, .extents = extent, .ref_count = 1, .refs = &ref, .size = row->size
    };
    struct enc *refs = machine_scratch(a->m);
    struct key key;
    if (cmd->offset != 0 || extent->logical_bytes != row->size || extent->transform.kind != TRANSFORM_NONE) {
        return apply_refuse(a, META_STALE);
    }
    record_refs_encode(refs, 1, &ref);
    body->data_kind = META_DATA_EXTENTS;
    body->ref_count = 1;
    body->refs = enc_slice(refs);
    apply_body_put(a, cmd->key, row->seq, body, SLICE_EMPTY);
    key_version(&key, TABLE_INLINE, cmd->bucket_id, cmd->key, row->seq);
    apply_delete(a, &key);
    pack_queue_remove(a, cmd->bucket_id, cmd->key, row->seq, row->size);
    return extent_use(a, &use);
}

static enum errc data_move(struct apply *a, const struct meta_version_move *cmd, const struct meta_row *row)
{
    struct key key;
    struct body_record body;
    struct enc *moved = machine_scratch(a->m);
    key_version(&key, TABLE_BODY, cmd->bucket_id, cmd->key, row->seq);
    enum errc rc = apply_body_get(a, &key, machine_scratch(a->m), &body);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: no body") : rc;
    }
    if (body.data_kind == META_DATA_PARTS) {
        return part_move(a, cmd, row, &body, moved);
    }
    if (body.data_kind == META_DATA_INLINE && extent_is_tiered(&cmd->extents[0])) {
        return cmd->replaced.len > 0 ? apply_refuse(a, META_PRECONDITION) : inline_move(a, cmd, row, &body);
    }
    rc = refs_move(a, cmd, row, body.refs, 0, moved);
    if (rc == ERRC_OK && apply_ok(a)) {
        body.refs = enc_slice(moved);
        apply_body_put(a, cmd->key, row->seq, &body, SLICE_EMPTY);
    }
    return rc;
}

enum errc apply_version_move(struct apply *a, const struct meta_version_move *cmd)
{
    const struct meta_version_ref ref = { .seq = cmd->seq, .nonce = cmd->nonce };
    struct stack stack;
    struct meta_row row;
    enum errc rc = apply_version_load(a, cmd->bucket_id, cmd->key, &ref, &stack, &row);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = cmd->tags.len > 0 ? apply_tags_check(a, cmd->key, cmd->seq, cmd->tags) : ERRC_OK;
    rc = rc == ERRC_OK && apply_ok(a) && cmd->extent_count > 0 ? data_move(a, cmd, &row) : rc;
    if (rc == ERRC_OK && apply_ok(a) && cmd->sets_class) {
        rc = apply_tier_enter(a, cmd, &row);
        stack_row_put(a, &stack, &row);
        a->cause = cmd->adopted ? META_CAUSE_SALVAGE : a->cause;
        apply_journal_version(a, META_CHANGE_CLASS, cmd->key, &row);
        if (rc == ERRC_OK && cmd->extent_count == 0) {
            rc = pack_queue_reconsider(a, cmd->bucket_id, cmd->key, &row);
        }
    }
    return rc;
}
