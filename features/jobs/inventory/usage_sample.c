#include "features/jobs/inventory/usage_sample.h"

#include "common/base/digest.h"
#include "common/base/id_table.h"
#include "common/base/mem.h"
#include "features/jobs/inventory/usage_series.h"
#include "features/jobs/job_schedule.h"

#include <stdlib.h>

#define PAGE_ROWS 1000
#define NAMES_BYTES_MAX (1u << 30)

struct entry {
    struct meta_usage_point point;
    bool is_walked; /* a tracked prefix: its job says how much it has */
    bool differs;   /* from what is stored */
};

struct account_sum {
    uint8_t digest[ID_BYTES]; /* of the name */
    struct slice name;
    struct meta_amount amount;
};

struct sample {
    const struct job_caller *caller;
    void (*done)(void *data, uint32_t hour);
    void *data;
    struct meta_call call;
    uint32_t hour;
    struct arena names, entry_names;
    struct id_table accounts; /* struct account_sum */
    /* The series of buckets before `done_until` have been put. The entries reach to `page_until`, which is empty on the last page. */
    struct enc done_until, page_until;
    bool is_full;
    struct enc tiered; /* struct meta_tier_usage, by bucket id */
    struct entry *entries;
    size_t count, capacity;
    size_t known; /* the first so many are in order, and of what there is */
    size_t at;    /* the next one to be put */
};

static void sample_end(struct sample *s, bool is_done)
{
    struct sample ended = *s;
    meta_call_end(&s->call);
    arena_done(&s->names);
    arena_done(&s->entry_names);
    id_table_free(&s->accounts);
    enc_free(&s->done_until);
    enc_free(&s->page_until);
    enc_free(&s->tiered);
    mem_free(s->entries);
    mem_free(s);
    ended.done(ended.data, is_done ? ended.hour : 0);
}

/* True: the sample has ended. */
static bool has_failed(struct meta_op *op)
{
    struct sample *s = op->data;
    bool fails = op->status != ERRC_OK || s->is_full;
    if (fails) {
        sample_end(s, false);
    }
    return fails;
}

/* ---- entries ---- */

static void entry_add(struct sample *s, uint8_t by, struct slice name, struct entry entry)
{
    uint8_t *series = arena_alloc(&s->entry_names, name.len + 1);
    if (series == NULL) {
        s->is_full = true;
        return;
    }
    series[0] = by;
    memcpy(series + 1, name.len > 0 ? name.data : series, name.len);
    if (s->count == s->capacity) {
        s->capacity = 2 * s->capacity + PAGE_ROWS;
        s->entries = mem_realloc(s->entries, s->capacity * sizeof(*s->entries));
    }
    entry.point.series = slice_of(series, name.len + 1);
    entry.point.hour = s->hour;
    s->entries[s->count++] = entry;
}

static struct entry entry_of(struct meta_amount amount)
{
    return (struct entry){ .point.amount = amount, .differs = amount.bytes > 0 || amount.objects > 0 };
}

/* The sums of accounts become entries after the last page. */
static void amount_add(struct sample *s, uint8_t by, struct slice name, struct meta_amount amount)
{
    uint8_t digest[SHA256_BYTES];
    if (by != USAGE_BY_ACCOUNT) {
        entry_add(s, by, name, entry_of(amount));
        return;
    }
    sha256_once(name.data, name.len, digest);
    struct account_sum *sum = id_table_put(&s->accounts, digest, sizeof(*sum));
    if (sum->name.len != name.len) {
        sum->name = arena_copy(&s->names, name);
        s->is_full |= sum->name.data == NULL;
    }
    sum->amount.bytes += amount.bytes;
    sum->amount.objects += amount.objects;
}

static int entry_compare(const void *a, const void *b)
{
    return slice_compare(((const struct entry *)a)->point.series, ((const struct entry *)b)->point.series);
}

/* In order, and those of one series summed up. */
static void entries_sort(struct sample *s)
{
    size_t kept = 0;
    if (s->count > 0) {
        qsort(s->entries, s->count, sizeof(*s->entries), entry_compare);
    }
    for (const struct entry *entry = s->entries; s->count > 0; s->count--, entry++) {
        if (kept > 0 && entry_compare(&s->entries[kept - 1], entry) == 0) {
            s->entries[kept - 1].point.amount.bytes += entry->point.amount.bytes;
            s->entries[kept - 1].point.amount.objects += entry->point.amount.objects;
            s->entries[kept - 1].differs |= entry->differs;
        } else {
            s->entries[kept++] = *entry;
        }
    }
    s->count = kept;
}

/* ---- put ---- */

static void points_put(struct sample *s);
static void buckets_ask(struct sample *s, struct slice after);

static void page_end(struct sample *s)
{
    arena_done(&s->entry_names);
    s->count = s->known = s->at = 0;
    enc_free(&s->done_until);
    s->done_until = s->page_until;
    s->page_until = (struct enc)ENC_INIT;
    buckets_ask(s, slice_of(s->done_until.data + 1, s->done_until.len - 2));
}

