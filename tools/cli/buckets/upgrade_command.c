/* `cairn bucket upgrade` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/job_verb.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void buckets_print(const json_t *buckets)
{
    (void)printf("%-6s  %-6s  %11s  %11s  %6s  %s\n", "SCHEME", "TARGET", "BEFORE", "AFTER", "JOB", "BUCKET");
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const json_t *bucket = json_array_get(buckets, i);
        char before[FORMAT_AMOUNT_BYTES], after[FORMAT_AMOUNT_BYTES], job[FORMAT_AMOUNT_BYTES] = "-";
        if (format_number(bucket, "job") > 0) {
            (void)snprintf(job, sizeof(job), "%lld", format_number(bucket, "job"));
        }
        (void)printf("%-6s  %-6s  %11s  %11s  %6s  %s\n", format_text(bucket, "from"), format_text(bucket, "to"),
                     format_bytes(format_number(bucket, "before_bytes"), before), format_bytes(format_number(bucket, "after_bytes"), after),
                     job, format_text(bucket, "name"));
    }
}

static void plan_print(const json_t *plan)
{
    const json_t *buckets = json_object_get(plan, "buckets");
    char before[FORMAT_AMOUNT_BYTES], after[FORMAT_AMOUNT_BYTES], room[FORMAT_AMOUNT_BYTES], eta[FORMAT_AMOUNT_BYTES];
    if (format_number(plan, "buckets_omitted") > 0) {
        (void)printf("Buckets that are left for a later run, because they are migrating or there are too many: %lld.\n",
                     format_number(plan, "buckets_omitted"));
    }
    if (json_array_size(buckets) == 0) {
        (void)puts("There is nothing to convert. 'cairn class set STANDARD K+M' changes the default scheme.");
        return;
    }
    buckets_print(buckets);
    (void)printf("\nSpace  %s now, %s afterwards; there is room for %s\nTime   roughly %s\n\n",
                 format_bytes(format_number(plan, "before_bytes"), before), format_bytes(format_number(plan, "after_bytes"), after),
                 format_bytes(format_number(plan, "room_bytes"), room), format_duration(format_number(plan, "eta_seconds"), eta));
    (void)puts(format_flag(plan, "dry_run") ? "Nothing was changed."
                                            : "New objects use the target scheme. 'cairn job list' shows the progress of the others.");
}

/* A large store first counts its versions, and does nothing until it is asked again. */
static int plan_request(const struct command_call *call, const char *body, json_t **ret_plan)
{
    for (bool is_first = true;; is_first = false) {
        struct error e = ERROR_INIT;
        if (admin_request(&call->connection, "POST", "/admin/v1/buckets/upgrade", body, ret_plan, &e) != ERRC_OK) {
            return admin_fail(&e);
        }
        if (!format_flag(*ret_plan, "counting")) {
            return 0;
        }
        if (is_first) {
            (void)fputs("Measuring the buckets. This can take minutes in a large store.\n", stderr);
        }
        json_decref(*ret_plan);
        *ret_plan = NULL;
        (void)sleep(1);
    }
}

/* With --json, the plan is printed last, and each bucket has its job's "result". */
static int jobs_await(const struct command_call *call, json_t *plan)
{
    const json_t *buckets = json_object_get(plan, "buckets");
    bool has_failed = format_number(plan, "buckets_omitted") > 0;
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        json_t *bucket = json_array_get(buckets, i), *job = NULL;
        const long long id = format_number(bucket, "job");
        const bool is_converted = job_await(call, id, &job) == 0;
        if (!is_converted) {
            (void)fprintf(stderr, "Not everything was converted: see 'cairn job show %lld'.\n", id);
        }
        has_failed |= !is_converted;
        (void)json_object_set_new(bucket, "result", job);
    }
    if (call->json) {
        (void)admin_answer_print(call, json_incref(plan), plan_print);
    } else if (!has_failed && json_array_size(buckets) > 0) {
        (void)puts("The upgrade is complete.");
    }
    return has_failed ? EXIT_FAILED : 0;
}

int bucket_upgrade_command(const struct command_call *call)
{
    json_auto_t *request = json_pack("{s:[],s:b}", "buckets", "dry_run", command_has(call, "--dry-run"));
    json_auto_t *plan = NULL;
    for (unsigned i = 0; i < call->argument_count; i++) {
        if (json_array_append_new(json_object_get(request, "buckets"), json_string(call->arguments[i])) != 0) {
            return admin_usage_fail("that is not a valid bucket name");
        }
    }
    char *body = json_dumps(request, JSON_COMPACT);
    const int status = plan_request(call, body, &plan);
    free(body);
    if (status != 0) {
        return status;
    }
    const bool waits = command_has(call, "--wait") && !command_has(call, "--dry-run");
    if (!waits || !call->json) {
        (void)admin_answer_print(call, json_incref(plan), plan_print);
        (void)fflush(stdout);
    }
    return waits ? jobs_await(call, plan) : 0;
}
