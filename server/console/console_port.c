#include "server/console/console_port.h"

#include "common/base/assert.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "server/admin/admin_api.h"
#include "server/cluster/gateway_readiness.h"
#include "server/config/public_url.h"
#include "server/console/console_actions.h"
#include "server/console/console_files.h"
#include "server/console/console_route.h"
#include "server/s3_port/query_door.h"
#include "server/server.h"

#include <ctype.h>
#include <inttypes.h>

#define BROWSER_HOST_HEADER "X-Cairn-Browser-Host" /* the real Host of a call */
#define ADDRESS_CHECK_TARGET "/?cairn-address-check"
#define STORE_MARK_BYTES     8

struct console_port {
    struct server *server;
    atomic_bool is_open;
    char store_mark[2 * STORE_MARK_BYTES + 1]; /* the same at all gateways of one store; set before is_open */
    struct server_address address, s3_address; /* with the ports that they got; set before is_open */
};

/* `body` is static or in the request's arena. */
static void reply(struct http_request *http, unsigned status, const char *header, const char *value, const char *body)
{
    const struct http_header field = { slice_str(header), slice_str(value) };
    const struct http_response response = { .status = status, .headers = &field, .header_count = 1 };
    http->is_sandboxed = true;
    http_respond_whole(http, &response, (struct http_part){ slice_str(body), NULL });
}

/* The texts must need no escaping. */
static void refuse(struct http_request *http, unsigned status, const char *code, const char *text)
{
    reply(http, status, "Content-Type", "application/json", arena_format(&http->arena, "{\"code\":\"%s\",\"error\":\"%s\"}", code, text));
}

/* ---- addresses ---- */

static bool is_loopback(struct slice host)
{
    return slice_starts(host, slice_str("127.")) || slice_equal_str(host, "::1") || slice_equal_str(host, "[::1]") ||
           slice_equal_str(host, "localhost");
}

static struct slice browser_host(const struct http_request *http)
{
    const struct slice host = http_header_find(http, "Host");
    return public_url_host(slice_equal_str(host, CONSOLE_SIGNED_HOST) ? http_header_find(http, BROWSER_HOST_HEADER) : host);
}

/* The name that led the browser to one port also leads it to the other, unless that one listens on another interface. */
static const char *listener_url(const struct console_port *console, const struct server_address *address, struct slice host,
                                struct arena *arena)
{
    const char *scheme = console->server->tls != NULL ? "https" : "http";
    const bool name_fits = server_address_is_any(address) || is_loopback(slice_str(address->host)) ||
                           strcmp(console->address.host, console->s3_address.host) == 0;
    if (host.len > 0 && name_fits) {
        return arena_format(arena, "%s://%.*s:%u", scheme, (int)host.len, (const char *)host.data, address->port);
    }
    char text[SERVER_ADDRESS_TEXT_BYTES];
    server_address_text(address, text);
    return arena_format(arena, "%s://%s", scheme, text);
}

const char *console_port_s3_url(const struct console_port *console, const struct http_request *http, struct arena *arena)
{
    const char *given = console->server->options.s3_url;
    const struct slice origin =
        public_url_origin(given != NULL ? given : listener_url(console, &console->s3_address, browser_host(http), arena));
    char *url = arena_strndup(arena, origin.data, origin.len);
    ASSERT(url != NULL);
    for (size_t i = 0; i < origin.len; i++) {
        url[i] = (char)tolower(origin.data[i]);
    }
    return url;
}

/* ---- the console's origin ---- */

/* Browsers add a Cache-Control of their own, which a write would store. The page sends the one that it means under another name. */
static struct slice header_name_as_signed(const struct http_request *http, struct slice name)
{
    if (s3_name_equal(name, "host")) {
        return slice_str(BROWSER_HOST_HEADER);
    }
    if (s3_name_equal(name, "cache-control") && !http->is_head && !slice_equal_str(http->method, "GET")) {
        return slice_str("X-Cairn-Browser-Cache-Control");
    }
    return s3_name_equal(name, "x-cairn-cache-control") ? slice_str("Cache-Control") : name;
}

