/*
 * object_stream_test - what object_writer makes durable, object_reader gives back, whatever is lost in between.
 * Method: fakes of node and metadata service on virtual time (tests/lib/data_world.h); every byte compared.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "tests/lib/data_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <malloc.h>
#include <stdlib.h>

static struct data_world world;
static struct written object;

static struct data_config small_config(void)
{
    struct data_config config = data_config_default();
    config.inline_bytes_max = 100;
    config.copies_bytes_max = 1000;
    return config;
}

static void check_read(uint64_t first, uint64_t length, uint64_t seed)
{
    uint64_t got = 0;
    assert_int_equal(world_read(&world, &object, first, length, seed, &got), ERRC_OK);
    assert_true(got == length);
}

static void round_trip(unsigned k, unsigned m, uint64_t length)
{
    world_write(&world, k, m, length, length, &object);
    assert_int_equal(object.status, ERRC_OK);
    if (length == 0) {
        assert_int_equal(object.kind, META_DATA_NONE);
        return;
    }
    if (length <= 100) {
        assert_int_equal(object.kind, META_DATA_INLINE);
        assert_int_equal(object.inline_len, length);
        for (uint64_t i = 0; i < length; i++) {
            assert_int_equal(object.inline_bytes[i], world_byte(length, i));
        }
        return;
    }
    assert_int_equal(object.kind, META_DATA_EXTENTS);
    struct slice footer;
    const struct extent *last = &object.extents[object.extent_count - 1].extent;
    assert_true(fake_node_has(&world.node, last->id, 0, &footer));
    assert_true(slice_equal_str(footer, "footer"));
    assert_int_equal(last->missing, 0);
    check_read(0, length, length);
    check_read(length - 1, 1, length);
    check_read(length / 3, length - length / 3 - 1 > 5000 ? 5000 : length - length / 3, length);
}

static void every_boundary_round_trips(void **state)
{
    (void)state;
    static const unsigned codes[][2] = { { 1, 0 }, { 1, 1 }, { 2, 1 }, { 3, 2 }, { 4, 2 }, { 8, 4 } };
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++) {
        unsigned k = codes[c][0];
        struct data_config config = small_config();
        data_world_open(&world, k + codes[c][1], &config);
        uint64_t stripe = (uint64_t)k * CELL_BYTES_MAX;
        const uint64_t marks[] = { 1, 100, 1000, k * 64u, CELL_BYTES_MAX, stripe, 2 * stripe, 4 * stripe, 9 * stripe };
        round_trip(k, codes[c][1], 0);
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
            for (uint64_t length = marks[i] > 1 ? marks[i] - 1 : 1; length <= marks[i] + 1; length++) {
                round_trip(k, codes[c][1], length);
            }
            for (unsigned disk = 0; disk < FAKE_DISKS; disk++) {
                fake_node_wipe(&world.node, disk); /* memory */
            }
        }
        data_world_close(&world);
    }
}

static void objects_longer_than_an_extent_round_trip(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    for (uint64_t length = EXTENT_BYTES_MAX - 1ull; length <= EXTENT_BYTES_MAX + 1ull; length++) {
        world_write(&world, 4, 2, length, 5, &object);
        assert_int_equal(object.status, ERRC_OK);
        assert_int_equal(object.extent_count, length > EXTENT_BYTES_MAX ? 2 : 1);
        check_read(0, length, 5);
        check_read(EXTENT_BYTES_MAX - 300000, length - (EXTENT_BYTES_MAX - 300000), 5);
        for (unsigned disk = 0; disk < 6; disk++) {
            fake_node_wipe(&world.node, disk);
        }
    }
    assert_int_equal(world.node.aborts, 0);
    data_world_close(&world);
}

static bool half_pushed(void *w)
{
    return ((struct world_writer *)w)->pushed > EXTENT_BYTES_MAX / 2;
}

/* Its second extent goes to a group that is younger than the map of the first. In the map that the command names both stand where they
 * were written: an older one lacks the group, and the service would refuse the object. Not so where a position has got another disk. */
static void groups_may_come_while_an_object_is_written(void **state)
{
    (void)state;
    for (unsigned moved = 0; moved < 2; moved++) {
        struct data_config config = small_config();
        struct world_writer w;
        data_world_open(&world, 6, &config);
        uint64_t before = cluster_map_revision(world.map);
        world_writer_open(&w, &world, 4, 2, EXTENT_BYTES_MAX + 1000000ull, 5, &object);
        world_writer_pump(&w);
        assert_true(turn_env_run(&world.env, half_pushed, &w, 60000));
        struct fake_meta *meta = &world.meta_service;
        meta->groups[1] = meta->groups[0];
        meta->groups[1].id = 8;
        meta->groups[0].writable = false;
        if (moved == 1) {
            meta->disks[6] = meta->disks[0];
            meta->disks[6].id = meta->groups[0].disks[0] = fake_disk_id(6);
        }
        const struct meta_cluster_reply reply = { .revision = before + 5, .disk_count = 6 + moved, .disks = meta->disks,
                                                  .group_count = 2, .groups = meta->groups };
        cluster_map_install(world.map, &reply);
        assert_true(turn_env_run(&world.env, world_writer_finished, &w, 60000));
        assert_int_equal(object.status, ERRC_OK);
        assert_int_equal(object.extents[0].extent.group, 7);
        assert_int_equal(object.extents[1].extent.group, 8);
        assert_int_equal(object.map_revision, moved == 0 ? before + 5 : before);
        object_writer_keep(w.writer);
        (void)turn_env_drain(&world.env);
        data_world_close(&world);
    }
}

/* Only a limit is known of their length: the same bytes come back, and small ones are stored as if it had been known. */
static void objects_whose_end_is_a_surprise_round_trip(void **state)
{
    (void)state;
    enum { SLACK = 24 << 10, HELD = WRITER_HELD_BYTES_MAX };
    static const uint64_t lengths[] = { 0, 1, 100, 101, 900, 50000, HELD - SLACK, HELD, HELD + 1, 3 << 20,
                                        EXTENT_BYTES_MAX + 20000 };
    static const uint64_t more[] = { 0, 1, 5000, SLACK };
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world.slack_bytes = SLACK;
    for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        for (size_t j = lengths[i] > HELD + 1 ? 2 : 0; j < (lengths[i] > HELD + 1 ? 3u : 4u); j++) {
            uint64_t declared = lengths[i] + more[j];
            world.declared_more = more[j];
            round_trip(4, 2, lengths[i]);
            bool has_tail = declared > HELD && more[j] < SLACK;
            uint64_t sure = declared - SLACK;
            uint32_t wanted = !has_tail ? (uint32_t)((lengths[i] + EXTENT_BYTES_MAX - 1) / EXTENT_BYTES_MAX)
                                        : (uint32_t)((sure + EXTENT_BYTES_MAX - 1) / EXTENT_BYTES_MAX) + 1;
            assert_int_equal(object.extent_count, lengths[i] <= 100 ? 0 : wanted);
            for (unsigned disk = 0; disk < 6; disk++) {
                fake_node_wipe(&world.node, disk);
            }
        }
    }
    data_world_close(&world);
}

