/*
 * Goal: on a disk that forgets what was not synced, at any point where power may fail, every acknowledged
 * shard is there with its bytes and no shard whose free was acknowledged comes back. A sync that failed changes nothing in that:
 * what it should have written reads back, and no later sync writes it.
 *
 * Method: by seed, random puts (also of freed names), streams, frees and reads against one node on a simulated machine; at a random
 * change of the disk a crash clone is taken; the run ends there for the model. The clone is started, checked
 * against the model, and the run goes on in it. A failure prints its seed; NODE_SEED=n runs that one,
 * NODE_SEEDS=n so many. Every third seed has a file system that cannot punch holes, and two in five a hard disk.
 *
 * The other cases overwrite shards on a disk that is nearly full, and cut the power at its changes in turn: at each one with
 * NODE_SIM_STRIDE=1.
 */
#include "common/base/mem.h"
#include "storage-node/superblock.h"
#include "tests/lib/node_client.h"
#include "tests/sim/lib/env_sim.h"
#include "tests/sim/lib/kv_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define DIR_PATH "/disk0"
#define DISK_BYTES (64u << 20)
#define SHARDS_MAX 4000
#define LIVES 4             /* power cuts of one run */
#define OPS_PER_LIFE_MAX 120
#define RUNS_DEFAULT 60
#define STRIDE_DEFAULT   23

enum fate {
    FATE_NONE,              /* never put, or refused */
    FATE_UNKNOWN,           /* put or free under way at the crash */
    FATE_STORED,            /* acknowledged */
    FATE_FREED,             /* free acknowledged */
};

struct world {
    uint64_t seed;
    struct env_sim *sim;
    struct kv_sim_factory factory;
    struct executor *home;
    struct node_client client;
    enum fate fates[SHARDS_MAX];
    struct test_shard shards[SHARDS_MAX];
    uint32_t count;
    bool syncs_fail;
    bool lacks_holes, is_hard_disk;
    uint64_t segment_bytes;
    uint32_t logged_bytes_max;
    /* the crash */
    uint64_t changes_left;
    struct env_sim *clone;
    enum fate fates_at_crash[SHARDS_MAX];
    uint32_t count_at_crash;
};

static void world_wait(struct node_client *client, atomic_bool *flag)
{
    struct world *world = client->wait_data;
    env_sim_run_until(world->sim, flag);
}

static void on_change(void *data)
{
    struct world *world = data;
    if (world->clone == NULL && world->changes_left-- == 0) {
        world->clone = env_sim_crash_clone(world->sim, env_sim_random(world->sim));
        memcpy(world->fates_at_crash, world->fates, sizeof(world->fates));
        world->count_at_crash = world->count;
    }
}

static enum errc punch_unsupported(struct env *env, struct env_file *file, uint64_t offset, uint64_t len, struct error *e)
{
    (void)env;
    (void)file;
    (void)offset;
    (void)len;
    return error_set(e, ERRC_UNSUPPORTED, "no holes");
}

static void holes_forbid(struct env *env)
{
    static struct env_vt vt;
    if (env->vt != &vt) {
        vt = *env->vt;
        vt.punch_hole = punch_unsupported;
        env->vt = &vt;
    }
}

static enum disk_state world_open(struct world *world, bool damaged)
{
    struct env *env = env_sim_env(world->sim);
    if (world->lacks_holes) {
        holes_forbid(env);
    }
    kv_sim_factory_init(&world->factory, env, 1 + (unsigned)(env_sim_random(world->sim) % 30));
    world->factory.damaged = damaged;
    world->home = env->vt->executor_create(env, "home", 1);
    world->client.home = world->home;
    world->client.wait = world_wait;
    world->client.wait_data = world;
    struct node_disk_config disk = {
        .id = world->client.disk,
        .path = DIR_PATH,
        .options = { .segment_bytes = world->segment_bytes,
                     .segment_files_max = 2,
                     .logged_bytes_max = world->logged_bytes_max,
                     .is_hard_disk = world->is_hard_disk },
    };
    struct node_config config = {
        .env = env,
        .kv_factory = &world->factory.factory,
        .home = world->home,
        .cluster = world->client.cluster,
        .callbacks = node_client_callbacks(&world->client),
        .disk_count = 1,
        .disks = &disk,
    };
    atomic_store(&world->client.state, 0);
    atomic_store(&world->client.corrupt_count, 0);
    assert_int_equal(node_open(&config, &world->client.node, NULL), ERRC_OK);
    return node_client_wait_state(&world->client);
}

