#include "tools/cli/buckets/migrate_format.h"

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"

#include <stdio.h>
#include <string.h>

bool migrate_state_is(const json_t *migration, const char *state)
{
    return strcmp(format_text(migration, "state"), state) == 0;
}

bool migrate_is_working(const json_t *migration)
{
    return migrate_state_is(migration, "copying") || migrate_state_is(migration, "verifying");
}

static bool has_text(const json_t *json, const char *name)
{
    return json_is_string(json_object_get(json, name));
}

static int column_width(const json_t *rows, const char *name)
{
    size_t width = strlen(name);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const size_t length = strlen(format_text(json_array_get(rows, i), name));
        width = length > width ? length : width;
    }
    return (int)width;
}

static void words_print(const json_t *words)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        (void)printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(words, i)));
    }
    (void)puts(json_array_size(words) > 0 ? "" : "-");
}

/* ---- plans ---- */

static void plan_row_print(const json_t *row, int width)
{
    char size[FORMAT_AMOUNT_BYTES];
    if (has_text(row, "refusal")) {
        (void)printf("%-*s  %10s  %10s  %10s  %10s  (refused)\n", width, format_text(row, "bucket"), "-", "-", "-", "-");
        return;
    }
    (void)printf("%-*s  %10lld  %10lld  %10lld  %10s  ", width, format_text(row, "bucket"), format_number(row, "objects"),
                 format_number(row, "versions"), format_number(row, "delete_markers"), format_bytes(format_number(row, "bytes"), size));
    if (has_text(row, "state")) {
        (void)printf("(already started: %s)\n", format_text(row, "state"));
    } else {
        words_print(json_object_get(row, "settings"));
    }
}

/* Returns whether a setting stands in the way of the start. */
static bool problems_print(const json_t *row)
{
    const json_t *problems = json_object_get(row, "problems");
    const char *bucket = format_text(row, "bucket");
    bool blocks = false;
    if (has_text(row, "refusal")) {
        (void)printf("refused  %s: %s\n", bucket, format_text(row, "refusal"));
    }
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        blocks = blocks || format_flag(problem, "blocks");
        const bool is_problem = format_flag(problem, "blocks") || strcmp(format_text(problem, "setting"), "sample") == 0;
        (void)printf("%-7s  %s: %s: %s\n", is_problem ? "problem" : "note", bucket, format_text(problem, "setting"),
                     format_text(problem, "reason"));
    }
    if (format_number(row, "unusable_ids") > 0) {
        (void)printf("problem  %s: %lld versions cannot be copied, because Cairn cannot keep their ids\n", bucket,
                     format_number(row, "unusable_ids"));
    }
    if (format_number(row, "archived") > 0) {
        (void)printf("note     %s: %lld archived versions may have to be restored at the source first, such as ", bucket,
                     format_number(row, "archived"));
        words_print(json_object_get(row, "archived_keys"));
    }
    return blocks;
}

void migrate_format_plan(const json_t *plan)
{
    const json_t *rows = json_object_get(plan, "buckets");
    const int width = column_width(rows, "bucket");
    char needed[FORMAT_AMOUNT_BYTES], room[FORMAT_AMOUNT_BYTES];
    bool blocks = false, restricts_remote = false;
    (void)printf("%-*s     OBJECTS    VERSIONS     MARKERS        SIZE  SETTINGS\n", width, "BUCKET");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        plan_row_print(json_array_get(rows, i), width);
    }
    (void)printf("\nThe data %s: %s to copy, and room for about %s%s.\n", format_flag(plan, "fits") ? "fits" : "does not fit",
                 format_bytes(format_number(plan, "needed_bytes"), needed), format_bytes(format_number(plan, "free_bytes"), room),
                 format_flag(plan, "limited_by_quota") ? " in the account's quota" : "");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        blocks |= problems_print(json_array_get(rows, i));
        restricts_remote |= format_flag(json_array_get(rows, i), "restricts_remote");
    }
    if (restricts_remote) {
        (void)puts(
            "note     other accounts can write to the source by replication, until the start restricts the remote to root's account");
    }
    if (blocks) {
        (void)puts("Solve each problem, or accept it with 'cairn migrate start --without SETTING'.");
    }
    (void)puts("Buckets from MinIO keep its handling of ACLs, access, leading slashes and abandoned uploads (see 'cairn compat').");
    (void)puts("Object ACLs and unfinished uploads stay behind. The copy reports objects that it cannot read, such as those with SSE-C.");
}

/* ---- migrations ---- */

static const json_t *newest_job(const json_t *migration)
{
    const json_t *verify = json_object_get(migration, "verify");
    return json_is_object(verify) ? verify : json_object_get(migration, "copy");
}

