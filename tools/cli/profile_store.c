#include "tools/cli/profile_store.h"

#include "common/base/codec.h"
#include "common/base/env_replace.h"
#include "common/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define CURRENT_FILE    "current-profile"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

static const char *const key_names[PROFILE_KEY_COUNT] = {
    [PROFILE_ENDPOINT] = "endpoint",
    [PROFILE_ADMIN] = "admin",
    [PROFILE_REGION] = "region",
    [PROFILE_CA] = "ca",
    [PROFILE_ACCESS_KEY] = "access_key",
    [PROFILE_SECRET_KEY] = "secret_key",
    [PROFILE_SESSION_TOKEN] = "session_token",
};

/* ---- names and paths ---- */

static const char *home(void)
{
    const char *folder = getenv("HOME");
    return folder != NULL ? folder : "";
}

static char *config_path(const char *name)
{
    return mem_format("%s/.config/cairn/%s", home(), name);
}

static char *profile_path(const char *name)
{
    return strcmp(name, PROFILE_DEFAULT) == 0 ? config_path("profile") : mem_format("%s/.config/cairn/profiles/%s", home(), name);
}

static bool file_exists(const char *path)
{
    struct stat info;
    return stat(path, &info) == 0 && !S_ISDIR(info.st_mode);
}

enum errc profile_name_check(const char *name, struct error *e)
{
    const size_t len = strlen(name);
    if (len == 0 || len >= PROFILE_NAME_BYTES || strspn(name, NAME_CHARACTERS) != len) {
        return error_set(e, ERRC_INVALID, "'%s' is not a profile name: use 1 to %d letters, digits, '-' and '_'", name,
                         PROFILE_NAME_BYTES - 1);
    }
    return home()[0] != '\0' ? ERRC_OK : error_set(e, ERRC_INVALID, "profiles are stored in the home directory, but HOME is not set");
}

bool profile_exists(const char *name)
{
    char *path = profile_path(name);
    const bool exists = profile_name_check(name, NULL) == ERRC_OK && file_exists(path);
    mem_free(path);
    return exists;
}

static enum errc missing_refuse(const char *name, struct error *e)
{
    return error_set(e, ERRC_NOT_FOUND, "there is no profile '%s': see 'cairn profile list'", name);
}

void profile_list(void (*visit)(void *data, const char *name), void *data)
{
    struct dirent **entries = NULL;
    char *folder = config_path("profiles");
    const int count = scandir(folder, &entries, NULL, alphasort);
    if (profile_exists(PROFILE_DEFAULT)) {
        visit(data, PROFILE_DEFAULT);
    }
    for (int i = 0; i < count; i++) {
        if (strcmp(entries[i]->d_name, PROFILE_DEFAULT) != 0 && profile_exists(entries[i]->d_name)) {
            visit(data, entries[i]->d_name);
        }
        free(entries[i]);
    }
    free(entries);
    mem_free(folder);
}

/* ---- reading ---- */

static enum errc entry_take(struct profile *profile, const struct option_entry *entry, struct error *e)
{
    unsigned key = 0;
    while (key < PROFILE_KEY_COUNT && strcasecmp(entry->key, key_names[key]) != 0) {
        key++;
    }
    if (key == PROFILE_KEY_COUNT) {
        return error_set(e, ERRC_INVALID,
                         "%s:%u: unknown name '%s': use endpoint, admin, region, ca, access_key, secret_key or session_token",
                         profile->path, entry->line, entry->key);
    }
    const struct option_entry *earlier = profile->entries[key];
    if (earlier != NULL && strcmp(earlier->section, entry->section) != 0) {
        return error_set(e, ERRC_INVALID, "%s:%u: '%s' is set in two sections, but a file holds one profile: see 'cairn profile --help'",
                         profile->path, entry->line, entry->key);
    }
    if (earlier == NULL || key != PROFILE_ADMIN) { /* as in release 0.9.0, the first admin address and the last keys count */
        profile->entries[key] = entry;
    }
    return ERRC_OK;
}

static const char *value_of(const struct profile *profile, enum profile_key key)
{
    const struct option_entry *entry = profile->entries[key];
    return entry != NULL && entry->value[0] != '\0' ? entry->value : NULL;
}

static char *ca_path_make(const struct profile *profile)
{
    const char *ca = value_of(profile, PROFILE_CA);
    const char *slash = strrchr(profile->path, '/');
    if (ca == NULL) {
        return NULL;
    }
    if (strncmp(ca, "~/", 2) == 0) {
        return mem_format("%s%s", home(), ca + 1);
    }
    return ca[0] == '/' || slash == NULL ? mem_strdup(ca) : mem_format("%.*s/%s", (int)(slash - profile->path), profile->path, ca);
}

static enum errc file_open(const char *path, struct profile *ret, struct error *e)
{
    struct stat info;
    if (stat(path, &info) != 0 || access(path, R_OK) != 0) {
        return error_set_sys(e, errno, "cannot read the profile '%s'", path);
    }
    if ((info.st_mode & 077) != 0) {
        return error_set(e, ERRC_DENIED, "'%s' is readable by others: chmod 600 it", path);
    }
    *ret = (struct profile){ .path = mem_strdup(path) };
    enum errc rc = option_file_open(ret->path, OPTION_SYNTAX_INI, &ret->file, e);
    for (unsigned i = 0; rc == ERRC_OK && i < ret->file.count; i++) {
        if (ret->file.entries[i].key != NULL) {
            rc = entry_take(ret, &ret->file.entries[i], e);
        }
    }
    if (rc != ERRC_OK) {
        profile_close(ret);
        return rc;
    }
    ret->ca_path = ca_path_make(ret);
    return ERRC_OK;
}

