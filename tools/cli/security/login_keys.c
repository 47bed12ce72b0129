#include "tools/cli/security/login_keys.h"

#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/text_input.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/security/login_http.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define HARMLESS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=_.:-"
#define LEFT_SECONDS_MIN 600 /* SDKs insist on new keys from then on */
#define CACHE_HASH_BYTES 16

json_t *login_keys_of(const char *xml)
{
    static const char *const names[] = { "AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration" };
    json_t *keys = json_pack("{s:i}", "Version", 1);
    for (size_t i = 0; keys != NULL && i < sizeof(names) / sizeof(names[0]); i++) {
        char *text = login_element(xml, names[i]);
        if (text == NULL || text[strspn(text, HARMLESS)] != '\0' || json_object_set_new(keys, names[i], json_string(text)) != 0) {
            json_decref(keys);
            keys = NULL;
        }
        mem_free(text);
    }
    return keys;
}

void login_keys_export(const json_t *keys, const char *endpoint)
{
    (void)printf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\nexport AWS_SESSION_TOKEN=%s\n", format_text(keys, "AccessKeyId"),
                 format_text(keys, "SecretAccessKey"), format_text(keys, "SessionToken"));
    if (strchr(endpoint, '\'') == NULL) {
        (void)printf("export AWS_ENDPOINT_URL='%s'\n", endpoint);
    }
}

static const char *home(void)
{
    return getenv("HOME") != NULL ? getenv("HOME") : ".";
}

/* With the folders that lead to it; through a link, if it is one. */
static enum errc file_replace(const char *path, struct slice text, struct error *e)
{
    char *real = realpath(path, NULL);
    char *draft = mem_format("%s.XXXXXX", real != NULL ? real : path);
    for (char *slash = strchr(draft + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(draft, 0700); /* the file tells */
        *slash = '/';
    }
    const int fd = mkstemp(draft);
    const bool ok = fd >= 0 && write(fd, text.data, text.len) == (ssize_t)text.len && fsync(fd) == 0 &&
                    rename(draft, real != NULL ? real : path) == 0;
    const enum errc rc = ok ? ERRC_OK : error_set_sys(e, errno, "writing '%s'", path);
    if (fd >= 0) {
        (void)close(fd);
    }
    if (fd >= 0 && !ok) {
        (void)unlink(draft);
    }
    mem_free(draft);
    free(real);
    return rc;
}

/* Appends all lines but the keys of that profile; `section`: its head with the new keys, takes the place of its head. */
static enum errc profiles_copy(const char *path, const char *head, const char *section, struct enc *out, struct error *e)
{
    FILE *file = text_input_open(path);
    char *line = NULL;
    size_t capacity = 0;
    bool is_inside = false, was_there = false;
    if (file == NULL && errno != ENOENT) {
        return error_set_sys(e, errno, "reading '%s'", path);
    }
    while (file != NULL && getline(&line, &capacity, file) > 0) {
        const char *start = line + strspn(line, " \t");
        is_inside = *start == '[' ? strncmp(start, head, strlen(head)) == 0 : is_inside;
        if (is_inside && *start == '[') {
            enc_format(out, "%s", section);
            was_there = true;
        } else if (!is_inside || (strncmp(start, "aws_access_key_id", 17) != 0 && strncmp(start, "aws_se", 6) != 0)) {
            enc_format(out, "%s%s", line, strchr(line, '\n') != NULL ? "" : "\n");
        }
    }
    enc_format(out, "%s", was_there ? "" : section);
    const bool failed = file != NULL && ferror(file) != 0;
    text_input_close(file);
    free(line);
    return failed ? error_set(e, ERRC_IO, "'%s' cannot be read to its end", path) : ERRC_OK;
}

enum errc login_keys_profile_write(const json_t *keys, const char *profile, struct error *e)
{
    const char *given = getenv("AWS_SHARED_CREDENTIALS_FILE");
    char *path = given != NULL ? mem_strdup(given) : mem_format("%s/.aws/credentials", home()), *head = mem_format("[%s]", profile);
    char *section = mem_format("%s\naws_access_key_id = %s\naws_secret_access_key = %s\naws_session_token = %s\n", head,
                               format_text(keys, "AccessKeyId"), format_text(keys, "SecretAccessKey"), format_text(keys, "SessionToken"));
    struct enc text = ENC_INIT;
    enum errc rc = profiles_copy(path, head, section, &text, e);
    rc = rc == ERRC_OK ? file_replace(path, enc_slice(&text), e) : rc;
    enc_free(&text);
    mem_free(section);
    mem_free(head);
    mem_free(path);
    return rc;
}

static char *cache_path(const char *command)
{
    uint8_t hash[SHA256_BYTES];
    char name[2 * CACHE_HASH_BYTES + 1];
    sha256_once(command, strlen(command), hash);
    hex_encode(hash, CACHE_HASH_BYTES, name);
    return mem_format("%s/.cache/cairn/login-%s.json", home(), name);
}

json_t *login_keys_recall(const char *command)
{
    char *path = cache_path(command);
    json_t *keys = json_load_file(path, 0, NULL);
    struct tm end = { 0 };
    mem_free(path);
    if (strptime(format_text(keys, "Expiration"), "%Y-%m-%dT%H:%M:%S", &end) != NULL &&
        timegm(&end) > (time_t)(env_wall_ms(env_real()) / 1000) + LEFT_SECONDS_MIN) {
        return keys;
    }
    json_decref(keys);
    return NULL;
}

void login_keys_remember(const json_t *keys, const char *command)
{
    struct error e = ERROR_INIT;
    char *path = cache_path(command), *text = json_dumps(keys, JSON_COMPACT);
    if (text != NULL) {
        (void)file_replace(path, slice_str(text), &e);
    }
    free(text);
    mem_free(path);
}
