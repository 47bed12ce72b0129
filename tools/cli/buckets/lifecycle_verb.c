/* `cairn lifecycle` */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

/* ---- list ---- */

static void bucket_print(const json_t *bucket)
{
    size_t index;
    json_t *rule;
    char amount[FORMAT_AMOUNT_BYTES];
    long long removed = 0, bytes = 0;
    json_array_foreach(json_object_get(bucket, "rules"), index, rule) {
        removed += format_number(rule, "removed");
        bytes += format_number(rule, "removed_bytes");
    }
    const char *state = format_flag(bucket, "paused") ? "paused" : format_text(bucket, "state");
    (void)printf("%-10s  %5zu  %-24s  %10lld  %12s  %s\n", state, json_array_size(json_object_get(bucket, "rules")),
                 format_text(bucket, "pass_began"), removed, format_bytes(bytes, amount), format_text(bucket, "name"));
}

static void list_end(const json_t *page)
{
    char amount[FORMAT_AMOUNT_BYTES];
    long long waits = format_number(page, "day_waits_seconds");
    if (waits > 0) {
        (void)printf("\nThe clock has jumped by %s, so rules still use the date before the jump. If the clock is correct, run 'cairn "
                     "lifecycle confirm-day'.\n",
                     format_duration(waits, amount));
    }
}

/* ---- preview ---- */

static void version_print(const json_t *version)
{
    char amount[FORMAT_AMOUNT_BYTES];
    bool has_bytes = json_object_get(version, "bytes") != NULL;
    bool moves = json_object_get(version, "storage_class") != NULL;
    (void)printf("%-24s  %s%-*s  %12s  %-6s  %-16s  %s\n", format_text(version, "when"), moves ? "to " : "", moves ? 17 : 20,
                 format_text(version, moves ? "storage_class" : "action"),
                 has_bytes ? format_bytes(format_number(version, "bytes"), amount) : "-",
                 json_is_true(json_object_get(version, "locked")) ? "locked" : "", format_text(version, "rule"), format_text(version, "key"));
}

int lifecycle_preview_command(const struct command_call *call)
{
    char *bucket = admin_escape(call->arguments[0]);
    char *days = admin_escape(command_has(call, "--days") ? command_value(call, "--days") : "1");
    char *target = mem_format("/admin/v1/lifecycle/preview?name=%s&days=%s&", bucket, days);
    static const char header[] = "WHEN                      ACTION                        SIZE          RULE              KEY";
    const struct admin_pages pages = {
        target, "versions", header, "Nothing expires or changes class in this period.", version_print, NULL
    };
    int status = admin_pages_print(call, &pages);
    mem_free(target);
    mem_free(days);
    mem_free(bucket);
    return status;
}

/* ---- changes ---- */

static void format_started(const json_t *json)
{
    (void)printf("The lifecycle rules of '%s' are now active.\n", format_text(json, "bucket"));
}

static void format_confirmed(const json_t *json)
{
    (void)printf("Lifecycle rules follow the clock again. The time is %s.\n", format_text(json, "time"));
}

int lifecycle_list_command(const struct command_call *call)
{
    static const struct admin_pages buckets = { "/admin/v1/lifecycle?", "buckets",
                                          "STATE       RULES  LAST PASS                    REMOVED         FREED  BUCKET",
                                                "No bucket has lifecycle rules.", bucket_print, list_end };
    if (call->argument_count > 0) {
        return lifecycle_rule_command(call);
    }
    struct error e = ERROR_INIT;
    if (connection_require(&call->connection, CONNECTION_ADMIN, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return admin_pages_print(call, &buckets);
}

int lifecycle_start_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/lifecycle/start", json_pack("{s:s}", "bucket", call->arguments[0]), format_started);
}

int lifecycle_confirm_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/lifecycle/confirm-day", json_object(), format_confirmed);
}