/* Makes the request look like the one that the browser signed, whatever proxies have done to its host and path. */
static void request_rewrite(struct http_request *http, struct slice target)
{
    struct http_header *headers = arena_alloc(&http->arena, (http->header_count + 1) * sizeof(*headers));
    ASSERT(headers != NULL);
    headers[0] = (struct http_header){ slice_str("Host"), slice_str(CONSOLE_SIGNED_HOST) };
    for (size_t i = 0; i < http->header_count; i++) {
        headers[i + 1] = (struct http_header){ header_name_as_signed(http, http->headers[i].name), http->headers[i].value };
    }
    http->headers = headers;
    http->header_count++;
    http->target = target;
    http->is_sandboxed = true;
}

static void call_serve(struct server *server, struct http_request *http, struct console_route route)
{
    const char *refusal =
        http->header_count < HTTP_HEADERS_MAX ? console_route_refusal(route.kind, http) : "The request has too many headers.";
    if (refusal != NULL) {
        refuse(http, 403, "AccessDenied", refusal);
        return;
    }
    request_rewrite(http, route.target);
    http->is_download = route.kind == CONSOLE_DOWNLOAD;
    if (route.kind == CONSOLE_S3 || route.kind == CONSOLE_DOWNLOAD) {
        const struct http_handler gateway = gateway_handler(server->s3.gateway);
        gateway.on_request(gateway.data, http);
    } else if (route.kind != CONSOLE_ADMIN) {
        query_door_enter(server->s3.query, http, route.kind == CONSOLE_ACTION ? &console_service : NULL);
    } else if (!admin_api_console_enter(server, http, SLICE_EMPTY, NULL)) {
        refuse(http, 404, "NotFound", "The admin API has no such route.");
    }
}

static const char *flag_text(bool flag)
{
    return flag ? "true" : "false";
}

static void info_serve(const struct console_port *console, struct http_request *http)
{
    struct server *server = console->server;
    reply(http, 200, "Content-Type", "application/json",
          arena_format(&http->arena,
                       "{\"version\":\"%s\",\"region\":\"%s\",\"time_ms\":%" PRIu64
                       ",\"s3_url\":\"%s\",\"is_cluster\":%s,\"is_s3_url_set\":%s,\"store\":\"%s\",\"lacks_leader\":%s}",
                       CAIRN_VERSION, server->options.region, env_wall_ms(server->env), console_port_s3_url(console, http, &http->arena),
                       flag_text(server->context.is_cluster), flag_text(server->options.s3_url != NULL), console->store_mark,
                       flag_text(gateway_readiness_lacks_leader(server))));
}

static void on_request(void *data, struct http_request *http)
{
    struct console_port *console = data;
    const struct console_route route = console_route_of(http->target);
    if (route.kind == CONSOLE_UNKNOWN) {
        refuse(http, 404, "NotFound", "This address serves only the console.");
    } else if (!atomic_load(&console->is_open)) {
        refuse(http, 503, "ServiceUnavailable", "The server is starting or stopping. Try again.");
    } else if (route.kind >= CONSOLE_S3) {
        call_serve(console->server, http, route);
    } else if (!http->is_head && !slice_equal_str(http->method, "GET")) {
        reply(http, 405, "Allow", "GET, HEAD", "");
    } else if (route.kind == CONSOLE_INFO) {
        info_serve(console, http);
    } else if (!console_files_serve(http, route.target, console_port_s3_url(console, http, &http->arena))) {
        refuse(http, 404, "NotFound", "The console has no such file.");
    }
}

static void on_admin_request(void *data, struct http_request *http)
{
    struct console_port *console = data;
    const enum console_route_kind kind = console_route_of(http->target).kind;
    /* An S3 client at the wrong port must get an error for ListBuckets, not the page. */
    if (kind == CONSOLE_UNKNOWN || (kind == CONSOLE_FILE && slice_starts(http_header_find(http, "Authorization"), slice_str("AWS")))) {
        const struct http_handler admin = admin_api_handler(console->server);
        admin.on_request(admin.data, http);
        return;
    }
    http->loop_index = console->server->s3.loop_count; /* see gateway_config.loop_count */
    on_request(console, http);
}

/* ---- the S3 port ---- */

static bool is_browser_at_root(const struct console_port *console, struct http_request *http)
{
    return slice_equal_str(http->target, "/") && slice_equal_str(http->method, "GET") && http_header_find(http, "Authorization").len == 0 &&
           slice_starts(http_header_find(http, "Accept"), slice_str("text/html")) &&
           slice_starts(http_header_find(http, "User-Agent"), slice_str("Mozilla/")) && !admin_host_is_bucket(console->server, http);
}

