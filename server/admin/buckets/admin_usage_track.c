/* Prefixes whose usage is tracked: each is a row of kind SCHEDULE of its bucket, named BUCKET/PREFIX. */
#include "features/identity/store/users_change.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_routes.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/buckets/schedule_rows.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/server.h"

#include <stdlib.h>

#define TRACKED_MAX 1000     /* of one bucket: one page of rows has them all */
#define PREFIX_BYTES_MAX 900 /* with its bucket's name it is that of a series */
_Static_assert(META_SCHEDULE_INVENTORIES + TRACKED_MAX <= META_SCHEDULE_PLACES, "each has a place");
_Static_assert(BUCKET_NAME_BYTES_MAX + PREFIX_BYTES_MAX + 2 <= META_USAGE_SERIES_BYTES_MAX, "each has a series");

static json_t *tracked_json(const struct job_schedule *schedule)
{
    return schedule_json(schedule, json_pack("{s:o}", "name", identity_text_json(schedule->name)));
}

unsigned admin_usage_tracked(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    struct job_schedule schedule;
    const struct meta_query ask = { .type = META_QRY_JOBS,
                                    .from = META_JOB_SCHEDULE,
                                    .bucket_id = strtoull(admin_param_or(query, "after", "0"), NULL, 10) };
    const struct meta_jobs_reply *page = &call.op.jobs;
    unsigned status = admin_job_level_check(query->server, e);
    if (status != 200 || meta_call_query(&query->server->context, &call, &ask, e) != ERRC_OK) {
        return status != 200 ? status : 503;
    }
    json_t *tracked = json_array();
    for (uint32_t i = 0; i < page->count; i++) {
        if (!job_schedule_is_inventory(page->jobs[i].id) && job_schedule_decode(page->jobs[i].value, &schedule) == ERRC_OK) {
            (void)json_array_append_new(tracked, tracked_json(&schedule));
        }
    }
    bool more = page->truncated && page->count > 0;
    json_t *next = more ? json_sprintf("%llu", (unsigned long long)page->jobs[page->count - 1].id) : json_null();
    *ret_json = json_pack("{s:o,s:o}", "tracked", tracked, "next", next);
    return 200;
}

/* ---- changes ---- */

struct tracking {
    struct server *server;
    uint64_t bucket_id;
    struct enc name;
    struct meta_call rows;
    const struct meta_job *row; /* NULL: it is not tracked */
    struct job_schedule schedule;
    struct error *e;
};

static unsigned tracking_read(struct tracking *t, const struct admin_query *query)
{
    const char *bucket = identity_body_text(query, "bucket"), *prefix = identity_body_text(query, "prefix");
    if (prefix[0] == '\0' || strlen(prefix) > PREFIX_BYTES_MAX) {
        return server_fail(t->e, 400, "specify a prefix of 1 to 900 bytes: whole buckets are always tracked");
    }
    if (lifecycle_bucket_find(t->server, slice_str(bucket), &t->bucket_id, t->e) != ERRC_OK) {
        return 503;
    }
    if (t->bucket_id == 0) {
        return server_fail(t->e, 404, "there is no such bucket: see 'cairn bucket list'");
    }
    const struct meta_query ask = job_schedule_query(t->bucket_id, META_SCHEDULE_INVENTORIES);
    enc_format(&t->name, "%s/%s", bucket, prefix);
    if (meta_call_query(&t->server->context, &t->rows, &ask, t->e) != ERRC_OK) {
        return 503;
    }
    t->row = schedule_find(&t->rows.op.jobs, ask.bucket_id + 1, meta_schedule_id(t->bucket_id + 1, 0), enc_slice(&t->name), &t->schedule);
    return 200;
}

static unsigned change_make(struct tracking *t, enum meta_job_action action, struct meta_job row)
{
    const struct meta_job_change change = { (uint8_t)action, row, 0 };
    const struct meta_command command = { .type = META_CMD_JOB_STEP, .job_step = { 1, &change, t->bucket_id, SLICE_EMPTY } };
    uint8_t outcome;
    if (meta_call_outcome(&t->server->context, &command, &outcome, t->e) != ERRC_OK) {
        return 503;
    }
    server_jobs_look(atomic_load(&t->server->jobs));
    return outcome == META_OK ? 200 : server_fail(t->e, 409, "the bucket was changed concurrently: try again");
}

/* One that is tracked already stays as it is. */
static unsigned track(struct tracking *t)
{
    const struct meta_jobs_reply *page = &t->rows.op.jobs;
    uint64_t first_id = meta_schedule_id(t->bucket_id, META_SCHEDULE_INVENTORIES);
    uint32_t place = 0;
    if (t->row != NULL) {
        return 200;
    }
    while (place < page->count && page->jobs[place].id == first_id + place) {
        place++;
    }
    if (place >= TRACKED_MAX) {
        return server_fail(t->e, 409, "a bucket can have at most 1000 tracked prefixes");
    }
    struct enc value = ENC_INIT;
    t->schedule = (struct job_schedule){ .name = enc_slice(&t->name) };
    job_schedule_encode(&value, &t->schedule);
    unsigned status = change_make(t, META_ROW_PUT, (struct meta_job){ META_JOB_SCHEDULE, first_id + place, 0, enc_slice(&value) });
    enc_free(&value);
    return status;
}

static unsigned untrack(struct tracking *t)
{
    if (t->row == NULL) {
        return server_fail(t->e, 404, "that prefix is not tracked: see 'cairn usage tracked'");
    }
    return change_make(t, META_ROW_REMOVE, (struct meta_job){ META_JOB_SCHEDULE, t->row->id, t->row->generation, SLICE_EMPTY });
}

static unsigned tracking_run(const struct admin_query *query, unsigned (*change)(struct tracking *t), json_t **ret_json, struct error *e)
{
    struct tracking t = { .server = query->server, .e = e };
    unsigned status = admin_job_level_check(t.server, e);
    status = status == 200 ? tracking_read(&t, query) : status;
    status = status == 200 ? change(&t) : status;
    if (status == 200) {
        *ret_json = json_pack("{s:o}", "name", identity_text_json(enc_slice(&t.name)));
    }
    meta_call_end(&t.rows);
    enc_free(&t.name);
    return status;
}

unsigned admin_usage_track(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return tracking_run(query, track, ret_json, e);
}

unsigned admin_usage_untrack(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return tracking_run(query, untrack, ret_json, e);
}
