#include "server/console/console_files.h"

#include "common/base/assert.h"
#include "common/base/gzip.h"
#include "common/base/mem.h"
#include "server/console/console_assets.h"

#include <pthread.h>

static struct enc *unpacked_assets; /* in the order of console_assets; kept until the process ends */

static const struct console_asset *asset_find(struct slice path)
{
    for (size_t i = 0; i < console_asset_count; i++) {
        if (slice_equal_str(path, console_assets[i].path)) {
            return &console_assets[i];
        }
    }
    return NULL;
}

/* A policy cannot name an IPv6 address or a host with an underscore, so it then allows the port on any host. */
static const char *policy_source(struct arena *arena, const char *url)
{
    if (strpbrk(url, "[_") == NULL) {
        return url;
    }
    const char *port = strrchr(url, ':');
    return arena_format(arena, "%.*s://*%s", (int)strcspn(url, ":"), url, strpbrk(port, "]/") == NULL ? port : "");
}

static const char *policy_text(struct arena *arena, const char *s3_url)
{
    const char *s3 = policy_source(arena, s3_url);
    return arena_format(
        arena,
        "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self' data: %s; media-src 'self' %s; "
        "frame-src 'self' %s; connect-src 'self' %s; form-action 'self' %s; base-uri 'none'; frame-ancestors 'none'; "
        "require-trusted-types-for 'script'; trusted-types 'none'",
        s3, s3, s3, s3, s3);
}

static bool bytes_append(void *out, struct slice bytes)
{
    enc_raw(out, bytes.data, bytes.len);
    return true;
}

static void assets_unpack(void)
{
    unpacked_assets = mem_zalloc(console_asset_count * sizeof(*unpacked_assets));
    for (size_t i = 0; i < console_asset_count; i++) {
        const bool is_intact =
            gzip_unpack(slice_of(console_assets[i].gzip, console_assets[i].gzip_bytes), bytes_append, &unpacked_assets[i]);
        ASSERT(is_intact);
    }
}

/* Anyone can ask for these, so all requests share one copy. */
static struct slice asset_unpacked(const struct console_asset *asset)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, assets_unpack);
    return enc_slice(&unpacked_assets[asset - console_assets]);
}

bool console_files_serve(struct http_request *http, struct slice path, const char *s3_url)
{
    const struct console_asset *asset = asset_find(path);
    if (asset == NULL) {
        return false;
    }
    const struct slice packed = slice_of(asset->gzip, asset->gzip_bytes), accepted = http_header_find(http, "Accept-Encoding");
    const struct http_header headers[] = {
        { slice_str("Content-Type"), slice_str(asset->content_type) },
        { slice_str("Cache-Control"), slice_str(slice_starts(path, slice_str("assets/")) ? "max-age=31536000, immutable" : "no-store") },
        { slice_str("Content-Security-Policy"), slice_str(policy_text(&http->arena, s3_url)) },
        { slice_str("X-Content-Type-Options"), slice_str("nosniff") },
        { slice_str("Referrer-Policy"), slice_str("no-referrer") },
        { slice_str("Vary"), slice_str("Accept-Encoding") },
        { slice_str("Content-Encoding"), slice_str("gzip") }, /* must be the last */
    };
    struct http_response response = { .status = 200, .headers = headers, .header_count = sizeof(headers) / sizeof(headers[0]) };
    if (accepted.len > 0 && memmem(accepted.data, accepted.len, "gzip", strlen("gzip")) != NULL) {
        http_respond_whole(http, &response, (struct http_part){ packed, NULL });
    } else {
        response.header_count--;
        http_respond_whole(http, &response, (struct http_part){ asset_unpacked(asset), NULL });
    }
    return true;
}