/* If the browser came by another port number than the server's, the console's number is probably mapped too. */
static bool came_by_mapped_port(const struct console_port *console, struct http_request *http)
{
    const struct slice authority = http_header_find(http, "Host"), host = public_url_host(authority);
    const struct slice port = slice_skip(authority, host.len);
    return host.len > 0 && port.len > 0 && !slice_equal_str(port, arena_format(&http->arena, ":%u", console->s3_address.port));
}

static void browser_redirect(const struct console_port *console, struct http_request *http)
{
    const char *url = console->server->options.console_url;
    const struct slice host = browser_host(http);
    if (url == NULL && is_loopback(slice_str(console->address.host)) && !is_loopback(host) &&
        !is_loopback(slice_str(console->s3_address.host))) {
        reply(http, 403, "Content-Type", "text/plain",
              "This is the S3 port of Cairn. The web console can be opened only on the server itself.\n"
              "To open it from here, start the server with --console-listen, or with --console-url if it is behind a proxy.\n");
        return;
    }
    if (url == NULL && came_by_mapped_port(console, http)) {
        reply(http, 403, "Content-Type", "text/plain",
              arena_format(&http->arena,
                           "This is the S3 port of Cairn, mapped to another number. The web console is at the address that leads to the "
                           "server's port %u.\nTo be sent there from here, start the server with --console-url.\n",
                           console->address.port));
        return;
    }
    if (url == NULL) {
        url = listener_url(console, &console->address, host, &http->arena);
    }
    reply(http, 307, "Location", arena_format(&http->arena, "%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/"), "");
}

/* Tells the page that the S3 address leads to this store, and which Host arrives: signatures fail if a proxy changes it. */
static void address_check_serve(const struct console_port *console, struct http_request *http)
{
    const struct slice host = http_header_find(http, "Host");
    reply(http, 200, "Access-Control-Allow-Origin", "*",
          arena_format(&http->arena, "%s %.*s", console->store_mark, (int)host.len, host.len > 0 ? (const char *)host.data : ""));
}

static void on_s3_request(void *data, struct http_request *http)
{
    struct console_port *console = data;
    if (slice_equal_str(http->target, ADDRESS_CHECK_TARGET) && slice_equal_str(http->method, "GET") && atomic_load(&console->is_open)) {
        address_check_serve(console, http);
        return;
    }
    if (is_browser_at_root(console, http) && atomic_load(&console->is_open)) {
        browser_redirect(console, http);
        return;
    }
    const struct http_handler behind = query_door_handler(console->server->s3.query);
    behind.on_request(behind.data, http);
}

static void on_bad_s3_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *bad)
{
    const struct console_port *console = data;
    const struct http_handler behind = query_door_handler(console->server->s3.query);
    behind.on_bad_request(behind.data, kind, peer, arena, bad);
}

/* ---- start and end ---- */

struct console_port *console_port_create(struct server *server)
{
    struct console_port *console = mem_zalloc(sizeof(*console));
    console->server = server;
    return console;
}

void console_port_open(struct console_port *console)
{
    if (console == NULL) {
        return;
    }
    const struct server *server = console->server;
    console->address = server->s3.console != NULL ? server->options.console_listen : server->options.admin_listen;
    console->address.port = http_front_port(server->s3.console != NULL ? server->s3.console : server->admin.front);
    console->s3_address = server->options.s3_listen;
    console->s3_address.port = http_front_port(server->s3.front);
    uint8_t mark[STORE_MARK_BYTES];
    credentials_derive(&server->credentials, "console address check", mark, sizeof(mark));
    hex_encode(mark, sizeof(mark), console->store_mark);
    atomic_store(&console->is_open, true);
}

void console_port_close(struct console_port *console)
{
    if (console != NULL) {
        atomic_store(&console->is_open, false);
    }
}

void console_port_destroy(struct console_port *console)
{
    mem_free(console);
}

struct http_handler console_port_handler(struct console_port *console)
{
    return (struct http_handler){ on_request, admin_call_bad, console };
}

struct http_handler console_port_admin_handler(struct console_port *console)
{
    return (struct http_handler){ on_admin_request, admin_call_bad, console };
}

struct http_handler console_port_s3_handler(struct console_port *console)
{
    return (struct http_handler){ on_s3_request, on_bad_s3_request, console };
}
