/* The route that starts the migration of one bucket, or repeats its copy. README.md has the steps and what a crash leaves. */
#include "features/identity/store/users_change.h"
#include "features/service/default_scheme.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/migration/bucket_plan.h"
#include "server/admin/migration/migration_jobs.h"
#include "server/admin/migration/minio_import.h"
#include "server/admin/migration/report_place.h"
#include "server/server.h"

struct start {
    struct server *server;
    struct bucket_plan plan;
    struct migration_job_order order;
    json_t *without;
    bool is_dry_run;
    struct enc left_out;
};

static bool list_has(const json_t *list, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(json_string_value(json_array_get(list, i)), name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_setting(const char *name)
{
    for (const struct setting_kind *kind = setting_kinds; name != NULL && kind->name != NULL; kind++) {
        if (strcmp(kind->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static unsigned request_read(struct start *start, json_t *body, struct error *e)
{
    struct bucket_plan *plan = &start->plan;
    json_t *report = NULL;
    json_error_t flaw;
    int is_paused = 0, is_dry_run = 0, prunes = 0;
    if (json_unpack_ex(body, &flaw, 0, "{s:s,s:s,s?s,s?b,s?b,s?b,s?o,s?o!}", "remote", &plan->remote, "bucket", &plan->bucket, "account",
                       &plan->account, "paused", &is_paused, "prune", &prunes, "dry_run", &is_dry_run, "without", &start->without, "report",
                       &report) != 0) {
        return identity_fail(e, 400, "the request is malformed: %s", flaw.text);
    }
    bool is_valid = start->without == NULL || json_is_array(start->without);
    for (size_t i = 0; i < json_array_size(start->without); i++) {
        is_valid = is_valid && is_setting(json_string_value(json_array_get(start->without, i)));
    }
    if (!is_valid) {
        return server_fail(e, 400, "--without must list settings by the names that 'cairn migrate plan' shows");
    }
    start->order = (struct migration_job_order){ .kind = JOB_MIGRATE, .is_paused = is_paused, .prunes = prunes };
    start->is_dry_run = is_dry_run;
    return report_place_read(start->server, report, &start->order.report, e);
}

/* Settings that the operator agreed to go without no longer block. Returns one that still does, or NULL. */
static const char *problems_waive(struct start *start)
{
    const char *blocker = NULL, *previous = "";
    for (size_t i = 0; i < json_array_size(start->plan.settings.problems); i++) {
        json_t *problem = json_array_get(start->plan.settings.problems, i);
        const char *setting = json_string_value(json_object_get(problem, "setting"));
        if (!json_is_true(json_object_get(problem, "blocks"))) {
            continue;
        }
        if (!list_has(start->without, setting)) {
            blocker = setting;
            continue;
        }
        (void)json_object_set_new(problem, "blocks", json_false());
        if (strcmp(setting, previous) != 0) {
            enc_format(&start->left_out, "%s%s", start->left_out.len > 0 ? "," : "", setting);
        }
        previous = setting;
    }
    return blocker;
}

static void record_write(const struct start *start, uint64_t now_ms, struct enc *out)
{
    const struct bucket_plan *plan = &start->plan;
    struct enc notes = ENC_INIT;
    migration_notes_encode(
        &notes, &(const struct migration_notes){ .held_rules = plan->settings.held_rules, .left_out = enc_slice(&start->left_out) });
    meta_migration_encode(out, &(const struct meta_migration){ META_MIGRATION_PREPARING, slice_str(plan->remote), slice_str(plan->bucket),
                                                               now_ms, .detail = enc_slice(&notes) });
    enc_free(&notes);
}

static unsigned creation_status(uint8_t outcome, struct error *e)
{
    switch (outcome) {
    case META_OK:
        return 200;
    case META_QUOTA:
        return server_fail(e, 409, "the account has reached its limit of buckets: see 'cairn account limits'");
    case META_BUCKET_EXISTS:
        return server_fail(e, 409, "the name is taken: a bucket with this name already exists here");
    default:
        return identity_fail(e, 409, "the metadata service refused to create the bucket (outcome %u)", outcome);
    }
}

static unsigned bucket_make(struct start *start, struct error *e)
{
    const struct service_context *process = &start->server->context;
    struct carried_settings *settings = &start->plan.settings;
    struct meta_bucket bucket = { .name = slice_str(start->plan.bucket),
                                  .owner = slice_str(start->plan.owner),
                                  .region = slice_str(process->region),
                                  .created_ms = env_wall_ms(process->env),
                                  .versioning = settings->versioning,
                                  .lock = settings->lock };
    if (default_scheme_assign(process, &bucket, e) != ERRC_OK) {
        return 503;
    }
    struct enc record = ENC_INIT;
    uint8_t outcome;
    record_write(start, bucket.created_ms, &record);
    settings->documents[settings->document_count++] = (struct meta_document){ META_DOC_MIGRATION, SLICE_EMPTY, enc_slice(&record) };
    const struct meta_command command = { .type = META_CMD_BUCKET_CREATE,
                                          .bucket_create = { bucket, settings->document_count, settings->documents } };
    const enum errc rc = meta_call_outcome(process, &command, &outcome, e);
    enc_free(&record);
    return rc == ERRC_OK ? creation_status(outcome, e) : 503;
}

static unsigned bucket_open(const struct carried_settings *settings, const struct migration_view *view, struct error *e)
{
    const struct meta_quota quota = {
        META_QUOTA_BUCKET, view->bucket.name, { settings->quota_bytes, META_QUOTA_NONE }, .soft = { META_QUOTA_NONE, META_QUOTA_NONE }
    };
    struct meta_command events = { .type = META_CMD_NOTIFICATION_PUT, .notification_put = settings->events };
    events.notification_put.bucket_id = view->bucket.id;
    if (view->record.phase != META_MIGRATION_PREPARING) {
        return server_fail(e, 409, "the bucket was deleted meanwhile: try again");
    }
    if (settings->quota_bytes > 0 && quota_rows_put(view->server, &quota, e) != ERRC_OK) {
        return 503;
    }
    if (settings->events.document.len > 0 && meta_call_require(&view->server->context, &events, "the event configuration", e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    return migration_view_step(view, META_MIGRATION_OPEN, e);
}

/* A bucket that is still being prepared cannot have objects. */
static unsigned remains_delete(const struct migration_view *view, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { view->bucket.name, view->bucket.id } };
    return http_status_of(meta_call_require(&view->server->context, &command, "the removal of the unfinished bucket", e));
}

static unsigned first_start(struct start *start, struct error *e)
{
    MIGRATION_VIEW(view);
    unsigned status = start->plan.here.bucket.id != 0 ? remains_delete(&start->plan.here, e) : 200;
    if (status == 200) {
        status = bucket_make(start, e);
    }
    if (status == 200) {
        status = migration_view_read(start->server, slice_str(start->plan.bucket), &view, e);
    }
    if (status == 200) {
        status = bucket_open(&start->plan.settings, &view, e);
    }
    return status == 200 ? migration_jobs_begin(&view, &start->order, e) : status;
}

static unsigned repeated_start(struct start *start, struct error *e)
{
    struct migration_view *view = &start->plan.here;
    if (view->state == MIGRATION_FINISHED) {
        return 200;
    }
    if (start->order.prunes && minio_import_is_being_freed(view)) {
        return server_fail(e, 409, "--prune would delete the copies of the files that 'cairn migrate reclaim' has freed");
    }
    if (migration_job_serves(view->copy, &start->order) && !migration_job_is_open(view->verify)) {
        return migration_jobs_pause(view, start->order.is_paused, e);
    }
    return migration_jobs_begin(view, &start->order, e);
}

static unsigned start_run(struct start *start, json_t **ret_json, struct error *e)
{
    const struct bucket_plan *plan = &start->plan;
    const char *blocker = problems_waive(start);
    if (start->is_dry_run) {
        *ret_json = bucket_plan_json(plan);
        return 200;
    }
    if (plan->refusal.code != ERRC_OK) {
        return server_fail(e, 409, plan->refusal.text);
    }
    if (blocker != NULL) {
        return identity_fail(e, 409, "the setting '%s' cannot be carried over: see 'cairn migrate plan'", blocker);
    }
    unsigned status = plan->has_started ? 200 : remote_guard_claim(plan->query, bucket_plan_claim(plan), NULL, NULL, e);
    if (status == 200) {
        status = plan->has_started ? repeated_start(start, e) : first_start(start, e);
    }
    return status == 200 ? migration_view_answer(start->server, slice_str(plan->bucket), ret_json, e) : status;
}

unsigned admin_migration_start(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct start start = { .server = query->server, .plan.query = query };
    unsigned status = request_read(&start, query->body, e);
    if (status == 200) {
        status = bucket_plan_make(&start.plan, e);
    }
    if (status == 200) {
        status = start_run(&start, ret_json, e);
    }
    enc_free(&start.left_out);
    bucket_plan_end(&start.plan);
    return status;
}
