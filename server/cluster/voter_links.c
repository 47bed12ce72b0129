#include "server/cluster/voter_links.h"

#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_frame.h"
#include "server/cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#define MAP_ARENA_BYTES (4u << 20)

STATIC_ASSERT(METADATA_VOTERS_MAX < CLUSTER_VOTERS_MAX, "a client follows fewer voters than are known");

/* ---- links; under the guard ---- */

static struct voter_link *link_find(struct cluster *cluster, struct node_id node, const char *address)
{
    for (unsigned i = 0; i < cluster->links.count; i++) {
        struct voter_link *link = &cluster->links.of[i];
        if (node_id_equal(link->node, node) && (address == NULL ? link->current : strcmp(link->address, address) == 0)) {
            return link;
        }
    }
    return NULL;
}

/* On the loop's thread. */
static void on_hello(void *data, const struct rpc_hello *hello)
{
    struct voter_link *link = data;
    (void)pthread_mutex_lock(&link->cluster->guard);
    link->level = hello->level;
    atomic_store(&link->reach.reads, hello->level >= LEVEL_READS);
    (void)snprintf(link->version, sizeof(link->version), "%s", hello->program);
    (void)pthread_mutex_unlock(&link->cluster->guard);
}

/* NULL: too many addresses since the start. */
static struct voter_link *link_add(struct cluster *cluster, struct node_id node, const char *address)
{
    struct server *server = cluster->server;
    if (cluster->links.count == CLUSTER_LINKS_MAX) {
        LOG_ERROR(log_event("too_many_voters"), log_text("address", address));
        return NULL;
    }
    struct voter_link *link = &cluster->links.of[cluster->links.count++];
    *link = (struct voter_link){ .cluster = cluster, .node = node };
    (void)snprintf(link->address, sizeof(link->address), "%s", address);
    const struct rpc_client_config config = {
        .env = server->env, .loop = cluster->out_loop, .tls = cluster->tls, .address = link->address,
        .cluster = cluster->identity.cluster, .self = cluster->identity.node, .role = ROLE_METADATA, .node = node,
        .on_hello = on_hello, .data = link,
    };
    link->client = rpc_client_create(&config);
    return link;
}

/* By the identity's list. */
static void links_follow(struct cluster *cluster)
{
    const struct process_identity *identity = &cluster->identity;
    for (unsigned i = 0; i < cluster->links.count; i++) {
        cluster->links.of[i].current = false;
    }
    for (unsigned i = 0; i < identity->voter_count; i++) {
        const struct process_identity_voter *voter = &identity->voters[i];
        if (node_id_equal(voter->node, identity->node)) {
            continue;
        }
        struct voter_link *link = link_find(cluster, voter->node, voter->address);
        link = link != NULL ? link : link_add(cluster, voter->node, voter->address);
        if (link != NULL) {
            link->current = true;
        }
    }
}

static unsigned list_fill(struct cluster *cluster, struct metadata_voter *voters)
{
    unsigned count = 0;
    for (unsigned i = 0; i < cluster->links.count && count < CLUSTER_VOTERS_MAX; i++) {
        if (cluster->links.of[i].current) {
            const struct voter_link *link = &cluster->links.of[i];
            voters[count++] = (struct metadata_voter){ link->node, rpc_client_channel(link->client), &link->reach };
        }
    }
    return count;
}

/* ---- who follows ---- */

/* A voter named a leader that is not in the list. */
static void on_unknown(void *data, const struct meta_leader *leader)
{
    struct server *server = data;
    (void)leader;
    if (server->map != NULL) {
        cluster_map_refresh(server->map, NULL, NULL);
    }
}

void voter_links_follow(struct server *server)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX + 1];
    unsigned count = 0;
    if (server->voter != NULL) {
        voters[count++] = (struct metadata_voter){ server->node_id, voter_channel(server->voter), NULL };
    }
    count += voter_links_list(server, voters + count);
    count = count < METADATA_VOTERS_MAX ? count : METADATA_VOTERS_MAX;
    if (count > 0) {
        metadata_client_voters(&server->meta, voters, count, on_unknown, server);
    }
}

unsigned voter_links_list(struct server *server, struct metadata_voter ret_voters[CLUSTER_VOTERS_MAX])
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    unsigned count = list_fill(cluster, ret_voters);
    (void)pthread_mutex_unlock(&cluster->guard);
    return count;
}

struct rpc_channel *cluster_voter_channel(struct server *server, const char *node)
{
    struct cluster *cluster = server->cluster;
    struct node_id id;
    struct rpc_channel *channel = NULL;
    if (!id_from_hex(node, strlen(node), id.bytes)) {
        return NULL;
    }
    (void)pthread_mutex_lock(&cluster->guard);
    const struct voter_link *link = link_find(cluster, id, NULL);
    channel = link != NULL ? rpc_client_channel(link->client) : NULL;
    (void)pthread_mutex_unlock(&cluster->guard);
    return channel;
}

/* ---- changes ---- */

static void identity_save(struct task *task)
{
    struct cluster *cluster = container_of(task, struct cluster, links.task);
    struct server *server = cluster->server;
    struct process_identity *copy = mem_alloc(sizeof(*copy));
    struct error e = ERROR_INIT;
    (void)pthread_mutex_lock(&cluster->guard);
    *copy = cluster->identity;
    cluster->links.posted = false;
    (void)pthread_mutex_unlock(&cluster->guard);
    if (process_identity_write(server->env, server->options.data, copy, &e) != ERRC_OK) {
        LOG_WARN(log_event("voters_not_noted"), log_error_of(&e)); /* until they change again, or the next start */
    }
    mem_free(copy);
}

