#include "server/datadir/recovery_file.h"

#include "common/base/assert.h"
#include "common/base/crypto/sealed_box.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "common/io/certificate.h"
#include "common/io/text_input.h"
#include "common/secrets/master_key.h"
#include "server/datadir/authority_bundle.h"

#include <stdio.h>
#include <string.h>

#define BOX_NAME "recovery file"
#define SAVED_BYTES_MAX (1u << 20) /* with whatever has been added to it */

STATIC_ASSERT(4 * RECOVERY_PEM_BYTES_MAX + 1024 < TEXT_FILE_BYTES_MAX, "the credentials and two texts in hex fit");

static enum errc pem_read(struct env *env, const char *data, const char *name, char ret_pem[RECOVERY_PEM_BYTES_MAX], struct error *e)
{
    char *text = NULL;
    enum errc rc = certificate_file_read(env, data, name, &text, e);
    if (rc == ERRC_OK && snprintf(ret_pem, RECOVERY_PEM_BYTES_MAX, "%s", text) >= RECOVERY_PEM_BYTES_MAX) {
        rc = error_set(e, ERRC_INVALID, "'%s/%s' is too long", data, name);
    }
    certificate_key_free(text);
    return rc;
}

static size_t pem_print(char *text, size_t len, const char *name, const char *pem)
{
    len += (size_t)snprintf(text + len, TEXT_FILE_BYTES_MAX - len, "%s=", name);
    hex_encode((const uint8_t *)pem, strlen(pem), text + len);
    len += 2 * strlen(pem);
    text[len] = '\n';
    return len + 1;
}

size_t recovery_file_print(const struct recovery_file *in, char text[TEXT_FILE_BYTES_MAX])
{
    size_t len = credentials_print(&in->credentials, text);
    if (in->ca_pem[0] == '\0') {
        return len;
    }
    const char *before_checksum = memrchr(text, '\n', len - 1);
    len = pem_print(text, (size_t)(before_checksum + 1 - text), "ca", in->ca_pem);
    return text_file_seal(text, pem_print(text, len, "ca_key", in->ca_key_pem));
}

static bool pem_parse(const char *text, const char *name, char ret_pem[RECOVERY_PEM_BYTES_MAX])
{
    size_t len = 0;
    const char *hex = text_file_value(text, name, 0, &len);
    return hex == NULL || (len % 2 == 0 && len / 2 < RECOVERY_PEM_BYTES_MAX && hex_decode(hex, len, (uint8_t *)ret_pem));
}

static bool authority_is_whole(const struct recovery_file *file)
{
    struct authority_bundle bundle;
    if (file->ca_pem[0] == '\0') {
        return file->ca_key_pem[0] == '\0';
    }
    return authority_bundle_parse(file->ca_pem, &bundle, NULL) == ERRC_OK &&
           authority_bundle_is_genuine(file->ca_pem, (struct authority_secret){ file->ca_key_pem, &file->credentials });
}

enum errc recovery_file_authority_set(struct recovery_file *file, const char *ca_pem, const char *ca_key_pem, struct error *e)
{
    const bool fits = snprintf(file->ca_pem, RECOVERY_PEM_BYTES_MAX, "%s", ca_pem) < RECOVERY_PEM_BYTES_MAX &&
                      snprintf(file->ca_key_pem, RECOVERY_PEM_BYTES_MAX, "%s", ca_key_pem) < RECOVERY_PEM_BYTES_MAX;
    return fits && authority_is_whole(file) ? ERRC_OK : error_set(e, ERRC_INVALID, "this voter's ca.pem does not match ca.key");
}

void recovery_file_authority_follow(struct recovery_file *file, struct slice ca_pem)
{
    char pem[RECOVERY_PEM_BYTES_MAX] = "";
    struct authority_bundle own, other;
    if (ca_pem.len == 0 || ca_pem.len >= sizeof(pem)) {
        return;
    }
    memcpy(pem, ca_pem.data, ca_pem.len);
    if (authority_bundle_parse(file->ca_pem, &own, NULL) == ERRC_OK && authority_bundle_parse(pem, &other, NULL) == ERRC_OK &&
        other.step > own.step && authority_bundle_is_genuine(pem, (struct authority_secret){ file->ca_key_pem, &file->credentials })) {
        memcpy(file->ca_pem, pem, sizeof(pem));
    }
}

