/* `cairn account` */
#include "common/base/mem.h"
#include "common/messages/metadata_accounts.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_options.h"
#include "tools/cli/security/identity_format.h"

#include <stdio.h>
#include <string.h>

static const char *state_text(const json_t *account)
{
    if (format_flag(account, "lifecycle_paused")) {
        return "suspended, with lifecycle rules paused";
    }
    return format_flag(account, "suspended") ? "suspended" : "active";
}

static void format_accounts(const json_t *json)
{
    size_t index;
    json_t *account;
    (void)printf("%-24s  %-12s  %-28s  %s\n", "ACCOUNT", "NUMBER", "DISPLAY NAME", "E-MAIL");
    json_array_foreach(json_object_get(json, "accounts"), index, account) {
        (void)printf("%-24s  %-12s  %-28s  %s", format_text(account, "name"), format_text(account, "account"),
                     format_text(account, "display_name"), format_text(account, "email"));
        if (format_flag(account, "suspended")) {
            (void)printf("  (%s)", state_text(account));
        }
        (void)putchar('\n');
    }
}

static void format_account(const json_t *json)
{
    static const char *const texts[][2] = { { "account", "name" }, { "number", "account" }, { "display name", "display_name" },
                                            { "e-mail", "email" }, { "canonical id", "canonical_id" } };
    static const char *const counts[] = { "buckets", "users", "groups", "policies", "roles", "providers" };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        (void)printf("%-14s  %s\n", texts[i][0], format_text(json, texts[i][1]));
    }
    (void)printf("%-14s  %s\n", "state", state_text(json));
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        (void)printf("%-14s  %lld\n", counts[i], format_number(json, counts[i]));
    }
}

static void format_created(const json_t *json)
{
    format_user_created(json);
    (void)printf("\nUse these keys to create the account's buckets, and its users and roles through IAM. To limit its storage, see 'cairn "
                 "quota --help'.\n");
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s\n", format_text(json, "name"));
}

static void format_state(const json_t *json)
{
    if (format_flag(json, "suspended")) {
        (void)printf("Suspended: %s. Its keys and sessions are refused, and only root can use its buckets.\n", format_text(json, "name"));
        (void)printf("%s\n", format_flag(json, "lifecycle_paused") ? "Its lifecycle rules are paused."
                                                                   : "Its lifecycle rules keep running: --pause-lifecycle stops them.");
    } else {
        (void)printf("Active: %s\n", format_text(json, "name"));
    }
}

int account_create_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:s,s:s*,s:s*}", "name", call->arguments[0], "policy", "aws/AdministratorAccess", "display_name",
                             command_value(call, "--display-name"), "email", command_value(call, "--email"));
    return admin_post_print(call, "/admin/v1/users", body, format_created);
}

/* With the user whose it is, who may have been named by its number. */
int account_delete_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *account = NULL;
    char *name = admin_escape(call->arguments[0]);
    char *target = mem_format("/admin/v1/accounts/show?name=%s", name);
    int status = 0;
    if (admin_request(&call->connection, "GET", target, NULL, &account, &e) != ERRC_OK) {
        status = admin_fail(&e);
    } else if (strcmp(format_text(account, "name"), "root") == 0) {
        status = admin_usage_fail("root's account cannot be deleted");
    } else {
        status = admin_post_print(call, "/admin/v1/users/delete",
                                  json_pack("{s:s,s:b}", "name", format_text(account, "name"), "force", command_has(call, "--force")),
                                  format_deleted);
    }
    json_decref(account);
    mem_free(target);
    mem_free(name);
    return status;
}

static const struct limit_option limit_rows[] = {
#define X(name, member, option, words, initial) { option, member, false, 0 },
    META_LIMITS(X)
#undef X
        { NULL, NULL, false, 0 },
};

static void count_print(const json_t *row, const char *member, const char *absent)
{
    if (json_is_integer(json_object_get(row, member))) {
        (void)printf("  %12lld", format_number(row, member));
    } else {
        (void)printf("  %12s", absent);
    }
}

static void format_limits(const json_t *json)
{
    (void)printf("%-16s  %12s  %12s\n", "WHAT", "USED", "LIMIT");
    for (const struct limit_option *limit = limit_rows; limit->name != NULL; limit++) {
        const json_t *row = json_object_get(json_object_get(json, "limits"), limit->member);
        (void)printf("%-16s", limit->name + strlen("--"));
        count_print(row, "used", "-");
        count_print(row, "limit", "none");
        (void)putchar('\n');
    }
}

int account_limits_command(const struct command_call *call)
{
    static const char path[] = "/admin/v1/accounts/limits";
    if (!limit_options_given(call, limit_rows)) {
        return admin_show_print(call, path, format_limits);
    }
    return limit_options_post(call, limit_rows, path, json_pack("{s:s}", "name", call->arguments[0]), format_limits);
}

int account_list_command(const struct command_call *call)
{
    return admin_joined_print(call, "/admin/v1/accounts", format_accounts);
}

int account_show_command(const struct command_call *call)
{
    return admin_show_print(call, "/admin/v1/accounts/show", format_account);
}

int account_state_command(const struct command_call *call)
{
    const bool suspends = command_is(call, "suspend");
    json_t *body = json_pack("{s:b,s:s}", "suspended", suspends, "name", call->arguments[0]);
    if (suspends && command_has(call, "--pause-lifecycle")) {
        (void)json_object_set_new(body, "pause_lifecycle", json_true());
    }
    return admin_post_print(call, "/admin/v1/accounts/state", body, format_state);
}
