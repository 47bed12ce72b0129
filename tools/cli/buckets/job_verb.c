/* `cairn job` */
#include "tools/cli/buckets/job_verb.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POLL_US 250000
#define AWAY_POLLS 240 /* a minute: another voter leads long before */

static const char *text_or(const json_t *json, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : otherwise;
}

static void place_print(const json_t *place)
{
    (void)printf("s3://%s/%s\n", format_text(place, "bucket"), text_or(place, "prefix", ""));
}

static void row_print(const json_t *job)
{
    char eta[FORMAT_AMOUNT_BYTES];
    bool has_eta = json_is_integer(json_object_get(job, "eta_seconds"));
    (void)printf("%6lld  %-15s  %-9s  %10lld  %10lld  %8lld  %-11s  %s", format_number(job, "id"), format_text(job, "kind"),
                 format_text(job, "state"), format_number(job, "seen"), format_number(job, "done"), format_number(job, "failed"),
                 format_duration(has_eta ? format_number(job, "eta_seconds") : -1, eta), format_flag(job, "dry_run") ? "(dry run) " : "");
    place_print(json_object_get(job, "source"));
}

/* ---- show ---- */

static void label_print(const char *label)
{
    (void)printf("%-10s  ", label);
}

static void places_print(const json_t *job)
{
    static const char *const rows[][2] = { { "from", "source" }, { "to", "target" }, { "report", "report" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (json_is_object(json_object_get(job, rows[i][1]))) {
            label_print(rows[i][0]);
            place_print(json_object_get(job, rows[i][1]));
        }
    }
}

static void progress_print(FILE *out, const json_t *job)
{
    char amount[FORMAT_AMOUNT_BYTES];
    (void)fprintf(out, "%lld", format_number(job, "seen"));
    if (json_is_integer(json_object_get(job, "eta_seconds"))) {
        (void)fprintf(out, " of about %lld, %s left", format_number(job, "total"), format_duration(format_number(job, "eta_seconds"), amount));
    }
    (void)fprintf(out, ", %lld per second", format_number(job, "rows_per_second"));
}

static void failures_print(const json_t *job)
{
    const char *reason, *between = ": ";
    json_t *count;
    label_print("failed");
    (void)printf("%lld", format_number(job, "failed"));
    json_object_foreach(json_object_get(job, "failures"), reason, count) {
        (void)printf("%s%lld %s", between, (long long)json_integer_value(count), reason);
        between = ", ";
    }
    (void)printf("\n");
}

static void encryption_print(const json_t *wanted)
{
    const char *mode = text_or(wanted, "mode", NULL), *key = text_or(wanted, "key", NULL);
    if (mode != NULL) {
        label_print("to");
        (void)printf("%s%s%s%s\n", strcmp(mode, "keep") == 0 ? "the newest version of each object's own key" : mode,
                     key != NULL ? ", key " : "", key != NULL ? key : "", format_flag(wanted, "bucket_key") ? ", with a bucket key" : "");
    }
}

static void advice_print(const json_t *job)
{
    const json_t *failures = json_object_get(job, "failures");
    if (json_object_get(failures, "plain") != NULL) {
        (void)printf(
            "%-10s  %s\n", "plain",
            format_flag(json_object_get(job, "encryption"), "seal")
                ? "noncurrent versions cannot be encrypted. To delete them, pass their lines of a --report to 'cairn batch delete'"
                : "these objects are not encrypted, so they have no key to wrap. Use --seal to rewrite current versions with encryption");
    }
    if (json_object_get(failures, "no_key") != NULL) {
        (void)printf("%-10s  a key is disabled or deleted: see 'cairn kms key list', and job_key_refused in the log\n", "no_key");
    }
    if (json_object_get(failures, "no_room") != NULL) {
        (void)printf("%-10s  rewrites leave the last 15%% of each disk to clients. Add disks or see 'cairn space', and run the job again\n",
                     "no_room");
    }
    if (json_object_get(failures, "weaker") != NULL) {
        (void)printf("%-10s  the new shards would survive fewer failures than the old ones. Run the job again when 'cairn status' is ok\n",
                     "weaker");
    }
}

static void ranges_print(const json_t *job)
{
    size_t index;
    json_t *range;
    bool runs = strcmp(format_text(job, "state"), "running") == 0;
    json_array_foreach(json_object_get(job, "ranges"), index, range) {
        label_print(index == 0 ? "ranges" : "");
        (void)printf("%-16s  %10lld  %s\n",
                     format_flag(range, "done") ? "done" : text_or(range, "worker", runs ? "waiting for a gateway" : "-"),
                     format_number(range, "seen"), text_or(range, "at", ""));
    }
}

static void compression_print(const json_t *job)
{
    static const struct {
        const char *result, *reason;
    } skips[] = {
        { "small", "too small to compress" },
        { "encrypted", "encrypted" },
        { "tiered", "in a remote class" },
        { "shared", "with data that copies, clones or snapshots share" },
        { "incompressible", "with data that does not shrink" },
    };
    if (format_number(job, "as_is") > 0) {
        (void)printf("%-10s  %lld of these were already %s\n", "as is", format_number(job, "as_is"),
                     strcmp(format_text(job, "kind"), "compress") == 0 ? "compressed" : "uncompressed");
    }
    for (size_t i = 0; i < sizeof(skips) / sizeof(skips[0]); i++) {
        const long long count = format_number(json_object_get(job, "skipped"), skips[i].result);
        if (count > 0) {
            (void)printf("%-10s  %lld %s\n", "skipped", count, skips[i].reason);
        }
    }
}

static void job_print(const json_t *job)
{
    size_t index;
    json_t *line;
    char amount[FORMAT_AMOUNT_BYTES];
    bool is_dry = format_flag(job, "dry_run");
    label_print("job");
    (void)printf("%lld: %s%s\n", format_number(job, "id"), format_text(job, "kind"), is_dry ? ", a dry run that changes nothing" : "");
    label_print("state");
    (void)printf("%s%s%s\n", format_text(job, "state"), json_is_string(json_object_get(job, "why")) ? ": " : "", text_or(job, "why", ""));
    if (json_is_string(json_object_get(job, "waiting"))) {
        label_print("waiting");
        (void)printf("%s\n", format_text(job, "waiting"));
    }
    places_print(job);
    encryption_print(json_object_get(job, "encryption"));
    (void)printf("%-10s  %s\n%-10s  %s\n", "began", format_text(job, "began"), "ended", format_text(job, "ended"));
    label_print("examined");
    progress_print(stdout, job);
    (void)printf("\n%-10s  %lld (%s)\n", is_dry ? "would do" : "done", format_number(job, "done"), format_bytes(format_number(job, "bytes"), amount));
    if (format_number(job, "changed") > 0) {
        (void)printf("%-10s  %lld that changed after the job began\n", "skipped", format_number(job, "changed"));
    }
    if (format_number(job, "customer_key") > 0) {
        (void)printf("%-10s  %lld encrypted with SSE-C: only their clients have the keys\n", "skipped", format_number(job, "customer_key"));
    }
    if (json_object_get(job, "skipped") != NULL) {
        compression_print(job);
    } else if (format_number(job, "as_is") > 0) {
        (void)printf("%-10s  %lld of the processed objects do not use their bucket's default encryption: see 'cairn batch reencrypt'\n",
                     "as is", format_number(job, "as_is"));
    }
    failures_print(job);
    advice_print(job);
    ranges_print(job);
    json_array_foreach(json_object_get(job, "samples"), index, line) {
        (void)printf("%-10s  %s\n", index == 0 ? "examples" : "", json_string_value(line));
    }
}

/* ---- wait ---- */

/* A server that restarts, or a cluster that chooses a leader, is waited for. */
int job_await(const struct command_call *call, long long id, json_t **ret_job)
{
    char *target = mem_format("/admin/v1/jobs/show?name=%lld", id);
    bool shows = isatty(STDERR_FILENO) && !call->json, seen = false, was_paused = false, has_told_wait = false;
    json_t *job = NULL;
    int status = 0;
    for (unsigned away = 0; status == 0 && !json_is_string(json_object_get(job, "ended"));) {
        struct error e = ERROR_INIT;
        (void)usleep(seen ? POLL_US : 0);
        json_decref(job);
        job = NULL;
        away = admin_request(&call->connection, "GET", target, NULL, &job, &e) == ERRC_OK ? 0 : away + 1;
        status = away > 0 && (!seen || e.code == ERRC_NOT_FOUND || away == AWAY_POLLS) ? admin_fail(&e) : 0;
        seen = true;
        const bool is_paused = job != NULL && strcmp(format_text(job, "state"), "paused") == 0;
        if (is_paused && !was_paused) {
            (void)fprintf(stderr, "%sWaiting for job %lld, which is paused. Resume it with: cairn job resume %lld\n",
                          shows ? "\r\033[K" : "", id, id);
        }
        was_paused = is_paused;
        if (!has_told_wait && !call->json && json_is_string(json_object_get(job, "waiting"))) {
            (void)fprintf(stderr, "%sJob %lld is waiting: %s\n", shows ? "\r\033[K" : "", id, format_text(job, "waiting"));
            has_told_wait = true;
        }
        if (shows && job != NULL) {
            (void)fprintf(stderr, "\r\033[Kjob %lld %s: examined ", id, format_text(job, "state"));
            progress_print(stderr, job);
        }
    }
    mem_free(target);
    (void)fputs(shows ? "\r\033[K" : "", stderr);
    if (status != 0) {
        return status;
    }
    bool is_good = strcmp(format_text(job, "state"), "done") == 0 && format_number(job, "failed") == 0;
    *ret_job = job;
    return is_good ? 0 : EXIT_FAILED;
}

int job_wait(const struct command_call *call, long long id)
{
    json_t *job = NULL;
    const int status = job_await(call, id, &job);
    if (job != NULL) {
        (void)admin_answer_print(call, job, job_print);
    }
    return status;
}

static void state_print(const json_t *job)
{
    (void)printf("Job %lld is %s.\n", format_number(job, "id"), format_text(job, "state"));
}

int job_list_command(const struct command_call *call)
{
    static const struct admin_pages jobs = {
        "/admin/v1/jobs?",    "jobs",    "   JOB  KIND             STATE        EXAMINED        DONE    FAILED  LEFT         SOURCE",
        "There are no jobs.", row_print, NULL
    };
    return admin_pages_print(call, &jobs);
}

int job_command(const struct command_call *call)
{
    char *end = NULL;
    const long long id = strtoll(call->arguments[0], &end, 10);
    if (id <= 0 || *end != '\0') {
        return admin_syntax_fail(call, "JOB must be a number from 'cairn job list'");
    }
    if (command_is(call, "show")) {
        return admin_show_print(call, "/admin/v1/jobs/show", job_print);
    }
    if (command_is(call, "wait")) {
        return job_wait(call, id);
    }
    return admin_post_print(call, "/admin/v1/jobs/state", json_pack("{s:I,s:s}", "id", id, "action", call->action), state_print);
}
