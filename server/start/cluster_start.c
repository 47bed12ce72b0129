/*
 * The steps of the start of each role of a cluster, and their end. What a crash at each leaves: server/README.md.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "features/identity/store/users_lookup.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/admin_forward.h"
#include "server/admin/cluster/admin_storage.h"
#include "server/cluster/clone_watch.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_greeting.h"
#include "server/cluster/cluster_hand.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/damage_report.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/history_witness.h"
#include "server/cluster/keys/process_keys.h"
#include "server/cluster/leader_link.h"
#include "server/cluster/links/link_watch.h"
#include "server/cluster/process_files.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_disks.h"
#include "server/cluster/roles/server_logs.h"
#include "server/cluster/roles/server_node.h"
#include "server/cluster/survey_desk.h"
#include "server/cluster/voter_folders.h"
#include "server/cluster/voter_links.h"
#include "server/compat_mode.h"
#include "server/config/minio_restrictions.h"
#include "server/config/supervision.h"
#include "server/start/banner.h"
#include "server/start/server_steps.h"
#include "server/start/waiting_port.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CALL_TIMEOUT_MS 30000
#define PORT_GRACE_MS   10000
#define CLASS_K_DEFAULT 4
#define CLASS_M_DEFAULT 2

#define UPLOADS_GRACE_NS UINT64_C(30000000000)
#define ADMISSION_POLL_US 20000
#define UPLOADS_POLL_US  20000

#define PORT_DISKS_BY_DEFAULT  32
#define PORT_REQUESTS_PER_DISK 256
#define PORT_BYTES_PER_DISK    (UINT64_C(16) << 20)

/* ---- all roles ---- */

static enum errc step_probe(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    enum errc rc = ERRC_OK;
    if (options->command == SERVER_GATEWAY) {
        rc = server_probe_front(server, e);
    } else if (options->command == SERVER_CLUSTER_INIT && options->from == NULL) {
        rc = minio_restrictions_check(e);
    }
    bool serves_admin = options->command == SERVER_METADATA || options->command == SERVER_GATEWAY; /* not `cluster init` */
    if (rc == ERRC_OK && serves_admin) {
        rc = server_address_probe(&options->admin_listen, e);
        rc = rc == ERRC_OK ? server_logs_probe(options, e) : rc;
    }
    return rc == ERRC_OK && options->listen.port != 0 ? server_address_probe(&options->listen, e) : rc;
}

static enum errc step_out_loop(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    enum errc rc = loop_create(server->env, "rpc-out", &cluster->out_loop, e);
    return rc == ERRC_OK ? loop_start(cluster->out_loop, e) : rc;
}

/* A gateway spends up to two thirds of its time on them, with TLS above all (docs/reference/plan.md): as many as loops for S3. Storage
 * nodes need as many for repair. Apart from the loop to the voters, so that no metadata wait behind megabytes. */
static enum errc step_node_loops(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    unsigned count = server->options.command == SERVER_METADATA ? 1 : server_threads(server);
    return server_loops_start(server, "rpc-nodes", count, cluster->node_loops, &cluster->node_loop_count, e);
}

struct port_open {
    struct server *server;
    enum errc rc;
    struct error *e;
};

/* Of this voter's state: what it answers may say more than an older program can read. */
static unsigned level_spoken(void *voter)
{
    return voter_level(voter);
}

/* Many disks need more calls in flight than the defaults allow. */
static struct rpc_server_limits port_limits(const struct server *server)
{
    const unsigned count = server->dirs.count > PORT_DISKS_BY_DEFAULT ? server->dirs.count : 0;
    return (struct rpc_server_limits){ .requests = count * PORT_REQUESTS_PER_DISK, .bytes = count * PORT_BYTES_PER_DISK };
}

