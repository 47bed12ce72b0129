/*
 * ListObjectVersions.
 *
 *   (version-id-marker is "null") ASKED_NULL -> ASKED -> answered
 *
 * The null version has no sequence in its public id, so its place is looked up before the page is asked for. It may be gone
 * by then: so what a truncated page hands out as NextVersionIdMarker names the place of every version, the null one's too. In a
 * bucket that never had versioning a key has nothing but its null version, and the marker is `null`, as on AWS.
 */
#include "gateway/handlers/listing_metadata.h"
#include "gateway/handlers/listing_rows.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"

#include "common/base/assert.h"

struct versions_state {
    struct s3_list_params params;
    struct listing_metadata *metadata;
    struct listing_start start;
    uint64_t marker_seq;   /* 0: after all versions of the marker */
    uint64_t marker_nonce;
    bool marker_is_at_source; /* it is a null version that a migration has yet to copy */
};

/* The id that the version would have if it were not the null one: a place that stays when the version goes. */
static struct slice place_marker(struct request *r, const struct meta_list_entry *entry, bool versioned)
{
    if (entry->is_prefix) {
        return SLICE_EMPTY;
    }
    char *text = request_zalloc(r, VERSION_ID_TEXT_BYTES);
    if (entry->row.is_imported) { /* its id says nothing about its place */
        version_id_encode(request_cipher(r), entry->row.seq, 0, !versioned, text);
    } else {
        version_id_encode(request_cipher(r), meta_row_public_seq(&entry->row), entry->row.nonce, !versioned, text);
    }
    return slice_str(text);
}

static void versions_answer(struct request *r, const struct meta_list_reply *reply)
{
    const struct versions_state *state = r->state;
    uint32_t count = reply != NULL && state->params.max > 0 ? reply->count : 0;
    struct s3_list_entry *entries = request_zalloc(r, (count + 1) * sizeof(*entries));
    for (uint32_t i = 0; i < count; i++) {
        entries[i] = listing_entry(r, &reply->entries[i], true);
    }
    struct s3_list_result result = {
        .bucket = r->s3.bucket,
        .params = &state->params,
        .entries = entries,
        .entry_count = count,
        .is_truncated = count > 0 && reply->truncated,
    };
    if (result.is_truncated) {
        result.next_marker = entries[count - 1].key;
        result.next_id_marker = place_marker(r, &reply->entries[count - 1], reply->bucket.versioning != META_VERSIONING_UNSET);
    }
    result.entry_count = listing_metadata_apply(state->metadata, entries, count);
    listing_reply(r, &result, s3_result_versions);
}

static void versions_answered(struct request *r)
{
    struct versions_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (call->op.list.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.list.outcome);
        return;
    }
    if (listing_metadata_await(r, &state->metadata, versions_answered)) {
        return;
    }
    if (!listing_owners_await(r, &call->op.list, versions_answered)) {
        versions_answer(r, &call->op.list);
    }
}

static void versions_ask(struct request *r)
{
    const struct versions_state *state = r->state;
    if (state->params.max == 0 || state->start.nothing) {
        versions_answer(r, NULL);
        return;
    }
    struct meta_query query = {
        .type = META_QRY_LIST_VERSIONS,
        .bucket_id = r->bucket.id,
        .prefix = state->params.prefix,
        .delimiter = state->params.delimiter,
        .marker = state->start.marker,
        .marker_inclusive = state->start.inclusive,
        .marker_seq = state->marker_seq,
        .version.nonce = state->marker_nonce,
        .version.null_version = state->marker_is_at_source,
        .limit = state->params.max,
    };
    (void)request_query(r, &query, versions_answered); /* found again as r->calls */
}

static void versions_null_found(struct request *r)
{
    struct versions_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_object_reply *reply = &call->op.object;
    /* Gone: where it stood among the versions of the key is not known. Then all of them follow: shown twice, never
     * left out. */
    state->marker_seq = reply->outcome == META_OK ? reply->row.seq : UINT64_MAX;
    state->marker_is_at_source = reply->outcome == META_NOT_ARRIVED;
    versions_ask(r);
}

static void foreign_marker_found(struct request *r)
{
    const struct versions_state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    if (r->calls->op.object.outcome == META_NO_VERSION) {
        (void)s3_fail_argument(&r->err, "Invalid version id specified", "version-id-marker", state->params.id_marker);
        request_fail(r);
        return;
    }
    versions_ask(r);
}

/* In a bucket that was never migrated, another store's id is a valid marker only if a replica has it. */
static void foreign_marker_check(struct request *r)
{
    const struct versions_state *state = r->state;
    struct meta_version_ref own;
    const bool was_migrated = request_migration_created(&r->bucket);
    if (!state->params.has_id_marker || was_migrated || version_id_decode(request_cipher(r), state->params.id_marker, &own) == ERRC_OK) {
        versions_ask(r);
        return;
    }
    const struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket_id = r->bucket.id,
        .key = state->params.marker,
        .has_version = true,
        .version = { .seq = state->marker_seq, .nonce = state->marker_nonce },
    };
    (void)request_query(r, &query, foreign_marker_found); /* found again as r->calls */
}

/* version-id-marker: InvalidArgument without key-marker, empty, or malformed. */
static enum s3_error id_marker_read(struct request *r, struct versions_state *state, bool *ret_is_null)
{
    const struct s3_list_params *params = &state->params;
    struct meta_version_ref version;
    *ret_is_null = false;
    if (!params->has_id_marker) {
        return S3_ERROR_NONE;
    }
    if (params->id_marker.len == 0) {
        return s3_fail_argument(&r->err, "A version-id marker cannot be empty.", "version-id-marker", params->id_marker);
    }
    const bool names_nothing = params->marker.len == 0 && request_migration_id_is_invalid(r, &r->bucket, params->id_marker);
    if (names_nothing || version_id_find(request_cipher(r), params->id_marker, &version) != ERRC_OK) { /* told first: S3-SURFACE B25 */
        return s3_fail_argument(&r->err, "Invalid version id specified", "version-id-marker", params->id_marker);
    }
    if (params->marker.len == 0) {
        return s3_fail_argument(&r->err, "A version-id marker cannot be specified without a key marker.",
                                "version-id-marker", params->id_marker);
    }
    *ret_is_null = version.null_version;
    state->marker_seq = version.seq;
    state->marker_nonce = version.nonce;
    return S3_ERROR_NONE;
}

void versions_list(struct request *r)
{
    struct versions_state *state = request_zalloc(r, sizeof(*state));
    bool is_null;
    r->state = state;
    if (s3_list_params_read(&r->s3, &state->params, &r->err) != S3_ERROR_NONE ||
        id_marker_read(r, state, &is_null) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    const struct s3_list_params *params = &state->params;
    state->start = params->has_id_marker
                       ? (struct listing_start){ .marker = params->marker }
                       : listing_start_after(&r->scratch, params->marker, params->prefix, params->delimiter);
    if (!is_null) {
        foreign_marker_check(r);
        return;
    }
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket_id = r->bucket.id,
        .key = params->marker,
        .has_version = true,
        .version = { .null_version = true },
    };
    (void)request_query(r, &query, versions_null_found); /* found again as r->calls */
}
