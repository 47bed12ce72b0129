/* Records of identities as they lie on disks: what goes in comes out, and nothing that was touched is believed. */
#include "gateway/access/identity_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SECRET "canary-of-the-secret-key"

static const uint8_t key[SEALED_BOX_KEY_BYTES] = { 1, 2, 3 };
static const uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 9, 8, 7 };

static struct identity user_full(void)
{
    return (struct identity){
        .kind = IDENTITY_USER, .name = slice_str("ann"), .id = slice_str("AIDAAAAAAAAAAAAAAAAA"), .created_ms = 5, .attached_count = 2,
        .attached = { slice_str("readonly"), slice_str("own") }, .inline_count = 1,
        .inlines = { { slice_str("mine"), slice_str("{}"), false, false } }, .disabled = true, .account = slice_str("123456789012"),
        .owns_account = true, .display_name = slice_str("Ann A"), .email = slice_str("ann@example.com"), .group_count = 1,
        .groups = { slice_str("devs") }, .key_count = 2,
        .keys = { { .access_key = slice_str("AKIA1"), .secret_key = slice_str(SECRET), .disabled = true, .created_ms = 6, .expires_ms = 7 },
                  { .access_key = slice_str("AKIA2"), .secret_key = slice_str("other"), .created_ms = 8 } },
    };
}

static void assert_slice(struct slice found, const char *wanted)
{
    assert_true(slice_equal_str(found, wanted));
}

static void a_user_comes_back_whole(void **state)
{
    (void)state;
    const struct identity user = user_full();
    struct enc record = ENC_INIT, text = ENC_INIT;
    struct identity found;
    assert_int_equal(identity_record_seal(&user, key, nonce, &record), ERRC_OK);
    assert_int_equal(identity_record_open(slice_str("user/ann"), enc_slice(&record), key, &text, &found), ERRC_OK);
    assert_slice(found.name, "ann");
    assert_int_equal(found.created_ms, 5);
    assert_int_equal(found.attached_count, 2);
    assert_slice(found.attached[1], "own");
    assert_slice(found.inlines[0].text, "{}");
    assert_true(found.disabled);
    assert_true(found.owns_account);
    assert_slice(found.account, "123456789012");
    assert_slice(found.email, "ann@example.com");
    assert_slice(found.groups[0], "devs");
    assert_int_equal(found.key_count, 2);
    assert_slice(found.keys[0].secret_key, SECRET);
    assert_true(found.keys[0].disabled);
    assert_int_equal(found.keys[0].expires_ms, 7);
    assert_false(found.keys[1].disabled);
    enc_free(&record);
    enc_free(&text);
}

static void nothing_of_it_can_be_read_without_the_key(void **state)
{
    (void)state;
    const struct identity user = user_full();
    struct enc record = ENC_INIT;
    assert_int_equal(identity_record_seal(&user, key, nonce, &record), ERRC_OK);
    assert_null(memmem(record.data, record.len, SECRET, strlen(SECRET)));
    assert_null(memmem(record.data, record.len, "ann@", 4));
    enc_free(&record);
}

static void refused(struct slice name, struct slice record, const uint8_t *other_key)
{
    struct enc text = ENC_INIT;
    struct identity found;
    assert_int_equal(identity_record_open(name, record, other_key, &text, &found), ERRC_CORRUPT);
    enc_free(&text);
}

static void every_changed_bit_is_refused(void **state)
{
    (void)state;
    const struct identity user = user_full();
    struct enc record = ENC_INIT;
    assert_int_equal(identity_record_seal(&user, key, nonce, &record), ERRC_OK);
    for (size_t bit = 0; bit < record.len * 8; bit++) {
        record.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        refused(slice_str("user/ann"), enc_slice(&record), key);
        record.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t len = 0; len < record.len; len++) {
        refused(slice_str("user/ann"), slice_of(record.data, len), key);
    }
    enc_free(&record);
}

