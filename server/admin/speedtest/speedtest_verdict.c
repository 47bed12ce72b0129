#include "server/admin/speedtest/speedtest_verdict.h"

#include "common/base/mem.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define SLOW_RATE_FACTOR 2
#define SLOW_SYNC_FACTOR 4   /* syncs vary more between healthy disks */
#define SATURATED_SHARE  0.5 /* of a limit: S3 also syncs, seeks and waits for the slowest shard */

struct measure {
    const char *name, *field;
    unsigned slow_factor;
};

/* What some hardware allows an operation. */
struct limit {
    const char *kind;
    json_t *name; /* NULL: nothing was measured */
    double bytes_per_second;
};

static double number_of(const json_t *json, const char *name)
{
    return json_number_value(json_object_get(json, name));
}

static const char *text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

static int number_order(const void *a, const void *b)
{
    const double left = *(const double *)a, right = *(const double *)b;
    return (left > right) - (left < right);
}

/* Takes the array of numbers. Of two middle ones it returns the higher, so that one of two peers can stand out. */
static double median_take(json_t *numbers)
{
    const size_t count = json_array_size(numbers);
    double *sorted = mem_zalloc((count + 1) * sizeof(*sorted));
    for (size_t i = 0; i < count; i++) {
        sorted[i] = json_number_value(json_array_get(numbers, i));
    }
    qsort(sorted, count, sizeof(*sorted), number_order);
    const double median = sorted[count / 2];
    mem_free(sorted);
    json_decref(numbers);
    return median;
}

static json_t *disk_name(const json_t *disk)
{
    const char *node = text_of(disk, "node");
    return json_sprintf("%s%s%s", node, *node != '\0' ? ":" : "", text_of(disk, "path"));
}

/* The rate of each machine's fastest link, by name. A machine is not blamed for a slow partner. */
static json_t *machine_rates(const json_t *links)
{
    static const char *const ends[] = { "from", "to" };
    json_t *rates = json_object();
    for (size_t i = 0; i < 2 * json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i / 2);
        json_t *rate = json_object_get(link, "bytes_per_second");
        const char *machine = text_of(link, ends[i % 2]);
        if (rate != NULL && json_number_value(rate) >= number_of(rates, machine)) {
            (void)json_object_set(rates, machine, rate);
        }
    }
    return rates;
}

/* ---- outliers ---- */

/* Takes the name. */
static void outlier_add(json_t *outliers, const char *kind, json_t *name, const char *measure, double value, double usual)
{
    (void)json_array_append_new(outliers, json_pack("{s:s,s:o,s:s,s:I,s:I}", "kind", kind, "name", name, "measure", measure, "value",
                                                    (json_int_t)value, "peers", (json_int_t)usual));
}

static double medium_median(const json_t *disks, const char *medium, const char *field)
{
    json_t *values = json_array();
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (strcmp(text_of(disk, "medium"), medium) == 0 && json_object_get(disk, field) != NULL) {
            (void)json_array_append(values, json_object_get(disk, field));
        }
    }
    return median_take(values);
}

static void slow_disks_add(const json_t *disks, const struct measure *measure, json_t *outliers)
{
    json_auto_t *medians = json_object();
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        const char *medium = text_of(disk, "medium");
        if (json_object_get(medians, medium) == NULL) {
            (void)json_object_set_new(medians, medium, json_real(medium_median(disks, medium, measure->field)));
        }
        const double value = number_of(disk, measure->field), usual = number_of(medians, medium);
        if (json_object_get(disk, measure->field) != NULL && value * measure->slow_factor < usual) {
            outlier_add(outliers, "disk", disk_name(disk), measure->name, value, usual);
        }
    }
}

static void slow_machines_add(json_t *rates, json_t *outliers)
{
    json_t *numbers = json_array(), *rate = NULL;
    const char *machine = NULL;
    json_object_foreach(rates, machine, rate)
    {
        (void)json_array_append(numbers, rate);
    }
    const double usual = median_take(numbers);
    json_object_foreach(rates, machine, rate)
    {
        if (json_number_value(rate) * SLOW_RATE_FACTOR < usual) {
            outlier_add(outliers, "machine", json_string(machine), "transfer", json_number_value(rate), usual);
        }
    }
}

static json_t *link_name(const json_t *link)
{
    return json_sprintf("%s and %s", text_of(link, "from"), text_of(link, "to"));
}

/* What both ends reach with their best partners. */
static double link_promise(const json_t *link, const json_t *rates)
{
    return MIN(number_of(rates, text_of(link, "from")), number_of(rates, text_of(link, "to")));
}

static bool link_is_slow(const json_t *link, const json_t *rates)
{
    return json_object_get(link, "bytes_per_second") != NULL &&
           number_of(link, "bytes_per_second") * SLOW_RATE_FACTOR < link_promise(link, rates);
}

