/* What a voter hears of the other processes, and whom it calls silent. */
#include "server/cluster/cluster_hearing.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/disks/disk_roster.h"

#include <stdio.h>
#include <string.h>

#define REFUSAL_LOG_NS UINT64_C(60000000000)
#define BAR_NS           UINT64_C(60000000000)
#define JUDGE_NS         UINT64_C(1000000000)
#define KICK_NS_PER_DISK UINT64_C(20000) /* a look at the map reads every disk, so large clusters pause between looks */

static struct cluster_heard *heard_find(const struct cluster *cluster, struct node_id node)
{
    return id_table_find(&cluster->hearing.heard, node.bytes);
}

/* A process may have that of a silent one, a storage node that of any gateway: without one its disks would be given up. The one
 * heard of longest ago goes first; NULL: there is none. */
static struct cluster_heard *heard_place(struct cluster *cluster, uint8_t role)
{
    uint64_t now_ns = env_now_ns(cluster->server->env);
    struct cluster_heard *place = NULL;
    for (unsigned i = 0; i < cluster->hearing.heard.count; i++) {
        struct cluster_heard *heard = id_table_at(&cluster->hearing.heard, i);
        bool silent = now_ns - heard->at_ns >= CLUSTER_SILENT_NS;
        bool goes = silent || (role == ROLE_STORAGE_NODE && heard->role != role);
        place = goes && (place == NULL || heard->at_ns < place->at_ns) ? heard : place;
    }
    return place;
}

static struct cluster_heard *heard_get(struct cluster *cluster, struct node_id node, uint8_t role)
{
    struct cluster_heard *heard = heard_find(cluster, node);
    if (heard != NULL) {
        return heard;
    }
    if (cluster->hearing.heard.count >= cluster_limits_processes_max(cluster->server)) {
        struct cluster_heard *displaced = heard_place(cluster, role);
        if (displaced == NULL) {
            return NULL;
        }
        enc_free(&displaced->disks);
        id_table_remove(&cluster->hearing.heard, displaced->node.bytes);
    }
    heard = id_table_put(&cluster->hearing.heard, node.bytes, sizeof(*heard));
    heard->role = role;
    return heard;
}

static void text_take(char *target, size_t capacity, struct slice text)
{
    (void)snprintf(target, capacity, "%.*s", (int)text.len, (const char *)text.data);
}

/* Under the guard. The roster has the voter's current map. */
static struct disk_roster *roster_of(struct server *server)
{
    struct cluster_hearing *hearing = &server->cluster->hearing;
    if (hearing->roster == NULL) {
        uint64_t epoch;
        env_random(server->env, &epoch, sizeof(epoch));
        hearing->roster = disk_roster_create(server->map, epoch);
    }
    if (disk_roster_follow(hearing->roster)) {
        hearing->judge_due_ns = 0;
    }
    return hearing->roster;
}

/* Under the guard. Nothing is lost by refusing: the node repeats its news every second, and server_poll kicks too. */
static bool kick_admit(struct server *server)
{
    struct cluster_hearing *hearing = &server->cluster->hearing;
    const uint64_t now_ns = env_now_ns(server->env);
    if (disk_roster_is_large(hearing->roster) && now_ns < hearing->kick_due_ns) {
        return false;
    }
    hearing->kick_due_ns = now_ns + disk_roster_count(hearing->roster) * KICK_NS_PER_DISK;
    return true;
}

