/*
 * Goal: what a voter answers to other processes: joins that it refuses before it asks anybody, and whom it tells to be away.
 * Also which disks it plans groups of. The service is called as the port calls it; time is the test's.
 */
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"
#include "server/admin/cluster/disk_holdings.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/disks/cluster_stand_in.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/disk_claims.h"
#include "server/config/supervision.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MARGIN_NS UINT64_C(1000000) /* each task of turn_env takes a moment */

static const struct node_id node_a = { { 0xa } }, node_b = { { 0xb } }, gateway = { { 0xc } };
static const struct disk_id disk_a1 = { { 0xa1 } }, disk_a2 = { { 0xa2 } }, disk_b1 = { { 0xb1 } }, disk_new = { { 0xdd } };

static struct {
    struct turn_env env;
    struct server server;
    struct cluster cluster;
    struct voter *voter;           /* of it only the lease is looked at */
    struct executor jobs;          /* counts looks at the map */
    unsigned looks;
    struct node_heartbeat_reply reply;
    char origin[RPC_ADDRESS_BYTES]; /* of the next heartbeats */
    bool done;
} world;

static void on_job(struct executor *executor, struct task *task)
{
    (void)executor;
    (void)task;
    world.looks++;
    world.cluster.topology.posted = false;
}

static void map_install(uint64_t revision, struct node_id of_b1, const char *address_of_a)
{
    struct meta_disk disks[] = {
        { .id = disk_a1, .node = node_a, .state = META_DISK_IN }, { .id = disk_a2, .node = node_a, .state = META_DISK_IN },
        { .id = disk_b1, .node = of_b1, .state = META_DISK_IN },
    };
    struct meta_node nodes[] = {
        { .id = node_a, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN, .address = slice_str(address_of_a) },
        { .id = node_b, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN, .address = slice_str("b:1") },
    };
    const struct meta_cluster_reply map = { .revision = revision, .disk_count = 3, .disks = disks, .node_count = 2,
                                            .nodes = nodes };
    cluster_map_install(world.server.map, &map);
}

static int setup(void **state)
{
    (void)state;
    static const struct executor_vt jobs = { .post = on_job };
    memset(&world, 0, sizeof(world));
    turn_env_init(&world.env);
    world.env.now_ns = 1000000000;
    world.jobs = (struct executor){ &jobs, &world.env.env };
    world.server.env = &world.env.env;
    world.server.cluster = &world.cluster;
    world.server.admin_jobs = world.server.topology_jobs = &world.jobs;
    world.server.completions = world.server.context.completions = &world.env.executor.executor;
    world.server.context.meta = &world.server.meta;
    world.voter = mem_zalloc(sizeof(*world.voter));
    world.voter->env = world.server.env;
    atomic_store(&world.voter->lead.lease_until_ns, UINT64_MAX);
    world.server.voter = world.voter;
    world.cluster.server = &world.server;
    assert_int_equal(pthread_mutex_init(&world.cluster.guard, NULL), 0);
    const struct cluster_map_config map = { .env = world.server.env, .executor = world.server.completions };
    world.server.map = cluster_map_create(&map);
    map_install(1, node_b, "a:1");
    const struct cluster_peer peers[] = { { .node = node_a, .current = true, .address = "a:1" },
                                          { .node = node_b, .current = true, .address = "b:1" } };
    for (unsigned i = 0; i < 2; i++) {
        memcpy(id_table_put(&world.cluster.nodes.peers, peers[i].node.bytes, sizeof(peers[i])), &peers[i], sizeof(peers[i]));
    }
    cluster_service_init(&world.server, NULL);
    atomic_store(&world.cluster.serves, true);
    world.cluster.topology.changed_ns = 0; /* groups are made */
    cluster_silence_judge(&world.server); /* it leads from here on */
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_service_free(&world.cluster);
    cluster_map_destroy(world.server.map);
    mem_free(world.voter);
    (void)pthread_mutex_destroy(&world.cluster.guard);
    turn_env_done(&world.env);
    return 0;
}

static void on_done(struct rpc_call *call)
{
    (void)call;
    world.done = true;
}

/* One call of a peer; the caller releases it. */
static void call_run(struct rpc_call *call, uint16_t method, const struct rpc_peer *peer, struct slice head)
{
    *call = (struct rpc_call){ .method = method, .head = head, .peer = peer, .reply_to = world.server.completions,
                               .done = on_done };
    world.done = false;
    rpc_call_start(&world.cluster.service, call);
    turn_env_drain(&world.env);
    assert_true(world.done);
}

/* ---- joins ---- */

