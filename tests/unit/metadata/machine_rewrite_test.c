/* The state machine refuses rewrites that weaken data. What shards survive is found here by trying every loss. */
#include "common/base/level.h"
#include "common/cluster/rewrite_rule.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define NODES          4
#define DISKS_PER_NODE 3
#define DISKS          (NODES * DISKS_PER_NODE)
#define BYTES          1000000U
#define RANDOM_CASES   400

static struct fixture f;
static uint64_t bucket;

static void disk_put_in(const char *zone, unsigned index, enum meta_disk_state state)
{
    const struct meta_disk disk = { .id = { { (uint8_t)(index + 1) } },
                                    .node = { { (uint8_t)(index / DISKS_PER_NODE + 1) } },
                                    .state = (uint8_t)state,
                                    .zone = slice_str(zone) };
    assert_int_equal(fixture_apply(&f, &(struct meta_command){ .type = META_CMD_DISK_PUT, .disk_put = { disk } }).outcome, META_OK);
}

static void disk_put(unsigned index, enum meta_disk_state state)
{
    disk_put_in(index / DISKS_PER_NODE < 2 ? "east" : "west", index, state);
}

static void scheme_set(uint8_t k, uint8_t m)
{
    const struct meta_command cmd = { .type = META_CMD_BUCKET_CLASS,
                                      .bucket_class = { .name = slice_str("bucket"), .class_k = k, .class_m = m } };
    assert_int_equal(fixture_apply(&f, &cmd).outcome, META_OK);
}

static void store_open(uint8_t level)
{
    struct meta_command cmd = { .type = META_CMD_GROUP_PUT, .group_put.group = { .id = 1, .disk_count = DISKS, .writable = true } };
    fixture_open(&f);
    fixture_level(&f, level);
    for (unsigned i = 0; i < DISKS; i++) {
        disk_put(i, META_DISK_IN);
        cmd.group_put.group.disks[i].bytes[0] = (uint8_t)(i + 1);
    }
    assert_int_equal(fixture_apply(&f, &cmd).outcome, META_OK);
    bucket = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    scheme_set(4, 2);
}

/* `disks` has a hexadecimal digit for each shard. Its class is 4+2. */
static struct extent extent_on(uint8_t k, const char *disks)
{
    struct extent extent = fixture_extent(&f, BYTES);
    extent.code = (struct extent_code){ k == 1 ? MATRIX_COPIES : MATRIX_CAUCHY, k, (uint8_t)(strlen(disks) - k), CELL_BYTES_MAX };
    memset(extent.position, 0, sizeof(extent.position));
    for (size_t i = 0; disks[i] != '\0'; i++) {
        extent.position[i] = (uint8_t)(disks[i] <= '9' ? disks[i] - '0' : disks[i] - 'a' + 10);
    }
    return extent;
}

static struct meta_object_reply stored(void)
{
    return fixture_get(&f, &(struct meta_query){ .type = META_QRY_OBJECT,
                                                 .bucket_id = bucket,
                                                 .key = slice_str("k"),
                                                 .want_body = true,
                                                 .want_data = true,
                                                 .range_length = UINT64_MAX });
}

static enum meta_outcome put_as(struct extent extent, bool is_job)
{
    const struct extent_ref ref = { .extent = extent.id, .length = BYTES };
    struct meta_command put = { .type = META_CMD_OBJECT_PUT };
    f.clock_ms++;
    put.object_put =
        (struct meta_object_put){ .bucket_id = bucket,
                                  .key = slice_str("k"),
                                  .session = f.session,
                                  .conditions.if_match = is_job ? slice_str("e") : SLICE_EMPTY,
                                  .row = { .nonce = f.clock_ms, .mtime_ms = f.clock_ms, .size = BYTES, .etag = slice_str("e") },
                                  .body = { .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref },
                                  .extent_count = 1,
                                  .extents = &extent };
    struct enc inner = ENC_INIT;
    meta_command_encode(&inner, &put);
    const struct meta_command step = { .type = META_CMD_JOB_STEP, .job_step.command = enc_slice(&inner) };
    const enum meta_outcome outcome = fixture_apply(&f, is_job ? &step : &put).outcome;
    enc_free(&inner);
    return outcome;
}

static void put(struct extent extent)
{
    assert_int_equal(put_as(extent, false), META_OK);
}

