/*
 * Goal: voters agree. What one acknowledged is there after any of them stopped, was cut off, or came back behind; none that
 * was deposed answers a query; one that is too far behind takes a checkpoint.
 *
 * Method: three voters on one simulated machine (env_sim, kv_sim), each with a DIR; their calls go through links that the
 * test cuts. Power cuts hit all of them at once. QUORUM_SEEDS=n and QUORUM_LONE_SEEDS=n run more of the random runs.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/role.h"
#include "common/messages/metadata_messages.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/index_names.h"
#include "metadata/log/snapshot_message.h"
#include "metadata/machine/key.h"
#include "metadata/machine/record.h"
#include "metadata/voter/voter.h"
#include "metadata/voter/voter_member.h"
#include "metadata/voter/voter_pipeline.h"
#include "metadata/voter/voter_state.h"
#include "tests/sim/lib/env_sim.h"
#include "tests/sim/lib/kv_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#define MEMBERS 3
#define DISKS_MAX          4
#define ARENA_BYTES (1u << 20)
#define LEAD_MS 8000
#define RETAINED_INTERVALS 32 /* of log between two checkpoints */

struct world;

struct link {
    struct rpc_channel channel;
    struct world *world;
    unsigned from, to;
    struct rpc_peer peer; /* `from`, as a certificate would name it */
    struct rpc_call *held;
    unsigned descriptions; /* of checkpoints that were requested */
};

struct member_disk {
    char path[16];
    struct disk_id id;
    bool is_away;
};

struct member {
    struct world *world;
    unsigned number;
    char path[16], node[ID_HEX_BYTES];
    struct member_disk disks[DISKS_MAX]; /* the first is `path` */
    unsigned disk_count;                 /* 0: it has only that one, which stays */
    struct executor *executor, *query_pool;
    struct voter *voter; /* NULL: stopped */
    struct link links[MEMBERS];
    bool was_cut_off;
    bool closing;        /* takes no calls any more, as a process that stopped its port */
};

struct world {
    struct env_sim *sim;
    struct kv_sim_factory kv;
    struct executor *home;
    struct member members[MEMBERS];
    bool cut[MEMBERS][MEMBERS];
    uint64_t checkpoint_log_bytes, retention_bytes;
    bool holds_pieces; /* requests for pieces of a checkpoint wait in their link */
    char *events;
    bool one_differs; /* on purpose */
};

struct ask {
    struct rpc_call call;
    struct enc head;
    atomic_bool done;
};

/* ---- links ---- */

static bool link_holds(struct link *link, struct rpc_call *call)
{
    struct snapshot_request request;
    if (call->method != RPC_RAFT_SNAPSHOT_READ || snapshot_request_decode(call->head, &request) != ERRC_OK) {
        return false;
    }
    link->descriptions += request.kind == SNAPSHOT_DESCRIBE;
    if (request.kind != SNAPSHOT_PIECE || !link->world->holds_pieces) {
        return false;
    }
    call->next = link->held;
    link->held = call;
    return true;
}

static void link_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct link *link = container_of(channel, struct link, channel);
    struct world *w = link->world;
    struct voter *voter = w->members[link->to].voter;
    if (voter == NULL || w->members[link->to].closing || w->cut[link->from][link->to]) {
        rpc_call_finish(call, error_set(&call->error, ERRC_TIMEOUT, "the link is cut"));
    } else if (!link_holds(link, call)) {
        call->peer = &link->peer;
        rpc_call_start(voter_channel(voter), call);
    }
}

static const struct rpc_channel_vt link_vt = { link_call };

static struct rpc_channel *channel_to(void *data, const char *node)
{
    struct member *m = data;
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (strcmp(m->world->members[i].node, node) == 0) {
            return &m->links[i].channel;
        }
    }
    return NULL;
}

static const struct voter_peers peers = { channel_to };

/* ---- members ---- */

static void on_event(void *data, const char *event, const char *path, const char *text)
{
    struct member *m = data;
    char *longer = mem_format("%s%u %s %s %s\n", m->world->events, m->number, event, path, text);
    mem_free(m->world->events);
    m->world->events = longer;
}

static struct cluster_id cluster_of(void)
{
    struct cluster_id cluster;
    memset(cluster.bytes, 0xc1, ID_BYTES);
    return cluster;
}

static struct voter_dir dir_of(const struct member *m)
{
    struct voter_dir dir = { .path = m->path };
    memset(dir.disk.bytes, (int)(0xd0 + m->number), ID_BYTES);
    return dir;
}

static unsigned present_dirs(const struct member *m, struct voter_dir ret_dirs[DISKS_MAX])
{
    unsigned count = 0;
    ret_dirs[0] = dir_of(m);
    for (const struct member_disk *disk = m->disks; disk < m->disks + m->disk_count; disk++) {
        if (!disk->is_away) {
            ret_dirs[count++] = (struct voter_dir){ disk->id, disk->path };
        }
    }
    return m->disk_count > 0 ? count : 1;
}

static enum errc member_try_open(struct member *m, bool bootstrap, struct error *e)
{
    struct world *w = m->world;
    struct voter_dir dirs[DISKS_MAX];
    const unsigned dir_count = present_dirs(m, dirs);
    const struct voter_config config = {
        .env = env_sim_env(w->sim),
        .kv_factory = &w->kv.factory,
        .executor = m->executor,
        .query_pool = m->query_pool,
        .cluster = cluster_of(),
        .dir_count = dir_count,
        .dirs = dirs,
        .mirrors_wanted = 2,
        .bootstrap = bootstrap,
        .checkpoint_log_bytes = w->checkpoint_log_bytes,
        .log_segment_bytes = w->checkpoint_log_bytes / 4,
        .retention_bytes = w->retention_bytes,
        .on_event = on_event,
        .data = m,
        .peers = &peers,
        .peers_data = m,
        .node = m->node,
    };
    if (m->disk_count > 0 && (dir_count == 0 || !voter_has_enough_dirs(&config))) {
        return ERRC_OK; /* it stays closed, as its process would wait */
    }
    const enum errc rc = voter_open(&config, &m->voter, e);
    if (rc == ERRC_OK) {
        voter_pipeline_set_threshold(m->voter, 1 + (unsigned)(m - w->members) % 2);
    }
    return rc;
}

static void member_open(struct member *m, bool bootstrap)
{
    struct error e = ERROR_INIT;
    if (member_try_open(m, bootstrap, &e) != ERRC_OK) {
        fail_msg("voter %u: %s\n%s", m->number, e.text, m->world->events);
    }
}

static void on_closed(void *data)
{
    atomic_store((atomic_bool *)data, true);
}

static void member_close(struct member *m)
{
    atomic_bool closed = false;
    atomic_bool handed = false;
    if (env_sim_random(m->world->sim) % 2 == 0) {
        voter_hand_over(m->voter, on_closed, &handed);
        env_sim_run_until(m->world->sim, &handed);
    }
    m->closing = true;
    voter_close(m->voter, on_closed, &closed);
    env_sim_run_until(m->world->sim, &closed);
    m->voter = NULL;
    m->closing = false;
}

static void world_begin(struct world *w)
{
    struct env *env = env_sim_env(w->sim);
    kv_sim_factory_init(&w->kv, env, 20);
    w->home = env->vt->executor_create(env, "home", 1);
    for (unsigned i = 0; i < MEMBERS; i++) {
        struct member *m = &w->members[i];
        m->executor = env->vt->executor_create(env, "voter", 1);
        m->query_pool = env->vt->executor_create(env, "query", 2);
    }
}

static void world_end(struct world *w)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        executor_destroy(w->members[i].executor);
        executor_destroy(w->members[i].query_pool);
    }
    executor_destroy(w->home);
    env_sim_destroy(w->sim);
}

/* ---- asking ---- */

static void on_answer(struct rpc_call *call)
{
    atomic_store(&container_of(call, struct ask, call)->done, true);
}

static void ask_start(struct member *m, struct ask *ask, unsigned method)
{
    ask->call.method = (uint16_t)method;
    ask->call.head = enc_slice(&ask->head);
    ask->call.reply_to = m->world->home;
    ask->call.done = on_answer;
    rpc_call_start(voter_channel(m->voter), &ask->call);
}

static enum errc ask_run(struct member *m, struct ask *ask, unsigned method)
{
    if (m->voter == NULL) {
        return ERRC_UNAVAILABLE;
    }
    ask_start(m, ask, method);
    env_sim_run_until(m->world->sim, &ask->done);
    return ask->call.status;
}

static void ask_free(struct ask *ask)
{
    rpc_call_release(&ask->call);
    enc_free(&ask->head);
}

static void put_encode(struct ask *ask, const char *name, const char *value)
{
    struct meta_command command = { .type = META_CMD_SETTING_PUT };
    command.setting_put.name = slice_str(name);
    command.setting_put.value = slice_str(value);
    meta_command_encode(&ask->head, &command);
}

static enum errc put(struct member *m, const char *name, const char *value)
{
    struct ask ask = { .done = false };
    put_encode(&ask, name, value);
    enum errc rc = ask_run(m, &ask, RPC_META_PROPOSE);
    ask_free(&ask);
    return rc;
}

/* OK: *ret_value is the value, empty where there is none; the caller's to free. */
static enum errc get(struct member *m, const char *name, char **ret_value)
{
    struct ask ask = { .done = false };
    struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(name) };
    struct meta_setting_reply reply;
    struct arena arena;
    meta_query_encode(&ask.head, &query);
    enum errc rc = ask_run(m, &ask, RPC_META_QUERY);
    if (rc == ERRC_OK) {
        arena_init(&arena, ARENA_BYTES);
        assert_int_equal(meta_setting_reply_decode(enc_slice(&ask.call.reply), &arena, &reply), ERRC_OK);
        *ret_value = reply.outcome == META_OK ? mem_strndup((const char *)reply.value.data, reply.value.len) : mem_strdup("");
        arena_done(&arena);
    }
    ask_free(&ask);
    return rc;
}

static enum errc member_change(struct member *leader, enum member_change change, const struct member *m)
{
    struct ask ask = { .done = false };
    struct member_request request = { .change = (uint8_t)change, .id = m->number + 1 };
    memcpy(request.node, m->node, sizeof(m->node));
    member_request_encode(&ask.head, &request);
    enum errc rc = ask_run(leader, &ask, RPC_RAFT_MEMBER);
    ask_free(&ask);
    return rc;
}

static const struct voter_status *status_of(const struct member *m)
{
    static struct voter_status status;
    voter_status(m->voter, &status);
    return &status;
}

/* The one that answers queries, within LEAD_MS; asserts that there is one. */
static struct member *leader_of(struct world *w)
{
    for (unsigned ms = 0; ms < LEAD_MS; ms += 20) {
        for (unsigned i = 0; i < MEMBERS; i++) {
            struct member *m = &w->members[i];
            if (m->voter != NULL && !m->was_cut_off && status_of(m)->serving) {
                return m;
            }
        }
        env_sim_run_ms(w->sim, 20);
    }
    fail_msg("nobody leads\n%s", w->events);
    return NULL;
}

static void put_many(struct world *w, unsigned first, unsigned end)
{
    char name[32];
    for (unsigned i = first; i < end; i++) {
        (void)snprintf(name, sizeof(name), "k%u", i);
        assert_int_equal(put(leader_of(w), name, name), ERRC_OK);
    }
}

