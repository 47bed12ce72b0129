/* Fuzz target: the headers of proxies. The input is what a client wrote; whatever it is, it cannot overrule what the proxy appends. */
#include "gateway/request/access/proxy_headers.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct proxy_trust trust = { "10.0.0.0/8,fd00::/8", "X-Forwarded-For" };
    const struct http_header headers[] = {
        { slice_str("x-forwarded-for"), slice_of(data, size) },
        { slice_str("x-forwarded-proto"), slice_of(data, size) },
        { slice_str("x-forwarded-for"), slice_str("192.0.2.7, 10.0.0.2") },
        { slice_str("x-forwarded-proto"), slice_str("http") },
    };
    struct http_request passed_on = { .peer = "10.0.0.1:4711", .headers = headers, .header_count = 2 };
    struct http_request appended = { .peer = "10.0.0.1:4711", .headers = headers, .header_count = 4 };
    proxy_headers_apply(&trust, &passed_on);
    proxy_headers_apply(&trust, &appended);
    if (http_client_address(&passed_on).len >= HTTP_PEER_TEXT_BYTES || appended.client_uses_tls ||
        !slice_equal_str(http_client_address(&appended), "192.0.2.7")) {
        abort();
    }
    return 0;
}