/* Nothing but a limit: what is small is stored as ever; else the extents grow, and the last is longer than what is referred to. */
static void open_streams_round_trip(void **state)
{
    (void)state;
    enum { HELD = WRITER_HELD_BYTES_MAX, FIRST = 256 << 10 };
    static const struct {
        uint64_t length;
        uint32_t extents;
    } rows[] = { { 0, 0 }, { 1, 0 }, { 100, 0 }, { 101, 1 }, { HELD, 1 }, { HELD + 1, 1 }, { FIRST - 1, 1 }, { FIRST, 1 }, { FIRST + 1, 2 },
                 { 8 * FIRST, 8 }, { 8 * FIRST + 1, 9 }, { 10 * FIRST, 9 }, { 24 * FIRST, 16 }, { 30000001, 24 + 8 } };
    for (unsigned small = 0; small < 2; small++) {
        struct data_config config = small_config();
        config.write_budget_bytes = small == 1 ? 4u << 20 : config.write_budget_bytes;
        data_world_open(&world, 6, &config);
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
            world.declared_more = (5ull << 30) - rows[i].length;
            world.slack_bytes = 5ull << 30;
            round_trip(4, 2, rows[i].length);
            assert_int_equal(object.extent_count, rows[i].extents);
            for (unsigned disk = 0; disk < 6; disk++) {
                fake_node_wipe(&world.node, disk);
            }
        }
        data_world_close(&world);
    }
}

static void small_objects_are_copies_and_one_put_each(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 900, 1, &object);
    assert_int_equal(object.extents[0].extent.code.matrix, MATRIX_COPIES);
    assert_int_equal(world.node.puts, 3);
    check_read(0, 900, 1);
    assert_int_equal(world.node.reads, 1);
    world_write(&world, 4, 2, 50000, 2, &object);
    assert_int_equal(object.extents[0].extent.code.k, 4);
    assert_int_equal(world.node.puts, 9);
    assert_int_equal(world.node.opens, 0);
    data_world_close(&world);
}

static void a_range_touches_only_its_cells(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 10u << 20, 3, &object);
    check_read(5u << 20, 100, 3);
    assert_int_equal(world.node.cells_read, 1);
    world.node.reads = 0;
    check_read(0, 10u << 20, 3);
    assert_int_equal(world.node.reads, 20); /* 20 stripes, four at a time, of four shards */
    data_world_close(&world);
}

static void every_loss_of_two_shards_is_read_through(void **state)
{
    (void)state;
    for (unsigned mode = 0; mode < 3; mode++) {
        for (unsigned a = 0; a < 6; a++) {
            for (unsigned b = a; b < 6; b++) {
                struct data_config config = small_config();
                data_world_open(&world, 6, &config);
                world_write(&world, 4, 2, 3000001, 9, &object);
                struct extent *e = &object.extents[0].extent;
                const unsigned lost[2] = { a, b };
                for (unsigned i = 0; i < (a == b ? 1u : 2u); i++) {
                    if (mode == 0) {
                        assert_true(fake_node_drop(&world.node, e->id, lost[i]));
                    } else if (mode == 1) {
                        assert_true(fake_node_corrupt(&world.node, e->id, lost[i], 200000u * (i + 1) + 77));
                    } else {
                        world.node.disks[e->position[lost[i]]].fail = ERRC_UNAVAILABLE;
                    }
                }
                check_read(0, 3000001, 9);
                check_read(1000000, 1000000, 9);
                assert_true(mode == 2 || a >= 4 || world.suspects > 0);
                data_world_close(&world);
            }
        }
    }
}

static void too_much_loss_ends_the_stream_with_the_reason(void **state)
{
    (void)state;
    struct data_config config = small_config();
    uint64_t got = 0;
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 3000001, 9, &object);
    const struct extent *e = &object.extents[0].extent;
    for (unsigned i = 0; i < 3; i++) {
        world.node.disks[e->position[i]].fail = ERRC_IO;
    }
    assert_int_equal(world_read(&world, &object, 0, 3000001, 9, &got), ERRC_UNAVAILABLE);
    assert_int_equal(got, 0);
    for (unsigned i = 0; i < 3; i++) {
        world.node.disks[e->position[i]].fail = ERRC_OK;
        cluster_map_disk_state(world.map, fake_disk_id(e->position[i]), DISK_ABSENT, 0, 0);
        cluster_map_disk_state(world.map, fake_disk_id(e->position[i]), DISK_ONLINE, 0, 0); /* only a change is news */
    }
    check_read(0, 3000001, 9); /* all is back */
    for (unsigned i = 0; i < 3; i++) {
        assert_true(fake_node_corrupt(&world.node, e->id, i, 5));
    }
    assert_int_equal(world_read(&world, &object, 0, 3000001, 9, &got), ERRC_CORRUPT);
    data_world_close(&world);
}

static void copies_survive_the_loss_of_m(void **state)
{
    (void)state;
    for (unsigned keep = 0; keep < 3; keep++) {
        struct data_config config = small_config();
        data_world_open(&world, 6, &config);
        world_write(&world, 4, 2, 777, 4, &object);
        for (unsigned i = 0; i < 3; i++) {
            if (i != keep) {
                assert_true(fake_node_drop(&world.node, object.extents[0].extent.id, i));
            }
        }
        check_read(0, 777, 4);
        check_read(100, 1, 4);
        data_world_close(&world);
    }
}

static void a_hung_disk_is_hedged_with_parity(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 3000001, 9, &object);
    uint64_t before_ns = world.env.now_ns;
    world.node.disks[object.extents[0].extent.position[1]].hangs = true;
    check_read(0, 3000001, 9);
    assert_true(world.env.now_ns - before_ns < UINT64_C(1000000000));
    assert_true(atomic_load(&world.store.reads_hedged) > 0);
    fake_node_release(&world.node);
    data_world_close(&world);
}

