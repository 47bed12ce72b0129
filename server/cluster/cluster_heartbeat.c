/*
 * Once a second each process tells the voters how it is.
 *
 *   SLEEPING -> (ASKING THE NODE) -> TELLING THE VOTERS -> SLEEPING       once a second, on `completions` (cluster_duty.h)
 *
 * Every voter is told, each for itself: one that leads tomorrow must have heard today, and one that does not answer must not
 * keep the others waiting.
 *
 * A storage node says how its disks are, and tells the leader behind that what it has found damaged; a gateway learns in the
 * leader's answer that the map has changed, and all learn where the voters are, and whom to ask for repairs. How full the disks are a
 * gateway asks the nodes, or in a large cluster the leader.
 */
#include "common/base/build_id.h"
#include "common/base/for_each.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/cluster_duty.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_links.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_hand.h"
#include "server/cluster/damage_report.h"
#include "server/cluster/disks/dir_change.h"
#include "server/cluster/disks/disk_changes_pull.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/history_witness.h"
#include "server/cluster/survey_pull.h"
#include "server/cluster/voter_links.h"

#include <string.h>
#include <sys/param.h>

#define BEAT_MS 1000
#define TALES_MAX       (2 * CLUSTER_VOTERS_MAX) /* the voters, and former ones that have not answered yet */
#define BEAT_TIMEOUT_NS UINT64_C(5000000000)
#define SPACE_BEATS 5 /* so often a gateway asks how full the disks are: twice in the time for which its map takes one to be full */
#define REFUSAL_LOG_NS UINT64_C(60000000000)

/* One voter is told. */
struct tale {
    struct cluster_heartbeat *beat;
    struct rpc_channel *channel;   /* NULL: this place is free */
    struct node_id voter;
    uint64_t asked_ns;
    struct rpc_call call;
    struct enc head;
};

struct voter_size {
    struct node_id voter;
    uint64_t bytes; /* of its database, as last reported; 0: unknown */
};

struct cluster_heartbeat {
    struct server *server;
    struct cluster_duty duty;
    unsigned count;                /* of heartbeats */
    struct enc disks, head;
    struct enc disks_with_media, disks_with_devices;
    struct rpc_call call;          /* to the node */
    uint64_t refused_logged_ns;    /* 0: never */
    struct tale tales[TALES_MAX];
    struct voter_size sizes[CLUSTER_VOTERS_MAX];
    unsigned size_count;
    struct survey_pull pull;       /* counts in `told` while it runs */
    struct disk_changes_pull changes; /* likewise */
    struct rpc_channel *leader;       /* the last one that answered a gateway */
    bool follows_changes;             /* the last leader that answered has offered them */
    unsigned told;                 /* tales without an answer, and the damage that is being told */
    bool stopping;                 /* the last answer wakes `stopped` */
    struct task stop_task;
    struct waiter stopped;
};

static void health_take(struct server *server, const struct node_heartbeat_reply *reply)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    for (unsigned i = 0; i < count; i++) {
        bool away = false;
        for (uint32_t a = 0; a < reply->away_count; a++) {
            away = away || disk_id_equal(reply->away[a], disks[i].id);
        }
        cluster_map_disk_state(server->map, disks[i].id, away ? DISK_ABSENT : DISK_ONLINE, 0, 0);
    }
    mem_free(disks);
}

static enum durability rule_of(const struct node_heartbeat_reply *reply)
{
    if (reply->counts_only_disks) {
        return DURABILITY_DISK;
    }
    return reply->counts_zones ? DURABILITY_ZONE : DURABILITY_NODE;
}

static void map_follow(struct cluster_heartbeat *beat, struct rpc_channel *leader, const struct node_heartbeat_reply *reply)
{
    struct server *server = beat->server;
    cluster_map_set_rule(server->map, rule_of(reply));
    cluster_map_set_nodes_read_runs(server->map, reply->nodes_read_runs);
    cluster_map_set_nodes_read_parts(server->map, reply->nodes_read_parts);
    beat->leader = leader;
    beat->follows_changes = reply->offers_changes;
    if (!reply->offers_changes) {
        health_take(server, reply);
        disk_changes_pull_reset(&beat->changes);
    } else if (!beat->stopping && disk_changes_pull_start(&beat->changes, leader)) {
        beat->told++;
    }
    if (reply->map_revision != cluster_map_revision(server->map)) {
        cluster_map_refresh(server->map, NULL, NULL);
    }
}

/* A voter's size counts for as long as it is listed, because it needs that room again after a stall or a restart. */
static void sizes_follow_list(struct cluster_heartbeat *beat, const struct metadata_voter *voters, unsigned count)
{
    struct voter_size listed[CLUSTER_VOTERS_MAX] = { 0 };
    for (unsigned i = 0; i < count; i++) {
        listed[i].voter = voters[i].node;
        FOR_EACH_OF (known, beat->sizes, beat->size_count) {
            if (node_id_equal(known->voter, voters[i].node)) {
                listed[i].bytes = known->bytes;
            }
        }
    }
    memcpy(beat->sizes, listed, sizeof(listed));
    beat->size_count = count;
}

