#include "features/remote/http/address_filter.h"

#include "gateway/access/policy/policy_value.h"

#include <netinet/in.h>

#define SPECIAL_V4                                                                                                                         \
    "0.0.0.0/8,10.0.0.0/8,100.64.0.0/10,127.0.0.0/8,169.254.0.0/16,172.16.0.0/12,192.0.0.0/24,192.168.0.0/16,198.18.0.0/15,224.0.0.0/3"
#define GLOBAL_V6  "2000::/3"
#define TUNNELS_V6 "2001::/32,2002::/16" /* they embed an IPv4 address */

bool address_is_public(const uint8_t address[16])
{
    static const uint8_t v4_prefix[12] = { [10] = 0xff, [11] = 0xff };
    if (memcmp(address, v4_prefix, sizeof(v4_prefix)) == 0) {
        return !policy_ranges_hold(slice_str(SPECIAL_V4), address);
    }
    return policy_ranges_hold(slice_str(GLOBAL_V6), address) && !policy_ranges_hold(slice_str(TUNNELS_V6), address);
}

const char *address_filter_refusal(struct address_filter filter, const struct sockaddr *address)
{
    uint8_t bytes[16] = { [10] = 0xff, [11] = 0xff };
    if (address->sa_family == AF_INET) {
        memcpy(bytes + 12, &((const struct sockaddr_in *)(const void *)address)->sin_addr, 4);
    } else if (address->sa_family == AF_INET6) {
        memcpy(bytes, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr, 16);
    }
    if (filter.public_only && !address_is_public(bytes)) {
        return "its address is not public, and the provider does not belong to root's account";
    }
    if (filter.forbidden != NULL && policy_ranges_hold(slice_str(filter.forbidden), bytes)) {
        return ADDRESS_FORBIDDEN_TEXT;
    }
    return NULL;
}
