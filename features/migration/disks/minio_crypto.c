#include "features/migration/disks/minio_crypto.h"

#include "common/base/base64.h"
#include "common/base/bytes.h"
#include "common/base/crypto/aead.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "features/migration/disks/minio_drives.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <sys/param.h>

#define SSE_PREFIX         "X-Minio-Internal-Server-Side-Encryption-"
#define SEAL_ALGORITHM     "DAREv2-HMAC-SHA256"
#define DARE_VERSION       0x20
#define DARE_HEADER_BYTES  16
#define DARE_FINAL_BIT     0x80
#define WRAP_IV_BYTES      16
#define WRAPPED_KEY_BYTES  (MINIO_KEY_BYTES + AEAD_TAG_BYTES)
#define DECODED_BYTES_MAX  8192
#define CONFIG_LAYOUT      1
#define CONFIG_NONCE_BYTES 8
#define CONFIG_PIECE_BYTES 16384

struct decoded {
    uint8_t bytes[DECODED_BYTES_MAX];
    size_t len; /* 0: the text is not base64, or is too long */
};

static struct slice decode(struct slice text, struct decoded *room)
{
    if (text.len == 0 || base64_decoded_max(text.len) > sizeof(room->bytes) ||
        !base64_decode((const char *)text.data, text.len, room->bytes, &room->len)) {
        room->len = 0;
    }
    return slice_of(room->bytes, room->len);
}

static struct slice member_text(const json_t *object, const char *name)
{
    const json_t *member = json_object_get(object, name);
    return slice_of(json_string_value(member), json_string_length(member));
}

/* `sealed` ends with its tag. */
static bool message_open(enum aead_kind kind, const uint8_t *key, const uint8_t *nonce, struct slice associated, struct slice sealed,
                         uint8_t *target)
{
    const struct slice text = slice_of(sealed.data, sealed.len - AEAD_TAG_BYTES);
    struct aead *aead = aead_new(kind, AEAD_OPEN, key);
    aead_begin(aead, nonce, associated);
    aead_update(aead, text, target);
    const bool is_genuine = aead_open_end(aead, text.data + text.len);
    aead_free(aead);
    return is_genuine;
}

/* ---- DARE ---- */

bool minio_crypto_package_open(const uint8_t key[MINIO_KEY_BYTES], uint32_t number, bool is_last, struct slice package, uint8_t *target)
{
    const uint8_t *header = package.data;
    if (package.len <= DARE_OVERHEAD_BYTES || header[0] != DARE_VERSION || header[1] > 1 ||
        load_le16(header + 2) + 1u != package.len - DARE_OVERHEAD_BYTES || ((header[4] & DARE_FINAL_BIT) != 0) != is_last) {
        return false;
    }
    uint8_t nonce[AEAD_NONCE_BYTES];
    memcpy(nonce, header + 4, sizeof(nonce));
    store_le32(nonce + 8, load_le32(nonce + 8) ^ number);
    return message_open(header[1] == 0 ? AEAD_AES_256_GCM : AEAD_CHACHA20_POLY1305, key, nonce, slice_of(header, 4),
                        slice_skip(package, DARE_HEADER_BYTES), target);
}

bool minio_crypto_value_open(const uint8_t object_key[MINIO_KEY_BYTES], const char *purpose, struct slice sealed, struct enc *out)
{
    uint8_t key[MINIO_KEY_BYTES];
    bool is_open = sealed.len > 0;
    hmac_sha256(slice_of(object_key, MINIO_KEY_BYTES), slice_str(purpose), key);
    enc_reset(out);
    for (uint32_t number = 0; is_open && sealed.len > 0; number++) {
        const struct slice package = slice_of(sealed.data, MIN(sealed.len, DARE_PACKAGE_BYTES));
        sealed = slice_skip(sealed, package.len);
        is_open = package.len > DARE_OVERHEAD_BYTES &&
                  minio_crypto_package_open(key, number, sealed.len == 0, package, enc_reserve(out, package.len - DARE_OVERHEAD_BYTES));
    }
    mem_wipe(key, sizeof(key));
    return is_open;
}

