/*
 * The log of a disk: small shards and tombstones, many to one sync.
 *
 *   submit -> waiting -> flush: gather -> prepare -> roll? -> append -> fdatasync -> index -> done
 *
 * The log executor is serial, so whatever arrives while one frame is being synced waits in its queue and
 * shares the next frame. No frame holds two operations on one name.
 */
#include "common/base/backup_extent.h"
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"

#define FRAME_OPS_MAX 256
#define FRAME_GATHER_BYTES (4u << 20) /* no further operation joins a frame of this length */
#define COPY_BYTES_MAX (16u << 10)    /* shorter payloads are copied rather than made a part of their own */
#define ZERO_AHEAD_BYTES (1u << 20)   /* blocks turned from preallocated to written at once, */
#define ZERO_AHEAD_FRAME_MAX (64u << 10) /* while frames are this short: README.md "Measured" */
#define ZERO_AHEAD_AFTER_FRAMES 32          /* of those in a row: a long frame would overwrite the zeros without gaining from them */
#define LARGE_FRAME_MIN (128u << 10)  /* past the page cache from here on: docs/internals/decisions/storage.md, "Large frames" */
#define DIRECT_BYTES (1u << 20)       /* of a large frame, written at once */
#define HARD_DISK_ZERO_AHEAD_BYTES     (4u << 20)
#define HARD_DISK_ZERO_AHEAD_FRAME_MAX (1536u << 10)      /* a hard disk writes so much in the time of a journal commit */
#define SLOW_SYNC_NS                   UINT64_C(500000)   /* from here on, a flush costs more than the wait that saves it */
#define GATHER_MS                      1
#define GATHER_FRAME_BYTES             (1u << 20)         /* a longer frame is slow because of its bytes */
#define NAME_SLOTS 4096               /* at least twice the names of a frame */
#define NAMES_PER_FRAME_MAX 2000

/* ---- names of one frame ---- */

struct name_set {
    struct shard_name names[NAME_SLOTS];
    bool used[NAME_SLOTS];
    unsigned count;
};

/* Slot of the name, or the free one where it belongs. */
static uint32_t name_set_slot(const struct name_set *set, const struct shard_name *name)
{
    uint32_t slot = crc32c(name, SHARD_NAME_BYTES) % NAME_SLOTS;
    while (set->used[slot] && !shard_name_equal(&set->names[slot], name)) {
        slot = (slot + 1) % NAME_SLOTS;
    }
    return slot;
}

static bool name_set_has(const struct name_set *set, const struct shard_name *name)
{
    return set->used[name_set_slot(set, name)];
}

/* False if it is there already. */
static bool name_set_add(struct name_set *set, const struct shard_name *name)
{
    uint32_t slot = name_set_slot(set, name);
    if (set->used[slot]) {
        return false;
    }
    set->used[slot] = true;
    set->names[slot] = *name;
    set->count++;
    return true;
}

static struct shard_name name_at(struct slice names, size_t stride, size_t i)
{
    struct shard_name name;
    memcpy(name.extent.bytes, names.data + i * stride, ID_BYTES);
    name.index = names.data[i * stride + ID_BYTES];
    return name;
}

static unsigned op_name_count(const struct log_op *op)
{
    if (op->kind == LOG_NOTE || op->kind == LOG_SETTLE) { /* its partner has claimed the name */
        return 0;
    }
    if (op->kind == LOG_FREE) {
        return (unsigned)(op->names.len / SHARD_NAME_BYTES);
    }
    bool tombstones = op->kind == LOG_MOVE && op->moved.header.type == RECORD_FREE;
    return tombstones ? 0 : 1; /* copied tombstones change nothing */
}

static struct shard_name op_name(const struct log_op *op, unsigned i)
{
    if (op->kind == LOG_FREE) {
        return name_at(op->names, SHARD_NAME_BYTES, i);
    }
    if (op->kind == LOG_VACATE) {
        return (struct shard_name){ .extent = op->partner->moved.header.extent, .index = op->partner->moved.header.index };
    }
    struct shard_name name;
    if (op->kind == LOG_MOVE) {
        name = (struct shard_name){ .extent = op->moved.header.extent, .index = op->moved.header.index };
    } else {
        name = (struct shard_name){ .extent = op->meta->header.extent, .index = op->meta->header.index };
    }
    return name;
}

/* False when the operation must wait for the next frame. */
static bool names_claim(struct name_set *set, const struct log_op *op)
{
    unsigned count = op_name_count(op);
    if (set->count + count > NAMES_PER_FRAME_MAX && set->count > 0) {
        return false;
    }
    for (unsigned i = 0; i < count; i++) {
        struct shard_name name = op_name(op, i);
        if (name_set_has(set, &name)) {
            return false;
        }
    }
    for (unsigned i = 0; i < count; i++) {
        struct shard_name name = op_name(op, i);
        (void)name_set_add(set, &name); /* one request may name a shard twice: prepare_free() sees to that */
    }
    return true;
}

/* ---- index ---- */

enum errc index_get(struct node_disk *disk, const struct shard_name *name, bool cached_only,
                    struct enc *memory, struct index_entry *ret, struct error *e)
{
    struct index_key key = index_key_shard(name);
    enc_reset(memory);
    unsigned call = cached_only ? WATCH_CALLS : watch_begin(&disk->watch);
    enum errc rc = disk->kv->vt->get(disk->kv, index_key_slice(&key), cached_only, memory, e);
    watch_end(&disk->watch, call);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = index_entry_decode(enc_slice(memory), ret);
    return rc == ERRC_OK ? rc : error_set(e, rc, "index entry of %s", disk->path);
}

