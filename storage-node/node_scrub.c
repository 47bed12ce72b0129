/*
 * Scrub: reads every shard in the order of names and checks record, header and cells, within a bandwidth.
 * Where it stopped is kept in the index, so that a restart goes on there; losing the last stretch is harmless.
 *
 * Each step divides the work that is left by the time that is left, so the scrub makes up for downtime and for a busy disk.
 * Between two passes it does not touch the disk, which may then sleep.
 */
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "storage-node/node_spans.h"

#include <sys/param.h>

#define SAVE_EVERY_NS     (30 * UINT64_C(1000000000))
#define RETRY_MS          30000 /* after a step that failed; also between two passes if there is no period */
#define REPORT_AGAIN_MS   2000  /* after a report of damage was refused */
#define STEP_DELAY_MS_MAX 60000
#define FIND_BYTES (64u << 10)  /* finding a shard takes as long as reading and checking so many bytes: many are small */
#define FLUSH_EVERY_NS    (600 * UINT64_C(1000000000)) /* on an idle disk nothing else makes the cursor durable */
#define AIM_PERCENT       80                           /* of the period; the rest is a margin */
#define STEPS_PER_SECOND  8
#define STEP_SHARDS_MAX   64
#define STEP_ROWS_MAX     1024
#define STEP_COST_MAX     (32u << 20)          /* repair waits for the same executor */
#define RATE_MAX          (UINT64_C(16) << 30) /* bytes a second: more than any disk delivers */
#define WORK_PER_REST     3                    /* however late it is, the scrub leaves the disk alone for a quarter of the time */
#define BUSY_GAP_NS       UINT64_C(500000000)  /* a disk is busy if it reads for clients, or syncs, more often than this */
#define BUSY_RATE_DIVISOR 16                   /* of the least rate, while others use the disk */
#define DAY_MS            UINT64_C(86400000)
#define YEAR_BYTES_MAX    UINT64_C(150000000000000) /* of the 180 TB that hard disks are rated for at least; the rest is for clients */
#define PERIOD_DAYS_MAX   90                        /* what needs longer is an array, whose disks share the reads */
#define CLOCK_SLACK_MS    1000

static uint64_t excess(uint64_t value, uint64_t bound)
{
    return value > bound ? value - bound : 0;
}

/* ---- time ---- */

/*
 * The scrub's clock is the wall clock of the disk's opening plus the time measured since, so that setting the wall clock neither starts
 * nor delays a pass. All times in memory are by this clock. They are converted when they are stored or shown.
 */
static uint64_t clock_ms(const struct node_disk *disk)
{
    return atomic_load(&disk->scrub_boot_ms) + env_now_ns(disk->env) / 1000000;
}

/* 0 stays 0, which means "never". */
static uint64_t clock_to_wall(const struct node_disk *disk, uint64_t time_ms)
{
    const uint64_t own_ms = clock_ms(disk), wall_ms = env_wall_ms(disk->env);
    if (time_ms == 0 || excess(own_ms, wall_ms) + excess(wall_ms, own_ms) < CLOCK_SLACK_MS) {
        return time_ms;
    }
    return MAX(excess(time_ms + wall_ms, own_ms), 1);
}

static uint64_t period_ms(const struct node_disk *disk)
{
    const uint64_t days = howmany(atomic_load(&disk->total_bytes), YEAR_BYTES_MAX / 365);
    const uint64_t least_ms = disk->options.limits_scrub_reads ? MIN(days, PERIOD_DAYS_MAX) * DAY_MS : 0;
    return MAX(disk->options.scrub_period_ms, least_ms);
}

static bool pass_is_under_way(const struct node_disk *disk)
{
    return disk->care.pace.segment_end != 0;
}

/* Between two passes. If it is not known when the last one began, the next is due. */
static uint64_t next_pass_ms(const struct node_disk *disk)
{
    const uint64_t began_ms = disk->care.pace.since_wall_ms;
    if (began_ms == 0) {
        return clock_ms(disk);
    }
    return period_ms(disk) > 0 ? began_ms + period_ms(disk) : disk->care.scrub.pass_wall_ms + RETRY_MS;
}

