#include "server/admin/migration/migration_view.h"

#include "common/base/revision.h"
#include "common/messages/metadata_targets.h"
#include "features/identity/store/users_change.h"
#include "features/migration/buckets/held_rules.h"
#include "features/migration/copy/migration_job.h"
#include "features/migration/copy/migration_proof.h"
#include "features/remote/pool/local_source.h"
#include "features/service/job_call.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/migration/migration_jobs.h"
#include "server/admin/migration/minio_import.h"
#include "server/admin/migration/source_tiers.h"
#include "server/server.h"

#define RECORDS      (META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED))
#define PAGE_BUCKETS 1000
#define PAGE_ROWS    50
#define TROUBLED_MAX 20

/* After a rebuild of the metadata, or at a standby site, the number may belong to an unrelated job. */
static unsigned job_read(const struct migration_view *view, enum job_kind_number kind, uint64_t number, struct admin_job_view **ret_job,
                         struct error *e)
{
    const unsigned status = admin_job_get(view->server, number, ret_job, e);
    const bool is_unrelated =
        status == 200 && ((*ret_job)->job.head.kind != kind || (*ret_job)->job.head.source.bucket_id != view->bucket.id);
    if (status != 404 && !is_unrelated) {
        return status;
    }
    admin_job_end(*ret_job);
    *ret_job = NULL;
    error_clear(e);
    return 200;
}

static const struct job_head *head_of(const struct admin_job_view *job)
{
    return job != NULL ? &job->job.head : NULL;
}

static bool compares_bytes(const struct job_head *verify)
{
    return verify != NULL && (verify->number & MIGRATION_VERIFY_BYTES) != 0;
}

bool migration_view_doubts_contents(const struct migration_view *view)
{
    const struct job_head *verify = head_of(view->verify);
    return view->notes.doubts_contents || (compares_bytes(verify) && verify->ended_ms == 0);
}

/* The notes are stored whenever they stop naming this job, so its result outlives it. */
static void contents_judge(struct migration_notes *notes, const struct job_head *verify)
{
    if (!compares_bytes(verify) || verify->ended_ms == 0) {
        return;
    }
    if (verify->state != JOB_CANCELED || verify->counts.results[ROW_DIFFERS] > 0) {
        notes->doubts_contents = !migration_job_is_clean(verify);
        notes->has_compared_bytes = !notes->doubts_contents && notes->verify_job > notes->copy_job;
    }
}

static bool runs_at_primary(const struct meta_migration *record)
{
    return record->phase == META_MIGRATION_FINISHED && record->finished_ms == 0;
}

unsigned migration_view_read(struct server *server, struct slice bucket, struct migration_view *view, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = bucket, .from = RECORDS };
    const struct meta_documents_reply *reply = &view->call.op.documents;
    view->server = server;
    if (!s3_bucket_name_valid(bucket)) {
        return 200;
    }
    if (meta_call_query(&server->context, &view->call, &query, e) != ERRC_OK) {
        return 503;
    }
    if (reply->outcome != META_OK) {
        return 200;
    }
    view->bucket = reply->bucket;
    if (reply->count == 0) {
        return 200;
    }
    if (meta_migration_decode(reply->documents[0].value, &view->record) != ERRC_OK ||
        migration_notes_decode(view->record.detail, &view->notes) != ERRC_OK) {
        return identity_fail(e, 500, "the migration record of the bucket %.*s cannot be read", S3_SHOWN(bucket));
    }
    unsigned status = job_read(view, JOB_MIGRATE, view->notes.copy_job, &view->copy, e);
    if (status == 200) {
        status = job_read(view, JOB_MIGRATE_VERIFY, view->notes.verify_job, &view->verify, e);
    }
    if (status == 200 && view->copy == NULL) { /* numbers start again after a rebuild, so this one could hide a later comparison */
        view->notes.copy_job = 0;
    }
    contents_judge(&view->notes, head_of(view->verify));
    view->state =
        migration_state_of(view->record.phase, &view->notes, head_of(view->copy), head_of(view->verify), env_wall_ms(server->env));
    if (runs_at_primary(&view->record)) {
        view->state = MIGRATION_INCOMPLETE;
    }
    return status;
}

void migration_view_end(struct migration_view *view)
{
    if (view->copy != NULL) {
        admin_job_end(view->copy);
    }
    if (view->verify != NULL) {
        admin_job_end(view->verify);
    }
    meta_call_end(&view->call);
}

