/*
 * Compaction of a log segment: copy what lives, make it durable, let the index point at the copies, delete
 * the segment (node_care). One segment at a time. Steps and crashes: README.md.
 */
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/mem.h"

#define WINDOW_BYTES (2u << 20) /* of frames that are read and copied at once */

struct move {
    struct log_op log;
    struct compaction *compaction;
    uint8_t *tombstones;                  /* of a FREE record: those that are still needed */
};

struct compaction {
    struct node_disk *disk;
    struct segment *segment;
    bool keeps_tombstones;                /* all of them: compact_halfway() */
    uint64_t offset;                      /* next frame */
    size_t window_bytes;                  /* to read next: more than WINDOW_BYTES for a longer frame */
    struct buffer *window;                /* borrowed by the moves under way */
    struct move *moves;                   /* of this window */
    unsigned move_count, move_capacity;
    struct log_op finish;
    atomic_uint under_way;
    atomic_bool failed;
};

static void compact_window(struct node_disk *disk, void *data);

static void compact_end(struct node_disk *disk, void *data)
{
    struct compaction *c = data;
    const bool failed = atomic_load(&c->failed);
    buffer_unref(c->window);
    mem_free(c->moves);
    mem_free(c);
    care_compaction_ended(disk, failed);
}

/* Something in the segment does not match: it stays as it is, for the readers to see. */
static void compact_damaged(struct compaction *c, const struct record *record)
{
    static const struct extent_id unknown;
    disk_report_corrupt(c->disk, record != NULL ? record->header.extent : unknown,
                        record != NULL ? record->header.index : 0);
    atomic_store(&c->segment->damaged, true);
    atomic_store(&c->failed, true);
}

/* Log executor. */
static void on_moved(struct log_op *log, enum errc rc, struct error *e)
{
    struct move *move = container_of(log, struct move, log);
    struct compaction *c = move->compaction;
    (void)e; /* told by the disk's state; the segment is simply tried again later */
    if (rc != ERRC_OK) {
        atomic_store(&c->failed, true);
    }
    mem_free(move->tombstones);
    move->tombstones = NULL;
    if (atomic_fetch_sub(&c->under_way, 1) == 1) {
        disk_post(c->disk, c->disk->care_executor, compact_window, c);
    }
}

/*
 * Whether another segment was found damaged when some of it had been copied out. It stays, with records that live elsewhere by
 * now or were freed there: the segment that their tombstones name says nothing of these.
 */
static bool compact_halfway(struct node_disk *disk, const struct segment *own)
{
    const struct segment *first = segment_set_next(disk->segments, SEGMENTS_COMPACTING, 1);
    if (first != own) {
        return first != NULL;
    }
    return segment_set_next(disk->segments, SEGMENTS_COMPACTING, own->number + 1) != NULL;
}

/*
 * A tombstone is needed as long as the segment of the record that it kills exists. Of one that names this very segment only older
 * copies can be left, in segments before it: the copy names the last of these, and spares a name that was written again in here.
 */
static bool move_tombstones(struct compaction *c, const struct record *record, struct move *move)
{
    size_t count = record->meta.len / TOMBSTONE_BYTES;
    size_t kept = 0;
    move->tombstones = mem_alloc(record->meta.len + 1);
    for (size_t i = 0; i < count; i++) {
        const uint8_t *tombstone = record->meta.data + i * TOMBSTONE_BYTES;
        uint64_t killed = load_le64(tombstone + SHARD_NAME_BYTES);
        bool is_own = killed == c->segment->number;
        bool is_there = !is_own && segments_find(c->disk->segments, killed) != NULL;
        if (is_there || c->keeps_tombstones) {
            uint8_t *copy = move->tombstones + kept * TOMBSTONE_BYTES;
            memcpy(copy, tombstone, SHARD_NAME_BYTES);
            store_le64(copy + SHARD_NAME_BYTES, is_own ? killed - 1 : killed);
            kept++;
        }
    }
    move->log.moved.meta = slice_of(move->tombstones, kept * TOMBSTONE_BYTES);
    if (kept == 0) {
        mem_free(move->tombstones);
        move->tombstones = NULL;
    }
    return kept > 0;
}

/* Whether the index points at this very record. */
static bool record_lives(struct compaction *c, const struct record *record)
{
    struct shard_name name = { .extent = record->header.extent, .index = record->header.index };
    struct index_entry entry;
    struct enc memory = ENC_INIT;
    struct error e = ERROR_INIT;
    enum errc rc = index_get(c->disk, &name, false, &memory, &entry, &e);
    bool lives = rc == ERRC_OK && entry.log_segment == c->segment->number && entry.log_offset == record->offset;
    enc_free(&memory);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        (void)disk_fault(c->disk, rc, &e, FAULT_INDEX);
        atomic_store(&c->failed, true);
    }
    return lives;
}

static void compact_record(struct compaction *c, const struct record *record)
{
    if (c->move_count == c->move_capacity) {
        c->move_capacity = 2 * c->move_capacity + 16;
        c->moves = mem_realloc(c->moves, c->move_capacity * sizeof(*c->moves));
    }
    struct move *move = &c->moves[c->move_count];
    *move = (struct move){ .compaction = c };
    move->log.kind = LOG_MOVE;
    move->log.done = on_moved;
    move->log.moved = *record;
    move->log.moved.header.source_segment = c->segment->number;
    if (record->header.type == RECORD_FREE) {
        c->move_count += move_tombstones(c, record, move) ? 1 : 0;
        return;
    }
    struct shard_meta meta;
    if (!record_lives(c, record)) {
        return;
    }
    if (record_check(record, &meta) != ERRC_OK) {
        compact_damaged(c, record);
        return;
    }
    c->move_count++;
    atomic_fetch_add(&c->disk->compacted_bytes, record_bytes(&record->header));
}

