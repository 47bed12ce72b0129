/* What a voter hears of the other processes, and whom it calls silent. */
#include "server/cluster/cluster_hearing.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#define REFUSAL_LOG_NS UINT64_C(60000000000)

/* A process may have that of a silent one, a storage node that of any gateway: without one its disks would be given up. The one
 * heard of longest ago goes first; NULL: there is none. */
static struct cluster_heard *heard_place(struct cluster *cluster, uint8_t role)
{
    uint64_t now_ns = env_now_ns(cluster->server->env);
    struct cluster_heard *place = NULL;
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        struct cluster_heard *heard = &cluster->hearing.heard[i];
        bool silent = now_ns - heard->at_ns >= CLUSTER_SILENT_NS;
        bool goes = silent || (role == ROLE_STORAGE_NODE && heard->role != role);
        place = goes && (place == NULL || heard->at_ns < place->at_ns) ? heard : place;
    }
    return place;
}

static struct cluster_heard *heard_get(struct cluster *cluster, struct node_id node, uint8_t role)
{
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        if (node_id_equal(cluster->hearing.heard[i].node, node)) {
            return &cluster->hearing.heard[i];
        }
    }
    struct cluster_heard *heard = cluster->hearing.count < CLUSTER_NODES_MAX ? &cluster->hearing.heard[cluster->hearing.count++]
                                                                           : heard_place(cluster, role);
    if (heard != NULL) {
        enc_free(&heard->disks);
        *heard = (struct cluster_heard){ .node = node, .role = role };
    }
    return heard;
}

static void text_take(char *target, size_t capacity, struct slice text)
{
    (void)snprintf(target, capacity, "%.*s", (int)text.len, (const char *)text.data);
}

/* The voter's own copy of the map's disks; mem_free() it. */
static struct cluster_map_disk *disks_copy(struct server *server, unsigned *ret_count)
{
    struct cluster_map_disk *disks = mem_zalloc(NODE_DISKS_MAX * sizeof(*disks));
    unsigned count = cluster_map_disks(server->map, disks, NODE_DISKS_MAX);
    *ret_count = count < NODE_DISKS_MAX ? count : NODE_DISKS_MAX;
    return disks;
}

static const struct node_disk_status_entry *entry_find(const struct node_disk_status_reply *word, struct disk_id disk)
{
    for (uint32_t i = 0; i < word->count; i++) {
        if (disk_id_equal(word->entries[i].disk, disk)) {
            return &word->entries[i];
        }
    }
    return NULL;
}

static bool in_service(uint8_t state)
{
    return state == DISK_ONLINE || state == DISK_FULL;
}

/* What the node says of its disks, for placement and repair; a disk of its own that it does not name is away. A disk that is
 * another node's by the map stays that one's until the map says otherwise. */
static void disks_note(struct server *server, struct node_id node, const struct cluster_map_disk *disks, unsigned count,
                       const struct node_disk_status_reply *word)
{
    for (unsigned i = 0; i < count; i++) {
        const struct node_disk_status_entry *entry = entry_find(word, disks[i].id);
        if (disks[i].in_map && node_id_equal(disks[i].node, node)) {
            cluster_map_disk_state(server->map, disks[i].id, entry != NULL ? entry->state : DISK_ABSENT,
                                   entry != NULL ? entry->total_bytes : 0, entry != NULL ? entry->free_bytes : 0);
        }
    }
}

/* Has the node a disk in service that the map does not have, or has elsewhere? */
static bool disks_are_news(struct node_id node, const struct cluster_map_disk *disks, unsigned count,
                           const struct node_disk_status_reply *word)
{
    for (uint32_t i = 0; i < word->count; i++) {
        unsigned at = 0;
        while (at < count && !disk_id_equal(disks[at].id, word->entries[i].disk)) {
            at++;
        }
        bool mapped = at < count && disks[at].in_map;
        bool settled = mapped && (disks[at].map_state == META_DISK_REMOVED ||
                                  (disks[at].map_state != META_DISK_OUT && node_id_equal(disks[at].node, node)));
        if (in_service(word->entries[i].state) && !settled) {
            return true;
        }
    }
    return false;
}

/* A storage node's word, under the guard. True: the map wants to be looked at. */
static bool word_take(struct server *server, struct cluster_heard *heard, const struct node_heartbeat *message)
{
    const struct node_id node = heard->node;
    struct cluster *cluster = server->cluster;
    struct node_disk_status_reply *word = mem_zalloc(sizeof(*word));
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    unsigned count;
    struct cluster_map_disk *disks = disks_copy(server, &count);
    text_take(address, sizeof(address), message->address);
    if (message->disks.len > 0 && node_disk_status_reply_decode(message->disks, word) != ERRC_OK) {
        word->count = 0;
    }
    const char *known = cluster_peer_address(cluster, node);
    heard->is_moving = known != NULL && address[0] != '\0' && strcmp(known, address) != 0;
    if (heard->is_moving) {
        word->count = 0;
    }
    disks_note(server, node, disks, count, word);
    bool news = disks_are_news(node, disks, count, word) || known == NULL || strcmp(known, address) != 0 ||
                cluster->topology.changed_ns != 0;
    mem_free(disks);
    mem_free(word);
    return news;
}

