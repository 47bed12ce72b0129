/*
 * admin_api - the JSON API of the admin port, health and metrics.
 *
 * /healthz, /readyz and /metrics answer on the loop at once. The signed verbs below /admin/v1/ may ask disks and
 * metadata and wait for them: each request becomes a job on an executor of its own that may block, and is
 * answered back on the loop. Names and shapes: docs/reference/admin-api.md.
 * Thread: handlers on the admin loop, jobs on server->admin_jobs.
 */
#ifndef SERVER_ADMIN_ADMIN_API_H
#define SERVER_ADMIN_ADMIN_API_H

#include "common/base/codec.h"
#include "common/http/http_request.h"
#include "gateway/s3/s3_request.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_routes.h"

#include <jansson.h>

struct meta_cluster_reply;
struct server;
struct sign_in_guard;

/* What answers the admin port, on the admin loop. */
struct http_handler admin_api_handler(struct server *server);
/* A call from the console, on any loop. With `respond`, a gateway has relayed it. False: there is no such route, and nothing was sent. */
bool admin_api_console_enter(struct server *server, struct http_request *http, struct slice relayed_body, admin_respond *respond);
/* For the doors on the S3 port: the request as a signature covers it; and whether its Host makes every path a key of a bucket. */
MUST_CHECK enum s3_error admin_request_view(const struct server *server, const struct http_request *http, struct arena *arena,
                                            struct s3_request *ret, struct s3_error_info *info);
bool admin_host_is_bucket(const struct server *server, struct http_request *http);
/* For a voter that still waits for its quorum (others: admin_gate.h). Is the request, body included, signed with the root keys? */
bool admin_authenticate(struct server *server, struct sign_in_guard *guard, struct admin_call *call);
/* The parameters of a query, as struct admin_query has them. Gives. */
json_t *admin_params_json(const struct s3_param *params, size_t count);

/* A verb that needs the map of the cluster. */
typedef unsigned admin_with_map(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json,
                                struct error *e);
/* Asks metadata for the map, and runs the verb under topology_lock; 503 where it can't be had. */
unsigned admin_map_run(const struct admin_query *query, admin_with_map *run, json_t **ret_json, struct error *e);

/* admin_lifecycle.c */
/* 0: there is no such bucket. */
MUST_CHECK enum errc lifecycle_bucket_find(struct server *server, struct slice name, uint64_t *ret_id, struct error *e);
json_t *lifecycle_asleep_json(struct server *server); /* names of buckets with rules that do nothing. Gives */
uint64_t lifecycle_day_waits_s(struct server *server); /* so far has the wall clock jumped ahead of the day that rules go by */

#endif
