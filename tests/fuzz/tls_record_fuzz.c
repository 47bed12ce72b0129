/*
 * Fuzz target: the TLS record layer between processes. The first byte chooses the cipher. Steps follow: an enum step, the reader's
 * room (u16), and bytes with their length. Forged records never open, and honest ones give back exactly their data.
 */
#include "common/base/codec.h"
#include "common/io/tls_record.h"

#include <stdlib.h>

#define HEADER_BYTES     5
#define APPLICATION_DATA 23

enum step {
    STEP_FORGED, /* the bytes go on the wire as they are */
    STEP_INNER,  /* they are encrypted as a record's content, type and padding, as a peer with the key could */
    STEP_DATA,
    STEP_NEW_KEY, /* data after a KeyUpdate */
    STEP_COUNT,
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void records_begin(struct tls_records *records, enum aead_kind kind)
{
    static const uint8_t key[AEAD_KEY_BYTES_MAX] = { 1 };
    *records = (struct tls_records){
        .kind = kind,
        .in = { .aead = aead_new(kind, AEAD_OPEN, key), .has_secret = true },
        .out = { .aead = aead_new(kind, AEAD_SEAL, key), .has_secret = true },
    };
}

static size_t inner_seal(struct tls_direction *out, struct slice inner, uint8_t *wire)
{
    const size_t len = inner.len + AEAD_TAG_BYTES;
    const uint8_t header[HEADER_BYTES] = { APPLICATION_DATA, 3, 3, (uint8_t)(len >> 8), (uint8_t)len };
    uint8_t nonce[AEAD_NONCE_BYTES];
    memcpy(nonce, out->iv, sizeof(nonce));
    for (unsigned i = 0; i < sizeof(out->sequence); i++) {
        nonce[sizeof(nonce) - 1 - i] ^= (uint8_t)(out->sequence >> 8 * i);
    }
    out->sequence++;
    memcpy(wire, header, sizeof(header));
    aead_begin(out->aead, nonce, slice_of(header, sizeof(header)));
    aead_update(out->aead, inner, wire + HEADER_BYTES);
    aead_seal_end(out->aead, wire + HEADER_BYTES + inner.len);
    return HEADER_BYTES + len;
}

/* Both buffers have their exact size, so that the sanitizer sees any access beyond them. */
static bool wire_read(struct tls_records *records, struct slice bytes, size_t room, struct enc *received)
{
    if (bytes.len == 0) {
        return false;
    }
    uint8_t *wire = malloc(bytes.len), *target = malloc(room > 0 ? room : 1);
    if (wire == NULL || target == NULL) {
        abort();
    }
    memcpy(wire, bytes.data, bytes.len);
    struct tls_record record;
    struct error e = ERROR_INIT;
    size_t at = 0;
    while (tls_record_open(records, wire + at, bytes.len - at, target, room, &record, &e) == ERRC_OK) {
        enc_raw(received, record.plain.data, record.plain.len);
        at += record.wire_bytes;
    }
    free(wire);
    free(target);
    return at == bytes.len;
}

/* False: the connection has ended. */
static bool step_run(struct tls_records *records, enum step step, struct slice bytes, size_t room, struct enc *received)
{
    static uint8_t wire[TLS_RECORD_ROOM];
    if (step == STEP_FORGED) {
        if (wire_read(records, bytes, room, received) || received->len > 0) {
            abort();
        }
        return false;
    }
    if (step == STEP_INNER && bytes.len <= sizeof(wire) - HEADER_BYTES - AEAD_TAG_BYTES) {
        const bool is_read = wire_read(records, slice_of(wire, inner_seal(&records->out, bytes, wire)), room, received);
        if (!slice_starts(bytes, enc_slice(received))) {
            abort();
        }
        return is_read && records->in.sequence == records->out.sequence; /* after a KeyUpdate only the reader has the new key */
    }
    if (bytes.len > TLS_RECORD_BYTES) {
        return false;
    }
    records->update_owed = step == STEP_NEW_KEY;
    if (!wire_read(records, slice_of(wire, tls_record_seal(records, bytes, wire)), room, received) ||
        !slice_equal(enc_slice(received), bytes)) {
        abort();
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dec dec = dec_of(slice_of(data, size));
    struct tls_records records; /* it reads what it writes */
    struct enc received = ENC_INIT;
    records_begin(&records, dec_u8(&dec) % 2 == 0 ? AEAD_AES_128_GCM : AEAD_CHACHA20_POLY1305);
    for (bool is_open = true; is_open;) {
        const enum step step = (enum step)(dec_u8(&dec) % STEP_COUNT);
        const size_t room = dec_u16(&dec);
        const struct slice bytes = dec_bytes(&dec);
        enc_reset(&received);
        is_open = !dec.failed && step_run(&records, step, bytes, room, &received);
    }
    enc_free(&received);
    tls_records_done(&records);
    return 0;
}