/* Right behind a storm the lead may change once more: a voter that was named while it was cut off hears of it late. What the
 * old leader was given then has an unknown outcome (TIMEOUT), and is put again at the new one. */
static void put_settled(struct world *w, const char *name)
{
    enum errc rc = ERRC_TIMEOUT;
    for (unsigned attempt = 0; attempt < 3 && rc == ERRC_TIMEOUT; attempt++) {
        rc = put(leader_of(w), name, name);
    }
    assert_int_equal(rc, ERRC_OK);
}

static void has_many(struct world *w, unsigned first, unsigned end)
{
    char name[32];
    for (unsigned i = first; i < end; i++) {
        char *value = NULL;
        (void)snprintf(name, sizeof(name), "k%u", i);
        assert_int_equal(get(leader_of(w), name, &value), ERRC_OK);
        assert_string_equal(value, name);
        mem_free(value);
    }
}

static void all_equal(struct world *w)
{
    uint64_t applied[MEMBERS] = { 0 };
    for (unsigned ms = 0; ms < LEAD_MS; ms += 50) {
        for (unsigned i = 0; i < MEMBERS; i++) {
            applied[i] = status_of(&w->members[i])->applied_index;
        }
        if (applied[0] == applied[1] && applied[1] == applied[2]) {
            return;
        }
        env_sim_run_ms(w->sim, 50);
    }
    fail_msg("the voters stand at %llu, %llu, %llu\n%s", (unsigned long long)applied[0], (unsigned long long)applied[1],
             (unsigned long long)applied[2], w->events);
}

/* ---- the quorum ---- */

struct seeding {
    atomic_bool done;
    enum errc rc;
    struct error error;
};

static void on_seeded(void *data, enum errc rc, const struct error *e)
{
    struct seeding *seeding = data;
    seeding->rc = rc;
    seeding->error = *e;
    atomic_store(&seeding->done, true);
}

static void member_seed_start(struct member *m, struct seeding *seeding)
{
    struct world *w = m->world;
    const struct voter_seed_config config = {
        .env = env_sim_env(w->sim),
        .executor = m->executor,
        .channel = &m->links[leader_of(w)->number].channel,
        .cluster = cluster_of(),
        .dir = dir_of(m),
        .raft_id = m->number + 1,
        .done = on_seeded,
        .data = seeding,
    };
    voter_seed_start(&config);
}

/* Brings it a checkpoint of the leader's. */
static enum errc member_seed(struct member *m, struct error *e)
{
    struct seeding seeding = { .done = false };
    member_seed_start(m, &seeding);
    env_sim_run_until(m->world->sim, &seeding.done);
    *e = seeding.error;
    return seeding.rc;
}

/* A member that gets the log and has no vote. */
static void stand_by_join(struct member *m)
{
    struct world *w = m->world;
    struct error e = ERROR_INIT;
    for (unsigned i = 0; member_seed(m, &e) != ERRC_OK; i++) {
        if (i == 20) {
            fail_msg("%s", e.text);
        }
        env_sim_run_ms(w->sim, 100);
    }
    member_open(m, false);
    assert_int_equal(member_change(leader_of(w), MEMBER_ADD, m), ERRC_OK);
}

static void stand_by_promote(struct member *m)
{
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned i = 0; i < 50 && rc == ERRC_UNAVAILABLE; i++) {
        rc = member_change(leader_of(m->world), MEMBER_PROMOTE, m);
        env_sim_run_ms(m->world->sim, 100);
    }
    assert_int_equal(rc, ERRC_OK);
}

static void member_join(struct member *m)
{
    stand_by_join(m);
    stand_by_promote(m);
}

/* Nobody is open yet. */
static void world_begin_with(struct world *w, uint64_t seed, uint64_t checkpoint_log_bytes)
{
    memset(w, 0, sizeof(*w));
    w->sim = env_sim_create(seed, 256u << 20);
    w->events = mem_strdup("");
    w->checkpoint_log_bytes = checkpoint_log_bytes;
    w->retention_bytes = RETAINED_INTERVALS * checkpoint_log_bytes;
    world_begin(w);
    struct env *env = env_sim_env(w->sim);
    for (unsigned i = 0; i < MEMBERS; i++) {
        struct member *m = &w->members[i];
        uint8_t id[ID_BYTES];
        m->world = w;
        m->number = i;
        memset(id, (int)(0xa0 + i), sizeof(id));
        id_hex(id, m->node);
        (void)snprintf(m->path, sizeof(m->path), "/v%u", i);
        assert_int_equal(env->vt->mkdir(env, m->path, NULL), ERRC_OK);
        for (unsigned k = 0; k < MEMBERS; k++) {
            m->links[k] = (struct link){ .channel = { &link_vt }, .world = w, .from = i, .to = k, .peer.role = ROLE_METADATA };
            memcpy(m->links[k].peer.node.bytes, id, sizeof(id));
        }
    }
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
}

static void world_open(struct world *w, uint64_t seed, uint64_t checkpoint_log_bytes)
{
    world_begin_with(w, seed, checkpoint_log_bytes);
    member_open(&w->members[0], true);
    put_many(w, 0, 5);
    member_join(&w->members[1]);
    put_many(w, 5, 10);
    member_join(&w->members[2]);
}

static void world_done(struct world *w)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (w->members[i].voter != NULL) {
            member_close(&w->members[i]);
        }
    }
    assert_true(w->one_differs || (strstr(w->events, "metadata_state") == NULL && strstr(w->events, "metadata_history") == NULL));
    world_end(w);
    mem_free(w->events);
}

static void level_raise(struct world *w)
{
    assert_int_equal(put(leader_of(w), META_SETTING_LEVEL, (const char[]){ (char)level_ours(), '\0' }), ERRC_OK);
}

/* The members that were open go on with what the disks kept. */
static void power_back(struct world *w, struct env_sim *clone)
{
    bool open[MEMBERS];
    for (unsigned i = 0; i < MEMBERS; i++) {
        open[i] = w->members[i].voter != NULL;
        if (open[i]) {
            member_close(&w->members[i]);
        }
    }
    world_end(w);
    w->sim = clone;
    world_begin(w);
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (open[i]) {
            member_open(&w->members[i], false);
        }
    }
}

static void power_cut(struct world *w)
{
    power_back(w, env_sim_crash_clone(w->sim, env_sim_random(w->sim)));
}

static void cut_off(struct world *w, struct member *m, bool cut)
{
    m->was_cut_off = cut;
    for (unsigned i = 0; i < MEMBERS; i++) {
        w->cut[m->number][i] = cut;
        w->cut[i][m->number] = cut;
    }
}

/* ---- tests ---- */

static void three_voters_agree(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 1, 0);
    put_many(w, 10, 60);
    has_many(w, 0, 60);
    const struct member *leader = leader_of(w);
    assert_int_equal(status_of(leader)->member_count, MEMBERS);
    for (unsigned i = 0; i < MEMBERS; i++) {
        struct member *m = &w->members[i];
        char *value = NULL;
        if (m != leader) {
            assert_int_equal(get(m, "k1", &value), ERRC_UNAVAILABLE);
            assert_int_equal(put(m, "k1", "x"), ERRC_UNAVAILABLE);
        }
    }
    all_equal(w);
    world_done(w);
    mem_free(w);
}

static void another_leads_when_the_leader_stops(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 2, 0);
    for (unsigned i = 1; i <= 4; i++) {
        struct member *old = leader_of(w);
        member_close(old);
        assert_false(voter_leads_since(leader_of(w)->voter, LEAD_MS * UINT64_C(1000000)));
        put_many(w, 10 * i, 10 * i + 10);
        has_many(w, 0, 10 * i + 10);
        member_open(old, false);
        all_equal(w);
    }
    env_sim_run_ms(w->sim, LEAD_MS);
    assert_true(voter_leads_since(leader_of(w)->voter, LEAD_MS * UINT64_C(1000000)));
    world_done(w);
    mem_free(w);
}

static void a_leader_that_is_cut_off_answers_no_query(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 3, 0);
    put_many(w, 10, 20);
    struct member *old = leader_of(w);
    cut_off(w, old, true);
    struct member *leader = leader_of(w);
    assert_ptr_not_equal(leader, old);
    assert_int_equal(put(leader, "k1", "new"), ERRC_OK);
    char *value = NULL;
    assert_int_equal(get(old, "k1", &value), ERRC_UNAVAILABLE);
    put_many(w, 20, 40);
    cut_off(w, old, false);
    all_equal(w);
    assert_int_equal(get(leader_of(w), "k1", &value), ERRC_OK);
    assert_string_equal(value, "new");
    mem_free(value);
    has_many(w, 2, 40);
    world_done(w);
    mem_free(w);
}

/* It stood still while another was elected. The first that it hears is that one's entry in the place of its own last one, for
 * which a caller waits. */
static void a_leader_that_stood_still_meets_its_successor(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    struct ask ask = { .done = false };
    world_open(w, 15, 0);
    put_many(w, 10, 20);
    env_sim_run_ms(w->sim, 1000); /* the log is sealed */
    struct member *old = leader_of(w);
    struct voter *voter = old->voter;
    uint64_t last = voter->log.durable_index;
    cut_off(w, old, true);
    put_encode(&ask, "lonely", "1");
    ask_start(old, &ask, RPC_META_PROPOSE);
    env_sim_run_ms(w->sim, 50);
    assert_int_equal(voter->log.durable_index, last + 1);
    timer_stop(old->executor, &voter->raft.timer); /* no time passes for it */
    timer_stop(old->executor, &voter->log.seal_timer);
    assert_ptr_not_equal(leader_of(w), old);
    put_many(w, 20, 30);
    assert_true(voter->lead.leading);
    assert_false(atomic_load(&ask.done));
    cut_off(w, old, false);
    env_sim_run_until(w->sim, &ask.done);
    assert_int_equal(ask.call.status, ERRC_TIMEOUT);
    ask_free(&ask);
    all_equal(w);
    has_many(w, 0, 30);
    world_done(w);
    mem_free(w);
}

static void without_a_majority_nothing_is_acknowledged(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 4, 0);
    struct member *leader = leader_of(w);
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (&w->members[i] != leader) {
            cut_off(w, &w->members[i], true);
        }
    }
    enum errc rc = put(leader, "lonely", "1");
    assert_true(rc == ERRC_TIMEOUT || rc == ERRC_UNAVAILABLE);
    for (unsigned i = 0; i < MEMBERS; i++) {
        cut_off(w, &w->members[i], false);
    }
    put_many(w, 10, 20);
    has_many(w, 0, 20);
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* 40 MB: more than is retained for a follower. */
static void put_much(struct world *w)
{
    char *value = mem_zalloc(200000 + 1);
    memset(value, 'v', 200000);
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(put(leader_of(w), "large", value), ERRC_OK);
    }
    mem_free(value);
}