static void a_record_does_not_open_as_another(void **state)
{
    (void)state;
    const uint8_t other_key[SEALED_BOX_KEY_BYTES] = { 1, 2, 4 };
    const struct identity user = user_full();
    struct enc record = ENC_INIT;
    assert_int_equal(identity_record_seal(&user, key, nonce, &record), ERRC_OK);
    refused(slice_str("user/bob"), enc_slice(&record), key);
    refused(slice_str("group/ann"), enc_slice(&record), key);
    refused(slice_str("user/ann"), enc_slice(&record), other_key);
    enc_free(&record);
}

static void a_record_of_a_newer_program_says_so(void **state)
{
    (void)state;
    struct enc record = ENC_INIT, text = ENC_INIT;
    struct identity found;
    static const char newer[] = "\x06 and a secret";
    sealed_box_close(key, nonce, slice_str("user/ann"), slice_str(newer), &record);
    assert_int_equal(identity_record_open(slice_str("user/ann"), enc_slice(&record), key, &text, &found), ERRC_FORMAT);
    assert_int_equal(text.len, 0); /* nothing is left of what it cannot tell from a secret */
    for (size_t i = 0; i < sizeof(newer) - 1; i++) {
        assert_int_equal(text.data[i], 0);
    }
    enc_free(&record);
    enc_free(&text);
}

/* The bytes of docs/formats/identities.md, made by hand: a change of the encoding is a new version. */
static void the_encoding_is_as_documented(void **state)
{
    (void)state;
    static const char text[] = "\x01\x03" "\x01p" "\x02ID" "\x05\0\0\0\0\0\0\0" "\x02{}";
    struct enc record = ENC_INIT, wanted = ENC_INIT;
    const struct identity policy = { .kind = IDENTITY_POLICY, .name = slice_str("p"), .id = slice_str("ID"), .created_ms = 5,
                                     .text = slice_str("{}") };
    sealed_box_close(key, nonce, slice_str("policy/p"), slice_of(text, sizeof(text) - 1), &wanted);
    assert_int_equal(identity_record_seal(&policy, key, nonce, &record), ERRC_OK);
    assert_true(slice_equal(enc_slice(&record), enc_slice(&wanted)));
    enc_free(&record);
    enc_free(&wanted);
}

static void version_two_is_as_documented(void **state)
{
    (void)state;
    static const char text[] = "\x02\x03" "\x0e" "123456789012/p" "\x02ID" "\x05\0\0\0\0\0\0\0" "\x02{}"
                               "\x0c" "123456789012" "\x03/x/" "\x01w" "\x04\x01k\x01v" "\0\0" /* account ... subject */
                               "\0\x01" "\0" "\x02\x06\x03" "\x01" "\x01\x05\x03old";             /* disabled ... other versions */
    struct enc record = ENC_INIT, wanted = ENC_INIT, opened = ENC_INIT;
    struct identity found;
    const struct identity policy = {
        .kind = IDENTITY_POLICY, .name = slice_str("123456789012/p"), .id = slice_str("ID"), .created_ms = 5, .text = slice_str("{}"),
        .account = slice_str("123456789012"), .path = slice_str("/x/"), .description = slice_str("w"), .tags = slice_str("\x01k\x01v"),
        .star_is_iam = true, .version = 2, .version_ms = 6, .versions_made = 3, .other_count = 1,
        .others = { { 1, 5, slice_str("old"), false } },
    };
    sealed_box_close(key, nonce, slice_str("policy/123456789012/p"), slice_of(text, sizeof(text) - 1), &wanted);
    assert_int_equal(identity_record_seal(&policy, key, nonce, &record), ERRC_OK);
    assert_true(slice_equal(enc_slice(&record), enc_slice(&wanted)));
    assert_int_equal(identity_record_open(slice_str("policy/123456789012/p"), enc_slice(&wanted), key, &opened, &found), ERRC_OK);
    enc_reset(&record);
    assert_int_equal(identity_record_seal(&found, key, nonce, &record), ERRC_OK);
    assert_true(slice_equal(enc_slice(&record), enc_slice(&wanted)));
    enc_free(&record);
    enc_free(&wanted);
    enc_free(&opened);
}

