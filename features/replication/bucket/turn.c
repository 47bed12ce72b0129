#include "features/replication/bucket/turn.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/replication/bucket/rule_rights.h"
#include "features/replication/bucket/site_state.h"
#include "features/replication/bucket/stand_by_compare.h"
#include "features/service/service_context.h"
#include "features/service/wait.h"

#include <stdio.h>

#define PAGE_CHANGES 500
#define PAGE_ROWS 500
#define STRIKES_MAX 10
#define TIER_STRIKES_MAX 3
#define CHECK_NS UINT64_C(500000000)
#define TURN_NS UINT64_C(5000000000) /* then no further key is begun: what is done is told, and other buckets have their turns */

/* Keys with their items, in the order in which they are begun. */
struct work {
    struct batch *batches;
    uint64_t *places;                /* of each: the cursor before its first change */
    size_t count;
    _Atomic size_t next;
    _Atomic unsigned running;
    _Atomic int reason;              /* the first reason to wait */
    uint64_t until_ns;
    struct waiter waiter;
};

struct run {
    struct turn *turn;
    char name[META_REPLICA_READER_BYTES];
    struct slice reader;
    struct meta_call call;
    const struct meta_changes_reply *page;
    struct errand errand;
    struct rule_rights rights;
    struct progress progress;
    uint64_t cursor, dropped;
    bool has_failed;                 /* a version was marked so */
    uint64_t standby_until_ms;       /* earlier changes with the cause REPLICA may come from a site's mirror */
    struct work work;
};

static uint64_t wall_ms(const struct run *run)
{
    return env_wall_ms(run->turn->partner->shop->caller.env);
}

static void failure_note(struct run *run, enum reason reason, const char *problem)
{
    if (!atomic_load(&run->turn->partner->stops)) {
        run->progress.failures[reason]++;
        run->progress.reason = (uint8_t)reason;
        (void)snprintf(run->progress.problem, sizeof(run->progress.problem), "%s", problem);
    }
}

static void wait_note(struct run *run, enum reason reason, const char *problem)
{
    if (run->turn->reason == REASON_NONE) {
        run->turn->reason = reason;
        (void)snprintf(run->turn->problem, sizeof(run->turn->problem), "%s", problem);
        failure_note(run, reason, problem);
    }
}

/* ---- work ---- */

static struct batch *batch_add(struct work *work, struct slice key, uint64_t place)
{
    work->batches = mem_realloc(work->batches, (work->count + 1) * sizeof(*work->batches));
    work->places = mem_realloc(work->places, (work->count + 1) * sizeof(*work->places));
    work->places[work->count] = place;
    work->batches[work->count] = (struct batch){ .key = slice_of(memcpy(mem_alloc(key.len), key.data, key.len), key.len) };
    return &work->batches[work->count++];
}

static void item_add(struct batch *batch, const struct item *item)
{
    if ((batch->count & (batch->count - 1)) == 0) {
        batch->items = mem_realloc(batch->items, (batch->count > 0 ? 2 * batch->count : 1) * sizeof(*item));
    }
    batch->items[batch->count++] = *item;
}

static void work_end(struct work *work)
{
    for (size_t i = 0; i < work->count; i++) {
        mem_free((void *)(uintptr_t)work->batches[i].key.data);
        mem_free(work->batches[i].items);
    }
    mem_free(work->batches);
    mem_free(work->places);
    memset(work, 0, sizeof(*work));
}

struct shift {
    struct task task;
    struct run *run;
    struct lane *lane;
    enum reason waits, passed;       /* the reason that it ended for; the last one that it passed a version over for */
    char problem[ERROR_TEXT_BYTES];  /* of the latter */
};

static void passed_note(struct shift *shift, const struct batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct item *item = &batch->items[i];
        if (item->reason != REASON_NONE) {
            LOG_WARN(log_event("replication_failed"), log_text("remote", shift->lane->partner->name), log_slice("bucket", shift->run->errand.bucket),
                     log_slice("key", batch->key), log_text("reason", reason_word(item->reason)), log_text("error", shift->lane->passed_problem));
            shift->passed = item->reason;
            memcpy(shift->problem, shift->lane->passed_problem, sizeof(shift->problem));
        }
    }
}