static void one_that_is_far_behind_takes_a_checkpoint(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 5, 1u << 20);
    struct member *behind = &w->members[leader_of(w)->number == 2 ? 1 : 2];
    member_close(behind);
    put_much(w);
    env_sim_run_ms(w->sim, 1000);
    member_open(behind, false);
    for (unsigned ms = 0; ms < 20000 && status_of(behind)->applied_index < status_of(leader_of(w))->applied_index; ms += 100) {
        env_sim_run_ms(w->sim, 100);
    }
    if (strstr(w->events, "metadata_checkpoint_installed") == NULL) {
        fail_msg("%s", w->events);
    }
    all_equal(w);
    /* It is a voter like any other: it leads when the two others are asked to stop, one after the other. */
    put_many(w, 10, 20);
    member_close(&w->members[0]);
    has_many(w, 0, 20);
    member_open(&w->members[0], false);
    has_many(w, 0, 20);
    world_done(w);
    mem_free(w);
}

/* Another leader sent the entries while the checkpoint waited for its turn; they were confirmed, and perhaps nobody else has
 * them any more. */
static void a_checkpoint_that_waited_takes_no_entries_away(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 13, 0);
    put_many(w, 10, 30);
    all_equal(w);
    struct member *follower = &w->members[leader_of(w)->number == 2 ? 1 : 2];
    struct voter *voter = follower->voter;
    uint64_t durable = voter->log.durable_index;
    cut_off(w, follower, true);
    assert_in_range(voter->checkpoints.newest.index, 1, durable - 1); /* the one that it joined with */
    voter->fetch.members = voter->raft.members;
    voter->fetch.install_wanted = voter->checkpoints.newest.index;
    env_sim_run_ms(w->sim, LEAD_MS);
    assert_int_equal(voter->fetch.install_wanted, 0);
    assert_int_equal(voter->log.durable_index, durable);
    cut_off(w, follower, false);
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* The checkpoint waits for a query to end. Meanwhile another voter leads whose log reaches back to this one's end. */
static void no_entry_comes_between_a_checkpoint_and_its_install(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 14, 1u << 20);
    struct member *leader = leader_of(w);
    struct member *next = &w->members[(leader->number + 1) % MEMBERS];
    struct member *behind = &w->members[(leader->number + 2) % MEMBERS];
    next->voter->checkpoint_log_bytes = 1u << 30; /* keeps all of its log */
    cut_off(w, behind, true);
    put_much(w);
    struct voter_store *read = voter_store_acquire(behind->voter);
    cut_off(w, behind, false);
    for (unsigned ms = 0; ms < 20000 && behind->voter->stores.now != NULL; ms += 100) {
        env_sim_run_ms(w->sim, 100);
    }
    assert_null(behind->voter->stores.now);
    cut_off(w, leader, true);
    env_sim_run_ms(w->sim, LEAD_MS);
    voter_store_release(read);
    put_settled(w, "k10");
    cut_off(w, leader, false);
    all_equal(w);
    has_many(w, 0, 11);
    world_done(w);
    mem_free(w);
}

/* ---- retention ---- */

#define INTERVAL_BYTES 8000

/* Writes enough log for this many checkpoints. */
static void intervals_pass(struct world *w, unsigned count)
{
    char value[INTERVAL_BYTES / 4 + 1] = "";
    memset(value, 'v', sizeof(value) - 1);
    for (unsigned i = 0; i < 4 * count; i++) {
        assert_int_equal(put(leader_of(w), "large", value), ERRC_OK);
        env_sim_run_ms(w->sim, 5);
    }
}

static struct member *follower_of(struct world *w)
{
    return &w->members[(leader_of(w)->number + 1) % MEMBERS];
}

/* Lets the pieces through only after six more intervals of log each time. Returns how many intervals passed. */
static unsigned seed_throttled(struct member *m, struct link *link)
{
    struct seeding seeding = { .done = false };
    unsigned intervals = 0;
    m->world->holds_pieces = true;
    member_seed_start(m, &seeding);
    for (; !atomic_load(&seeding.done); intervals += 6) {
        intervals_pass(m->world, 6);
        while (link->held != NULL) {
            struct rpc_call *call = link->held;
            link->held = call->next;
            rpc_call_start(voter_channel(m->world->members[link->to].voter), call);
        }
        env_sim_run_ms(m->world->sim, 20);
    }
    if (seeding.rc != ERRC_OK) {
        fail_msg("after %u rounds: %s", link->descriptions, seeding.error.text);
    }
    return intervals;
}

static void a_throttled_voter_joins_while_checkpoints_pass(void **state)
{
    (void)state;
    struct world w;
    struct member *late = &w.members[2];
    world_begin_with(&w, 40, INTERVAL_BYTES);
    member_open(&w.members[0], true);
    member_join(&w.members[1]);
    assert_true(seed_throttled(late, &late->links[0]) >= 10);
    member_open(late, false);
    assert_int_equal(member_change(leader_of(&w), MEMBER_ADD, late), ERRC_OK);
    stand_by_promote(late);
    all_equal(&w);
    assert_int_equal(late->links[0].descriptions, 1);
    world_done(&w);
}

static struct index_names files_of(const struct member *m, const char *prefix)
{
    struct index_names names;
    assert_int_equal(index_names_list(m->voter->env, m->voter->dirs.mirrors[0].mirror.dir, prefix, &names, NULL), ERRC_OK);
    return names;
}

static size_t file_count(const struct member *m, const char *prefix)
{
    struct index_names names = files_of(m, prefix);
    const size_t count = names.count;
    index_names_free(&names);
    return count;
}

/* Returns a stopped follower that has missed twelve checkpoints. The power cut ends the leases from the joins. */
static struct member *world_open_with_one_behind(struct world *w, uint64_t seed)
{
    world_open(w, seed, INTERVAL_BYTES);
    power_cut(w);
    intervals_pass(w, 2);
    struct member *behind = follower_of(w);
    member_close(behind);
    intervals_pass(w, 12);
    return behind;
}

static void member_catch_up(struct member *m, bool needs_checkpoint)
{
    member_open(m, false);
    all_equal(m->world);
    if ((strstr(m->world->events, "metadata_checkpoint_fetched_from") != NULL) != needs_checkpoint) {
        fail_msg("%s", m->world->events);
    }
}

static void a_follower_catches_up_from_the_retained_log(void **state)
{
    (void)state;
    struct world w;
    struct member *behind = world_open_with_one_behind(&w, 41);
    assert_in_range(status_of(leader_of(&w))->retained_bytes, 10 * INTERVAL_BYTES, 14 * INTERVAL_BYTES);
    assert_true(leader_of(&w)->voter->window.bytes < INTERVAL_BYTES);
    member_catch_up(behind, false);
    env_sim_run_ms(w.sim, 3000);
    for (unsigned i = 0; i < MEMBERS; i++) {
        assert_int_equal(file_count(&w.members[i], LOG_ARCHIVE_PREFIX), 0);
        assert_int_equal(file_count(&w.members[i], CHECKPOINT_PREFIX), 1);
    }
    world_done(&w);
}

static void the_retained_log_survives_restarts_and_elections(void **state)
{
    (void)state;
    for (uint64_t seed = 42; seed < 46; seed++) {
        struct world w;
        struct member *behind = world_open_with_one_behind(&w, seed);
        for (unsigned i = 0; i < 3; i++) {
            power_cut(&w);
            assert_true(status_of(&w.members[(behind->number + 1) % MEMBERS])->log_bytes < 2 * INTERVAL_BYTES); /* all that it read */
            intervals_pass(&w, 3);
        }
        member_catch_up(behind, false);
        world_done(&w);
    }
}

static void a_damaged_retained_log_leads_to_a_checkpoint(void **state)
{
    (void)state;
    struct world w;
    struct member *behind = world_open_with_one_behind(&w, 46);
    struct index_names names = files_of(leader_of(&w), LOG_ARCHIVE_PREFIX);
    char *path = index_names_path(leader_of(&w)->voter->dirs.mirrors[0].mirror.dir, LOG_ARCHIVE_PREFIX, names.indexes[names.count / 2]);
    struct env *env = env_sim_env(w.sim);
    struct env_file *file = NULL;
    char other = 'w';
    assert_int_equal(env->vt->open(env, path, 0, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pwritev(env, file, &(struct iovec){ &other, 1 }, 1, 1000, NULL), ERRC_OK); /* inside a value */
    env->vt->close(env, file);
    member_catch_up(behind, true);
    assert_non_null(strstr(w.events, "metadata_entry_not_at_hand"));
    mem_free(path);
    index_names_free(&names);
    world_done(&w);
}

static void a_follower_is_dropped_before_the_disk_fills(void **state)
{
    (void)state;
    struct world w;
    struct member *behind = world_open_with_one_behind(&w, 47);
    struct member *leader = leader_of(&w);
    const struct voter_dir_space space = { dir_of(leader).disk, .free_bytes = 9 * INTERVAL_BYTES, .reserve_bytes = INTERVAL_BYTES };
    voter_space_report(leader->voter, &space, 1);
    env_sim_run_ms(w.sim, 100);
    assert_non_null(strstr(w.events, "will need a checkpoint"));
    assert_null(strstr(w.events, "metadata_full"));
    assert_int_equal(file_count(leader, LOG_ARCHIVE_PREFIX), 0);
    member_catch_up(behind, true);
    world_done(&w);
}

static enum errc snapshot_ask(struct member *m, uint8_t kind, uint64_t index)
{
    struct ask ask = { .done = false };
    snapshot_request_encode(&ask.head, &(struct snapshot_request){ kind, index, slice_str("map"), 0, 1 });
    const enum errc rc = ask_run(m, &ask, RPC_RAFT_SNAPSHOT_READ);
    ask_free(&ask);
    return rc;
}

static void a_follower_keeps_a_checkpoint_while_it_is_read(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 48, INTERVAL_BYTES);
    intervals_pass(&w, 2);
    struct member *follower = follower_of(&w);
    assert_int_equal(snapshot_ask(follower, SNAPSHOT_BACKUP, UINT64_MAX), ERRC_UNAVAILABLE);
    assert_int_equal(snapshot_ask(follower, SNAPSHOT_BACKUP, 0), ERRC_OK);
    const uint64_t index = status_of(follower)->checkpoint_index;
    for (unsigned i = 0; i < 2; i++) {
        intervals_pass(&w, 6);
        env_sim_run_ms(w.sim, 70000);
        assert_int_equal(snapshot_ask(follower, SNAPSHOT_PIECE, index), ERRC_OK);
    }
    assert_int_equal(file_count(follower, LOG_ARCHIVE_PREFIX), 0); /* a backup needs no log */
    env_sim_run_ms(w.sim, 125000);
    assert_int_equal(snapshot_ask(follower, SNAPSHOT_PIECE, index), ERRC_NOT_FOUND);
    assert_int_equal(file_count(follower, CHECKPOINT_PREFIX), 1);
    world_done(&w);
}

static void a_reader_that_pins_too_much_is_dropped(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 49, INTERVAL_BYTES);
    struct member *leader = leader_of(&w);
    assert_int_equal(snapshot_ask(leader, SNAPSHOT_DESCRIBE, 0), ERRC_OK);
    const uint64_t index = status_of(leader)->checkpoint_index;
    unsigned intervals = 0;
    for (; snapshot_ask(leader, SNAPSHOT_PIECE, index) == ERRC_OK; intervals++) {
        assert_true(intervals <= RETAINED_INTERVALS + 1);
        intervals_pass(&w, 1);
    }
    assert_true(intervals > RETAINED_INTERVALS * 3 / 4);
    assert_non_null(strstr(w.events, "has to start again"));
    env_sim_run_ms(w.sim, 2000);
    assert_int_equal(status_of(leader)->retained_bytes, 0);
    world_done(&w);
}