/* Voters compact at different moments, so one database can be many times as large as another. Shards must leave room for the largest. */
static void size_take(struct cluster_heartbeat *beat, struct node_id voter, uint64_t bytes)
{
    uint64_t largest_bytes = bytes;
    FOR_EACH_OF (known, beat->sizes, beat->size_count) {
        if (node_id_equal(known->voter, voter)) {
            known->bytes = bytes;
        }
        largest_bytes = MAX(largest_bytes, known->bytes);
    }
    node_set_metadata_bytes(beat->server->node, largest_bytes);
}

static void answer_take(const struct tale *tale, const struct node_heartbeat_reply *reply)
{
    struct server *server = tale->beat->server;
    voter_links_learn(server, reply->voters, reply->voter_count, reply->leads ? VOTER_SOURCE_LEADER : VOTER_SOURCE_FOLLOWER);
    if (reply->has_metadata_bytes && reply->metadata_bytes > 0 && server->node != NULL) {
        size_take(tale->beat, tale->voter, reply->metadata_bytes);
    }
    if (reply->leads && server->map != NULL) {
        map_follow(tale->beat, tale->channel, reply);
    }
}

static void told_less(void *data)
{
    struct cluster_heartbeat *beat = data;
    beat->told--;
    if (beat->stopping && beat->told == 0) {
        waiter_wake(&beat->stopped, ERRC_OK);
    }
}

/* Another process has our id, or there are too many. Every voter says it each second: once a minute is enough. */
static void refusal_log(struct cluster_heartbeat *beat, const struct rpc_call *call)
{
    uint64_t now_ns = env_now_ns(beat->server->env);
    if (beat->refused_logged_ns == 0 || now_ns - beat->refused_logged_ns >= REFUSAL_LOG_NS) {
        beat->refused_logged_ns = now_ns;
        LOG_ERROR(log_event(call->status == ERRC_LIMIT ? "heartbeat_refused" : "node_id_in_use"), log_error_of(&call->error));
    }
}

static void on_told(struct rpc_call *call)
{
    struct tale *tale = call->data;
    struct cluster_heartbeat *beat = tale->beat;
    struct damage_report *damage = beat->server->cluster->damage;
    struct history_witness *witness = beat->server->cluster->witness;
    struct node_heartbeat_reply *reply = mem_zalloc(sizeof(*reply));
    if (call->status == ERRC_OK && node_heartbeat_reply_decode(enc_slice(&call->reply), reply) == ERRC_OK) {
        answer_take(tale, reply);
        if (beat->server->node != NULL) {
            node_fence_heard(&beat->server->cluster->fence, tale->voter, reply->leads, tale->asked_ns);
        }
        if (reply->leads) {
            gateway_readiness_leader_heard(beat->server);
            cluster_hand_leader(beat->server, tale->voter, tale->channel);
        }
        if (reply->has_questions && survey_pull_start(&beat->pull, beat->server, tale->channel, told_less, beat)) {
            beat->told++;
        }
        if (reply->leads && damage != NULL && !beat->stopping && damage_report_tell(damage, tale->channel, told_less, beat)) {
            beat->told++;
        }
        if (reply->leads && witness != NULL && !beat->stopping &&
            history_witness_ask(witness, tale->voter, tale->channel, told_less, beat)) {
            beat->told++;
        }
    } else if (call->status == ERRC_CONFLICT) {
        refusal_log(beat, call);
        gateway_readiness_id_refused(beat->server);
    } else if (call->status == ERRC_LIMIT) {
        refusal_log(beat, call);
        gateway_readiness_leader_heard(beat->server); /* such a gateway still serves, and a refusal does not say who leads */
    }
    mem_free(reply);
    rpc_call_release(call);
    tale->channel = NULL;
    told_less(beat);
}

/* A place for the voter behind that channel; NULL: it has not answered the last time yet. */
static struct tale *tale_for(struct cluster_heartbeat *beat, struct rpc_channel *channel)
{
    struct tale *free = NULL;
    for (unsigned i = 0; i < TALES_MAX; i++) {
        if (beat->tales[i].channel == channel) {
            return NULL;
        }
        free = beat->tales[i].channel == NULL ? &beat->tales[i] : free;
    }
    return free;
}

/* A voter of an older release cannot read media. */
static struct slice disks_for(const struct cluster_heartbeat *beat, struct node_id voter)
{
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    const bool reads_media = voter_links_program(beat->server, voter, version, &level) && level >= LEVEL_MEDIA;
    if (reads_media && level >= LEVEL_DEVICES) {
        return enc_slice(&beat->disks_with_devices);
    }
    return enc_slice(reads_media ? &beat->disks_with_media : &beat->disks);
}

