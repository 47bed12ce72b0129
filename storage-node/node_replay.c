/*
 * Start of a disk: what the index knows is a prefix of what the log says; the rest is replayed.
 *
 *   list segments -> open index -> counters -> headers that it lacks -> replay frames behind the position -> seal the tail -> gaps
 *
 * A frame that does not hold at the very end of the last segment was never acknowledged: the tail is torn,
 * and the segment is sealed there. A frame that does not hold anywhere else was: that is damage. What can be
 * read of it is kept, what cannot is reported, and replay goes on behind it.
 */
#include "common/base/backup_extent.h"
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/hex.h"
#include "common/base/mem.h"

#define SEGMENT_NAME_BYTES 20 /* 16 hex digits and ".seg" */
#define UNUSED_CHECK_BYTES (64u << 10)

static bool segment_number(const char *name, uint64_t *ret)
{
    uint8_t bytes[8];
    if (strlen(name) != SEGMENT_NAME_BYTES || strcmp(name + 16, ".seg") != 0) {
        return false;
    }
    for (unsigned i = 0; i < 8; i++) {
        int high = hex_digit(name[2 * i]);
        int low = hex_digit(name[2 * i + 1]);
        if (high < 0 || low < 0) {
            return false;
        }
        bytes[i] = (uint8_t)(high * 16 + low);
    }
    *ret = load_be64(bytes);
    return *ret != 0 && *ret < SEGMENT_NUMBER_END;
}

static void on_name(void *data, const char *name)
{
    struct segments *segments = data;
    uint64_t number = 0;
    if (!segment_number(name, &number) || segments_find(segments, number) != NULL) {
        return; /* not ours */
    }
    segments_insert(segments, segment_listed(number));
    if (number >= atomic_load(&segments->next)) {
        atomic_store(&segments->next, number + 1);
    }
}

/* ---- segments ---- */

/* Nothing but zeros behind the header, to the end: the first shards of a segment may have been freed and punched. */
static bool file_unused(struct node_disk *disk, struct env_file *file)
{
    uint8_t *bytes = mem_zalloc(UNUSED_CHECK_BYTES);
    uint64_t offset = SEGMENT_HEADER_BYTES;
    size_t len = UNUSED_CHECK_BYTES;
    bool unused = true;
    while (unused && len == UNUSED_CHECK_BYTES) {
        unused = disk->env->vt->pread(disk->env, file, bytes, UNUSED_CHECK_BYTES, offset, &len, NULL) == ERRC_OK;
        for (size_t i = 0; i < len && unused; i++) {
            unused = bytes[i] == 0;
        }
        offset += len;
    }
    mem_free(bytes);
    return unused;
}

/* True if nothing was ever written behind the header: the file was being made when the machine stopped. */
static bool segment_unused(struct node_disk *disk, uint64_t number)
{
    char *path = segment_path(disk, number);
    struct env_file *file = NULL;
    bool unused = false;
    if (disk->env->vt->open(disk->env, path, ENV_OPEN_READ, &file, NULL) == ERRC_OK) {
        unused = file_unused(disk, file);
        disk->env->vt->close(disk->env, file);
    }
    mem_free(path);
    return unused;
}

static enum errc replay_load_segment(struct node_disk *disk, struct segment *segment, struct error *e)
{
    const uint64_t number = segment->number;
    struct error why = ERROR_INIT;
    enum errc rc = segment_check(disk, segment, &why);
    if (rc == ERRC_OK) {
        return ERRC_OK;
    }
    if (rc != ERRC_CORRUPT || !segment_unused(disk, number)) {
        return error_set(e, rc, "%s", why.text);
    }
    const struct index_key key = index_key_segment(number);
    disk->kv->vt->batch_delete(disk->log.batch, index_key_slice(&key));
    if (segment->kind == SEGMENT_LOG) {
        atomic_fetch_sub(&disk->shard_count, atomic_load(&segment->live_count));
    }
    segments_remove(disk->segments, segment);
    segment_free(disk->env, segment);
    return segment_unlink(disk, number, e);
}