static void port_open_there(void *data)
{
    struct port_open *open = data;
    struct server *server = open->server;
    struct cluster *cluster = server->cluster;
    char address[SERVER_ADDRESS_TEXT_BYTES];
    struct server_address bound = { .port = server->options.listen.port };
    (void)snprintf(bound.host, sizeof(bound.host), "%s", server_address_listen_host(&server->options.listen));
    server_address_text(&bound, address);
    const struct rpc_server_config config = { .env = server->env,
                                              .loop = cluster->in_loop,
                                              .more_loops = cluster->port_loops,
                                              .more_loop_count = cluster->port_loop_count,
                                              .limits = port_limits(server),
                                              .tls = cluster->tls,
                                              .cluster = cluster->identity.cluster,
                                              .node = cluster->identity.node,
                                              .level = server->voter != NULL ? level_spoken : NULL,
                                              .data = server->voter };
    open->rc = rpc_server_open(&config, address, &cluster->port, open->e);
    if (open->rc != ERRC_OK) {
        return;
    }
    if (server->voter != NULL) {
        cluster_service_init(server, admin_forwarded);
        rpc_server_route_parallel(cluster->port, RPC_SERVICE_META, RPC_SERVICE_LAST(RPC_SERVICE_META), voter_channel(server->voter));
        rpc_server_route(cluster->port, RPC_SERVICE_CLUSTER, RPC_SERVICE_LAST(RPC_SERVICE_CLUSTER), &cluster->service);
        rpc_server_route(cluster->port, RPC_NODE_ECHO, RPC_NODE_ECHO, &cluster->service);
    } else {
        removed_gateways_load(server);
        cluster_node_service_init(server);
        node_permits_init(&cluster->permits, server->env, node_channel(server->node));
        node_fence_init(&cluster->fence, &cluster->permits.channel, cluster->witness);
        rpc_server_route_parallel(cluster->port, RPC_SERVICE_NODE, RPC_SERVICE_LAST(RPC_SERVICE_NODE), &cluster->fence.channel);
        rpc_server_route(cluster->port, RPC_ADMIN_REQUEST, RPC_ADMIN_REQUEST, &cluster->service);
        rpc_server_route(cluster->port, RPC_SURVEY_ASK, RPC_SURVEY_ASK, survey_desk_channel(server->surveys));
        rpc_server_route(cluster->port, RPC_KEY_COPY_PUT, RPC_KEY_COPY_LIST, &cluster->service);
        rpc_server_route(cluster->port, RPC_RESTORE_SURVEY, RPC_RESTORE_PROGRESS, &cluster->service);
    }
}

/* The port of the other processes; whatever serves is there already. A port on a loop without a thread could never be stopped:
 * it is opened where its loop runs, in one task, so that no connection is taken before all routes are there. */
static enum errc step_port(struct server *server, struct error *e)
{
    struct cluster *cluster = server->cluster;
    struct port_open open = { .server = server, .e = e };
    enum errc rc = loop_create(server->env, "rpc-in", &cluster->in_loop, e);
    rc = rc == ERRC_OK ? loop_start(cluster->in_loop, e) : rc;
    if (rc == ERRC_OK) {
        rc = server_loops_start(server, "rpc-in", server_threads(server) - 1, cluster->port_loops, &cluster->port_loop_count, e);
    }
    if (rc == ERRC_OK) {
        wait_run(loop_executor(cluster->in_loop), port_open_there, &open);
        rc = open.rc;
    }
    if (rc == ERRC_OK && server->voter != NULL) {
        voter_links_expect_peers(server);
    }
    return rc;
}

/* Where metadata is, for those who are not there. */
static enum errc step_voter_client(struct server *server, struct error *e)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    if (voter_links_list(server, voters) == 0) {
        return error_set(e, ERRC_CORRUPT, "'%s/identity' names no voter", server->options.data);
    }
    metadata_client_init(&server->meta, voters[0].channel, server->env, CALL_TIMEOUT_MS);
    const char *reads = server->options.command == SERVER_GATEWAY ? server->options.metadata_reads : "leader";
    server->meta.reads = strcmp(reads, "auto") == 0 ? METADATA_READS_AUTO : strcmp(reads, "spread") == 0 ? METADATA_READS_SPREAD
                                                                                                         : METADATA_READS_LEADER;
    voter_links_follow(server);
    return ERRC_OK;
}

