#include "gateway/keys/tag_seal.h"

#include "common/base/assert.h"
#include "common/base/crypto/sealed_box.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/messages/metadata_envelope.h"

#define SALT_BYTES 16
#define PURPOSE "tags"

/* A key for each set of tags, as for each wrap. */
static const uint8_t nonce[SEALED_BOX_NONCE_BYTES];

static bool key_make(struct key_service *service, struct slice salt, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    static const uint8_t first_generation[] = { 1 };
    uint8_t message[sizeof(PURPOSE) - 1 + SALT_BYTES] = PURPOSE;
    struct key_call call = { .step = KEY_CLUSTER_OPEN, .blob = slice_of(first_generation, sizeof(first_generation)) };
    if (service == NULL) {
        return false;
    }
    const bool is_answered = key_service_ask(service, &call);
    ASSERT(is_answered && call.status == KEY_OK);
    memcpy(message + sizeof(PURPOSE) - 1, salt.data, SALT_BYTES);
    hmac_sha256(slice_of(call.key, sizeof(call.key)), slice_of(message, sizeof(message)), ret_key);
    mem_wipe(call.key, sizeof(call.key));
    return true;
}

/* Frees `made`. */
static enum errc tags_keep(struct enc *made, struct arena *arena, struct slice *tags)
{
    const struct slice kept = arena_copy(arena, enc_slice(made));
    enc_free(made);
    *tags = kept.data != NULL ? kept : *tags;
    return kept.data != NULL ? ERRC_OK : ERRC_LIMIT;
}

enum errc tags_close(struct key_service *service, struct env *env, struct arena *arena, struct slice *tags)
{
    uint8_t salt[SALT_BYTES], key[SEALED_BOX_KEY_BYTES];
    struct enc out = ENC_INIT;
    if (tags->len == 0) {
        return ERRC_OK;
    }
    env_random(env, salt, sizeof(salt));
    if (!key_make(service, slice_of(salt, sizeof(salt)), key)) {
        return ERRC_UNAVAILABLE;
    }
    meta_envelope_append(&out, &(struct meta_envelope){ slice_of(salt, sizeof(salt)), SLICE_EMPTY });
    sealed_box_close(key, nonce, SLICE_EMPTY, *tags, &out);
    mem_wipe(key, sizeof(key));
    return tags_keep(&out, arena, tags);
}

enum errc tags_open(struct key_service *service, struct arena *arena, struct slice *tags)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct meta_envelope sealed;
    struct enc text = ENC_INIT;
    if (!meta_is_envelope(*tags)) {
        return ERRC_OK;
    }
    if (!meta_envelope_split(*tags, &sealed) || sealed.wrap.len != SALT_BYTES) {
        return ERRC_CORRUPT;
    }
    if (!key_make(service, sealed.wrap, key)) {
        return ERRC_UNAVAILABLE;
    }
    enum errc rc = sealed_box_open(key, SLICE_EMPTY, sealed.contents, &text);
    mem_wipe(key, sizeof(key));
    if (rc != ERRC_OK) {
        enc_free(&text);
        return rc;
    }
    return tags_keep(&text, arena, tags);
}