enum errc recovery_file_authority_read(struct env *env, const char *data, struct recovery_file *file, struct error *e)
{
    enum errc rc = pem_read(env, data, "ca.key", file->ca_key_pem, e);
    if (rc != ERRC_OK) {
        mem_wipe(file->ca_key_pem, sizeof(file->ca_key_pem));
        return rc;
    }
    if (pem_read(env, data, "ca.pem", file->ca_pem, NULL) == ERRC_OK && file->ca_pem[0] != '\0' && authority_is_whole(file)) {
        return ERRC_OK;
    }
    mem_wipe(file->ca_key_pem, sizeof(file->ca_key_pem));
    mem_wipe(file->ca_pem, sizeof(file->ca_pem));
    return error_set(e, ERRC_INVALID, "'%s/ca.pem' cannot be read, or does not match ca.key", data);
}

static const char *damage_of(const char *text)
{
    size_t len = 0;
    if (text_file_value(text, "cluster_secret", 0, &len) == NULL) {
        return "it has no line 'cluster_secret='";
    }
    if (text_file_value(text, "crc32c", 0, &len) == NULL) {
        return "its end is missing";
    }
    const enum errc rc = text_file_check(text, "", 1, NULL);
    if (rc == ERRC_CORRUPT) {
        return "its checksum does not match: a character was changed, or a line was lost";
    }
    return rc == ERRC_FORMAT ? "it has a newer format: use a newer release" : "it has an invalid value";
}

enum errc recovery_file_parse(const char *text, const char *name, struct recovery_file *ret, struct error *e)
{
    struct error why = ERROR_INIT;
    memset(ret, 0, sizeof(*ret));
    if (text_file_check(text, name, 1, &why) != ERRC_OK || credentials_parse(text, name, &ret->credentials, &why) != ERRC_OK ||
        !pem_parse(text, "ca", ret->ca_pem) || !pem_parse(text, "ca_key", ret->ca_key_pem) || !authority_is_whole(ret)) {
        mem_wipe(ret, sizeof(*ret));
        return error_set(e, ERRC_INVALID, "'%s' is not a recovery file, or it is damaged (%s)", name, damage_of(text));
    }
    return ERRC_OK;
}

/* Removes comments, blanks and all that is not ASCII, which no value has. A comment with "format=" has the fields joined to it. */
static void text_squeeze(char *text)
{
    const size_t old_len = strlen(text);
    size_t len = 0;
    for (struct slice rest = slice_of(text, old_len); rest.len > 0;) {
        const struct slice line = typed_text_trim(typed_text_take_line(&rest));
        const bool is_comment = slice_starts(line, slice_str("# ")) && memmem(line.data, line.len, "format=", strlen("format=")) == NULL;
        for (size_t i = 0; i < line.len && !is_comment; i++) {
            if (line.data[i] > ' ' && line.data[i] <= '~') {
                text[len++] = (char)line.data[i];
            }
        }
    }
    mem_wipe(text + len, old_len - len);
}

/* Any name can also occur in the secret key, so the search for "cluster_secret=" goes from the end. */
static const char *field_find(const char *from, const char *name)
{
    const char *found = strstr(from, name);
    for (const char *later = found; later != NULL && strcmp(name, "cluster_secret=") == 0; later = strstr(later + 1, name)) {
        found = later;
    }
    return found;
}

/* Appends a line unless the text is full, which the checksum then shows. */
static void line_add(char text[TEXT_FILE_BYTES_MAX + 2], const char *start, size_t len)
{
    const size_t used = strlen(text);
    if (used + len < TEXT_FILE_BYTES_MAX) {
        (void)snprintf(text + used, len + 2, "%.*s\n", (int)len, start);
    }
}

/*
 * People keep this file in notes and password managers, which indent it, wrap or join its lines, drop its comment or put text around it.
 * So it is put together again from its fields, whose order is fixed, and the checksum then decides.
 */
