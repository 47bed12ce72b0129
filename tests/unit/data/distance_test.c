/*
 * Goal: transfers fill long links within the memory budget, take few bytes from other machines, and add no load to busy disks.
 *
 * Method: the mocks of data_world on virtual time, behind mock links that delay every call. Machine 0 is the gateway's own.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_links.h"
#include "gateway/data/shard_choice.h"
#include "gateway/data/transfer_window.h"
#include "tests/lib/data_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define MIB      (UINT64_C(1) << 20)
#define MACHINES 3
#define SEED     7

static struct data_world world;
static struct written object;

static struct mock_link {
    struct rpc_channel channel; /* first */
    unsigned round_trip_ms;
    bool is_stopped; /* its disks must hang too */
    uint64_t cells_read, further_cells_max;
} links[MACHINES];

struct delayed_call {
    struct timer timer;
    struct rpc_call *call;
    enum errc status; /* of a question whether the node is there */
};

static void call_arrive(struct task *task)
{
    struct delayed_call *delayed = container_of(task, struct delayed_call, timer.task);
    if (delayed->call->method == RPC_NODE_DISK_STATUS) {
        rpc_call_finish(delayed->call, delayed->status);
    } else {
        rpc_call_start(&world.node.channel, delayed->call);
    }
    mem_free(delayed);
}

static void link_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct mock_link *link = container_of(channel, struct mock_link, channel);
    struct node_shard_read read;
    if (call->method == RPC_NODE_SHARD_READ && node_shard_read_decode(call->head, &read) == ERRC_OK) {
        link->cells_read += read.cell_count;
        link->further_cells_max = read.further_cells > link->further_cells_max ? read.further_cells : link->further_cells_max;
    }
    call->served = (struct rpc_served){ .us = 1, .is_local = link == &links[0] };
    struct delayed_call *delayed = mem_zalloc(sizeof(*delayed));
    *delayed = (struct delayed_call){ .timer.task.run = call_arrive, .call = call };
    const bool times_out = link->is_stopped && call->method == RPC_NODE_DISK_STATUS;
    delayed->status = times_out ? ERRC_TIMEOUT : ERRC_OK;
    timer_start(&world.env.executor.executor, &delayed->timer, times_out ? call->progress.stall_ms : link->round_trip_ms);
}

static uint64_t now_ms(void)
{
    return world.env.now_ns / 1000000;
}

static void run_for(uint64_t ms)
{
    const uint64_t end_ns = world.env.now_ns + ms * 1000000;
    (void)turn_env_run(&world.env, NULL, NULL, ms);
    world.env.now_ns = world.env.now_ns < end_ns ? end_ns : world.env.now_ns; /* it stops at the last timer */
}

static void world_open(unsigned round_trip_ms)
{
    static const struct rpc_channel_vt vt = { link_call };
    const struct data_config config = data_config_default();
    data_world_open(&world, 2 * MACHINES, &config);
    for (unsigned i = 0; i < 2 * MACHINES; i++) {
        const struct node_id id = { { (uint8_t)(1 + i / 2) } };
        links[i / 2] = (struct mock_link){ .channel.vt = &vt, .round_trip_ms = i / 2 == 0 ? 0 : round_trip_ms };
        world.meta_service.disks[i].node = id;
        world.meta_service.disks[i].medium = MEDIUM_HDD;
        cluster_map_set_node(world.map, id, &links[i / 2].channel);
    }
    world.meta_service.map_changes++;
    cluster_map_refresh(world.map, NULL, NULL);
    run_for(100);
    cluster_map_ask_space(world.map);
    run_for(200);
}

static int world_close(void **state)
{
    (void)state;
    fake_node_release(&world.node);
    run_for(30000);
    data_world_close(&world);
    return 0;
}

static void object_write(uint64_t bytes)
{
    world_write(&world, 4, 2, bytes, SEED, &object);
    assert_int_equal(object.status, ERRC_OK);
}

static void range_read(uint64_t first, uint64_t length)
{
    uint64_t got = 0;
    for (unsigned i = 0; i < MACHINES; i++) {
        links[i].cells_read = links[i].further_cells_max = 0;
    }
    assert_int_equal(world_read(&world, &object, first, length, SEED, &got), ERRC_OK);
}

/* The fixed windows alone would need 16 and 32 round trips. */
static void one_transfer_fills_a_long_link(void **state)
{
    (void)state;
    world_open(30);
    uint64_t began_ms = now_ms();
    object_write(128 * MIB);
    assert_in_range((now_ms() - began_ms) / 30, 4, 10);
    began_ms = now_ms();
    range_read(0, 128 * MIB);
    assert_in_range((now_ms() - began_ms) / 30, 4, 10);
}

static bool is_ready;

static void on_ready(void *data)
{
    (void)data;
    is_ready = true;
}

static bool ready_has_come(void *data)
{
    (void)data;
    return is_ready;
}

