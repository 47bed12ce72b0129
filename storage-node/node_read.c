/*
 * Reads: the calling thread tries the index cache and the page cache first; what is not in memory goes to the
 * disk's readers. No cell is handed out before its checksum was compared with the one in the index, unless the gateway
 * does that (gateway_checks_cells), and the first cells of a small shard only together with the record header that names it.
 */
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "storage-node/node_spans.h"

#define READ_BUFFER_BYTES (1u << 20)
#define JOINT_READ_BYTES_MAX (64u << 10) /* up to here header and cells are read at once */
#define JOINT_DISK_READ_BYTES_MAX (256u << 10) /* if they are not cached: a second read costs more than moving the cells */
#define RELOCATED_RETRIES_MAX 4          /* compaction moved the record while it was being read */
#define LIST_LIMIT_MAX 10000
#define PREFETCH_BYTES_MAX        (16u << 20) /* of one call */
#define PREFETCH_READ_BYTES       (2u << 20)
#define PREFETCH_QUEUE_BYTES_MAX  (8u << 20) /* about eight large reads; repairs wait behind every prefetch that is accepted */
#define RUN_BYTES_MAX             (UINT64_C(16) << 20) /* a hard disk then spends an eighth of its time on seeks */
#define RUN_BYTES_MIN             (UINT64_C(1) << 20)
#define RUN_ROUND_BYTES           (UINT64_C(128) << 20) /* one run for each download that waits: less than a second */
#define DOWNLOAD_QUEUE_BYTES      (UINT64_C(1) << 20)   /* about what the reads of one download add to read_queue_bytes */
#define LEVEL_RECHECKS            11u /* gateways ask again with SHARD_FETCH when a cell does not match its checksum */

static enum errc file_read(struct node_disk *disk, struct env_file *file, void *target, size_t len,
                           uint64_t offset, bool nowait, struct error *e)
{
    size_t got = 0;
    enum errc rc = nowait ? disk->env->vt->pread_nowait(disk->env, file, target, len, offset, &got)
                          : disk->env->vt->pread(disk->env, file, target, len, offset, &got, e);
    if (nowait && rc != ERRC_OK) {
        return ERRC_WOULD_BLOCK; /* the readers find out what it is */
    }
    if (rc == ERRC_OK && got < len) {
        return nowait ? ERRC_WOULD_BLOCK : error_set(e, ERRC_CORRUPT, "segment file is too short");
    }
    return rc;
}

/* A segment for the time of a read: its own file may be closed meanwhile (segment_open). */
struct place_segment {
    struct env_file *file;
    uint64_t number, salt;
};

/* The record at the entry's place is that of this shard. */
static enum errc record_matches(const struct shard_name *name, const struct index_entry *entry,
                                const struct place_segment *segment, const uint8_t *bytes, struct error *e)
{
    struct record_header header;
    enum errc rc = record_header_decode(bytes, &header);
    if (rc != ERRC_OK || header.salt != segment->salt || !extent_id_equal(header.extent, name->extent) ||
        header.index != name->index || header.body_bytes != entry->body_bytes ||
        header.meta_bytes != entry->meta_bytes) {
        return error_set(e, ERRC_CORRUPT, "the record header does not belong to this shard");
    }
    return ERRC_OK;
}

struct shard_place {
    struct node_disk *disk;
    struct shard_name name;
    struct index_entry entry;
    struct place_segment log[1];   /* of the record */
    struct place_segment cells[1]; /* where the cells lie */
    uint64_t cells_offset;
    bool nowait;
    bool skips_checksums;
    bool direct;                   /* files of its own, that read the disk and not memory (place_close) */
    struct spans *spans;           /* may be NULL */
    struct buffer *room;           /* takes the cells if they fit: rpc_call.reply_room. May be NULL */
};

