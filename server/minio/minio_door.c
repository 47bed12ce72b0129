#include "server/minio/minio_door.h"

#include "common/base/cluster_size.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/default_scheme.h"
#include "gateway/request/access/sign_in_guard.h"
#include "gateway/s3/s3_request.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_client.h"
#include "server/admin/admin_gate.h"
#include "server/admin/admin_turn.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/links/link_watch.h"
#include "server/minio/minio_admin.h"
#include "server/minio/minio_metric_names.h"
#include "server/minio/minio_metrics.h"
#include "server/minio/minio_token.h"
#include "server/server.h"

#include <stdatomic.h>
#include <string.h>
#include <strings.h>

#define BUCKET          "minio"
#define SOON_MS         300  /* who asks whether a process lives often ends it after a second without an answer */
#define LATER_MS        2000 /* to answer at all is a part of what is asked for */
#define ARENA_BYTES     (64u << 10)
#define BEARER          "Bearer "
#define ADMIN_CLIENT    "madmin-go" /* as `mc admin` and others that ask the admin API say who they are */
#define READ_VERDICT_NS UINT64_C(2000000000)

struct minio_door {
    struct server *server;
    struct http_handler gateway;
    atomic_bool bucket_is_there; /* as the metadata said last */
    atomic_bool is_readable;
    _Atomic uint64_t verdict_ends_ns; /* of is_readable */
};

struct door_call;
typedef void door_answer(struct door_call *call);

struct door_path {
    const char *path;
    door_answer *answer;
    uint32_t wait_ms;           /* for the metadata */
    minio_metrics_write *write; /* of metrics (NULL: version 3), where ... */
    bool blocks;                /* ... this one waits: it runs as an admin_turn, others on the admin loop */
};

/* One request; freed when both the request and the question have ended. */
struct door_call {
    struct minio_door *door;
    struct http_request *http;
    const struct door_path *path;
    struct admin_turn turn;
    struct admin_client client;
    struct meta_op op;
    struct arena arena;
    struct timer timer; /* of the wait for the metadata */
    struct task task;   /* to the admin loop and back */
    struct timer sign_in_timer;
    bool is_root; /* by its token for metrics */
    struct enc text;
    struct minio_health health; /* for metrics */
    uint8_t standard_medium;
    bool metadata_answers; /* it has, in time */
    bool is_whole;         /* the text */
    bool settled;        /* the request has its answer, or is on its way to it */
    bool asked, replied; /* the question, the request: over */
};

static void call_free(struct door_call *call)
{
    if (call->asked && call->replied) {
        enc_free(&call->text);
        arena_done(&call->arena);
        mem_free(call);
    }
}

static void reply(struct door_call *call, unsigned status, const char *type, struct slice text)
{
    const struct http_header header = { slice_str("Content-Type"), slice_str(type) };
    const struct http_response response = { .status = status, .headers = &header, .header_count = 1 };
    struct buffer *copy = buffer_new(text.len);
    if (text.len > 0) {
        memcpy(copy->data, text.data, text.len);
    }
    copy->len = text.len;
    http_respond_whole(call->http, &response, (struct http_part){ buffer_slice(copy), copy });
    buffer_unref(copy);
    call->replied = true;
    call_free(call);
}

/* ---- health ---- */

static void health_reply(struct door_call *call, bool healthy)
{
    reply(call, healthy ? 200 : 503, "text/plain", SLICE_EMPTY);
}

static void live(struct door_call *call)
{
    health_reply(call, true);
}

static void ready(struct door_call *call)
{
    health_reply(call, gateway_readiness_holds(call->door->server));
}

/* Would a new object find its disks now? */
static bool writes_find_disks(struct server *server, uint8_t medium)
{
    struct extent_id id;
    struct cluster_map_placement placement;
    const struct scheme scheme = default_scheme_last_seen(&server->context);
    uint8_t k = scheme.k, m = scheme.m;
    env_random(server->env, id.bytes, sizeof(id.bytes));
    return server_ready(server) && cluster_map_place(server->map, id, k, m, (uint8_t)(k + m), medium, NULL, 0, &placement) == ERRC_OK;
}

static bool writes_judge(const struct door_call *call)
{
    struct server *server = call->door->server;
    const bool is_cut_off = server->cluster != NULL && link_watch_blocks_writes(server->cluster->link_watch, call->standard_medium);
    return call->metadata_answers && !is_cut_off && !gateway_readiness_refuses_clients(server) &&
           writes_find_disks(server, call->standard_medium);
}

static void cluster(struct door_call *call)
{
    struct server *server = call->door->server;
    const struct slice target = call->http->target;
    const bool healthy = writes_judge(call);
    bool leaves = memmem(target.data, target.len, "maintenance=true", strlen("maintenance=true")) != NULL;
    if (healthy && leaves && server->cluster == NULL) { /* all of it is this one process */
        reply(call, 412, "text/plain", SLICE_EMPTY);
    } else {
        health_reply(call, healthy);
    }
}