/* ---- members ---- */

static void a_member_is_removed(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 6, 0);
    struct member *leader = leader_of(w);
    struct member *gone = &w->members[(leader->number + 1) % MEMBERS];
    assert_int_equal(member_change(leader, MEMBER_REMOVE, gone), ERRC_OK);
    assert_int_equal(member_change(leader, MEMBER_REMOVE, gone), ERRC_OK);
    assert_int_equal(status_of(leader)->member_count, 2);
    put_many(w, 10, 20);
    env_sim_run_ms(w->sim, 5000); /* it disturbs nobody */
    assert_ptr_equal(leader_of(w), leader);
    has_many(w, 0, 20);
    world_done(w);
    mem_free(w);
}

/* Of three one is lost: without the second nothing could be decided any more, not even its return. The lost one may go. */
static void no_member_is_removed_that_is_needed(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 11, 0);
    struct member *leader = leader_of(w);
    struct member *lost = &w->members[(leader->number + 1) % MEMBERS];
    struct member *needed = &w->members[(leader->number + 2) % MEMBERS];
    cut_off(w, lost, true);
    env_sim_run_ms(w->sim, 4000);
    assert_int_equal(member_change(leader, MEMBER_REMOVE, needed), ERRC_UNAVAILABLE);
    assert_int_equal(status_of(leader)->member_count, 3);
    put_many(w, 10, 20);
    assert_int_equal(member_change(leader, MEMBER_REMOVE, lost), ERRC_OK);
    assert_int_equal(status_of(leader)->member_count, 2);
    put_many(w, 20, 30);
    has_many(w, 0, 30);
    world_done(w);
    mem_free(w);
}

/* It had all of the log when it stopped, and the leader remembers that. With its vote, and without it, nothing could be decided. */
static void a_stand_by_that_is_down_is_not_promoted(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_begin_with(w, 33, 0);
    struct member *stand_by = &w->members[1];
    member_open(&w->members[0], true);
    put_many(w, 0, 5);
    stand_by_join(stand_by);
    put_many(w, 5, 10);
    env_sim_run_ms(w->sim, 1000);
    member_close(stand_by);
    env_sim_run_ms(w->sim, 60000);
    assert_int_equal(member_change(&w->members[0], MEMBER_PROMOTE, stand_by), ERRC_UNAVAILABLE);
    put_many(w, 10, 20);
    member_open(stand_by, false);
    stand_by_promote(stand_by);
    has_many(w, 0, 20);
    world_done(w);
    mem_free(w);
}

static void first_voter_leaves(struct world *w)
{
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned i = 0; i < 50 && rc == ERRC_UNAVAILABLE; i++) {
        rc = member_change(leader_of(w), MEMBER_REMOVE, &w->members[0]);
        env_sim_run_ms(w->sim, 100);
    }
    assert_int_equal(rc, ERRC_OK);
    member_close(&w->members[0]);
}

/* The checkpoint that it begins with is older than a change of members that knows nothing of today's leader. */
static void one_joins_through_changes_that_lack_the_leader(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_begin_with(w, 34, 0);
    struct member *first = &w->members[0], *second = &w->members[1], *third = &w->members[2];
    struct error e = ERROR_INIT;
    member_open(first, true);
    put_many(w, 0, 5);
    assert_int_equal(member_seed(second, &e), ERRC_UNAVAILABLE); /* asking has the checkpoint made */
    env_sim_run_ms(w->sim, 2000);
    assert_int_equal(member_change(first, MEMBER_ADD, third), ERRC_OK);
    assert_int_equal(member_change(first, MEMBER_REMOVE, third), ERRC_OK);
    put_many(w, 5, 400);
    member_join(second);
    first_voter_leaves(w);
    member_join(third);
    has_many(w, 0, 400);
    world_done(w);
    mem_free(w);
}

static void one_comes_back_to_a_leader_that_joined_meanwhile(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_begin_with(w, 35, 0);
    struct member *away = &w->members[1];
    member_open(&w->members[0], true);
    put_many(w, 0, 5);
    stand_by_join(away);
    put_many(w, 5, 10);
    member_close(away);
    member_join(&w->members[2]);
    first_voter_leaves(w);
    put_many(w, 10, 20);
    member_open(away, false);
    stand_by_promote(away);
    has_many(w, 0, 20);
    world_done(w);
    mem_free(w);
}

/* Into the map of the cluster as removed. */
static void node_forget(struct member *leader, const struct member *m)
{
    struct ask ask = { .done = false };
    struct meta_command command = { .type = META_CMD_NODE_PUT };
    struct meta_result result;
    command.node_put.node = (struct meta_node){ .role = ROLE_METADATA, .state = META_NODE_REMOVED_FOR_EVER };
    assert_true(id_from_hex(m->node, strlen(m->node), command.node_put.node.id.bytes));
    meta_command_encode(&ask.head, &command);
    assert_int_equal(ask_run(leader, &ask, RPC_META_PROPOSE), ERRC_OK);
    assert_int_equal(meta_result_decode(enc_slice(&ask.call.reply), NULL, &result), ERRC_OK);
    assert_int_equal(result.outcome, META_OK);
    ask_free(&ask);
}

/* It asks at each start, until it is taken. */
static void one_that_was_removed_for_ever_is_not_taken_back(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 8, 0);
    struct member *leader = leader_of(w);
    struct member *gone = &w->members[(leader->number + 1) % MEMBERS];
    assert_int_equal(member_change(leader, MEMBER_REMOVE, gone), ERRC_OK);
    assert_int_equal(member_change(leader, MEMBER_ADD, gone), ERRC_OK); /* started anew before the map said so */
    node_forget(leader, gone);
    assert_int_equal(member_change(leader, MEMBER_REMOVE, gone), ERRC_OK);
    assert_int_equal(member_change(leader, MEMBER_ADD, gone), ERRC_DENIED);
    assert_int_equal(status_of(leader)->member_count, 2);
    world_done(w);
    mem_free(w);
}

static void a_leader_that_is_removed_hands_over(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 7, 0);
    struct member *before = leader_of(w);
    assert_int_equal(member_change(before, MEMBER_REMOVE, before), ERRC_UNAVAILABLE);
    struct member *now = leader_of(w);
    assert_ptr_not_equal(now, before);
    assert_int_equal(member_change(now, MEMBER_REMOVE, before), ERRC_OK);
    assert_int_equal(status_of(now)->member_count, 2);
    put_many(w, 10, 20);
    has_many(w, 0, 20);
    world_done(w);
    mem_free(w);
}

/* The disk of a voter: a step that was given to it does not come back. */
struct gate {
    struct executor executor;
    struct executor *real;
    struct task *held;
};

static void gate_post(struct executor *executor, struct task *task)
{
    struct gate *gate = container_of(executor, struct gate, executor);
    assert_null(gate->held); /* one step at a time */
    gate->held = task;
}

static void a_leader_whose_disk_hangs_gives_the_lead_away(void **state)
{
    (void)state;
    static const struct executor_vt vt = { .post = gate_post };
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 10, 0);
    struct member *before = leader_of(w);
    struct voter_mirror *mirror = &before->voter->dirs.mirrors[0];
    struct gate gate = { { &vt, env_sim_env(w->sim) }, mirror->executor, NULL };
    mirror->executor = &gate.executor;
    assert_int_equal(put(before, "k10", "k10"), ERRC_TIMEOUT);
    assert_non_null(gate.held);
    before->was_cut_off = true; /* not asked any more */
    put_many(w, 10, 20);
    has_many(w, 0, 20);
    mirror->executor = gate.real;
    executor_post(gate.real, gate.held);
    before->was_cut_off = false;
    all_equal(w);
    world_done(w);
    mem_free(w);
}

static const struct voter_member_status *seen_by_leader(const struct member *m)
{
    const struct voter_status *status = status_of(leader_of(m->world));
    for (unsigned i = 0; i < status->member_count; i++) {
        if (status->members[i].id == m->voter->dirs.state.raft_id) {
            return &status->members[i];
        }
    }
    ASSERT(false);
    return NULL;
}

static void a_follower_whose_disk_hangs_does_not_count(void **state)
{
    (void)state;
    static const struct executor_vt vt = { .post = gate_post };
    struct world w;
    world_open(&w, 51, 0);
    all_equal(&w);
    struct member *leader = leader_of(&w), *hung = follower_of(&w);
    struct member *healthy = &w.members[MEMBERS - leader->number - hung->number];
    struct voter_mirror *mirror = &hung->voter->dirs.mirrors[0];
    struct gate gate = { { &vt, env_sim_env(w.sim) }, mirror->executor, NULL };
    mirror->executor = &gate.executor;
    env_sim_run_ms(w.sim, 60000);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_WORKING); /* it lacks nothing */

    voter_probe(leader->voter);
    env_sim_run_ms(w.sim, 3000);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_WORKING);
    env_sim_run_ms(w.sim, 2000);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_STALLED);
    assert_true(seen_by_leader(hung)->is_current);
    assert_int_equal(seen_by_leader(healthy)->condition, VOTER_WORKING);
    assert_int_equal(status_of(leader)->replicas_behind, 1);
    assert_non_null(strstr(w.events, "metadata_follower_stalled"));
    assert_int_equal(member_change(leader, MEMBER_REMOVE, healthy), ERRC_UNAVAILABLE);
    put_many(&w, 10, 20);

    cut_off(&w, hung, true);
    env_sim_run_ms(w.sim, 4000);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_OFFLINE);
    cut_off(&w, hung, false);
    env_sim_run_ms(w.sim, 1000);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_BEHIND); /* an answer alone does not restore it */

    mirror->executor = gate.real;
    executor_post(gate.real, gate.held);
    all_equal(&w);
    assert_int_equal(seen_by_leader(hung)->condition, VOTER_WORKING);
    world_done(&w);
}

static void space_report(struct member *m, uint64_t free_bytes)
{
    const struct voter_dir_space space = { dir_of(m).disk, .free_bytes = free_bytes, .reserve_bytes = 100 << 20 };
    voter_space_report(m->voter, &space, 1);
    env_sim_run_ms(m->world->sim, 1000);
}

static void a_full_follower_keeps_up_but_does_not_work(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 52, 0);
    struct member *full = follower_of(&w);
    space_report(full, 55 << 20);
    put_many(&w, 10, 20);
    assert_int_equal(seen_by_leader(full)->condition, VOTER_FULL);
    assert_true(seen_by_leader(full)->is_full);
    assert_int_equal(status_of(leader_of(&w))->replicas_behind, 0);
    space_report(full, 65 << 20); /* enough for a voter that has not been full */
    assert_int_equal(seen_by_leader(full)->condition, VOTER_FULL);
    space_report(full, 500 << 20);
    assert_int_equal(seen_by_leader(full)->condition, VOTER_WORKING);
    assert_false(seen_by_leader(full)->is_full);
    world_done(&w);
}

