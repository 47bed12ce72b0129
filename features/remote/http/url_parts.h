/*
 * url_parts - splits a URL of any scheme with the parser that the HTTP client uses. Pure.
 */
#ifndef FEATURES_REMOTE_HTTP_URL_PARTS_H
#define FEATURES_REMOTE_HTTP_URL_PARTS_H

#include <stdbool.h>

#define PROXY_URL_FORM "http[s]://[USER:PASSWORD@]HOST:PORT"

struct url_parts {
    char *scheme;
    char *host;    /* an IPv6 address has no brackets */
    char *path;    /* decoded; it begins with a slash */
    unsigned port; /* 0: not given */
    bool has_user, has_query;
};

/* False: the text is not a URL. Call url_parts_end() in any case. */
bool url_parts_read(const char *text, struct url_parts *ret);
void url_parts_end(struct url_parts *parts);
bool url_is_proxy(const char *text); /* it has PROXY_URL_FORM */

#endif
