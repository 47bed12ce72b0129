/*
 * The metadata backup in a simulated cluster. Its writer dies at each of its calls to the disks in turn, while objects are overwritten
 * and garbage is collected. Each time, a restore from the disks alone must reach what the status had claimed, and find the shards of
 * every object that it knows. BACKUP_SEEDS=n runs more seeds.
 */
#include "common/base/assert.h"
#include "common/base/backup_extent.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "features/backup/backup_keeper.h"
#include "features/backup/backup_reader.h"
#include "features/backup/backup_run.h"
#include "features/backup/disk_store.h"
#include "metadata/voter/voter_state.h"
#include "metadata/voter/voter_tail.h"
#include "tests/sim/lib/cluster_sim.h"
#include "tests/sim/lib/object_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <limits.h>
#include <stdlib.h>

#define NODES       7
#define KEYS        3
#define WRITES_MAX  4096
#define CRASH_CALLS 130 /* more than taking over, a checkpoint and its sweep need */

struct world;

/* Between the keeper and one node. */
struct wire {
    struct rpc_channel channel, *node;
    struct world *world;
};

struct write {
    struct extent_id extent;
    uint64_t index, wall_ms; /* of its acknowledgement */
};

struct world {
    struct cluster_sim cluster;
    struct credentials credentials;
    struct executor *backup_thread, *test_thread;
    struct task task;
    void (*action)(struct world *world);
    atomic_bool is_done;

    struct wire wires[NODES];
    unsigned changes_left, frees; /* calls of the keeper that change a disk */
    struct data_store store;
    struct voter *voter;
    struct backup_keeper *keeper;
    uint32_t checkpoint_pieces;
    struct backup_status claimed;

    struct object_sim put;
    struct write writes[WRITES_MAX]; /* the n-th is to the key n % KEYS */
    unsigned write_count;

    uint32_t hidden_nodes; /* from a restore */
    struct disk_store *reader;
    struct catalog catalog;
    struct log_replay replay;
    uint8_t chain[MACHINE_CHAIN_BYTES];
    unsigned missing_objects;
};

static void on_action(struct task *task)
{
    struct world *world = container_of(task, struct world, task);
    world->action(world);
    atomic_store(&world->is_done, true);
}

/* On a thread that may block, where a failed check must be an ASSERT. */
static void run(struct world *world, void (*action)(struct world *world))
{
    world->action = action;
    world->task.run = on_action;
    atomic_store(&world->is_done, false);
    executor_post(world->test_thread, &world->task);
    env_sim_run_until(world->cluster.sim, &world->is_done);
}

/* ---- the keeper ---- */

static void on_wire_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct wire *wire = container_of(channel, struct wire, channel);
    if (wire->world->changes_left == 0) {
        rpc_call_finish(call, ERRC_UNAVAILABLE);
        return;
    }
    wire->world->changes_left -= call->method == RPC_NODE_SHARD_PUT || call->method == RPC_NODE_SHARD_FREE;
    wire->world->frees += call->method == RPC_NODE_SHARD_FREE;
    rpc_call_start(wire->node, call);
}

static bool leads(void *world)
{
    return voter_leads(((struct world *)world)->voter);
}

static bool never(void *world, struct restore_record *ret_record)
{
    (void)world;
    (void)ret_record;
    return false;
}

static void keeper_start(struct world *world)
{
    world->voter = world->cluster.voters[cluster_sim_leader(&world->cluster)]->voter;
    world->keeper =
        backup_keeper_start(&(struct backup_keeper_config){ &world->store, world->voter, world->backup_thread, world->cluster.home,
                                                            &world->credentials, leads, never, world, world->checkpoint_pieces });
}

static void keeper_stop(struct world *world)
{
    backup_keeper_stop(world->keeper);
}

static struct backup_status pass_ms(struct world *world, uint64_t ms)
{
    env_sim_run_ms(world->cluster.sim, ms);
    const struct backup_status status = backup_keeper_status(world->keeper);
    if (status.state == BACKUP_CURRENT) {
        world->claimed = status;
    }
    return status;
}

static void on_put(struct object_sim *put)
{
    struct world *world = container_of(put, struct world, put);
    ASSERT(world->write_count < WRITES_MAX);
    world->writes[world->write_count++] = (struct write){ put->extent, put->meta.result.index, env_wall_ms(world->cluster.home->env) };
    atomic_store(&world->is_done, true);
}

static struct backup_status overwrite(struct world *world, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        world->put =
            (struct object_sim){ world->cluster.gateways[0], world->cluster.bucket, world->write_count % KEYS, 24000, .done = on_put };
        atomic_store(&world->is_done, false);
        object_sim_put(&world->put);
        env_sim_run_until(world->cluster.sim, &world->is_done);
        (void)pass_ms(world, 1000);
    }
    return pass_ms(world, 0);
}

