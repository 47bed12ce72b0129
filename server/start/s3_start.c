/* Start and end of the S3 port: loops, gateway, listeners. */
#include "common/base/assert.h"
#include "common/base/crypto/hash_feed.h"
#include "common/base/mem.h"
#include "common/io/host_resources.h"
#include "common/io/log.h"
#include "common/io/thread_priority.h"
#include "common/io/thread_supply.h"
#include "common/rpc/rpc_own_links.h"
#include "features/identity/store/users_directory.h"
#include "features/migration/live/live_caller.h"
#include "features/service/wait.h"
#include "features/tiering/remote_tiers.h"
#include "features/transforms/function_caller.h"
#include "gateway/request/access/gate.h"
#include "gateway/request/access/limits_watch.h"
#include "gateway/request/request_offload.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/roles/server_journal.h"
#include "server/cluster/roles/server_logs.h"
#include "server/console/console_port.h"
#include "server/metrics/trace.h"
#include "server/metrics/traffic_history.h"
#include "server/minio/minio_door.h"
#include "server/s3_port/query_door.h"
#include "server/s3_port/site_door.h"
#include "server/server.h"
#include "server/start/access_log.h"
#include "server/start/core_sizing.h"
#include "server/start/server_steps.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define DRAIN_MS 30000
#define LEFT_MS      (GATE_WAIT_MS_MAX + 1000)
#define LEFT_STEP_MS 10

enum errc server_probe_front(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    enum errc rc = server_address_probe(&options->s3_listen, e);
    if (rc == ERRC_OK) {
        rc = server_console_prepare(server, e);
    }
    return rc == ERRC_OK && options->website_listen.host[0] != '\0' ? server_address_probe(&options->website_listen, e) : rc;
}

/* One line for each request, on its loop. */
static void on_access(void *data, const struct gateway_access *access)
{
    struct server *server = data;
    trace_add(server->s3.trace, access);
    access_log_add(server->s3.access_log, access);
    if (access->cause.len > 0) {
        LOG_WARN(log_event("request_failed"), log_slice("id", access->request_id), log_slice("error", access->cause));
    }
}

static void on_overload_changed(unsigned loop_index, const char *what, bool refusing)
{
    if (refusing) {
        LOG_WARN(log_event("overload_begins"), log_u64("loop", loop_index), log_text("waiting", what));
    } else {
        LOG_INFO(log_event("overload_ends"), log_u64("loop", loop_index), log_text("waiting", what));
    }
}

static void on_rates_unreadable(enum errc why)
{
    LOG_ERROR(log_event("rates_unreadable"), log_text("reason", errc_text(why)));
}

struct watch_call {
    struct server *server;
    struct waiter waiter;
};

static void watch_start_there(void *data)
{
    struct watch_call *call = data;
    const struct server *server = call->server;
    const struct limits_watch_config config = { server->completions, server->cluster != NULL ? server->node_id : (struct node_id){ { 0 } },
                                                on_rates_unreadable };
    limits_watch_start(server->s3.gateway, &config, waiter_on_done, &call->waiter);
}

static void watch_stop_there(void *data)
{
    struct watch_call *call = data;
    limits_watch_stop(call->server->s3.gateway, waiter_on_done, &call->waiter);
}

static void watch_await(struct server *server, void (*there)(void *data))
{
    struct watch_call call = { .server = server };
    waiter_init(&call.waiter);
    wait_run(server->completions, there, &call);
    (void)waiter_wait(&call.waiter); /* always OK */
}

static struct transform_caller *functions_create(const struct server *server)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    server_transforms_key(server, key);
    struct transform_caller *caller = function_caller_create(server->env, key, server->options.forbid_targets);
    mem_wipe(key, sizeof(key));
    return caller;
}

/* One account's costly steps can occupy half as many processors as there are loops. */
static struct fair_lane *costly_lane_create(const struct server *server)
{
    const unsigned account_threads = (server->s3.loop_count + 1) / 2;
    const struct fair_lane_config config = { .name = "costly",
                                             .threads = 2 * account_threads,
                                             .account_threads = account_threads,
                                             .places = 8 * OFFLOAD_ACCOUNT_STEPS_MAX,
                                             .account_places = OFFLOAD_ACCOUNT_STEPS_MAX,
                                             .thread_prepare = thread_priority_lower };
    return fair_lane_create(server->env, &config);
}

/* The console makes S3 calls on the admin port's loop too. */
static struct access_log *access_log_of_loops(const struct server *server)
{
    struct loop *loops[SERVER_LOOPS_MAX + 1];
    memcpy(loops, server->s3.loops, sizeof(server->s3.loops));
    loops[server->s3.loop_count] = server->admin.loop;
    return access_log_create(loops, server->s3.loop_count + 1);
}

