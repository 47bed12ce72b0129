/*
 * admin_client - notices that the client of a request has left, for work on another thread.
 *
 * Thread: the request's loop, except for `has_left`.
 */
#ifndef SERVER_ADMIN_ADMIN_CLIENT_H
#define SERVER_ADMIN_ADMIN_CLIENT_H

#include "common/http/http_request.h"

#include <stdatomic.h>

#define ADMIN_CLIENT_CHECK_MS 200

/* Zeroed at first. Written by admin_client.c. */
struct admin_client {
    struct http_request *http; /* NULL: not watched */
    struct timer check;
    atomic_bool has_left;
};

/* Takes http->user and http->on_closed. Returns &client->has_left. */
const atomic_bool *admin_client_watch(struct admin_client *client, struct http_request *http);
void admin_client_unwatch(struct admin_client *client); /* before the answer; fine if it was never watched */

#endif
