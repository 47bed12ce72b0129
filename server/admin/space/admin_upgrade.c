/*
 * POST /admin/v1/buckets/upgrade. For each bucket of the plan:
 *   1 it gets the new scheme    after a crash, the status reports its old data, and the same command continues
 *   2 its job is submitted
 */
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/space/census_keeper.h"
#include "server/admin/space/upgrade_plan.h"
#include "server/cluster/roles/server_background.h"
#include "server/server.h"

static unsigned name_check(const struct admin_query *query, const char *name, struct error *e)
{
    META_CALL(call);
    if (name == NULL || !s3_bucket_name_valid(slice_str(name))) {
        return server_fail(e, 400, "that is not a valid bucket name");
    }
    if (meta_call_bucket(query->process, &call, slice_str(name), e) != ERRC_OK) {
        return 503;
    }
    if (call.op.buckets.count == 0) {
        return identity_fail(e, 404, "there is no bucket '%s': see 'cairn bucket list'", name);
    }
    if (meta_bucket_is_migrating(&call.op.buckets.buckets[0])) {
        return identity_fail(e, 409, "the bucket %s is being migrated: upgrade it after 'cairn migrate finish'", name);
    }
    return 200;
}

/* A misspelt member must not turn a preview of one bucket into an upgrade of all. */
static unsigned request_read(const struct admin_query *query, json_t *names, int *ret_dry_run, struct error *e)
{
    json_t *buckets = NULL, *author = NULL;
    if (json_unpack(query->body, "{s?o,s?b,s?o!}", "buckets", &buckets, "dry_run", ret_dry_run, "author", &author) != 0 ||
        (buckets != NULL && !json_is_array(buckets))) {
        return server_fail(e, 400, "the request body may have only the array \"buckets\" and the boolean \"dry_run\"");
    }
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const char *name = json_string_value(json_array_get(buckets, i));
        const unsigned status = name_check(query, name, e);
        if (status != 200) {
            return status;
        }
        (void)json_object_set_new(names, name, json_true());
    }
    return 200;
}

static unsigned store_check(const struct admin_query *query, struct error *e)
{
    struct upkeep_setting upkeep;
    if (service_level_check(query->process, "upgrades of the erasure scheme", JOB_UPGRADE_LEVEL, e) != ERRC_OK ||
        upkeep_setting_get(query->server, &upkeep, e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    return upkeep.repair_paused ? server_fail(e, 409, "repair converts the data, and it is paused: see 'cairn status'") : 200;
}

static unsigned bucket_start(struct server *server, struct bucket_upgrade *upgrade, struct error *e)
{
    const struct layout_class to = upgrade->to;
    const struct slice name = slice_str(upgrade->name);
    const struct meta_command command = { .type = META_CMD_BUCKET_CLASS, .bucket_class = { name, to.k, to.m, to.medium, false } };
    const bool switches = to.k != upgrade->from.k || to.m != upgrade->from.m;
    if (switches && meta_call_require(&server->context, &command, "the scheme of a bucket", e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    const struct job_head head = { .kind = JOB_UPGRADE, .versions = true, .source = { .bucket_id = upgrade->id, .bucket = name } };
    return admin_job_submit(server, &head, &upgrade->job, e);
}

static unsigned plan_start(struct server *server, struct upgrade_plan *plan, struct error *e)
{
    for (unsigned i = 0; i < plan->count; i++) {
        const unsigned status = plan->buckets[i].job == 0 ? bucket_start(server, &plan->buckets[i], e) : 200;
        if (status != 200) {
            return status;
        }
    }
    background_look(atomic_load(&server->background));
    return 200;
}

static json_t *bucket_json(const struct bucket_upgrade *upgrade)
{
    json_t *json = json_pack("{s:s,s:o,s:o,s:o?}", "name", upgrade->name, "from", json_sprintf("%u+%u", upgrade->from.k, upgrade->from.m),
                             "to", json_sprintf("%u+%u", upgrade->to.k, upgrade->to.m), "job",
                             upgrade->job != 0 ? json_integer((json_int_t)upgrade->job) : NULL);
    json_number_set(json, "before_bytes", upgrade->before_bytes);
    json_number_set(json, "after_bytes", upgrade->after_bytes);
    return json;
}

static json_t *plan_json(const struct upgrade_plan *plan, bool is_dry_run)
{
    json_t *buckets = json_array();
    for (unsigned i = 0; i < plan->count; i++) {
        if (plan->buckets[i].is_requested) {
            (void)json_array_append_new(buckets, bucket_json(&plan->buckets[i]));
        }
    }
    json_t *json = json_pack("{s:b,s:b,s:o}", "counting", false, "dry_run", is_dry_run, "buckets", buckets);
    json_number_set(json, "buckets_omitted", plan->omitted_count);
    json_number_set(json, "before_bytes", plan->before_bytes);
    json_number_set(json, "after_bytes", plan->after_bytes);
    json_number_set(json, "room_bytes", plan->room_bytes);
    json_number_set(json, "eta_seconds", plan->eta_s);
    return json;
}

static unsigned upgrade_run(struct server *server, const json_t *names, bool is_dry_run, json_t **ret_json, struct error *e)
{
    CENSUS_VIEW(view);
    if (census_keeper_get(server, CENSUS_RECENT, &view, e) != ERRC_OK) {
        return 503;
    }
    if (view.census == NULL) {
        *ret_json = json_pack("{s:b}", "counting", true);
        return 200;
    }
    struct upgrade_plan *plan = mem_zalloc(sizeof(*plan));
    unsigned status = http_status_of(upgrade_plan_make(server, view.census, names, plan, e));
    if (status == 200 && !is_dry_run) {
        status = plan_start(server, plan, e);
    }
    if (status == 200) {
        *ret_json = plan_json(plan, is_dry_run);
    }
    mem_free(plan);
    return status;
}

unsigned admin_bucket_upgrade(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    json_auto_t *names = json_object();
    int is_dry_run = false;
    unsigned status = request_read(query, names, &is_dry_run, e);
    if (status == 200) {
        status = store_check(query, e);
    }
    return status == 200 ? upgrade_run(query->server, names, is_dry_run, ret_json, e) : status;
}
