/* Seeded properties of what a recovery relies on: its file, the CA bundle, the address book, key copies and the status's advice. */
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "features/kms/key_copy_set.h"
#include "server/admin/cluster/status_advice.h"
#include "server/datadir/authority_bundle.h"
#include "server/datadir/recovery_file.h"
#include "server/datadir/voter_book.h"
#include "tests/sim/lib/env_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ROUNDS 2000
#define NOW_S  1800000000

static int sim_begin(void **state)
{
    *state = env_sim_create(36, 1u << 20);
    return 0;
}

static int sim_end(void **state)
{
    env_sim_destroy(*state);
    return 0;
}

static unsigned draw(void **state, size_t bound)
{
    return (unsigned)(env_sim_random(*state) % bound);
}

static void file_make(void **state, struct recovery_file *ret)
{
    const struct cluster_id cluster = { { 7 } };
    char *key = NULL;
    char *authority = NULL;
    memset(ret, 0, sizeof(*ret));
    credentials_generate(env_sim_env(*state), cluster, &ret->credentials);
    assert_int_equal(certificate_key_create(&key, NULL), ERRC_OK);
    assert_int_equal(certificate_ca_create(key, cluster, NOW_S, NOW_S + AUTHORITY_LIFE_S, &authority, NULL), ERRC_OK);
    (void)snprintf(ret->ca_key_pem, sizeof(ret->ca_key_pem), "%s", key);
    (void)snprintf(ret->ca_pem, sizeof(ret->ca_pem), "%s", authority);
    certificate_key_free(key);
    mem_free(authority);
}

static void a_damaged_file_is_refused_or_says_the_same(void **state)
{
    struct recovery_file file;
    char intact[TEXT_FILE_BYTES_MAX];
    char text[TEXT_FILE_BYTES_MAX];
    file_make(state, &file);
    const size_t len = recovery_file_print(&file, intact);
    assert_int_equal(recovery_file_parse(intact, "the-name", &file, NULL), ERRC_OK);
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct error e = ERROR_INIT;
        memcpy(text, intact, len + 1);
        text[draw(state, len)] = (char)(round % 4 == 0 ? 0 : draw(state, 128));
        if (recovery_file_parse(text, "the-name", &file, &e) != ERRC_OK) {
            assert_non_null(strstr(e.text, "the-name"));
            continue;
        }
        (void)recovery_file_print(&file, text);
        assert_string_equal(text, intact);
    }
}

static void one_file_fits_every_step_of_every_rotation(void **state)
{
    struct recovery_file file;
    struct recovery_file other;
    file_make(state, &file);
    file_make(state, &other);
    const struct authority_secret secret = { file.ca_key_pem, &file.credentials };
    char *pem = mem_strdup(file.ca_pem);
    for (uint32_t step = 1; step <= 3 * AUTHORITY_PHASE_COUNT; step++) {
        struct authority_bundle bundle;
        char *next = NULL;
        char *key_pem = NULL;
        assert_int_equal(authority_bundle_advance(pem, secret, NOW_S, &next, NULL), ERRC_OK);
        mem_free(pem);
        pem = next;
        assert_int_equal(authority_bundle_parse(pem, &bundle, NULL), ERRC_OK);
        assert_int_equal(bundle.step, step);
        assert_int_equal(authority_key(secret, bundle.issuer, &key_pem, NULL), ERRC_OK);
        assert_int_equal(certificate_key_fits(pem, key_pem, NULL), ERRC_OK);
        certificate_key_free(key_pem);
        assert_true(authority_bundle_is_genuine(pem, secret));
        assert_false(authority_bundle_is_genuine(pem, (struct authority_secret){ other.ca_key_pem, &file.credentials }));
        assert_false(authority_bundle_is_genuine(pem, (struct authority_secret){ file.ca_key_pem, &other.credentials }));
    }
    mem_free(pem);
}

static void what_a_voter_has_just_said_beats_hearsay(void **state)
{
    struct voter_book book = { 0 };
    for (uint64_t round = 0; round < ROUNDS; round++) {
        const uint64_t now_ns = round * VOTER_BOOK_CONFIRMED_NS / 4;
        const struct node_id node = { { (uint8_t)draw(state, (size_t)3 * CLUSTER_VOTERS_MAX) } };
        const struct cluster_voter own = { node, slice_str(draw(state, 2) == 0 ? "here:1" : "there:1") };
        const struct cluster_voter hearsay[] = { { { { 0xff } }, slice_str("speaker:1") }, { node, slice_str("old:1") } };
        (void)voter_book_learn(&book, hearsay, 1, VOTER_SOURCE_GREETING, now_ns);
        (void)voter_book_learn(&book, &own, 1, VOTER_SOURCE_GREETING, now_ns);
        const enum voter_source usual = draw(state, 2) == 0 ? VOTER_SOURCE_FOLLOWER : VOTER_SOURCE_GREETING;
        (void)voter_book_learn(&book, hearsay, 2, round % 100 == 0 ? VOTER_SOURCE_LEADER : usual, now_ns + 1);
        assert_true(slice_equal_str(own.address, voter_book_address(&book, node)));
    }
}

