/*
 * The order of start-up (a crash at each step: server/README.md):
 *   0 TLS files, a look at the ports
 *   1 look at every DIR and lock it   2 keys   3 voter   4 superblocks of new DIRs   5 storage node
 *   6 map, groups, code, master key   7 session and background work   8 gateway   9 listeners
 */
#include "server/start/server_lifecycle.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/http/http_client_chain.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "features/identity/store/users_lookup.h"
#include "features/kms/kms.h"
#include "features/kms/kms_record.h"
#include "features/remote/pool/remote_pool.h"
#include "features/replication/site/site_link.h"
#include "features/tiering/remote_tiers.h"
#include "gateway/data/cluster_map_links.h"
#include "server/admin/admin_abandon.h"
#include "server/admin/admin_turn.h"
#include "server/admin/buckets/limits_end.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/live/survey_topics.h"
#include "server/admin/security/sign_in_report.h"
#include "server/admin/speedtest/speedtest_agent.h"
#include "server/admin/speedtest/speedtest_desk.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/keys/key_copy_service.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/keys/process_keys.h"
#include "server/cluster/metadata_sizing.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_disks.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/cluster/roles/server_journal.h"
#include "server/cluster/roles/server_logs.h"
#include "server/cluster/roles/server_node.h"
#include "server/cluster/space_watch.h"
#include "server/cluster/survey_desk.h"
#include "server/compat_mode.h"
#include "server/config/minio_restrictions.h"
#include "server/datadir/dir_limits.h"
#include "server/datadir/dir_proof.h"
#include "server/datadir/first_start.h"
#include "server/fsck/disk_logs.h"
#include "server/fsck/stored_bytes.h"
#include "server/metrics/traffic_history.h"
#include "server/server.h"
#include "server/start/admin_port.h"
#include "server/start/banner.h"
#include "server/start/self_signed.h"
#include "server/start/server_steps.h"
#include "server/start/stop_watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define RUNS_POLL_NS    5000000
#define CALL_TIMEOUT_MS 30000
#define LAST_CALLS_NS   UINT64_C(3000000000) /* to voters, which may be gone too, of a process that ends */

/* ---- what features see of the server ---- */

static bool process_leads(struct service_context *process)
{
    return voter_leads(server_of(process)->voter);
}

static unsigned process_level(struct service_context *process)
{
    return voter_level(server_of(process)->voter);
}

static uint64_t process_lead_taken_ns(struct service_context *process)
{
    return voter_lead_taken_ns(server_of(process)->voter);
}

static void process_site_checked(struct service_context *process, uint64_t lead_taken_ns)
{
    voter_site_checked(server_of(process)->voter, lead_taken_ns);
}

static enum errc user_has_quota(struct service_context *process, struct slice user, bool *ret_has_quota, struct error *e)
{
    struct meta_quota quota = { .scope = META_QUOTA_USER, .name = user };
    const enum errc rc = quota_rows_get(server_of(process), &quota, e);
    *ret_has_quota = quota_has_limits(&quota);
    return rc;
}

static struct block_cipher *version_cipher_create(struct service_context *process)
{
    return server_version_cipher(server_of(process));
}

static void context_init(struct server *server, const struct server_options *options)
{
    static const struct service_hooks hooks = { process_leads,         process_level,       kms_record_terms_add,  user_has_quota,
                                                limits_end_of_user,    limits_end_of_key,   version_cipher_create, stored_bytes_read,
                                                process_lead_taken_ns, process_site_checked };
    server->context = (struct service_context){ .env = server->env,
                                                .hooks = &hooks,
                                                .credentials = &server->credentials,
                                                .meta = &server->meta,
                                                .is_cluster = options->command != SERVER_ALL,
                                                .refuses_root = options->minio.refuses_root,
                                                .region = options->region,
                                                .forbid_targets = options->forbid_targets,
                                                .tenant_issuer_proxy = options->tenant_issuer_proxy };
}

enum errc server_step_identities(struct server *server, struct error *e)
{
    (void)e;
    server_identities_on_demand(&server->context);
    server_identities_await(&server->context);
    return ERRC_OK;
}