static enum errc place_read(const struct shard_place *place, const struct place_segment *segment, void *target, size_t len, uint64_t offset,
                            struct error *e)
{
    const struct span_range range = { segment->number, offset, len };
    if (place->spans != NULL && spans_read(place->spans, place->disk->env, segment->file, range, target)) {
        return ERRC_OK;
    }
    return file_read(place->disk, segment->file, target, len, offset, place->nowait, e);
}

static enum errc place_open(const struct shard_place *place, uint64_t number, struct place_segment *ret, struct error *e)
{
    struct segment *segment = segments_find(place->disk->segments, number);
    if (segment == NULL) {
        return error_set(e, ERRC_CORRUPT, "the shard's segment is missing on %s", place->disk->path);
    }
    enum errc rc;
    if (place->nowait) {
        ret->file = atomic_load(&segment->file);
        rc = ret->file != NULL ? ERRC_OK : ERRC_WOULD_BLOCK;
    } else if (place->direct) {
        rc = segment_open_own(place->disk, segment, ENV_OPEN_READ | ENV_OPEN_DIRECT, &ret->file, e);
    } else {
        rc = segment_open(place->disk, segment, &ret->file, e);
    }
    ret->number = number;
    ret->salt = atomic_load(&segment->salt); /* known once a file of it has been opened */
    return rc;
}

static void place_close(struct shard_place *place)
{
    struct place_segment *segments[] = { place->log, place->cells };
    for (unsigned i = 0; i < 2 && place->direct; i++) {
        if (segments[i]->file != NULL) {
            place->disk->env->vt->close(place->disk->env, segments[i]->file);
            segments[i]->file = NULL;
        }
    }
}

static enum errc place_find(struct shard_place *place, struct enc *memory, struct error *e)
{
    enum errc rc = index_get(place->disk, &place->name, place->nowait, memory, &place->entry, e);
    if (rc == ERRC_NOT_FOUND) {
        return place->nowait ? rc : error_set(e, rc, "no such shard on %s", place->disk->path);
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_WOULD_BLOCK ? rc : disk_fault(place->disk, rc, e, FAULT_INDEX);
    }
    const struct index_entry *entry = &place->entry;
    place->cells_offset = entry->large ? entry->data_offset : entry->log_offset + RECORD_HEADER_BYTES;
    rc = place_open(place, entry->log_segment, place->log, e);
    if (rc == ERRC_OK) {
        rc = place_open(place, entry->large ? entry->data_segment : entry->log_segment, place->cells, e);
    }
    return rc;
}

static enum errc cells_check(const struct shard_place *place, const struct buffer *cells, uint32_t first, uint32_t count, struct error *e)
{
    const struct index_entry *entry = &place->entry;
    if (cells_verify(buffer_slice(cells), slice_skip(entry->cell_crcs, 4 * (size_t)first), entry->cell_bytes, count) != count) {
        return error_set(e, ERRC_CORRUPT, "a stored cell does not match its checksum on %s", place->disk->path);
    }
    return ERRC_OK;
}

/* Reads cells [first, first + count) into buffers of whole cells and checks them. */
static enum errc cells_read_one(const struct shard_place *place, uint32_t first, uint32_t count,
                                struct buffer **ret, struct error *e)
{
    const struct index_entry *entry = &place->entry;
    uint64_t start = (uint64_t)first * entry->cell_bytes;
    size_t len = (size_t)((uint64_t)(count - 1) * entry->cell_bytes +
                          shard_cell_bytes(entry->cell_bytes, entry->cell_count, entry->shard_bytes,
                                           first + count - 1));
    bool header = !entry->large && first == 0;
    bool joint = header && len <= (place->nowait ? JOINT_READ_BYTES_MAX : JOINT_DISK_READ_BYTES_MAX);
    size_t skip = joint ? RECORD_HEADER_BYTES : 0;
    uint8_t head[RECORD_HEADER_BYTES];
    const bool fits_room = place->room != NULL && len + skip <= place->room->capacity;
    struct buffer *buffer = fits_room ? buffer_ref(place->room) : buffer_new(len + skip);
    enum errc rc = place_read(place, place->cells, buffer->data, len + skip, place->cells_offset + start - skip, e);
    if (rc == ERRC_OK && joint) {
        memcpy(head, buffer->data, sizeof(head));
        memmove(buffer->data, buffer->data + skip, len);
    } else if (rc == ERRC_OK && header) {
        rc = place_read(place, place->cells, head, sizeof(head), entry->log_offset, e);
    }
    buffer->len = len;
    if (rc == ERRC_OK && header) {
        rc = record_matches(&place->name, entry, place->log, head, e);
    }
    if (rc == ERRC_OK && !place->skips_checksums) {
        rc = cells_check(place, buffer, first, count, e);
    }
    if (rc != ERRC_OK) {
        buffer_unref(buffer);
        return rc;
    }
    *ret = buffer;
    return ERRC_OK;
}

