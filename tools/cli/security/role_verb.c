/* `cairn role` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/identity_verbs.h"
#include "tools/cli/security/policy_file.h"

#include <stdio.h>
#include <string.h>

struct role_words {
    const char *trust, *trust_user, *longest, *boundary, *description;
};

static int put(const struct admin_options *options, const struct role_words *words, const char *target)
{
    struct error e = ERROR_INIT;
    json_t *body = json_pack("{s:s,s:s*,s:s*,s:s*,s:s*,s:s*,s:s*}", "name", options->arguments[1], "account", options->account, "policy",
                             options->policy, "trust_user", words->trust_user, "max_session", words->longest, "boundary", words->boundary,
                             "description", words->description);
    return policy_file_add(&body, "trust", words->trust, &e) == ERRC_OK ? admin_post_print(options, target, body, format_role)
                                                                        : admin_fail(&e);
}

static int trust(const struct admin_options *options, const struct role_words *words)
{
    if (options->account != NULL || options->policy != NULL || words->boundary != NULL || words->description != NULL) {
        return admin_usage_fail("'cairn role trust' takes --trust, --trust-user and --max-session; for policies see 'cairn policy attach'");
    }
    return put(options, words, "/admin/v1/roles/trust");
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s. Its sessions have ended.\n", format_text(json, "name"));
}

static const char role_help[] =
    "Usage: cairn role create NAME --trust FILE | --trust-user USER [--policy POLICY] [--boundary POLICY]\n"
    "                         [--max-session 12h] [--description TEXT] [--account ACCOUNT] [OPTION]...\n"
    "   or: cairn role trust NAME [--trust FILE | --trust-user USER] [--max-session 12h] [OPTION]...\n"
    "   or: cairn role list | show NAME | delete NAME [OPTION]...\n"
    "Policies without keys: whom a role trusts gets temporary ones with AssumeRole. 'cairn policy attach NAME --role ROLE' gives it more.\n"
    "create   --trust  its trust policy (-: standard input); --trust-user writes one that names that user\n"
    "         --max-session  1h (default) to 12h. --account  a tenant's, by name or number: the role is then called NUMBER/NAME\n"
    "trust    replace its trust policy. Sessions that it has go on: 'cairn session revoke --role NAME'\n"
    "delete   ends its sessions\n";

int admin_role_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    struct role_words words = { .trust = NULL };
    const struct admin_own_option own[] = { { "--trust", &words.trust, NULL }, { "--trust-user", &words.trust_user, NULL },
                                            { "--max-session", &words.longest, NULL }, { "--boundary", &words.boundary, NULL },
                                            { "--description", &words.description, NULL }, { NULL, NULL, NULL } };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", role_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_joined_print(&options, "/admin/v1/roles", format_roles);
    }
    if (strcmp(verb, "create") == 0 && options.argument_count == 2) {
        return put(&options, &words, "/admin/v1/roles");
    }
    if (strcmp(verb, "trust") == 0 && options.argument_count == 2) {
        return trust(&options, &words);
    }
    if (strcmp(verb, "show") == 0 && options.argument_count == 2) {
        return admin_show_print(&options, "/admin/v1/roles/show", format_role);
    }
    if (strcmp(verb, "delete") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/roles/delete", json_pack("{s:s}", "name", options.arguments[1]), format_deleted);
    }
    return admin_usage_fail("usage: cairn role create NAME --trust FILE | list | show NAME | trust NAME --trust FILE | delete NAME");
}