static enum meta_outcome move(struct extent to)
{
    const struct meta_row row = stored().row;
    struct meta_command cmd = { .type = META_CMD_VERSION_MOVE };
    cmd.version_move = (struct meta_version_move){ .bucket_id = bucket,
                                                   .key = slice_str("k"),
                                                   .seq = row.seq,
                                                   .nonce = row.nonce,
                                                   .session = f.session,
                                                   .extent_count = 1,
                                                   .extents = &to,
                                                   .sets_class = true,
                                                   .storage_class = slice_str("STANDARD_IA") };
    return fixture_apply(&f, &cmd).outcome;
}

static enum meta_outcome repair_as(struct extent to, bool is_salvage)
{
    const struct extent before = stored().extents[0].extent;
    to.id = before.id;
    to.epoch = before.epoch + 1;
    const struct meta_command cmd = { .type = META_CMD_EXTENT_REPAIRED,
                                      .extent_repaired = { .id = to.id, .epoch = before.epoch, .after = to, .is_salvage = is_salvage } };
    return fixture_apply(&f, &cmd).outcome;
}

static enum meta_outcome repair(struct extent to)
{
    return repair_as(to, false);
}

static enum meta_outcome seal(struct extent to)
{
    return put_as(to, true);
}

static struct extent without_shard(struct extent extent)
{
    extent.missing = 1;
    return extent;
}

static void no_command_takes_parity_away(void **state)
{
    (void)state;
    enum meta_outcome (*const rewrites[])(struct extent to) = { move, seal, repair };
    for (size_t i = 0; i < sizeof(rewrites) / sizeof(rewrites[0]); i++) {
        store_open(LEVEL_REWRITES);
        const struct extent safe = extent_on(4, "013467");
        put(safe);
        assert_int_equal(rewrites[i](extent_on(2, "258")), META_WEAKER);
        assert_int_equal(rewrites[i](without_shard(extent_on(4, "124578"))), META_WEAKER);
        assert_int_equal(rewrites[i](extent_on(2, "0123")), META_WEAKER); /* two disks, but no machine */
        assert_memory_equal(stored().extents[0].extent.position, safe.position, sizeof(safe.position));
        assert_int_equal(rewrites[i](extent_on(3, "12457")), META_OK);
        fixture_close(&f);
    }
}

static void the_class_counts_as_it_is_at_the_commit(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES);
    put(extent_on(4, "013467"));
    assert_int_equal(move(extent_on(2, "258")), META_WEAKER);
    scheme_set(2, 1);
    assert_int_equal(move(without_shard(extent_on(2, "258"))), META_WEAKER);
    assert_int_equal(move(extent_on(2, "258")), META_OK);
    fixture_close(&f);
}

static void a_repair_gives_up_a_second_machine_only_for_a_zone(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES);
    for (unsigned i = 2 * DISKS_PER_NODE; i < 3 * DISKS_PER_NODE; i++) {
        disk_put_in("east", i, META_DISK_IN); /* only the last machine is in the west */
    }
    put(extent_on(1, "036"));
    assert_int_equal(repair(extent_on(1, "016")), META_WEAKER);
    assert_int_equal(repair(extent_on(1, "09a")), META_OK);
    assert_int_equal(repair(extent_on(1, "036")), META_WEAKER);
    fixture_close(&f);
}

static void only_a_drain_moves_shards_onto_fewer_machines(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES);
    put(extent_on(4, "013467"));
    assert_int_equal(repair(extent_on(4, "013462")), META_WEAKER);
    disk_put(7, META_DISK_DRAINING);
    assert_int_equal(repair(extent_on(4, "013427")), META_WEAKER); /* that shard need not leave */
    assert_int_equal(repair(extent_on(4, "013462")), META_OK);
    assert_int_equal(repair(extent_on(2, "158")), META_OK); /* a disk for a machine */
    fixture_close(&f);
}

static void shards_on_removed_disks_protect_nothing(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES);
    put(extent_on(4, "013467"));
    disk_put(8, META_DISK_REMOVED);
    assert_int_equal(move(extent_on(4, "124578")), META_WEAKER);
    disk_put(0, META_DISK_REMOVED);
    assert_int_equal(move(extent_on(2, "259")), META_OK);
    fixture_close(&f);
}

static void the_operator_may_count_only_disks(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES);
    put(extent_on(4, "013467"));
    const struct meta_command cmd = { .type = META_CMD_SETTING_PUT,
                                      .setting_put = { slice_str(META_SETTING_DURABILITY_RULE), slice_str(META_DURABILITY_RULE_DISK) } };
    assert_int_equal(fixture_apply(&f, &cmd).outcome, META_OK);
    assert_int_equal(move(extent_on(2, "258")), META_WEAKER);
    assert_int_equal(move(extent_on(2, "0123")), META_OK);
    fixture_close(&f);
}