/* ---- what is stored and shown ---- */

struct scrub_save {
    struct log_op log;
    bool flushes;
    struct index_scrub scrub;
    struct index_pace pace;
};

static void save_note(struct log_op *log, struct kv_batch *batch)
{
    struct scrub_save *save = container_of(log, struct scrub_save, log);
    struct index_key key = index_key_scrub();
    struct enc value = ENC_INIT;
    index_scrub_encode(&value, &save->scrub);
    log->disk->kv->vt->batch_put(batch, index_key_slice(&key), enc_slice(&value));
    key = index_key_pace();
    enc_reset(&value);
    index_pace_encode(&value, &save->pace);
    log->disk->kv->vt->batch_put(batch, index_key_slice(&key), enc_slice(&value));
    enc_free(&value);
}

static void flush_run(struct node_disk *disk, void *data)
{
    (void)data;
    if (disk_readable(disk)) {
        (void)disk_flush_index_if_room(disk); /* without it, a crash only repeats the end of the pass */
    }
}

static void save_done(struct log_op *log, enum errc rc, struct error *e)
{
    (void)e; /* the disk is out of service then */
    struct node_disk *disk = log->disk;
    struct scrub_save *save = container_of(log, struct scrub_save, log);
    if (rc == ERRC_OK && save->flushes) {
        disk_post(disk, disk->care_executor, flush_run, NULL);
    }
    mem_free(save);
    atomic_fetch_sub(&disk->pending, 1);
}

static void scrub_save(struct node_disk *disk, bool flushes)
{
    struct scrub_save *save = mem_zalloc(sizeof(*save));
    save->flushes = flushes;
    save->scrub = disk->care.scrub;
    save->scrub.pass_wall_ms = clock_to_wall(disk, save->scrub.pass_wall_ms);
    save->pace = disk->care.pace;
    save->pace.since_wall_ms = clock_to_wall(disk, save->pace.since_wall_ms);
    save->log.kind = LOG_NOTE;
    save->log.note = save_note;
    save->log.done = save_done;
    disk->care.scrub_saved_ns = env_now_ns(disk->env);
    atomic_fetch_add(&disk->pending, 1);
    log_submit(disk, &save->log);
}

static void scrub_publish(struct node_disk *disk)
{
    const struct index_pace *pace = &disk->care.pace;
    const bool is_under_way = pass_is_under_way(disk);
    const uint64_t begin_ms = is_under_way ? pace->since_wall_ms : next_pass_ms(disk);
    atomic_store(&disk->scrub_shards, pace->shards);
    atomic_store(&disk->scrub_bytes, pace->bytes);
    atomic_store(&disk->scrub_next_ms, is_under_way ? 0 : begin_ms);
    atomic_store(&disk->scrub_due_ms, period_ms(disk) > 0 ? begin_ms + period_ms(disk) : 0);
    atomic_store(&disk->scrub_pass_ms, disk->care.scrub.pass_wall_ms);
}

struct node_scrub_view scrub_view(const struct node_disk *disk)
{
    const uint64_t due_ms = atomic_load(&disk->scrub_due_ms), next_ms = atomic_load(&disk->scrub_next_ms);
    return (struct node_scrub_view){
        .pass_wall_ms = clock_to_wall(disk, atomic_load(&disk->scrub_pass_ms)),
        .shards = atomic_load(&disk->scrub_shards),
        .bytes = atomic_load(&disk->scrub_bytes),
        .shards_there = atomic_load(&disk->shard_count),
        .damaged = atomic_load(&disk->damage_count),
        .bytes_per_second = next_ms == 0 ? atomic_load(&disk->scrub_rate) : 0,
        .period_ms = period_ms(disk),
        .next_wall_ms = clock_to_wall(disk, next_ms),
        .due_wall_ms = clock_to_wall(disk, due_ms),
        .overdue_s = due_ms > 0 && disk_readable(disk) ? excess(clock_ms(disk), due_ms) / 1000 : 0,
    };
}

