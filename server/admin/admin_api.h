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
#include "service/admin_query.h"

#include <jansson.h>

struct meta_cluster_reply;
struct server;

/* What answers the admin port, on the admin loop. */
struct http_handler admin_api_handler(struct server *server);
/* For the doors on the S3 port: the request as a signature covers it; and whether its Host makes every path a key of a bucket. */
MUST_CHECK enum s3_error admin_request_view(const struct server *server, const struct http_request *http, struct arena *arena,
                                            struct s3_request *ret, struct s3_error_info *info);
bool admin_host_is_bucket(const struct server *server, struct http_request *http);
/* For a voter that still waits for its quorum (others: admin_gate.h). Is the request, body included, signed with the root keys? */
bool admin_authenticate(struct server *server, struct admin_call *call);

/* admin_status.c, on voters: would a new object of an ordinary bucket find a place? NULL: yes; else why not. Any thread */
const char *server_writes_refused(struct server *server);
/* server_observe.c: what /metrics says of this process. for_root: the caller has proved the root keys, and is told names */
void server_metrics_write(struct server *server, bool for_root, struct enc *text);
json_t *server_mirrors_json(struct server *server);

/* A verb that needs the map of the cluster. */
typedef unsigned admin_with_map(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json,
                                struct error *e);
/* Asks metadata for the map, and runs the verb; 503 where it can't be had. */
unsigned admin_map_run(const struct admin_query *query, admin_with_map *run, json_t **ret_json, struct error *e);

/* admin_lifecycle.c */
unsigned admin_lifecycle(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_lifecycle_start(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_lifecycle_confirm_day(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_lifecycle_preview(const struct admin_query *query, json_t **ret_json, struct error *e); /* admin_lifecycle_preview.c */
/* 0: there is no such bucket. */
MUST_CHECK enum errc lifecycle_bucket_find(struct server *server, struct slice name, uint64_t *ret_id, struct error *e);
json_t *lifecycle_asleep_json(struct server *server); /* names of buckets with rules that do nothing. Gives */
uint64_t lifecycle_day_waits_s(struct server *server); /* so far has the wall clock jumped ahead of the day that rules go by */

unsigned admin_status(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_disks(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_explain(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_durability(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_trace.c; gateways too */
unsigned admin_trace(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_support.c; the first two of gateways too */
unsigned admin_config(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_log(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_topology(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_repair.c; the last two of clusters only */
unsigned admin_repair_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_repair_change(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_rebalance_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_rebalance_change(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_fsck.c */
unsigned admin_fsck_begin(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_fsck_show(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_cluster.c; of clusters only */
unsigned admin_nodes(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_node_state(const struct admin_query *query, json_t **ret_json, struct error *e); /* admin_node.c */
unsigned admin_metadata(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_metadata_promote(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_metadata_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_checkpoint.c */
unsigned admin_checkpoint(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_checkpoint_piece(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_salvage.c */
unsigned admin_salvage_begin(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_salvage_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_token_create(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_disk.c; the last two of clusters only */
unsigned admin_disk_replace(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_disk_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_disk_state(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_scrub.c; the last on storage nodes */
unsigned admin_scrub_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_scrub_start(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned node_verb_scrub(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_bucket.c */
unsigned admin_buckets(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_bucket_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_bucket_etag(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_class.c */
unsigned admin_classes(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_class_set(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_class_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_bucket_class(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_user.c, admin_key.c, admin_policy.c, admin_group.c */
unsigned admin_users(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_user_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_user_create(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_user_state(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_user_delete(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_keys(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_key_create(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_key_state(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_key_delete(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policies(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_put(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_delete(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_attach(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_detach(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_policy_simulate(const struct admin_query *query, json_t **ret_json, struct error *e); /* admin_simulate.c */
unsigned admin_groups(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_group_create(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_group_delete(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_group_member(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_group_state(const struct admin_query *query, json_t **ret_json, struct error *e);
/* node_side.c; on storage nodes */
unsigned node_verb_disk_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned node_verb_disk_judge(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned node_verb_logs(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
