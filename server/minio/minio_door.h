/*
 * minio_door - the paths of the S3 port at which MinIO's server says how it is:
 *
 *   /minio/health/live            200: this process answers
 *   /minio/health/ready           200: it serves requests
 *   /minio/health/cluster         200: the metadata answers, and writes find their disks
 *   ... ?maintenance=true         200: also without this process; else 412
 *   /minio/health/cluster/read    200: no placement group has lost more disks than its erasure scheme tolerates
 *   /minio/v2/metrics/...         for a token (minio_token.h), unless MINIO_PROMETHEUS_AUTH_TYPE=public
 *   /minio/admin/v3/...           the admin API (minio_admin.h)
 *
 * Each is the name of an object of a bucket `minio` too. Where there is such a bucket, the path is the object's, and the log says so; but
 * MinIO's admin clients, which say who they are, mean the admin API. A signed request for health or metrics means the object anyway.
 *
 *   request -> one of these paths? -> [ASKED: is there a bucket?] -> answered | handed to the gateway
 *
 * Thread: the loops of the S3 port. Memory: what waits for an answer of the metadata belongs to that answer, which may come after the
 * request's end: a health check gets its own in time, by what was known before.
 */
#ifndef SERVER_MINIO_MINIO_DOOR_H
#define SERVER_MINIO_MINIO_DOOR_H

#include "common/http/http_request.h"

struct minio_door;
struct server;

/* `gateway`: who answers everything else. */
struct minio_door *minio_door_create(struct server *server, struct http_handler gateway);
void minio_door_destroy(struct minio_door *door); /* after the loops; NULL is fine */
struct http_handler minio_door_handler(struct minio_door *door);

#endif