unsigned migration_view_step(const struct migration_view *view, enum meta_migration_step step, struct error *e)
{
    struct enc notes = ENC_INIT;
    migration_notes_encode(&notes, &view->notes);
    const struct meta_command command = { .type = META_CMD_MIGRATION_PUT,
                                          .migration_put = {
                                              .bucket_id = view->bucket.id, .step = (uint8_t)step, .detail = enc_slice(&notes) } };
    const enum errc rc = meta_call_require(&view->server->context, &command, "the change of the migration", e);
    enc_free(&notes);
    if (rc == ERRC_CONFLICT && step == META_MIGRATION_FINISH_CHECKED) {
        error_clear(e);
        return server_fail(e, 409, "a key has just been served from the source: repeat 'cairn migrate finish' to see which");
    }
    return http_status_of(rc);
}

/* ---- JSON ---- */

/* `job` is the newest one. NULL: nothing is wrong. */
static json_t *trouble_json(enum migration_state state, const json_t *job)
{
    const long long failed = json_integer_value(json_object_get(job, "failed"));
    const bool has_extra = json_object_get(json_object_get(job, "failures"), "extra") != NULL;
    json_t *why = json_object_get(job, "why");
    if (state >= MIGRATION_FINISHED) {
        return NULL;
    }
    if (json_is_string(why)) {
        return json_incref(why);
    }
    switch (state) {
    case MIGRATION_PREPARING:
        return json_string("the start was interrupted, and the bucket cannot be used until it is repeated");
    case MIGRATION_DIFFERS:
        return json_sprintf("%lld %s from the source%s", failed, failed == 1 ? "version differs" : "versions differ",
                            has_extra ? "; 'cairn migrate start --prune' deletes those that it no longer has" : "");
    case MIGRATION_INCOMPLETE:
        if (failed > 0 && failed == json_integer_value(json_object_get(json_object_get(job, "failures"), "weaker"))) {
            return json_sprintf("everything was copied, but MinIO's files of %lld %s were kept", failed, failed == 1 ? "key" : "keys");
        }
        return failed > 0 ? json_sprintf("%lld %s could not be copied", failed, failed == 1 ? "version" : "versions")
                          : json_string("no complete copy is on record, so the start has to be repeated");
    case MIGRATION_COPYING:
    case MIGRATION_VERIFYING:
        return json_incref(json_object_get(job, "waiting"));
    default:
        return NULL;
    }
}

static void statement_add(void *data, bool is_proved, const char *statement)
{
    (void)json_array_append_new(json_object_get(data, is_proved ? "proved" : "unproved"), json_string(statement));
}

static bool has_left_out_locks(const struct migration_notes *notes)
{
    __attribute__((cleanup(enc_free))) struct enc names = ENC_INIT;
    enc_u8(&names, ',');
    enc_raw(&names, notes->left_out.data, notes->left_out.len);
    enc_u8(&names, ',');
    return memmem(names.data, names.len, ",lock,", strlen(",lock,")) != NULL;
}

static json_t *proof_json(const struct migration_view *view, bool is_verify_newer)
{
    if (view->state != MIGRATION_VERIFIED && view->state != MIGRATION_FINISHED) {
        return NULL;
    }
    json_t *proof = json_pack("{s:[],s:[]}", "proved", "unproved");
    if (is_verify_newer && migration_job_is_clean(head_of(view->verify))) {
        migration_proof_describe(view->verify->job.head.number, view->notes.has_compared_bytes, statement_add, proof);
        (void)json_object_set_new(proof, "count_is_higher", json_boolean((view->verify->job.head.number & PROOF_COUNT_IS_HIGHER) != 0));
    } else {
        statement_add(proof, false, "that the copy is complete: no comparison without differences is on record");
    }
    if (minio_import_is_being_freed(view)) {
        statement_add(proof, false, "keys whose files have been freed: each was compared byte by byte before that, and cannot be again");
    }
    if (has_left_out_locks(&view->notes) && !view->bucket.lock.enabled) {
        statement_add(proof, false, "retention and legal holds: after --without lock, locked versions may have arrived without them");
    }
    return proof;
}

static json_t *view_json(const struct migration_view *view)
{
    const bool is_verify_newer = view->verify != NULL && view->notes.verify_job > view->notes.copy_job;
    json_t *copy = view->copy != NULL ? admin_job_json(view->server, &view->copy->job) : NULL;
    json_t *verify = is_verify_newer ? admin_job_json(view->server, &view->verify->job) : NULL;
    json_t *trouble = runs_at_primary(&view->record)
                          ? json_string("the primary site has not finished it, so objects may be missing here")
                          : trouble_json(view->state, is_verify_newer && view->state >= MIGRATION_COPIED ? verify : copy);
    return json_pack("{s:o,s:o,s:s,s:o?,s:o,s:o,s:o?,s:o?,s:o?,s:o?}", "bucket", json_safe_text(view->bucket.name), "remote",
                     json_safe_text(view->record.remote), "state", migration_state_word(view->state), "trouble", trouble, "started",
                     identity_time_json(view->record.started_ms), "ended", identity_time_json(view->record.finished_ms), "without",
                     view->notes.left_out.len > 0 ? json_safe_text(view->notes.left_out) : NULL, "copy", copy, "verify", verify, "proof",
                     proof_json(view, is_verify_newer));
}

