/*
 * What a user may see of the storage of their own account: sizes, quotas, public access and usage over time.
 *
 * A figure is shown only to somebody who could add it up from listings. Operators get the same figures through cairn:SettingRead, so a Deny
 * of that action hides them here too.
 */
#include "features/identity/store/users_change.h"
#include "features/jobs/inventory/usage_series.h"
#include "features/service/json_set.h"
#include "gateway/request/access/access_check.h"
#include "server/admin/buckets/bucket_exposure.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/console/bucket_view.h"
#include "server/console/console_actions.h"

#define BUCKETS_MAX   CONSOLE_ITEMS_MAX
#define DAYS_MAX      365
#define DAYS_USUAL    30
#define HOURLY_DAYS   7 /* a longer history has one point for each day */
#define HOURS_PER_DAY 24
#define ALL_BUCKETS   "arn:aws:s3:::*"

/* ---- who may ---- */

/* The listing that the figures stand for has an empty prefix, so a user who may list only one folder does not pass. */
static void listing_context_add(struct query_call *call)
{
    query_context_add(call, "s3:", slice_str("prefix"), SLICE_EMPTY);
}

static bool figures_are_denied(struct query_call *call, const struct principal *principal)
{
    return console_denies(call, principal, "cairn:SettingRead", slice_str("*"));
}

bool console_may_see_usage(struct query_call *call, const struct principal *principal)
{
    return console_allows(call, principal, "s3:ListAllMyBuckets", slice_str(ALL_BUCKETS)) &&
           console_allows(call, principal, "s3:ListBucket", slice_str(ALL_BUCKETS)) && !figures_are_denied(call, principal);
}

/* The size includes old versions. */
static bool may_see_size(const struct bucket_view *view)
{
    return bucket_view_allows(view, "s3:ListBucket") && !bucket_view_denies(view, "s3:ListBucketVersions");
}

static bool may_see_exposure(const struct bucket_view *view)
{
    return (bucket_view_allows(view, "s3:GetBucketPolicyStatus") && !bucket_view_denies(view, "s3:GetBucketPolicy")) ||
           (bucket_view_allows(view, "s3:GetBucketPolicy") && !bucket_view_denies(view, "s3:GetBucketPolicyStatus"));
}

struct account_sum {
    bool is_visible;
    uint64_t bucket_count;
    struct meta_amount amount;
};

static bool sum_add(void *data, const struct bucket_view *view)
{
    struct account_sum *sum = data;
    sum->is_visible = may_see_size(view);
    sum->bucket_count++;
    sum->amount.bytes += view->bucket->bytes;
    sum->amount.objects += view->bucket->objects;
    return sum->is_visible;
}

/* One bucket that the caller may not list hides the sum, because subtracting the others would reveal its size. */
static bool account_sum_read(struct query_call *call, struct account_sum *ret)
{
    *ret = (struct account_sum){ .is_visible = console_may_see_usage(call, call->principal) };
    const struct bucket_visitor visitor = { .owner = call->principal->account.canonical_id, .visit = sum_add, .data = ret };
    return !ret->is_visible || bucket_view_walk(call, &visitor);
}

static bool metadata_ask(struct query_call *call, struct meta_call *asked, const struct meta_query *query)
{
    struct error e = ERROR_INIT;
    return meta_call_query(call->process, asked, query, &e) == ERRC_OK || query_fail_unavailable(call, &e);
}

/* ---- buckets ---- */

struct storage_report {
    struct query_call *call;
    struct identity_set *set;
    struct public_access_block account_block;
    bool wants_quotas;
    bool is_denied;
};

static bool is_callers_name(const struct query_call *call, struct slice user)
{
    return call->principal->kind == PRINCIPAL_USER && slice_equal(user, principal_full_name(call->principal));
}