static void a_full_node_is_asked_again(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 3000001, 9, &object);
    for (unsigned i = 0; i < 6; i++) {
        world.node.disks[i].limit_next = 3;
    }
    check_read(0, 3000001, 9);
    assert_int_equal(world.suspects, 0);
    data_world_close(&world);
}

static void disks_that_are_out_are_avoided_by_a_smaller_code(void **state)
{
    (void)state;
    static const unsigned want[7][2] = { { 0, 0 }, { 0, 0 }, { 1, 1 }, { 2, 1 }, { 2, 2 }, { 3, 2 }, { 4, 2 } };
    for (unsigned up = 6; up >= 1; up--) {
        struct data_config config = small_config();
        data_world_open(&world, 6, &config);
        for (unsigned i = up; i < 6; i++) {
            cluster_map_disk_state(world.map, fake_disk_id(i), DISK_FENCED, 0, 0);
        }
        world_write(&world, 4, 2, 2000000, 9, &object);
        if (up == 1) {
            assert_int_equal(object.status, ERRC_UNAVAILABLE);
        } else {
            const struct extent *e = &object.extents[0].extent;
            assert_int_equal(object.status, ERRC_OK);
            assert_int_equal(e->code.k, want[up][0]);
            assert_int_equal(e->code.m, want[up][1]);
            assert_int_equal(e->class_k, 4);
            assert_int_equal(e->class_m, 2);
            assert_int_equal(e->missing, 0);
            check_read(0, 2000000, 9);
        }
        data_world_close(&world);
    }
}

static void a_disk_that_fails_midway_is_left_out_or_avoided(void **state)
{
    (void)state;
    /* One of six fails after n calls, for every n, at a small and a large size. */
    for (unsigned size = 0; size < 3; size++) {
        uint64_t length = size == 0 ? 900 : size == 1 ? 40000 : 5000000;
        for (unsigned after = 0; after < 6; after++) {
            struct data_config config = small_config();
            data_world_open(&world, 6, &config);
            world.node.disks[2].fail = ERRC_IO;
            world.node.disks[2].fail_after = after;
            world_write(&world, 4, 2, length, 11, &object);
            assert_int_equal(object.status, ERRC_OK);
            const struct extent *e = &object.extents[0].extent;
            assert_true(__builtin_popcount(e->missing) <= 1);
            assert_true(e->missing == 0 || e->position[__builtin_ctz(e->missing)] == 2);
            check_read(0, length, 11);
            data_world_close(&world);
        }
    }
}

static void two_failures_place_buffered_data_elsewhere(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world.node.disks[1].fail = ERRC_IO;
    world.node.disks[4].fail = ERRC_NO_SPACE;
    world_write(&world, 4, 2, 400000, 11, &object);
    assert_int_equal(object.status, ERRC_OK);
    assert_int_equal(object.extents[0].extent.code.k, 2);
    assert_int_equal(object.extents[0].extent.code.m, 2);
    assert_int_equal(fake_node_shards(&world.node), 4); /* those of the first attempt are gone */
    check_read(0, 400000, 11);
    data_world_close(&world);

    /* A long stream whose first batch no shard has taken for good, at each call that may fail. */
    for (unsigned after = 0; after < 2; after++) {
        data_world_open(&world, 6, &config);
        world.node.disks[1].fail = ERRC_IO;
        world.node.disks[1].fail_after = after;
        world.node.disks[4].fail = ERRC_IO;
        world.node.disks[4].fail_after = after;
        world_write(&world, 4, 2, 30000000, 11, &object);
        assert_int_equal(object.status, ERRC_OK);
        assert_int_equal(object.extents[0].extent.code.k, 2);
        assert_int_equal(object.extents[0].extent.missing, 0);
        world.node.disks[1].fail = world.node.disks[4].fail = ERRC_OK;
        assert_int_equal(fake_node_shards(&world.node), 4 * object.extent_count);
        assert_int_equal(fake_node_open_shards(&world.node), 2 * after); /* on disks that failed the abort, too */
        check_read(0, 30000000, 11);
        data_world_close(&world);
    }

    /* One that is past that is copied from the four shards that are left. */
    data_world_open(&world, 6, &config);
    world.node.disks[1].fail = world.node.disks[4].fail = ERRC_IO;
    world.node.disks[1].fail_after = 4;
    world.node.disks[4].fail_after = 5;
    world_write(&world, 4, 2, 30000000, 11, &object);
    assert_int_equal(object.status, ERRC_OK);
    assert_int_equal(object.extents[0].extent.code.k, 2);
    assert_int_equal(object.extents[0].extent.missing, 0);
    check_read(0, 30000000, 11);
    assert_int_equal(fake_node_shards(&world.node), 4);
    data_world_close(&world);

    /* With three left it fails, and leaves nothing. */
    data_world_open(&world, 6, &config);
    world.node.disks[0].fail = ERRC_IO;
    world.node.disks[0].fail_after = 5;
    world.node.disks[1].fail = ERRC_IO;
    world.node.disks[1].fail_after = 4;
    world.node.disks[4].fail = ERRC_IO;
    world.node.disks[4].fail_after = 5;
    world_write(&world, 4, 2, 30000000, 11, &object);
    assert_int_equal(object.status, ERRC_UNAVAILABLE);
    world.node.disks[1].fail = world.node.disks[4].fail = ERRC_OK;
    assert_int_equal(fake_node_shards(&world.node), 0);
    data_world_close(&world);
}

static void prefix_push(struct world_writer *w, uint64_t length)
{
    uint8_t *bytes = mem_alloc(length);
    for (uint64_t i = 0; i < length; i++) {
        bytes[i] = world_byte(w->seed, i);
    }
    w->pushed = object_writer_push(w->writer, slice_of(bytes, length));
    mem_free(bytes);
}

/* The client leaves: data_world_close() finds no memory that is left. */
static void an_open_stream_can_end_at_any_time(void **state)
{
    (void)state;
    for (uint64_t pushed = 0; pushed < 3000000; pushed += 130000) {
        struct data_config config = small_config();
        struct world_writer w;
        data_world_open(&world, 6, &config);
        world.declared_more = 4ull << 30;
        world.slack_bytes = (4ull << 30) + 6000000;
        world_writer_open(&w, &world, 4, 2, 6000000, 1, &object);
        prefix_push(&w, pushed);
        object_writer_discard(w.writer);
        (void)turn_env_drain(&world.env);
        data_world_close(&world);
    }
}