static void shift_run(struct task *task)
{
    struct shift *shift = container_of(task, struct shift, task);
    struct work *work = &shift->run->work;
    struct partner *partner = shift->lane->partner;
    while (atomic_load(&work->reason) == REASON_NONE && !atomic_load(&partner->stops) &&
           env_now_ns(partner->shop->caller.env) < work->until_ns) {
        size_t at = atomic_fetch_add(&work->next, 1);
        if (at >= work->count) {
            break;
        }
        shift->waits = lane_work(shift->lane, &work->batches[at]);
        passed_note(shift, &work->batches[at]);
        if (shift->waits != REASON_NONE) {
            atomic_store(&work->reason, (int)shift->waits);
        }
    }
    if (atomic_fetch_sub(&work->running, 1) == 1) {
        waiter_wake(&work->waiter, ERRC_OK);
    }
}

/* A mirror deletes and overwrites: it must not reach another site than its own, nor one that is further than this one. */
static enum reason stand_by_check(struct lane *lane)
{
    struct partner *partner = lane->partner;
    const struct journal_shop *shop = partner->shop;
    struct error e = ERROR_INIT;
    uint64_t now_ns = env_now_ns(shop->caller.env);
    if (now_ns < partner->checked_ns) {
        return REASON_NONE;
    }
    if (!shop->mirror_check(shop->process, lane->remote, &e)) {
        return lane_fail(lane, REASON_AWAY, "%s", e.text);
    }
    partner->checked_ns = now_ns + CHECK_NS;
    return REASON_NONE;
}

static bool probe(struct run *run)
{
    struct turn *turn = run->turn;
    enum reason reason = turn->slot == META_SLOT_MIRROR ? stand_by_check(&turn->lanes[0])
                                                        : rule_rights_open(&run->rights, &turn->lanes[0], run->page->destination.edition);
    reason = reason != REASON_NONE || turn->habit.is_probed ? reason : lane_probe(&turn->lanes[0], &turn->habit.is_cairn);
    if (reason == REASON_NONE && !turn->habit.is_cairn) {
        reason = lane_terms_read(&turn->lanes[0], &run->errand.terms);
    }
    turn->habit.is_probed = reason == REASON_NONE;
    run->errand.is_cairn = turn->habit.is_cairn;
    if (reason != REASON_NONE) {
        turn->habit.strikes = 0;
        wait_note(run, reason, turn->lanes[0].problem);
    }
    return reason == REASON_NONE;
}

/* Returns how many keys are done, from the first on. */
static size_t work_do(struct run *run)
{
    struct turn *turn = run->turn;
    struct work *work = &run->work;
    struct shift shifts[REMOTE_PARALLEL_MAX];
    size_t done = 0, count = work->count < turn->partner->lane_count ? work->count : turn->partner->lane_count;
    if (count == 0 || !probe(run)) {
        return 0;
    }
    work->until_ns = env_now_ns(turn->partner->shop->caller.env) + TURN_NS;
    atomic_store(&work->running, (unsigned)count);
    waiter_init(&work->waiter);
    for (size_t i = 0; i < count; i++) {
        shifts[i] = (struct shift){ .task.run = shift_run, .run = run, .lane = &turn->lanes[i] };
        executor_post(turn->threads, &shifts[i].task);
    }
    (void)waiter_wait(&work->waiter); /* always OK */
    for (size_t i = 0; i < count; i++) {
        if (shifts[i].waits != REASON_NONE) {
            wait_note(run, shifts[i].waits, shifts[i].lane->problem);
        } else if (shifts[i].passed != REASON_NONE && turn->reason == REASON_NONE) {
            run->progress.reason = (uint8_t)shifts[i].passed;
            memcpy(run->progress.problem, shifts[i].problem, sizeof(shifts[i].problem));
        }
    }
    while (done < work->count && work->batches[done].is_done) {
        done++;
    }
    turn->habit.strikes = done == 0 && turn->reason != REASON_NONE ? turn->habit.strikes + 1 : 0;
    return done;
}

/* ---- telling the metadata ---- */

