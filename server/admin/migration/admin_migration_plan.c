/* The routes behind `cairn migrate plan`. The client asks bucket by bucket and adds up, so no request grows with the source. */
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "gateway/events/account_use.h"
#include "gateway/request/disk_room.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/live/survey.h"
#include "server/admin/migration/bucket_plan.h"
#include "server/admin/migration/source_errand.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

static bool is_writable(const json_t *disk)
{
    return strcmp(json_string_value(json_object_get(disk, "state")), "online") == 0 &&
           strcmp(json_string_value(json_object_get(disk, "placement")), "in") == 0;
}

/* Directories on one file system each report all of its space. */
static uint64_t disk_room(const json_t *disks, const json_t *disk)
{
    const json_t *filesystem = json_object_get(disk, "filesystem");
    const json_int_t room =
        (json_int_t)survey_available_bytes(disk) - (json_int_t)survey_number(disk, "total_bytes") / DISK_ROOM_RESERVE_DIVISOR;
    uint64_t sharers = 1;
    for (size_t i = 0; json_is_string(filesystem) && i < json_array_size(disks); i++) {
        const json_t *other = json_array_get(disks, i);
        sharers += other != disk && is_writable(other) && json_equal(json_object_get(other, "filesystem"), filesystem) ? 1 : 0;
    }
    return room > 0 ? (uint64_t)room / sharers : 0;
}

/* The bytes of objects that fit. */
static uint64_t room_of(const json_t *disks, unsigned k, unsigned m, uint8_t medium)
{
    uint64_t *rooms = mem_zalloc((json_array_size(disks) + 1) * sizeof(*rooms));
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *name = json_string_value(json_object_get(json_array_get(disks, i), "medium"));
        const bool fits = medium == MEDIUM_ANY || (name != NULL && strcmp(name, medium_name(medium)) == 0);
        if (fits && is_writable(json_array_get(disks, i))) {
            rooms[count++] = disk_room(disks, json_array_get(disks, i));
        }
    }
    const uint64_t bytes = disk_room_of_scheme(rooms, count, k, m);
    mem_free(rooms);
    return bytes;
}

unsigned admin_migration_room(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    json_t *answer = NULL;
    struct layout_class code;
    if (class_code_standard(query->server, &code, e) != ERRC_OK) {
        return 503;
    }
    const unsigned status = admin_disks(query, &answer, e);
    *ret_json = json_object();
    json_number_set(*ret_json, "free_bytes", room_of(json_object_get(answer, "disks"), code.k, code.m, code.medium));
    json_decref(answer);
    return status;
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
