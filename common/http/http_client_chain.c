#include "common/http/http_client_chain.h"

#include "common/base/codec.h"
#include "common/http/http_conn.h"

#include <openssl/ssl.h>

#define CHAIN_BYTES_MAX 16384

/* A request is read only after the handshake has succeeded. */
static int on_chain(X509_STORE_CTX *shown, void *data)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(shown, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct enc *kept = SSL_get_app_data(ssl);                     /* set by https_session.c */
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_untrusted(shown); /* as it came: his own first */
    (void)data;
    enc_reset(kept);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        uint8_t *der = NULL;
        const int len = i2d_X509(sk_X509_value(chain, i), &der);
        if (len <= 0) {
            return 0;
        }
        enc_raw(kept, der, (size_t)len);
        OPENSSL_free(der);
    }
    return 1;
}

/* A session that is resumed shows no chain: none is. */
void http_client_chain_ask(struct ssl_ctx_st *ctx)
{
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(ctx, on_chain, NULL);
    (void)SSL_CTX_set_max_cert_list(ctx, CHAIN_BYTES_MAX);
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_num_tickets(ctx, 0);
}

struct slice http_client_chain(const struct http_request *req)
{
    return ((const struct http_exchange *)req)->client_chain; /* it is the first member */
}