static void points_decided(struct meta_op *op)
{
    if (job_call_ok(op)) {
        points_put(op->data);
    } else {
        sample_end(op->data, false);
    }
}

static void points_put(struct sample *s)
{
    struct meta_usage_point *points = mem_alloc(META_USAGE_POINTS_MAX * sizeof(*points));
    struct meta_command command = { .type = META_CMD_USAGE_PUT, .usage_put.points = points };
    for (; s->at < s->count && command.usage_put.count < META_USAGE_POINTS_MAX; s->at++) {
        if (s->entries[s->at].differs) {
            points[command.usage_put.count++] = s->entries[s->at].point;
        }
    }
    if (command.usage_put.count > 0) {
        job_call_propose(s->caller, &s->call, &command, points_decided, s);
    } else if (s->page_until.len > 0) {
        page_end(s);
    } else {
        sample_end(s, true);
    }
    mem_free(points);
}

/* ---- what is stored ---- */

/* A series that has ended is put once more when it is 13 months old: that removes it. */
static void stored_compare(struct sample *s, const struct meta_usage_point *stored)
{
    const struct entry wanted = { .point = *stored };
    struct entry *entry = s->known > 0 ? bsearch(&wanted, s->entries, s->known, sizeof(*s->entries), entry_compare) : NULL;
    struct meta_amount now = entry != NULL ? entry->point.amount : (struct meta_amount){ 0, 0 };
    bool differs = now.bytes != stored->amount.bytes || now.objects != stored->amount.objects;
    if (entry != NULL) {
        entry->differs = differs && !entry->is_walked;
    } else if (differs || stored->hour + META_USAGE_HOURS_KEPT <= s->hour) {
        entry_add(s, stored->series.data[0], slice_skip(stored->series, 1), (struct entry){ .differs = true });
    }
}

static void stored_ask(struct sample *s, const struct meta_usage_point *after);

static bool is_of_earlier_page(const struct sample *s, struct slice series)
{
    return series.len > 0 && series.data[0] == USAGE_BY_BUCKET && slice_compare(series, enc_slice(&s->done_until)) < 0;
}

static bool is_of_later_page(const struct sample *s, struct slice series)
{
    return s->page_until.len > 0 && slice_compare(series, enc_slice(&s->page_until)) >= 0;
}

static void stored_answered(struct meta_op *op)
{
    struct sample *s = op->data;
    const struct meta_usage_point *point = NULL;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->usage.count; i++) {
        point = &op->usage.points[i];
        if (point->hour <= s->hour && point->series.len > 0 && !is_of_earlier_page(s, point->series) &&
            !is_of_later_page(s, point->series)) {
            stored_compare(s, point);
        }
    }
    if (has_failed(op)) {
        return;
    }
    if (op->usage.truncated && point != NULL && !is_of_later_page(s, point->series)) {
        const struct meta_usage_point page_begin = { .series = enc_slice(&s->done_until) };
        stored_ask(s, is_of_earlier_page(s, point->series) ? &page_begin : point);
    } else {
        entries_sort(s);
        points_put(s);
    }
}

static void stored_ask(struct sample *s, const struct meta_usage_point *after)
{
    const struct meta_query query = { .type = META_QRY_USAGE, .from = s->hour, .marker = after->series, .marker_seq = after->hour };
    job_call_query(s->caller, &s->call, &query, stored_answered, s);
}

static void stored_begin(struct sample *s, struct slice after)
{
    entries_sort(s);
    s->known = s->count;
    stored_ask(s, &(const struct meta_usage_point){ .series = after });
}

/* ---- what there is ---- */

static void prefixes_ask(struct sample *s, uint64_t after);

static void prefixes_answered(struct meta_op *op)
{
    struct sample *s = op->data;
    struct job_schedule schedule;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->jobs.count; i++) {
        if (!job_schedule_is_inventory(op->jobs.jobs[i].id) && job_schedule_decode(op->jobs.jobs[i].value, &schedule) == ERRC_OK) {
            entry_add(s, USAGE_BY_PREFIX, schedule.name, (struct entry){ .is_walked = true });
        }
    }
    if (has_failed(op)) {
        return;
    }
    if (op->jobs.truncated && op->jobs.count > 0) {
        prefixes_ask(s, op->jobs.jobs[op->jobs.count - 1].id);
    } else {
        stored_begin(s, SLICE_EMPTY);
    }
}

static void prefixes_ask(struct sample *s, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_SCHEDULE, .bucket_id = after, .limit = PAGE_ROWS };
    job_call_query(s->caller, &s->call, &query, prefixes_answered, s);
}

