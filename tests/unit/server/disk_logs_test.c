/*
 * Goal: what the voter that leads makes of the logs of disks: which ones it doubts, and until when. The node's words, the metadata
 * and the runs of fsck are the test's.
 */
#include "common/base/mem.h"
#include "common/messages/cluster_messages.h"
#include "common/rpc/rpc_client_parts.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"
#include "server/cluster/cluster.h"
#include "server/fsck/disk_logs.h"
#include "server/fsck/fsck_parts.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)

static const struct node_id node_a = { { 0xa } };
static const struct disk_id disk_a = { { 0xa1 } }, disk_removed = { { 0xa2 } }, disk_unknown = { { 0xa3 } };

static struct {
    struct turn_env env;
    struct server server;
    struct cluster cluster;
    struct voter *voter;
    struct rpc_client node;        /* its channel only */
    struct executor at_once, never;
    struct fsck fsck;
    struct disk_id says;           /* the disk that the node speaks of */
    unsigned opened, found;
    unsigned writes;
} world;

static void run_at_once(struct executor *executor, struct task *task)
{
    (void)executor;
    task->run(task);
}

static void run_never(struct executor *executor, struct task *task)
{
    (void)executor;
    (void)task;
}

static void on_node_call(struct rpc_channel *channel, struct rpc_call *call)
{
    char id[ID_HEX_BYTES];
    char text[256];
    (void)channel;
    id_hex(world.says.bytes, id);
    (void)snprintf(text, sizeof(text), "{\"disks\":[{\"id\":\"%s\",\"opened_ms\":%u,\"found\":%u,\"written\":%u,\"damage_unnamed\":0}]}",
                   id, world.opened, world.found, world.found);
    const struct admin_reply reply = { 200, slice_str(text) };
    admin_reply_encode(&call->reply, &reply);
    rpc_call_finish(call, ERRC_OK);
}

static void on_meta_call(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    if (call->method == RPC_META_QUERY) {
        const struct meta_setting_reply none = { .outcome = META_NO_KEY };
        meta_setting_reply_encode(&call->reply, &none);
    } else {
        const struct meta_result result = { .outcome = META_OK };
        meta_result_encode(&call->reply, &result);
        world.writes++;
    }
    rpc_call_finish(call, ERRC_OK);
}

static int setup(void **state)
{
    static const struct executor_vt at_once = { .post = run_at_once }, never = { .post = run_never };
    static const struct rpc_channel_vt node_vt = { on_node_call }, meta_vt = { on_meta_call };
    static struct rpc_channel meta = { &meta_vt };
    struct meta_disk disks[] = { { .id = disk_a, .node = node_a, .state = META_DISK_IN },
                                 { .id = disk_removed, .node = node_a, .state = META_DISK_REMOVED } };
    const struct meta_cluster_reply map = { .revision = 1, .disk_count = 2, .disks = disks };
    (void)state;
    memset(&world, 0, sizeof(world));
    turn_env_init(&world.env);
    world.env.now_ns = 100 * SECOND_NS;
    struct env *env = &world.env.env;
    world.at_once = (struct executor){ &at_once, env };
    world.never = (struct executor){ &never, env };
    world.voter = mem_zalloc(sizeof(*world.voter));
    world.voter->env = env;
    atomic_store(&world.voter->lead.lease_until_ns, UINT64_MAX);
    struct server *server = &world.server;
    *server = (struct server){ .env = env, .completions = &world.at_once, .admin_jobs = &world.at_once, .voter = world.voter,
                               .cluster = &world.cluster, .proof.fsck = &world.fsck };
    server->context.meta = &server->meta;
    server->context.completions = server->completions;
    atomic_store(&server->context.ready, true);
    metadata_client_init(&server->meta, &meta, env, 0);
    const struct cluster_map_config config = { .env = env, .executor = &world.env.executor.executor };
    server->map = cluster_map_create(&config);
    cluster_map_install(server->map, &map);
    cluster_map_disk_state(server->map, disk_a, DISK_ONLINE, 0, 0);
    assert_int_equal(pthread_mutex_init(&world.cluster.guard, NULL), 0);
    world.node.channel.vt = &node_vt;
    struct cluster_peer *peer = id_table_put(&world.cluster.nodes.peers, node_a.bytes, sizeof(*peer));
    *peer = (struct cluster_peer){ .node = node_a, .current = true, .client = &world.node };
    world.fsck.server = server;
    world.fsck.executor = &world.never;
    assert_int_equal(pthread_mutex_init(&world.fsck.lock, NULL), 0);
    server->proof.disk_logs = disk_logs_create(server);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    disk_logs_destroy(world.server.proof.disk_logs);
    json_decref(world.fsck.findings);
    json_decref(world.fsck.by_kind);
    json_decref(world.fsck.checked);
    (void)pthread_mutex_destroy(&world.fsck.lock);
    (void)pthread_mutex_destroy(&world.cluster.guard);
    cluster_service_free(&world.cluster);
    cluster_map_destroy(world.server.map);
    mem_free(world.voter);
    turn_env_done(&world.env);
    return 0;
}

