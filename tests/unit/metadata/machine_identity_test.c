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

/* ---- the index. A term is sixteen of one letter ---- */

static struct slice terms_of(struct fixture *f, const char *letters)
{
    uint8_t *terms = arena_alloc(&f->arena, strlen(letters) * META_IDENTITY_TERM_BYTES + 1);
    for (size_t i = 0; letters[i] != '\0'; i++) {
        memset(terms + i * META_IDENTITY_TERM_BYTES, letters[i], META_IDENTITY_TERM_BYTES);
    }
    return slice_of(terms, strlen(letters) * META_IDENTITY_TERM_BYTES);
}

static uint8_t step(struct fixture *f, enum meta_identity_step which, const char *name, const char *letters, const char *replaces)
{
    const struct meta_command cmd = {
        .type = META_CMD_IDENTITY_SET,
        .identity_set = { (uint8_t)which, slice_str(name), slice_str(which == META_IDENTITY_PUT ? "record" : ""), slice_str(replaces),
                          (uint32_t)strlen(letters), terms_of(f, letters), true, revision_of(f) },
    };
    return fixture_apply(f, &cmd).outcome;
}

static void set(struct fixture *f, const char *name, const char *letters)
{
    assert_int_equal(step(f, *letters != '\0' ? META_IDENTITY_PUT : META_IDENTITY_REMOVE, name, letters, ""), META_OK);
}

static void indexed_open(struct fixture *f)
{
    fixture_open(f);
    fixture_level(f, META_IDENTITY_LEVEL);
    assert_int_equal(step(f, META_IDENTITY_INDEXED, "", "", ""), META_OK);
}

