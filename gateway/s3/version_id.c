#include "gateway/s3/version_id.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "gateway/s3/foreign_id.h"

#define FOREIGN_SEQ_TAG (UINT64_C(1) << 63) /* above every seq */

/*   block, before encryption
 *   +--------------------+--------------------+
 *   | seq, 8 bytes, BE   | nonce, 8 bytes, BE |
 *   +--------------------+--------------------+                                              */
void version_id_encode(const struct block_cipher *cipher, uint64_t seq, uint64_t nonce, bool null_version,
                       char ret_text[VERSION_ID_TEXT_BYTES])
{
    if (null_version) {
        memcpy(ret_text, "null", sizeof("null"));
        return;
    }
    ASSERT(seq != 0);
    uint8_t plain[BLOCK_CIPHER_BYTES];
    uint8_t hidden[BLOCK_CIPHER_BYTES];
    store_be64(plain, seq);
    store_be64(plain + 8, nonce);
    block_cipher_encrypt(cipher, plain, hidden);
    hex_encode(hidden, sizeof(hidden), ret_text);
}

void version_id_format(const struct block_cipher *cipher, const struct meta_version_id *id, char ret_text[VERSION_ID_TEXT_BYTES])
{
    if (id->foreign_id.len == 0 || id->null_version) {
        version_id_encode(cipher, id->seq, id->nonce, id->null_version, ret_text);
        return;
    }
    ASSERT(id->foreign_id.len < VERSION_ID_TEXT_BYTES);
    memcpy(ret_text, id->foreign_id.data, id->foreign_id.len);
    ret_text[id->foreign_id.len] = '\0';
}

void version_id_of_row(const struct block_cipher *cipher, const struct meta_row *row, char ret_text[VERSION_ID_TEXT_BYTES])
{
    const struct meta_version_id id = { meta_row_public_seq(row), row->nonce, row->null_version, row->foreign_id };
    version_id_format(cipher, &id, ret_text);
}

enum errc version_id_decode(const struct block_cipher *cipher, struct slice text,
                            struct meta_version_ref *ret_version)
{
    if (slice_equal_str(text, "null")) {
        *ret_version = (struct meta_version_ref){ .null_version = true };
        return ERRC_OK;
    }
    uint8_t hidden[BLOCK_CIPHER_BYTES];
    uint8_t plain[BLOCK_CIPHER_BYTES];
    if (text.len != 2 * sizeof(hidden) || !hex_decode((const char *)text.data, text.len, hidden)) {
        return ERRC_INVALID;
    }
    block_cipher_decrypt(cipher, hidden, plain);
    uint64_t seq = load_be64(plain);
    if (seq == 0) {
        return ERRC_INVALID; /* 0 would mean "the current one" to the metadata service */
    }
    *ret_version = (struct meta_version_ref){ .seq = seq, .nonce = load_be64(plain + 8) };
    return ERRC_OK;
}

enum errc version_id_find(const struct block_cipher *cipher, struct slice text, struct meta_version_ref *ret_version)
{
    uint8_t hash[SHA256_BYTES];
    if (version_id_decode(cipher, text, ret_version) == ERRC_OK) {
        return ERRC_OK;
    }
    if (text.len > META_FOREIGN_ID_BYTES_MAX || foreign_id_form(text) == FOREIGN_ID_NONE) {
        return ERRC_INVALID;
    }
    sha256_once(text.data, text.len, hash);
    *ret_version = (struct meta_version_ref){ .seq = load_be64(hash) | FOREIGN_SEQ_TAG, .nonce = load_be64(hash + 8) };
    return ERRC_OK;
}

enum errc version_id_import(const struct block_cipher *cipher, struct slice text, struct meta_version_id *ret_id)
{
    struct meta_version_ref version = { .null_version = true };
    char own[VERSION_ID_TEXT_BYTES];
    if (text.len > 0 && version_id_find(cipher, text, &version) != ERRC_OK) {
        return ERRC_INVALID;
    }
    version_id_encode(cipher, version.seq, version.nonce, version.null_version, own);
    *ret_id = (struct meta_version_id){ version.seq, version.nonce, version.null_version, slice_equal_str(text, own) ? SLICE_EMPTY : text };
    return ERRC_OK;
}

void upload_id_encode(const uint8_t id[UPLOAD_ID_BYTES], char ret_text[UPLOAD_ID_TEXT_BYTES])
{
    hex_encode(id, UPLOAD_ID_BYTES, ret_text);
}

bool upload_id_decode(struct slice text, uint8_t ret_id[UPLOAD_ID_BYTES])
{
    return text.len == 2 * UPLOAD_ID_BYTES && hex_decode((const char *)text.data, text.len, ret_id);
}
