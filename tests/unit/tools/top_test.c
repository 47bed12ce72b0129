/*
 * Goal: rates are those of the counters, also when a gateway begins anew; a picture fits any screen and sends it nothing but text.
 * Method: texts of /metrics written by hand, and changed at random; a large cluster with hostile names at every height.
 */
#include "tools/cli/top/top_lines.h"
#include "tools/cli/top/top_picture.h"
#include "tools/cli/top/top_sample.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static struct top_lines lines;

/* Of each 100 requests 95 take up to 1 ms and the others up to 8; 10 fail; together they take 0.2 s. */
static void metrics_write(char text[1024], unsigned hundreds)
{
    (void)snprintf(text, 1024,
                   "# HELP cairn_s3_requests_active Requests being worked on. 7\ncairn_s3_requests_active 3\ncairn_s3_sent_bytes_total %u\n"
                   "cairn_s3_requests_total{operation=\"GetObject\",status=\"5xx\"} %u\n"
                   "cairn_s3_request_seconds_bucket{operation=\"GetObject\",le=\"0.001000\"} %u\n"
                   "cairn_s3_request_seconds_bucket{operation=\"GetObject\",le=\"0.008000\"} %u\n"
                   "cairn_s3_request_seconds_bucket{operation=\"GetObject\",le=\"+Inf\"} %u\n"
                   "cairn_s3_request_seconds_sum{operation=\"GetObject\"} %f\n",
                   hundreds * 4096, hundreds * 10, hundreds * 95, hundreds * 100, hundreds * 100, hundreds * 0.2);
}

static json_t *counters_at(int ms, const char *text)
{
    json_t *counters = top_counters_read(slice_str(text));
    (void)json_object_set_new(counters, "ms", json_integer(ms));
    return counters;
}

static json_t *sample_of(int ms, unsigned hundreds_a, unsigned hundreds_b)
{
    char a[1024], b[1024];
    metrics_write(a, hundreds_a);
    metrics_write(b, hundreds_b);
    return json_pack("{s:n,s:[],s:{},s:{s:o,s:o}}", "status", "jobs", "silent", "gateways",
                     "a", counters_at(ms, a), "b", counters_at(ms, b));
}

/* Takes both. */
static json_t *picture_of(json_t *before, json_t *now)
{
    json_t *picture = top_picture_make(before, now);
    json_decref(before);
    json_decref(now);
    assert_non_null(picture);
    return picture;
}

static void number_is(const json_t *json, const char *name, float wanted)
{
    assert_true(json_is_number(json_object_get(json, name)));
    assert_float_equal(json_number_value(json_object_get(json, name)), wanted, 1e-5);
}

static void gateways_add_up(void **state)
{
    json_t *picture = picture_of(sample_of(1000, 5, 50), sample_of(3000, 6, 53)), *requests = json_object_get(picture, "requests");
    const json_t *get = json_array_get(json_object_get(requests, "operations"), 0);
    (void)state;
    number_is(requests, "per_second", 200);
    number_is(requests, "active", 6);
    number_is(requests, "sent_bytes_per_second", 8192);
    number_is(get, "5xx_per_second", 20);
    number_is(get, "mean_seconds", 0.002f);
    number_is(get, "p99_seconds", 0.008f);
    json_decref(picture);
}

static void a_gateway_that_began_anew_adds_nothing(void **state)
{
    json_t *picture = picture_of(sample_of(1000, 5, 50), sample_of(3000, 6, 1));
    (void)state;
    number_is(json_object_get(picture, "requests"), "per_second", 50);
    number_is(json_object_get(picture, "requests"), "gateways_measured", 1);
    json_decref(picture);
}

static bool is_shown(const char *text)
{
    for (size_t i = 0; i < lines.count; i++) {
        if (strstr(lines.lines[i].text, text) != NULL) {
            return true;
        }
    }
    return false;
}

static void lines_check(json_t *picture, size_t rows)
{
    top_lines_make(picture, "12:00:00 UTC", rows, &lines);
    assert_true(lines.count <= rows);
    for (size_t i = 0; i < lines.count; i++) {
        for (const char *c = lines.lines[i].text; *c != '\0'; c++) {
            assert_in_range(*c, ' ', '~');
        }
    }
}

static void a_large_cluster_fits_every_screen(void **state)
{
    json_t *now = sample_of(3000, 6, 53), *disks = json_array();
    (void)state;
    for (int i = 0; i < 500; i++) {
        (void)json_array_append_new(disks, json_pack("{s:s,s:o,s:s,s:s,s:i,s:i}", "node", "\x1b[2J<b>\xc3\xa4", "path",
                                                     json_sprintf("/a/long/way/to/the/disk/of/number/%d", i), "state",
                                                     i == 321 ? "absent" : "online", "placement", "in",
                                                     "total_bytes", 100, "free_bytes", 50));
    }
    (void)json_object_set_new(now, "status", json_pack("{s:s,s:o}", "state", "degraded", "disks", disks));
    json_t *picture = picture_of(sample_of(1000, 5, 50), now);
    for (size_t rows = 0; rows < 2 * TOP_LINES_MAX; rows++) {
        lines_check(picture, rows);
    }
    lines_check(picture, 24);
    assert_int_equal(lines.count, 24);
    assert_true(is_shown("499 of 500 disks up") && is_shown("number/321") && is_shown("GetObject") && is_shown("Jobs"));
    assert_true(is_shown("... and 485 more")); /* of 24 rows 3 are health, 3 requests, 1 jobs, 1 a head, 1 this */
    json_decref(picture);
}

static void damaged_metrics_do_no_harm(void **state)
{
    unsigned seed = 23;
    (void)state;
    for (unsigned round = 0; round < 3000; round++) {
        static const char bytes[] = "\n \"{}=-.e9\xff\x1b";
        char text[1024];
        metrics_write(text, 6);
        for (unsigned i = 0; i < 4; i++) {
            text[(size_t)rand_r(&seed) % strlen(text)] = bytes[(size_t)rand_r(&seed) % (sizeof(bytes) - 1)];
        }
        json_t *now = sample_of(3000, 6, 53);
        (void)json_object_set_new(json_object_get(now, "gateways"), "a", counters_at(3000, text));
        json_t *picture = picture_of(sample_of(1000, 0, 50), now);
        lines_check(picture, 24);
        assert_true(is_shown("GetObject"));
        json_decref(picture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gateways_add_up),
        cmocka_unit_test(a_gateway_that_began_anew_adds_nothing),
        cmocka_unit_test(a_large_cluster_fits_every_screen),
        cmocka_unit_test(damaged_metrics_do_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
