/*
 * Goal: auth_check() takes what signature version 2 signs, as clients write it, and nothing that was changed afterwards.
 * Method: the vectors of S3-SURFACE 2.10, each rule broken alone, and requests made from a seed, bent at one place.
 */
#include "gateway/auth/auth_request.h"
#include "gateway/auth/auth_sigv2.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define ACCESS_KEY  "AKIAIOSFODNN7EXAMPLE"
#define SECRET      "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
#define DATE_MS     1174937802000ull /* 2007-03-26T19:36:42Z, a day before the vectors */
#define DAY_MS      86400000ull
#define HEADERS_MAX 8

struct fixture {
    struct arena arena;
    struct s3_header headers[HEADERS_MAX];
    size_t header_count;
    struct s3_request request;
    struct auth_config config;
    struct auth_result result;
    struct s3_error_info err;
    uint64_t now_ms;
    struct principal *root;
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

static void fixture_init(struct fixture *f)
{
    memset(f, 0, sizeof(*f));
    arena_init(&f->arena, 8u << 20);
    f->config =
        (struct auth_config){ .identities = { .find = find_identity, .data = f }, .region = slice_str("us-east-1"), .accepts_v2 = true };
    f->now_ms = DATE_MS + DAY_MS;
    f->root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
}

static void fixture_done(struct fixture *f)
{
    auth_result_wipe(&f->result);
    assert_int_equal(f->root->references, 1);
    principal_unref(f->root);
    arena_done(&f->arena);
}

static void set_header(struct fixture *f, const char *name, const char *value)
{
    size_t i = 0;
    while (i < f->header_count && !s3_name_equal(f->headers[i].name, name)) {
        i++;
    }
    assert_true(i < HEADERS_MAX);
    f->header_count = i == f->header_count ? i + 1 : f->header_count;
    f->headers[i] = (struct s3_header){ slice_str(name), slice_str(value) };
}

static void parse(struct fixture *f, const char *method, const char *target)
{
    static const struct slice domains[] = { { (const uint8_t *)"s3.amazonaws.com", 16 } };
    struct s3_config s3 = { .base_domains = domains, .base_domain_count = 1, .region = slice_str("us-east-1") };
    f->request = (struct s3_request){
        .method = slice_str(method), .target = slice_str(target), .headers = f->headers, .header_count = f->header_count
    };
    f->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    enum s3_error code = s3_request_parse(&f->request, &s3, &f->arena, &f->err);
    assert_true(code == S3_ERROR_NONE || code == S3_ERROR_NOT_IMPLEMENTED);
}

static enum s3_error check(struct fixture *f, const char *method, const char *target)
{
    parse(f, method, target);
    auth_result_wipe(&f->result);
    return auth_check(&f->config, &f->request, f->now_ms, &f->result, &f->err);
}

static void expect(struct fixture *f, const char *method, const char *target, enum s3_error wanted)
{
    assert_string_equal(s3_error_code(check(f, method, target)), s3_error_code(wanted));
}

static void authorize(struct fixture *f, const char *signature)
{
    set_header(f, "Authorization", arena_format(&f->arena, "AWS " ACCESS_KEY ":%s", signature));
}

/* A1: the vectors. A form's is in auth_form_test.c. */
static void vectors_sign_as_published(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "GET\n\n\nTue, 27 Mar 2007 19:36:42 +0000\n/examplebucket/photos/puppy.jpg", "JL39LE52X1MKLOjHZfRpeqDVpU4=" },
        { "DELETE\n\n\n\nx-amz-date:Tue, 27 Mar 2007 21:20:26 +0000\n/examplebucket/photos/puppy.jpg", "TjDfY/ucjabbhonCfNTwuT72Rp0=" },
        { "GET\n\n\n1893456000\n/examplebucket/a%20b.txt", "pFC06wcuqlUql985gA1T5Vwa53E=" },
        { "GET\n\n\n1893456000\n/examplebucket/k?response-content-type=text/plain&versionId=3", "oIaVm5m6lI3Kfwhfmyxc35yy2IY=" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char signature[AUTH_SIGV2_BYTES + 1];
        auth_sigv2_sign(slice_str(SECRET), slice_str(rows[i][0]), signature);
        assert_string_equal(signature, rows[i][1]);
    }
}

#define QUERY "AWSAccessKeyId=" ACCESS_KEY "&Expires=1893456000&Signature="