/* ---- restoring ---- */

static struct map_roster bare_roster(void *data)
{
    const struct world *world = data;
    struct map_roster roster = { .disks = mem_zalloc(NODES * sizeof(*roster.disks)) };
    for (unsigned i = 0; i < NODES; i++) {
        if ((world->hidden_nodes >> i & 1) == 0) {
            roster.disks[roster.count++] = (struct roster_disk){ .id = world->cluster.disk_ids[i], .channel = world->wires[i].node };
        }
    }
    return roster;
}

static unsigned shards_count(struct world *world, struct extent_id extent)
{
    struct disk_calls *calls = &world->reader->calls;
    unsigned count = 0;
    for (unsigned i = 0; i < world->reader->roster.count * 6; i++) {
        const struct roster_disk *disk = &world->reader->roster.disks[i / 6];
        node_shard_name_encode(&disk_calls_add(calls, RPC_NODE_SHARD_STAT, disk, 0)->head,
                               &(struct node_shard_name){ disk->id, extent, (uint8_t)(i % 6) });
    }
    (void)disk_calls_run(calls, NULL);
    for (unsigned i = 0; i < calls->count; i++) {
        count += calls->of[i].rpc.status == ERRC_OK;
    }
    disk_calls_clear(calls);
    return count;
}

static void objects_check(struct world *world)
{
    unsigned known = 0;
    for (unsigned i = 0; i < world->write_count; i++) {
        ASSERT(world->writes[i].index > 0);
        ASSERT(world->writes[i].index <= world->replay.reached.index || world->writes[i].wall_ms >= world->replay.reached.wall_ms);
        known += world->writes[i].index <= world->replay.reached.index;
    }
    world->missing_objects = 0;
    for (unsigned i = known - KEYS; i < known; i++) {
        world->missing_objects += shards_count(world, world->writes[i].extent) == 0;
    }
}

static void restore(struct world *world)
{
    struct piece_store *store = &world->reader->pieces;
    struct error e = ERROR_INIT;
    struct kv_sim_factory factory;
    struct kv *kv = NULL;
    struct machine *machine = NULL;
    unsigned skipped = 0;
    kv_sim_factory_init(&factory, store->env, 0);
    catalog_free(&world->catalog);
    world->replay = (struct log_replay){ .piece_count = 0 };
    const bool is_restored = checkpoint_folder_remove(store->env, "/restored", &e) == ERRC_OK &&
                             store->env->vt->mkdir(store->env, "/restored", &e) == ERRC_OK && store->vt->list(store, &e) == ERRC_OK &&
                             backup_catalog_find(store, &world->catalog, &skipped, &e) == ERRC_OK &&
                             backup_checkpoint_fetch(store, &world->catalog, "/restored", &e) == ERRC_OK &&
                             factory.factory.open(&factory.factory, "/restored", &(struct kv_options){ 0 }, &kv, &e) == ERRC_OK &&
                             machine_open(kv, &machine, &e) == ERRC_OK &&
                             backup_log_replay(store, &world->catalog, machine, UINT64_MAX, &world->replay, &e) == ERRC_OK;
    print_error("%s", e.text);
    ASSERT(is_restored);
    machine_chain(machine, world->chain);
    machine_close(machine);
    kv->vt->close(kv);
    objects_check(world);
}

/* At rest, the backup is the leader's state, and nothing else of it is on the disks. */
static void assert_settles(struct world *world, uint32_t hidden_nodes)
{
    uint8_t chain[MACHINE_CHAIN_BYTES];
    assert_int_equal(pass_ms(world, 90000).state, BACKUP_CURRENT);
    world->hidden_nodes = hidden_nodes;
    run(world, restore);
    world->hidden_nodes = 0;
    machine_chain(world->voter->stores.now->machine, chain);
    assert_memory_equal(world->chain, chain, sizeof(chain));
    assert_int_equal(world->missing_objects, 0);
    assert_int_equal(world->reader->pieces.list.count, 1 + world->catalog.file_count + catalog_log_pieces(&world->catalog));
    assert_true(world->reader->shard_count <= world->reader->pieces.list.count * world->reader->roster.count);
}

/* ---- the world ---- */

