/*
 * site_door - the one path of the S3 port at which a first site speaks to its stand-by (features/replication/site/README.md). Only root may
 * ask.
 *
 * Thread: the loops of the S3 port; messages are worked off on server->admin_jobs.
 */
#ifndef SERVER_S3_PORT_SITE_DOOR_H
#define SERVER_S3_PORT_SITE_DOOR_H

#include "common/http/http_request.h"

struct server;
struct site_door;

struct site_door *site_door_create(struct server *server, struct http_handler behind); /* which gets every other request */
void site_door_destroy(struct site_door *door);                                        /* NULL is fine */
struct http_handler site_door_handler(struct site_door *door);

#endif