/* ---- data keys ---- */

/* HChaCha20 is the first and last row of a ChaCha20 block, without the final addition of the input. OpenSSL has only the block. */
static bool hchacha20(const uint8_t *key, const uint8_t iv[WRAP_IV_BYTES], uint8_t ret_key[MINIO_KEY_BYTES])
{
    static const uint8_t constants[] = "expand 32-byte k";
    uint8_t block[64] = { 0 };
    int len = 0;
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    const bool is_made = context != NULL && EVP_EncryptInit_ex(context, EVP_chacha20(), NULL, key, iv) == 1 &&
                         EVP_EncryptUpdate(context, block, &len, block, sizeof(block)) == 1;
    EVP_CIPHER_CTX_free(context);
    for (size_t at = 0; at < WRAP_IV_BYTES; at += sizeof(uint32_t)) {
        store_le32(ret_key + at, load_le32(block + at) - load_le32(constants + at));
        store_le32(ret_key + WRAP_IV_BYTES + at, load_le32(block + 48 + at) - load_le32(iv + at));
    }
    mem_wipe(block, sizeof(block));
    return is_made;
}

/* `wrapped` is the key with its tag, the IV and the nonce. The newer form does not name its cipher, so both are tried. */
static bool wrapped_key_open(const uint8_t *master_key, struct slice wrapped, struct slice context, uint8_t ret_key[MINIO_KEY_BYTES])
{
    if (wrapped.len != WRAPPED_KEY_BYTES + WRAP_IV_BYTES + AEAD_NONCE_BYTES) {
        return false;
    }
    const struct slice sealed = slice_of(wrapped.data, WRAPPED_KEY_BYTES);
    const uint8_t *iv = wrapped.data + WRAPPED_KEY_BYTES, *nonce = iv + WRAP_IV_BYTES;
    uint8_t key[MINIO_KEY_BYTES];
    hmac_sha256(slice_of(master_key, MINIO_KEY_BYTES), slice_of(iv, WRAP_IV_BYTES), key);
    const bool is_open = message_open(AEAD_AES_256_GCM, key, nonce, context, sealed, ret_key) ||
                         (hchacha20(master_key, iv, key) && message_open(AEAD_CHACHA20_POLY1305, key, nonce, context, sealed, ret_key));
    mem_wipe(key, sizeof(key));
    return is_open;
}

static bool data_key_open(const uint8_t *master_key, struct slice stored, struct slice context, uint8_t ret_key[MINIO_KEY_BYTES])
{
    json_auto_t *older = stored.len > 0 ? json_loadb((const char *)stored.data, stored.len, 0, NULL) : NULL;
    if (older == NULL) {
        return wrapped_key_open(master_key, stored, context, ret_key);
    }
    static const char *const members[] = { "bytes", "iv", "nonce" };
    struct enc wrapped = ENC_INIT;
    struct decoded room;
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        const struct slice bytes = decode(member_text(older, members[i]), &room);
        enc_raw(&wrapped, bytes.data, bytes.len);
    }
    const bool is_open = wrapped_key_open(master_key, enc_slice(&wrapped), context, ret_key);
    enc_free(&wrapped);
    return is_open;
}

/* The context is authenticated as text, so it needs the escapes of Go's JSON. */
static void context_text_write(struct enc *out, struct slice text)
{
    static const char named[] = "\"\\\n\r\t", names[] = "\"\\nrt";
    enc_u8(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t byte = text.data[i];
        const struct slice rest = slice_skip(text, i);
        const char *escaped = byte != 0 ? strchr(named, byte) : NULL;
        if (escaped != NULL) {
            enc_format(out, "\\%c", names[escaped - named]);
        } else if (byte < ' ' || byte == '<' || byte == '>' || byte == '&') {
            enc_format(out, "\\u%04x", byte);
        } else if (slice_starts(rest, slice_str("\xe2\x80\xa8")) || slice_starts(rest, slice_str("\xe2\x80\xa9"))) {
            i += 2;
            enc_format(out, "\\u202%x", text.data[i] & 0xfu);
        } else {
            enc_u8(out, byte);
        }
    }
    enc_u8(out, '"');
}

