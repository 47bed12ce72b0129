/*
 * Recovers one version from the pieces that bundles have of it.
 *
 * A bundle may be left from a move that failed its verification. So a piece replaces no shards that can be read. If they are gone,
 * a move was committed, which vouches for the piece if there is just one. Otherwise the piece is read first.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "server/fsck/bundle_fetch.h"
#include "server/recovery/salvage/salvage_bundles.h"
#include "server/server.h"

#define COMMAND_BYTES_MAX ((2u << 20) - (16u << 10)) /* a log entry, without what is added to the command later */

struct recovery {
    struct salvage_walk *walk;
    const struct salvage_piece *first, *end;
    const struct salvage_piece *next; /* offsets are visited in order */
    uint64_t seq;                     /* that the version has now */
    uint64_t tier;                    /* of all its references so far; 0: they differ, or are local */
    uint64_t moved_bytes;
    bool is_incomplete;
};

static void bundles_keep(const struct recovery *r)
{
    for (const struct salvage_piece *piece = r->first; piece < r->end; piece++) {
        piece->bundle->is_kept = true;
    }
}

static enum errc failure_report(const struct recovery *r, const char *reason)
{
    struct salvage_bucket bucket;
    const enum errc rc = salvage_bucket_find(r->walk, r->first->bucket, &bucket);
    bundles_keep(r);
    atomic_fetch_add(&r->walk->salvage->counts.unreadable, 1);
    salvage_report(r->walk, bucket.name, r->first->key, reason, NULL);
    return rc;
}

static bool piece_seek(struct recovery *r, uint64_t offset)
{
    while (r->next < r->end && r->next->object_offset < offset) {
        r->next++;
    }
    return r->next < r->end && r->next->object_offset == offset;
}

/* The newest good piece at the offset. NOT_FOUND, without an error text: there is none. */
static enum errc piece_choose(struct recovery *r, uint64_t offset, bool is_doubtful, struct bundle_entry *ret)
{
    const struct salvage_counts *counts = &r->walk->salvage->counts;
    is_doubtful |= atomic_load(&counts->disks_away) > 0 || atomic_load(&counts->tiers_away) > 0 ||
                   atomic_load(&counts->bundles_damaged) > 0 || r->walk->bundles->has_more;
    while (piece_seek(r, offset)) {
        *ret = salvage_piece_entry(r->next++);
        is_doubtful |= piece_seek(r, offset);
        const enum errc rc = is_doubtful ? bundle_fetch_verify_extent(r->walk->server, &ret->reference.extent, r->walk->e) : ERRC_OK;
        if (rc != ERRC_CORRUPT && rc != ERRC_NOT_FOUND) {
            return rc;
        }
    }
    return ERRC_NOT_FOUND;
}

/* ---- a version that the metadata knows ---- */

/* A move keeps the encryption, but not the compression. */
static bool has_same_form(const struct meta_data_extent *a, const struct meta_data_extent *b)
{
    return a->length == b->length && (a->extent.transform.kind == TRANSFORM_SEALED) == (b->extent.transform.kind == TRANSFORM_SEALED) &&
           memcmp(a->extent.transform.key_ref, b->extent.transform.key_ref, sizeof(a->extent.transform.key_ref)) == 0;
}

static enum errc move_propose(struct recovery *r, struct meta_version_move move)
{
    uint8_t outcome = META_OK;
    move.bucket_id = r->first->bucket;
    move.key = r->first->key;
    move.seq = r->seq;
    move.nonce = r->first->nonce;
    move.adopted = true;
    const struct meta_command command = { .type = META_CMD_VERSION_MOVE, .version_move = move };
    const enum errc rc = meta_call_outcome(&r->walk->server->context, &command, &outcome, r->walk->e);
    r->is_incomplete |= outcome != META_OK && outcome != META_NO_VERSION;
    return rc;
}

/* Whether an earlier run, or the adoption, has given the reference one of its pieces. */
static bool has_piece(const struct recovery *r, const struct meta_data_extent *reference)
{
    for (const struct salvage_piece *piece = r->next; piece < r->end && piece->object_offset == reference->object_offset; piece++) {
        if (extent_id_equal(salvage_piece_entry(piece).reference.extent.id, reference->extent.id)) {
            return true;
        }
    }
    return false;
}