static void world_start(struct world *world)
{
    if (world_open(world, false) != DISK_ONLINE) {
        fail_msg("seed %llu: %s", (unsigned long long)world->seed, world->client.reason);
    }
}

/* Ends the node in its own machine; what it still does there does not touch the clone. */
static void world_stop(struct world *world)
{
    env_sim_on_change(world->sim, NULL, NULL);
    node_client_close(&world->client);
    executor_destroy(world->home);
}

/* Also what is stored perhaps: asked again, the node confirms the bytes that it has. */
static enum errc shard_store(struct world *world, uint32_t i, bool streamed)
{
    world->fates[i] = FATE_UNKNOWN;
    enum errc rc = streamed ? node_client_stream(&world->client, &world->shards[i], 2)
                            : node_client_put(&world->client, &world->shards[i]);
    assert_true(rc == ERRC_OK || rc == ERRC_NO_SPACE || world->syncs_fail);
    world->fates[i] = rc == ERRC_OK ? FATE_STORED : FATE_UNKNOWN;
    return rc;
}

static void op_put(struct world *world)
{
    if (world->count == SHARDS_MAX) {
        return;
    }
    uint32_t i = world->count++;
    bool large = env_sim_random(world->sim) % 8 == 0;
    world->shards[i] = (struct test_shard){
        .id = i + 1,
        .bytes = 1 + (uint32_t)(env_sim_random(world->sim) % (large ? 250000 : 9000)),
        .cell_bytes = large ? 32768 : 4096,
    };
    (void)shard_store(world, i, large && env_sim_random(world->sim) % 2 == 0);
}

static void op_free(struct world *world)
{
    uint64_t ids[40];
    uint32_t chosen[40];
    uint32_t count = 0;
    uint32_t wanted = 1 + (uint32_t)(env_sim_random(world->sim) % 40);
    for (uint32_t n = 0; n < wanted && world->count > 0; n++) {
        uint32_t i = (uint32_t)(env_sim_random(world->sim) % world->count);
        if (world->fates[i] == FATE_STORED) {
            world->fates[i] = FATE_UNKNOWN;
            ids[count] = world->shards[i].id;
            chosen[count++] = i;
        }
    }
    assert_int_equal(node_client_free(&world->client, ids, count), ERRC_OK);
    for (uint32_t n = 0; n < count; n++) {
        world->fates[chosen[n]] = FATE_FREED;
    }
}

/* Repair writes a freed name again. */
static void op_again(struct world *world)
{
    uint32_t i = world->count > 0 ? (uint32_t)(env_sim_random(world->sim) % world->count) : 0;
    if (world->count == 0 || world->fates[i] != FATE_FREED) {
        return;
    }
    (void)shard_store(world, i, world->shards[i].cell_bytes == 32768);
}

static void check_shard(struct world *world, uint32_t i)
{
    enum errc rc = node_client_read(&world->client, &world->shards[i]);
    bool fine = rc == ERRC_OK || rc == ERRC_NOT_FOUND;
    fine = fine && !(world->fates[i] == FATE_STORED && rc != ERRC_OK);
    fine = fine && !(world->fates[i] == FATE_FREED && rc != ERRC_NOT_FOUND);
    if (!fine) {
        fail_msg("seed %llu: shard %u of %u bytes, fate %d, read says %s", (unsigned long long)world->seed, i + 1,
                 world->shards[i].bytes, world->fates[i], errc_name(rc));
    }
}

