/* `cairn policy` */
#include "common/base/mem.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/command/command_spelling.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"

#include <stdio.h>
#include <string.h>

/* With the user, group or role whose policy it is, where one is named. */
static json_t *describe(const struct command_call *call)
{
    json_t *body = json_pack("{s:s}", "name", call->arguments[0]);
    body = admin_body_text(body, "user", command_value(call, "--user"));
    body = admin_body_text(body, "role", command_value(call, "--role"));
    return admin_body_text(body, "group", command_value(call, "--group"));
}

static void format_done(const json_t *json)
{
    static const char *const kinds[] = { "user", "group", "role" };
    (void)printf("Done: policy %s", json_string_value(json_object_get(json, "name")));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (json_is_string(json_object_get(json, kinds[i]))) {
            (void)printf(" of %s %s", kinds[i], json_string_value(json_object_get(json, kinds[i])));
        }
    }
    (void)printf(". Every gateway applies the change within a second.\n");
    const json_t *warnings = json_object_get(json, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        (void)printf("Warning: %s.\n", json_string_value(json_array_get(warnings, i)));
    }
}

int policy_put_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *body = describe(call);
    return policy_file_add(&body, "policy", call->arguments[1], &e) == ERRC_OK
               ? admin_post_print(call, "/admin/v1/policies", body, format_done)
               : admin_fail(&e);
}

int policy_show_command(const struct command_call *call)
{
    const char *option = command_has(call, "--group") ? "--group" : "--role";
    if (command_has(call, "--user")) {
        option = "--user";
    }
    const char *holder = command_value(call, option);
    char *name = admin_escape(call->arguments[0]);
    char *owner = holder != NULL ? admin_escape(holder) : NULL;
    const char *kind = option + strlen("--");
    char *target = owner != NULL ? mem_format("/admin/v1/policies/show?name=%s&key=%s%%2F%s", name, kind, owner)
                                 : mem_format("/admin/v1/policies/show?name=%s", name);
    int status = admin_request_print(call, "GET", target, NULL, format_policy);
    mem_free(target);
    mem_free(owner);
    mem_free(name);
    return status;
}

/* ---- simulate ---- */

#define SIMULATE_FIRST 3 /* argument that is KEY=VALUE: after USER ACTION RESOURCE */

/* A key that is given twice has both values. */
static bool context_add(json_t *context, const char *text)
{
    const char *equals = strchr(text, '=');
    if (equals == NULL || equals == text) {
        return false;
    }
    char *key = mem_strndup(text, (size_t)(equals - text));
    json_t *values = json_object_get(context, key);
    if (values == NULL) {
        values = json_array();
        (void)json_object_set_new(context, key, values);
    }
    bool added = json_array_append_new(values, json_string(equals + 1)) == 0; /* else no UTF-8 */
    mem_free(key);
    return added;
}

static void format_simulation(const json_t *json)
{
    const char *why = json_string_value(json_object_get(json, "why"));
    size_t index;
    json_t *policy;
    (void)printf("%s: %s on %s%s%s\n", json_is_true(json_object_get(json, "allowed")) ? "Allowed" : "Denied",
                 json_string_value(json_object_get(json, "action")), json_string_value(json_object_get(json, "resource")),
                 why != NULL ? ": " : "", why != NULL ? why : "");
    (void)printf("\n%-24s  %-32s  %-8s  %s\n", "POLICY", "OF", "SAYS", "STATEMENT");
    json_array_foreach(json_object_get(json, "policies"), index, policy) {
        json_int_t statement = json_integer_value(json_object_get(policy, "statement")); /* 0: none */
        const char *sid = json_string_value(json_object_get(policy, "sid"));
        const char *holder = json_string_value(json_object_get(policy, "name"));
        char *of = mem_format("%s %s", json_string_value(json_object_get(policy, "of")), holder);
        (void)printf("%-24s  %-32s  %-8s  ", json_string_value(json_object_get(policy, "policy")), of,
                     json_string_value(json_object_get(policy, "says")));
        (void)(statement == 0 ? printf("-") : printf("%lld%s%s", (long long)statement, *sid != '\0' ? " " : "", sid));
        (void)putchar('\n');
        mem_free(of);
    }
}

int policy_simulate_command(const struct command_call *call)
{
    json_t *context = json_object();
    for (unsigned i = SIMULATE_FIRST; i < call->argument_count; i++) {
        if (!context_add(context, call->arguments[i])) {
            json_decref(context);
            return admin_usage_fail("a condition key must have the form KEY=VALUE, such as aws:SourceIp=192.0.2.1");
        }
    }
    json_t *body = json_pack("{s:o}", "context", context);
    body = admin_body_text(body, "user", call->arguments[0]);
    body = admin_body_text(body, "action", call->arguments[1]);
    body = admin_body_text(body, "resource", command_without_scheme(call->arguments[2]));
    return admin_post_print(call, "/admin/v1/policies/simulate", body, format_simulation);
}

int policy_list_command(const struct command_call *call)
{
    return admin_joined_print(call, "/admin/v1/policies", format_policies);
}

int policy_change_command(const struct command_call *call)
{
    char target[64];
    (void)snprintf(target, sizeof(target), "/admin/v1/policies/%s", call->action);
    return admin_post_print(call, target, describe(call), format_done);
}
