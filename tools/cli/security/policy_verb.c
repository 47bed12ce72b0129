/* `cairn policy` */
#include "common/base/mem.h"
#include "tools/cli/admin.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"

#include <stdio.h>
#include <string.h>

/* With the user, group or role whose policy it is, where one is named. */
static json_t *describe(const struct admin_options *options)
{
    json_t *body = json_pack("{s:s}", "name", options->arguments[1]);
    body = admin_body_text(body, "user", options->user);
    body = admin_body_text(body, "role", options->role);
    return admin_body_text(body, "group", options->group);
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
    (void)printf(". Every gateway goes by it within a second.\n");
    const json_t *warnings = json_object_get(json, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        (void)printf("Warning: %s.\n", json_string_value(json_array_get(warnings, i)));
    }
}

static int put(const struct admin_options *options)
{
    struct error e = ERROR_INIT;
    json_t *body = describe(options);
    return policy_file_add(&body, "policy", options->arguments[2], &e) == ERRC_OK
               ? admin_post_print(options, "/admin/v1/policies", body, format_done)
               : admin_fail(&e);
}

static int show(const struct admin_options *options)
{
    const char *holder = options->user != NULL ? options->user : options->group != NULL ? options->group : options->role;
    char *name = admin_escape(options->arguments[1]);
    char *owner = holder != NULL ? admin_escape(holder) : NULL;
    const char *kind = options->user != NULL ? "user" : options->group != NULL ? "group" : "role";
    char *target = owner != NULL ? mem_format("/admin/v1/policies/show?name=%s&key=%s%%2F%s", name, kind, owner)
                                 : mem_format("/admin/v1/policies/show?name=%s", name);
    int status = admin_request_print(options, "GET", target, NULL, format_policy);
    mem_free(target);
    mem_free(owner);
    mem_free(name);
    return status;
}

/* ---- simulate ---- */

#define SIMULATE_FIRST 4 /* argument that is KEY=VALUE: after simulate USER ACTION RESOURCE */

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

static int simulate(const struct admin_options *options)
{
    json_t *context = json_object();
    for (unsigned i = SIMULATE_FIRST; i < options->argument_count; i++) {
        if (!context_add(context, options->arguments[i])) {
            json_decref(context);
            return admin_usage_fail("a condition key is given as KEY=VALUE: aws:SourceIp=192.0.2.1");
        }
    }
    json_t *body = json_pack("{s:o}", "context", context);
    body = admin_body_text(body, "user", options->arguments[1]);
    body = admin_body_text(body, "action", options->arguments[2]);
    body = admin_body_text(body, "resource", options->arguments[3]);
    return admin_post_print(options, "/admin/v1/policies/simulate", body, format_simulation);
}

static const char policy_help[] =
    "Usage: cairn policy list | show NAME [HOLDER] [OPTION]...\n"
    "   or: cairn policy put NAME FILE [HOLDER] [OPTION]...\n"
    "   or: cairn policy delete NAME [HOLDER] [OPTION]...\n"
    "   or: cairn policy attach NAME HOLDER [OPTION]...\n"
    "   or: cairn policy detach NAME HOLDER [OPTION]...\n"
    "   or: cairn policy simulate USER ACTION RESOURCE [KEY=VALUE]... [OPTION]...\n"
    "   or: cairn policy bound NAME HOLDER | unbound NAME HOLDER [OPTION]...\n"
    "What users may do, as JSON in the language of AWS IAM. Nothing is allowed that no policy allows; any Deny wins.\n"
    "HOLDER is --user USER, --group GROUP or --role ROLE; what an account has made for itself is called NUMBER/NAME.\n"
    "Built in: readwrite, readonly, writeonly, consoleAdmin, diagnostics; aws/AdministratorAccess and others of AWS; cairn/OnCall and\n"
    "cairn/Observer, for operators. Admin verbs are the actions cairn:StatusRead, MetricsRead, SettingRead, IdentityRead, LogRead,\n"
    "TraceRead, ObjectInspect, RepairRun, DiskReplace, DiskDrain, NodeDrain, ServiceRestart, LimitWrite, SettingWrite, LifecycleRun,\n"
    "SessionRevoke, OwnKeyWrite, KmsRead; and, as good as root, IdentityWrite, JobWrite, EventWrite, SiteWrite, TokenCreate,\n"
    "MetadataBackup, MetadataWrite, KmsWrite.\n"
    "put     make or replace a policy from FILE (-: standard input); with a HOLDER one that only he has\n"
    "attach  a policy holds for the user, or for every member of the group, until it is detached\n"
    "bound   the policy is his permissions boundary: he, and whom he makes through IAM, may do nothing that it does not allow\n"
    "simulate  would USER (root; role/ROLE; key/KEY; - for a request without a signature) be allowed ACTION (s3:GetObject) on\n"
    "        RESOURCE (BUCKET/KEY; * for cairn: actions)? Says which statement of which policy decides, with the condition\n"
    "        keys that are given: aws:SourceIp=192.0.2.1\n";

int admin_policy_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", policy_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_joined_print(&options, "/admin/v1/policies", format_policies);
    }
    if (strcmp(verb, "put") == 0 && options.argument_count == 3) {
        return put(&options);
    }
    if (strcmp(verb, "show") == 0 && options.argument_count == 2) {
        return show(&options);
    }
    if (strcmp(verb, "simulate") == 0 && options.argument_count >= SIMULATE_FIRST) {
        return simulate(&options);
    }
    static const char *const changes[] = { "delete", "attach", "detach", "bound", "unbound" };
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        if (strcmp(verb, changes[i]) == 0 && options.argument_count == 2) {
            char target[64];
            (void)snprintf(target, sizeof(target), "/admin/v1/policies/%s", verb);
            return admin_post_print(&options, target, describe(&options), format_done);
        }
    }
    return admin_usage_fail("usage: cairn policy list | show NAME | put NAME FILE | delete NAME | attach NAME --user USER | "
                            "detach NAME --user USER | simulate USER ACTION RESOURCE");
}