static struct object_reader *reader_open(void)
{
    const struct object_reader_params params = { .executor = &world.env.executor.executor,
                                                 .length = object.length,
                                                 .index = 50,
                                                 .extent_count = object.extent_count,
                                                 .extents = object.extents,
                                                 .extents_until = object.length,
                                                 .on_ready = on_ready };
    return object_reader_open(&world.store, &params);
}

static void reader_take(struct object_reader *reader, uint64_t bytes, unsigned pause_ms)
{
    for (uint64_t got = 0; got < bytes;) {
        struct slice piece;
        struct buffer *buffer = NULL;
        if (object_reader_next(reader, &piece, &buffer) != ERRC_OK) {
            is_ready = false;
            assert_true(turn_env_run(&world.env, ready_has_come, NULL, 1000));
            continue;
        }
        got += piece.len;
        buffer_unref(buffer);
        if (pause_ms > 0) {
            run_for(pause_ms);
        }
    }
}

static void a_slow_client_keeps_the_fixed_window(void **state)
{
    (void)state;
    world_open(30);
    object_write(64 * MIB);
    struct object_reader *reader = reader_open();
    reader_take(reader, 20 * MIB, 50);
    const uint64_t used_bytes = data_budget_used(&world.store.read_budget);
    object_reader_close(reader);
    assert_int_equal(used_bytes, 4 * MIB);
}

static void clients_that_are_fast_and_then_stall_leave_half_of_the_budget(void **state)
{
    (void)state;
    struct object_reader *readers[12];
    const size_t count = sizeof(readers) / sizeof(readers[0]);
    world_open(30);
    object_write(64 * MIB);
    for (size_t i = 0; i < count; i++) {
        readers[i] = reader_open();
        reader_take(readers[i], 20 * MIB, 0);
    }
    const uint64_t half_bytes = world.store.read_budget.limit_bytes / 2;
    const uint64_t used_bytes = data_budget_used(&world.store.read_budget);
    for (size_t i = 0; i < count; i++) {
        object_reader_close(readers[i]);
    }
    assert_in_range(used_bytes, half_bytes, half_bytes + count * 4 * MIB);
}

static bool has_local_parity(void)
{
    const uint8_t *position = object.extents[0].extent.position;
    return position[4] < 2 || position[5] < 2;
}

static void local_parity_write(uint64_t bytes)
{
    do {
        object_write(bytes);
    } while (!has_local_parity());
}

static void half_of_a_download_is_local(void **state)
{
    (void)state;
    world_open(1);
    for (unsigned i = 0; i < 12; i++) {
        object_write(5 * MIB + i * 100001);
        range_read(0, object.length);
        assert_int_equal(links[0].cells_read, links[1].cells_read + links[2].cells_read);
    }
    assert_int_equal(atomic_load(&world.store.reads_decoded), 0); /* which tells operators that something is wrong */
}

static void a_short_range_reads_only_its_cells(void **state)
{
    (void)state;
    world_open(1);
    local_parity_write(5 * MIB);
    for (uint64_t first = 0; first < MIB; first += 100000) {
        range_read(first, 100);
        assert_int_equal(links[0].cells_read + links[1].cells_read + links[2].cells_read, 1);
    }
}

static void hung_or_damaged_local_parity_does_no_harm(void **state)
{
    (void)state;
    world_open(1);
    local_parity_write(5 * MIB);
    world.node.disks[0].hangs = world.node.disks[1].hangs = true;
    range_read(0, object.length);
    fake_node_release(&world.node);
    run_for(5000);
    for (unsigned i = 0; i < 2; i++) {
        cluster_map_disk_prompt(world.map, fake_disk_id(i));
    }
    assert_true(fake_node_corrupt(&world.node, object.extents[0].extent.id, 4, 10));
    assert_true(fake_node_corrupt(&world.node, object.extents[0].extent.id, 5, 10));
    range_read(0, object.length);
    assert_true(world.suspects > 0);
}

static void busy_local_disks_get_only_their_share(void **state)
{
    (void)state;
    world_open(1);
    local_parity_write(32 * MIB);
    world.node.disks[0].read_ms = world.node.disks[1].read_ms = 15;
    range_read(0, object.length);
    range_read(0, object.length);
    assert_true(links[0].cells_read <= (links[1].cells_read + links[2].cells_read) / 2);
}

static void nodes_hear_how_far_the_read_goes_once_all_understand_it(void **state)
{
    (void)state;
    world_open(1);
    object_write(32 * MIB);
    range_read(0, 16 * MIB);
    assert_int_equal(links[0].further_cells_max, 0);
    cluster_map_set_nodes_read_runs(world.map, true);
    range_read(0, 16 * MIB);
    assert_int_equal(links[0].further_cells_max, 28);
    range_read(0, 2 * MIB);
    assert_int_equal(links[0].further_cells_max, 0);
}