static void index_put_segment(struct node_disk *disk, const struct segment *segment)
{
    struct index_segment stats = {
        .kind = segment->kind,
        .sealed = atomic_load(&segment->sealed),
        .clean = atomic_load(&segment->clean),
        .compacting = atomic_load(&segment->compacting),
        .end = atomic_load(&segment->sealed_end),
        .live_bytes = atomic_load(&segment->live_bytes),
        .live_count = atomic_load(&segment->live_count),
        .tombstones = atomic_load(&segment->tombstones),
    };
    struct index_key key = index_key_segment(segment->number);
    enc_reset(&disk->log.value2);
    index_segment_encode(&disk->log.value2, &stats);
    disk->kv->vt->batch_put(disk->log.batch, index_key_slice(&key), enc_slice(&disk->log.value2));
}

/* A tick may have seen their counters before the index had them, and found no proof there. So the next one looks again. */
static void touched_release(struct segments *segments)
{
    while (segments->touched != NULL) {
        struct segment *segment = segments->touched;
        segments->touched = segment->next_touched;
        segment->touched = false;
        segment_changed(segments, segment->number);
    }
}

enum errc log_index_commit(struct node_disk *disk, struct error *e)
{
    struct log_state *log = &disk->log;
    ASSERT(log->position.seq >= atomic_load(&disk->log_written)); /* the index goes with the log, and never back */
    for (const struct segment *segment = disk->segments->touched; segment != NULL; segment = segment->next_touched) {
        index_put_segment(disk, segment);
    }
    log->position.next_segment = atomic_load(&disk->segments->next);
    struct index_key key = index_key_position();
    enc_reset(&log->value2);
    index_position_encode(&log->value2, &log->position);
    disk->kv->vt->batch_put(log->batch, index_key_slice(&key), enc_slice(&log->value2));
    unsigned call = watch_begin(&disk->watch);
    enum errc rc = disk->kv->vt->write(disk->kv, log->batch, e);
    watch_end(&disk->watch, call);
    disk->kv->vt->batch_clear(log->batch);
    touched_release(disk->segments);
    /* No room either is a fault: the frame is durable and counted, and a later batch would step over what this one
     * lost. Out of service, the next start replays the frame. It begins by itself, because a ballast may have made room. */
    if (rc == ERRC_NO_SPACE) {
        atomic_store(&disk->gone, true);
    }
    rc = rc == ERRC_NO_SPACE ? ERRC_IO : rc;
    if (rc == ERRC_OK) {
        atomic_store(&disk->log_written, log->position.seq);
        atomic_store(&disk->indexed_segment, log->position.segment);
    }
    return disk_fault(disk, rc, e, FAULT_INDEX);
}

/* Takes an entry out of the counters, and its range out of the ranges in use. */
static void apply_forget(struct node_disk *disk, const struct index_entry *entry, bool free_range)
{
    segment_account(disk->segments, entry->log_segment, -(int64_t)index_entry_log_bytes(entry), -1);
    /* In a replay, the entry may name a segment that was compacted and deleted. The start has not counted its shards. */
    if (segments_find(disk->segments, entry->log_segment) != NULL) {
        atomic_fetch_sub(&disk->shard_count, 1);
    }
    if (!entry->large) {
        return;
    }
    int64_t range = (int64_t)index_entry_data_bytes(entry);
    segment_account(disk->segments, entry->data_segment, -range, -1);
    if (free_range) {
        struct index_key key = index_key_range(entry->data_segment, entry->data_offset);
        disk->kv->vt->batch_delete(disk->log.batch, index_key_slice(&key));
        struct segment *segment = segments_find(disk->segments, entry->data_segment);
        if (segment != NULL) {
            atomic_store(&segment->clean, false);
        }
    }
}

static enum errc apply_free(struct node_disk *disk, const struct record_header *header, struct slice meta,
                            struct error *e)
{
    (void)header;
    size_t count = meta.len / TOMBSTONE_BYTES;
    for (size_t i = 0; i < count; i++) {
        struct shard_name name = name_at(meta, TOMBSTONE_BYTES, i);
        struct index_entry entry;
        enum errc rc = index_get(disk, &name, false, &disk->log.value, &entry, e);
        if (rc == ERRC_NOT_FOUND) {
            error_clear(e);
            continue; /* a copied tombstone, or one applied before */
        }
        if (rc != ERRC_OK) {
            return disk_fault(disk, rc, e, FAULT_INDEX);
        }
        if (entry.log_segment > load_le64(meta.data + i * TOMBSTONE_BYTES + SHARD_NAME_BYTES)) {
            continue; /* repair has written the name again since, and this is a copy of the tombstone */
        }
        apply_forget(disk, &entry, true);
        atomic_fetch_sub(&disk->backup_shard_count, extent_id_is_backup(name.extent));
        atomic_fetch_add(&disk->scrub_freed_cost, scrub_cost(&entry));
        struct index_key key = index_key_shard(&name);
        disk->kv->vt->batch_delete(disk->log.batch, index_key_slice(&key));
        if (entry.large && disk_readable(disk)) { /* at the start the gaps are punched once all is replayed */
            care_punch(disk, entry.data_segment, entry.data_offset, index_entry_data_bytes(&entry));
        }
    }
    return ERRC_OK;
}