/* Has every group lost no more than its class can do without? */
static bool reads_find_shards(struct server *server)
{
    const unsigned room = cluster_map_group_count(server->map) + 1;
    uint32_t *groups = mem_alloc(room * sizeof(*groups));
    struct cluster_map_shard shards[GROUP_DISKS_MAX];
    unsigned count = cluster_map_groups(server->map, groups, room);
    bool all = server_ready(server);
    for (unsigned i = 0; all && i < count; i++) {
        unsigned lost = 0, removed = 0;
        unsigned positions = cluster_map_group(server->map, groups[i], shards);
        for (unsigned k = 0; k < positions; k++) {
            lost += shards[k].primary && !shards[k].readable ? 1 : 0;
            removed += shards[k].primary && shards[k].removed ? 1 : 0;
        }
        const unsigned bearable = cluster_map_group_bears(server->map, groups[i]);
        /* Only empty disks can be removed, so no data depends on them. A group names them until the next plan, or forever if its
         * medium has no other disks. */
        all = lost <= bearable || removed > bearable;
    }
    mem_free(groups);
    return all;
}

/* Anybody may ask, so the groups of a large cluster are not examined for each request. */
static bool reads_judge(struct minio_door *door)
{
    struct server *server = door->server;
    const uint64_t now_ns = env_now_ns(server->env);
    if (cluster_map_group_count(server->map) <= SMALL_CLUSTER_GROUPS_MAX || now_ns >= atomic_load(&door->verdict_ends_ns)) {
        atomic_store(&door->is_readable, reads_find_shards(server));
        atomic_store(&door->verdict_ends_ns, now_ns + READ_VERDICT_NS);
    }
    return server_ready(server) && !gateway_readiness_refuses_clients(server) && atomic_load(&door->is_readable);
}

static void cluster_read(struct door_call *call)
{
    health_reply(call, call->metadata_answers && reads_judge(call->door));
}

/* ---- metrics ---- */

static bool is_bearer(struct slice authorization)
{
    return authorization.len > strlen(BEARER) && strncasecmp((const char *)authorization.data, BEARER, strlen(BEARER)) == 0;
}

static void metrics_made(struct task *task)
{
    struct door_call *call = container_of(task, struct door_call, task);
    admin_client_unwatch(&call->client);
    if (call->is_whole) {
        reply(call, 200, "text/plain; version=0.0.4; charset=utf-8", enc_slice(&call->text));
    } else {
        reply(call, 503, "text/plain", slice_str("the metadata service does not answer\n"));
    }
}

static void metrics_write(struct door_call *call)
{
    struct server *server = call->door->server;
    if (call->path->write == NULL) {
        call->is_whole = minio_metrics_v3(server, admin_target_path(call->http->target), call->health, &call->text);
        return;
    }
    if (call->path->write == minio_metrics_of_cluster) {
        minio_metrics_health_write(call->health, &call->text);
    }
    call->is_whole = call->path->write(server, &call->text);
}

static void metrics_return(struct door_call *call)
{
    (void)atomic_fetch_sub(&call->door->server->admin.verbs, 1);
    call->task.run = metrics_made;
    executor_post(call->http->executor, &call->task);
}

static void metrics_make(struct task *task)
{
    struct door_call *call = container_of(task, struct door_call, task);
    metrics_write(call);
    metrics_return(call);
}

static enum admin_work turn_work(struct admin_turn *turn)
{
    (void)turn;
    return WORK_LONG_READ;
}

static void on_turn_step(struct admin_turn *turn)
{
    metrics_write(container_of(turn, struct door_call, turn));
}

static void on_turn_finish(struct admin_turn *turn)
{
    metrics_return(container_of(turn, struct door_call, turn));
}

static void metrics_begin(struct door_call *call)
{
    struct server *server = call->door->server;
    if (!server->options.minio.metrics_are_public && !call->is_root) {
        LOG_WARN(log_event("admin_refused"), log_text("peer", call->http->peer), log_text("path", call->path->path));
        reply(call, 403, "text/plain",
              slice_str("access denied: use a token from 'mc admin prometheus generate', created with the root keys\n"));
        return;
    }
    call->task.run = metrics_make;
    (void)atomic_fetch_add(&server->admin.verbs, 1);
    const bool blocks = call->path->write != NULL ? call->path->blocks : minio_metrics_v3_blocks(admin_target_path(call->http->target));
    if (!blocks) {
        executor_post(loop_executor(server->admin.loop), &call->task);
        return;
    }
    call->turn = (struct admin_turn){ .server = server,
                                      .name = call->path->path,
                                      .work_of = turn_work,
                                      .step = on_turn_step,
                                      .finish = on_turn_finish,
                                      .caller.has_left = admin_client_watch(&call->client, call->http) };
    admin_turn_start(&call->turn);
}

