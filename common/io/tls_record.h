/*
 * tls_record - the records of TLS 1.3 (RFC 8446, 5 and 7) once OpenSSL has done the handshake: the part that kernel TLS would take over.
 *
 * Bytes are encrypted from where they lie and decrypted to where they belong; OpenSSL 3.0 copies them twice each way. On the wire nothing
 * differs from its records. Behind the handshake a peer may send data, KeyUpdate and alerts; we hand out no tickets, and take none.
 * Thread: one owner.  Memory: tls_records_done() wipes.
 */
#ifndef COMMON_IO_TLS_RECORD_H
#define COMMON_IO_TLS_RECORD_H

#include "common/base/crypto/aead.h"
#include "common/base/digest.h"
#include "common/base/error.h"

#define TLS_RECORD_BYTES 16384u                   /* plain text of one */
#define TLS_RECORD_ROOM (TLS_RECORD_BYTES + 261u) /* what one may be on the wire; also enough for ours with a KeyUpdate before it */

struct ssl_ctx_st;
struct ssl_st;

struct tls_direction {
    struct aead *aead;
    uint64_t sequence; /* of the next record under this key */
    uint8_t secret[SHA256_BYTES];
    uint8_t iv[AEAD_NONCE_BYTES];
    bool has_secret;
};

/* Zeroed before the handshake. */
struct tls_records {
    struct tls_direction in, out;
    enum aead_kind kind;
    bool update_owed; /* the peer has asked for a new key of ours */
};

/* Ciphers that records can have, the fastest on this processor first; and the way to their secrets. False: OpenSSL refuses. */
MUST_CHECK bool tls_records_offer(struct ssl_ctx_st *context);
void tls_records_await(struct tls_records *records, struct ssl_st *ssl); /* before its handshake */
void tls_records_begin(struct tls_records *records, struct ssl_st *ssl); /* after it: from here on `ssl` neither reads nor writes */
void tls_records_done(struct tls_records *records);

static inline bool tls_records_begun(const struct tls_records *records)
{
    return records->out.aead != NULL;
}

/* Both write at most TLS_RECORD_ROOM bytes, and return how many. */
size_t tls_record_seal(struct tls_records *records, struct slice plain, uint8_t *target);
size_t tls_record_close(struct tls_records *records, uint8_t *target);

struct tls_record {
    size_t wire_bytes;
    struct slice plain; /* may be empty */
};

/*
 * Opens the first record of the `len` bytes at `wire`: to `target` if its data fit into `room`, else in place. Both may be overwritten
 * whatever comes of it.
 * Errors  WOULD_BLOCK: the record is not whole yet. IO: the peer has closed. CORRUPT: it is forged, out of place, or an alert.
 */
MUST_CHECK enum errc tls_record_open(struct tls_records *records, uint8_t *wire, size_t len, uint8_t *target, size_t room,
                                     struct tls_record *ret, struct error *e);

#endif