static void a_join_that_makes_no_sense(void **state)
{
    (void)state;
    const struct rpc_peer stranger = { .address = "c:1" };
    const struct slice heads[] = { SLICE_EMPTY, slice_str("a"), slice_str("0123456789012345678901234567890123456789") };
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        struct rpc_call call;
        call_run(&call, RPC_CLUSTER_JOIN, i == 0 ? NULL : &stranger, heads[i]);
        assert_int_equal(call.status, ERRC_CORRUPT);
        assert_string_equal(call.error.text, "the request to join is malformed");
        rpc_call_release(&call);
    }
}

static enum errc join_as(uint8_t role, struct node_id node, const char *csr, struct error *e)
{
    static const uint8_t zeros[16];
    struct rpc_call call;
    struct enc head = ENC_INIT;
    const struct cluster_join message = { .role = role, .token_id = slice_of(zeros, 8), .token_secret = slice_of(zeros, 16),
                                          .node = node, .csr = slice_str(csr), .name = slice_str("n"),
                                          .version = slice_str("v") };
    cluster_join_encode(&head, &message);
    call_run(&call, RPC_CLUSTER_JOIN, NULL, enc_slice(&head));
    enum errc rc = call.status;
    *e = call.error;
    assert_int_equal(call.reply.len, 0);
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

static void who_cannot_join(void **state)
{
    (void)state;
    struct error e = ERROR_INIT;
    char *key = NULL;
    char *csr = NULL;
    uint8_t hash[SHA256_BYTES];
    struct node_id node;
    assert_int_equal(certificate_key_create(&key, &e), ERRC_OK);
    assert_int_equal(certificate_request_create(key, node_a, &csr, &e), ERRC_OK);
    assert_int_equal(certificate_request_key_hash(csr, hash, &e), ERRC_OK);
    memcpy(node.bytes, hash, ID_BYTES);
    assert_int_equal(join_as(ROLE_ADMIN, node, csr, &e), ERRC_DENIED);
    assert_int_equal(join_as(ROLE_STORAGE_NODE, node_a, csr, &e), ERRC_DENIED);
    assert_non_null(strstr(e.text, "does not match the key"));
    assert_int_not_equal(join_as(ROLE_STORAGE_NODE, node, "no request", &e), ERRC_OK);
    certificate_key_free(key);
    mem_free(csr);
}

/* ---- heartbeats ---- */

/* Of a process that was started at that time; the reply is in `world` if it was heard. */
static enum errc beat_of(uint64_t started_ms, uint8_t role, struct node_id node, const char *address, const struct disk_id *disks,
                         unsigned count)
{
    struct rpc_peer peer = { .role = role, .node = node, .level = LEVEL_FIRST };
    memcpy(peer.address, world.origin, sizeof(peer.address));
    struct node_disk_status_reply *word = mem_zalloc(sizeof(*word));
    struct enc text = ENC_INIT;
    struct enc head = ENC_INIT;
    struct rpc_call call;
    for (unsigned i = 0; i < count; i++) {
        word->entries[word->count++] = (struct node_disk_status_entry){ .disk = disks[i], .state = DISK_ONLINE,
                                                                        .total_bytes = 100, .free_bytes = 50 };
    }
    node_disk_status_reply_encode(&text, word);
    const struct node_heartbeat message = { .address = slice_str(address), .started_ms = started_ms, .version = slice_str("v"),
                                            .disks = count > 0 ? enc_slice(&text) : SLICE_EMPTY };
    node_heartbeat_encode(&head, &message);
    call_run(&call, RPC_NODE_HEARTBEAT, &peer, enc_slice(&head));
    enum errc rc = call.status;
    if (rc == ERRC_OK) {
        assert_int_equal(node_heartbeat_reply_decode(enc_slice(&call.reply), &world.reply), ERRC_OK);
    }
    rpc_call_release(&call);
    enc_free(&head);
    enc_free(&text);
    mem_free(word);
    return rc;
}

static void beat(uint8_t role, struct node_id node, const char *address, const struct disk_id *disks, unsigned count)
{
    assert_int_equal(beat_of(1, role, node, address, disks, count), ERRC_OK);
}

static const struct disk_id of_a[] = { { { 0xa1 } }, { { 0xa2 } } };

static bool told_away(struct disk_id disk)
{
    bool away = false;
    beat(ROLE_GATEWAY, gateway, "", NULL, 0);
    for (uint32_t i = 0; i < world.reply.away_count; i++) {
        away = away || disk_id_equal(world.reply.away[i], disk);
    }
    return away;
}

static void a_voter_that_has_just_started_calls_nobody_away(void **state)
{
    (void)state;
    assert_false(told_away(disk_a1) || told_away(disk_b1));
    assert_int_equal(cluster_map_disk_told(world.server.map, disk_a1), DISK_ABSENT); /* not heard of: no word of it */
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_int_equal(cluster_map_disk_told(world.server.map, disk_a1), DISK_ONLINE);
    world.env.now_ns += CLUSTER_SILENT_NS - MARGIN_NS;
    cluster_silence_judge(&world.server);
    assert_false(told_away(disk_a1) || told_away(disk_b1));
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    world.env.now_ns += MARGIN_NS;
    assert_true(told_away(disk_b1));
    assert_false(told_away(disk_a1) || told_away(disk_a2));
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    assert_false(told_away(disk_b1));
    assert_int_equal(world.looks, 0); /* nothing new: the map was not asked for */
}

static void a_voter_that_does_not_lead_says_so(void **state)
{
    (void)state;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1);
    assert_true(told_away(disk_a2) && world.reply.leads);
    atomic_store(&world.voter->lead.lease_until_ns, 0);
    assert_false(told_away(disk_a2) || world.reply.leads); /* its view may be old: it tells nobody */
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);       /* but it hears, for the day when it leads */
    atomic_store(&world.voter->lead.lease_until_ns, UINT64_MAX);
    assert_false(told_away(disk_a2));
}

