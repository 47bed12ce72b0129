/* `cairn class` */
#include "gateway/s3/s3_headers.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/tier_options.h"

#include <stdio.h>
#include <stdlib.h>

#define DAY_S 86400
#define REPACK_HINT_BYTES (1 << 20)

static void tier_settings_print(const json_t *class)
{
    const long long delay_s = format_number(class, "keep_deleted_seconds");
    char delay[FORMAT_AMOUNT_BYTES];
    (void)printf("%s is at the remote %s, in %s/%s\n", format_text(class, "name"), format_text(class, "remote"),
                 format_text(class, "bucket"), format_text(class, "prefix"));
    (void)printf("  Reads         %s\n", format_flag(class, "archive") ? "after RestoreObject" : "direct");
    if (delay_s % DAY_S == 0) {
        (void)printf("  Keep deleted  %lld d\n", delay_s / DAY_S);
    } else {
        (void)printf("  Keep deleted  %s\n", format_duration(delay_s, delay));
    }
    if (json_is_number(json_object_get(class, "cost_per_gib_month"))) {
        (void)printf("  Price         %g per GiB-month\n", json_number_value(json_object_get(class, "cost_per_gib_month")));
    }
}

static void tier_print(const json_t *class)
{
    char amount[FORMAT_AMOUNT_BYTES], part[FORMAT_AMOUNT_BYTES];
    (void)putchar('\n');
    tier_settings_print(class);
    (void)printf("  Versions      %lld, with %s\n", format_number(class, "versions"), format_bytes(format_number(class, "bytes"), amount));
    (void)printf("  Bundles       %lld, with %s, of which %s is in use\n", format_number(class, "bundles"),
                 format_bytes(format_number(class, "stored_bytes"), amount), format_bytes(format_number(class, "live_bytes"), part));
    if (format_number(class, "deleted_bundles") > 0) {
        const char *reason = json_string_value(json_object_get(class, "kept_because"));
        (void)printf("  To delete     %s%s%s\n", format_bytes(format_number(class, "deleted_bytes"), amount),
                     reason != NULL ? ", kept because " : "", reason != NULL ? reason : "");
    }
    const long long used = format_number(class, "live_bytes");
    const long long unused = format_number(class, "stored_bytes") - format_number(class, "deleted_bytes") - used;
    if (unused > used && unused >= REPACK_HINT_BYTES) {
        (void)printf("  Unused        %s in the other bundles: see 'cairn batch repack --help'\n", format_bytes(unused, amount));
    }
    if (format_number(class, "restoring") + format_number(class, "restored") > 0) {
        (void)printf("  Restored      %lld, with %s; %lld in progress\n", format_number(class, "restored"),
                     format_bytes(format_number(class, "restored_bytes"), amount), format_number(class, "restoring"));
    }
    if (json_is_string(json_object_get(class, "error"))) {
        (void)printf("  Failing       %s\n", format_text(class, "error"));
    }
}

static void format_classes(const json_t *json)
{
    size_t index;
    json_t *class;
    (void)printf("%-32s  %-6s  %5s  %6s  %-13s  %s\n", "CLASS", "SCHEME", "DISKS", "LOSSES", "BYTES ON DISK", "MEDIUM");
    json_array_foreach(json_object_get(json, "classes"), index, class) {
        if (json_object_get(class, "remote") != NULL) {
            tier_print(class);
            continue;
        }
        (void)printf("%-32s  %-6s  %5lld  %6lld  x%-12.2f  %s\n", json_string_value(json_object_get(class, "name")),
                     json_string_value(json_object_get(class, "erasure")), format_number(class, "disks"), format_number(class, "losses"),
                     json_real_value(json_object_get(class, "overhead")),
                     json_is_string(json_object_get(class, "medium")) ? format_text(class, "medium") : "any");
    }
}

static void format_standard_medium(const json_t *json)
{
    (void)printf("New objects without a storage class will use %s disks, except in buckets that were given a class.\n"
                 "Move existing objects with: cairn batch change-class s3://BUCKET --class STANDARD\n",
                 json_is_string(json_object_get(json, "medium")) ? format_text(json, "medium") : "all");
}

static void format_standard_scheme(const json_t *json)
{
    char scheme[FORMAT_AMOUNT_BYTES];
    (void)printf("New buckets will use the erasure scheme %s. Existing buckets keep their schemes.\n"
                 "Convert them and their objects with: cairn bucket upgrade\n"
                 "An upgrade never removes parity. For that, see: cairn bucket class --help\n",
                 format_scheme(json, scheme));
}

static void format_set(const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    char scheme[FORMAT_AMOUNT_BYTES];
    if (s3_storage_class_archive(slice_str(name))) {
        (void)printf("Objects that a lifecycle rule or 'cairn batch change-class' moves to %s will use the erasure scheme %s.\n"
                     "They stay on this store's disks, and can be read without a restore. Uploads cannot name this class.\n",
                     name, format_scheme(json, scheme));
        return;
    }
    (void)printf("New objects with 'x-amz-storage-class: %s' will use the erasure scheme %s.\n", name, format_scheme(json, scheme));
}

static void format_tier_set(const json_t *json)
{
    const json_t *warnings = json_object_get(json, "warnings");
    tier_settings_print(json);
    (void)printf("Only root's account can use this remote for replication. Uploads cannot name this class.\n"
                 "Move objects there with a lifecycle transition, or with: cairn batch change-class s3://BUCKET --class %s\n",
                 format_text(json, "name"));
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        (void)printf("Warning: %s\n", json_string_value(json_array_get(warnings, i)));
    }
}

