/*
 * The admin route that shows usage over time.
 *
 *   a sample, so that this hour is up to date -> the points of one series after the other -> rows
 *
 * A page ends with a whole series and those of its remote classes.
 * Its "next" is HOUR:NAME, the hour that is now and the last series: all pages are of the same hours.
 */

#include "common/base/duration.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/inventory/usage_sample.h"
#include "features/jobs/inventory/usage_series.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_routes.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/buckets/schedule_rows.h"
#include "server/admin/cluster/tier_view.h"
#include "server/admin/space/compression_saving.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

#include <stdlib.h>

#define PAGE_ROWS 1000    /* and the rest of that series' */
#define PAGE_QUESTIONS 200 /* likewise */
#define GIB 1073741824.0
#define AGO_S_MAX (UINT64_C(3650) * 86400)

struct report {
    struct server *server;
    struct identity_set *set;
    struct error *e;
    enum usage_by by;
    uint32_t now, first, end; /* hours: this one; from; to before */
    uint32_t every;           /* hours of a row; 0: all */
    struct enc wanted;        /* what the series begin with */
    bool is_one;              /* that is all of it */
    struct enc series;        /* whose steps are gathered */
    struct enc steps;         /* struct usage_step, the newest first */
    json_t *rows;
    struct storage_classes classes;
    struct enc whole; /* the latest series that is not of a remote class */
    size_t whole_row; /* its first row */
    bool shows_saving; /* only on request, because it takes a census */
    json_t *savings;   /* compression_savings() */
    uint64_t saving_age_seconds;
};

/* ---- rows ---- */

/* An account whose user was deleted has nothing but its id. */
static json_t *name_json(const struct report *r)
{
    struct slice name = slice_skip(enc_slice(&r->series), 1);
    struct principal *owner = r->by == USAGE_BY_ACCOUNT ? identity_account(r->set, ACCOUNT_BY_CANONICAL_ID, name) : NULL;
    json_t *json = identity_text_json(owner == NULL ? name : owner->kind == PRINCIPAL_ROOT ? slice_str(ACCOUNT_ROOT_NAME) : owner->name);
    return json;
}

static json_t *hour_json(uint32_t hour)
{
    char text[S3_TIME_ISO_BYTES];
    s3_time_iso_seconds(hour * USAGE_HOUR_MS, text);
    return json_string(text);
}

/* The census may be older than the row, and its sums may be estimates. */
static json_t *saving_json(const struct report *r, uint64_t bytes)
{
    if (r->savings == NULL) {
        return json_null();
    }
    const json_int_t saved_bytes = json_integer_value(json_object_getn(r->savings, (const char *)r->series.data + 1, r->series.len - 1));
    return json_integer(saved_bytes < (json_int_t)bytes ? saved_bytes : (json_int_t)bytes);
}

static void row_add(struct report *r, uint32_t first, uint32_t end)
{
    struct usage_span span = usage_span_of((const void *)r->steps.data, r->steps.len / sizeof(struct usage_step), first, end);
    double gib_months = span.byte_hours / GIB / USAGE_MONTH_HOURS, price = r->server->options.cost_per_gib_month;
    if (!span.is_empty) {
        (void)json_array_append_new(r->rows, json_pack(
            "{s:o,s:o,s:o,s:I,s:I,s:I,s:I,s:f,s:o}", "name", name_json(r), "from", hour_json(first), "until", hour_json(end), "bytes",
            (json_int_t)span.last.bytes, "objects", (json_int_t)span.last.objects, "average_bytes",
            (json_int_t)(span.byte_hours / (end - first) + 0.5), "peak_bytes", (json_int_t)span.peak_bytes, "gib_months", gib_months,
            "cost", price > 0 ? json_real(gib_months * price) : json_null()));
    }
    if (!span.is_empty && r->shows_saving) {
        json_t *row = json_array_get(r->rows, json_array_size(r->rows) - 1);
        (void)json_object_set_new(row, "saved_bytes", saving_json(r, span.last.bytes));
        (void)json_object_set_new(row, "saving_age_seconds",
                                  r->savings != NULL ? json_integer((json_int_t)r->saving_age_seconds) : json_null());
    }
}

