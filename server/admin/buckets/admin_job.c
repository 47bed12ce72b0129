/* Admin verbs of jobs: list, show, pause, resume, cancel. */
#include "server/admin/buckets/admin_job.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/job_json.h"
#include "features/jobs/job_submit.h"
#include "features/service/job_call.h"
#include "features/service/json_set.h"
#include "gateway/s3/s3_uri.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/server.h"

#include <stdlib.h>

#define PAGE_ROWS 250
#define NUMBER_MAX (UINT64_C(1) << 39) /* ids of its rows have room for it */

void admin_job_end(struct admin_job_view *view)
{
    meta_call_end(&view->call);
    mem_free(view);
}

/* Among those that live first: one that ends meanwhile is found among the others. */
unsigned admin_job_get(struct server *server, uint64_t number, struct admin_job_view **ret_view, struct error *e)
{
    static const char none[] = "there is no such job: see 'cairn job list'";
    struct admin_job_view *view = *ret_view = mem_zalloc(sizeof(*view));
    const struct meta_query living = job_rows_query(number - 1, JOB_RANGES_MAX + 1), ended = job_row_query(META_JOB_HEAD, number);
    uint32_t at = 0;
    if (number == 0 || number > NUMBER_MAX) {
        return server_fail(e, 404, none);
    }
    if (meta_call_query(&server->context, &view->call, &living, e) != ERRC_OK) {
        return 503;
    }
    if (!job_rows_next(&view->call.op.jobs, &at, &view->job) || view->job.number != number) {
        if (meta_call_query(&server->context, &view->call, &ended, e) != ERRC_OK) {
            return 503;
        }
        const struct meta_job *row = job_row_found(&view->call.op, number);
        if (row == NULL) {
            return server_fail(e, 404, none);
        }
        view->job = (struct job_rows){ .number = number };
        view->job.status = job_head_decode(row->value, &view->job.head);
    }
    return view->job.status == ERRC_OK ? 200 : server_fail(e, 500, "the job's record cannot be read");
}

uint64_t admin_job_number(const struct admin_query *query)
{
    return (uint64_t)json_integer_value(json_object_get(query->body, "id"));
}

void admin_job_author_set(const struct admin_query *query, struct job_head *head)
{
    head->author = slice_str(identity_body_text(query, "author"));
    head->has_author = head->author.len > 0 && voter_level(query->server->voter) >= LEVEL_TENANTS;
}

unsigned admin_job_level_check(struct server *server, struct error *e)
{
    return voter_level(server->voter) >= META_JOB_STEP_LEVEL
               ? 200
               : server_fail(e, 409, "upgrade all voters and gateways to this release first: see 'cairn node list'");
}

/* ---- list, show ---- */

static json_t *range_json(const struct job_rows *job, const struct job_range *range)
{
    bool has_key = !range->done && !job->head.from_list && range->key.len > 0 && s3_utf8_valid(range->key);
    json_t *json = json_pack("{s:b,s:o,s:o}", "done", range->done, "worker",
                             range->lease.holder.len > 0 ? identity_text_json(range->lease.holder) : json_null(), "at",
                             has_key ? identity_text_json(range->key) : json_null());
    json_number_set(json, "seen", range->counts.seen);
    return json;
}

json_t *admin_job_json(struct server *server, const struct job_rows *job)
{
    struct job_head head = job->head;
    struct enc samples = ENC_INIT;
    json_t *ranges = json_array();
    if (job->rows != NULL) {
        head = job_rows_head(job, &samples);
    }
    for (unsigned i = 0; i < job->range_count; i++) {
        (void)json_array_append_new(ranges, range_json(job, &job->ranges[i]));
    }
    json_t *json = job_json(job->number, &head, env_wall_ms(server->env));
    (void)json_object_set_new(json, "ranges", ranges);
    enc_free(&samples);
    return json;
}

unsigned admin_job_answer(struct server *server, uint64_t number, json_t **ret_json, struct error *e)
{
    struct admin_job_view *view;
    unsigned status = admin_job_get(server, number, &view, e);
    if (status == 200) {
        *ret_json = admin_job_json(server, &view->job);
    }
    admin_job_end(view);
    return status;
}

/* 0: it is none. */
static uint64_t number_of(const char *text)
{
    char *end = NULL;
    uint64_t number = text != NULL && text[0] >= '0' && text[0] <= '9' ? strtoull(text, &end, 10) : 0;
    return end != NULL && *end == '\0' && number <= NUMBER_MAX ? number : 0;
}

unsigned admin_job_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return admin_job_answer(query->server, number_of(admin_param(query, "name")), ret_json, e);
}

/* Gives the number of the last one. What cannot be read is left out: the workers' log names it. */
static uint64_t page_append(struct server *server, struct admin_job_view *view, bool living, json_t *jobs)
{
    const struct meta_jobs_reply *page = &view->call.op.jobs;
    struct job_rows *job = &view->job;
    for (uint32_t at = 0; living ? job_rows_next(page, &at, job) : at < page->count;) {
        if (!living) {
            job->number = page->jobs[at].id;
            job->status = job_head_decode(page->jobs[at++].value, &job->head);
        }
        if (job->status == ERRC_OK) {
            (void)json_array_append_new(jobs, admin_job_json(server, job));
        }
    }
    return job->number;
}