static void format_removed(const json_t *json)
{
    if (json_object_get(json, "remote") != NULL) {
        (void)printf("The class %s no longer uses the remote %s. Change any lifecycle rules that name it.\n", format_text(json, "name"),
                     format_text(json, "remote"));
        return;
    }
    (void)printf("The class %s no longer has its own erasure scheme. Existing objects do not change.\n",
                 json_string_value(json_object_get(json, "name")));
}

static void format_forced(const json_t *json)
{
    format_removed(json);
    if (json_object_get(json, "remote") != NULL) {
        (void)printf("Its deleted data stays at the remote. Delete it there once no backup or copy of this store needs it.\n");
    }
}

int class_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/classes", NULL, format_classes);
}

/* Returns what is wrong with the options, or NULL. */
static const char *tier_settings_add(const struct command_call *call, json_t *body)
{
    const char *delay = command_value(call, "--keep-deleted"), *price = command_value(call, "--cost-per-gib-month");
    if (command_has(call, "--archive") && command_has(call, "--no-archive")) {
        return "give --archive or --no-archive, not both";
    }
    if (command_has(call, "--archive") || command_has(call, "--no-archive")) {
        (void)json_object_set_new(body, "archive", json_boolean(command_has(call, "--archive")));
    }
    if (delay != NULL && json_object_set_new(body, "keep_deleted_seconds", tier_options_delay(delay)) != 0) {
        return "--keep-deleted must be " TIER_DELAY_FORM;
    }
    if (price != NULL && json_object_set_new(body, "cost_per_gib_month", tier_options_price(price)) != 0) {
        return "--cost-per-gib-month must be " TIER_PRICE_FORM;
    }
    return NULL;
}

/* An older server would ignore the medium, and create the class on all disks. */
static enum errc media_support_check(const struct command_call *call, struct error *e)
{
    json_auto_t *list = NULL;
    const enum errc rc = admin_request(&call->connection, "GET", "/admin/v1/classes", NULL, &list, e);
    if (rc == ERRC_OK && json_object_get(json_array_get(json_object_get(list, "classes"), 0), "medium") == NULL) {
        return error_set(e, ERRC_UNSUPPORTED, "the server runs a release without media: finish the upgrade");
    }
    return rc;
}

static int local_set(const struct command_call *call, json_t *body)
{
    struct error e = ERROR_INIT;
    if (command_has(call, "--medium") && media_support_check(call, &e) != ERRC_OK) {
        json_decref(body);
        return admin_fail(&e);
    }
    if (command_has(call, "--force")) {
        (void)json_object_set_new(body, "force", json_true());
    }
    body = admin_body_text(body, "medium", command_value(call, "--medium"));
    body = admin_body_text(body, "erasure", call->arguments[1]);
    if (!slice_equal_str(slice_str(call->arguments[0]), "STANDARD")) {
        return admin_post_print(call, "/admin/v1/classes", body, format_set);
    }
    return admin_post_print(call, "/admin/v1/classes", body, call->argument_count > 1 ? format_standard_scheme : format_standard_medium);
}

int class_set_command(const struct command_call *call)
{
    const bool is_local = call->argument_count > 1 || command_has(call, "--medium") || command_has(call, "--force");
    json_t *body = json_object();
    const char *mistake = tier_settings_add(call, body);
    body = admin_body_text(body, "remote", command_value(call, "--remote"));
    body = admin_body_text(body, "bucket", command_value(call, "--bucket"));
    body = admin_body_text(body, "prefix", command_value(call, "--prefix"));
    if (mistake == NULL && body != NULL && is_local == (json_object_size(body) > 0)) {
        mistake = "give either an erasure scheme such as 4+2, or --remote and --bucket; --medium and --force are for local classes, and "
                  "the other options are only for remote classes";
    }
    if (mistake != NULL) {
        json_decref(body);
        return admin_syntax_fail(call, mistake);
    }
    body = admin_body_text(body, "name", call->arguments[0]);
    if (is_local) {
        return local_set(call, body);
    }
    return admin_post_print(call, "/admin/v1/classes/remote", body, format_tier_set);
}

static void format_claimed(const json_t *json)
{
    (void)printf("%s\n", format_flag(json, "was_held")
                             ? "This store now owns the data in its remote classes. Deletions resume within a minute."
                             : "No copy of this store has been noticed. Deletions stop if one appears.");
}

int class_claim_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    if (dialog_confirm(call, "remote data that a copy of this store, or its original, may still need", &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return admin_post_print(call, "/admin/v1/classes/claim", json_object(), format_claimed);
}

int class_remove_command(const struct command_call *call)
{
    const bool is_forced = command_has(call, "--force");
    json_auto_t *body = json_pack("{s:s,s:b}", "name", call->arguments[0], "force", is_forced);
    if (body == NULL) {
        return admin_usage_fail("a name is not valid UTF-8");
    }
    char *text = json_dumps(body, JSON_COMPACT);
    struct error e = ERROR_INIT;
    json_t *answer = NULL;
    enum errc rc;
    do {
        json_decref(answer);
        answer = NULL;
        rc = admin_request(&call->connection, "POST", "/admin/v1/classes/remove", text, &answer, &e);
    } while (rc == ERRC_OK && format_flag(answer, "unfinished"));
    free(text);
    if (rc != ERRC_OK) {
        return admin_fail(&e);
    }
    return admin_answer_print(call, answer, is_forced ? format_forced : format_removed);
}
