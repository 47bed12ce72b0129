/*
 * Tallies and the indexes of buckets: they are built in steps beside other commands, say what the extents say, and cost what they return.
 */
#include "metadata/machine/index_rows.h"
#include "tests/lib/kv_counted.h"
#include "tests/lib/kv_memory.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define GROUPS    5
#define POSITIONS 8

static struct fixture f;
static uint64_t bucket, seed;

static uint32_t below(uint64_t end)
{
    return (uint32_t)(fixture_random(&seed) % end);
}

static const char *name_of(unsigned number)
{
    static char name[16];
    (void)snprintf(name, sizeof(name), "name%u", number);
    return name;
}

static void object_put(uint64_t into, unsigned number)
{
    struct extent extent = fixture_extent(&f, 1 + below(3000000));
    const struct extent_ref ref = { .extent = extent.id, .length = extent.logical_bytes };
    extent.group = 1 + below(GROUPS);
    for (unsigned i = 0, first = below(POSITIONS); i < 6; i++) {
        extent.position[i] = (uint8_t)((first + i) % POSITIONS);
    }
    struct meta_command cmd = fixture_put_inline(&f, into, slice_str(name_of(number)), SLICE_EMPTY);
    cmd.object_put.row.size = ref.length;
    cmd.object_put.body = (struct meta_body){ .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref };
    cmd.object_put.session = f.session;
    cmd.object_put.extent_count = 1;
    cmd.object_put.extents = &extent;
    assert_int_equal(fixture_apply(&f, &cmd).outcome, META_OK);
}

static void shard_lose(void)
{
    struct meta_command cmd = { .type = META_CMD_EXTENT_MISSING, .extent_missing.shards = 1U << below(6) };
    store_be64(cmd.extent_missing.id.bytes, f.session);
    store_be64(cmd.extent_missing.id.bytes + 8, below(f.next_extent));
    (void)fixture_apply(&f, &cmd); /* it may have been deleted */
}

static void user_set(uint64_t id, const char *user)
{
    (void)fixture_apply(&f, &(struct meta_command){ .type = META_CMD_BUCKET_USER, .bucket_user = { id, slice_str(user) } });
}

static void class_set(const char *name, uint8_t k)
{
    (void)fixture_apply(&f,
                        &(struct meta_command){ .type = META_CMD_BUCKET_CLASS, .bucket_class = { .name = slice_str(name), .class_k = k } });
}

static struct meta_tallies_reply tallies_get(uint64_t from, unsigned wanted_groups, uint32_t limit)
{
    struct enc ids = ENC_INIT;
    struct meta_tallies_reply reply;
    for (uint32_t group = 1; group <= GROUPS; group++) {
        if ((wanted_groups >> group & 1) != 0) {
            enc_u32(&ids, group);
        }
    }
    const struct meta_query query = {
        .type = META_QRY_TALLIES, .from = from, .marker_seq = GROUPS, .ids = enc_slice(&ids), .limit = limit
    };
    assert_int_equal(meta_tallies_reply_decode(fixture_query(&f, &query), &f.arena, &reply), ERRC_OK);
    enc_free(&ids);
    return reply;
}

/* Stripes by group, and by the number of shards that are missing or at an offline position. */
struct census {
    uint64_t stripes[GROUPS + 1][7];
};

static void census_add(struct census *census, const struct extent *extent, unsigned offline, uint64_t stripes)
{
    unsigned away = 0;
    for (unsigned i = 0; i < 6; i++) {
        away += (extent->missing >> i | offline >> extent->position[i]) & 1;
    }
    census->stripes[extent->group][away] += stripes;
}

static void tallies_check(unsigned wanted_groups, unsigned offline, uint32_t limit)
{
    struct census walked = { { { 0 } } }, summed = { { { 0 } } };
    struct meta_repair_reply rows = { .count = 1 };
    for (struct meta_query query = { .type = META_QRY_EXTENT_ROWS }; rows.count > 0;) {
        assert_int_equal(meta_repair_reply_decode(fixture_query(&f, &query), &f.arena, &rows), ERRC_OK);
        for (uint32_t i = 0; i < rows.count; i++) {
            const struct extent *extent = &rows.extents[i];
            query.extent = extent->id;
            if (extent->missing != 0 || (wanted_groups >> extent->group & 1) != 0) {
                census_add(&walked, extent, offline, meta_extent_stripes(extent));
            }
        }
    }
    for (struct meta_tallies_reply page = { .next_group = 0 }; page.next_group <= GROUPS;) {
        page = tallies_get(page.next_group, wanted_groups, limit);
        assert_true(page.is_counted);
        for (uint32_t i = 0; i < page.count; i++) {
            const struct extent sample = meta_tally_sample(&page.tallies[i]);
            census_add(&summed, &sample, offline, page.tallies[i].amount.stripes);
        }
    }
    assert_memory_equal(&walked, &summed, sizeof(walked));
}

static bool fill_step(uint32_t limit)
{
    return fixture_apply(&f, &(struct meta_command){ .type = META_CMD_INDEX_FILL, .index_fill = { limit } }).detail != 0;
}

static uint64_t steps_take(void)
{
    const struct kv_steps steps = kv_counted_take(f.kv);
    return steps.seeks + steps.moves;
}

static int world_open(void **state)
{
    (void)state;
    seed = 44;
    fixture_open_on(&f, kv_counted_create(kv_memory_create()));
    fixture_level(&f, META_INDEX_LEVEL - 1);
    bucket = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    return 0;
}

static int world_close(void **state)
{
    (void)state;
    fixture_close(&f);
    return 0;
}

