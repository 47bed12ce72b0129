/*
 * http_client_chain - the certificates that a client has shown. The handshake proves that he has the key of the first, and nothing else:
 * who reads them decides whom to believe.
 */
#ifndef COMMON_HTTP_HTTP_CLIENT_CHAIN_H
#define COMMON_HTTP_HTTP_CLIENT_CHAIN_H

#include "common/base/slice.h"

struct http_request;
struct http_tls;
struct ssl_ctx_st;

/* Before it serves. A client without a certificate is served all the same. */
void http_tls_ask_clients(struct http_tls *tls);
/* DER, one after the other, his own first; empty: none. Lives as long as the request. Thread: any. */
struct slice http_client_chain(const struct http_request *req);

/* For http_tls. */
void http_client_chain_ask(struct ssl_ctx_st *ctx);

#endif