static int name_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

/* The client's context, which may be empty, and the object's path under its bucket's name unless the client has used that name. */
static void context_write(struct slice given, struct slice bucket, struct slice path, struct enc *out)
{
    json_auto_t *context = given.len > 0 ? json_loadb((const char *)given.data, given.len, 0, NULL) : json_object();
    if (json_object_getn(context, (const char *)bucket.data, bucket.len) == NULL) {
        (void)json_object_setn_new(context, (const char *)bucket.data, bucket.len, json_stringn_nocheck((const char *)path.data, path.len));
    }
    const char **names = mem_alloc((json_object_size(context) + 1) * sizeof(*names));
    size_t count = 0;
    for (void *member = json_object_iter(context); member != NULL; member = json_object_iter_next(context, member)) {
        names[count++] = json_object_iter_key(member);
    }
    qsort((void *)names, count, sizeof(*names), name_compare);
    for (size_t i = 0; i < count; i++) {
        enc_u8(out, i == 0 ? '{' : ',');
        context_text_write(out, slice_str(names[i]));
        enc_u8(out, ':');
        context_text_write(out, member_text(context, names[i]));
    }
    enc_u8(out, '}');
    mem_free((void *)names);
}

/* ---- objects ---- */

enum sse_mode minio_crypto_mode(const struct xl_version *version)
{
    struct slice unused;
    if (xl_metadata_find(version->system, SSE_PREFIX "S3-Sealed-Key", &unused)) {
        return SSE_S3;
    }
    if (xl_metadata_find(version->system, SSE_PREFIX "Kms-Sealed-Key", &unused)) {
        return SSE_KMS;
    }
    const bool is_encrypted =
        xl_metadata_find(version->system, SSE_PREFIX "Sealed-Key", &unused) || xl_metadata_find(version->system, SSE_PREFIX "Iv", &unused);
    return is_encrypted ? SSE_CUSTOMER : SSE_NONE;
}

static struct slice entry_decode(const struct xl_version *version, const char *name, struct decoded *room)
{
    struct slice text;
    (void)xl_metadata_find(version->system, name, &text);
    return decode(text, room);
}

bool minio_crypto_object_key(const uint8_t master_key[MINIO_KEY_BYTES], struct slice bucket, struct slice name,
                             const struct xl_version *version, uint8_t ret_key[MINIO_KEY_BYTES])
{
    const bool is_kms = minio_crypto_mode(version) == SSE_KMS;
    struct enc path = ENC_INIT, text = ENC_INIT;
    struct decoded room;
    uint8_t data_key[MINIO_KEY_BYTES] = { 0 }, sealing_key[MINIO_KEY_BYTES];
    const size_t name_len = name.len - (name.len > 0 && name.data[name.len - 1] == '/');
    enc_format(&path, "%.*s/%.*s", (int)bucket.len, (const char *)bucket.data, (int)name_len, (const char *)name.data);
    context_write(is_kms ? entry_decode(version, SSE_PREFIX "Context", &room) : SLICE_EMPTY, bucket, enc_slice(&path), &text);
    bool is_open = data_key_open(master_key, entry_decode(version, SSE_PREFIX "S3-Kms-Sealed-Key", &room), enc_slice(&text), data_key);

    const struct slice iv = entry_decode(version, SSE_PREFIX "Iv", &room);
    enc_reset(&text);
    enc_raw(&text, iv.data, iv.len);
    enc_format(&text, "%s" SEAL_ALGORITHM, is_kms ? "SSE-KMS" : "SSE-S3");
    enc_raw(&text, path.data, path.len);
    hmac_sha256(slice_of(data_key, sizeof(data_key)), enc_slice(&text), sealing_key);
    const struct slice sealed = entry_decode(version, is_kms ? SSE_PREFIX "Kms-Sealed-Key" : SSE_PREFIX "S3-Sealed-Key", &room);
    is_open =
        is_open && sealed.len == MINIO_KEY_BYTES + DARE_OVERHEAD_BYTES && minio_crypto_package_open(sealing_key, 0, true, sealed, ret_key);

    mem_wipe(data_key, sizeof(data_key));
    mem_wipe(sealing_key, sizeof(sealing_key));
    enc_free(&path);
    enc_free(&text);
    return is_open;
}

