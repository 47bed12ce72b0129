/* Shares of the master key, and holders in memory whose writes end at any point. */
#include "common/secrets/key_holders.h"

#include "common/base/mem.h"
#include "server/cluster/keys/dir_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define HOLDERS 6
#define THRESHOLD 4
#define ALL ((1u << HOLDERS) - 1)

static unsigned bits(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

static void every_subset_opens_or_does_not(void **state)
{
    (void)state;
    for (unsigned threshold = 1; threshold <= 8; threshold++) {
        struct secret_share dealer[8];
        struct secret_share shares[8];
        for (unsigned i = 0; i < threshold; i++) {
            dealer[i].x = (uint8_t)i;
            env_random(env_real(), dealer[i].y, SECRET_SHARE_BYTES);
        }
        for (unsigned i = 0; i < 8; i++) {
            secret_share_at(dealer, threshold, (uint8_t)(1 + 36 * i), &shares[i]);
        }
        for (unsigned set = 1; set < 256; set++) {
            struct secret_share some[8];
            struct secret_share secret;
            unsigned count = 0;
            for (unsigned i = 0; i < 8; i++) {
                some[count] = shares[i];
                count += set >> i & 1;
            }
            secret_share_at(some, count, 0, &secret);
            assert_int_equal(memcmp(secret.y, dealer[0].y, SECRET_SHARE_BYTES) == 0, count >= threshold);
        }
    }
}

/* With two of three shares known, each value of the third gives another secret. */
static void too_few_shares_fit_every_secret(void **state)
{
    struct secret_share points[3] = { { 2, { 0x5a } }, { 7, { 0xc3 } }, { 255, { 0 } } };
    bool seen[256] = { false };
    (void)state;
    for (unsigned y = 0; y < 256; y++) {
        struct secret_share secret;
        points[2].y[0] = (uint8_t)y;
        secret_share_at(points, 3, 0, &secret);
        assert_false(seen[secret.y[0]]);
        seen[secret.y[0]] = true;
    }
}

static void the_threshold_never_locks_out(void **state)
{
    (void)state;
    for (unsigned count = 1; count <= 64; count++) {
        for (unsigned k = 1; k <= count; k++) {
            for (unsigned m = 0; k + m <= count; m++) {
                unsigned threshold = dir_keys_threshold(k, m, count, count);
                assert_true(threshold >= 1 && threshold <= k && threshold + m <= count && threshold <= count / 2 + 1);
            }
        }
    }
    assert_int_equal(dir_keys_threshold(4, 2, 6, 6), 4);
    assert_int_equal(dir_keys_threshold(4, 2, 6, 5), 3); /* three of five that took part last start it */
    assert_int_equal(dir_keys_threshold(4, 2, 24, 20), 4);
    assert_int_equal(dir_keys_threshold(8, 4, 12, 12), 7);
}

/* ---- holders ---- */

struct disks {
    struct credentials credentials;
    struct sealed_credentials files[HOLDERS];
    unsigned places[HOLDERS]; /* of the holders at hand */
    unsigned writes_left;     /* then the process is dead */
};

static enum errc disk_write(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX];
    struct disks *disks = holders->data;
    if (disks->writes_left == 0) {
        return error_set(e, ERRC_IO, "dead");
    }
    disks->writes_left--;
    (void)sealed_credentials_print(file, text);
    return sealed_credentials_parse(text, "written", &disks->files[disks->places[index]], e);
}

/* first: the order in which the disks are given changes from start to start. */
static struct key_holders *holders_of(struct disks *disks, unsigned set, unsigned first)
{
    struct key_holders *holders = key_holders_create(env_real(), disks->credentials.cluster);
    holders->write = disk_write;
    holders->data = disks;
    for (unsigned i = 0; i < HOLDERS; i++) {
        unsigned place = (first + i) % HOLDERS;
        if ((set >> place & 1) != 0) {
            disks->places[holders->count] = place;
            holders->of[holders->count++].file = disks->files[place];
        }
    }
    return holders;
}

static bool opens(struct disks *disks, unsigned set)
{
    struct credentials found;
    struct key_holders *holders = holders_of(disks, set, 0);
    bool opened = key_holders_open(holders, &found);
    key_holders_destroy(holders);
    return opened && memcmp(found.cluster_secret, disks->credentials.cluster_secret, CLUSTER_SECRET_BYTES) == 0;
}

