/* What an opened record of an identity may say: any bytes are decoded or refused, and what was decoded is encoded as it was. */
#include "gateway/access/identity_record.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t key[SEALED_BOX_KEY_BYTES] = { 1 };
static const uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 2 };

/* Under the name that the bytes claim, so that they come as far as they can. */
static void record_name_of(struct slice text, char name[IDENTITY_RECORD_NAME_BYTES])
{
    struct dec dec = dec_of(text);
    (void)dec_u8(&dec); /* version */
    uint8_t kind = dec_u8(&dec);
    struct slice own = dec_bytes(&dec);
    bool fits = kind >= IDENTITY_USER && kind < IDENTITY_KIND_END && own.len <= IDENTITY_FULL_NAME_BYTES_MAX;
    identity_record_name(fits ? (enum identity_kind)kind : IDENTITY_USER, fits ? own : SLICE_EMPTY, name);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    struct enc record = ENC_INIT, text = ENC_INIT, again = ENC_INIT;
    struct identity identity;
    record_name_of(slice_of(data, size), name);
    sealed_box_close(key, nonce, slice_str(name), slice_of(data, size), &record);
    if (identity_record_open(slice_str(name), enc_slice(&record), key, &text, &identity) == ERRC_OK &&
        identity_record_seal(&identity, key, nonce, &again) == ERRC_OK && again.len > record.len &&
        !(data[0] == 1 && identity_is_newer(&identity))) { /* that one is rewritten in version 2, which has more fields */
        abort(); /* lengths may have been written longer than they need to be, never shorter */
    }
    enc_free(&record);
    enc_free(&text);
    enc_free(&again);
    return 0;
}
