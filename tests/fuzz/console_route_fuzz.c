/* Fuzz target: targets, hosts and URLs of the console. Nothing that is accepted can end a header, a JSON string or a policy's directive. */
#include "common/base/mem.h"
#include "server/config/public_url.h"
#include "server/console/console_route.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void plain_check(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || strchr("\"';,*\\", text.data[i]) != NULL) {
            abort();
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct console_route route = console_route_of(slice_of(data, size));
    if (route.kind >= CONSOLE_S3 && (route.target.data[0] != '/' || route.target.data + route.target.len != data + size)) {
        abort();
    }
    plain_check(public_url_host(slice_of(data, size)));
    char *url = mem_strndup(size > 0 ? (const char *)data : "", size);
    if (public_url_origin(url).len > 0) {
        plain_check(slice_str(url));
    }
    mem_free(url);
    return 0;
}
