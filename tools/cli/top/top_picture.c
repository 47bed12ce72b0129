#include "tools/cli/top/top_picture.h"

#include <math.h>
#include <stdbool.h>
#include <stdlib.h>

#define TAIL 0.99

static double number(const json_t *json, const char *name)
{
    return json_number_value(json_object_get(json, name));
}

/* Adds how much each number of `now` has grown, a second, to the same place in `sum`. False: one has shrunk. */
static bool rates_add(json_t *sum, const json_t *before, json_t *now, double seconds)
{
    const char *name;
    json_t *value;
    bool has_grown = true;
    json_object_foreach(now, name, value) {
        if (json_is_object(value)) {
            if (!json_is_object(json_object_get(sum, name))) {
                (void)json_object_set_new(sum, name, json_object());
            }
            has_grown = rates_add(json_object_get(sum, name), json_object_get(before, name), value, seconds) && has_grown;
        } else {
            double growth = json_number_value(value) - number(before, name);
            (void)json_object_set_new(sum, name, json_real(number(sum, name) + growth / seconds));
            has_grown = has_grown && growth >= 0;
        }
    }
    return has_grown;
}

/* False: it tells no rate. */
static bool gateway_add(json_t *sum, const json_t *before, json_t *now)
{
    double seconds = (number(now, "ms") - number(before, "ms")) / 1000;
    if (before == NULL || seconds <= 0) {
        return false;
    }
    json_t *counters = json_copy(now), *trial = json_object();
    (void)json_object_del(counters, "active"); /* a gauge */
    bool has_grown = rates_add(trial, before, counters, seconds) && rates_add(sum, before, counters, seconds);
    json_decref(trial);
    json_decref(counters);
    return has_grown;
}

/* The least bound that 99 in 100 stay within; null beyond the last one. */
static json_t *tail_json(json_t *buckets)
{
    const char *bound;
    json_t *count;
    double least = INFINITY;
    json_object_foreach(buckets, bound, count) {
        double seconds = strtod(bound, NULL);
        least = json_number_value(count) >= TAIL * number(buckets, "+Inf") && seconds < least ? seconds : least;
    }
    return isfinite(least) ? json_real(least) : json_null();
}

/* Busiest first; those without requests are left out. */
static void operation_insert(json_t *list, const char *name, const json_t *rates)
{
    json_t *buckets = json_object_get(rates, "buckets"), *statuses = json_object_get(rates, "statuses");
    double rate = number(buckets, "+Inf");
    size_t at = 0;
    if (rate <= 0) {
        return;
    }
    while (at < json_array_size(list) && number(json_array_get(list, at), "per_second") >= rate) {
        at++;
    }
    (void)json_array_insert_new(list, at, json_pack("{s:s,s:f,s:f,s:f,s:f,s:o}", "name", name, "per_second", rate, "4xx_per_second",
                                                    number(statuses, "4xx"), "5xx_per_second", number(statuses, "5xx"), "mean_seconds",
                                                    number(rates, "seconds") / rate, "p99_seconds", tail_json(buckets)));
}

static json_t *requests_json(const json_t *before, json_t *now)
{
    const char *name;
    json_t *value, *sum = json_object(), *operations = json_array();
    json_int_t measured = 0;
    double active = 0, rate = 0;
    json_object_foreach(now, name, value) {
        active += number(value, "active");
        measured += gateway_add(sum, json_object_get(before, name), value);
    }
    json_object_foreach(json_object_get(sum, "operations"), name, value) {
        operation_insert(operations, name, value);
        rate += number(json_object_get(value, "buckets"), "+Inf");
    }
    json_t *json = json_pack("{s:I,s:I,s:f,s:f,s:f,s:f,s:o}", "gateways", (json_int_t)json_object_size(now), "gateways_measured", measured,
                             "active", active, "per_second", rate, "received_bytes_per_second", number(sum, "received_bytes"),
                             "sent_bytes_per_second", number(sum, "sent_bytes"), "operations", operations);
    json_decref(sum);
    return json;
}

json_t *top_picture_make(const json_t *before, json_t *now)
{
    return json_pack("{s:O,s:O,s:O,s:o}", "status", json_object_get(now, "status"), "jobs", json_object_get(now, "jobs"), "silent",
                     json_object_get(now, "silent"), "requests",
                     requests_json(json_object_get(before, "gateways"), json_object_get(now, "gateways")));
}
