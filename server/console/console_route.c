#include "server/console/console_route.h"

#include "gateway/s3/s3_request.h"
#include "server/admin/admin_gate.h"

struct console_route console_route_of(struct slice target)
{
    static const char *const calls[] = { [CONSOLE_S3] = "/api/s3?/",
                                         [CONSOLE_DOWNLOAD] = "/api/download?/",
                                         [CONSOLE_AWS] = "/api/aws?/",
                                         [CONSOLE_ADMIN] = "/api/admin?/",
                                         [CONSOLE_ACTION] = "/api/console?/" };
    for (enum console_route_kind kind = CONSOLE_S3; kind <= CONSOLE_ACTION; kind++) {
        if (slice_starts(target, slice_str(calls[kind]))) {
            return (struct console_route){ kind, slice_skip(target, strlen(calls[kind]) - 1) };
        }
    }
    const struct slice path = admin_target_path(target);
    if (slice_equal_str(path, "/") || slice_equal_str(path, CONSOLE_CALLBACK_PATH)) {
        return (struct console_route){ CONSOLE_FILE, slice_str("index.html") };
    }
    if (slice_starts(path, slice_str("/assets/"))) {
        return (struct console_route){ CONSOLE_FILE, slice_skip(path, 1) };
    }
    return (struct console_route){ slice_equal_str(path, "/api/info") ? CONSOLE_INFO : CONSOLE_UNKNOWN, SLICE_EMPTY };
}

const char *console_route_refusal(enum console_route_kind kind, const struct http_request *http)
{
    const bool is_post = slice_equal_str(http->method, "POST");
    if (slice_equal_str(http->method, "OPTIONS")) {
        return "The console does not accept requests from other origins.";
    }
    if (!is_post && (kind == CONSOLE_AWS || kind == CONSOLE_ACTION)) {
        return "This API must be called with POST.";
    }
    if (is_post && s3_name_starts(http_header_find(http, "Content-Type"), "multipart/form-data")) {
        return "The console does not accept form uploads. Use the S3 port.";
    }
    if (kind == CONSOLE_DOWNLOAD) {
        return NULL; /* the gateway decides, once it knows the operation */
    }
    if (kind != CONSOLE_ACTION && !slice_starts(http_header_find(http, "Authorization"), slice_str("AWS4-HMAC-SHA256 "))) {
        return "The console accepts only requests with Signature Version 4 in the Authorization header.";
    }
    return NULL;
}