static struct world *world_open(uint64_t seed, uint32_t checkpoint_pieces)
{
    static const struct rpc_channel_vt wire_vt = { on_wire_call };
    struct world *world = mem_zalloc(sizeof(*world));
    struct cluster_sim *cluster = &world->cluster;
    cluster_sim_open(cluster, seed, NODES, 2);
    struct env *env = cluster->home->env;
    credentials_generate(env, process_sim_cluster(), &world->credentials);
    env_sim_may_wait(world->backup_thread = env->vt->executor_create(env, "backup", 1));
    env_sim_may_wait(world->test_thread = env->vt->executor_create(env, "restore", 1));
    world->store.map = cluster->gateways[1]->map; /* which serves no clients */
    world->store.session = cluster->worker->session;
    for (unsigned i = 0; i < NODES; i++) {
        world->wires[i] = (struct wire){ .channel.vt = &wire_vt, .world = world };
        assert_int_equal(cluster_map_channel(world->store.map, cluster->disk_ids[i], &world->wires[i].node), ERRC_OK);
        cluster_map_set_node(world->store.map, process_sim_node(cluster->node_hosts[i]), &world->wires[i].channel);
    }
    world->reader = disk_store_create(&(struct disk_store_config){ cluster->home, &world->credentials, bare_roster, world, 5000 });
    world->changes_left = UINT_MAX;
    world->checkpoint_pieces = checkpoint_pieces;
    run(world, keeper_start);
    assert_int_equal(overwrite(world, 5).state, BACKUP_CURRENT);
    return world;
}

static void world_close(struct world *world)
{
    run(world, keeper_stop);
    catalog_free(&world->catalog);
    disk_store_destroy(world->reader);
    executor_destroy(world->backup_thread);
    executor_destroy(world->test_thread);
    cluster_sim_close(&world->cluster);
    mem_free(world);
}

static void leader_replace(struct world *world)
{
    const unsigned leader = cluster_sim_leader(&world->cluster);
    cluster_sim_voter_crash(&world->cluster, leader);
    env_sim_run_ms(world->cluster.sim, 5000);
    cluster_sim_voter_start(&world->cluster, leader);
    env_sim_run_ms(world->cluster.sim, 5000);
}

/* ---- cases ---- */

static void crash_at_each_call(uint64_t seed)
{
    struct world *world = world_open(seed, 3);
    for (unsigned calls = 1; calls <= CRASH_CALLS; calls++) {
        run(world, keeper_stop);
        if ((calls + seed) % 16 == 0) {
            leader_replace(world);
        }
        world->changes_left = calls;
        run(world, keeper_start);
        while (world->changes_left > 0) {
            (void)overwrite(world, 1);
        }
        (void)overwrite(world, 4); /* the collector would free these by now */
        world->hidden_nodes = calls % 2 == 0 ? 0 : 7u << env_sim_random(world->cluster.sim) % (NODES - 2);
        run(world, restore);
        assert_true(world->replay.reached.index >= world->claimed.index);
        assert_int_equal(world->missing_objects, 0);
    }
    assert_true(world->frees > CRASH_CALLS && gc_worker_freed(world->cluster.worker->gc) > CRASH_CALLS);
    world->changes_left = UINT_MAX;
    assert_settles(world, 7);
    world_close(world);
}

static void a_crash_at_any_call_loses_nothing_that_was_claimed(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_BACKUP, 1, 1);
    while (seed_loop_next(&loop)) {
        crash_at_each_call(loop.seed);
    }
}

static void a_stalled_backup_keeps_its_checkpoint_and_lets_deletions_through(void **state)
{
    (void)state;
    struct world *world = world_open(2, 0);
    for (unsigned seconds = 20; seconds <= 800; seconds *= 40) { /* the second outlasts the retained log */
        world->changes_left = 0;
        assert_int_not_equal(overwrite(world, seconds).state, BACKUP_CURRENT);
        run(world, restore);
        assert_true(world->replay.reached.index >= world->claimed.index);
        assert_int_equal(world->missing_objects, KEYS);
        world->changes_left = UINT_MAX;
        assert_settles(world, 0);
    }
    world_close(world);
}

/* The pieces of the last backup can be unreadable only because their disks are offline. */
static void a_leader_without_a_complete_backup_keeps_the_last_one(void **state)
{
    (void)state;
    struct piece_entry entries[] = {
        { { PIECE_CATALOG, 1, 0 }, false },
        { { PIECE_LOG, 1, 0 }, false },
        { { PIECE_FILE, 1, 0 }, false },
    };
    struct piece_store store = { .list = { entries, 3, 0 } };
    struct backup_run leader = { .writer = { .store = &store, .run = 2 } };
    for (unsigned run_state = 0; run_state < 3; run_state++) {
        bool is_needed[3] = { false };
        leader.state = (uint8_t[]){ RUN_EMPTY, RUN_BROKEN, RUN_APPENDING }[run_state];
        backup_run_mark_others(&leader, is_needed);
        assert_int_equal(is_needed[0] + is_needed[1] + is_needed[2], leader.state == RUN_APPENDING ? 0 : 3);
    }
}

