#include "tools/cli/admin_connection.h"

#include "common/base/mem.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PROFILE_LINE_BYTES (ADMIN_TOKEN_BYTES + 256)
#define TEMPORARY_KEY      "ASIA"

static enum errc text_copy(char target[ADMIN_TEXT_BYTES], const char *text, const char *what, struct error *e)
{
    if (strlen(text) >= ADMIN_TEXT_BYTES) {
        return error_set(e, ERRC_INVALID, "%s is longer than %d bytes", what, ADMIN_TEXT_BYTES - 1);
    }
    (void)snprintf(target, ADMIN_TEXT_BYTES, "%s", text);
    return ERRC_OK;
}

static enum errc token_copy(struct admin_connection *options, const char *text, struct error *e)
{
    if (strlen(text) >= ADMIN_TOKEN_BYTES || strpbrk(text, " \t\r\n") != NULL) {
        return error_set(e, ERRC_INVALID, "a session token is one word of at most %d bytes", ADMIN_TOKEN_BYTES - 1);
    }
    (void)snprintf(options->session_token, ADMIN_TOKEN_BYTES, "%s", text);
    return ERRC_OK;
}

/* "ADDR:PORT" or a whole URL. */
static enum errc admin_add(struct admin_connection *options, const char *text, size_t text_len, struct error *e)
{
    char url[ADMIN_TEXT_BYTES];
    bool has_scheme = strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0;
    int len = snprintf(url, sizeof(url), "%s%.*s", has_scheme ? "" : "http://", (int)text_len, text);
    if (len <= 0 || (size_t)len >= sizeof(url) || memchr(text, ':', text_len) == NULL) {
        return error_set(e, ERRC_INVALID, "--admin '%.*s' is not ADDR:PORT", (int)text_len, text);
    }
    if (options->admin_count == ADMIN_ADDRESSES_MAX) {
        return error_set(e, ERRC_INVALID, "--admin: at most %d addresses", ADMIN_ADDRESSES_MAX);
    }
    while (len > 0 && url[len - 1] == '/') {
        url[--len] = '\0';
    }
    return text_copy(options->admins[options->admin_count++], url, "--admin", e);
}

/* One, or several with commas between. */
static enum errc admin_set(struct admin_connection *options, const char *text, struct error *e)
{
    enum errc rc = ERRC_OK;
    options->admin_count = 0;
    while (rc == ERRC_OK && text != NULL) {
        const char *comma = strchr(text, ',');
        rc = admin_add(options, text, comma != NULL ? (size_t)(comma - text) : strlen(text), e);
        text = comma != NULL ? comma + 1 : NULL;
    }
    return rc;
}

static char *trimmed(char *text)
{
    while (*text == ' ' || *text == '\t') {
        text++;
    }
    size_t len = strlen(text);
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
    return text;
}

static enum errc profile_line(struct admin_connection *options, const char *path, unsigned number, char *line, struct error *e)
{
    char *text = trimmed(line);
    if (*text == '\0' || *text == '#' || *text == '[') {
        return ERRC_OK;
    }
    char *equals = strchr(text, '=');
    if (equals == NULL) {
        return error_set(e, ERRC_INVALID, "%s:%u: not NAME = VALUE", path, number);
    }
    *equals = '\0';
    const char *name = trimmed(text);
    const char *value = trimmed(equals + 1);
    if (strcmp(name, "access_key") == 0) {
        return text_copy(options->access_key, value, "access_key", e);
    }
    if (strcmp(name, "secret_key") == 0) {
        return text_copy(options->secret_key, value, "secret_key", e);
    }
    if (strcmp(name, "session_token") == 0) {
        return token_copy(options, value, e);
    }
    if (strcmp(name, "admin") == 0) {
        return options->admin_count > 0 ? ERRC_OK : admin_set(options, value, e);
    }
    return error_set(e, ERRC_INVALID, "%s:%u: unknown name '%s'", path, number, name);
}

static enum errc profile_read(struct admin_connection *options, const char *path, bool required, struct error *e)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return required ? error_set(e, ERRC_NOT_FOUND, "cannot read the profile '%s'", path) : ERRC_OK;
    }
    struct stat info;
    enum errc rc = ERRC_OK;
    if (fstat(fileno(file), &info) == 0 && (info.st_mode & 077) != 0) {
        rc = error_set(e, ERRC_DENIED, "'%s' is readable by others: chmod 600 it", path);
    }
    char line[PROFILE_LINE_BYTES];
    for (unsigned number = 1; rc == ERRC_OK && fgets(line, sizeof(line), file) != NULL; number++) {
        rc = profile_line(options, path, number, line, e);
    }
    mem_wipe(line, sizeof(line));
    (void)fclose(file); /* read only: nothing to lose */
    return rc;
}

/* Environment first, then the profile. */
static enum errc keys_find(struct admin_connection *options, const char *profile, struct error *e)
{
    enum errc rc = ERRC_OK;
    const char *access_key = getenv("CAIRN_ACCESS_KEY");
    const char *secret_key = getenv("CAIRN_SECRET_KEY");
    if (access_key != NULL && secret_key != NULL) {
        rc = text_copy(options->access_key, access_key, "CAIRN_ACCESS_KEY", e);
        rc = rc == ERRC_OK ? text_copy(options->secret_key, secret_key, "CAIRN_SECRET_KEY", e) : rc;
        const char *token = getenv("CAIRN_SESSION_TOKEN") != NULL ? getenv("CAIRN_SESSION_TOKEN") : getenv("AWS_SESSION_TOKEN");
        if (rc == ERRC_OK && token != NULL && strncmp(access_key, TEMPORARY_KEY, strlen(TEMPORARY_KEY)) == 0) { /* else it is another's */
            rc = token_copy(options, token, e);
        }
    } else if (profile != NULL) {
        rc = profile_read(options, profile, true, e);
    } else if (getenv("HOME") != NULL) {
        char *path = mem_format("%s/.config/cairn/profile", getenv("HOME"));
        rc = profile_read(options, path, false, e);
        mem_free(path);
    }
    return rc;
}

enum errc admin_connection_resolve(const struct connection_options *given, struct admin_connection *ret_connection, struct error *e)
{
    *ret_connection = (struct admin_connection){ .ca_file = given->ca_file };
    if (admin_set(ret_connection, given->admin, e) != ERRC_OK || keys_find(ret_connection, given->profile, e) != ERRC_OK) {
        return e->code;
    }
    return ret_connection->admin_count > 0 ? ERRC_OK : admin_set(ret_connection, "127.0.0.1:9001", e);
}

struct admin_connection admin_connection_only(const struct admin_connection *connection, unsigned index)
{
    struct admin_connection one = *connection;
    memcpy(one.admins[0], connection->admins[index], sizeof(one.admins[0]));
    one.admin_count = 1;
    return one;
}