static void apply_put(struct node_disk *disk, const struct record_header *header, const struct shard_meta *meta,
                      const struct segment *segment, uint64_t offset)
{
    struct shard_name name = { .extent = header->extent, .index = header->index };
    struct index_entry entry = {
        .log_segment = segment->number,
        .log_offset = offset,
        .body_bytes = header->body_bytes,
        .meta_bytes = header->meta_bytes,
        .cell_bytes = meta->header.code.cell_bytes,
        .cell_count = meta->header.cell_count,
        .shard_bytes = meta->header.shard_bytes,
        .large = header->type == RECORD_COMMIT,
        .data_segment = header->data_segment,
        .data_offset = header->data_offset,
        .cell_crcs = meta->cell_crcs,
    };
    struct log_state *log = &disk->log;
    enc_reset(&log->value);
    index_entry_encode(&log->value, &entry);
    struct index_key key = index_key_shard(&name);
    disk->kv->vt->batch_put(log->batch, index_key_slice(&key), enc_slice(&log->value));
    segment_account(disk->segments, segment->number, (int64_t)index_entry_log_bytes(&entry), 1);
    atomic_fetch_add(&disk->shard_count, 1);
    atomic_fetch_add(&disk->backup_shard_count, extent_id_is_backup(name.extent));
    if (!entry.large) {
        return;
    }
    segment_account(disk->segments, entry.data_segment, (int64_t)index_entry_data_bytes(&entry), 1);
    struct index_key range = index_key_range(entry.data_segment, entry.data_offset);
    enc_reset(&log->value);
    enc_u64(&log->value, index_entry_data_bytes(&entry));
    enc_raw(&log->value, name.extent.bytes, ID_BYTES);
    enc_u8(&log->value, name.index);
    disk->kv->vt->batch_put(log->batch, index_key_slice(&range), enc_slice(&log->value));
}

static void targets_note(struct segment *segment, struct slice tombstones)
{
    for (size_t at = 0; at + TOMBSTONE_BYTES <= tombstones.len; at += TOMBSTONE_BYTES) {
        uint64_t target = load_le64(tombstones.data + at + SHARD_NAME_BYTES);
        if (target > atomic_load(&segment->newest_target)) {
            atomic_store(&segment->newest_target, target);
        }
    }
}

enum errc log_apply(struct node_disk *disk, const struct record_header *header, struct slice meta,
                    const struct segment *segment, uint64_t offset, bool known_absent, struct error *e)
{
    if (header->source_segment != 0) {
        struct segment *source = segments_find(disk->segments, header->source_segment);
        if (source != NULL && source->kind == SEGMENT_LOG && !atomic_load(&source->compacting)) {
            segment_mark_compacting(disk->segments, source);
            segment_touch(disk->segments, source);
        }
    }
    if (header->type == RECORD_FREE) {
        struct segment *own = segments_find(disk->segments, segment->number);
        ASSERT(own != NULL);
        atomic_fetch_add(&own->tombstones, meta.len / TOMBSTONE_BYTES);
        segment_touch(disk->segments, own);
        if (header->source_segment != 0) {
            targets_note(own, meta);
            segment_set_put(disk->segments, SEGMENTS_WITH_TARGETS, own->number, true);
        }
        return apply_free(disk, header, meta, e);
    }
    struct shard_meta decoded;
    enum errc rc = shard_meta_decode(meta, &decoded);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "record at %llu of segment %llu", (unsigned long long)offset,
                         (unsigned long long)segment->number);
    }
    if (!known_absent) {
        struct shard_name name = { .extent = header->extent, .index = header->index };
        struct index_entry old;
        rc = index_get(disk, &name, false, &disk->log.value, &old, e);
        if (rc == ERRC_OK) {
            apply_forget(disk, &old, old.large && (header->type != RECORD_COMMIT || old.data_segment != header->data_segment ||
                                                   old.data_offset != header->data_offset));
            atomic_fetch_sub(&disk->backup_shard_count, extent_id_is_backup(name.extent));
        } else if (rc != ERRC_NOT_FOUND) {
            return disk_fault(disk, rc, e, FAULT_INDEX);
        }
        error_clear(e);
    }
    apply_put(disk, header, &decoded, segment, offset);
    return ERRC_OK;
}

/* ---- building a frame ---- */

static void parts_add(struct log_state *log, const uint8_t *data, size_t offset, size_t len)
{
    if (len == 0) {
        return;
    }
    struct log_part *last = log->part_count > 0 ? &log->parts[log->part_count - 1] : NULL;
    if (data == NULL && last != NULL && last->data == NULL && last->offset + last->len == offset) {
        last->len += len;
        return;
    }
    if (log->part_count == log->part_capacity) {
        log->part_capacity = log->part_capacity > 0 ? 2 * log->part_capacity : 64;
        log->parts = mem_realloc(log->parts, log->part_capacity * sizeof(*log->parts));
        log->iov = mem_realloc(log->iov, log->part_capacity * sizeof(*log->iov));
    }
    log->parts[log->part_count++] = (struct log_part){ .data = data, .offset = offset, .len = len };
}

static uint8_t *stage(struct log_state *log, size_t len)
{
    size_t offset = log->staging.len;
    uint8_t *bytes = enc_reserve(&log->staging, len);
    parts_add(log, NULL, offset, len);
    return bytes;
}