static void idleness_and_elections_send_no_checkpoint(void **state)
{
    (void)state;
    struct world *world = world_open(3, 0);
    assert_settles(world, 0);
    const uint64_t checkpoint_index = world->catalog.checkpoint.index;
    const unsigned changes_left = world->changes_left;
    assert_int_equal(pass_ms(world, 200000).state, BACKUP_CURRENT);
    assert_int_equal(world->changes_left, changes_left);
    run(world, keeper_stop);
    leader_replace(world);
    run(world, keeper_start);
    assert_settles(world, 0);
    assert_int_equal(world->catalog.checkpoint.index, checkpoint_index);
    world_close(world);
}

/* Those that the last restore has listed, on the disks of the mask. */
static void shards_destroy(struct world *world, const struct piece_name *only, uint32_t disks)
{
    struct disk_store *store = world->reader;
    for (const struct listed_shard *shard = store->shards; shard < store->shards + store->shard_count; shard++) {
        if ((disks >> shard->disk & 1) != 0 && (only == NULL || piece_name_compare(*only, piece_extent_name(shard->extent)) == 0)) {
            const struct roster_disk *disk = &store->roster.disks[shard->disk];
            node_shard_free_encode(&disk_calls_add(&store->calls, RPC_NODE_SHARD_FREE, disk, 0)->head,
                                   &(struct node_shard_free){ disk->id, 1, slice_of(shard, DISK_SHARD_BYTES) });
            const enum errc rc = disk_calls_run(&store->calls, NULL);
            ASSERT(rc == ERRC_OK);
            disk_calls_clear(&store->calls);
        }
    }
}

static void three_disks_empty(struct world *world)
{
    shards_destroy(world, NULL, 7);
}

static void fourth_piece_destroy(struct world *world)
{
    shards_destroy(world, &(struct piece_name){ PIECE_LOG, world->catalog.log[0].run, world->catalog.log[0].first + 3 }, 0xf);
}

static void damage_ends_a_restore_early_and_is_repaired(void **state)
{
    (void)state;
    struct world *world = world_open(4, 0);
    (void)overwrite(world, 5);
    assert_settles(world, 0);
    run(world, three_disks_empty);
    assert_true(backup_keeper_report(world->keeper, (struct node_shard_name){ .index = 0 }));
    assert_settles(world, 7u << 3);

    run(world, restore);
    run(world, fourth_piece_destroy);
    run(world, restore);
    assert_int_equal(world->replay.piece_count, 3);
    assert_true(world->replay.pieces_left > 1 && world->replay.obstacle.code != ERRC_OK);
    assert_true(backup_keeper_report(world->keeper, (struct node_shard_name){ .index = 0 }));
    assert_settles(world, 0);
    world_close(world);
}

static struct map_roster map_roster_of(void *map)
{
    return cluster_map_roster(map);
}

static void pieces_round_trip(struct world *world)
{
    static const size_t sizes[] = { 1, 229, 524260, 524261, 1048549, PIECE_TEXT_BYTES_MAX };
    struct disk_store *writer = disk_store_create(
        &(struct disk_store_config){ world->cluster.home, &world->credentials, map_roster_of, world->cluster.worker->map, 5000 });
    struct piece_store *reader = &world->reader->pieces;
    struct error e = ERROR_INIT;
    struct enc text = ENC_INIT, back = ENC_INIT;
    for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        const struct piece_name name = { PIECE_FILE, 1, i };
        enc_reset(&text);
        env_random(reader->env, enc_reserve(&text, sizes[i]), sizes[i]);
        world->hidden_nodes = 7u << i;
        const bool is_read = piece_put(&writer->pieces, name, enc_slice(&text), &e) == ERRC_OK && reader->vt->list(reader, &e) == ERRC_OK &&
                             piece_get(reader, name, &back, &e) == ERRC_OK;
        ASSERT(is_read && slice_equal(enc_slice(&text), enc_slice(&back)));
    }
    unsigned skipped = 0;
    reader->key[0] ^= 1;
    const enum errc with_wrong_key = backup_catalog_find(reader, &world->catalog, &skipped, &e);
    ASSERT(with_wrong_key == ERRC_DENIED);
    enc_free(&text);
    enc_free(&back);
    disk_store_destroy(writer);
}

static void pieces_of_any_size_survive_three_disks_and_need_the_key(void **state)
{
    (void)state;
    struct world *world = world_open(5, 0);
    run(world, pieces_round_trip);
    world_close(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_without_a_complete_backup_keeps_the_last_one),
        cmocka_unit_test(pieces_of_any_size_survive_three_disks_and_need_the_key),
        cmocka_unit_test(idleness_and_elections_send_no_checkpoint),
        cmocka_unit_test(damage_ends_a_restore_early_and_is_repaired),
        cmocka_unit_test(a_stalled_backup_keeps_its_checkpoint_and_lets_deletions_through),
        cmocka_unit_test(a_crash_at_any_call_loses_nothing_that_was_claimed),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
