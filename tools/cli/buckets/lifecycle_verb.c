/* `cairn lifecycle` */
#include "common/base/mem.h"
#include "tools/cli/admin.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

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
    (void)printf("%-10s  %5zu  %-24s  %10lld  %12s  %s\n", format_text(bucket, "state"), json_array_size(json_object_get(bucket, "rules")),
                 format_text(bucket, "pass_began"), removed, format_bytes(bytes, amount), format_text(bucket, "name"));
}

static void list_end(const json_t *page)
{
    char amount[FORMAT_AMOUNT_BYTES];
    long long waits = format_number(page, "day_waits_seconds");
    if (waits > 0) {
        (void)printf("\nThe clock has jumped by %s: rules stay at the day before until 'cairn lifecycle confirm-day' says that the clock is right.\n",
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

static int preview(const struct admin_options *options)
{
    char *bucket = admin_escape(options->arguments[1]);
    char *days = admin_escape(options->days != NULL ? options->days : "1");
    char *target = mem_format("/admin/v1/lifecycle/preview?name=%s&days=%s&", bucket, days);
    static const char header[] = "WHEN                      ACTION                        SIZE          RULE              KEY";
    const struct admin_pages pages = { target, "versions", header, "Nothing goes in this time.", version_print, NULL };
    int status = admin_pages_print(options, &pages);
    mem_free(target);
    mem_free(days);
    mem_free(bucket);
    return status;
}

/* ---- changes ---- */

static void format_started(const json_t *json)
{
    (void)printf("The lifecycle rules of '%s' act from now on.\n", format_text(json, "bucket"));
}

static void format_confirmed(const json_t *json)
{
    (void)printf("Lifecycle rules go by this clock again: it is %s.\n", format_text(json, "time"));
}

int admin_lifecycle_run(int argc, char **argv)
{
    static const struct admin_pages buckets = { "/admin/v1/lifecycle?", "buckets",
                                          "STATE       RULES  LAST PASS                    REMOVED         FREED  BUCKET",
                                                "No bucket has lifecycle rules.", bucket_print, list_end };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("Usage: cairn lifecycle list [OPTION]...\n"
                     "   or: cairn lifecycle preview BUCKET [--days=N] [OPTION]...\n"
                     "   or: cairn lifecycle start BUCKET [OPTION]...\n"
                     "   or: cairn lifecycle confirm-day [OPTION]...\n"
                     "list         buckets with lifecycle rules: do they act, when did they last, what have they removed\n"
                     "             ('cairn bucket show BUCKET' says it for each rule)\n"
                     "preview      what goes or changes its class within N days (1 unless given) if nobody touches it; what is locked stays\n"
                     "start        let rules act that are asleep: those that were stored by a release which did nothing with them\n"
                     "confirm-day  the clock is right although it has jumped by more than a day, or nothing ran for so long\n%s", admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "preview") == 0 && options.argument_count == 2) {
        return preview(&options);
    }
    if (options.days != NULL) {
        return admin_usage_fail("--days is for 'cairn lifecycle preview BUCKET'");
    }
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_pages_print(&options, &buckets);
    }
    if (strcmp(verb, "start") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/lifecycle/start", json_pack("{s:s}", "bucket", options.arguments[1]), format_started);
    }
    if (strcmp(verb, "confirm-day") == 0 && options.argument_count == 1) {
        return admin_post_print(&options, "/admin/v1/lifecycle/confirm-day", json_object(), format_confirmed);
    }
    return admin_usage_fail("usage: cairn lifecycle list | preview BUCKET | start BUCKET | confirm-day");
}