static struct meta_identity_find_reply find(struct fixture *f, const char *letters, uint64_t from)
{
    const struct meta_query query = { .type = META_QRY_IDENTITY_FIND, .ids = terms_of(f, letters), .from = from };
    struct meta_identity_find_reply reply;
    assert_int_equal(meta_identity_find_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static const char *names_of(struct fixture *f, struct meta_identities_reply reply)
{
    const char *names = "";
    for (uint32_t i = 0; i < reply.count; i++) {
        const struct slice name = reply.identities[i].access_key;
        names = arena_format(&f->arena, "%s%s%.*s", names, i > 0 ? " " : "", (int)name.len, (const char *)name.data);
    }
    return names;
}

static const char *walked(struct fixture *f, const char *letter, const char *after, uint32_t limit)
{
    const struct meta_query query = {
        .type = META_QRY_IDENTITY_WALK, .ids = terms_of(f, letter), .name = slice_str(after), .limit = limit
    };
    struct meta_identities_reply reply;
    assert_int_equal(meta_identities_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return names_of(f, reply);
}

static void terms_come_and_go_with_their_record(void **state)
{
    (void)state;
    struct fixture f;
    indexed_open(&f);
    set(&f, "bob", "bu");
    set(&f, "ann", "aku");
    set(&f, "anna", "n\xffu");
    assert_string_equal(names_of(&f, find(&f, "kxb\xff", 0).found), "ann bob anna");
    assert_int_equal(find(&f, "kxb", 0).answered, 3);
    assert_string_equal(walked(&f, "u", "", 2), "ann anna");
    assert_string_equal(walked(&f, "u", "ann", 0), "anna bob");
    set(&f, "ann", "alu");
    assert_string_equal(names_of(&f, find(&f, "kl", 0).found), "ann");
    assert_string_equal(walked(&f, "k", "", 0), "");
    set(&f, "ann", "");
    set(&f, "ann", "a");
    assert_string_equal(walked(&f, "u", "", 0), "anna bob");
    fixture_close(&f);
}

static void a_rename_is_one_step(void **state)
{
    (void)state;
    struct fixture f;
    indexed_open(&f);
    set(&f, "ann", "ak");
    assert_int_equal(step(&f, META_IDENTITY_PUT, "zoe", "zk", "ann"), META_OK);
    const struct meta_identity_find_reply reply = find(&f, "ak", 1);
    assert_int_equal(reply.revision, 2);
    assert_string_equal(names_of(&f, reply.found), "zoe");
    assert_true(slice_equal(reply.changed, terms_of(&f, "a")));
    assert_string_equal(names_of(&f, page(&f, SLICE_EMPTY)), "zoe");
    assert_int_equal(step(&f, META_IDENTITY_PUT, "zoe", "z", "zoe"), META_INVALID);
    assert_int_equal(step(&f, META_IDENTITY_PUT, "zoe", "", ""), META_INVALID);
    assert_int_equal(step(&f, META_IDENTITY_REMOVE, "", "", ""), META_INVALID);
    fixture_close(&f);
}

/* From every revision: all changes behind it, or the word that everything may have changed. Renames onto a record make two at once. */
static void no_change_is_lost_when_the_list_runs_over(void **state)
{
    (void)state;
    enum { REVISIONS = 2 * META_IDENTITY_CHANGES_KEPT };
    static unsigned made[REVISIONS + 1]; /* changes up to that revision */
    struct fixture f;
    indexed_open(&f);
    set(&f, "ann", "a");
    for (unsigned i = 2; i <= REVISIONS; i++) {
        assert_int_equal(step(&f, META_IDENTITY_PUT, i % 3 == 2 ? "bob" : "ann", i % 3 == 2 ? "b" : "a", i % 3 == 0 ? "bob" : ""), META_OK);
        made[i] = made[i - 1] + (i % 3 == 2 ? 0 : i % 3 == 0 ? 2 : 1);
    }
    for (unsigned from = 0; from <= REVISIONS; from++) {
        const struct meta_identity_find_reply reply = find(&f, "", from);
        const unsigned behind = made[REVISIONS] - made[from];
        assert_true(reply.all_changed ? behind >= META_IDENTITY_CHANGES_KEPT - 1 : reply.changed_count == behind);
    }
    assert_true(find(&f, "", 0).all_changed);
    assert_true(find(&f, "", REVISIONS + 1).all_changed); /* of another history */
    fixture_close(&f);
}

static void a_change_without_terms_ends_the_index_until_it_is_built_again(void **state)
{
    (void)state;
    struct fixture f;
    indexed_open(&f);
    set(&f, "ann", "ak");
    set(&f, "bob", "bu");
    assert_int_equal(put(&f, "ann", slice_str("with another key"), false, 0), META_OK);
    assert_int_equal(put(&f, "bob", SLICE_EMPTY, false, 0), META_OK);
    set(&f, "eve", "eu");
    assert_false(find(&f, "k", 2).is_indexed);
    assert_int_equal(find(&f, "k", 2).answered, 0);
    assert_int_equal(step(&f, META_IDENTITY_INDEX, "ann", "al", ""), META_OK);
    assert_int_equal(step(&f, META_IDENTITY_INDEXED, "", "", ""), META_OK);
    assert_int_equal(revision_of(&f), 5);
    assert_true(find(&f, "", 2).all_changed);
    assert_false(find(&f, "", 5).all_changed);
    assert_string_equal(names_of(&f, find(&f, "kblu", 5).found), "ann eve");
    fixture_close(&f);
}

static void a_rebuilt_history_keeps_the_index_and_no_changes(void **state)
{
    (void)state;
    struct fixture f;
    indexed_open(&f);
    set(&f, "ann", "a");
    assert_int_equal(machine_rebuilt(f.machine, f.index + 100, 0, NULL), ERRC_OK);
    f.index += 100;
    assert_true(find(&f, "a", 1).all_changed);
    assert_string_equal(names_of(&f, find(&f, "a", 1).found), "ann");
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_names_the_revision_that_it_was_made_from),
        cmocka_unit_test(before_level_two_nothing_counts),
        cmocka_unit_test(pages_hold_what_a_frame_does),
        cmocka_unit_test(a_rebuilt_history_goes_on_far_above),
        cmocka_unit_test(terms_come_and_go_with_their_record),
        cmocka_unit_test(a_rename_is_one_step),
        cmocka_unit_test(no_change_is_lost_when_the_list_runs_over),
        cmocka_unit_test(a_change_without_terms_ends_the_index_until_it_is_built_again),
        cmocka_unit_test(a_rebuilt_history_keeps_the_index_and_no_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