static enum errc window_read(struct compaction *c, struct error *e)
{
    struct env *env = c->disk->env;
    struct env_file *file = NULL;
    const uint64_t left_bytes = atomic_load(&c->segment->sealed_end) - c->offset;
    const size_t bytes = left_bytes < c->window_bytes ? (size_t)left_bytes : c->window_bytes;
    const enum errc rc = segment_open(c->disk, c->segment, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    buffer_unref(c->window);
    c->window = buffer_new(bytes);
    return env->vt->pread(env, file, c->window->data, bytes, c->offset, &c->window->len, e);
}

static void frame_collect(struct compaction *c, struct slice used, uint32_t record_count)
{
    size_t at = FRAME_HEADER_BYTES;
    for (uint32_t i = 0; i < record_count && !atomic_load(&c->failed); i++) {
        struct record record;
        if (record_read(used, c->offset, c->segment->salt, &at, &record) != ERRC_OK) {
            compact_damaged(c, NULL);
            return;
        }
        compact_record(c, &record);
    }
}

/* Takes the whole frames of the window. CORRUPT: what follows them is no frame, or the file ends too early. */
static enum errc window_collect(struct compaction *c)
{
    const uint64_t start = c->offset;
    const uint64_t end = atomic_load(&c->segment->sealed_end);
    while (c->offset < end && c->offset < start + c->window_bytes && !atomic_load(&c->failed)) {
        const struct slice rest = slice_skip(buffer_slice(c->window), (size_t)(c->offset - start));
        struct frame_header header;
        if (rest.len < FRAME_HEADER_BYTES || frame_header_decode(rest.data, &header) != ERRC_OK || header.salt != c->segment->salt ||
            c->offset + header.frame_bytes > end) {
            return ERRC_CORRUPT;
        }
        if (c->offset + header.frame_bytes > start + c->window_bytes) {
            c->window_bytes = header.frame_bytes > WINDOW_BYTES ? header.frame_bytes : WINDOW_BYTES;
            return ERRC_OK;
        }
        if (rest.len < header.used_bytes) {
            return ERRC_CORRUPT;
        }
        frame_collect(c, slice_of(rest.data, header.used_bytes), header.record_count);
        if ((header.flags & FRAME_SEAL) != 0) {
            c->offset = end;
        } else if (rest.len < header.frame_bytes) {
            return ERRC_CORRUPT;
        } else {
            c->offset += header.frame_bytes;
        }
    }
    return ERRC_OK;
}

static void moves_collect(struct compaction *c)
{
    struct error e = ERROR_INIT;
    c->move_count = 0;
    enum errc rc = window_read(c, &e);
    if (rc == ERRC_OK) {
        rc = window_collect(c);
    }
    if (rc == ERRC_CORRUPT) {
        compact_damaged(c, NULL);
    } else if (disk_fault(c->disk, rc, &e, "compaction") != ERRC_OK) {
        atomic_store(&c->failed, true);
    }
}

/* Log executor: nothing in the segment is needed any more; node_care deletes it. */
static void finish_note(struct log_op *log, struct kv_batch *batch)
{
    (void)batch; /* the counter is written with the segment's others */
    struct segment *segment = container_of(log, struct compaction, finish)->segment;
    atomic_store(&segment->tombstones, 0);
    atomic_store(&segment->counted, true);
    /* It counts records that it does not have. Another compaction would end the same way. */
    atomic_store(&segment->damaged, atomic_load(&segment->live_count) > 0);
    segment_touch(log->disk->segments, segment);
}

static void finish_done(struct log_op *log, enum errc rc, struct error *e)
{
    (void)e;
    struct compaction *c = container_of(log, struct compaction, finish);
    atomic_store(&c->failed, rc != ERRC_OK); /* the segment is compacted again then */
    disk_post(c->disk, c->disk->care_executor, compact_end, c);
}

/* Copies one window, also what precedes damage in it. It is called again when all copies are durable. */
static void compact_window(struct node_disk *disk, void *data)
{
    struct compaction *c = data;
    if (atomic_load(&c->failed) || !disk_readable(disk) || atomic_load(&disk->closing)) {
        compact_end(disk, c);
        return;
    }
    if (c->offset >= atomic_load(&c->segment->sealed_end)) {
        c->finish = (struct log_op){ .kind = LOG_NOTE, .note = finish_note, .done = finish_done };
        log_submit(disk, &c->finish);
        return;
    }
    moves_collect(c);
    atomic_store(&c->under_way, c->move_count);
    if (c->move_count == 0) {
        disk_post(disk, disk->care_executor, compact_window, c);
        return;
    }
    for (unsigned i = 0; i + 1 < c->move_count; i++) {
        c->moves[i].log.next = &c->moves[i + 1].log;
    }
    log_submit(disk, &c->moves[0].log);
}

void compact_start(struct node_disk *disk, struct segment *log_segment)
{
    ASSERT(log_segment->kind == SEGMENT_LOG);
    struct compaction *c = mem_zalloc(sizeof(*c));
    c->disk = disk;
    c->segment = log_segment;
    c->keeps_tombstones = compact_halfway(disk, log_segment);
    c->offset = SEGMENT_HEADER_BYTES;
    c->window_bytes = WINDOW_BYTES;
    disk_post(disk, disk->care_executor, compact_window, c);
}