static bool checkpoints_within(struct member *m, unsigned seconds)
{
    const uint64_t index = status_of(m)->checkpoint_index;
    env_sim_run_ms(m->world->sim, seconds * UINT64_C(1000));
    return status_of(m)->checkpoint_index > index;
}

static void a_voter_that_becomes_full_gets_one_checkpoint(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 54, 0);
    struct member *full = follower_of(&w);
    space_report(full, 500 << 20);
    assert_false(checkpoints_within(full, 80));
    put_many(&w, 10, 11);
    space_report(full, 55 << 20);
    assert_true(checkpoints_within(full, 80));
    assert_in_range(w.kv.spare_bytes, 4 << 20, 5 << 20); /* half of the reserve is kept for deletes */
    put_many(&w, 11, 12);
    space_report(full, 55 << 20);
    assert_false(checkpoints_within(full, 300));
    world_done(&w);
}

static void a_checkpoint_follows_the_end_of_a_long_compaction(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 53, 0);
    struct member *full = follower_of(&w);
    w.kv.is_compacting = true;
    space_report(full, 55 << 20);
    assert_false(checkpoints_within(full, 170));
    assert_true(checkpoints_within(full, 30)); /* it frees what has been replaced so far */
    put_many(&w, 10, 11);
    assert_false(checkpoints_within(full, 80));
    space_report(full, 40 << 20); /* the compaction has taken even the kept bytes */
    w.kv.is_compacting = false;
    assert_true(checkpoints_within(full, 15));
    world_done(&w);
}

static void an_exhausted_voter_frees_what_its_last_checkpoint_holds(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 56, 0);
    struct member *full = follower_of(&w);
    w.kv.is_compacting = true;
    space_report(full, 55 << 20);
    assert_true(checkpoints_within(full, 200)); /* it links files that the compaction is about to replace */
    space_report(full, 40 << 20);
    put_many(&w, 10, 11);
    w.kv.is_compacting = false;
    assert_true(checkpoints_within(full, 80));
    put_many(&w, 11, 12);
    assert_false(checkpoints_within(full, 300));
    world_done(&w);
}

static void a_refused_command_lets_full_followers_checkpoint(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 55, 0);
    struct member *leader = leader_of(&w), *first = follower_of(&w), *second = &w.members[(leader->number + 2) % MEMBERS];
    for (unsigned round = 0; round < 2; round++) {
        space_report(first, 500 << 20);
        space_report(first, 55 << 20);
        assert_int_equal(checkpoints_within(first, 80), round == 0); /* nothing has been logged since the first */
    }
    space_report(second, 55 << 20);
    space_report(leader, 500 << 20);
    struct ask ask = { .done = false };
    const struct meta_command create = { .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket.name = slice_str("bucket") };
    meta_command_encode(&ask.head, &create);
    assert_int_equal(ask_run(leader, &ask, RPC_META_PROPOSE), ERRC_NO_SPACE);
    ask_free(&ask);
    assert_true(checkpoints_within(first, 5));
    world_done(&w);
}

static void lead_give(struct world *w)
{
    atomic_bool handed = false;
    voter_hand_over(leader_of(w)->voter, on_closed, &handed);
    env_sim_run_until(w->sim, &handed);
}

/* Before its own disk had the entry the stand-by did. After the cut another command takes the place of that entry, and must not
 * pass for it. */
static void a_lone_voter_shares_no_entry_that_it_lost(void **state)
{
    (void)state;
    static const struct executor_vt vt = { .post = gate_post };
    struct world *w = mem_zalloc(sizeof(*w));
    struct ask ask = { .done = false };
    char *value = NULL;
    world_begin_with(w, 31, 0);
    struct member *lone = &w->members[0];
    struct member *stand_by = &w->members[1];
    member_open(lone, true);
    put_many(w, 0, 5);
    stand_by_join(stand_by);
    put_many(w, 5, 10);
    env_sim_run_ms(w->sim, 1000); /* the log is sealed */
    struct voter_mirror *mirror = &lone->voter->dirs.mirrors[0];
    struct gate gate = { { &vt, env_sim_env(w->sim) }, mirror->executor, NULL };
    mirror->executor = &gate.executor;
    put_encode(&ask, "k0", "lost");
    ask_start(lone, &ask, RPC_META_PROPOSE);
    env_sim_run_ms(w->sim, 500);
    assert_int_equal(stand_by->voter->log.durable_index, lone->voter->log.durable_index + 1);
    struct env_sim *clone = env_sim_crash_clone(w->sim, env_sim_random(w->sim));
    mirror->executor = gate.real;
    executor_post(gate.real, gate.held);
    env_sim_run_until(w->sim, &ask.done);
    ask_free(&ask);
    power_back(w, clone);
    assert_int_equal(put(leader_of(w), "k0", "k0"), ERRC_OK);
    stand_by_promote(stand_by);
    lead_give(w);
    assert_ptr_equal(leader_of(w), stand_by);
    assert_int_equal(get(leader_of(w), "k0", &value), ERRC_OK);
    assert_string_equal(value, "k0");
    mem_free(value);
    has_many(w, 0, 10);
    world_done(w);
    mem_free(w);
}

/* The third voter is away while the leader hands over. */
static void lead_take(struct world *w, struct member *m)
{
    struct member *third = &w->members[MEMBERS - leader_of(w)->number - m->number];
    cut_off(w, third, true);
    env_sim_run_ms(w->sim, 2000);
    lead_give(w);
    assert_ptr_equal(leader_of(w), m);
    cut_off(w, third, false);
}

/* It has one DIR, and its state is damaged where only queries read. */
static void a_leader_that_cannot_read_gives_the_lead_away(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    char *value = NULL;
    world_open(w, 16, 0);
    all_equal(w);
    struct member *before = leader_of(w);
    w->kv.unreadable = before->path;
    assert_int_equal(get(before, "k1", &value), ERRC_UNAVAILABLE);
    assert_ptr_not_equal(leader_of(w), before);
    has_many(w, 0, 10);
    env_sim_run_ms(w->sim, 600000);
    lead_take(w, before);
    assert_int_equal(get(before, "k1", &value), ERRC_UNAVAILABLE);
    assert_ptr_not_equal(leader_of(w), before); /* again, if it leads long after */
    has_many(w, 0, 10);
    w->kv.unreadable = NULL;
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* The leader's executor has other things to do first. */
static void a_hand_over_is_done_when_another_leads(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 34, 0);
    for (unsigned i = 0; i < 30; i++) {
        struct ask asks[4] = { 0 };
        struct member *before = leader_of(w);
        env_sim_run_ms(w->sim, 500);
        for (unsigned k = 0; k < 4; k++) {
            put_encode(&asks[k], "busy", "x");
            ask_start(before, &asks[k], RPC_META_PROPOSE);
        }
        lead_give(w);
        assert_false(before->voter->lead.leading);
        for (unsigned k = 0; k < 4; k++) {
            env_sim_run_until(w->sim, &asks[k].done);
            ask_free(&asks[k]);
        }
    }
    world_done(w);
    mem_free(w);
}

/* Whom it named may take the lead at any time: it must not answer again because there is a second reason to go. */
static void a_leader_that_yields_twice_answers_no_query(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 19, 0);
    all_equal(w);
    struct voter *voter = leader_of(w)->voter;
    assert_true(voter_yield(voter));
    assert_false(voter_leads(voter));
    (void)voter_yield(voter);
    assert_false(voter_leads(voter));
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* Its path begins like that of the first: kv.unreadable means both. */
static void second_dir_add(struct member *m, char *ret_path, size_t size)
{
    struct env *env = env_sim_env(m->world->sim);
    const struct disk_id none = { { 0 } };
    const struct disk_id added = { { 0xee } };
    (void)snprintf(ret_path, size, "%s-second", m->path);
    assert_int_equal(env->vt->mkdir(env, ret_path, NULL), ERRC_OK);
    voter_mirror_replace(m->voter, none, added, ret_path);
    voter_mirrors_want(m->voter, 2);
    (void)voter_space_report(m->voter, &(struct voter_dir_space){ added, .free_bytes = UINT64_C(1) << 40 }, 1);
    env_sim_run_ms(m->world->sim, 2000);
    assert_int_equal(status_of(m)->mirror_count, 2);
    assert_int_equal(status_of(m)->replicas_behind, 0);
}

/* The state moves to its other DIR first, and is no better there. */
static void a_leader_that_moved_in_vain_gives_the_lead_away(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str("k1") };
    struct ask ask = { .done = false };
    char *value = NULL;
    char path[64];
    char first[64];
    world_open(w, 17, 0);
    all_equal(w);
    struct member *before = leader_of(w);
    second_dir_add(before, path, sizeof(path));
    (void)snprintf(first, sizeof(first), "%s/", before->path);
    w->kv.unreadable = first;
    meta_query_encode(&ask.head, &query);
    ask_start(before, &ask, RPC_META_QUERY);
    for (unsigned ms = 0; ms < 8000 && strstr(w->events, "metadata_store_moved") == NULL; ms++) {
        env_sim_run_ms(w->sim, 1);
    }
    w->kv.unreadable = before->path; /* not before: the state could not even be opened */
    env_sim_run_until(w->sim, &ask.done);
    assert_int_equal(ask.call.status, ERRC_UNAVAILABLE);
    ask_free(&ask);
    assert_non_null(strstr(w->events, "metadata_store_moved"));
    assert_ptr_equal(leader_of(w), before);
    env_sim_run_ms(w->sim, 600000);
    assert_int_equal(get(before, "k1", &value), ERRC_UNAVAILABLE);
    assert_ptr_not_equal(leader_of(w), before);
    has_many(w, 0, 10);
    w->kv.unreadable = NULL;
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* The log in its other DIR is damaged. */
static void a_leader_that_cannot_move_gives_the_lead_away(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    struct env_file *file = NULL;
    char *value = NULL;
    char path[64];
    char log[128];
    const struct iovec part = { path, 4 };
    world_open(w, 18, 0);
    all_equal(w);
    struct env *env = env_sim_env(w->sim);
    struct member *before = leader_of(w);
    second_dir_add(before, path, sizeof(path));
    (void)snprintf(log, sizeof(log), "%s/metadata/log-0000000000000001", path);
    assert_int_equal(env->vt->open(env, log, 0, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pwritev(env, file, &part, 1, 64 + LOG_RECORD_HEADER_BYTES, NULL), ERRC_OK);
    env->vt->close(env, file);
    w->kv.unreadable = before->path;
    assert_int_equal(get(before, "k1", &value), ERRC_UNAVAILABLE);
    assert_non_null(strstr(w->events, "metadata_store_not_moved"));
    assert_ptr_not_equal(leader_of(w), before);
    has_many(w, 0, 10);
    w->kv.unreadable = NULL;
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* Puts one value after another until it is told to end. */
struct writer {
    struct member *to;
    struct ask ask;
    bool ends;
    unsigned written;
};

static void writer_next(struct writer *writer);

static void on_written(struct rpc_call *call)
{
    struct writer *writer = container_of(container_of(call, struct ask, call), struct writer, ask);
    writer->written += call->status == ERRC_OK ? 1 : 0;
    ask_free(&writer->ask);
    if (!writer->ends) {
        writer_next(writer);
    } else {
        atomic_store(&writer->ask.done, true);
    }
}

static void writer_next(struct writer *writer)
{
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("busy"), slice_str("x") } };
    writer->ask = (struct ask){ .done = false };
    meta_command_encode(&writer->ask.head, &command);
    writer->ask.call.method = RPC_META_PROPOSE;
    writer->ask.call.head = enc_slice(&writer->ask.head);
    writer->ask.call.reply_to = writer->to->world->home;
    writer->ask.call.done = on_written;
    rpc_call_start(voter_channel(writer->to->voter), &writer->ask.call);
}