static void salvages_and_older_logs_are_not_judged(void **state)
{
    (void)state;
    store_open(LEVEL_REWRITES - 1);
    put(extent_on(4, "013467"));
    assert_int_equal(move(extent_on(2, "258")), META_OK);
    fixture_level(&f, LEVEL_REWRITES);
    put(extent_on(4, "013467"));
    assert_int_equal(repair_as(extent_on(2, "258"), true), META_OK);
    fixture_close(&f);
}

/* How many domains of this many disks each may fail, whichever they are. */
static int survived_count(const struct extent *extent, unsigned domain_disks)
{
    int fewest_fatal = DISKS;
    for (unsigned failed = 0; failed < 1U << (DISKS / domain_disks); failed++) {
        unsigned left = 0;
        for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
            left += (extent->missing >> i & 1) == 0 && (failed >> (extent->position[i] / domain_disks) & 1) == 0;
        }
        if (left < extent->code.k && __builtin_popcount(failed) < fewest_fatal) {
            fewest_fatal = __builtin_popcount(failed);
        }
    }
    return fewest_fatal - 1;
}

static struct extent random_extent(uint64_t *random)
{
    char disks[] = "0123456789ab";
    const uint8_t k = (uint8_t)(1 + fixture_random(random) % 4), m = (uint8_t)(1 + fixture_random(random) % 3);
    for (unsigned i = 0; i < (unsigned)k + m; i++) {
        const uint64_t other = i + fixture_random(random) % (DISKS - i);
        const char drawn = disks[other];
        disks[other] = disks[i];
        disks[i] = drawn;
    }
    disks[k + m] = '\0';
    const struct extent extent = extent_on(k, disks);
    return fixture_random(random) % 4 == 0 ? without_shard(extent) : extent;
}

static void a_move_passes_exactly_if_it_survives_as_much(void **state)
{
    (void)state;
    uint64_t random = 93;
    unsigned refused_count = 0;
    store_open(LEVEL_REWRITES);
    for (unsigned i = 0; i < RANDOM_CASES; i++) {
        const struct extent before = random_extent(&random), after = random_extent(&random);
        bool is_allowed = true;
        for (const unsigned *size = (const unsigned[]){ 1, DISKS_PER_NODE, DISKS / 2, 0 }; *size != 0; size++) {
            is_allowed = is_allowed && survived_count(&after, *size) >= survived_count(&before, *size);
        }
        is_allowed = is_allowed || (after.code.k == 4 && after.code.m == 2 && after.missing == 0);
        put(before);
        assert_int_equal(move(after), is_allowed ? META_OK : META_WEAKER);
        refused_count += !is_allowed;
    }
    assert_in_range(refused_count, RANDOM_CASES / 4, RANDOM_CASES * 3 / 4);
    fixture_close(&f);
}

/* Otherwise a repack would find its own result worth repacking. */
static void what_a_repack_writes_is_not_partly_used(void **state)
{
    (void)state;
    struct extent extent = { .code.matrix = MATRIX_CAUCHY, .logical_bytes = EXTENT_BYTES_MAX, .references = 1 };
    assert_true(rewrite_unused_share(&extent, 1) > 0.99);
    assert_true(rewrite_unused_share(&extent, EXTENT_BYTES_MAX / 2 + 1) == 0);
    extent.references = 8;
    assert_true(rewrite_unused_share(&extent, EXTENT_BYTES_MAX / 8) == 0);
    assert_true(rewrite_unused_share(&extent, EXTENT_BYTES_MAX / 16) == 0.5);
    extent = (struct extent){ .transform.kind = TRANSFORM_SEALED, .logical_bytes = (uint64_t)2 * SEALED_TEXT_BYTES, .references = 1 };
    assert_true(rewrite_unused_share(&extent, 2) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_command_takes_parity_away),
        cmocka_unit_test(the_class_counts_as_it_is_at_the_commit),
        cmocka_unit_test(a_repair_gives_up_a_second_machine_only_for_a_zone),
        cmocka_unit_test(only_a_drain_moves_shards_onto_fewer_machines),
        cmocka_unit_test(shards_on_removed_disks_protect_nothing),
        cmocka_unit_test(the_operator_may_count_only_disks),
        cmocka_unit_test(salvages_and_older_logs_are_not_judged),
        cmocka_unit_test(a_move_passes_exactly_if_it_survives_as_much),
        cmocka_unit_test(what_a_repack_writes_is_not_partly_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
