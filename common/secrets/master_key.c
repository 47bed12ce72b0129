/* System calls of its own: these files lie in places of the operator's, where a sync may not be had. */
#include "common/secrets/master_key.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/text_input.h"
#include "common/secrets/master_key_variable.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEY_TEXT_BYTES_MAX 256

const char *master_key_kind_name(enum master_key_kind kind)
{
    static const char *const names[MASTER_KEY_KIND_COUNT] = { "shares", "file", "service", "cluster" };
    return names[kind];
}

void master_key_init(struct master_key *key, enum master_key_kind kind, const uint8_t bytes[MASTER_KEY_BYTES])
{
    uint8_t mac[SHA256_BYTES];
    *key = (struct master_key){ .kind = kind };
    memcpy(key->bytes, bytes, MASTER_KEY_BYTES);
    hmac_sha256(slice_of(bytes, MASTER_KEY_BYTES), slice_str("master key id"), mac);
    memcpy(key->id, mac, MASTER_KEY_ID_BYTES);
}

void master_key_of_cluster(const struct credentials *credentials, struct master_key *ret)
{
    uint8_t bytes[MASTER_KEY_BYTES];
    credentials_derive(credentials, "credentials of a process", bytes, sizeof(bytes));
    master_key_init(ret, MASTER_KEY_CLUSTER, bytes);
    mem_wipe(bytes, sizeof(bytes));
}

static bool folder_sync(const char *path)
{
    char *copy = mem_strdup(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    mem_free(copy);
    return synced;
}

/* What a failed script leaves, the same byte 32 times, is no key. */
static bool key_parse(const char *text, size_t len, uint8_t ret_bytes[KEY_TEXT_BYTES_MAX])
{
    size_t decoded = 0;
    const char *colon = memchr(text, ':', len); /* MinIO puts the key's name first */
    if (colon != NULL) {
        len -= (size_t)(colon + 1 - text);
        text = colon + 1;
    }
    while (len > 0 && isspace((unsigned char)text[len - 1]) != 0) {
        len--;
    }
    bool whole = len == 2 * MASTER_KEY_BYTES ? hex_decode(text, len, ret_bytes)
                                             : base64_decode(text, len, ret_bytes, &decoded) && decoded == MASTER_KEY_BYTES;
    return whole && memcmp(ret_bytes, ret_bytes + 1, MASTER_KEY_BYTES - 1) != 0;
}

static void place_set(struct master_key *key, const char *path)
{
    char *real = path[0] != '/' ? realpath(path, NULL) : NULL;
    (void)snprintf(key->place, sizeof(key->place), "%s", real != NULL ? real : path);
    free(real);
    for (char *at = key->place; *at != '\0'; at++) {
        *at = *at < ' ' || *at > '~' ? '?' : *at; /* it goes into a line of a file, and into JSON */
    }
}

static enum errc key_text_read(const char *path, char ret_text[KEY_TEXT_BYTES_MAX], size_t *ret_len, struct error *e)
{
    const char *variable = strcmp(path, MASTER_KEY_VARIABLE_PATH) == 0 ? getenv(MASTER_KEY_VARIABLE) : NULL;
    if (variable != NULL) {
        *ret_len = strnlen(variable, KEY_TEXT_BYTES_MAX);
        memcpy(ret_text, variable, *ret_len);
        return ERRC_OK;
    }
    FILE *stream = text_input_open(strcmp(path, "-") == 0 ? "./-" : path);
    if (stream == NULL) {
        return error_set_sys(e, errno, "key file '%s'", path);
    }
    *ret_len = fread(ret_text, 1, KEY_TEXT_BYTES_MAX, stream);
    const enum errc rc = ferror(stream) != 0 && errno != EILSEQ ? error_set_sys(e, errno, "key file '%s'", path) : ERRC_OK;
    text_input_close(stream);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0) { /* one that was made a moment ago must outlive a power cut, as what it seals will; not every place can say so */
        (void)fsync(fd);
        (void)folder_sync(path);
        (void)close(fd);
    }
    return rc;
}

enum errc master_key_file_read(const char *path, struct master_key *ret, struct error *e)
{
    char text[KEY_TEXT_BYTES_MAX] = "";
    uint8_t bytes[KEY_TEXT_BYTES_MAX];
    size_t len = 0;
    enum errc rc = key_text_read(path, text, &len, e);
    if (rc == ERRC_OK && !key_parse(text, len, bytes)) {
        rc = error_set(e, ERRC_INVALID, "'%s' holds no key of 32 random bytes, in hex or base64", path);
    }
    if (rc == ERRC_OK) {
        master_key_init(ret, MASTER_KEY_FILE, bytes);
        place_set(ret, path);
    }
    mem_wipe(text, sizeof(text));
    mem_wipe(bytes, sizeof(bytes));
    return rc;
}

char *master_key_file_name(const char *path)
{
    char text[KEY_TEXT_BYTES_MAX] = "";
    size_t len = 0;
    struct error e = ERROR_INIT;
    const char *colon = key_text_read(path, text, &len, &e) == ERRC_OK ? memchr(text, ':', len) : NULL;
    char *name = colon != NULL && colon > text ? mem_strndup(text, (size_t)(colon - text)) : NULL;
    mem_wipe(text, sizeof(text));
    return name;
}

void recovery_proof(const struct credentials *credentials, char ret_text[MASTER_KEY_ID_TEXT_BYTES])
{
    uint8_t proof[MASTER_KEY_ID_BYTES];
    credentials_derive(credentials, "recovery file", proof, sizeof(proof));
    hex_encode(proof, sizeof(proof), ret_text);
}

enum errc secret_file_create(const char *path, struct slice bytes, struct error *e)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot create '%s'", path);
    }
    errno = ENOSPC; /* what a short write means */
    bool written = write(fd, bytes.data, bytes.len) == (ssize_t)bytes.len && fsync(fd) == 0 && folder_sync(path);
    enum errc rc = written ? ERRC_OK : error_set_sys(e, errno, "cannot write '%s'", path);
    (void)close(fd);
    if (!written) {
        (void)unlink(path);
    }
    return rc;
}
