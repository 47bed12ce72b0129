/*
 * Once a second for each disk: is it still the same disk, has it room, and what can be given back to it.
 *
 *   retired  segments that have left the table; deleted when the readers of their time have gone. One without a number is but a
 *            file that its segment does without; it is closed then
 */
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define DROPS_MAX                128
#define UNFLUSHED_SEGMENTS_MAX 128
#define UNHURRIED_BYTES_PER_TICK (32u << 20) /* of segments, while the disk has more room than dead bytes */
#define RETRY_MS                 20

struct punch {
    uint64_t segment, offset, bytes;
};

enum errc care_punch_file(struct node_disk *disk, struct env_file *file, uint64_t offset, uint64_t bytes, struct error *e)
{
    if (!disk->segments->can_punch) {
        return ERRC_OK;
    }
    enum errc rc = disk->env->vt->punch_hole(disk->env, file, offset, bytes, e);
    if (rc == ERRC_UNSUPPORTED) { /* then space comes back with the whole segment */
        error_clear(e);
        return ERRC_OK;
    }
    return rc;
}

void care_punch_failed(struct node_disk *disk, struct segment *segment, enum errc rc, const struct error *e)
{
    atomic_store(&segment->swept, false); /* the next start tries again */
    if (rc != ERRC_CORRUPT) {             /* a file without a header is deleted once repair has replaced its shards */
        (void)disk_fault(disk, rc, e, "punch");
    }
}

/* Releases up to 0.9 left the rest of the preallocation in a segment that was sealed during an upload. */
static void tail_release(struct node_disk *disk, struct segment *segment, struct env_file *file)
{
    struct env_stat stat;
    if (segment->may_have_tail && disk->env->vt->stat_file(disk->env, file, &stat, NULL) == ERRC_OK) {
        (void)disk->env->vt->truncate(disk->env, file, stat.size, NULL);
        segment->may_have_tail = false;
    }
}

static void punch_run(struct node_disk *disk, void *data)
{
    struct punch *punch = data;
    struct segment *segment = segments_find(disk->segments, punch->segment);
    if (segment != NULL && disk_state(disk) != DISK_FENCED) {
        struct error e = ERROR_INIT;
        struct env_file *file = NULL;
        enum errc rc = segment_open_own(disk, segment, 0, &file, &e);
        if (rc == ERRC_OK) {
            rc = care_punch_file(disk, file, punch->offset, punch->bytes, &e);
            tail_release(disk, segment, file);
            disk->env->vt->close(disk->env, file);
        }
        if (rc != ERRC_OK) {
            care_punch_failed(disk, segment, rc, &e);
        }
        atomic_fetch_sub(&segment->punches, 1);
        segment_changed(disk->segments, segment->number);
    }
    mem_free(punch);
}

void care_punch(struct node_disk *disk, uint64_t segment, uint64_t offset, uint64_t bytes)
{
    struct segment *punched = segments_find(disk->segments, segment);
    if (punched == NULL || !disk->segments->can_punch) {
        return;
    }
    atomic_fetch_add(&punched->punches, 1);
    struct punch *punch = mem_zalloc(sizeof(*punch));
    *punch = (struct punch){ .segment = segment, .offset = offset, .bytes = bytes };
    disk_post(disk, disk->care_executor, punch_run, punch);
}

void care_retire(struct node_disk *disk, struct segment *segment)
{
    segment->next_retired = disk->care.retired;
    disk->care.retired = segment;
}

/* ---- dead segments ---- */

struct drop {
    struct log_op log;
    struct segment *segment;
};

static void retire_run(struct node_disk *disk, void *data)
{
    struct segment *segment = data;
    segment_sets_leave(disk->segments, segment->number);
    victim_segment_dropped(disk, segment);
    care_retire(disk, segment);
    care_reclaim(disk);
}

