#include "tools/cli/security/identity_format.h"

#include "tools/cli/admin_format.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/terminal.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static const char *text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL && *text != '\0' ? text : "-";
}

/* "a, b"; "-" for none. */
static void names_print(const json_t *names)
{
    size_t index;
    json_t *name;
    json_array_foreach(names, index, name) {
        (void)printf("%s%s", index > 0 ? ", " : "", json_string_value(name));
    }
    (void)printf("%s", json_array_size(names) == 0 ? "-" : "");
}

static void row_print(const char *label, const json_t *names)
{
    (void)printf("%-14s  ", label);
    names_print(names);
    (void)putchar('\n');
}

/* ---- users ---- */

/* Every source of a user's rights. The console gives a new user an own policy. */
static json_t *rights_of(const json_t *user)
{
    static const char *const sources[][2] = { { "policies", "" }, { "inline_policies", " (own)" }, { "groups", " (group)" } };
    json_t *rights = json_array();
    for (size_t i = 0; i < sizeof(sources) / sizeof(sources[0]); i++) {
        const json_t *names = json_object_get(user, sources[i][0]);
        for (size_t n = 0; n < json_array_size(names); n++) {
            (void)json_array_append_new(rights, json_sprintf("%s%s", json_string_value(json_array_get(names, n)), sources[i][1]));
        }
    }
    return rights;
}

void format_users(const json_t *json)
{
    size_t index;
    json_t *user;
    (void)printf("%-24s  %-8s  %-12s  %4s  %-28s  %s\n", "USER", "STATE", "ACCOUNT", "KEYS", "E-MAIL", "POLICIES");
    json_array_foreach(json_object_get(json, "users"), index, user) {
        (void)printf("%-24s  %-8s  %-12s  %4lld  %-28s  ", text_of(user, "name"), text_of(user, "state"), text_of(user, "account"),
                     format_number(user, "access_keys"), text_of(user, "email"));
        json_auto_t *rights = rights_of(user);
        names_print(rights);
        (void)putchar('\n');
    }
}

static bool may_nothing(const json_t *user)
{
    return json_array_size(json_object_get(user, "policies")) == 0 && json_array_size(json_object_get(user, "inline_policies")) == 0 &&
           json_array_size(json_object_get(user, "groups")) == 0;
}

static void next_step_print(const json_t *user)
{
    if (may_nothing(user)) {
        (void)printf("\nThis user has no permissions yet. To allow everything in buckets of the same account:\n"
                     "  cairn policy attach readwrite --user %s\n'cairn policy list' shows the other policies.\n",
                     text_of(user, "name"));
    }
}