/* Empty unless the series is that of a remote class. */
static struct slice class_of(const struct report *r, struct slice series)
{
    const uint8_t *separator = r->by != USAGE_BY_PREFIX && series.len > 0 ? memchr(series.data, USAGE_CLASS_SEPARATOR, series.len) : NULL;
    return separator != NULL ? slice_skip(series, (size_t)(separator - series.data) + 1) : SLICE_EMPTY;
}

static uint32_t row_hour(const json_t *row, const char *member)
{
    uint64_t ms = 0;
    return s3_time_parse_iso(slice_str(json_string_value(json_object_get(row, member))), &ms) ? (uint32_t)(ms / USAGE_HOUR_MS) : 0;
}

/* Adds the gathered steps of a remote class to a row of the whole, whose cost has them at the store's price so far. */
static void row_tier_add(const struct report *r, struct slice name, json_t *row)
{
    const struct usage_span span =
        usage_span_of((const void *)r->steps.data, r->steps.len / sizeof(struct usage_step), row_hour(row, "from"), row_hour(row, "until"));
    if (span.is_empty) {
        return;
    }
    const struct storage_class *class = storage_classes_find(&r->classes, name);
    const double gib_months = span.byte_hours / GIB / USAGE_MONTH_HOURS;
    json_t *own_price = json_null();
    if (storage_class_is_remote(class) && class->tier.has_price) {
        const double price = (double)class->tier.price_nanos / TIER_PRICE_NANOS;
        const double cost = json_number_value(json_object_get(row, "cost")) + gib_months * (price - r->server->options.cost_per_gib_month);
        (void)json_object_set_new(row, "cost", json_real(cost > 0 ? cost : 0));
        own_price = json_real(price);
    }
    if (json_object_get(row, "tiers") == NULL) {
        (void)json_object_set_new(row, "tiers", json_array());
    }
    (void)json_array_append_new(json_object_get(row, "tiers"),
                                json_pack("{s:o,s:I,s:I,s:f,s:o}", "class", identity_text_json(name), "bytes", (json_int_t)span.last.bytes,
                                          "versions", (json_int_t)span.last.objects, "gib_months", gib_months, "cost_per_gib_month",
                                          own_price));
}

static void tier_series_end(struct report *r, struct slice class)
{
    const bool has_whole = slice_equal(slice_of(r->series.data, r->series.len - class.len - 1), enc_slice(&r->whole));
    for (size_t i = r->whole_row; has_whole && i < json_array_size(r->rows); i++) {
        row_tier_add(r, class, json_array_get(r->rows, i));
    }
    enc_reset(&r->steps);
}

/* Days begin at midnight UTC: the first and the last may be shorter. */
static void series_end(struct report *r)
{
    const struct slice class = class_of(r, enc_slice(&r->series));
    if (class.len > 0) {
        tier_series_end(r, class);
        return;
    }
    enc_reset(&r->whole);
    enc_raw(&r->whole, r->series.data, r->series.len);
    r->whole_row = json_array_size(r->rows);
    bool is_wanted = r->steps.len > 0 && (!r->is_one || r->series.len == r->wanted.len);
    for (uint32_t first = r->first; is_wanted && first < r->end;) {
        uint32_t end = r->every > 0 ? (first / r->every + 1) * r->every : r->end;
        row_add(r, first, end < r->end ? end : r->end);
        first = end;
    }
    enc_reset(&r->steps);
}

/* False: the page is full before this point, the first of its series. */
static bool point_take(struct report *r, const struct meta_usage_point *point, unsigned questions)
{
    if (!slice_equal(point->series, enc_slice(&r->series))) {
        series_end(r);
        if (class_of(r, point->series).len == 0 && (json_array_size(r->rows) >= PAGE_ROWS || questions > PAGE_QUESTIONS)) {
            return false;
        }
        enc_reset(&r->series);
        enc_raw(&r->series, point->series.data, point->series.len);
    }
    const struct usage_step step = { point->hour, point->amount };
    enc_raw(&r->steps, &step, sizeof(step));
    return true;
}

