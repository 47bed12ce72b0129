/* `cairn remote` and `cairn replication`: where versions are copied to, and how far that is. */
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/accounts_option.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"

#include <stdio.h>
#include <string.h>

/* ---- remote ---- */

static void settings_print(const char *label, json_t *settings)
{
    const char *name;
    const json_t *value;
    if (json_object_size(settings) == 0) {
        return;
    }
    (void)fputs(label, stdout);
    json_object_foreach(settings, name, value)
    {
        (void)printf(" %s=%s", name, json_is_string(value) ? json_string_value(value) : "(hidden)");
    }
    (void)putchar('\n');
}

static void format_added(const json_t *json)
{
    settings_print("Warning: these settings were not repeated, and no longer apply:", json_object_get(json, "dropped_settings"));
    (void)printf("In replication rules, refer to a bucket of the remote %s as %s\nTry it: cairn remote test %s\n",
                 format_text(json, "name"), format_text(json, "arn"), format_text(json, "name"));
    (void)printf("To move its buckets here: cairn migrate plan %s\n", format_text(json, "name"));
    (void)printf("To tier old data to it: cairn class set COLD --remote %s --bucket BUCKET\n", format_text(json, "name"));
}

int remote_add_command(const struct command_call *call)
{
    if (command_has(call, "--default") && command_has(call, "--no-default")) {
        return admin_usage_fail("give either --default or --no-default");
    }
    struct error e = ERROR_INIT;
    json_t *settings;
    if (target_settings_read(call, 1, &settings, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *body = admin_body_text(json_pack("{s:b,s:o}", "replace", command_has(call, "--replace"), "settings", settings), "name",
                                   call->arguments[0]);
    if (command_has(call, "--default") || command_has(call, "--no-default")) {
        (void)json_object_set_new(body, "default", json_boolean(command_has(call, "--default")));
    }
    if (command_has(call, "--force")) {
        (void)json_object_set_new(body, "force", json_true());
    }
    if (command_has(call, "--moved")) {
        (void)json_object_set_new(body, "moved", json_true());
    }
    return admin_post_print(call, "/admin/v1/remotes", accounts_option_add(body, command_value(call, "--accounts")), format_added);
}

static void format_remotes(const json_t *json)
{
    size_t index, at;
    json_t *row, *bucket;
    json_array_foreach(json_object_get(json, "remotes"), index, row) {
        (void)printf("%s\n  URL        %s\n  ARN        %s\n  Buckets   ", format_text(row, "name"), format_text(row, "url"), format_text(row, "arn"));
        json_array_foreach(json_object_get(row, "buckets"), at, bucket) {
            (void)printf(" %s", json_string_value(bucket));
        }
        (void)printf("%s\n", at == 0 ? " none" : "");
        accounts_option_print("  Accounts   ", row);
        settings_print("  Settings  ", json_object_get(row, "settings"));
        if (format_flag(row, "default")) {
            (void)printf("  Default    for rules whose Role names no remote\n");
        }
        if (json_is_string(json_object_get(row, "failing_since")) && at > 0) {
            (void)printf("  Failing    since %s: %s\n", format_text(row, "failing_since"), format_text(row, "error"));
        }
    }
    if (index == 0) {
        (void)printf("There are no remotes.\n");
    }
}

static void format_tested(const json_t *row)
{
    if (json_is_null(json_object_get(row, "test_error"))) {
        (void)printf("%s is reachable and accepts the keys.\n", format_text(row, "name"));
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The remote %s was removed.\n", format_text(json, "name"));
}

static void format_shared(const json_t *json)
{
    (void)printf("Accounts that may replicate into %s/%s", format_text(json, "name"), format_text(json, "bucket"));
    accounts_option_print(": ", json);
}

int remote_share_command(const struct command_call *call)
{
    if (command_has(call, "--accounts")) {
        json_t *body = admin_body_text(admin_body_text(json_object(), "name", call->arguments[0]), "bucket", call->arguments[1]);
        return admin_post_print(call, "/admin/v1/remotes/share", accounts_option_add(body, command_value(call, "--accounts")),
                                format_shared);
    }
    char *name = admin_escape(call->arguments[0]), *bucket = admin_escape(call->arguments[1]);
    char *target = mem_format("/admin/v1/remotes/share?bucket=%s&name=%s", bucket, name);
    const int status = admin_request_print(call, "GET", target, NULL, format_shared);
    mem_free(target);
    mem_free(bucket);
    mem_free(name);
    return status;
}

int remote_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/remotes", NULL, format_remotes);
}

int remote_test_command(const struct command_call *call)
{
    return target_test_run(call, "remotes", format_tested);
}

int remote_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/remotes/remove",
                            json_pack("{s:b,s:s}", "force", command_has(call, "--force"), "name", call->arguments[0]), format_removed);
}

