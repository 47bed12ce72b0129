#include "server/admin/admin_abandon.h"

#include "common/base/mem.h"
#include "common/messages/cluster_messages.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/voter_links.h"
#include "server/server.h"

#define METHOD    "ABANDON"
#define NOTICE_NS UINT64_C(2000000000)

/* ---- the sender ---- */

struct notice {
    struct rpc_call call;
    struct enc head;
};

static void on_noticed(struct rpc_call *call)
{
    struct notice *notice = container_of(call, struct notice, call);
    struct server *server = call->data;
    rpc_call_release(call);
    enc_free(&notice->head);
    mem_free(notice);
    (void)atomic_fetch_sub(&server->admin.runs, 1);
}

static void notice_send(struct server *server, struct rpc_channel *channel, const struct rpc_call *call)
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(call->head.data, call->head.len, hash);
    const struct slice method = slice_str(METHOD), body = slice_of(hash, sizeof(hash));
    struct notice *notice = mem_zalloc(sizeof(*notice));
    if (call->method == RPC_ADMIN_RELAY) {
        admin_relay_encode(&notice->head, &(struct admin_relay){ .method = method, .target = slice_str("/"), .body = body });
    } else {
        admin_request_encode(&notice->head, &(struct admin_request){ .method = method, .path = slice_str("/"), .body = body });
    }
    notice->call = (struct rpc_call){ .method = call->method,
                                      .head = enc_slice(&notice->head),
                                      .deadline_ns = env_now_ns(server->env) + NOTICE_NS,
                                      .reply_to = server->admin_jobs,
                                      .done = on_noticed,
                                      .data = server };
    (void)atomic_fetch_add(&server->admin.runs, 1);
    rpc_call_start(channel, &notice->call);
}

void admin_abandon_send(struct server *server, struct node_id voter, const struct rpc_call *call)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(server, voters);
    for (unsigned i = 0; i < count; i++) {
        if (node_id_equal(voters[i].node, voter)) {
            notice_send(server, voters[i].channel, call);
        }
    }
}

/* ---- the receiver ---- */

static pthread_mutex_t served_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list all_served = { &all_served, &all_served };

static struct node_id sender_of(const struct rpc_call *call)
{
    return call->peer != NULL ? call->peer->node : (struct node_id){ .bytes = { 0 } };
}

void admin_served_begin(struct admin_served *served, struct server *server, const struct rpc_call *call)
{
    *served = (struct admin_served){ .server = server, .sender = sender_of(call) };
    sha256_once(call->head.data, call->head.len, served->head_hash);
    (void)pthread_mutex_lock(&served_lock);
    list_append(&all_served, &served->link);
    (void)pthread_mutex_unlock(&served_lock);
}

void admin_served_end(struct admin_served *served)
{
    (void)pthread_mutex_lock(&served_lock);
    list_remove(&served->link);
    (void)pthread_mutex_unlock(&served_lock);
}

bool admin_abandon_take(struct server *server, struct rpc_call *call, struct slice method, struct slice body)
{
    if (!slice_equal_str(method, METHOD)) {
        return false;
    }
    (void)pthread_mutex_lock(&served_lock);
    list_for_each(node, &all_served)
    {
        struct admin_served *served = container_of(node, struct admin_served, link);
        if (served->server == server && node_id_equal(served->sender, sender_of(call)) &&
            slice_equal(body, slice_of(served->head_hash, SHA256_BYTES))) {
            atomic_store(&served->has_left, true);
        }
    }
    (void)pthread_mutex_unlock(&served_lock);
    rpc_call_finish(call, ERRC_OK);
    return true;
}

void admin_abandon_all(struct server *server)
{
    (void)pthread_mutex_lock(&served_lock);
    list_for_each(node, &all_served)
    {
        struct admin_served *served = container_of(node, struct admin_served, link);
        if (served->server == server) {
            atomic_store(&served->has_left, true);
        }
    }
    (void)pthread_mutex_unlock(&served_lock);
}