static void tell(struct cluster_heartbeat *beat)
{
    struct server *server = beat->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    unsigned count = voter_links_list(server, voters);
    struct node_heartbeat message = {
        .address = slice_str(server->cluster->identity.address),
        .started_ms = atomic_load(&server->cluster->started_ms),
        .version = slice_str(build_id()),
    };
    sizes_follow_list(beat, voters, count);
    for (unsigned i = 0; i < count; i++) {
        struct tale *tale = tale_for(beat, voters[i].channel);
        if (tale == NULL) {
            continue;
        }
        tale->beat = beat;
        tale->channel = voters[i].channel;
        tale->voter = voters[i].node;
        tale->asked_ns = env_now_ns(server->env);
        enc_reset(&tale->head);
        message.disks = disks_for(beat, voters[i].node);
        node_heartbeat_encode(&tale->head, &message);
        tale->call = (struct rpc_call){ .method = RPC_NODE_HEARTBEAT, .head = enc_slice(&tale->head),
                                        .deadline_ns = tale->asked_ns + BEAT_TIMEOUT_NS,
                                        .reply_to = server->completions, .done = on_told, .data = tale };
        beat->told++;
        rpc_call_start(tale->channel, &tale->call);
    }
    cluster_duty_repeat(&beat->duty, BEAT_MS);
}

/* They would refuse the whole heartbeat if it reported an overdue scrub. */
static void disks_for_older_voters(struct slice report, struct enc *out)
{
    struct node_disk_status_reply *disks = mem_alloc(sizeof(*disks));
    if (node_disk_status_reply_decode(report, disks) == ERRC_OK) {
        for (uint32_t i = 0; i < disks->count; i++) {
            disks->entries[i].scrub_overdue_s = 0;
        }
        node_disk_status_reply_encode(out, disks);
    }
    mem_free(disks);
}

static void on_disks(struct rpc_call *call)
{
    struct cluster_heartbeat *beat = call->data;
    enc_reset(&beat->disks);
    enc_reset(&beat->disks_with_media);
    enc_reset(&beat->disks_with_devices);
    if (call->status == ERRC_OK) {
        disk_media_add(beat->server, enc_slice(&call->reply), false, &beat->disks_with_media);
        disk_media_add(beat->server, enc_slice(&call->reply), true, &beat->disks_with_devices);
        disks_for_older_voters(enc_slice(&call->reply), &beat->disks);
    }
    rpc_call_release(call);
    tell(beat);
}

static void beat_work(struct cluster_duty *duty)
{
    struct cluster_heartbeat *beat = container_of(duty, struct cluster_heartbeat, duty);
    struct server *server = beat->server;
    if (server->node == NULL) {
        /* A silent leader may have taken a storage node with it. Finding that out during the election spares writes a second wait. */
        const bool leader_is_silent = beat->leader != NULL && tale_for(beat, beat->leader) == NULL;
        if ((beat->count++ % SPACE_BEATS == 0 || leader_is_silent) && !beat->follows_changes) {
            cluster_map_ask_space(server->map);
        }
        tell(beat);
        return;
    }
    server_dirs_look(server);
    const struct node_disk_status all = { 0 };
    enc_reset(&beat->head);
    node_disk_status_encode(&beat->head, &all);
    beat->call = (struct rpc_call){ .method = RPC_NODE_DISK_STATUS, .head = enc_slice(&beat->head),
                                    .reply_to = server->completions, .done = on_disks, .data = beat };
    rpc_call_start(node_channel(server->node), &beat->call);
}

void cluster_heartbeat_start(struct server *server)
{
    struct cluster_heartbeat *beat = mem_zalloc(sizeof(*beat));
    beat->server = server;
    atomic_store(&server->cluster->started_ms, env_wall_ms(server->env));
    beat->changes = (struct disk_changes_pull){ .map = server->map, .executor = server->completions, .done = told_less, .data = beat };
    cluster_duty_init(&beat->duty, server->completions, beat_work);
    server->cluster->heartbeat = beat;
    gateway_readiness_begin(server);
    cluster_duty_begin(&beat->duty);
}

static void stop_there(struct task *task)
{
    struct cluster_heartbeat *beat = container_of(task, struct cluster_heartbeat, stop_task);
    beat->stopping = true;
    survey_pull_stop(&beat->pull);
    if (beat->told == 0) {
        waiter_wake(&beat->stopped, ERRC_OK);
    }
}

void cluster_heartbeat_stop(struct server *server)
{
    struct cluster_heartbeat *beat = server->cluster->heartbeat;
    if (beat == NULL) {
        return;
    }
    cluster_duty_stop(&beat->duty);
    waiter_init(&beat->stopped);
    beat->stop_task.run = stop_there;
    executor_post(server->completions, &beat->stop_task);
    (void)waiter_wait(&beat->stopped); /* always OK */
    server->cluster->heartbeat = NULL;
    enc_free(&beat->disks);
    enc_free(&beat->disks_with_media);
    enc_free(&beat->disks_with_devices);
    enc_free(&beat->head);
    for (unsigned i = 0; i < TALES_MAX; i++) {
        enc_free(&beat->tales[i].head);
    }
    mem_free(beat);
}
