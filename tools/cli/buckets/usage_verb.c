#include "tools/cli/buckets/usage_verb.h"

#include "common/base/mem.h"
#include "common/base/safe_text.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/inventory_verb.h"

#include <stdio.h>
#include <string.h>

#define SCHEME "s3://"
#define COLUMNS "      STORED     OBJECTS     AVERAGE        PEAK    GiB-MONTHS          COST  NAME"
#define CSV_HEADER "name,from,until,bytes,objects,average_bytes,peak_bytes,gib_months,cost"

static const char help[] =
    "Usage: cairn usage [--by bucket|account|prefix] [--name NAME] [--since TIME] [--until TIME] [--every hour|day] [--csv] [OPTION]...\n"
    "   or: cairn usage track | untrack s3://BUCKET/PREFIX [OPTION]...\n"
    "   or: cairn usage tracked [OPTION]...\n"
    "What was stored, hour by hour, in the last 13 months; and what that costs, where the server has --cost-per-gib-month.\n"
    "  --by      bucket by default. Prefixes are counted from when they are tracked\n"
    "  --name    one bucket; one account, by its user or root; the prefixes that begin with BUCKET or BUCKET/PREFIX\n"
    "  --since   30d by default. TIME is in UTC: 2026-12, 2026-12-24, 2026-12-24T18:00:00Z; or so long ago: 12h, 30d\n"
    "  --until   the first hour that does not count; by default this one is the last\n"
    "  --every   a row for each hour or day, not one for all the time\n"
    "  --csv     with a header line, and sizes in bytes. A name that a spreadsheet would evaluate gets a ' in front\n"
    "track    count this prefix too, by a job that walks it each hour\n"
    "untrack  no longer; what was counted stays\n";

static double real_of(const json_t *row, const char *name)
{
    return json_number_value(json_object_get(row, name));
}

/* ---- a table ---- */

static void row_print(const json_t *row)
{
    char stored[FORMAT_AMOUNT_BYTES], average[FORMAT_AMOUNT_BYTES], peak[FORMAT_AMOUNT_BYTES], cost[FORMAT_AMOUNT_BYTES] = "-";
    if (json_is_number(json_object_get(row, "cost"))) {
        (void)snprintf(cost, sizeof(cost), "%.4f", real_of(row, "cost"));
    }
    (void)printf("%12s  %10lld  %10s  %10s  %12.4f  %12s  %s\n", format_bytes(format_number(row, "bytes"), stored),
                 format_number(row, "objects"), format_bytes(format_number(row, "average_bytes"), average),
                 format_bytes(format_number(row, "peak_bytes"), peak), real_of(row, "gib_months"), cost, format_text(row, "name"));
}

static void timed_row_print(const json_t *row)
{
    (void)printf("%s", format_text(row, "from"));
    row_print(row);
}

static void end_print(const json_t *page)
{
    (void)printf("\nFrom %s until %s. ", format_text(page, "from"), format_text(page, "until"));
    if (json_is_number(json_object_get(page, "cost_per_gib_month"))) {
        (void)printf("A GiB costs %g for a month of 730 hours.\n", real_of(page, "cost_per_gib_month"));
    } else {
        (void)printf("For costs, give the server --cost-per-gib-month.\n");
    }
}

/* ---- CSV ---- */

static void line_print(const json_t *row)
{
    struct enc name = ENC_INIT;
    safe_text_cell(&name, slice_str(format_text(row, "name")));
    (void)fwrite(name.data, 1, name.len, stdout);
    enc_free(&name);
    (void)printf(",%s,%s,%lld,%lld,%lld,%lld,%.9f,", format_text(row, "from"), format_text(row, "until"), format_number(row, "bytes"),
                 format_number(row, "objects"), format_number(row, "average_bytes"), format_number(row, "peak_bytes"),
                 real_of(row, "gib_months"));
    if (json_is_number(json_object_get(row, "cost"))) {
        (void)printf("%.9f", real_of(row, "cost"));
    }
    (void)putchar('\n');
}

/* ---- verbs ---- */

enum { ASK_BY, ASK_NAME, ASK_SINCE, ASK_UNTIL, ASK_EVERY, ASK_COUNT };