json_t *speedtest_outliers(const json_t *report)
{
    static const struct measure measures[] = { { "write", "write_bytes_per_second", SLOW_RATE_FACTOR },
                                               { "read", "read_bytes_per_second", SLOW_RATE_FACTOR },
                                               { "sync", "syncs_per_second", SLOW_SYNC_FACTOR } };
    const json_t *links = json_object_get(report, "links");
    json_auto_t *rates = machine_rates(links);
    json_t *outliers = json_array();
    for (size_t i = 0; i < sizeof(measures) / sizeof(measures[0]); i++) {
        slow_disks_add(json_object_get(report, "disks"), &measures[i], outliers);
    }
    slow_machines_add(rates, outliers);
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        if (link_is_slow(link, rates)) {
            outlier_add(outliers, "link", link_name(link), "transfer", number_of(link, "bytes_per_second"), link_promise(link, rates));
        }
    }
    return outliers;
}

/* ---- bottlenecks ---- */

/* Takes the name. */
static void limit_lower(struct limit *limit, const char *kind, json_t *name, double bytes_per_second)
{
    if (limit->name != NULL && limit->bytes_per_second <= bytes_per_second) {
        json_decref(name);
        return;
    }
    json_decref(limit->name);
    *limit = (struct limit){ kind, name, bytes_per_second };
}

json_t *speedtest_disks_in_use(const json_t *report)
{
    const json_t *disks = json_object_get(report, "disks");
    const char *medium = text_of(report, "medium");
    json_t *used = json_array();
    for (size_t i = 0; i < json_array_size(disks); i++) {
        json_t *disk = json_array_get(disks, i);
        if (*medium == '\0' || strcmp(medium, text_of(disk, "medium")) == 0) {
            (void)json_array_append(used, disk);
        }
    }
    return used;
}

/* For each node, the part of the rows that it has. */
static json_t *node_shares(const json_t *rows)
{
    json_t *shares = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *node = text_of(json_array_get(rows, i), "node");
        (void)json_object_set_new(shares, node, json_real(number_of(shares, node) + 1.0 / (double)json_array_size(rows)));
    }
    return shares;
}

/* Shards are spread evenly, so the slowest disk sets the pace for all. */
static void disks_limit(const json_t *disks, const char *field, struct limit *limit)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (json_object_get(disk, field) != NULL) {
            limit_lower(limit, "disk", disk_name(disk), number_of(disk, field) * (double)json_array_size(disks));
        }
    }
}

/* A machine's port carries the shards of its gateway to other disks one way, and those of other gateways to its disks the other way. */
static void links_limit(const json_t *links, const json_t *disks, const json_t *gateways, struct limit *limit)
{
    json_auto_t *rates = machine_rates(links), *disk_shares = node_shares(disks), *gateway_shares = node_shares(gateways);
    const char *machine = NULL;
    json_t *rate = NULL;
    json_object_foreach(rates, machine, rate)
    {
        const double stored = number_of(disk_shares, machine), served = number_of(gateway_shares, machine);
        const double carried = MAX(served * (1 - stored), stored * (1 - served));
        if (carried > 1e-9) {
            limit_lower(limit, "machine", json_string(machine), json_number_value(rate) / carried);
        }
    }
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        const char *from = text_of(link, "from"), *to = text_of(link, "to");
        const double carried =
            MAX(number_of(gateway_shares, from) * number_of(disk_shares, to), number_of(gateway_shares, to) * number_of(disk_shares, from));
        if (link_is_slow(link, rates) && carried > 0) {
            limit_lower(limit, "link", link_name(link), number_of(link, "bytes_per_second") / carried);
        }
    }
}

/* `expansion` is the number of bytes in shards for each byte of an object. */
static void bottleneck_add(const json_t *report, const char *operation, const char *disk_field, double expansion, json_t *bottlenecks)
{
    const json_t *measured = json_object_get(report, operation);
    json_auto_t *disks = speedtest_disks_in_use(report);
    struct limit limit = { .name = NULL };
    if (number_of(measured, "bytes_per_second") <= 0) {
        return;
    }
    disks_limit(disks, disk_field, &limit);
    links_limit(json_object_get(report, "links"), disks, json_object_get(measured, "gateways"), &limit);
    if (limit.name == NULL) {
        return;
    }
    const double allowed = limit.bytes_per_second / expansion;
    const bool is_saturated = number_of(measured, "bytes_per_second") >= allowed * SATURATED_SHARE;
    (void)json_array_append_new(bottlenecks,
                                json_pack("{s:s,s:b,s:s,s:o,s:I}", "operation", operation, "is_saturated", is_saturated, "kind", limit.kind,
                                          "name", limit.name, "limit_bytes_per_second", (json_int_t)allowed));
}

json_t *speedtest_bottlenecks(const json_t *report)
{
    const double data_shards = MAX(number_of(report, "data_shards"), 1);
    json_t *bottlenecks = json_array();
    bottleneck_add(report, "put", "write_bytes_per_second", 1 + number_of(report, "parity_shards") / data_shards, bottlenecks);
    bottleneck_add(report, "get", "read_bytes_per_second", 1, bottlenecks);
    return bottlenecks;
}
