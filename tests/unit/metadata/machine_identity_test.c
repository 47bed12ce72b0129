/* Records of identities: their revision, pages, and that a change of what has changed meanwhile is refused. */
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void level_raise(struct fixture *f)
{
    struct enc value = ENC_INIT;
    enc_uint(&value, 2);
    const struct meta_command cmd = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(META_SETTING_LEVEL), enc_slice(&value) } };
    assert_int_equal(fixture_apply(f, &cmd).outcome, META_OK);
    enc_free(&value);
}

static uint8_t put(struct fixture *f, const char *name, struct slice record, bool check, uint64_t revision)
{
    const struct meta_command cmd = { .type = META_CMD_IDENTITY_PUT,
                                      .identity_put = { slice_str(name), record, record.len == 0, check, revision } };
    return fixture_apply(f, &cmd).outcome;
}

static uint64_t revision_of(struct fixture *f)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_IDENTITIES) };
    struct meta_setting_reply reply;
    assert_int_equal(meta_setting_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    struct dec dec = dec_of(reply.value);
    return reply.outcome == META_OK ? dec_uint(&dec) : 0;
}

static struct meta_identities_reply page(struct fixture *f, struct slice after)
{
    const struct meta_query query = { .type = META_QRY_IDENTITIES, .name = after };
    struct meta_identities_reply reply;
    assert_int_equal(meta_identities_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static void a_change_names_the_revision_that_it_was_made_from(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    level_raise(&f);
    assert_int_equal(revision_of(&f), 0);
    assert_int_equal(put(&f, "user/ann", slice_str("one"), true, 0), META_OK);
    assert_int_equal(revision_of(&f), 1);
    assert_int_equal(put(&f, "user/ann", slice_str("two"), true, 0), META_STALE);
    assert_int_equal(put(&f, "user/bob", SLICE_EMPTY, true, 2), META_STALE);
    assert_int_equal(revision_of(&f), 1);
    assert_true(slice_equal_str(page(&f, SLICE_EMPTY).identities[0].record, "one"));
    assert_int_equal(put(&f, "user/ann", slice_str("two"), false, 0), META_OK); /* without a check: as older programs */
    assert_int_equal(revision_of(&f), 2);
    assert_int_equal(put(&f, "user/ann", SLICE_EMPTY, true, 2), META_OK);
    assert_int_equal(revision_of(&f), 3);
    assert_int_equal(page(&f, SLICE_EMPTY).count, 0);
    fixture_close(&f);
}

/* Voters of an older program would not raise it, and the states must stay the same. */
static void before_level_two_nothing_counts(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f);
    assert_int_equal(put(&f, "user/ann", slice_str("one"), false, 0), META_OK);
    assert_int_equal(revision_of(&f), 0);
    fixture_close(&f);
}

static void pages_hold_what_a_frame_does(void **state)
{
    (void)state;
    enum { RECORDS = 20, BYTES = 250 << 10 };
    struct fixture f;
    struct slice last = SLICE_EMPTY;
    unsigned found = 0, pages = 0;
    char *record = malloc(BYTES);
    fixture_open(&f);
    memset(record, 'r', BYTES);
    for (unsigned i = 0; i < RECORDS; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "user/%02u", i);
        assert_int_equal(put(&f, name, slice_of(record, BYTES), false, 0), META_OK);
    }
    for (struct meta_identities_reply reply = page(&f, last); reply.count > 0; reply = page(&f, last)) {
        for (uint32_t i = 0; i < reply.count; i++, found++) {
            char name[16];
            (void)snprintf(name, sizeof(name), "user/%02u", found);
            assert_true(slice_equal_str(reply.identities[i].access_key, name));
            assert_int_equal(reply.identities[i].record.len, BYTES);
        }
        assert_true(reply.count * BYTES < 4 << 20);
        last = reply.identities[reply.count - 1].access_key;
        pages++;
    }
    assert_int_equal(found, RECORDS);
    assert_true(pages > 1);
    free(record);
    fixture_close(&f);
}

/* Nobody's reading of a lost history fits. */
static void a_rebuilt_history_goes_on_far_above(void **state)
{
    (void)state;
    struct fixture f;
    struct error e = ERROR_INIT;
    fixture_open(&f);
    level_raise(&f);
    assert_int_equal(put(&f, "user/ann", slice_str("one"), true, 0), META_OK);
    fixture_reopen(&f);
    assert_int_equal(revision_of(&f), 1);
    assert_int_equal(machine_rebuilt(f.machine, f.index + 100, 0, &e), ERRC_OK);
    f.index += 100;
    for (uint64_t revision = 0; revision < 100; revision++) {
        assert_int_equal(put(&f, "user/ann", slice_str("two"), true, revision), META_STALE);
    }
    assert_int_equal(put(&f, "user/ann", slice_str("two"), true, revision_of(&f)), META_OK);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_names_the_revision_that_it_was_made_from),
        cmocka_unit_test(before_level_two_nothing_counts),
        cmocka_unit_test(pages_hold_what_a_frame_does),
        cmocka_unit_test(a_rebuilt_history_goes_on_far_above),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