/* A gateway that starts while no voter answers waits for one: it would only be started again and again. A signal ends the
 * process meanwhile (start_watch.h). */
static enum errc step_voter_await(struct server *server, struct error *e)
{
    for (bool said = false;; said = true) {
        META_CALL(call);
        struct error story = ERROR_INIT;
        enum errc rc = meta_call_map(&server->context, &call, &story);
        if (rc != ERRC_UNAVAILABLE && rc != ERRC_TIMEOUT) {
            return rc == ERRC_OK ? rc : error_set(e, rc, "%s", story.text);
        }
        if (!said) {
            LOG_WARN(log_event("waits_for_metadata"), log_error_of(&story));
        }
        (void)sleep(1);
    }
}

static enum errc step_map(struct server *server, struct error *e)
{
    const struct cluster_map_config config = { .env = server->env,
                                               .executor = server->completions,
                                               .meta = &server->meta,
                                               .cluster = server->dirs.cluster,
                                               .on_nodes = cluster_nodes_take,
                                               .on_gone_back = cluster_nodes_rewind,
                                               .on_nodes_data = server };
    server->map = server->context.map = cluster_map_create(&config);
    cluster_map_set_rule(server->map, DURABILITY_ZONE); /* until the cluster's own is known */
    bool changed; /* never: no role of a cluster can ask for a code */
    enum errc rc = server_class_settle(server, &changed, e);
    return rc == ERRC_OK ? server_map_await(server, e) : rc;
}

static enum errc step_heartbeat(struct server *server, struct error *e)
{
    (void)e;
    cluster_hand_start(server); /* the heartbeat tells it who leads */
    cluster_heartbeat_start(server);
    return ERRC_OK;
}

/* `cairn machine ok-to-stop` takes the heartbeat of a machine's gateway as proof that it serves S3, so that one begins last. */
static enum errc step_early_heartbeat(struct server *server, struct error *e)
{
    if (server->options.supervision == NULL) {
        return step_heartbeat(server, e);
    }
    gateway_readiness_require_admission(server);
    cluster_hand_start(server);
    return ERRC_OK;
}

static enum errc step_late_heartbeat(struct server *server, struct error *e)
{
    (void)e;
    if (server->options.supervision == NULL) {
        return ERRC_OK;
    }
    cluster_heartbeat_start(server);
    while (atomic_load(gateway_readiness_unadmitted(server))) { /* a copy of a running machine waits here */
        (void)usleep(ADMISSION_POLL_US);
    }
    return ERRC_OK;
}

/* ---- voter ---- */

/* It stands in the map like every process, so that lists show it. */
static enum errc step_voter_register(struct server *server, struct error *e)
{
    const struct process_identity *identity = &server->cluster->identity;
    struct meta_command command = { .type = META_CMD_NODE_PUT };
    struct meta_node *node = &command.node_put.node;
    META_CALL(call);
    *node = (struct meta_node){ .id = identity->node,
                                .role = ROLE_METADATA,
                                .state = META_NODE_IN,
                                .address = slice_str(identity->address),
                                .name = slice_str(identity->name),
                                .zone = slice_str(server->options.zone),
                                .rack = slice_str(server->options.rack) };
    char *request = NULL; /* from the key, because the certificate may be renewed at any time */
    enum errc rc = certificate_request_create(server->cluster->key_pem, identity->node, &request, e);
    rc = rc == ERRC_OK ? certificate_request_key_hash(request, node->key_hash, e) : rc;
    mem_free(request);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = meta_call_propose(&server->context, &call, &command, e);
    if (rc == ERRC_OK && call.op.result.outcome == META_NODE_REMOVED) {
        rc = error_set(e, ERRC_DENIED, "this process was removed from the cluster: join with an empty --data");
    } else if (rc == ERRC_OK && call.op.result.outcome != META_OK) {
        rc = error_set(e, ERRC_CONFLICT, "the voter cannot be added to the cluster map: outcome %u", call.op.result.outcome);
    }
    return rc;
}

