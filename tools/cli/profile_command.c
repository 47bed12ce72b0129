/* `cairn profile` */
#include "common/base/mem.h"
#include "common/io/text_input.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/profile_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void override_warn(void)
{
    static const char *const names[] = { "CAIRN_ACCESS_KEY", "CAIRN_SECRET_KEY", "CAIRN_ENDPOINT", "CAIRN_ADMIN", "CAIRN_PROFILE" };
    struct enc set = ENC_INIT;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (getenv(names[i]) != NULL) {
            enc_format(&set, " %s", names[i]);
        }
    }
    if (set.len > 0) {
        (void)fprintf(stderr,
                      "cairn: warning: the environment takes precedence over the current profile; to use the profile, run: unset%.*s\n",
                      (int)set.len, (const char *)set.data);
    }
    enc_free(&set);
}

static void format_change(const json_t *json)
{
    const char *current = format_text(json, "current");
    (void)printf("Profile '%s' %s. ", format_text(json, "name"), format_text(json, "change"));
    if (current[0] == '\0') {
        (void)printf("There is no current profile: choose one with 'cairn profile use NAME'.\n");
    } else {
        (void)printf("The current profile is '%s'.\n", current);
    }
}

static int change_print(const struct command_call *call, const char *change)
{
    struct error e = ERROR_INIT;
    char current[PROFILE_NAME_BYTES];
    if (profile_current(current, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (strcmp(current, call->arguments[0]) == 0) {
        override_warn();
    }
    return admin_answer_print(call, json_pack("{s:s,s:s,s:s}", "name", call->arguments[0], "change", change, "current", current),
                              format_change);
}

/* ---- add ---- */

static char *secret_ask(void)
{
    char *line = NULL;
    if (!isatty(STDIN_FILENO)) {
        return text_input_read_line("-", 2 * CONNECTION_TEXT_BYTES, &line, &(struct error)ERROR_INIT) == ERRC_OK ? line : NULL;
    }
    char *typed = getpass("Secret key: ");
    if (typed == NULL) {
        return NULL;
    }
    char *secret = mem_strndup(typed, strcspn(typed, "\r\n"));
    mem_wipe(typed, strlen(typed));
    return secret;
}

static enum errc typed_keys_take(const char *path, struct connection_settings settings, struct connection *ret, struct error *e)
{
    const bool is_input = path == NULL || strcmp(path, "-") == 0;
    char *secret = is_input ? secret_ask() : NULL;
    if (!is_input && option_secret_read(path, &secret, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (!is_input && secret == NULL) {
        return error_set(e, ERRC_INVALID, "--secret-key-file: '%s' does not exist", path);
    }
    settings.secret_key = secret;
    const enum errc rc = connection_from_settings(&settings, ret, e);
    option_secret_free(secret);
    return rc;
}

/* The exported keys come with the exported addresses, unless the command line names some. */
static enum errc exported_keys_take(const struct connection_settings *given, struct connection *ret, struct error *e)
{
    struct connection_settings settings = connection_environment();
    if (given->endpoint != NULL || given->admin != NULL) {
        if (settings.access_key != NULL && (settings.endpoint != NULL || settings.admin != NULL)) {
            return error_set(e, ERRC_INVALID,
                             "the exported keys belong to the store in CAIRN_ENDPOINT or CAIRN_ADMIN: "
                             "give --access-key, or omit --endpoint and --admin to save that store");
        }
        settings.endpoint = given->endpoint;
        settings.admin = given->admin;
    }
    if (given->region != NULL) {
        settings.region = given->region;
    }
    if (given->ca_file != NULL) {
        settings.ca_file = given->ca_file;
    }
    return connection_from_settings(&settings, ret, e);
}

/* Links are not resolved, because a renewal may point them at another file. */
static enum errc ca_make_absolute(struct connection *connection, struct error *e)
{
    char folder[PATH_MAX] = "";
    if (connection->ca_file[0] == '\0') {
        return ERRC_OK;
    }
    if (access(connection->ca_file, R_OK) != 0 || (connection->ca_file[0] != '/' && getcwd(folder, sizeof(folder)) == NULL)) {
        return error_set_sys(e, errno, "cannot read the CA file '%s'", connection->ca_file);
    }
    char *path = mem_format("%s%s%s", folder, folder[0] != '\0' ? "/" : "", connection->ca_file);
    (void)snprintf(connection->ca_file, sizeof(connection->ca_file), "%s", path);
    mem_free(path);
    return ERRC_OK;
}

static enum errc connection_gather(const struct command_call *call, struct connection *ret, struct error *e)
{
    const struct connection_settings given = { .endpoint = command_value(call, "--endpoint"),
                                               .admin = command_value(call, "--admin"),
                                               .region = command_value(call, "--region"),
                                               .ca_file = command_value(call, "--ca"),
                                               .access_key = command_value(call, "--access-key") };
    const char *secret_file = command_value(call, "--secret-key-file");
    if (given.access_key == NULL && secret_file != NULL) {
        return error_set(e, ERRC_INVALID, "--secret-key-file requires --access-key");
    }
    const enum errc rc = given.access_key != NULL ? typed_keys_take(secret_file, given, ret, e) : exported_keys_take(&given, ret, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (ret->access_key[0] == '\0' || ret->secret_key[0] == '\0') {
        return error_set(e, ERRC_INVALID,
                         "no keys: give --access-key KEY and enter the secret key, or set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY");
    }
    if (given.access_key == NULL) {
        (void)fprintf(stderr, "cairn: using the keys from CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY\n");
    }
    return ca_make_absolute(ret, e);
}

static enum errc profile_add(const struct command_call *call, struct error *e)
{
    const char *name = call->arguments[0];
    char current[PROFILE_NAME_BYTES];
    struct connection connection = { 0 };
    if (profile_name_check(name, e) != ERRC_OK || profile_current(current, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (profile_exists(name) && !command_has(call, "--replace")) {
        return error_set(e, ERRC_EXISTS, "the profile '%s' exists already: add --replace to overwrite it, or choose another name", name);
    }
    enum errc rc = connection_gather(call, &connection, e);
    if (rc == ERRC_OK) {
        rc = profile_save(name, &connection, e);
    }
    mem_wipe(&connection, sizeof(connection));
    return rc == ERRC_OK && (current[0] == '\0' || command_has(call, "--use")) ? profile_use(name, e) : rc;
}

int profile_add_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    return profile_add(call, &e) == ERRC_OK ? change_print(call, "saved") : admin_fail(&e);
}

/* ---- use, remove, list ---- */

int profile_use_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    return profile_use(call->arguments[0], &e) == ERRC_OK ? change_print(call, "selected") : admin_fail(&e);
}

int profile_remove_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    return profile_remove(call->arguments[0], &e) == ERRC_OK ? change_print(call, "removed") : admin_fail(&e);
}

static void row_add(void *rows, const char *name)
{
    struct error e = ERROR_INIT;
    struct profile profile;
    json_t *row = json_pack("{s:s}", "name", name);
    (void)json_array_append_new(rows, row);
    if (profile_open(name, &profile, &e) != ERRC_OK) {
        (void)json_object_set_new(row, "error", json_string(e.text));
        return;
    }
    const struct connection_settings settings = profile_settings(&profile);
    (void)json_object_update_new(row, json_pack("{s:s?,s:s?,s:s?,s:s?,s:s?}", "endpoint", settings.endpoint, "admin", settings.admin,
                                                "region", settings.region, "ca", settings.ca_file, "access_key", settings.access_key));
    profile_close(&profile);
}

static void format_profiles(const json_t *json)
{
    const json_t *rows = json_object_get(json, "profiles");
    if (json_array_size(rows) == 0) {
        (void)printf("There are no profiles. Create one with 'cairn profile add NAME'.\n");
        return;
    }
    (void)printf("  %-12s  %-20s  %-28s  %s\n", "PROFILE", "ACCESS KEY", "ENDPOINT", "ADMIN");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)printf("%c %-12s  ", json_equal(json_object_get(row, "name"), json_object_get(json, "current")) ? '*' : ' ',
                     format_text(row, "name"));
        if (json_object_get(row, "error") != NULL) {
            (void)printf("%s\n", format_text(row, "error"));
        } else {
            (void)printf("%-20s  %-28s  %s\n", format_text(row, "access_key"), format_text(row, "endpoint"), format_text(row, "admin"));
        }
    }
}

int profile_list_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    char current[PROFILE_NAME_BYTES];
    if (profile_current(current, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *rows = json_array();
    profile_list(row_add, rows);
    if (current[0] != '\0') {
        override_warn();
    }
    return admin_answer_print(call, json_pack("{s:s,s:o}", "current", current, "profiles", rows), format_profiles);
}
