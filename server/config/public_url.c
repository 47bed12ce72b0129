#include "server/config/public_url.h"

#include "gateway/s3/s3_request.h"

#define DIGITS          "0123456789"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-._" DIGITS
#define HOST_BYTES_MAX  255
#define PORT_DIGITS_MAX 5
#define URL_BYTES_MAX   1024

static size_t span(struct slice text, const char *allowed)
{
    size_t len = 0;
    while (len < text.len && text.data[len] != '\0' && strchr(allowed, text.data[len]) != NULL) {
        len++;
    }
    return len;
}

static size_t host_length(struct slice authority)
{
    if (!slice_starts(authority, slice_str("["))) {
        return span(authority, NAME_CHARACTERS);
    }
    const size_t end = 1 + span(slice_skip(authority, 1), DIGITS "abcdefABCDEF:.");
    return end > 1 && end < authority.len && authority.data[end] == ']' ? end + 1 : 0;
}

struct slice public_url_host(struct slice authority)
{
    const size_t len = host_length(authority);
    if (len == 0 || len > HOST_BYTES_MAX) {
        return SLICE_EMPTY;
    }
    if (len == authority.len) {
        return authority;
    }
    const struct slice port = slice_skip(authority, len + 1);
    const bool has_port = authority.data[len] == ':' && port.len > 0 && port.len <= PORT_DIGITS_MAX && span(port, DIGITS) == port.len;
    return has_port ? slice_of(authority.data, len) : SLICE_EMPTY;
}

struct slice public_url_authority(const char *url)
{
    const bool is_tls = slice_starts(slice_str(url), slice_str("https://"));
    if (strlen(url) > URL_BYTES_MAX || (!is_tls && !slice_starts(slice_str(url), slice_str("http://")))) {
        return SLICE_EMPTY;
    }
    const char *start = url + strlen(is_tls ? "https://" : "http://");
    const struct slice authority = slice_of(start, strcspn(start, "/")), host = public_url_host(authority);
    const struct slice path = slice_str(start + authority.len);
    if (host.len == 0 || span(path, NAME_CHARACTERS "/~%:@+=") != path.len) {
        return SLICE_EMPTY;
    }
    return slice_equal_str(slice_skip(authority, host.len), is_tls ? ":443" : ":80") ? host : authority;
}

struct slice public_url_origin(const char *url)
{
    const struct slice authority = public_url_authority(url);
    return authority.len > 0 ? slice_of(url, (size_t)((const char *)authority.data - url) + authority.len) : SLICE_EMPTY;
}

bool public_url_is_origin(const char *url)
{
    const size_t len = public_url_origin(url).len;
    const char *path = strchr(url + len, '/');
    return len > 0 && (path == NULL || path[1] == '\0');
}

bool public_urls_share_origin(const char *a, const char *b)
{
    return a != NULL && b != NULL && s3_names_equal(public_url_origin(a), public_url_origin(b));
}