/* ---- step 0: what can be refused before a DIR is touched ---- */

enum errc server_step_tls(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    const enum errc rc =
        options->tls_cert == NULL ? ERRC_OK : http_tls_open(options->tls_cert, options->tls_key, options->tls_policy, &server->tls, e);
    if (server->tls != NULL && options->tls_asks_clients) {
        http_tls_ask_clients(server->tls);
    }
    return rc;
}

static enum errc start_ports(struct server *server, struct error *e)
{
    admin_port_settle(&server->options);
    enum errc rc = server_probe_front(server, e);
    rc = rc == ERRC_OK ? server_address_probe(&server->options.admin_listen, e) : rc;
    return rc == ERRC_OK ? server_logs_probe(&server->options, e) : rc;
}

/* ---- step 1: directories ---- */

static enum errc start_dirs(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    enum errc rc = data_dirs_open_single(server->env, options->dirs, options->dir_count, &server->dirs, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    server->first_start = server->dirs.known_count == 0;
    if (!server->first_start) {
        rc = cluster_from_refuse(server->env, &server->dirs, e);
        return rc == ERRC_OK ? first_start_finish(&server->dirs, e) : rc;
    }
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        if (data_dir_is_unused(dir) && dir_proof_check(&server->dirs, dir, options->allows_system_disk, e) != ERRC_OK) {
            return e->code;
        }
    }
    uint8_t k = options->erasure_k;
    uint8_t m = options->erasure_m;
    if (!options->has_erasure) {
        server_erasure_default(server->dirs.count, &k, &m);
    }
    if ((unsigned)k + m > server->dirs.count) {
        return error_set(e, ERRC_INVALID, "--erasure %u+%u needs %u directories, %u are given: '%s' is the last", k, m,
                         k + m, server->dirs.count, server->dirs.dirs[server->dirs.count - 1].path);
    }
    server->context.class_k = k;
    server->context.class_m = m;
    return minio_restrictions_check(e);
}

/* ---- step 3: metadata ---- */

enum errc server_step_executors(struct server *server, struct error *e)
{
    struct env *env = server->env;
    (void)e;
    server->meta_executor = env->vt->executor_create(env, "meta", 1);
    server->query_pool = env->vt->executor_create(env, "meta-read", metadata_sizing(&server->options, host_resources()).background_threads);
    server->completions = server->context.completions = env->vt->executor_create(env, "server", 1);
    server->admin_jobs = server->context.admin_jobs = env->vt->executor_create(env, "admin", 1);
    server->topology_jobs = env->vt->executor_create(env, "topology", 1);
    server->surveys = survey_desk_create(env, server->completions, survey_topics_respond, server);
    server->topology_lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    return ERRC_OK;
}

static bool has_exhausted_dir(const struct server *server)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN && voter_dir_is_exhausted(server->env, server->dirs.dirs[i].path)) {
            return true;
        }
    }
    return false;
}

static enum errc dir_format_new(struct server *server, struct data_dir *dir, struct error *e)
{
    (void)pthread_mutex_lock(&server->dirs_lock); /* the disks that joined before it are reporting their states */
    env_random(server->env, dir->disk.bytes, ID_BYTES);
    (void)pthread_mutex_unlock(&server->dirs_lock);
    enum errc rc = data_dir_prepare(server->env, dir, e);
    rc = rc == ERRC_OK ? data_dir_format(server->env, dir, server->dirs.cluster, e) : rc;
    server_dir_formatted(server, dir);
    return rc;
}

/* New directories usually join once the metadata is open (start_joins). On full disks it needs them in order to open. */
static enum errc start_early_joins(struct server *server, struct error *e)
{
    if (!has_exhausted_dir(server) || dir_keys_miss_dirs(server)) {
        return ERRC_OK;
    }
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        struct data_dir *dir = &server->dirs.dirs[i];
        rc = data_dir_is_unused(dir) && server_dir_may_format(server, dir) ? dir_format_new(server, dir, e) : ERRC_OK;
    }
    return rc;
}

