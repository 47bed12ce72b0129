/*
 * Goal: only a current, clean comparison lets a migration finish, and the finish restores exactly the source's lifecycle rules.
 * Method: jobs and rules drawn from a fixed seed.
 */
#include "features/migration/buckets/held_rules.h"
#include "features/migration/buckets/migration_notes.h"
#include "features/migration/copy/migration_proof.h"
#include "features/migration/source/source_count.h"
#include "gateway/s3/documents/s3_documents.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define HOUR_MS UINT64_C(3600000)
#define NOW_MS  (100 * HOUR_MS)

static unsigned draw(unsigned end)
{
    static unsigned seed = 43;
    return (unsigned)rand_r(&seed) % end;
}

static struct job_head job_draw(void)
{
    struct job_head head = { .state = (uint8_t)(JOB_RUNNING + draw(JOB_CANCELED)) };
    head.ended_ms = head.state >= JOB_DONE && draw(4) > 0 ? NOW_MS - draw(48) * HOUR_MS : 0;
    head.counts.results[ROW_CHANGED] = draw(2);
    head.counts.results[ROW_MISSING] = draw(2);
    return head;
}

static void only_a_current_comparison_counts(void **state)
{
    (void)state;
    unsigned verified = 0;
    for (unsigned i = 0; i < 20000; i++) {
        const struct job_head copy = job_draw(), verify = job_draw();
        const struct migration_notes notes = { .copy_job = 2, .verify_job = 1 + 2 * draw(2) };
        const bool is_current = notes.verify_job == 3 && copy.ended_ms != 0 && verify.ended_ms >= NOW_MS - 24 * HOUR_MS;
        const bool is_verified = migration_state_of(META_MIGRATION_LIVE, &notes, &copy, &verify, NOW_MS) == MIGRATION_VERIFIED;
        assert_int_equal(is_verified, is_current && verify.state == JOB_DONE && verify.counts.results[ROW_MISSING] == 0);
        assert_int_not_equal(migration_state_of(META_MIGRATION_LIVE, &notes, &copy, NULL, NOW_MS), MIGRATION_VERIFIED);
        verified += is_verified ? 1 : 0;
    }
    assert_true(verified > 0);
}

/* Some rules have no ID. */
static struct s3_xml_node *rules_draw(struct arena *arena)
{
    struct enc text = ENC_INIT;
    struct s3_xml_node *root;
    enc_format(&text, "<LifecycleConfiguration>");
    for (unsigned rule = 1 + draw(8); rule > 0; rule--) {
        enc_format(&text, "<Rule><Status>%s</Status><Filter/><Expiration><Days>%u</Days></Expiration>", draw(2) ? "Enabled" : "Disabled",
                   rule);
        if (draw(2)) {
            enc_format(&text, "<ID>%u</ID>", rule);
        }
        enc_format(&text, "</Rule>");
    }
    enc_format(&text, "</LifecycleConfiguration>");
    assert_int_equal(s3_document_read_new(arena, enc_slice(&text), text.len, &s3_document_lifecycle, &root, NULL), S3_ERROR_NONE);
    enc_free(&text);
    return root;
}

static void held_rules_come_back_unchanged(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 200; i++) {
        struct enc original = ENC_INIT, stored = ENC_INIT, held = ENC_INIT, restored = ENC_INIT;
        struct arena arena;
        arena_init(&arena, 1u << 20);
        struct s3_xml_node *root = rules_draw(&arena);
        s3_xml_tree_write(&original, root);
        held_rules_disable(root, &stored, &held);
        assert_null(memmem(stored.data, stored.len, "Enabled", strlen("Enabled")));
        assert_int_equal(held_rules_enable(enc_slice(&stored), enc_slice(&held), &restored), held.len > 0);
        assert_non_null(memmem(restored.data, restored.len, original.data, original.len));
        enc_free(&original);
        enc_free(&stored);
        enc_free(&held);
        enc_free(&restored);
        arena_done(&arena);
    }
}

static void a_proof_claims_only_what_the_tally_shows(void **state)
{
    (void)state;
    unsigned counted_rounds = 0;
    for (unsigned round = 0; round < 20000; round++) {
        uint64_t tally[TALLY_END], facts;
        for (unsigned place = 0; place < TALLY_END; place++) {
            tally[place] = draw(3);
        }
        tally[TALLY_FACTS] = PROOF_CROSS_CHECKED;
        if (migration_proof_judge(tally, 2, &facts, NULL) != ERRC_OK) {
            continue;
        }
        assert_int_equal(tally[TALLY_AWAITS_KEY], 0);
        assert_int_equal(tally[TALLY_TAGS_READ] * tally[TALLY_TAGS_NOT_IMPLEMENTED], 0);
        if (tally[TALLY_ROWS] != 2) { /* an older program has compared the rest */
            assert_int_equal(facts, 0);
            continue;
        }
        const bool has_count = tally[TALLY_COUNT_UNIT] != SOURCE_COUNTS_NOTHING;
        const uint64_t listed = tally[tally[TALLY_COUNT_UNIT] == SOURCE_COUNTS_KEYS ? TALLY_KEYS : TALLY_VERSIONS];
        assert_int_equal((facts & PROOF_COUNT_IS_HIGHER) != 0, has_count && tally[TALLY_COUNT_NUMBER] > listed);
        assert_int_equal((facts & PROOF_OWN_COUNT) != 0, has_count && tally[TALLY_COUNT_NUMBER] == listed);
        assert_int_equal((facts & PROOF_TAGS) != 0, tally[TALLY_TAGS_NOT_IMPLEMENTED] == 0);
        assert_int_equal((facts & PROOF_SUMS) != 0, tally[TALLY_WITHOUT_SUM] == 0);
        counted_rounds += (facts & PROOF_OWN_COUNT) != 0;
    }
    assert_true(counted_rounds > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_current_comparison_counts),
        cmocka_unit_test(a_proof_claims_only_what_the_tally_shows),
        cmocka_unit_test(held_rules_come_back_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
