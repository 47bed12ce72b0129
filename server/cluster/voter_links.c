#include "server/cluster/voter_links.h"

#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_frame.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_epoch.h"
#include "server/cluster/process_files.h"

#include <stdio.h>
#include <string.h>

#define MAP_ARENA_BYTES (4u << 20)

STATIC_ASSERT(METADATA_VOTERS_MAX < CLUSTER_VOTERS_MAX, "a client follows fewer voters than are known");

/* ---- links; under the guard ---- */

static struct voter_link *link_of(struct cluster *cluster, struct node_id node)
{
    struct voter_link *link = cluster->links.first;
    while (link != NULL && !node_id_equal(link->node, node)) {
        link = link->next;
    }
    return link;
}

/* NULL: it is this process, or no voter any more. */
static struct voter_link *link_find(struct cluster *cluster, struct node_id node)
{
    return voter_book_address(&cluster->identity.book, node) != NULL ? link_of(cluster, node) : NULL;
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

static void on_later_epoch(void *data, uint64_t epoch)
{
    cluster_epoch_follow(((struct voter_link *)data)->cluster->server, epoch);
}

static void link_add(struct cluster *cluster, struct node_id node, const char *address)
{
    struct server *server = cluster->server;
    struct voter_link *link = mem_alloc(sizeof(*link));
    *link = (struct voter_link){ .next = cluster->links.first, .cluster = cluster, .node = node };
    cluster->links.first = link;
    (void)snprintf(link->address, sizeof(link->address), "%s", address);
    const struct rpc_client_config config = {
        .env = server->env,
        .loop = cluster->out_loop,
        .tls = cluster->tls,
        .address = link->address,
        .cluster = cluster->identity.cluster,
        .self = cluster->identity.node,
        .role = ROLE_METADATA,
        .node = node,
        .allows_own_links = server->options.command == SERVER_GATEWAY,
        .on_hello = on_hello,
        .on_later_epoch = on_later_epoch,
        .data = link,
    };
    link->client = rpc_client_create(&config);
}

/* By the identity's list. */
static void links_follow(struct cluster *cluster)
{
    const struct process_identity *identity = &cluster->identity;
    for (unsigned i = 0; i < identity->book.count; i++) {
        const struct voter_book_entry *voter = &identity->book.voters[i];
        if (node_id_equal(voter->node, identity->node)) {
            continue;
        }
        struct voter_link *link = link_of(cluster, voter->node);
        if (link == NULL) {
            link_add(cluster, voter->node, voter->address);
        } else if (strcmp(link->address, voter->address) != 0) {
            LOG_INFO(log_event("voter_moved"), log_text("was", link->address), log_text("address", voter->address));
            memcpy(link->address, voter->address, sizeof(link->address));
            rpc_client_move(link->client, link->address);
        }
    }
}

static unsigned list_fill(struct cluster *cluster, struct metadata_voter *voters)
{
    unsigned count = 0;
    for (unsigned i = 0; i < cluster->identity.book.count; i++) {
        const struct voter_link *link = link_of(cluster, cluster->identity.book.voters[i].node);
        if (link != NULL) {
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
    (void)pthread_mutex_lock(&server->cluster->guard); /* to the end, so that an older list never replaces a newer one */
    server->cluster->links.is_followed = true;
    count += list_fill(server->cluster, voters + count);
    count = count < METADATA_VOTERS_MAX ? count : METADATA_VOTERS_MAX;
    if (count > 0) {
        metadata_client_voters(&server->meta, voters, count, on_unknown, server);
    }
    (void)pthread_mutex_unlock(&server->cluster->guard);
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
    const struct voter_link *link = link_find(cluster, id);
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
    if (process_identity_save(server, copy, &e) != ERRC_OK) {
        LOG_WARN(log_event("voters_not_noted"), log_error_of(&e)); /* until they change again, or the next start */
    }
    mem_free(copy);
}

void voter_links_save(struct server *server)
{
    struct cluster *cluster = server->cluster;
    if (!cluster->links.posted && !cluster->jobs_ended) {
        cluster->links.posted = true;
        cluster->links.task.run = identity_save;
        executor_post(server->admin_jobs, &cluster->links.task); /* under the guard: they are there still */
    }
}

void voter_links_learn(struct server *server, const struct cluster_voter *voters, unsigned count, enum voter_source source)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    bool changed = voter_book_learn(&cluster->identity.book, voters, count, source, env_now_ns(server->env));
    if (changed) {
        links_follow(cluster);
        voter_links_save(server);
    }
    bool is_followed = cluster->links.is_followed;
    (void)pthread_mutex_unlock(&cluster->guard);
    if (changed && is_followed) {
        voter_links_follow(server);
    }
}

void voter_links_book(struct server *server, struct voter_book *ret_book)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    *ret_book = server->cluster->identity.book;
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

static void zones_note(struct server *server, const struct meta_cluster_reply *map)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    for (uint32_t i = 0; i < map->node_count; i++) {
        struct voter_link *link = link_find(cluster, map->nodes[i].id);
        if (link != NULL) {
            atomic_store(&link->reach.is_near, map->nodes[i].zone.len > 0 && slice_equal_str(map->nodes[i].zone, server->options.zone));
            (void)snprintf(link->place.zone, sizeof(link->place.zone), "%.*s", (int)map->nodes[i].zone.len,
                           map->nodes[i].zone.len > 0 ? (const char *)map->nodes[i].zone.data : "");
            link->place.is_witness = meta_node_is_witness(&map->nodes[i]);
            link->has_place = true;
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

bool voter_links_place(struct server *server, struct node_id node, struct voter_place *ret_place)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    const struct voter_link *link = link_find(server->cluster, node);
    const bool is_known = link != NULL && link->has_place;
    if (is_known) {
        *ret_place = link->place;
    }
    (void)pthread_mutex_unlock(&server->cluster->guard);
    return is_known;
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
    voter_links_learn(server, voters, count, all ? VOTER_SOURCE_LEADER : VOTER_SOURCE_FOLLOWER);
    zones_note(server, map);
}

bool voter_own_map(struct server *server, struct arena *arena, struct enc *ret_bytes, struct meta_cluster_reply *ret_map)
{
    const struct meta_query query = { .type = META_QRY_NODES };
    struct enc head = ENC_INIT;
    meta_query_encode(&head, &query);
    enum errc rc = voter_query_own(server->voter, enc_slice(&head), ret_bytes, NULL);
    enc_free(&head);
    return rc == ERRC_OK && meta_cluster_reply_decode(enc_slice(ret_bytes), arena, ret_map) == ERRC_OK;
}

/* After a restart, every process connects to this voter at once: for its heartbeat, and perhaps for a greeting. */
static void peers_expect(struct cluster *cluster, unsigned process_count)
{
    (void)pthread_mutex_lock(&cluster->guard);
    if (cluster->port != NULL && !cluster->port_ended) {
        rpc_server_expect(cluster->port, 2 * (process_count < CLUSTER_PROCESSES_MAX ? process_count : CLUSTER_PROCESSES_MAX));
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void voter_links_expect_peers(struct server *server)
{
    struct meta_cluster_reply map;
    struct enc reply = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    if (voter_own_map(server, &arena, &reply, &map)) {
        peers_expect(server->cluster, map.node_count);
    }
    arena_done(&arena);
    enc_free(&reply);
}

void voter_links_read(struct server *server)
{
    struct meta_cluster_reply map;
    struct enc reply = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    if (voter_own_map(server, &arena, &reply, &map)) {
        peers_expect(server->cluster, map.node_count);
        voter_links_map(server, &map, false); /* just started, it may not know yet who joined: the leader may be that one */
    }
    arena_done(&arena);
    enc_free(&reply);
}

bool voter_links_program(struct server *server, struct node_id node, char ret_version[IDENTITY_TEXT_BYTES], unsigned *ret_level)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    const struct voter_link *link = link_find(cluster, node);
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
    for (struct voter_link *link = links->first; link != NULL; link = link->next) {
        wait_client_end(link->client);
    }
    links->ended = links->first;
    links->first = NULL;
}

void voter_links_free(struct cluster *cluster)
{
    while (cluster->links.ended != NULL) {
        struct voter_link *link = cluster->links.ended;
        cluster->links.ended = link->next;
        mem_free(link);
    }
}
