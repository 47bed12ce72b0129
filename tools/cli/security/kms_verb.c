#include "tools/cli/security/kms_verb.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"
#include "tools/cli/setting_words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ROUTES "/admin/v1/kms"
#define COUNT_NS_MAX UINT64_C(10000000000) /* a key that has leaked must not stay enabled while a large store is counted */

/* ---- answers ---- */

static bool has(const json_t *json, const char *name)
{
    return json_string_length(json_object_get(json, name)) > 0;
}

static void list_print(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)printf("%s%s", i > 0 ? " " : "", json_string_value(json_array_get(list, i)));
    }
    (void)printf("%s\n", json_array_size(list) == 0 ? "-" : "");
}

static void format_kms_key(const json_t *json)
{
    (void)printf("%s\n  state        %s\n  aliases      ", format_text(json, "arn"), format_text(json, "state"));
    list_print(json_object_get(json, "aliases"));
    if (has(json, "description")) {
        (void)printf("  description  ");
        format_key(format_text(json, "description"), strlen(format_text(json, "description")));
        (void)putchar('\n');
    }
    if (has(json, "service")) {
        (void)printf("  service      %s, key %s\n", format_text(json, "service"), format_text(json, "remote_key"));
    }
    (void)printf("  created      %s\n  versions     %lld\n", format_text(json, "created"), format_number(json, "versions"));
    if (has(json, "next_rotation")) {
        (void)printf("  rotation     every %s, next on %s\n", COUNT_OF(format_number(json, "rotate_days"), "day"),
                     format_text(json, "next_rotation"));
    }
    if (json_is_integer(json_object_get(json, "locked_versions"))) {
        (void)printf("  needed by    %s%lld locked versions of objects\n", format_flag(json, "locked_versions_complete") ? "" : "at least ",
                     format_number(json, "locked_versions"));
    }
    if (has(json, "deletion")) {
        (void)printf("The key will be destroyed on %s. Objects encrypted with it are unreadable now, and will then be lost permanently.\n"
                     "To keep them: cairn kms key cancel-delete %s\n",
                     format_text(json, "deletion"), format_text(json, "id"));
    }
    if (json_array_size(json_object_get(json, "default_of_buckets")) > 0) {
        (void)printf("Warning: uploads will fail in the buckets that use this key by default: ");
        list_print(json_object_get(json, "default_of_buckets"));
    }
}

static void format_rotated(const json_t *json)
{
    format_kms_key(json);
    (void)printf("New objects get version %lld. Existing objects keep their version until you run 'cairn batch reencrypt'.\n",
                 format_number(json, "versions"));
    if (has(json, "service")) {
        (void)printf("The key %s in the external service has not changed. Rotate it in that service.\n", format_text(json, "remote_key"));
    }
}

static void format_kept(const json_t *json)
{
    format_kms_key(json);
    (void)printf("The deletion was cancelled. To use the key again: cairn kms key enable %s\n", format_text(json, "id"));
}

static void format_key_row(const json_t *row)
{
    (void)printf("%-36s  %-12s  %-16s  %-12s  ", format_text(row, "id"), format_text(row, "account"), format_text(row, "state"),
                 has(row, "service") ? format_text(row, "service") : "built in");
    list_print(json_object_get(row, "aliases"));
}

static void format_alias_removed(const json_t *json)
{
    (void)printf("%s was removed. Its key still exists.\n", format_text(json, "alias"));
}

static void failure_print(const json_t *service)
{
    (void)printf("Key service   %s has been failing since %s: %s\n", format_text(service, "name"), format_text(service, "failing_since"),
                 format_text(service, "error"));
}

void format_kms_status(const json_t *status)
{
    const json_t *failing = json_object_get(status, "key_services_failing");
    for (size_t i = 0; i < json_array_size(failing); i++) {
        failure_print(json_array_get(failing, i));
    }
}

static void format_services(const json_t *json)
{
    const json_t *rows = json_object_get(json, "services");
    (void)printf(json_array_size(rows) > 0 ? "NAME              KIND    KEYS  STATE    URL\n" : "There are no key services.\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)printf("%-16s  %-6s %5lld  %-7s  %s\n", format_text(row, "name"), format_text(row, "kind"), format_number(row, "keys"),
                     has(row, "error") ? "failing" : "ok", format_text(json_object_get(row, "settings"), "url"));
        if (has(row, "error")) {
            (void)printf("  since %s: %s\n", format_text(row, "failing_since"), format_text(row, "error"));
        }
    }
}