/* Under the guard. A voter that was stopped, or cut off from the nodes, has heard nothing and must not say so when it leads:
 * nodes have their time from where it began to. */
static void lead_note(struct server *server)
{
    struct cluster *cluster = server->cluster;
    bool leads = voter_leads(server->voter);
    if (leads && !cluster->hearing.led) {
        cluster->hearing.started_ns = env_now_ns(server->env);
    }
    cluster->hearing.led = leads;
}

/* Under the guard. */
static bool node_silent(const struct cluster *cluster, struct node_id node, uint64_t now_ns)
{
    uint64_t since_ns = cluster->hearing.started_ns;
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        if (node_id_equal(cluster->hearing.heard[i].node, node) && cluster->hearing.heard[i].at_ns > since_ns) {
            since_ns = cluster->hearing.heard[i].at_ns;
        }
    }
    return since_ns != 0 && now_ns - since_ns >= CLUSTER_SILENT_NS;
}

bool cluster_node_silent(struct server *server, struct node_id node)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    lead_note(server);
    bool silent = node_silent(cluster, node, env_now_ns(server->env));
    (void)pthread_mutex_unlock(&cluster->guard);
    return silent;
}

/* Under the guard, so that a heartbeat that comes meanwhile is not undone. Only by the leader, as nobody asks another. */
static void silence_judge(struct server *server)
{
    unsigned count;
    struct cluster_map_disk *disks = disks_copy(server, &count);
    lead_note(server);
    uint64_t now_ns = env_now_ns(server->env); /* not before where it began to lead */
    for (unsigned i = 0; i < count; i++) {
        bool there = !disks[i].in_map || disks[i].state == DISK_ABSENT || !node_silent(server->cluster, disks[i].node, now_ns);
        if (server->cluster->hearing.led && !there) {
            cluster_map_disk_state(server->map, disks[i].id, DISK_ABSENT, 0, 0);
        }
    }
    mem_free(disks);
}

void cluster_silence_judge(struct server *server)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    silence_judge(server);
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

void cluster_away_fill(struct server *server, struct node_heartbeat_reply *reply)
{
    unsigned count;
    struct cluster_map_disk *disks = disks_copy(server, &count);
    for (unsigned i = 0; i < count && reply->away_count < CLUSTER_AWAY_MAX; i++) {
        if (disks[i].map_state != META_DISK_REMOVED && !in_service(disks[i].state)) {
            reply->away[reply->away_count++] = disks[i].id;
        }
    }
    mem_free(disks);
}

/* Under the guard. May another process be running with this id, one that was started from a copy of its --data? Where one listens no
 * other does: who speaks from there has only been started anew. Anybody else waits until the former is silent. Of a node that this
 * voter has not heard yet the map says where it is. */
static bool id_in_use(struct server *server, const struct cluster_heard *heard, const struct node_heartbeat *message)
{
    uint64_t now_ns = env_now_ns(server->env);
    const char *known = heard->at_ns != 0 ? heard->address : cluster_peer_address(server->cluster, heard->node);
    if (known == NULL || (*known != '\0' && slice_equal_str(message->address, known))) {
        return false;
    }
    return heard->at_ns != 0 ? heard->started_ms != message->started_ms && now_ns - heard->at_ns < CLUSTER_SILENT_NS
                             : !node_silent(server->cluster, heard->node, now_ns);
}

/* Under the guard. Both run if the one has spoken since the other last did; then it is said, once a minute. */
static enum errc id_refuse(struct server *server, const struct rpc_peer *peer, struct cluster_heard *heard, struct error *e)
{
    uint64_t now_ns = env_now_ns(server->env);
    bool both = heard->other_ns != 0 && heard->at_ns > heard->other_ns && now_ns - heard->other_ns < CLUSTER_SILENT_NS;
    heard->other_ns = now_ns;
    if (!both) {
        return error_set(e, ERRC_UNAVAILABLE, "a process with this node id was active a moment ago");
    }
    (void)error_set(e, ERRC_CONFLICT, "another process runs with this node id%s%s: a copy of its --data cannot join the cluster",
                    heard->address[0] != '\0' ? ", at " : "", heard->address);
    if (heard->other_logged_ns == 0 || now_ns - heard->other_logged_ns >= REFUSAL_LOG_NS) {
        heard->other_logged_ns = now_ns;
        LOG_ERROR(log_event("node_id_in_use"), log_text("peer", peer->address), log_error_of(e));
    }
    return ERRC_CONFLICT;
}