static void older_rows_are_added_in_steps_beside_changes(void **state)
{
    const unsigned buckets = META_INDEX_FILL_ROWS_MAX + 200, objects = 300;
    (void)state;
    for (unsigned i = 0; i < buckets; i++) {
        (void)fixture_bucket(&f, name_of(i), META_VERSIONING_UNSET);
    }
    for (unsigned i = 0; i < objects; i++) {
        object_put(bucket, i);
        user_set(1 + below(objects), "analyst");
    }
    assert_false(tallies_get(0, 0, 0).is_counted);
    fixture_level(&f, META_INDEX_LEVEL);
    for (unsigned step = 0; fill_step(7); step++) {
        assert_false(tallies_get(0, 0, 0).is_counted);
        object_put(bucket, below(objects));
        (void)fixture_delete(&f, bucket, name_of(below(objects)));
        shard_lose();
        class_set(name_of(below(buckets)), (uint8_t)(1 + below(4)));
        user_set(1 + below(objects), step % 3 == 0 ? "" : "backup");
        (void)fixture_apply(
            &f, &(struct meta_command){ .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str(name_of(below(1000))) });
        if (step % 20 == 0) {
            fixture_reopen(&f);
            fixture_audit(&f);
        }
    }
    assert_false(fill_step(7));
    for (unsigned round = 0; round < 40; round++) {
        tallies_check(below(2U << GROUPS), below(1U << POSITIONS), below(30));
    }
}

static void tallies_cost_the_same_for_more_extents_and_survive_a_rebuild(void **state)
{
    (void)state;
    fixture_level(&f, META_INDEX_LEVEL);
    for (unsigned i = 1; i <= 1200; i++) {
        object_put(bucket, i);
        if (i % 400 == 0) {
            (void)steps_take();
            assert_int_equal(tallies_get(0, 1U << 2, 0).count, POSITIONS);
            assert_in_range(steps_take(), POSITIONS, POSITIONS + 2);
        }
    }
    assert_int_equal(machine_rebuilt(f.machine, ++f.index, f.clock_ms, NULL), ERRC_OK);
    tallies_check(UINT8_MAX, 3, 0);
}

static void quota_check(uint8_t scope, const char *name, uint64_t objects)
{
    struct meta_quotas_reply reply;
    const struct meta_command put = { .type = META_CMD_QUOTA_PUT, .quota_put.quota = { .scope = scope, .name = slice_str(name) } };
    const struct meta_query query = { .type = META_QRY_QUOTAS, .from = scope, .name = slice_str(name), .marker_inclusive = true };
    (void)steps_take();
    assert_int_equal(fixture_apply(&f, &put).outcome, META_OK);
    assert_in_range(steps_take(), 1, 4);
    assert_int_equal(meta_quotas_reply_decode(fixture_query(&f, &query), &f.arena, &reply), ERRC_OK);
    assert_int_equal(reply.quotas[0].used.objects, objects);
}

static void quotas_and_classes_do_not_read_other_buckets(void **state)
{
    const struct meta_bucket owned = { .name = slice_str("owned"), .owner = slice_str("account"), .class_k = 8, .class_m = 4 };
    struct meta_buckets_reply classes;
    (void)state;
    fixture_level(&f, META_INDEX_LEVEL);
    for (unsigned i = 0; i < 200; i++) {
        const uint64_t id = fixture_bucket(&f, name_of(i), META_VERSIONING_UNSET);
        object_put(id, 0);
        user_set(id, i < 2 ? "backup" : "backups");
    }
    object_put(fixture_apply(&f, &(struct meta_command){ .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket = owned }).value, 0);
    quota_check(META_QUOTA_USER, "backup", 2);
    quota_check(META_QUOTA_ACCOUNT, "account", 1);

    class_set(name_of(7), 2);
    class_set(name_of(7), 3);
    (void)steps_take();
    const struct meta_query query = { .type = META_QRY_BUCKETS, .from = META_BUCKETS_BY_CLASS };
    assert_int_equal(meta_buckets_reply_decode(fixture_query(&f, &query), &f.arena, &classes), ERRC_OK);
    assert_int_equal(steps_take(), 4);
    assert_int_equal(classes.count, 3);
    assert_true(classes.buckets[0].class_k == 3 && classes.buckets[1].class_k == 4 && classes.buckets[2].class_k == 8);
}

static void a_surplus_row_of_the_class_index_hides_no_class(void **state)
{
    static const uint8_t key[] = { TABLE_CLASS_BUCKET, 1, 1, 0, 'x' };
    const struct meta_query query = { .type = META_QRY_BUCKETS, .from = META_BUCKETS_BY_CLASS };
    struct meta_buckets_reply classes;
    struct error e = ERROR_INIT;
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    quotas_and_classes_do_not_read_other_buckets(state);
    f.kv->vt->batch_put(batch, slice_of(key, sizeof(key)), slice_str("1"));
    assert_int_equal(f.kv->vt->write(f.kv, batch, &e), ERRC_OK);
    assert_int_equal(meta_buckets_reply_decode(fixture_query(&f, &query), &f.arena, &classes), ERRC_OK);
    assert_true(classes.count > 3); /* the buckets themselves */
    f.kv->vt->batch_clear(batch);
    f.kv->vt->batch_delete(batch, slice_of(key, sizeof(key)));
    assert_int_equal(f.kv->vt->write(f.kv, batch, &e), ERRC_OK);
    f.kv->vt->batch_destroy(batch);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)
    const struct CMUnitTest tests[] = {
        CASE(older_rows_are_added_in_steps_beside_changes),
        CASE(tallies_cost_the_same_for_more_extents_and_survive_a_rebuild),
        CASE(quotas_and_classes_do_not_read_other_buckets),
        CASE(a_surplus_row_of_the_class_index_hides_no_class),
    };
#undef CASE
    return cmocka_run_group_tests(tests, NULL, NULL);
}