enum errc profile_open(const char *name, struct profile *ret, struct error *e)
{
    char *path = profile_path(name);
    const enum errc rc = profile_exists(name) ? file_open(path, ret, e) : missing_refuse(name, e);
    mem_free(path);
    return rc;
}

enum errc profile_open_name_or_file(const char *text, struct profile *ret, struct error *e)
{
    if (profile_name_check(text, NULL) == ERRC_OK && !file_exists(text)) {
        return profile_open(text, ret, e);
    }
    if (profile_exists(text) && strcmp(text, PROFILE_DEFAULT) != 0) {
        return error_set(e, ERRC_INVALID, "'%s' is both a profile and a file in this directory: write ./%s or ~/.config/cairn/profiles/%s",
                         text, text, text);
    }
    return file_open(text, ret, e);
}

struct connection_settings profile_settings(const struct profile *profile)
{
    return (struct connection_settings){ .endpoint = value_of(profile, PROFILE_ENDPOINT),
                                         .admin = value_of(profile, PROFILE_ADMIN),
                                         .region = value_of(profile, PROFILE_REGION),
                                         .ca_file = profile->ca_path,
                                         .access_key = value_of(profile, PROFILE_ACCESS_KEY),
                                         .secret_key = value_of(profile, PROFILE_SECRET_KEY),
                                         .session_token = value_of(profile, PROFILE_SESSION_TOKEN) };
}

void profile_close(struct profile *profile)
{
    option_file_close(&profile->file);
    mem_free(profile->ca_path);
    mem_free(profile->path);
}

enum errc profile_current(char ret_name[PROFILE_NAME_BYTES], struct error *e)
{
    char *path = config_path(CURRENT_FILE);
    char *chosen = NULL;
    const enum errc rc = file_exists(path) ? option_secret_read(path, &chosen, e) : ERRC_OK;
    const char *otherwise = profile_exists(PROFILE_DEFAULT) ? PROFILE_DEFAULT : "";
    (void)snprintf(ret_name, PROFILE_NAME_BYTES, "%s", chosen != NULL ? chosen : otherwise);
    mem_free(chosen);
    mem_free(path);
    return rc;
}

/* ---- writing ---- */

/* Creates the folders above the file too. Frees the path. */
static enum errc file_replace(char *path, struct slice text, struct error *e)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700); /* if it fails and the folder is missing, the write reports that */
        *slash = '/';
    }
    char *name = strrchr(path, '/');
    *name++ = '\0';
    const enum errc rc = env_file_replace(env_real(), path, name, text, e);
    mem_free(path);
    return rc;
}

/* Frees the path. */
static enum errc file_remove(char *path, struct error *e)
{
    const enum errc rc = unlink(path) == 0 || errno == ENOENT ? ERRC_OK : error_set_sys(e, errno, "cannot remove '%s'", path);
    mem_free(path);
    return rc;
}

static void line_write(struct enc *out, enum profile_key key, const char *value)
{
    const char *quote = value[0] == '"' || value[0] == '\'' || strpbrk(value, " \t") != NULL ? "\"" : "";
    if (value[0] != '\0') {
        enc_format(out, "%s = %s%s%s\n", key_names[key], quote, value, quote);
    }
}

enum errc profile_save(const char *name, const struct connection *connection, struct error *e)
{
    struct enc text = ENC_INIT;
    if (profile_name_check(name, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    line_write(&text, PROFILE_ENDPOINT, connection->endpoint);
    for (unsigned i = 0; i < connection->admin_count; i++) {
        enc_format(&text, "%s%s%s", i == 0 ? "admin = " : "", connection->admins[i], i + 1 < connection->admin_count ? "," : "\n");
    }
    line_write(&text, PROFILE_REGION, connection->region);
    line_write(&text, PROFILE_CA, connection->ca_file);
    line_write(&text, PROFILE_ACCESS_KEY, connection->access_key);
    line_write(&text, PROFILE_SECRET_KEY, connection->secret_key);
    line_write(&text, PROFILE_SESSION_TOKEN, connection->session_token);
    const enum errc rc = file_replace(profile_path(name), enc_slice(&text), e);
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return rc;
}

enum errc profile_use(const char *name, struct error *e)
{
    return profile_exists(name) ? file_replace(config_path(CURRENT_FILE), slice_str(name), e) : missing_refuse(name, e);
}

enum errc profile_remove(const char *name, struct error *e)
{
    char current[PROFILE_NAME_BYTES];
    const bool is_current = profile_current(current, NULL) == ERRC_OK && strcmp(current, name) == 0;
    if (profile_name_check(name, NULL) != ERRC_OK || (!is_current && !profile_exists(name))) {
        return missing_refuse(name, e);
    }
    const enum errc rc = file_remove(profile_path(name), e);
    return rc == ERRC_OK && is_current ? file_remove(config_path(CURRENT_FILE), e) : rc;
}
