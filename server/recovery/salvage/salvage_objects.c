/* The second half of salvage: extents that make whole objects, committed again; sessions whose rest may go. */
#include "server/recovery/salvage/salvage_parts.h"

#include "common/base/mem.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>

#define COMMAND_ARENA_BYTES (1u << 20)

static int number_order(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

/* By object: bucket, key, session, time of the request; then by place in it. */
static int object_order(const struct salvage_extent *a, const struct salvage_extent *b)
{
    size_t len = a->key.len < b->key.len ? a->key.len : b->key.len;
    int order = number_order(a->bucket, b->bucket);
    order = order != 0 || len == 0 ? order : memcmp(a->key.data, b->key.data, len);
    order = order != 0 ? order : number_order(a->key.len, b->key.len);
    order = order != 0 ? order : number_order(a->moved, b->moved);
    order = order != 0 ? order : number_order(a->session, b->session);
    order = order != 0 ? order : number_order(a->is_whole_object, b->is_whole_object);
    if (order == 0 && a->is_whole_object) { /* several requests for one key may begin in the same millisecond */
        return memcmp(a->extent.id.bytes, b->extent.id.bytes, ID_BYTES);
    }
    return order != 0 ? order : number_order(a->wall_ms, b->wall_ms);
}

static int extent_order(const void *a, const void *b)
{
    const struct salvage_extent *left = a;
    const struct salvage_extent *right = b;
    int order = object_order(left, right);
    return order != 0 ? order : number_order(left->offset, right->offset);
}

static int time_order(const void *a, const void *b)
{
    const struct salvage_object *left = a;
    const struct salvage_object *right = b;
    int order = number_order(left->mtime_ms, right->mtime_ms);
    if (order == 0 && left->is_tiered != right->is_tiered) { /* a version that has both comes back from its shards */
        return left->is_tiered ? 1 : -1;
    }
    order = order != 0 ? order : number_order(left->seq, right->seq);
    return order != 0 ? order : number_order(left->first, right->first);
}

/* ---- objects ---- */

static bool record_read(const struct salvage_extent *found, struct arena *arena, struct meta_command *ret)
{
    return found->footer.len > 0 && meta_command_decode(found->footer, arena, ret) == ERRC_OK && ret->type == META_CMD_OBJECT_PUT &&
           ret->object_put.bucket_id == found->bucket && slice_equal(ret->object_put.key, found->key);
}

/* One record, and extents that follow one another up to its size: the last may be longer (an open stream: object_writer.h). */
static bool object_whole(const struct salvage_walk *walk, struct salvage_object *object)
{
    struct meta_command command;
    struct arena arena;
    uint64_t end = 0;
    unsigned records = 0;
    bool whole = object->count <= EXTENT_REFS_MAX;
    for (size_t i = object->first; i < object->first + object->count; i++) {
        whole = whole && walk->extents[i].offset == end && !walk->extents[i].part;
        end += walk->extents[i].extent.logical_bytes;
        if (walk->extents[i].footer.len > 0) {
            object->record = i;
            records++;
        }
    }
    if (!whole || records != 1) {
        return false;
    }
    arena_init(&arena, COMMAND_ARENA_BYTES);
    uint64_t last = walk->extents[object->first + object->count - 1].offset;
    whole = record_read(&walk->extents[object->record], &arena, &command) && command.object_put.row.size <= end &&
            command.object_put.row.size > last;
    object->mtime_ms = whole ? command.object_put.row.mtime_ms : 0;
    arena_done(&arena);
    return whole;
}

static void object_lone(struct salvage_walk *walk, const struct salvage_object *object)
{
    struct salvage_counts *counts = &walk->salvage->counts;
    atomic_fetch_add(walk->extents[object->first].part ? &counts->part_extents : &counts->lone_extents, object->count);
    const struct salvage_extent *first = &walk->extents[object->first];
    struct salvage_bucket bucket;
    if (first->key.len == 0 || walk->e->code != ERRC_OK) {
        return;
    }
    if (salvage_bucket_find(walk, first->bucket, &bucket) != ERRC_OK) {
        error_clear(walk->e); /* the bucket's id names it well enough */
    }
    salvage_report(walk, bucket.name, first->key, first->part ? "it is a part of a multipart upload" : "its shards are incomplete", NULL);
}

void salvage_object_add(struct salvage_walk *walk, const struct salvage_object *object)
{
    if (walk->salvage->existing_only && !object->is_tiered && !walk->extents[object->first].moved) {
        return;
    }
    if (walk->object_count == walk->object_capacity) {
        walk->object_capacity = walk->object_capacity > 0 ? 2 * walk->object_capacity : 1024;
        walk->objects = mem_realloc(walk->objects, walk->object_capacity * sizeof(*walk->objects));
    }
    walk->objects[walk->object_count++] = *object;
}

static enum errc objects_find(struct salvage_walk *walk)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < walk->extent_count;) {
        struct salvage_object object = { .first = i };
        if (salvage_is_pack(&walk->extents[i])) {
            rc = salvage_pack_look(walk, i++);
            continue;
        }
        if (salvage_is_twin(&walk->extents[i])) {
            i++;
            continue;
        }
        if (walk->extents[i].moved) {
            salvage_object_add(walk, &(struct salvage_object){ .first = i, .count = 1, .record = i, .mtime_ms = walk->extents[i].wall_ms });
            i++;
            continue;
        }
        while (i < walk->extent_count && object_order(&walk->extents[object.first], &walk->extents[i]) == 0) {
            i++;
        }
        object.count = i - object.first;
        if (object_whole(walk, &object)) {
            salvage_object_add(walk, &object);
        } else {
            object_lone(walk, &object);
        }
    }
    return rc;
}