static void format_cluster_key(const json_t *json)
{
    (void)printf("Cluster key   generation %lld\n", format_number(json, "generation"));
}

static void format_whole(const json_t *json)
{
    const json_t *keys = json_object_get(json, "keys"), *rows = json_object_get(json, "services");
    format_cluster_key(json_object_get(json, "cluster_key"));
    (void)printf("Keys          %lld enabled, %lld disabled, %lld pending deletion\n", format_number(keys, "enabled"),
                 format_number(keys, "disabled"), format_number(keys, "pending_deletion"));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (has(row, "error")) {
            failure_print(row);
        } else {
            (void)printf("Key service   %s, with %lld of the keys\n", format_text(row, "name"), format_number(row, "keys"));
        }
    }
}

static void format_cluster_key_rotated(const json_t *json)
{
    format_cluster_key(json);
    (void)printf("New SSE-S3 objects use this generation. Existing objects keep their version until you run 'cairn batch reencrypt'.\n");
}

static void format_service_added(const json_t *json)
{
    (void)printf("The key service %s was saved. Try it: cairn kms service test %s\n", format_text(json, "name"), format_text(json, "name"));
}

static void format_service_removed(const json_t *json)
{
    (void)printf("The key service %s was removed.\n", format_text(json, "name"));
}

static void format_tested(const json_t *json)
{
    const json_t *rows = json_object_get(json, "keys");
    if (has(json, "error")) {
        (void)printf("%s\n", format_text(json, "error"));
    } else {
        (void)printf("The key service '%s' is reachable and accepts the credentials.\n", format_text(json, "name"));
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)printf("  %s: %s\n", format_text(row, "remote_key"),
                     has(row, "error") ? format_text(row, "error") : "can generate and decrypt data keys");
    }
}

/* ---- requests ---- */

/* body: taken; NULL: a GET. Returns the exit status. */
static int ask(const struct command_call *call, const char *target, json_t *body, json_t **ret_json)
{
    struct error e = ERROR_INIT;
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    int status = 0;
    if (admin_request(&call->connection, text != NULL ? "POST" : "GET", target, text, ret_json, &e) != ERRC_OK) {
        (void)admin_fail(&e);
        status = EXIT_FAILED;
    }
    json_decref(body);
    free(text);
    return status;
}

int kms_key_create_command(const struct command_call *call)
{
    const char *const members[][2] = { { "alias", call->argument_count > 0 ? call->arguments[0] : NULL },
                                       { "region", command_value(call, "--region") },
                                       { "description", command_value(call, "--description") },
                                       { "account", command_value(call, "--account") },
                                       { "service", command_value(call, "--service") },
                                       { "remote_key", command_value(call, "--remote-key") } };
    struct error e = ERROR_INIT;
    json_t *body = json_object();
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        body = admin_body_text(body, members[i][0], members[i][1]);
    }
    return policy_file_add(&body, "policy", command_value(call, "--policy"), &e) == ERRC_OK
               ? admin_post_print(call, ROUTES "/keys", body, format_kms_key)
               : admin_fail(&e);
}

/* days: NULL, or what the action takes. Returns the exit status. */
static int change_body(const struct command_call *call, const char *action, const char *days, json_t **ret_body)
{
    if (days != NULL && (*days == '\0' || strlen(days) > 4 || days[strspn(days, "0123456789")] != '\0')) {
        return admin_usage_fail("--days and --every must be a number of days, such as 30 or 30d");
    }
    *ret_body = admin_body_text(json_pack("{s:s}", "action", action), "key", call->arguments[0]);
    if (days != NULL) {
        (void)json_object_set_new(*ret_body, "days", json_integer(strtol(days, NULL, 10)));
    }
    return *ret_body != NULL ? 0 : admin_usage_fail("a name is not valid UTF-8");
}