static long long seconds_left(const json_t *job)
{
    return json_is_integer(json_object_get(job, "eta_seconds")) ? format_number(job, "eta_seconds") : -1;
}

static void row_print(const json_t *row, int bucket_width, int remote_width)
{
    const json_t *job = newest_job(row);
    char size[FORMAT_AMOUNT_BYTES], left[FORMAT_AMOUNT_BYTES], versions[64];
    const int length = snprintf(versions, sizeof(versions), "%lld", format_number(job, "seen"));
    if (!has_text(job, "ended") && format_number(job, "total") > 0) {
        (void)snprintf(versions + length, sizeof(versions) - (size_t)length, "/%lld", format_number(job, "total"));
    }
    (void)printf("%-*s  %-*s  %-10s  %15s  %10s  %8lld  %8lld  %s\n", bucket_width, format_text(row, "bucket"), remote_width,
                 format_text(row, "remote"), format_text(row, "state"), versions,
                 format_bytes(format_number(json_object_get(row, "copy"), "bytes"), size), format_number(job, "changed"),
                 format_number(job, "failed"), format_duration(seconds_left(job), left));
}

static void details_print(const json_t *row)
{
    const json_t *job = newest_job(row), *samples = json_object_get(job, "samples"), *report = json_object_get(job, "report");
    const char *bucket = format_text(row, "bucket");
    if (has_text(row, "trouble")) {
        (void)printf("%s: %s\n", bucket, format_text(row, "trouble"));
    }
    if (has_text(row, "without")) {
        (void)printf("%s: started with --without %s\n", bucket, format_text(row, "without"));
    }
    for (size_t i = 0; (!has_text(row, "ended") || format_number(job, "failed") > 0) && i < json_array_size(samples); i++) {
        (void)printf("  %s\n", json_string_value(json_array_get(samples, i)));
    }
    if (json_is_object(report)) {
        (void)printf("%s: the report %s in s3://%s/%s\n", bucket, has_text(job, "ended") ? "is" : "will be", format_text(report, "bucket"),
                     format_text(report, "prefix"));
    } else if (!has_text(row, "ended") && format_number(job, "failed") > (long long)json_array_size(samples)) {
        (void)printf("%s: for the full list, repeat the start with --report s3://BUCKET/PREFIX\n", bucket);
    }
}

static void step_print(const json_t *row, const char *command, bool names_bucket)
{
    const json_t *verify = json_object_get(row, "verify");
    const char *remote = format_text(row, "remote"), *bucket = format_text(row, "bucket");
    if (migrate_state_is(row, "differs") &&
        format_number(json_object_get(verify, "failures"), "extra") == format_number(verify, "failed")) {
        (void)printf("To delete the extra versions here: cairn migrate start %s %s --prune\n", remote, bucket);
        (void)printf("To keep them: cairn migrate finish %s %s --force\n", remote, bucket);
        return;
    }
    if (migrate_state_is(row, "differs") && format_number(json_object_get(verify, "failures"), "differs") > 0) {
        (void)printf("A new start does not repair a version's contents. If those differ, see docs/reference/from-minio.md#verify.\n");
    }
    (void)printf("Next: cairn migrate %s %s%s%s\n", command, remote, names_bucket ? " " : "", names_bucket ? bucket : "");
}

/* For the migration that is least advanced. */
static void next_step_print(const json_t *rows)
{
    static const char *const steps[][2] = { { "preparing", "start" }, { "incomplete", "start" },      { "differs", "start" },
                                            { "paused", "resume" },   { "copying", "status --wait" }, { "verifying", "status --wait" },
                                            { "copied", "verify" },   { "verified", "finish" } };
    for (size_t step = 0; step < sizeof(steps) / sizeof(steps[0]); step++) {
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            if (migrate_state_is(row, steps[step][0])) {
                step_print(row, steps[step][1], json_array_size(rows) == 1 || strcmp(steps[step][1], "start") == 0);
                return;
            }
        }
    }
}

/* ---- what a comparison has proved ---- */

/* Prints each statement once, and names its buckets unless it holds for all. */
static void statements_print(const json_t *rows, const char *member, const char *heading)
{
    json_t *by_statement = json_object(), *buckets;
    const char *statement;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *list = json_object_get(json_object_get(row, "proof"), member);
        for (size_t k = 0; k < json_array_size(list); k++) {
            statement = json_string_value(json_array_get(list, k));
            if (json_object_get(by_statement, statement) == NULL) {
                (void)json_object_set_new(by_statement, statement, json_array());
            }
            (void)json_array_append(json_object_get(by_statement, statement), json_object_get(row, "bucket"));
        }
    }
    if (json_object_size(by_statement) > 0) {
        (void)puts(heading);
    }
    json_object_foreach(by_statement, statement, buckets)
    {
        (void)printf("  - %s\n", statement);
        if (json_array_size(buckets) < json_array_size(rows)) {
            (void)printf("    in ");
            words_print(buckets);
        }
    }
    json_decref(by_statement);
}