static void stage_copy(struct log_state *log, struct slice bytes)
{
    if (bytes.len > 0) {
        memcpy(stage(log, bytes.len), bytes.data, bytes.len);
    }
}

static void stage_zeros(struct log_state *log, size_t len)
{
    if (len > 0) {
        memset(stage(log, len), 0, len);
    }
}

static void stage_body(struct log_state *log, struct slice bytes)
{
    if (bytes.len <= COPY_BYTES_MAX) {
        stage_copy(log, bytes);
    } else {
        parts_add(log, bytes.data, 0, bytes.len);
    }
}

/* An existing shard of the same name: the same bytes again are fine, others are not. */
static enum errc prepare_existing(const struct log_op *op, const struct index_entry *entry, struct error *e)
{
    if (slice_equal(entry->cell_crcs, op->meta->cell_crcs) && entry->shard_bytes == op->meta->header.shard_bytes &&
        entry->cell_bytes == op->meta->header.code.cell_bytes) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_EXISTS, "different data is already stored under this shard's name");
}

/* PUT and COMMIT. Leaves in_frame false when there is nothing to write. */
static enum errc prepare_shard(struct node_disk *disk, struct log_op *op, struct enc *meta, struct error *e)
{
    struct shard_name name = op_name(op, 0);
    struct index_entry entry;
    if (op->kind == LOG_PUT && admit_refuses_as_full(disk, name.extent)) {
        return error_set(e, ERRC_NO_SPACE, "disk %s is full", disk->path);
    }
    enum errc rc = index_get(disk, &name, false, &disk->log.value, &entry, e);
    if (rc == ERRC_OK) {
        return prepare_existing(op, &entry, e);
    }
    if (rc != ERRC_NOT_FOUND) {
        return disk_fault(disk, rc, e, FAULT_INDEX);
    }
    error_clear(e);
    shard_meta_encode(meta, op->meta);
    op->header = (struct record_header){
        .type = op->kind == LOG_PUT ? RECORD_SHARD : RECORD_COMMIT,
        .extent = name.extent,
        .index = name.index,
        .body_bytes = op->kind == LOG_PUT ? op->meta->header.shard_bytes : 0,
        .data_segment = op->data_segment,
        .data_offset = op->data_offset,
    };
    op->in_frame = true;
    return ERRC_OK;
}

/* Tombstones for those names that exist. Each says which segment holds what it kills. */
static enum errc prepare_free(struct node_disk *disk, struct log_op *op, struct enc *meta, struct error *e)
{
    struct name_set *seen = mem_zalloc(sizeof(*seen));
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < op_name_count(op) && (rc == ERRC_OK || rc == ERRC_NOT_FOUND); i++) {
        struct shard_name name = op_name(op, i);
        struct index_entry entry;
        rc = name_set_add(seen, &name) ? index_get(disk, &name, false, &disk->log.value, &entry, e)
                                       : ERRC_NOT_FOUND;
        if (rc != ERRC_OK) {
            continue;
        }
        enc_raw(meta, name.extent.bytes, ID_BYTES);
        enc_u8(meta, name.index);
        enc_u64(meta, entry.log_segment);
    }
    mem_free(seen);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return disk_fault(disk, rc, e, FAULT_INDEX);
    }
    error_clear(e);
    op->header = (struct record_header){ .type = RECORD_FREE };
    op->in_frame = meta->len > 0;
    return ERRC_OK;
}

/* A copy is made only of what the index still points at. */
static enum errc prepare_move(struct node_disk *disk, struct log_op *op, struct enc *meta, struct error *e)
{
    op->header = op->moved.header;
    op->in_frame = true;
    enc_raw(meta, op->moved.meta.data, op->moved.meta.len);
    if (op->header.type == RECORD_FREE) {
        return ERRC_OK;
    }
    struct shard_name name = op_name(op, 0);
    struct index_entry entry;
    enum errc rc = index_get(disk, &name, false, &disk->log.value, &entry, e);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        op->in_frame = false;
        return ERRC_OK;
    }
    if (rc == ERRC_OK) {
        op->in_frame = entry.log_segment == op->header.source_segment && entry.log_offset == op->moved.offset;
    }
    return disk_fault(disk, rc, e, FAULT_INDEX);
}

/* Without the tombstone, a rebuild of the index could bring the old record back after the shard has been freed. */
static enum errc prepare_vacate(struct node_disk *disk, struct log_op *op, struct enc *meta, struct error *e)
{
    const struct shard_name name = op_name(op, 0);
    struct index_entry entry;
    const enum errc rc = index_get(disk, &name, false, &disk->log.value, &entry, e);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return disk_fault(disk, rc, e, FAULT_INDEX);
    }
    enc_raw(meta, name.extent.bytes, ID_BYTES);
    enc_u8(meta, name.index);
    enc_u64(meta, entry.log_segment);
    /* With a source, a replay applies it before it looks at the next record. */
    op->header = (struct record_header){ .type = RECORD_FREE, .source_segment = op->data_segment };
    op->in_frame = entry.large && entry.data_segment == op->data_segment && entry.data_offset == op->data_offset;
    return ERRC_OK;
}

/* It decides nothing itself, because the tombstone alone would delete the shard. */
static enum errc prepare_settle(struct log_op *op, struct enc *meta)
{
    op->header = op->moved.header;
    op->in_frame = op->partner->in_frame;
    enc_raw(meta, op->moved.meta.data, op->moved.meta.len);
    return op->partner->rc;
}