static void the_newest_copy_of_a_key_wins_in_any_order(void **state)
{
    static const char names[] = "abcdefgh";
    uint64_t newest[sizeof(names)] = { 0 };
    struct key_copy_set set = { 0 };
    for (unsigned round = 0; round < ROUNDS; round++) {
        const unsigned key = draw(state, strlen(names));
        const uint64_t revision = 1 + draw(state, round + 10);
        const struct key_copy copy = { slice_of(&names[key], 1), revision, slice_of(names, revision % 3) }; /* some are destroyed */
        key_copy_set_add(&set, &copy);
        newest[key] = revision > newest[key] ? revision : newest[key];
        assert_int_equal(key_copy_set_find(&set, copy.name)->revision, newest[key]);
        assert_int_equal(key_copy_set_find(&set, copy.name)->record.len, newest[key] % 3);
    }
    key_copy_set_free(&set);
}

static void only_problems_change_the_state(void **state)
{
    static const struct {
        const char *fields;
        bool is_problem;
    } conditions[] = {
        { "{\"writes_refused\":\"full\"}", true },
        { "{\"code_unwritable\":\"8+4\"}", true },
        { "{\"key_services_failing\":[{}]}", true },
        { "{\"clocks_off\":[{\"seconds\":-900}]}", true },
        { "{\"gateways_running\":0}", true },
        { "{\"stripes_by_strength\":{\"unreadable\":1}}", true },
        { "{\"degraded_stripes\":5}", true },
        { "{\"voters_troubled\":[{\"condition\":\"offline\"}]}", true },
        { "{\"voters_troubled\":[{\"condition\":\"behind\"}]}", true },
        { "{\"voters_troubled\":[{\"condition\":\"stalled\"}]}", true },
        { "{\"voters_troubled\":[{\"condition\":\"full\"}]}", true },
        { "{\"clones\":[{\"name\":\"m\"}]}", true },
        { "{\"disks_duplicated\":[{\"node\":\"m\"}]}", true },
        { "{\"disks_in_doubt\":1}", true },
        { "{\"crowded_stripes\":1}", true },
        { "{\"machine_shortage\":{\"full\":2}}", true },
        { "{\"failing_gateways\":[{\"name\":\"g\"}]}", true },
        { "{\"failing_links\":[{\"state\":\"slow\"},{\"state\":\"unstable\"}]}", false },
        { "{\"disks_slow\":[{\"path\":\"/d\"}]}", false },
        { "{\"narrow_stripes\":1}", false },
        { "{\"durability_rule\":\"disk\"}", false },
        { "{\"exempt_schemes\":[{\"reason\":\"layout\"}]}", false },
        { "{\"tolerance_basis\":{\"stripes\":{\"machines\":0}}}", false },
        { "{\"recovery_file_exported\":false}", false },
        { "{\"disks_away\":[{\"path\":\"/d\"}]}", false },
        { "{\"repair_paused\":true}", false },
        { "{\"ca\":{\"days_left\":3}}", false },
        { "{\"needs_salvage\":true}", false },
        { "{\"disks_refused\":4}", false },
        { "{\"process_limit\":\"the limit is reached\"}", false },
    };
    for (unsigned round = 0; round < ROUNDS; round++) {
        json_t *status = json_pack("{s:s,s:{},s:i,s:i,s:b}", "state", "ok", "links", "versions", 1, "gateways_running", 1,
                                   "recovery_file_exported", true);
        const unsigned count = draw(state, 4);
        bool has_problem = false;
        for (unsigned i = 0; i < count; i++) {
            const unsigned chosen = draw(state, sizeof(conditions) / sizeof(conditions[0]));
            assert_int_equal(json_object_update_new(status, json_loads(conditions[chosen].fields, 0, NULL)), 0);
            has_problem = has_problem || conditions[chosen].is_problem;
        }
        status_advice_add(status);
        const size_t problems = json_array_size(json_object_get(status, "problems"));
        assert_string_equal(json_string_value(json_object_get(status, "state")), has_problem ? "degraded" : "ok");
        assert_int_equal(problems > 0, has_problem);
        assert_int_equal(problems + json_array_size(json_object_get(status, "notices")) > 0, count > 0);
        json_decref(status);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_file_is_refused_or_says_the_same),
        cmocka_unit_test(one_file_fits_every_step_of_every_rotation),
        cmocka_unit_test(what_a_voter_has_just_said_beats_hearsay),
        cmocka_unit_test(the_newest_copy_of_a_key_wins_in_any_order),
        cmocka_unit_test(only_problems_change_the_state),
    };
    return cmocka_run_group_tests(tests, sim_begin, sim_end);
}