/* A prefix of any length is pushed when the disks fail: in the middle of a cell, a stripe, a batch. */
static void what_was_pushed_so_far_is_placed_again(void **state)
{
    (void)state;
    struct data_config config = small_config();
    for (uint64_t prefix = 1; prefix < 4500000; prefix = prefix * 2 + prefix / 3 + 17) {
        struct world_writer w;
        data_world_open(&world, 6, &config);
        world.node.disks[0].fail = world.node.disks[5].fail = ERRC_IO;
        world_writer_open(&w, &world, 4, 2, 5000000, 12, &object);
        prefix_push(&w, prefix);
        (void)turn_env_drain(&world.env); /* the opening of shards 0 and 5 fails, and the rest is placed again */
        world_writer_pump(&w);
        assert_true(turn_env_run(&world.env, world_writer_finished, &w, 60000));
        assert_int_equal(object.status, ERRC_OK);
        assert_int_equal(object.extents[0].extent.code.k, 2);
        object_writer_keep(w.writer);
        world.node.disks[0].fail = world.node.disks[5].fail = ERRC_OK;
        (void)turn_env_drain(&world.env);
        check_read(0, 5000000, 12);
        data_world_close(&world);
    }
}

/* Several streams share little memory while disks fail at any of their calls: each is whole, or an error and nothing. */
static void placing_again_keeps_the_budget(void **state)
{
    (void)state;
    unsigned whole = 0;
    for (unsigned round = 0; round < 48; round++) {
        struct data_config config = small_config();
        struct world_writer w[3];
        struct written results[3];
        config.write_budget_bytes = 9u << 20;
        data_world_open(&world, 6, &config);
        world.node.disks[round % 6].fail = ERRC_IO;
        world.node.disks[round % 6].fail_after = round / 6;
        world.node.disks[(round + 2) % 6].fail = ERRC_UNAVAILABLE;
        world.node.disks[(round + 2) % 6].fail_after = round % 5;
        for (unsigned i = 0; i < 3; i++) {
            world_writer_open(&w[i], &world, 4, 2, 1500000 + 2000003 * i, 20 + i, &results[i]);
            world_writer_pump(&w[i]);
        }
        for (unsigned i = 0; i < 3; i++) {
            assert_true(turn_env_run(&world.env, world_writer_finished, &w[i], 60000));
        }
        world.node.disks[round % 6].fail = world.node.disks[(round + 2) % 6].fail = ERRC_OK;
        for (unsigned i = 0; i < 3; i++) {
            object = results[i];
            if (object.status == ERRC_OK) {
                object_writer_keep(w[i].writer);
                (void)turn_env_drain(&world.env);
                check_read(0, w[i].length, 20 + i);
                whole++;
            } else {
                assert_int_equal(object.status, ERRC_UNAVAILABLE);
                object_writer_discard(w[i].writer);
            }
        }
        data_world_close(&world);
    }
    assert_true(whole > 48); /* of 144 */
    print_message("%u of 144 streams whole\n", whole);
}

/* A write that finds other disks when two fail, at any of their calls, finds them also when its MD5 is made. */
static void md5_costs_no_attempt(void **state)
{
    (void)state;
    struct data_config config = small_config();
    for (unsigned length = 3000000; length <= 6000000; length += 1500000) {
        for (unsigned round = 0; round < 36; round++) {
            enum errc ends[2];
            for (unsigned with = 0; with < 2; with++) {
                data_world_open(&world, 12, &config);
                world.with_md5 = with == 1;
                for (unsigned i = 0; i < 2; i++) {
                    for (unsigned d = i; d < 12; d += 6) {
                        world.node.disks[d].fail = ERRC_IO;
                        world.node.disks[d].fail_after = i == 0 ? round % 6 : round / 6;
                    }
                }
                world_write(&world, 4, 2, length, 11, &object);
                ends[with] = object.status;
                for (unsigned d = 0; d < 12; d++) {
                    world.node.disks[d].fail = ERRC_OK;
                }
                data_world_close(&world);
            }
            assert_true(ends[0] != ERRC_OK || ends[1] == ERRC_OK); /* it may only help: batches stay longer */
        }
    }
}

static void all_disks_full_is_no_space(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    for (unsigned i = 0; i < 6; i++) {
        world.node.disks[i].fail = ERRC_NO_SPACE;
    }
    world_write(&world, 4, 2, 30000000, 11, &object);
    assert_int_equal(object.status, ERRC_NO_SPACE);
    data_world_close(&world);
}

static void a_hung_disk_is_given_up_by_a_write(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world.node.disks[3].hangs = true;
    world_write(&world, 4, 2, 5000000, 11, &object);
    assert_int_equal(object.status, ERRC_OK);
    assert_int_equal(__builtin_popcount(object.extents[0].extent.missing), 1);
    check_read(0, 5000000, 11);
    fake_node_release(&world.node);
    data_world_close(&world);
}

/* Its node was called silent while a write waited: no need to wait as long as for one that may be slow. */
static void a_disk_that_is_gone_is_given_up_soon(void **state)
{
    (void)state;
    for (unsigned size = 0; size < 2; size++) {
        struct data_config config = small_config();
        struct world_writer w;
        config.call_timeout_ms = 20000;
        config.gone_call_ms = 2000;
        data_world_open(&world, 6, &config);
        world.node.disks[3].hangs = true;
        uint64_t start = env_now_ns(&world.env.env);
        world_writer_open(&w, &world, 4, 2, size == 0 ? 40000 : 5000000, 11, &object);
        world_writer_pump(&w);
        assert_false(turn_env_run(&world.env, world_writer_finished, &w, 3500));
        cluster_map_disk_state(world.map, fake_disk_id(3), DISK_ABSENT, 0, 0);
        assert_true(turn_env_run(&world.env, world_writer_finished, &w, 2000));
        assert_true(env_now_ns(&world.env.env) - start < 6000 * UINT64_C(1000000));
        assert_int_equal(object.status, ERRC_OK);
        assert_int_equal(__builtin_popcount(object.extents[0].extent.missing), 1);
        object_writer_keep(w.writer);
        check_read(0, size == 0 ? 40000 : 5000000, 11);
        fake_node_release(&world.node);
        data_world_close(&world);
    }
}

static bool pushed_beyond_memory(void *data)
{
    return ((struct world_writer *)data)->pushed > 40u << 20;
}

