#include "features/migration/copy/copy_lane.h"

#include "features/jobs/own_object.h"
#include "features/remote/http/backoff.h"
#include "features/remote/pool/local_source.h"
#include "features/remote/remote_answer.h"

#define NS_PER_MS       UINT64_C(1000000)
#define BUCKET_LEASE_MS 1000
#define BACKOFF         ((struct backoff){ .first_ms = 200, .most_ms = 5000 })

/* ---- the metadata ---- */

static enum errc local_failure(struct copy_lane *lane, const struct error *cause)
{
    if (cause->code == ERRC_NO_SPACE || cause->code == ERRC_INVALID || cause->code == ERRC_CORRUPT) {
        return lane_error(lane, cause->code == ERRC_NO_SPACE ? ERRC_NO_SPACE : ERRC_INVALID, "%s", cause->text);
    }
    return lane_error(lane, ERRC_TIMEOUT, "the metadata is unavailable: %s", cause->text);
}

static enum errc migration_ended(struct copy_lane *lane)
{
    lane->has_ended = true;
    if (lane->crew != NULL) {
        atomic_store(&lane->crew->has_ended, true);
    }
    return lane_error(lane, ERRC_CANCELED, "the bucket is no longer migrating");
}

enum errc copy_lane_query(struct copy_lane *lane, struct meta_call *call, const struct meta_query *query)
{
    struct error cause = ERROR_INIT;
    return meta_call_query(lane->copier->config.process, call, query, &cause) == ERRC_OK ? ERRC_OK : local_failure(lane, &cause);
}

static enum errc bucket_state_explain(struct copy_lane *lane)
{
    META_CALL(call);
    const enum errc rc = copy_lane_query(lane, &call, &(const struct meta_query){ .type = META_QRY_BUCKET, .bucket_id = lane->bucket_id });
    if (rc != ERRC_OK) {
        return rc;
    }
    if (call.op.buckets.count == 0 || !meta_bucket_is_migrating(&call.op.buckets.buckets[0])) {
        return migration_ended(lane);
    }
    return lane_error(lane, ERRC_UNSUPPORTED, "it needs versioning or Object Lock and the bucket here does not have that");
}

enum errc copy_lane_outcome(struct copy_lane *lane, uint8_t outcome)
{
    switch (outcome) {
    case META_OK:
    case META_EXISTS:
    case META_SUPERSEDED:
        return ERRC_OK;
    case META_NO_BUCKET:
        return migration_ended(lane);
    case META_BUCKET_STATE:
        return bucket_state_explain(lane);
    case META_QUOTA:
        return lane_error(lane, ERRC_LIMIT, "a quota is used up: see 'cairn quota show'");
    case META_LOCKED:
        return lane_error(lane, ERRC_INVALID, "the copy's retention or legal hold forbids the change");
    case META_STAND_BY:
    case META_SITE_PAUSED:
    case META_SITE_FENCED:
        return lane_error(lane, ERRC_TIMEOUT, "this site is not the primary");
    case META_MIGRATING:
        return lane_error(lane, ERRC_TIMEOUT, "the bucket's settings are still being copied");
    case META_STALE:
        return lane_error(lane, ERRC_TIMEOUT, "the disks or the gateway's session changed during a write");
    case META_NO_UPLOAD:
    case META_NO_PART:
    case META_NO_KEY:
    case META_NO_VERSION:
    case META_NOT_ARRIVED:
        return lane_error(lane, ERRC_CONFLICT, "it keeps changing here");
    default:
        return lane_error(lane, ERRC_INVALID, "the metadata refuses it with outcome %u", outcome);
    }
}

enum errc copy_lane_propose(struct copy_lane *lane, struct meta_call *call, const struct meta_command *command)
{
    struct error cause = ERROR_INIT;
    if (meta_call_propose(lane->copier->config.process, call, command, &cause) != ERRC_OK) {
        return local_failure(lane, &cause);
    }
    return copy_lane_outcome(lane, call->op.result.outcome);
}

/* ---- one attempt ---- */

