/*
 * query_door - IAM, STS and KMS on the S3 port: `POST /` with a form or a target, or any request of `/` whose query has Action and Version.
 *
 *   request -> whole body -> which action? -> [signed by whom? <-> the directory reads] -> [a lane's thread: run] -> [wait] -> answered
 *
 * Nobody gets a thread before his signature is checked, but for the actions that have none.
 * Thread: the loops of the S3 port. The threads of a lane begin with its first call.
 */
#ifndef SERVER_S3_PORT_QUERY_DOOR_H
#define SERVER_S3_PORT_QUERY_DOOR_H

#include "common/http/http_request.h"

struct query_door;
struct query_service;
struct server;

/* `behind`: who answers everything else. */
struct query_door *query_door_create(struct server *server, struct http_handler behind);
struct http_handler query_door_handler(struct query_door *door);
/* For a request that is known to be a call. service NULL: IAM, STS or KMS. */
void query_door_enter(struct query_door *door, struct http_request *http, const struct query_service *service);
/* Both take NULL. The first when no request comes any more and the loops still run: waits for the calls under way. */
void query_door_drain(struct query_door *door);
void query_door_destroy(struct query_door *door);

#endif