static void tiers_print(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *tiers = json_object_get(json_array_get(rows, i), "tiers");
        for (size_t k = 0; k < json_array_size(tiers); k++) {
            const json_t *tier = json_array_get(tiers, k);
            if (i == 0 || !format_flag(tier, "is_certain")) { /* every row has the certain ones */
                (void)printf("Do not delete the source's bucket %s: it %s the only copy of this store's class %s.\n",
                             format_text(tier, "bucket"), format_flag(tier, "is_certain") ? "holds" : "may hold",
                             format_text(tier, "class"));
            }
        }
    }
}

static void proof_print(const json_t *rows, const json_t *unmigrated, const json_t *unproved)
{
    statements_print(rows, "proved", "Proved:");
    statements_print(rows, "unproved", "Not proved:");
    if (json_is_null(unmigrated)) {
        (void)puts("The source did not list its buckets, so it may have others.");
    } else if (json_array_size(unmigrated) > 0) {
        (void)printf("Buckets of the source that are not migrated: ");
        words_print(unmigrated);
    } else if (json_array_size(unproved) == 0) {
        (void)puts("The source lists no bucket without a migration.");
    }
    if (json_array_size(unproved) > 0) {
        (void)printf("Other buckets of the source whose migration is not finished, or not proved: ");
        words_print(unproved);
    }
    tiers_print(rows);
}

static void import_print(const json_t *import)
{
    const json_t *notices = json_object_get(import, "notices"), *skipped = json_object_get(import, "skipped");
    for (size_t i = 0; i < json_array_size(notices); i++) {
        (void)puts(format_text(json_array_get(notices, i), "text"));
    }
    for (size_t i = 0; i < json_array_size(skipped); i++) {
        const json_t *item = json_array_get(skipped, i);
        (void)printf("  %s %s: %s\n", format_text(item, "kind"), format_text(item, "name"), format_text(item, "reason"));
    }
    if (format_number(import, "skipped_count") > (long long)json_array_size(skipped)) {
        (void)puts("  The log of the first start has the others, as minio_import_skipped.");
    }
}

void migrate_format_list(const json_t *answer)
{
    const json_t *rows = json_object_get(answer, "migrations");
    const int bucket_width = column_width(rows, "bucket"), remote_width = column_width(rows, "remote");
    if (json_array_size(rows) == 0) {
        (void)puts("There are no migrations.");
        return;
    }
    (void)printf("%-*s  %-*s  STATE              VERSIONS      COPIED   CHANGED    FAILED  LEFT\n", bucket_width, "BUCKET", remote_width,
                 "REMOTE");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        row_print(json_array_get(rows, i), bucket_width, remote_width);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        details_print(json_array_get(rows, i));
    }
    if (json_object_get(answer, "unmigrated") != NULL) {
        proof_print(rows, json_object_get(answer, "unmigrated"), json_object_get(answer, "unproved"));
    }
    const json_t *import = json_object_get(answer, "minio_drives");
    import_print(import);
    if (has_text(import, "next") && strstr(format_text(import, "next"), "migrate start") == NULL) { /* the rows tell more about a start */
        (void)printf("Next: %s\n", format_text(import, "next"));
    } else {
        next_step_print(rows);
    }
}

void migrate_format_progress(const json_t *migrations)
{
    long long seen = 0, bytes = 0, left = -1;
    size_t done = 0;
    char amount[FORMAT_AMOUNT_BYTES];
    for (size_t i = 0; i < json_array_size(migrations); i++) {
        const json_t *row = json_array_get(migrations, i), *job = newest_job(row);
        done += migrate_is_working(row) ? 0 : 1;
        seen += format_number(job, "seen");
        bytes += format_number(job, "bytes");
        left = seconds_left(job) > left ? seconds_left(job) : left;
    }
    (void)fprintf(stderr, "\r\033[K%zu of %s, %s, %s", done, COUNT_OF(json_array_size(migrations), "bucket"), COUNT_OF(seen, "version"),
                  format_bytes(bytes, amount));
    if (left >= 0) {
        (void)fprintf(stderr, ", %s left", format_duration(left, amount));
    }
}