static enum errc op_prepare(struct node_disk *disk, struct log_op *op, struct enc *meta, struct error *e)
{
    if (op->kind != LOG_SETTLE && !disk_readable(disk)) {
        return disk_refusal(disk, e);
    }
    switch (op->kind) {
    case LOG_PUT:
    case LOG_COMMIT:
        return prepare_shard(disk, op, meta, e);
    case LOG_FREE:
        return prepare_free(disk, op, meta, e);
    case LOG_MOVE:
        return prepare_move(disk, op, meta, e);
    case LOG_VACATE:
        return prepare_vacate(disk, op, meta, e);
    case LOG_SETTLE:
        return prepare_settle(op, meta);
    case LOG_NOTE:
        return ERRC_OK;
    }
    UNREACHABLE();
}

/* Appends the operation's record to the frame that is being built; offsets are relative to the frame. */
static void op_stage(struct log_state *log, struct log_op *op, struct slice meta, uint64_t *frame_at)
{
    op->offset = *frame_at;
    op->header.meta_bytes = (uint32_t)meta.len;
    op->header.meta_crc = crc32c(meta.data, meta.len);
    size_t header_offset = log->staging.len;
    (void)stage(log, RECORD_HEADER_BYTES); /* encoded when salt and sequence are known */
    if (op->kind == LOG_PUT) {
        for (unsigned i = 0; i < op->payload_count; i++) {
            stage_body(log, buffer_slice(op->payloads[i]));
        }
    } else if (op->kind == LOG_MOVE) {
        stage_body(log, op->moved.body);
    }
    stage_zeros(log, (size_t)(align_up(op->header.body_bytes, RECORD_ALIGN) - op->header.body_bytes));
    size_t meta_offset = log->staging.len;
    stage_copy(log, meta);
    stage_zeros(log, (size_t)(align_up(meta.len, RECORD_ALIGN) - meta.len));
    /* Offsets for now: the staging block may move while it grows. */
    op->meta_bytes = (struct slice){ NULL, meta_offset };
    op->header.frame_seq = header_offset;
    *frame_at += record_bytes(&op->header);
}

/* ---- appending ---- */

struct frame {
    struct log_op *ops;          /* in order */
    unsigned record_count;
    uint64_t used_bytes;
    bool has_put;
};

/*
 * Of a frame that begins at `start`. Behind a large one the next begins at a whole block, as O_DIRECT wants it. On btrfs all do,
 * because a block that is written twice takes its space twice.
 */
static uint64_t frame_length(const struct node_disk *disk, uint64_t start, uint64_t used_bytes)
{
    const bool has_records = used_bytes > FRAME_HEADER_BYTES;
    const bool fills_blocks = used_bytes >= LARGE_FRAME_MIN || (disk->pins_extents && has_records);
    return align_up(start + used_bytes, fills_blocks ? DATA_ALIGN : FRAME_ALIGN) - start;
}

static void frame_put_header(struct node_disk *disk, uint16_t flags, uint64_t used_bytes, uint32_t record_count, uint8_t *target)
{
    struct frame_header header = {
        .flags = flags,
        .salt = disk->log.active->salt,
        .segment = disk->log.active->number,
        .seq = disk->log.position.seq + 1,
        .frame_bytes = (uint32_t)frame_length(disk, disk->log.active->end, used_bytes),
        .used_bytes = (uint32_t)used_bytes,
        .record_count = record_count,
    };
    frame_header_encode(&header, target);
}

/* Copies the parts together: where they lie suits the file, not O_DIRECT. `bytes`: of all parts, which are whole blocks. */
static enum errc log_write_direct(struct node_disk *disk, struct segment *segment, const struct iovec *iov, uint64_t bytes, struct error *e)
{
    struct buffer *buffer = buffer_new(bytes < DIRECT_BYTES ? (size_t)bytes : DIRECT_BYTES);
    enum errc rc = ERRC_OK;
    size_t taken = 0; /* of *iov */
    for (uint64_t done = 0; done < bytes && rc == ERRC_OK; done += buffer->len) {
        size_t wanted = bytes - done < DIRECT_BYTES ? (size_t)(bytes - done) : DIRECT_BYTES;
        for (buffer->len = 0; buffer->len < wanted;) {
            size_t len = iov->iov_len - taken < wanted - buffer->len ? iov->iov_len - taken : wanted - buffer->len;
            memcpy(buffer->data + buffer->len, (const uint8_t *)iov->iov_base + taken, len);
            buffer->len += len;
            taken += len;
            if (taken == iov->iov_len) {
                iov++;
                taken = 0;
            }
        }
        struct iovec part = { .iov_base = buffer->data, .iov_len = buffer->len };
        rc = disk->env->vt->pwritev(disk->env, segment->direct, &part, 1, segment->end + done, e);
    }
    buffer_unref(buffer);
    return rc;
}

/* bytes: of the frame; zero_bytes: what is written behind it (frame_zero_ahead). */
static enum errc log_sync(struct node_disk *disk, struct segment *segment, const struct iovec *iov, unsigned count, uint64_t bytes,
                          uint64_t zero_bytes, struct error *e)
{
    bool direct = bytes >= LARGE_FRAME_MIN && segment->direct != NULL && segment->end % DATA_ALIGN == 0;
    enum errc rc = direct ? log_write_direct(disk, segment, iov, bytes + zero_bytes, e)
                          : disk->env->vt->pwritev(disk->env, segment->file, iov, count, segment->end, e);
    disk->log.leftover = rc == ERRC_NO_SPACE;
    if (rc == ERRC_OK) {
        rc = disk->env->vt->fdatasync(disk->env, segment->file, e);
        atomic_fetch_add(&disk->fsync_count, 1);
        if (rc == ERRC_NO_SPACE) {
            rc = ERRC_IO; /* pages may be lost: what a failed sync leaves cannot be trusted */
        }
    }
    return disk_fault(disk, rc, e, "log");
}

