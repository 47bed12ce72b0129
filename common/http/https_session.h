/*
 * https_session - OpenSSL's state for one connection, driven from memory.
 *
 * OpenSSL performs the handshake and protects the records, but never sees the socket, so one system call can carry many records.
 * Everything that it wants to send, including handshake messages and alerts, is appended to the output queue.
 * Thread: the connection's loop.
 */
#ifndef COMMON_HTTP_HTTPS_SESSION_H
#define COMMON_HTTP_HTTPS_SESSION_H

#include "common/http/byte_queue.h"

#define HTTPS_RECORD_BYTES ((size_t)16 << 10) /* the most plaintext that a record holds */

struct http_tls;
struct https_session;

enum https_result {
    HTTPS_OK,
    HTTPS_ENDED,  /* the client sent close_notify; it may still be reading */
    HTTPS_FAILED, /* nothing more may be encrypted or decrypted */
};

/* Borrows `output` and `spares` until it is destroyed. Returns NULL if OpenSSL fails. */
struct https_session *https_session_create(struct http_tls *tls, struct byte_queue *output, struct byte_queue_spares *spares);
void https_session_destroy(struct https_session *session);

/* Consumes all of `ciphertext`, which may end inside a record, and appends the contents of complete records to `plaintext`. */
enum https_result https_session_decrypt(struct https_session *session, struct slice ciphertext, struct byte_queue *plaintext);
enum https_result https_session_encrypt(struct https_session *session, struct slice plaintext);
/* Appends close_notify, unless the handshake is incomplete. */
void https_session_end(struct https_session *session);
/* Frees OpenSSL's two record buffers until they are needed again, unless a record has arrived only in part. */
void https_session_trim(struct https_session *session);

bool https_session_is_established(const struct https_session *session);
/* The version and the cipher are static strings. */
const char *https_session_version(const struct https_session *session);
const char *https_session_cipher(const struct https_session *session);
/* In the form of http_client_chain(). */
struct slice https_session_client_chain(const struct https_session *session);

#endif
