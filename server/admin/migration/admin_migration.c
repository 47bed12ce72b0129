/* The routes that act on a migration that has started: pause, resume, verify, reclaim, finish and abandon. */
#include "features/identity/store/users_change.h"
#include "features/migration/copy/expected_keys.h"
#include "features/migration/copy/migration_job.h"
#include "features/migration/copy/migration_proof.h"
#include "features/service/job_call.h"
#include "server/admin/buckets/admin_site.h"
#include "server/admin/migration/migration_jobs.h"
#include "server/admin/migration/minio_import.h"
#include "server/admin/migration/minio_reclaim.h"
#include "server/admin/migration/report_place.h"
#include "server/server.h"

typedef unsigned migration_action(const struct admin_query *query, struct migration_view *view, struct error *e);

static bool flag_of(const struct admin_query *query, const char *name)
{
    return json_is_true(json_object_get(query->body, name));
}

static unsigned view_find(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    unsigned status = admin_site_migrations_check(query->server, e);
    if (status == 200) {
        status = migration_view_read(query->server, slice_str(identity_body_text(query, "bucket")), view, e);
    }
    if (status != 200) {
        return status;
    }
    if (view->record.phase == 0 || !slice_equal_str(view->record.remote, identity_body_text(query, "remote"))) {
        return server_fail(e, 404, "the bucket has no migration from this remote: see 'cairn migrate status'");
    }
    return 200;
}

static unsigned action_run(const struct admin_query *query, migration_action *action, json_t **ret_json, struct error *e)
{
    MIGRATION_VIEW(view);
    unsigned status = view_find(query, &view, e);
    if (status == 200) {
        status = action(query, &view, e);
    }
    return status == 200 ? migration_view_answer(query->server, view.bucket.name, ret_json, e) : status;
}

static unsigned state_refuse(const struct migration_view *view, struct error *e)
{
    static const char *const reasons[] = {
        [MIGRATION_PREPARING] = "its start was interrupted: repeat 'cairn migrate start'",
        [MIGRATION_COPYING] = "it is still being copied: wait with 'cairn migrate status --wait', and then run 'cairn migrate verify'",
        [MIGRATION_PAUSED] = "its migration is paused: run 'cairn migrate resume', and then 'cairn migrate verify'",
        [MIGRATION_INCOMPLETE] = "its copy is incomplete: repeat 'cairn migrate start', and then run 'cairn migrate verify'",
        [MIGRATION_COPIED] = "it has not been verified since the last copy, or in the last 24 hours: run 'cairn migrate verify'",
        [MIGRATION_VERIFYING] = "it is still being verified: wait with 'cairn migrate status --wait'",
        [MIGRATION_DIFFERS] = "it differs from the source: see 'cairn migrate status' for the next step, or accept that with --force",
        [MIGRATION_VERIFIED] = "it is verified",
        [MIGRATION_FINISHED] = "its migration has finished",
        [MIGRATION_ABANDONED] = "its migration was abandoned",
    };
    return server_fail(e, 409, reasons[view->state]);
}

static unsigned state_change(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    const char *action = identity_body_text(query, "action");
    const bool pauses = strcmp(action, "pause") == 0;
    if (!pauses && strcmp(action, "resume") != 0) {
        return server_fail(e, 400, "\"action\" must be pause or resume");
    }
    return view->record.phase == META_MIGRATION_LIVE ? migration_jobs_pause(view, pauses, e) : state_refuse(view, e);
}

unsigned admin_migration_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, state_change, ret_json, e);
}

/* ---- verify ---- */

static unsigned verify_begin(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    struct migration_job_order order = { .kind = JOB_MIGRATE_VERIFY,
                                         .compares_bytes = flag_of(query, "bytes") || migration_view_doubts_contents(view) };
    if (view->record.phase != META_MIGRATION_LIVE || view->state == MIGRATION_COPYING) {
        return state_refuse(view, e);
    }
    unsigned status = report_place_read(query->server, json_object_get(query->body, "report"), &order.report, e);
    if (status != 200) {
        return status;
    }
    if (migration_job_serves(view->verify, &order)) {
        return migration_jobs_pause(view, false, e);
    }
    char report_bucket[BUCKET_NAME_BYTES_MAX + 1];
    if (order.report.bucket_id == 0) {
        status = report_place_choose(view, report_bucket, &order.report, e);
    }
    return status == 200 ? migration_jobs_begin(view, &order, e) : status;
}