static bool ack_send(struct run *run, const struct progress *progress, uint64_t cursor, const struct meta_mark *marks, uint32_t count)
{
    const struct job_caller *caller = &run->turn->partner->shop->caller;
    struct error e = ERROR_INIT;
    struct enc bytes = ENC_INIT;
    uint8_t outcome;
    progress_encode(&bytes, progress);
    const bool has_more_walks = !run->page->reader.closed && (progress->is_due || run->has_failed || run->page->lag.failed > 0);
    const struct meta_command command = { .type = META_CMD_REPLICATION_ACK,
                                          .replication_ack = { .bucket_id = run->errand.bucket_id,
                                                               .name = run->reader,
                                                               .id = run->page->reader.id,
                                                               .cursor = cursor,
                                                               .dropped = run->dropped,
                                                               .edition = run->page->destination.edition,
                                                               .progress = enc_slice(&bytes),
                                                               .count = count,
                                                               .marks = marks,
                                                               .walks = progress->walk != WALK_NONE || has_more_walks } };
    enum errc rc = meta_call_outcome(META_VIA(caller->meta, caller->executor), &command, &outcome, &e);
    enc_free(&bytes);
    if (rc != ERRC_OK) {
        wait_note(run, REASON_SOURCE, e.text);
    }
    return rc == ERRC_OK && outcome == META_OK; /* else the next turn finds the reader gone, or another one */
}

static void item_count(struct run *run, const struct item *item)
{
    struct turn *turn = run->turn;
    struct progress *progress = &run->progress;
    turn->copied += item->was_sent;
    turn->copied_bytes += item->was_sent ? item->size : 0;
    turn->passed_over += item->reason != REASON_NONE;
    progress->copied += item->was_sent;
    progress->copied_bytes += item->was_sent ? item->size : 0;
    progress->copied_ms = item->was_sent ? wall_ms(run) : progress->copied_ms;
    progress->failures[item->reason] += item->reason != REASON_NONE;
    progress->deletes_refused += item->is_delete && item->reason != REASON_NONE;
    run->has_failed = run->has_failed || (item->has_mark && item->mark.state == META_MARK_FAILED);
}

/* Marks that do not fit the last command go before it, with the progress of before. Ends the work. */
static bool work_tell(struct run *run, const struct progress *before, uint64_t cursor)
{
    ASSERT(atomic_load(&run->work.running) == 0); /* no lane may still change what is acknowledged */
    struct meta_mark *marks = mem_alloc(META_MARKS_MAX * sizeof(*marks));
    struct progress *progress = &run->progress;
    uint32_t count = 0;
    bool is_told = true;
    for (const struct batch *batch = run->work.batches; batch != NULL && batch < run->work.batches + run->work.count; batch++) {
        for (const struct item *item = batch->items; item < batch->items + batch->count && is_told; item++) {
            item_count(run, item);
            marks[count] = item->mark;
            count += item->has_mark;
            is_told = count < META_MARKS_MAX || ack_send(run, before, run->cursor, marks, count);
            count %= META_MARKS_MAX;
        }
    }
    bool waits = run->turn->reason != REASON_NONE;
    progress->waiting_ms = !waits ? 0 : progress->waiting_ms != 0 ? progress->waiting_ms : wall_ms(run);
    is_told = is_told && ack_send(run, progress, cursor, marks, count);
    run->dropped = cursor > run->cursor ? 0 : run->dropped;
    run->cursor = cursor;
    mem_free(marks);
    work_end(&run->work);
    return is_told && !waits;
}

/* ---- the journal ---- */

static bool change_counts(const struct run *run, const struct meta_change *change)
{
    struct meta_replication_rule rule;
    bool is_mirror = run->errand.slot == META_SLOT_MIRROR;
    if (meta_change_is_only_event(change)) {
        return false;
    }
    if (change->version_seq == 0 || change->what == META_CHANGE_CLASS || (run->page->reader.closed && change->what != META_CHANGE_DELETE)) {
        return false;
    }
    if (change->what == META_CHANGE_DELETE && change->cause == META_CAUSE_REPLICA && change->time_ms < run->standby_until_ms) {
        return false;
    }
    if (change->what == META_CHANGE_DELETE) { /* also those that came from there: it may have been sent again meanwhile */
        return meta_replication_rule_find(run->errand.rules, change->key, &SLICE_EMPTY, &rule) && rule.deletes &&
               (is_mirror || change->cause != META_CAUSE_RULE);
    }
    return run->page->lag.pending > 0 && (is_mirror || change->cause != META_CAUSE_REPLICA || change->what > META_CHANGE_MARKER);
}