/* Whether the start can do without its file, which is then checked at its first use. */
static bool index_describes(const struct node_disk *disk, const struct segment *segment)
{
    if (segment->kind == SEGMENT_LOG) {
        return segment->number < disk->log.position.segment && atomic_load(&segment->sealed_end) != 0;
    }
    return segment->kind == SEGMENT_DATA;
}

static enum errc replay_load_segments(struct node_disk *disk, struct error *e)
{
    enum errc rc = ERRC_OK;
    struct segment *segment = segments_next(disk->segments, 1);
    while (segment != NULL && rc == ERRC_OK) {
        const uint64_t number = segment->number;
        if (!index_describes(disk, segment)) {
            rc = replay_load_segment(disk, segment, e);
            disk->care.unflushed_at_start++;
        }
        segment = segments_next(disk->segments, number + 1);
    }
    return rc;
}

/* ---- index ---- */

static bool index_condemned(struct node_disk *disk)
{
    char *path = mem_format("%s/%s", disk->path, INDEX_CONDEMNED_NAME);
    struct env_stat stat;
    bool found = disk->env->vt->stat_path(disk->env, path, &stat, NULL) == ERRC_OK;
    mem_free(path);
    return found;
}

static enum errc index_pardon(struct node_disk *disk, struct error *e)
{
    char *path = mem_format("%s/%s", disk->path, INDEX_CONDEMNED_NAME);
    enum errc rc = disk->kv->vt->flush(disk->kv, e);
    if (rc == ERRC_OK) {
        rc = disk->env->vt->unlink(disk->env, path, e);
    }
    mem_free(path);
    return rc == ERRC_OK ? disk->env->vt->fsync_dir(disk->env, disk->path, e) : rc;
}

/* A damaged index is thrown away: the log describes all that is in it. The mark comes before the first file goes, so that
 * what a crash leaves of the index is never taken for a whole one. */
