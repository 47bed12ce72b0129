/*
 * Ranges of data segments that belong to no shard: uploads that were cut short, holes that were not punched before a stop. A start
 * gives them back, behind the service's back.
 *
 * The index says which ranges are in use. That it shows none is no proof that there is none: what is punched is lost for good. So the
 * ranges must add up to the counters that the index keeps for the segment, in one view of it. A segment without gaps is marked clean;
 * a free takes the mark away until its hole is punched. A start sweeps the segments without the mark, a few each second.
 */
#include "storage-node/node_disk.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"

#define RANGE_BYTES (8 + ID_BYTES + 1) /* length, and the shard's name */
#define SWEEPS_AT_START 64
#define SWEEPS_PER_TICK 4 /* each costs a hard disk a few seeks */

struct gap {
    uint64_t offset, bytes;
};

struct gaps {
    struct gap *list;
    size_t count, capacity;
    uint64_t end;              /* of the last range in use */
    bool asks_entries;         /* whether each range's shard lies there */
    bool odd;                  /* ranges overlap, or one is not understood: they prove nothing */
    struct enc stale;          /* u64 offsets of ranges whose shard does not */
    uint64_t live_bytes, live_count;
};

/* To the first key from `first` on, or with NULL to the next. */
static void move(struct node_disk *disk, struct kv_iterator *it, const struct index_key *first)
{
    unsigned call = watch_begin(&disk->watch);
    if (first != NULL) {
        disk->kv->vt->iterator_seek(it, index_key_slice(first));
    } else {
        disk->kv->vt->iterator_next(it);
    }
    watch_end(&disk->watch, call);
}

static void gap_add(struct gaps *gaps, uint64_t offset, uint64_t end)
{
    if (offset >= end) {
        return;
    }
    if (gaps->count == gaps->capacity) {
        gaps->capacity = gaps->capacity > 0 ? 2 * gaps->capacity : 16;
        gaps->list = mem_realloc(gaps->list, gaps->capacity * sizeof(*gaps->list));
    }
    gaps->list[gaps->count++] = (struct gap){ offset, end - offset };
}

/* Whether the shard that the range names lies there. An index that was rebuilt by cairn 0.1.0 has ranges of shards that went. */
static enum errc range_lives(struct node_disk *disk, uint64_t number, uint64_t offset, struct slice value, bool *ret, struct error *e)
{
    struct enc memory = ENC_INIT;
    struct index_entry entry;
    struct shard_name name = { .index = value.data[8 + ID_BYTES] };
    memcpy(name.extent.bytes, value.data + 8, ID_BYTES);
    enum errc rc = index_get(disk, &name, false, &memory, &entry, e);
    *ret = rc == ERRC_OK && entry.large && entry.data_segment == number && entry.data_offset == offset;
    enc_free(&memory);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        rc = ERRC_OK;
    }
    return rc;
}

/* Stands behind the segment's ranges then. */
static enum errc ranges_walk(struct node_disk *disk, struct kv_iterator *it, uint64_t number, struct gaps *gaps, struct error *e)
{
    const struct kv_vt *vt = disk->kv->vt;
    struct index_key first = index_key_range(number, 0);
    for (move(disk, it, &first); vt->iterator_valid(it); move(disk, it, NULL)) {
        struct slice key = vt->iterator_key(it);
        struct slice value = vt->iterator_value(it);
        if (key.len != first.len || memcmp(key.data, first.bytes, 9) != 0) {
            return ERRC_OK;
        }
        bool lives = true;
        uint64_t offset = load_be64(key.data + 9);
        if (value.len != RANGE_BYTES || offset < gaps->end) { /* readable, so no reason to give up the disk */
            gaps->odd = true;
            return ERRC_OK;
        }
        enum errc rc = gaps->asks_entries ? range_lives(disk, number, offset, value, &lives, e) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
        uint64_t bytes = load_le64(value.data);
        if (lives) {
            gap_add(gaps, gaps->end, offset);
            gaps->end = offset + bytes;
            gaps->live_bytes += bytes;
            gaps->live_count++;
        } else {
            enc_u64(&gaps->stale, offset);
        }
    }
    return vt->iterator_error(it, e);
}