static void any_two_may_be_missing(struct disks *disks)
{
    for (unsigned set = 0; set <= ALL; set++) {
        assert_true(bits(set) != THRESHOLD || opens(disks, set));
    }
}

static struct key_standing settle(struct disks *disks, unsigned set, unsigned first, bool rotates, unsigned writes)
{
    struct key_standing standing;
    struct key_holders *holders = holders_of(disks, set, first);
    const struct key_plan plan = { .threshold = dir_keys_threshold(THRESHOLD, 2, HOLDERS, bits(set)), .is_whole = set == ALL,
                                   .rotates = rotates && set == ALL };
    disks->writes_left = writes;
    enum errc rc = key_holders_settle(holders, &disks->credentials, &plan, &standing, NULL);
    assert_true(rc == ERRC_OK || disks->writes_left == 0);
    key_holders_destroy(holders);
    return standing;
}

static void ends_well(struct disks *disks)
{
    struct key_standing standing = settle(disks, ALL, 0, false, 100);
    assert_true(standing.is_settled && standing.threshold == THRESHOLD && standing.current == HOLDERS && standing.in_clear == 0);
    for (unsigned set = 0; set <= ALL; set++) {
        assert_int_equal(opens(disks, set), bits(set) >= THRESHOLD);
    }
}

static struct disks *disks_in_clear(void)
{
    struct disks *disks = mem_zalloc(sizeof(*disks));
    credentials_generate(env_real(), (struct cluster_id){ { 1 } }, &disks->credentials);
    for (unsigned i = 0; i < HOLDERS; i++) {
        disks->files[i] =
            (struct sealed_credentials){ .cluster = disks->credentials.cluster, .is_clear = true, .clear = disks->credentials };
    }
    return disks;
}

/* From files in clear, and from shares: a crash at every write, and at every write of the start after it. */
static void two_crashes_in_a_row(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 2 * 12 * 12; run++) {
        struct disks *disks = disks_in_clear();
        if (run % 2 == 1) {
            (void)settle(disks, ALL, 0, false, 100);
        }
        (void)settle(disks, ALL, 0, true, run / 2 % 12);
        (void)settle(disks, ALL, 4, false, run / 2 / 12);
        any_two_may_be_missing(disks);
        mem_free(disks);
    }
}

/* Starts with any two away, in any order, that rotate or not and end at any write; and disks that are replaced by empty ones. */
static void a_long_life(void **state)
{
    uint64_t seed = 25;
    struct disks *disks = disks_in_clear();
    (void)state;
    for (unsigned step = 0; step < 400; step++) {
        seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        unsigned dice = (unsigned)(seed >> 33);
        unsigned set = ALL & ~(1u << dice % 9) & ~(1u << dice / 9 % 9);
        if (dice / 81 % 8 == 0 && (set & 1) != 0 && bits(set) > THRESHOLD) {
            disks->files[0] = (struct sealed_credentials){ .seal_count = 0 };
            (void)settle(disks, set, dice / 648 % HOLDERS, false, 100);
        } else {
            (void)settle(disks, set, dice / 648 % HOLDERS, dice / 4096 % 2 == 0, dice / 8192 % 16);
        }
        any_two_may_be_missing(disks);
    }
    ends_well(disks);
    mem_free(disks);
}

static void a_wrong_or_copied_share_is_left_out_and_mended(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 2 * HOLDERS; run++) {
        struct disks *disks = disks_in_clear();
        (void)settle(disks, ALL, 0, false, 100);
        if (run < HOLDERS) {
            disks->files[run].seals[0].share.y[run] ^= 1;
        } else {
            disks->files[run - HOLDERS] = disks->files[(run + 1) % HOLDERS];
        }
        assert_true(opens(disks, ALL));
        ends_well(disks);
        mem_free(disks);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_subset_opens_or_does_not), cmocka_unit_test(too_few_shares_fit_every_secret),
        cmocka_unit_test(the_threshold_never_locks_out),  cmocka_unit_test(two_crashes_in_a_row),
        cmocka_unit_test(a_long_life),                    cmocka_unit_test(a_wrong_or_copied_share_is_left_out_and_mended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