static int change_run(const struct command_call *call, const char *action, const char *days, void (*format)(const json_t *json))
{
    json_t *body = NULL;
    const int status = change_body(call, action, days, &body);
    return status != 0 ? status : admin_post_print(call, ROUTES "/keys/change", body, format);
}

/* Returns the exit status. */
static int key_ask(const struct command_call *call, json_t **ret_json)
{
    char *name = admin_escape(call->arguments[0]), *target = mem_format(ROUTES "/keys/show?name=%s", name);
    const int status = ask(call, target, NULL, ret_json);
    mem_free(target);
    mem_free(name);
    return status;
}

int kms_key_rotate_command(const struct command_call *call)
{
    const char *every = command_value(call, "--every");
    if (every == NULL) {
        return change_run(call, "rotate", NULL, format_rotated);
    }
    return strcmp(every, "never") == 0 ? change_run(call, "rotate-never", NULL, format_kms_key)
                                       : change_run(call, "rotate-every", every, format_kms_key);
}

int kms_key_state_command(const struct command_call *call)
{
    const char *word = call->action;
    return change_run(call, word, command_value(call, "--days"), strcmp(word, "cancel-delete") == 0 ? format_kept : format_kms_key);
}

struct locked {
    long long count;
    bool is_complete;
};

static enum errc locked_count(const struct command_call *call, uint64_t until_ns, struct locked *locked, struct error *e)
{
    char *name = admin_escape(call->arguments[0]), *after = mem_strdup("");
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && !locked->is_complete && env_now_ns(env_real()) < until_ns) {
        json_t *page = NULL;
        char *target = mem_format(ROUTES "/keys/locked?name=%s&after=%s", name, after);
        rc = admin_request(&call->connection, "GET", target, NULL, &page, e);
        locked->count += format_number(page, "locked_versions");
        locked->is_complete = rc == ERRC_OK && !has(page, "next");
        mem_free(after);
        after = admin_escape(format_text(page, "next"));
        mem_free(target);
        json_decref(page);
    }
    mem_free(after);
    mem_free(name);
    return rc;
}

/* A count that fails does not stop the change: the server may be older, or the operator may have only cairn:KmsWrite. */
static void locked_warn(const struct command_call *call, struct locked *locked)
{
    struct error e = ERROR_INIT;
    const enum errc rc = locked_count(call, env_now_ns(env_real()) + COUNT_NS_MAX, locked, &e);
    if (locked->count > 0) {
        (void)fprintf(stderr,
                      "cairn: warning: locked versions that depend on this key: %lld. "
                      "Without it they cannot be read, and their locks still prevent deleting them.\n",
                      locked->count);
    }
    if (!locked->is_complete && rc != ERRC_NOT_FOUND) {
        (void)fprintf(stderr, "cairn: warning: not all locked versions were counted: %s\n",
                      rc == ERRC_OK ? "--dry-run counts all" : e.text);
    }
}