static void reply_encode(struct rpc_call *call, const struct index_entry *entry, struct slice crcs)
{
    const struct node_shard_read_reply reply = {
        .cell_crcs = crcs,
        .cell_bytes = entry->cell_bytes,
        .shard_cell_count = entry->cell_count,
        .shard_bytes = call->peer == NULL || call->peer->level >= LEVEL_MACHINES ? entry->shard_bytes : 0,
    };
    node_shard_read_reply_encode(&call->reply, &reply);
}

/* The part's CRC is computed before the cell is checked, so a bit that flips at any moment fails either this check or the caller's. */
static enum errc part_reply(struct node_op *op, const struct shard_place *place, const struct buffer *cell, struct error *e)
{
    const struct node_shard_read *message = &op->m.read;
    if (message->part_offset > cell->len || message->part_bytes > cell->len - message->part_offset) {
        return error_set(e, ERRC_INVALID, "bytes %u+%u of a cell of %zu", message->part_offset, message->part_bytes, cell->len);
    }
    const uint8_t *bytes = cell->data + message->part_offset;
    uint8_t crc[4];
    store_le32(crc, crc32c(bytes, message->part_bytes));
    const enum errc rc = cells_check(place, cell, message->first_cell, 1, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct buffer *part =
        place->room != NULL && message->part_bytes <= place->room->capacity ? buffer_ref(place->room) : buffer_new(message->part_bytes);
    memcpy(part->data, bytes, message->part_bytes);
    part->len = message->part_bytes;
    op->call->reply_payloads[op->call->reply_payload_count++] = part;
    reply_encode(op->call, &place->entry, slice_of(crc, sizeof(crc)));
    return ERRC_OK;
}

static enum errc read_part(struct node_op *op, const struct shard_place *place, struct error *e)
{
    struct shard_place unchecked = *place;
    unchecked.skips_checksums = true;
    unchecked.room = NULL;
    struct buffer *cell = NULL;
    enum errc rc = cells_read_one(&unchecked, op->m.read.first_cell, 1, &cell, e);
    if (rc == ERRC_OK) {
        rc = part_reply(op, place, cell, e);
    }
    buffer_unref(cell);
    return rc;
}

static enum errc read_cells(struct node_op *op, struct shard_place *place, struct error *e)
{
    const struct node_shard_read *message = &op->m.read;
    const struct index_entry *entry = &place->entry;
    struct rpc_call *call = op->call;
    if (message->cell_count == 0 || message->first_cell >= entry->cell_count ||
        message->cell_count > entry->cell_count - message->first_cell) {
        return error_set(e, ERRC_INVALID, "cells %u+%u of a shard of %u", message->first_cell,
                         message->cell_count, entry->cell_count);
    }
    if (message->part_bytes > 0) {
        return read_part(op, place, e);
    }
    uint32_t per_buffer = READ_BUFFER_BYTES / entry->cell_bytes > 0 ? READ_BUFFER_BYTES / entry->cell_bytes : 1;
    if (message->cell_count > per_buffer) {
        place->room = NULL; /* it holds only one buffer */
    }
    if ((message->cell_count + per_buffer - 1) / per_buffer > RPC_PAYLOADS_MAX) {
        return error_set(e, ERRC_INVALID, "more than %u MiB in one read", RPC_PAYLOADS_MAX);
    }
    enum errc rc = ERRC_OK;
    for (uint32_t done = 0; done < message->cell_count && rc == ERRC_OK; done += per_buffer) {
        uint32_t left = message->cell_count - done;
        rc = cells_read_one(place, message->first_cell + done, left < per_buffer ? left : per_buffer,
                            &call->reply_payloads[call->reply_payload_count], e);
        call->reply_payload_count += rc == ERRC_OK ? 1 : 0;
    }
    if (rc != ERRC_OK) {
        while (call->reply_payload_count > 0) {
            buffer_unref(call->reply_payloads[--call->reply_payload_count]);
        }
        return rc;
    }
    reply_encode(call, entry, slice_of(entry->cell_crcs.data + 4 * (size_t)message->first_cell, 4 * (size_t)message->cell_count));
    call->reply_checked = !place->skips_checksums;
    return ERRC_OK;
}

/* Whether a shard that looked damaged has only moved or gone while it was being read. */
static bool place_changed(const struct shard_place *place)
{
    struct enc memory = ENC_INIT;
    struct index_entry now;
    enum errc rc = index_get(place->disk, &place->name, false, &memory, &now, NULL);
    bool changed = rc == ERRC_NOT_FOUND || (rc == ERRC_OK && !index_entry_same_place(&now, &place->entry));
    enc_free(&memory);
    return changed;
}

/* Every gateway checks what it receives. Only one that asks again after a mismatch lets this node learn of the damage. */
static bool gateway_checks_cells(const struct rpc_call *call)
{
    const struct rpc_peer *peer = call->peer;
    return call->method == RPC_NODE_SHARD_READ && peer != NULL && peer->role == ROLE_GATEWAY && peer->level >= LEVEL_RECHECKS;
}

static enum errc read_try(struct node_op *op, bool nowait, struct error *e)
{
    struct shard_place place = {
        .disk = op->disk,
        .name = { .extent = op->m.read.extent, .index = op->m.read.index },
        .nowait = nowait,
        /* A gateway drops a late answer unread, so what had to wait for the disk is checked here. */
        .skips_checksums = nowait && gateway_checks_cells(op->call),
        .room = op->call->reply_room,
    };
    struct enc memory = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < RELOCATED_RETRIES_MAX; i++) {
        unsigned slot = grace_enter(op->disk->segments);
        rc = place_find(&place, &memory, e);
        if (rc == ERRC_OK) {
            rc = read_cells(op, &place, e);
        }
        grace_leave(op->disk->segments, slot);
        if (rc != ERRC_CORRUPT || nowait || !place_changed(&place)) {
            break;
        }
        error_clear(e);
    }
    enc_free(&memory);
    return rc;
}