static void text_rebuild(char *saved, char ret_text[TEXT_FILE_BYTES_MAX + 2])
{
    static const char *const names[] = { "format=",         "generation=", "cluster=", "access_key=", "secret_key=",
                                         "cluster_secret=", "ca=",         "ca_key=",  "crc32c=" };
    const char *field = NULL;
    text_squeeze(saved);
    (void)snprintf(ret_text, TEXT_FILE_BYTES_MAX, "%s", CREDENTIALS_COMMENT);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *next = field_find(field != NULL ? strchr(field, '=') + 1 : saved, names[i]);
        if (next != NULL && field != NULL) {
            line_add(ret_text, field, (size_t)(next - field));
        }
        field = next != NULL ? next : field;
    }
    if (field != NULL) {
        line_add(ret_text, field,
                 slice_starts(slice_str(field), slice_str("crc32c=")) ? strnlen(field, strlen("crc32c=01234567")) : strlen(field));
    }
}

static enum errc saved_read(const char *path, char ret_text[TEXT_FILE_BYTES_MAX + 2], struct error *e)
{
    char *saved = NULL;
    if (text_input_read(path, SAVED_BYTES_MAX, &saved, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    (void)snprintf(ret_text, TEXT_FILE_BYTES_MAX + 1, "%s", saved);
    if (text_file_check(ret_text, path, 1, NULL) == ERRC_CORRUPT) {
        text_rebuild(saved, ret_text);
    }
    text_input_free(saved);
    return ERRC_OK;
}

enum errc recovery_file_read(const char *path, struct credentials *ret, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX + 2];
    enum errc rc = saved_read(path, text, e);
    if (rc == ERRC_OK && credentials_parse(text, path, ret, NULL) != ERRC_OK) {
        rc = error_set(e, ERRC_INVALID, "'%s' is not a file from 'cairn credentials --export', or it is damaged (%s)", path,
                       damage_of(text));
    }
    mem_wipe(text, sizeof(text));
    return rc;
}

enum errc recovery_file_load(const char *path, struct recovery_file *ret, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX + 2];
    enum errc rc = saved_read(path, text, e);
    if (rc == ERRC_OK) {
        rc = recovery_file_parse(text, path, ret, e);
    }
    mem_wipe(text, sizeof(text));
    return rc;
}

enum errc recovery_file_create(const char *path, const struct recovery_file *in, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX];
    enum errc rc = secret_file_create(path, slice_of(text, recovery_file_print(in, text)), e);
    mem_wipe(text, sizeof(text));
    return rc;
}

char *recovery_file_wrap(struct env *env, const struct recovery_file *in)
{
    char text[TEXT_FILE_BYTES_MAX];
    uint8_t key[SHA256_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    struct enc box = ENC_INIT;
    hmac_sha256(slice_str(in->credentials.secret_key), slice_str(BOX_NAME), key);
    env_random(env, nonce, sizeof(nonce));
    sealed_box_close(key, nonce, slice_str(BOX_NAME), slice_of(text, recovery_file_print(in, text)), &box);
    mem_wipe(text, sizeof(text));
    mem_wipe(key, sizeof(key));
    char *hex = mem_alloc(2 * box.len + 1);
    hex_encode(box.data, box.len, hex);
    enc_free(&box);
    return hex;
}

enum errc recovery_file_unwrap(const char *hex, const char *secret_key, struct recovery_file *ret, struct error *e)
{
    uint8_t key[SHA256_BYTES], box[TEXT_FILE_BYTES_MAX];
    size_t len = strlen(hex) / 2;
    struct enc plain = ENC_INIT;
    hmac_sha256(slice_str(secret_key), slice_str(BOX_NAME), key);
    bool opens = len <= sizeof(box) && hex_decode(hex, 2 * len, box) &&
                 sealed_box_open(key, slice_str(BOX_NAME), slice_of(box, len), &plain) == ERRC_OK;
    char *text = opens ? mem_strndup((const char *)plain.data, plain.len) : mem_strdup("");
    enum errc rc = recovery_file_parse(text, "the server's answer", ret, e);
    certificate_key_free(text);
    mem_wipe(plain.data, plain.len);
    mem_wipe(key, sizeof(key));
    enc_free(&plain);
    return rc;
}
