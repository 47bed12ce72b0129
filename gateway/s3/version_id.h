/*
 * version_id - the public names of versions and uploads.
 *
 * A version is named by (sequence, nonce); its public id is AES-128 of the two as one block, in 32
 * lower-case hex digits, so that an id says nothing about how many writes there were. The null
 * version is "null". An upload id is its 16 bytes in hex: they sort by initiation on purpose.
 * A migrated version keeps the id that its source gave it. If that has another form, the pair is a hash of the text, which the row stores.
 * Pure; thread: any.
 */
#ifndef GATEWAY_S3_VERSION_ID_H
#define GATEWAY_S3_VERSION_ID_H

#include "common/base/crypto/block_cipher.h"
#include "common/base/error.h"
#include "common/base/slice.h"
#include "common/messages/metadata_messages.h"

#define VERSION_ID_DIGITS     32                              /* of Cairn's own ids */
#define VERSION_ID_TEXT_BYTES (META_FOREIGN_ID_BYTES_MAX + 1) /* of any id, with the terminator */
#define UPLOAD_ID_TEXT_BYTES  33
#define UPLOAD_ID_BYTES 16

/* Writes "null" for a null version. */
void version_id_encode(const struct block_cipher *cipher, uint64_t seq, uint64_t nonce, bool null_version,
                       char ret_text[VERSION_ID_TEXT_BYTES]);
/* The public id of a stored version, which may be a foreign one. */
void version_id_of_row(const struct block_cipher *cipher, const struct meta_row *row, char ret_text[VERSION_ID_TEXT_BYTES]);
void version_id_format(const struct block_cipher *cipher, const struct meta_version_id *id, char ret_text[VERSION_ID_TEXT_BYTES]);
/* INVALID when the text cannot be one of ours (S3-SURFACE 4.8: 400 InvalidArgument). */
MUST_CHECK enum errc version_id_decode(const struct block_cipher *cipher, struct slice text,
                                       struct meta_version_ref *ret_version);

/* Also accepts the forms of other stores. Such an id names a migrated version or none, and is not malformed (S3-SURFACE P3). */
MUST_CHECK enum errc version_id_find(const struct block_cipher *cipher, struct slice text, struct meta_version_ref *ret_version);
/* The same for an id that is to be kept. It borrows the text; an empty one is the null version. INVALID: Cairn cannot keep this form. */
MUST_CHECK enum errc version_id_import(const struct block_cipher *cipher, struct slice text, struct meta_version_id *ret_id);

static inline struct meta_version_ref version_id_ref(const struct meta_version_id *id)
{
    return (struct meta_version_ref){ .seq = id->seq, .nonce = id->nonce, .null_version = id->null_version };
}

void upload_id_encode(const uint8_t id[UPLOAD_ID_BYTES], char ret_text[UPLOAD_ID_TEXT_BYTES]);
/* False for what cannot be an upload id: the caller answers NoSuchUpload. */
bool upload_id_decode(struct slice text, uint8_t ret_id[UPLOAD_ID_BYTES]);

#endif