static void op_any(struct world *world)
{
    uint64_t choice = env_sim_random(world->sim) % 20;
    if (choice < 10) {
        op_put(world);
    } else if (choice < 12) {
        op_again(world);
    } else if (choice < 15) {
        op_free(world);
    } else if (choice < 19 && world->count > 0) {
        check_shard(world, (uint32_t)(env_sim_random(world->sim) % world->count));
    } else {
        env_sim_run_ms(world->sim, 1500); /* compaction */
    }
}

static void world_check(struct world *world)
{
    for (uint32_t i = 0; i < world->count; i++) {
        check_shard(world, i);
    }
    if (atomic_load(&world->client.corrupt_count) != 0) {
        fail_msg("seed %llu: damage was reported", (unsigned long long)world->seed);
    }
    assert_int_equal(node_client_status(&world->client).shard_count, node_client_list(&world->client));
}

/* After a crash the operation under way may have happened or not; the disk decides, once. */
static void world_adopt(struct world *world)
{
    for (uint32_t i = 0; i < world->count; i++) {
        if (world->fates[i] == FATE_UNKNOWN) {
            enum errc rc = node_client_read(&world->client, &world->shards[i]);
            assert_true(rc == ERRC_OK || rc == ERRC_NOT_FOUND);
            world->fates[i] = rc == ERRC_OK ? FATE_STORED : FATE_NONE;
        }
    }
}

/* A sync fails and fences the disk. The machine stays up, the node starts again, and who heard of a failure asks once more. */
static void node_restarts(struct world *world)
{
    world->syncs_fail = true;
    env_sim_machine_fail(env_sim_env(world->sim), ENV_SIM_SYNCS, EIO);
    for (unsigned n = 0; n < 20 && atomic_load(&world->client.state) != DISK_FENCED; n++) {
        op_put(world);
    }
    env_sim_machine_fail(env_sim_env(world->sim), 0, 0);
    world->syncs_fail = false;
    world_stop(world);
    world_start(world);
    for (uint32_t i = 0; i < world->count; i++) {
        if (world->fates[i] == FATE_UNKNOWN) {
            (void)shard_store(world, i, world->shards[i].cell_bytes == 32768);
        }
    }
    env_sim_on_change(world->sim, on_change, world);
}

static void world_become_clone(struct world *world)
{
    world_stop(world);
    env_sim_destroy(world->sim);
    world->sim = world->clone;
    memcpy(world->fates, world->fates_at_crash, sizeof(world->fates));
    world->count = world->count_at_crash;
}

static void world_life(struct world *world)
{
    world->clone = NULL;
    world->changes_left = 20 + env_sim_random(world->sim) % 1500;
    env_sim_on_change(world->sim, on_change, world);
    for (unsigned n = 0; world->clone == NULL && n < OPS_PER_LIFE_MAX; n++) {
        if (env_sim_random(world->sim) % 100 == 0) {
            node_restarts(world);
        }
        op_any(world);
    }
    if (world->clone == NULL) {
        world->changes_left = 0;
        on_change(world);
    }
    world_become_clone(world);
}

/* The index is lost with the power: all of it must follow from the log. */
static void world_lose_index(struct world *world)
{
    struct env *env = env_sim_env(world->sim);
    if (env->vt->unlink(env, DIR_PATH "/index/map", NULL) == ERRC_OK) {
        assert_int_equal(env->vt->fsync_dir(env, DIR_PATH "/index", NULL), ERRC_OK);
    }
}

/* A start with a damaged block in the index may be told so, and fence the disk. The one after it has all that there was. */
static void world_damage_index(struct world *world)
{
    (void)world_open(world, true);
    for (uint32_t i = 0; i < world->count; i += 1 + (uint32_t)(env_sim_random(world->sim) % 50)) {
        (void)node_client_read(&world->client, &world->shards[i]);
    }
    env_sim_run_ms(world->sim, env_sim_random(world->sim) % 3000);
    world_stop(world);
}

