#include "gateway/request/access/proxy_headers.h"

#include "gateway/access/policy/policy_value.h"
#include "gateway/s3/s3_request.h"

enum hop { HOP_UNREADABLE, HOP_TRUSTED, HOP_UNTRUSTED };

static enum hop hop_judge(const struct proxy_trust *trust, struct slice address)
{
    struct policy_range range;
    if (address.len == 0 || memchr(address.data, '/', address.len) != NULL || !policy_range_parse(address, &range)) {
        return HOP_UNREADABLE;
    }
    return policy_ranges_hold(slice_str(trust->ranges), range.address) ? HOP_TRUSTED : HOP_UNTRUSTED;
}

/* Some proxies write "192.0.2.1:4711" or "[2001:db8::1]:4711". */
static struct slice without_port(struct slice hop)
{
    if (hop.len == 0) {
        return hop;
    }
    const uint8_t *bracket = memchr(hop.data, ']', hop.len), *colon = memchr(hop.data, ':', hop.len);
    if (hop.data[0] == '[' && bracket != NULL) {
        return slice_of(hop.data + 1, (size_t)(bracket - hop.data) - 1);
    }
    if (colon != NULL && colon == memrchr(hop.data, ':', hop.len)) {
        return slice_of(hop.data, (size_t)(colon - hop.data));
    }
    return hop;
}

static struct slice last_item_take(struct slice *list)
{
    const uint8_t *comma = memrchr(list->data, ',', list->len);
    const struct slice item = comma != NULL ? slice_skip(*list, (size_t)(comma - list->data) + 1) : *list;
    list->len = comma != NULL ? (size_t)(comma - list->data) : 0;
    return s3_trim(item);
}

/* Each proxy appends its peer. Whatever stands before the last untrusted hop may have been written by the client. */
static void address_find(const struct proxy_trust *trust, struct http_request *http)
{
    for (size_t i = http->header_count; i-- > 0;) {
        if (!s3_names_equal(http->headers[i].name, slice_str(trust->address_header))) {
            continue;
        }
        for (struct slice list = http->headers[i].value; list.len > 0;) {
            const struct slice address = without_port(last_item_take(&list));
            const enum hop hop = hop_judge(trust, address);
            if (hop != HOP_UNREADABLE) {
                http->forwarded_address = address;
            }
            if (hop != HOP_TRUSTED) {
                return;
            }
        }
    }
}

/* Every hop must have used TLS. A proxy that appends thus cannot be overruled by the client's own header. */
static bool all_hops_use_tls(const struct http_request *http)
{
    bool is_reported = false;
    for (size_t i = 0; i < http->header_count; i++) {
        if (!s3_name_equal(http->headers[i].name, "x-forwarded-proto")) {
            continue;
        }
        for (struct slice list = http->headers[i].value; list.len > 0; is_reported = true) {
            if (!s3_name_equal(last_item_take(&list), "https")) {
                return false;
            }
        }
    }
    return is_reported || http->is_tls;
}

void proxy_headers_apply(const struct proxy_trust *trust, struct http_request *http)
{
    http->client_uses_tls = http->is_tls;
    if (trust->ranges == NULL || hop_judge(trust, http_client_address(http)) != HOP_TRUSTED) {
        return;
    }
    http->client_uses_tls = all_hops_use_tls(http);
    if (trust->address_header != NULL) {
        address_find(trust, http);
    }
}