/* One parity and two silent disks: they are needed, and of what was sent nothing is left to begin again with. */
static void a_disk_that_the_extent_needs_is_waited_for(void **state)
{
    (void)state;
    struct data_config config = small_config();
    struct world_writer w;
    config.call_timeout_ms = 20000;
    config.gone_call_ms = 2000;
    data_world_open(&world, 3, &config);
    world_writer_open(&w, &world, 2, 1, 60u << 20, 11, &object);
    world_writer_pump(&w);
    assert_true(turn_env_run(&world.env, pushed_beyond_memory, &w, 5000));
    world.node.disks[1].hangs = world.node.disks[2].hangs = true;
    cluster_map_disk_state(world.map, fake_disk_id(1), DISK_ABSENT, 0, 0);
    cluster_map_disk_state(world.map, fake_disk_id(2), DISK_ABSENT, 0, 0);
    assert_false(turn_env_run(&world.env, world_writer_finished, &w, 10000));
    cluster_map_disk_state(world.map, fake_disk_id(2), DISK_ONLINE, 0, 0);
    cluster_map_disk_state(world.map, fake_disk_id(1), DISK_ONLINE, 0, 0);
    fake_node_release(&world.node);
    assert_true(turn_env_run(&world.env, world_writer_finished, &w, 5000));
    assert_int_equal(object.status, ERRC_OK);
    assert_int_equal(object.extents[0].extent.missing, 0);
    object_writer_keep(w.writer);
    check_read(0, w.length, 11);
    data_world_close(&world);
}

/* Two nodes of six stop, whichever: an upload of any size goes elsewhere once they are called away. */
static void two_disks_that_are_gone_are_done_without(void **state)
{
    (void)state;
    const uint64_t lengths[] = { 900, 40000, 1900000, 5000000, 20000000 };
    for (unsigned round = 0; round < 15 * 5; round++) {
        struct data_config config = small_config();
        struct world_writer w;
        unsigned first = 0;
        unsigned second = 1;
        for (unsigned i = 0; i < round % 15; i++) { /* the pair of that number */
            second++;
            first += second == 6;
            second = second == 6 ? first + 1 : second;
        }
        config.call_timeout_ms = 20000;
        config.gone_call_ms = 2000;
        data_world_open(&world, 6, &config);
        world.node.disks[first].hangs = world.node.disks[second].hangs = true;
        world_writer_open(&w, &world, 4, 2, lengths[round / 15], 11, &object);
        world_writer_pump(&w);
        (void)turn_env_run(&world.env, world_writer_finished, &w, 3500);
        cluster_map_disk_state(world.map, fake_disk_id(first), DISK_ABSENT, 0, 0);
        cluster_map_disk_state(world.map, fake_disk_id(second), DISK_ABSENT, 0, 0);
        assert_true(turn_env_run(&world.env, world_writer_finished, &w, 3000));
        assert_int_equal(object.status, ERRC_OK);
        object_writer_keep(w.writer);
        (void)turn_env_drain(&world.env);
        check_read(0, w.length, 11);
        fake_node_release(&world.node);
        data_world_close(&world);
    }
}

/* A node of two disks behind a channel of its own, which can be stopped: then nothing is answered. */
struct stopping_node {
    struct rpc_channel channel; /* first */
    bool stopped;
    struct rpc_call *question;
    struct timer deadline;
    unsigned questions;
};

static const struct node_id STOPPING = { { 5 } };

static void question_late(struct task *task)
{
    struct stopping_node *node = container_of(container_of(task, struct timer, task), struct stopping_node, deadline);
    rpc_call_finish(node->question, ERRC_TIMEOUT);
}

static void stopping_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct stopping_node *node = (struct stopping_node *)(void *)channel;
    if (call->method != RPC_NODE_DISK_STATUS) {
        rpc_call_start(&world.node.channel, call); /* whose disks hang */
    } else if (node->stopped) {
        node->questions++;
        node->question = call;
        node->deadline.task.run = question_late;
        timer_start(call->reply_to, &node->deadline, (call->deadline_ns - env_now_ns(&world.env.env)) / 1000000);
    } else {
        rpc_call_finish(call, ERRC_OK);
    }
}

static void stopping_set(struct stopping_node *node, bool stopped)
{
    node->stopped = stopped;
    world.node.disks[0].hangs = world.node.disks[1].hangs = stopped;
}

static void stopping_open(struct stopping_node *node)
{
    static const struct rpc_channel_vt vt = { stopping_call };
    struct data_config config = small_config();
    data_world_open(&world, 8, &config);
    *node = (struct stopping_node){ .channel.vt = &vt };
    for (unsigned i = 0; i < 8; i++) { /* four nodes of two disks: without one no other has more than m shards */
        struct node_id id = { { (uint8_t)(STOPPING.bytes[0] + i / 2) } };
        world.meta_service.disks[i].node = id;
        cluster_map_set_node(world.map, id, i < 2 ? &node->channel : &world.node.channel);
    }
    cluster_map_refresh(world.map, NULL, NULL);
    (void)turn_env_drain(&world.env);
}

static unsigned shards_on_stopping(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < object.extent_count; i++) {
        const struct extent *extent = &object.extents[i].extent;
        for (unsigned shard = 0; shard < (unsigned)extent->code.k + extent->code.m; shard++) {
            count += extent->position[shard] < 2;
        }
    }
    return count;
}

/* Nobody says that the node is away: the writer finds out, goes elsewhere with all shards, and the next one does not try. */
static void a_node_that_stops_costs_a_write_seconds_and_no_shard(void **state)
{
    (void)state;
    const uint64_t lengths[] = { 900, 40000, 1900000, 3000000 };
    unsigned waited = 0;
    for (uint64_t round = 0; round < 24; round++) {
        struct stopping_node node;
        stopping_open(&node);
        stopping_set(&node, true);
        uint64_t limit_ms = 2500;
        for (unsigned turn = 0; turn < 3; turn++) {
            uint64_t start = env_now_ns(&world.env.env);
            world_write(&world, 4, 2, lengths[round % 4], round, &object);
            uint64_t took_ms = (env_now_ns(&world.env.env) - start) / 1000000;
            assert_int_equal(object.status, ERRC_OK);
            assert_in_range(took_ms, 0, limit_ms);
            assert_int_equal(object.extents[0].extent.missing, 0);
            assert_int_equal(object.extents[0].extent.code.m, 2);
            assert_int_equal(shards_on_stopping(), 0);
            waited += took_ms >= 1000;
            limit_ms = took_ms >= 1000 ? 0 : limit_ms;
            check_read(0, lengths[round % 4], round);
        }
        stopping_set(&node, false);
        fake_node_release(&world.node);
        (void)turn_env_run(&world.env, NULL, NULL, 2000); /* the next question is answered */
        unsigned back = 0;
        for (unsigned i = 0; i < 8; i++) {
            world_write(&world, 4, 2, 40000, round, &object);
            back += shards_on_stopping();
        }
        assert_true(back > 0);
        data_world_close(&world);
    }
    assert_true(waited > 12);
}