/* As on busy hard disks, most reads come from memory, and the others wait for long. */
static void few_reads_are_hedged_when_many_are_late(void **state)
{
    (void)state;
    world_open(0);
    object_write(MIB / 2);
    world.node.reads = 0;
    for (unsigned turn = 0; turn < 3000; turn++) {
        for (unsigned i = 0; i < 2 * MACHINES; i++) {
            world.node.disks[i].read_ms = turn % 10 == 0 ? 300 : 0;
        }
        range_read(0, 100);
    }
    assert_in_range(atomic_load(&world.store.reads_hedged), 64, 64 + world.node.reads / 64);
    world.node.disks[object.extents[0].extent.position[0]].hangs = true;
    while (data_store_hedge_take(&world.store)) {
    }
    const uint64_t began_ms = now_ms();
    range_read(0, 100);
    assert_in_range(now_ms() - began_ms, 1000, 1300);
}

static void a_stopped_machine_with_hard_disks_delays_a_download_once(void **state)
{
    (void)state;
    world_open(1);
    cluster_map_set_nodes_read_runs(world.map, true);
    object_write(32 * MIB);
    links[0].is_stopped = world.node.disks[0].hangs = world.node.disks[1].hangs = true;
    const uint64_t began_ms = now_ms();
    range_read(0, object.length);
    assert_in_range(now_ms() - began_ms, 1000, 1300);
    links[0].is_stopped = false;
}

static void any_choice_has_k_usable_shards_and_the_most_local_ones(void **state)
{
    (void)state;
    unsigned seed = 1;
    world_open(0);
    for (unsigned run = 0; run < 20000; run++) {
        struct extent extent = { .code = { .k = (uint8_t)(1 + rand_r(&seed) % CODE_K_MAX),
                                           .m = (uint8_t)(rand_r(&seed) % (CODE_M_MAX + 1)) } };
        struct cluster_map_shard where[CODE_SHARDS_MAX];
        uint32_t usable = 0, local = 0;
        extent.id.bytes[ID_BYTES - 1] = (uint8_t)rand_r(&seed);
        for (unsigned i = 0; i < (unsigned)extent.code.k + extent.code.m; i++) {
            const int draw = rand_r(&seed) % 30;
            where[i] = (struct cluster_map_shard){
                .channel = &world.node.channel, .readable = draw != 0, .slow = draw == 1, .is_local = rand_r(&seed) % 3 == 0
            };
            extent.missing |= (uint32_t)(draw == 2) << i;
            usable |= (uint32_t)(draw > 2) << i;
            local |= (uint32_t)(draw > 2 && where[i].is_local) << i;
        }
        const uint32_t choice = shard_choice(&world.store, &extent, where), data = (1U << extent.code.k) - 1;
        assert_int_equal(choice & ~usable, 0);
        assert_true(__builtin_popcount(choice) == extent.code.k || (choice == usable && __builtin_popcount(choice) < extent.code.k));
        assert_true((choice & local) == local || (choice & ~local) == 0);
        assert_true((choice & ~data & ~local) == 0 || (choice & data) == (usable & data));
    }
}

static void a_window_never_exceeds_twice_what_the_link_holds(void **state)
{
    (void)state;
    unsigned seed = 2;
    for (unsigned run = 0; run < 2000; run++) {
        const uint64_t round_trip_ns = (uint64_t)(1 + rand_r(&seed) % 200) * 1000000,
                       gap_ns = (uint64_t)(1 + rand_r(&seed) % 300) * 1000000;
        const uint64_t held_bytes = 2 * MIB * round_trip_ns / gap_ns;
        struct transfer_window window = { .extra_bytes = 0 };
        for (uint64_t i = 1; i <= 2000; i++) {
            transfer_window_note(&window, 2 * MIB, round_trip_ns, UINT64_C(1000000000) + i * gap_ns);
        }
        const uint64_t expected_bytes = 2 * held_bytes < TRANSFER_EXTRA_BYTES_MAX ? 2 * held_bytes : TRANSFER_EXTRA_BYTES_MAX;
        assert_in_range(window.extra_bytes, expected_bytes - expected_bytes / 50, expected_bytes + expected_bytes / 50);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_transfer_fills_a_long_link, world_close),
        cmocka_unit_test_teardown(a_slow_client_keeps_the_fixed_window, world_close),
        cmocka_unit_test_teardown(clients_that_are_fast_and_then_stall_leave_half_of_the_budget, world_close),
        cmocka_unit_test_teardown(half_of_a_download_is_local, world_close),
        cmocka_unit_test_teardown(a_short_range_reads_only_its_cells, world_close),
        cmocka_unit_test_teardown(hung_or_damaged_local_parity_does_no_harm, world_close),
        cmocka_unit_test_teardown(busy_local_disks_get_only_their_share, world_close),
        cmocka_unit_test_teardown(nodes_hear_how_far_the_read_goes_once_all_understand_it, world_close),
        cmocka_unit_test_teardown(few_reads_are_hedged_when_many_are_late, world_close),
        cmocka_unit_test_teardown(a_stopped_machine_with_hard_disks_delays_a_download_once, world_close),
        cmocka_unit_test_teardown(any_choice_has_k_usable_shards_and_the_most_local_ones, world_close),
        cmocka_unit_test(a_window_never_exceeds_twice_what_the_link_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