/* Reports damage and fences on what the disk is to blame for. */
static void read_finish(struct node_op *op, enum errc rc, const struct shard_name *name)
{
    if (rc == ERRC_CORRUPT) {
        disk_report_corrupt(op->disk, name->extent, name->index);
    } else if (rc == ERRC_IO) {
        disk_fence(op->disk, &op->error, "read");
    }
    node_op_finish(op, rc);
}

static void read_run(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    struct shard_name name = { .extent = op->m.read.extent, .index = op->m.read.index };
    if (!node_op_begin(op) || !disk_readable(op->disk)) {
        node_op_finish(op, disk_refusal(op->disk, &op->error));
        return;
    }
    read_finish(op, read_try(op, false, &op->error), &name);
}

bool read_from_memory(struct node_op *op)
{
    struct error ignored = ERROR_INIT; /* the ordinary read that follows finds and reports it */
    return read_try(op, true, &ignored) == ERRC_OK;
}

static void long_read_run(struct task *task);

void read_start(struct node_op *op)
{
    struct error e = ERROR_INIT;
    enum errc rc = read_try(op, true, &e);
    if (rc == ERRC_OK || rc == ERRC_INVALID) {
        op->error = e;
        node_op_finish(op, rc);
        return;
    }
    /* It is not in memory, or it is bad news that deserves a second look. */
    const bool is_long = op->disk->run_executor != NULL && op->m.read.further_cells > 0;
    atomic_fetch_add(&op->disk->client_reads, 1);
    op->task.run = is_long ? long_read_run : read_run;
    if (node_op_await(op)) {
        executor_post(is_long ? op->disk->run_executor : op->disk->readers, &op->task);
    }
}

