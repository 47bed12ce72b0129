#include "server/cluster/keys/key_copy_service.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/dir_change.h"
#include "server/cluster/history_witness.h"
#include "server/datadir/key_copy_files.h"
#include "server/server.h"

static enum errc answer(struct server *server, struct rpc_call *call)
{
    struct key_copy_put put = { .copy.revision = 0 };
    struct key_copy_list list = { .after.len = 0 };
    bool is_put = call->method == RPC_KEY_COPY_PUT;
    if ((is_put ? key_copy_put_decode(call->head, &put) : key_copy_list_decode(call->head, &list)) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the request is malformed");
    }
    const struct disk_id disk = is_put ? put.disk : list.disk;
    if (is_put && server->cluster != NULL && history_witness_allow_change(server->cluster->witness, &call->error) != ERRC_OK) {
        return call->error.code; /* the leader erases the copies of keys that it does not know */
    }
    char *dir = server_disk_writable_path(server, disk);
    if (dir == NULL) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "the disk is not in service");
    }
    enum errc rc = is_put ? key_copy_files_put(server->env, dir, &put.copy, &call->error)
                          : key_copy_files_list(server->env, dir, list.after, &call->reply, &call->error);
    mem_free(dir);
    return rc;
}

static void on_call(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    rpc_call_finish(call, answer(call->service_data, call));
}

void key_copy_service_call(struct server *server, struct rpc_call *call)
{
    call->service_data = server;
    call->task.run = on_call;
    executor_post(server->meta_executor, &call->task); /* serial, may block, and otherwise idle in a storage node */
}

/* Callers wait for their copies anyway, and a single server's executors must not wait for a disk. */
static void own_node_call(struct rpc_direct *direct, struct rpc_call *call)
{
    static pthread_mutex_t files_lock = PTHREAD_MUTEX_INITIALIZER;
    struct server *server = container_of(direct, struct server, own_node);
    if (call->method != RPC_KEY_COPY_PUT && call->method != RPC_KEY_COPY_LIST) {
        rpc_call_start(node_channel(server->node), call);
        return;
    }
    (void)pthread_mutex_lock(&files_lock);
    const enum errc rc = answer(server, call);
    (void)pthread_mutex_unlock(&files_lock);
    rpc_call_finish(call, rc);
}

/* Without this, a GET would lose its reads from memory on the caller's stack. */
static bool own_node_try(struct rpc_direct *direct, struct rpc_call *call)
{
    struct rpc_direct *node = rpc_direct_of(node_channel(container_of(direct, struct server, own_node)->node));
    return node->try_call(node, call);
}

struct rpc_channel *key_copy_service_own_node(struct server *server)
{
    server->own_node = (struct rpc_direct){ .channel.vt = &rpc_direct_vt, .call = own_node_call, .try_call = own_node_try };
    return &server->own_node.channel;
}