/* A voter without a majority waits: if it exited, the next one to start would find no majority either. */
static enum errc step_voter_register_await(struct server *server, struct error *e)
{
    enum errc rc = step_voter_register(server, e);
    while (rc == ERRC_UNAVAILABLE || rc == ERRC_TIMEOUT) {
        error_clear(e);
        if (cluster_greeting_says_removed(server)) {
            return error_set(e, ERRC_DENIED, RPC_REMOVED_TEXT);
        }
        (void)sleep(1);
        rc = step_voter_register(server, e);
    }
    return rc;
}

/* From here on other processes may join and be heard. */
static enum errc step_serve(struct server *server, struct error *e)
{
    (void)e;
    atomic_store(&server->cluster->serves, true);
    return ERRC_OK;
}

/* ---- cluster init ---- */

static enum errc step_init_voter(struct server *server, struct error *e)
{
    if (server->options.from != NULL) {
        return cluster_from_move(server, e);
    }
    server->context.class_k = server->options.has_erasure ? server->options.erasure_k : CLASS_K_DEFAULT;
    server->context.class_m = server->options.has_erasure ? server->options.erasure_m : CLASS_M_DEFAULT;
    enum errc rc = cluster_voter_open(server, true, e);
    rc = rc == ERRC_OK ? server_level_settle(server, e) : rc; /* a new cluster can encrypt from its first request on */
    rc = rc == ERRC_OK ? server_class_record(server, e) : rc;
    if (rc == ERRC_OK) {
        rc = compat_mode_initialize(server, e);
    }
    if (rc == ERRC_OK && server->options.supervision != NULL && server->options.supervision->starts_with_zone_rule) {
        rc = durability_rule_write(server, DURABILITY_ZONE, e);
    }
    rc = rc == ERRC_OK ? step_voter_register(server, e) : rc;
    return rc == ERRC_OK ? process_identity_save(server, &server->cluster->identity, e) : rc;
}

/* ---- storage node ---- */

static enum errc step_disks(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    const struct cluster_id cluster = server->cluster->identity.cluster;
    server->cluster->damage = damage_report_create(server->env, server->completions);
    server->cluster->witness = history_witness_create(server);
    enum errc rc = data_dirs_open(server->env, options->dirs, options->dir_count, &server->dirs, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (server->dirs.known_count > 0 && !cluster_id_equal(server->dirs.cluster, cluster)) {
        return error_set(e, ERRC_EXISTS, "the directories belong to another cluster than '%s'",
                         options->data != NULL ? options->data : options->name);
    }
    server->dirs.cluster = cluster;
    if (options->supervision != NULL) {
        data_dirs_unlock_empty(&server->dirs);
        return ERRC_OK; /* the supervisor formats directories, because it can tell a new disk from a missing mount */
    }
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        struct data_dir *dir = &server->dirs.dirs[i];
        if (data_dir_is_unused(dir) && server_dir_may_format(server, dir)) {
            env_random(server->env, dir->disk.bytes, ID_BYTES);
            rc = data_dir_prepare(server->env, dir, e);
            rc = rc == ERRC_OK ? data_dir_format(server->env, dir, cluster, e) : rc;
            server_dir_formatted(server, dir);
        } else if (dir->kind == DATA_DIR_UNREADABLE) {
            LOG_ERROR(log_event("dir_unreadable"), log_text("path", dir->path), log_error_of(&dir->problem));
        } else if (cluster_from_left_credentials(server->env, dir->path)) {
            LOG_WARN(log_event("credentials_left"), log_text("path", dir->path));
        }
    }
    data_dirs_unlock_empty(&server->dirs);
    server_dirs_note(server);
    return rc;
}

/* ---- the tables ---- */