/* Behind all of r->series. */
static unsigned rows_make(struct report *r, bool *ret_more)
{
    META_PAGES(pages, .type = META_QRY_USAGE, .prefix = enc_slice(&r->wanted), .from = r->first, .marker = enc_slice(&r->series));
    bool has_room = true;
    pages.status = class_list_get(r->server, &r->classes, r->e);
    for (unsigned questions = 1; has_room && meta_pages_next(&r->server->context, &pages, r->e); questions++) {
        for (uint32_t i = 0; has_room && i < pages.call.op.usage.count; i++) {
            has_room = point_take(r, &pages.call.op.usage.points[i], questions);
        }
        pages.query.marker = enc_slice(&r->series);
    }
    series_end(r);
    *ret_more = !has_room;
    return http_status_of(pages.status);
}

/* ---- what is asked ---- */

struct sampling {
    struct job_caller caller;
    struct waiter waiter;
    uint32_t hour;
};

static void sampled(void *data, uint32_t hour)
{
    struct sampling *sampling = data;
    sampling->hour = hour;
    waiter_wake(&sampling->waiter, ERRC_OK);
}

static void sample_there(void *data)
{
    usage_sample_begin(&((struct sampling *)data)->caller, sampled, data);
}

static unsigned place_read(struct report *r, const char *after)
{
    if (after != NULL && after[0] != '\0') {
        char *name;
        r->now = (uint32_t)strtoul(after, &name, 10);
        usage_series_write(&r->series, r->by, slice_str(name + (*name != '\0')));
        bool fits = *name == ':' && r->series.len <= META_USAGE_SERIES_BYTES_MAX;
        return fits ? 200 : server_fail(r->e, 400, "\"after\" must be the \"next\" value of the previous page");
    }
    struct sampling sampling = { .caller = { &r->server->meta, r->server->env, r->server->completions } };
    waiter_init(&sampling.waiter);
    wait_run(r->server->completions, sample_there, &sampling);
    (void)waiter_wait(&sampling.waiter); /* always OK */
    r->now = sampling.hour;
    return r->now != 0 ? 200 : server_fail(r->e, 503, "the metadata service does not answer: see 'cairn status'");
}

/* A month, a day, a time, which stands for the beginning of its hour; or so long before the end of this hour. */
static bool hour_parse(const char *text, uint32_t now, uint32_t *ret_hour)
{
    char whole[32];
    uint64_t ms, ago_s = duration_seconds(text, AGO_S_MAX), ago = (ago_s + 3599) / 3600;
    if (ago_s > 0) {
        *ret_hour = ago <= now ? now + 1 - (uint32_t)ago : 0;
        return true;
    }
    (void)snprintf(whole, sizeof(whole), "%.10s%sT00:00:00Z", text, strlen(text) == 7 ? "-01" : "");
    if (!s3_time_parse_iso(slice_str(strlen(text) == 7 || strlen(text) == 10 ? whole : text), &ms)) {
        return false;
    }
    *ret_hour = (uint32_t)(ms / USAGE_HOUR_MS);
    return true;
}

static unsigned hours_read(struct report *r, const struct admin_query *query)
{
    struct slice every = slice_str(admin_param_or(query, "every", ""));
    r->end = r->now + 1;
    r->every = slice_equal_str(every, "hour") ? 1 : slice_equal_str(every, "day") ? 24 : 0;
    if (admin_param(query, "every") != NULL && r->every == 0) {
        return server_fail(r->e, 400, "--every must be hour or day");
    }
    if (!hour_parse(admin_param_or(query, "since", "30d"), r->now, &r->first) ||
        (admin_param(query, "until") != NULL && !hour_parse(admin_param(query, "until"), r->now, &r->end))) {
        return server_fail(r->e, 400, "a time must look like 2026-12, 2026-12-24 or 2026-12-24T18:00:00Z, or be an age such as 12h or 30d");
    }
    r->end = r->end <= r->now ? r->end : r->now + 1;
    if (r->first >= r->end) {
        return server_fail(r->e, 400, "--since must be in the past, and at least an hour before --until: times are in UTC");
    }
    return r->first + META_USAGE_HOURS_KEPT > r->now ? 200
                                                     : server_fail(r->e, 400, "usage is kept for 13 months: --since must be at most 397d");
}