static enum errc start_voter(struct server *server, struct error *e)
{
    /* A code that survives more losses is the metadata's too; one that survives fewer leaves what there is as it is. */
    unsigned wanted =
        server->first_start ? server->context.class_m + 1u : (server->options.has_erasure ? server->options.erasure_m + 1u : 0);
    struct voter_dir dirs[SERVER_DIRS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        if (server->first_start || dir->kind == DATA_DIR_KNOWN) {
            dirs[count++] = (struct voter_dir){ dir->disk, dir->path };
        }
    }
    const struct voter_config config = {
        .env = server->env,
        .kv_factory = kv_factory_rocksdb(),
        .executor = server->meta_executor,
        .query_pool = server->query_pool,
        .cluster = server->dirs.cluster,
        .dir_count = count,
        .dirs = dirs,
        .mirrors_wanted = wanted,
        .bootstrap = server->first_start,
        .has_exhausted_dir = has_exhausted_dir(server),
        .start_without_count = server->options.start_without_count,
        .start_without = server->options.start_without,
        .kv = metadata_sizing(&server->options, host_resources()),
        .on_event = server_on_voter_event,
    };
    enum errc rc = voter_open(&config, &server->voter, e);
    server->context.has_voter = rc == ERRC_OK;
    if (rc == ERRC_OK) {
        metadata_client_init(&server->meta, voter_channel(server->voter), server->env, CALL_TIMEOUT_MS);
    } else if (rc == ERRC_NOT_FOUND) {
        return error_wrap(e, "if the metadata is lost, run 'cairn recovery restore' as in docs/guides/restore.md");
    } else if (config.has_exhausted_dir) {
        return error_wrap(e, "free some space on each full disk (if only the metadata has filled them, a new directory is enough)");
    }
    return rc == ERRC_OK && !server->first_start ? server_class_check(server, e) : rc;
}

/* ---- step 4: superblocks ---- */

static enum errc start_format(struct server *server, struct error *e)
{
    enum errc rc = server->first_start ? compat_mode_initialize(server, e) : ERRC_OK; /* while a crash still repeats the first start */
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK && server->first_start; i++) {
        rc = data_dir_format(server->env, &server->dirs.dirs[i], server->dirs.cluster, e);
    }
    if (rc == ERRC_OK && server->first_start) {
        server_dirs_formatted(server);
    }
    return rc;
}

/* ---- step 5: storage node ---- */

static enum errc start_node(struct server *server, struct error *e)
{
    const struct cluster_map_config map = { .env = server->env, .executor = server->completions,
                                            .meta = &server->meta, .cluster = server->dirs.cluster };
    memcpy(server->node_id.bytes, server->dirs.cluster.bytes, ID_BYTES); /* one node, named like its cluster */
    server->map = server->context.map = cluster_map_create(&map);
    cluster_map_set_nodes_read_runs(server->map, true);
    enum errc rc = server_step_node(server, e);
    if (rc == ERRC_OK) {
        cluster_map_set_node(server->map, server->node_id, key_copy_service_own_node(server));
    }
    return rc;
}

/* ---- step 6: map ---- */

/* Is a disk of the map not here? */
static bool disk_is_missing(struct server *server, const struct meta_cluster_reply *map)
{
    bool missing = false;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        missing = missing ||
                  (disk->state != META_DISK_REMOVED && node_disk_state(server->node, disk->id) == DISK_ABSENT);
    }
    return missing;
}

static enum errc dir_join(struct server *server, struct data_dir *dir, struct error *e)
{
    enum errc rc = dir_format_new(server, dir, e);
    if (rc == ERRC_OK) {
        const struct node_disk_config config = server_disk_config(server, dir);
        rc = node_disk_add(server->node, &config, e);
    }
    return rc;
}

/* Empty and absent DIRs of a known data set join as new disks, unless a known disk is missing: then an empty DIR may
 * be its freshly mounted replacement, which only `cairn disk replace` can say, and an absent one the lost disk. */
