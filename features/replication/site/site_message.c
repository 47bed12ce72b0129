#include "features/replication/site/site_message.h"

#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/mem.h"

#define VERSION 1
#define HEAD_BYTES_MAX 128 /* of a message without its three slices */
#define REQUEST_NAME "request"

void site_text_end(struct enc *text)
{
    if (text->len > 0) {
        mem_wipe(text->data, text->len);
    }
    enc_free(text);
}

static void key_make(const char *secret, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    hmac_sha256(slice_str(secret), slice_str("cairn site"), ret_key);
}

/* Ends the text. */
static void box_close(struct env *env, const char *secret, struct slice name, struct enc *text, struct enc *ret_box)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    key_make(secret, key);
    env_random(env, nonce, sizeof(nonce));
    sealed_box_close(key, nonce, name, enc_slice(text), ret_box);
    mem_wipe(key, sizeof(key));
    site_text_end(text);
}

/* What follows the version; a failed decoder where it does not open, or is of another one. */
static struct dec box_open(const char *secret, struct slice name, struct slice box, struct enc *ret_text)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    key_make(secret, key);
    struct dec dec = dec_of(sealed_box_open(key, name, box, ret_text) == ERRC_OK ? enc_slice(ret_text) : SLICE_EMPTY);
    mem_wipe(key, sizeof(key));
    dec.failed = dec_u8(&dec) != VERSION;
    return dec;
}

void site_message_seal(struct env *env, const char *secret, const struct site_message *message, struct enc *ret_box)
{
    struct enc text = ENC_INIT;
    (void)enc_reserve(&text, HEAD_BYTES_MAX + message->place.bucket.len + message->name.len + message->value.len); /* leaves no copies */
    enc_reset(&text);
    enc_u8(&text, VERSION);
    enc_u8(&text, message->ask);
    enc_raw(&text, message->from.bytes, sizeof(message->from.bytes));
    enc_raw(&text, message->to.bytes, sizeof(message->to.bytes));
    enc_u64(&text, message->beat);
    enc_u8(&text, message->place.scope);
    enc_bytes(&text, message->place.bucket);
    enc_bytes(&text, message->name);
    enc_bytes(&text, message->value);
    if (message->epoch != 0) {
        enc_uint(&text, message->epoch);
    }
    box_close(env, secret, slice_str(REQUEST_NAME), &text, ret_box);
}

bool site_message_open(const char *secret, struct slice box, struct enc *ret_text, struct site_message *ret)
{
    struct dec dec = box_open(secret, slice_str(REQUEST_NAME), box, ret_text);
    *ret = (struct site_message){ .ask = dec_u8(&dec) };
    dec_copy(&dec, ret->from.bytes, sizeof(ret->from.bytes));
    dec_copy(&dec, ret->to.bytes, sizeof(ret->to.bytes));
    ret->beat = dec_u64(&dec);
    ret->place.scope = dec_u8(&dec);
    ret->place.bucket = dec_bytes(&dec);
    ret->name = dec_bytes(&dec);
    ret->value = dec_bytes(&dec);
    ret->epoch = dec_done(&dec) ? 0 : dec_uint(&dec);
    return dec_done(&dec) && ret->ask < SITE_ASK_END && ret->place.scope < SITE_SCOPE_END && ret->place.bucket.len <= BUCKET_NAME_BYTES_MAX;
}

void site_answer_seal(struct env *env, const char *secret, struct slice request_box, struct slice answer, struct enc *ret_box)
{
    struct enc text = ENC_INIT;
    enc_u8(&text, VERSION);
    enc_bytes(&text, answer);
    box_close(env, secret, slice_of(request_box.data, SEALED_BOX_NONCE_BYTES), &text, ret_box);
}

bool site_answer_open(const char *secret, struct slice request_box, struct slice box, struct enc *ret_text, struct slice *ret_answer)
{
    struct dec dec = box_open(secret, slice_of(request_box.data, SEALED_BOX_NONCE_BYTES), box, ret_text);
    *ret_answer = dec_bytes(&dec);
    return dec_done(&dec);
}