/* What the index counts in the segment; zeros where it has no record of it: none of its shards was ever committed. */
static enum errc counters_read(struct node_disk *disk, struct kv_iterator *it, uint64_t number, struct index_segment *ret)
{
    struct index_key key = index_key_segment(number);
    *ret = (struct index_segment){ .kind = SEGMENT_DATA };
    move(disk, it, &key);
    bool found = disk->kv->vt->iterator_valid(it) && slice_equal(disk->kv->vt->iterator_key(it), index_key_slice(&key));
    return found ? index_segment_decode(disk->kv->vt->iterator_value(it), ret) : ERRC_OK;
}

static enum errc gaps_look(struct node_disk *disk, uint64_t number, bool asks_entries, struct gaps *gaps, bool *ret_agree, struct error *e)
{
    struct index_key first = index_key_range(number, 0);
    struct index_key end = index_key_segment(number + 1);
    struct index_segment counters = { .live_count = 0 };
    struct kv_iterator *it = disk->kv->vt->iterate(disk->kv, index_key_slice(&first), index_key_slice(&end));
    *gaps = (struct gaps){ .end = SEGMENT_HEADER_BYTES, .asks_entries = asks_entries };
    enum errc rc = ranges_walk(disk, it, number, gaps, e);
    rc = rc == ERRC_OK ? counters_read(disk, it, number, &counters) : rc;
    if (rc == ERRC_OK && !disk->kv->vt->iterator_valid(it)) {
        rc = disk->kv->vt->iterator_error(it, e);
    }
    disk->kv->vt->iterator_destroy(it);
    *ret_agree = !gaps->odd && counters.live_count == gaps->live_count && counters.live_bytes == gaps->live_bytes;
    return rc;
}

static void gaps_free(struct gaps *gaps)
{
    enc_free(&gaps->stale);
    mem_free(gaps->list);
}

/* False in `ret_agree`: the ranges are not what the counters say, even without those whose shard is not there. The segment then stays
 * as it is: damage to the log can leave it so. */
static enum errc gaps_find(struct node_disk *disk, const struct segment *segment, struct gaps *gaps, bool *ret_agree, struct error *e)
{
    enum errc rc = gaps_look(disk, segment->number, false, gaps, ret_agree, e);
    if (rc == ERRC_OK && !*ret_agree) {
        gaps_free(gaps);
        rc = gaps_look(disk, segment->number, true, gaps, ret_agree, e);
    }
    return disk_fault(disk, rc, e, FAULT_INDEX);
}

bool gaps_segment_empty(struct node_disk *disk, const struct segment *segment)
{
    struct gaps gaps;
    bool agree = false;
    struct error e = ERROR_INIT;
    enum errc rc = gaps_find(disk, segment, &gaps, &agree, &e);
    gaps_free(&gaps);
    return rc == ERRC_OK && agree && gaps.live_count == 0;
}

/* ---- the mark ---- */

struct clean {
    struct log_op log;
    uint64_t number;
    struct enc stale; /* of struct gaps */
};

/* In this order: a punch is counted before its shard is closed, and a failure is noted before the count falls. */
static bool has_no_gaps(const struct segment *segment)
{
    return segment_written(segment) && atomic_load(&segment->punches) == 0 && atomic_load(&segment->swept);
}

/* Frees are applied on this executor too, so none comes between the test and the mark. */
static void clean_note(struct log_op *log, struct kv_batch *batch)
{
    struct clean *clean = container_of(log, struct clean, log);
    for (struct dec dec = dec_of(enc_slice(&clean->stale)); dec_left(&dec) > 0;) {
        struct index_key key = index_key_range(clean->number, dec_u64(&dec));
        log->disk->kv->vt->batch_delete(batch, index_key_slice(&key));
    }
    struct segment *segment = segments_find(log->disk->segments, clean->number);
    if (segment != NULL && has_no_gaps(segment)) {
        atomic_store(&segment->clean, true);
        segment_touch(log->disk->segments, segment);
    }
}

static void clean_done(struct log_op *log, enum errc rc, struct error *e)
{
    struct clean *clean = container_of(log, struct clean, log);
    struct node_disk *disk = log->disk;
    (void)rc; /* the next start looks again */
    (void)e;
    enc_free(&clean->stale);
    mem_free(clean);
    atomic_fetch_sub(&disk->pending, 1);
}