/* However many repairs read, the disk gets one of their reads at a time, and its readers stay free for clients. */
void read_fetch(struct node_op *op)
{
    op->task.run = read_run;
    if (node_op_await(op)) {
        executor_post(op->disk->care_executor, &op->task);
    }
}

/* ---- prefetching ---- */

/* Reads and discards the bytes, unless the last one is in memory already. Looking for it would move the arm of a hard disk there. */
static enum errc prefetch_piece(const struct shard_place *place, uint64_t offset, size_t len, struct error *e)
{
    uint8_t last;
    if (!place->disk->options.is_hard_disk && file_read(place->disk, place->cells->file, &last, 1, offset + len - 1, true, e) == ERRC_OK) {
        return ERRC_OK;
    }
    struct buffer *scratch = buffer_new(len);
    enum errc rc = file_read(place->disk, place->cells->file, scratch->data, len, offset, false, e);
    buffer_unref(scratch);
    return rc;
}

static enum errc prefetch_bytes(const struct shard_place *place, uint64_t first, uint64_t end, struct error *e)
{
    if (end > place->entry.shard_bytes) {
        end = place->entry.shard_bytes;
    }
    enum errc rc = ERRC_OK;
    for (uint64_t at = first; at < end && rc == ERRC_OK; at += PREFETCH_READ_BYTES) {
        rc = prefetch_piece(place, place->cells_offset + at, end - at < PREFETCH_READ_BYTES ? end - at : PREFETCH_READ_BYTES, e);
    }
    return rc;
}

static enum errc prefetch_cells(const struct shard_place *place, const struct node_shard_read *message, struct error *e)
{
    const uint64_t first = (uint64_t)message->first_cell * place->entry.cell_bytes;
    const uint64_t bytes = (uint64_t)message->cell_count * place->entry.cell_bytes;
    return prefetch_bytes(place, first, first + (bytes < PREFETCH_BYTES_MAX ? bytes : PREFETCH_BYTES_MAX), e);
}

/* Runs end at multiples of their length, so the second read that a download has in flight finds its run done. */
static enum errc prefetch_long_run(const struct shard_place *place, const struct node_shard_read *message, struct error *e)
{
    struct last_run *last = &place->disk->last_run;
    const uint64_t download_count = atomic_load(&place->disk->read_queue_bytes) / DOWNLOAD_QUEUE_BYTES;
    uint64_t run_bytes = RUN_BYTES_MAX;
    while (run_bytes > RUN_BYTES_MIN && run_bytes * download_count > RUN_ROUND_BYTES) {
        run_bytes /= 2;
    }
    const uint64_t first = (uint64_t)message->first_cell * place->entry.cell_bytes;
    if (shard_name_equal(&last->name, &place->name) && first > last->first && first < last->end) {
        return ERRC_OK;
    }
    const uint64_t wanted_end = first + ((uint64_t)message->cell_count + message->further_cells) * place->entry.cell_bytes;
    const uint64_t run_end = align_up(first + 1, run_bytes);
    *last = (struct last_run){ place->name, first, run_end < wanted_end ? run_end : wanted_end };
    return prefetch_bytes(place, last->first, last->end, e);
}

