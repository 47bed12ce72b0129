#include "common/secrets/sealed_credentials.h"

#include "common/base/assert.h"
#include "common/base/crypto/sealed_box.h"
#include "common/base/env_replace.h"
#include "common/base/hex.h"
#include "common/base/mem.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMAT_CLEAR 1
#define FORMAT_SEALED 2
#define BOX_NAME "credentials"
#define SEAL_LINE_BYTES_MAX (2 * SEAL_BOX_BYTES_MAX + MASTER_KEY_PLACE_BYTES + 64)

_Static_assert(SEALS_MAX * SEAL_LINE_BYTES_MAX + 512 < TEXT_FILE_BYTES_MAX, "all seals fit into the file");
_Static_assert(MASTER_KEY_BYTES == SECRET_SHARE_BYTES && MASTER_KEY_BYTES == SEALED_BOX_KEY_BYTES, "one key, shared and sealing");

void seal_close(struct env *env, const struct master_key *key, const struct credentials *credentials, struct seal *ret)
{
    char text[TEXT_FILE_BYTES_MAX];
    uint8_t nonce[SEALED_BOX_NONCE_BYTES];
    struct enc box = ENC_INIT;
    env_random(env, nonce, sizeof(nonce));
    sealed_box_close(key->bytes, nonce, slice_str(BOX_NAME), slice_of(text, credentials_print(credentials, text)), &box);
    mem_wipe(text, sizeof(text));
    ASSERT(box.len <= SEAL_BOX_BYTES_MAX);
    *ret = (struct seal){ .kind = key->kind, .box_len = box.len };
    memcpy(ret->box, box.data, box.len);
    memcpy(ret->key_id, key->id, MASTER_KEY_ID_BYTES);
    memcpy(ret->place, key->place, sizeof(ret->place));
    enc_free(&box);
}

bool seal_open(const struct seal *seal, const struct master_key *key, struct credentials *ret)
{
    char text[SEAL_BOX_BYTES_MAX] = "";
    struct enc opened = ENC_INIT;
    if (sealed_box_open(key->bytes, slice_str(BOX_NAME), slice_of(seal->box, seal->box_len), &opened) == ERRC_OK) {
        memcpy(text, opened.data, opened.len);
        mem_wipe(opened.data, opened.len);
    }
    enc_free(&opened);
    bool whole = credentials_parse(text, BOX_NAME, ret, NULL) == ERRC_OK;
    mem_wipe(text, sizeof(text));
    return whole;
}

/* ---- text ---- */

static size_t seal_print(const struct seal *seal, char *text)
{
    char id[MASTER_KEY_ID_TEXT_BYTES];
    char box[2 * SEAL_BOX_BYTES_MAX + 1];
    char y[2 * SECRET_SHARE_BYTES + 1];
    const char *kind = master_key_kind_name(seal->kind);
    hex_encode(seal->key_id, MASTER_KEY_ID_BYTES, id);
    hex_encode(seal->box, seal->box_len, box);
    hex_encode(seal->share.y, SECRET_SHARE_BYTES, y);
    int len = seal->kind == MASTER_KEY_SHARES
                  ? snprintf(text, SEAL_LINE_BYTES_MAX, "seal=%s %s %s %u %u %u %s\n", kind, id, box, seal->threshold, seal->dealt,
                             seal->share.x, y)
                  : snprintf(text, SEAL_LINE_BYTES_MAX, "seal=%s %s %s%s%s\n", kind, id, box, seal->place[0] != '\0' ? " " : "",
                             seal->place);
    mem_wipe(y, sizeof(y));
    return (size_t)len;
}

size_t sealed_credentials_print(const struct sealed_credentials *in, char text[TEXT_FILE_BYTES_MAX])
{
    char cluster[ID_HEX_BYTES];
    id_hex(in->cluster.bytes, cluster);
    size_t len = (size_t)snprintf(text, TEXT_FILE_BYTES_MAX,
                                  "# Root credentials of this Cairn data set, sealed: 'cairn credentials' opens them.\n"
                                  "format=%d\ncluster=%s\n", FORMAT_SEALED, cluster);
    for (unsigned i = 0; i < in->seal_count; i++) {
        len += seal_print(&in->seals[i], text + len);
    }
    return text_file_seal(text, len);
}

/* Up to the next space, which goes with it. */
static struct slice word_take(struct slice *line)
{
    const uint8_t *space = memchr(line->data, ' ', line->len);
    struct slice word = slice_of(line->data, space != NULL ? (size_t)(space - line->data) : line->len);
    size_t taken = word.len + (space != NULL ? 1 : 0);
    *line = slice_of(line->data + taken, line->len - taken);
    return word;
}

static bool hex_take(struct slice *line, uint8_t *target, size_t len)
{
    struct slice word = word_take(line);
    return word.len == 2 * len && hex_decode((const char *)word.data, word.len, target);
}

