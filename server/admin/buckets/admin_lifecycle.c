/*
 * Admin verbs of lifecycle rules: which buckets have some and whether they act; waking them; the day that they go by.
 *
 * Rules that were stored before level 4 of the metadata sleep, and transitions from before level 5: nothing acted on them when
 * somebody wrote them.
 */
#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/lifecycle/rule_clock.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/bucket_report.h"
#include "server/admin/buckets/bucket_rules.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/server.h"

#define PAGE      1000
#define ASLEEP_NS UINT64_C(60000000000) /* so long is the list of sleeping rules good */

uint64_t lifecycle_day_waits_s(struct server *server)
{
    return server_jobs_day_waits_ms(atomic_load(&server->jobs)) / 1000;
}

/* ---- list ---- */

static enum errc bucket_add(struct server *server, const struct meta_bucket *bucket, json_t *buckets, struct error *e)
{
    struct bucket_rules rules;
    enum errc rc = bucket_rules_get(server, bucket->id, &rules, e);
    if (rc == ERRC_OK) {
        json_t *json = bucket_rules_json(&rules);
        (void)json_object_set_new(json, "name", identity_text_json(bucket->name));
        (void)json_array_append_new(buckets, json);
    }
    bucket_rules_end(&rules);
    return rc;
}

unsigned admin_lifecycle(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    META_CALL(call);
    const char *after = admin_param_or(query, "after", "");
    const struct meta_query ask = { .type = META_QRY_BUCKETS, .marker = slice_str(after), .limit = PAGE };
    json_t *buckets = json_array();
    *ret_json = json_pack("{s:o}", "buckets", buckets);
    enum errc rc = meta_call_query(&server->context, &call, &ask, e);
    uint32_t count = rc == ERRC_OK ? call.op.buckets.count : 0;
    for (uint32_t i = 0; rc == ERRC_OK && i < count; i++) {
        if ((call.op.buckets.buckets[i].documents & META_DOC_BIT(META_DOC_LIFECYCLE)) != 0) {
            rc = bucket_add(server, &call.op.buckets.buckets[i], buckets, e);
        }
    }
    bool more = count > 0 && call.op.buckets.truncated;
    (void)json_object_set_new(*ret_json, "next", more ? identity_text_json(call.op.buckets.buckets[count - 1].name) : json_null());
    json_number_set(*ret_json, "day_waits_seconds", lifecycle_day_waits_s(server));
    return rc == ERRC_OK ? 200 : 503;
}

/* ---- changes ---- */

static unsigned too_old(struct error *e)
{
    return server_fail(e, 409, "upgrade all voters and gateways to this release first: see 'cairn node list'");
}

enum errc lifecycle_bucket_find(struct server *server, struct slice name, uint64_t *ret_id, struct error *e)
{
    META_CALL(call);
    *ret_id = 0;
    if (name.len == 0 || name.len > BUCKET_NAME_BYTES_MAX) {
        return ERRC_OK;
    }
    enum errc rc = meta_call_bucket(&server->context, &call, name, e);
    if (rc == ERRC_OK && call.op.buckets.count > 0) {
        *ret_id = call.op.buckets.buckets[0].id;
    }
    return rc;
}

unsigned admin_lifecycle_start(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *name = json_string_value(json_object_get(query->body, "bucket"));
    struct meta_command command = { .type = META_CMD_JOB_PUT };
    uint8_t outcome;
    if (voter_level(server->voter) < META_JOB_LEVEL) {
        return too_old(e);
    }
    command.job_put = (struct meta_job_put){ META_JOB_BEGIN, { .kind = META_JOB_LIFECYCLE } };
    if (lifecycle_bucket_find(server, slice_str(name != NULL ? name : ""), &command.job_put.job.id, e) != ERRC_OK) {
        return 503;
    }
    if (command.job_put.job.id == 0) {
        return server_fail(e, 404, "there is no such bucket: see 'cairn bucket list'");
    }
    if (meta_call_outcome(&server->context, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (site_refusal_text(outcome) != NULL) {
        return server_fail(e, 409, site_refusal_text(outcome));
    }
    if (outcome != META_OK) {
        return server_fail(e, 404, outcome == META_NO_KEY ? "the bucket has no lifecycle rules" : "the bucket no longer exists");
    }
    LOG_INFO(log_event("lifecycle_started"), log_text("bucket", name));
    server->admin.asleep_ns = 0;
    server_jobs_look(atomic_load(&server->jobs));
    *ret_json = json_pack("{s:s}", "bucket", name);
    return 200;
}

unsigned admin_lifecycle_confirm_day(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    uint8_t value[RULE_CLOCK_BYTES];
    uint64_t now_ms = env_wall_ms(server->env);
    if (voter_level(server->voter) < META_JOB_LEVEL) {
        return too_old(e);
    }
    const struct rule_clock confirmed = { .furthest_ms = now_ms };
    rule_clock_encode(&confirmed, value);
    const enum errc rc = meta_setting_write(&server->context, META_SETTING_RULE_CLOCK, slice_of(value, sizeof(value)), e);
    if (rc != ERRC_OK) {
        return http_status_of(rc);
    }
    LOG_INFO(log_event("lifecycle_day_confirmed"), log_u64("ms", now_ms));
    server_jobs_look(atomic_load(&server->jobs));
    *ret_json = json_pack("{s:o}", "time", identity_time_json(now_ms));
    return 200;
}

/* ---- status ---- */

json_t *lifecycle_asleep_find(struct server *server, bool *ret_complete)
{
    json_t *names = json_array();
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    while (meta_pages_next(&server->context, &pages, NULL)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_bucket *bucket = &page->buckets[i];
            if ((bucket->documents & META_DOC_BIT(META_DOC_LIFECYCLE)) != 0 && !meta_bucket_is_migrating(bucket) &&
                bucket_rules_sleep(server, bucket->id)) {
                (void)json_array_append_new(names, identity_text_json(bucket->name));
            }
        }
    }
    *ret_complete = pages.status == ERRC_OK;
    return names;
}

json_t *lifecycle_asleep_json(struct server *server)
{
    uint64_t now_ns = env_now_ns(server->env);
    if (server->admin.asleep == NULL || now_ns - server->admin.asleep_ns > ASLEEP_NS) {
        json_decref(server->admin.asleep);
        bool complete;
        server->admin.asleep = lifecycle_asleep_find(server, &complete);
        server->admin.asleep_ns = complete ? now_ns : 0;
    }
    return json_incref(server->admin.asleep);
}