/* What voters remember of their states (voter_compare.c) is the same wherever two remember an entry. */
static void samples_agree(struct world *w)
{
    for (unsigned i = 0; i < MEMBERS * VOTER_SAMPLES; i++) {
        const struct voter_sample *one = &w->members[i % MEMBERS].voter->compare.samples[i / MEMBERS];
        const struct voter_sample *other = &w->members[(i + 1) % MEMBERS].voter->compare.samples[i / MEMBERS];
        if (one->index != 0 && one->index == other->index) {
            assert_memory_equal(one->chain, other->chain, MACHINE_CHAIN_BYTES);
        }
    }
}

/* The checkpoint that it takes has commands that came while it was being made. */
static void one_joins_while_others_write(void **state)
{
    (void)state;
    for (uint64_t seed = 20; seed < 30; seed++) {
        struct world *w = mem_zalloc(sizeof(*w));
        world_begin_with(w, seed, 64u << 10);
        member_open(&w->members[0], true);
        put_many(w, 0, 5);
        struct writer writer = { .to = &w->members[0] };
        writer_next(&writer);
        member_join(&w->members[1]);
        member_join(&w->members[2]);
        writer.ends = true;
        env_sim_run_until(w->sim, &writer.ask.done);
        assert_true(writer.written > 10);
        has_many(w, 0, 5);
        all_equal(w);
        samples_agree(w);
        world_done(w);
        mem_free(w);
    }
}

/* One of three is away, perhaps the one that the leader names: the other needs the vote of the leader that was. */
static void hands_over_with_one_away(unsigned away, unsigned since_ms)
{
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 8, 0);
    struct member *before = leader_of(w);
    struct member *lost = &w->members[(before->number + away) % MEMBERS];
    cut_off(w, lost, true);
    env_sim_run_ms(w->sim, since_ms);
    assert_int_equal(member_change(before, MEMBER_REMOVE, before), ERRC_UNAVAILABLE);
    env_sim_run_ms(w->sim, 500);
    if (since_ms > 1000) { /* it is known to be away: the other was named, and leads at once */
        assert_true(status_of(&w->members[3 - before->number - lost->number])->serving);
    }
    put_settled(w, "k10");
    has_many(w, 0, 11);
    cut_off(w, lost, false);
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* So many commands came while its checkpoint was made that samples of the state lie among them. */
static void one_joins_with_a_state_far_ahead(void **state)
{
    (void)state;
    static const struct executor_vt vt = { .post = gate_post };
    struct world *w = mem_zalloc(sizeof(*w));
    world_begin_with(w, 30, 0);
    member_open(&w->members[0], true);
    struct voter *voter = w->members[0].voter;
    struct gate gate = { { &vt, env_sim_env(w->sim) }, voter->copier, NULL };
    put_many(w, 0, 5);
    voter->copier = &gate.executor;
    voter->checkpoints.wanted = 1;
    put_many(w, 5, 200);
    assert_non_null(gate.held);
    voter->copier = gate.real;
    executor_post(gate.real, gate.held);
    env_sim_run_ms(w->sim, 1000);
    member_join(&w->members[1]);
    member_join(&w->members[2]);
    all_equal(w);
    samples_agree(w);
    world_done(w);
    mem_free(w);
}

static void a_leader_hands_over_with_one_away(void **state)
{
    (void)state;
    for (unsigned away = 1; away < MEMBERS; away++) {
        hands_over_with_one_away(away, 0);
        hands_over_with_one_away(away, 2000);
    }
}

/* Its log and its votes are gone with its folder: what it had confirmed must not count as if they were there. */
static void one_that_lost_its_state_is_not_taken_back(void **state)
{
    (void)state;
    struct error e = ERROR_INIT;
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, 9, 0);
    struct member *leader = leader_of(w);
    struct member *lost = &w->members[(leader->number + 1) % MEMBERS];
    member_close(lost);
    (void)snprintf(lost->path, sizeof(lost->path), "/empty");
    assert_int_equal(env_sim_env(w->sim)->vt->mkdir(env_sim_env(w->sim), lost->path, NULL), ERRC_OK);
    assert_int_equal(member_seed(lost, &e), ERRC_CONFLICT);
    world_done(w);
    mem_free(w);
}

/* Its last record was damaged and taken for a torn write. The leader knows that it had confirmed it. */
static void a_follower_that_lost_its_last_record_gets_it_again(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    struct mirror mirror;
    world_open(w, 17, 0);
    put_many(w, 10, 20);
    env_sim_run_ms(w->sim, 1000);
    all_equal(w);
    struct member *follower = &w->members[leader_of(w)->number == 2 ? 1 : 2];
    uint64_t last = follower->voter->log.durable_index;
    member_close(follower);
    mirror_init(&mirror, env_sim_env(w->sim), cluster_of(), dir_of(follower).disk, follower->path);
    assert_int_equal(mirror_truncate(&mirror, last, NULL), ERRC_OK);
    mirror_done(&mirror);
    member_open(follower, false);
    put_many(w, 20, 30);
    env_sim_run_ms(w->sim, 12000);
    put_many(w, 30, 40);
    all_equal(w);
    has_many(w, 0, 40);
    world_done(w);
    mem_free(w);
}

/* One register: each write is unique; a write that was acknowledged, or was read, is never followed by an older one. */
static void random_run(uint64_t seed)
{
    struct world *w = mem_zalloc(sizeof(*w));
    unsigned written = 0;
    unsigned least = 0; /* what reads must show at least */
    world_open(w, seed, 1u << 20);
    if (seed % 4 != 0) {
        level_raise(w);
    }
    for (unsigned turn = 0; turn < 120; turn++) {
        uint64_t what = env_sim_random(w->sim) % 100;
        struct member *m = &w->members[env_sim_random(w->sim) % MEMBERS];
        if (what < 40) {
            char text[16];
            (void)snprintf(text, sizeof(text), "%u", ++written);
            for (unsigned i = 0; i < MEMBERS; i++) {
                if (put(&w->members[i], "register", text) == ERRC_OK) {
                    least = written;
                    break;
                }
            }
        } else if (what < 70) {
            char *value = NULL;
            if (get(m, "register", &value) == ERRC_OK) {
                unsigned seen = (unsigned)strtoul(value, NULL, 10);
                if (seen < least) {
                    fail_msg("seed %llu: voter %u shows %u after %u\n%s", (unsigned long long)seed, m->number, seen, least,
                             w->events);
                }
                least = seen;
                mem_free(value);
            }
        } else if (what < 80) {
            cut_off(w, m, !m->was_cut_off);
        } else if (what < 88) {
            if (m->voter != NULL) {
                member_close(m);
            } else {
                member_open(m, false);
            }
        } else if (what < 90) {
            for (unsigned i = 0; i < MEMBERS; i++) {
                if (w->members[i].voter == NULL) {
                    member_open(&w->members[i], false);
                }
            }
            power_cut(w);
        } else {
            env_sim_run_ms(w->sim, env_sim_random(w->sim) % 2000);
        }
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        cut_off(w, &w->members[i], false);
        if (w->members[i].voter == NULL) {
            member_open(&w->members[i], false);
        }
    }
    char *value = NULL;
    struct member *leader = leader_of(w);
    if (get(leader, "register", &value) != ERRC_OK) { /* only because the lead has changed once more, as in put_settled() */
        assert_false(status_of(leader)->serving);
        assert_int_equal(get(leader_of(w), "register", &value), ERRC_OK);
    }
    assert_true(strtoul(value, NULL, 10) >= least);
    mem_free(value);
    put_settled(w, "k10");
    put_settled(w, "k11");
    has_many(w, 0, 12);
    all_equal(w);
    world_done(w);
    mem_free(w);
}

/* The register of random_run, kept by one voter. */
struct lone {
    struct world *w;
    unsigned written, least;
};

static void lone_check(const struct lone *lone, uint64_t seed)
{
    char *value = NULL;
    assert_int_equal(get(leader_of(lone->w), "register", &value), ERRC_OK);
    if (strtoul(value, NULL, 10) < lone->least) {
        fail_msg("seed %llu: '%s' after %u was acknowledged\n%s", (unsigned long long)seed, value, lone->least, lone->w->events);
    }
    mem_free(value);
}

/* Power fails while it is being written, or has just been. */
static void lone_power_cut(struct lone *lone)
{
    struct ask ask = { .done = false };
    struct world *w = lone->w;
    char text[16];
    (void)snprintf(text, sizeof(text), "%u", ++lone->written);
    put_encode(&ask, "register", text);
    ask_start(leader_of(w), &ask, RPC_META_PROPOSE);
    for (uint64_t steps = env_sim_random(w->sim) % 60; steps > 0 && !atomic_load(&ask.done); steps--) {
        (void)env_sim_step(w->sim);
    }
    lone->least = atomic_load(&ask.done) && ask.call.status == ERRC_OK ? lone->written : lone->least;
    struct env_sim *clone = env_sim_crash_clone(w->sim, env_sim_random(w->sim));
    env_sim_run_until(w->sim, &ask.done);
    ask_free(&ask);
    power_back(w, clone);
}

static void lone_write(struct lone *lone)
{
    char text[16];
    (void)snprintf(text, sizeof(text), "%u", ++lone->written);
    lone->least = put(leader_of(lone->w), "register", text) == ERRC_OK ? lone->written : lone->least;
}

static void lone_turn(struct lone *lone)
{
    struct world *w = lone->w;
    struct member *stand_by = &w->members[1];
    uint64_t what = env_sim_random(w->sim) % 100;
    if (what < 50) {
        lone_write(lone);
    } else if (what < 70) {
        lone_power_cut(lone);
    } else if (what < 75) {
        member_close(&w->members[0]);
        member_open(&w->members[0], false);
    } else if (what < 80 && stand_by->voter != NULL) {
        member_close(stand_by);
    } else if (what < 90 && stand_by->voter == NULL) {
        member_open(stand_by, false);
    } else if (what < 93) { /* of either; it comes back in place */
        env_sim_machine_fail(env_sim_env(w->sim), ENV_SIM_SYNCS | ENV_SIM_LOGS, EIO);
        lone_write(lone);
        env_sim_machine_fail(env_sim_env(w->sim), 0, 0);
        env_sim_run_ms(w->sim, env_sim_random(w->sim) % 5000);
    } else {
        env_sim_run_ms(w->sim, env_sim_random(w->sim) % 1000);
    }
}