static enum errc index_open(struct node_disk *disk, bool *condemned, struct error *e)
{
    struct kv_options options = {
        .cache_bytes = disk->options.index_cache_bytes,
        .memtable_bytes = disk->options.index_memtable_bytes,
        .table_bytes = disk->options.index_table_bytes,
        .create = true,
        .background_threads = 2,
    };
    struct kv_factory *factory = disk->kv_factory;
    struct error why = ERROR_INIT;
    enum errc rc = *condemned ? ERRC_CORRUPT : factory->open(factory, disk->index_path, &options, &disk->kv, &why);
    if (rc == ERRC_CORRUPT) {
        rc = *condemned ? ERRC_OK : disk_condemn_index(disk, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        *condemned = true;
        rc = factory->destroy(factory, disk->index_path, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        error_clear(&why);
        rc = factory->open(factory, disk->index_path, &options, &disk->kv, &why);
    }
    if (rc != ERRC_OK) {
        return error_set(e, rc, "%s", why.text);
    }
    disk->log.batch = disk->kv->vt->batch_create(disk->kv);
    return disk->env->vt->fsync_dir(disk->env, disk->path, e);
}

enum errc index_load_value(struct node_disk *disk, struct index_key key, struct error *e)
{
    enc_reset(&disk->log.value);
    enum errc rc = disk->kv->vt->get(disk->kv, index_key_slice(&key), false, &disk->log.value, e);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
    }
    return rc;
}

static enum errc index_load_position(struct node_disk *disk, struct error *e)
{
    enum errc rc = index_load_value(disk, index_key_position(), e);
    if (rc == ERRC_OK) {
        rc = index_position_decode(enc_slice(&disk->log.value), &disk->log.position);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (disk->log.position.next_segment > atomic_load(&disk->segments->next)) {
        atomic_store(&disk->segments->next, disk->log.position.next_segment);
    }
    return scrub_load(disk, e);
}

static void index_load_segment(struct node_disk *disk, struct slice key, const struct index_segment *stats)
{
    uint64_t number = load_be64(key.data + 1);
    struct segment *segment = segments_find(disk->segments, number);
    if (segment == NULL) {
        disk->kv->vt->batch_delete(disk->log.batch, key); /* its file is gone */
        if (stats->live_count > 0) {
            missing_segment_note(disk); /* the marker is the first row, and this puts it back */
        }
        return;
    }
    atomic_store(&segment->live_bytes, stats->live_bytes);
    atomic_store(&segment->live_count, stats->live_count);
    atomic_store(&segment->tombstones, stats->tombstones);
    segment->kind = stats->kind;
    if (stats->compacting) {
        segment_mark_compacting(disk->segments, segment);
    }
    atomic_store(&segment->clean, stats->clean);
    atomic_store(&segment->counted, true);
    if (stats->sealed) {
        atomic_store(&segment->sealed_end, stats->end);
    }
    if (segment->kind == SEGMENT_LOG) {
        atomic_fetch_add(&disk->shard_count, stats->live_count);
    }
}

static enum errc index_count_backup(struct node_disk *disk, struct error *e)
{
    const struct index_key first = index_key_shard(&(struct shard_name){ .extent = BACKUP_EXTENT_FIRST }), end = index_key_end('x');
    const struct kv_vt *vt = disk->kv->vt;
    struct kv_iterator *it = vt->iterate(disk->kv, index_key_slice(&first), index_key_slice(&end));
    uint64_t count = 0;
    for (vt->iterator_seek(it, index_key_slice(&first)); vt->iterator_valid(it); vt->iterator_next(it)) {
        count++;
    }
    atomic_store(&disk->backup_shard_count, count);
    const enum errc rc = vt->iterator_error(it, e);
    vt->iterator_destroy(it);
    return rc;
}

static enum errc index_load_segments(struct node_disk *disk, struct error *e)
{
    struct index_key end = index_key_end('s');
    struct kv_iterator *it = disk->kv->vt->iterate(disk->kv, slice_str("s"), index_key_slice(&end));
    enum errc rc = ERRC_OK;
    for (disk->kv->vt->iterator_seek(it, slice_str("s")); rc == ERRC_OK && disk->kv->vt->iterator_valid(it);
         disk->kv->vt->iterator_next(it)) {
        struct slice key = disk->kv->vt->iterator_key(it);
        struct index_segment stats;
        rc = key.len == 9 ? index_segment_decode(disk->kv->vt->iterator_value(it), &stats) : ERRC_CORRUPT;
        if (rc == ERRC_OK) {
            index_load_segment(disk, key, &stats);
        } else {
            (void)error_set(e, rc, "counters in %s", disk->index_path);
        }
    }
    if (rc == ERRC_OK) {
        rc = disk->kv->vt->iterator_error(it, e);
    }
    disk->kv->vt->iterator_destroy(it);
    return rc == ERRC_OK ? index_count_backup(disk, e) : rc;
}

/* ---- frames ---- */

struct replay {
    struct node_disk *disk;
    struct segment *segment;
    bool last;             /* of the log segments: its tail may be torn */
    uint64_t offset;
    bool sealed;
    uint8_t *bytes;        /* of one frame or hole */
    size_t capacity;
};

static enum errc replay_read(struct replay *r, uint64_t offset, size_t len, struct slice *ret, struct error *e)
{
    if (len > r->capacity) {
        r->bytes = mem_realloc(r->bytes, len);
        r->capacity = len;
    }
    size_t got = 0;
    struct env_file *file = NULL;
    enum errc rc = segment_open(r->disk, r->segment, &file, e);
    rc = rc == ERRC_OK ? r->disk->env->vt->pread(r->disk->env, file, r->bytes, len, offset, &got, e) : rc;
    *ret = slice_of(r->bytes, got);
    return rc;
}

/* Whether `bytes` begin with a frame header that may follow what was read so far. */
static enum errc replay_header(const struct replay *r, const uint8_t *bytes, uint64_t offset,
                               struct frame_header *ret)
{
    enum errc rc = frame_header_decode(bytes, ret);
    if (rc != ERRC_OK) {
        return rc;
    }
    bool fits = ret->salt == r->segment->salt && ret->segment == r->segment->number &&
                ret->seq > r->disk->log.position.seq && offset + ret->frame_bytes <= r->segment->size;
    return fits ? ERRC_OK : ERRC_CORRUPT;
}

/* Offset of the first whole frame header at or behind `from`; 0: none. */
static enum errc replay_find(struct replay *r, uint64_t from, uint64_t *ret, struct error *e)
{
    *ret = 0;
    if (from >= r->segment->size) {
        return ERRC_OK;
    }
    struct slice bytes;
    enum errc rc = replay_read(r, from, (size_t)(r->segment->size - from), &bytes, e);
    for (size_t at = 0; rc == ERRC_OK && at + FRAME_HEADER_BYTES <= bytes.len; at += FRAME_ALIGN) {
        struct frame_header header;
        if (replay_header(r, bytes.data + at, from + at, &header) == ERRC_OK) {
            *ret = from + at;
            break;
        }
    }
    return rc;
}

/* Everything in the frame holds. */
static bool frame_whole(const struct replay *r, struct slice frame, const struct frame_header *header)
{
    size_t at = FRAME_HEADER_BYTES;
    if (frame.len != header->frame_bytes) {
        return false;
    }
    for (uint32_t i = 0; i < header->record_count; i++) {
        struct record record;
        struct shard_meta meta;
        if (record_read(slice_of(frame.data, header->used_bytes), r->offset, r->segment->salt, &at, &record) !=
                ERRC_OK ||
            record.header.frame_seq != header->seq) {
            return false;
        }
        if (record.header.type != RECORD_FREE && record_check(&record, &meta) != ERRC_OK) {
            return false;
        }
    }
    return at == header->used_bytes;
}

/* Those that compaction copied may share a frame with other records of the same names, and name one twice: each is to see in the
 * index what came before it. */
static enum errc replay_copied_tombstones(struct replay *r, const struct record *record, struct error *e)
{
    enum errc rc = log_index_commit(r->disk, e);
    for (struct slice left = record->meta; rc == ERRC_OK && left.len >= TOMBSTONE_BYTES; left = slice_skip(left, TOMBSTONE_BYTES)) {
        struct slice one = slice_of(left.data, TOMBSTONE_BYTES);
        rc = log_apply(r->disk, &record->header, one, r->segment, record->offset, false, e);
        rc = rc == ERRC_OK ? log_index_commit(r->disk, e) : rc;
    }
    return rc;
}

static enum errc replay_record(struct replay *r, const struct record *record, struct error *e)
{
    /* The segment of a freed shard may be gone, with the highest number of all, and the index not know that it ever was. */
    if (record->header.type == RECORD_COMMIT && record->header.data_segment >= atomic_load(&r->disk->segments->next)) {
        atomic_store(&r->disk->segments->next, record->header.data_segment + 1);
    }
    if (record->header.type == RECORD_COMMIT && segments_find(r->disk->segments, record->header.data_segment) == NULL) {
        missing_segment_note(r->disk);
    }
    if (record->header.type == RECORD_FREE && record->header.source_segment != 0) {
        return replay_copied_tombstones(r, record, e);
    }
    return log_apply(r->disk, &record->header, record->meta, r->segment, record->offset, false, e);
}

/* Damage: every record that can still be made out is kept, and all that was lost is reported. Cells that do
 * not match stay in the index, so that readers are told CORRUPT and not NOT_FOUND. */
static enum errc replay_salvage(struct replay *r, struct slice bytes, uint64_t offset, struct error *e)
{
    static const struct extent_id unknown;
    size_t at = 0;
    bool lost = true; /* the frame header or a record between */
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && at + RECORD_HEADER_BYTES <= bytes.len) {
        struct record record;
        struct shard_meta meta;
        size_t next = at;
        if (record_read(bytes, offset, r->segment->salt, &next, &record) != ERRC_OK) {
            at += RECORD_ALIGN;
            lost = true;
            continue;
        }
        if (record.header.type != RECORD_FREE && record_check(&record, &meta) != ERRC_OK) {
            disk_report_corrupt(r->disk, record.header.extent, record.header.index);
        }
        rc = replay_record(r, &record, e);
        if (rc == ERRC_OK) {
            rc = log_index_commit(r->disk, e); /* records of a hole may name one shard twice */
        }
        at = next;
    }
    if (lost) {
        disk_report_corrupt(r->disk, unknown, 0);
    }
    return rc;
}

static enum errc replay_frame(struct replay *r, struct slice frame, const struct frame_header *header,
                              struct error *e)
{
    size_t at = FRAME_HEADER_BYTES;
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < header->record_count && rc == ERRC_OK; i++) {
        struct record record;
        rc = record_read(slice_of(frame.data, header->used_bytes), r->offset, r->segment->salt, &at, &record);
        ASSERT(rc == ERRC_OK); /* frame_whole() has read it */
        rc = replay_record(r, &record, e);
    }
    return rc;
}