/* As the real one. */
static uint64_t clock_that_goes_on(struct env *env)
{
    (void)env;
    return world.env.now_ns++;
}

static void the_clock_goes_on_while_a_lead_begins(void **state)
{
    (void)state;
    struct env_vt vt = *world.server.env->vt;
    struct env env = *world.server.env;
    vt.now_ns = clock_that_goes_on;
    env.vt = &vt;
    world.cluster.hearing.led = false;
    world.server.env = &env;
    cluster_silence_judge(&world.server);
    world.server.env = &world.env.env;
    assert_false(told_away(disk_a1) || told_away(disk_b1));
}

/* It may have been stopped, or cut off: who has not been heard of has its time from where it leads. */
static void a_voter_that_begins_to_lead_gives_time(void **state)
{
    (void)state;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    atomic_store(&world.voter->lead.lease_until_ns, 0);
    cluster_silence_judge(&world.server);
    world.env.now_ns += 10 * CLUSTER_SILENT_NS;
    cluster_silence_judge(&world.server);
    atomic_store(&world.voter->lead.lease_until_ns, UINT64_MAX);
    assert_false(told_away(disk_a1) || told_away(disk_b1));
    world.env.now_ns += CLUSTER_SILENT_NS - MARGIN_NS;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_false(told_away(disk_b1));
    world.env.now_ns += MARGIN_NS;
    assert_true(told_away(disk_b1));
    assert_false(told_away(disk_a1));
}

static void a_silent_node_and_a_lost_disk_are_away(void **state)
{
    (void)state;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1); /* it has lost sight of its second disk */
    assert_true(told_away(disk_a2));
    assert_false(told_away(disk_a1));
    world.env.now_ns += CLUSTER_SILENT_NS;
    cluster_silence_judge(&world.server);
    assert_int_equal(cluster_map_disk_told(world.server.map, disk_a1), DISK_ABSENT);
    assert_true(cluster_node_silent(&world.server, node_b));
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    assert_true(told_away(disk_a1) && told_away(disk_a2));
    assert_false(told_away(disk_b1));
}

/* A silent node may come back with an older program; nobody takes gateways that are gone out of the map. */
static void who_holds_the_level(void **state)
{
    (void)state;
    struct meta_node nodes[] = { { .id = node_a, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN },
                                 { .id = node_b, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN },
                                 { .id = gateway, .role = ROLE_GATEWAY, .state = META_NODE_IN } };
    const struct meta_cluster_reply map = { .node_count = 3, .nodes = nodes };
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    assert_int_equal(cluster_level_spoken(&world.server, &map), 0); /* the gateway may be heard at any moment */
    beat(ROLE_GATEWAY, gateway, "", NULL, 0);
    assert_int_equal(cluster_level_spoken(&world.server, &map), LEVEL_FIRST);
    world.env.now_ns += CLUSTER_SILENT_NS;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_int_equal(cluster_level_spoken(&world.server, &map), 0);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    assert_int_equal(cluster_level_spoken(&world.server, &map), LEVEL_FIRST); /* without the gateway */
    world.env.now_ns += CLUSTER_SILENT_NS;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_int_equal(cluster_level_spoken(&world.server, &map), 0);
    nodes[1].state = META_NODE_REMOVED_FOR_EVER;
    assert_int_equal(cluster_level_spoken(&world.server, &map), LEVEL_FIRST);
}