/* The quota of an account or a user counts other buckets too. */
static bool quotas_add(const struct storage_report *report, const struct meta_bucket *bucket, json_t *row)
{
    META_CALL(asked);
    json_t *quotas = json_array();
    (void)json_object_set_new(row, "quotas", quotas);
    if (!metadata_ask(report->call, &asked, &(struct meta_query){ .type = META_QRY_QUOTAS, .bucket_id = bucket->id })) {
        return false;
    }
    for (uint32_t i = 0; i < asked.op.quotas.count; i++) {
        const struct meta_quota *quota = &asked.op.quotas.quotas[i];
        struct account_sum sum = { .is_visible = false };
        if (quota->scope == META_QUOTA_ACCOUNT && !account_sum_read(report->call, &sum)) {
            return false;
        }
        if (quota->scope == META_QUOTA_BUCKET || sum.is_visible ||
            (quota->scope == META_QUOTA_USER && is_callers_name(report->call, quota->name))) {
            (void)json_array_append_new(quotas, quota_json(quota, report->set));
        }
    }
    return true;
}

static bool row_fill(const struct storage_report *report, const struct bucket_view *view, json_t *row)
{
    static const char *const versioning[] = { "unset", "enabled", "suspended" };
    const struct meta_bucket *bucket = view->bucket;
    if (may_see_exposure(view)) {
        (void)json_object_set_new(row, "exposure",
                                  json_string(bucket_exposure_of(report->set, bucket, view->access, &report->account_block)));
        (void)json_object_set_new(row, "acls_can_publish",
                                  json_boolean(bucket_access_obeys_public_acls(view->access, &report->account_block)));
    }
    if (bucket_view_allows(view, "s3:GetBucketVersioning")) {
        (void)json_object_set_new(row, "versioning", json_string(versioning[bucket->versioning % 3]));
    }
    if (bucket_view_allows(view, "s3:GetBucketObjectLockConfiguration")) {
        (void)json_object_set_new(row, "object_lock", json_boolean(bucket->lock.enabled));
    }
    if (!may_see_size(view)) {
        return true;
    }
    (void)json_object_set_new(row, "created", identity_time_json(bucket->created_ms));
    json_number_set(row, "objects", bucket->objects);
    json_number_set(row, "bytes", bucket->bytes);
    return !report->wants_quotas || quotas_add(report, bucket, row);
}

/* A missing bucket, another account's and one that is closed to the caller all get the same row, which has only the name. */
static bool row_add(const struct storage_report *report, const char *name, json_t *rows)
{
    struct bucket_view view;
    json_t *row = json_pack("{s:s}", "name", name);
    (void)json_array_append_new(rows, row);
    if (report->is_denied) {
        return true;
    }
    const bool ok = bucket_view_open(&view, report->call, slice_str(name)) && (view.bucket == NULL || row_fill(report, &view, row));
    bucket_view_close(&view);
    return ok;
}

static bool account_block_read(struct storage_report *report)
{
    struct query_call *call = report->call;
    const struct meta_query query = { .type = META_QRY_SETTING,
                                      .name = access_block_setting(&call->arena, call->principal->account.canonical_id) };
    META_CALL(asked);
    if (!metadata_ask(call, &asked, &query)) {
        return false;
    }
    if (asked.op.setting.outcome == META_OK) {
        report->account_block = public_access_block_parse(asked.op.setting.value);
    }
    return true;
}

static bool rows_add(struct query_call *call, struct identity_set *set, size_t count, json_t *rows)
{
    struct storage_report report = {
        .call = call, .set = set, .wants_quotas = count == 1, .is_denied = figures_are_denied(call, call->principal)
    };
    if (!account_block_read(&report)) {
        return false;
    }
    for (size_t number = 1; number <= count; number++) {
        const char *name = query_member(call, "Buckets", number, NULL);
        if (name == NULL) {
            return query_fail(call, 400, "ValidationError", "Each member of Buckets must be the name of a bucket.");
        }
        if (!query_has_client(call) || !row_add(&report, name, rows)) {
            return false;
        }
    }
    return true;
}

bool console_bucket_storage_list(struct query_call *call, struct identity_set *set)
{
    json_auto_t *rows = json_array();
    size_t count;
    listing_context_add(call);
    return query_member_count(call, "Buckets", BUCKETS_MAX, &count) && rows_add(call, set, count, rows) &&
           console_answer(call, json_pack("{s:O}", "buckets", rows));
}

/* ---- the account ---- */

