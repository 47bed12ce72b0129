#include "features/migration/copy/key_lister.h"

#include "common/base/assert.h"
#include "features/migration/copy/expected_keys.h"
#include "features/migration/source/source_count.h"

static void key_set(struct enc *to, struct slice key)
{
    enc_reset(to);
    enc_raw(to, key.data, key.len);
}

void key_lister_init(struct key_lister *lister, const struct copy_lane *lane, struct slice after_key)
{
    *lister = (struct key_lister){ .lane = *lane };
    lister->lane.only_lists = true;
    key_set(&lister->source_key, after_key);
    key_set(&lister->position, after_key);
    source_cursor_init(&lister->cursor, SLICE_EMPTY, after_key);
}

void key_lister_include(struct key_lister *lister, enum key_stream_kind kind)
{
    key_stream_init(&lister->streams[kind], kind, enc_slice(&lister->position));
}

void key_lister_end(struct key_lister *lister)
{
    if (lister->ahead != NULL) {
        window_item_destroy(lister->ahead);
    }
    source_cursor_end(&lister->cursor);
    for (unsigned kind = 0; kind < KEY_STREAM_COUNT; kind++) {
        key_stream_end(&lister->streams[kind]);
    }
    enc_free(&lister->source_key);
    enc_free(&lister->position);
    copy_lane_end(&lister->lane);
}

/* A right that this object leaves open is tried again on the next key. */
static enum errc rights_check(struct key_lister *lister, const struct remote_page *history)
{
    struct copy_lane *lane = &lister->lane;
    uint32_t at = 0;
    while (at < history->count && history->entries[at].is_marker) {
        at++;
    }
    if (at == history->count) {
        return ERRC_OK;
    }
    const struct source_request request = copy_lane_request(lane, &history->entries[at]);
    if (lister->checks_locks && lane->bucket.record.lock.enabled) {
        const enum source_right retention = source_right_try(lane->source, &request, "retention");
        const enum source_right hold = source_right_try(lane->source, &request, "legal-hold");
        if (retention == SOURCE_RIGHT_DENIED || hold == SOURCE_RIGHT_DENIED) {
            return lane_error(lane, ERRC_DENIED,
                              "the remote's keys need s3:GetObjectRetention and s3:GetObjectLegalHold, or locks would be lost");
        }
        lister->checks_locks = retention == SOURCE_RIGHT_UNKNOWN || hold == SOURCE_RIGHT_UNKNOWN;
    }
    const enum source_right tags = lister->checks_tags ? source_right_try(lane->source, &request, "tagging") : SOURCE_RIGHT_GRANTED;
    if (tags == SOURCE_RIGHT_DENIED) {
        return lane_error(lane, ERRC_DENIED,
                          "the remote's keys need s3:GetObjectTagging and s3:GetObjectVersionTagging, or tags would be lost");
    }
    lister->checks_tags = tags == SOURCE_RIGHT_UNKNOWN;
    return ERRC_OK;
}

/* A job continues from its last key, so it could skip what a source lists too late. */
static enum errc history_check(struct key_lister *lister, struct remote_page *history)
{
    struct copy_lane *lane = &lister->lane;
    if (history->count > 0 && slice_compare(history->entries[0].key, enc_slice(&lister->source_key)) <= 0) {
        return lane_error(lane, ERRC_CORRUPT, "the source repeats keys, or does not list them in order");
    }
    const enum errc rc = source_versions_adopt(history, lane->bucket.record.versioning != META_VERSIONING_UNSET, &lane->error);
    return rc == ERRC_OK ? rights_check(lister, history) : rc;
}

static enum errc source_advance(struct copy_lane *lane, void *data)
{
    struct key_lister *lister = data;
    struct window_item *item = window_item_create();
    lister->parallel = remote_parallel(lane->source);
    lister->cursor.listing.bucket = lane->bucket.migration.source_bucket; /* the lane's text lasts for one step */
    lister->cursor.checks_pages = lister->checks_pages;
    enum errc rc = source_cursor_next(&lister->cursor, lane->source, &item->arena, &item->history, &lane->error);
    if (rc == ERRC_OK) {
        rc = history_check(lister, &item->history);
    }
    if (rc != ERRC_OK) {
        window_item_destroy(item);
        source_cursor_end(&lister->cursor);
        source_cursor_init(&lister->cursor, SLICE_EMPTY, enc_slice(&lister->source_key));
        return rc;
    }
    if (item->history.count > 0) {
        item->key = item->history.entries[0].key;
        key_set(&lister->source_key, item->key);
    }
    lister->ahead = item;
    return ERRC_OK;
}

