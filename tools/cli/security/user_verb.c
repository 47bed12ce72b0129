/* `cairn user` and `cairn key` */
#include "common/base/mem.h"
#include "tools/cli/admin.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECRET_BYTES 256

/* The first line of the file, or CAIRN_NEW_SECRET_KEY: a command line can be read by everybody on the machine. */
static enum errc secret_read(const char *path, char secret[SECRET_BYTES], struct error *e)
{
    const char *given = getenv("CAIRN_NEW_SECRET_KEY");
    if (path == NULL) {
        (void)snprintf(secret, SECRET_BYTES, "%s", given != NULL ? given : "");
        return given != NULL ? ERRC_OK : error_set(e, ERRC_INVALID, "--access-key needs its secret key: --secret-key-file FILE (-: the "
                                                   "standard input), or CAIRN_NEW_SECRET_KEY");
    }
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    bool is_read = file != NULL && fgets(secret, SECRET_BYTES, file) != NULL;
    if (file != NULL && file != stdin) {
        (void)fclose(file); /* read only: nothing to lose */
    }
    secret[is_read ? strcspn(secret, "\r\n") : 0] = '\0';
    return is_read ? ERRC_OK : error_set(e, ERRC_NOT_FOUND, "cannot read the secret key from '%s'", path);
}

/* What both verbs say of a key that is to be made. */
static enum errc key_describe(const struct admin_options *options, json_t **body, struct error *e)
{
    char secret[SECRET_BYTES];
    *body = admin_body_text(*body, "expires", options->expires);
    if (options->new_access_key == NULL) {
        return options->secret_key_file == NULL ? ERRC_OK : error_set(e, ERRC_INVALID, "--secret-key-file goes with --access-key");
    }
    enum errc rc = secret_read(options->secret_key_file, secret, e);
    if (rc == ERRC_OK) {
        *body = admin_body_text(*body, "access_key", options->new_access_key);
        *body = admin_body_text(*body, "secret_key", secret);
    }
    mem_wipe(secret, sizeof(secret));
    return rc;
}

static int create(const struct admin_options *options, const char *target, json_t *body, void (*format)(const json_t *json))
{
    struct error e = ERROR_INIT;
    if (key_describe(options, &body, &e) != ERRC_OK) {
        json_decref(body);
        return admin_fail(&e);
    }
    return admin_post_print(options, target, body, format);
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s\n", json_string_value(json_object_get(json, "name")));
}

static int user_create(const struct admin_options *options, const char *boundary)
{
    json_t *body = json_pack("{s:s}", "name", options->arguments[1]);
    body = admin_body_text(body, "display_name", options->display_name);
    body = admin_body_text(body, "email", options->email);
    body = admin_body_text(body, "account", options->account);
    body = admin_body_text(body, "policy", options->policy);
    body = admin_body_text(body, "boundary", boundary);
    return create(options, boundary != NULL ? "/admin/v1/users/limited" : "/admin/v1/users", body, format_user_created);
}

static int state_change(const struct admin_options *options, const char *target, const char *what, void (*format)(const json_t *json))
{
    bool enabled = strcmp(options->arguments[0], "enable") == 0;
    return admin_post_print(options, target, json_pack("{s:s,s:b}", what, options->arguments[1], "enabled", enabled), format);
}

static bool is_state(const char *verb)
{
    return strcmp(verb, "disable") == 0 || strcmp(verb, "enable") == 0;
}

static const char user_help[] =
    "Usage: cairn user create NAME [--display-name TEXT] [--email ADDRESS] [--policy POLICY] [--account root|USER]\n"
    "                         [--boundary POLICY] [--access-key KEY [--secret-key-file FILE]] [--expires 90d] [OPTION]...\n"
    "   or: cairn user list | show NAME | disable NAME | enable NAME | delete NAME [--force] [OPTION]...\n"
    "Those who use S3 with keys of their own. docs/features/users.md is a walk-through.\n"
    "create   make a user with an access key, whose secret is shown once. A user may do nothing until a policy allows it.\n"
    "         --account  join the account of another user, or root's, and share its buckets as far as policies allow\n"
    "         --boundary  whatever policies he gets, he may do nothing beyond this one\n"
    "         --access-key  take over a key that clients have already; its secret comes from --secret-key-file (-: standard\n"
    "         input) or CAIRN_NEW_SECRET_KEY\n"
    "disable  refuse every key of the user, at every gateway within a second\n"
    "delete   with all keys, quotas and rates; a user who has buckets only with --force: then they are root's to look after\n";