/* A time in the future means that the clock is wrong now or was wrong then. Waiting for it could postpone the scrub for years. */
static void schedule_resume(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const uint64_t now_ms = env_wall_ms(disk->env);
    atomic_store(&disk->scrub_boot_ms, now_ms - env_now_ns(disk->env) / 1000000); /* may wrap, like the sum in clock_ms() */
    care->scrub.pass_wall_ms = MIN(care->scrub.pass_wall_ms, now_ms);
    if (care->pace.since_wall_ms > now_ms) {
        care->pace.since_wall_ms = pass_is_under_way(disk) ? now_ms : 0;
    }
    care->scrub_began_ms = care->pace.since_wall_ms;
}

enum errc scrub_load(struct node_disk *disk, struct error *e)
{
    struct care_state *care = &disk->care;
    enum errc rc = index_load_value(disk, index_key_scrub(), e);
    if (rc == ERRC_OK) {
        rc = index_scrub_decode(enc_slice(&disk->log.value), &care->scrub);
    }
    if (rc == ERRC_OK) {
        rc = index_load_value(disk, index_key_pace(), e);
    }
    if (rc == ERRC_OK) {
        rc = index_pace_decode(enc_slice(&disk->log.value), &care->pace);
    }
    if (pass_is_under_way(disk) && care->pace.since_wall_ms + CLOCK_SLACK_MS < care->scrub.pass_wall_ms) {
        care->pace = (struct index_pace){ .since_wall_ms = 0 }; /* an older release has completed that pass */
    }
    schedule_resume(disk);
    scrub_publish(disk);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* ---- the pace ---- */

uint64_t scrub_cost(const struct index_entry *entry)
{
    return index_entry_log_bytes(entry) + index_entry_data_bytes(entry) + FIND_BYTES;
}

static void pace_update(struct node_disk *disk)
{
    struct index_pace *pace = &disk->care.pace;
    /* A freed shard may have been checked already. Assuming so can only make the pass end early. */
    pace->done_cost = excess(pace->done_cost, atomic_exchange(&disk->scrub_freed_cost, 0));
}

static bool disk_was_busy(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    const uint64_t work = atomic_load(&disk->client_reads) + atomic_load(&disk->fsync_count), now_ns = env_now_ns(disk->env);
    const bool was_busy = work - care->scrub_seen_work > 1 + (now_ns - care->scrub_seen_ns) / BUSY_GAP_NS;
    care->scrub_seen_work = work;
    care->scrub_seen_ns = now_ns;
    return was_busy;
}

/* Beside clients, the scrub does little more than its deadline requires. */
static uint64_t pace_rate(struct node_disk *disk)
{
    const struct care_state *care = &disk->care;
    if (period_ms(disk) == 0) {
        return care->scrub_bytes_per_second;
    }
    const uint64_t least_rate = disk_was_busy(disk) ? care->scrub_bytes_per_second / BUSY_RATE_DIVISOR + 1 : care->scrub_bytes_per_second;
    const uint64_t total_cost = atomic_load(&disk->segments->live_bytes) + atomic_load(&disk->shard_count) * FIND_BYTES;
    const uint64_t aim_ms = care->pace.since_wall_ms + period_ms(disk) * AIM_PERCENT / 100;
    const uint64_t left_ms = excess(aim_ms, clock_ms(disk));
    const uint64_t needed = left_ms > 0 ? excess(total_cost, care->pace.done_cost) * 1000 / left_ms : RATE_MAX;
    if (needed > RATE_MAX) {
        return RATE_MAX;
    }
    return needed > least_rate ? needed : least_rate;
}

/* The time for reading, and for waiting behind other work, is part of the step's time. */
static uint64_t pace_delay_ms(struct node_disk *disk, uint64_t began_ns, uint64_t step_ns)
{
    struct care_state *care = &disk->care;
    const uint64_t now_ns = env_now_ns(disk->env);
    const bool is_on_schedule = care->scrub_step_ns <= began_ns && began_ns - care->scrub_step_ns < step_ns;
    care->scrub_step_ns = (is_on_schedule ? care->scrub_step_ns : began_ns) + step_ns;
    const uint64_t wait_ns = excess(care->scrub_step_ns, now_ns);
    const uint64_t rest_ns = (now_ns - began_ns) / WORK_PER_REST;
    return (wait_ns > rest_ns ? wait_ns : rest_ns) / 1000000 + 1;
}

/* ---- a step ---- */

struct step {
    struct shard_name names[STEP_SHARDS_MAX];
    unsigned count;
    uint64_t cost; /* of those; that of the progress includes the shards that were skipped */
    struct scrub_progress progress;
    bool has_found_damage;
    struct spans spans;
};

static struct shard_name name_after(struct shard_name name)
{
    if (name.index < UINT8_MAX) {
        name.index++;
        return name;
    }
    name.index = 0;
    for (size_t i = ID_BYTES; i-- > 0;) {
        if (++name.extent.bytes[i] != 0) {
            break;
        }
    }
    return name;
}

/* Shards that were written during the pass wait for the next one, or fast writers could keep it from ever ending. Compaction has
 * checked those that it moved. */
static void step_add(const struct node_disk *disk, struct step *step, struct shard_name name, const struct index_entry *entry)
{
    step->progress.next = name_after(name);
    step->progress.cost += scrub_cost(entry);
    if ((entry->large ? entry->data_segment : entry->log_segment) >= disk->care.pace.segment_end) {
        return;
    }
    step->names[step->count++] = name;
    step->cost += scrub_cost(entry);
    shard_plan_reads(entry, &step->spans);
}

static enum errc step_fill(struct node_disk *disk, struct kv_iterator *it, uint64_t cost_max, struct step *step, struct error *e)
{
    const struct kv_vt *vt = disk->kv->vt;
    for (unsigned rows = 0; vt->iterator_valid(it); rows++, vt->iterator_next(it)) {
        if (rows == STEP_ROWS_MAX || step->count == STEP_SHARDS_MAX || step->cost > cost_max) {
            return ERRC_OK;
        }
        struct shard_name name;
        struct index_entry entry;
        if (!shard_name_from_key(vt->iterator_key(it), &name) || index_entry_decode(vt->iterator_value(it), &entry) != ERRC_OK) {
            return error_set(e, ERRC_CORRUPT, "index entry of %s", disk->path);
        }
        step_add(disk, step, name, &entry);
    }
    step->progress.ends_pass = true;
    return vt->iterator_error(it, e);
}

/* The next shards from the cursor on. */
static enum errc step_plan(struct node_disk *disk, uint64_t cost_max, struct step *step)
{
    const struct kv_vt *vt = disk->kv->vt;
    struct error e = ERROR_INIT;
    struct index_key from = index_key_shard(&disk->care.scrub.next);
    struct index_key end = index_key_end('x');
    unsigned call = watch_begin(&disk->watch);
    struct kv_iterator *it = vt->iterate(disk->kv, index_key_slice(&from), index_key_slice(&end));
    vt->iterator_seek(it, index_key_slice(&from));
    enum errc rc = step_fill(disk, it, cost_max < STEP_COST_MAX ? cost_max : STEP_COST_MAX, step, &e);
    vt->iterator_destroy(it);
    watch_end(&disk->watch, call);
    return disk_fault(disk, rc, &e, FAULT_INDEX);
}

/* An error means that the shard could not be checked. */
static enum errc scrub_shard(struct node_disk *disk, const struct shard_name *name, struct step *step)
{
    struct shard_check check = { .memory = ENC_INIT, .spans = &step->spans };
    struct index_entry entry = { .shard_bytes = 0 };
    struct error e = ERROR_INIT;
    enum errc rc = shard_verify(disk, name, true, &check, &entry, &e);
    enc_free(&check.memory);
    if (rc == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    if (rc == ERRC_CORRUPT) {
        disk_report_corrupt(disk, name->extent, name->index);
        step->has_found_damage = true;
    } else if (rc != ERRC_OK) {
        return disk_fault(disk, rc, &e, "scrub");
    }
    step->progress.shards++;
    step->progress.bytes += (uint64_t)entry.shard_bytes + entry.meta_bytes + RECORD_HEADER_BYTES;
    return ERRC_OK;
}

static enum errc step_run(struct node_disk *disk, uint64_t rate, struct step *step)
{
    enum errc rc = step_plan(disk, rate / STEPS_PER_SECOND, step);
    for (unsigned i = 0; i < step->count && rc == ERRC_OK; i++) {
        rc = atomic_load(&disk->closing) ? ERRC_CANCELED : scrub_shard(disk, &step->names[i], step);
    }
    spans_free(&step->spans);
    return rc;
}

static void step_record(struct node_disk *disk, const struct scrub_progress *progress)
{
    struct care_state *care = &disk->care;
    care->scrub.next = progress->next;
    care->pace.done_cost += progress->cost;
    care->pace.shards += progress->shards;
    care->pace.bytes += progress->bytes;
    if (env_now_ns(disk->env) - care->scrub_saved_ns >= SAVE_EVERY_NS) {
        scrub_save(disk, false);
    }
    scrub_publish(disk);
}

static void scrub_flush(struct node_disk *disk)
{
    const uint64_t now_ns = env_now_ns(disk->env);
    if (now_ns - disk->care.scrub_flushed_ns >= FLUSH_EVERY_NS && disk_flush_index_if_room(disk)) {
        disk->care.scrub_flushed_ns = now_ns;
    }
}

/* A pass under way keeps its deadline: beginning again must not hide that a disk is late. */
static void pass_begin(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    care->scrub_began_ms = clock_ms(disk);
    if (!pass_is_under_way(disk)) {
        care->pace.since_wall_ms = care->scrub_began_ms;
        care->scrub_flushed_ns = env_now_ns(disk->env);
    }
    care->held_step.is_waiting = false;
    care->scrub.next = (struct shard_name){ .index = 0 };
    care->pace = (struct index_pace){ .since_wall_ms = care->pace.since_wall_ms, .segment_end = atomic_load(&disk->segments->next) };
    ASSERT(pass_is_under_way(disk));
    scrub_publish(disk);
}

/* The flush makes the end durable, because nothing may touch the disk for a long time now. */
static void pass_end(struct node_disk *disk)
{
    struct care_state *care = &disk->care;
    care->scrub = (struct index_scrub){ .pass_wall_ms = clock_ms(disk) };
    care->pace = (struct index_pace){ .since_wall_ms = care->scrub_began_ms };
    scrub_publish(disk);
    scrub_save(disk, true);
}

static uint64_t rest_ms(const struct node_disk *disk)
{
    const uint64_t next_ms = next_pass_ms(disk);
    return excess(next_ms, clock_ms(disk));
}

static uint64_t retry_ms(const struct node_disk *disk)
{
    const uint64_t tenth_ms = period_ms(disk) / 10;
    return tenth_ms > 0 && tenth_ms < RETRY_MS ? tenth_ms : RETRY_MS;
}

/* Returns the time until the next step. */
static uint64_t step_finish(struct node_disk *disk, const struct scrub_progress *progress, uint64_t delay_ms)
{
    if (progress->ends_pass) {
        pass_end(disk);
        return rest_ms(disk);
    }
    step_record(disk, progress);
    return delay_ms;
}

/* A refused report would be lost until the next pass, which may be months away, so the cursor stays and the step is repeated. */
static uint64_t held_step_settle(struct node_disk *disk)
{
    struct held_step *held = &disk->care.held_step;
    if (node_has_pending_callbacks(disk->node)) {
        return 1;
    }
    held->is_waiting = false;
    if (node_refused_reports(disk->node) != held->refused_before) {
        return REPORT_AGAIN_MS;
    }
    return step_finish(disk, &held->progress, 1);
}

/* Returns the time until the next one. */
static uint64_t scrub_step(struct node_disk *disk)
{
    if (disk->care.missing.is_searching) {
        return missing_search_step(disk) == ERRC_OK ? 1 : retry_ms(disk);
    }
    if (disk->care.held_step.is_waiting) {
        return held_step_settle(disk);
    }
    if (!pass_is_under_way(disk) && rest_ms(disk) > 0) {
        scrub_publish(disk); /* the period follows the size of the file system */
        return rest_ms(disk);
    }
    if (!pass_is_under_way(disk)) {
        pass_begin(disk);
    }
    scrub_flush(disk);
    pace_update(disk);
    const uint64_t began_ns = env_now_ns(disk->env);
    const uint64_t rate = pace_rate(disk);
    atomic_store(&disk->scrub_rate, rate);
    const uint64_t refused_before = node_refused_reports(disk->node);
    struct step step = { .count = 0 };
    if (step_run(disk, rate, &step) != ERRC_OK) {
        return retry_ms(disk);
    }
    const uint64_t delay_ms = pace_delay_ms(disk, began_ns, step.cost * 1000000000 / rate);
    if (step.has_found_damage) {
        disk->care.held_step = (struct held_step){ .is_waiting = true, .refused_before = refused_before, .progress = step.progress };
        return delay_ms;
    }
    return step_finish(disk, &step.progress, delay_ms);
}

static void scrub_tick(struct task *task)
{
    struct node_disk *disk = container_of(task, struct node_disk, care.scrub_timer.task);
    struct care_state *care = &disk->care;
    if (care->scrub_bytes_per_second == 0 || !disk_readable(disk) || atomic_load(&disk->closing)) {
        care->scrub_running = false;
        atomic_fetch_sub(&disk->pending, 1);
        return;
    }
    uint64_t delay_ms = scrub_step(disk);
    timer_start(disk->care_executor, &care->scrub_timer,
                delay_ms < STEP_DELAY_MS_MAX ? delay_ms : STEP_DELAY_MS_MAX);
}

/* Care executor; also when the disk has come into service, later than it was told to scrub. */
static void scrub_begin(struct node_disk *disk, void *data)
{
    (void)data;
    struct care_state *care = &disk->care;
    if (care->scrub_bytes_per_second > 0 && !care->scrub_running && disk_readable(disk)) {
        care->scrub_running = true;
        care->scrub_flushed_ns = env_now_ns(disk->env);
        atomic_fetch_add(&disk->pending, 1);
        care->scrub_timer.task.run = scrub_tick;
        care->scrub_timer.executor = disk->care_executor;
        timer_start(disk->care_executor, &care->scrub_timer, 0);
    }
}

static void scrub_set_run(struct node_disk *disk, void *data)
{
    struct care_state *care = &disk->care;
    uint64_t *bytes_per_second = data;
    care->scrub_bytes_per_second = *bytes_per_second;
    mem_free(bytes_per_second);
    if (care->scrub_bytes_per_second == 0 && care->scrub_running) {
        timer_stop(disk->care_executor, &care->scrub_timer);
        care->scrub_running = false;
        if (disk_readable(disk)) {
            scrub_save(disk, false);
        }
        atomic_fetch_sub(&disk->pending, 1);
    }
    scrub_begin(disk, NULL);
}

void scrub_opened(struct node_disk *disk)
{
    disk_post(disk, disk->care_executor, scrub_begin, NULL);
}

void scrub_set(struct node_disk *disk, uint64_t bytes_per_second)
{
    uint64_t *value = mem_alloc(sizeof(*value));
    *value = bytes_per_second;
    disk_post(disk, disk->care_executor, scrub_set_run, value);
}

static void scrub_again_run(struct node_disk *disk, void *data)
{
    (void)data;
    if (!disk_readable(disk)) {
        return; /* the start may be loading the cursor */
    }
    pass_begin(disk);
    if (disk->care.scrub_running) {
        timer_start(disk->care_executor, &disk->care.scrub_timer, 0);
    }
}

void scrub_again(struct node_disk *disk)
{
    disk_post(disk, disk->care_executor, scrub_again_run, NULL);
}