static enum errc replay_advance(struct replay *r, uint64_t offset, uint64_t seq, struct error *e)
{
    struct log_state *log = &r->disk->log;
    r->offset = offset;
    log->position.segment = r->segment->number;
    log->position.offset = offset;
    log->position.seq = seq;
    return log_index_commit(r->disk, e);
}

/* The bytes at the offset are no frame, or a frame that does not hold. */
static enum errc replay_broken(struct replay *r, uint64_t frame_end, bool *ret_tail, struct error *e)
{
    uint64_t next = 0;
    enum errc rc = replay_find(r, frame_end, &next, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    *ret_tail = next == 0 && r->last;
    if (*ret_tail) {
        return ERRC_OK;
    }
    /* A compaction may have ended here halfway. Copies would tell, but may have been copied on since. */
    segment_mark_compacting(r->disk->segments, r->segment);
    segment_touch(r->disk->segments, r->segment);
    uint64_t end = next != 0 ? next : r->segment->size;
    struct slice bytes;
    rc = replay_read(r, r->offset, (size_t)(end - r->offset), &bytes, e);
    if (rc == ERRC_OK) {
        rc = replay_salvage(r, bytes, r->offset, e);
    }
    return rc == ERRC_OK ? replay_advance(r, end, r->disk->log.position.seq, e) : rc;
}

/* One frame. *ret_end: nothing follows. */
static enum errc replay_step(struct replay *r, bool *ret_end, struct error *e)
{
    struct slice bytes;
    struct frame_header header;
    enum errc rc = replay_read(r, r->offset, FRAME_HEADER_BYTES, &bytes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (bytes.len < FRAME_HEADER_BYTES && r->offset >= r->segment->size) {
        *ret_end = true;
        return ERRC_OK;
    }
    rc = bytes.len == FRAME_HEADER_BYTES ? replay_header(r, bytes.data, r->offset, &header) : ERRC_CORRUPT;
    if (rc == ERRC_FORMAT) {
        return error_set(e, rc, "%s: a newer program wrote the log", r->disk->path);
    }
    if (rc != ERRC_OK) {
        return replay_broken(r, r->offset + FRAME_ALIGN, ret_end, e);
    }
    rc = replay_read(r, r->offset, header.frame_bytes, &bytes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!frame_whole(r, bytes, &header)) {
        return replay_broken(r, r->offset + header.frame_bytes, ret_end, e);
    }
    r->sealed = (header.flags & FRAME_SEAL) != 0;
    *ret_end = r->sealed;
    if (r->sealed) { /* in the batch that says how far the log was read: without it the next start looks for more, and finds damage */
        atomic_store(&r->segment->sealed_end, r->offset + header.frame_bytes);
        segment_touch(r->disk->segments, r->segment);
    }
    rc = replay_frame(r, bytes, &header, e);
    return rc == ERRC_OK ? replay_advance(r, r->offset + header.frame_bytes, header.seq, e) : rc;
}

static enum errc replay_frames(struct node_disk *disk, struct segment *segment, bool last, struct error *e)
{
    const struct index_position *position = &disk->log.position;
    uint64_t sealed_end = atomic_load(&segment->sealed_end);
    struct replay r = { .disk = disk, .segment = segment, .last = last, .offset = SEGMENT_HEADER_BYTES };
    if (segment->number < position->segment) {
        if (sealed_end == 0) { /* it was about to be deleted, or stands behind an index that was rebuilt */
            atomic_store(&segment->sealed_end, segment->size);
        }
        return ERRC_OK;
    }
    if (segment->number == position->segment) {
        r.offset = position->offset;
        r.sealed = sealed_end != 0 && r.offset >= sealed_end;
    }
    if (r.offset == SEGMENT_HEADER_BYTES) {
        atomic_store(&segment->counted, true); /* by what follows */
    }
    bool end = r.sealed;
    enum errc rc = last && sealed_end == 0 && !disk->is_read_only ? tail_rewrite(disk, segment, e) : ERRC_OK;
    while (rc == ERRC_OK && !end) {
        rc = replay_step(&r, &end, e);
    }
    mem_free(r.bytes);
    if (rc != ERRC_OK) {
        return rc;
    }
    segment->end = r.offset;
    if (last && !r.sealed && !disk->is_read_only) {
        disk->log.active = segment;
        return log_seal(disk, segment, e);
    }
    atomic_store(&segment->sealed_end, r.offset);
    segment_touch(disk->segments, segment);
    return ERRC_OK;
}

/* A rebuild of the index reads every segment: none may stay open. */
static enum errc replay_segment(struct node_disk *disk, struct segment *segment, bool last, struct error *e)
{
    enum errc rc = replay_frames(disk, segment, last, e);
    struct env_file *file = atomic_exchange(&segment->file, NULL);
    if (file != NULL) {
        disk->env->vt->close(disk->env, file);
    }
    return rc;
}

static struct segment *replay_next_log(struct node_disk *disk, uint64_t from)
{
    struct segment *segment = segments_next(disk->segments, from);
    while (segment != NULL && segment->kind != SEGMENT_LOG) {
        segment = segments_next(disk->segments, segment->number + 1);
    }
    return segment;
}

static enum errc replay_log(struct node_disk *disk, struct error *e)
{
    struct segment *segment = replay_next_log(disk, 1);
    enum errc rc = ERRC_OK;
    while (segment != NULL && rc == ERRC_OK) {
        struct segment *next = replay_next_log(disk, segment->number + 1);
        rc = replay_segment(disk, segment, next == NULL, e);
        segment = next;
    }
    return rc;
}

static enum errc index_load(struct node_disk *disk, struct error *e)
{
    enum errc rc = index_load_position(disk, e);
    return rc == ERRC_OK ? index_load_segments(disk, e) : rc;
}

static enum errc index_complete(struct node_disk *disk, struct error *e)
{
    enum errc rc = replay_log(disk, e);
    return rc == ERRC_OK ? log_index_commit(disk, e) : rc;
}

/* For the steps in which CORRUPT means that the index is damaged, and not a segment. */
static enum errc index_judge(struct node_disk *disk, enum errc rc, struct error *e)
{
    if (rc == ERRC_CORRUPT) {
        disk_fence(disk, e, FAULT_INDEX);
    }
    return rc;
}

static void replay_end(struct node_disk *disk)
{
    for (struct segment *segment = segments_next(disk->segments, 1); segment != NULL;
         segment = segments_next(disk->segments, segment->number + 1)) {
        if (segment->kind == SEGMENT_DATA) {
            gaps_enlist(disk, segment);
        }
        segment_tally(disk->segments, segment);
    }
    disk->care.flushed_next = atomic_load(&disk->segments->next);
    gaps_begin(disk);
}

enum errc replay_disk(struct node_disk *disk, struct error *e)
{
    enum errc rc = disk->env->vt->list(disk->env, disk->segments_path, on_name, disk->segments, e);
    bool condemned = index_condemned(disk);
    if (rc == ERRC_OK) {
        rc = index_open(disk, &condemned, e);
    }
    if (rc == ERRC_OK) {
        rc = index_judge(disk, index_load(disk, e), e);
    }
    if (rc == ERRC_OK) {
        rc = replay_load_segments(disk, e);
    }
    if (rc == ERRC_OK) {
        rc = index_judge(disk, index_complete(disk, e), e);
    }
    if (rc == ERRC_OK && condemned) {
        rc = index_pardon(disk, e);
    }
    if (rc == ERRC_OK && !disk->is_read_only) {
        replay_end(disk);
    }
    return rc;
}
