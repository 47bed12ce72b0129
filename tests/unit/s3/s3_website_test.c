/*
 * Goal: paths of the website endpoint are redirected as AWS documents it ("Configuring a webpage redirect").
 * Method: configurations with their requests in a table; the first three rules are examples of that page.
 */
#include "gateway/s3/documents/s3_website.h"

#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define PREFIX(p) "<KeyPrefixEquals>" p "</KeyPrefixEquals>"
#define CODE(c) "<HttpErrorCodeReturnedEquals>" c "</HttpErrorCodeReturnedEquals>"
#define RULE(condition, redirect) \
    "<RoutingRule><Condition>" condition "</Condition><Redirect>" redirect "</Redirect></RoutingRule>"

static const char rules[] =
    RULE(PREFIX("docs/"), "<ReplaceKeyPrefixWith>documents/</ReplaceKeyPrefixWith>")
    RULE(PREFIX("images/"), "<ReplaceKeyWith>folderdeleted.html</ReplaceKeyWith>")
    RULE(CODE("404"), "<HostName>other.example.com</HostName><ReplaceKeyPrefixWith>report-404/</ReplaceKeyPrefixWith>")
    RULE(PREFIX("old/") CODE("403"), "<Protocol>https</Protocol><HttpRedirectCode>302</HttpRedirectCode>")
    RULE(CODE("403"), "<ReplaceKeyPrefixWith>#!/</ReplaceKeyPrefixWith>");

static struct s3_xml_node *read_site(struct arena *arena, const char *inside)
{
    struct s3_xml_node *root;
    char *text = arena_format(arena, "<WebsiteConfiguration>%s</WebsiteConfiguration>", inside);
    assert_int_equal(s3_document_read(arena, slice_str(text), 1u << 16, &s3_document_website, &root, NULL), S3_ERROR_NONE);
    return root;
}

static void routes(void **state)
{
    (void)state;
    static const struct {
        const char *key;
        unsigned error;
        unsigned status;      /* 0: no redirect */
        const char *location;
    } rows[] = {
        { "docs/a b.html", 0, 301, "http://site:8080/documents/a%20b.html" },
        { "docs/", 0, 301, "http://site:8080/documents/" },
        { "docs", 0, 0, NULL },
        { "images/x", 0, 301, "http://site:8080/folderdeleted.html" },
        { "page", 0, 0, NULL },
        { "page", 404, 301, "http://other.example.com/report-404/page" },
        { "old/page", 403, 302, "https://site:8080/old/page" },
        { "new/page", 403, 301, "http://site:8080/#!/new/page" },
        { "page", 500, 0, NULL },
    };
    struct arena arena;
    arena_init(&arena, 1u << 16);
    char *inside = arena_format(&arena, "<IndexDocument><Suffix>i.html</Suffix></IndexDocument><RoutingRules>%s</RoutingRules>", rules);
    const struct s3_xml_node *site = read_site(&arena, inside);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct s3_website_place place = { .host = slice_str("site:8080"), .key = slice_str(rows[i].key) };
        struct s3_website_redirect redirect = { .status = 0 };
        assert_int_equal(s3_website_route(&arena, site, &place, rows[i].error, &redirect), rows[i].status != 0);
        assert_int_equal(redirect.status, rows[i].status);
        if (rows[i].status != 0) {
            assert_true(slice_equal_str(redirect.location, rows[i].location));
        }
    }
    arena_done(&arena);
}

/* Taken before codes were limited to those that HTTP has: only new documents are held to it (S3-SURFACE B11). */
static void old_sites_stay(void **state)
{
    (void)state;
    struct arena arena;
    struct s3_xml_node *root;
    struct s3_website_redirect redirect;
    const struct s3_website_place place = { .host = slice_str("site"), .key = slice_str("k") };
    arena_init(&arena, 1u << 16);
    const char *inside = "<IndexDocument><Suffix>i</Suffix></IndexDocument><RoutingRules>"
                         RULE(CODE("451"), "<HostName>o</HostName><HttpRedirectCode>306</HttpRedirectCode>") "</RoutingRules>";
    char *text = arena_format(&arena, "<WebsiteConfiguration>%s</WebsiteConfiguration>", inside);
    assert_int_equal(s3_document_read_new(&arena, slice_str(text), 1u << 16, &s3_document_website, &root, NULL), S3_ERROR_INVALID_REQUEST);
    assert_true(s3_website_route(&arena, read_site(&arena, inside), &place, 451, &redirect));
    assert_int_equal(redirect.status, 306);
    arena_done(&arena);
}

static void all_requests(void **state)
{
    (void)state;
    struct arena arena;
    struct s3_website_redirect redirect;
    arena_init(&arena, 1u << 16);
    struct s3_website_place place = { .is_tls = true, .host = slice_str("site"), .key = slice_str("a/b") };
    assert_true(s3_website_redirect_all(&arena, read_site(&arena, "<RedirectAllRequestsTo><HostName>o</HostName></RedirectAllRequestsTo>"),
                                        &place, &redirect));
    assert_int_equal(redirect.status, 301);
    assert_true(slice_equal_str(redirect.location, "https://o/a/b"));
    assert_false(s3_website_redirect_all(&arena, read_site(&arena, "<IndexDocument><Suffix>i</Suffix></IndexDocument>"), &place, &redirect));
    arena_done(&arena);
}

static void index_documents(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, 1u << 16);
    const struct s3_xml_node *site = read_site(&arena, "<IndexDocument><Suffix>i.html</Suffix></IndexDocument>");
    assert_true(slice_equal_str(s3_website_key(&arena, site, SLICE_EMPTY), "i.html"));
    assert_true(slice_equal_str(s3_website_key(&arena, site, slice_str("a/")), "a/i.html"));
    assert_true(slice_equal_str(s3_website_key(&arena, site, slice_str("a")), "a"));
    assert_true(slice_equal_str(s3_website_folder_key(&arena, site, slice_str("a")), "a/i.html"));
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(routes), cmocka_unit_test(old_sites_stay), cmocka_unit_test(all_requests), cmocka_unit_test(index_documents),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
