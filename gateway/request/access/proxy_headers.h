/* proxy_headers - the client's address and scheme, as a proxy that the operator trusts reports them. Pure. */
#ifndef GATEWAY_REQUEST_ACCESS_PROXY_HEADERS_H
#define GATEWAY_REQUEST_ACCESS_PROXY_HEADERS_H

#include "common/http/http_request.h"

struct proxy_trust {
    const char *ranges;         /* of the proxies' addresses, separated by commas. NULL: there are none */
    const char *address_header; /* NULL: they do not report addresses */
};

/* Sets the request's forwarded_address and client_uses_tls, once. */
void proxy_headers_apply(const struct proxy_trust *trust, struct http_request *http);

#endif
