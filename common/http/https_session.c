#include "common/http/https_session.h"

#include "common/base/assert.h"
#include "common/base/codec.h"
#include "common/base/mem.h"
#include "common/http/http_tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <string.h>

struct https_session {
    SSL *ssl;
    struct slice ciphertext; /* what OpenSSL has yet to read, during https_session_decrypt() */
    struct byte_queue *output;
    struct byte_queue_spares *spares;
    struct enc client_chain; /* the application data of `ssl`, which http_client_chain.c fills */
    bool is_established;
};

/* ---- what OpenSSL uses in place of a socket ---- */

static BIO_METHOD *bio_method; /* lives as long as the process */

static int on_bio_read(BIO *bio, char *target, size_t capacity, size_t *ret_bytes)
{
    struct https_session *self = BIO_get_data(bio);
    *ret_bytes = self->ciphertext.len < capacity ? self->ciphertext.len : capacity;
    if (*ret_bytes == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    BIO_clear_retry_flags(bio);
    memcpy(target, self->ciphertext.data, *ret_bytes);
    self->ciphertext = slice_skip(self->ciphertext, *ret_bytes);
    return 1;
}

static int on_bio_write(BIO *bio, const char *source, size_t bytes, size_t *ret_bytes)
{
    struct https_session *self = BIO_get_data(bio);
    byte_queue_append(self->output, self->spares, slice_of(source, bytes));
    *ret_bytes = bytes;
    return 1;
}

static long on_bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static void bio_method_create(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "https_session");
    ASSERT(bio_method != NULL);
    (void)BIO_meth_set_read_ex(bio_method, on_bio_read); /* these only store a pointer */
    (void)BIO_meth_set_write_ex(bio_method, on_bio_write);
    (void)BIO_meth_set_ctrl(bio_method, on_bio_control);
}

static BIO *bio_create(struct https_session *self)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, bio_method_create);
    BIO *bio = BIO_new(bio_method);
    if (bio != NULL) {
        BIO_set_data(bio, self);
        BIO_set_init(bio, 1);
    }
    return bio;
}

/* ---- the session ---- */

struct https_session *https_session_create(struct http_tls *tls, struct byte_queue *output, struct byte_queue_spares *spares)
{
    struct https_session *self = mem_alloc(sizeof(*self));
    SSL_CTX *ctx = http_tls_get(tls);
    *self = (struct https_session){ .ssl = SSL_new(ctx), .output = output, .spares = spares };
    SSL_CTX_free(ctx); /* the SSL has its own reference */
    BIO *bio = bio_create(self);
    if (self->ssl == NULL || bio == NULL || SSL_set_app_data(self->ssl, &self->client_chain) != 1) {
        (void)BIO_free(bio);
        https_session_destroy(self);
        return NULL;
    }
    SSL_set_bio(self->ssl, bio, bio);
    SSL_set_accept_state(self->ssl);
    return self;
}

void https_session_destroy(struct https_session *self)
{
    if (self == NULL) {
        return;
    }
    SSL_free(self->ssl);
    ERR_clear_error();
    enc_free(&self->client_chain);
    mem_free(self);
}

/* SSL_has_pending() alone misses a record of which exactly the header has arrived. "RH" means that a header is to be read next. */
static bool session_is_between_records(const struct https_session *self)
{
    return !SSL_has_pending(self->ssl) && strcmp(SSL_rstate_string(self->ssl), "RH") == 0;
}

/* SSL_read_ex() also advances the handshake. */
static enum https_result session_read_record(struct https_session *self, struct byte_queue *plaintext)
{
    uint8_t *target = byte_queue_reserve(plaintext, self->spares, 1);
    size_t bytes = 0;
    if (SSL_read_ex(self->ssl, target, byte_queue_room_bytes(plaintext), &bytes) == 1) {
        plaintext->len += bytes;
        self->is_established = true;
        return HTTPS_OK;
    }
    const int reason = SSL_get_error(self->ssl, 0);
    if (reason == SSL_ERROR_WANT_READ && self->ciphertext.len == 0) {
        self->is_established = self->is_established || SSL_is_init_finished(self->ssl);
        return HTTPS_OK;
    }
    ERR_clear_error();
    return reason == SSL_ERROR_ZERO_RETURN ? HTTPS_ENDED : HTTPS_FAILED;
}

enum https_result https_session_decrypt(struct https_session *self, struct slice ciphertext, struct byte_queue *plaintext)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error(); /* SSL_get_error() would blame this connection for what other code on the thread has left */
    }
    const size_t begun_bytes = session_is_between_records(self) ? 0 : HTTPS_RECORD_BYTES;
    (void)byte_queue_reserve(plaintext, self->spares, begun_bytes + ciphertext.len); /* once for all records */
    enum https_result result = HTTPS_OK;
    self->ciphertext = ciphertext;
    while (result == HTTPS_OK && (self->ciphertext.len > 0 || SSL_pending(self->ssl) > 0)) {
        result = session_read_record(self, plaintext);
    }
    self->ciphertext = SLICE_EMPTY;
    return result;
}

enum https_result https_session_encrypt(struct https_session *self, struct slice plaintext)
{
    ASSERT(self->is_established);
    size_t bytes = 0;
    if (SSL_write_ex(self->ssl, plaintext.data, plaintext.len, &bytes) != 1) {
        ERR_clear_error();
        return HTTPS_FAILED;
    }
    ASSERT(bytes == plaintext.len);
    return HTTPS_OK;
}

void https_session_end(struct https_session *self)
{
    if (self->is_established && SSL_shutdown(self->ssl) < 0) {
        ERR_clear_error();
    }
}

/* SSL_MODE_RELEASE_BUFFERS would do this after every record. Before 3.0.14, OpenSSL does not itself notice every incomplete record. */
void https_session_trim(struct https_session *self)
{
    if (SSL_is_init_finished(self->ssl) && session_is_between_records(self)) {
        (void)SSL_free_buffers(self->ssl); /* if it refuses, they stay */
    }
}

bool https_session_is_established(const struct https_session *self)
{
    return self->is_established;
}

const char *https_session_version(const struct https_session *self)
{
    return SSL_get_version(self->ssl);
}

const char *https_session_cipher(const struct https_session *self)
{
    return SSL_get_cipher_name(self->ssl);
}

struct slice https_session_client_chain(const struct https_session *self)
{
    return enc_slice(&self->client_chain);
}