/* One voter with a stand-by, starts of either after power cuts and without; in the end the stand-by leads. */
static void lone_run(uint64_t seed)
{
    struct world *w = mem_zalloc(sizeof(*w));
    struct lone lone = { .w = w };
    world_begin_with(w, seed, seed % 2 == 0 ? 0 : 64u << 10);
    member_open(&w->members[0], true);
    put_many(w, 0, 5);
    stand_by_join(&w->members[1]);
    if (seed % 4 != 0) {
        level_raise(w);
    }
    lone_write(&lone);
    for (unsigned turn = 0; turn < 40; turn++) {
        lone_turn(&lone);
        lone_check(&lone, seed);
    }
    if (w->members[1].voter == NULL) {
        member_open(&w->members[1], false);
    }
    env_sim_run_ms(w->sim, 5000); /* its log may have failed a moment ago */
    stand_by_promote(&w->members[1]);
    lead_give(w);
    assert_ptr_equal(leader_of(w), &w->members[1]);
    lone_check(&lone, seed);
    has_many(w, 0, 5);
    world_done(w);
    mem_free(w);
}

static void seeds_run(enum simulation simulation, void (*run)(uint64_t seed))
{
    struct seed_loop loop = seed_loop_begin(simulation, 1, 25);
    while (seed_loop_next(&loop)) {
        run(loop.seed);
    }
}

static void nothing_acknowledged_is_lost_or_goes_back(void **state)
{
    (void)state;
    seeds_run(SIMULATION_QUORUM, random_run);
}

static void nor_with_one_voter_and_a_stand_by(void **state)
{
    (void)state;
    seeds_run(SIMULATION_QUORUM_LONE, lone_run);
}

/* ---- voters with several disks ---- */

static void disks_create(struct member *m, unsigned count)
{
    struct env *env = env_sim_env(m->world->sim);
    for (m->disk_count = 0; m->disk_count < count; m->disk_count++) {
        struct member_disk *disk = &m->disks[m->disk_count];
        disk->id = dir_of(m).disk;
        memcpy(disk->path, m->path, sizeof(disk->path));
        if (m->disk_count > 0) {
            disk->id.bytes[0] = (uint8_t)m->disk_count;
            (void)snprintf(disk->path, sizeof(disk->path), "/w%u%u", m->number % MEMBERS, m->disk_count % DISKS_MAX);
            assert_int_equal(env->vt->mkdir(env, disk->path, NULL), ERRC_OK);
        }
    }
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
}

/* It returns with what it had when it left. */
static void disk_move(struct world *w, struct member_disk *disk, bool is_away)
{
    char shelf[32];
    struct env *env = env_sim_env(w->sim);
    (void)snprintf(shelf, sizeof(shelf), "%s-away", disk->path);
    if (disk->is_away != is_away) {
        assert_int_equal(env->vt->rename(env, is_away ? disk->path : shelf, is_away ? shelf : disk->path, NULL), ERRC_OK);
        assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
    }
    disk->is_away = is_away;
}

/* What server/cluster/voter_folders.c does for a voter. */
static void disks_tend(struct member *m)
{
    struct voter_dir_space spaces[DISKS_MAX];
    const struct voter_status *status = status_of(m);
    bool has_left_one = false;
    for (unsigned i = 0; i < m->disk_count; i++) {
        const struct member_disk *disk = &m->disks[i];
        const struct voter_dir_status *known = NULL;
        for (unsigned k = 0; k < status->dir_count; k++) {
            known = disk_id_equal(status->dirs[k].disk, disk->id) ? &status->dirs[k] : known;
        }
        spaces[i] = (struct voter_dir_space){ disk->id, .free_bytes = UINT64_C(1) << 40 };
        if (status->is_read_only) {
            continue;
        }
        if (known == NULL && !disk->is_away) {
            voter_mirror_replace(m->voter, disk->id, disk->id, disk->path);
        } else if (known != NULL && (disk->is_away || known->has_failed) && !known->is_only_mirror && !has_left_one) {
            voter_dir_leave(m->voter, disk->id, "it has failed");
            has_left_one = true;
        }
    }
    voter_mirrors_want(m->voter, 2);
    (void)voter_space_report(m->voter, spaces, m->disk_count);
}

static void all_tend(struct world *w, unsigned ms)
{
    for (struct member *m = w->members; m < w->members + MEMBERS; m++) {
        if (m->voter != NULL) {
            disks_tend(m);
        }
    }
    env_sim_run_ms(w->sim, ms);
}

static void member_restart(struct member *m)
{
    if (m->voter != NULL) {
        member_close(m);
    }
    member_open(m, false);
}

static void disks_turn(struct world *w)
{
    const uint64_t what = env_sim_random(w->sim) % 100;
    struct member *m = &w->members[env_sim_random(w->sim) % MEMBERS];
    struct member_disk *disk = &m->disks[env_sim_random(w->sim) % m->disk_count];
    if (what < 15) {
        disk_move(w, disk, true);
    } else if (what < 45) {
        disk_move(w, disk, false);
    } else if (what < 55) {
        cut_off(w, m, what < 49);
    } else if (what < 65) {
        member_restart(m);
    } else if (what < 70) {
        power_cut(w);
    } else {
        all_tend(w, (unsigned)(env_sim_random(w->sim) % (what < 85 ? 20 : 3000)));
    }
}

static void all_repair(struct world *w)
{
    for (struct member *m = w->members; m < w->members + MEMBERS; m++) {
        cut_off(w, m, false);
        for (unsigned i = 0; i < m->disk_count; i++) {
            disk_move(w, &m->disks[i], false);
        }
        if (m->voter == NULL) {
            member_open(m, false);
        }
        assert_non_null(m->voter);
    }
}

/* A leader whose followers answer but cannot store waits for them. */
static bool tended_put(struct member *m, const char *name)
{
    struct ask ask = { .done = false };
    if (m->voter == NULL) {
        return false;
    }
    put_encode(&ask, name, name);
    ask_start(m, &ask, RPC_META_PROPOSE);
    for (unsigned ms = 0; !ask.done; ms++) {
        assert_true(ms < 60000);
        if (ms == 10000) {
            all_repair(m->world);
        }
        if (ms % 3000 == 2999) {
            all_tend(m->world, 0);
        }
        env_sim_run_ms(m->world->sim, 1);
    }
    const bool is_acknowledged = ask.call.status == ERRC_OK;
    ask_free(&ask);
    return is_acknowledged;
}

/* Every acknowledged key stays. The logs are short, so that voters also install checkpoints. */
static void disks_run(uint64_t seed)
{
    enum { KEYS = 300 };
    bool is_acknowledged[KEYS] = { false };
    char name[32];
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, seed, seed % 2 == 0 ? 1u << 20 : 1u << 10);
    w->retention_bytes = 1;
    level_raise(w);
    for (unsigned i = 0; i < MEMBERS; i++) {
        disks_create(&w->members[i], 2 + (unsigned)(env_sim_random(w->sim) % (DISKS_MAX - 1)));
    }
    all_tend(w, 2000);
    for (unsigned key = 10; key < KEYS; key++) {
        (void)snprintf(name, sizeof(name), "k%u", key);
        for (unsigned i = 0; i < MEMBERS && !is_acknowledged[key]; i++) {
            is_acknowledged[key] = tended_put(&w->members[i], name);
        }
        disks_turn(w);
    }
    all_repair(w);
    for (struct member *m = w->members; m < w->members + MEMBERS; m++) {
        member_restart(m); /* only a start finds a directory that it has not been told of */
    }
    for (unsigned i = 0; i < 15; i++) {
        all_tend(w, 2000);
    }
    put_settled(w, "last");
    for (unsigned key = 10; key < KEYS; key++) {
        has_many(w, key, key + is_acknowledged[key]);
    }
    all_equal(w);
    for (const struct member *m = w->members; m < w->members + MEMBERS; m++) {
        if (seen_by_leader(m)->spread.mirrors != 2 || status_of(m)->dir_count != m->disk_count) {
            fail_msg("voter %u lacks a mirror or a directory\n%s", m->number, w->events);
        }
    }
    world_done(w);
    mem_free(w);
}

static void nor_when_disks_come_and_go(void **state)
{
    (void)state;
    seeds_run(SIMULATION_QUORUM_DISKS, disks_run);
}

/* ---- rollbacks ---- */

struct folder_copy {
    struct env *env;
    const char *from, *to;
};

static void path_copy(struct env *env, const char *from, const char *to);

static void name_copy(void *data, const char *name)
{
    const struct folder_copy *copy = data;
    char *from = mem_format("%s/%s", copy->from, name), *to = mem_format("%s/%s", copy->to, name);
    path_copy(copy->env, from, to);
    mem_free(from);
    mem_free(to);
}

static void path_copy(struct env *env, const char *from, const char *to)
{
    struct env_stat stat;
    assert_int_equal(env->vt->stat_path(env, from, &stat, NULL), ERRC_OK);
    if (stat.is_dir) {
        assert_int_equal(env->vt->mkdir(env, to, NULL), ERRC_OK);
        assert_int_equal(env->vt->list(env, from, name_copy, &(struct folder_copy){ env, from, to }, NULL), ERRC_OK);
        assert_int_equal(env->vt->fsync_dir(env, to, NULL), ERRC_OK);
        return;
    }
    struct env_file *file = NULL;
    struct iovec bytes = { mem_alloc(stat.size + 1), 0 };
    assert_int_equal(env->vt->open(env, from, ENV_OPEN_READ, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pread(env, file, bytes.iov_base, stat.size, 0, &bytes.iov_len, NULL), ERRC_OK);
    env->vt->close(env, file);
    assert_int_equal(env->vt->open(env, to, ENV_OPEN_CREATE, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pwritev(env, file, &bytes, 1, 0, NULL), ERRC_OK);
    assert_int_equal(env->vt->fdatasync(env, file, NULL), ERRC_OK);
    env->vt->close(env, file);
    mem_free(bytes.iov_base);
}

/* It stays closed. */
static void snapshot_take(struct member *m)
{
    char path[32];
    struct env *env = env_sim_env(m->world->sim);
    (void)snprintf(path, sizeof(path), "/s%u", m->number);
    member_close(m);
    path_copy(env, m->path, path);
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
}

static void snapshot_restore(struct member *m)
{
    (void)snprintf(m->path, sizeof(m->path), "/s%u", m->number);
}

/* Writes the keys, with elections between them. */
static void history_write(struct world *w, unsigned first, unsigned end)
{
    char name[32];
    for (unsigned i = first; i < end; i++) {
        if (env_sim_random(w->sim) % 6 == 0) {
            struct member *leader = leader_of(w);
            member_close(leader);
            member_open(leader, false);
        }
        (void)snprintf(name, sizeof(name), "k%u", i);
        put_settled(w, name);
    }
}

/* As a storage node does. */
static struct history_check_reply mark_check(struct world *w, struct history_mark mark)
{
    struct history_check check = { .count = 1, .marks[0] = mark };
    struct history_check_reply reply;
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned attempt = 0; attempt < 50 && rc != ERRC_OK; attempt++) {
        struct ask ask = { .done = false };
        history_check_encode(&ask.head, &check);
        env_sim_run_ms(w->sim, attempt * 10);
        rc = ask_run(leader_of(w), &ask, RPC_META_HISTORY_CHECK);
        rc = rc == ERRC_OK ? history_check_reply_decode(enc_slice(&ask.call.reply), &reply) : rc;
        ask_free(&ask);
    }
    assert_int_equal(rc, ERRC_OK);
    return reply;
}

static enum errc kept_key_ask(struct member *m, unsigned number)
{
    char name[32];
    struct ask ask = { .done = false };
    struct meta_setting_reply reply = { .outcome = META_OK };
    (void)snprintf(name, sizeof(name), "k%u", number);
    meta_query_encode(&ask.head, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) });
    enum errc rc = ask_run(m, &ask, RPC_RAFT_KEPT_QUERY);
    rc = rc == ERRC_OK ? meta_setting_reply_decode(enc_slice(&ask.call.reply), NULL, &reply) : rc;
    ask_free(&ask);
    return reply.outcome == META_OK ? rc : ERRC_NOT_FOUND;
}

