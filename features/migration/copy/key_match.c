#include "features/migration/copy/key_match.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/migration/copy/version_compare.h"
#include "features/migration/source/source_answer.h"
#include "features/migration/source/source_cursor.h"
#include "gateway/s3/foreign_id.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/s3/version_id.h"

#include <stdlib.h>

#define PROBES_PAGE 500 /* each carries the key */
#define SPARE_ROWS  2   /* for a version written here, and the next key */

static void pairs_free(struct key_match *match)
{
    mem_free(match->versions);
    enc_free(&match->row_list);
    arena_done(&match->arena);
    match->versions = NULL;
    match->row_count = 0;
}

bool version_match_is_copied(const struct version_match *version)
{
    const struct meta_row *row = version->row;
    return row != NULL && row->is_imported && (!row->null_version || version_compare_row(version->entry, row) == NULL);
}

void key_match_end(struct key_match *match)
{
    pairs_free(match);
    arena_done(&match->history_arena);
}

static enum errc history_fetch(struct copy_lane *lane, struct key_match *match)
{
    arena_done(&match->history_arena);
    arena_init(&match->history_arena, SOURCE_HISTORY_ARENA_BYTES);
    const struct slice bucket = lane->bucket.migration.source_bucket;
    enum errc rc = source_history(lane->source, bucket, match->key, &match->history_arena, &match->history, &lane->error);
    if (rc == ERRC_OK) {
        rc = source_versions_adopt(&match->history, lane->bucket.record.versioning != META_VERSIONING_UNSET, &lane->error);
    }
    match->must_list = rc != ERRC_OK;
    match->is_listed = rc == ERRC_OK;
    return rc;
}

static void versions_make(const struct copy_lane *lane, struct key_match *match)
{
    match->versions = mem_zalloc((match->history.count + 1) * sizeof(*match->versions));
    for (uint32_t i = 0; i < match->history.count; i++) {
        struct version_match *version = &match->versions[i];
        version->entry = &match->history.entries[i];
        ASSERT(slice_equal(version->entry->key, match->key));
        version->import.given = true;
        if (version_id_import(lane->copier->config.cipher, version->entry->version_id, &version->import.id) != ERRC_OK) {
            version->import.id = (struct meta_version_id){ .seq = 0 };
            version->refusal = "its version id has a form that Cairn cannot keep";
        } else if (lane->bucket.record.versioning != META_VERSIONING_UNSET) {
            version->refusal = version->entry->doubt; /* only without versioning does a client's write replace all that the key had */
        }
    }
}

/* During a rolling upgrade, an older gateway could not serve such a version by its id. */
static enum errc new_ids_gate(struct copy_lane *lane, struct key_match *match)
{
    unsigned level = 0;
    for (uint32_t i = 0; i < match->history.count; i++) {
        if (foreign_id_form(match->versions[i].import.id.foreign_id) != FOREIGN_ID_OTHER) {
            continue;
        }
        if (level == 0 && meta_level_read(lane->copier->config.process, &level, &lane->error) != ERRC_OK) {
            return ERRC_TIMEOUT;
        }
        if (level < META_MIGRATION_PROOF_LEVEL) {
            match->versions[i].refusal = "its version id needs format level 12: upgrade every process";
        }
    }
    return ERRC_OK;
}

/* Sends the query with the probes of the versions from `first` on, and one for the key itself. */
static enum errc page_ask(struct copy_lane *lane, struct key_match *match, struct meta_call *call, struct meta_query query, uint32_t first)
{
    const struct meta_list_reply *reply = &call->op.list;
    const uint32_t count = match->history.count - first < PROBES_PAGE ? match->history.count - first : PROBES_PAGE;
    struct enc probes = ENC_INIT;
    for (uint32_t i = 0; i < count; i++) {
        meta_probe_append(&probes, &(const struct meta_probe){ match->key, match->versions[first + i].import.id });
    }
    meta_probe_append(&probes, &(const struct meta_probe){ .key = match->key });
    query.ids = enc_slice(&probes);
    const enum errc rc = copy_lane_query(lane, call, &query);
    enc_free(&probes);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (reply->outcome != META_OK || reply->probes.len != count + 1) {
        return copy_lane_outcome(lane, reply->outcome != META_OK ? reply->outcome : META_BUCKET_STATE);
    }
    for (uint32_t i = 0; i < count; i++) {
        match->versions[first + i].probe = reply->probes.data[i];
    }
    match->has_arrived = (reply->probes.data[count] & META_PROBE_ARRIVED) != 0;
    return ERRC_OK;
}

static bool row_keep(struct key_match *match, const struct meta_row *row)
{
    struct local_row kept = { .row = *row };
    kept.row.owner = kept.row.storage_class = SLICE_EMPTY;
    if (!remote_answer_keep(&match->arena, &kept.row.etag) || !remote_answer_keep(&match->arena, &kept.row.foreign_id)) {
        return false;
    }
    enc_raw(&match->row_list, &kept, sizeof(kept));
    return match->row_list.len <= SOURCE_HISTORY_ARENA_BYTES;
}