const server_step *cluster_steps(const struct server_options *options)
{
    static const server_step init[] = { step_probe, server_step_executors, cluster_from_look, cluster_init, step_init_voter, NULL };
    static const server_step recover[] = { server_step_executors, cluster_step_recover, NULL };
    static const server_step rebuild[] = { server_step_executors, cluster_step_rebuild, NULL };
    static const server_step metadata[] = {
        server_step_tls,
        admin_storage_key_check,
        step_probe,
        server_step_executors,
        step_out_loop,
        voter_folders_await,
        cluster_identity_start,
        cluster_renew_start,
        cluster_greeting_start,
        cluster_step_voter,
        step_port,
        waiting_port_begin,
        cluster_step_member,
        step_voter_register_await,
        process_keys_start,
        step_node_loops,
        step_map,
        server_step_session,
        step_serve,
        leader_link_start,
        clone_watch_start,
        server_step_logs,
        server_step_admin,
        NULL,
    };
    static const server_step storage_node[] = {
        step_probe, server_step_executors, step_out_loop, cluster_identity_start, step_disks, server_step_node, server_step_scrubs,
        cluster_greeting_start, step_voter_client, step_node_loops, step_port, cluster_renew_start, step_heartbeat, NULL,
    };
    static const server_step gateway[] = {
        server_step_tls,
        step_probe,
        server_step_executors,
        step_out_loop,
        cluster_identity_start,
        cluster_greeting_start,
        step_voter_client,
        step_voter_await,
        process_keys_start,
        step_node_loops,
        step_map,
        server_step_session,
        cluster_renew_start,
        step_early_heartbeat,
        cluster_clock_start,
        server_step_loops,
        server_step_own_links,
        server_step_identities,
        server_step_logs,
        server_step_cache,
        compat_mode_start,
        server_step_gateway,
        server_step_minio_compression,
        server_step_minio_kms_key,
        server_step_defaults,
        server_step_admin,
        server_step_front,
        step_late_heartbeat,
        NULL,
    };
    static const server_step restore_node[] = {
        step_probe, server_step_executors, cluster_identity_start, step_disks, server_step_node, step_port, NULL,
    };
    switch (options->command) {
    case SERVER_CLUSTER_INIT:
        return init;
    case SERVER_METADATA_RECOVER:
        return recover;
    case SERVER_METADATA_REBUILD:
        return rebuild;
    case SERVER_METADATA:
        return metadata;
    case SERVER_STORAGE_NODE:
        return supervision_serves_restore(options->supervision) ? restore_node : storage_node;
    case SERVER_GATEWAY:
        return gateway;
    case SERVER_ALL:
        break;
    }
    UNREACHABLE();
}

void cluster_banner_print(const struct server *server)
{
    const struct process_identity *identity = &server->cluster->identity;
    if (server->options.supervision != NULL) {
        return; /* the supervisor prints one for the machine */
    }
    if (server->options.command == SERVER_METADATA_RECOVER) {
        cluster_recover_print(server);
    } else if (server->options.command == SERVER_METADATA_REBUILD) {
        cluster_rebuild_print(server);
    } else if (server->options.command == SERVER_CLUSTER_INIT && server->options.from != NULL) {
        cluster_from_print(server);
    } else if (server->options.command == SERVER_CLUSTER_INIT) {
        char id[ID_HEX_BYTES];
        id_hex(identity->cluster.bytes, id);
        (void)printf("Cairn %s made cluster %s\n", CAIRN_VERSION, id);
        (void)printf("  new buckets use         %u+%u\n", server->context.class_k, server->context.class_m);
        (void)printf("  access key              %s\n", server->credentials.access_key);
        if (server->print_keys) {
            (void)printf("  secret key              %s\n"
                         "                          ('cairn credentials %s' prints it again)\n",
                         server->credentials.secret_key, server->options.data);
        }
        (void)printf("Start its voter:  cairn metadata --data %s --listen %s\n", server->options.data, identity->address);
    } else {
        (void)printf("Cairn %s %s '%s' runs%s%s\n", CAIRN_VERSION, server_command_name(server->options.command),
                     identity->name, identity->address[0] != '\0' ? " on " : "", identity->address);
        banner_console_print(server);
    }
    (void)fflush(stdout);
}

