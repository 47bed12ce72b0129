#include "migration/copy/key_lister.h"

static void key_set(struct enc *to, struct slice key)
{
    enc_reset(to);
    enc_raw(to, key.data, key.len);
}

void key_lister_init(struct key_lister *lister, const struct copy_lane *lane, struct slice after_key, bool includes_local)
{
    *lister = (struct key_lister){ .lane = *lane, .has_more_local = includes_local };
    lister->lane.only_lists = true;
    key_set(&lister->source_key, after_key);
    key_set(&lister->local_key, after_key);
    source_cursor_init(&lister->cursor, SLICE_EMPTY, after_key);
}

void key_lister_end(struct key_lister *lister)
{
    if (lister->ahead != NULL) {
        window_item_destroy(lister->ahead);
    }
    source_cursor_end(&lister->cursor);
    meta_call_end(&lister->local);
    enc_free(&lister->source_key);
    enc_free(&lister->local_key);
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

static enum errc source_advance(struct copy_lane *lane, void *data)
{
    struct key_lister *lister = data;
    struct window_item *item = window_item_create();
    lister->parallel = remote_parallel(lane->source);
    lister->cursor.listing.bucket = lane->bucket.migration.source_bucket; /* the lane's text lasts for one step */
    enum errc rc = source_cursor_next(&lister->cursor, lane->source, &item->arena, &item->history, &lane->error);
    if (rc == ERRC_OK) {
        rc = rights_check(lister, &item->history);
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

static enum errc local_page_read(struct copy_lane *lane, void *data)
{
    struct key_lister *lister = data;
    const struct meta_list_reply *reply = &lister->local.op.list;
    const struct meta_query query = {
        .type = META_QRY_LIST_VERSIONS, .bucket_id = lane->bucket_id, .marker = enc_slice(&lister->local_key), .limit = LIST_ROWS_MAX
    };
    const enum errc rc = copy_lane_query(lane, &lister->local, &query);
    if (rc != ERRC_OK) {
        return rc;
    }
    lister->local_at = 0;
    lister->local_count = reply->count;
    lister->has_more_local = reply->truncated;
    return copy_lane_outcome(lane, reply->outcome);
}

/* *ret_key is empty at the end. */
static enum errc local_peek(struct key_lister *lister, struct slice *ret_key)
{
    for (;;) {
        for (; lister->local_at < lister->local_count; lister->local_at++) {
            *ret_key = lister->local.op.list.entries[lister->local_at].key;
            if (!slice_equal(*ret_key, enc_slice(&lister->local_key))) {
                return ERRC_OK;
            }
        }
        *ret_key = SLICE_EMPTY;
        if (!lister->has_more_local) {
            return ERRC_OK;
        }
        const enum errc rc = copy_lane_persist(&lister->lane, local_page_read, lister);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
}

static struct window_item *lower_take(struct key_lister *lister, struct slice local)
{
    struct window_item *item = lister->ahead;
    if (local.len > 0 && (item->key.len == 0 || slice_compare(local, item->key) < 0)) {
        item = window_item_create();
        item->key = arena_copy(&item->arena, local);
    } else if (item->key.len > 0) {
        lister->ahead = NULL;
    } else {
        return NULL;
    }
    if (slice_equal(local, item->key)) {
        key_set(&lister->local_key, local);
    }
    return item;
}

enum errc key_lister_next(struct key_lister *lister, struct window_item **ret)
{
    struct slice local;
    *ret = NULL;
    enum errc rc = lister->ahead == NULL ? copy_lane_persist(&lister->lane, source_advance, lister) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = local_peek(lister, &local);
    if (rc == ERRC_OK) {
        *ret = lower_take(lister, local);
    }
    return rc;
}