enum errc server_step_gateway(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    for (unsigned i = 0; i < options->domain_count; i++) {
        server->s3.domains[i] = slice_str(options->domains[i]);
    }
    for (unsigned i = 0; i < options->website_domain_count; i++) {
        server->s3.website_domains[i] = slice_str(options->website_domains[i]);
    }
    server->s3.config = (struct s3_config){ server->s3.domains, options->domain_count, slice_str(options->region) };
    server->s3.trace = trace_create(server->env);
    server->s3.access_log = access_log_of_loops(server);
    server->s3.functions = functions_create(server);
    struct gateway_config config = {
        .env = server->env,
        .store = &server->store,
        .s3 = server->s3.config,
        .transform_caller = server->s3.functions,
        .identities = users_directory_identities(server->context.identities),
        .identities_are_current = users_directory_is_current,
        .is_unadmitted = gateway_readiness_unadmitted(server),
        .edge_cache = server->s3.edge_cache,
        .edge_answers = server->s3.edge_answers,
        .accounts = users_directory_accounts(server->context.identities),
        .sign_ins = server->sign_ins,
        .any_region = options->any_region,
        .accepts_signature_v2 = strcmp(options->signature_v2, "on") == 0,
        .answers_as_minio = server->context.answers_as_minio,
        .is_minio_exact = server->context.is_minio_exact,
        .upload_expiry_ms = options->minio.upload_expiry_ms,
        .buckets_as_aws = strcmp(options->bucket_defaults, "aws") == 0,
        .buckets_opaque = strcmp(options->bucket_etag, "opaque") == 0,
        .proxies = { options->trusted_proxies, options->client_address_header },
        .cors_origins = options->minio.cors_origins,
        .ignored_headers = slice_str(options->ignore_headers != NULL ? options->ignore_headers : ""),
        .site = { server->s3.website_domains, options->website_domain_count, slice_str(options->region) },
        .class_k = server->context.class_k,
        .class_m = server->context.class_m,
        .loop_count = server->s3.loop_count,
        .lifecycle_day_ms = options->lifecycle_day_s * UINT64_C(1000),
        .access_log = on_access,
        .access_log_data = server,
        .overload_changed = on_overload_changed,
        .record = server_logs_record,
        .record_data = server->logs,
        .records_all = server_logs_audits(server->logs),
        .spans = server_logs_spans(server->logs),
    };
    config.costly_lane = server->s3.costly_lane = costly_lane_create(server);
    config.migration_caller = server->s3.migration_caller = live_caller_create(&server->context);
    config.origin = server_origin(server);
    config.audit_target = options->audit_target;
    credentials_derive(&server->credentials, "version id", config.version_key, sizeof(config.version_key));
    credentials_derive(&server->credentials, "list token", config.token_key, sizeof(config.token_key));
    server->s3.gateway = gateway_create(&config);
    mem_wipe(config.version_key, sizeof(config.version_key));
    mem_wipe(config.token_key, sizeof(config.token_key));
    if (server->s3.gateway == NULL) {
        return error_set(e, ERRC_INTERNAL, "the gateway cannot be started");
    }
    server->s3.traffic = traffic_history_start(server->env, server->completions, server->s3.gateway);
    watch_await(server, watch_start_there); /* rates hold from the first request on */
    return ERRC_OK;
}

unsigned server_threads(const struct server *server)
{
    const unsigned count = core_sizing(host_resources(), server->options.threads).loop_count;
    ASSERT(count <= SERVER_LOOPS_MAX); /* the option's range */
    return count;
}

enum errc server_loops_start(struct server *server, const char *name, unsigned count, struct loop **loops, unsigned *ret_count,
                             struct error *e)
{
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < count && rc == ERRC_OK; i++) {
        char numbered[24];
        (void)snprintf(numbered, sizeof(numbered), "%s-%u", name, i);
        rc = loop_create(server->env, numbered, &loops[i], e);
        *ret_count += rc == ERRC_OK ? 1 : 0;
        rc = rc == ERRC_OK ? loop_start(loops[i], e) : rc;
    }
    return rc;
}