void format_user(const json_t *json)
{
    static const char *const rows[][2] = { { "user", "name" }, { "state", "state" }, { "display name", "display_name" },
                                           { "e-mail", "email" }, { "account", "account" }, { "canonical id", "canonical_id" },
                                           { "ARN", "arn" }, { "created", "created" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const bool is_of_account = json_is_false(json_object_get(json, "owns_account")) &&
                                   (strcmp(rows[i][1], "display_name") == 0 || strcmp(rows[i][1], "email") == 0);
        if (!is_of_account) {
            (void)printf("%-14s  %s\n", rows[i][0], text_of(json, rows[i][1]));
        }
    }
    row_print("groups", json_object_get(json, "groups"));
    row_print("policies", json_object_get(json, "policies"));
    row_print("own policies", json_object_get(json, "inline_policies"));
    if (json_object_get(json, "boundary") != NULL) {
        (void)printf("%-14s  %s\n", "boundary", text_of(json, "boundary"));
    }
    format_quota_lines("quotas", 14, json_object_get(json, "quotas"));
    format_rate_lines("rates", 14, json_object_get(json, "rates"));
    (void)putchar('\n');
    format_keys(json);
    if (strcmp(text_of(json, "state"), "refused") == 0) {
        (void)printf(
            "\n"
            "A policy or group of this user cannot be read, so its Deny statements are unknown. The user's keys are refused until you\n"
            "replace or detach it. 'cairn policy list' and 'cairn group list' show which one is damaged.\n");
    } else {
        next_step_print(json);
    }
}

static void pair_print(const json_t *json)
{
    (void)printf("  access key  %s\n  secret key  %s\n              (shown only now: save it, because it cannot be retrieved later)\n",
                 text_of(json, "access_key"), text_of(json, "secret_key"));
    if (json_is_string(json_object_get(json, "expires"))) {
        (void)printf("  expires     %s\n", text_of(json, "expires"));
    }
}

void format_user_created(const json_t *json)
{
    (void)printf("The user %s was created in account %s.\n", text_of(json, "name"), text_of(json, "account"));
    pair_print(json);
    next_step_print(json);
}

void format_user_state(const json_t *json)
{
    const char *state = text_of(json, "state");
    (void)printf("The user %s is %s.%s\n", text_of(json, "name"), state,
                 strcmp(state, "disabled") == 0 ? " Every gateway refuses the keys within a second. Stored data is kept." : "");
}

/* ---- keys ---- */

void format_keys(const json_t *json)
{
    size_t index;
    json_t *key;
    const bool has_use = json_object_get(json_array_get(json_object_get(json, "keys"), 0), "last_used") != NULL;
    (void)printf("%-24s  %-20s  %-8s  %-24s  %-24s  %s%s\n", "ACCESS KEY", "USER", "STATE", "CREATED", "EXPIRES",
                 has_use ? "LAST USED                 " : "", "NAME");
    json_array_foreach(json_object_get(json, "keys"), index, key) {
        (void)printf("%-24s  %-20s  %-8s  %-24s  %-24s  %-*s%s%s\n", text_of(key, "access_key"), text_of(key, "user"), text_of(key, "state"),
                     text_of(key, "created"), text_of(key, "expires"), has_use ? 26 : 0, has_use ? text_of(key, "last_used") : "",
                     text_of(key, "name"), format_flag(key, "has_policy") ? " (has a policy)" : "");
    }
}

/* Label and member in turn, then NULL. */
static void members_print(const json_t *json, const char *const *rows)
{
    for (; *rows != NULL; rows += 2) {
        (void)printf("%-14s  ", rows[0]);
        format_key(text_of(json, rows[1]), strlen(text_of(json, rows[1])));
        (void)putchar('\n');
    }
}

static void document_print(const char *title, const json_t *document)
{
    if (json_is_object(document)) {
        (void)printf("\n%s\n", title);
        terminal_json_print(document, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
        (void)putchar('\n');
    }
}

void format_key_shown(const json_t *json)
{
    members_print(json, (const char *const[]){ "access key", "access_key", "user", "user", "state", "state", "name", "name", "description",
                                               "description", "created", "created", "expires", "expires", "last used", "last_used", NULL });
    document_print("The key is further restricted by this policy:", json_object_get(json, "policy"));
}

void format_key_created(const json_t *json)
{
    (void)printf("Created an access key for %s:\n", text_of(json, "user"));
    pair_print(json);
}

/* ---- policies and groups ---- */

void format_policies(const json_t *json)
{
    size_t index;
    json_t *policy;
    (void)printf("%-32s  %-8s  %8s  %s\n", "POLICY", "STATE", "ATTACHED", "CREATED");
    json_array_foreach(json_object_get(json, "policies"), index, policy) {
        bool built_in = json_is_true(json_object_get(policy, "built_in"));
        (void)printf("%-32s  %-8s  %8lld  %s\n", text_of(policy, "name"), text_of(policy, "state"), format_number(policy, "attached"),
                     built_in ? "built in" : text_of(policy, "created"));
    }
}

void format_policy(const json_t *json)
{
    terminal_json_print(json_object_get(json, "policy"), stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    (void)putchar('\n');
}

void format_groups(const json_t *json)
{
    size_t index;
    json_t *group;
    (void)printf("%-24s  %-32s  %s\n", "GROUP", "POLICIES", "MEMBERS");
    json_array_foreach(json_object_get(json, "groups"), index, group) {
        (void)printf("%-24s  ", text_of(group, "name"));
        names_print(json_object_get(group, "policies"));
        (void)printf("  ");
        names_print(json_object_get(group, "members"));
        (void)printf("%s", json_is_false(json_object_get(group, "enabled")) ? "  (the group is disabled)" : "");
        (void)putchar('\n');
    }
}

/* ---- roles ---- */

void format_roles(const json_t *json)
{
    size_t index;
    json_t *role;
    (void)printf("%-32s  %-8s  %-12s  %-24s  %s\n", "ROLE", "STATE", "ACCOUNT", "BOUNDARY", "POLICIES");
    json_array_foreach(json_object_get(json, "roles"), index, role) {
        (void)printf("%-32s  %-8s  %-12s  %-24s  ", text_of(role, "name"), text_of(role, "state"), text_of(role, "account"),
                     text_of(role, "boundary"));
        names_print(json_object_get(role, "policies"));
        (void)putchar('\n');
    }
}

void format_role(const json_t *json)
{
    char longest[FORMAT_AMOUNT_BYTES];
    members_print(json, (const char *const[]){ "role", "name", "state", "state", "ARN", "arn", "description", "description", "created",
                                               "created", "last used", "last_used", "boundary", "boundary", NULL });
    (void)printf("%-14s  up to %s\n", "sessions", format_duration(format_number(json, "max_session_seconds"), longest));
    row_print("policies", json_object_get(json, "policies"));
    row_print("own policies", json_object_get(json, "inline_policies"));
    document_print("Trust policy:", json_object_get(json, "trust"));
    if (may_nothing(json)) {
        (void)printf("\nThis role has no permissions yet: cairn policy attach NAME --role %s\n", text_of(json, "name"));
    }
}