static int retire_preview(const struct command_call *call, struct locked *locked, json_t **ret_key)
{
    struct error e = ERROR_INIT;
    if (locked_count(call, UINT64_MAX, locked, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return key_ask(call, ret_key);
}

static int retire(const struct command_call *call, struct locked *locked, json_t **ret_key)
{
    json_t *body = NULL;
    const int status = change_body(call, call->action, command_value(call, "--days"), &body);
    if (status != 0) {
        return status;
    }
    locked_warn(call, locked);
    return ask(call, ROUTES "/keys/change", body, ret_key);
}

/* `disable` and `schedule-delete`. */
int kms_key_retire_command(const struct command_call *call)
{
    struct locked locked = { 0 };
    json_t *key = NULL;
    const int status = command_has(call, "--dry-run") ? retire_preview(call, &locked, &key) : retire(call, &locked, &key);
    if (status != 0) {
        return status;
    }
    (void)json_object_set_new(key, "locked_versions", json_integer(locked.count));
    (void)json_object_set_new(key, "locked_versions_complete", json_boolean(locked.is_complete));
    return admin_answer_print(call, key, format_kms_key);
}

int kms_key_show_command(const struct command_call *call)
{
    json_t *key = NULL;
    const int status = key_ask(call, &key);
    return status != 0 ? status : admin_answer_print(call, key, format_kms_key);
}

static int policy_put(const struct command_call *call, json_t **ret_key)
{
    struct error e = ERROR_INIT;
    json_t *body = admin_body_text(json_pack("{s:s}", "action", "policy"), "key", call->arguments[0]);
    if (policy_file_add(&body, "policy", call->arguments[1], &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return body != NULL ? ask(call, ROUTES "/keys/change", body, ret_key) : admin_usage_fail("a name is not valid UTF-8");
}

int kms_key_policy_command(const struct command_call *call)
{
    json_t *key = NULL;
    const int status = call->argument_count > 1 ? policy_put(call, &key) : key_ask(call, &key);
    if (status != 0) {
        return status;
    }
    if (!call->json) { /* the policy comes as a string, which could not be parsed once it is escaped */
        (void)json_object_set_new(key, "policy", json_loads(format_text(key, "policy"), 0, NULL));
    }
    return admin_answer_print(call, key, format_policy);
}

int kms_key_list_command(const struct command_call *call)
{
    return admin_pages_print(
        call, &(struct admin_pages){ ROUTES "/keys?", "keys",
                                     "ID                                    ACCOUNT       STATE             SERVICE       ALIASES",
                                     "There are no keys: 'cairn kms key create NAME' creates one.", format_key_row, NULL });
}

int kms_alias_command(const struct command_call *call)
{
    const bool sets = call->argument_count > 1;
    json_t *body =
        admin_body_text(admin_body_text(json_object(), "alias", call->arguments[0]), "account", command_value(call, "--account"));
    return sets ? admin_post_print(call, ROUTES "/aliases", admin_body_text(body, "key", call->arguments[1]), format_kms_key)
                : admin_post_print(call, ROUTES "/aliases/remove", body, format_alias_removed);
}

int kms_service_add_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *settings = admin_body_text(json_object(), "url", call->arguments[2]);
    if (setting_words_read(call, 3, settings, &e) != ERRC_OK) {
        json_decref(settings);
        return admin_fail(&e);
    }
    return admin_post_print(call, ROUTES "/services",
                            json_pack("{s:s,s:s,s:b,s:o}", "name", call->arguments[0], "kind", call->arguments[1], "replace",
                                      command_has(call, "--replace"), "settings", settings),
                            format_service_added);
}

int kms_service_remove_command(const struct command_call *call)
{
    return admin_post_print(call, ROUTES "/services/remove", json_pack("{s:s}", "name", call->arguments[0]), format_service_removed);
}

/* Fails if one key does. */
int kms_service_test_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s}", "name", call->arguments[0]), *json = NULL;
    int status = body != NULL ? ask(call, ROUTES "/services/test", body, &json) : admin_usage_fail("a name is not valid UTF-8");
    if (status != 0) {
        return status;
    }
    const json_t *rows = json_object_get(json, "keys");
    bool fails = has(json, "error");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        fails = fails || has(json_array_get(rows, i), "error");
    }
    (void)admin_answer_print(call, json, format_tested);
    return fails ? EXIT_FAILED : 0;
}

/* All of it, or the part for 'service list' or 'cluster-key show'. */
int kms_status_command(const struct command_call *call)
{
    json_t *json = NULL;
    const int status = ask(call, ROUTES, NULL, &json);
    const char *word = call->action;
    if (status != 0 || strcmp(word, "status") == 0) {
        return status != 0 ? status : admin_answer_print(call, json, format_whole);
    }
    const bool of_services = strcmp(word, "list") == 0;
    json_t *part =
        of_services ? json_pack("{s:O}", "services", json_object_get(json, "services")) : json_incref(json_object_get(json, "cluster_key"));
    json_decref(json);
    return admin_answer_print(call, part, of_services ? format_services : format_cluster_key);
}

int kms_cluster_key_rotate_command(const struct command_call *call)
{
    json_t *json = NULL;
    const int status = ask(call, ROUTES "/cluster-key/rotate", json_object(), &json);
    const long long ms = status == 0 ? format_number(json, "in_force_in_ms") : 0;
    struct timespec left = { .tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000 };
    while (ms > 0 && nanosleep(&left, &left) != 0) {
    }
    (void)json_object_del(json, "in_force_in_ms");
    return status != 0 ? status : admin_answer_print(call, json, format_cluster_key_rotated);
}