static enum errc start_joins(struct server *server, struct error *e)
{
    bool missing = false;
    bool joined[SERVER_DIRS_MAX] = { false };
    META_CALL(call);
    enum errc rc = meta_call_map(&server->context, &call, e);
    if (rc == ERRC_OK) {
        missing = disk_is_missing(server, &call.op.cluster);
    }
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK && !server->first_start; i++) {
        struct data_dir *dir = &server->dirs.dirs[i];
        if (dir->kind == DATA_DIR_UNREADABLE) {
            LOG_ERROR(log_event("dir_unreadable"), log_text("path", dir->path), log_error_of(&dir->problem),
                      log_text("note", "starting without it"));
        } else if (dir->kind != DATA_DIR_KNOWN && missing) {
            LOG_ERROR(log_event(dir->kind == DATA_DIR_ABSENT ? "dir_missing" : "dir_empty"),
                      log_text("path", dir->path),
                      log_text("note", dir->kind == DATA_DIR_ABSENT
                                           ? "starting without it"
                                           : "a known disk is missing: 'cairn disk replace' adopts this directory"));
        } else if (dir->kind != DATA_DIR_KNOWN && server_dir_may_format(server, dir)) {
            rc = dir_join(server, dir, e);
            joined[i] = rc == ERRC_OK;
        }
    }
    server_dirs_note(server);
    server_disks_await(server);
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        if (joined[i]) { /* a metadata mirror from now on, where one is wanted */
            const struct data_dir *dir = &server->dirs.dirs[i];
            voter_mirror_replace(server->voter, (struct disk_id){ { 0 } }, dir->disk, dir->path);
        }
    }
    return rc;
}

static enum errc start_map(struct server *server, struct error *e)
{
    enum errc rc = server_level_settle(server, e);
    bool changed = false;
    rc = rc == ERRC_OK ? server_class_settle(server, &changed, e) : rc;
    rc = rc == ERRC_OK ? server_disks_register(server, e) : rc;
    rc = rc == ERRC_OK && changed ? server_class_record(server, e) : rc;
    return rc == ERRC_OK ? server_map_await(server, e) : rc;
}

/* ---- step 7: session and background work ---- */

/* The session lives on `completions`: opened, closed and freed there. */
struct session_call {
    struct session *session;
    struct waiter waiter;
};

static void session_open_there(void *data)
{
    struct session_call *call = data;
    session_open(call->session, waiter_on_status, &call->waiter);
}

static void session_close_there(void *data)
{
    struct session_call *call = data;
    session_close(call->session, waiter_on_status, &call->waiter);
}

static void session_destroy_there(void *data)
{
    session_destroy(data);
}

/* A shard that is not there is news to repair, not to the operator. */
static void on_shard_failed(void *data, struct disk_id disk, const struct rpc_call *call)
{
    struct server *server = data;
    char id[ID_HEX_BYTES];
    char node[ID_HEX_BYTES] = "";
    struct cluster_map_disk found = { .path = "" };
    if (call->status == ERRC_NOT_FOUND || call->status == ERRC_CANCELED) {
        return;
    }
    id_hex(disk.bytes, id);
    if (cluster_map_disk_find(server->map, disk, &found) && !node_id_is_zero(found.node)) {
        id_hex(found.node.bytes, node); /* empty: one of ours */
    }
    LOG_WARN(log_event("shard_call_failed"), log_text("method", rpc_method_name(call->method)), log_text("disk", id),
             log_text("node", node), log_text("path", found.path), log_text("status", errc_text(call->status)), log_error_of(&call->error));
}

/* A budget grows only with the disks too: all of it may wait in their queues, and must get through before the calls time out. */
static uint64_t transfer_budget_bytes(const struct server *server, uint64_t usual_bytes, unsigned memory_divisor)
{
    const unsigned usual_disk_count = 6;
    const unsigned disk_count = cluster_map_disks(server->map, NULL, 0);
    const uint64_t for_disks_bytes = usual_bytes * MAX(disk_count, usual_disk_count) / usual_disk_count;
    return MIN(memory_share_growing(usual_bytes, memory_divisor), for_disks_bytes);
}

