#include "tools/cli/security/kms_verb.h"

#include "common/base/env.h"
#include "common/base/mem.h"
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

static const char help[] = "Usage: cairn kms status [OPTION]...\n"
                           "   or: cairn kms key create [ALIAS] [--description TEXT] [--policy FILE] [--account USER] [--region NAME]\n"
                           "                            [--service NAME --remote-key KEY] [OPTION]...\n"
                           "   or: cairn kms key list [OPTION]...\n"
                           "   or: cairn kms key show|enable|cancel-delete KEY [OPTION]...\n"
                           "   or: cairn kms key disable KEY [--dry-run] [OPTION]...\n"
                           "   or: cairn kms key rotate KEY [--every DAYS|never] [OPTION]...\n"
                           "   or: cairn kms key schedule-delete KEY [--days 7..30] [--dry-run] [OPTION]...\n"
                           "   or: cairn kms key policy KEY [FILE] [OPTION]...\n"
                           "   or: cairn kms alias set ALIAS KEY | remove ALIAS [--account USER] [OPTION]...\n"
                           "   or: cairn kms service add NAME vault|aws URL SETTING=VALUE... [--replace] [OPTION]...\n"
                           "   or: cairn kms service list | test NAME | remove NAME [OPTION]...\n"
                           "   or: cairn kms cluster-key show|rotate [OPTION]...\n"
                           "The keys of SSE-KMS and of the KMS protocol, and the cluster key of SSE-S3 (docs/features/kms.md).\n"
                           "KEY is an id, an ARN, or an alias of root's account.\n"
                           "create           a built-in key; with --service one that needs a key of that service too.\n"
                           "                 --region is for its ARN: that of the gateways, if it is not us-east-1\n"
                           "rotate           new material for what is written from now on; the old stays for reading.\n"
                           "                 With --every (90 to 2560) not now, but regularly\n"
                           "disable          nothing is read or written under the key until 'enable'\n"
                           "schedule-delete  disables it, and destroys it after --days (30): all objects under it are lost\n"
                           "                 Both first say how many versions under Object Lock depend on the key, and count for up to\n"
                           "                 10 seconds. --dry-run counts all of them and changes nothing\n"
                           "policy           prints the key's policy, or replaces it by FILE (-: the standard input)\n"
                           "service test     asks the service now, from the voter that leads, and tries the keys that are made with it\n\n"
                           "  KIND   SETTINGS (SETTING=@FILE takes the value from a file)\n"
                           "  vault  token | token-file | role-id and secret-id or secret-id-file; approle-mount mount namespace\n"
                           "  aws    region access-key secret-key; session-token\n"
                           "  both   ca-file proxy\n"
                           "OpenBao is of the kind vault. Files whose setting ends in -file are read where gateways and voters run.\n";

struct own {
    const char *description, *policy, *account, *region, *service, *remote_key, *every, *days;
    bool replace, dry_run;
};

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
    (void)printf("  made         %s\n  versions     %lld\n", format_text(json, "created"), format_number(json, "versions"));
    if (has(json, "next_rotation")) {
        (void)printf("  rotation     every %lld days, next on %s\n", format_number(json, "rotate_days"), format_text(json, "next_rotation"));
    }
    if (json_is_integer(json_object_get(json, "locked_versions"))) {
        (void)printf("  needed by    %s%lld locked versions of objects\n", format_flag(json, "locked_versions_complete") ? "" : "at least ",
                     format_number(json, "locked_versions"));
    }
    if (has(json, "deletion")) {
        (void)printf("The key is destroyed on %s. Every object under it is then lost for good, and none can be read until then.\n"
                     "To keep them: cairn kms key cancel-delete %s\n", format_text(json, "deletion"), format_text(json, "id"));
    }
    if (json_array_size(json_object_get(json, "default_of_buckets")) > 0) {
        (void)printf("Warning: uploads fail in the buckets whose default it is: ");
        list_print(json_object_get(json, "default_of_buckets"));
    }
}

static void format_rotated(const json_t *json)
{
    format_kms_key(json);
    (void)printf("New objects get version %lld; those that are there keep theirs until 'cairn batch reencrypt'.\n", format_number(json, "versions"));
    if (has(json, "service")) {
        (void)printf("The key %s of the service is as it was: rotate that one there.\n", format_text(json, "remote_key"));
    }
}

static void format_kept(const json_t *json)
{
    format_kms_key(json);
    (void)printf("The key stays. To use it again: cairn kms key enable %s\n", format_text(json, "id"));
}

static void format_key_row(const json_t *row)
{
    (void)printf("%-36s  %-12s  %-16s  %-12s  ", format_text(row, "id"), format_text(row, "account"), format_text(row, "state"),
                 has(row, "service") ? format_text(row, "service") : "built in");
    list_print(json_object_get(row, "aliases"));
}

