#include "tools/cli/security/idp_verb.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/setting_words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHOWN_BYTES_MAX 200

static const char help[] =
    "Usage: cairn idp add NAME oidc ISSUER-URL client-id=ID[,ID]... [SETTING=VALUE]... [--account USER] [OPTION]...\n"
    "   or: cairn idp add NAME ldap URL[,URL]... user-base=DN [SETTING=VALUE]... [OPTION]...\n"
    "   or: cairn idp add NAME certificate ca=@FILE [SETTING=VALUE]... [OPTION]...\n"
    "   or: cairn idp set NAME SETTING=[VALUE]... [OPTION]...\n"
    "   or: cairn idp list [OPTION]...\n"
    "   or: cairn idp show|disable|enable|remove NAME [OPTION]...\n"
    "   or: cairn idp test NAME [--user NAME] [OPTION]...\n"
    "   or: cairn idp attach|detach NAME POLICY... --user WHO | --group WHO [OPTION]...\n"
    "Identity providers: on their word people and programs get temporary keys (docs/features/federation.md).\n"
    "add      it need not be there yet. SETTING=@FILE takes the value from a file\n"
    "set      changes settings; one without a value has its default again\n"
    "test     asks it now, from the process at --admin; with --user it shows what a directory says of him\n"
    "disable  nobody gets keys by it, and the keys that it gave are refused until 'enable'; after 'remove' for good\n"
    "attach   gives policies to a token's sub, a DN or a certificate's CN, or to a group's name or DN\n\n"
    "  TYPE         SETTINGS\n"
    "  oidc         client-id policy-claim groups-claim name-claim claims session-groups login-client login-scopes\n"
    "               discovery-url keys-url keys keys-seconds refetch-seconds token-file ca-file proxy timeout\n"
    "  ldap         url bind-dn bind-password user-base user-filter group-base group-filter nesting\n"
    "               session-groups=all|mapped tls=required|none ca-file timeout\n"
    "  certificate  ca name-is-policy=yes|no\n"
    "  each         policy max-seconds\n"
    "Files whose setting ends in -file are read where the gateways run.\n";

/* ---- answers ---- */

static void text_print(const json_t *text)
{
    format_key(json_string_value(text), json_string_length(text));
}

static void list_print(const char *title, const json_t *list)
{
    (void)printf("%s", title);
    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)printf(" ");
        text_print(json_array_get(list, i));
    }
    (void)printf("%s\n", json_array_size(list) == 0 ? " none" : "");
}

static void format_mapping(const json_t *json)
{
    const char *kind = json_object_get(json, "group") != NULL ? "group" : "user";
    (void)printf("%s ", kind);
    text_print(json_object_get(json, kind));
    list_print(" has the policies:", json_object_get(json, "policies"));
}

static void format_provider(const json_t *json)
{
    const char *name;
    json_t *value;
    size_t index;
    (void)printf("%s: %s, %s\n", format_text(json, "name"), format_text(json, "type"), format_text(json, "state"));
    if (json_is_string(json_object_get(json, "arn"))) {
        (void)printf("  %-16s %s\n", "ARN", format_text(json, "arn"));
    }
    json_object_foreach(json_object_get(json, "settings"), name, value) {
        (void)printf("  %-16s ", name);
        if (json_string_length(value) > SHOWN_BYTES_MAX) {
            (void)printf("(%zu bytes: see --json)", json_string_length(value));
        } else {
            text_print(value);
        }
        (void)putchar('\n');
    }
    json_array_foreach(json_object_get(json, "mappings"), index, value) {
        format_mapping(value);
    }
}

static void format_added(const json_t *json)
{
    format_provider(json);
    (void)printf("Try it: cairn idp test %s\n", format_text(json, "name"));
}

static void format_row(const json_t *row)
{
    const char *url = format_text(json_object_get(row, "settings"), "url");
    (void)printf("%-24s %-12s %-9s ", format_text(row, "name"), format_text(row, "type"), format_text(row, "state"));
    format_key(url, strlen(url));
    (void)putchar('\n');
}

static void format_removed(const json_t *json)
{
    (void)printf("The provider %s is removed, and the keys that it gave are void.\n", format_text(json, "name"));
}

static void format_tested(const json_t *json)
{
    const json_t *user = json_object_get(json, "user");
    size_t index;
    json_t *one;
    json_array_foreach(json_object_get(json, "keys"), index, one) {
        (void)printf("The issuer signs with the %s key '", format_text(one, "kty"));
        text_print(json_object_get(one, "kid"));
        (void)printf("'.\n");
    }
    json_array_foreach(json_object_get(json, "servers"), index, one) {
        const bool fails = json_is_string(json_object_get(one, "error"));
        (void)printf("%s%s\n", format_text(one, fails ? "error" : "url"), fails ? "" : " answers.");
    }
    if (user != NULL) {
        text_print(json_object_get(user, "dn"));
        list_print("\n  groups:", json_object_get(user, "groups"));
        list_print("  policies attached:", json_object_get(user, "policies"));
    }
    if (json_object_get(json, "authorities") != NULL) {
        (void)printf("Authorities whose certificates are taken: %lld\n", format_number(json, "authorities"));
    }
}