/* ---- the configuration ---- */

/* Each piece authenticates whether it is the last, and the tag of an empty piece with the number 0. */
static bool pieces_open(enum aead_kind kind, const uint8_t *key, const uint8_t *first_nonce, struct slice sealed, struct enc *out)
{
    uint8_t nonce[AEAD_NONCE_BYTES] = { 0 }, associated[1 + AEAD_TAG_BYTES];
    memcpy(nonce, first_nonce, CONFIG_NONCE_BYTES);
    struct aead *aead = aead_new(kind, AEAD_SEAL, key);
    aead_begin(aead, nonce, SLICE_EMPTY);
    aead_seal_end(aead, associated + 1);
    aead_free(aead);
    bool is_open = sealed.len > 0;
    for (uint32_t number = 1; is_open && sealed.len > 0; number++) {
        const struct slice piece = slice_of(sealed.data, MIN(sealed.len, CONFIG_PIECE_BYTES + AEAD_TAG_BYTES));
        sealed = slice_skip(sealed, piece.len);
        store_le32(nonce + CONFIG_NONCE_BYTES, number);
        associated[0] = sealed.len == 0 ? DARE_FINAL_BIT : 0;
        is_open = piece.len >= AEAD_TAG_BYTES && message_open(kind, key, nonce, slice_of(associated, sizeof(associated)), piece,
                                                              enc_reserve(out, piece.len - AEAD_TAG_BYTES));
    }
    return is_open;
}

bool minio_crypto_config_open(const uint8_t master_key[MINIO_KEY_BYTES], struct slice path, struct slice sealed, struct enc *out)
{
    struct dec input = dec_of(sealed);
    const bool has_layout = dec_u8(&input) == CONFIG_LAYOUT;
    const struct slice head_text = dec_raw(&input, dec_u32(&input));
    if (!has_layout || head_text.len == 0) {
        return false;
    }
    json_auto_t *head = json_loadb((const char *)head_text.data, head_text.len, 0, NULL);
    struct enc whole_path = ENC_INIT, context = ENC_INIT;
    struct decoded room;
    uint8_t key[MINIO_KEY_BYTES];
    enc_format(&whole_path, MINIO_SYSTEM_FOLDER "/%.*s", (int)path.len, (const char *)path.data);
    context_write(SLICE_EMPTY, slice_str(MINIO_SYSTEM_FOLDER), enc_slice(&whole_path), &context);
    enc_reset(out);
    const enum aead_kind kind = slice_equal_str(member_text(head, "algorithm"), "AES-256-GCM") ? AEAD_AES_256_GCM : AEAD_CHACHA20_POLY1305;
    const bool is_open = data_key_open(master_key, decode(member_text(head, "kmskey"), &room), enc_slice(&context), key) &&
                         decode(member_text(head, "nonce"), &room).len == CONFIG_NONCE_BYTES &&
                         pieces_open(kind, key, room.bytes, slice_skip(sealed, input.at), out);
    mem_wipe(key, sizeof(key));
    enc_free(&whole_path);
    enc_free(&context);
    return is_open;
}
