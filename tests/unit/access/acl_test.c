/*
 * Goal: ACLs are kept, resolved and read as AWS documents them, and bytes that are none of ours give nobody anything.
 * Method: canned names in a table of who gets what; grants through a directory of two accounts; every cut of an ACL.
 */
#include "gateway/access/acl.h"
#include "tests/unit/access/policy_world.h"

#include "common/base/mem.h"

#define ALICE S(ALICE_CANONICAL)
#define BOB S(BOB_CANONICAL)

static void stays(struct principal *principal)
{
    (void)principal; /* static */
}

static struct principal known = {
    .references = 1, .kind = PRINCIPAL_USER, .destroy = stays,
    .account = { .number = S("222222222222"), .canonical_id = BOB, .display_name = S("Bob"), .email = S("bob@example.com") },
};

static struct principal *by_id(void *data, struct slice id)
{
    (void)data;
    return slice_equal(id, known.account.canonical_id) ? principal_ref(&known) : NULL;
}

static struct principal *by_email(void *data, struct slice email)
{
    (void)data;
    return slice_equal(email, known.account.email) ? principal_ref(&known) : NULL;
}

static const struct account_directory accounts = { .by_canonical_id = by_id, .by_email = by_email };
static const struct acl_place of_object = { .owner = ALICE, .bucket_owner = BOB };
static const struct acl_place of_bucket = { .is_bucket = true, .owner = ALICE, .bucket_owner = ALICE };

/* What an ACL gives: a letter for each permission that somebody has (r w R W), capital A where only as everybody. */
static const char *gives(struct slice acl, const struct principal *who)
{
    static char text[16];
    static const struct { enum s3_permission permission; char letter; } rows[] = {
        { S3_PERMISSION_READ, 'r' }, { S3_PERMISSION_WRITE, 'w' }, { S3_PERMISSION_READ_ACP, 'R' }, { S3_PERMISSION_WRITE_ACP, 'W' },
    };
    size_t len = 0;
    struct slice owner = ALICE;
    for (size_t i = 0; i < 4; i++) {
        unsigned match = acl_match(acl, owner, who, rows[i].permission);
        if (match != 0) {
            text[len++] = rows[i].letter;
            text[len] = match == ACL_MATCH_PUBLIC ? '*' : '\0';
            len += match == ACL_MATCH_PUBLIC;
        }
    }
    text[len] = '\0';
    return text;
}

static void canned_ones(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        const struct acl_place *place;
        enum s3_error code;
        const char *alice, *bob, *nobody;
        bool is_public;
    } rows[] = {
        { "private", &of_object, S3_ERROR_NONE, "rwRW", "", "", false },
        { "aws-exec-read", &of_object, S3_ERROR_NONE, "rwRW", "", "", false },
        { "public-read", &of_object, S3_ERROR_NONE, "rwRW", "r*", "r*", true },
        { "public-read-write", &of_bucket, S3_ERROR_NONE, "rwRW", "r*w*", "r*w*", true },
        { "authenticated-read", &of_object, S3_ERROR_NONE, "rwRW", "r*", "", true },
        { "bucket-owner-read", &of_object, S3_ERROR_NONE, "rwRW", "r", "", false },
        { "bucket-owner-full-control", &of_object, S3_ERROR_NONE, "rwRW", "rwRW", "", false },
        { "bucket-owner-read", &of_bucket, S3_ERROR_NONE, "rwRW", "", "", false },
        { "log-delivery-write", &of_bucket, S3_ERROR_NONE, "rwRW", "", "", false },
        { "log-delivery-write", &of_object, S3_ERROR_INVALID_ARGUMENT, NULL, NULL, NULL, false },
        { "public", &of_bucket, S3_ERROR_INVALID_ARGUMENT, NULL, NULL, NULL, false },
        { "", &of_bucket, S3_ERROR_INVALID_ARGUMENT, NULL, NULL, NULL, false },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct enc acl = ENC_INIT;
        assert_int_equal(acl_canned(slice_str(rows[i].name), rows[i].place, &acl, NULL), rows[i].code);
        if (rows[i].code == S3_ERROR_NONE) {
            assert_string_equal(gives(enc_slice(&acl), &alice), rows[i].alice);
            assert_string_equal(gives(enc_slice(&acl), &bob), rows[i].bob);
            assert_string_equal(gives(enc_slice(&acl), &nobody), rows[i].nobody);
            assert_int_equal(acl_is_public(enc_slice(&acl)), rows[i].is_public);
        }
        enc_free(&acl);
    }
}

static void the_usual_ones_are_short(void **state)
{
    (void)state;
    struct enc acl = ENC_INIT;
    assert_int_equal(acl_canned(slice_str("private"), &of_object, &acl, NULL), S3_ERROR_NONE);
    assert_int_equal(acl.len, 0);
    assert_int_equal(acl_canned(slice_str("public-read"), &of_object, &acl, NULL), S3_ERROR_NONE);
    assert_int_equal(acl.len, 3);
    enc_free(&acl);
}