static void change_add(struct run *run, const struct meta_change *change, uint64_t place)
{
    struct work *work = &run->work;
    struct batch *batch = NULL;
    struct item item = { .version = { .seq = change->version_seq, .nonce = change->version_nonce },
                         .size = change->size,
                         .is_delete = change->what == META_CHANGE_DELETE,
                         .was_null = change->null_version,
                         .was_marker = change->delete_marker,
                         .is_new = change->what <= META_CHANGE_COMPLETE || change->what == META_CHANGE_MARKER };
    if (change->foreign_id.len > 0) {
        memcpy(item.foreign_id, change->foreign_id.data, change->foreign_id.len);
    }
    for (size_t i = 0; batch == NULL && i < work->count; i++) {
        batch = slice_equal(work->batches[i].key, change->key) ? &work->batches[i] : NULL;
    }
    batch = batch != NULL ? batch : batch_add(work, change->key, place);
    for (size_t i = 0; !item.is_delete && i < batch->count; i++) { /* a version goes as it is now: once is enough */
        if (!batch->items[i].is_delete && batch->items[i].version.seq == item.version.seq &&
            batch->items[i].version.nonce == item.version.nonce) {
            return;
        }
    }
    item_add(batch, &item);
}

/* A former primary keeps its rules. They must not pass on what a rejoin, or a lifecycle rule of the other site, deletes here. */
static bool standby_period_read(struct run *run)
{
    const struct job_caller *caller = &run->turn->partner->shop->caller;
    struct site_state site = { .role = META_SITE_NONE };
    struct error e = ERROR_INIT;
    bool matters = false;
    for (uint32_t i = 0; i < run->page->count && run->errand.slot != META_SLOT_MIRROR; i++) {
        matters |= run->page->changes[i].what == META_CHANGE_DELETE && run->page->changes[i].cause == META_CAUSE_REPLICA;
    }
    if (matters && site_state_get(META_VIA(caller->meta, caller->executor), &site, &e) != ERRC_OK) {
        wait_note(run, REASON_SOURCE, e.text);
        return false;
    }
    if (site.epoch > 0) {
        run->standby_until_ms = site.role == META_SITE_STAND_BY ? UINT64_MAX : site.since_ms;
    }
    return true;
}

static bool journal_do(struct run *run)
{
    const struct meta_changes_reply *page = run->page;
    if (!standby_period_read(run)) {
        return false;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        if (change_counts(run, &page->changes[i])) {
            change_add(run, &page->changes[i], i > 0 ? page->changes[i - 1].sequence : page->has_gap ? page->journal.floor : run->cursor);
        }
    }
    const struct progress before = run->progress;
    size_t done = work_do(run);
    return work_tell(run, &before, done < run->work.count ? run->work.places[done] : page->through);
}

/* ---- the walk ---- */

static bool row_counts(const struct run *run, const struct meta_list_entry *entry)
{
    struct meta_replication_rule rule;
    const struct meta_row_replication *bits = &entry->row.replication;
    return ((bits->pending | bits->failed) >> run->errand.slot & 1u) != 0 ||
           (run->progress.walk != WALK_OWED && (bits->alias == 0 || run->errand.slot == META_SLOT_MIRROR) &&
            meta_replication_rule_find(run->errand.rules, entry->key, NULL, &rule));
}

static void items_reverse(struct batch *batch)
{
    for (size_t low = 0, high = batch->count - 1; low < high; low++, high--) {
        struct item item = batch->items[low];
        batch->items[low] = batch->items[high];
        batch->items[high] = item;
    }
}

/* Whole keys, however many versions one has: they must go oldest first. *end: the progress behind them. False: the metadata are away. */
static bool rows_read(struct run *run, const struct comparison *compared, struct progress *end)
{
    struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = run->errand.bucket_id, .limit = PAGE_ROWS };
    META_CALL(call);
    const struct meta_list_reply *list = &call.op.list;
    struct work *work = &run->work;
    enum reason reason = REASON_NONE;
    bool is_at_limit = false;
    for (bool more = true, is_first = true; more; is_first = false) {
        query.marker = slice_of(end->key, end->key_len);
        reason = lane_ask(&run->turn->lanes[0], &call, &query);
        uint32_t i = 0;
        for (; reason == REASON_NONE && i < list->count && (is_first || slice_equal(list->entries[i].key, query.marker)); i++) {
            const struct meta_list_entry *entry = &list->entries[i];
            if (!compared->is_complete && slice_compare(entry->key, slice_of(compared->last, compared->last_len)) > 0) {
                is_at_limit = true;
                break;
            }
            if (row_counts(run, entry)) {
                bool is_known = work->count > 0 && slice_equal(work->batches[work->count - 1].key, entry->key);
                item_add(is_known ? &work->batches[work->count - 1] : batch_add(work, entry->key, end->walked),
                         &(struct item){ .version = { .seq = entry->row.seq, .nonce = entry->row.nonce }, .walk = end->walk,
                                         .was_null = entry->row.null_version });
            }
            end->key_len = (uint16_t)entry->key.len;
            memcpy(end->key, entry->key.data, entry->key.len);
            end->walked++;
            query.marker_seq = entry->row.seq;
        }
        more = reason == REASON_NONE && i == list->count && list->truncated;
        end->walk = reason == REASON_NONE && i == list->count && !list->truncated ? WALK_NONE : end->walk;
    }
    if (!compared->is_complete && (is_at_limit || end->walk == WALK_NONE)) { /* the walk does not get ahead of the comparison */
        end->walk = run->progress.walk;
        end->key_len = (uint16_t)compared->last_len;
        memcpy(end->key, compared->last, compared->last_len);
    }
    if (reason != REASON_NONE) {
        wait_note(run, reason, run->turn->lanes[0].problem);
    }
    return reason == REASON_NONE;
}

