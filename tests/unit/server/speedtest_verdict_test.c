/*
 * speedtest_verdict_test - the pairs of a speed test, and the verdict on seeded clusters whose slow part is known.
 */
#include "common/base/mem.h"
#include "server/admin/speedtest/speedtest_pairs.h"
#include "server/admin/speedtest/speedtest_verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include <cmocka.h>

#define TRIALS       300
#define MACHINES_MAX 40
#define DISK_RATE    100000000.0
#define NONE         1000

static uint64_t seed = 88172645463325252U;

static unsigned draw(unsigned below)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (unsigned)(seed % below);
}

/* Healthy hardware varies by 20% either way. */
static json_int_t noisy(double value)
{
    return (json_int_t)(value * (80 + draw(41)) / 100);
}

struct model {
    unsigned machine_count, disks_each;
    double port_rate;
    unsigned slow_disk, slow_machine, slow_pair; /* or NONE. Each has a tenth of the usual rate */
};

static struct model model_draw(void)
{
    return (struct model){ 3 + draw(MACHINES_MAX - 2), 2 + draw(3), DISK_RATE * 1000, NONE, NONE, NONE };
}

static json_t *links_make(const struct model *model)
{
    const struct speedtest_pairs pairs = speedtest_pairs_plan(model->machine_count, model->machine_count);
    json_t *links = json_array();
    for (unsigned i = 0; i < pairs.count; i++) {
        const struct speedtest_pair pair = pairs.all[i];
        const bool is_slow = pair.from == model->slow_machine || pair.to == model->slow_machine || i == model->slow_pair;
        json_array_append_new(links, json_pack("{s:o,s:o,s:I}", "from", json_sprintf("m%u", pair.from), "to", json_sprintf("m%u", pair.to),
                                               "bytes_per_second", noisy(model->port_rate / (is_slow ? 10 : 1))));
    }
    mem_free(pairs.all);
    return links;
}

/* The first disk of each machine is an NVMe drive, which is much faster and does not hold the objects. */
static json_t *report_make(const struct model *model, double s3_rate)
{
    json_t *disks = json_array(), *gateways = json_array();
    for (unsigned i = 0; i < model->machine_count * model->disks_each; i++) {
        const bool is_nvme = i % model->disks_each == 0;
        const double rate = DISK_RATE * (is_nvme ? 30 : 1) / (i == model->slow_disk ? 10 : 1);
        json_array_append_new(disks, json_pack("{s:o,s:o,s:s,s:I,s:I,s:I}", "node", json_sprintf("m%u", i / model->disks_each), "path",
                                               json_sprintf("/d%u", i), "medium", is_nvme ? "nvme" : "hdd", "write_bytes_per_second",
                                               noisy(rate), "read_bytes_per_second", noisy(rate), "syncs_per_second", noisy(rate / 1e5)));
    }
    for (unsigned i = 0; i < model->machine_count; i++) {
        json_array_append_new(gateways, json_pack("{s:o}", "node", json_sprintf("m%u", i)));
    }
    json_t *operation = json_pack("{s:I,s:o}", "bytes_per_second", (json_int_t)s3_rate, "gateways", gateways);
    return json_pack("{s:i,s:i,s:s,s:o,s:o,s:O,s:o}", "data_shards", 4, "parity_shards", 2, "medium", "hdd", "disks", disks, "links",
                     links_make(model), "put", operation, "get", operation);
}

static void assert_all_name(const json_t *findings, size_t count, const char *kind, const json_t *name)
{
    assert_int_equal(json_array_size(findings), count);
    for (size_t i = 0; i < count; i++) {
        assert_string_equal(json_string_value(json_object_get(json_array_get(findings, i), "kind")), kind);
        assert_string_equal(json_string_value(json_object_get(json_array_get(findings, i), "name")), json_string_value(name));
    }
}

/* `allowed` is what the model lets through in shards, without noise. */
static void assert_limits(const json_t *bottlenecks, double allowed, bool is_saturated)
{
    for (size_t i = 0; i < 2; i++) {
        const json_t *bottleneck = json_array_get(bottlenecks, i);
        const double expected = allowed / (i == 0 ? 1.5 : 1);
        assert_in_range(json_integer_value(json_object_get(bottleneck, "limit_bytes_per_second")), (uint64_t)(expected * 0.79),
                        (uint64_t)(expected * 1.21));
        assert_int_equal(json_is_true(json_object_get(bottleneck, "is_saturated")), is_saturated);
    }
}

static void healthy_hardware_is_not_blamed(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        const struct model model = model_draw();
        const double allowed = DISK_RATE * model.machine_count * (model.disks_each - 1);
        json_auto_t *report = report_make(&model, allowed / 5);
        json_auto_t *outliers = speedtest_outliers(report), *bottlenecks = speedtest_bottlenecks(report);
        assert_int_equal(json_array_size(outliers), 0);
        assert_limits(bottlenecks, allowed, false);
    }
}