static void a_node_keeps_a_disk_until_it_runs_without_it(void **state)
{
    (void)state;
    struct meta_node node = { .id = node_a, .role = ROLE_STORAGE_NODE };
    const struct meta_cluster_reply map = { .node_count = 1, .nodes = &node };
    const struct meta_disk disk = { .id = disk_a2, .node = node_a };
    assert_true(disk_claims_owner_keeps(&world.server, &map, &disk)); /* this leader has not heard it yet */
    beat(ROLE_STORAGE_NODE, node_a, "a:1", NULL, 0);
    assert_true(disk_claims_owner_keeps(&world.server, &map, &disk)); /* a missing report is not an empty one */
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1);
    assert_false(disk_claims_owner_keeps(&world.server, &map, &disk));
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_true(disk_claims_owner_keeps(&world.server, &map, &disk));
    world.env.now_ns += CLUSTER_SILENT_NS;
    assert_false(disk_claims_owner_keeps(&world.server, &map, &disk));
}

static void a_disk_is_its_nodes_of_the_map(void **state)
{
    (void)state;
    const struct disk_id both[] = { disk_a1, disk_a2, disk_b1 };
    world.env.now_ns += CLUSTER_SILENT_NS;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", both, 3); /* the map has the third at another node, which is silent */
    assert_true(told_away(disk_b1));
    assert_int_equal(world.looks, 1);
    map_install(2, node_a, "a:1");
    beat(ROLE_STORAGE_NODE, node_a, "a:1", both, 3);
    assert_false(told_away(disk_b1));
    assert_int_equal(world.looks, 1);
}

static void what_makes_a_look_at_the_map(void **state)
{
    (void)state;
    const struct disk_id more[] = { disk_a1, disk_a2, disk_new };
    for (unsigned i = 0; i < 5; i++) {
        beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
        beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1);
        beat(ROLE_GATEWAY, gateway, "", NULL, 0);
    }
    assert_int_equal(world.looks, 0);
    beat(ROLE_STORAGE_NODE, node_a, "a:2", of_a, 2);
    assert_int_equal(world.looks, 1);
    beat(ROLE_STORAGE_NODE, node_a, "a:1", more, 3);
    assert_int_equal(world.looks, 2);
    beat(ROLE_STORAGE_NODE, (struct node_id){ { 0xe } }, "e:1", NULL, 0); /* a node that the map did not have */
    assert_int_equal(world.looks, 3);
    world.cluster.topology.changed_ns = world.env.now_ns;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_int_equal(world.looks, 4);
}

/* ---- disks that are away ---- */

static unsigned proposals;
static uint32_t missing; /* shards of the extent */

/* The group {a1, a2, b1} and its one extent, of 2+1. */
static void extents_show(struct rpc_call *call)
{
    struct extent extent = { .id = { { 1 } }, .code = { MATRIX_CAUCHY, 2, 1, CELL_BYTES_UNIT }, .logical_bytes = 100, .stored_bytes = 100,
                             .group = 7, .position = { 0, 1, 2 }, .class_k = 2, .class_m = 1, .references = 1, .missing = missing };
    struct meta_query query;
    assert_int_equal(meta_query_decode(call->head, NULL, &query), ERRC_OK);
    if (query.type == META_QRY_SETTING) { /* no storage class is defined */
        meta_setting_reply_encode(&call->reply, &(struct meta_setting_reply){ .outcome = META_NO_KEY });
        rpc_call_finish(call, ERRC_OK);
        return;
    }
    if (query.type == META_QRY_TALLIES) {
        struct meta_tally tally = meta_tally_of(&extent);
        meta_tallies_reply_encode(&call->reply, &(struct meta_tallies_reply){ true, query.marker_seq + 1, 1, &tally });
        rpc_call_finish(call, ERRC_OK);
        return;
    }
    assert_int_equal(query.type, META_QRY_GROUP_EXTENTS);
    const struct meta_repair_reply reply = { .count = query.extent.bytes[0] == 0 ? 1 : 0, .extents = &extent };
    meta_repair_reply_encode(&call->reply, &reply);
    rpc_call_finish(call, ERRC_OK);
}

static void on_meta_call(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    if (call->method == RPC_META_QUERY) {
        extents_show(call);
        return;
    }
    assert_int_equal(call->method, RPC_META_PROPOSE);
    proposals++;
    const struct meta_result result = { .outcome = META_OK };
    meta_result_encode(&call->reply, &result);
    rpc_call_finish(call, ERRC_OK);
}

static void run_at_once(struct executor *executor, struct task *task)
{
    (void)executor;
    task->run(task);
}