static void extra_add(void *data, struct slice key, const struct item *deletion)
{
    struct work *work = data;
    const bool is_known = work->count > 0 && slice_equal(work->batches[work->count - 1].key, key);
    item_add(is_known ? &work->batches[work->count - 1] : batch_add(work, key, 0), deletion);
}

/* Repeats the deletes that a standby has missed among its next keys. False: some are left for the next turn. */
static bool extras_delete(struct run *run, struct comparison *comparison)
{
    const struct progress before = run->progress;
    struct lane *lane = &run->turn->lanes[0];
    *comparison = (struct comparison){ .is_bucket_deleted = run->page->reader.closed, .on_extra = extra_add, .data = &run->work };
    const enum reason reason = probe(run) ? stand_by_compare(lane, slice_of(before.key, before.key_len), comparison) : run->turn->reason;
    if (reason != REASON_NONE) {
        wait_note(run, reason_waits(reason) ? reason : REASON_BUSY, lane->problem);
        work_end(&run->work);
    } else if (run->work.count == 0) {
        return true;
    }
    const bool is_done = work_do(run) == run->work.count;
    return work_tell(run, &before, run->cursor) && is_done;
}

static bool walk_do(struct run *run)
{
    struct progress *progress = &run->progress;
    struct comparison comparison = { .is_complete = true };
    const bool compares = progress->missed_at_walk > progress->missed_compared || progress->walk == WALK_ALL;
    if (run->errand.slot == META_SLOT_MIRROR && compares && !extras_delete(run, &comparison)) {
        return false;
    }
    const struct progress before = *progress;
    struct progress end = before;
    struct work *work = &run->work;
    if (!rows_read(run, &comparison, &end)) {
        work_end(work);
        return false;
    }
    for (size_t i = 0; i < work->count; i++) {
        items_reverse(&work->batches[i]);
    }
    size_t done = work_do(run);
    struct slice key = done == work->count ? slice_of(end.key, end.key_len) : done > 0 ? work->batches[done - 1].key
        : slice_of(before.key, before.key_len);
    progress->walk = done == work->count ? end.walk : progress->walk;
    progress->walked = done == work->count ? end.walked : done > 0 ? work->places[done] : before.walked;
    progress->key_len = (uint16_t)key.len;
    memcpy(progress->key, key.data, key.len);
    if (progress->walk == WALK_NONE) {
        progress->missed_compared = progress->missed_at_walk;
    }
    return work_tell(run, &before, run->cursor);
}

/* One page of a deleted bucket whose last deletes the journal has dropped. It comes before the journal, whose end removes the reader. */
static void deleted_bucket_compare(struct run *run, uint64_t missed)
{
    struct progress *progress = &run->progress;
    struct comparison comparison;
    if (progress->walk == WALK_NONE || missed > progress->missed_at_walk) {
        progress->walk = WALK_OWED;
        progress->key_len = 0;
        progress->missed_at_walk = missed;
    }
    if (!extras_delete(run, &comparison)) {
        return;
    }
    const struct progress before = *progress;
    progress->key_len = (uint16_t)comparison.last_len;
    memcpy(progress->key, comparison.last, comparison.last_len);
    if (comparison.is_complete) {
        progress->walk = WALK_NONE;
        progress->missed_compared = missed;
    }
    (void)work_tell(run, &before, run->cursor); /* otherwise the next turn repeats this page */
}

/* ---- the turn ---- */

