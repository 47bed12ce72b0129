/* Salvage of small objects, which share extents: one says itself what stands in it (upkeep/pack_layout.h). */
#include "server/recovery/salvage/salvage_parts.h"

#include "common/base/mem.h"
#include "server/fsck/stored_bytes.h"
#include "server/server.h"
#include "upkeep/pack_layout.h"

#define PACK_ARENA_BYTES (8u << 20)
#define SETTING "salvaged"

/* ---- reading ---- */

/* Objects come back in the order of their times, not in that of extents: the last ones are kept. */
static enum errc pack_bytes_get(struct salvage_walk *walk, size_t extent, struct slice *ret_bytes)
{
    struct salvage_pack *pack = &walk->packs[extent % SALVAGE_PACKS_KEPT];
    enum errc rc = ERRC_OK;
    if (pack->extent != extent || pack->bytes.len == 0) {
        const struct extent *from = &walk->extents[extent].extent;
        pack->extent = extent;
        enc_reset(&pack->bytes);
        rc = stored_bytes_read(&walk->server->context, &(struct meta_data_extent){ .extent = *from, .length = from->logical_bytes },
                               &pack->bytes);
    }
    if (rc != ERRC_OK) {
        enc_reset(&pack->bytes);
    }
    *ret_bytes = enc_slice(&pack->bytes);
    return rc;
}

static enum errc pack_get(struct salvage_walk *walk, size_t extent, struct arena *arena, struct meta_objects_pack *ret_pack,
                          struct meta_command **ret_records)
{
    struct slice bytes;
    *ret_records = arena_zalloc(arena, PACKED_OBJECTS_MAX * sizeof(**ret_records));
    enum errc rc = *ret_records != NULL ? pack_bytes_get(walk, extent, &bytes) : ERRC_LIMIT;
    return rc == ERRC_OK ? pack_read(bytes, arena, ret_pack, *ret_records) : rc;
}

/* ---- what is in them ---- */

/* The extent that the older state names was emptied since, and freed. */
static enum errc object_unpack(struct salvage_walk *walk, uint64_t bucket, const struct meta_packed *object,
                               const struct meta_data_extent *from)
{
    struct meta_packed there = *object;
    META_CALL(call);
    there.offset = (uint32_t)from->offset;
    const struct meta_command command = {
        .type = META_CMD_OBJECTS_UNPACK,
        .objects_pack = { .bucket_id = bucket, .extent.id = from->extent.id, .count = 1, .objects = &there },
    };
    enum errc rc = meta_call_propose(&walk->server->context, &call, &command, walk->e);
    if (rc == ERRC_OK && call.op.result.outcome == META_OK) {
        atomic_fetch_add(&walk->salvage->counts.objects, 1);
        atomic_fetch_add(&walk->salvage->counts.bytes, object->length);
    }
    return rc;
}

static enum errc object_look(struct salvage_walk *walk, const struct salvage_object *found, uint64_t bucket,
                             const struct meta_packed *object, uint64_t nonce)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = bucket, .key = object->key, .has_version = true,
                                      .version = { .seq = object->seq, .nonce = nonce }, .want_data = true,
                                      .range_length = object->length };
    META_CALL(call);
    enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    const struct meta_object_reply *reply = &call.op.object;
    if (rc == ERRC_OK && reply->outcome != META_OK) {
        salvage_object_add(walk, found);
    } else if (rc == ERRC_OK && reply->extent_count == 1 && reply->extents[0].extent.packed > 0) {
        rc = object_unpack(walk, bucket, object, &reply->extents[0]);
    }
    return rc;
}

bool salvage_is_pack(const struct salvage_extent *found)
{
    return found->extent.code.k > 0 && found->key.len == 0 && found->footer.len == 0 && !found->part;
}

enum errc salvage_pack_look(struct salvage_walk *walk, size_t extent)
{
    struct salvage_extent *found = &walk->extents[extent];
    const struct meta_bucket bucket = { .class_k = found->extent.code.k, .class_m = found->extent.code.m }; /* it is only read */
    struct meta_objects_pack pack;
    struct meta_command *records;
    struct arena arena;
    if (found->session < walk->salvaged) {
        return ERRC_OK;
    }
    arena_init(&arena, PACK_ARENA_BYTES);
    enum errc rc = salvage_place(walk, found, &bucket) ? pack_get(walk, extent, &arena, &pack, &records) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        atomic_fetch_add(rc == ERRC_CORRUPT ? &walk->salvage->counts.lone_extents : &walk->salvage->counts.disks_away, 1);
        arena_done(&arena);
        return ERRC_OK;
    }
    for (uint32_t i = 0; rc == ERRC_OK && i < pack.count; i++) {
        const struct meta_row *row = &records[i].object_put.row;
        const struct salvage_object object = { .first = extent, .count = 1, .record = i, .mtime_ms = row->mtime_ms,
                                               .seq = pack.objects[i].seq };
        rc = salvage_stopped(walk) ? error_set(walk->e, ERRC_CANCELED, "the server is stopping")
                                   : object_look(walk, &object, pack.bucket_id, &pack.objects[i], row->nonce);
    }
    arena_done(&arena);
    return rc;
}

enum errc salvage_pack_adopt(struct salvage_walk *walk, const struct salvage_object *object)
{
    struct meta_objects_pack pack;
    struct meta_command *records;
    struct arena arena;
    arena_init(&arena, PACK_ARENA_BYTES);
    enum errc rc = pack_get(walk, object->first, &arena, &pack, &records);
    if (rc == ERRC_OK) {
        struct meta_command command = records[object->record];
        command.object_put.body.data_kind = META_DATA_INLINE;
        command.object_put.body.inline_bytes = pack.objects[object->record].bytes;
        rc = salvage_adopt(walk, &command, object->seq);
    } else { /* it could be read a moment ago */
        atomic_fetch_add(&walk->salvage->counts.disks_away, 1);
        rc = ERRC_OK;
    }
    arena_done(&arena);
    return rc;
}

/* ---- once ---- */

enum errc salvage_packs_begin(struct salvage_walk *walk)
{
    META_CALL(call);
    enum errc rc = meta_call_setting(&walk->server->context, &call, SETTING, walk->e);
    if (rc == ERRC_OK && call.op.setting.outcome == META_OK) {
        struct dec dec = dec_of(call.op.setting.value);
        walk->salvaged = dec_uint(&dec);
    }
    return rc;
}

enum errc salvage_packs_end(struct salvage_walk *walk)
{
    struct enc value = ENC_INIT;
    META_CALL(call);
    const struct salvage_counts *counts = &walk->salvage->counts;
    if (atomic_load(&counts->disks_away) > 0 || atomic_load(&counts->held) > 0 || walk->open_session <= walk->salvaged) {
        return ERRC_OK;
    }
    enc_uint(&value, walk->open_session);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(SETTING), enc_slice(&value) } };
    enum errc rc = meta_call_propose(&walk->server->context, &call, &command, walk->e);
    enc_free(&value);
    return rc;
}