/* Whoever waits for a command or an answer is woken before it waits. */
static void commands_serve(void)
{
    static const struct rpc_channel_vt vt = { on_meta_call };
    static const struct executor_vt at_once = { .post = run_at_once };
    static struct rpc_channel channel = { &vt };
    static struct executor completions;
    completions = (struct executor){ &at_once, &world.env.env };
    world.server.completions = world.server.context.completions = &completions;
    world.server.context.meta = &world.server.meta;
    metadata_client_init(&world.cluster.own, &channel, world.server.env, 0);
    metadata_client_init(&world.server.meta, &channel, world.server.env, 0);
    cluster_map_begin(&world.server);
    proposals = 0;
    missing = 0;
}

/* Given up and back it would be IN: its drain, which empties it while it is away too, would be forgotten. */
static void a_drained_disk_is_not_given_up(void **state)
{
    (void)state;
    struct meta_disk disk = { .id = disk_a1, .node = node_a, .state = META_DISK_DRAINING };
    const struct meta_cluster_reply map = { .disk_count = 1, .disks = &disk };
    commands_serve();
    cluster_map_disk_state(world.server.map, disk_a1, DISK_ABSENT, 0, 0);
    assert_int_equal(cluster_watch_disks(&world.server, &map, true), 0);
    assert_int_equal(proposals, 0);
    assert_true(cluster_watch_see(&world.server, &map, &disk).given_up);
    disk.state = META_DISK_IN;
    assert_int_equal(cluster_watch_disks(&world.server, &map, true), 1);
    assert_int_equal(proposals, 1);
}

/* A voter that was stopped with a copy of a disk in its hands would put it back into the state that it had. */
static void nothing_is_changed_by_the_map_of_an_earlier_lead(void **state)
{
    (void)state;
    const struct meta_disk disk = { .id = disk_a1, .node = node_a, .state = META_DISK_IN };
    struct error e = ERROR_INIT;
    commands_serve();
    assert_int_equal(cluster_disk_state_put(&world.server, &disk, META_DISK_OUT, &e), ERRC_OK);
    assert_int_equal(proposals, 1);
    atomic_store(&world.voter->lead.taken_ns, world.env.now_ns); /* lost to another one, and taken again */
    assert_int_equal(cluster_disk_state_put(&world.server, &disk, META_DISK_OUT, &e), ERRC_UNAVAILABLE);
    assert_int_equal(proposals, 1);
    cluster_map_begin(&world.server);
    assert_int_equal(cluster_disk_state_put(&world.server, &disk, META_DISK_OUT, &e), ERRC_OK);
}

/* A voter that does not lead hears who speaks and judges nobody: it has the disks of node_b, dead for long, as they last were. */
static void a_new_leader_counts_on_no_silent_node(void **state)
{
    (void)state;
    struct meta_disk disks[] = { { .id = disk_a1, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_a2, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_b1, .node = node_b, .state = META_DISK_IN } };
    struct meta_group group = { .id = 7, .disk_count = 3, .disks = { disk_a1, disk_a2, disk_b1 } };
    const struct meta_cluster_reply map = { .disk_count = 3, .disks = disks, .group_count = 1, .groups = &group };
    struct error e = ERROR_INIT;
    struct disk_holdings held = { .map = &map, .disks = &disk_a2, .disk_count = 1 };
    atomic_store(&world.voter->lead.lease_until_ns, 0);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    world.env.now_ns += 10 * CLUSTER_SILENT_NS;
    atomic_store(&world.voter->lead.lease_until_ns, UINT64_MAX);
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1); /* an empty disk is where a2 was */
    commands_serve();
    assert_false(cluster_node_silent(&world.server, node_b));
    assert_int_equal(cluster_watch_replaceable(&world.server, &map, disk_a2, false, &e), ERRC_CONFLICT);
    assert_int_equal(disk_holdings_count(&world.server, &held, &e), ERRC_OK);
    assert_int_equal(held.unsafe, 1);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    assert_int_equal(cluster_watch_replaceable(&world.server, &map, disk_a2, false, &e), ERRC_OK);
    held = (struct disk_holdings){ .map = &map, .disks = &disk_a2, .disk_count = 1 };
    assert_int_equal(disk_holdings_count(&world.server, &held, &e), ERRC_OK);
    assert_int_equal(held.unsafe, 0);
}

static enum errc replaceable(const struct meta_cluster_reply *map, struct disk_id old)
{
    struct error e = ERROR_INIT;
    return cluster_watch_replaceable(&world.server, map, old, true, &e);
}