static bool same_voters(const struct process_identity *identity, const struct cluster_voter *voters, unsigned count)
{
    bool same = identity->voter_count == count;
    for (unsigned i = 0; same && i < count; i++) {
        same = node_id_equal(identity->voters[i].node, voters[i].node) &&
               slice_equal_str(voters[i].address, identity->voters[i].address);
    }
    return same;
}

static void voter_note(struct process_identity *identity, const struct cluster_voter *voter)
{
    struct process_identity_voter *to = &identity->voters[identity->voter_count++];
    to->node = voter->node;
    (void)snprintf(to->address, sizeof(to->address), "%.*s", (int)voter->address.len, (const char *)voter->address.data);
}

static bool voter_known(const struct process_identity *identity, struct node_id node)
{
    bool known = false;
    for (unsigned i = 0; i < identity->voter_count; i++) {
        known = known || node_id_equal(identity->voters[i].node, node);
    }
    return known;
}

/* Under the guard. True: they are others than before. */
static bool voters_replace(struct process_identity *identity, const struct cluster_voter *voters, unsigned count)
{
    bool changed = count > 0 && count <= CLUSTER_VOTERS_MAX && !same_voters(identity, voters, count);
    identity->voter_count = changed ? 0 : identity->voter_count;
    for (unsigned i = 0; i < count && changed; i++) {
        voter_note(identity, &voters[i]);
    }
    return changed;
}

static bool voters_join(struct process_identity *identity, const struct cluster_voter *voters, unsigned count)
{
    bool changed = false;
    for (unsigned i = 0; i < count && identity->voter_count < CLUSTER_VOTERS_MAX; i++) {
        if (!voter_known(identity, voters[i].node)) {
            voter_note(identity, &voters[i]);
            changed = true;
        }
    }
    return changed;
}

static void voters_change(struct server *server, const struct cluster_voter *voters, unsigned count, bool all)
{
    struct cluster *cluster = server->cluster;
    struct process_identity *identity = &cluster->identity;
    (void)pthread_mutex_lock(&cluster->guard);
    bool changed = all ? voters_replace(identity, voters, count) : voters_join(identity, voters, count);
    if (changed) {
        links_follow(cluster);
    }
    if (changed && !cluster->links.posted && !cluster->jobs_ended) {
        cluster->links.posted = true;
        cluster->links.task.run = identity_save;
        executor_post(server->admin_jobs, &cluster->links.task); /* under the guard: they are there still */
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    if (changed) {
        voter_links_follow(server);
    }
}

void voter_links_take(struct server *server, const struct cluster_voter *voters, unsigned count)
{
    voters_change(server, voters, count, true);
}

void voter_links_add(struct server *server, const struct cluster_voter *voters, unsigned count)
{
    voters_change(server, voters, count, false);
}

static void zones_note(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    for (uint32_t i = 0; i < map->node_count; i++) {
        struct voter_link *link = link_find(cluster, map->nodes[i].id, NULL);
        if (link != NULL) {
            atomic_store(&link->reach.is_near, map->nodes[i].zone.len > 0 && slice_equal_str(map->nodes[i].zone, server->options.zone));
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void voter_links_map(struct server *server, const struct meta_cluster_reply *map, bool all)
{
    struct cluster_voter voters[CLUSTER_VOTERS_MAX];
    unsigned count = 0;
    for (uint32_t i = 0; i < map->node_count && count < CLUSTER_VOTERS_MAX; i++) {
        if (map->nodes[i].role == ROLE_METADATA && map->nodes[i].state != META_NODE_REMOVED_FOR_EVER) {
            voters[count++] = (struct cluster_voter){ map->nodes[i].id, map->nodes[i].address };
        }
    }
    if (all) {
        voter_links_take(server, voters, count);
    } else {
        voter_links_add(server, voters, count);
    }
    zones_note(server, map);
}

void voter_links_read(struct server *server)
{
    const struct meta_query query = { .type = META_QRY_CLUSTER };
    struct meta_cluster_reply map;
    struct enc head = ENC_INIT;
    struct enc reply = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    meta_query_encode(&head, &query);
    if (voter_query_own(server->voter, enc_slice(&head), &reply, NULL) == ERRC_OK &&
        meta_cluster_reply_decode(enc_slice(&reply), &arena, &map) == ERRC_OK) {
        voter_links_map(server, &map, false); /* just started, it may not know yet who joined: the leader may be that one */
    }
    arena_done(&arena);
    enc_free(&reply);
    enc_free(&head);
}

bool voter_links_program(struct server *server, struct node_id node, char ret_version[IDENTITY_TEXT_BYTES], unsigned *ret_level)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    const struct voter_link *link = link_find(cluster, node, NULL);
    if (link != NULL) {
        struct rpc_client_status status;
        rpc_client_status(link->client, &status);
        memcpy(ret_version, link->version, sizeof(link->version));
        *ret_level = status.connections > 0 ? link->level : 0;
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return link != NULL;
}

void voter_links_begin(struct server *server)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    links_follow(cluster);
    (void)pthread_mutex_unlock(&cluster->guard);
}

void voter_links_end(struct server *server)
{
    struct voter_links *links = &server->cluster->links;
    for (unsigned i = 0; i < links->count; i++) {
        wait_client_end(links->of[i].client);
    }
    links->count = 0;
}
