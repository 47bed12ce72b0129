#include "features/remote/http/url_parts.h"

#include "common/base/mem.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

/* NULL: the URL has no such part. */
static char *part_copy(CURLU *url, CURLUPart which, unsigned flags)
{
    char *part = NULL;
    char *copy = curl_url_get(url, which, &part, flags) == CURLUE_OK ? mem_strdup(part) : NULL;
    curl_free(part);
    return copy;
}

static bool part_exists(CURLU *url, CURLUPart which)
{
    char *part = part_copy(url, which, 0);
    const bool exists = part != NULL;
    mem_free(part);
    return exists;
}

bool url_parts_read(const char *text, struct url_parts *ret)
{
    CURLU *url = curl_url();
    (void)curl_url_set(url, CURLUPART_URL, text, CURLU_NON_SUPPORT_SCHEME); /* after a failure it has no parts */
    char *port = part_copy(url, CURLUPART_PORT, 0);
    *ret = (struct url_parts){ .scheme = part_copy(url, CURLUPART_SCHEME, 0),
                               .host = part_copy(url, CURLUPART_HOST, 0),
                               .path = part_copy(url, CURLUPART_PATH, CURLU_URLDECODE),
                               .port = port != NULL ? (unsigned)strtoul(port, NULL, 10) : 0,
                               .has_user = part_exists(url, CURLUPART_USER),
                               .has_query = part_exists(url, CURLUPART_QUERY) };
    mem_free(port);
    curl_url_cleanup(url);
    if (ret->host != NULL && ret->host[0] == '[') {
        char *bare = mem_strndup(ret->host + 1, strlen(ret->host) - 2);
        mem_free(ret->host);
        ret->host = bare;
    }
    return ret->scheme != NULL && ret->host != NULL && ret->path != NULL;
}

void url_parts_end(struct url_parts *parts)
{
    mem_free(parts->scheme);
    mem_free(parts->host);
    mem_free(parts->path);
}

bool url_is_proxy(const char *text)
{
    struct url_parts parts;
    const bool is_proxy = url_parts_read(text, &parts) && (strcmp(parts.scheme, "http") == 0 || strcmp(parts.scheme, "https") == 0) &&
                          parts.port != 0 && strcmp(parts.path, "/") == 0 && !parts.has_query;
    url_parts_end(&parts);
    return is_proxy;
}
