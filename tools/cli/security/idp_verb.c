/* `cairn idp` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/setting_words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHOWN_BYTES_MAX 200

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
    (void)printf("The provider %s was removed, and the keys issued through it are no longer valid.\n", format_text(json, "name"));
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
        (void)printf("Trusted certificate authorities: %lld\n", format_number(json, "authorities"));
    }
}

/* ---- requests ---- */

static json_t *name_body(const struct command_call *call)
{
    return admin_body_text(json_object(), "name", call->arguments[0]);
}

int idp_settings_command(const struct command_call *call)
{
    const bool adds = command_is(call, "add");
    struct error e = ERROR_INIT;
    const bool has_url = adds && strcmp(call->arguments[1], "certificate") != 0;
    json_t *settings = admin_body_text(json_object(), "url", has_url ? call->arguments[2] : NULL);
    if (setting_words_read(call, 1u + adds + has_url, settings, &e) != ERRC_OK) {
        json_decref(settings);
        return admin_fail(&e);
    }
    json_t *body = admin_body_text(admin_body_text(name_body(call), "type", adds ? call->arguments[1] : NULL), "account",
                                   command_value(call, "--account"));
    (void)json_object_set_new(body, "settings", settings);
    return admin_post_print(call, adds ? "/admin/v1/idps" : "/admin/v1/idps/set", body, adds ? format_added : format_provider);
}

int idp_state_command(const struct command_call *call)
{
    json_t *body = name_body(call);
    (void)json_object_set_new(body, "enabled", json_boolean(command_is(call, "enable")));
    return admin_post_print(call, "/admin/v1/idps/set", body, format_provider);
}

int idp_policies_command(const struct command_call *call)
{
    json_t *body =
        admin_body_text(admin_body_text(name_body(call), "user", command_value(call, "--user")), "group", command_value(call, "--group"));
    json_t *policies = json_array();
    for (unsigned i = 1; i < call->argument_count; i++) {
        (void)json_array_append_new(policies, json_string(call->arguments[i]));
    }
    (void)json_object_set_new(body, "policies", policies);
    return admin_post_print(call, command_is(call, "attach") ? "/admin/v1/idps/attach" : "/admin/v1/idps/detach", body, format_mapping);
}

/* Fails if one server does. */
int idp_test_command(const struct command_call *call)
{
    int status = 0;
    struct error e = ERROR_INIT;
    json_t *body = admin_body_text(name_body(call), "user", command_value(call, "--user")), *answer = NULL, *server;
    char *text = json_dumps(body, JSON_COMPACT);
    size_t index;
    const enum errc rc = admin_request(&call->connection, "POST", "/admin/v1/idps/test", text, &answer, &e);
    json_decref(body);
    free(text);
    if (rc != ERRC_OK) {
        (void)admin_fail(&e);
        return EXIT_FAILED;
    }
    json_array_foreach(json_object_get(answer, "servers"), index, server) {
        status = json_is_string(json_object_get(server, "error")) ? EXIT_FAILED : status;
    }
    (void)admin_answer_print(call, answer, format_tested);
    return status;
}

int idp_list_command(const struct command_call *call)
{
    return admin_pages_print(call,
                             &(struct admin_pages){ "/admin/v1/idps?", "providers", "NAME                     TYPE         STATE     URL",
                                                    "There are no identity providers.", format_row, NULL });
}

int idp_show_command(const struct command_call *call)
{
    return admin_show_print(call, "/admin/v1/idps/show", format_provider);
}

int idp_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/idps/remove", name_body(call), format_removed);
}