static struct world *world_create(uint64_t seed, uint64_t disk_bytes, uint64_t segment_bytes, bool lacks_holes)
{
    struct world *world = mem_zalloc(sizeof(*world));
    world->seed = seed;
    world->segment_bytes = segment_bytes;
    world->lacks_holes = lacks_holes;
    world->sim = env_sim_create(seed, disk_bytes);
    struct env *env = env_sim_env(world->sim);
    memset(world->client.cluster.bytes, 0xc1, ID_BYTES);
    memset(world->client.disk.bytes, 0xd1, ID_BYTES);
    assert_int_equal(env->vt->mkdir(env, DIR_PATH, NULL), ERRC_OK);
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
    struct superblock superblock = { .cluster = world->client.cluster, .disk = world->client.disk };
    assert_int_equal(superblock_write(env, DIR_PATH, &superblock, NULL), ERRC_OK);
    world_start(world);
    return world;
}

static void world_destroy(struct world *world)
{
    world_stop(world);
    env_sim_destroy(world->sim);
    mem_free(world);
}

static void run_seed(uint64_t seed)
{
    struct world *world = world_create(seed, DISK_BYTES, seed % 4 == 0 ? 4u << 20 : 256u << 10, seed % 3 == 0);
    world->logged_bytes_max = seed % 2 == 0 ? 128u << 10 : 0; /* from the next start on */
    world->is_hard_disk = seed % 5 < 2;
    for (unsigned life = 0; life < LIVES; life++) {
        world_life(world);
        if (env_sim_random(world->sim) % 4 == 0) {
            world_lose_index(world);
        } else if (env_sim_random(world->sim) % 3 == 0) {
            world_damage_index(world);
        }
        world_start(world);
        world_check(world);
        world_adopt(world);
    }
    env_sim_run_ms(world->sim, 20000);
    world_check(world);
    world_destroy(world);
}

static void nothing_acknowledged_is_lost_and_nothing_freed_returns(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_NODE, 1, RUNS_DEFAULT);
    while (seed_loop_next(&loop)) {
        run_seed(loop.seed);
    }
}

/* ---- a nearly full disk ---- */

#define TIGHT_DISK_BYTES    (6u << 20)
#define TIGHT_SEGMENT_BYTES (64u << 10)

static bool is_streamed(uint32_t i)
{
    return i % 2 == 0;
}

static enum errc shard_add(struct world *world)
{
    const uint32_t i = world->count++;
    world->shards[i] = (struct test_shard){ .id = i + 1, .bytes = 12000, .cell_bytes = 4096 };
    return shard_store(world, i, is_streamed(i));
}

static void shard_free(struct world *world, uint32_t i)
{
    world->fates[i] = FATE_UNKNOWN;
    assert_int_equal(node_client_free(&world->client, &world->shards[i].id, 1), ERRC_OK);
    world->fates[i] = FATE_FREED;
}

static void overwrite(struct world *world)
{
    uint32_t i;
    do {
        i = (uint32_t)(env_sim_random(world->sim) % world->count);
    } while (world->fates[i] != FATE_STORED);
    shard_free(world, i);
    assert_int_equal(shard_add(world), ERRC_OK);
}

static struct node_log_view view_of(struct world *world)
{
    struct node_log_view view;
    assert_int_equal(node_log_view(world->client.node, world->client.disk, &view), ERRC_OK);
    return view;
}

/* The headers of such short segments take another 6% to 10%. */
static struct world *tight_world_create(bool lacks_holes)
{
    struct world *world = world_create(1, TIGHT_DISK_BYTES, TIGHT_SEGMENT_BYTES, lacks_holes);
    while (node_client_status(&world->client).used_bytes < TIGHT_DISK_BYTES / 100 * 77) {
        assert_int_equal(shard_add(world), ERRC_OK);
    }
    for (unsigned n = 0; n < 500; n++) {
        overwrite(world);
    }
    assert_true(node_client_status(&world->client).free_bytes < TIGHT_DISK_BYTES / 10);
    return world;
}

