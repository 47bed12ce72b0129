/*
 * Goal: what a bucket was configured with before today's checks goes on as it was: Get returns it, and it acts (S3-SURFACE B4, B11, B22).
 * Method: documents that the release fccdcf1 took, put into the metadata as it put them, and asked for through the gateway.
 */
#include "tests/unit/handlers/s3_world.h"

#define ROOT(name) "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<" name " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"

static uint64_t bucket_id(void)
{
    struct meta_query query = { .type = META_QRY_BUCKET, .bucket = slice_str("bucket") };
    struct enc asked = ENC_INIT, answer = ENC_INIT;
    struct error e = ERROR_INIT;
    struct arena arena;
    struct meta_buckets_reply reply;
    arena_init(&arena, 1u << 20);
    meta_query_encode(&asked, &query);
    assert_int_equal(machine_query(world.machine, enc_slice(&asked), false, &answer, &e), ERRC_OK);
    assert_int_equal(meta_buckets_reply_decode(enc_slice(&answer), &arena, &reply), ERRC_OK);
    uint64_t id = reply.buckets[0].id;
    enc_free(&asked);
    enc_free(&answer);
    arena_done(&arena);
    return id;
}

static void store(enum meta_document_kind kind, const char *text)
{
    struct meta_command put = { .type = META_CMD_DOCUMENT_PUT };
    put.document_put.bucket_id = bucket_id();
    put.document_put.document = (struct meta_document){ (uint8_t)kind, SLICE_EMPTY, slice_str(text) };
    world_command(&put);
}

static void cors_rules(void **state)
{
    (void)state;
    static const char text[] = ROOT("CORSConfiguration") "<CORSRule><AllowedOrigin>http://a</AllowedOrigin>"
                               "<AllowedMethod>GET</AllowedMethod><AllowedHeader>x y</AllowedHeader><ExposeHeader>a:b</ExposeHeader></CORSRule></CORSConfiguration>";
    struct exchange x;
    char room[64];
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    expect("PUT", "/bucket?cors", NULL, text, 400, "<Code>InvalidRequest</Code>");
    store(META_DOC_CORS, text);
    expect("GET", "/bucket?cors", NULL, NULL, 200, text);
    call(&x, "GET", "/bucket", "Origin: http://a\n", NULL);
    assert_int_equal(x.status, 200);
    assert_string_equal(header_of(&x, "Access-Control-Allow-Origin", room, sizeof(room)), "http://a");
    assert_string_equal(header_of(&x, "Access-Control-Expose-Headers", room, sizeof(room)), "a:b");
    exchange_free(&x);
}

/* How they act: old_sites_stay in tests/unit/s3/s3_website_test.c. */
static void websites(void **state)
{
    (void)state;
    static const char *const inside[] = {
        "<RoutingRules></RoutingRules>",
        "<RoutingRules><RoutingRule><Condition><HttpErrorCodeReturnedEquals>418</HttpErrorCodeReturnedEquals></Condition><Redirect>"
        "<HostName>a</HostName><HttpRedirectCode>306</HttpRedirectCode></Redirect></RoutingRule></RoutingRules>",
    };
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    for (size_t i = 0; i < sizeof(inside) / sizeof(inside[0]); i++) {
        char text[1024];
        (void)snprintf(text, sizeof(text), ROOT("WebsiteConfiguration") "<IndexDocument><Suffix>i</Suffix></IndexDocument>%s</WebsiteConfiguration>",
                       inside[i]);
        expect("PUT", "/bucket?website", NULL, text, 400, NULL);
        store(META_DOC_WEBSITE, text);
        expect("GET", "/bucket?website", NULL, NULL, 200, text);
    }
}

/* The user is root: what acts here is the Deny, whose condition is about a key that no request of the action has. */
static void policies(void **state)
{
    (void)state;
    static const char text[] = "{\"Statement\":[{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"s3:GetObject\","
                               "\"Resource\":\"arn:aws:s3:::bucket/*\",\"Condition\":{\"StringNotEquals\":{\"s3:prefix\":\"a\"}}}]}";
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    expect("PUT", "/bucket/k", NULL, "x", 200, NULL);
    expect("PUT", "/bucket?policy", NULL, text, 400, "<Code>MalformedPolicy</Code>");
    expect("GET", "/bucket/k", NULL, NULL, 200, "x");
    store(META_DOC_POLICY, text);
    expect("GET", "/bucket?policy", NULL, NULL, 200, text);
    expect("GET", "/bucket/k", NULL, NULL, 403, "<Code>AccessDenied</Code>");
    expect("HEAD", "/bucket", NULL, NULL, 200, NULL);
}

/* No request comes through an access point. */
static void metrics_of_an_access_point(void **state)
{
    (void)state;
    static const char text[] = ROOT("MetricsConfiguration") "<Id>a</Id><Filter><AccessPointArn>arn:aws:s3:us-east-1:1:accesspoint/a"
                               "</AccessPointArn></Filter></MetricsConfiguration>";
    struct enc metrics = ENC_INIT;
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    expect("PUT", "/bucket?metrics&id=a", NULL, text, 501, "<Code>NotImplemented</Code>");
    world_command(&(struct meta_command){
        .type = META_CMD_DOCUMENT_PUT,
        .document_put = { bucket_id(), { META_DOC_METRICS, slice_str("a"), slice_str(text) }, false, SLICE_EMPTY } });
    expect("GET", "/bucket?metrics&id=a", NULL, NULL, 200, text);
    expect("GET", "/bucket?metrics", NULL, NULL, 200, "<AccessPointArn>");
    expect("PUT", "/bucket/k", NULL, "x", 200, NULL);
    gateway_metrics_write(world.gateway, &metrics);
    assert_false(enc_has(&metrics, "id=\"a\""));
    enc_free(&metrics);
    expect("DELETE", "/bucket?metrics&id=a", NULL, NULL, 204, NULL);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

int main(void)
{
    const struct CMUnitTest tests[] = { WORLD_TEST(cors_rules), WORLD_TEST(websites), WORLD_TEST(policies),
                                        WORLD_TEST(metrics_of_an_access_point) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
