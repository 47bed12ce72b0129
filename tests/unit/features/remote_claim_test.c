/*
 * Goal: every use of a remote is closed to tenants' rules, in both orders, and is found in the record that its feature stores.
 * Method: walks the table of uses with seeded places.
 */
#include "common/base/storage_class.h"
#include "features/backup/remote_schedule.h"
#include "features/remote/pool/claim_list.h"
#include "features/replication/bucket/site_state.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct remote_claim claim_draw(enum remote_use use, const char *holder, uint64_t *random)
{
    static const char *const words[] = { "one", "two" }, *const prefixes[] = { "", "a/", "a/b/", "c/" };
    struct remote_claim claim = { .use = use, .holder = slice_str(holder), .service = slice_str(words[fixture_random(random) % 2]) };
    if (use != REMOTE_USE_SITE) {
        claim.bucket = slice_str(words[fixture_random(random) % 2]);
        claim.prefix = slice_str(prefixes[fixture_random(random) % 4]);
    }
    return claim;
}

static void every_use_is_closed_to_tenants(void **state)
{
    (void)state;
    uint64_t random = 93;
    for (enum remote_use use = 0; use < REMOTE_USE_COUNT; use++) {
        assert_non_null(remote_uses[use].noun);
        assert_non_null(remote_uses[use].release);
        for (unsigned round = 0; round < 200 && use != REMOTE_USE_ROOT_RULES && use != REMOTE_USE_TENANT_RULES; round++) {
            const struct remote_claim claim = claim_draw(use, "x", &random), rules = claim_draw(REMOTE_USE_TENANT_RULES, "y", &random);
            const bool is_namesake = slice_equal(claim.bucket, rules.bucket);
            enum remote_clash wanted = is_namesake ? REMOTE_CLASH_POSSIBLE : REMOTE_CLASH_NONE;
            if (slice_equal(claim.service, rules.service) && (is_namesake || use == REMOTE_USE_SITE)) {
                wanted = REMOTE_CLASH_CERTAIN;
            }
            assert_non_null(remote_uses[use].pause);
            assert_int_equal(remote_claim_clash(&rules, &claim), wanted);
            assert_int_equal(remote_claim_clash(&claim, &rules), wanted);
        }
    }
}

static void writers_never_share_a_folder(void **state)
{
    (void)state;
    uint64_t random = 93;
    for (enum remote_use use = 0; use < REMOTE_USE_COUNT; use++) {
        for (enum remote_use held_use = 0; remote_uses[use].writes && held_use < REMOTE_USE_COUNT; held_use++) {
            const struct remote_claim wanted = claim_draw(use, "x", &random);
            struct remote_claim held = wanted;
            held.use = held_use;
            assert_int_equal(remote_claim_clash(&wanted, &held) == REMOTE_CLASH_CERTAIN, held_use != use && held_use != REMOTE_USE_SITE);
            held.bucket = slice_str("elsewhere");
            assert_int_equal(remote_claim_clash(&wanted, &held), REMOTE_CLASH_NONE);
        }
    }
}

static enum errc setting_take(struct remote_claims *claims, const char *name, struct enc *value)
{
    unsigned index = 0;
    while (strcmp(remote_claims_setting(index), name) != 0) {
        index++;
    }
    const enum errc rc = remote_claims_take_setting(claims, index, enc_slice(value));
    enc_free(value);
    return rc;
}

/* REMOTE_USE_COUNT: nothing is in the way. */
static enum remote_use obstacle_of(const struct remote_claims *claims, const char *remote, const char *bucket)
{
    char service[REMOTE_SERVICE_BYTES];
    const struct remote_claim rules = { .use = REMOTE_USE_TENANT_RULES,
                                        .bucket = slice_str(bucket),
                                        .service = remote_claims_service(claims, slice_str(remote), service) };
    const struct remote_claim *obstacle = remote_claims_obstacle(claims, &rules);
    return obstacle != NULL ? obstacle->use : REMOTE_USE_COUNT;
}

static void stored_records_are_claims(void **state)
{
    (void)state;
    CLAIM_LIST(claims);
    struct enc value = ENC_INIT;
    struct storage_classes classes = { .count = 0 };
    struct target remotes[] = { { .name = slice_str("far"), .place = slice_str("https://far.example") },
                                { .name = slice_str("site"), .place = slice_str("https://site.example") },
                                { .name = slice_str("twin"), .place = slice_str("http://FAR.example:80/") } };
    target_list_encode(&value, &(struct target_list){ .count = 3, .targets = remotes });
    assert_int_equal(setting_take(&claims, REMOTES_SETTING, &value), ERRC_OK);
    assert_int_equal(
        storage_classes_set_tier(&classes, slice_str("COLD"), &(struct storage_tier){ .id = 1, .remote = "far", .bucket = "t" }), ERRC_OK);
    storage_classes_encode(&value, &classes);
    assert_int_equal(setting_take(&claims, STORAGE_CLASSES_SETTING, &value), ERRC_OK);
    enc_format(&value, "{\"remote\":\"far\",\"bucket\":\"b\",\"prefix\":\"p/\",\"every_seconds\":1}");
    assert_int_equal(setting_take(&claims, SETTING_BACKUP_SCHEDULE, &value), ERRC_OK);
    site_state_encode(&value, &(struct site_state){ .role = META_SITE_FIRST, .since_ms = 1 << 30, .remote = "site", .epoch = 2 });
    assert_int_equal(setting_take(&claims, META_SETTING_SITE, &value), ERRC_OK);

    assert_int_equal(obstacle_of(&claims, "twin", "t"), REMOTE_USE_TIER);
    assert_int_equal(obstacle_of(&claims, "twin", "b"), REMOTE_USE_BACKUP);
    assert_int_equal(obstacle_of(&claims, "site", "any"), REMOTE_USE_SITE);
    assert_int_equal(obstacle_of(&claims, "twin", "any"), REMOTE_USE_COUNT);
}

static void an_unreadable_record_is_not_empty(void **state)
{
    (void)state;
    for (unsigned index = 0; index < REMOTE_CLAIM_SETTINGS; index++) {
        CLAIM_LIST(claims);
        assert_int_equal(remote_claims_take_setting(&claims, index, SLICE_EMPTY), ERRC_OK);
        assert_int_not_equal(remote_claims_take_setting(&claims, index, slice_str("damaged")), ERRC_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_use_is_closed_to_tenants),
        cmocka_unit_test(writers_never_share_a_folder),
        cmocka_unit_test(stored_records_are_claims),
        cmocka_unit_test(an_unreadable_record_is_not_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
