/* `cairn recovery backup`, and the older `cairn metadata schedule`. */
#include "common/base/duration.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <unistd.h>

#define SCHEDULE_PATH "/admin/v1/metadata/schedule"
#define POLL_US       250000

static bool has_error(const json_t *schedule)
{
    return json_is_string(json_object_get(schedule, "error"));
}

static void format_schedule(const json_t *json)
{
    const json_t *schedule = json_object_get(json, "schedule");
    char text[FORMAT_AMOUNT_BYTES];
    if (!json_is_object(schedule)) {
        (void)printf("No backup to a remote is scheduled.\n");
        return;
    }
    const long long keep_s = format_number(schedule, "keep_seconds");
    (void)printf("The metadata is backed up to %s at the remote %s. A restore needs the recovery file.\n", format_text(schedule, "to"),
                 format_text(schedule, "remote"));
    (void)printf("  Every        %s\n", format_duration(format_number(schedule, "every_seconds"), text));
    (void)printf("  Kept         %s\n", keep_s > 0 ? format_duration(keep_s, text) : "all");
    if (format_number(schedule, "moment_ms") > 0) {
        (void)printf("  Last backup  %s ago\n", format_duration(format_number(schedule, "age_seconds"), text));
    }
    if (has_error(schedule)) {
        (void)printf("  Problem      %s\n", format_text(schedule, "error"));
    }
}

/* The server explains what is wrong with -1. */
static json_t *seconds_json(const char *text)
{
    if (text == NULL) {
        return NULL;
    }
    const uint64_t seconds = duration_seconds(text, INT32_MAX);
    return json_integer(seconds > 0 || strcmp(text, "all") == 0 ? (json_int_t)seconds : -1);
}

/* Only the first backup shows whether the schedule works. */
static int schedule_set(const struct command_call *call, const json_t *body)
{
    json_auto_t *answer = NULL;
    struct error e = ERROR_INIT;
    char *text = json_dumps(body, JSON_COMPACT);
    enum errc rc = admin_request(&call->connection, "POST", SCHEDULE_PATH, text, &answer, &e);
    free(text);
    while (rc == ERRC_OK) {
        const json_t *schedule = json_object_get(answer, "schedule");
        if (has_error(schedule)) {
            (void)error_set(&e, ERRC_IO, "the schedule is set, but its first backup has a problem: %s", format_text(schedule, "error"));
            break;
        }
        if (!json_is_object(schedule) || format_number(schedule, "moment_ms") > 0) {
            return admin_answer_print(call, json_incref(answer), format_schedule);
        }
        (void)usleep(POLL_US);
        json_decrefp(&answer);
        rc = admin_request(&call->connection, "GET", SCHEDULE_PATH, NULL, &answer, &e);
    }
    return admin_fail(&e);
}

/* Setting a schedule again makes a backup at once. It would also resume one that a restore has paused, which a trial must not. */
static int schedule_run_now(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_auto_t *answer = NULL;
    if (admin_request(&call->connection, "GET", SCHEDULE_PATH, NULL, &answer, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    const json_t *schedule = json_object_get(answer, "schedule");
    if (!json_is_object(schedule) || format_flag(schedule, "paused")) {
        (void)error_set(&e, ERRC_CONFLICT, "%s",
                        json_is_object(schedule) ? "backups are paused since the restore: see 'cairn recovery finish'"
                                                 : "no backup to a remote is scheduled: give --remote and --to");
        return admin_fail(&e);
    }
    json_auto_t *body =
        json_pack("{s:s,s:s,s:I,s:I}", "remote", format_text(schedule, "remote"), "to", format_text(schedule, "to"), "every_seconds",
                  format_number(schedule, "every_seconds"), "keep_seconds", format_number(schedule, "keep_seconds"));
    return schedule_set(call, body);
}

int metadata_schedule_command(const struct command_call *call)
{
    json_auto_t *body = json_pack("{s:o*,s:o*}", "every_seconds", seconds_json(command_value(call, "--every")), "keep_seconds",
                                  seconds_json(command_value(call, "--keep")));
    body = admin_body_text(admin_body_text(body, "remote", command_value(call, "--remote")), "to", command_value(call, "--to"));
    if (body == NULL) {
        return admin_usage_fail("--remote and --to must be UTF-8");
    }
    if (json_object_size(body) > 0) {
        return command_has(call, "--off") ? admin_syntax_fail(call, "--off takes no other options") : schedule_set(call, body);
    }
    if (command_has(call, "--off")) {
        return admin_post_print(call, SCHEDULE_PATH, json_pack("{s:b}", "off", true), format_schedule);
    }
    return admin_request_print(call, "GET", SCHEDULE_PATH, NULL, format_schedule);
}

/* ---- `cairn recovery backup` ---- */

static unsigned action_count(const struct command_call *call)
{
    const bool schedules = command_has(call, "--remote") || command_has(call, "--to") || command_has(call, "--every") ||
                           command_has(call, "--keep") || command_has(call, "--off");
    return (unsigned)schedules + command_has(call, "--now") + command_has(call, "--from") + command_has(call, "--destinations") +
           command_has(call, "--forget");
}

static int destination_forget(const struct command_call *call)
{
    char *arguments[] = { (char *)command_value(call, "--forget"), NULL };
    struct command_call with_argument = *call;
    with_argument.arguments = arguments;
    with_argument.argument_count = 1;
    return metadata_forget_backups_command(&with_argument);
}

int recovery_backup_command(const struct command_call *call)
{
    if (action_count(call) > 1) {
        return admin_syntax_fail(call, "give only one of a schedule, --now, --from, --destinations and --forget");
    }
    if (command_has(call, "--from")) {
        return metadata_backups_command(call);
    }
    if (command_has(call, "--endpoint")) {
        return admin_syntax_fail(call, "--endpoint needs --from");
    }
    const int status = admin_keys_check(call);
    if (status != 0) {
        return status;
    }
    if (command_has(call, "--forget")) {
        return destination_forget(call);
    }
    if (command_has(call, "--destinations")) {
        return metadata_backup_destinations_command(call);
    }
    return command_has(call, "--now") ? schedule_run_now(call) : metadata_schedule_command(call);
}