enum errc server_step_session(struct server *server, struct error *e)
{
    const struct session_config config = { .env = server->env, .executor = server->completions, .meta = &server->meta,
                                           .node = server->node_id };
    struct data_config data = data_config_default();
    data.write_budget_bytes = transfer_budget_bytes(server, data.write_budget_bytes, 8);
    data.read_budget_bytes = transfer_budget_bytes(server, data.read_budget_bytes, 16);
    if (server->options.has_small_classes) {
        data.inline_bytes_max = server->options.inline_bytes_max;
        data.copies_bytes_max = server->options.copies_bytes_max;
    }
    server->session = session_create(&config);
    data_store_init(&server->store, server->env, &data, &server->meta, server->session, server->map);
    const uint64_t compressors_max = data.write_budget_bytes / (8u << 20); /* each has about 3 MiB of tables */
    server->store.compression_pool =
        server->env->vt->executor_create(server->env, "compress", (unsigned)MIN(server_threads(server), compressors_max));
    server->store.shard_failed = on_shard_failed;
    server->store.shard_failed_data = server;
    server->context.sources = remote_pool_create(&server->context);
    server->store.tiers = remote_tiers_create(&server->context, server->dirs.cluster);
    const char *defaults = server_bucket_defaults(&server->options);
    const struct kms_options keys = { .encrypts_all = strcmp(server->options.encryption, "on") == 0,
                                      .encrypts_by_default = defaults != NULL && strcmp(defaults, "aws") == 0,
                                      .day_s = server->options.lifecycle_day_s,
                                      .key_cache_s = server->options.key_cache_s };
    server->store.keys = kms_start(&server->context, &keys);
    struct session_call call = { .session = server->session };
    waiter_init(&call.waiter);
    wait_run(server->completions, session_open_there, &call);
    enum errc rc = waiter_wait(&call.waiter);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "opening the session: %s", errc_text(rc));
    }
    atomic_store(&server->background, background_start(server, disk_logs_kick));
    atomic_store(&server->jobs, server_jobs_start(server));
    atomic_store(&server->journal, server_journal_start(server, site_mirror_check));
    return ERRC_OK;
}

/* ---- what is said at the end ---- */

/* Only now: a start that ends before has shown nobody the keys that it made, and the next one does. */
static void keys_note_shown(struct server *server)
{
    struct error e = ERROR_INIT;
    if (!server->print_keys) {
        return;
    }
    server->print_keys = false;
    if (server_class_record(server, &e) != ERRC_OK) {
        LOG_WARN(log_event("keys_shown_not_noted"), log_error_of(&e));
    }
}

/* ---- start, reload, stop ---- */