/* ---- end ---- */

/* Heartbeats have ended, so the leader considers the node offline, and the other node of two may write alone. Gateways go on with their
 * open shards as long as those make progress. */
static void uploads_await(struct server *server)
{
    const uint64_t until_ns = env_now_ns(server->env) + UPLOADS_GRACE_NS;
    node_refuse_new_shards(server->node);
    if (node_has_uploads(server->node)) {
        LOG_INFO(log_event("waits_for_uploads"));
    }
    while (node_has_uploads(server->node) && env_now_ns(server->env) < until_ns) {
        (void)usleep(UPLOADS_POLL_US);
    }
}

void cluster_stop_port(struct server *server)
{
    struct cluster *cluster = server->cluster;
    struct waiter waiter;
    if (server->voter != NULL) {
        leader_link_stop(cluster->leader_link);
        cluster_hand_over(server);
        clone_watch_stop(cluster->clone_watch);
    }
    cluster_heartbeat_stop(server);
    history_witness_stop(cluster->witness);
    if (server->node != NULL) {
        uploads_await(server);
    }
    cluster_hand_stop(server);
    background_dismiss(atomic_load(&server->background)); /* or the port would wait for the calls of those who wait for work */
    cluster_clock_stop(server);
    cluster_greeting_stop(server);
    link_watch_stop(cluster->link_watch);
    cluster_renew_stop(server);
    if (cluster->port != NULL) {
        (void)pthread_mutex_lock(&cluster->guard);
        cluster->port_ended = true;
        (void)pthread_mutex_unlock(&cluster->guard);
        waiter_init(&waiter);
        rpc_server_stop(cluster->port, PORT_GRACE_MS, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter); /* always OK */
    }
    (void)pthread_mutex_lock(&cluster->guard);
    cluster->jobs_ended = true; /* heartbeats, polls and refreshes that come later post nothing */
    (void)pthread_mutex_unlock(&cluster->guard);
}

static void loop_end(struct loop *loop)
{
    if (loop != NULL) {
        loop_stop(loop);
        loop_destroy(loop);
    }
}

void cluster_clients_end(struct server *server)
{
    node_links_end(server->cluster);
    voter_links_end(server);
}

void cluster_free(struct server *server)
{
    struct cluster *cluster = server->cluster;
    cluster_service_free(cluster);
    cluster_authority_free(&cluster->authority);
    voter_links_free(cluster);
    removed_gateways_free(&cluster->removed);
    cluster_hand_free(cluster->hand);
    link_watch_free(cluster->link_watch);
    loop_end(cluster->in_loop);
    for (unsigned i = 0; i < cluster->port_loop_count; i++) {
        loop_end(cluster->port_loops[i]);
    }
    loop_end(cluster->out_loop);
    for (unsigned i = 0; i < cluster->node_loop_count; i++) {
        loop_end(cluster->node_loops[i]);
    }
    rpc_server_destroy(cluster->port);
    voter_folders_free(cluster->folders);
    damage_report_destroy(cluster->damage);
    history_witness_destroy(cluster->witness);
    cluster_clock_free(cluster->clock);
    leader_link_free(cluster->leader_link);
    clone_watch_free(cluster->clone_watch);
    tls_context_destroy(cluster->tls);
    certificate_key_free(cluster->key_pem);
    certificate_key_free(cluster->ca_key_pem);
    mem_free(cluster->certificate_pem);
    mem_free(cluster->ca_pem);
    if (cluster->lock != NULL) {
        server->env->vt->close(server->env, cluster->lock);
    }
    (void)pthread_mutex_destroy(&cluster->guard);
    (void)pthread_mutex_destroy(&cluster->yield_guard);
    mem_free(cluster);
    server->cluster = NULL;
}
