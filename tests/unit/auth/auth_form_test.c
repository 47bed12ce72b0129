/*
 * Goal: a form passes when it is signed and every condition of its policy holds, and each rule of S3-SURFACE 2.9 broken alone
 * refuses it. Method: AWS's published example, and small policies.
 */
#include "gateway/auth/auth_form.h"
#include "gateway/auth/auth_sigv4.h"

#include "common/base/base64.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define ACCESS_KEY "AKIAIOSFODNN7EXAMPLE"
#define SECRET "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
#define NOW_MS 1451347200000ull /* 2015-12-29T00:00:00Z */
#define FIELDS_MAX 24

/* AWS, "Example: Browser-Based Upload using HTTP POST": the policy's text, and what it must be signed with. */
#define EXAMPLE_SIGNATURE "8afdbf4008c03f22c2cd3cdb72e4afbb1f6a588f3255ac628749a66d7f09699e"
static const char example_policy[] =
    "{ \"expiration\": \"2015-12-30T12:00:00.000Z\",\r\n"
    "  \"conditions\": [\r\n"
    "    {\"bucket\": \"sigv4examplebucket\"},\r\n"
    "    [\"starts-with\", \"$key\", \"user/user1/\"],\r\n"
    "    {\"acl\": \"public-read\"},\r\n"
    "    {\"success_action_redirect\": \"http://sigv4examplebucket.s3.amazonaws.com/successful_upload.html\"},\r\n"
    "    [\"starts-with\", \"$Content-Type\", \"image/\"],\r\n"
    "    {\"x-amz-meta-uuid\": \"14365123651274\"},\r\n"
    "    {\"x-amz-server-side-encryption\": \"AES256\"},\r\n"
    "    [\"starts-with\", \"$x-amz-meta-tag\", \"\"],\r\n"
    "\r\n"
    "    {\"x-amz-credential\": \"AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/s3/aws4_request\"},\r\n"
    "    {\"x-amz-algorithm\": \"AWS4-HMAC-SHA256\"},\r\n"
    "    {\"x-amz-date\": \"20151229T000000Z\" }\r\n"
    "  ]\r\n"
    "}";

static const char *const example_fields[][2] = {
    { "key", "user/user1/photo.jpg" },
    { "acl", "public-read" },
    { "success_action_redirect", "http://sigv4examplebucket.s3.amazonaws.com/successful_upload.html" },
    { "Content-Type", "image/jpeg" },
    { "x-amz-meta-uuid", "14365123651274" },
    { "x-amz-server-side-encryption", "AES256" },
    { "X-Amz-Credential", "AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/s3/aws4_request" },
    { "X-Amz-Algorithm", "AWS4-HMAC-SHA256" },
    { "X-Amz-Date", "20151229T000000Z" },
    { "x-amz-meta-tag", "" },
    { "X-Amz-Signature", EXAMPLE_SIGNATURE },
};
#define EXAMPLE_COUNT (sizeof(example_fields) / sizeof(example_fields[0]))

struct fixture {
    struct arena arena;
    struct s3_form_field fields[FIELDS_MAX];
    struct s3_form form;
    struct s3_request request;
    struct auth_config config;
    struct principal *root;
    struct auth_form_range range;
    struct auth_result result;
};

static bool find_identity(void *data, struct slice access_key, struct auth_identity *ret)
{
    const struct fixture *f = data;
    if (!slice_equal_str(access_key, ACCESS_KEY)) {
        return false;
    }
    *ret = (struct auth_identity){ .secret_len = strlen(SECRET), .principal = principal_ref(f->root) };
    memcpy(ret->secret, SECRET, strlen(SECRET));
    return true;
}

static void field_add(struct fixture *f, const char *name, const char *value)
{
    assert_true(f->form.field_count < FIELDS_MAX);
    f->fields[f->form.field_count++] = (struct s3_form_field){ slice_str(name), slice_str(value) };
}

static void policy_add(struct fixture *f, const char *policy)
{
    char *text = arena_alloc(&f->arena, base64_len(strlen(policy)) + 1);
    (void)base64_encode((const uint8_t *)policy, strlen(policy), text);
    field_add(f, "policy", text);
}