/* Under the guard. Said once a minute: such a process tries again each second. */
static enum errc full_refuse(struct cluster *cluster, const struct rpc_peer *peer, struct error *e)
{
    uint64_t now_ns = env_now_ns(cluster->server->env);
    (void)error_set(e, ERRC_LIMIT, "a voter supports at most %d storage nodes and gateways", CLUSTER_NODES_MAX);
    if (cluster->hearing.logged_ns == 0 || now_ns - cluster->hearing.logged_ns >= REFUSAL_LOG_NS) {
        cluster->hearing.logged_ns = now_ns;
        LOG_ERROR(log_event("heartbeat_refused"), log_text("peer", peer->address), log_error_of(e));
    }
    return ERRC_LIMIT;
}

enum errc cluster_heartbeat_take(struct server *server, const struct rpc_peer *peer, const struct node_heartbeat *message,
                                bool *ret_kick, struct error *e)
{
    struct cluster *cluster = server->cluster;
    enum errc rc = ERRC_OK;
    (void)pthread_mutex_lock(&cluster->guard);
    lead_note(server);
    struct cluster_heard *heard = heard_get(cluster, peer->node, peer->role);
    if (heard == NULL) {
        rc = full_refuse(cluster, peer, e);
    } else if (id_in_use(server, heard, message)) {
        rc = id_refuse(server, peer, heard, e);
    } else {
        bool other = heard->at_ns != 0 && heard->started_ms != message->started_ms;
        heard->other_ns = other ? 0 : heard->other_ns; /* that one is heard from now on */
        if (heard->started_ms != message->started_ms || env_now_ns(server->env) - heard->at_ns >= CLUSTER_SILENT_NS) {
            cluster_node_is_back(cluster, peer->node);
        }
        heard->started_ms = message->started_ms;
        heard->role = peer->role;
        heard->level = peer->level;
        heard->at_ns = env_now_ns(server->env);
        text_take(heard->address, sizeof(heard->address), message->address);
        text_take(heard->version, sizeof(heard->version), message->version);
        enc_reset(&heard->disks);
        enc_raw(&heard->disks, message->disks.data, message->disks.len);
        *ret_kick = peer->role == ROLE_STORAGE_NODE && word_take(server, heard, message);
        silence_judge(server);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return rc;
}

void cluster_disks(struct server *server, struct node_disk_status_reply *ret_reply, struct enc *ret_text)
{
    struct cluster *cluster = server->cluster;
    uint64_t now_ns = env_now_ns(server->env);
    struct node_disk_status_reply *one = mem_zalloc(sizeof(*one));
    size_t starts[CLUSTER_NODES_MAX];
    unsigned count = 0;
    ret_reply->count = 0;
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        const struct cluster_heard *heard = &cluster->hearing.heard[i];
        if (heard->disks.len > 0 && !heard->is_moving && now_ns - heard->at_ns < CLUSTER_SILENT_NS) {
            starts[count++] = ret_text->len;
            enc_raw(ret_text, heard->disks.data, heard->disks.len);
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    for (unsigned i = 0; i < count; i++) {
        size_t end = i + 1 < count ? starts[i + 1] : ret_text->len;
        if (node_disk_status_reply_decode(slice_of(ret_text->data + starts[i], end - starts[i]), one) != ERRC_OK) {
            continue;
        }
        for (uint32_t d = 0; d < one->count && ret_reply->count < NODE_DISKS_MAX; d++) {
            ret_reply->entries[ret_reply->count++] = one->entries[d];
        }
    }
    mem_free(one);
}

uint64_t cluster_heard_age(struct server *server, struct node_id node)
{
    struct cluster *cluster = server->cluster;
    uint64_t age = UINT64_MAX;
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        if (node_id_equal(cluster->hearing.heard[i].node, node) && cluster->hearing.heard[i].at_ns != 0) {
            age = env_now_ns(server->env) - cluster->hearing.heard[i].at_ns;
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return age;
}

bool cluster_hearing_copy(struct cluster *cluster, unsigned index, struct cluster_heard *ret)
{
    (void)pthread_mutex_lock(&cluster->guard);
    bool there = index < cluster->hearing.count;
    if (there) {
        *ret = cluster->hearing.heard[index];
        ret->disks = (struct enc)ENC_INIT;
        enc_raw(&ret->disks, cluster->hearing.heard[index].disks.data, cluster->hearing.heard[index].disks.len);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return there;
}

void cluster_hearing_walk(struct cluster *cluster, cluster_heard_see *see, void *data)
{
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        see(data, &cluster->hearing.heard[i]);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_hearing_clock(struct cluster *cluster, struct node_id node, int64_t ahead_ms)
{
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        if (node_id_equal(cluster->hearing.heard[i].node, node)) {
            cluster->hearing.heard[i].ahead_ms = ahead_ms;
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_hearing_begin(struct server *server)
{
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    cluster->hearing.started_ns = env_now_ns(server->env);
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_hearing_free(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->hearing.count; i++) {
        enc_free(&cluster->hearing.heard[i].disks);
    }
}