static void format_alias_removed(const json_t *json)
{
    (void)printf("%s is removed; its key stays.\n", format_text(json, "alias"));
}

static void failure_print(const json_t *service)
{
    (void)printf("Key service   %s fails since %s: %s\n", format_text(service, "name"), format_text(service, "failing_since"),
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
    (void)printf("New SSE-S3 objects get it; those that are there keep theirs until 'cairn batch reencrypt'.\n");
}

static void format_service_added(const json_t *json)
{
    (void)printf("The key service %s is set. Try it: cairn kms service test %s\n", format_text(json, "name"), format_text(json, "name"));
}

static void format_service_removed(const json_t *json)
{
    (void)printf("The key service %s is removed.\n", format_text(json, "name"));
}

static void format_tested(const json_t *json)
{
    const json_t *rows = json_object_get(json, "keys");
    if (has(json, "error")) {
        (void)printf("%s\n", format_text(json, "error"));
    } else {
        (void)printf("The key service '%s' answers, and takes the credentials.\n", format_text(json, "name"));
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)printf("  %s: %s\n", format_text(row, "remote_key"), has(row, "error") ? format_text(row, "error") : "makes and opens data keys");
    }
}

/* ---- requests ---- */

/* body: taken; NULL: a GET. Returns the exit status. */
static int ask(const struct admin_options *options, const char *target, json_t *body, json_t **ret_json)
{
    struct error e = ERROR_INIT;
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    int status = admin_keys_check(options);
    if (status == 0 && admin_request(options, text != NULL ? "POST" : "GET", target, text, ret_json, &e) != ERRC_OK) {
        (void)admin_fail(&e);
        status = EXIT_FAILED;
    }
    json_decref(body);
    free(text);
    return status;
}

static int create_run(const struct admin_options *options, const struct own *own)
{
    const char *const members[][2] = { { "alias", options->argument_count > 2 ? options->arguments[2] : NULL }, { "region", own->region },
                                       { "description", own->description }, { "account", own->account }, { "service", own->service },
                                       { "remote_key", own->remote_key } };
    struct error e = ERROR_INIT;
    json_t *body = json_object();
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        body = admin_body_text(body, members[i][0], members[i][1]);
    }
    return policy_file_add(&body, "policy", own->policy, &e) == ERRC_OK ? admin_post_print(options, ROUTES "/keys", body, format_kms_key)
                                                                        : admin_fail(&e);
}

/* days: NULL, or what the action takes. Returns the exit status. */
static int change_body(const struct admin_options *options, const char *action, const char *days, json_t **ret_body)
{
    if (days != NULL && (*days == '\0' || strlen(days) > 4 || days[strspn(days, "0123456789")] != '\0')) {
        return admin_usage_fail("--days and --every take a number of days");
    }
    *ret_body = admin_body_text(json_pack("{s:s}", "action", action), "key", options->arguments[2]);
    if (days != NULL) {
        (void)json_object_set_new(*ret_body, "days", json_integer(strtol(days, NULL, 10)));
    }
    return *ret_body != NULL ? 0 : admin_usage_fail("a name is not valid UTF-8");
}

static int change_run(const struct admin_options *options, const char *action, const char *days, void (*format)(const json_t *json))
{
    json_t *body = NULL;
    const int status = change_body(options, action, days, &body);
    return status != 0 ? status : admin_post_print(options, ROUTES "/keys/change", body, format);
}

/* Returns the exit status. */
static int key_ask(const struct admin_options *options, json_t **ret_json)
{
    char *name = admin_escape(options->arguments[2]), *target = mem_format(ROUTES "/keys/show?name=%s", name);
    const int status = ask(options, target, NULL, ret_json);
    mem_free(target);
    mem_free(name);
    return status;
}

static int rotate_run(const struct admin_options *options, const struct own *own)
{
    return own->every == NULL                 ? change_run(options, "rotate", NULL, format_rotated)
           : strcmp(own->every, "never") == 0 ? change_run(options, "rotate-never", NULL, format_kms_key)
                                              : change_run(options, "rotate-every", own->every, format_kms_key);
}

static int state_run(const struct admin_options *options, const struct own *own)
{
    const char *word = options->arguments[1];
    return change_run(options, word, own->days, strcmp(word, "cancel-delete") == 0 ? format_kept : format_kms_key);
}

struct locked {
    long long count;
    bool is_complete;
};