static void fixture_init(struct fixture *f)
{
    memset(f, 0, sizeof(*f));
    arena_init(&f->arena, 1u << 20);
    f->root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    f->config = (struct auth_config){ .identities = { .find = find_identity, .data = f }, .region = slice_str("us-east-1") };
    f->request = (struct s3_request){ .bucket = slice_str("sigv4examplebucket"), .arena = &f->arena };
    f->form.fields = f->fields;
}

static void fixture_done(struct fixture *f)
{
    auth_result_wipe(&f->result);
    assert_int_equal(f->root->references, 1);
    principal_unref(f->root);
    arena_done(&f->arena);
}

static enum s3_error check(struct fixture *f, uint64_t now_ms)
{
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    enum s3_error code = auth_form_check(&f->config, &f->form, &f->request, now_ms, &f->result, &f->range, &err);
    assert_int_equal(err.code, code);
    return code;
}

/* value NULL: the field is left out. A name that the example has not is added. */
static enum s3_error example_with(const char *name, const char *value, uint64_t now_ms)
{
    struct fixture f;
    bool is_new = name != NULL;
    fixture_init(&f);
    for (size_t i = 0; i < EXAMPLE_COUNT; i++) {
        bool is_it = name != NULL && s3_name_equal(slice_str(name), example_fields[i][0]);
        is_new = is_new && !is_it;
        if (!is_it || value != NULL) {
            field_add(&f, example_fields[i][0], is_it ? value : example_fields[i][1]);
        }
    }
    if (name == NULL || !s3_name_equal(slice_str(name), "policy")) {
        policy_add(&f, example_policy);
    }
    if (is_new && value != NULL) {
        field_add(&f, name, value);
    }
    enum s3_error code = check(&f, now_ms);
    if (code == S3_ERROR_NONE) {
        assert_ptr_equal(f.result.principal, f.root);
        assert_int_equal(f.result.form, AUTH_FORM_POST);
        assert_true(slice_equal_str(f.result.access_key, ACCESS_KEY));
    }
    fixture_done(&f);
    return code;
}