/* What looks like damage may be a shard that has just moved, so it is left to the read that follows. */
static enum errc shard_load(const struct node_op *op,
                            enum errc (*load)(const struct shard_place *place, const struct node_shard_read *message, struct error *e))
{
    struct shard_place place = { .disk = op->disk, .name = { .extent = op->m.read.extent, .index = op->m.read.index } };
    if (atomic_load(&op->disk->closing) || !disk_readable(op->disk)) {
        return ERRC_CANCELED;
    }
    struct error e = ERROR_INIT;
    struct enc memory = ENC_INIT;
    const unsigned slot = grace_enter(op->disk->segments);
    enum errc rc = place_find(&place, &memory, &e);
    if (rc == ERRC_OK) {
        rc = load(&place, &op->m.read, &e);
    }
    grace_leave(op->disk->segments, slot);
    enc_free(&memory);
    if (rc == ERRC_IO) {
        disk_fence(op->disk, &e, "read");
    }
    return rc;
}

static void prefetch_run(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    node_op_finish(op, shard_load(op, prefetch_cells));
}

/* Downloads take turns at a hard disk, and leave its readers free for short reads. */
static void long_read_run(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    if (node_op_begin(op)) {
        (void)shard_load(op, prefetch_long_run);
    }
    read_run(task);
}

/* Like repairs, prefetches leave the disk's readers free for clients that are waiting. */
void read_prefetch(struct node_op *op)
{
    if (atomic_load(&op->disk->read_queue_bytes) > PREFETCH_QUEUE_BYTES_MAX) {
        node_op_finish(op, ERRC_LIMIT);
        return;
    }
    rpc_call_finish(op->call, ERRC_OK);
    op->call = NULL;
    op->task.run = prefetch_run;
    executor_post(op->disk->care_executor, &op->task);
}

/* ---- whole shards ---- */