static int report_print(const struct admin_options *options, const char *const asked[ASK_COUNT], bool as_csv)
{
    static const char *const names[ASK_COUNT] = { "by", "name", "since", "until", "every" };
    struct enc target = ENC_INIT;
    enc_format(&target, "/admin/v1/usage?");
    for (unsigned i = 0; i < ASK_COUNT; i++) {
        if (asked[i] != NULL) {
            char *value = admin_escape(asked[i] + (i == ASK_NAME && strncmp(asked[i], SCHEME, strlen(SCHEME)) == 0 ? strlen(SCHEME) : 0));
            enc_format(&target, "%s=%s&", names[i], value);
            mem_free(value);
        }
    }
    enc_u8(&target, 0);
    bool is_timed = asked[ASK_EVERY] != NULL, of_prefixes = asked[ASK_BY] != NULL && strcmp(asked[ASK_BY], "prefix") == 0;
    const struct admin_pages csv = { (const char *)target.data, "usage", CSV_HEADER, NULL, line_print, NULL };
    const struct admin_pages table = { (const char *)target.data, "usage", is_timed ? "FROM                " COLUMNS : COLUMNS,
                                       of_prefixes ? "Nothing was counted: see 'cairn usage tracked'." : "Nothing was stored.",
                                       is_timed ? timed_row_print : row_print, end_print };
    int status = admin_pages_print(options, as_csv ? &csv : &table);
    enc_free(&target);
    return status;
}

static void tracked_row_print(const json_t *row)
{
    schedule_print(row);
    (void)printf(SCHEME "%s\n", format_text(row, "name"));
}

static void track_print(const json_t *json)
{
    (void)printf(SCHEME "%s is counted each hour from now on: see 'cairn usage --by prefix'.\n", format_text(json, "name"));
}

static void untrack_print(const json_t *json)
{
    (void)printf(SCHEME "%s is not counted any more.\n", format_text(json, "name"));
}

static int tracking_run(const struct admin_options *options)
{
    static const struct admin_pages tracked = { "/admin/v1/usage/tracked?", "tracked", "STATE        JOB  NEXT                      PREFIX",
                                                "No prefix is tracked: cairn usage track s3://BUCKET/PREFIX", tracked_row_print, NULL };
    const char *verb = options->arguments[0], *place = options->argument_count == 2 ? options->arguments[1] : "";
    bool tracks = strcmp(verb, "track") == 0;
    if (strcmp(verb, "tracked") == 0 && options->argument_count == 1) {
        return admin_pages_print(options, &tracked);
    }
    if ((!tracks && strcmp(verb, "untrack") != 0) || strncmp(place, SCHEME, strlen(SCHEME)) != 0) {
        return admin_usage_fail("usage: cairn usage [--by bucket|account|prefix] [--since 30d] ...; "
                                "track | untrack s3://BUCKET/PREFIX; tracked");
    }
    const char *bucket = place + strlen(SCHEME), *slash = strchrnul(bucket, '/');
    return admin_post_print(options, tracks ? "/admin/v1/usage/track" : "/admin/v1/usage/untrack",
                            json_pack("{s:s%,s:s}", "bucket", bucket, (size_t)(slash - bucket), "prefix", slash + (*slash != '\0')),
                            tracks ? track_print : untrack_print);
}

int admin_usage_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    const char *asked[ASK_COUNT] = { NULL };
    bool as_csv = false, asks = false;
    const struct admin_own_option own[] = {
        { "--by", &asked[ASK_BY], NULL }, { "--name", &asked[ASK_NAME], NULL }, { "--since", &asked[ASK_SINCE], NULL },
        { "--until", &asked[ASK_UNTIL], NULL }, { "--every", &asked[ASK_EVERY], NULL }, { "--csv", NULL, &as_csv }, { NULL, NULL, NULL },
    };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    for (unsigned i = 0; i < ASK_COUNT; i++) {
        asks = asks || asked[i] != NULL;
    }
    if (options.argument_count > 0) {
        return asks || as_csv ? admin_usage_fail("a report takes no argument: one bucket, account or prefix is --name NAME")
                              : tracking_run(&options);
    }
    return as_csv && options.json ? admin_usage_fail("--csv or --json, not both") : report_print(&options, asked, as_csv);
}