static enum errc classes_load(struct copy_lane *lane, struct storage_classes *ret)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(STORAGE_CLASSES_SETTING) };
    const enum errc rc = copy_lane_query(lane, &call, &query);
    if (rc == ERRC_OK && call.op.setting.outcome == META_OK && storage_classes_decode(call.op.setting.value, ret) != ERRC_OK) {
        return lane_error(lane, ERRC_INVALID, "the list of storage classes cannot be read");
    }
    return rc;
}

static enum errc bucket_load(struct copy_lane *lane, struct lane_bucket *bucket)
{
    const struct meta_documents_reply *reply = &bucket->call.op.documents;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = lane->bucket_id,
                                      .from = META_DOC_BIT(META_DOC_ENCRYPTION) | META_DOC_BIT(META_DOC_MIGRATION) };
    const enum errc rc = copy_lane_query(lane, &bucket->call, &query);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (reply->outcome != META_OK || !meta_bucket_is_migrating(&reply->bucket)) {
        return migration_ended(lane);
    }
    if (meta_migration_decode(job_document_found(reply, META_DOC_MIGRATION), &bucket->migration) != ERRC_OK ||
        !own_bucket_encryption(reply, &bucket->call.arena, &bucket->encryption)) {
        return lane_error(lane, ERRC_INVALID, "the bucket's migration record or encryption setting cannot be read");
    }
    bucket->record = reply->bucket;
    return classes_load(lane, &bucket->classes);
}

/* A job may start right after the remote has moved, and must not take the cached address for the new one. */
static enum errc lane_connect(struct copy_lane *lane)
{
    struct remote_pool *pool = lane->copier->config.process->sources;
    const struct slice remote = lane->bucket.migration.remote;
    if (lane->crew == NULL || lane->has_connected) {
        return remote_open(pool, remote, lane->stops, &lane->source, &lane->error);
    }
    const enum errc rc = remote_open_fresh(pool, remote, lane->stops, &lane->source, &lane->error);
    lane->has_connected = rc == ERRC_OK;
    return rc;
}

static enum errc lane_prepare(struct copy_lane *lane)
{
    struct lane_bucket *bucket = &lane->bucket;
    const uint64_t now_ns = env_now_ns(copy_lane_env(lane));
    if (lane->stops != NULL && atomic_load(lane->stops)) {
        return lane_error(lane, ERRC_CANCELED, "the copy was stopped");
    }
    if (leased_cache_state(&bucket->lease, now_ns) == LEASED_EXPIRED) {
        const enum errc rc = bucket_load(lane, bucket);
        if (rc != ERRC_OK) {
            return rc;
        }
        bucket->lease.lease_ms = BUCKET_LEASE_MS;
        leased_cache_renew(&bucket->lease, now_ns);
    }
    if (lane_connect(lane) != ERRC_OK) {
        return lane->error.code == ERRC_FORMAT ? ERRC_INVALID : ERRC_TIMEOUT;
    }
    lane->local = remote_local_source(lane->source);
    if (lane->crew != NULL) {
        remote_persist(lane->source);
        remote_throttle(lane->source, lane->only_lists ? 0 : atomic_load(&lane->crew->process_count));
    }
    return ERRC_OK;
}

enum errc copy_lane_attempt(struct copy_lane *lane, lane_step *step, void *data)
{
    error_clear(&lane->error);
    enum errc rc = lane_prepare(lane);
    if (rc == ERRC_OK) {
        rc = step(lane, data);
    }
    lane->was_throttled = lane->source != NULL && remote_was_throttled(lane->source);
    remote_close(lane->source);
    lane->source = NULL;
    return rc;
}

/* ---- trying again ---- */

static void waiting_set(struct copy_lane *lane, bool is_waiting)
{
    struct lane_crew *crew = lane->crew;
    if (crew == NULL || (!is_waiting && !lane->is_waiting)) {
        return;
    }
    (void)pthread_mutex_lock(&crew->lock);
    crew->waiting_count = crew->waiting_count - lane->is_waiting + is_waiting;
    if (is_waiting) {
        memcpy(crew->waiting, lane->error.text, sizeof(crew->waiting));
    }
    (void)pthread_mutex_unlock(&crew->lock);
    lane->is_waiting = is_waiting;
}

