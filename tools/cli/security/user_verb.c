/* `cairn user` and `cairn key` */
#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "common/io/text_input.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/security/identity_format.h"
#include "tools/cli/security/policy_file.h"
#include "tools/cli/security/policy_reach.h"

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
        return given != NULL
                   ? ERRC_OK
                   : error_set(e, ERRC_INVALID,
                               "--access-key needs its secret key: --secret-key-file FILE (- for standard input), or CAIRN_NEW_SECRET_KEY");
    }
    char *line = NULL;
    const enum errc rc = text_input_read_line(path, SECRET_BYTES - 1, &line, e);
    if (rc == ERRC_OK) {
        const struct slice word = typed_text_trim(slice_str(line));
        (void)snprintf(secret, SECRET_BYTES, "%.*s", (int)word.len, (const char *)word.data);
    }
    text_input_free(line);
    return rc == ERRC_OK ? rc : error_wrap(e, "the secret key");
}

/* What both verbs say of a key that is to be made. */
static enum errc key_describe(const struct command_call *call, json_t **body, struct error *e)
{
    char secret[SECRET_BYTES];
    *body = admin_body_text(*body, "expires", command_value(call, "--expires"));
    if (!command_has(call, "--access-key")) {
        return !command_has(call, "--secret-key-file") ? ERRC_OK : error_set(e, ERRC_INVALID, "--secret-key-file requires --access-key");
    }
    enum errc rc = secret_read(command_value(call, "--secret-key-file"), secret, e);
    if (rc == ERRC_OK) {
        *body = admin_body_text(*body, "access_key", command_value(call, "--access-key"));
        *body = admin_body_text(*body, "secret_key", secret);
    }
    mem_wipe(secret, sizeof(secret));
    return rc;
}

static int create(const struct command_call *call, const char *target, json_t *body, void (*format)(const json_t *json))
{
    struct error e = ERROR_INIT;
    if (key_describe(call, &body, &e) != ERRC_OK) {
        json_decref(body);
        return admin_fail(&e);
    }
    return admin_post_print(call, target, body, format);
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted: %s\n", json_string_value(json_object_get(json, "name")));
}

int user_create_command(const struct command_call *call)
{
    const char *boundary = command_value(call, "--boundary");
    json_t *body = json_pack("{s:s}", "name", call->arguments[0]);
    body = admin_body_text(body, "display_name", command_value(call, "--display-name"));
    body = admin_body_text(body, "email", command_value(call, "--email"));
    body = admin_body_text(body, "account", command_value(call, "--account"));
    body = admin_body_text(body, "policy", command_value(call, "--policy"));
    body = admin_body_text(body, "boundary", boundary);
    const int status = create(call, boundary != NULL ? "/admin/v1/users/limited" : "/admin/v1/users", body, format_user_created);
    if (status == 0 && command_has(call, "--policy")) {
        policy_reach_warn(call, call->arguments[0], command_value(call, "--policy"));
    }
    return status;
}

int user_list_command(const struct command_call *call)
{
    return admin_joined_print(call, "/admin/v1/users", format_users);
}

int user_show_command(const struct command_call *call)
{
    return admin_show_print(call, "/admin/v1/users/show", format_user);
}

int user_state_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:b}", "name", call->arguments[0], "enabled", command_is(call, "enable"));
    return admin_post_print(call, "/admin/v1/users/state", body, format_user_state);
}

int user_delete_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/users/delete",
                            json_pack("{s:s,s:b}", "name", call->arguments[0], "force", command_has(call, "--force")), format_deleted);
}

/* ---- keys ---- */

static void format_key_changed(const json_t *json)
{
    (void)printf("Done: %s of %s\n", json_string_value(json_object_get(json, "access_key")), json_string_value(json_object_get(json, "user")));
}

int key_list_command(const struct command_call *call)
{
    char *name = call->argument_count == 1 ? admin_escape(call->arguments[0]) : NULL;
    char *target = mem_format("/admin/v1/keys%s%s", name != NULL ? "?name=" : "", name != NULL ? name : "");
    int status = admin_joined_print(call, target, format_keys);
    mem_free(target);
    mem_free(name);
    return status;
}

int key_create_command(const struct command_call *call)
{
    const char *name = command_value(call, "--name"), *description = command_value(call, "--description");
    struct error e = ERROR_INIT;
    json_t *body = json_pack("{s:s}", "user", call->arguments[0]);
    body = admin_body_text(admin_body_text(body, "key_name", name), "description", description);
    if (policy_file_add(&body, "key_policy", command_value(call, "--policy"), &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    const bool is_limited = command_has(call, "--policy") || name != NULL || description != NULL;
    return create(call, is_limited ? "/admin/v1/keys/limited" : "/admin/v1/keys", body, format_key_created);
}

int key_show_command(const struct command_call *call)
{
    return admin_show_print(call, "/admin/v1/keys/show", format_key_shown);
}

int key_state_command(const struct command_call *call)
{
    json_t *body = json_pack("{s:s,s:b}", "access_key", call->arguments[0], "enabled", command_is(call, "enable"));
    return admin_post_print(call, "/admin/v1/keys/state", body, format_key_changed);
}

int key_delete_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/keys/delete", json_pack("{s:s}", "access_key", call->arguments[0]), format_key_changed);
}
