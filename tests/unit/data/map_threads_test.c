/* Extents are placed, and disks told of, while one map follows another; under ThreadSanitizer too. */
#include "common/base/bytes.h"
#include "gateway/data/cluster_map.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DISKS     8
#define FENCED    7
#define WRITERS   3
#define TOLD      20   /* disks that each writer tells of, and no map names */
#define PLACES    3000 /* of each writer, at least */
#define REVISIONS 300

static struct cluster_map *map;
static atomic_uint writers_busy;

static struct disk_id disk_of(unsigned group, unsigned index)
{
    return (struct disk_id){ { (uint8_t)group, (uint8_t)(index + 1) } };
}

/* In each revision the only group has another number, and its disks stand one position further. */
static void map_install(uint64_t revision)
{
    struct meta_disk disks[DISKS];
    struct meta_group group = {
        .id = (uint32_t)revision, .disk_count = DISKS, .writable = true, .class_k = 4, .class_m = 2, .primary = 0x3f
    };
    for (unsigned i = 0; i < DISKS; i++) {
        disks[i] = (struct meta_disk){ .id = disk_of(0, i), .state = META_DISK_IN, .bytes = 1000 };
        group.disks[i] = disk_of(0, (unsigned)(i + revision) % DISKS);
    }
    const struct meta_cluster_reply reply = {
        .revision = revision, .disk_count = DISKS, .disks = disks, .group_count = 1, .groups = &group
    };
    cluster_map_install(map, &reply);
}

static void place(uint64_t number)
{
    struct cluster_map_placement placed;
    struct extent_id id = { { 0 } };
    store_be64(id.bytes, number);
    assert_int_equal(cluster_map_place(map, id, 4, 2, 6, MEDIUM_ANY, NULL, 0, &placed), ERRC_OK);
    assert_int_equal(placed.group, placed.revision);
    assert_false(placed.smaller);
    for (unsigned i = 0; i < 6; i++) {
        const struct disk_id there = disk_of(0, (unsigned)(placed.shards[i].position + placed.revision) % DISKS);
        assert_true(disk_id_equal(placed.shards[i].disk, there));
        assert_false(disk_id_equal(there, disk_of(0, FENCED)));
    }
}

static void *writer_run(void *data)
{
    const unsigned number = *(const unsigned *)data;
    for (unsigned i = 0; i < PLACES; i++) {
        place((uint64_t)number << 32 | i);
        cluster_map_disk_state(map, disk_of(number, i % TOLD), i % 2 == 0 ? DISK_ONLINE : DISK_FULL, 1000, i);
        cluster_map_disk_late(map, disk_of(0, i % DISKS));
    }
    (void)atomic_fetch_sub(&writers_busy, 1); /* the old value is not needed */
    return NULL;
}

static void writers_see_whole_maps_and_nothing_told_is_lost(void **state)
{
    const struct cluster_map_config config = { .env = env_real() };
    pthread_t writers[WRITERS];
    unsigned numbers[WRITERS];
    uint64_t revision = 1;
    (void)state;
    map = cluster_map_create(&config);
    map_install(revision);
    cluster_map_disk_state(map, disk_of(0, FENCED), DISK_FENCED, 0, 0);
    atomic_store(&writers_busy, WRITERS);
    for (unsigned i = 0; i < WRITERS; i++) {
        numbers[i] = i + 1;
        assert_int_equal(pthread_create(&writers[i], NULL, writer_run, &numbers[i]), 0);
    }
    while (revision < REVISIONS || atomic_load(&writers_busy) > 0) {
        map_install(++revision);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        assert_int_equal(pthread_join(writers[i], NULL), 0);
        for (unsigned disk = 0; disk < TOLD; disk++) {
            assert_int_equal(cluster_map_disk_told(map, disk_of(i + 1, disk)), disk % 2 == 0 ? DISK_ONLINE : DISK_FULL);
        }
    }
    assert_int_equal(cluster_map_revision(map), revision);
    assert_int_equal(cluster_map_disks(map, NULL, 0), DISKS + WRITERS * TOLD);
    cluster_map_destroy(map);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writers_see_whole_maps_and_nothing_told_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
