/* `cairn session` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_verbs.h"

#include <stdio.h>
#include <string.h>

#define USAGE                                                                                                                              \
    "usage: cairn session revoke --user USER | --role ROLE | --provider NAME | --subject TEXT | --key KEY | --all; or list-revoked"

struct session_words {
    const char *provider, *subject, *key;
    bool all;
};

static void format_revoked(const json_t *json)
{
    const bool is_all = strcmp(format_text(json, "of"), "all") == 0;
    (void)printf("Revoked at every gateway: %s%s%s%s so far. New ones can still be issued.\n", is_all ? "all sessions" : "the sessions of ",
                 is_all ? "" : format_text(json, "of"), is_all ? "" : " ", is_all ? "" : format_text(json, "name"));
}

static void format_revocations(const json_t *json)
{
    size_t index;
    json_t *line;
    (void)printf("%-24s  %-8s  %s\n", "REVOKED", "OF", "NAME");
    json_array_foreach(json_object_get(json, "revocations"), index, line) {
        (void)printf("%-24s  %-8s  ", format_text(line, "revoked"), format_text(line, "of"));
        format_key(format_text(line, "name"), strlen(format_text(line, "name")));
        (void)putchar('\n');
    }
}

static int session_revoke(const struct admin_options *options, const struct session_words *words)
{
    const char *const kinds[][2] = { { "user", options->user }, { "role", options->role }, { "provider", words->provider },
                                     { "subject", words->subject }, { "key", words->key }, { "all", words->all ? "" : NULL } };
    size_t given = 0, count = 0;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        given = kinds[i][1] != NULL ? i : given;
        count += kinds[i][1] != NULL ? 1 : 0;
    }
    if (count != 1) {
        return admin_usage_fail(USAGE);
    }
    return admin_post_print(options, "/admin/v1/sessions/revoke", json_pack("{s:s,s:s}", "of", kinds[given][0], "name", kinds[given][1]),
                            format_revoked);
}

static const char session_help[] =
    "Usage: cairn session revoke --user USER | --role ROLE | --provider NAME | --subject TEXT | --key KEY | --all [OPTION]...\n"
    "   or: cairn session list-revoked [OPTION]...\n"
    "Temporary keys. They are stored nowhere, so they cannot be listed.\n"
    "revoke   end those that have been issued so far; when it returns, no gateway takes them\n"
    "         --user  his own (or root's) and his guests', not those of roles that he has assumed\n"
    "         --subject  a person as a provider knows him, or the name of a session\n"
    "         --key  one temporary access key; or all that a permanent key has asked for, of roles too\n"
    "list-revoked  what has been revoked; a line may go after eight days, when its sessions have expired\n";

int admin_session_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    struct session_words words = { .all = false };
    const struct admin_own_option own[] = { { "--provider", &words.provider, NULL }, { "--subject", &words.subject, NULL },
                                            { "--key", &words.key, NULL }, { "--all", NULL, &words.all }, { NULL, NULL, NULL } };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", session_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "revoke") == 0 && options.argument_count == 1) {
        return session_revoke(&options, &words);
    }
    if (strcmp(verb, "list-revoked") == 0 && options.argument_count == 1) {
        return admin_request_print(&options, "GET", "/admin/v1/sessions/revoked", NULL, format_revocations);
    }
    return admin_usage_fail(USAGE);
}
