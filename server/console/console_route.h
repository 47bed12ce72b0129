/* console_route - what a request to the console's origin asks for (docs/internals/console.md). Pure. */
#ifndef SERVER_CONSOLE_CONSOLE_ROUTE_H
#define SERVER_CONSOLE_CONSOLE_ROUTE_H

#include "common/http/http_request.h"

#define CONSOLE_SIGNED_HOST   "console.invalid"
#define CONSOLE_CALLBACK_PATH "/oauth_callback"

enum console_route_kind {
    CONSOLE_UNKNOWN,
    CONSOLE_FILE,
    CONSOLE_INFO,
    CONSOLE_S3,
    CONSOLE_DOWNLOAD,
    CONSOLE_AWS,
    CONSOLE_ADMIN,
    CONSOLE_ACTION,
};

struct console_route {
    enum console_route_kind kind;
    struct slice target; /* of a call: what is signed, beginning with a slash. Of a file: its path in console_assets.h */
};

struct console_route console_route_of(struct slice target);
/* Why a call may not be passed to its API; NULL: it may. What a link or a form can send reaches S3 only as a download. */
const char *console_route_refusal(enum console_route_kind kind, const struct http_request *http);

#endif
