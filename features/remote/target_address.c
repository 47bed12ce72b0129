#include "features/remote/target_address.h"

#include <netdb.h>
#include <stddef.h>

bool target_address_allowed(const char *forbidden, const struct sockaddr *address)
{
    return address_filter_refusal((struct address_filter){ .forbidden = forbidden }, address) == NULL;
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