/* Returns how much compaction had copied when the power failed, or soon after. */
static uint64_t crash_at_step(const struct world *base, uint64_t step)
{
    struct world *world = mem_alloc(sizeof(*world));
    memcpy(world, base, sizeof(*world));
    world->sim = env_sim_crash_clone(base->sim, 1);
    world->seed = step;
    world_start(world);
    world->changes_left = step;
    env_sim_on_change(world->sim, on_change, world);
    while (world->clone == NULL) {
        overwrite(world);
    }
    const uint64_t compacted_bytes = view_of(world).compacted_bytes;
    world_become_clone(world);
    if (step % 4 == 0) {
        world_lose_index(world);
    }
    world_start(world);
    for (unsigned n = 0; n < 10; n++) {
        overwrite(world);
    }
    world_check(world);
    world_destroy(world);
    return compacted_bytes;
}

static uint64_t stride(void)
{
    return seed_variable_or_exit("NODE_SIM_STRIDE", 1, SEED_COUNT_MAX, STRIDE_DEFAULT);
}

static void compaction_on_a_nearly_full_disk_survives_a_power_cut_at_each_step(void **state)
{
    (void)state;
    for (unsigned lacks_holes = 0; lacks_holes < 2; lacks_holes++) {
        struct world *base = tight_world_create(lacks_holes);
        uint64_t step = 0;
        while (crash_at_step(base, step) < 5 * TIGHT_SEGMENT_BYTES) {
            step += stride();
            assert_true(step < 2000);
        }
        print_message("%llu steps\n", (unsigned long long)step);
        world_destroy(base);
    }
}

static void compaction_comes_to_rest_on_a_full_disk_which_accepts_shards_again_after_frees(void **state)
{
    (void)state;
    for (unsigned lacks_holes = 0; lacks_holes < 2; lacks_holes++) {
        struct world *world = tight_world_create(lacks_holes);
        while (shard_add(world) == ERRC_OK) {
            assert_int_equal(atomic_load(&world->client.state), DISK_ONLINE);
        }
        assert_true(view_of(world).held_shards > 0);
        env_sim_run_ms(world->sim, 10000);
        const uint64_t frames = view_of(world).written;
        env_sim_run_ms(world->sim, 60000);
        assert_int_equal(view_of(world).written, frames);
        assert_int_equal(atomic_load(&world->client.state), DISK_FULL);
        for (uint32_t i = 0; i < world->count; i += 9) {
            shard_free(world, i);
        }
        env_sim_run_ms(world->sim, 3000);
        assert_int_equal(shard_add(world), ERRC_OK);
        world_stop(world);
        world_lose_index(world);
        world_start(world);
        world_check(world);
        world_destroy(world);
    }
}

/* The table of segments once ended at 2^26, which a disk reaches after 4 PiB of writes. */
static void segment_numbers_do_not_run_out(void **state)
{
    (void)state;
    struct world *world = world_create(1, DISK_BYTES, TIGHT_SEGMENT_BYTES, false);
    struct env *env = env_sim_env(world->sim);
    struct env_file *file = NULL;
    struct env_stat stat;
    world_stop(world);
    assert_int_equal(env->vt->open(env, DIR_PATH "/segments/0000000003fffffe.seg", ENV_OPEN_CREATE, &file, NULL), ERRC_OK);
    env->vt->close(env, file);
    world_start(world);
    for (unsigned n = 0; n < 30; n++) {
        assert_int_equal(shard_add(world), ERRC_OK);
    }
    assert_int_equal(env->vt->stat_path(env, DIR_PATH "/segments/0000000004000001.seg", &stat, NULL), ERRC_OK);
    world_stop(world);
    world_start(world);
    world_check(world);
    world_destroy(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_acknowledged_is_lost_and_nothing_freed_returns),
        cmocka_unit_test(compaction_on_a_nearly_full_disk_survives_a_power_cut_at_each_step),
        cmocka_unit_test(compaction_comes_to_rest_on_a_full_disk_which_accepts_shards_again_after_frees),
        cmocka_unit_test(segment_numbers_do_not_run_out),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