/* Log executor: with this batch the segment is no longer known. */
static void drop_note(struct log_op *log, struct kv_batch *batch)
{
    struct drop *drop = container_of(log, struct drop, log);
    struct index_key key = index_key_segment(drop->segment->number);
    log->disk->kv->vt->batch_delete(batch, index_key_slice(&key));
    segments_remove(log->disk->segments, drop->segment);
}

/* The note shared a frame for which there was no room, or no file: the segment is still known, and a later tick tries again. */
static void undrop_run(struct node_disk *disk, void *data)
{
    struct segment *segment = data;
    segment->dropping = false;
    segment_changed(disk->segments, segment->number);
    disk->care.drops--;
}

static void drop_done(struct log_op *log, enum errc rc, struct error *e)
{
    struct drop *drop = container_of(log, struct drop, log);
    (void)e; /* but for these two the disk is out of service then, and the segment stays */
    if (rc == ERRC_OK) {
        disk_post(log->disk, log->disk->care_executor, retire_run, drop->segment);
    } else if (rc == ERRC_NO_SPACE || rc == ERRC_LIMIT) {
        disk_post(log->disk, log->disk->care_executor, undrop_run, drop->segment);
    }
    atomic_fetch_sub(&log->disk->pending, 1);
    mem_free(drop);
}

bool segment_written(const struct segment *segment)
{
    return atomic_load(&segment->sealed) && atomic_load(&segment->opens) == 0; /* in this order: none is opened after the seal */
}

bool segment_dead(const struct segment *segment)
{
    return segment_written(segment) && atomic_load(&segment->sealed_end) != 0 &&
           atomic_load(&segment->live_count) == 0 && atomic_load(&segment->tombstones) == 0 &&
           (segment->kind == SEGMENT_DATA || atomic_load(&segment->counted)); /* else compaction reads it first */
}

/* Another disk's file is not deleted. One with a damaged header is, because all that was stored in it has been freed. */
static bool file_may_go(struct node_disk *disk, struct segment *segment)
{
    struct error e = ERROR_INIT;
    enum errc rc = segment_check(disk, segment, &e);
    return rc == ERRC_CORRUPT || disk_fault(disk, rc, &e, "delete segment") == ERRC_OK;
}

/* Deletes what holds nothing: a segment of the log only once the index can do without replaying it, one of data only if the index
 * shows no range in it, either. */
static void care_drop_dead(struct node_disk *disk)
{
    for (unsigned i = disk->care.drops; i < DROPS_MAX; i++) {
        struct segment *segment = segment_set_next(disk->segments, SEGMENTS_DEAD, 1);
        if (segment == NULL || !file_may_go(disk, segment)) {
            return;
        }
        if (!segment_dead(segment) || segment->dropping || (segment->kind == SEGMENT_DATA && !gaps_segment_empty(disk, segment))) {
            segment_set_put(disk->segments, SEGMENTS_DEAD, segment->number, false);
            continue;
        }
        struct error e = ERROR_INIT;
        const bool needs_flush = segment->kind == SEGMENT_LOG && segment->number >= atomic_load(&disk->flushed_segment);
        if (needs_flush && disk_flush_index(disk, &e) != ERRC_OK) {
            return;
        }
        segment->dropping = true;
        segment_set_put(disk->segments, SEGMENTS_DEAD, segment->number, false);
        disk->care.drops++;
        struct drop *drop = mem_zalloc(sizeof(*drop));
        drop->segment = segment;
        drop->log.kind = LOG_NOTE;
        drop->log.note = drop_note;
        drop->log.done = drop_done;
        atomic_fetch_add(&disk->pending, 1);
        log_submit(disk, &drop->log);
    }
}