/* A storage node's word, under the guard. True: the map wants to be looked at. */
static bool word_take(struct server *server, struct cluster_heard *heard, const struct node_heartbeat *message)
{
    const struct node_id node = heard->node;
    struct cluster *cluster = server->cluster;
    struct node_disk_status_reply *word = mem_alloc(sizeof(*word));
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    text_take(address, sizeof(address), message->address);
    if (message->disks.len == 0 || node_disk_status_reply_decode(message->disks, word) != ERRC_OK) {
        word->count = 0;
    }
    const char *known = cluster_peer_address(cluster, node);
    heard->is_moving = known != NULL && address[0] != '\0' && strcmp(known, address) != 0;
    if (heard->is_moving) {
        word->count = 0;
    }
    bool news = disk_roster_report(roster_of(server), node, word) || known == NULL || strcmp(known, address) != 0 ||
                (cluster->topology.changed_ns != 0 && voter_leads(server->voter)); /* a follower always has planning pending */
    mem_free(word);
    return news && kick_admit(server);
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

/* Under the guard. When the node counts as silent, unless it speaks before. */
static uint64_t silent_from_ns(const struct cluster *cluster, struct node_id node)
{
    const struct cluster_heard *heard = heard_find(cluster, node);
    const uint64_t since_ns = heard != NULL && heard->at_ns > cluster->hearing.started_ns ? heard->at_ns : cluster->hearing.started_ns;
    return since_ns != 0 ? since_ns + CLUSTER_SILENT_NS : UINT64_MAX;
}

static bool node_silent(const struct cluster *cluster, struct node_id node, uint64_t now_ns)
{
    return now_ns >= silent_from_ns(cluster, node);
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

struct judgment {
    struct cluster *cluster;
    uint64_t now_ns, next_ns;
};

static bool node_judge(void *data, struct node_id node)
{
    struct judgment *judgment = data;
    const uint64_t from_ns = silent_from_ns(judgment->cluster, node);
    if (from_ns > judgment->now_ns && from_ns < judgment->next_ns) {
        judgment->next_ns = from_ns;
    }
    return judgment->now_ns >= from_ns;
}

/* Under the guard, so that a heartbeat that comes meanwhile is not undone. Only by the leader, as nobody asks another. */
static void silence_judge(struct server *server)
{
    struct cluster_hearing *hearing = &server->cluster->hearing;
    lead_note(server);
    const uint64_t now_ns = env_now_ns(server->env);
    struct judgment judgment = { server->cluster, now_ns, now_ns + JUDGE_NS };
    if (hearing->led) {
        disk_roster_judge(roster_of(server), node_judge, &judgment);
        hearing->judge_count++;
    }
    hearing->judge_due_ns = judgment.next_ns;
}

void cluster_silence_judge(struct server *server)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    silence_judge(server);
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

void cluster_away_fill(struct server *server, unsigned level, struct node_heartbeat_reply *reply)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    const struct disk_roster *roster = roster_of(server);
    reply->offers_changes = level >= LEVEL_LARGE && disk_roster_is_large(roster);
    if (!reply->offers_changes) {
        disk_roster_away(roster, reply);
    }
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

enum errc cluster_disk_changes_answer(struct server *server, struct rpc_call *call)
{
    struct disk_changes_cursor cursor;
    if (disk_changes_cursor_decode(call->head, &cursor) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the request for changes of disks is malformed");
    }
    if (!voter_leads(server->voter)) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader");
    }
    struct disk_changes *page = mem_alloc(sizeof(*page));
    (void)pthread_mutex_lock(&server->cluster->guard);
    disk_roster_changes(roster_of(server), cursor, page);
    (void)pthread_mutex_unlock(&server->cluster->guard);
    disk_changes_encode(&call->reply, page);
    mem_free(page);
    return ERRC_OK;
}

/* The host of "ADDR:PORT" or "local:PID". */
static void origin_read(const struct rpc_peer *peer, char ret_origin[CLUSTER_ORIGIN_BYTES])
{
    const char *colon = strrchr(peer->address, ':');
    text_take(ret_origin, CLUSTER_ORIGIN_BYTES, slice_of(peer->address, colon != NULL ? (size_t)(colon - peer->address) : 0));
}

/*
 * Under the guard. A known copy of a machine must not take over while the original restarts. A voter may have heard the copy first, though,
 * and then bars the original. So the bar ends some time after the other process has gone.
 */
static bool is_barred(struct server *server, const struct cluster_heard *heard, const char *origin)
{
    const uint64_t now_ns = env_now_ns(server->env);
    const bool other_has_gone = heard->at_ns != 0 && now_ns - heard->at_ns >= BAR_NS;
    return server->options.supervision != NULL && cluster_heard_is_contested(heard, now_ns) && !other_has_gone &&
           strcmp(origin, heard->rival.origin) == 0 && strcmp(origin, heard->origin) != 0;
}

/*
 * Under the guard. May another process be running with this id, of which one is a copy? On one host, only one can listen at an address, and
 * a supervisor runs only one gateway: such a process has just been restarted. The address alone proves nothing, because it may be a name.
 * Anybody else waits until the former is silent. Of a node that this voter has not heard yet the map says where it is.
 */
static bool id_in_use(struct server *server, const struct cluster_heard *heard, const struct node_heartbeat *message, const char *origin)
{
    uint64_t now_ns = env_now_ns(server->env);
    if (is_barred(server, heard, origin)) {
        return true;
    }
    if (heard->at_ns == 0) {
        const char *known = cluster_peer_address(server->cluster, heard->node);
        return known != NULL && !slice_equal_str(message->address, known) && !node_silent(server->cluster, heard->node, now_ns);
    }
    const bool is_exclusive = message->address.len > 0 || server->options.supervision != NULL;
    const bool is_restart = is_exclusive && slice_equal_str(message->address, heard->address) && strcmp(origin, heard->origin) == 0;
    return !is_restart && heard->started_ms != message->started_ms && now_ns - heard->at_ns < CLUSTER_SILENT_NS;
}

/* Under the guard. Both run if the one has spoken since the other last did; then it is said, once a minute. */
static enum errc id_refuse(struct server *server, const struct rpc_peer *peer, struct cluster_heard *heard, uint64_t started_ms,
                           struct error *e)
{
    uint64_t now_ns = env_now_ns(server->env);
    struct cluster_rival rival = { .started_ms = started_ms, .at_ns = now_ns };
    origin_read(peer, rival.origin);
    const struct cluster_rival *former = &heard->rival;
    const bool has_spoken_before = former->at_ns != 0 && former->started_ms == started_ms && now_ns - former->at_ns < CLUSTER_SILENT_NS;
    rival.is_confirmed =
        is_barred(server, heard, rival.origin) || (has_spoken_before && (former->is_confirmed || heard->at_ns > former->at_ns));
    heard->rival = rival;
    if (!rival.is_confirmed) {
        return error_set(e, ERRC_UNAVAILABLE, "a process with this node id was active a moment ago");
    }
    (void)error_set(e, ERRC_CONFLICT,
                    "another process runs with this node id%s%s: a copy of its --data or its disks cannot join the cluster",
                    heard->address[0] != '\0' ? ", at " : "", heard->address);
    if (heard->other_logged_ns == 0 || now_ns - heard->other_logged_ns >= REFUSAL_LOG_NS) {
        heard->other_logged_ns = now_ns;
        LOG_ERROR(log_event("node_id_in_use"), log_text("peer", peer->address), log_error_of(e));
    }
    return ERRC_CONFLICT;
}

void cluster_hearing_bar(struct server *server, struct node_id node, const char *origin)
{
    (void)pthread_mutex_lock(&server->cluster->guard);
    const uint64_t now_ns = env_now_ns(server->env);
    struct cluster_heard *heard = heard_find(server->cluster, node);
    if (heard != NULL && heard->at_ns != 0 && strcmp(heard->origin, origin) == 0) {
        const struct cluster_rival original =
            cluster_heard_is_contested(heard, now_ns) ? heard->rival : (struct cluster_rival){ .at_ns = 0 };
        heard->rival = (struct cluster_rival){ .started_ms = heard->started_ms, .at_ns = heard->at_ns, .is_confirmed = true };
        memcpy(heard->rival.origin, heard->origin, sizeof(heard->origin));
        heard->started_ms = original.started_ms;
        heard->at_ns = original.at_ns;
        memcpy(heard->origin, original.origin, sizeof(heard->origin));
        enc_reset(&heard->disks);
    }
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

/* Under the guard. Said once a minute: such a process tries again each second. */
static enum errc full_refuse(struct cluster *cluster, const struct rpc_peer *peer, struct error *e)
{
    uint64_t now_ns = env_now_ns(cluster->server->env);
    (void)error_set(e, ERRC_LIMIT, "a voter supports at most %u storage nodes and gateways", cluster_limits_processes_max(cluster->server));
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
    char origin[CLUSTER_ORIGIN_BYTES] = "";
    origin_read(peer, origin);
    (void)pthread_mutex_lock(&cluster->guard);
    lead_note(server);
    struct cluster_heard *heard = heard_get(cluster, peer->node, peer->role);
    if (heard == NULL) {
        rc = full_refuse(cluster, peer, e);
    } else if (id_in_use(server, heard, message, origin)) {
        rc = id_refuse(server, peer, heard, message->started_ms, e);
    } else {
        if (heard->rival.started_ms == message->started_ms) { /* that one is heard from now on */
            heard->rival = (struct cluster_rival){ .at_ns = 0 };
        }
        memcpy(heard->origin, origin, sizeof(origin));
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
        if (heard->at_ns >= cluster->hearing.judge_due_ns) {
            silence_judge(server);
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return rc;
}

/* The guard is held for one node at a time, so that heartbeats do not wait. */
void cluster_disk_reports(struct server *server, struct disk_reports *ret)
{
    struct cluster_heard heard;
    *ret = (struct disk_reports){ .texts = NULL };
    for (unsigned i = 0; cluster_hearing_copy(server->cluster, i, &heard); i++) {
        if (heard.disks.len > 0 && !heard.is_moving && env_now_ns(server->env) - heard.at_ns < CLUSTER_SILENT_NS) {
            const enum errc rc = disk_reports_add(ret, enc_slice(&heard.disks));
            (void)rc; /* the disks of a malformed report count as absent */
        }
        enc_free(&heard.disks);
    }
}

uint64_t cluster_heard_age(struct server *server, struct node_id node)
{
    struct cluster_heard heard;
    return cluster_hearing_find(server->cluster, node, &heard) && heard.at_ns != 0 ? env_now_ns(server->env) - heard.at_ns : UINT64_MAX;
}

bool cluster_hearing_find(struct cluster *cluster, struct node_id node, struct cluster_heard *ret)
{
    (void)pthread_mutex_lock(&cluster->guard);
    const struct cluster_heard *heard = heard_find(cluster, node);
    if (heard != NULL) {
        *ret = *heard;
        ret->disks = (struct enc)ENC_INIT;
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return heard != NULL;
}

bool cluster_hearing_copy(struct cluster *cluster, unsigned index, struct cluster_heard *ret)
{
    (void)pthread_mutex_lock(&cluster->guard);
    bool there = index < cluster->hearing.heard.count;
    if (there) {
        const struct cluster_heard *heard = id_table_at(&cluster->hearing.heard, index);
        *ret = *heard;
        ret->disks = (struct enc)ENC_INIT;
        enc_raw(&ret->disks, heard->disks.data, heard->disks.len);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return there;
}

void cluster_hearing_show(struct cluster *cluster, struct node_id node, cluster_heard_see *see, void *data)
{
    (void)pthread_mutex_lock(&cluster->guard);
    const struct cluster_heard *heard = heard_find(cluster, node);
    if (heard != NULL) {
        see(data, heard);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_hearing_walk(struct cluster *cluster, cluster_heard_see *see, void *data)
{
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->hearing.heard.count; i++) {
        see(data, id_table_at(&cluster->hearing.heard, i));
    }
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_hearing_clock(struct cluster *cluster, struct node_id node, int64_t ahead_ms)
{
    (void)pthread_mutex_lock(&cluster->guard);
    struct cluster_heard *heard = heard_find(cluster, node);
    if (heard != NULL) {
        heard->ahead_ms = ahead_ms;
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
    for (unsigned i = 0; i < cluster->hearing.heard.count; i++) {
        struct cluster_heard *heard = id_table_at(&cluster->hearing.heard, i);
        enc_free(&heard->disks);
    }
    id_table_free(&cluster->hearing.heard);
    disk_roster_destroy(cluster->hearing.roster);
}
