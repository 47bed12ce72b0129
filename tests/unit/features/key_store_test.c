/* The store of KMS records, as two processes see it. */
#include "features/kms/kms_store.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NAME KMS_SERVICE_RECORDS "vault"

static bool count_up(struct kms_change *change)
{
    return json_object_set_new(change->json, "count", json_integer((json_int_t)kms_number(change->json, "count") + 1)) == 0;
}

static bool change_make(struct kms_store *store)
{
    struct kms_fault fault;
    return kms_change_make(store, &(struct kms_change){ .name = NAME, .decide = count_up, .fault = &fault });
}

static void count_expect(struct kms_store *store, enum kms_how how, enum kms_got got, uint64_t count)
{
    struct kms_record *record = NULL;
    struct kms_fault fault;
    assert_int_equal(kms_store_get(store, NAME, how, &record, &fault), got);
    assert_int_equal(record != NULL ? kms_number(record->json, "count") : 0, count);
    kms_record_unref(record);
}

static void store_end(struct kms_store *store)
{
    kms_store_drain(store);
    kms_store_destroy(store);
}

static void a_writer_sees_its_change_at_once(void **state)
{
    struct feature_world *world = *state;
    struct kms_store *store = kms_store_create(&world->process);
    for (uint64_t count = 0; count < 3; count++) {
        count_expect(store, KMS_LEASED, KMS_GOT, count);
        assert_true(change_make(store));
    }
    store_end(store);
}

static void no_record_outlives_its_lease(void **state)
{
    struct feature_world *world = *state;
    struct kms_store *writer = kms_store_create(&world->process);
    struct kms_store *reader = kms_store_create(&world->process);
    assert_true(change_make(writer));
    count_expect(reader, KMS_LEASED, KMS_GOT, 1);
    assert_true(change_make(writer));
    count_expect(reader, KMS_KNOWN, KMS_GOT, 1);
    world->env.now_ns += KMS_LEASE_MS * UINT64_C(1000000);
    count_expect(reader, KMS_KNOWN, KMS_MUST_WAIT, 0);
    world->failure = ERRC_UNAVAILABLE;
    count_expect(reader, KMS_LEASED, KMS_FAILED, 0);
    assert_false(change_make(writer));
    world->failure = ERRC_OK;
    count_expect(reader, KMS_LEASED, KMS_GOT, 2);
    store_end(reader);
    store_end(writer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_writer_sees_its_change_at_once, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(no_record_outlives_its_lease, feature_world_open, feature_world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
