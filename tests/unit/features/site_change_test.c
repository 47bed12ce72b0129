/* How an item differs between two sites: the words, and over seeded histories, which site is named and what counts as a revocation. */
#include "features/replication/site/site_change.h"
#include "features/replication/site/site_decision.h"
#include "gateway/access/identity_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEED_COUNT 2000
#define RECORD     "user/app"

/* A user is a set of these. */
enum { KEY_A = 1, KEY_B = 2, POLICY = 4, GROUP = 8, INLINE = 16, DISABLED = 32, USER_END = 64, UNREADABLE = USER_END, ABSENT };

static const struct site_place identities = { .scope = SITE_IDENTITIES };

static void user_encode(unsigned user, struct enc *text)
{
    static const uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    if (user == UNREADABLE) {
        return;
    }
    struct identity identity = { .kind = IDENTITY_USER,
                                 .name = slice_str("app"),
                                 .id = slice_str("AIDAAAAAAAAAAAAAAAAA"),
                                 .account = slice_str(ACCOUNT_ROOT),
                                 .disabled = (user & DISABLED) != 0,
                                 .attached_count = (user & POLICY) != 0,
                                 .attached = { slice_str("readwrite") },
                                 .group_count = (user & GROUP) != 0,
                                 .groups = { slice_str("team") },
                                 .inline_count = (user & INLINE) != 0,
                                 .inlines = { { .name = slice_str("own"), .text = slice_str("{}") } } };
    for (unsigned bit = KEY_A; bit <= KEY_B; bit++) {
        if ((user & bit) != 0) {
            identity.keys[identity.key_count++] =
                (struct identity_key){ .access_key = slice_str(bit == KEY_A ? "KEYA" : "KEYB"), .secret_key = slice_str("a secret key") };
        }
    }
    struct enc box = ENC_INIT;
    assert_int_equal(identity_record_seal(&identity, key, nonce, &box), ERRC_OK);
    assert_int_equal(sealed_box_open(key, slice_str(RECORD), enc_slice(&box), text), ERRC_OK);
    enc_free(&box);
}

/* Either output may be NULL. */
static void user_append(unsigned user, struct enc *parts, struct enc *baseline)
{
    if (user == ABSENT) {
        return;
    }
    struct enc text = ENC_INIT;
    user_encode(user, &text);
    const struct site_item item = { .name = slice_str(RECORD), .value = enc_slice(&text) };
    if (parts != NULL) {
        site_parts_encode(parts, SITE_IDENTITIES, &item);
    }
    if (baseline != NULL) {
        site_baseline_append(baseline, &identities, &item);
    }
    enc_free(&text);
}

struct verdict {
    unsigned made[SITE_ORIGIN_BOTH + 1], revocations;
    char last_text[100];
};

static struct verdict compare(unsigned before, unsigned here, unsigned there, bool has_baseline)
{
    struct enc here_parts = ENC_INIT, there_parts = ENC_INIT, entries = ENC_INIT, text = ENC_INIT;
    user_append(before, NULL, &entries);
    user_append(here, &here_parts, NULL);
    user_append(there, &there_parts, NULL);
    const struct slice baseline = enc_slice(&entries);
    const struct site_change_query query = { &identities, slice_str(RECORD), enc_slice(&here_parts), enc_slice(&there_parts),
                                             has_baseline ? &baseline : NULL };
    struct site_change changes[SITE_CHANGES_MAX];
    struct verdict verdict = { .revocations = 0 };
    const size_t count = site_changes_find(&query, changes);
    for (size_t i = 0; i < count; i++) {
        verdict.made[changes[i].origin]++;
        verdict.revocations += changes[i].is_revocation;
    }
    if (count > 0) {
        site_change_describe(&text, &changes[count - 1], "user app");
        assert_true(text.len < sizeof(verdict.last_text));
        memcpy(verdict.last_text, text.data, text.len);
    }
    enc_free(&here_parts);
    enc_free(&there_parts);
    enc_free(&entries);
    enc_free(&text);
    return verdict;
}

static void each_change_is_named(void **state)
{
    (void)state;
    static const struct {
        unsigned before, here, there;
        bool has_baseline;
        const char *text;
        unsigned revocations;
    } rows[] = {
        { KEY_A, 0, KEY_A, true, "key KEYA of user app was deleted here", 1 },
        { 0, 0, KEY_A, true, "key KEYA of user app was created there", 0 },
        { KEY_A, 0, KEY_A, false, "key KEYA of user app was either deleted here or created there", 0 },
        { 0, DISABLED, 0, true, "user app was disabled here", 1 },
        { DISABLED, DISABLED, 0, true, "user app was enabled there", 0 },
        { INLINE, 0, INLINE, true, "inline policy own of user app was removed here", 1 },
        { KEY_A, ABSENT, KEY_A | KEY_B, true, "user app was deleted here", 1 },
        { ABSENT, ABSENT, KEY_A, true, "user app was created there", 0 },
        { KEY_A, UNREADABLE, KEY_A, true, "", 0 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const struct verdict verdict = compare(rows[i].before, rows[i].here, rows[i].there, rows[i].has_baseline);
        assert_string_equal(verdict.last_text, rows[i].text);
        assert_int_equal(verdict.revocations, rows[i].revocations);
    }
}

static void only_access_that_was_taken_away_here_is_revoked(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEED_COUNT; seed++) {
        const uint64_t random = seed * UINT64_C(0x9e3779b97f4a7c15);
        const unsigned before = (random >> 40) % USER_END, here = (random >> 48) % USER_END, there = (random >> 56) % USER_END;
        const unsigned made_here = (here ^ there) & (here ^ before), made_there = (here ^ there) & (there ^ before);
        const unsigned revoked = made_here & (before ^ DISABLED);
        const struct verdict known = compare(before, here, there, true), unknown = compare(before, here, there, false);
        if (known.made[SITE_ORIGIN_HERE] != (unsigned)__builtin_popcount(made_here) ||
            known.made[SITE_ORIGIN_THERE] != (unsigned)__builtin_popcount(made_there) ||
            known.revocations != (unsigned)__builtin_popcount(revoked) ||
            unknown.made[SITE_ORIGIN_UNKNOWN] != (unsigned)__builtin_popcount(here ^ there) || unknown.revocations != 0) {
            fail_msg("seed %llu: before %u, here %u, there %u", (unsigned long long)seed, before, here, there);
        }
    }
}

/* What a restored site lacks was lost, not revoked. */
static void a_site_that_went_back_has_no_baseline(void **state)
{
    (void)state;
    assert_true(site_baseline_is_common(9, 9, 9));
    assert_true(site_baseline_is_common(9, 9, 8));
    assert_false(site_baseline_is_common(9, 9, 7));
    assert_false(site_baseline_is_common(1, 1, 0));
    assert_false(site_baseline_is_common(9, 0, 9));
    assert_false(site_baseline_is_common(9, 12, 9));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_named),
        cmocka_unit_test(only_access_that_was_taken_away_here_is_revoked),
        cmocka_unit_test(a_site_that_went_back_has_no_baseline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
