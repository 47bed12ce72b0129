#include "journal/targets/target_address.h"

#include "gateway/access/policy_value.h"

#include <netdb.h>
#include <netinet/in.h>

bool target_address_allowed(const char *forbidden, const struct sockaddr *address)
{
    uint8_t bytes[16] = { [10] = 0xff, [11] = 0xff };
    if (address->sa_family == AF_INET) {
        memcpy(bytes + 12, &((const struct sockaddr_in *)(const void *)address)->sin_addr, 4);
    } else if (address->sa_family == AF_INET6) {
        memcpy(bytes, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr, 16);
    }
    return forbidden == NULL || !policy_ranges_hold(slice_str(forbidden), bytes);
}

enum errc target_address_check(const char *forbidden, const char *host, struct error *e)
{
    struct addrinfo *all = NULL;
    bool allowed = true;
    int failed = forbidden != NULL ? getaddrinfo(host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &all) : 0;
    if (failed != 0) {
        return error_set(e, ERRC_UNAVAILABLE, "%s: %s", host, gai_strerror(failed));
    }
    for (const struct addrinfo *one = all; one != NULL; one = one->ai_next) {
        allowed = allowed && target_address_allowed(forbidden, one->ai_addr);
    }
    if (all != NULL) {
        freeaddrinfo(all);
    }
    return allowed ? ERRC_OK : error_set(e, ERRC_DENIED, TARGET_FORBIDDEN_TEXT);
}