unsigned migration_view_answer(struct server *server, struct slice bucket, json_t **ret_json, struct error *e)
{
    MIGRATION_VIEW(view);
    const unsigned status = migration_view_read(server, bucket, &view, e);
    if (status != 200) {
        return status;
    }
    if (view.record.phase == 0) {
        return server_fail(e, 404, "the bucket no longer exists");
    }
    *ret_json = view_json(&view);
    json_t *tiers = json_array();
    (void)json_object_set_new(*ret_json, "tiers", tiers);
    return source_tiers_find(server, view.record.remote, view.bucket.name, tiers, e);
}

/* ---- all migrations ---- */

struct walk {
    struct server *server;
    struct slice remote; /* empty: any */
    struct slice after;
    bool includes_ended, has_enough;
    unsigned (*visit)(struct walk *walk, struct migration_view *view, struct error *e);
    json_t *json;
    uint64_t cursor_ms; /* of a standby site */
    struct import_tally *tally;
};

static unsigned bucket_visit(struct walk *walk, const struct meta_bucket *bucket, struct error *e)
{
    if ((bucket->documents & RECORDS) == 0 || !(walk->includes_ended || meta_bucket_is_migrating(bucket))) {
        return 200;
    }
    MIGRATION_VIEW(view);
    const unsigned status = migration_view_read(walk->server, bucket->name, &view, e);
    if (status != 200 || view.record.phase == 0 || (walk->remote.len > 0 && !slice_equal(walk->remote, view.record.remote))) {
        return status;
    }
    return walk->visit(walk, &view, e);
}

static unsigned walk_run(struct walk *walk, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .marker = walk->after, .limit = PAGE_BUCKETS);
    while (meta_pages_next(&walk->server->context, &pages, e)) {
        for (uint32_t i = 0; i < pages.call.op.buckets.count; i++) {
            const unsigned status = bucket_visit(walk, &pages.call.op.buckets.buckets[i], e);
            if (status != 200 || walk->has_enough) {
                return status;
            }
        }
    }
    return http_status_of(pages.status);
}

static unsigned tally_add(struct walk *walk, struct migration_view *view, struct error *e)
{
    (void)e;
    minio_import_tally_add(walk->tally, view);
    return 200;
}

/* Adds "minio_drives" if the store began on them. */
static enum errc import_add(struct server *server, json_t *json, struct error *e)
{
    struct import_tally tally = { .open_count = 0 };
    struct walk walk = { server, slice_str(LOCAL_SOURCE_REMOTE), .includes_ended = server->minio_source != NULL, .visit = tally_add,
                         .tally = &tally };
    json_auto_t *record = json_setting_get(&server->context, SETTING_MINIO_DRIVES, e);
    if (record == NULL || json_object_size(record) == 0) {
        return record != NULL ? ERRC_OK : ERRC_UNAVAILABLE;
    }
    return walk_run(&walk, e) == 200 ? minio_import_status_add(server, record, &tally, json, e) : ERRC_UNAVAILABLE;
}

static unsigned row_add(struct walk *walk, struct migration_view *view, struct error *e)
{
    (void)e;
    json_t *rows = json_object_get(walk->json, "migrations");
    (void)json_array_append_new(rows, view_json(view));
    walk->has_enough = json_array_size(rows) == PAGE_ROWS;
    if (walk->has_enough) {
        (void)json_object_set_new(walk->json, "next", json_safe_text(view->bucket.name));
    }
    return 200;
}

unsigned admin_migrations(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = json_pack("{s:[],s:n}", "migrations", "next");
    struct walk walk = { query->server,
                         slice_str(admin_param_or(query, "remote", "")),
                         slice_str(admin_param_or(query, "after", "")),
                         .includes_ended = true,
                         .visit = row_add,
                         .json = *ret_json };
    const bool shows_import = walk.after.len == 0 && (walk.remote.len == 0 || slice_equal_str(walk.remote, LOCAL_SOURCE_REMOTE));
    if (shows_import && import_add(query->server, *ret_json, e) != ERRC_OK) {
        return 503;
    }
    return walk.after.len <= BUCKET_NAME_BYTES_MAX ? walk_run(&walk, e) : server_fail(e, 400, "'after' must be a bucket's name");
}

