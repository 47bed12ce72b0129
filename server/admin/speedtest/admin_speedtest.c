/*
 * The admin routes of `cairn speedtest`, and the reasons to refuse a test.
 */
#include "common/base/level.h"
#include "features/service/json_set.h"
#include "server/admin/admin_routes.h"
#include "server/admin/speedtest/speedtest_desk.h"
#include "server/admin/speedtest/speedtest_probe.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

#define ANYWAY              ": see 'cairn status', or use --force to test anyway"

struct setting {
    const char *name, *range;
    uint64_t fallback, least, most;
    uint64_t *value;
};

static enum errc setting_read(const json_t *body, const struct setting *setting, json_t *report, struct error *e)
{
    const json_t *given = json_object_get(body, setting->name);
    *setting->value = given != NULL ? (uint64_t)json_integer_value(given) : setting->fallback;
    json_number_set(report, setting->name, *setting->value);
    const bool is_valid = *setting->value >= setting->least && *setting->value <= setting->most;
    return is_valid ? ERRC_OK : error_set(e, ERRC_INVALID, "%s", setting->range);
}

static enum errc plan_read(const json_t *body, struct speedtest_plan *plan, json_t *report, struct error *e)
{
    const struct setting settings[] = {
        { "duration_ms", "the duration must be from 1s to 60s", 5000, 1000, 60000, &plan->duration_ms },
        { "object_bytes", "the object size must be from 1KiB to 1GiB", 16U << 20, 1024, 1U << 30, &plan->object_bytes },
        { "concurrency", "the concurrency must be from 1 to 256", 16, 1, 256, &plan->concurrency },
        { "space_bytes", "the space must be at least 16MiB", UINT64_C(4) << 30, 16U << 20, INT64_MAX, &plan->space_bytes },
    };
    const json_t *only = json_object_get(body, "only");
    const char *part = json_is_string(only) ? json_string_value(only) : "";
    plan->has_disks = only == NULL || strcmp(part, "disks") == 0;
    plan->has_links = only == NULL || strcmp(part, "links") == 0;
    plan->has_s3 = only == NULL || strcmp(part, "s3") == 0;
    enum errc rc =
        plan->has_disks || plan->has_links || plan->has_s3 ? ERRC_OK : error_set(e, ERRC_INVALID, "'only' must be disks, links or s3");
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(settings) / sizeof(settings[0]); i++) {
        rc = setting_read(body, &settings[i], report, e);
    }
    return rc;
}

static bool has_text(const json_t *json, const char *name, const char *text)
{
    return survey_text(json, name) != NULL && strcmp(survey_text(json, name), text) == 0;
}

static enum errc disk_check(const json_t *disk, struct error *e)
{
    const char *node = survey_text(disk, "node"), *on = node != NULL ? " on " : "", *path = survey_text(disk, "path");
    node = node != NULL ? node : "";
    if (has_text(disk, "state", "full") || disk_space_is_low(survey_number(disk, "total_bytes"), survey_available_bytes(disk), 0)) {
        return error_set(e, ERRC_CONFLICT, "the store is nearly full: %s%s%s has less than %d%% free" ANYWAY, path, on, node,
                         DISK_LOW_PERCENT);
    }
    if (!has_text(disk, "state", "online")) {
        return error_set(e, ERRC_CONFLICT, "the store is degraded: %s%s%s is %s" ANYWAY, path, on, node, survey_text(disk, "state"));
    }
    return ERRC_OK;
}

static void disk_add(const json_t *disk, struct speedtest_plan *plan, json_t *report)
{
    const uint64_t room_bytes = speedtest_room_bytes(survey_number(disk, "total_bytes"), survey_available_bytes(disk));
    if (has_text(disk, "state", "online") && room_bytes < plan->room_bytes) { /* the others get no shards */
        plan->room_bytes = room_bytes;
    }
    (void)json_array_append_new(json_object_get(report, "disks"),
                                json_pack("{s:O,s:O,s:O,s:O}", "id", json_object_get(disk, "id"), "node", json_object_get(disk, "node"),
                                          "path", json_object_get(disk, "path"), "medium", json_object_get(disk, "medium")));
}

/* Adds the disks to the report, except those that have failed and whose shards were rebuilt elsewhere. */
static enum errc store_check(const struct admin_query *query, struct speedtest_plan *plan, json_t *report, struct error *e)
{
    const bool is_forced = json_is_true(json_object_get(query->body, "force"));
    json_auto_t *status = NULL;
    if (admin_status(&(struct admin_query){ .server = query->server, .process = query->process }, &status, e) != 200) {
        return ERRC_UNAVAILABLE;
    }
    const json_t *disks = json_object_get(status, "disks");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (has_text(disk, "placement", "out")) {
            continue;
        }
        if (!is_forced && disk_check(disk, e) != ERRC_OK) {
            return ERRC_CONFLICT;
        }
        disk_add(disk, plan, report);
    }
    return is_forced || has_text(status, "state", "ok") ? ERRC_OK : error_set(e, ERRC_CONFLICT, "the store is degraded" ANYWAY);
}

static enum errc scheme_add(struct server *server, json_t *report, struct error *e)
{
    struct layout_class scheme;
    if (class_code_standard(server, &scheme, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    json_number_set(report, "data_shards", scheme.k);
    json_number_set(report, "parity_shards", scheme.m);
    json_medium_set(report, scheme.medium);
    return ERRC_OK;
}

static json_t *report_begin(struct env *env)
{
    uint8_t id[ID_BYTES];
    json_t *report =
        json_pack("{s:s,s:[],s:[],s:[],s:[],s:[]}", "state", "running", "disks", "links", "skipped", "outliers", "bottlenecks");
    env_random(env, id, sizeof(id));
    json_id_set(report, "id", id);
    return report;
}

unsigned admin_speedtest_start(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct speedtest_plan plan = { .room_bytes = UINT64_MAX };
    json_auto_t *report = report_begin(server->env);
    if (plan_read(query->body, &plan, report, e) != ERRC_OK) {
        return 400;
    }
    if (voter_level(server->voter) < LEVEL_MACHINES) {
        return server_fail(e, 409,
                           "some processes run an earlier release, which has no speed test: finish the upgrade ('cairn node list')");
    }
    enum errc rc = store_check(query, &plan, report, e);
    rc = rc == ERRC_OK ? scheme_add(server, report, e) : rc;
    rc = rc == ERRC_OK ? speedtest_desk_start(&plan, json_deep_copy(report), e) : rc;
    if (rc != ERRC_OK) {
        return rc == ERRC_CONFLICT ? 409 : 503;
    }
    return admin_speedtest_show(query, ret_json, e);
}

unsigned admin_speedtest_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    (void)query;
    (void)e;
    *ret_json = speedtest_desk_report();
    return 200;
}

unsigned admin_speedtest_stop(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    speedtest_desk_stop(survey_text(query->body, "id"));
    return admin_speedtest_show(query, ret_json, e);
}