/* The same as requests, with the bucket in the path and in the host. */
static void vectors_pass_the_door(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    set_header(&f, "Host", "s3.amazonaws.com");
    set_header(&f, "Date", "Tue, 27 Mar 2007 19:36:42 +0000");
    authorize(&f, "JL39LE52X1MKLOjHZfRpeqDVpU4=");
    expect(&f, "GET", "/examplebucket/photos/puppy.jpg", S3_ERROR_NONE);
    assert_ptr_equal(f.result.principal, f.root);
    assert_true(f.result.is_v2 && f.result.form == AUTH_FORM_HEADER && slice_equal_str(f.result.access_key, ACCESS_KEY));
    assert_string_equal(f.result.date, "20070327T193642Z");
    set_header(&f, "Host", "examplebucket.s3.amazonaws.com");
    expect(&f, "GET", "/photos/puppy.jpg", S3_ERROR_NONE);
    expect(&f, "PUT", "/photos/puppy.jpg", S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    f.header_count = 1;
    set_header(&f, "X-Amz-Date", "Tue, 27 Mar 2007 21:20:26 +0000");
    authorize(&f, "TjDfY/ucjabbhonCfNTwuT72Rp0=");
    f.now_ms += 6300000;
    expect(&f, "DELETE", "/photos/puppy.jpg", S3_ERROR_NONE);
    f.header_count = 1;
    expect(&f, "GET", "/a%20b.txt?" QUERY "pFC06wcuqlUql985gA1T5Vwa53E%3D", S3_ERROR_NONE);
    assert_true(f.result.is_v2 && f.result.form == AUTH_FORM_PRESIGNED && f.result.date[0] == '\0');
    expect(&f, "GET", "/k?versionId=3&response-content-type=text%2Fplain&" QUERY "oIaVm5m6lI3Kfwhfmyxc35yy2IY%3D", S3_ERROR_NONE);
    fixture_done(&f);
}

/* Puts the right signature into a URL whose last parameter is Signature, or into the Authorization header. */
static const char *sign(struct fixture *f, const char *method, const char *target, struct slice date, unsigned style)
{
    struct enc text = ENC_INIT;
    char signature[AUTH_SIGV2_BYTES + 1];
    char escaped[3 * AUTH_SIGV2_BYTES + 1];
    parse(f, method, target);
    (void)auth_sigv2_text(&text, &f->request, date, style); /* false: a test wants a signature of it all the same */
    auth_sigv2_sign(slice_str(SECRET), enc_slice(&text), signature);
    enc_free(&text);
    if (!f->request.is_presigned) {
        authorize(f, signature);
        return target;
    }
    for (size_t i = 0; i < AUTH_SIGV2_BYTES; i++) {
        (void)snprintf(escaped + 3 * i, 4, "%%%02X", (unsigned char)signature[i]);
    }
    return arena_format(&f->arena, "%s%s", target, escaped);
}

static const char *presign(struct fixture *f, const char *method, const char *target)
{
    return sign(f, method, target, slice_str("1893456000"), AUTH_SIGV2_AS_SENT);
}

static void urls_hold_what_was_signed(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    set_header(&f, "Host", "s3.amazonaws.com");
    const char *url = presign(&f, "PUT", "/bkt/k?x-amz-acl=private&X-Amz-Meta-A=1&" QUERY);
    expect(&f, "PUT", url, S3_ERROR_NONE);
    expect(&f, "GET", url, S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    set_header(&f, "x-amz-acl", "private"); /* sent as well: the same thing */
    expect(&f, "PUT", url, S3_ERROR_NONE);
    set_header(&f, "x-amz-acl", "public-read");
    expect(&f, "PUT", url, S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    assert_int_equal(f.err.extra_count, 4);
    f.header_count = 1;
    set_header(&f, "x-amz-tagging", "a=b"); /* not signed */
    expect(&f, "PUT", url, S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    f.header_count = 1;
    set_header(&f, "Content-Type", "text/plain");
    expect(&f, "PUT", url, S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    f.header_count = 1;
    set_header(&f, "If-Match", "free");
    expect(&f, "PUT", url, S3_ERROR_NONE);
    expect(&f, "PUT", arena_format(&f.arena, "%s&uploadId=1&partNumber=1", url), S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    expect(&f, "PUT", arena_format(&f.arena, "%s&x-id=PutObject", url), S3_ERROR_NONE); /* means nothing */
    expect(&f, "PUT", arena_format(&f.arena, "%s&x-amz-acl=private", url), S3_ERROR_AUTHORIZATION_QUERY_PARAMETERS);
    expect(&f, "PUT", arena_format(&f.arena, "%s&x-amz-security-token=t", url), S3_ERROR_INVALID_TOKEN);
    f.now_ms = 1893456000000ull;
    expect(&f, "PUT", url, S3_ERROR_NONE);
    f.now_ms++;
    expect(&f, "PUT", url, S3_ERROR_ACCESS_DENIED);
    assert_string_equal(f.err.extras[0].name, "Expires");
    fixture_done(&f);
}

/* Subresources that the signature does not cover: whoever may upload must not get to do more. */
static void urls_do_not_grow(void **state)
{
    (void)state;
    static const char *const more[] = { "retention", "legal-hold", "append&position=3" };
    struct fixture f;
    fixture_init(&f);
    set_header(&f, "Host", "s3.amazonaws.com");
    const char *put = presign(&f, "PUT", "/bkt/k?" QUERY);
    for (size_t i = 0; i < sizeof(more) / sizeof(more[0]); i++) {
        expect(&f, "PUT", arena_format(&f.arena, "%s&%s", put, more[i]), S3_ERROR_ACCESS_DENIED);
    }
    expect(&f, "GET", arena_format(&f.arena, "%s&retention", presign(&f, "GET", "/bkt/k?" QUERY)), S3_ERROR_ACCESS_DENIED);
    /* One parameter that reads like two headers. */
    expect(&f, "PUT", presign(&f, "PUT", "/bkt/k?x-amz-acl=private%0Ax-amz-meta-a:1&" QUERY), S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    expect(&f, "PUT", presign(&f, "PUT", "/bkt/k?x-amz-acl:a=private&" QUERY), S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    /* Of HTTP's own headers none can be signed as a parameter, so none counts as one. */
    struct slice value;
    parse(&f, "PUT", "/bkt/k?If-None-Match=*&Content-Type=a&" QUERY "x");
    assert_false(s3_value_get(&f.request, "if-none-match", &value) || s3_value_get(&f.request, "expires", &value));
    fixture_done(&f);
}

/* Signs the plain request for an operation, and then appends `more`. */
static enum s3_error operation_check(struct fixture *f, enum s3_operation operation, bool is_url, const char *more)
{
    static const char *const paths[] = { [S3_RESOURCE_SERVICE] = "/",
                                         [S3_RESOURCE_BUCKET] = "/bkt",
                                         [S3_RESOURCE_OBJECT] = "/bkt/k",
                                         [S3_RESOURCE_ANY] = "/bkt",
                                         [S3_RESOURCE_RESPONSE] = "/WriteGetObjectResponse",
                                         [S3_RESOURCE_ACCOUNT] = "/v20180820/configuration/publicAccessBlock",
                                         [S3_RESOURCE_TAGGED] = "/v20180820/tags/arn:aws:s3:::bkt" };
    const struct s3_operation_row *row = s3_operation_row(operation);
    f->header_count = 0;
    set_header(f, "Host", "s3.amazonaws.com");
    set_header(f, "Date", "Tue, 27 Mar 2007 19:36:42 GMT");
    if (row->header[0] != '\0') {
        set_header(f, row->header, "1");
    }
    const char *target = arena_format(&f->arena, "%s?%s%s%s%s%s", paths[row->resource], row->query, row->query[0] != '\0' ? "=2&" : "",
                                      row->query_two, row->query_two[0] != '\0' ? "=2&" : "", is_url ? QUERY : "x-id=1");
    target = is_url ? presign(f, row->method, target) : sign(f, row->method, target, f->headers[1].value, AUTH_SIGV2_AS_SENT);
    assert_int_equal(f->request.operation, operation);
    return check(f, row->method, arena_format(&f->arena, "%s%s", target, more));
}

static bool selector_is_safe(const struct s3_operation_row *row, const char *name)
{
    return name[0] == '\0' || auth_sigv2_covers(slice_str(name)) || strcmp(name, "list-type") == 0 ||
           (strcmp(name, "id") == 0 && strcmp(row->method, "GET") == 0);
}

/* A new operation fails here until it is listed for signed headers, or named as an exception. */
static void every_operation_is_decided(void **state)
{
    (void)state;
    for (enum s3_operation operation = 1; operation < S3_OPERATION_COUNT; operation++) {
        struct fixture f;
        fixture_init(&f);
        const struct s3_operation_row *row = s3_operation_row(operation);
        const bool takes_url = selector_is_safe(row, row->query) && selector_is_safe(row, row->query_two);
        const bool takes_header = operation != S3_OPERATION_GET_BUCKET_ARCHIVE && operation != S3_OPERATION_UPDATE_OBJECT_ENCRYPTION;
        if ((operation_check(&f, operation, true, "") == S3_ERROR_NONE) != takes_url ||
            (operation_check(&f, operation, false, "") == S3_ERROR_NONE) != takes_header) {
            fail_msg("%s", row->name);
        }
        fixture_done(&f);
    }
}

/* The request is refused, or is still the signed one, and its handler does not see the parameter. */
static void expect_no_effect(enum s3_operation operation, bool is_url, const char *name)
{
    struct fixture f;
    struct s3_config s3 = { .region = slice_str("us-east-1") };
    fixture_init(&f);
    if (operation_check(&f, operation, is_url, "") == S3_ERROR_NONE && s3_param_get(&f.request, name) == NULL) {
        const char *target = arena_format(&f.arena, "%.*s&%s=true", (int)f.request.target.len, (const char *)f.request.target.data, name);
        f.request = (struct s3_request){
            .method = f.request.method, .target = slice_str(target), .headers = f.headers, .header_count = f.header_count
        };
        auth_result_wipe(&f.result);
        if (s3_request_parse(&f.request, &s3, &f.arena, &f.err) == S3_ERROR_NONE &&
            auth_check(&f.config, &f.request, f.now_ms, &f.result, &f.err) == S3_ERROR_NONE &&
            (f.request.operation != operation || s3_param_get(&f.request, name) != NULL)) {
            fail_msg("%s takes the unsigned parameter %s", s3_operation_name(operation), name);
        }
    }
    fixture_done(&f);
}

static void no_parameter_widens_a_url(void **state)
{
    (void)state;
    static const char *const others[] = { "metadata", "transform", "transform-size", "lambdaArn", "tagKeys", "append", "ack", "since" };
    for (enum s3_operation operation = 1; operation < S3_OPERATION_COUNT; operation++) {
        expect_no_effect(operation, true, "a-future-parameter");
        expect_no_effect(operation, false, "a-future-parameter");
        for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
            expect_no_effect(operation, true, others[i]);
        }
        for (enum s3_operation other = 1; other < S3_OPERATION_COUNT; other++) {
            const char *name = s3_operation_row(other)->query;
            const bool is_refused_later =
                other == S3_OPERATION_LIST_DIRECTORY_BUCKETS && strcmp(s3_operation_row(operation)->method, "GET") != 0;
            if (name[0] != '\0' && strcmp(name, "list-type") != 0 && !is_refused_later && s3_operation_implemented(other)) {
                expect_no_effect(operation, true, name);
            }
        }
    }
}

static void harmless_parameters_pass(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    assert_int_equal(operation_check(&f, S3_OPERATION_LIST_OBJECTS_V2, true, "&_=1&prefix=a&utm=b&start-after=c"), S3_ERROR_NONE);
    assert_true(slice_equal_str(s3_param_get(&f.request, "prefix")->value, "a") && s3_param_get(&f.request, "start-after") != NULL);
    assert_int_equal(operation_check(&f, S3_OPERATION_GET_OBJECT, true, "&metadata=true&events"), S3_ERROR_NONE);
    /* They stay to be refused, or the request would delete the bucket. */
    assert_int_equal(operation_check(&f, S3_OPERATION_DELETE_BUCKET, false, "&minio-inventory&max-parts=1"), S3_ERROR_NONE);
    assert_int_equal(f.request.param_count, 2);
    fixture_done(&f);
}

static void clients_may_write_the_resource_in_two_ways(void **state)
{
    (void)state;
    static const struct {
        const char *target;
        unsigned style;
        enum s3_error code;
    } rows[] = {
        { "/bkt?location=", AUTH_SIGV2_AS_SENT, S3_ERROR_NONE },
        { "/bkt?location=", AUTH_SIGV2_SHORT, S3_ERROR_NONE },
        { "/bkt?location=", AUTH_SIGV2_SLASH, S3_ERROR_NONE },
        { "/bkt?location=", AUTH_SIGV2_SLASH | AUTH_SIGV2_SHORT, S3_ERROR_NONE },
        { "/bkt/?location", AUTH_SIGV2_AS_SENT, S3_ERROR_NONE },
        { "/bkt", AUTH_SIGV2_SLASH, S3_ERROR_NONE },
        { "/", AUTH_SIGV2_AS_SENT, S3_ERROR_NONE },
    };
    struct fixture f;
    fixture_init(&f);
    set_header(&f, "Host", "s3.amazonaws.com");
    set_header(&f, "Date", "Tue, 27 Mar 2007 19:36:42 GMT");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)sign(&f, "GET", rows[i].target, f.headers[1].value, rows[i].style); /* of a header: the target stays */
        expect(&f, "GET", rows[i].target, rows[i].code);
        expect(&f, "GET", "/other?location", S3_ERROR_SIGNATURE_DOES_NOT_MATCH);
    }
    fixture_done(&f);
}

#define KEY_32 "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

static void bent_credentials_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *authorization, *target;
        enum s3_error code;
    } rows[] = {
        { "AWS " ACCESS_KEY, "/bkt/k", S3_ERROR_INVALID_ARGUMENT },
        { "AWS " ACCESS_KEY ":", "/bkt/k", S3_ERROR_INVALID_ARGUMENT },
        { "AWS :AAAA", "/bkt/k", S3_ERROR_INVALID_ARGUMENT },
        { "AWS " ACCESS_KEY ":AAAA", "/bkt/k", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { "AWS NOBODY:AAAA", "/bkt/k", S3_ERROR_INVALID_ACCESS_KEY_ID },
        { "AWS " ACCESS_KEY ":AAAA", "/bkt/k?" QUERY "A", S3_ERROR_INVALID_ARGUMENT },
        { NULL, "/bkt/k?AWSAccessKeyId=" ACCESS_KEY "&Signature=A", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?AWSAccessKeyId=" ACCESS_KEY "&Expires=1893456000", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?Signature=A&Expires=1893456000", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?" QUERY "A&Expires=1893456001", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?AWSAccessKeyId=" ACCESS_KEY "&Signature=A&Expires=tomorrow", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?AWSAccessKeyId=" ACCESS_KEY "&Signature=A&Expires=99999999999999999999", S3_ERROR_ACCESS_DENIED },
        { NULL, "/bkt/k?" QUERY "A", S3_ERROR_SIGNATURE_DOES_NOT_MATCH },
        { NULL, "/bkt/k?AWSAccessKeyId=NOBODY&Expires=1893456000&Signature=A", S3_ERROR_INVALID_ACCESS_KEY_ID },
        { NULL, "/bkt/k?Expires=1893456000&Signature=A&AWSAccessKeyId=" KEY_32 KEY_32 KEY_32 KEY_32 "A", S3_ERROR_INVALID_ACCESS_KEY_ID },
        { NULL, "/bkt/k?X-Amz-Credential=A&" QUERY "A", S3_ERROR_INVALID_ARGUMENT },
    };
    struct fixture f;
    fixture_init(&f);
    for (int round = 0; round < 2; round++) { /* the second time it is switched off */
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
            f.header_count = 0;
            set_header(&f, "Host", "s3.amazonaws.com");
            set_header(&f, "Date", "Tue, 27 Mar 2007 19:36:42 GMT");
            if (rows[i].authorization != NULL) {
                set_header(&f, "Authorization", rows[i].authorization);
            }
            bool is_two = rows[i].code == S3_ERROR_INVALID_ARGUMENT && strchr(rows[i].target, '?') != NULL;
            expect(&f, "GET", rows[i].target, round == 0 || is_two ? rows[i].code : S3_ERROR_INVALID_REQUEST);
        }
        f.config.accepts_v2 = false;
    }
    f.config.accepts_v2 = true;
    f.header_count = 1;
    set_header(&f, "Authorization", "AWS " ACCESS_KEY ":AAAA");
    expect(&f, "GET", "/bkt/k", S3_ERROR_ACCESS_DENIED); /* no date */
    set_header(&f, "Date", "Tue, 27 Mar 2007 19:51:43 GMT");
    expect(&f, "GET", "/bkt/k", S3_ERROR_REQUEST_TIME_TOO_SKEWED);
    fixture_done(&f);
}

/* B2: x-amz-content-sha256 has no fixed forms here. */
static void payload_value_is_free(void **state)
{
    (void)state;
    static const struct {
        const char *method, *value, *length;
        enum s3_error code;
        enum auth_payload payload;
    } rows[] = {
        { "PUT", NULL, NULL, S3_ERROR_NONE, AUTH_PAYLOAD_UNSIGNED },
        { "PUT", "UNSIGNED-PAYLOAD", NULL, S3_ERROR_NONE, AUTH_PAYLOAD_UNSIGNED },
        { "PUT", "E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855", NULL, S3_ERROR_NONE, AUTH_PAYLOAD_SHA256 },
        { "PUT", "anything", NULL, S3_ERROR_NONE, AUTH_PAYLOAD_NO_HASH },
        { "PUT", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "3", S3_ERROR_NONE, AUTH_PAYLOAD_NO_HASH },
        { "PUT", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", NULL, S3_ERROR_MISSING_CONTENT_LENGTH, 0 },
        { "PUT", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "three", S3_ERROR_MISSING_CONTENT_LENGTH, 0 },
        { "GET", "anything", NULL, S3_ERROR_NONE, AUTH_PAYLOAD_UNSIGNED },
    };
    struct fixture f;
    fixture_init(&f);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        f.header_count = 0;
        set_header(&f, "Host", "s3.amazonaws.com");
        if (rows[i].value != NULL) {
            set_header(&f, "x-amz-content-sha256", rows[i].value);
        }
        if (rows[i].length != NULL) {
            set_header(&f, "x-amz-decoded-content-length", rows[i].length);
        }
        expect(&f, rows[i].method, presign(&f, rows[i].method, "/bkt/k?" QUERY), rows[i].code);
        if (rows[i].code == S3_ERROR_NONE) {
            assert_int_equal(f.result.payload, rows[i].payload);
        }
    }
    fixture_done(&f);
}

static uint32_t next_random(uint32_t *seed)
{
    *seed = *seed * 1664525u + 1013904223u;
    return *seed >> 8;
}

/* Requests out of pieces; then one byte of the path or query is another, and the request either means the same or is refused. */
static void one_changed_byte_is_refused(void **state)
{
    (void)state;
    static const char *const pieces[] = { "x-amz-acl=private&", "versionId=3&",        "x-amz-meta-b=%20c+d&", "x-amz-meta-a=&", "acl&",
                                          "tagging=&",          "response-expires=0&", "X-Amz-Tagging=a%3Db&" };
    for (uint32_t seed = 1; seed <= 300; seed++) {
        uint32_t random = seed;
        struct fixture f;
        fixture_init(&f);
        set_header(&f, "Host", "s3.amazonaws.com");
        char target[512] = "/bkt/key%2Fk?";
        size_t first = next_random(&random) % 8, second = (first + 1 + next_random(&random) % 7) % 8;
        bool is_pair = (first == 4 && second == 5) || (first == 5 && second == 4); /* two subresources: no request */
        size_t len = strlen(target);
        len += (size_t)snprintf(target + len, sizeof(target) - len, "%s%s" QUERY, pieces[first], is_pair ? "" : pieces[second]);
        char *url = (char *)arena_format(&f.arena, "%s", presign(&f, "GET", target));
        expect(&f, "GET", url, S3_ERROR_NONE);
        size_t at = 3 + next_random(&random) % (strlen(url) - 3);
        char before = url[at];
        url[at] = (char)(before == 'Q' ? 'R' : 'Q');
        struct s3_config s3 = { .region = slice_str("us-east-1") };
        f.request = (struct s3_request){ .method = slice_str("GET"), .target = slice_str(url), .headers = f.headers, .header_count = 1 };
        if (s3_request_parse(&f.request, &s3, &f.arena, &f.err) == S3_ERROR_NONE) {
            struct auth_result result;
            if (auth_check(&f.config, &f.request, f.now_ms, &result, &f.err) == S3_ERROR_NONE) {
                print_error("seed %u, byte %zu\n", seed, at);
                fail();
            }
        }
        fixture_done(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(vectors_sign_as_published),    cmocka_unit_test(vectors_pass_the_door),
        cmocka_unit_test(urls_hold_what_was_signed),    cmocka_unit_test(urls_do_not_grow),
        cmocka_unit_test(every_operation_is_decided),   cmocka_unit_test(no_parameter_widens_a_url),
        cmocka_unit_test(harmless_parameters_pass),     cmocka_unit_test(clients_may_write_the_resource_in_two_ways),
        cmocka_unit_test(bent_credentials_are_refused), cmocka_unit_test(payload_value_is_free),
        cmocka_unit_test(one_changed_byte_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
