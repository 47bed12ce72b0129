#include "tools/cli/buckets/journal_verb.h"

#include "common/base/duration.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>

#define SECONDS_MAX (UINT64_C(3650) * 86400)

void format_journal_status(const json_t *status)
{
    const json_t *journal = json_object_get(status, "journal");
    char amount[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *target;
    if (format_number(journal, "readers") > 0) {
        (void)printf("Journal       %s, %s pending", COUNT_OF(format_number(journal, "readers"), "reader"),
                     COUNT_OF(format_number(journal, "waiting"), "change"));
        if (format_number(journal, "waiting") > 0) {
            (void)printf(", the oldest for %s", format_duration(format_number(journal, "oldest_seconds"), amount));
        }
        if (format_number(journal, "dropped") > 0) {
            (void)printf("; %lld were DROPPED unread: see 'cairn journal'", format_number(journal, "dropped"));
        }
        (void)putchar('\n');
    }
    json_array_foreach(json_object_get(status, "targets_failing"), index, target) {
        (void)printf("Target        %s has been failing since %s: %s\n", format_text(target, "name"), format_text(target, "failing_since"),
                     format_text(target, "error"));
    }
}

static void format_limits(const json_t *json)
{
    char size[FORMAT_AMOUNT_BYTES], age[FORMAT_AMOUNT_BYTES];
    (void)printf("Each bucket keeps changes for its readers up to %s and %s.\n", format_bytes(format_number(json, "keep_bytes"), size),
                 format_duration(format_number(json, "keep_seconds"), age));
}

static void format_readers(const json_t *json)
{
    size_t index;
    json_t *row;
    (void)printf(json_array_size(json_object_get(json, "readers")) > 0
                     ? "BUCKET               KIND    READER                  WAITING   DROPPED        KEPT  OLDEST\n"
                     : "There are no readers.\n");
    json_array_foreach(json_object_get(json, "readers"), index, row) {
        char size[FORMAT_AMOUNT_BYTES];
        (void)printf("%-20s %-7s %-20s %10lld %9lld  %10s  %s%s\n", format_text(row, "bucket"), format_text(row, "kind"), format_text(row, "name"),
                     format_number(row, "waiting"), format_number(row, "dropped"), format_bytes(format_number(row, "journal_bytes"), size),
                     format_text(row, "oldest"), format_flag(row, "closed") ? "  (by earlier rules)" : "");
    }
    format_limits(json);
}

int journal_list_print(const struct command_call *call, const char *path, void (*format)(const json_t *json))
{
    char *bucket = admin_escape(call->argument_count == 1 ? call->arguments[0] : "");
    char *target = mem_format("%s%s%s", path, bucket[0] != '\0' ? "?bucket=" : "", bucket);
    int status = admin_request_print(call, "GET", target, NULL, format);
    mem_free(target);
    mem_free(bucket);
    return status;
}

int journal_limit_command(const struct command_call *call)
{
    const char *size = command_value(call, "--size"), *age = command_value(call, "--age");
    uint64_t bytes = 0, seconds = age != NULL ? duration_seconds(age, SECONDS_MAX) : 0;
    if ((size == NULL && age == NULL) || (size != NULL && !amount_text_read_size(size, &bytes)) || (age != NULL && seconds == 0)) {
        return admin_usage_fail("specify a limit: --size such as 512MiB, or --age such as 12h or 30d (at most ten years)");
    }
    return admin_post_print(call, "/admin/v1/journal/limits",
                            json_pack("{s:o*,s:o*}", "keep_bytes", size != NULL ? json_integer((json_int_t)bytes) : NULL, "keep_seconds",
                                      age != NULL ? json_integer((json_int_t)seconds) : NULL),
                            format_limits);
}

int journal_list_command(const struct command_call *call)
{
    return journal_list_print(call, "/admin/v1/journal", format_readers);
}