static uint64_t read_ms(uint64_t first, uint64_t length)
{
    uint64_t start = env_now_ns(&world.env.env);
    check_read(first, length, 3);
    return (env_now_ns(&world.env.env) - start) / 1000000;
}

static void pass_ms(uint64_t ms)
{
    world.env.now_ns += ms * UINT64_C(1000000);
    (void)turn_env_run(&world.env, NULL, NULL, 0);
}

/* It costs three units of reads the hedge delay, and is asked again by reads that do not wait for it, until it is well. */
static void a_slow_disk_costs_three_reads_the_hedge_delay(void **state)
{
    (void)state;
    static const uint64_t lengths[] = { 900, 300000, 3000000 }; /* copies, one stripe, two units */
    struct data_config config = small_config();
    for (unsigned i = 0; i < 3; i++) {
        data_world_open(&world, 6, &config);
        world_write(&world, 4, 2, lengths[i], 3, &object);
        struct fake_disk *disk = &world.node.disks[object.extents[0].extent.position[0]];
        disk->read_ms = 200;
        for (unsigned turn = 0; turn < (i == 2 ? 2 : 3); turn++) {
            assert_in_range(read_ms(0, lengths[i]), 20, 70);
        }
        pass_ms(200); /* the late answers */
        unsigned calls = disk->calls;
        for (unsigned turn = 0; turn < 100; turn++) {
            assert_int_equal(read_ms(0, lengths[i]), 0);
            pass_ms(50);
        }
        assert_in_range(disk->calls - calls, 3, 6); /* once a second */
        disk->read_ms = 0;
        pass_ms(1000);
        assert_int_equal(read_ms(0, lengths[i]), 0);
        uint64_t decoded = atomic_load(&world.store.reads_decoded);
        assert_int_equal(read_ms(0, lengths[i]), 0);
        assert_int_equal(atomic_load(&world.store.reads_decoded), decoded);
        data_world_close(&world);
    }
}

/* One that is late now and then is not slow: a busy machine looks like that. */
static void a_late_read_does_not_make_a_disk_slow(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 300000, 3, &object);
    struct fake_disk *disk = &world.node.disks[object.extents[0].extent.position[0]];
    for (unsigned turn = 0; turn < 10; turn++) {
        disk->read_ms = 200;
        assert_in_range(read_ms(0, 300000), 20, 70);
        disk->read_ms = 0;
        pass_ms(600);
        uint64_t decoded = atomic_load(&world.store.reads_decoded);
        assert_int_equal(read_ms(0, 300000), 0);
        assert_int_equal(atomic_load(&world.store.reads_decoded), decoded);
    }
    data_world_close(&world);
}

/* Then there is nobody better to ask, and decoding would only make more reads. */
static void disks_that_are_all_slow_are_read_as_ever(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, 3000000, 3, &object);
    for (unsigned i = 0; i < 6; i++) {
        world.node.disks[i].read_ms = 60;
    }
    for (unsigned turn = 0; turn < 30; turn++) {
        (void)read_ms(0, 1000);
    }
    world.node.reads = 0;
    for (unsigned turn = 0; turn < 30; turn++) {
        assert_int_equal(read_ms(0, 1000), 60);
    }
    assert_int_equal(world.node.reads, 30);
    data_world_close(&world);
}

/* Reads have others to ask; after the first ones nobody asks the stopped node any more. */
static void a_node_that_stops_costs_a_read_the_hedge_delay(void **state)
{
    (void)state;
    struct stopping_node node;
    stopping_open(&node);
    do {
        world_write(&world, 4, 2, 3000000, 3, &object);
    } while (shards_on_stopping() == 0);
    stopping_set(&node, true);
    uint64_t hedged = 0;
    for (unsigned i = 0; i < 100; i++) {
        uint64_t start = env_now_ns(&world.env.env);
        check_read(0, 3000000, 3);
        assert_in_range((env_now_ns(&world.env.env) - start) / 1000000, 0, 70); /* two units, hedged after 20 ms at a tick */
        hedged = i < 50 ? atomic_load(&world.store.reads_hedged) : hedged; /* a second is over by then */
    }
    assert_true(hedged > 0);
    assert_int_equal(atomic_load(&world.store.reads_hedged), hedged);
    stopping_set(&node, false);
    fake_node_release(&world.node);
    (void)turn_env_run(&world.env, NULL, NULL, 2000);
    data_world_close(&world);
}

static void discard_frees_every_shard_at_every_step(void **state)
{
    (void)state;
    static const uint64_t lengths[] = { 900, 40000, 5000000 };
    for (size_t l = 0; l < 3; l++) {
        for (unsigned steps = 0; steps < 150; steps++) {
            struct data_config config = small_config();
            data_world_open(&world, 6, &config);
            struct world_writer w;
            world_writer_open(&w, &world, 4, 2, lengths[l], 1, &object);
            world_writer_pump(&w);
            for (unsigned i = 0; i < steps && world.env.first != NULL; i++) {
                struct task *task = world.env.first;
                world.env.first = task->next;
                world.env.last = world.env.first == NULL ? NULL : world.env.last;
                task->run(task);
            }
            object_writer_discard(w.writer);
            (void)turn_env_drain(&world.env);
            assert_int_equal(fake_node_shards(&world.node), 0);
            assert_int_equal(fake_node_open_shards(&world.node), 0);
            data_world_close(&world);
        }
    }
}

static void never_ready(void *data)
{
    (void)data;
    abort(); /* nothing was asked for, so nothing is owed */
}

static void a_reader_can_be_closed_at_every_step(void **state)
{
    (void)state;
    for (unsigned steps = 0; steps < 60; steps++) {
        struct data_config config = small_config();
        config.read_budget_bytes = steps % 2 == 0 ? 1u << 20 : 64u << 20;
        data_world_open(&world, 6, &config);
        world_write(&world, 4, 2, 9000000, 1, &object);
        if (steps % 3 == 0) {
            assert_true(fake_node_drop(&world.node, object.extents[0].extent.id, 2));
        }
        struct object_reader_params params = {
            .executor = &world.env.executor.executor, .length = 9000000, .extent_count = 1,
            .extents = object.extents, .extents_until = 9000000, .on_ready = never_ready,
        };
        struct object_reader *reader = object_reader_open(&world.store, &params);
        for (unsigned i = 0; i < steps && world.env.first != NULL; i++) {
            struct task *task = world.env.first;
            world.env.first = task->next;
            world.env.last = world.env.first == NULL ? NULL : world.env.last;
            task->run(task);
        }
        object_reader_close(reader);
        (void)turn_env_drain(&world.env);
        data_world_close(&world);
    }
}