enum errc server_step_loops(struct server *server, struct error *e)
{
    unsigned count = server_threads(server);
    if (count > 1) {
        server->s3.hashing = server->env->vt->executor_create(server->env, "hash", count);
        hash_feed_use_pool(server->s3.hashing, MIN(count, thread_supply_pool_max()));
    }
    const enum errc rc = server_admin_loop_start(server, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return server_loops_start(server, "s3", count, server->s3.loops, &server->s3.loop_count, e);
}

static void own_links_begin_there(void *loop)
{
    rpc_own_links_begin(loop);
}

enum errc server_step_own_links(struct server *server, struct error *e)
{
    (void)e;
    for (unsigned i = 0; i < server->s3.loop_count; i++) {
        wait_run(loop_executor(server->s3.loops[i]), own_links_begin_there, server->s3.loops[i]);
    }
    server->s3.has_own_links = true;
    return ERRC_OK;
}

static void own_links_end_there(void *waiter)
{
    rpc_own_links_end(waiter_on_done, waiter);
}

static void own_links_end(struct loop *loop)
{
    struct waiter waiter;
    waiter_init(&waiter);
    wait_run(loop_executor(loop), own_links_end_there, &waiter);
    (void)waiter_wait(&waiter); /* always OK */
}

enum errc server_step_front(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    server->s3.minio = minio_door_create(server, gateway_handler(server->s3.gateway));
    server->s3.site = site_door_create(server, minio_door_handler(server->s3.minio));
    server->s3.query = query_door_create(server, site_door_handler(server->s3.site));
    struct http_front_options front = {
        .env = server->env,
        .loops = server->s3.loops,
        .loop_count = server->s3.loop_count,
        .address = server_address_listen_host(&options->s3_listen),
        .port = options->s3_listen.port,
        .tls = server->tls,
        .handler = server->console != NULL ? console_port_s3_handler(server->console) : query_door_handler(server->s3.query),
    };
    enum errc rc = http_front_start(&front, &server->s3.front, e);
    if (rc == ERRC_OK) {
        rc = server_console_start(server, front, e);
    }
    if (rc != ERRC_OK || options->website_listen.host[0] == '\0') {
        return rc;
    }
    front.address = server_address_listen_host(&options->website_listen);
    front.port = options->website_listen.port;
    front.handler = gateway_website_handler(server->s3.gateway);
    return http_front_start(&front, &server->s3.website, e);
}

/* A request whose client has left has no connection to wait for, and may still stand at a timer or ask the metadata. */
static void requests_await(struct gateway *gateway)
{
    struct gateway_stats stats;
    gateway_stats(gateway, &stats);
    for (unsigned ms = 0; stats.active > 0 && ms < LEFT_MS; ms += LEFT_STEP_MS) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = LEFT_STEP_MS * 1000000 }, NULL); /* woken early: it looks sooner */
        gateway_stats(gateway, &stats);
    }
}

void server_s3_settle(struct server *server)
{
    if (server->s3.gateway != NULL) {
        requests_await(server->s3.gateway);
    }
    query_door_drain(server->s3.query);
}

/* All at once, so that the stop takes DRAIN_MS at most. */
void server_s3_drain(struct server *server)
{
    struct http_front *fronts[] = { server->s3.front, server->s3.website, server->s3.console };
    enum { FRONT_COUNT = sizeof(fronts) / sizeof(fronts[0]) };
    struct waiter waiters[FRONT_COUNT];
    console_port_close(server->console);
    if (server->s3.gateway != NULL) {
        gateway_waits_end(server->s3.gateway);
    }
    for (size_t i = 0; i < FRONT_COUNT; i++) {
        if (fronts[i] != NULL) {
            waiter_init(&waiters[i]);
            http_front_drain(fronts[i], DRAIN_MS, waiter_on_done, &waiters[i]);
        }
    }
    for (size_t i = 0; i < FRONT_COUNT; i++) {
        if (fronts[i] != NULL) {
            (void)waiter_wait(&waiters[i]);
        }
    }
    if (server->s3.website != NULL) {
        http_front_destroy(server->s3.website);
    }
    if (server->s3.console != NULL) {
        http_front_destroy(server->s3.console);
    }
    live_caller_stop(server->s3.migration_caller);
    remote_tiers_stop(server->store.tiers);
    server_s3_settle(server);
}

void server_s3_join(struct server *server)
{
    for (unsigned i = 0; i < server->s3.loop_count; i++) {
        if (server->s3.has_own_links) {
            own_links_end(server->s3.loops[i]);
        }
        loop_join(server->s3.loops[i]);
    }
    if (server->admin.loop != NULL) {
        loop_join(server->admin.loop);
    }
    live_caller_join(server->s3.migration_caller);
    if (server->s3.gateway != NULL) {
        watch_await(server, watch_stop_there);
    }
}

void server_s3_end(struct server *server)
{
    server_cache_end(server);
    hash_feed_use_pool(NULL, 0);
    if (server->s3.hashing != NULL) {
        executor_destroy(server->s3.hashing);
    }
    for (unsigned i = 0; i < server->s3.loop_count; i++) {
        loop_destroy(server->s3.loops[i]);
    }
    if (server->admin.loop != NULL) { /* late answers to the console's S3 calls run there */
        loop_destroy(server->admin.loop);
    }
}

void server_s3_free(struct server *server)
{
    if (server->s3.costly_lane != NULL) {
        fair_lane_destroy(server->s3.costly_lane);
    }
    console_port_destroy(server->console);
    query_door_destroy(server->s3.query);
    site_door_destroy(server->s3.site);
    minio_door_destroy(server->s3.minio);
    gateway_destroy(server->s3.gateway);
    server_cache_free(server);
    live_caller_destroy(server->s3.migration_caller);
    function_caller_destroy(server->s3.functions);
    trace_destroy(server->s3.trace);
    access_log_destroy(server->s3.access_log);
}
