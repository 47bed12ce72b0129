#include "server/cluster/removed_gateways.h"

#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/revoked_ids.h"

/* The ids need no checksum: a damaged one matches nobody, and the voters send the right one again. */
#define FILE_NAME "removed-gateways"
#define READ_BYTES 16384
#define HOUR_NS    UINT64_C(3600000000000)

void removed_gateways_free(struct removed_gateways *removed)
{
    enc_free(&removed->ids);
    enc_free(&removed->mapped_ids);
    id_table_free(&removed->revoked);
}

void removed_gateways_take(struct removed_gateways *removed, const struct meta_cluster_reply *map)
{
    enc_reset(&removed->ids);
    enc_reset(&removed->mapped_ids);
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (map->nodes[i].role != ROLE_GATEWAY) {
            continue;
        }
        enc_raw(&removed->mapped_ids, map->nodes[i].id.bytes, ID_BYTES);
        if (map->nodes[i].state == META_NODE_REMOVED_FOR_EVER) {
            enc_raw(&removed->ids, map->nodes[i].id.bytes, ID_BYTES);
        }
    }
}

void removed_gateways_tell(struct server *server, uint32_t known_sum, struct enc *ret_ids)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    const struct slice ids = enc_slice(&cluster->removed.ids);
    if (ids.len > 0 && crc32c(ids.data, ids.len) != known_sum) {
        enc_raw(ret_ids, ids.data, ids.len);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void removed_gateways_tell_mapped(struct server *server, struct enc *ret_ids)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    enc_raw(ret_ids, cluster->removed.mapped_ids.data, cluster->removed.mapped_ids.len);
    (void)pthread_mutex_unlock(&cluster->guard);
}

/* Under the guard. */
static void gateways_bar(struct cluster *cluster)
{
    const struct id_table *revoked = &cluster->removed.revoked;
    struct node_id *nodes = mem_alloc((revoked->count + 1) * sizeof(*nodes));
    for (uint32_t i = 0; i < revoked->count; i++) {
        nodes[i] = ((const struct revoked_id *)id_table_at(revoked, i))->node;
    }
    rpc_server_bar(cluster->port, nodes, revoked->count);
    mem_free(nodes);
}

static enum errc file_read(struct env *env, const char *folder, struct enc *ret_bytes, struct error *e)
{
    struct env_file *file = NULL;
    char *path = mem_format("%s/" FILE_NAME, folder);
    enum errc rc = env->vt->open(env, path, ENV_OPEN_READ, &file, e);
    mem_free(path);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    uint8_t piece[READ_BYTES];
    size_t len = 0;
    while ((rc = env->vt->pread(env, file, piece, sizeof(piece), ret_bytes->len, &len, e)) == ERRC_OK && len > 0) {
        enc_raw(ret_bytes, piece, len);
    }
    env->vt->close(env, file);
    return rc;
}

void removed_gateways_load(struct server *server)
{
    struct cluster *cluster = server->cluster;
    struct error e = ERROR_INIT;
    struct enc bytes = ENC_INIT;
    if (server->options.data != NULL && file_read(server->env, server->options.data, &bytes, &e) != ERRC_OK) {
        LOG_WARN(log_event("removed_gateways_not_stored"), log_error_of(&e));
    }
    (void)pthread_mutex_lock(&cluster->guard);
    revoked_ids_decode(&cluster->removed.revoked, enc_slice(&bytes));
    gateways_bar(cluster);
    cluster->removed.is_loaded = true;
    (void)pthread_mutex_unlock(&cluster->guard);
    enc_free(&bytes);
}

static void on_save(struct task *task)
{
    struct cluster *cluster = container_of(task, struct cluster, removed.save_task);
    struct error e = ERROR_INIT;
    struct enc ids = ENC_INIT;
    (void)pthread_mutex_lock(&cluster->guard);
    revoked_ids_encode(&cluster->removed.revoked, &ids);
    cluster->removed.is_save_posted = false;
    (void)pthread_mutex_unlock(&cluster->guard);
    if (env_file_replace(cluster->server->env, cluster->server->options.data, FILE_NAME, enc_slice(&ids), &e) != ERRC_OK) {
        LOG_WARN(log_event("removed_gateways_not_stored"), log_error_of(&e));
    }
    enc_free(&ids);
}

uint32_t removed_gateways_heard_sum(struct server *server)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    const uint32_t sum = server->cluster->removed.heard_sum;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return sum;
}

/* Under the guard. */
static void change_publish(struct server *server)
{
    struct removed_gateways *removed = &server->cluster->removed;
    gateways_bar(server->cluster);
    if (server->options.data != NULL && !removed->is_save_posted && !server->cluster->jobs_ended) {
        removed->is_save_posted = true;
        removed->save_task.run = on_save;
        executor_post(server->admin_jobs, &removed->save_task);
    }
}

void removed_gateways_learn(struct server *server, struct slice ids)
{
    struct cluster *cluster = server->cluster;
    struct removed_gateways *removed = &cluster->removed;
    (void)pthread_mutex_lock(&cluster->guard);
    if (ids.len > 0 && removed->is_loaded && !cluster->port_ended) {
        removed->heard_sum = crc32c(ids.data, ids.len);
        if (revoked_ids_add(&removed->revoked, ids)) {
            change_publish(server);
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

bool removed_gateways_age_is_due(struct server *server)
{
    const struct removed_gateways *removed = &server->cluster->removed;
    (void)pthread_mutex_lock(&server->cluster->guard);
    const bool is_due = removed->revoked.count > 0 && (removed->aged_ns == 0 || env_now_ns(server->env) - removed->aged_ns >= HOUR_NS);
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return is_due;
}

void removed_gateways_age(struct server *server, struct slice mapped_ids)
{
    struct removed_gateways *removed = &server->cluster->removed;
    (void)pthread_mutex_lock(&server->cluster->guard);
    const uint64_t now_ns = env_now_ns(server->env);
    const uint32_t passed_hours = removed->aged_ns != 0 && now_ns - removed->aged_ns >= HOUR_NS ? 1 : 0;
    removed->aged_ns = now_ns;
    if (!server->cluster->port_ended && revoked_ids_age(&removed->revoked, mapped_ids, passed_hours)) {
        change_publish(server);
    }
    (void)pthread_mutex_unlock(&server->cluster->guard);
}