static enum errc source_probe(struct copy_lane *lane, void *data)
{
    const struct remote_listing listing = { .bucket = lane->bucket.migration.source_bucket, .delimiter = slice_str("/"), .limit = 1 };
    struct remote_page page;
    return source_list(lane->source, &listing, data, &page, &lane->error);
}

/* A damaged object can look like an outage: MinIO answers 503 for it, or cuts the connection. A listing tells the two apart. */
static bool source_is_healthy(struct copy_lane *lane)
{
    const struct error failure = lane->error;
    REMOTE_SCRATCH(arena);
    const enum errc rc = copy_lane_attempt(lane, source_probe, &arena);
    lane->error = failure;
    return rc == ERRC_OK;
}

/* How often a step may fail in this way while the source is healthy. 0: another attempt is useless. */
static unsigned strikes_allowed(enum errc rc)
{
    switch (rc) {
    case ERRC_UNAVAILABLE:
        return 6;
    case ERRC_IO:
    case ERRC_CORRUPT:
        return 3;
    case ERRC_DENIED:
        return 2;
    default:
        return 0;
    }
}

/* False: the failure is final. */
static bool failure_judge(struct copy_lane *lane, enum errc rc, unsigned *strikes)
{
    const bool is_local = rc == ERRC_TIMEOUT || rc == ERRC_NO_SPACE;
    if (!is_local && strikes_allowed(rc) == 0) {
        return false;
    }
    const bool is_outage = is_local || ((lane->only_lists || lane->was_throttled) && rc == ERRC_UNAVAILABLE) || !source_is_healthy(lane);
    *strikes = is_outage || lane->has_advanced ? 0 : *strikes + 1;
    waiting_set(lane, is_outage);
    return is_outage || *strikes < strikes_allowed(rc);
}

enum errc copy_lane_persist(struct copy_lane *lane, lane_step *step, void *data)
{
    const uint64_t moved_before = lane->moved_bytes;
    for (unsigned failures = 1, strikes = 0;; failures++) {
        lane->has_advanced = false;
        const enum errc rc = copy_lane_attempt(lane, step, data);
        if (lane->crew == NULL || !failure_judge(lane, rc, &strikes)) {
            waiting_set(lane, false);
            return rc;
        }
        (void)atomic_fetch_sub(&lane->crew->moving_bytes, lane->moved_bytes - moved_before);
        lane->moved_bytes = moved_before;
        struct env *env = copy_lane_env(lane); /* after a stop, the next attempt returns at once */
        (void)backoff_sleep(env, env_now_ns(env) + backoff_pause_ms(env, BACKOFF, failures, 0) * NS_PER_MS, lane->stops, lane->stops);
    }
}

void copy_lane_end(struct copy_lane *lane)
{
    meta_call_end(&lane->bucket.call);
}

/* ---- the source ---- */

void copy_lane_moved(struct copy_lane *lane, uint64_t bytes)
{
    if (lane->crew != NULL) {
        lane->moved_bytes += bytes;
        (void)atomic_fetch_add(&lane->crew->moving_bytes, bytes);
        waiting_set(lane, false);
    }
}

struct source_request copy_lane_request(const struct copy_lane *lane, const struct remote_entry *entry)
{
    /* A source without versioning may not understand versionId. */
    const bool is_plain = lane->bucket.record.versioning == META_VERSIONING_UNSET && slice_equal_str(entry->version_id, "null");
    return (struct source_request){ .bucket = lane->bucket.migration.source_bucket,
                                    .key = entry->key,
                                    .version_id = is_plain ? SLICE_EMPTY : entry->version_id,
                                    .etag = entry->etag };
}

enum job_result copy_lane_result(enum errc rc)
{
    switch (rc) {
    case ERRC_NOT_FOUND:
        return ROW_MISSING;
    case ERRC_CONFLICT:
        return ROW_DIFFERS;
    case ERRC_DENIED:
        return ROW_DENIED;
    case ERRC_UNSUPPORTED:
        return ROW_UNSUPPORTED;
    case ERRC_CORRUPT:
        return ROW_DAMAGED;
    case ERRC_LIMIT:
        return ROW_QUOTA;
    case ERRC_UNAVAILABLE:
    case ERRC_IO:
        return ROW_UNAVAILABLE;
    default:
        return ROW_ERROR;
    }
}
