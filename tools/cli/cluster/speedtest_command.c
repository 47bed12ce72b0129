/*
 * `cairn speedtest`: starts a test at the leader, shows its progress, and prints the report.
 */
#include "common/base/duration.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/speedtest_format.h"
#include "tools/cli/objects/interrupt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PATH      "/admin/v1/speedtest"
#define POLL_NS   250000000
#define CLEANS_UP "the servers end the test and clean up by themselves"

static bool duration_read(const char *text, uint64_t *ret_ms)
{
    *ret_ms = duration_seconds(text, UINT32_MAX) * 1000;
    return *ret_ms > 0;
}

/* The server checks the ranges. */
static enum errc options_read(const struct command_call *call, json_t *body, struct error *e)
{
    static const struct {
        const char *option, *field, *example;
        bool (*read)(const char *text, uint64_t *ret_value);
    } rows[] = { { "--duration", "duration_ms", "10s", duration_read },
                 { "--size", "object_bytes", "4MiB", amount_text_read_size },
                 { "--concurrency", "concurrency", "32", amount_text_read_count },
                 { "--space", "space_bytes", "1GiB", amount_text_read_size } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *text = command_value(call, rows[i].option);
        uint64_t value = 0;
        if (text != NULL && !rows[i].read(text, &value)) {
            return error_set(e, ERRC_INVALID, "%s needs a value such as %s", rows[i].option, rows[i].example);
        }
        if (text != NULL) {
            (void)json_object_set_new(body, rows[i].field, json_integer((json_int_t)value));
        }
    }
    return ERRC_OK;
}

static enum errc post(const struct command_call *call, const char *path, const json_t *body, json_t **ret_json, struct error *e)
{
    char *text = json_dumps(body, JSON_COMPACT);
    const enum errc rc = admin_request(&call->connection, "POST", path, text, ret_json, e);
    free(text);
    return rc;
}

static void progress_print(const json_t *report)
{
    static const char *const texts[][2] = { { "disks", "writing, reading and syncing on each disk" },
                                            { "links", "sending data between pairs of machines" },
                                            { "put", "writing objects through all gateways" },
                                            { "get", "reading objects through all gateways" },
                                            { "cleanup", "cleaning up" } };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (strcmp(texts[i][0], format_text(report, "step")) == 0) {
            (void)fprintf(stderr, "[%lld/%lld] %s\n", format_number(report, "step_number"), format_number(report, "step_count"),
                          texts[i][1]);
        }
    }
}

/* Replaces *report until the test has ended. After an interrupt, each request also asks it to stop. */
static enum errc test_follow(const struct command_call *call, json_t **report, struct error *e)
{
    json_auto_t *own = json_pack("{s:O}", "id", json_object_get(*report, "id"));
    for (long long shown_step = 0; strcmp(format_text(*report, "state"), "running") == 0;) {
        if (!call->json && format_number(*report, "step_number") != shown_step) {
            shown_step = format_number(*report, "step_number");
            progress_print(*report);
        }
        (void)nanosleep(&(struct timespec){ .tv_nsec = POLL_NS }, NULL);
        json_decref(*report);
        *report = NULL;
        const enum errc rc = atomic_load(interrupt_flag()) ? post(call, PATH "/stop", own, report, e)
                                                           : admin_request(&call->connection, "GET", PATH, NULL, report, e);
        if (rc != ERRC_OK) {
            return error_wrap(e, "the contact was lost, and " CLEANS_UP);
        }
        if (!json_equal(json_object_get(*report, "id"), json_object_get(own, "id"))) {
            return error_set(e, ERRC_UNAVAILABLE, "the leader has changed or restarted, and " CLEANS_UP);
        }
    }
    return ERRC_OK;
}

static size_t failure_count(const json_t *rows)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        count += json_object_get(json_array_get(rows, i), "error") != NULL;
    }
    return count;
}

static enum errc outcome_check(const json_t *report, struct error *e)
{
    const size_t count = failure_count(json_object_get(report, "disks")) + failure_count(json_object_get(report, "links")) +
                         failure_count(json_object_get(json_object_get(report, "put"), "gateways")) +
                         failure_count(json_object_get(json_object_get(report, "get"), "gateways"));
    if (json_object_get(report, "error") != NULL) {
        return error_set(e, ERRC_IO, "%s", format_text(report, "error"));
    }
    return count == 0 ? ERRC_OK : error_set(e, ERRC_IO, "%zu of the measurements failed", count);
}

int speedtest_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_auto_t *body = json_pack("{s:b,s:s*}", "force", command_has(call, "--force"), "only", call->arguments[0]);
    json_auto_t *report = NULL;
    if (options_read(call, body, &e) != ERRC_OK) {
        return admin_syntax_fail(call, e.text);
    }
    interrupt_catch();
    enum errc rc = post(call, PATH, body, &report, &e);
    if (rc == ERRC_NOT_FOUND) {
        (void)error_wrap(&e, "the leader runs an earlier release, which has no speed test, so finish the upgrade");
    }
    rc = rc == ERRC_OK ? test_follow(call, &report, &e) : rc;
    if (rc == ERRC_OK) {
        (void)admin_answer_print(call, json_incref(report), speedtest_format);
        rc = outcome_check(report, &e);
    }
    (void)fflush(stdout);
    const int status = rc == ERRC_OK ? 0 : admin_fail(&e);
    interrupt_deliver();
    return status;
}
