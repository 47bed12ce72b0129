#include "common/http/http_tls.h"

#include "common/base/mem.h"
#include "common/http/http_client_chain.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PEM_LOOK_BYTES  32768
#define PEM_CERTIFICATE "CERTIFICATE-----"
#define PEM_KEY         "PRIVATE KEY-----"

#define SECURITY_LEVEL_128_BITS 3
#define CIPHER_ID_BASE          0x03000000u /* OpenSSL adds this to the two bytes on the wire */

struct http_tls {
    char *cert_path;
    char *key_path;
    struct tls_policy policy;
    bool asks_clients;
    pthread_mutex_t lock; /* guards ctx */
    SSL_CTX *ctx;
};

static int select_alpn(SSL *ssl, const unsigned char **ret, unsigned char *ret_len, const unsigned char *offered,
                       unsigned int offered_len, void *data)
{
    static const unsigned char ours[] = "\x08http/1.1";
    unsigned char *selected;
    (void)ssl;
    (void)data;
    if (SSL_select_next_proto(&selected, ret_len, ours, sizeof(ours) - 1, offered, offered_len) !=
        OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    *ret = selected;
    return SSL_TLSEXT_ERR_OK;
}

/* A system that sets an order of its own, omits the cipher or demands more than 128 bits is not overruled. */
static bool policy_allows_aes_128(const SSL *ssl)
{
    if ((SSL_get_options(ssl) & SSL_OP_CIPHER_SERVER_PREFERENCE) != 0 || SSL_get_security_level(ssl) > SECURITY_LEVEL_128_BITS) {
        return false;
    }
    STACK_OF(SSL_CIPHER) *allowed = SSL_get_ciphers(ssl);
    for (int i = 0; i < sk_SSL_CIPHER_num(allowed); i++) {
        if (SSL_CIPHER_get_id(sk_SSL_CIPHER_value(allowed, i)) == TLS1_3_CK_AES_128_GCM_SHA256) {
            return true;
        }
    }
    return false;
}

/* A client that lists ChaCha20 first probably has no AES instructions. */
static bool client_would_get_aes_256_but_offers_128(SSL *ssl)
{
    const unsigned char *offered = NULL;
    const size_t len = SSL_client_hello_get0_ciphers(ssl, &offered);
    bool is_aes_256_first = false;
    for (size_t at = 0; at + 2 <= len; at += 2) {
        const uint32_t id = CIPHER_ID_BASE | (uint32_t)offered[at] << 8 | offered[at + 1];
        if (id == TLS1_3_CK_AES_128_GCM_SHA256) {
            return is_aes_256_first;
        }
        if (id == TLS1_3_CK_CHACHA20_POLY1305_SHA256 && !is_aes_256_first) {
            return false;
        }
        is_aes_256_first = is_aes_256_first || id == TLS1_3_CK_AES_256_GCM_SHA384;
    }
    return false;
}

/* OpenSSL's clients list AES-256 first, which is slower. SSL_OP_CIPHER_SERVER_PREFERENCE would also change the choice of groups,
 * of signatures and of the ciphers of TLS 1.2. */
static int on_client_hello(SSL *ssl, int *ret_alert, void *data)
{
    (void)data;
    if (client_would_get_aes_256_but_offers_128(ssl) && policy_allows_aes_128(ssl) &&
        SSL_set_ciphersuites(ssl, TLS1_3_RFC_AES_128_GCM_SHA256) != 1) {
        *ret_alert = SSL_AD_INTERNAL_ERROR;
        return SSL_CLIENT_HELLO_ERROR;
    }
    return SSL_CLIENT_HELLO_SUCCESS;
}

/* An encrypted key is refused: nobody is there to type. */
static int no_passphrase(char *buffer, int capacity, int writing, void *data)
{
    (void)buffer;
    (void)capacity;
    (void)writing;
    *(bool *)data = true;
    return -1;
}

static enum errc tls_error(struct error *e, const char *what, const char *path)
{
    char reason[160];
    ERR_error_string_n(ERR_get_error(), reason, sizeof(reason));
    ERR_clear_error();
    return error_set(e, ERRC_INVALID, "%s '%s': %s", what, path, reason);
}

static bool file_has(const char *path, const char *label)
{
    char bytes[PEM_LOOK_BYTES];
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    const size_t len = fread(bytes, 1, sizeof(bytes), file);
    const bool has_label = memmem(bytes, len, label, strlen(label)) != NULL;
    (void)fclose(file); /* it was only read */
    mem_wipe(bytes, len);
    return has_label;
}

static enum errc certificate_refuse(const struct http_tls *tls, struct error *e)
{
    if (access(tls->cert_path, R_OK) != 0) {
        return error_set(e, ERRC_INVALID, "cannot read the certificate '%s': %s", tls->cert_path, strerror(errno));
    }
    if (file_has(tls->cert_path, PEM_CERTIFICATE)) {
        return tls_error(e, "cannot use the certificate", tls->cert_path);
    }
    if (file_has(tls->cert_path, PEM_KEY) && file_has(tls->key_path, PEM_CERTIFICATE)) {
        return error_set(e, ERRC_INVALID, "--tls-cert and --tls-key are swapped: '%s' is the private key and '%s' is the certificate",
                         tls->cert_path, tls->key_path);
    }
    return error_set(e, ERRC_INVALID, "--tls-cert: '%s' holds no certificate in PEM format", tls->cert_path);
}

static enum errc mismatch_refuse(const struct http_tls *tls, struct error *e)
{
    return error_set(e, ERRC_INVALID, "the key '%s' does not belong to the first certificate in '%s'", tls->key_path, tls->cert_path);
}

static enum errc key_refuse(const struct http_tls *tls, struct error *e)
{
    if (access(tls->key_path, R_OK) != 0) {
        return error_set(e, ERRC_INVALID, "cannot read the key '%s': %s", tls->key_path, strerror(errno));
    }
    if (!file_has(tls->key_path, PEM_KEY)) {
        return error_set(e, ERRC_INVALID, "--tls-key: '%s' holds no private key in PEM format", tls->key_path);
    }
    return ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_X509 ? mismatch_refuse(tls, e) : tls_error(e, "cannot use the key", tls->key_path);
}

static enum errc tls_load(const struct http_tls *tls, SSL_CTX **ret_ctx, struct error *e)
{
    bool is_encrypted = false;
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    if (ctx == NULL) {
        return tls_error(e, "cannot create a TLS context for", tls->cert_path);
    }
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_client_hello_cb(ctx, on_client_hello, NULL);
    SSL_CTX_set_alpn_select_cb(ctx, select_alpn, NULL);
    SSL_CTX_set_default_passwd_cb(ctx, no_passphrase);
    SSL_CTX_set_default_passwd_cb_userdata(ctx, &is_encrypted);
    enum errc rc = ERRC_OK;
    if (SSL_CTX_use_certificate_chain_file(ctx, tls->cert_path) != 1) {
        rc = certificate_refuse(tls, e);
    } else if (SSL_CTX_use_PrivateKey_file(ctx, tls->key_path, SSL_FILETYPE_PEM) != 1) {
        rc = is_encrypted ? error_set(e, ERRC_INVALID, "the key '%s' is encrypted: give one without a passphrase", tls->key_path)
                          : key_refuse(tls, e);
    } else if (SSL_CTX_check_private_key(ctx) != 1) {
        rc = mismatch_refuse(tls, e);
    } else {
        rc = tls_policy_apply(tls->policy, ctx, e);
    }
    if (rc != ERRC_OK) {
        ERR_clear_error();
        SSL_CTX_free(ctx);
        return rc;
    }
    SSL_CTX_set_default_passwd_cb_userdata(ctx, NULL);
    if (tls->asks_clients) {
        http_client_chain_ask(ctx);
    }
    *ret_ctx = ctx;
    return ERRC_OK;
}

enum errc http_tls_open(const char *cert_path, const char *key_path, struct tls_policy policy, struct http_tls **ret_tls, struct error *e)
{
    struct http_tls *tls = mem_zalloc(sizeof(*tls));
    tls->cert_path = mem_strdup(cert_path);
    tls->key_path = mem_strdup(key_path);
    tls->policy = policy;
    (void)pthread_mutex_init(&tls->lock, NULL);
    enum errc rc = tls_load(tls, &tls->ctx, e);
    if (rc != ERRC_OK) {
        http_tls_close(tls);
        return rc;
    }
    *ret_tls = tls;
    return ERRC_OK;
}

const char *http_tls_certificate_path(const struct http_tls *tls)
{
    return tls->cert_path;
}

void http_tls_ask_clients(struct http_tls *tls)
{
    tls->asks_clients = true;
    http_client_chain_ask(tls->ctx);
}

enum errc http_tls_reload(struct http_tls *tls, struct error *e)
{
    SSL_CTX *fresh;
    enum errc rc = tls_load(tls, &fresh, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    (void)pthread_mutex_lock(&tls->lock);
    SSL_CTX *old = tls->ctx;
    tls->ctx = fresh;
    (void)pthread_mutex_unlock(&tls->lock);
    SSL_CTX_free(old);
    return ERRC_OK;
}

struct ssl_ctx_st *http_tls_get(struct http_tls *tls)
{
    (void)pthread_mutex_lock(&tls->lock);
    SSL_CTX *ctx = tls->ctx;
    (void)SSL_CTX_up_ref(ctx);
    (void)pthread_mutex_unlock(&tls->lock);
    return ctx;
}

int64_t http_tls_expiry_s(struct http_tls *tls)
{
    struct tm end;
    SSL_CTX *ctx = http_tls_get(tls);
    const bool is_read = ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(ctx)), &end) == 1;
    SSL_CTX_free(ctx);
    return is_read ? (int64_t)timegm(&end) : 0;
}

void http_tls_close(struct http_tls *tls)
{
    if (tls == NULL) {
        return;
    }
    SSL_CTX_free(tls->ctx);
    (void)pthread_mutex_destroy(&tls->lock);
    mem_free(tls->cert_path);
    mem_free(tls->key_path);
    mem_free(tls);
}