static enum errc verify_record(struct shard_place *place, struct shard_check *ret, struct error *e)
{
    const struct index_entry *entry = &place->entry;
    uint8_t head[RECORD_HEADER_BYTES];
    struct record_header header;
    enum errc rc = place_read(place, place->log, head, sizeof(head), entry->log_offset, e);
    if (rc == ERRC_OK) {
        rc = record_matches(&place->name, entry, place->log, head, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_header_decode(head, &header);
    ASSERT(rc == ERRC_OK); /* record_matches() has decoded it */
    enc_reset(&ret->memory);
    uint8_t *meta = enc_reserve(&ret->memory, header.meta_bytes);
    rc = place_read(place, place->log, meta, header.meta_bytes, entry->log_offset + record_meta_offset(&header), e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (crc32c(meta, header.meta_bytes) != header.meta_crc ||
        shard_meta_decode(enc_slice(&ret->memory), &ret->meta) != ERRC_OK ||
        !extent_id_equal(ret->meta.header.extent, place->name.extent) ||
        ret->meta.header.index != place->name.index || !slice_equal(ret->meta.cell_crcs, entry->cell_crcs)) {
        return error_set(e, ERRC_CORRUPT, "the shard's header is damaged on %s", place->disk->path);
    }
    return ERRC_OK;
}

static enum errc verify_cells(struct shard_place *place, struct error *e)
{
    const struct index_entry *entry = &place->entry;
    uint32_t per_buffer = READ_BUFFER_BYTES / entry->cell_bytes > 0 ? READ_BUFFER_BYTES / entry->cell_bytes : 1;
    enum errc rc = ERRC_OK;
    for (uint32_t done = 0; done < entry->cell_count && rc == ERRC_OK; done += per_buffer) {
        uint32_t left = entry->cell_count - done;
        struct buffer *buffer = NULL;
        rc = cells_read_one(place, done, left < per_buffer ? left : per_buffer, &buffer, e);
        buffer_unref(buffer);
    }
    return rc;
}

enum errc shard_verify(struct node_disk *disk, const struct shard_name *name, bool cells,
                       struct shard_check *ret, struct index_entry *ret_entry, struct error *e)
{
    /* What a disk lost or what rotted on it since it was written, memory would hide. */
    struct shard_place place = { .disk = disk, .name = *name, .direct = cells && disk->direct, .spans = ret->spans };
    struct enc memory = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < RELOCATED_RETRIES_MAX; i++) {
        unsigned slot = grace_enter(disk->segments);
        rc = place_find(&place, &memory, e);
        if (rc == ERRC_OK) {
            rc = verify_record(&place, ret, e);
        }
        if (rc == ERRC_OK && cells) {
            rc = verify_cells(&place, e);
        }
        place_close(&place);
        grace_leave(disk->segments, slot);
        if (rc != ERRC_CORRUPT || (place.spans == NULL && !place_changed(&place))) {
            break;
        }
        place.spans = NULL; /* a span may have been read before this shard was written into one of its gaps */
        error_clear(e);
    }
    *ret_entry = place.entry;
    ret_entry->cell_crcs = SLICE_EMPTY; /* they lie in memory that ends here */
    enc_free(&memory);
    return rc;
}

/* ---- stat, verify, list ---- */

static void stat_run(struct node_op *op, struct spans *spans)
{
    struct shard_name name = { .extent = op->m.name.extent, .index = op->m.name.index };
    struct shard_check check = { .memory = ENC_INIT, .spans = spans };
    struct index_entry entry;
    bool cells = op->call->method == RPC_NODE_SHARD_VERIFY;
    enum errc rc = shard_verify(op->disk, &name, cells, &check, &entry, &op->error);
    if (rc == ERRC_OK) {
        struct node_shard_stat_reply reply = {
            .header = check.meta.header,
            .footer = check.meta.footer,
            .segment = entry.large ? entry.data_segment : entry.log_segment,
            .offset = entry.large ? entry.data_offset : entry.log_offset,
        };
        node_shard_stat_reply_encode(&op->call->reply, &reply);
    }
    enc_free(&check.memory);
    read_finish(op, rc, &name);
}

static enum errc list_names(struct node_op *op, struct error *e)
{
    const struct node_shard_list *message = &op->m.list;
    const struct kv_vt *vt = op->disk->kv->vt;
    struct shard_name first = { .extent = message->first };
    struct shard_name last = { .extent = message->end };
    struct index_key from = index_key_shard(&first);
    struct index_key end = extent_id_is_zero(message->end) ? index_key_end('x') : index_key_shard(&last);
    uint32_t limit = message->limit < LIST_LIMIT_MAX ? message->limit : LIST_LIMIT_MAX;
    struct node_shard_list_reply reply = { .count = 0 };
    struct enc names = ENC_INIT;
    struct kv_iterator *it = vt->iterate(op->disk->kv, index_key_slice(&from), index_key_slice(&end));
    unsigned call = watch_begin(&op->disk->watch); /* a page of names, at most LIST_LIMIT_MAX */
    vt->iterator_seek(it, index_key_slice(&from));
    for (uint64_t rows = 1; vt->iterator_valid(it) && reply.count < limit; rows++, vt->iterator_next(it)) {
        if (rows % LIST_LIMIT_MAX == 0) { /* any number of rows may be hidden, and that is no hang */
            watch_end(&op->disk->watch, call);
            call = watch_begin(&op->disk->watch);
        }
        struct slice key = vt->iterator_key(it);
        if (key.len == 1 + SHARD_NAME_BYTES && (message->includes_lost || !missing_hides(op->disk, key, vt->iterator_value(it)))) {
            enc_raw(&names, key.data + 1, SHARD_NAME_BYTES);
            reply.count++;
        }
    }
    reply.more = vt->iterator_valid(it);
    enum errc rc = reply.more ? ERRC_OK : vt->iterator_error(it, e);
    vt->iterator_destroy(it);
    watch_end(&op->disk->watch, call);
    if (rc == ERRC_OK) {
        reply.names = enc_slice(&names);
        node_shard_list_reply_encode(&op->call->reply, &reply);
    }
    enc_free(&names);
    return disk_fault(op->disk, rc, e, FAULT_INDEX);
}

static void on_log_passed(struct log_op *log, enum errc rc, struct error *e)
{
    struct node_op *op = container_of(log, struct node_op, log);
    (void)rc; /* the disk is out of service then: other_answer() sees it */
    (void)e;
    executor_post(op->disk->care_executor, &op->task); /* as read_fetch() */
}

static void other_answer(struct node_op *op, struct spans *spans)
{
    if (!node_op_begin(op) || !disk_readable(op->disk)) {
        node_op_finish(op, disk_refusal(op->disk, &op->error));
    } else if (op->call->method == RPC_NODE_SHARD_LIST) {
        node_op_finish(op, list_names(op, &op->error));
    } else {
        stat_run(op, spans);
    }
}

void shard_plan_reads(const struct index_entry *entry, struct spans *spans)
{
    spans_plan(spans, (struct span_range){ entry->log_segment, entry->log_offset, index_entry_log_bytes(entry) });
    if (entry->large) {
        spans_plan(spans, (struct span_range){ entry->data_segment, entry->data_offset, entry->shard_bytes });
    }
}

/* It does not touch the call, which can still be refused if the disk hangs. An error shows again in the check itself. */
static void shard_plan(const struct node_op *op, struct spans *spans)
{
    const struct shard_name name = { .extent = op->m.name.extent, .index = op->m.name.index };
    struct enc memory = ENC_INIT;
    struct index_entry entry;
    if (disk_readable(op->disk) && index_get(op->disk, &name, false, &memory, &entry, NULL) == ERRC_OK) {
        shard_plan_reads(&entry, spans);
    }
    enc_free(&memory);
}

static void stat_arrive(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    struct spans spans = { .count = 0 };
    shard_plan(op, &spans);
    other_answer(op, &spans);
    spans_free(&spans);
}

static void list_arrive(struct task *task)
{
    other_answer(container_of(task, struct node_op, task), NULL);
}

static void verify_round(struct node_disk *disk, void *data)
{
    struct care_state *care = &disk->care;
    struct spans spans = { .count = 0 };
    (void)data;
    for (unsigned i = 0; i < care->verify_count; i++) {
        shard_plan(care->verifies[i], &spans);
    }
    for (unsigned i = 0; i < care->verify_count; i++) {
        other_answer(care->verifies[i], &spans);
    }
    care->verify_count = 0;
    spans_free(&spans);
}

/* The round is queued behind the calls that have already arrived, so they all take part in it. */
static void verify_arrive(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    struct node_disk *disk = op->disk;
    if (disk->care.verify_count == VERIFY_ROUND_MAX) {
        verify_round(disk, NULL);
    }
    disk->care.verifies[disk->care.verify_count++] = op;
    if (disk->care.verify_count == 1) {
        disk_post(disk, disk->care_executor, verify_round, NULL);
    }
}

/* Who hears that a shard is whole may record it: not before what the log was told of it is done, as that may be to free it. */
void read_submit(struct node_op *op)
{
    bool behind_log = op->call->method == RPC_NODE_SHARD_VERIFY;
    op->task.run = op->call->method == RPC_NODE_SHARD_LIST ? list_arrive : stat_arrive;
    if (!node_op_await(op)) {
        return;
    }
    if (behind_log) {
        op->task.run = verify_arrive;
        op->log.kind = LOG_NOTE;
        op->log.done = on_log_passed;
        log_submit(op->disk, &op->log);
    } else {
        executor_post(op->disk->readers, &op->task);
    }
}