unsigned admin_migration_verify(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, verify_begin, ret_json, e);
}

/* ---- reclaim ---- */

static unsigned reclaim(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    return view->record.phase == META_MIGRATION_LIVE ? minio_reclaim_begin(query, view, e) : state_refuse(view, e);
}

unsigned admin_migration_reclaim(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, reclaim, ret_json, e);
}

/* ---- finish and abandon ---- */

/* Only the last step ends the migration. No lifecycle rule acts before it, and the others can be repeated. */
static unsigned migration_end(struct migration_view *view, enum meta_migration_step step, bool abandons, struct error *e)
{
    view->notes.is_abandoned = abandons;
    unsigned status = migration_jobs_cancel(view, e);
    if (status == 200) {
        status = http_status_of(migration_view_rules_settle(view, e));
    }
    return status == 200 ? migration_view_step(view, step, e) : status;
}

/* A client may have read an unlisted key since the comparison. */
static unsigned arrivals_check(const struct migration_view *view, struct error *e)
{
    META_CALL(call);
    struct slice key;
    if (expected_keys_first(&view->server->context, view->bucket.id, &call, &key, e) != ERRC_OK) {
        return 503;
    }
    if (key.len == 0) {
        return 200;
    }
    return identity_fail(e, 409, "a key was served from the source and has not arrived, so repeat 'cairn migrate start': %.*s",
                         S3_SHOWN(key));
}

/* After a forced finish, a comparison that such a read has refuted must not be shown as proof. */
static void refuted_proof_forget(struct migration_view *view)
{
    struct error ignored = ERROR_INIT;
    if (view->verify != NULL && migration_job_is_clean(&view->verify->job.head) && arrivals_check(view, &ignored) != 200) {
        view->notes.verify_job = 0;
    }
}

/* The commit repeats the check, because clients go on reading. */
static unsigned finish_checked(struct migration_view *view, struct error *e)
{
    const unsigned status = arrivals_check(view, e);
    if (status != 200) {
        return status;
    }
    const bool records_reads = voter_level(view->server->voter) >= META_MIGRATION_PROOF_LEVEL;
    return migration_end(view, records_reads ? META_MIGRATION_FINISH_CHECKED : META_MIGRATION_FINISH, false, e);
}

static unsigned finish(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    if (view->state == MIGRATION_FINISHED) {
        return 200;
    }
    if (view->record.phase != META_MIGRATION_LIVE || (view->state != MIGRATION_VERIFIED && !flag_of(query, "force"))) {
        return state_refuse(view, e);
    }
    const unsigned status = flag_of(query, "force") ? 200 : minio_import_comparison_check(view, e);
    if (status != 200) {
        return status;
    }
    const bool count_is_higher = view->verify != NULL && (view->verify->job.head.number & PROOF_COUNT_IS_HIGHER) != 0;
    if (count_is_higher && !flag_of(query, "force") && !flag_of(query, "accept_count")) {
        return server_fail(e, 409,
                           "MinIO counts more keys than it lists: it hides some, or has not noticed deletions yet. "
                           "Follow docs/guides/from-minio.md, then use 'cairn migrate finish --accept-count'");
    }
    if (flag_of(query, "dry_run")) {
        return flag_of(query, "force") ? 200 : arrivals_check(view, e);
    }
    if (!flag_of(query, "force")) {
        return finish_checked(view, e);
    }
    refuted_proof_forget(view);
    view->notes.is_forced = true;
    return migration_end(view, META_MIGRATION_FINISH, false, e);
}

unsigned admin_migration_finish(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, finish, ret_json, e);
}

static unsigned abandon(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    if (view->state == MIGRATION_ABANDONED) {
        return 200;
    }
    if (view->state == MIGRATION_FINISHED) {
        return state_refuse(view, e);
    }
    if (!flag_of(query, "force") && minio_import_is_being_freed(view)) {
        return server_fail(e, 409,
                           "clients would no longer see what has not arrived, and MinIO cannot start to serve it. This bucket has the "
                           "only copy of what was freed, so it must not be deleted to start again. Confirm with --force");
    }
    if (!flag_of(query, "force")) {
        return server_fail(e, 409,
                           "clients of Cairn would no longer see what has not arrived, and the migration could not be continued. "
                           "Nothing would be deleted on either side. Confirm with --force");
    }
    return migration_end(view, META_MIGRATION_FINISH, true, e);
}

unsigned admin_migration_abandon(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, abandon, ret_json, e);
}
