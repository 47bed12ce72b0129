/*
 * Goal: a cross-origin request is allowed by the first rule that fits it wholly (AWS "Elements of a CORS configuration").
 * Method: one configuration, requests in a table.
 */
#include "gateway/s3/documents/s3_cors.h"

#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ORIGIN(o) "<AllowedOrigin>" o "</AllowedOrigin>"
#define METHOD(m) "<AllowedMethod>" m "</AllowedMethod>"
#define HEADER(h) "<AllowedHeader>" h "</AllowedHeader>"

static const char configuration[] =
    "<CORSConfiguration>"
    "<CORSRule>" ORIGIN("http://www.example.com") METHOD("PUT") METHOD("POST") HEADER("x-amz-*") HEADER("Content-Type")
    "<ExposeHeader>ETag</ExposeHeader><ExposeHeader>x-amz-id-2</ExposeHeader><MaxAgeSeconds>3000</MaxAgeSeconds></CORSRule>"
    "<CORSRule>" ORIGIN("https://*.example.com") METHOD("PUT") HEADER("*") "</CORSRule>"
    "<CORSRule>" ORIGIN("*") METHOD("GET") "</CORSRule>"
    "</CORSConfiguration>";

static void requests(void **state)
{
    (void)state;
    static const struct {
        const char *origin, *method, *headers;
        const char *allowed; /* origin of the answer; NULL: none */
        const char *methods;
    } rows[] = {
        { "http://www.example.com", "PUT", "", "http://www.example.com", "PUT, POST" },
        { "http://www.example.com", "PUT", "X-Amz-Date, content-type", "http://www.example.com", "PUT, POST" },
        { "http://www.example.com", "PUT", "x-amz-date,x-other", NULL, NULL },
        { "http://www.EXAMPLE.com", "PUT", "", NULL, NULL },
        { "http://www.example.com:80", "PUT", "", NULL, NULL },
        { "http://www.example.com", "DELETE", "", NULL, NULL },
        { "http://www.example.com", "put", "", NULL, NULL },
        { "http://www.example.com", "GET", "", "*", "GET" },
        { "https://a.example.com", "PUT", "anything", "https://a.example.com", "PUT" },
        { "https://a.b.example.com", "PUT", "", "https://a.b.example.com", "PUT" },
        { "https://example.com", "PUT", "", NULL, NULL },
        { "https://.example.com", "PUT", "", "https://.example.com", "PUT" },
        { "https://a.example.com.evil", "PUT", "", NULL, NULL },
        { "http://anybody", "GET", "", "*", "GET" },
        { "http://anybody", "GET", "x-amz-date", NULL, NULL },
        { "null", "GET", " , ", "*", "GET" },
    };
    struct arena arena;
    struct s3_xml_node *root;
    arena_init(&arena, 1u << 16);
    assert_int_equal(s3_document_read(&arena, slice_str(configuration), 1u << 16, &s3_document_cors, &root, NULL), S3_ERROR_NONE);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct s3_cors_request request = { slice_str(rows[i].origin), slice_str(rows[i].method), slice_str(rows[i].headers) };
        struct s3_cors_answer answer;
        assert_int_equal(s3_cors_allows(&arena, root, &request, &answer), rows[i].allowed != NULL);
        if (rows[i].allowed != NULL) {
            assert_true(slice_equal_str(answer.origin, rows[i].allowed));
            assert_true(slice_equal_str(answer.methods, rows[i].methods));
        }
    }
    struct s3_cors_answer answer;
    char many[2 * 101 + 1];
    for (size_t i = 0; i < sizeof(many); i++) {
        many[i] = i % 2 == 0 ? 'a' : ',';
    }
    struct s3_cors_request names = { slice_str("https://a.example.com"), slice_str("PUT"), slice_of(many, 2 * 100 - 1) };
    assert_true(s3_cors_allows(&arena, root, &names, &answer));
    names.headers = slice_of(many, 2 * 101 - 1);
    assert_false(s3_cors_allows(&arena, root, &names, &answer)); /* the limit of s3_cors.c */
    struct s3_cors_request first = { slice_str("http://www.example.com"), slice_str("PUT"), SLICE_EMPTY };
    assert_true(s3_cors_allows(&arena, root, &first, &answer));
    assert_true(slice_equal_str(answer.exposed, "ETag, x-amz-id-2"));
    assert_true(slice_equal_str(answer.max_age, "3000"));
    arena_done(&arena);
}

/* Taken before names of headers were checked: only new documents are held to it (S3-SURFACE B4). */
static void old_documents_stay(void **state)
{
    (void)state;
    static const char text[] = "<CORSConfiguration><CORSRule>" ORIGIN("*") METHOD("GET") HEADER("a b") HEADER("x-*")
                               "<ExposeHeader>a:b</ExposeHeader></CORSRule></CORSConfiguration>";
    struct arena arena;
    struct s3_xml_node *root;
    struct s3_cors_answer answer;
    struct s3_cors_request request = { slice_str("http://a"), slice_str("GET"), slice_str("x-one") };
    arena_init(&arena, 1u << 16);
    assert_int_equal(s3_document_read_new(&arena, slice_str(text), 1u << 16, &s3_document_cors, &root, NULL), S3_ERROR_INVALID_REQUEST);
    assert_int_equal(s3_document_read(&arena, slice_str(text), 1u << 16, &s3_document_cors, &root, NULL), S3_ERROR_NONE);
    assert_true(s3_cors_allows(&arena, root, &request, &answer));
    assert_true(slice_equal_str(answer.exposed, "a:b"));
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(requests), cmocka_unit_test(old_documents_stay) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