static bool quota_add(struct query_call *call, struct identity_set *set, uint8_t scope, struct slice name, json_t *quotas)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .from = scope, .name = name, .marker_inclusive = true, .limit = 1 };
    META_CALL(asked);
    if (!metadata_ask(call, &asked, &query)) {
        return false;
    }
    const struct meta_quota *first = asked.op.quotas.quotas;
    if (asked.op.quotas.count > 0 && first->scope == scope && slice_equal(first->name, name)) {
        (void)json_array_append_new(quotas, quota_json(first, set));
    }
    return true;
}

static bool account_quotas_add(struct query_call *call, struct identity_set *set, json_t *quotas)
{
    const struct principal *caller = call->principal;
    return quota_add(call, set, META_QUOTA_ACCOUNT, caller->account.canonical_id, quotas) &&
           (caller->kind != PRINCIPAL_USER || quota_add(call, set, META_QUOTA_USER, principal_full_name(caller), quotas));
}

/* Appends each struct usage_step before the hour `now`, newest first. The series of remote classes share the prefix, and are left out. */
static bool steps_read(struct query_call *call, uint32_t first, uint32_t now, struct enc *steps)
{
    struct enc name = ENC_INIT;
    struct error e = ERROR_INIT;
    usage_series_write(&name, USAGE_BY_ACCOUNT, call->principal->account.canonical_id);
    const struct slice series = query_keep(call, &name);
    META_PAGES(pages, .type = META_QRY_USAGE, .prefix = series, .from = first);
    while (meta_pages_next(call->process, &pages, &e)) {
        for (uint32_t i = 0; i < pages.call.op.usage.count; i++) {
            const struct meta_usage_point *point = &pages.call.op.usage.points[i];
            if (!slice_equal(point->series, series)) {
                return true;
            }
            if (point->hour < now) {
                const struct usage_step step = { point->hour, point->amount };
                enc_raw(steps, &step, sizeof(step));
            }
        }
    }
    return pages.status == ERRC_OK || query_fail_unavailable(call, &e);
}

/* A sample would read every bucket of the store, so the present hour comes from the account's own counters instead. */
static bool history_add(struct query_call *call, uint32_t days, struct meta_amount present, json_t *history)
{
    const uint32_t now = (uint32_t)(call->now_ms / USAGE_HOUR_MS), every = days > HOURLY_DAYS ? HOURS_PER_DAY : 1;
    const uint32_t hours = days * HOURS_PER_DAY, first = now >= hours ? (now - hours) / every * every + every : 0;
    const struct usage_step latest = { now, present };
    struct enc steps = ENC_INIT;
    enc_raw(&steps, &latest, sizeof(latest));
    const bool ok = steps_read(call, first, now, &steps);
    for (uint32_t hour = first; ok && hour <= now; hour += every) {
        const uint32_t end = hour + every <= now ? hour + every : now + 1;
        const struct usage_span span = usage_span_of((const void *)steps.data, steps.len / sizeof(latest), hour, end);
        (void)json_array_append_new(history, json_pack("{s:o,s:I,s:I}", "from", identity_time_json(hour * USAGE_HOUR_MS), "bytes",
                                                       (json_int_t)span.last.bytes, "objects", (json_int_t)span.last.objects));
    }
    enc_free(&steps);
    return ok;
}

bool console_account_usage_get(struct query_call *call, struct identity_set *set)
{
    struct account_sum sum = { .is_visible = false };
    uint32_t days = DAYS_USUAL;
    listing_context_add(call);
    if (!query_number(call, "Days", 1, DAYS_MAX, &days) || !account_sum_read(call, &sum)) {
        return false;
    }
    if (!sum.is_visible) {
        return query_fail(call, 403, "AccessDenied", "The account's usage is shown only to users who may list all of its buckets.");
    }
    json_auto_t *quotas = json_array();
    json_auto_t *history = json_array();
    return account_quotas_add(call, set, quotas) && history_add(call, days, sum.amount, history) &&
           console_answer(call,
                          json_pack("{s:I,s:I,s:I,s:O,s:O}", "buckets", (json_int_t)sum.bucket_count, "bytes", (json_int_t)sum.amount.bytes,
                                    "objects", (json_int_t)sum.amount.objects, "quotas", quotas, "history", history));
}