static void grants_are_resolved(void **state)
{
    (void)state;
    static const struct {
        enum s3_grantee grantee;
        const char *value;
        enum s3_error code;
        const char *bob;
    } rows[] = {
        { S3_GRANTEE_ID, BOB_CANONICAL, S3_ERROR_NONE, "r" },
        { S3_GRANTEE_EMAIL, "bob@example.com", S3_ERROR_NONE, "r" },
        { S3_GRANTEE_GROUP, "http://acs.amazonaws.com/groups/global/AllUsers", S3_ERROR_NONE, "r*" },
        { S3_GRANTEE_GROUP, "http://acs.amazonaws.com/groups/global/AuthenticatedUsers", S3_ERROR_NONE, "r*" },
        { S3_GRANTEE_GROUP, "http://acs.amazonaws.com/groups/s3/LogDelivery", S3_ERROR_NONE, "" },
        { S3_GRANTEE_GROUP, "http://acs.amazonaws.com/groups/global/allusers", S3_ERROR_INVALID_ARGUMENT, NULL },
        { S3_GRANTEE_ID, "cccc", S3_ERROR_INVALID_ARGUMENT, NULL },
        { S3_GRANTEE_EMAIL, "carol@example.com", S3_ERROR_UNRESOLVABLE_GRANT_BY_EMAIL_ADDRESS, NULL },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct enc acl = ENC_INIT;
        struct s3_grant grant = { rows[i].grantee, slice_str(rows[i].value), SLICE_EMPTY, S3_PERMISSION_READ };
        struct s3_acl wanted = { .grants = &grant, .grant_count = 1 };
        assert_int_equal(acl_resolve(&wanted, &of_bucket, &accounts, &acl, NULL), rows[i].code);
        if (rows[i].code == S3_ERROR_NONE) {
            assert_string_equal(gives(enc_slice(&acl), &bob), rows[i].bob);
            assert_string_equal(gives(enc_slice(&acl), &alice), rows[i].bob[0] != '\0' && rows[i].bob[1] == '*' ? "r*" : "");
        }
        enc_free(&acl);
    }
    assert_int_equal(atomic_load(&known.references), 1);
}

static void owners(void **state)
{
    (void)state;
    struct enc acl = ENC_INIT;
    struct s3_acl wanted = { .owner_id = BOB };
    assert_int_equal(acl_resolve(&wanted, &of_bucket, &accounts, &acl, NULL), S3_ERROR_ACCESS_DENIED);
    wanted.owner_id = (struct slice)ALICE;
    assert_int_equal(acl_resolve(&wanted, &of_bucket, &accounts, &acl, NULL), S3_ERROR_NONE);
    assert_string_equal(gives(enc_slice(&acl), &alice), ""); /* no grants at all: not the private ACL */
    assert_true(acl_is_owners(enc_slice(&acl), &of_bucket));
    assert_true(acl_is_owners(SLICE_EMPTY, &of_bucket));
    enc_reset(&acl);
    assert_int_equal(acl_canned(slice_str("bucket-owner-full-control"), &of_object, &acl, NULL), S3_ERROR_NONE);
    assert_true(acl_is_owners(enc_slice(&acl), &of_object));
    assert_false(acl_is_owners(enc_slice(&acl), &of_bucket)); /* there bob is somebody else */
    enc_free(&acl);
}

static void descriptions(void **state)
{
    (void)state;
    struct enc acl = ENC_INIT;
    struct arena arena;
    struct s3_acl shown;
    arena_init(&arena, 1u << 16);
    struct acl_grant grants[] = { { ACL_OWNER, S3_PERMISSION_FULL_CONTROL, SLICE_EMPTY }, { ACL_ACCOUNT, S3_PERMISSION_READ, BOB },
                                  { ACL_ALL_USERS, S3_PERMISSION_READ, SLICE_EMPTY } };
    for (size_t i = 0; i < 3; i++) {
        acl_append(&acl, &grants[i]);
    }
    assert_true(acl_describe(enc_slice(&acl), (struct slice)ALICE, false, &accounts, &arena, &shown));
    assert_int_equal(shown.grant_count, 3);
    assert_true(slice_equal_str(shown.grants[1].display_name, "Bob"));
    assert_true(acl_describe(enc_slice(&acl), (struct slice)ALICE, true, &accounts, &arena, &shown));
    assert_int_equal(shown.grant_count, 2);
    arena_done(&arena);
    arena_init(&arena, 16);
    assert_false(acl_describe(enc_slice(&acl), (struct slice)ALICE, false, &accounts, &arena, &shown));
    arena_done(&arena);
    enc_free(&acl);
}

static void damage_gives_nothing(void **state)
{
    (void)state;
    struct enc acl = ENC_INIT;
    acl_append(&acl, &(struct acl_grant){ ACL_ACCOUNT, S3_PERMISSION_READ, BOB });
    for (size_t len = 1; len < acl.len; len++) {
        uint8_t *cut = mem_alloc(len); /* of exactly that size: a sanitizer sees a byte too many */
        memcpy(cut, acl.data, len);
        assert_string_equal(gives(slice_of(cut, len), &bob), "");
        mem_free(cut);
    }
    acl.data[0] = 2;
    assert_string_equal(gives(enc_slice(&acl), &bob), "");
    enc_free(&acl);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(canned_ones), cmocka_unit_test(the_usual_ones_are_short), cmocka_unit_test(grants_are_resolved),
        cmocka_unit_test(owners),      cmocka_unit_test(descriptions),             cmocka_unit_test(damage_gives_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
