#include "gateway/keys/envelope.h"

#include "common/base/assert.h"
#include "common/base/crypto/sealed_box.h"
#include "common/base/mem.h"

#include <string.h>

#define CONTENTS_NAME "contents"
#define SMALL_BYTES (AEAD_NONCE_BYTES + AEAD_TAG_BYTES)

enum errc envelope_close(struct env *env, const struct object_key *key, struct slice wrap, struct arena *arena, struct meta_body *body)
{
    uint8_t nonce[SEALED_BOX_NONCE_BYTES];
    struct enc text = ENC_INIT, out = ENC_INIT;
    ASSERT(!meta_is_envelope(body->user_metadata));
    enc_bytes(&text, body->checksum.value);
    enc_bytes(&text, body->headers);
    enc_bytes(&text, body->user_metadata);
    env_random(env, nonce, sizeof(nonce));
    meta_envelope_append(&out, &(struct meta_envelope){ wrap, SLICE_EMPTY });
    enc_uint(&out, SEALED_BOX_NONCE_BYTES + text.len + SEALED_BOX_TAG_BYTES);
    sealed_box_close(key->boxes, nonce, slice_str(CONTENTS_NAME), enc_slice(&text), &out);
    body->checksum.value = body->headers = SLICE_EMPTY;
    body->user_metadata = arena_copy(arena, enc_slice(&out));
    enc_free(&text);
    enc_free(&out);
    return body->user_metadata.data != NULL ? ERRC_OK : ERRC_LIMIT;
}

enum errc envelope_close_inline(struct env *env, const struct object_key *key, struct arena *arena, struct meta_body *body)
{
    const struct slice before = body->user_metadata, text = body->inline_bytes;
    ASSERT(meta_is_envelope(before));
    if (body->data_kind != META_DATA_INLINE) {
        return ERRC_OK;
    }
    uint8_t *envelope = arena_alloc(arena, before.len + SMALL_BYTES), *sealed = arena_alloc(arena, text.len);
    if (envelope == NULL || sealed == NULL) {
        return ERRC_LIMIT;
    }
    struct object_seal seal = { .key = *key };
    small_seal_close(env, &seal, text, sealed);
    memcpy(envelope, before.data, before.len);
    memcpy(envelope + before.len, seal.nonce, sizeof(seal.nonce));
    memcpy(envelope + before.len + sizeof(seal.nonce), seal.tag, sizeof(seal.tag));
    mem_wipe(&seal, sizeof(seal));
    body->user_metadata = slice_of(envelope, before.len + SMALL_BYTES);
    body->inline_bytes = slice_of(sealed, text.len);
    return ERRC_OK;
}

static enum errc contents_open(const struct object_key *key, struct slice box, struct arena *arena, struct meta_body *body)
{
    if (box.len <= SEALED_BOX_NONCE_BYTES + SEALED_BOX_TAG_BYTES) {
        return ERRC_CORRUPT;
    }
    const struct slice sealed = slice_of(box.data + SEALED_BOX_NONCE_BYTES, box.len - SEALED_BOX_NONCE_BYTES - SEALED_BOX_TAG_BYTES);
    uint8_t *text = arena_alloc(arena, sealed.len);
    if (text == NULL) {
        return ERRC_LIMIT;
    }
    if (!aead_open_once(key->boxes, box.data, slice_str(CONTENTS_NAME), sealed, sealed.data + sealed.len, text)) {
        return ERRC_CORRUPT;
    }
    struct dec dec = dec_of(slice_of(text, sealed.len));
    const struct slice checksum = dec_bytes(&dec);
    body->checksum.value = checksum.len > 0 ? checksum : body->checksum.value; /* that of parts is made without the key */
    body->headers = dec_bytes(&dec);
    body->user_metadata = dec_bytes(&dec);
    return dec_done(&dec) ? ERRC_OK : ERRC_CORRUPT;
}

enum errc envelope_open(struct object_seal *seal, struct arena *arena, struct meta_object_reply *reply)
{
    struct meta_envelope envelope;
    if (!meta_envelope_split(reply->body.user_metadata, &envelope)) {
        return ERRC_CORRUPT;
    }
    struct dec dec = dec_of(envelope.contents);
    const struct slice box = dec_bytes(&dec);
    seal->size = reply->row.size;
    seal->is_small = dec_left(&dec) > 0;
    if (seal->is_small) {
        dec_copy(&dec, seal->nonce, sizeof(seal->nonce));
        dec_copy(&dec, seal->tag, sizeof(seal->tag));
    }
    if (!dec_done(&dec) || (seal->is_small && seal->size > INLINE_BYTES_MAX)) {
        return ERRC_CORRUPT;
    }
    enum errc rc = contents_open(&seal->key, box, arena, &reply->body);
    if (rc != ERRC_OK || reply->inline_bytes.len == 0) {
        return rc;
    }
    uint8_t *text = arena_alloc(arena, reply->inline_bytes.len);
    if (text == NULL) {
        return ERRC_LIMIT;
    }
    const bool holds = small_seal_open(seal, reply->inline_bytes, text);
    reply->inline_bytes.data = text;
    return holds ? ERRC_OK : ERRC_CORRUPT;
}