int admin_user_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    const char *boundary = NULL;
    const struct admin_own_option own[] = { { "--boundary", &boundary, NULL }, { NULL, NULL, NULL } };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", user_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count == 1) {
        return admin_joined_print(&options, "/admin/v1/users", format_users);
    }
    if (strcmp(verb, "create") == 0 && options.argument_count == 2) {
        return user_create(&options, boundary);
    }
    if (strcmp(verb, "show") == 0 && options.argument_count == 2) {
        return admin_show_print(&options, "/admin/v1/users/show", format_user);
    }
    if (is_state(verb) && options.argument_count == 2) {
        return state_change(&options, "/admin/v1/users/state", "name", format_user_state);
    }
    if (strcmp(verb, "delete") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/users/delete",
                                json_pack("{s:s,s:b}", "name", options.arguments[1], "force", options.force), format_deleted);
    }
    return admin_usage_fail("usage: cairn user create NAME | list | show NAME | disable NAME | enable NAME | delete NAME");
}

/* ---- keys ---- */

static void format_key_changed(const json_t *json)
{
    (void)printf("Done: %s of %s\n", json_string_value(json_object_get(json, "access_key")), json_string_value(json_object_get(json, "user")));
}

static int key_list(const struct admin_options *options)
{
    char *name = options->argument_count == 2 ? admin_escape(options->arguments[1]) : NULL;
    char *target = mem_format("/admin/v1/keys%s%s", name != NULL ? "?name=" : "", name != NULL ? name : "");
    int status = admin_joined_print(options, target, format_keys);
    mem_free(target);
    mem_free(name);
    return status;
}

static int key_create(const struct admin_options *options, const char *name, const char *description)
{
    struct error e = ERROR_INIT;
    json_t *body = json_pack("{s:s}", "user", options->arguments[1]);
    body = admin_body_text(admin_body_text(body, "key_name", name), "description", description);
    if (policy_file_add(&body, "key_policy", options->policy, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    const bool is_limited = options->policy != NULL || name != NULL || description != NULL;
    return create(options, is_limited ? "/admin/v1/keys/limited" : "/admin/v1/keys", body, format_key_created);
}

static const char key_help[] =
    "Usage: cairn key create USER [--policy FILE] [--name TEXT] [--description TEXT] [--expires 90d]\n"
    "                        [--access-key KEY [--secret-key-file FILE]] [OPTION]...\n"
    "   or: cairn key list [USER] | show KEY | disable KEY | enable KEY | delete KEY [OPTION]...\n"
    "Access keys of users: at most 16 for each, so that every program can have its own, and a new one before the old one ends.\n"
    "create   make a key, whose secret is shown once. --access-key takes over one that clients have already; its secret comes from\n"
    "         --secret-key-file (-: standard input) or CAIRN_NEW_SECRET_KEY. --expires: 10m, 12h, 90d\n"
    "         --policy  the key may do only what its user may and this policy allows too\n"
    "list     of one user: with the last use of each\n"
    "disable  refuse the key, at every gateway within a second\n";

int admin_key_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    const char *name = NULL, *description = NULL;
    const struct admin_own_option own[] = { { "--name", &name, NULL }, { "--description", &description, NULL }, { NULL, NULL, NULL } };
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", key_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "list") == 0 && options.argument_count <= 2) {
        return key_list(&options);
    }
    if (strcmp(verb, "create") == 0 && options.argument_count == 2) {
        return key_create(&options, name, description);
    }
    if (strcmp(verb, "show") == 0 && options.argument_count == 2) {
        return admin_show_print(&options, "/admin/v1/keys/show", format_key_shown);
    }
    if (is_state(verb) && options.argument_count == 2) {
        return state_change(&options, "/admin/v1/keys/state", "access_key", format_key_changed);
    }
    if (strcmp(verb, "delete") == 0 && options.argument_count == 2) {
        return admin_post_print(&options, "/admin/v1/keys/delete", json_pack("{s:s}", "access_key", options.arguments[1]),
                                format_key_changed);
    }
    return admin_usage_fail("usage: cairn key create USER | list [USER] | show KEY | disable KEY | enable KEY | delete KEY");
}