/* ---- replication ---- */

static void format_failures(const json_t *row)
{
    const char *reason, *before = "  Failures   ";
    json_t *count;
    json_object_foreach(json_object_get(row, "failures"), reason, count) {
        if (json_integer_value(count) > 0) {
            (void)printf("%s%s %lld", before, reason, (long long)json_integer_value(count));
            before = ", ";
        }
    }
    if (before[0] == ',') {
        (void)printf("\n  Latest     %s: %s\n", format_text(row, "reason"), format_text(row, "error"));
    }
    if (format_number(row, "deletes_refused") > 0) {
        (void)printf("  Deletes    %lld were refused: those versions remain at the destination\n", format_number(row, "deletes_refused"));
    }
    if (format_number(row, "changes_dropped") > 0) {
        (void)printf("  Dropped    %lld changes exceeded the journal's limits. All versions are still copied, but dropped deletes are not "
                     "replicated\n",
                     format_number(row, "changes_dropped"));
    }
}

static void format_destination(const json_t *row)
{
    char bytes[FORMAT_AMOUNT_BYTES], age[FORMAT_AMOUNT_BYTES];
    const char *state = format_text(row, "state");
    (void)printf("%s -> %s/%s%s: %s", format_text(row, "bucket"), format_text(row, "remote"), format_text(row, "remote_bucket"),
                 format_flag(row, "mirror") ? " (site)" : "", state);
    if (strcmp(state, "waiting") == 0) {
        (void)printf(" since %s", format_text(row, "waiting_since"));
    } else if (strcmp(state, "walking") == 0) {
        (void)printf(", %s examined", COUNT_OF(format_number(row, "walked"), "version"));
    }
    (void)printf("\n  Lag        %s, %s, %s\n", COUNT_OF(format_number(row, "pending"), "object"),
                 format_bytes(format_number(row, "pending_bytes"), bytes), format_duration(format_number(row, "lag_seconds"), age));
    if (format_number(row, "threshold_seconds") > 0) {
        (void)printf("  Threshold  %s: %s\n", format_duration(format_number(row, "threshold_seconds"), age),
                     format_flag(row, "late") ? "missed" : "met");
    }
    (void)printf("  Copied     %s, %s", COUNT_OF(format_number(row, "copied"), "object"),
                 format_bytes(format_number(row, "copied_bytes"), bytes));
    (void)printf(format_number(row, "copied") > 0 ? ", the last at %s\n" : "%.0s\n", format_text(row, "last_copied"));
    if (format_number(row, "failed") > 0) {
        (void)printf("  Failed     %s; to retry now: cairn replication resync %s --failed\n",
                     COUNT_OF(format_number(row, "failed"), "object"), format_text(row, "bucket"));
    }
    format_failures(row);
}

static void format_destinations(const json_t *json)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(json, "destinations"), index, row) {
        format_destination(row);
    }
    if (index == 0) {
        (void)printf("Nothing is replicated.\n");
    }
}

void format_replication_status(const json_t *status)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(status, "replication_troubled"), index, row) {
        const char *error = json_string_value(json_object_get(row, "error"));
        (void)printf("Replication   %s -> %s/%s: %s pending, %lld have failed%s%s%s\n", format_text(row, "bucket"),
                     format_text(row, "remote"), format_text(row, "remote_bucket"),
                     COUNT_WITH(format_number(row, "pending"), "object is", "objects are"), format_number(row, "failed"),
                     format_flag(row, "late") ? ", later than its rules allow" : "", error != NULL ? ": " : "", error != NULL ? error : "");
    }
}

static void format_resync(const json_t *json)
{
    (void)printf("The resync has started. To follow it: cairn replication status %s\n", format_text(json, "bucket"));
}

int replication_status_command(const struct command_call *call)
{
    return journal_list_print(call, "/admin/v1/replication", format_destinations);
}

int replication_resync_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:b,s:s,s:s*}", "failed", command_has(call, "--failed"), "bucket", call->arguments[0], "remote",
                             command_value(call, "--remote"));
    return admin_post_print(call, "/admin/v1/replication/resync", body, format_resync);
}