/* What was on disks that were given up is marked missing for good: it must not keep every later disk from being replaced. */
static void what_is_lost_for_good_needs_no_disk(void **state)
{
    (void)state;
    struct meta_disk disks[] = { { .id = disk_a1, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_a2, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_b1, .node = node_b, .state = META_DISK_IN } };
    struct meta_group group = { .id = 7, .disk_count = 3, .disks = { disk_a1, disk_a2, disk_b1 } };
    struct meta_sweep sweep = { .group = 7, .position = 2 };
    struct meta_cluster_reply map = { .disk_count = 3, .disks = disks, .group_count = 1, .groups = &group, .sweeps = &sweep };
    struct error e = ERROR_INIT;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    commands_serve();
    missing = 1; /* a1's: a2 and b1 have what is needed */
    assert_int_equal(replaceable(&map, disk_a2), ERRC_CONFLICT);
    missing = 1 | 4;
    assert_int_equal(replaceable(&map, disk_a2), ERRC_OK);
    assert_int_equal(cluster_watch_replaceable(&world.server, &map, disk_a2, false, &e), ERRC_CONFLICT); /* nobody has said so */
    missing = 1;
    map.sweep_count = 1; /* b1's is looked at soon: it may stand there */
    assert_int_equal(replaceable(&map, disk_a2), ERRC_CONFLICT);
    map.sweep_count = 0;
    missing = 1 | 2; /* nothing is on a2 */
    assert_int_equal(replaceable(&map, disk_a2), ERRC_OK);
    missing = 1 | 4;
    beat(ROLE_STORAGE_NODE, node_b, "b:1", NULL, 0); /* b1 may come back and have it after all */
    assert_int_equal(replaceable(&map, disk_a2), ERRC_CONFLICT);
}

/* Mounted by mistake at the path of the disk that replaced it, an old one has shards enough: of what was deleted since. */
static void an_old_disk_takes_no_place_of_a_whole_one(void **state)
{
    (void)state;
    struct meta_disk disks[] = { { .id = disk_a1, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_a2, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_b1, .node = node_b, .state = META_DISK_IN },
                                 { .id = disk_new, .node = node_a, .state = META_DISK_REMOVED } };
    struct meta_group group = { .id = 7, .disk_count = 3, .disks = { disk_a1, disk_a2, disk_b1 } };
    const struct meta_cluster_reply map = { .disk_count = 4, .disks = disks, .group_count = 1, .groups = &group };
    const struct node_disk_status_entry old = { .disk = disk_new, .state = DISK_ONLINE, .shard_count = 100 };
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 1);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    commands_serve();
    for (unsigned i = 0; i < 3; i++) {
        disks[1].state = i == 1 ? META_DISK_OUT : META_DISK_IN;
        missing = i == 2 ? 2 : 0; /* a2 was just put there: nothing is on it */
        world.cluster.stand_ins.judge_again_ns = 0;
        stand_in_look(&world.server);
        assert_int_equal(stand_in_may(&world.server, &map, &old, &disks[3], &disks[1]), i > 0);
    }
}

/* Marked one after the other before a rack is switched off, all of them still speak. */
static void what_is_in_maintenance_or_being_swept_is_not_counted_on(void **state)
{
    (void)state;
    struct meta_disk disks[] = { { .id = disk_a1, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_a2, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_b1, .node = node_b, .state = META_DISK_IN } };
    struct meta_node nodes[] = { { .id = node_a, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN },
                                 { .id = node_b, .role = ROLE_STORAGE_NODE, .state = META_NODE_IN } };
    struct meta_group group = { .id = 7, .disk_count = 3, .disks = { disk_a1, disk_a2, disk_b1 } };
    struct meta_sweep sweep = { .group = 7, .position = 2 };
    struct meta_cluster_reply map = { .disk_count = 3, .disks = disks, .group_count = 1, .groups = &group, .node_count = 2,
                                      .nodes = nodes, .sweeps = &sweep };
    struct error e = ERROR_INIT;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    commands_serve();
    for (unsigned i = 0; i < 3; i++) {
        struct disk_holdings held = { .map = &map, .disks = &disk_a2, .disk_count = 1 };
        nodes[1].state = i == 1 ? META_NODE_MAINTENANCE : META_NODE_IN;
        map.sweep_count = i == 2 ? 1 : 0; /* b1 is empty: what the disk before it held is not marked yet */
        assert_int_equal(disk_holdings_count(&world.server, &held, &e), ERRC_OK);
        assert_int_equal(held.shards, 1);
        assert_int_equal(held.unsafe, i == 0 ? 0 : 1);
    }
}

/* Gateways that begin with an empty --data each time are others each time. */
static void who_is_long_silent_gives_its_place_up(void **state)
{
    (void)state;
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    for (unsigned i = 0; i < 3 * SMALL_CLUSTER_PROCESSES_MAX; i++) {
        const struct node_id other = { { 0x11, (uint8_t)i } };
        world.env.now_ns += CLUSTER_SILENT_NS / (SMALL_CLUSTER_PROCESSES_MAX / 2);
        beat(ROLE_GATEWAY, other, "", NULL, 0);
        beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    }
    assert_false(cluster_node_silent(&world.server, node_a));
    assert_true(cluster_node_silent(&world.server, (struct node_id){ { 0x11, 0 } }));
}

