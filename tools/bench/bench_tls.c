#include "tools/bench/bench_tls.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/remote/http/system_ca.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#define SOCKET_BUFFER_BYTES (128 << 10) /* in each direction: eight records for each system call */
/* Servers written in Go choose AES-128 whatever the order. With it first, the servers in a comparison use the same cipher. */
#define CIPHER_SUITES "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

struct bench_tls_context {
    SSL_CTX *ssl;
    const char *server_name; /* NULL for an IP address, which SNI cannot carry */
};

struct bench_tls {
    SSL *ssl;
};

static enum errc trust_load(SSL_CTX *ssl, const char *ca_file, struct error *e)
{
    const struct system_ca system = system_ca_find();
    (void)SSL_CTX_load_verify_file(ssl, system.bundle); /* a machine without a bundle can still use ca_file */
    if (system.folder != NULL) {
        (void)SSL_CTX_load_verify_dir(ssl, system.folder);
    }
    if (ca_file != NULL && SSL_CTX_load_verify_file(ssl, ca_file) != 1) {
        return error_set(e, ERRC_INVALID, "cannot read a PEM certificate from '%s'", ca_file);
    }
    return ERRC_OK;
}

static enum errc host_require(struct bench_tls_context *context, const char *host, struct error *e)
{
    X509_VERIFY_PARAM *checks = SSL_CTX_get0_param(context->ssl);
    if (X509_VERIFY_PARAM_set1_ip_asc(checks, host) == 1) {
        return ERRC_OK;
    }
    /* An empty name would switch the check off. */
    if (host[0] == '\0' || X509_VERIFY_PARAM_set1_host(checks, host, 0) != 1) {
        return error_set(e, ERRC_INVALID, "'%s' is not a host name", host);
    }
    context->server_name = host;
    return ERRC_OK;
}

struct bench_tls_context *bench_tls_context_create_for_self(void)
{
    struct bench_tls_context *context = mem_zalloc(sizeof(*context));
    context->ssl = SSL_CTX_new(TLS_client_method());
    ASSERT(context->ssl != NULL);
    (void)SSL_CTX_set_min_proto_version(context->ssl, TLS1_2_VERSION);
    (void)SSL_CTX_set_ciphersuites(context->ssl, CIPHER_SUITES);
    /* HTTP's framing detects a response that was cut short. */
    (void)SSL_CTX_set_options(context->ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    return context;
}

enum errc bench_tls_context_create(const char *host, const char *ca_file, struct bench_tls_context **ret_context, struct error *e)
{
    struct bench_tls_context *context = bench_tls_context_create_for_self();
    SSL_CTX_set_verify(context->ssl, SSL_VERIFY_PEER, NULL);
    enum errc rc = trust_load(context->ssl, ca_file, e);
    if (rc == ERRC_OK) {
        rc = host_require(context, host, e);
    }
    ERR_clear_error();
    if (rc != ERRC_OK) {
        bench_tls_context_destroy(context);
        return rc;
    }
    *ret_context = context;
    return ERRC_OK;
}

void bench_tls_context_destroy(struct bench_tls_context *context)
{
    if (context != NULL) {
        SSL_CTX_free(context->ssl);
        mem_free(context);
    }
}

struct bench_tls *bench_tls_create(const struct bench_tls_context *context, int fd)
{
    struct bench_tls *tls = mem_zalloc(sizeof(*tls));
    BIO *buffer = BIO_new(BIO_f_buffer());
    BIO *socket = BIO_new_socket(fd, BIO_NOCLOSE);
    tls->ssl = SSL_new(context->ssl);
    ASSERT(tls->ssl != NULL && buffer != NULL && socket != NULL);
    (void)BIO_set_buffer_size(buffer, SOCKET_BUFFER_BYTES); /* only slower without */
    (void)BIO_push(buffer, socket);
    SSL_set_bio(tls->ssl, buffer, buffer);
    if (context->server_name != NULL) {
        (void)SSL_set_tlsext_host_name(tls->ssl, (uintptr_t)context->server_name);
    }
    return tls;
}

void bench_tls_destroy(struct bench_tls *tls)
{
    if (tls != NULL) {
        SSL_free(tls->ssl);
        mem_free(tls);
    }
}

/* Empties the thread's error queue, which would otherwise be blamed on the next connection. */
static int error_take(const struct bench_tls *tls, int result)
{
    const int error = SSL_get_error(tls->ssl, result);
    ERR_clear_error();
    return error;
}

static const char *handshake_failure(const struct bench_tls *tls)
{
    const long verdict = SSL_get_verify_result(tls->ssl);
    switch (verdict) {
    case X509_V_OK:
        return "the TLS handshake failed (does this port use HTTPS?)";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        return "the server's certificate is from an unknown CA: give the CA's certificate with --ca FILE";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return "the server's certificate is for another host";
    default:
        return X509_verify_cert_error_string(verdict);
    }
}

enum bench_handshake bench_tls_handshake(struct bench_tls *tls, const char **ret_failure)
{
    switch (error_take(tls, SSL_connect(tls->ssl))) {
    case SSL_ERROR_NONE:
        return BENCH_HANDSHAKE_DONE;
    case SSL_ERROR_WANT_READ:
        return BENCH_HANDSHAKE_READS;
    case SSL_ERROR_WANT_WRITE:
        return BENCH_HANDSHAKE_WRITES;
    default:
        *ret_failure = handshake_failure(tls);
        return BENCH_HANDSHAKE_FAILED;
    }
}

static int errno_of(int error)
{
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        return EAGAIN;
    }
    return error == SSL_ERROR_SYSCALL ? ECONNRESET : EPROTO;
}

ssize_t bench_tls_send(struct bench_tls *tls, struct slice bytes)
{
    size_t sent = 0;
    if (SSL_write_ex(tls->ssl, bytes.data, bytes.len, &sent) == 1) {
        return (ssize_t)sent;
    }
    errno = errno_of(error_take(tls, 0));
    return -1;
}

int bench_tls_flush(struct bench_tls *tls)
{
    BIO *buffer = SSL_get_wbio(tls->ssl);
    if (BIO_flush(buffer) == 1) {
        return 0;
    }
    errno = BIO_should_retry(buffer) ? EAGAIN : ECONNRESET;
    return -1;
}

ssize_t bench_tls_receive(struct bench_tls *tls, uint8_t *target, size_t target_bytes)
{
    size_t got = 0;
    if (SSL_read_ex(tls->ssl, target, target_bytes, &got) == 1) {
        return (ssize_t)got;
    }
    const int error = error_take(tls, 0);
    errno = errno_of(error);
    return error == SSL_ERROR_ZERO_RETURN ? 0 : -1;
}

bool bench_tls_has_input(const struct bench_tls *tls)
{
    return SSL_pending(tls->ssl) > 0 || BIO_pending(SSL_get_rbio(tls->ssl)) > 0;
}
