/* Chooses the console's address, and opens its own port if it has one. */
#include "common/io/log.h"
#include "server/config/public_url.h"
#include "server/console/console_assets.h"
#include "server/console/console_port.h"
#include "server/server.h"
#include "server/start/server_steps.h"

/* Does a listener on `wide` get every connection that is meant for `narrow`? */
static bool address_covers(const struct server_address *wide, const struct server_address *narrow)
{
    if (wide->port == 0 || wide->port != narrow->port) {
        return false;
    }
    return strcmp(wide->host, narrow->host) == 0 || strcmp(wide->host, "::") == 0 ||
           (server_address_is_any(wide) && strchr(narrow->host, ':') == NULL);
}

static bool addresses_overlap(const struct server_address *a, const struct server_address *b)
{
    return address_covers(a, b) || address_covers(b, a);
}

static bool has_own_port(const struct server *server)
{
    return server->console != NULL && server->options.console_listen.host[0] != '\0';
}

bool server_console_shares_port(const struct server *server)
{
    return has_own_port(server) && address_covers(&server->options.console_listen, &server->options.admin_listen);
}

static enum errc own_port_check(const struct server_options *options, struct error *e)
{
    const struct server_address *address = &options->console_listen;
    if (addresses_overlap(address, &options->s3_listen) || addresses_overlap(address, &options->website_listen)) {
        return error_set(e, ERRC_INVALID, "the console cannot share port %u with S3 or websites", address->port);
    }
    return server_address_probe(address, e);
}

static enum errc own_port_refuse(struct server_options *options, const char *why, struct error *e)
{
    if (!options->minio.chose_console_listen) {
        return error_set(e, ERRC_INVALID, "--console-listen: %s", why);
    }
    LOG_WARN(log_event("setting_ignored"),
             log_text("name", options->minio.console_address != NULL ? "--console-address" : "MINIO_CONSOLE_ADDRESS"),
             log_text("error", why));
    options->console_listen = (struct server_address){ .port = 0 };
    return ERRC_OK;
}

enum errc server_console_prepare(struct server *server, struct error *e)
{
    struct server_options *options = &server->options;
    struct error why = ERROR_INIT;
    if (strcmp(options->console, "off") == 0) {
        return ERRC_OK;
    }
    if (console_asset_count == 0) {
        return options->console_listen.host[0] != '\0' ? own_port_refuse(options, "this build has no console", e) : ERRC_OK;
    }
    if (public_urls_share_origin(options->console_url, options->s3_url)) {
        LOG_WARN(log_event("console_disabled"),
                 log_text("note", "the console's URL needs another host or port than that of S3, or an object could read its keys"));
        return ERRC_OK;
    }
    server->console = console_port_create(server);
    if (address_covers(&options->admin_listen, &options->console_listen)) {
        options->console_listen = (struct server_address){ .port = 0 }; /* the admin port serves it there already */
    }
    return has_own_port(server) && own_port_check(options, &why) != ERRC_OK ? own_port_refuse(options, why.text, e) : ERRC_OK;
}

enum errc server_console_start(struct server *server, struct http_front_options front, struct error *e)
{
    if (has_own_port(server)) {
        front.address = server_address_listen_host(&server->options.console_listen);
        front.port = server->options.console_listen.port;
        front.handler = console_port_handler(server->console);
        front.shares_port = server_console_shares_port(server);
        const enum errc rc = http_front_start(&front, &server->s3.console, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    console_port_open(server->console);
    return ERRC_OK;
}
