/* Goal: whichever drives are stale or missing, an answer is the last acknowledged state of the key, or there is none. */
#include "features/migration/disks/version_quorum.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ROUNDS  20000
#define CHANGES 6

/* The null version on one drive. A time of 0 says that the drive has none. */
struct copy {
    uint64_t mtime_ns, tags;
};

struct set {
    unsigned count, data_count;
    struct copy copies[XL_SET_DRIVES_MAX], truth;
};

/* One fixed minority of drives is away at times, as many as the write quorum allows. */
static void history_write(struct set *set, uint64_t *random)
{
    const unsigned parity_count = set->count - set->data_count, away_max = parity_count - (parity_count == set->data_count);
    for (uint64_t change = 1; change <= CHANGES; change++) {
        const uint64_t kind = fixture_random(random) % 3;
        if (kind == 0) {
            set->truth = (struct copy){ .mtime_ns = 0 };
        } else if (kind == 1 || set->truth.mtime_ns == 0) {
            set->truth = (struct copy){ .mtime_ns = change };
        } else {
            set->truth.tags = change;
        }
        for (unsigned drive = 0; drive < set->count; drive++) {
            if (drive >= away_max || fixture_random(random) % 2 == 0) {
                set->copies[drive] = set->truth;
            }
        }
    }
}

static bool set_judge(const struct set *set, uint64_t missing_mask, struct enc *agreed)
{
    struct version_vote votes[XL_SET_DRIVES_MAX];
    struct set_votes cast = { .votes = votes, .drive_count = set->count };
    for (unsigned drive = 0; drive < set->count; drive++) {
        const struct copy *copy = &set->copies[drive];
        const struct xl_version version = { .mtime_ns = copy->mtime_ns,
                                            .data_count = (uint8_t)set->data_count,
                                            .stored_bytes = copy->tags };
        if ((missing_mask >> drive & 1) != 0) {
            cast.unknown_count++;
        } else if (copy->mtime_ns != 0) {
            votes[cast.vote_count++] = (struct version_vote){ .version = version, .signature = copy->tags, .drive = drive };
        }
    }
    enc_reset(agreed);
    return version_quorum_judge(&cast, agreed);
}

static void an_answer_is_the_acknowledged_state(void **state)
{
    (void)state;
    uint64_t random = 96;
    unsigned doubt_count = 0;
    struct enc agreed = ENC_INIT;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct set set = { .count = 1 + (unsigned)(fixture_random(&random) % XL_SET_DRIVES_MAX) };
        set.data_count = set.count - (unsigned)(fixture_random(&random) % (set.count / 2 + 1));
        history_write(&set, &random);
        const uint64_t some = fixture_random(&random), missing_mask = round % 4 == 0 ? 0 : some & fixture_random(&random);
        if (!set_judge(&set, missing_mask, &agreed)) {
            assert_true(missing_mask != 0);
            doubt_count++;
            continue;
        }
        struct agreed_version *versions = (void *)agreed.data;
        const size_t count = version_quorum_order(versions, agreed.len / sizeof(*versions));
        assert_int_equal(count, set.truth.mtime_ns != 0);
        if (count > 0) {
            assert_int_equal(versions->version.mtime_ns, set.truth.mtime_ns);
            assert_int_equal(versions->version.stored_bytes, set.truth.tags);
        }
    }
    assert_in_range(doubt_count, 1, ROUNDS / 2);
    enc_free(&agreed);
}

static void a_drive_that_repeats_a_version_has_one_vote(void **state)
{
    (void)state;
    const struct version_vote vote = { .version = { .mtime_ns = 1, .data_count = 2 } };
    struct version_vote votes[] = { vote, vote };
    struct enc agreed = ENC_INIT;
    assert_true(version_quorum_judge(&(const struct set_votes){ .votes = votes, .vote_count = 2, .drive_count = 4 }, &agreed));
    assert_int_equal(agreed.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_answer_is_the_acknowledged_state),
        cmocka_unit_test(a_drive_that_repeats_a_version_has_one_vote),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
