#include "features/jobs/job_json.h"

#include "features/jobs/job_kind.h"
#include "features/jobs/reencrypt_job.h"
#include "gateway/s3/s3_time.h"

#include <jansson.h>

void job_report_prefix(struct enc *key, uint64_t number, const struct job_head *head)
{
    char began[S3_TIME_BASIC_BYTES]; /* numbers begin anew after a rebuild from a backup */
    struct slice prefix = head->report.prefix;
    s3_time_basic(head->created_ms, began);
    enc_raw(key, prefix.data, prefix.len);
    enc_format(key, "%sjob-%llu-%s/", prefix.len > 0 && prefix.data[prefix.len - 1] != '/' ? "/" : "", (unsigned long long)number, began);
}

/* null: it is empty, or no UTF-8. */
static json_t *text_json(struct slice text)
{
    json_t *json = text.len > 0 ? json_stringn((const char *)text.data, text.len) : NULL;
    return json != NULL ? json : json_null();
}

static json_t *time_json(uint64_t ms)
{
    char text[S3_TIME_ISO_BYTES];
    s3_time_iso(ms, text);
    return ms > 0 ? json_string(text) : json_null();
}

static json_t *place_json(const struct job_place *place, struct slice prefix)
{
    return place->bucket.len == 0 ? json_null() : json_pack("{s:o,s:o}", "bucket", text_json(place->bucket), "prefix", text_json(prefix));
}

static json_t *samples_json(struct slice lines)
{
    json_t *json = json_array();
    for (const uint8_t *end; lines.len > 0 && (end = memchr(lines.data, '\n', lines.len)) != NULL;) {
        (void)json_array_append_new(json, text_json(slice_of(lines.data, (size_t)(end - lines.data))));
        lines = slice_skip(lines, (size_t)(end - lines.data) + 1);
    }
    return json;
}

static void counts_set(json_t *json, const struct job_counts *counts)
{
    json_t *results = json_object();
    uint64_t failed = 0;
    for (unsigned i = ROW_DONE + 1; i < ROW_RESULT_COUNT; i++) {
        if (job_result_fails(i) && counts->results[i] > 0) {
            (void)json_object_set_new(results, job_result_word(i), json_integer((json_int_t)counts->results[i]));
            failed += counts->results[i];
        }
    }
    (void)json_object_update_new(json, json_pack("{s:I,s:I,s:I,s:I,s:I,s:o}", "seen", (json_int_t)counts->seen, "done",
                                                 (json_int_t)counts->results[ROW_DONE], "bytes", (json_int_t)counts->bytes, "changed",
                                                 (json_int_t)counts->results[ROW_CHANGED], "failed", (json_int_t)failed, "failures", results));
    (void)json_object_set_new(json, "customer_key", json_integer((json_int_t)counts->results[ROW_CUSTOMER_KEY]));
    (void)json_object_set_new(json, "as_is", json_integer((json_int_t)counts->results[ROW_AS_IS]));
}

static void encryption_set(json_t *json, const struct job_head *head)
{
    struct reencrypt_order order;
    if (head->kind == JOB_REENCRYPT && reencrypt_order_decode(head->text, &order)) {
        (void)json_object_set_new(json, "encryption", json_pack("{s:s,s:o,s:b,s:b}", "mode", reencrypt_mode_word(order.mode), "key",
                                                                text_json(order.key_id), "bucket_key", order.bucket_key, "seal", order.seals));
    }
}

static void skipped_set(json_t *json, const struct job_head *head)
{
    if (!job_changes_compression(head->kind)) {
        return;
    }
    json_t *skipped = json_object();
    for (unsigned result = ROW_SMALL; result <= ROW_INCOMPRESSIBLE; result++) {
        (void)json_object_set_new(skipped, job_result_word(result), json_integer((json_int_t)head->counts.results[result]));
    }
    (void)json_object_set_new(json, "skipped", skipped);
}

/* A version costs about as much time as this many of its bytes. */
#define ROW_COST_BYTES 65536.0

/* How many times the work done so far is still to do. 0: not known. */
static double work_left(const struct job_head *head)
{
    const double all = (double)head->total * ROW_COST_BYTES + (double)head->total_bytes;
    const double done = (double)head->counts.seen * ROW_COST_BYTES + (double)head->passed_bytes;
    return all > done && done > 0 ? (all - done) / done : 0;
}

static void outlook_set(json_t *json, const struct job_head *head)
{
    (void)json_object_set_new(json, "waiting", text_json(head->waiting));
    if (head->kind == JOB_MIGRATE || head->kind == JOB_MIGRATE_VERIFY) {
        const bool has_ended = head->ended_ms != 0;
        (void)json_object_update_new(json,
                                     json_pack("{s:o,s:I}", "total_bytes",
                                               head->total > 0 && !has_ended ? json_integer((json_int_t)head->total_bytes) : json_null(),
                                               "passed_bytes", (json_int_t)(has_ended ? head->counts.bytes : head->passed_bytes)));
    }
}

/* Since it began, pauses and all. */
static void speed_set(json_t *json, const struct job_head *head, uint64_t now_ms)
{
    uint64_t until_ms = head->ended_ms > 0 ? head->ended_ms : now_ms;
    uint64_t took_ms = until_ms > head->created_ms ? until_ms - head->created_ms : 1;
    uint64_t seen = head->counts.seen;
    bool has_eta = head->state == JOB_RUNNING && head->waiting.len == 0 && work_left(head) > 0;
    json_t *eta = has_eta ? json_integer((json_int_t)(work_left(head) * (double)took_ms / 1000)) : json_null();
    (void)json_object_update_new(json, json_pack("{s:o,s:I,s:o}", "total", head->total > 0 ? json_integer((json_int_t)head->total) : json_null(),
                                                 "rows_per_second", (json_int_t)(seen * 1000 / took_ms), "eta_seconds", eta));
}

json_t *job_json(uint64_t number, const struct job_head *head, uint64_t now_ms)
{
    static const char *const states[] = { "preparing", "running", "paused", "done", "failed", "canceled" };
    const char *state = head->state >= JOB_DONE && head->ended_ms == 0 ? "ending" : states[head->state];
    struct enc report = ENC_INIT;
    job_report_prefix(&report, number, head);
    json_t *json = json_pack("{s:I,s:s,s:s,s:o,s:s,s:b,s:o,s:o,s:o,s:o,s:o}", "id", (json_int_t)number,
                             "kind", job_kind_name(head->kind), "state", state, "why", text_json(head->why),
                             "owner", head->scheduled ? "bucket" : "root", "dry_run", head->dry_run,
                             "source", place_json(&head->source, head->source.prefix),
                             "target", place_json(&head->target, head->target.prefix),
                             "report", place_json(&head->report, enc_slice(&report)),
                             "began", time_json(head->created_ms), "ended", time_json(head->ended_ms));
    enc_free(&report);
    encryption_set(json, head);
    counts_set(json, &head->counts);
    skipped_set(json, head);
    speed_set(json, head, now_ms);
    outlook_set(json, head);
    (void)json_object_set_new(json, "samples", samples_json(head->samples));
    return json;
}