/* Takes `stale`. */
static void clean_submit(struct node_disk *disk, const struct segment *segment, struct enc stale)
{
    struct clean *clean = mem_zalloc(sizeof(*clean));
    clean->number = segment->number;
    clean->stale = stale;
    clean->log.kind = LOG_NOTE;
    clean->log.note = clean_note;
    clean->log.done = clean_done;
    atomic_fetch_add(&disk->pending, 1);
    log_submit(disk, &clean->log);
}

void gaps_mark_clean(struct node_disk *disk, const struct segment *segment)
{
    if (!atomic_load(&segment->clean) && has_no_gaps(segment) && !segment_dead(segment)) {
        clean_submit(disk, segment, (struct enc)ENC_INIT);
    }
}

/* ---- the sweep after a start ---- */

static enum errc all_punch(struct node_disk *disk, struct segment *segment, struct gaps *gaps, struct error *e)
{
    struct env_file *file = NULL;
    enum errc rc = segment_open_own(disk, segment, 0, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const uint64_t size = atomic_load(&segment->size);
    atomic_store(&segment->sealed_end, size > gaps->end ? size : gaps->end);
    gap_add(gaps, gaps->end, size);
    for (size_t i = 0; i < gaps->count && rc == ERRC_OK; i++) {
        rc = care_punch_file(disk, file, gaps->list[i].offset, gaps->list[i].bytes, e);
    }
    /* What was preallocated behind the end goes back, too; not needed. */
    (void)disk->env->vt->truncate(disk->env, file, size > gaps->end ? size : gaps->end, NULL);
    disk->env->vt->close(disk->env, file);
    return rc;
}

static void segment_sweep(struct node_disk *disk, struct segment *segment)
{
    struct gaps gaps;
    bool agree = false;
    struct error e = ERROR_INIT;
    if (gaps_find(disk, segment, &gaps, &agree, &e) == ERRC_OK && agree) {
        enum errc rc = all_punch(disk, segment, &gaps, &e);
        if (rc == ERRC_OK) {
            atomic_store(&segment->swept, true);
            clean_submit(disk, segment, gaps.stale);
            gaps.stale = (struct enc)ENC_INIT;
        } else {
            care_punch_failed(disk, segment, rc, &e);
        }
    }
    gaps_free(&gaps);
}

static void sweep(struct node_disk *disk, uint64_t from, unsigned count)
{
    for (unsigned i = 0; i < count && disk_state(disk) != DISK_FENCED; i++) {
        struct segment *segment = segment_set_next(disk->segments, SEGMENTS_UNSWEPT, from);
        if (segment == NULL) {
            return;
        }
        segment_set_put(disk->segments, SEGMENTS_UNSWEPT, segment->number, false);
        segment_sweep(disk, segment);
    }
}

/* Interrupted uploads and unused preallocations lie in the newest segments. */
static void sweep_newest(struct node_disk *disk, void *data)
{
    (void)data;
    const uint64_t next = atomic_load(&disk->segments->next);
    const bool are_few = atomic_load(&disk->segments->set_counts[SEGMENTS_UNSWEPT]) <= SWEEPS_AT_START;
    sweep(disk, are_few ? 1 : next - SWEEPS_AT_START, SWEEPS_AT_START);
}

void gaps_enlist(struct node_disk *disk, struct segment *segment)
{
    if (atomic_load(&segment->sealed_end) == 0) {
        atomic_store(&segment->sealed_end, SEGMENT_HEADER_BYTES); /* the sweep finds the real end */
    }
    const bool needs_end = !disk->segments->can_punch && atomic_load(&segment->sealed_end) == SEGMENT_HEADER_BYTES;
    if (atomic_load(&segment->clean) && !needs_end) {
        atomic_store(&segment->swept, true);
    } else {
        segment_set_put(disk->segments, SEGMENTS_UNSWEPT, segment->number, true);
    }
}

void gaps_begin(struct node_disk *disk)
{
    disk_post(disk, disk->care_executor, sweep_newest, NULL);
}

void gaps_tick(struct node_disk *disk)
{
    sweep(disk, 1, SWEEPS_PER_TICK);
}