/* ---- requests ---- */

static json_t *name_body(const struct admin_options *options)
{
    return admin_body_text(json_object(), "name", options->arguments[1]);
}

static int settings_run(const struct admin_options *options, bool adds)
{
    struct error e = ERROR_INIT;
    const bool has_url = adds && strcmp(options->arguments[2], "certificate") != 0;
    json_t *settings = admin_body_text(json_object(), "url", has_url ? options->arguments[3] : NULL);
    if (setting_words_read(options, has_url ? 4 : adds ? 3 : 2, settings, &e) != ERRC_OK) {
        json_decref(settings);
        return admin_fail(&e);
    }
    json_t *body =
        admin_body_text(admin_body_text(name_body(options), "type", adds ? options->arguments[2] : NULL), "account", options->account);
    (void)json_object_set_new(body, "settings", settings);
    return admin_post_print(options, adds ? "/admin/v1/idps" : "/admin/v1/idps/set", body, adds ? format_added : format_provider);
}

static int state_run(const struct admin_options *options, bool enables)
{
    json_t *body = name_body(options);
    (void)json_object_set_new(body, "enabled", json_boolean(enables));
    return admin_post_print(options, "/admin/v1/idps/set", body, format_provider);
}

static int policies_run(const struct admin_options *options, const char *path)
{
    json_t *body = admin_body_text(admin_body_text(name_body(options), "user", options->user), "group", options->group);
    json_t *policies = json_array();
    for (unsigned i = 2; i < options->argument_count; i++) {
        (void)json_array_append_new(policies, json_string(options->arguments[i]));
    }
    (void)json_object_set_new(body, "policies", policies);
    return admin_post_print(options, path, body, format_mapping);
}

/* Fails if one server does. */
static int test_run(const struct admin_options *options)
{
    struct error e = ERROR_INIT;
    int status = admin_keys_check(options);
    if (status != 0) {
        return status;
    }
    json_t *body = admin_body_text(name_body(options), "user", options->user), *answer = NULL, *server;
    char *text = json_dumps(body, JSON_COMPACT);
    size_t index;
    const enum errc rc = admin_request(options, "POST", "/admin/v1/idps/test", text, &answer, &e);
    json_decref(body);
    free(text);
    if (rc != ERRC_OK) {
        (void)admin_fail(&e);
        return EXIT_FAILED;
    }
    json_array_foreach(json_object_get(answer, "servers"), index, server) {
        status = json_is_string(json_object_get(server, "error")) ? EXIT_FAILED : status;
    }
    (void)admin_answer_print(options, answer, format_tested);
    return status;
}

static int verb_run(const struct admin_options *options)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    const bool moves = strcmp(verb, "attach") == 0 || strcmp(verb, "detach") == 0;
    const bool has_stray = (options->account != NULL && strcmp(verb, "add") != 0) || (options->group != NULL && !moves) ||
                           (options->user != NULL && !moves && strcmp(verb, "test") != 0);
    const unsigned count = has_stray ? 0 : options->argument_count;
    if ((strcmp(verb, "add") == 0 && count >= 4) || (strcmp(verb, "set") == 0 && count >= 3)) {
        return settings_run(options, *verb == 'a');
    }
    if (strcmp(verb, "list") == 0 && count == 1) {
        return admin_pages_print(options, &(struct admin_pages){ "/admin/v1/idps?", "providers",
                                                                 "NAME                     TYPE         STATE     URL",
                                                                 "There are no identity providers.", format_row, NULL });
    }
    if (strcmp(verb, "show") == 0 && count == 2) {
        return admin_show_print(options, "/admin/v1/idps/show", format_provider);
    }
    if (strcmp(verb, "test") == 0 && count == 2) {
        return test_run(options);
    }
    if ((strcmp(verb, "enable") == 0 || strcmp(verb, "disable") == 0) && count == 2) {
        return state_run(options, *verb == 'e');
    }
    if (strcmp(verb, "remove") == 0 && count == 2) {
        return admin_post_print(options, "/admin/v1/idps/remove", name_body(options), format_removed);
    }
    if (moves && count >= 3) {
        return policies_run(options, *verb == 'a' ? "/admin/v1/idps/attach" : "/admin/v1/idps/detach");
    }
    return admin_usage_fail(
        "usage: cairn idp add | set | list | show | test | disable | enable | remove | attach | detach: see 'cairn idp --help'");
}

int admin_idp_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    const char *account = NULL, *user = NULL, *group = NULL;
    const struct admin_own_option own[] = {
        { "--account", &account, NULL }, { "--user", &user, NULL }, { "--group", &group, NULL }, { NULL, NULL, NULL }
    };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    options.account = account;
    options.user = user;
    options.group = group;
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    return verb_run(&options);
}
