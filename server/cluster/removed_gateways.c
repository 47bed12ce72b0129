#include "server/cluster/removed_gateways.h"

#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/recovery_messages.h"
#include "server/cluster/cluster.h"

#include <string.h>

/* The ids, one after another. It needs no checksum: a damaged id matches nobody, and the voters send the right one again. */
#define FILE_NAME "removed-gateways"

void removed_gateways_take(struct removed_gateways *removed, const struct meta_cluster_reply *map)
{
    enc_reset(&removed->ids);
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (map->nodes[i].role == ROLE_GATEWAY && map->nodes[i].state == META_NODE_REMOVED_FOR_EVER) {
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

static bool is_listed(const struct enc *ids, struct node_id node)
{
    for (size_t at = 0; at < ids->len; at += ID_BYTES) {
        if (memcmp(ids->data + at, node.bytes, ID_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* Under the guard. Returns whether one of them was new. */
static bool gateways_bar(struct cluster *cluster, struct slice ids)
{
    const size_t len_before = cluster->removed.ids.len;
    for (size_t at = 0; at + ID_BYTES <= ids.len; at += ID_BYTES) {
        struct node_id node;
        memcpy(node.bytes, ids.data + at, ID_BYTES);
        if (!is_listed(&cluster->removed.ids, node)) {
            enc_raw(&cluster->removed.ids, node.bytes, ID_BYTES);
            rpc_server_bar(cluster->port, &node, 1);
        }
    }
    return cluster->removed.ids.len > len_before;
}

void removed_gateways_load(struct server *server)
{
    struct cluster *cluster = server->cluster;
    struct env *env = server->env;
    struct error e = ERROR_INIT;
    struct env_file *file = NULL;
    char *path = server->options.data != NULL ? mem_format("%s/" FILE_NAME, server->options.data) : NULL;
    uint8_t *ids = mem_alloc(REMOVED_GATEWAYS_BYTES_MAX);
    size_t len = 0;
    enum errc rc = path != NULL ? env->vt->open(env, path, ENV_OPEN_READ, &file, &e) : ERRC_NOT_FOUND;
    if (rc == ERRC_OK) {
        rc = env->vt->pread(env, file, ids, REMOVED_GATEWAYS_BYTES_MAX, 0, &len, &e);
        env->vt->close(env, file);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        LOG_WARN(log_event("removed_gateways_not_stored"), log_error_of(&e));
    }
    (void)pthread_mutex_lock(&cluster->guard);
    (void)gateways_bar(cluster, slice_of(ids, len));
    cluster->removed.is_loaded = true;
    (void)pthread_mutex_unlock(&cluster->guard);
    mem_free(ids);
    mem_free(path);
}

static void on_save(struct task *task)
{
    struct cluster *cluster = container_of(task, struct cluster, removed.save_task);
    struct error e = ERROR_INIT;
    struct enc ids = ENC_INIT;
    (void)pthread_mutex_lock(&cluster->guard);
    enc_raw(&ids, cluster->removed.ids.data, cluster->removed.ids.len);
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

void removed_gateways_learn(struct server *server, struct slice ids)
{
    struct cluster *cluster = server->cluster;
    struct removed_gateways *removed = &cluster->removed;
    (void)pthread_mutex_lock(&cluster->guard);
    if (ids.len > 0 && removed->is_loaded && !cluster->port_ended) {
        removed->heard_sum = crc32c(ids.data, ids.len);
        if (gateways_bar(cluster, ids) && server->options.data != NULL && !removed->is_save_posted && !cluster->jobs_ended) {
            removed->is_save_posted = true;
            removed->save_task.run = on_save;
            executor_post(server->admin_jobs, &removed->save_task);
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}
