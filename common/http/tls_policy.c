#include "common/http/tls_policy.h"

#include "common/base/codec.h"

#include <openssl/ssl.h>

#define SEPARATORS       ",: "
#define SELECTABLE_TLS12 "HIGH:!aNULL:!kDHE:!PSK:!SRP"

struct cipher_lists { /* in OpenSSL's syntax, without a terminator */
    struct enc tls12;
    struct enc tls13;
};

static void list_add(struct enc *list, const SSL_CIPHER *cipher)
{
    const char *name = SSL_CIPHER_get_name(cipher);
    enc_raw(list, ":", list->len > 0 ? 1 : 0);
    enc_raw(list, name, strlen(name));
}

static const char *list_end(struct enc *list)
{
    enc_raw(list, "", 1);
    return (const char *)list->data;
}

static void system_ciphers_add(struct enc *list, const SSL_CTX *context, int key_exchange)
{
    STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        if (SSL_CIPHER_get_kx_nid(sk_SSL_CIPHER_value(ciphers, i)) == key_exchange) {
            list_add(list, sk_SSL_CIPHER_value(ciphers, i));
        }
    }
}

static const SSL_CIPHER *cipher_find(const SSL_CTX *catalog, struct slice name)
{
    STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(catalog);
    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(ciphers, i);
        if (slice_equal_str(name, SSL_CIPHER_get_name(cipher)) || slice_equal_str(name, SSL_CIPHER_standard_name(cipher))) {
            return cipher;
        }
    }
    return NULL;
}

/* OpenSSL itself would skip a misspelled name without a word. */
static enum errc names_sort(const SSL_CTX *catalog, const char *names, struct cipher_lists *lists, struct error *e)
{
    do {
        const struct slice name = slice_of(names, strcspn(names, SEPARATORS));
        const SSL_CIPHER *cipher = cipher_find(catalog, name);
        if (cipher == NULL) {
            return error_set(e, ERRC_INVALID,
                             "--tls-ciphers: '%.*s' is not a supported cipher; give names such as ECDHE-RSA-AES128-GCM-SHA256",
                             (int)name.len, names);
        }
        list_add(SSL_CIPHER_get_kx_nid(cipher) == NID_kx_any ? &lists->tls13 : &lists->tls12, cipher);
        names += name.len + strspn(names + name.len, SEPARATORS);
    } while (*names != '\0');
    return ERRC_OK;
}

static enum errc names_read(const char *names, struct cipher_lists *lists, struct error *e)
{
    SSL_CTX *catalog = SSL_CTX_new(TLS_server_method());
    if (catalog == NULL || SSL_CTX_set_cipher_list(catalog, SELECTABLE_TLS12) != 1) {
        SSL_CTX_free(catalog);
        return error_set(e, ERRC_INVALID, "--tls-ciphers: OpenSSL cannot list its ciphers");
    }
    const enum errc rc = names_sort(catalog, names, lists, e);
    SSL_CTX_free(catalog);
    return rc;
}

static enum errc key_check(const SSL_CTX *context, struct error *e)
{
    const EVP_PKEY *key = SSL_CTX_get0_privatekey(context);
    if (key == NULL) {
        return ERRC_OK;
    }
    const bool is_rsa = EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "RSA-PSS") == 1;
    STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        if (SSL_CIPHER_get_auth_nid(sk_SSL_CIPHER_value(ciphers, i)) == (is_rsa ? NID_auth_rsa : NID_auth_ecdsa)) {
            return ERRC_OK;
        }
    }
    return error_set(e, ERRC_INVALID, "--tls-ciphers: none of the TLS 1.2 ciphers works with the certificate's %s key",
                     is_rsa ? "RSA" : "ECDSA");
}

/* OpenSSL calls this after it has chosen the version, and before it chooses a cipher of TLS 1.2. */
static int tls12_order_impose(SSL *ssl, void *data)
{
    (void)data;
    if (SSL_version(ssl) == TLS1_2_VERSION) {
        (void)SSL_set_options(ssl, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    }
    return 1;
}

static enum errc tls12_ciphers_set(SSL_CTX *context, struct enc *list, struct error *e)
{
    const bool is_named = list->len > 0;
    if (SSL_CTX_get_min_proto_version(context) == TLS1_3_VERSION) {
        return is_named ? error_set(e, ERRC_INVALID, "--tls-ciphers names ciphers of TLS 1.2, which --tls-min-version 1.3 turns off")
                        : ERRC_OK;
    }
    if (!is_named) {
        system_ciphers_add(list, context, NID_kx_ecdhe);
        system_ciphers_add(list, context, NID_kx_rsa); /* for clients that have nothing better */
        SSL_CTX_set_cert_cb(context, tls12_order_impose, NULL);
    }
    if (SSL_CTX_set_cipher_list(context, list_end(list)) != 1) {
        return error_set(e, ERRC_INVALID, "this system allows no usable TLS 1.2 cipher: give --tls-ciphers or --tls-min-version 1.3");
    }
    return is_named ? key_check(context, e) : ERRC_OK;
}

static enum errc ciphers_set(SSL_CTX *context, const char *names, struct cipher_lists *lists, struct error *e)
{
    if (names != NULL) {
        const enum errc rc = names_read(names, lists, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        (void)SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    }
    if (lists->tls13.len > 0 && SSL_CTX_set_ciphersuites(context, list_end(&lists->tls13)) != 1) {
        return error_set(e, ERRC_INVALID, "--tls-ciphers: OpenSSL refuses the ciphers of TLS 1.3");
    }
    return tls12_ciphers_set(context, &lists->tls12, e);
}

enum errc tls_policy_apply(struct tls_policy policy, SSL_CTX *context, struct error *e)
{
    const bool allows_tls12 = policy.min_version == NULL || strcmp(policy.min_version, "1.2") == 0;
    if (!allows_tls12 && strcmp(policy.min_version, "1.3") != 0) {
        return error_set(e, ERRC_INVALID, "--tls-min-version must be 1.2 or 1.3, not '%s'", policy.min_version);
    }
    (void)SSL_CTX_set_min_proto_version(context, allows_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
    struct cipher_lists lists = { ENC_INIT, ENC_INIT };
    const enum errc rc = ciphers_set(context, policy.ciphers, &lists, e);
    enc_free(&lists.tls12);
    enc_free(&lists.tls13);
    return rc;
}

enum errc tls_policy_check(struct tls_policy policy, struct error *e)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (context == NULL) {
        return error_set(e, ERRC_INVALID, "cannot create a TLS context");
    }
    const enum errc rc = tls_policy_apply(policy, context, e);
    SSL_CTX_free(context);
    return rc;
}