/* Downloads that nobody takes hold all the memory there is: a small object is read at once nevertheless. */
static void small_reads_do_not_queue_behind_large_ones(void **state)
{
    (void)state;
    struct data_config config = small_config();
    config.read_budget_bytes = 3u << 20;
    data_world_open(&world, 6, &config);
    static struct written large;
    world_write(&world, 4, 2, 9000000, 1, &large);
    struct object_reader_params params = {
        .executor = &world.env.executor.executor, .length = 9000000, .extent_count = 1,
        .extents = large.extents, .extents_until = 9000000, .on_ready = never_ready,
    };
    struct object_reader *readers[3];
    for (unsigned i = 0; i < 3; i++) {
        readers[i] = object_reader_open(&world.store, &params);
    }
    assert_true(data_budget_pressed(&world.store.read_budget));
    world_write(&world, 4, 2, 30000, 3, &object);
    check_read(0, 30000, 3);
    for (unsigned i = 0; i < 3; i++) {
        object_reader_close(readers[i]);
    }
    (void)turn_env_drain(&world.env);
    data_world_close(&world);
}

static void a_small_budget_is_shared_by_many_writers(void **state)
{
    (void)state;
    struct data_config config = small_config();
    config.write_budget_bytes = 4u << 20;
    data_world_open(&world, 6, &config);
    static struct written results[8];
    struct world_writer writers[8];
    for (unsigned i = 0; i < 8; i++) {
        world.slack_bytes = i % 2 * 20000; /* of every other one the end is not known: it has to wait for memory again */
        world.declared_more = i % 2 * 100;
        world_writer_open(&writers[i], &world, 4, 2, 6000000 + i, i, &results[i]);
    }
    for (unsigned i = 0; i < 8; i++) {
        world_writer_pump(&writers[i]);
        assert_true(data_budget_used(&world.store.write_budget) <= 4u << 20);
        assert_true(i == 0 || writers[i].pushed < writers[i].length);
    }
    for (unsigned i = 0; i < 8; i++) {
        assert_true(turn_env_run(&world.env, world_writer_finished, &writers[i], 60000));
        assert_int_equal(results[i].status, ERRC_OK);
        object_writer_keep(writers[i].writer);
    }
    for (unsigned i = 0; i < 8; i++) {
        uint64_t got = 0;
        assert_int_equal(world_read(&world, &results[i], 0, results[i].length, i, &got), ERRC_OK);
    }
    data_world_close(&world);
}

/* Each holds its first batch and waits for a second one when a disk fails that all of them write to. */
static void writers_that_begin_again_do_not_block_one_another(void **state)
{
    (void)state;
    for (unsigned failing = 0; failing < 7; failing++) {
        struct data_config config = small_config();
        struct world_writer writers[3];
        struct written results[3];
        config.write_budget_bytes = 9u << 20; /* three batches */
        data_world_open(&world, 7, &config);
        world.node.disks[failing].fail = ERRC_IO;
        for (unsigned i = 0; i < 3; i++) {
            world_writer_open(&writers[i], &world, 4, 2, 6000000, i, &results[i]);
            prefix_push(&writers[i], 2u << 20);
        }
        assert_int_equal(data_budget_used(&world.store.write_budget), 9u << 20);
        for (unsigned i = 0; i < 3; i++) {
            world_writer_pump(&writers[i]);
        }
        for (unsigned i = 0; i < 3; i++) {
            assert_true(turn_env_run(&world.env, world_writer_finished, &writers[i], 60000));
            assert_int_equal(results[i].status, ERRC_OK);
            assert_int_equal(results[i].extents[0].extent.missing, 0);
            object_writer_keep(writers[i].writer);
        }
        data_world_close(&world);
    }
}

/* At the stop the nodes' clients are freed one after the other; the answer that one of them still owed must not lead to another. */
static void a_store_that_has_ended_calls_nobody(void **state)
{
    (void)state;
    struct data_config config = small_config();
    struct world_writer w;
    data_world_open(&world, 6, &config);
    world.node.disks[5].hangs = true;
    world_writer_open(&w, &world, 4, 2, 3000000, 1, &object);
    world_writer_pump(&w);
    (void)turn_env_drain(&world.env);
    object_writer_discard(w.writer);
    (void)turn_env_drain(&world.env);
    assert_false(list_empty(&world.node.hung));
    world.store.ended = true;
    unsigned told = world.node.frees + world.node.aborts;
    fake_node_release(&world.node);
    (void)turn_env_drain(&world.env);
    assert_int_equal(world.node.frees + world.node.aborts, told);
    data_world_close(&world);
}

/* Clients that hardly send hold all the memory there is: they give way as soon as somebody waits for it. */
static void slow_streams_give_way_to_others(void **state)
{
    (void)state;
    struct data_config config = small_config();
    config.write_budget_bytes = 4u << 20;
    data_world_open(&world, 6, &config);
    static struct written slow_result, quick_result;
    struct world_writer slow, quick;
    world_writer_open(&slow, &world, 4, 2, 6000000, 1, &slow_result);
    assert_int_equal(object_writer_push(slow.writer, slice_str("a little")), 8);
    assert_true(data_budget_used(&world.store.write_budget) > 0);
    (void)turn_env_run(&world.env, world_writer_finished, &slow, 20000);
    assert_int_equal(object_writer_status(slow.writer), ERRC_OK); /* nobody needs what it holds */

    world_writer_open(&quick, &world, 4, 2, 6000000, 2, &quick_result);
    world_writer_pump(&quick);
    assert_true(turn_env_run(&world.env, world_writer_finished, &quick, 20000));
    assert_int_equal(quick_result.status, ERRC_OK);
    assert_int_equal(object_writer_status(slow.writer), ERRC_LIMIT);
    object_writer_keep(quick.writer);
    object_writer_discard(slow.writer);
    (void)turn_env_drain(&world.env);
    assert_int_equal(data_budget_used(&world.store.write_budget), 0);
    assert_int_equal(fake_node_open_shards(&world.node), 0);
    data_world_close(&world);
}