static unsigned summary_add(struct walk *walk, struct migration_view *view, struct error *e)
{
    (void)e;
    json_t *row = view_json(view), *troubled = json_object_get(walk->json, "troubled");
    json_t *count = json_object_get(walk->json, "buckets");
    (void)json_integer_set(count, json_integer_value(count) + 1);
    if (json_is_string(json_object_get(row, "trouble")) && json_array_size(troubled) < TROUBLED_MAX) {
        (void)json_object_del(row, "copy");
        (void)json_object_del(row, "verify");
        (void)json_array_append(troubled, row);
    }
    json_decref(row);
    return 200;
}

enum errc migrations_status_add(struct server *server, json_t *status, struct error *e)
{
    struct walk walk = { server, .visit = summary_add, .json = json_pack("{s:i,s:[]}", "buckets", 0, "troubled") };
    (void)json_object_set_new(status, "migrations", walk.json);
    META_CALL(remotes); /* without any, the buckets need not be listed */
    const enum errc rc = meta_call_setting(&server->context, &remotes, REMOTES_SETTING, e);
    if (rc != ERRC_OK || remotes.op.setting.value.len == 0) {
        return rc;
    }
    return walk_run(&walk, e) == 200 ? import_add(server, walk.json, e) : ERRC_UNAVAILABLE;
}

static unsigned verification_forget(struct walk *walk, struct migration_view *view, struct error *e)
{
    (void)walk;
    return migration_jobs_verification_forget(view, e);
}

unsigned migrations_verifications_forget(struct server *server, struct slice remote, struct error *e)
{
    return walk_run(&(struct walk){ server, remote, .visit = verification_forget }, e);
}

/* A finish that was refused or interrupted at its last step has left the rules enabled, so abandoning must disable them. */
enum errc migration_view_rules_settle(const struct migration_view *view, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = view->bucket.id, .from = META_DOC_BIT(META_DOC_LIFECYCLE) };
    META_CALL(call);
    enum errc rc = meta_call_query(&view->server->context, &call, &query, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct slice stored = job_document_found(&call.op.documents, META_DOC_LIFECYCLE);
    const struct revision revision = revision_of(stored);
    struct enc settled = ENC_INIT;
    const struct slice held = view->notes.held_rules;
    if (view->notes.is_abandoned ? held_rules_disable_again(stored, held, &settled) : held_rules_enable(stored, held, &settled)) {
        const struct meta_command command = { .type = META_CMD_DOCUMENT_PUT,
                                              .document_put = { view->bucket.id,
                                                                { META_DOC_LIFECYCLE, SLICE_EMPTY, enc_slice(&settled) },
                                                                .if_revision = slice_str(revision.text) } };
        rc = meta_call_require(&view->server->context, &command, "the lifecycle configuration", e);
    }
    enc_free(&settled);
    return rc;
}

/* ---- the promotion of a standby site ---- */

static bool is_mirrored(const struct walk *walk, const struct migration_view *view)
{
    return view->record.finished_ms != 0 && view->record.finished_ms < walk->cursor_ms;
}

static unsigned unmirrored_refuse(struct walk *walk, struct migration_view *view, struct error *e)
{
    if (is_mirrored(walk, view)) {
        return 200;
    }
    return identity_fail(e, 409,
                         "the bucket %.*s was still migrating, so objects of any age may be missing here: see 'cairn migrate status'. "
                         "Use --force to promote anyway",
                         S3_SHOWN(view->bucket.name));
}

unsigned migrations_promotion_check(struct server *server, uint64_t cursor_ms, struct error *e)
{
    return walk_run(&(struct walk){ server, .includes_ended = true, .visit = unmirrored_refuse, .cursor_ms = cursor_ms }, e);
}

static unsigned unmirrored_abandon(struct walk *walk, struct migration_view *view, struct error *e)
{
    struct enc notes = ENC_INIT, record = ENC_INIT;
    if (is_mirrored(walk, view)) {
        return 200;
    }
    view->notes.is_abandoned = true;
    if (migration_view_rules_settle(view, e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    migration_notes_encode(&notes, &view->notes);
    struct meta_migration ended = view->record;
    ended.detail = enc_slice(&notes);
    ended.finished_ms = env_wall_ms(walk->server->env);
    meta_migration_encode(&record, &ended);
    const struct meta_command command = {
        .type = META_CMD_DOCUMENT_PUT,
        .document_put = { .bucket_id = view->bucket.id, .document = { META_DOC_MIGRATED, SLICE_EMPTY, enc_slice(&record) } },
    };
    const enum errc rc = meta_call_require(&walk->server->context, &command, "the end of the migration", e);
    enc_free(&notes);
    enc_free(&record);
    return http_status_of(rc);
}

unsigned migrations_promotion_end(struct server *server, uint64_t cursor_ms, struct error *e)
{
    return walk_run(&(struct walk){ server, .includes_ended = true, .visit = unmirrored_abandon, .cursor_ms = cursor_ms }, e);
}
