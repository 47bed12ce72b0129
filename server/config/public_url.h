/* public_url - addresses that are shown to browsers. What passes these checks is safe in a header and in a page's policy. Pure. */
#ifndef SERVER_CONFIG_PUBLIC_URL_H
#define SERVER_CONFIG_PUBLIC_URL_H

#include "common/base/slice.h"

/* The host of "HOST[:PORT]", with the brackets of an IPv6 address. Empty: the text has another form. */
struct slice public_url_host(struct slice authority);
/* The "HOST[:PORT]" of "http(s)://HOST[:PORT][/PATH]", without a default port, as a browser sends it. Empty: another form. */
struct slice public_url_authority(const char *url);
/* The same with its scheme. */
struct slice public_url_origin(const char *url);
bool public_url_is_origin(const char *url);                  /* valid, and without a path */
bool public_urls_share_origin(const char *a, const char *b); /* NULL shares none */

#endif
