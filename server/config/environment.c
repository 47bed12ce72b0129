#include "server/config/environment.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/io/option_file.h"
#include "server/config/option_path.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_VARIABLE  "MINIO_CONFIG_ENV_FILE"
#define SECRETS_FOLDER "/run/secrets"

/* ---- a file of variables ---- */

static bool is_ours(const char *name)
{
    return strncmp(name, "MINIO_", strlen("MINIO_")) == 0 || strncmp(name, "CAIRN_", strlen("CAIRN_")) == 0;
}

enum errc environment_load(struct error *e)
{
    const char *path = getenv(FILE_VARIABLE);
    if (path == NULL || *path == '\0') {
        return ERRC_OK;
    }
    struct option_file file;
    if (option_file_open(path, OPTION_SYNTAX_SHELL, &file, e) != ERRC_OK) {
        e->code = access(path, R_OK) == 0 ? ERRC_INVALID : ERRC_UNAVAILABLE;
        return error_wrap(e, FILE_VARIABLE);
    }
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; rc == ERRC_OK && i < file.count; i++) {
        const struct option_entry *entry = &file.entries[i];
        if (is_ours(entry->key) && setenv(entry->key, option_path_text(entry), 1) != 0) {
            rc = error_set_sys(e, errno, "cannot set %s", entry->key);
        } else if (!is_ours(entry->key) && (strncasecmp(entry->key, "MINIO_", 6) == 0 || strncasecmp(entry->key, "CAIRN_", 6) == 0)) {
            LOG_WARN(log_event("setting_ignored"), log_text("name", entry->key), log_text("error", "variable names must be in upper case"));
        }
    }
    option_file_close(&file);
    return rc;
}

/* ---- secrets in files ---- */

static const char *text_of(const char *name, const char *suffix)
{
    char *full = mem_format("%s%s", name, suffix);
    const char *text = getenv(full);
    mem_free(full);
    return text != NULL && *text != '\0' ? text : NULL;
}

bool environment_has(const char *name)
{
    return text_of(name, "") != NULL || text_of(name, "_FILE") != NULL;
}

char *environment_secret_path(const char *file)
{
    return access(file, F_OK) != 0 && strchr(file, '/') == NULL ? mem_format(SECRETS_FOLDER "/%s", file) : mem_strdup(file);
}

typedef enum errc (*file_take)(const char *path, char **ret_text, struct error *e);

static enum errc value_read(const char *name, file_take take, char **ret_text, struct error *e)
{
    const char *text = text_of(name, "");
    const char *file = text_of(name, "_FILE");
    *ret_text = text != NULL ? mem_strdup(text) : NULL;
    if (text != NULL || file == NULL) {
        return ERRC_OK;
    }
    char *path = environment_secret_path(file);
    enum errc rc = take(path, ret_text, e);
    if (rc == ERRC_OK && *ret_text == NULL) {
        rc = error_set(e, ERRC_INVALID, "'%s' does not exist", path);
    }
    mem_free(path);
    if (rc == ERRC_OK) {
        return rc;
    }
    e->code = ERRC_UNAVAILABLE; /* the program that provides the secret may not have run yet */
    return error_wrap(e, "%s_FILE", name);
}

enum errc environment_secret(const char *name, char **ret_text, struct error *e)
{
    return value_read(name, option_secret_read, ret_text, e);
}

enum errc environment_secrets(const char *name, char **ret_text, struct error *e)
{
    return value_read(name, option_secrets_read, ret_text, e);
}

/* ---- root keys ---- */

/* In the order in which they count. */
static const char *const pairs[][2] = {
    { "CAIRN_ROOT_ACCESS_KEY", "CAIRN_ROOT_SECRET_KEY" },
    { "MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD" },
    { "MINIO_ACCESS_KEY", "MINIO_SECRET_KEY" }, /* how older ones are called */
};
#define PAIR_COUNT  (sizeof(pairs) / sizeof(pairs[0]))
#define PAIR_MINIOS 1 /* up to here half a pair is an error */

