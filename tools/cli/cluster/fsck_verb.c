/* `cairn fsck`: begins a run on the server, shows how far it is, prints what it found. */
#include "tools/cli/cluster/fsck_run.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define POLL_MS 200
#define BAR_CELLS 30
#define FINDINGS_SHOWN 100

/* To standard error of a terminal only, in place. */
static void bar_show(const json_t *json)
{
    long long done = format_number(json, "phase_done");
    long long total = format_number(json, "phase_total");
    long long share = total > 0 ? done * BAR_CELLS / total : 0;
    int cells = share > BAR_CELLS ? BAR_CELLS : (int)share;
    (void)fprintf(stderr, "\r%-9s [%.*s%*s] %lld of %lld  ", format_text(json, "phase"), cells,
                  "##############################", BAR_CELLS - cells, "", done, total > done ? total : done);
    (void)fflush(stderr);
}

static void format_fsck(const json_t *json)
{
    const json_t *checked = json_object_get(json, "checked");
    const json_t *findings = json_object_get(json, "findings");
    size_t index;
    json_t *finding;
    (void)printf("Checked        %s, %s, %s, %s, %s, %s\n", COUNT_OF(format_number(checked, "buckets"), "bucket"),
                 COUNT_OF(format_number(checked, "versions"), "version"), COUNT_OF(format_number(checked, "extents"), "extent"),
                 COUNT_OF(format_number(checked, "references"), "reference"), COUNT_OF(format_number(checked, "manifests"), "part"),
                 COUNT_OF(format_number(checked, "shards"), "shard"));
    if (format_number(checked, "bundles") > 0) {
        (void)printf("At remotes     %s, %s\n", COUNT_OF(format_number(checked, "bundles"), "bundle"),
                     json_is_true(json_object_get(json, "read_tiers")) ? "with their contents" : "by name and size only");
    }
    (void)printf("Skipped        %s of writes in progress, %lld waiting to be freed\n",
                 COUNT_OF(format_number(checked, "shards_of_open_sessions"), "shard"), format_number(checked, "shards_to_be_freed"));
    if (strcmp(format_text(json, "state"), "done") != 0) {
        (void)printf("Not finished   %s\n", format_text(json, "error"));
    }
    (void)printf("Findings       %lld\n", format_number(json, "finding_count"));
    json_array_foreach(findings, index, finding) {
        if (index == FINDINGS_SHOWN) {
            (void)printf("  ... (--json shows more)\n");
            break;
        }
        (void)printf("  %s: %s\n    -> %s\n", format_text(finding, "kind"), format_text(finding, "text"), format_text(finding, "todo"));
    }
}

static void pause_ms(long ms)
{
    const struct timespec span = { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };
    (void)nanosleep(&span, NULL); /* woken early: it is asked a little sooner */
}

/* At the first address that begins one (the voter that leads); it alone is asked from then on. Gives. */
static enum errc run_begin(const struct command_call *call, struct connection *one, json_t **ret_json, struct error *e)
{
    const bool reads_tiers = command_has(call, "--read-tiers");
    enum errc rc = ERRC_UNAVAILABLE;
    const unsigned count = call->connection.admin_count;
    bool is_silent[CONNECTION_ADMINS_MAX] = { false };
    for (unsigned i = 0; rc != ERRC_OK && i < 2 * count; i++) { /* silent addresses are asked in a second round */
        const bool is_second_round = i >= count;
        if (!is_second_round && count > 1) {
            is_silent[i] = admin_is_silent(&call->connection, i);
        }
        if (is_silent[i % count] != is_second_round) {
            continue;
        }
        *one = connection_only(&call->connection, i % count);
        error_clear(e);
        rc = admin_request(one, "POST", "/admin/v1/fsck", reads_tiers ? "{\"read_tiers\":true}" : "{}", ret_json, e);
    }
    if (rc == ERRC_OK && reads_tiers && json_is_false(json_object_get(*ret_json, "read_tiers"))) {
        return error_set(e, ERRC_CONFLICT, "a check without --read-tiers is running: wait for it with 'cairn fsck', then try again");
    }
    return rc;
}

/* Asks until the run has ended, or a later one: the server begins some by itself, also between two questions. Gives. */
static enum errc run_await(const struct command_call *call, const struct connection *one, json_t **json, struct error *e)
{
    long long started_ms = format_number(*json, "started_ms");
    bool bar = isatty(2) != 0 && !call->json;
    while (strcmp(format_text(*json, "state"), "running") == 0) {
        if (bar) {
            bar_show(*json);
        }
        pause_ms(POLL_MS);
        json_decref(*json);
        *json = NULL;
        enum errc rc = admin_request(one, "GET", "/admin/v1/fsck", NULL, json, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (format_number(*json, "started_ms") < started_ms) {
            return error_set(e, ERRC_IO, "the check was interrupted by a restart or a change of leader: run fsck again");
        }
    }
    if (bar) {
        (void)fprintf(stderr, "\r%*s\r", 72, "");
    }
    return ERRC_OK;
}

int fsck_run(const struct command_call *call, const char *expected_kind)
{
    struct connection leader;
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    enum errc rc = run_begin(call, &leader, &json, &e);
    rc = rc == ERRC_OK ? run_await(call, &leader, &json, &e) : rc;
    if (rc != ERRC_OK) {
        json_decref(json);
        (void)fprintf(stderr, "cairn: %s\n", e.text);
        return EXIT_FAILED;
    }
    bool clean = json_is_true(json_object_get(json, "clean"));
    if (expected_kind != NULL && strcmp(format_text(json, "state"), "done") == 0) {
        clean = format_number(json, "finding_count") == format_number(json_object_get(json, "findings_by_kind"), expected_kind);
    }
    (void)admin_answer_print(call, json, format_fsck);
    return clean ? 0 : EXIT_FAILED;
}

int fsck_command(const struct command_call *call)
{
    return fsck_run(call, NULL);
}