static void on_token_judged(struct task *task)
{
    struct door_call *call = container_of(task, struct door_call, sign_in_timer.task);
    struct server *server = call->door->server;
    metrics_begin(call);
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

/* The token is signed with root's secret, so a wrong one is a guess at that secret. */
static void metrics(struct door_call *call)
{
    struct server *server = call->door->server;
    const struct slice authorization = http_header_find(call->http, "Authorization");
    call->health = (struct minio_health){ writes_judge(call), call->metadata_answers && reads_judge(call->door) };
    if (server->options.minio.metrics_are_public || server->context.refuses_root || !is_bearer(authorization)) {
        metrics_begin(call);
        return;
    }
    call->is_root = minio_token_valid(slice_skip(authorization, strlen(BEARER)), server->credentials.access_key,
                                      server->credentials.secret_key, env_wall_ms(server->env) / 1000);
    if (call->is_root && strlen(server->credentials.secret_key) >= SIGN_IN_LONG_SECRET_BYTES) {
        metrics_begin(call);
        return;
    }
    proxy_headers_apply(&(struct proxy_trust){ server->options.trusted_proxies, server->options.client_address_header }, call->http);
    const struct sign_in_attempt attempt = { SIGN_IN_ADMIN, call->is_root ? SIGN_IN_SIGNED : SIGN_IN_WRONG_SECRET,
                                             slice_str(server->credentials.access_key), http_client_address(call->http) };
    const struct sign_in_verdict verdict = sign_in_guard_judge(server->sign_ins, &attempt, env_now_ns(server->env));
    if (verdict.is_withheld) {
        reply(call, 503, "text/plain", slice_str(SIGN_IN_REFUSAL "\n"));
        return;
    }
    (void)atomic_fetch_add(&server->admin.verbs, 1); /* the loop must outlive the timer */
    call->sign_in_timer.task.run = on_token_judged;
    timer_start(call->http->executor, &call->sign_in_timer, verdict.delay_ms);
}

/* ---- the admin API ---- */

static void admin(struct door_call *call)
{
    minio_admin_request(call->door->server, call->http);
    call->replied = true;
    call_free(call);
}

/* Clients of S3 have other names: theirs are the objects of a bucket `minio`, if there is one. */
static bool is_admin_client(const struct http_request *http)
{
    struct slice agent = http_header_find(http, "User-Agent");
    return agent.len > 0 && memmem(agent.data, agent.len, ADMIN_CLIENT, strlen(ADMIN_CLIENT)) != NULL;
}

/* ---- whose path it is ---- */

/* clang-format off */
static const struct door_path paths[] = {
    { "/minio/health/live", live, SOON_MS, NULL, false },
    { "/minio/health/ready", ready, SOON_MS, NULL, false },
    { "/minio/health/cluster", cluster, LATER_MS, NULL, false },
    { "/minio/health/cluster/read", cluster_read, LATER_MS, NULL, false },
    { "/minio/v2/metrics/cluster", metrics, LATER_MS, minio_metrics_of_cluster, false },
    { "/minio/v2/metrics/node", metrics, SOON_MS, minio_metrics_of_disks, false },
    { "/minio/v2/metrics/bucket", metrics, SOON_MS, minio_metrics_of_buckets, true },
    { "/minio/v2/metrics/resource", metrics, SOON_MS, minio_metrics_of_disks, false },
    { "/minio/prometheus/metrics", metrics, SOON_MS, minio_metrics_legacy, false },
    { MINIO_METRICS_V3_PATH, metrics, LATER_MS, NULL, false },
};
/* clang-format on */

static const struct door_path *path_find(struct slice target)
{
    struct slice path = admin_target_path(target);
    if (slice_starts(path, slice_str(MINIO_METRICS_V3_PATH "/"))) {
        path = slice_str(MINIO_METRICS_V3_PATH);
    }
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (slice_equal_str(path, paths[i].path)) {
            return &paths[i];
        }
    }
    return NULL;
}

/* With a signature the object is meant. */
static bool is_signed(const struct http_request *http)
{
    struct slice authorization = http_header_find(http, "Authorization");
    return (authorization.len > 0 && !is_bearer(authorization)) ||
           memmem(http->target.data, http->target.len, "Signature=", strlen("Signature=")) != NULL;
}

/* Once for each request: the object's, if there is a bucket, or ours. Whoever ends last, the request or the question, frees the call. */
static void settle(struct door_call *call)
{
    struct minio_door *door = call->door;
    bool is_admins = call->path->answer == admin && is_admin_client(call->http);
    call->settled = true;
    if (atomic_load(&door->bucket_is_there) && !is_admins) {
        door->gateway.on_request(door->gateway.data, call->http);
        call->replied = true;
        call_free(call);
    } else {
        call->path->answer(call);
    }
}