/* Those that live, then those that have ended; "next" is L or E and the last number. */
unsigned admin_jobs(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *after = admin_param(query, "after") != NULL && admin_param(query, "after")[0] != '\0' ? admin_param(query, "after") : "L0";
    bool living = after[0] == 'L';
    struct meta_query ask = job_rows_query(number_of(after + 1), PAGE_ROWS);
    if (!living) {
        ask = (struct meta_query){ .type = META_QRY_JOBS, .from = META_JOB_HEAD, .bucket_id = number_of(after + 1), .limit = PAGE_ROWS };
    }
    struct admin_job_view *view = mem_zalloc(sizeof(*view));
    enum errc rc = meta_call_query(query->process, &view->call, &ask, e);
    if (rc == ERRC_OK) {
        json_t *jobs = json_array();
        unsigned long long last = page_append(query->server, view, living, jobs);
        json_t *next = view->call.op.jobs.truncated ? json_sprintf("%c%llu", living ? 'L' : 'E', last)
                       : living                     ? json_string("E0")
                                                    : json_null();
        *ret_json = json_pack("{s:o,s:o}", "jobs", jobs, "next", next);
    }
    admin_job_end(view);
    return rc == ERRC_OK ? 200 : 503;
}

/* ---- changes ---- */

static void submitted(struct job_submit *submit)
{
    waiter_wake(submit->data, ERRC_OK);
}

static void submit_there(void *data)
{
    job_submit_begin(data);
}

unsigned admin_job_submit(struct server *server, const struct job_head *head, uint64_t *ret_number, struct error *e)
{
    struct waiter waiter;
    const struct job_caller caller = { &server->meta, server->env, server->completions };
    struct job_submit submit = { .caller = &caller, .head = *head, .done = submitted, .data = &waiter };
    waiter_init(&waiter);
    wait_run(server->completions, submit_there, &submit);
    (void)waiter_wait(&waiter); /* always OK */
    const struct meta_op *op = &submit.call.op;
    unsigned status = job_call_ok(op) ? 200
                      : op->status == ERRC_OK
                          ? server_fail(e, 404, "the bucket no longer exists")
                          : identity_fail(e, 503, "%.150s: 'cairn job list' shows whether the job has begun", op->error.text);
    *ret_number = submit.number;
    job_submit_end(&submit);
    server_jobs_look(atomic_load(&server->jobs));
    return status;
}

unsigned admin_job_put(struct server *server, const struct job_rows *job, const struct job_head *head, const struct meta_job_change *others,
                       uint32_t other_count, struct error *e)
{
    struct meta_job_change changes[META_JOB_CHANGES_MAX] = { { META_ROW_PUT, job->rows[0], 0 } };
    struct enc value = ENC_INIT;
    uint8_t outcome;
    job_head_encode(&value, head);
    changes[0].job.value = enc_slice(&value);
    for (uint32_t i = 0; i < other_count; i++) {
        changes[i + 1] = others[i];
    }
    const struct meta_command command = { .type = META_CMD_JOB_STEP, .job_step = { .count = other_count + 1, .changes = changes } };
    enum errc rc = meta_call_outcome(&server->context, &command, &outcome, e);
    enc_free(&value);
    server_jobs_look(atomic_load(&server->jobs));
    return rc != ERRC_OK ? 503 : outcome == META_OK ? 200 : server_fail(e, 409, "the job was changed concurrently: try again");
}

/* The state that it is in already is no error. *ret_lost: somebody else changed it first. */
static unsigned state_set(const struct admin_query *query, const struct job_rows *job, enum job_state state, bool *ret_lost,
                          struct error *e)
{
    struct job_head head = job->head;
    if (head.state == state) {
        return 200;
    }
    if (head.state >= JOB_DONE) {
        return server_fail(e, 409, "the job has ended");
    }
    if (head.state == JOB_PREPARING && state != JOB_CANCELED) {
        return server_fail(e, 409, "the job's list of keys is still being uploaded");
    }
    head.state = (uint8_t)state;
    head.lease = (struct job_lease){ .beat = 0 };
    if (state == JOB_RUNNING) {
        admin_job_author_set(query, &head);
    }
    head.why = SLICE_EMPTY;
    unsigned status = admin_job_put(query->server, job, &head, NULL, 0, e);
    *ret_lost = status == 409;
    return status;
}

static unsigned state_try(const struct admin_query *query, enum job_state state, bool *ret_lost, struct error *e)
{
    struct admin_job_view *view;
    unsigned status = admin_job_get(query->server, admin_job_number(query), &view, e);
    if (status != 200) {
        admin_job_end(view);
        return status;
    }
    status = state_set(query, &view->job, state, ret_lost, e);
    admin_job_end(view);
    return status;
}

unsigned admin_job_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *text = identity_body_text(query, "action");
    struct slice action = slice_str(text != NULL ? text : "");
    enum job_state state = slice_equal_str(action, "pause") ? JOB_PAUSED : slice_equal_str(action, "resume") ? JOB_RUNNING : JOB_CANCELED;
    if (state == JOB_CANCELED && !slice_equal_str(action, "cancel")) {
        return server_fail(e, 400, "\"action\" must be pause, resume or cancel");
    }
    unsigned status = 200;
    bool lost = true;
    for (unsigned i = 0; i < ADMIN_JOB_TRIES && lost; i++) {
        lost = false;
        *e = (struct error)ERROR_INIT;
        status = state_try(query, state, &lost, e);
    }
    return status == 200 ? admin_job_answer(query->server, admin_job_number(query), ret_json, e) : status;
}