static void tiered_entry_add(struct sample *s, uint8_t by, struct slice whole, const struct meta_tier_usage *usage)
{
    struct enc name = ENC_INIT;
    enc_raw(&name, whole.data, whole.len);
    enc_u8(&name, USAGE_CLASS_SEPARATOR);
    enc_raw(&name, usage->storage_class.data, usage->storage_class.len);
    amount_add(s, by, enc_slice(&name), (struct meta_amount){ usage->bytes, usage->versions });
    enc_free(&name);
}

static void tiered_entries_add(struct sample *s, const struct meta_bucket *bucket)
{
    const struct meta_tier_usage *usages = (const void *)s->tiered.data;
    const size_t count = s->tiered.len / sizeof(*usages);
    size_t first = 0;
    for (size_t end = count; first < end;) {
        const size_t middle = (first + end) / 2;
        if (usages[middle].bucket_id < bucket->id) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    for (size_t i = first; i < count && usages[i].bucket_id == bucket->id; i++) {
        tiered_entry_add(s, USAGE_BY_BUCKET, bucket->name, &usages[i]);
        tiered_entry_add(s, USAGE_BY_ACCOUNT, bucket->owner, &usages[i]);
    }
}

static void buckets_answered(struct meta_op *op)
{
    struct sample *s = op->data;
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->buckets.count; i++) {
        const struct meta_bucket *bucket = &op->buckets.buckets[i];
        const struct meta_amount amount = { bucket->bytes, bucket->objects };
        amount_add(s, USAGE_BY_BUCKET, bucket->name, amount);
        amount_add(s, USAGE_BY_ACCOUNT, bucket->owner, amount);
        tiered_entries_add(s, bucket);
    }
    if (has_failed(op)) {
        return;
    }
    if (op->buckets.truncated && op->buckets.count > 0) {
        usage_series_write(&s->page_until, USAGE_BY_BUCKET, op->buckets.buckets[op->buckets.count - 1].name);
        enc_u8(&s->page_until, USAGE_CLASS_SEPARATOR + 1); /* after the bucket's classes, and before any longer name */
        stored_begin(s, enc_slice(&s->done_until));
        return;
    }
    for (uint32_t i = 0; i < s->accounts.count; i++) {
        const struct account_sum *sum = id_table_at(&s->accounts, i);
        entry_add(s, USAGE_BY_ACCOUNT, sum->name, entry_of(sum->amount));
    }
    prefixes_ask(s, 0);
}

static void buckets_ask(struct sample *s, struct slice after)
{
    const struct meta_query query = { .type = META_QRY_BUCKETS, .marker = after, .limit = PAGE_ROWS };
    job_call_query(s->caller, &s->call, &query, buckets_answered, s);
}

static void tiered_ask(struct sample *s, uint64_t after);

static void tiered_answered(struct meta_op *op)
{
    struct sample *s = op->data;
    if (op->status == ERRC_FORMAT) { /* the leader's release has no tiers */
        buckets_ask(s, SLICE_EMPTY);
        return;
    }
    for (uint32_t i = 0; op->status == ERRC_OK && i < op->tier_usage.count; i++) {
        struct meta_tier_usage usage = op->tier_usage.usages[i];
        usage.storage_class = arena_copy(&s->names, usage.storage_class);
        s->is_full |= usage.storage_class.data == NULL;
        enc_raw(&s->tiered, &usage, sizeof(usage));
    }
    if (has_failed(op)) {
        return;
    }
    if (op->tier_usage.truncated && op->tier_usage.count > 0) {
        tiered_ask(s, op->tier_usage.usages[op->tier_usage.count - 1].bucket_id);
    } else {
        buckets_ask(s, SLICE_EMPTY);
    }
}

static void tiered_ask(struct sample *s, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_TIER_USAGE, .bucket_id = after, .limit = PAGE_ROWS };
    job_call_query(s->caller, &s->call, &query, tiered_answered, s);
}

/* As for object lock: a point of next year would take the last twelve months with it. */
static void clock_answered(struct meta_op *op)
{
    struct sample *s = op->data;
    if (has_failed(op)) {
        return;
    }
    struct dec setting = dec_of(op->setting.outcome == META_OK ? op->setting.value : SLICE_EMPTY);
    uint64_t wall_ms = env_wall_ms(s->caller->env), reached_ms = dec_u64(&setting);
    bool is_ahead = !setting.failed && wall_ms > reached_ms + META_LOCK_MARGIN_MS;
    s->hour = (uint32_t)((is_ahead ? reached_ms : wall_ms) / USAGE_HOUR_MS);
    tiered_ask(s, 0);
}

void usage_sample_begin(const struct job_caller *caller, void (*done)(void *data, uint32_t hour), void *data)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_RULE_CLOCK) };
    struct sample *s = mem_zalloc(sizeof(*s));
    *s = (struct sample){ .caller = caller, .done = done, .data = data };
    arena_init(&s->names, NAMES_BYTES_MAX);
    arena_init(&s->entry_names, NAMES_BYTES_MAX);
    enc_u8(&s->done_until, USAGE_BY_BUCKET);
    job_call_query(caller, &s->call, &query, clock_answered, s);
}