/* A node that was away for a moment must be heard again, however many gateways there are; the place of one that is dead is a gateway's. */
static void no_gateway_keeps_a_storage_node_out(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SMALL_CLUSTER_PROCESSES_MAX; i++) {
        beat(ROLE_GATEWAY, (struct node_id){ { 0x11, (uint8_t)i } }, "", NULL, 0);
    }
    assert_int_equal(beat_of(1, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_LIMIT);
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_int_equal(beat_of(1, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_LIMIT);
    world.env.now_ns += CLUSTER_SILENT_NS;
    for (unsigned i = 1; i < SMALL_CLUSTER_PROCESSES_MAX; i++) { /* all but the one whose place it took */
        beat(ROLE_GATEWAY, (struct node_id){ { 0x11, (uint8_t)i } }, "", NULL, 0);
    }
    beat(ROLE_GATEWAY, gateway, "", NULL, 0);
    assert_true(cluster_node_silent(&world.server, node_a));
    beat(ROLE_STORAGE_NODE, node_b, "b:1", &disk_b1, 1);
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    assert_false(cluster_node_silent(&world.server, node_a));
    assert_false(cluster_node_silent(&world.server, node_b));
}

/* Started from a copy of a node's --data: it is not heard while the node is, and changes nothing. */
static void a_second_process_with_a_live_id(void **state)
{
    (void)state;
    assert_int_equal(beat_of(2, ROLE_STORAGE_NODE, node_a, "a:2", of_a, 1), ERRC_UNAVAILABLE); /* by the map it is at a:1 */
    beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(beat_of(2, ROLE_STORAGE_NODE, node_a, "a:2", of_a, 1), ERRC_CONFLICT);
        assert_false(told_away(disk_a2));
        beat(ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2);
        world.env.now_ns += CLUSTER_SILENT_NS / 2;
    }
    assert_int_equal(world.looks, 0);
    assert_int_equal(beat_of(3, ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2), ERRC_OK); /* started anew where it was: at once */
    world.env.now_ns += CLUSTER_SILENT_NS;
    assert_int_equal(beat_of(2, ROLE_STORAGE_NODE, node_a, "a:2", of_a, 2), ERRC_OK); /* the former is silent: the node has moved */
    assert_int_equal(world.looks, 1);
}