/* Gives the item for the lowest of the source's next key and those of the streams. */
static struct window_item *lowest_take(struct key_lister *lister, const struct remote_entry heads[KEY_STREAM_COUNT])
{
    struct window_item *item = lister->ahead;
    struct slice key = item->key;
    for (unsigned kind = 0; kind < KEY_STREAM_COUNT; kind++) {
        if (heads[kind].key.len > 0 && (key.len == 0 || slice_compare(heads[kind].key, key) < 0)) {
            key = heads[kind].key;
        }
    }
    if (key.len == 0) {
        return NULL;
    }
    ASSERT(slice_compare(key, enc_slice(&lister->position)) > 0);
    key_set(&lister->position, key);
    if (slice_equal(key, item->key)) {
        lister->ahead = NULL;
    } else {
        item = window_item_create();
        item->key = arena_copy(&item->arena, key);
    }
    item->evidence.is_expected = slice_equal(key, heads[KEY_STREAM_EXPECTED].key);
    item->evidence.is_object = slice_equal(key, heads[KEY_STREAM_OBJECTS].key);
    if (item->evidence.is_object) {
        item->evidence.object_etag = arena_copy(&item->arena, heads[KEY_STREAM_OBJECTS].etag);
    }
    return item;
}

enum errc key_lister_next(struct key_lister *lister, struct window_item **ret)
{
    struct remote_entry heads[KEY_STREAM_COUNT];
    enum errc rc = lister->ahead == NULL ? copy_lane_persist(&lister->lane, source_advance, lister) : ERRC_OK;
    for (unsigned kind = 0; rc == ERRC_OK && kind < KEY_STREAM_COUNT; kind++) {
        rc = key_stream_peek(&lister->streams[kind], &lister->lane, enc_slice(&lister->position), &heads[kind]);
    }
    *ret = rc == ERRC_OK ? lowest_take(lister, heads) : NULL;
    return rc;
}

static enum errc bucket_examine(struct copy_lane *lane, void *data)
{
    META_CALL(call);
    struct key_lister *lister = data;
    const struct service_context *process = lane->copier->config.process;
    struct source_count count = { .is_minio = (lane->bucket.record.documents & META_DOC_BIT(META_DOC_MINIO_ACCESS)) != 0 };
    struct slice awaited;
    unsigned level;
    if (meta_level_read(process, &level, &lane->error) != ERRC_OK ||
        expected_keys_first(process, lane->bucket_id, &call, &awaited, &lane->error) != ERRC_OK) {
        return ERRC_TIMEOUT;
    }
    const enum errc rc = source_count_read(lane->source, lane->bucket.migration.source_bucket, &count, &lane->error);
    uint64_t facts = PROOF_CROSS_CHECKED;
    facts |= level >= META_MIGRATION_PROOF_LEVEL ? PROOF_SERVED_KEYS : 0;
    facts |= lister->cursor.lacks_versions ? 0 : PROOF_LISTS_VERSIONS;
    facts |= lane->bucket.record.lock.enabled ? PROOF_LOCKS : 0;
    facts |= count.is_minio ? PROOF_IS_MINIO : 0;
    lister->tally[TALLY_FACTS] = facts;
    lister->tally[TALLY_COUNT_UNIT] = count.unit;
    lister->tally[TALLY_COUNT_NUMBER] = count.number;
    lister->tally[TALLY_AWAITS_KEY] = awaited.len > 0;
    return rc;
}

enum errc key_lister_conclude(struct key_lister *lister)
{
    ASSERT(lister->ahead != NULL);
    ASSERT(lister->ahead->key.len == 0);
    return copy_lane_persist(&lister->lane, bucket_examine, lister);
}
