/* `cairn target`: where events go. */
#include "common/base/mem.h"
#include "tools/cli/accounts_option.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"
#include "tools/cli/setting_words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define TEST_POLL_MS 200
#define TEST_POLLS 450

/* ---- add ---- */

static enum errc setting_add(json_t *settings, const char *name, const char *value, struct error *e)
{
    json_auto_t *text = value[0] == '@' ? NULL : json_string(value);
    if (value[0] == '@' && setting_file_read(value + 1, &text, e) != ERRC_OK) {
        return e->code;
    }
    if (json_object_get(settings, name) != NULL || json_object_set(settings, name, text) != 0) {
        return error_set(e, ERRC_INVALID, "'%s' is given twice, or is not UTF-8", name);
    }
    return ERRC_OK;
}

static void format_added(const json_t *json)
{
    (void)printf("In notification rules, refer to the target %s as %s\nTry it: cairn target test %s\n", format_text(json, "name"),
                 format_text(json, "arn"), format_text(json, "name"));
}

static json_t *name_body(const struct command_call *call)
{
    return admin_body_text(json_object(), "name", call->arguments[0]);
}

enum errc target_settings_read(const struct command_call *call, unsigned url_index, json_t **ret_settings, struct error *e)
{
    json_t *settings = json_object();
    enum errc rc = setting_add(settings, "url", call->arguments[url_index], e);
    for (unsigned i = url_index + 1; rc == ERRC_OK && i < call->argument_count; i++) {
        const char *word = call->arguments[i];
        char *name = mem_strndup(word, strcspn(word, "="));
        rc = word[strlen(name)] == '=' ? setting_add(settings, name, word + strlen(name) + 1, e)
                                       : error_set(e, ERRC_INVALID, "argument %u is not of the form SETTING=VALUE", i + 1);
        mem_free(name);
    }
    if (rc != ERRC_OK) {
        json_decref(settings);
        return rc;
    }
    setting_durations_convert(settings);
    *ret_settings = settings;
    return ERRC_OK;
}

int target_add_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *settings;
    if (target_settings_read(call, 2, &settings, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *body = admin_body_text(name_body(call), "kind", call->arguments[1]);
    (void)json_object_set_new(body, "replace", json_boolean(command_has(call, "--replace")));
    (void)json_object_set_new(body, "settings", settings);
    return admin_post_print(call, "/admin/v1/targets", accounts_option_add(body, command_value(call, "--accounts")), format_added);
}

/* ---- list ---- */

static void format_target(const json_t *row)
{
    size_t index;
    json_t *bucket;
    (void)printf("%s\n  URL        %s\n  ARN        %s\n  Buckets   ", format_text(row, "name"), format_text(row, "url"), format_text(row, "arn"));
    json_array_foreach(json_object_get(row, "buckets"), index, bucket) {
        (void)printf(" %s", json_string_value(bucket));
    }
    (void)printf("%s\n  Events     %lld pending, %lld delivered", index == 0 ? " none" : "", format_number(row, "waiting"),
                 format_number(row, "delivered"));
    if (format_number(row, "delivered") > 0) {
        (void)printf(", the last at %s", format_text(row, "last_delivered"));
    }
    if (format_number(row, "dropped") + format_number(row, "passed_over") > 0) {
        (void)printf("; %lld dropped, %lld failed in the function", format_number(row, "dropped"), format_number(row, "passed_over"));
    }
    (void)putchar('\n');
    accounts_option_print("  Accounts   ", row);
    if (json_is_string(json_object_get(row, "failing_since"))) {
        (void)printf("  Failing    since %s: %s\n", format_text(row, "failing_since"), format_text(row, "error"));
    }
}

static void format_targets(const json_t *json)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(json, "targets"), index, row) {
        format_target(row);
    }
    if (index == 0) {
        (void)printf("There are no targets.\n");
    }
}

/* ---- test ---- */

/* *ret_row: the target, once a gateway has made that test; else it stays NULL. Gives. */
static enum errc test_look(const struct command_call *call, const char *path, long long test, json_t **ret_row, struct error *e)
{
    json_t *list = NULL, *row;
    size_t index;
    enum errc rc = admin_request(&call->connection, "GET", path, NULL, &list, e);
    json_array_foreach(json_object_get(list, strrchr(path, '/') + 1), index, row) {
        if (strcmp(format_text(row, "name"), call->arguments[0]) == 0 && format_number(row, "tests_made") >= test) {
            *ret_row = json_incref(row);
        }
    }
    json_decref(list);
    return rc;
}

static void format_tested(const json_t *row)
{
    if (json_is_null(json_object_get(row, "test_error"))) {
        (void)printf("%s accepted a test message.\n", format_text(row, "name"));
    }
}

int target_test_run(const struct command_call *call, const char *list, void (*format)(const json_t *row))
{
    struct error e = ERROR_INIT;
    char path[32], test_path[40];
    (void)snprintf(path, sizeof(path), "/admin/v1/%s", list);
    (void)snprintf(test_path, sizeof(test_path), "%s/test", path);
    json_t *body = name_body(call), *asked = NULL, *row = NULL;
    char *text = json_dumps(body, JSON_COMPACT);
    enum errc rc = admin_request(&call->connection, "POST", test_path, text, &asked, &e);
    for (unsigned polls = 0; rc == ERRC_OK && row == NULL; polls++) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = TEST_POLL_MS * 1000000 }, NULL);
        rc = polls < TEST_POLLS ? test_look(call, path, format_number(asked, "tests_asked"), &row, &e)
                                : error_set(&e, ERRC_TIMEOUT,
                                            "no gateway ran the test within 90 s. Check that a gateway is running with 'cairn node list'");
    }
    if (json_is_string(json_object_get(row, "test_error"))) {
        rc = error_set(&e, ERRC_UNAVAILABLE, "%s: %s", format_text(row, "url"), format_text(row, "test_error"));
    }
    if (row != NULL) {
        (void)admin_answer_print(call, row, format);
    }
    json_decref(asked);
    json_decref(body);
    free(text);
    return rc == ERRC_OK ? 0 : admin_fail(&e);
}

/* ---- the verb ---- */

static void format_skipped(const json_t *json)
{
    const json_t *key = json_object_get(json, "key");
    if (format_flag(json, "test_message")) {
        (void)printf("The target skipped the test message of %s. No event was dropped.\n", format_text(json, "bucket"));
        return;
    }
    (void)printf("The target skipped change %lld of %s, for the key ", format_number(json, "sequence"), format_text(json, "bucket"));
    format_key(json_string_value(key), json_string_length(key));
    (void)putchar('\n');
}

static void format_removed(const json_t *json)
{
    (void)printf("The target %s was removed.\n", format_text(json, "name"));
}

int target_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/targets", NULL, format_targets);
}

int target_test_command(const struct command_call *call)
{
    return target_test_run(call, "targets", format_tested);
}

int target_skip_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/targets/skip", admin_body_text(name_body(call), "bucket", call->arguments[1]), format_skipped);
}

int target_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/targets/remove",
                            json_pack("{s:b,s:s}", "force", command_has(call, "--force"), "name", call->arguments[0]), format_removed);
}
