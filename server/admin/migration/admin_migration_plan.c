/* The routes behind `cairn migrate plan`. The client asks bucket by bucket and adds up, so no request grows with the source. */
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "gateway/events/account_use.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/live/survey.h"
#include "server/admin/migration/bucket_plan.h"
#include "server/admin/migration/source_errand.h"
#include "server/admin/space/capacity.h"
#include "server/admin/space/disk_survey.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

unsigned admin_migration_room(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    META_CALL(call);
    struct disk_reports reports;
    const bool is_known = disk_survey_reports(server, &reports, e) == ERRC_OK && meta_call_map(&server->context, &call, e) == ERRC_OK;
    json_auto_t *capacity = is_known ? capacity_json(server, &call.op.cluster, &reports, e) : NULL;
    disk_reports_free(&reports);
    if (capacity == NULL) {
        return 503;
    }
    *ret_json = json_pack("{s:O}", "free_bytes", json_object_get(capacity, "room_bytes"));
    return 200;
}

unsigned admin_migration_source(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = bucket_plan_store_check(query->server, e);
    return status == 200 ? source_errand_ask(query, admin_param_or(query, "remote", ""), "", source_survey_buckets, ret_json, e) : status;
}

unsigned admin_migration_count(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *bucket = admin_param_or(query, "bucket", "");
    if (!s3_bucket_name_valid(slice_str(bucket))) {
        return server_fail(e, 400, "'bucket' must be a valid bucket name");
    }
    return source_errand_ask(query, admin_param_or(query, "remote", ""), bucket, source_survey_count, ret_json, e);
}

/* Only for the account that the request is about: an earlier start may have given this bucket to another. */
static unsigned quota_room_add(const struct bucket_plan *plan, json_t *answer, struct error *e)
{
    struct meta_quota quota = { .scope = META_QUOTA_ACCOUNT, .name = slice_str(plan->owner) };
    if (quota_rows_get(plan->query->server, &quota, e) != ERRC_OK) {
        return 503;
    }
    if (quota.most.bytes != META_QUOTA_NONE && (plan->account != NULL || account_is_root(quota.name))) {
        json_number_set(answer, "quota_free_bytes", quota.most.bytes > quota.used.bytes ? quota.most.bytes - quota.used.bytes : 0);
    }
    return 200;
}

static unsigned plan_answer(const struct bucket_plan *plan, json_t **ret_json, struct error *e)
{
    META_CALL(call); /* the plan's copy of the bucket has no counters */
    if (plan->has_started && meta_call_bucket(plan->query->process, &call, slice_str(plan->bucket), e) != ERRC_OK) {
        return 503;
    }
    *ret_json = bucket_plan_json(plan);
    json_number_set(*ret_json, "bytes_here", plan->has_started && call.op.buckets.count > 0 ? call.op.buckets.buckets[0].bytes : 0);
    json_number_set(*ret_json, "sampled", plan->settings.sampled_count);
    return quota_room_add(plan, *ret_json, e);
}

unsigned admin_migration_plan(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct bucket_plan plan = { query, admin_param_or(query, "remote", ""), admin_param_or(query, "bucket", ""),
                                .account = admin_param(query, "account"), .reads_sample = true };
    unsigned status = bucket_plan_make(&plan, e);
    if (status == 200) {
        status = plan_answer(&plan, ret_json, e);
    }
    bucket_plan_end(&plan);
    return status;
}