enum errc log_seal(struct node_disk *disk, struct segment *segment, struct error *e)
{
    ASSERT(segment == disk->log.active);
    uint8_t *bytes = mem_zalloc(FRAME_ALIGN);
    frame_put_header(disk, FRAME_SEAL, FRAME_HEADER_BYTES, 0, bytes);
    struct iovec part = { .iov_base = bytes, .iov_len = FRAME_ALIGN };
    enum errc rc = log_sync(disk, segment, &part, 1, FRAME_ALIGN, 0, e);
    mem_free(bytes);
    if (rc != ERRC_OK) {
        return rc;
    }
    disk->log.position.seq++;
    segment->end += FRAME_ALIGN;
    disk->log.position.segment = segment->number;
    disk->log.position.offset = segment->end;
    /* Gives the rest of the preallocation back; needs no sync, because the seal says where the end is. */
    (void)disk->env->vt->truncate(disk->env, segment->file, segment->end, NULL);
    atomic_fetch_add(&segment->overhead_bytes, SEGMENT_HEADER_BYTES + FRAME_ALIGN);
    atomic_store(&segment->sealed_end, segment->end);
    atomic_store(&segment->sealed, true);
    segment_touch(disk->segments, segment);
    disk->log.active = NULL;
    return ERRC_OK;
}