static enum errc object_commit(struct salvage_walk *walk, const struct salvage_object *object, struct meta_command *command)
{
    struct extent *extents = mem_zalloc(object->count * sizeof(*extents));
    struct extent_ref *refs = mem_zalloc(object->count * sizeof(*refs));
    for (size_t i = 0; i < object->count; i++) {
        extents[i] = walk->extents[object->first + i].extent;
        uint64_t left = command->object_put.row.size - walk->extents[object->first + i].offset;
        refs[i] =
            (struct extent_ref){ .extent = extents[i].id, .length = left < extents[i].logical_bytes ? left : extents[i].logical_bytes };
    }
    struct meta_object_put *put = &command->object_put;
    put->session = walk->extents[object->first].session;
    put->body.data_kind = META_DATA_EXTENTS;
    put->body.ref_count = (uint32_t)object->count;
    put->body.refs = refs;
    put->extent_count = (uint32_t)object->count;
    put->extents = extents;
    enum errc rc = salvage_adopt(walk, command, META_TIME_ID_TAG | put->row.mtime_ms);
    mem_free(refs);
    mem_free(extents);
    return rc;
}

static enum errc object_adopt(struct salvage_walk *walk, const struct salvage_object *object)
{
    struct salvage_bucket bucket;
    struct meta_command command;
    struct arena arena;
    enum errc rc = salvage_bucket_find(walk, walk->extents[object->first].bucket, &bucket);
    bool placed = rc == ERRC_OK;
    for (size_t i = object->first; placed && i < object->first + object->count; i++) {
        placed = salvage_place(walk, &walk->extents[i], &bucket.record);
    }
    if (!placed) {
        object_lone(walk, object);
        return rc;
    }
    for (size_t i = object->first; i < object->first + object->count; i++) {
        if (!salvage_extent_verify(walk, &walk->extents[i].extent)) {
            atomic_fetch_add(&walk->salvage->counts.unreadable, 1);
            salvage_report(walk, bucket.name, walk->extents[i].key, "too few of its shards can be read", NULL);
            return ERRC_OK;
        }
    }
    arena_init(&arena, COMMAND_ARENA_BYTES);
    const struct salvage_extent *last = &walk->extents[object->record];
    if (last->moved) {
        rc = salvage_move_adopt(walk, last, &arena);
    } else {
        rc = record_read(last, &arena, &command) ? object_commit(walk, object, &command) : ERRC_CORRUPT;
    }
    arena_done(&arena);
    return rc;
}

enum errc salvage_objects(struct salvage_walk *walk)
{
    for (size_t i = 0; i < walk->extent_count; i++) {
        walk->extents[i].moved = salvage_is_move(&walk->extents[i]);
        walk->extents[i].is_whole_object = object_whole(walk, &(struct salvage_object){ .first = i, .count = 1 });
    }
    if (walk->extent_count > 0) {
        qsort(walk->extents, walk->extent_count, sizeof(*walk->extents), extent_order);
    }
    enum errc rc = salvage_packs_begin(walk);
    rc = rc == ERRC_OK ? objects_find(walk) : rc;
    if (walk->object_count > 0) {
        qsort(walk->objects, walk->object_count, sizeof(*walk->objects), time_order);
    }
    for (size_t i = 0; i < walk->object_count && rc == ERRC_OK; i++) {
        const struct salvage_object *object = &walk->objects[i];
        if (salvage_stopped(walk)) {
            return error_set(walk->e, ERRC_CANCELED, "the server is stopping");
        }
        if (object->is_tiered) {
            rc = salvage_tiered_recover(walk, object);
        } else {
            rc = object->seq > 0 ? salvage_pack_adopt(walk, object) : object_adopt(walk, object);
        }
    }
    return rc == ERRC_OK && !walk->salvage->existing_only ? salvage_packs_end(walk) : rc;
}

/* ---- the rest ---- */

static enum errc session_settle(struct salvage_walk *walk, uint64_t session)
{
    struct meta_command command = { .type = META_CMD_SESSION_SETTLE, .session_close = { session } };
    META_CALL(call);
    enum errc rc = meta_call_propose(&walk->server->context, &call, &command, walk->e);
    if (rc == ERRC_OK && call.op.result.outcome == META_OK) {
        atomic_fetch_add(&walk->salvage->counts.discarded, 1);
    }
    return rc;
}

/* Shards are in the order of extents, and an extent's id begins with its session. */
enum errc salvage_discard(struct salvage_walk *walk)
{
    uint64_t last = 0;
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < walk->shard_count && rc == ERRC_OK; i++) {
        uint64_t session = load_be64(walk->shards[i].extent.bytes);
        rc = session != last ? session_settle(walk, session) : ERRC_OK;
        last = session;
    }
    return rc;
}