/* False: there is no such destination any more. */
static bool errand_make(struct run *run)
{
    const struct meta_changes_reply *page = run->page;
    const struct turn *turn = run->turn;
    const struct meta_destination destination = page->reader.closed ? meta_mirror_destination(META_MIRROR_COPY) : page->destination;
    run->errand = (struct errand){ .bucket_id = turn->bucket_id, .bucket = page->journal.bucket, .rules = destination.rules,
                                   .since = destination.since,
                                   .slot = turn->slot,
                                   .far_bucket = destination.bucket.len > 0 ? destination.bucket : page->journal.bucket,
                                   .is_smooth = turn->habit.is_smooth,
                                   /* a site's cursor would not notice a version that is passed over and then overwritten */
                                   .is_patient = turn->slot == META_SLOT_MIRROR || turn->habit.strikes < STRIKES_MAX };
    run->errand.gives_up_on_tiers = turn->slot == META_SLOT_MIRROR && turn->habit.strikes >= TIER_STRIKES_MAX;
    run->errand.rights = &run->rights;
    run->cursor = page->reader.cursor;
    run->dropped = meta_reader_lost(&page->journal, &page->reader);
    return page->outcome == META_OK && (page->reader.closed || slice_equal_str(destination.remote, turn->partner->name));
}

static enum turn_end page_do(struct run *run)
{
    const struct meta_changes_reply *page = run->page;
    struct progress *progress = &run->progress;
    if (progress_decode(page->filter, progress) != ERRC_OK) {
        *progress = (struct progress){ .is_due = true };
    }
    const struct progress stored = *progress;
    run->turn->habit.is_probed = run->turn->habit.is_probed &&
        stored.edition == page->destination.edition; /* else it may be another bucket */
    const uint64_t missed = run->errand.slot == META_SLOT_MIRROR ? page->reader.dropped + run->dropped : 0;
    if (page->reader.closed && missed > progress->missed_compared) {
        deleted_bucket_compare(run, missed);
        return run->turn->reason != REASON_NONE ? TURN_WAITS : TURN_MORE;
    }
    if (!page->reader.closed) {
        progress->is_due = progress->is_due || missed > progress->missed_at_walk;
        progress_plan(progress, page, wall_ms(run));
        if (progress->walk != WALK_NONE && progress->key_len == 0) {
            progress->missed_at_walk = missed;
        }
    }
    progress->walk = page->reader.closed ? WALK_NONE : progress->walk;
    bool is_idle = !page->reader.closed && progress->walk == WALK_NONE && page->through == run->cursor;
    if (is_idle && stored.edition == progress->edition && stored.retry_ms == progress->retry_ms &&
        page->reader.greets == (page->lag.failed > 0)) {
        return page->reader.greets ? TURN_IDLE : TURN_THROUGH;
    }
    bool is_well = (progress->walk != WALK_NONE && page->through == run->cursor) || journal_do(run);
    run->errand.is_smooth = false;
    is_well = is_well && (progress->walk == WALK_NONE || walk_do(run));
    run->turn->habit.is_smooth = is_well && run->cursor == page->through;
    run->turn->habit.is_probed = is_well && run->turn->habit.is_probed && run->turn->passed_over == 0;
    return run->turn->reason != REASON_NONE ? TURN_WAITS : TURN_MORE;
}

void turn_run(struct turn *turn)
{
    ASSERT(turn->slot < META_SLOTS && turn->reason == REASON_NONE);
    struct run *run = mem_zalloc(sizeof(*run));
    run->turn = turn;
    run->reader = meta_replica_reader_name(slice_str(turn->partner->name), turn->slot, run->name);
    run->page = &run->call.op.changes;
    for (unsigned i = 0; i < turn->partner->lane_count; i++) {
        turn->lanes[i].errand = &run->errand;
    }
    const struct meta_query query = meta_changes_query(turn->bucket_id, META_READER_REPLICA, run->reader, 0, PAGE_CHANGES);
    enum reason reason = lane_ask(&turn->lanes[0], &run->call, &query);
    if (reason != REASON_NONE) {
        wait_note(run, reason, turn->lanes[0].problem);
    }
    turn->end = reason != REASON_NONE ? TURN_WAITS : errand_make(run) ? page_do(run) : TURN_THROUGH;
    ASSERT(run->work.count == 0);
    ASSERT(IMPLIES(turn->end == TURN_WAITS, turn->reason != REASON_NONE));
    rule_rights_close(&run->rights);
    meta_call_end(&run->call);
    mem_free(run);
}