static void only_the_slow_disk_is_named(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        struct model model = model_draw();
        model.slow_disk = draw(model.machine_count) * model.disks_each + 1 + draw(model.disks_each - 1);
        const double allowed = DISK_RATE / 10 * model.machine_count * (model.disks_each - 1);
        json_auto_t *report = report_make(&model, allowed * 0.65),
                    *name = json_sprintf("m%u:/d%u", model.slow_disk / model.disks_each, model.slow_disk);
        json_auto_t *outliers = speedtest_outliers(report), *bottlenecks = speedtest_bottlenecks(report);
        assert_all_name(outliers, 3, "disk", name);
        assert_all_name(bottlenecks, 2, "disk", name);
        assert_limits(bottlenecks, allowed, true);
    }
}

static void a_slow_machine_is_named_without_its_partners(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        struct model model = model_draw();
        model.slow_machine = draw(model.machine_count);
        model.port_rate = DISK_RATE;
        const double count = model.machine_count, allowed = model.port_rate / 10 * count * count / (count - 1);
        json_auto_t *report = report_make(&model, allowed * 0.65), *name = json_sprintf("m%u", model.slow_machine);
        json_auto_t *outliers = speedtest_outliers(report), *bottlenecks = speedtest_bottlenecks(report);
        assert_all_name(outliers, 1, "machine", name);
        assert_all_name(bottlenecks, 2, "machine", name);
        assert_limits(bottlenecks, allowed, true);
    }
}

static void a_slow_pair_is_named_without_its_ends(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < TRIALS; trial++) {
        struct model model = model_draw();
        model.slow_pair = draw(model.machine_count);
        json_auto_t *report = report_make(&model, 1), *outliers = speedtest_outliers(report);
        const json_t *link = json_array_get(json_object_get(report, "links"), model.slow_pair);
        json_auto_t *name =
            json_sprintf("%s and %s", json_string_value(json_object_get(link, "from")), json_string_value(json_object_get(link, "to")));
        assert_all_name(outliers, 1, "link", name);
    }
}

static void failed_measurements_are_not_judged(void **state)
{
    (void)state;
    json_auto_t *report = json_pack("{s:[{s:s},{s:i}],s:[{s:s,s:s,s:s}]}", "disks", "error", "gone", "write_bytes_per_second", 5, "links",
                                    "from", "a", "to", "b", "error", "cut");
    json_auto_t *outliers = speedtest_outliers(report), *bottlenecks = speedtest_bottlenecks(report);
    assert_int_equal(json_array_size(outliers) + json_array_size(bottlenecks), 0);
}

static void assert_pairs_fit(unsigned storage_count, unsigned machine_count)
{
    const struct speedtest_pairs pairs = speedtest_pairs_plan(storage_count, machine_count);
    bool are_paired[MACHINES_MAX][MACHINES_MAX] = { { false } }, is_busy[MACHINES_MAX][SPEEDTEST_ROUNDS_MAX] = { { false } };
    unsigned partners[MACHINES_MAX] = { 0 };
    for (unsigned i = 0; i < pairs.count; i++) {
        const struct speedtest_pair pair = pairs.all[i];
        assert_true(pair.from != pair.to && pair.to < storage_count && pair.round < pairs.round_count);
        assert_false(are_paired[pair.from][pair.to] || is_busy[pair.from][pair.round] || is_busy[pair.to][pair.round]);
        are_paired[pair.from][pair.to] = are_paired[pair.to][pair.from] = true;
        is_busy[pair.from][pair.round] = is_busy[pair.to][pair.round] = true;
        partners[pair.from]++;
        partners[pair.to]++;
    }
    assert_in_range(pairs.round_count, 0, SPEEDTEST_ROUNDS_MAX);
    for (unsigned i = 0; i < machine_count && machine_count == storage_count; i++) {
        assert_int_equal(partners[i], MIN(storage_count - 1, 6));
    }
    for (unsigned i = storage_count; i < machine_count && machine_count <= 3 * storage_count; i++) {
        assert_in_range(partners[i], 1, 3);
    }
    mem_free(pairs.all);
}

static void pairs_share_no_machine_in_a_round(void **state)
{
    (void)state;
    for (unsigned machine_count = 0; machine_count <= MACHINES_MAX; machine_count++) {
        for (unsigned storage_count = 0; storage_count <= machine_count; storage_count++) {
            assert_pairs_fit(storage_count, machine_count);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(healthy_hardware_is_not_blamed),
        cmocka_unit_test(only_the_slow_disk_is_named),
        cmocka_unit_test(a_slow_machine_is_named_without_its_partners),
        cmocka_unit_test(a_slow_pair_is_named_without_its_ends),
        cmocka_unit_test(failed_measurements_are_not_judged),
        cmocka_unit_test(pairs_share_no_machine_in_a_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