enum errc server_start(const struct server_options *options, struct server **ret_server, struct error *e)
{
    static const server_step alone[] = {
        server_step_tls,
        start_ports,
        start_dirs,
        server_step_minio_drives,
        server_step_credentials,
        server_step_executors,
        start_early_joins,
        start_voter,
        start_format,
        self_signed_start,
        start_node,
        start_joins,
        start_map,
        server_step_master_key,
        server_step_session,
        server_step_scrubs,
        server_step_loops,
        server_step_identities,
        server_step_logs,
        compat_mode_start,
        server_step_gateway,
        server_step_minio_compression,
        server_step_minio_kms_key,
        server_step_minio_import,
        server_step_defaults,
        server_step_admin,
        server_step_front,
        NULL,
    };
    struct server *server = mem_zalloc(sizeof(*server));
    server->env = env_real();
    context_init(server, options);
    server->options = *options;
    dir_limits_begin(options);
    server->keeper = key_keeper_create(server);
    server->context.root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    (void)pthread_mutex_init(&server->dirs_lock, NULL);
    (void)pthread_mutex_init(&server->context.identities_lock, NULL);
    if (options->command != SERVER_STORAGE_NODE) {
        server->sign_ins = sign_in_report_guard_create(server, true);
    }
    const server_step *steps = alone;
    if (options->command != SERVER_ALL) {
        server->cluster = mem_zalloc(sizeof(*server->cluster));
        server->cluster->server = server;
        (void)pthread_mutex_init(&server->cluster->guard, NULL);
        (void)pthread_mutex_init(&server->cluster->yield_guard, NULL);
        steps = cluster_steps(options);
    }
    enum errc rc = ERRC_OK;
    for (size_t i = 0; steps[i] != NULL && rc == ERRC_OK; i++) {
        rc = steps[i](server, e);
    }
    if (rc != ERRC_OK) {
        server->failed = true;
        enum errc stopped = server_stop(server, NULL);
        ASSERT(stopped == ERRC_OK); /* the cause of rc is in e */
        return rc;
    }
    if (server->voter != NULL) { /* only now: what a start has to write may use the reserve */
        server->space = space_watch_start(server);
    }
    if (server->voter != NULL && (server->options.command & SERVER_ONCE) == 0) {
        speedtest_desk_open(server);
    }
    atomic_store(&server->context.ready, true);
    (void)pthread_mutex_lock(&server->dirs_lock); /* the banners describe the directories, which a command may replace by now */
    if (server->cluster != NULL) {
        cluster_banner_print(server);
    } else if (!server->options.minio.quiet || server->print_keys) {
        banner_print(server);
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    if (server->cluster == NULL) {
        keys_note_shown(server);
    }
    *ret_server = server;
    return ERRC_OK;
}

void server_reload(struct server *server)
{
    struct error e = ERROR_INIT;
    if (server->tls == NULL) {
        return;
    }
    if (http_tls_reload(server->tls, &e) != ERRC_OK) {
        LOG_ERROR(log_event("tls_reload_failed"), log_error_of(&e));
    } else {
        LOG_INFO(log_event("tls_reloaded"));
    }
}

static void nothing(void *data)
{
    (void)data;
}

static void store_end_there(void *data)
{
    struct server *server = data;
    server->store.ended = true;
}

static void stop_services(struct server *server, struct stop_watch *watch)
{
    struct waiter waiter;
    struct server_background *background = atomic_exchange(&server->background, NULL);
    stop_watch_step(watch, "a look at the free space");
    space_watch_stop(server->space);
    stop_watch_step(watch, "the check of cached buckets");
    server_cache_watch_stop(server);
    stop_watch_step(watch, "jobs");
    server_jobs_stop(atomic_exchange(&server->jobs, NULL));
    stop_watch_step(watch, "the delivery of events");
    server_journal_stop(atomic_exchange(&server->journal, NULL));
    stop_watch_step(watch, "repair, collection and scrubs");
    background_stop(background);
    stop_watch_step(watch, "calls to tiers");
    remote_tiers_join(server->store.tiers);
    stop_watch_step(watch, "calls to key services");
    kms_stop(&server->context);
    server->store.keys = NULL;
    server_identities_stop(&server->context);
    stop_watch_step(watch, "the end of the session");
    if (server->session != NULL) {
        struct session_call call = { .session = server->session };
        waiter_init(&call.waiter);
        wait_run(server->completions, session_close_there, &call);
        (void)waiter_wait(&call.waiter); /* a session that stays open is closed at the next start */
    }
    if (server->map != NULL) { /* nobody asks for it any more */
        waiter_init(&waiter);
        cluster_map_quiesce(server->map, waiter_on_status, &waiter);
        (void)waiter_wait(&waiter); /* how the last refresh ended is of no interest */
    }
    if (server->completions != NULL) { /* which alone still uses the store: the packer's last writer may be waiting for answers */
        wait_run(server->completions, store_end_there, server);
    }
    if (server->node != NULL) {
        stop_watch_step(watch, "the disks");
        waiter_init(&waiter);
        node_close(server->node, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter);
    }
    if (server->voter != NULL) {
        stop_watch_step(watch, "the metadata");
        waiter_init(&waiter);
        voter_close(server->voter, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter);
    }
}

static void executor_end(struct executor *executor)
{
    if (executor != NULL) {
        executor_destroy(executor);
    }
}

static void jobs_end_there(void *data)
{
    struct server *server = data;
    server->context.jobs_ended = true;
}

enum errc server_stop(struct server *server, struct stop_watch *watch)
{
    atomic_store(&server->context.ready, false);
    kms_hurry(&server->context);
    stop_watch_step(watch, "a speed test");
    speedtest_agent_stop();
    stop_watch_step(watch, "requests under way");
    server_jobs_retire(atomic_load(&server->jobs));
    server_s3_drain(server);
    server_jobs_hurry(atomic_load(&server->jobs));
    stop_watch_step(watch, "access logs");
    server_logs_stop_buckets(server->logs);
    stop_watch_step(watch, "requests to the admin port");
    if (server->cluster != NULL) { /* verbs that ask voters end soon too */
        metadata_client_hurry(&server->meta, env_now_ns(server->env) + LAST_CALLS_NS);
    }
    server_admin_drain(server);
    if (server->s3.front != NULL) { /* /metrics asks it to the last */
        http_front_destroy(server->s3.front);
    }
    if (server->cluster != NULL) {
        stop_watch_step(watch, "calls of other processes");
        process_keys_stop(server);
        cluster_stop_port(server);
        metadata_client_hurry(&server->meta, env_now_ns(server->env) + LAST_CALLS_NS);
    }
    stop_watch_step(watch, "jobs of the admin port");
    admin_abandon_all(server);
    speedtest_desk_close();
    if (server->completions != NULL) {
        wait_run(server->completions, jobs_end_there, server);
    }
    while (atomic_load(&server->admin.runs) > 0) { /* forwarded commands whose timers have not fired */
        (void)nanosleep(&(struct timespec){ .tv_nsec = RUNS_POLL_NS }, NULL);
    }
    executor_end(server->topology_jobs);
    executor_end(server->admin_jobs);
    admin_threads_stop(server);
    survey_desk_stop(server->surveys);
    traffic_history_stop(server->s3.traffic);
    if (server->cluster == NULL && !server->failed) { /* what was lost or damaged a moment ago must not be needed for the next start */
        dir_keys_check(server);
    }
    server_proof_end(server);
    stop_watch_step(watch, "connections");
    server_s3_join(server);
    server_admin_end(server);
    stop_watch_step(watch, "the audit and traces");
    server_logs_stop_outlets(server->logs);
    stop_services(server, watch);
    stop_watch_step(watch, "the last threads");
    if (server->cluster != NULL) {
        cluster_clients_end(server);
    }
    if (server->completions != NULL) { /* answers of those who are gone now */
        wait_run(server->completions, nothing, NULL);
    }
    executor_end(server->store.compression_pool); /* before the executors to which it returns frames */
    /* S3's loops were joined before the services ended, since no request is left. Calls to nodes may have been under way all the same, for
     * which nobody waits: a slow shard of a read, what an upload left that was broken off. Their answers run here, and use all this. */
    server_s3_end(server);
    if (server->session != NULL) {
        wait_run(server->completions, session_destroy_there, server->session);
    }
    server_s3_free(server);
    server_logs_free(server->logs);
    if (server->map != NULL) {
        cluster_map_destroy(server->map);
    }
    if (server->cluster != NULL) {
        cluster_free(server);
    }
    executor_end(server->query_pool);
    executor_end(server->meta_executor);
    executor_end(server->completions);
    remote_tiers_destroy(server->store.tiers);
    if (server->context.sources != NULL) {
        remote_pool_destroy(server->context.sources);
    }
    server_minio_drives_close(server);
    survey_desk_free(server->surveys);
    metadata_client_done(&server->meta); /* its calls have ended with those who made them */
    block_cipher_destroy(server->admin.version_cipher);
    json_decref(server->admin.asleep);
    cluster_watch_forget(server->look.watch);
    mem_free(server->look.watch);
    if (server->tls != NULL) {
        http_tls_close(server->tls);
    }
    if (server->failed) {
        data_dirs_abandon(&server->dirs);
    } else {
        data_dirs_close(&server->dirs);
    }
    sign_in_guard_destroy(server->sign_ins);
    key_keeper_destroy(server->keeper);
    mem_wipe(&server->credentials, sizeof(server->credentials));
    principal_unref(server->context.root);
    (void)pthread_mutex_destroy(&server->dirs_lock);
    (void)pthread_mutex_destroy(&server->context.identities_lock);
    mem_free(server);
    return ERRC_OK;
}