void environment_keys_free(struct environment_keys *keys)
{
    option_secret_free(keys->access_key);
    option_secret_free(keys->secret_key);
    *keys = (struct environment_keys){ 0 };
}

static enum errc pair_read(const char *const pair[2], struct environment_keys *ret_keys, struct error *e)
{
    struct environment_keys keys = { .access_key_name = pair[0], .secret_key_name = pair[1] };
    enum errc rc = environment_secret(pair[0], &keys.access_key, e);
    rc = rc == ERRC_OK ? environment_secret(pair[1], &keys.secret_key, e) : rc;
    if (rc == ERRC_OK && (keys.access_key == NULL) != (keys.secret_key == NULL)) {
        rc = error_set(e, ERRC_INVALID, "%s and %s must be set together", pair[0], pair[1]);
    }
    if (rc != ERRC_OK) {
        environment_keys_free(&keys);
        return rc;
    }
    *ret_keys = keys;
    return ERRC_OK;
}

/* An unused pair that says something else. */
static void contradiction_log(const struct environment_keys *used, const struct environment_keys *other)
{
    if (strcmp(used->access_key, other->access_key) != 0 || strcmp(used->secret_key, other->secret_key) != 0) {
        LOG_WARN(log_event("setting_contradicted"), log_text("name", other->access_key_name), log_text("wins", used->access_key_name));
    }
}

enum errc environment_keys_read(struct environment_keys *ret_keys, struct error *e)
{
    *ret_keys = (struct environment_keys){ 0 };
    for (size_t i = 0; i < PAIR_COUNT; i++) {
        struct environment_keys keys;
        struct error why = ERROR_INIT;
        enum errc rc = pair_read(pairs[i], &keys, &why);
        if (rc != ERRC_OK && ret_keys->access_key == NULL && i <= PAIR_MINIOS) {
            return error_set(e, rc, "%s", why.text);
        }
        if (rc != ERRC_OK) { /* of the oldest pair too: clients have one half of it for purposes of their own */
            LOG_WARN(log_event("setting_ignored"), log_text("name", pairs[i][0]), log_error_of(&why));
        } else if (ret_keys->access_key == NULL) {
            *ret_keys = keys;
        } else if (keys.access_key != NULL) {
            contradiction_log(ret_keys, &keys);
            environment_keys_free(&keys);
        }
    }
    return ERRC_OK;
}

bool environment_has_keys(void)
{
    bool found = false;
    for (size_t i = 0; i < PAIR_COUNT; i++) {
        found = found || environment_has(pairs[i][1]);
    }
    return found;
}

bool environment_keys_are_minios(void)
{
    return !environment_has(pairs[0][0]) && environment_has(pairs[PAIR_MINIOS][0]);
}

enum errc credentials_from_environment(struct credentials *credentials, bool *ret_changed, struct error *e)
{
    struct environment_keys keys;
    *ret_changed = false;
    enum errc rc = environment_keys_read(&keys, e);
    if (rc != ERRC_OK || keys.access_key == NULL) {
        return rc;
    }
    rc = credentials_check(keys.access_key, keys.secret_key, e);
    if (rc != ERRC_OK) {
        rc = error_wrap(e, "%s, %s", keys.access_key_name, keys.secret_key_name);
    } else if (!slice_equal_str(slice_str(keys.access_key), credentials->access_key) ||
               !slice_equal_str(slice_str(keys.secret_key), credentials->secret_key)) {
        (void)snprintf(credentials->access_key, sizeof(credentials->access_key), "%s", keys.access_key);
        (void)snprintf(credentials->secret_key, sizeof(credentials->secret_key), "%s", keys.secret_key);
        *ret_changed = true;
    }
    environment_keys_free(&keys);
    return rc;
}
