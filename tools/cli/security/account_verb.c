/* `cairn account` */
#include "common/base/mem.h"
#include "common/messages/metadata_accounts.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_options.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/identity_verbs.h"

#include <stdio.h>
#include <string.h>

static void format_accounts(const json_t *json)
{
    size_t index;
    json_t *account;
    (void)printf("%-24s  %-12s  %-28s  %s\n", "ACCOUNT", "NUMBER", "DISPLAY NAME", "E-MAIL");
    json_array_foreach(json_object_get(json, "accounts"), index, account) {
        (void)printf("%-24s  %-12s  %-28s  %s%s\n", format_text(account, "name"), format_text(account, "account"),
                     format_text(account, "display_name"), format_text(account, "email"),
                     format_flag(account, "suspended") ? "  (suspended)" : "");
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
    (void)printf("%-14s  %s\n", "state", format_flag(json, "suspended") ? "suspended" : "active");
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        (void)printf("%-14s  %lld\n", counts[i], format_number(json, counts[i]));
    }
}

static void format_created(const json_t *json)
{
    format_user_created(json);
    (void)printf("\nThese keys make the account's buckets, and through IAM its users and roles. To limit what it stores: 'cairn quota --help'.\n");
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s\n", format_text(json, "name"));
}

static void format_state(const json_t *json)
{
    if (format_flag(json, "suspended")) {
        (void)printf("Suspended: %s. Its keys and sessions are refused, and only root can use its buckets.\n", format_text(json, "name"));
    } else {
        (void)printf("Active: %s\n", format_text(json, "name"));
    }
}

static int create(const struct admin_options *options)
{
    json_t *body = json_pack("{s:s,s:s,s:s*,s:s*}", "name", options->arguments[1], "policy", "aws/AdministratorAccess", "display_name",
                             options->display_name, "email", options->email);
    return admin_post_print(options, "/admin/v1/users", body, format_created);
}

/* With the user whose it is, who may have been named by its number. */
static int account_delete(const struct admin_options *options)
{
    struct error e = ERROR_INIT;
    json_t *account = NULL;
    char *name = admin_escape(options->arguments[1]);
    char *target = mem_format("/admin/v1/accounts/show?name=%s", name);
    int status = admin_keys_check(options);
    if (status == 0 && admin_request(options, "GET", target, NULL, &account, &e) != ERRC_OK) {
        status = admin_fail(&e);
    } else if (status == 0 && strcmp(format_text(account, "name"), "root") == 0) {
        status = admin_usage_fail("root's account stays");
    } else if (status == 0) {
        status = admin_post_print(options, "/admin/v1/users/delete",
                                  json_pack("{s:s,s:b}", "name", format_text(account, "name"), "force", options->force), format_deleted);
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

static int limits_run(const struct admin_options *options, json_t *limits)
{
    static const char path[] = "/admin/v1/accounts/limits";
    if (json_object_size(limits) == 0) {
        return admin_show_print(options, path, format_limits);
    }
    return admin_post_print(options, path, admin_body_text(json_copy(limits), "name", options->arguments[1]), format_limits);
}

static const char account_help[] =
    "Usage: cairn account create NAME [--display-name TEXT] [--email ADDRESS] [OPTION]...\n"
    "   or: cairn account list | show ACCOUNT | suspend ACCOUNT | resume ACCOUNT | delete ACCOUNT [--force] [OPTION]...\n"
    "   or: cairn account limits ACCOUNT [--buckets N] [--delete-markers N] [--empty-versions N] [--uploads N] [--parts N]\n"
    "                            [--readers N] [--configurations N] [--destinations N] [OPTION]...\n"
    "Tenants: each has its own buckets, users, roles and policies, and sees no other's. ACCOUNT is a name or a number.\n"
    "create   make an account and its administrator, the user NAME with aws/AdministratorAccess, whose secret key is shown once.\n"
    "         What he makes through IAM is called NUMBER/NAME in 'cairn user', 'role', 'group' and 'policy'\n"
    "limits   show or change how many of these it may have (docs/features/quotas.md). N is a number, such as 500 or 20k, or 'none'\n"
    "suspend  refuse all of its keys and sessions, and close its buckets to everybody except root. Nothing is deleted\n"
    "resume   undo that\n"
    "delete   once nobody else is in it; one that has buckets only with --force: then they are root's to look after\n";

static int command_run(const struct admin_options *options, json_t *limits)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    if (strcmp(verb, "limits") == 0 && options->argument_count == 2) {
        return limits_run(options, limits);
    }
    if (json_object_size(limits) > 0) {
        return admin_usage_fail("limits go with 'cairn account limits ACCOUNT'");
    }
    if (strcmp(verb, "list") == 0 && options->argument_count == 1) {
        return admin_joined_print(options, "/admin/v1/accounts", format_accounts);
    }
    if (strcmp(verb, "create") == 0 && options->argument_count == 2) {
        return create(options);
    }
    if (strcmp(verb, "show") == 0 && options->argument_count == 2) {
        return admin_show_print(options, "/admin/v1/accounts/show", format_account);
    }
    if ((strcmp(verb, "suspend") == 0 || strcmp(verb, "resume") == 0) && options->argument_count == 2) {
        json_t *body = admin_body_text(json_pack("{s:b}", "suspended", strcmp(verb, "suspend") == 0), "name", options->arguments[1]);
        return admin_post_print(options, "/admin/v1/accounts/state", body, format_state);
    }
    if (strcmp(verb, "delete") == 0 && options->argument_count == 2) {
        return account_delete(options);
    }
    return admin_usage_fail("usage: cairn account create NAME; list; show | limits | suspend | resume | delete ACCOUNT");
}

int admin_account_run(int argc, char **argv)
{
    return limit_verb_run(argc, argv, limit_rows, account_help, command_run);
}