/* From 1 to `most`; 0: none. */
static unsigned number_take(struct slice *line, unsigned most)
{
    struct slice word = word_take(line);
    unsigned number = 0;
    for (size_t i = 0; i < word.len; i++) {
        number = 10 * number + (unsigned)(word.data[i] - '0');
        if (word.data[i] < '0' || word.data[i] > '9' || number > most) {
            return 0;
        }
    }
    return number;
}

static bool share_take(struct slice *line, struct seal *seal)
{
    seal->threshold = number_take(line, SEAL_THRESHOLD_MAX);
    seal->dealt = number_take(line, SECRET_SHARE_X_MAX);
    seal->share.x = (uint8_t)number_take(line, seal->dealt);
    return seal->threshold > 0 && seal->share.x > 0 && hex_take(line, seal->share.y, SECRET_SHARE_BYTES) && line->len == 0;
}

static bool seal_parse(struct slice line, struct seal *seal)
{
    struct slice kind = word_take(&line);
    seal->kind = MASTER_KEY_SHARES;
    while (seal->kind < MASTER_KEY_KIND_COUNT && !slice_equal_str(kind, master_key_kind_name(seal->kind))) {
        seal->kind++;
    }
    if (seal->kind == MASTER_KEY_KIND_COUNT || !hex_take(&line, seal->key_id, MASTER_KEY_ID_BYTES)) {
        return false;
    }
    struct slice box = word_take(&line);
    seal->box_len = box.len / 2;
    if (box.len == 0 || box.len % 2 != 0 || seal->box_len > SEAL_BOX_BYTES_MAX || !hex_decode((const char *)box.data, box.len, seal->box)) {
        return false;
    }
    if (seal->kind == MASTER_KEY_SHARES) {
        return share_take(&line, seal);
    }
    (void)snprintf(seal->place, sizeof(seal->place), "%.*s", (int)line.len, (const char *)line.data);
    return line.len < sizeof(seal->place);
}

static bool seals_parse(const char *text, struct sealed_credentials *ret)
{
    size_t len = 0;
    for (const char *line; (line = text_file_value(text, "seal", ret->seal_count, &len)) != NULL; ret->seal_count++) {
        if (ret->seal_count == SEALS_MAX || !seal_parse(slice_of(line, len), &ret->seals[ret->seal_count])) {
            return false;
        }
    }
    return ret->seal_count > 0 && text_file_hex(text, "cluster", ret->cluster.bytes, ID_BYTES);
}

enum errc sealed_credentials_parse(const char *text, const char *name, struct sealed_credentials *ret, struct error *e)
{
    uint64_t format = 0;
    mem_wipe(ret, sizeof(*ret));
    enum errc rc = text_file_check(text, name, FORMAT_SEALED, e);
    if (rc == ERRC_OK && text_file_number(text, "format", &format) && format <= FORMAT_CLEAR) {
        rc = credentials_parse(text, name, &ret->clear, e);
        ret->is_clear = true;
        ret->cluster = ret->clear.cluster;
    } else if (rc == ERRC_OK && !seals_parse(text, ret)) {
        rc = error_set(e, ERRC_CORRUPT, "'%s' is missing a required line, or has a malformed encrypted entry", name);
    }
    if (rc != ERRC_OK) {
        mem_wipe(ret, sizeof(*ret));
    }
    return rc;
}

/* ---- file ---- */

enum errc sealed_credentials_read(struct env *env, const char *dir, const char *name, struct sealed_credentials *ret, struct error *e)
{
    char *path = mem_format("%s/%s", dir, name);
    char text[TEXT_FILE_BYTES_MAX + 1];
    mem_wipe(ret, sizeof(*ret));
    enum errc rc = text_file_read(env, path, FORMAT_SEALED, text, e);
    rc = rc == ERRC_OK ? sealed_credentials_parse(text, path, ret, e) : rc;
    mem_wipe(text, sizeof(text));
    mem_free(path);
    return rc;
}

/* Only a file that has no name any more: one that has is in use, or part of somebody's backup of hard links. Best effort. */
static void nameless_overwrite(int fd)
{
    static const uint8_t zeros[TEXT_FILE_BYTES_MAX];
    struct stat st;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 0 && st.st_size <= TEXT_FILE_BYTES_MAX &&
        pwrite(fd, zeros, (size_t)st.st_size, 0) > 0) {
        (void)fdatasync(fd);
    }
}

enum errc secret_file_replace(struct env *env, const char *dir, const char *name, struct slice bytes, struct error *e)
{
    char *path = mem_format("%s/%s", dir, name);
    int former = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    enum errc rc = env_file_replace(env, dir, name, bytes, e);
    if (former >= 0) {
        if (rc == ERRC_OK) { /* else a power cut may bring it back */
            nameless_overwrite(former);
        }
        (void)close(former);
    }
    mem_free(path);
    return rc;
}

enum errc sealed_credentials_write(struct env *env, const char *dir, const char *name, const struct sealed_credentials *in, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX];
    size_t len = in->is_clear ? credentials_print(&in->clear, text) : sealed_credentials_print(in, text);
    enum errc rc = secret_file_replace(env, dir, name, slice_of(text, len), e);
    mem_wipe(text, sizeof(text));
    return rc;
}
