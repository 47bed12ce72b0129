/* Admin verbs of the metadata quorum: who is in it, promote a stand-by, remove a member. */
#include "common/base/mem.h"
#include "metadata/voter/voter_member.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/quorum_view.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/fork_watch.h"

#include <string.h>

#define ID_HEX_LEN (2 * ID_BYTES)
#define ELECTION_NS UINT64_C(5000000000)
#define PAUSE_MS    200

unsigned admin_metadata(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL) {
        return server_fail(e, 409, "this server is not a cluster: its metadata has one voter");
    }
    *ret_json = quorum_view_json(query->server);
    return 200;
}

static bool node_is(const struct meta_node *node, const char *text)
{
    char id[ID_HEX_BYTES];
    size_t len = strlen(text);
    id_hex(node->id.bytes, id);
    return slice_equal_str(node->name, text) || (len >= 8 && len <= ID_HEX_LEN && strncmp(id, text, len) == 0);
}

/* The node's id among the members, as this voter knows them; 0: it is none. */
static uint64_t member_id(struct server *server, struct node_id node)
{
    struct voter_status *status = mem_zalloc(sizeof(*status));
    char hex[ID_HEX_BYTES];
    uint64_t id = 0;
    id_hex(node.bytes, hex);
    voter_status(server->voter, status);
    for (unsigned i = 0; i < status->member_count; i++) {
        bool own = status->members[i].self && node_id_equal(node, server->node_id);
        if (own || strcmp(status->members[i].node, hex) == 0) {
            id = status->members[i].id;
        }
    }
    mem_free(status);
    return id;
}

/* A removal that was cut short leaves a node that is removed by the map and still a member: it can be removed once more. */
static bool node_counts(struct server *server, const struct meta_node *node, enum member_change what)
{
    return node->role == ROLE_METADATA && (node->state != META_NODE_REMOVED_FOR_EVER ||
                                           (what == MEMBER_REMOVE && member_id(server, node->id) != 0));
}

/* The one metadata process of that name or (beginning of an) id. NOT_FOUND, CONFLICT: none, or several. */
static enum errc node_find(struct server *server, const char *text, enum member_change what, struct node_id *ret_node,
                           char ret_name[CLUSTER_NAME_BYTES_MAX + 1], struct error *e)
{
    META_CALL(call);
    unsigned found = 0;
    enum errc rc = meta_call_map(&server->context, &call, e);
    for (uint32_t i = 0; rc == ERRC_OK && i < call.op.cluster.node_count; i++) {
        const struct meta_node *node = &call.op.cluster.nodes[i];
        if (node_is(node, text) && node_counts(server, node, what)) {
            found++;
            *ret_node = node->id;
            (void)snprintf(ret_name, CLUSTER_NAME_BYTES_MAX + 1, "%.*s", (int)node->name.len, (const char *)node->name.data);
        }
    }
    if (rc == ERRC_OK && found != 1) {
        rc = error_set(e, found == 0 ? ERRC_NOT_FOUND : ERRC_CONFLICT,
                       found == 0 ? "no metadata process is called '%s': see 'cairn metadata list'"
                                  : "several metadata processes are called '%s': specify the id",
                       text);
    }
    return rc;
}

/* It votes no more: neither may it come back, nor is it looked for. */
static enum errc node_forget(struct server *server, struct node_id id, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_map(&server->context, &call, e);
    const struct meta_node *node = rc == ERRC_OK ? meta_cluster_node(&call.op.cluster, id) : NULL;
    if (node != NULL) {
        struct meta_command command = { .type = META_CMD_NODE_PUT, .node_put.node = *node };
        command.node_put.node.state = META_NODE_REMOVED_FOR_EVER;
        rc = meta_call_propose(&server->context, &call, &command, e);
    }
    return rc;
}

/* What a change of members keeps between its repeats. */
struct member_work {
    struct member_request request;
    struct node_id node;
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    bool is_forgotten;
    uint64_t until_ns;
};

/* While an election is under way, or a leader that is to go hands over, the command repeats. */
static enum errc member_change(const struct admin_query *query, struct member_work *work, struct error *e)
{
    struct server *server = query->server;
    enum errc rc = cluster_member_change(server, &work->request, e);
    if (rc == ERRC_UNAVAILABLE && env_now_ns(server->env) < work->until_ns) {
        admin_repeat(query->wait, PAUSE_MS);
    }
    if (rc != ERRC_OK || work->request.change != MEMBER_REMOVE || work->is_forgotten) {
        return rc;
    }
    rc = node_forget(server, work->node, e);
    if (rc == ERRC_OK && !node_id_equal(work->node, server->node_id)) {
        work->is_forgotten = true;
        work->request.id = cluster_raft_id(work->node); /* started anew between the two, it was taken back under this */
        work->until_ns = env_now_ns(server->env) + ELECTION_NS;
        admin_repeat(query->wait, 0);
    }
    return rc;
}

static unsigned change(const struct admin_query *query, enum member_change what, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *name = json_string_value(json_object_get(query->body, "node"));
    struct member_work *work = query->wait->state;
    if (server->cluster == NULL) {
        return server_fail(e, 409, "this server is not a cluster: its metadata has one voter");
    }
    if (name == NULL) {
        return server_fail(e, 400, "specify the metadata process");
    }
    enum errc rc = ERRC_OK;
    if (work == NULL) {
        work = query->wait->state = mem_zalloc(sizeof(*work));
        rc = node_find(server, name, what, &work->node, work->name, e);
        if (rc == ERRC_OK && what == MEMBER_REMOVE) {
            rc = fork_watch_allow_removal(server, work->node, e);
        }
        const uint64_t id = member_id(server, work->node);
        work->request = (struct member_request){ .change = (uint8_t)what, .id = id != 0 ? id : cluster_raft_id(work->node) };
        id_hex(work->node.bytes, work->request.node);
        work->until_ns = env_now_ns(server->env) + ELECTION_NS;
    }
    if (rc == ERRC_OK) {
        rc = member_change(query, work, e);
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? 404 : rc == ERRC_CONFLICT || rc == ERRC_LIMIT ? 409 : 503;
    }
    *ret_json =
        json_pack("{s:s,s:s,s:s}", "node", work->request.node, "name", work->name, "role", what == MEMBER_PROMOTE ? "voter" : "removed");
    return 200;
}

unsigned admin_metadata_promote(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return change(query, MEMBER_PROMOTE, ret_json, e);
}

unsigned admin_metadata_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return change(query, MEMBER_REMOVE, ret_json, e);
}