static void the_published_example_passes_and_each_change_refuses_it(void **state)
{
    (void)state;
    static const struct {
        const char *name, *value;
        enum s3_error code;
    } rows[] = {
        { NULL, NULL, S3_ERROR_NONE },
        { "Content-Type", "image/png,image/gif", S3_ERROR_NONE },
        { "x-amz-meta-tag", "anything", S3_ERROR_NONE },
        { "x-ignore-this", "anything", S3_ERROR_NONE },
        { "AWSAccessKeyId", "anything", S3_ERROR_NONE },
        { "key", "user/user2/photo.jpg", S3_ERROR_ACCESS_DENIED },
        { "key", NULL, S3_ERROR_ACCESS_DENIED },
        { "acl", "private", S3_ERROR_ACCESS_DENIED },
        { "acl", NULL, S3_ERROR_ACCESS_DENIED },
        { "Content-Type", "text/html", S3_ERROR_ACCESS_DENIED },
        { "Content-Type", "image/png,text/html", S3_ERROR_ACCESS_DENIED },
        { "x-amz-meta-uuid", "1", S3_ERROR_ACCESS_DENIED },
        { "x-amz-meta-tag", NULL, S3_ERROR_ACCESS_DENIED },
        { "x-amz-server-side-encryption", NULL, S3_ERROR_ACCESS_DENIED },
        { "success_action_redirect", "http://elsewhere/", S3_ERROR_ACCESS_DENIED },
        { "x-amz-meta-more", "not covered", S3_ERROR_ACCESS_DENIED },
        { "bucket", "another", S3_ERROR_ACCESS_DENIED },
        { "x-amz-signature", "0afdbf4008c03f22c2cd3cdb72e4afbb1f6a588f3255ac628749a66d7f09699e", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { "x-amz-signature", "short", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { "x-amz-signature", NULL, S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", NULL, S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-algorithm", NULL, S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-date", NULL, S3_ERROR_INVALID_ARGUMENT },
        { "policy", NULL, S3_ERROR_INVALID_ARGUMENT },
        { "policy", "bm90IHNpZ25lZA==", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { "x-amz-algorithm", "AWS4-ECDSA-P256-SHA256", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/s3", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151229/us-east-1/sts/aws4_request", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151229/eu-west-1/s3/aws4_request", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20151230/us-east-1/s3/aws4_request", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-credential", "AKIAI44QH8DHBEXAMPLE/20151229/us-east-1/s3/aws4_request", S3_ERROR_INVALID_ACCESS_KEY_ID },
        { "x-amz-date", "2015-12-29", S3_ERROR_INVALID_ARGUMENT },
        { "x-amz-security-token", "t", S3_ERROR_INVALID_TOKEN },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_string_equal(s3_error_code(example_with(rows[i].name, rows[i].value, NOW_MS)), s3_error_code(rows[i].code));
    }
    assert_int_equal(example_with(NULL, NULL, NOW_MS + 129599999), S3_ERROR_NONE); /* noon of the next day, less a millisecond */
    assert_int_equal(example_with(NULL, NULL, NOW_MS + 129600000), S3_ERROR_ACCESS_DENIED);
}

/* A1: the policy's text is all that version 2 signs. */
static void forms_of_version_two_pass(void **state)
{
    (void)state;
    static const struct {
        const char *access_key, *signature;
        enum s3_error code;
    } rows[] = {
        { ACCESS_KEY, "I7y6N+wXENO+Lax35RLl5fvVoHE=", S3_ERROR_NONE },
        { ACCESS_KEY, "I7y6N+wXENO+Lax35RLl5fvVoHF=", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { ACCESS_KEY, "", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { "AKIAI44QH8DHBEXAMPLE", "I7y6N+wXENO+Lax35RLl5fvVoHE=", S3_ERROR_INVALID_ACCESS_KEY_ID },
        { ACCESS_KEY, NULL, S3_ERROR_INVALID_ARGUMENT },
        { NULL, "I7y6N+wXENO+Lax35RLl5fvVoHE=", S3_ERROR_INVALID_ARGUMENT },
        { NULL, NULL, S3_ERROR_ACCESS_DENIED }, /* E31 */
    };
    struct fixture f;
    fixture_init(&f);
    f.request.bucket = slice_str("examplebucket");
    for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(rows[0]); i++) {
        f.config.accepts_v2 = i % 2 == 0;
        f.form.field_count = 0;
        field_add(&f, "key", "up");
        field_add(
            &f, "policy",
            "eyJleHBpcmF0aW9uIjoiMjAzMC0wMS0wMVQwMDowMDowMFoiLCJjb25kaXRpb25zIjpbeyJidWNrZXQiOiJleGFtcGxlYnVja2V0In0seyJrZXkiOiJ1cCJ9XX0=");
        if (rows[i / 2].access_key != NULL) {
            field_add(&f, "AWSAccessKeyId", rows[i / 2].access_key);
        }
        if (rows[i / 2].signature != NULL) {
            field_add(&f, "signature", rows[i / 2].signature);
        }
        enum s3_error wanted =
            f.config.accepts_v2 || rows[i / 2].code == S3_ERROR_ACCESS_DENIED ? rows[i / 2].code : S3_ERROR_INVALID_REQUEST;
        assert_string_equal(s3_error_code(check(&f, NOW_MS)), s3_error_code(wanted));
    }
    fixture_done(&f);
}

static void forms_without_a_policy_are_anonymous(void **state)
{
    (void)state;
    static const char *const parts[] = { "x-amz-signature", "X-Amz-Credential", "signature", "AWSAccessKeyId", "x-amz-security-token" };
    struct fixture f;
    fixture_init(&f);
    field_add(&f, "key", "k");
    assert_int_equal(check(&f, NOW_MS), S3_ERROR_ACCESS_DENIED);
    f.config.allow_anonymous = true;
    assert_int_equal(check(&f, NOW_MS), S3_ERROR_NONE);
    assert_int_equal(f.result.principal->kind, PRINCIPAL_ANONYMOUS);
    assert_int_equal(f.result.form, AUTH_FORM_NONE);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        f.form.field_count = 1;
        field_add(&f, parts[i], "x");
        assert_int_equal(check(&f, NOW_MS), S3_ERROR_INVALID_ARGUMENT);
    }
    fixture_done(&f);
}

#define UNTIL "\"expiration\":\"2015-12-30T00:00:00Z\""
#define POLICY(conditions) "{" UNTIL ",\"conditions\":[{\"bucket\":\"sigv4examplebucket\"}," conditions "]}"

static void policies_are_read_as_documented(void **state)
{
    (void)state;
    static const struct {
        const char *policy;
        enum s3_error code;
        uint64_t min, max;
    } rows[] = { /* the form has key = a$b */
        { POLICY("{\"key\":\"a$b\"}"), S3_ERROR_NONE, 0, UINT64_MAX },
        { POLICY("[\"eq\",\"$key\",\"a$b\"]"), S3_ERROR_NONE, 0, UINT64_MAX },
        { POLICY("[\"eq\",\"$Key\",\"a\\$b\"],"), S3_ERROR_NONE, 0, UINT64_MAX },
        { POLICY("[\"starts-with\",\"$key\",\"\", ]"), S3_ERROR_NONE, 0, UINT64_MAX },
        { POLICY("{\"key\":\"a$b\",\"bucket\":\"sigv4examplebucket\"}"), S3_ERROR_NONE, 0, UINT64_MAX },
        { POLICY("{\"key\":\"a$b\"},[\"content-length-range\",5,10]"), S3_ERROR_NONE, 5, 10 },
        { POLICY("{\"key\":\"a$b\"},[\"content-length-range\",\"5\",\"10\"]"), S3_ERROR_NONE, 5, 10 },
        { POLICY("{\"key\":\"a$b\"},[\"content-length-range\",0,10],[\"content-length-range\",3,20]"), S3_ERROR_NONE, 3, 10 },
        { POLICY("[\"eq\",\"$key\",\"A$b\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("[\"eq\",\"$key\",\"a\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("[\"starts-with\",\"$key\",\"a$b$\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("{\"key\":\"a$b\"},{\"bucket\":\"other\"}"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("[\"starts-with\",\"$key\",\"a\"],[\"eq\",\"$key\",\"a\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY(""), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { "{" UNTIL ",\"conditions\":[{\"key\":\"a$b\"}]}", S3_ERROR_ACCESS_DENIED, 0, 0 },
        { "", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { "[]", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { "{" UNTIL "}", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { "{\"conditions\":[{\"key\":\"a$b\"}]}", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { "{\"expiration\":\"tomorrow\",\"conditions\":[{\"key\":\"a$b\"}]}", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { "{" UNTIL ",\"conditions\":{\"key\":\"a$b\"}}", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("{}"), S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("\"key\""), S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("{\"key\":1}"), S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("[\"eq\",\"$key\"]"), S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("[\"eq\",\"key\",\"a$b\"]"), S3_ERROR_ACCESS_DENIED /* E28 */, 0, 0 },
        { POLICY("[\"ends-with\",\"$key\",\"b\"]"), S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
        { POLICY("[\"content-length-range\",-1,10]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("[\"content-length-range\",\"few\",\"many\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("{\"key\":\"a$b\"},[\"starts-with\",\"$key\\u0000\",\"\"]"), S3_ERROR_ACCESS_DENIED, 0, 0 }, /* E29: another name */
        { POLICY("{\"key\":\"a$b\\u0000\"}"), S3_ERROR_ACCESS_DENIED, 0, 0 },
        { POLICY("{\"key\":\"a$b\"}],\"note\":[\"\\u0000\""), S3_ERROR_NONE, 0, UINT64_MAX },
        { "{" UNTIL "," UNTIL ",\"conditions\":[]}", S3_ERROR_INVALID_POLICY_DOCUMENT, 0, 0 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct fixture f;
        struct auth_form_range range;
        fixture_init(&f);
        field_add(&f, "key", "a$b");
        enum s3_error code = auth_form_policy_check(slice_str(rows[i].policy), &f.form, f.request.bucket, NOW_MS, &f.arena, &range, NULL);
        assert_string_equal(s3_error_code(code), s3_error_code(rows[i].code));
        if (code == S3_ERROR_NONE) {
            assert_true(range.min == rows[i].min && range.max == rows[i].max);
        }
        fixture_done(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_published_example_passes_and_each_change_refuses_it),
        cmocka_unit_test(forms_of_version_two_pass),
        cmocka_unit_test(forms_without_a_policy_are_anonymous),
        cmocka_unit_test(policies_are_read_as_documented),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