/* Returns whether it has deleted a file. */
static bool care_reap(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const unsigned drops_before = care->drops;
    if (care->retiring == NULL && care->retired != NULL) {
        care->retiring = care->retired;
        care->retired = NULL;
        care->grace_slot = grace_flip(disk->segments);
    }
    while (care->retiring != NULL && grace_over(disk->segments, care->grace_slot)) {
        struct segment *segment = care->retiring;
        struct error e = ERROR_INIT;
        const uint64_t number = segment->number;
        care->retiring = segment->next_retired;
        segment_free(disk->env, segment); /* first, because an open file keeps its space */
        if (number != 0) {
            (void)disk_fault(disk, segment_unlink(disk, number, &e), &e, "delete segment");
            care->drops--;
        }
    }
    return care->drops < drops_before;
}

/* ---- open files ---- */

/* Closes in turns what is too much; a read that needs one opens it again. */
static void care_files(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    while ((unsigned)atomic_load(&disk->segments->set_counts[SEGMENTS_OPEN]) > disk->options.segment_files_max) {
        struct segment *segment = segment_set_next(disk->segments, SEGMENTS_OPEN, care->files_from + 1);
        care->files_from = segment != NULL ? segment->number : 0;
        if (segment != NULL) {
            struct segment *shell = mem_zalloc(sizeof(*shell));
            atomic_store(&shell->file, atomic_exchange(&segment->file, NULL));
            care_retire(disk, shell);
            segment_set_put(disk->segments, SEGMENTS_OPEN, segment->number, false);
        }
    }
}

/* ---- the tick ---- */

static void segment_sort(struct node_disk *disk, struct segment *segment)
{
    if (!segment_written(segment) || segment->dropping) {
        return;
    }
    if (segment->direct != NULL) {
        disk->env->vt->close(disk->env, segment->direct);
        segment->direct = NULL;
    }
    segment_set_put(disk->segments, SEGMENTS_OPEN, segment->number, atomic_load(&segment->file) != NULL);
    if (disk->is_read_only) {
        return; /* so no segment is ever chosen to be deleted, compacted or marked */
    }
    segment_set_put(disk->segments, SEGMENTS_DEAD, segment->number, segment_dead(segment));
    victim_sort(disk, segment);
    if (segment->kind == SEGMENT_DATA) {
        gaps_mark_clean(disk, segment);
    }
}

static void care_sort_changed(struct node_disk *disk)
{
    for (struct segment *segment = segment_set_next(disk->segments, SEGMENTS_CHANGED, 1); segment != NULL;
         segment = segment_set_next(disk->segments, SEGMENTS_CHANGED, segment->number + 1)) {
        segment_set_put(disk->segments, SEGMENTS_CHANGED, segment->number, false); /* first, so that no later change is lost */
        segment_sort(disk, segment);
    }
}

/* A start after a crash opens every segment that the index has lost, and one memtable can describe thousands. */
static void care_flush_index(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const uint64_t next = atomic_load(&disk->segments->next);
    if (care->unflushed_at_start + next - care->flushed_next >= UNFLUSHED_SEGMENTS_MAX && disk_flush_index_if_room(disk)) {
        care->flushed_next = next;
        care->unflushed_at_start = 0;
    }
}

static void compaction_begin(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const bool is_urgent = admit_pressure_percent(disk) > 0 || atomic_load(&disk->segments->dead_bytes) > disk_free_bytes(disk, false);
    if (care->compaction_failed || (!is_urgent && care->paced_bytes >= UNHURRIED_BYTES_PER_TICK)) {
        return;
    }
    struct segment *segment = victim_pick(disk);
    if (segment == NULL) {
        return;
    }
    care->paced_bytes += is_urgent ? 0 : atomic_load(&segment->sealed_end);
    care->is_compacting = true;
    atomic_fetch_add(&disk->pending, 1);
    if (segment->kind == SEGMENT_LOG) {
        compact_start(disk, segment);
    } else {
        relocate_start(disk, segment);
    }
}

void care_compaction_ended(struct node_disk *disk, bool failed)
{
    ASSERT(disk->care.is_compacting);
    disk->care.is_compacting = false;
    disk->care.compaction_failed = failed;
    care_reclaim(disk);
    atomic_fetch_sub(&disk->pending, 1);
}