/* The first question makes it apply the end of its log. */
static enum errc kept_key_find(struct member *m, unsigned number)
{
    const enum errc rc = kept_key_ask(m, number);
    env_sim_run_ms(m->world->sim, rc == ERRC_UNAVAILABLE ? 100 : 0);
    return rc == ERRC_UNAVAILABLE ? kept_key_ask(m, number) : rc;
}

/* Keys from 100 on are lost, and those from 200 on are written afterwards. Either history may have the higher term or the longer log. */
static void rollback_run(uint64_t seed)
{
    struct world *w = mem_zalloc(sizeof(*w));
    world_open(w, seed, seed % 2 == 0 ? 0 : 4u << 10);
    level_raise(w);
    history_write(w, 10, 20);
    const struct history_mark common = mark_check(w, (struct history_mark){ .nonce = 0 }).mark;
    all_equal(w);
    struct member *keeper = &w->members[seed % MEMBERS], *restored = &w->members[(seed + 1) % MEMBERS];
    struct member *third = &w->members[(seed + 2) % MEMBERS];
    const unsigned lost_end = 106 + (unsigned)(env_sim_random(w->sim) % 60), new_end = 201 + (unsigned)(env_sim_random(w->sim) % 60);
    assert_int_equal(kept_key_find(keeper, 10), ERRC_CONFLICT);
    member_close(third);
    snapshot_take(restored);
    member_open(restored, false);
    history_write(w, 100, lost_end);
    const struct history_mark lost = mark_check(w, common).mark;
    assert_null(strstr(w->events, "metadata_history"));

    power_cut(w);
    member_close(keeper);
    member_close(restored);
    snapshot_restore(restored);
    member_open(restored, false);
    member_open(third, false);
    history_write(w, 200, new_end);
    assert_true(mark_check(w, common).is_accepted);
    assert_false(mark_check(w, lost).is_accepted);

    w->one_differs = true;
    member_open(keeper, false);
    env_sim_run_ms(w->sim, 5000);
    history_write(w, 300, 310);
    env_sim_run_ms(w->sim, 5000);
    assert_ptr_not_equal(leader_of(w), keeper);
    assert_int_equal(seen_by_leader(keeper)->condition, VOTER_FORKED);
    assert_false(seen_by_leader(keeper)->is_current);
    has_many(w, 200, new_end);
    for (unsigned i = 100; i < lost_end; i++) {
        assert_int_equal(kept_key_find(keeper, i), ERRC_OK);
    }
    assert_int_equal(kept_key_find(keeper, 200), ERRC_NOT_FOUND);
    assert_int_equal(kept_key_find(keeper, 300), ERRC_NOT_FOUND);
    world_done(w);
    mem_free(w);
}

static void a_rolled_back_majority_destroys_no_evidence(void **state)
{
    (void)state;
    seeds_run(SIMULATION_ROLLBACK, rollback_run);
}

static void one_rolled_back_voter_catches_up(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 61, 0);
    level_raise(&w);
    snapshot_take(&w.members[1]);
    member_open(&w.members[1], false);
    history_write(&w, 10, 40);
    const struct history_mark mark = mark_check(&w, (struct history_mark){ .nonce = 0 }).mark;
    member_close(&w.members[1]);
    snapshot_restore(&w.members[1]);
    member_open(&w.members[1], false);
    env_sim_run_ms(w.sim, 15000); /* a leader that remembers its longer log hands over */
    all_equal(&w);
    has_many(&w, 0, 40);
    assert_true(mark_check(&w, mark).is_accepted);
    world_done(&w);
}

/* Below level 13 there are no marks, but entries that a running voter has applied are not replaced either. */
static void applied_entries_are_kept_without_a_history(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 62, 0);
    all_equal(&w);
    struct member *keeper = leader_of(&w), *restored = follower_of(&w);
    struct member *third = &w.members[MEMBERS - keeper->number - restored->number];
    member_close(third);
    snapshot_take(restored);
    member_open(restored, false);
    put_many(&w, 100, 110);
    cut_off(&w, keeper, true);
    member_close(restored);
    snapshot_restore(restored);
    member_open(third, false);
    for (unsigned election = 0; election < 4; election++) { /* so that the new history has the higher term */
        member_open(restored, false);
        put_settled(&w, "new");
        member_close(restored);
        member_close(third);
        member_open(third, false);
    }
    member_open(restored, false);
    put_settled(&w, "new");
    w.one_differs = true;
    cut_off(&w, keeper, false);
    env_sim_run_ms(w.sim, 3000);
    assert_int_equal(seen_by_leader(keeper)->condition, VOTER_FORKED);
    assert_int_equal(kept_key_find(keeper, 109), ERRC_OK);
    world_done(&w);
}

/* One object more than there is: no command would ever say so. */
static void state_spoil(struct world *w, const struct member *m)
{
    char path[32];
    const struct kv_options options = { .cache_bytes = 1 << 20 };
    struct position_record position;
    struct machine_counters counters;
    struct enc value = ENC_INIT;
    struct key key;
    struct kv *kv = NULL;
    (void)snprintf(path, sizeof(path), "%s/metadata/store", m->path);
    key_begin(&key, TABLE_STATE);
    assert_int_equal(w->kv.factory.open(&w->kv.factory, path, &options, &kv, NULL), ERRC_OK);
    assert_int_equal(kv->vt->get(kv, key_slice(&key), false, &value, NULL), ERRC_OK);
    assert_int_equal(record_state_decode(enc_slice(&value), &position, &counters), ERRC_OK);
    counters.status.objects++;
    enc_reset(&value);
    record_state_encode(&value, LEVEL_FIRST, &position, &counters);
    struct kv_batch *batch = kv->vt->batch_create(kv);
    kv->vt->batch_put(batch, key_slice(&key), enc_slice(&value));
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    assert_int_equal(kv->vt->flush(kv, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
    kv->vt->close(kv);
    enc_free(&value);
}

static void a_voter_whose_state_differs_leaves(void **state)
{
    struct world w;
    struct error e = ERROR_INIT;
    (void)state;
    world_open(&w, 12, 0);
    struct member *wrong = &w.members[2];
    put_many(&w, 0, 200);
    all_equal(&w);
    env_sim_run_ms(w.sim, 25000);
    assert_null(strstr(w.events, "metadata_state"));
    w.one_differs = true;
    member_close(wrong);
    state_spoil(&w, wrong);
    member_open(wrong, false);
    put_many(&w, 200, 400);
    env_sim_run_ms(w.sim, 25000);
    assert_non_null(strstr(w.events, "2 metadata_state_wrong"));
    assert_null(strstr(w.events, "0 metadata_state_wrong"));
    assert_null(strstr(w.events, "1 metadata_state_wrong"));
    put_many(&w, 400, 410); /* by the other two */
    has_many(&w, 0, 410);
    member_close(wrong);
    assert_int_equal(member_try_open(wrong, false, &e), ERRC_CONFLICT);
    assert_non_null(strstr(e.text, "join it again"));
    world_done(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_voters_agree),
        cmocka_unit_test(another_leads_when_the_leader_stops),
        cmocka_unit_test(a_leader_that_is_cut_off_answers_no_query),
        cmocka_unit_test(a_leader_that_stood_still_meets_its_successor),
        cmocka_unit_test(without_a_majority_nothing_is_acknowledged),
        cmocka_unit_test(one_that_is_far_behind_takes_a_checkpoint),
        cmocka_unit_test(a_checkpoint_that_waited_takes_no_entries_away),
        cmocka_unit_test(no_entry_comes_between_a_checkpoint_and_its_install),
        cmocka_unit_test(a_throttled_voter_joins_while_checkpoints_pass),
        cmocka_unit_test(a_follower_catches_up_from_the_retained_log),
        cmocka_unit_test(the_retained_log_survives_restarts_and_elections),
        cmocka_unit_test(a_damaged_retained_log_leads_to_a_checkpoint),
        cmocka_unit_test(a_follower_is_dropped_before_the_disk_fills),
        cmocka_unit_test(a_follower_keeps_a_checkpoint_while_it_is_read),
        cmocka_unit_test(a_reader_that_pins_too_much_is_dropped),
        cmocka_unit_test(a_member_is_removed),
        cmocka_unit_test(no_member_is_removed_that_is_needed),
        cmocka_unit_test(a_stand_by_that_is_down_is_not_promoted),
        cmocka_unit_test(one_joins_through_changes_that_lack_the_leader),
        cmocka_unit_test(one_comes_back_to_a_leader_that_joined_meanwhile),
        cmocka_unit_test(one_that_was_removed_for_ever_is_not_taken_back),
        cmocka_unit_test(a_leader_that_is_removed_hands_over),
        cmocka_unit_test(a_voter_whose_state_differs_leaves),
        cmocka_unit_test(a_leader_whose_disk_hangs_gives_the_lead_away),
        cmocka_unit_test(a_follower_whose_disk_hangs_does_not_count),
        cmocka_unit_test(a_full_follower_keeps_up_but_does_not_work),
        cmocka_unit_test(a_checkpoint_follows_the_end_of_a_long_compaction),
        cmocka_unit_test(an_exhausted_voter_frees_what_its_last_checkpoint_holds),
        cmocka_unit_test(a_refused_command_lets_full_followers_checkpoint),
        cmocka_unit_test(a_voter_that_becomes_full_gets_one_checkpoint),
        cmocka_unit_test(a_lone_voter_shares_no_entry_that_it_lost),
        cmocka_unit_test(a_leader_that_cannot_read_gives_the_lead_away),
        cmocka_unit_test(a_hand_over_is_done_when_another_leads),
        cmocka_unit_test(a_leader_that_yields_twice_answers_no_query),
        cmocka_unit_test(a_leader_that_moved_in_vain_gives_the_lead_away),
        cmocka_unit_test(a_leader_that_cannot_move_gives_the_lead_away),
        cmocka_unit_test(one_joins_while_others_write),
        cmocka_unit_test(one_joins_with_a_state_far_ahead),
        cmocka_unit_test(a_leader_hands_over_with_one_away),
        cmocka_unit_test(one_that_lost_its_state_is_not_taken_back),
        cmocka_unit_test(a_follower_that_lost_its_last_record_gets_it_again),
        cmocka_unit_test(nothing_acknowledged_is_lost_or_goes_back),
        cmocka_unit_test(nor_with_one_voter_and_a_stand_by),
        cmocka_unit_test(nor_when_disks_come_and_go),
        cmocka_unit_test(a_rolled_back_majority_destroys_no_evidence),
        cmocka_unit_test(one_rolled_back_voter_catches_up),
        cmocka_unit_test(applied_entries_are_kept_without_a_history),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
