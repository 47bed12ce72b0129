/*
 * console_port - the console's origin: it serves the files, and passes each call to the code that serves that API on the other ports.
 *
 * Thread: the request's loop, which is the admin port's or one of the S3 port's.
 */
#ifndef SERVER_CONSOLE_CONSOLE_PORT_H
#define SERVER_CONSOLE_CONSOLE_PORT_H

#include "common/http/http_request.h"

struct console_port;
struct server;

struct console_port *console_port_create(struct server *server);
/* These three take NULL. Requests get a 503 unless the console is open. Open it once all ports listen. */
void console_port_open(struct console_port *console);
void console_port_close(struct console_port *console);
void console_port_destroy(struct console_port *console);

struct http_handler console_port_handler(struct console_port *console);       /* for a port of its own */
struct http_handler console_port_admin_handler(struct console_port *console); /* the console, and the admin port behind it */
struct http_handler console_port_s3_handler(struct console_port *console);    /* redirects browsers, with the S3 port behind it */

/* The origin at which the browser that sent this request reaches S3, in lower case. Any thread. */
const char *console_port_s3_url(const struct console_port *console, const struct http_request *http, struct arena *arena);

#endif