static enum errc locked_count(const struct admin_options *options, uint64_t until_ns, struct locked *locked, struct error *e)
{
    char *name = admin_escape(options->arguments[2]), *after = mem_strdup("");
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && !locked->is_complete && env_now_ns(env_real()) < until_ns) {
        json_t *page = NULL;
        char *target = mem_format(ROUTES "/keys/locked?name=%s&after=%s", name, after);
        rc = admin_request(options, "GET", target, NULL, &page, e);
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
static void locked_warn(const struct admin_options *options, struct locked *locked)
{
    struct error e = ERROR_INIT;
    const enum errc rc = locked_count(options, env_now_ns(env_real()) + COUNT_NS_MAX, locked, &e);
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

static int retire_preview(const struct admin_options *options, struct locked *locked, json_t **ret_key)
{
    struct error e = ERROR_INIT;
    if (locked_count(options, UINT64_MAX, locked, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return key_ask(options, ret_key);
}

static int retire(const struct admin_options *options, const struct own *own, struct locked *locked, json_t **ret_key)
{
    json_t *body = NULL;
    const int status = change_body(options, options->arguments[1], own->days, &body);
    if (status != 0) {
        return status;
    }
    locked_warn(options, locked);
    return ask(options, ROUTES "/keys/change", body, ret_key);
}

/* `disable` and `schedule-delete`. */
static int retire_run(const struct admin_options *options, const struct own *own)
{
    struct locked locked = { 0 };
    json_t *key = NULL;
    int status = admin_keys_check(options);
    if (status != 0) {
        return status;
    }
    status = own->dry_run ? retire_preview(options, &locked, &key) : retire(options, own, &locked, &key);
    if (status != 0) {
        return status;
    }
    (void)json_object_set_new(key, "locked_versions", json_integer(locked.count));
    (void)json_object_set_new(key, "locked_versions_complete", json_boolean(locked.is_complete));
    return admin_answer_print(options, key, format_kms_key);
}

static int key_show_run(const struct admin_options *options, const struct own *own)
{
    json_t *key = NULL;
    const int status = key_ask(options, &key);
    (void)own;
    return status != 0 ? status : admin_answer_print(options, key, format_kms_key);
}

static int policy_put(const struct admin_options *options, json_t **ret_key)
{
    struct error e = ERROR_INIT;
    json_t *body = admin_body_text(json_pack("{s:s}", "action", "policy"), "key", options->arguments[2]);
    if (policy_file_add(&body, "policy", options->arguments[3], &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return body != NULL ? ask(options, ROUTES "/keys/change", body, ret_key) : admin_usage_fail("a name is not valid UTF-8");
}

static int policy_run(const struct admin_options *options, const struct own *own)
{
    json_t *key = NULL;
    const int status = options->argument_count > 3 ? policy_put(options, &key) : key_ask(options, &key);
    (void)own;
    if (status != 0) {
        return status;
    }
    if (!options->json) { /* the policy comes as a string, which could not be parsed once it is escaped */
        (void)json_object_set_new(key, "policy", json_loads(format_text(key, "policy"), 0, NULL));
    }
    return admin_answer_print(options, key, format_policy);
}

static int keys_run(const struct admin_options *options, const struct own *own)
{
    (void)own;
    return admin_pages_print(options, &(struct admin_pages){ ROUTES "/keys?", "keys",
                                                             "ID                                    ACCOUNT       STATE             SERVICE       ALIASES",
                                                             "There are no keys: 'cairn kms key create NAME' makes one.", format_key_row, NULL });
}

static int alias_run(const struct admin_options *options, const struct own *own)
{
    const bool sets = options->argument_count > 3;
    json_t *body = admin_body_text(admin_body_text(json_object(), "alias", options->arguments[2]), "account", own->account);
    return sets ? admin_post_print(options, ROUTES "/aliases", admin_body_text(body, "key", options->arguments[3]), format_kms_key)
                : admin_post_print(options, ROUTES "/aliases/remove", body, format_alias_removed);
}

static int service_add_run(const struct admin_options *options, const struct own *own)
{
    struct error e = ERROR_INIT;
    json_t *settings = admin_body_text(json_object(), "url", options->arguments[4]);
    if (setting_words_read(options, 5, settings, &e) != ERRC_OK) {
        json_decref(settings);
        return admin_fail(&e);
    }
    return admin_post_print(options, ROUTES "/services",
                            json_pack("{s:s,s:s,s:b,s:o}", "name", options->arguments[2], "kind", options->arguments[3], "replace",
                                      own->replace, "settings", settings), format_service_added);
}

static int service_remove_run(const struct admin_options *options, const struct own *own)
{
    (void)own;
    return admin_post_print(options, ROUTES "/services/remove", json_pack("{s:s}", "name", options->arguments[2]), format_service_removed);
}

/* Fails if one key does. */
static int service_test_run(const struct admin_options *options, const struct own *own)
{
    json_t *body = json_pack("{s:s}", "name", options->arguments[2]), *json = NULL;
    int status = body != NULL ? ask(options, ROUTES "/services/test", body, &json) : admin_usage_fail("a name is not valid UTF-8");
    (void)own;
    if (status != 0) {
        return status;
    }
    const json_t *rows = json_object_get(json, "keys");
    bool fails = has(json, "error");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        fails = fails || has(json_array_get(rows, i), "error");
    }
    (void)admin_answer_print(options, json, format_tested);
    return fails ? EXIT_FAILED : 0;
}

/* All of it, or the part that the first word names. */
static int status_run(const struct admin_options *options, const struct own *own)
{
    json_t *json = NULL;
    const int status = ask(options, ROUTES, NULL, &json);
    const char *word = options->arguments[0];
    (void)own;
    if (status != 0 || strcmp(word, "status") == 0) {
        return status != 0 ? status : admin_answer_print(options, json, format_whole);
    }
    const bool of_services = strcmp(word, "service") == 0;
    json_t *part =
        of_services ? json_pack("{s:O}", "services", json_object_get(json, "services")) : json_incref(json_object_get(json, "cluster_key"));
    json_decref(json);
    return admin_answer_print(options, part, of_services ? format_services : format_cluster_key);
}

static int cluster_key_rotate_run(const struct admin_options *options, const struct own *own)
{
    json_t *json = NULL;
    const int status = ask(options, ROUTES "/cluster-key/rotate", json_object(), &json);
    const long long ms = status == 0 ? format_number(json, "in_force_in_ms") : 0;
    struct timespec left = { .tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000 };
    (void)own;
    while (ms > 0 && nanosleep(&left, &left) != 0) {
    }
    (void)json_object_del(json, "in_force_in_ms");
    return status != 0 ? status : admin_answer_print(options, json, format_cluster_key_rotated);
}

static const struct form {
    const char *noun, *verb;  /* verb NULL: none */
    unsigned least, most;     /* of all its words */
    const char *takes;        /* options of its own, with a space behind each */
    int (*run)(const struct admin_options *options, const struct own *own);
} forms[] = {
    { "status", NULL, 1, 1, "", status_run },
    { "key", "create", 2, 3, "--description --policy --account --region --service --remote-key ", create_run },
    { "key", "list", 2, 2, "", keys_run },
    { "key", "show", 3, 3, "", key_show_run },
    { "key", "rotate", 3, 3, "--every ", rotate_run },
    { "key", "disable", 3, 3, "--dry-run ", retire_run },
    { "key", "enable", 3, 3, "", state_run },
    { "key", "schedule-delete", 3, 3, "--days --dry-run ", retire_run },
    { "key", "cancel-delete", 3, 3, "", state_run },
    { "key", "policy", 3, 4, "", policy_run },
    { "alias", "set", 4, 4, "--account ", alias_run },
    { "alias", "remove", 3, 3, "--account ", alias_run },
    { "service", "add", 5, ADMIN_ARGUMENTS_MAX, "--replace ", service_add_run },
    { "service", "list", 2, 2, "", status_run },
    { "service", "test", 3, 3, "", service_test_run },
    { "service", "remove", 3, 3, "", service_remove_run },
    { "cluster-key", "show", 2, 2, "", status_run },
    { "cluster-key", "rotate", 2, 2, "", cluster_key_rotate_run },
};

static bool form_fits(const struct form *form, const struct admin_options *options, const struct admin_own_option *own)
{
    bool fits = options->argument_count >= form->least && options->argument_count <= form->most &&
                strcmp(options->arguments[0], form->noun) == 0 && (form->verb == NULL || strcmp(options->arguments[1], form->verb) == 0);
    for (; fits && own->name != NULL; own++) {
        fits = !(own->value != NULL ? *own->value != NULL : *own->flag) || strstr(form->takes, own->name) != NULL;
    }
    return fits;
}

int admin_kms_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    struct own own = { .replace = false };
    const struct admin_own_option list[] = {
        { "--description", &own.description, NULL },
        { "--policy", &own.policy, NULL },
        { "--account", &own.account, NULL },
        { "--region", &own.region, NULL },
        { "--service", &own.service, NULL },
        { "--remote-key", &own.remote_key, NULL },
        { "--every", &own.every, NULL },
        { "--days", &own.days, NULL },
        { "--replace", NULL, &own.replace },
        { "--dry-run", NULL, &own.dry_run },
        { NULL, NULL, NULL },
    };
    if (admin_options_parse_own(argc, argv, list, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        if (form_fits(&forms[i], &options, list)) {
            return forms[i].run(&options, &own);
        }
    }
    return admin_usage_fail("usage: cairn kms status | key ... | alias ... | service ... | cluster-key ...: see 'cairn kms --help'");
}