static void on_late(struct task *task)
{
    struct door_call *call = container_of(container_of(task, struct timer, task), struct door_call, timer);
    settle(call); /* the question is still under way, and keeps the call */
}

static void question_end(struct door_call *call, bool is_answered)
{
    call->metadata_answers = is_answered;
    call->asked = true;
    if (call->settled) {
        call_free(call);
    } else {
        timer_stop(call->http->executor, &call->timer);
        settle(call);
    }
}

static void on_classes(struct meta_op *op)
{
    struct door_call *call = op->data;
    struct storage_classes list;
    const bool is_answered = op->status == ERRC_OK;
    if (is_answered && class_list_of(&op->setting, &list) == ERRC_OK) {
        call->standard_medium = list.standard_medium;
    }
    meta_op_release(op);
    question_end(call, is_answered);
}

static void setting_ask(struct door_call *call, const char *name, void (*done)(struct meta_op *op))
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(name) };
    meta_op_init(&call->op, call->http->executor, &call->arena, done, call);
    meta_query(&call->door->server->meta, &call->op, &query);
}

static void on_scheme(struct meta_op *op)
{
    struct door_call *call = op->data;
    const bool goes_on = op->status == ERRC_OK && !call->settled;
    if (goes_on) {
        default_scheme_remember(&call->door->server->context, &op->setting);
    }
    meta_op_release(op);
    if (!goes_on) {
        question_end(call, false);
        return;
    }
    setting_ask(call, STORAGE_CLASSES_SETTING, on_classes);
}

static void on_answer(struct meta_op *op)
{
    struct door_call *call = op->data;
    struct minio_door *door = call->door;
    bool known = op->status == ERRC_OK;
    bool there = known && op->buckets.count > 0;
    if (known && atomic_exchange(&door->bucket_is_there, there) != there && there) {
        LOG_WARN(
            log_event("minio_paths_are_objects"), log_text("bucket", BUCKET),
            log_text(
                "note",
                "/minio/health and /minio/v2/metrics now refer to objects in this bucket: use /readyz and /metrics on the admin port"));
    }
    meta_op_release(op);
    const bool needs_scheme = call->path->answer == cluster || call->path->answer == metrics;
    if (!known || there || call->settled || !needs_scheme) {
        question_end(call, known);
        return;
    }
    setting_ask(call, SCHEME_SETTING, on_scheme);
}

static void ask(struct minio_door *door, struct http_request *http, const struct door_path *path)
{
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket = slice_str(BUCKET) };
    struct door_call *call = mem_zalloc(sizeof(*call));
    *call = (struct door_call){ .door = door, .http = http, .path = path, .timer.task.run = on_late, .text = ENC_INIT };
    arena_init(&call->arena, ARENA_BYTES);
    meta_op_init(&call->op, http->executor, &call->arena, on_answer, call);
    timer_start(http->executor, &call->timer, path->wait_ms);
    meta_query(&door->server->meta, &call->op, &query);
}

/* What the request asks of us, unless a bucket is there; NULL: S3. */
static const struct door_path *path_of(const struct minio_door *door, const struct http_request *http)
{
    static const struct door_path admin_api = { "/minio/admin/v3/", admin, LATER_MS, NULL, false };
    const struct door_path *path = path_find(http->target);
    bool reads = slice_equal_str(http->method, "GET") || slice_equal_str(http->method, "HEAD");
    if (minio_admin_is(http->target) && strcmp(door->server->options.minio_admin, "on") == 0) {
        return &admin_api;
    }
    return path != NULL && reads && !is_signed(http) ? path : NULL;
}

static void on_request(void *data, struct http_request *http)
{
    struct minio_door *door = data;
    const struct door_path *path = slice_starts(http->target, slice_str("/" BUCKET "/")) ? path_of(door, http) : NULL;
    if (path == NULL || admin_host_is_bucket(door->server, http)) {
        door->gateway.on_request(door->gateway.data, http);
    } else {
        ask(door, http, path);
    }
}

static void on_bad_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *bad)
{
    struct minio_door *door = data;
    door->gateway.on_bad_request(door->gateway.data, kind, peer, arena, bad);
}

struct minio_door *minio_door_create(struct server *server, struct http_handler gateway)
{
    struct minio_door *door = mem_zalloc(sizeof(*door));
    door->server = server;
    door->gateway = gateway;
    return door;
}

void minio_door_destroy(struct minio_door *door)
{
    mem_free(door);
}

struct http_handler minio_door_handler(struct minio_door *door)
{
    return (struct http_handler){ .on_request = on_request, .on_bad_request = on_bad_request, .data = door };
}