/* Makes sure that the active segment has room for the frame and a seal. */
static enum errc log_room(struct node_disk *disk, uint64_t used_bytes, bool use_reserve, struct error *e)
{
    struct segment *active = disk->log.active;
    if (active != NULL && active->end + frame_length(disk, active->end, used_bytes) + FRAME_ALIGN <= active->size) {
        return ERRC_OK;
    }
    uint64_t last_bytes = active != NULL ? active->size : 0;
    if (active != NULL) {
        enum errc rc = log_seal(disk, active, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    uint64_t bytes_min = SEGMENT_HEADER_BYTES + frame_length(disk, SEGMENT_HEADER_BYTES, used_bytes) + FRAME_ALIGN;
    uint64_t wanted = segment_bytes_next(disk, SEGMENT_LOG, last_bytes, bytes_min);
    enum errc rc = segment_make(disk, SEGMENT_LOG, wanted, bytes_min, use_reserve, &disk->log.active, e);
    return disk_fault(disk, rc, e, "new segment");
}

static void frame_fix(struct node_disk *disk, struct frame *frame)
{
    struct log_state *log = &disk->log;
    uint8_t *base = log->staging.data;
    frame_put_header(disk, 0, frame->used_bytes, frame->record_count, base);
    for (struct log_op *op = frame->ops; op != NULL; op = op->next) {
        if (!op->in_frame) {
            continue;
        }
        uint8_t *header = base + op->header.frame_seq;
        op->header.frame_seq = log->position.seq + 1;
        op->header.salt = log->active->salt;
        op->meta_bytes = slice_of(base + op->meta_bytes.len, op->header.meta_bytes);
        op->offset += log->active->end;
        record_header_encode(&op->header, header);
    }
    for (unsigned i = 0; i < log->part_count; i++) {
        const struct log_part *part = &log->parts[i];
        const uint8_t *data = part->data != NULL ? part->data : base + part->offset;
        log->iov[i] = (struct iovec){ .iov_base = (void *)(uintptr_t)data, .iov_len = part->len };
    }
}

/* The first write to a preallocated block changes the file's extents, which costs each short frame a journal
 * commit of the file system. Zeros written ahead of the log pay that once for many frames. Returns how many follow this frame. */
static uint64_t frame_zero_ahead(struct node_disk *disk, uint64_t bytes)
{
    struct log_state *log = &disk->log;
    struct segment *active = log->active;
    const bool is_hard_disk = disk->options.is_hard_disk;
    const uint64_t end = active->end + bytes;
    if (bytes > (is_hard_disk ? HARD_DISK_ZERO_AHEAD_FRAME_MAX : ZERO_AHEAD_FRAME_MAX)) {
        log->frames_until_zeros = ZERO_AHEAD_AFTER_FRAMES;
    }
    const bool is_paused = log->frames_until_zeros > 0;
    log->frames_until_zeros -= is_paused;
    if (end <= active->zeroed_end) {
        /* Zeros that bypassed the page cache would have to be read back to complete the frame's last block. */
        return is_hard_disk ? align_up(end, DATA_ALIGN) - end : 0;
    }
    if (is_paused) {
        return 0;
    }
    const uint64_t step_bytes = is_hard_disk ? HARD_DISK_ZERO_AHEAD_BYTES : ZERO_AHEAD_BYTES;
    active->zeroed_end = end + step_bytes < active->size ? end + step_bytes : active->size;
    return active->zeroed_end - end;
}

static void parts_add_zeros(struct log_state *log, uint64_t bytes)
{
    static uint8_t zeros[ZERO_AHEAD_BYTES]; /* not const, which would store it in the binary */
    for (uint64_t done = 0; done < bytes; done += sizeof(zeros)) {
        parts_add(log, zeros, 0, bytes - done < sizeof(zeros) ? (size_t)(bytes - done) : sizeof(zeros));
    }
}

/*
 * The headers and padding of a frame of copies, which another compaction would not save. Those of other frames are worth one
 * compaction: it joins short frames, and most new tombstones are obsolete soon.
 */
static uint64_t frame_overhead_bytes(const struct frame *frame, uint64_t frame_bytes)
{
    uint64_t content_bytes = 0;
    for (const struct log_op *op = frame->ops; op != NULL; op = op->next) {
        if (!op->in_frame) {
            continue;
        }
        if (op->kind != LOG_MOVE) {
            return 0;
        }
        content_bytes += op->header.type == RECORD_FREE ? op->header.meta_bytes : record_bytes(&op->header);
    }
    ASSERT(content_bytes <= frame_bytes);
    return frame_bytes - content_bytes;
}

static enum errc frame_append(struct node_disk *disk, struct frame *frame, struct error *e)
{
    struct log_state *log = &disk->log;
    enum errc rc = log_room(disk, frame->used_bytes, !frame->has_put, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    uint64_t bytes = frame_length(disk, log->active->end, frame->used_bytes);
    stage_zeros(log, (size_t)(bytes - frame->used_bytes));
    const uint64_t zero_bytes = disk->pins_extents ? 0 : frame_zero_ahead(disk, bytes);
    parts_add_zeros(log, zero_bytes);
    frame_fix(disk, frame);
    const uint64_t began_ns = env_now_ns(disk->env);
    atomic_store(&log->is_syncing, true);
    rc = log_sync(disk, log->active, log->iov, log->part_count, bytes, zero_bytes, e);
    atomic_store(&log->is_syncing, false);
    log->had_slow_sync = bytes < GATHER_FRAME_BYTES && env_now_ns(disk->env) - began_ns >= SLOW_SYNC_NS;
    log->position.seq++; /* also of a frame that failed: its remains must not pass for the next one */
    if (rc != ERRC_OK) {
        return rc;
    }
    log->active->end += bytes;
    atomic_fetch_add(&log->active->overhead_bytes, frame_overhead_bytes(frame, bytes));
    log->position.segment = log->active->number;
    log->position.offset = log->active->end;
    return ERRC_OK;
}

/* ---- the flush ---- */

static void waiting_push(struct log_state *log, struct log_op *op)
{
    op->next = NULL;
    if (log->tail != NULL) {
        log->tail->next = op;
    } else {
        log->head = op;
    }
    log->tail = op;
}

static struct log_op *waiting_pop(struct log_state *log)
{
    struct log_op *op = log->head;
    log->head = op->next;
    if (log->head == NULL) {
        log->tail = NULL;
    }
    op->next = NULL;
    return op;
}

/* Puts a chain back to the front. */
static void waiting_return(struct log_state *log, struct log_op *ops)
{
    struct log_op *last = ops;
    while (last->next != NULL) {
        last = last->next;
    }
    last->next = log->head;
    log->head = ops;
    log->tail = last->next == NULL ? last : log->tail;
}

static bool frame_takes_next(const struct log_state *log, const struct frame *frame, unsigned op_count)
{
    if (log->head == NULL) {
        return false;
    }
    return log->head->kind == LOG_SETTLE || (op_count < FRAME_OPS_MAX && frame->used_bytes < FRAME_GATHER_BYTES);
}

/* Takes operations from the front of the queue into one frame. */
static void frame_gather(struct node_disk *disk, struct frame *frame)
{
    struct log_state *log = &disk->log;
    struct name_set *names = mem_zalloc(sizeof(*names));
    struct enc meta = ENC_INIT;
    struct log_op **tail = &frame->ops;
    enc_reset(&log->staging);
    log->part_count = 0;
    (void)stage(log, FRAME_HEADER_BYTES);
    frame->used_bytes = FRAME_HEADER_BYTES;
    for (unsigned i = 0; frame_takes_next(log, frame, i); i++) {
        bool wanted = log->head->begin == NULL || log->head->begin(log->head);
        if (wanted && !names_claim(names, log->head)) {
            break;
        }
        struct log_op *op = waiting_pop(log);
        if (!wanted) {
            op->done(op, ERRC_UNAVAILABLE, &op->error);
            continue;
        }
        op->in_frame = false;
        error_clear(&op->error);
        enc_reset(&meta);
        op->rc = op_prepare(disk, op, &meta, &op->error);
        if (op->rc == ERRC_OK && op->in_frame) {
            op_stage(log, op, enc_slice(&meta), &frame->used_bytes);
            frame->record_count++;
            frame->has_put = frame->has_put || op->kind == LOG_PUT;
        } else {
            op->in_frame = false;
        }
        *tail = op;
        tail = &op->next;
    }
    ASSERT(log->head == NULL || log->head->kind != LOG_SETTLE);
    enc_free(&meta);
    mem_free(names);
}

static enum errc frame_index(struct node_disk *disk, struct frame *frame, struct error *e)
{
    bool changed = frame->record_count > 0;
    for (struct log_op *op = frame->ops; op != NULL; op = op->next) {
        if (op->in_frame) {
            ASSERT(op->header.frame_seq == disk->log.position.seq); /* of the frame that was just synced */
            bool absent = op->kind == LOG_PUT || op->kind == LOG_COMMIT || op->kind == LOG_SETTLE;
            enum errc rc =
                log_apply(disk, &op->header, op->meta_bytes, disk->log.active, op->offset, absent, e);
            if (rc != ERRC_OK) {
                return rc;
            }
        } else if (op->kind == LOG_NOTE && op->note != NULL && op->rc == ERRC_OK) {
            op->note(op, disk->log.batch);
            changed = true;
        }
    }
    return changed ? log_index_commit(disk, e) : ERRC_OK;
}

static void frame_done(struct frame *frame, enum errc rc, const struct error *e)
{
    struct log_op *op = frame->ops;
    while (op != NULL) {
        struct log_op *next = op->next;
        if (op->rc == ERRC_OK && rc != ERRC_OK && (op->in_frame || op->kind == LOG_NOTE || op->kind == LOG_FREE)) {
            op->rc = rc;
            op->error = *e;
        }
        op->done(op, op->rc, &op->error);
        op = next;
    }
}

/* There is nothing to write, but a free is to be answered: what it did not find must not lie behind the last frame, where the next
 * start would take it for one. An empty frame takes its place. */
static bool leftover_matters(const struct log_state *log, const struct frame *frame)
{
    bool frees = false;
    for (const struct log_op *op = frame->ops; op != NULL; op = op->next) {
        frees = frees || op->kind == LOG_FREE;
    }
    return frees && log->leftover && log->active != NULL;
}

static void log_flush(struct task *task)
{
    struct node_disk *disk = container_of(task, struct node_disk, log.flush);
    struct log_state *log = &disk->log;
    log->flush_posted = false;
    struct frame frame = { .ops = NULL };
    struct error e = ERROR_INIT;
    enum errc rc = ERRC_OK;
    frame_gather(disk, &frame);
    if (frame.record_count > 0 || leftover_matters(log, &frame)) {
        rc = frame_append(disk, &frame, &e);
    }
    if (rc == ERRC_NO_SPACE) {
        disk_set_full(disk, true);
    }
    if (rc == ERRC_NO_SPACE && frame.has_put) {
        waiting_return(log, frame.ops); /* the puts get NO_SPACE now; frees and copies may use the reserve */
        frame.ops = NULL;
    } else if (rc == ERRC_OK) {
        rc = frame_index(disk, &frame, &e);
    }
    disk_check_log(disk);
    frame_done(&frame, rc, &e);
    if (log->head != NULL && !log->flush_posted) {
        log->flush_posted = true;
        executor_post(disk->log_executor, &log->flush);
    }
    atomic_fetch_sub(&disk->pending, 1);
    if (log->flush_posted) {
        atomic_fetch_add(&disk->pending, 1);
    }
}

static void on_gathered(struct task *task)
{
    log_flush(&container_of(task, struct log_state, gather_timer.task)->flush);
}

/*
 * Uploads that overlap would otherwise split into groups that take turns, each with a flush of its own. A lone upload never meets a sync.
 * A hard disk's sync is long enough to gather them all.
 */
static bool log_gathers(const struct node_disk *disk, const struct log_op *op)
{
    const bool is_upload = op->kind == LOG_PUT || op->kind == LOG_COMMIT;
    return is_upload && op->met_sync && disk->log.had_slow_sync && !disk->options.is_hard_disk;
}

static void log_arrive(struct task *task)
{
    struct log_op *op = container_of(task, struct log_op, task);
    struct node_disk *disk = op->disk;
    const bool gathers = log_gathers(disk, op);
    while (op != NULL) {
        struct log_op *next = op->next;
        op->disk = disk;
        waiting_push(&disk->log, op);
        op = next;
    }
    if (disk->log.flush_posted) {
        return;
    }
    disk->log.flush_posted = true;
    disk->log.flush.run = log_flush;
    atomic_fetch_add(&disk->pending, 1);
    if (gathers) {
        disk->log.gather_timer.task.run = on_gathered;
        timer_start(disk->log_executor, &disk->log.gather_timer, GATHER_MS);
    } else {
        executor_post(disk->log_executor, &disk->log.flush);
    }
}

void log_submit(struct node_disk *disk, struct log_op *op)
{
    op->disk = disk;
    op->met_sync = atomic_load(&disk->log.is_syncing);
    op->task.run = log_arrive;
    executor_post(disk->log_executor, &op->task);
}

static bool call_begin(struct log_op *log)
{
    return node_op_begin(container_of(log, struct node_op, log));
}

static void on_logged(struct log_op *log, enum errc rc, struct error *e)
{
    struct node_op *op = container_of(log, struct node_op, log);
    if (rc != ERRC_OK) {
        op->error = *e;
    }
    node_op_finish(op, rc);
}

static void call_submit(struct node_op *op)
{
    op->log.begin = call_begin;
    op->log.done = on_logged;
    if (node_op_await(op)) {
        log_submit(op->disk, &op->log);
    }
}

void log_put(struct node_op *op)
{
    op->meta = (struct shard_meta){
        .header = op->m.put.header,
        .cell_crcs = op->m.put.cell_crcs,
        .footer = op->m.put.footer,
    };
    op->log.kind = LOG_PUT;
    op->log.meta = &op->meta;
    op->log.payloads = op->call->payloads;
    op->log.payload_count = op->call->payload_count;
    call_submit(op);
}

void log_free(struct node_op *op)
{
    op->log.kind = LOG_FREE;
    op->log.names = op->m.free.names;
    call_submit(op);
}