static void reclaim_step(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    struct error e = ERROR_INIT;
    care_sort_changed(disk);
    care_files(disk);
    const bool has_deleted = care_reap(disk);
    if (disk->is_read_only) {
        return;
    }
    const bool frees_are_hidden = has_deleted && care->drops == 0 && disk->pins_extents && admit_pressure_percent(disk) > 0;
    const bool commits = frees_are_hidden || admit_wants_commit(disk);
    uint64_t committed_bytes = 0;
    if (commits) {
        committed_bytes = atomic_load(&disk->admission.unseen_bytes);
        disk->env->vt->commit_frees(disk->env, disk->path);
    }
    if ((commits || has_deleted || disk->admission.head != NULL) && disk_check_space(disk, &e) != ERRC_OK) {
        return; /* the tick judges the disk */
    }
    atomic_fetch_sub(&disk->admission.unseen_bytes, committed_bytes); /* only now does the measurement include them */
    admit_release(disk); /* before the next choice, which is less selective while writers wait */
    if (!care->is_compacting) {
        care_drop_dead(disk);
    }
    if (!care->is_compacting && care->drops == 0 && disk_readable(disk)) {
        compaction_begin(disk);
    }
}

static void retry_run(struct task *task)
{
    struct node_disk *disk = container_of(task, struct node_disk, care.retry.task);
    disk->care.retry_is_set = false;
    care_reclaim(disk);
    atomic_fetch_sub(&disk->pending, 1);
}

void care_reclaim(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const bool is_in_service = disk_readable(disk) && !atomic_load(&disk->closing);
    if (is_in_service) {
        reclaim_step(disk);
    }
    admit_review(disk);
    const bool awaits_readers = is_in_service && (care->retiring != NULL || care->retired != NULL);
    if (!care->retry_is_set && (awaits_readers || disk->admission.head != NULL)) {
        care->retry_is_set = true;
        care->retry.task.run = retry_run;
        atomic_fetch_add(&disk->pending, 1);
        timer_start(disk->care_executor, &care->retry, RETRY_MS);
    }
}

/*
 * A fenced disk whose folder went (unmounted, moved, shut off) and is there again may be opened anew, as by a restart. One
 * whose folder stayed does not come back by itself: a write or a sync of it failed, and the next one may too.
 */
static void care_look_for_return(struct node_disk *disk)
{
    const bool was_gone = atomic_load(&disk->gone); /* first: a look that began before an unmount proves no return */
    atomic_store(&disk->is_back, disk_folder_is_there(disk) && was_gone && atomic_load(&disk->closed));
}

void care_tick(struct task *task)
{
    struct node_disk *disk = container_of(task, struct node_disk, care.tick);
    struct error e = ERROR_INIT;
    if (disk_state(disk) == DISK_FENCED) {
        care_look_for_return(disk);
    }
    if (disk_readable(disk)) {
        enum errc rc = disk_check_identity(disk, &e);
        if (rc == ERRC_OK) {
            rc = disk_check_space(disk, &e);
        }
        (void)disk_fault(disk, rc, &e, "check");
    }
    if (disk_readable(disk)) {
        data_expire(disk); /* a full disk is sent no SHARD_OPEN that would do it */
        care_flush_index(disk);
        gaps_tick(disk);
        disk->care.compaction_failed = false;
        disk->care.paced_bytes = bytes_above(disk->care.paced_bytes, UNHURRIED_BYTES_PER_TICK);
        care_reclaim(disk);
    }
    atomic_store(&disk->care_posted, false);
    atomic_fetch_sub(&disk->pending, 1);
}

/* What was retired and not deleted yet is found dead again at the next start. */
void care_close(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    while (care->retiring != NULL || care->retired != NULL) {
        struct segment **list = care->retiring != NULL ? &care->retiring : &care->retired;
        struct segment *segment = *list;
        *list = segment->next_retired;
        segment_free(disk->env, segment);
    }
}