static unsigned name_read(struct report *r, struct slice name)
{
    if (r->by == USAGE_BY_ACCOUNT && name.len > 0 && name.len != CANONICAL_ID_BYTES) {
        const struct identity *user = identity_set_find(r->set, IDENTITY_USER, name);
        const struct principal *owner = slice_equal_str(name, ACCOUNT_ROOT_NAME)  ? r->server->context.root
                                        : user != NULL && user->damage == ERRC_OK ? identity_principal(r->set, user)
                                                                                  : NULL;
        if (owner == NULL) {
            return server_fail(r->e, 404, "there is no such user: see 'cairn user list'");
        }
        name = owner->account.canonical_id;
    }
    r->is_one = name.len > 0 && r->by != USAGE_BY_PREFIX;
    usage_series_write(&r->wanted, r->by, name);
    if (r->by == USAGE_BY_PREFIX && name.len > 0 && memchr(name.data, '/', name.len) == NULL) {
        enc_u8(&r->wanted, '/'); /* all of this bucket */
    }
    return r->wanted.len <= META_USAGE_SERIES_BYTES_MAX ? 200 : server_fail(r->e, 400, "the name is too long");
}

static unsigned saving_read(struct report *r, const char *wanted)
{
    if (strcmp(wanted, "false") == 0) {
        return 200;
    }
    if (strcmp(wanted, "true") != 0) {
        return server_fail(r->e, 400, "\"saving\" must be true or false");
    }
    if (r->by == USAGE_BY_PREFIX || r->every > 0 || r->end <= r->now) {
        return server_fail(r->e, 400,
                           "only the present saving of buckets and accounts is known: "
                           "--saving cannot be used with --every, --by prefix or an --until in the past");
    }
    r->shows_saving = true;
    r->savings = compression_savings(r->server, r->by == USAGE_BY_ACCOUNT, &r->saving_age_seconds);
    return 200;
}

static json_t *report_make(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct slice by = slice_str(admin_param_or(query, "by", "bucket"));
    struct report r = { .server = query->server, .set = set, .e = e, .rows = json_array() };
    bool more = false;
    r.by = slice_equal_str(by, "account") ? USAGE_BY_ACCOUNT : slice_equal_str(by, "prefix") ? USAGE_BY_PREFIX : USAGE_BY_BUCKET;
    bool is_known = r.by != USAGE_BY_BUCKET || slice_equal_str(by, "bucket");
    unsigned status = is_known ? 200 : server_fail(e, 400, "--by must be bucket, account or prefix");
    status = status == 200 ? admin_job_level_check(r.server, e) : status;
    status = status == 200 ? name_read(&r, slice_str(admin_param_or(query, "name", ""))) : status;
    status = status == 200 ? place_read(&r, admin_param(query, "after")) : status;
    status = status == 200 ? hours_read(&r, query) : status;
    status = status == 200 ? saving_read(&r, admin_param_or(query, "saving", "false")) : status;
    *ret_status = status == 200 ? rows_make(&r, &more) : status;
    double price = r.server->options.cost_per_gib_month;
    json_t *json = json_pack("{s:o,s:o,s:o,s:o,s:o}", "from", hour_json(r.first), "until", hour_json(r.end), "cost_per_gib_month",
                             price > 0 ? json_real(price) : json_null(), "usage", r.rows, "next",
                             more ? json_sprintf("%u:%.*s", r.now, (int)r.series.len - 1, (const char *)r.series.data + 1) : json_null());
    json_decref(r.savings);
    enc_free(&r.wanted);
    enc_free(&r.series);
    enc_free(&r.steps);
    enc_free(&r.whole);
    return json;
}

unsigned admin_usage(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, report_make, ret_json, e);
}