/* A move from one tier to another, or to a fuller bundle, is followed once the new copy is verified. Updates *reference. */
static enum errc reference_recover(struct recovery *r, struct meta_data_extent *reference)
{
    struct bundle_entry entry;
    const bool is_tiered = extent_is_tiered(&reference->extent);
    if (!piece_seek(r, reference->object_offset) || has_piece(r, reference) ||
        (!is_tiered && salvage_extent_verify(r->walk, &reference->extent))) {
        return ERRC_OK;
    }
    const enum errc rc = piece_choose(r, reference->object_offset, is_tiered, &entry);
    if (rc == ERRC_NOT_FOUND || (rc == ERRC_OK && !has_same_form(reference, &entry.reference))) {
        r->is_incomplete |= !is_tiered;
        bundles_keep(r);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    *reference = entry.reference;
    r->moved_bytes += reference->length;
    return move_propose(r,
                        (struct meta_version_move){ .offset = reference->object_offset, .extent_count = 1, .extents = &reference->extent });
}

static enum errc references_recover(struct recovery *r, uint64_t size)
{
    META_CALL(call);
    const struct meta_object_reply *reply = &call.op.object;
    struct meta_query query = { .type = META_QRY_OBJECT,
                                .bucket_id = r->first->bucket,
                                .key = r->first->key,
                                .has_version = true,
                                .version = { .seq = r->seq, .nonce = r->first->nonce },
                                .want_data = true,
                                .skips_twins = true,
                                .range_length = UINT64_MAX };
    enum errc rc = ERRC_OK;
    for (; rc == ERRC_OK && query.range_first < size; query.range_first = reply->extents_until) {
        rc = meta_call_query(&r->walk->server->context, &call, &query, r->walk->e);
        if (rc != ERRC_OK || reply->outcome != META_OK || reply->extents_until <= query.range_first) {
            r->tier = 0;
            return rc;
        }
        for (uint32_t i = 0; rc == ERRC_OK && i < reply->extent_count; i++) {
            struct meta_data_extent *reference = &reply->extents[i];
            rc = reference_recover(r, reference);
            const uint64_t tier = extent_is_tiered(&reference->extent) ? reference->extent.remote.tier : 0;
            r->tier = reference->object_offset == 0 || tier == r->tier ? tier : 0;
        }
    }
    return rc;
}

static enum errc known_recover(struct recovery *r, const struct meta_row *row)
{
    struct salvage_counts *counts = &r->walk->salvage->counts;
    r->seq = row->seq;
    r->next = r->first;
    const enum errc rc = references_recover(r, row->size);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (r->is_incomplete) {
        return failure_report(r, "its shards are gone, and its data at the remote cannot be used");
    }
    atomic_fetch_add(&counts->objects, r->moved_bytes > 0);
    atomic_fetch_add(&counts->bytes, r->moved_bytes);
    const struct storage_class *class = r->tier != 0 ? storage_classes_find_tier(&r->walk->bundles->classes, r->tier) : NULL;
    if (class == NULL || (row->is_tiered && slice_equal_str(row->storage_class, class->name))) {
        return ERRC_OK;
    }
    return move_propose(r, (struct meta_version_move){ .sets_class = true, .storage_class = slice_str(class->name), .tier = r->tier });
}

/* ---- a version that is newer than the metadata ---- */

struct assembly {
    struct extent *extents;
    struct extent_ref *refs;
    struct meta_part_ref *parts;
    uint32_t count, part_count;
};

static void assembly_add(struct assembly *data, const struct bundle_entry *entry)
{
    const struct meta_data_extent *reference = &entry->reference;
    data->extents[data->count] = reference->extent;
    data->refs[data->count++] = (struct extent_ref){ reference->extent.id, reference->offset, reference->length, reference->key };
    if (reference->part_number > 0 && reference->part_offset == reference->object_offset) {
        data->parts[data->part_count++] =
            (struct meta_part_ref){ .number = reference->part_number, .etag_md5 = entry->part_md5, .checksum = entry->part_checksum };
    }
    if (data->part_count > 0) {
        data->parts[data->part_count - 1].size += reference->length;
    }
}

/* NOT_FOUND, without an error text: a piece is missing. */
static enum errc assembly_fill(struct recovery *r, struct assembly *data, struct meta_object_put *put)
{
    struct bundle_entry entry = { .parts_count = 0 };
    for (uint64_t offset = 0; offset < put->row.size; offset += entry.reference.length) {
        const enum errc rc = piece_choose(r, offset, false, &entry);
        if (rc != ERRC_OK) {
            return rc;
        }
        assembly_add(data, &entry);
    }
    if (data->part_count > 0 && data->part_count < entry.parts_count) { /* the last part may be empty, and then has no piece */
        data->parts[data->part_count++] = (struct meta_part_ref){ .number = (uint16_t)(entry.reference.part_number + 1) };
    }
    put->body.data_kind = data->part_count > 0 ? META_DATA_PARTS : META_DATA_EXTENTS;
    put->body.part_count = data->part_count;
    put->body.parts = data->parts;
    put->body.ref_count = put->extent_count = data->count;
    put->body.refs = data->refs;
    put->extents = data->extents;
    return ERRC_OK;
}

static bool command_fits(const struct meta_command *command)
{
    const struct meta_body *body = &command->object_put.body;
    if (body->ref_count > (body->part_count > 0 ? META_COPY_REFS_MAX : EXTENT_REFS_MAX) || body->part_count > PARTS_MAX) {
        return false;
    }
    struct enc bytes = ENC_INIT;
    meta_command_encode(&bytes, command);
    const bool fits = bytes.len <= COMMAND_BYTES_MAX;
    enc_free(&bytes);
    return fits;
}

static enum errc record_look(const struct recovery *r, struct extent_id id, bool *ret_exists)
{
    META_CALL(call);
    const enum errc rc =
        meta_call_query(&r->walk->server->context, &call, &(struct meta_query){ .type = META_QRY_EXTENT, .extent = id }, r->walk->e);
    *ret_exists = rc == ERRC_OK && call.op.extent.outcome == META_OK;
    return rc;
}

/* If its extents have records already, the version was renamed or set aside after an earlier run. */
static enum errc assembly_commit(struct recovery *r, struct meta_command *command, uint64_t public_seq)
{
    const struct extent_id id = command->object_put.extents[0].id;
    bool is_recorded = false;
    command->type = META_CMD_OBJECT_ADOPT;
    if (!command_fits(command)) {
        return failure_report(r, "it has too many parts to be recovered from its bundles");
    }
    const enum errc rc = record_look(r, id, &is_recorded);
    if (rc != ERRC_OK || is_recorded) {
        return rc;
    }
    if (salvage_adopt(r->walk, command, public_seq) != ERRC_OK || record_look(r, id, &is_recorded) != ERRC_OK) {
        return r->walk->e->code;
    }
    if (!is_recorded) {
        bundles_keep(r);
    }
    return ERRC_OK;
}

static enum errc unknown_adopt(struct recovery *r, const struct bundle_entry *newest)
{
    const size_t count = (size_t)(r->end - r->first);
    struct assembly data = { .extents = mem_zalloc(count * sizeof(*data.extents)),
                             .refs = mem_zalloc(count * sizeof(*data.refs)),
                             .parts = mem_zalloc((count + 1) * sizeof(*data.parts)) };
    struct meta_command command;
    struct arena arena;
    arena_init(&arena, SALVAGE_ARENA_BYTES);
    enum errc rc = bundle_entry_record(newest, &arena, &command);
    ASSERT(rc == ERRC_OK); /* it was decoded when the piece was made */
    rc = assembly_fill(r, &data, &command.object_put);
    if (rc == ERRC_OK) {
        rc = assembly_commit(r, &command, newest->public_seq);
    } else if (rc == ERRC_NOT_FOUND) {
        rc = failure_report(r, "only a part of its data is at the remote");
    }
    arena_done(&arena);
    mem_free(data.parts);
    mem_free(data.refs);
    mem_free(data.extents);
    return rc;
}

enum errc salvage_tiered_recover(struct salvage_walk *walk, const struct salvage_object *object)
{
    META_CALL(call);
    const struct salvage_piece *first = &walk->bundles->pieces[object->first];
    const struct bundle_entry entry = salvage_piece_entry(first);
    const struct salvage_version version = { first->bucket, first->key, entry.seq, entry.public_seq, first->nonce };
    struct recovery r = { .walk = walk, .first = first, .next = first, .end = first + object->count };
    enum errc rc = salvage_version_find(walk, &version, &call);
    if (rc == ERRC_NOT_FOUND && walk->salvage->existing_only) {
        bundles_keep(&r);
    } else if (rc == ERRC_NOT_FOUND) {
        if (unknown_adopt(&r, &entry) != ERRC_OK) {
            return walk->e->code;
        }
        rc = salvage_version_find(walk, &version, &call); /* it has yet to get its class */
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    return known_recover(&r, &call.op.object.row);
}