static enum errc rows_load(struct copy_lane *lane, struct key_match *match)
{
    META_CALL(call);
    const struct meta_list_reply *reply = &call.op.list;
    struct meta_query query = { .type = META_QRY_LIST_VERSIONS,
                                .bucket_id = lane->bucket_id,
                                .prefix = match->key,
                                .limit = match->history.count < PROBES_PAGE ? match->history.count + SPARE_ROWS : LIST_ROWS_MAX };
    for (;;) {
        const enum errc rc = page_ask(lane, match, &call, query, 0);
        if (rc != ERRC_OK) {
            return rc;
        }
        for (uint32_t i = 0; i < reply->count; i++) {
            if (!slice_equal(reply->entries[i].key, match->key)) {
                return ERRC_OK;
            }
            if (!row_keep(match, &reply->entries[i].row)) {
                return lane_error(lane, ERRC_UNSUPPORTED, "the key has too many versions");
            }
            query.marker_seq = reply->entries[i].row.seq;
        }
        if (!reply->truncated) {
            return ERRC_OK;
        }
        query.marker = match->key;
        query.limit = LIST_ROWS_MAX;
    }
}

static int row_compare(const void *left, const void *right)
{
    const struct meta_row *a = &((const struct local_row *)left)->row, *b = &((const struct local_row *)right)->row;
    if (a->null_version || b->null_version) {
        return a->null_version - b->null_version;
    }
    if (a->nonce != b->nonce) {
        return a->nonce < b->nonce ? -1 : 1;
    }
    return (meta_row_public_seq(a) > meta_row_public_seq(b)) - (meta_row_public_seq(a) < meta_row_public_seq(b));
}

static void rows_pair(struct key_match *match)
{
    match->rows = (void *)match->row_list.data;
    match->row_count = match->row_list.len / sizeof(*match->rows);
    if (match->row_count == 0) {
        return;
    }
    qsort(match->rows, match->row_count, sizeof(*match->rows), row_compare);
    for (uint32_t i = 0; i < match->history.count; i++) {
        const struct meta_version_id *id = &match->versions[i].import.id;
        const struct local_row wanted = { .row = { .seq = id->seq, .nonce = id->nonce, .null_version = id->null_version } };
        struct local_row *found = bsearch(&wanted, match->rows, match->row_count, sizeof(*match->rows), row_compare);
        if (found != NULL) {
            found->is_matched = true;
            match->versions[i].row = &found->row;
        }
    }
}

/* Equal times cannot order a new version against those that an earlier run has copied, so their places are taken as fixed. */
static void places_choose(struct key_match *match)
{
    uint64_t newer = 0, older = 0;
    for (uint32_t i = 0; i < match->history.count; i++) {
        struct version_match *version = &match->versions[i];
        newer = version_match_is_copied(version) ? version->row->seq : meta_import_place(version->entry->mtime_ms, newer);
        version->import.place = newer;
    }
    for (uint32_t i = match->history.count; i-- > 0;) {
        struct version_match *version = &match->versions[i];
        if (!version_match_is_copied(version) && version->import.place <= older) {
            version->import.place = older + 1;
        }
        older = version->import.place;
    }
}

/* Probes are read with or after the rows, so a row that was deleted in between shows as removed, and never as missing. */
static enum errc pairs_load(struct copy_lane *lane, struct key_match *match)
{
    META_CALL(call);
    const struct meta_query only_probes = { .type = META_QRY_LIST_VERSIONS, .bucket_id = lane->bucket_id };
    pairs_free(match);
    arena_init(&match->arena, SOURCE_HISTORY_ARENA_BYTES);
    versions_make(lane, match);
    enum errc rc = rows_load(lane, match);
    for (uint32_t first = PROBES_PAGE; rc == ERRC_OK && first < match->history.count; first += PROBES_PAGE) {
        rc = page_ask(lane, match, &call, only_probes, first);
    }
    rows_pair(match);
    places_choose(match);
    return rc == ERRC_OK ? new_ids_gate(lane, match) : rc;
}

enum errc key_match_load(struct copy_lane *lane, void *data)
{
    struct key_match *match = data;
    if (match->key.len > KEY_BYTES_MAX || !s3_utf8_valid(match->key) || memchr(match->key.data, 0, match->key.len) != NULL) {
        return lane_error(lane, ERRC_UNSUPPORTED, "the key is longer than 1024 bytes or is not valid text");
    }
    const enum errc rc = match->must_list ? history_fetch(lane, match) : ERRC_OK;
    return rc == ERRC_OK ? pairs_load(lane, match) : rc;
}