/* It listens for nobody, so that one that was started anew is told from a second one only by the first going on. */
static void a_second_gateway_with_a_live_id(void **state)
{
    (void)state;
    assert_int_equal(beat_of(1, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_OK);
    assert_int_equal(beat_of(2, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_UNAVAILABLE);
    assert_int_equal(beat_of(1, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_OK);
    assert_int_equal(beat_of(2, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_CONFLICT);
    world.env.now_ns += CLUSTER_SILENT_NS;
    assert_int_equal(beat_of(2, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_OK);
    assert_int_equal(beat_of(3, ROLE_GATEWAY, gateway, "", NULL, 0), ERRC_UNAVAILABLE); /* started anew once more: no conflict */
}

static void a_clone_of_a_machine_is_told_from_a_restart(void **state)
{
    (void)state;
    static struct supervision supervision;
    static const struct {
        unsigned after_s;
        const char *origin;
        uint64_t started_ms; /* 0: the leader finds that the copy runs at this origin */
        enum errc answer;
    } steps[] = {
        { 0, "original", 1, ERRC_OK },
        { 0, "original", 2, ERRC_OK }, /* a restart is heard at once */
        { 0, "clone", 3, ERRC_UNAVAILABLE },
        { 1, "original", 2, ERRC_OK },
        { 0, "clone", 3, ERRC_CONFLICT },
        { 0, "clone", 0, ERRC_OK }, /* which changes nothing */
        { 3, "clone", 3, ERRC_CONFLICT },
        { 3, "clone", 4, ERRC_CONFLICT }, /* although the original is silent, and the clone was restarted */
        { 0, "original", 5, ERRC_OK },
        { 0, "clone", 4, ERRC_CONFLICT },
        { 9, "clone", 6, ERRC_OK }, /* after a power failure, it may be heard first */
        { 0, "original", 7, ERRC_UNAVAILABLE },
        { 1, "clone", 6, ERRC_OK },
        { 0, "original", 7, ERRC_CONFLICT },
        { 0, "clone", 0, ERRC_OK },
        { 0, "clone", 6, ERRC_CONFLICT },
        { 0, "original", 7, ERRC_OK },
    };
    world.server.options.supervision = &supervision;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        world.env.now_ns += steps[i].after_s * UINT64_C(1000000000);
        (void)snprintf(world.origin, sizeof(world.origin), "%s:%u", steps[i].origin, (unsigned)i);
        if (steps[i].started_ms == 0) {
            cluster_hearing_bar(&world.server, node_a, steps[i].origin);
            cluster_hearing_bar(&world.server, gateway, steps[i].origin);
            continue;
        }
        assert_int_equal(beat_of(steps[i].started_ms, ROLE_STORAGE_NODE, node_a, "a:1", of_a, 2), steps[i].answer);
        assert_int_equal(beat_of(steps[i].started_ms, ROLE_GATEWAY, gateway, "", NULL, 0), steps[i].answer);
    }
}

/* ---- the plan of groups ---- */

/* The map lists every disk and node that there ever was: more than a plan can hold. */
static void disks_of_the_past_are_not_planned(void **state)
{
    (void)state;
    enum { PAST = SMALL_CLUSTER_NAMED_DISKS_MAX + 1 };
    static struct meta_disk disks[PAST + 3];
    struct cluster_layout layout;
    struct layout_report report;
    struct error e = ERROR_INIT;
    for (unsigned i = 0; i < PAST; i++) {
        disks[i] = (struct meta_disk){ .id = { { 1, (uint8_t)i, (uint8_t)(i >> 8) } }, .state = META_DISK_REMOVED,
                                       .node = { { 1, (uint8_t)i, (uint8_t)(i >> 8) } } };
    }
    disks[PAST] = (struct meta_disk){ .id = disk_a1, .node = node_a, .state = META_DISK_IN };
    disks[PAST + 1] = (struct meta_disk){ .id = disk_b1, .node = node_b, .state = META_DISK_IN };
    disks[PAST + 2] = (struct meta_disk){ .id = disk_new, .node = node_b, .state = META_DISK_IN };
    struct meta_group group = { .id = 1, .disk_count = 2, .disks = { disks[PAST - 1].id, disk_b1 }, .writable = true,
                                .class_k = 1, .class_m = 1, .primary = 3 };
    const struct meta_cluster_reply map = { .disk_count = PAST + 3, .disks = disks, .group_count = 1, .groups = &group };
    world.server.context.class_k = world.server.context.class_m = 1;
    commands_serve();
    assert_int_equal(cluster_layout_init(&layout, &world.server, &map, &e), ERRC_OK);
    assert_int_equal(layout.groups.count, 1);
    assert_true(disk_id_equal(layout.disks[layout.groups.at[0].disks[0]].id, disks[PAST - 1].id)); /* not replaced yet */
    assert_int_equal(layout.groups.at[0].occupied, 2);
    assert_int_equal(cluster_layout_plan(&layout, &report, &e), ERRC_OK);
    bool used[3] = { false };
    for (unsigned i = 0; i < layout.groups.count; i++) {
        for (unsigned p = 0; p < layout.groups.at[i].count; p++) {
            struct disk_id id = layout.disks[layout.groups.at[i].disks[p]].id;
            bool primary = (layout.groups.at[i].primary >> p & 1) != 0;
            assert_false(primary && disk_id_equal(id, disks[PAST - 1].id));
            for (unsigned d = 0; d < 3; d++) {
                used[d] = used[d] || (primary && disk_id_equal(id, disks[PAST + d].id));
            }
        }
    }
    assert_true(used[0] && used[1] && used[2]);
    cluster_layout_done(&layout);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_join_that_makes_no_sense),
        TEST(who_cannot_join),
        TEST(a_voter_that_has_just_started_calls_nobody_away),
        TEST(a_voter_that_does_not_lead_says_so),
        TEST(a_voter_that_begins_to_lead_gives_time),
        TEST(the_clock_goes_on_while_a_lead_begins),
        TEST(a_silent_node_and_a_lost_disk_are_away),
        TEST(a_disk_is_its_nodes_of_the_map),
        TEST(what_makes_a_look_at_the_map),
        TEST(who_is_long_silent_gives_its_place_up),
        TEST(no_gateway_keeps_a_storage_node_out),
        TEST(a_second_process_with_a_live_id),
        TEST(a_second_gateway_with_a_live_id),
        TEST(a_node_keeps_a_disk_until_it_runs_without_it),
        TEST(a_clone_of_a_machine_is_told_from_a_restart),
        TEST(who_holds_the_level),
        TEST(a_drained_disk_is_not_given_up),
        TEST(nothing_is_changed_by_the_map_of_an_earlier_lead),
        TEST(a_new_leader_counts_on_no_silent_node),
        TEST(what_is_lost_for_good_needs_no_disk),
        TEST(disks_of_the_past_are_not_planned),
        TEST(an_old_disk_takes_no_place_of_a_whole_one),
        TEST(what_is_in_maintenance_or_being_swept_is_not_counted_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