static void fewer_bytes_than_declared_is_no_object(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    struct world_writer w;
    world_writer_open(&w, &world, 4, 2, 500000, 1, &object);
    w.length = 400000; /* the body ends early */
    world_writer_pump(&w);
    assert_true(turn_env_run(&world.env, world_writer_finished, &w, 60000));
    assert_int_equal(object.status, ERRC_INVALID);
    object_writer_discard(w.writer);
    (void)turn_env_drain(&world.env);
    assert_int_equal(fake_node_shards(&world.node), 0);
    data_world_close(&world);
}

static void further_references_are_asked_for_page_by_page(void **state)
{
    (void)state;
    struct data_config config = small_config();
    data_world_open(&world, 6, &config);
    /* Five references into one extent, out of order, as copies make them. */
    world_write(&world, 4, 2, 1000000, 6, &object);
    struct meta_data_extent whole = object.extents[0];
    for (unsigned i = 0; i < 5; i++) {
        world.meta_service.more[i] = whole;
        world.meta_service.more[i].offset = 200000u * i;
        world.meta_service.more[i].length = 200000;
        world.meta_service.more[i].object_offset = 200000u * i;
    }
    world.meta_service.more_count = 5;
    struct meta_query more = { .bucket_id = 3, .key = slice_str("key") };
    object.extents[0] = world.meta_service.more[0];
    object.more = &more;
    check_read(0, 1000000, 6);
    check_read(150000, 700001, 6);
    uint64_t got = 0;
    world.meta_service.more_count = 4;
    assert_int_equal(world_read(&world, &object, 0, 1000000, 6, &got), ERRC_CORRUPT);
    assert_true(got == 800000);
    object.more = NULL;
    assert_int_equal(world_read(&world, &object, 0, 300000, 6, &got), ERRC_CORRUPT);
    data_world_close(&world);
}

static void set_ready(void *data)
{
    *(bool *)data = true;
}

static bool is_ready(void *data)
{
    return *(bool *)data;
}

/* A large object has a million of them. */
static void references_that_were_read_are_let_go(void **state)
{
    (void)state;
    struct data_config config = small_config();
    config.read_budget_bytes = 1u << 20; /* so that little is read ahead */
    data_world_open(&world, 6, &config);
    world_write(&world, 4, 2, FAKE_MORE * 1000, 6, &object);
    for (unsigned i = 0; i < FAKE_MORE; i++) {
        world.meta_service.more[i] = (struct meta_data_extent){ .extent = object.extents[0].extent, .offset = i * 1000, .length = 1000,
                                                                .object_offset = i * 1000 };
    }
    world.meta_service.more_count = FAKE_MORE;
    const struct meta_query more = { .bucket_id = 3, .key = slice_str("key") };
    bool ready = false;
    struct object_reader_params params = {
        .executor = &world.env.executor.executor, .length = FAKE_MORE * 1000, .extent_count = 1,
        .extents = world.meta_service.more, .extents_until = 1000, .more = &more, .on_ready = set_ready, .data = &ready,
    };
    struct object_reader *reader = object_reader_open(&world.store, &params);
    size_t heap_bytes = 0;
    for (uint64_t got = 0; got < params.length;) {
        struct slice bytes;
        struct buffer *buffer = NULL;
        enum errc rc = object_reader_next(reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            ready = false;
            assert_true(turn_env_run(&world.env, is_ready, &ready, 60000));
            continue;
        }
        assert_int_equal(rc, ERRC_OK);
        got += bytes.len;
        buffer_unref(buffer);
        heap_bytes = got == 200000 ? mallinfo2().uordblks : heap_bytes;
    }
    assert_true(mallinfo2().uordblks < heap_bytes + 30000); /* with a sanitizer both are next to nothing */
    object_reader_close(reader);
    data_world_close(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_boundary_round_trips),
        cmocka_unit_test(objects_longer_than_an_extent_round_trip),
        cmocka_unit_test(groups_may_come_while_an_object_is_written),
        cmocka_unit_test(objects_whose_end_is_a_surprise_round_trip),
        cmocka_unit_test(open_streams_round_trip),
        cmocka_unit_test(an_open_stream_can_end_at_any_time),
        cmocka_unit_test(small_objects_are_copies_and_one_put_each),
        cmocka_unit_test(a_range_touches_only_its_cells),
        cmocka_unit_test(every_loss_of_two_shards_is_read_through),
        cmocka_unit_test(too_much_loss_ends_the_stream_with_the_reason),
        cmocka_unit_test(copies_survive_the_loss_of_m),
        cmocka_unit_test(a_hung_disk_is_hedged_with_parity),
        cmocka_unit_test(a_full_node_is_asked_again),
        cmocka_unit_test(disks_that_are_out_are_avoided_by_a_smaller_code),
        cmocka_unit_test(a_disk_that_fails_midway_is_left_out_or_avoided),
        cmocka_unit_test(two_failures_place_buffered_data_elsewhere),
        cmocka_unit_test(what_was_pushed_so_far_is_placed_again),
        cmocka_unit_test(placing_again_keeps_the_budget),
        cmocka_unit_test(md5_costs_no_attempt),
        cmocka_unit_test(all_disks_full_is_no_space),
        cmocka_unit_test(a_hung_disk_is_given_up_by_a_write),
        cmocka_unit_test(a_disk_that_is_gone_is_given_up_soon),
        cmocka_unit_test(a_disk_that_the_extent_needs_is_waited_for),
        cmocka_unit_test(two_disks_that_are_gone_are_done_without),
        cmocka_unit_test(a_node_that_stops_costs_a_write_seconds_and_no_shard),
        cmocka_unit_test(a_node_that_stops_costs_a_read_the_hedge_delay),
        cmocka_unit_test(a_slow_disk_costs_three_reads_the_hedge_delay),
        cmocka_unit_test(a_late_read_does_not_make_a_disk_slow),
        cmocka_unit_test(disks_that_are_all_slow_are_read_as_ever),
        cmocka_unit_test(discard_frees_every_shard_at_every_step),
        cmocka_unit_test(a_reader_can_be_closed_at_every_step),
        cmocka_unit_test(small_reads_do_not_queue_behind_large_ones),
        cmocka_unit_test(a_small_budget_is_shared_by_many_writers),
        cmocka_unit_test(writers_that_begin_again_do_not_block_one_another),
        cmocka_unit_test(a_store_that_has_ended_calls_nobody),
        cmocka_unit_test(slow_streams_give_way_to_others),
        cmocka_unit_test(fewer_bytes_than_declared_is_no_object),
        cmocka_unit_test(further_references_are_asked_for_page_by_page),
        cmocka_unit_test(references_that_were_read_are_let_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