/* *ret_text begins with the version. */
static struct identity sealed_and_opened(const struct identity *user, struct enc *ret_text)
{
    struct enc record = ENC_INIT;
    struct identity found;
    enc_reset(ret_text);
    assert_int_equal(identity_record_seal(user, key, nonce, &record), ERRC_OK);
    assert_int_equal(identity_record_open(slice_str("user/ann"), enc_slice(&record), key, ret_text, &found), ERRC_OK);
    enc_free(&record);
    return found;
}

/* Programs of level 8 must refuse a user whose limits they would not see, and go on reading all others. */
static void each_addition_alone_makes_version_two(void **state)
{
    (void)state;
    static const size_t texts[] = {
        offsetof(struct identity, path), offsetof(struct identity, description), offsetof(struct identity, tags),
        offsetof(struct identity, boundary), offsetof(struct identity, keys[1].policy), offsetof(struct identity, keys[1].label),
        offsetof(struct identity, keys[1].description), offsetof(struct identity, attached[1]), offsetof(struct identity, groups[0]),
    };
    struct enc text = ENC_INIT;
    struct identity user = user_full();
    (void)sealed_and_opened(&user, &text);
    assert_int_equal(text.data[0], 1);
    user.inlines[0].star_is_iam = true;
    assert_true(sealed_and_opened(&user, &text).inlines[0].star_is_iam);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct slice value = slice_str("123456789012/x");
        user = user_full();
        memcpy((char *)&user + texts[i], &value, sizeof(value));
        const struct identity found = sealed_and_opened(&user, &text);
        memcpy(&value, (const char *)&found + texts[i], sizeof(value));
        assert_int_equal(text.data[0], 2);
        assert_slice(value, "123456789012/x");
    }
    enc_free(&text);
}

static void a_name_in_another_account_is_refused(void **state)
{
    (void)state;
    struct identity user = user_full();
    struct enc record = ENC_INIT;
    user.name = slice_str("999999999999/ann");
    assert_int_equal(identity_record_seal(&user, key, nonce, &record), ERRC_OK);
    refused(slice_str("user/999999999999/ann"), enc_slice(&record), key);
    enc_free(&record);
}

static void names_are_those_of_iam(void **state)
{
    (void)state;
    char longest[USER_NAME_BYTES_MAX + 2];
    memset(longest, 'a', sizeof(longest));
    assert_true(identity_name_valid(IDENTITY_USER, slice_str("A-z0_9+=,.@")));
    assert_true(identity_name_valid(IDENTITY_USER, slice_of(longest, USER_NAME_BYTES_MAX)));
    assert_false(identity_name_valid(IDENTITY_USER, slice_of(longest, USER_NAME_BYTES_MAX + 1)));
    assert_true(identity_name_valid(IDENTITY_GROUP, slice_of(longest, USER_NAME_BYTES_MAX + 1)));
    assert_false(identity_name_valid(IDENTITY_USER, slice_str("")));
    assert_false(identity_name_valid(IDENTITY_USER, slice_str("a/b")));
    assert_false(identity_name_valid(IDENTITY_USER, slice_str("a b")));
    assert_false(identity_name_valid(IDENTITY_USER, slice_of("a\0", 2)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_user_comes_back_whole),
        cmocka_unit_test(nothing_of_it_can_be_read_without_the_key),
        cmocka_unit_test(every_changed_bit_is_refused),
        cmocka_unit_test(a_record_does_not_open_as_another),
        cmocka_unit_test(a_record_of_a_newer_program_says_so),
        cmocka_unit_test(the_encoding_is_as_documented),
        cmocka_unit_test(version_two_is_as_documented),
        cmocka_unit_test(each_addition_alone_makes_version_two),
        cmocka_unit_test(a_name_in_another_account_is_refused),
        cmocka_unit_test(names_are_those_of_iam),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
