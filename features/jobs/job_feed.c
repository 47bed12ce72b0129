#include "features/jobs/job_feed.h"

#include "common/base/assert.h"
#include "features/jobs/inventory/inventory_file.h"
#include "features/jobs/job_run.h"

#define NOTE_SAMPLES_BYTES 1024 /* the rest of the samples is kept for failures */

/* Without commas, quotes and line breaks, the field needs no quoting. */
static void reason_write(struct enc *line, const char *reason)
{
    for (; *reason != '\0'; reason++) {
        if (*reason != ',' && *reason != '"') {
            enc_u8(line, *reason >= ' ' && *reason <= '~' ? (uint8_t)*reason : '?');
        }
    }
}

void job_findings_add(struct job_findings *findings, const struct job_finding *finding)
{
    findings->counts.seen += finding->is_seen;
    findings->passed_bytes += finding->size;
    findings->counts.results[finding->result]++;
    findings->counts.results[ROW_DONE] += finding->result == ROW_AS_IS;
    findings->counts.bytes += finding->result == ROW_DONE || finding->result == ROW_AS_IS ? finding->size : 0;
    if (finding->reason == NULL) {
        return;
    }
    struct enc *line = job_result_fails(finding->result) ? &findings->failures : &findings->notes;
    enc_format(line, "%.*s,", (int)finding->bucket.len, (const char *)finding->bucket.data);
    inventory_key_write(line, finding->key);
    enc_u8(line, ',');
    enc_raw(line, finding->version_id.data, finding->version_id.len);
    enc_format(line, ",%s,", job_result_word(finding->result));
    reason_write(line, finding->reason);
    enc_u8(line, '\n');
}

void job_findings_move(struct job_findings *to, struct job_findings *from)
{
    job_counts_add(&to->counts, &from->counts);
    to->passed_bytes += from->passed_bytes;
    for (size_t i = 0; i < JOB_FINDINGS_TALLY_COUNT; i++) {
        to->tally[i] += from->tally[i];
    }
    enc_raw(&to->failures, from->failures.data, from->failures.len);
    enc_raw(&to->notes, from->notes.data, from->notes.len);
    job_findings_clear(from);
}

void job_findings_clear(struct job_findings *findings)
{
    enc_free(&findings->failures);
    enc_free(&findings->notes);
    *findings = (struct job_findings){ .passed_bytes = 0 };
}

const struct job_range *job_feed_range(const struct job_run *run)
{
    return &run_of(run)->range;
}

static void lines_take(struct run *run, struct slice lines, size_t samples_bytes_max)
{
    if (run->job.head.report.bucket_id != 0) {
        enc_raw(&run->report, lines.data, lines.len);
    }
    while (lines.len > 0) {
        const size_t len = (size_t)((const uint8_t *)memchr(lines.data, '\n', lines.len) - lines.data) + 1;
        if (run->samples.len + len <= samples_bytes_max) {
            enc_raw(&run->samples, lines.data, len);
        }
        lines = slice_skip(lines, len);
    }
}

static void metrics_add(struct job_metrics *metrics, uint8_t kind, const struct job_counts *counts)
{
    atomic_fetch_add(&metrics->seen[kind], counts->seen);
    atomic_fetch_add(&metrics->bytes[kind], counts->bytes);
    for (unsigned result = 0; result < ROW_RESULT_COUNT; result++) {
        atomic_fetch_add(&metrics->results[kind][result], counts->results[result]);
    }
}

void job_feed_take(struct job_run *job, struct job_feed *feed, const struct job_outlook *outlook)
{
    struct run *run = run_of(job);
    const uint64_t passed_bytes = run->range.outlook.passed_bytes + feed->findings.passed_bytes;
    ASSERT(feed->key.len <= KEY_BYTES_MAX);
    if (feed->key.len > 0) {
        memcpy(run->key, feed->key.data, feed->key.len);
        run->range.key = slice_of(run->key, feed->key.len);
    }
    run->range.has_outlook = true;
    run->range.outlook = *outlook;
    run->range.outlook.passed_bytes = passed_bytes;
    run->is_busy = !feed->is_idle;
    page_set_more(&run->page, !feed->is_last);
    job_counts_add(&run->range.counts, &feed->findings.counts);
    for (size_t i = 0; i < JOB_FINDINGS_TALLY_COUNT; i++) {
        *job_tally(job, i) += feed->findings.tally[i];
    }
    metrics_add(&job->shop->metrics, job->head.kind, &feed->findings.counts);
    lines_take(run, enc_slice(&feed->findings.failures), JOB_SAMPLES_BYTES_MAX);
    lines_take(run, enc_slice(&feed->findings.notes), NOTE_SAMPLES_BYTES);
    job_findings_clear(&feed->findings);
    enc_free(&feed->key);
}

bool job_feed_should_leave(const struct job_run *run)
{
    return run_turn_is_over(run_of(run)) && atomic_load(&run->shop->metrics.runs) >= RUNS_MAX;
}
