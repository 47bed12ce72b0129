/*
 * What a job says of its rows: a line of CSV for each that something came of. The first few that tell of failures, or of a dry run, stay
 * with the job; where it has a place for a report, all go there, an object for each page, and report.json when it ends.
 */
#include "features/jobs/inventory/inventory_file.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/job_json.h"
#include "features/jobs/job_run.h"
#include "gateway/s3/version_id.h"

#include <jansson.h>

#define SAMPLES_BYTES 1024 /* of one range, and one line more if it fits */

/* A delete of a key that is still to be done: with its version's id the line would, in a list, destroy what was to get a delete marker. */
static bool is_of_key(const struct job_head *head, const struct job_row *row, enum job_result result)
{
    return head->kind == JOB_DELETE && !head->versions && row->entry->latest && (result != ROW_DONE || head->dry_run);
}

/* Bucket, key and version as an inventory has them, so that a report is a list for another job. */
static void line_append(struct enc *out, const struct run *run, const struct job_row *row, enum job_result result)
{
    const struct meta_row *version = &row->entry->row;
    const struct slice bucket = run->job.head.source.bucket;
    char id[VERSION_ID_TEXT_BYTES] = "";
    if ((version->seq != 0 || version->null_version) && !is_of_key(&run->job.head, row, result)) {
        version_id_of_row(run->job.shop->cipher, version, id);
    }
    enc_format(out, "%.*s,", (int)bucket.len, (const char *)bucket.data);
    inventory_key_write(out, row->entry->key);
    enc_format(out, ",%s,%s\n", id, job_result_word(result));
}

void report_line(struct run *run, const struct job_row *row, enum job_result result)
{
    if (run->job.head.report.bucket_id != 0) {
        line_append(&run->report, run, row, result);
    }
    size_t before = run->samples.len;
    if (before < SAMPLES_BYTES && (job_result_fails(result) || run->job.head.dry_run)) {
        line_append(&run->samples, run, row, result);
        run->samples.len = run->samples.len <= JOB_SAMPLES_BYTES_MAX ? run->samples.len : before;
    }
}

static void written(struct job_act *act)
{
    struct run *run = run_of(act->run);
    enc_reset(&run->report);
    run->range.files++;
    job_act_end(act, ROW_DONE);
}

/* Takes the key. */
static void report_put(struct run *run, struct enc *key, const char *content_type)
{
    const struct job_file file = { .bucket_id = run->job.head.report.bucket_id, .key = enc_slice(key), .content_type = content_type,
                                   .bytes = enc_slice(&run->report) };
    job_bytes_put(job_act_begin(&run->job, NULL, 0, 0), &file, written);
    enc_free(key);
}

/* A page that is done again has the same number, and the run another generation: what the first one had done stays told. */
void report_page(struct run *run)
{
    struct enc key = ENC_INIT;
    if (run->report.len > 0) {
        job_report_prefix(&key, run->job.number, &run->job.head);
        enc_format(&key, "results/%02u-%06llu-%llu.csv", run->job.index, (unsigned long long)run->range.files,
                   (unsigned long long)run->lease.generation);
        report_put(run, &key, "text/csv");
    }
}

static int text_append(const char *text, size_t len, void *data)
{
    enc_raw(data, text, len);
    return 0;
}

void report_summary(struct run *run)
{
    struct enc key = ENC_INIT;
    if (run->job.head.report.bucket_id == 0) {
        return;
    }
    json_t *json = job_json(run->job.number, &run->job.head, run->job.head.ended_ms);
    (void)json_dump_callback(json, text_append, &run->report, JSON_INDENT(2) | JSON_PRESERVE_ORDER); /* it takes everything */
    enc_u8(&run->report, '\n');
    json_decref(json);
    job_report_prefix(&key, run->job.number, &run->job.head);
    enc_format(&key, "report.json");
    report_put(run, &key, "application/json");
}
