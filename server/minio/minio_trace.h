/*
 * minio_trace - `mc admin trace`: the requests of this process as they come, one JSON document after another, until the client leaves.
 *
 *   respond -> [wait -> lines of server/metrics/trace.h, or an empty one -> written]* -> client gone | server stops
 *
 * Thread: the loop of the request; lines are made on the admin loop.
 */
#ifndef SERVER_MINIO_MINIO_TRACE_H
#define SERVER_MINIO_MINIO_TRACE_H

struct http_request;
struct server;

/* Takes the request over. */
void minio_trace_begin(struct server *server, struct http_request *http, const char *access_key); /* the key lives as long as the request */

#endif