/* A look, `seconds` after the one before. Returns how many disks are in doubt. */
static unsigned look(unsigned seconds)
{
    world.env.now_ns += seconds * SECOND_NS;
    struct cluster_heard *heard = id_table_put(&world.cluster.hearing.heard, node_a.bytes, sizeof(*heard));
    *heard = (struct cluster_heard){ .node = node_a, .role = ROLE_STORAGE_NODE, .at_ns = world.env.now_ns };
    disk_logs_kick(&world.server);
    return disk_logs_doubts(world.server.proof.disk_logs, NULL);
}

static void disk_says(struct disk_id disk, unsigned opened, unsigned found)
{
    world.says = disk;
    world.opened = opened;
    world.found = found;
}

static void fsck_ends(enum fsck_state state, const char *kind, const char *text)
{
    assert_int_equal(world.fsck.state, FSCK_RUNNING);
    if (kind != NULL) {
        fsck_found(&world.fsck, kind, text);
    }
    world.fsck.state = state;
}

static void an_older_disk(void)
{
    disk_says(disk_a, 1, 10);
    assert_int_equal(look(3), 0);
    disk_says(disk_a, 2, 5);
    assert_int_equal(look(3), 1);
}

static void a_doubt_stands_until_its_disk_was_looked_through(void **state)
{
    char id[ID_HEX_BYTES];
    (void)state;
    id_hex(disk_a.bytes, id);
    an_older_disk();
    for (unsigned i = 0; i < 2 * FSCK_FINDINGS_MAX; i++) {
        fsck_found(&world.fsck, "shard_stray", "another disk's");
    }
    fsck_ends(FSCK_DONE, "disk_unreachable", id); /* it was silent for a while, and speaks again */
    assert_int_equal(look(3), 1);
    assert_int_equal(look(60), 1);
    fsck_ends(FSCK_DONE, "disk_unreachable", "another one");
    assert_int_equal(look(3), 0);
}

static void many_findings_leave_room_for_objects(void **state)
{
    (void)state;
    an_older_disk();
    for (unsigned i = 0; i < 4 * FSCK_FINDINGS_MAX; i++) {
        fsck_found(&world.fsck, i < 2 * FSCK_FINDINGS_MAX ? "bundle_missing" : "tiered_object_unreadable", "text");
    }
    assert_int_equal(json_array_size(world.fsck.findings), 2 * FSCK_FINDINGS_MAX);
}

/* Each run has some more of it rebuilt: to wait longer each time would leave it under-protected for hours. */
static void only_runs_that_get_nowhere_are_put_off(void **state)
{
    (void)state;
    an_older_disk();
    for (unsigned i = 0; i < 8; i++) {
        fsck_ends(FSCK_DONE, "shard_absent", "one of very many");
        assert_int_equal(look(3), 1);
        assert_int_equal(look(11), 1); /* and the next one begins */
    }
    for (unsigned i = 0; i < 8; i++) {
        fsck_ends(FSCK_FAILED, NULL, NULL);
        assert_int_equal(look(3), 1);
        assert_int_equal(look(11), 1);
        assert_int_equal(world.fsck.state, FSCK_FAILED);
        assert_int_equal(look(600), 1);
    }
}

static void disks_that_are_not_in_the_map_are_not_noted(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        disk_says(i % 2 == 0 ? disk_removed : disk_unknown, 1, 10);
        assert_int_equal(look(3), 0);
    }
    assert_int_equal(world.writes, 0);
    disk_says(disk_a, 1, 10);
    assert_int_equal(look(3), 0);
    assert_int_equal(world.writes, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_doubt_stands_until_its_disk_was_looked_through, setup, teardown),
        cmocka_unit_test_setup_teardown(many_findings_leave_room_for_objects, setup, teardown),
        cmocka_unit_test_setup_teardown(only_runs_that_get_nowhere_are_put_off, setup, teardown),
        cmocka_unit_test_setup_teardown(disks_that_are_not_in_the_map_are_not_noted, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
