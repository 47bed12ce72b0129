/* Goal: the copy waits for metadata that is unavailable, but not for a record that it cannot decode. */
#include "features/migration/copy/copy_lane.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static enum errc step_never(struct copy_lane *lane, void *data)
{
    (void)data;
    return lane_error(lane, ERRC_INTERNAL, "the step has run");
}

static uint64_t bucket_create(struct feature_world *world)
{
    META_CALL(call);
    struct enc record = ENC_INIT;
    meta_migration_encode(&record, &(const struct meta_migration){
                                       .phase = META_MIGRATION_LIVE, .remote = slice_str("old"), .source_bucket = slice_str("bucket") });
    const struct meta_document documents[] = { { .kind = META_DOC_ENCRYPTION, .value = slice_str("damaged") },
                                               { .kind = META_DOC_MIGRATION, .value = enc_slice(&record) } };
    const struct meta_bucket bucket = { .name = slice_str("bucket"), .owner = slice_str("owner"), .class_k = 1 };
    const struct meta_command command = { .type = META_CMD_BUCKET_CREATE, .bucket_create = { bucket, 2, documents } };
    assert_int_equal(meta_call_require(&world->process, &command, "the bucket", NULL), ERRC_OK);
    assert_int_equal(meta_call_bucket(&world->process, &call, bucket.name, NULL), ERRC_OK);
    enc_free(&record);
    return call.op.buckets.buckets[0].id;
}

static void an_undecodable_record_is_final(void **state)
{
    struct feature_world *world = *state;
    struct copier copier = { .config.process = &world->process };
    struct lane_crew crew = { .lock = PTHREAD_MUTEX_INITIALIZER };
    struct copy_lane lane = { .copier = &copier, .bucket_id = bucket_create(world), .stops = &crew.stops, .crew = &crew };
    assert_int_equal(copy_lane_attempt(&lane, step_never, NULL), ERRC_INVALID);
    assert_int_equal(copy_lane_persist(&lane, step_never, NULL), ERRC_INVALID);
    assert_non_null(strstr(lane.error.text, "cannot be read"));
    world->failure = ERRC_IO;
    assert_int_equal(copy_lane_attempt(&lane, step_never, NULL), ERRC_TIMEOUT);
    copy_lane_end(&lane);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_undecodable_record_is_final, feature_world_open, feature_world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
