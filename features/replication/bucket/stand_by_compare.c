#include "features/replication/bucket/stand_by_compare.h"

#include "gateway/s3/version_id.h"

#include <stdio.h>
#include <string.h>

#define PAGE_VERSIONS 200

/* Only the metadata's definite answer that the version does not exist leads to a delete. */
static bool is_absent(const struct comparison *comparison, uint8_t outcome)
{
    return outcome == META_NO_KEY || outcome == META_NO_VERSION || (outcome == META_NO_BUCKET && comparison->is_bucket_deleted);
}

static enum reason version_compare(struct lane *lane, struct comparison *comparison, const struct remote_entry *entry)
{
    struct item deletion = { .is_delete = true, .was_marker = entry->is_marker };
    if (entry->key.len > KEY_BYTES_MAX || version_id_find(lane->partner->shop->cipher, entry->version_id, &deletion.version) != ERRC_OK) {
        return lane_fail(lane, REASON_BUSY, "its list of versions has an invalid key or version id");
    }
    comparison->last_len = entry->key.len;
    memcpy(comparison->last, entry->key.data, entry->key.len);
    (void)snprintf(deletion.foreign_id, sizeof(deletion.foreign_id), "%.*s", (int)entry->version_id.len,
                   (const char *)entry->version_id.data);
    deletion.was_null = deletion.version.null_version;
    const struct meta_query query = {
        .type = META_QRY_OBJECT, .bucket_id = lane->errand->bucket_id, .key = entry->key, .has_version = true, .version = deletion.version
    };
    const enum reason reason = lane_ask(lane, &lane->version, &query);
    if (reason == REASON_NONE && is_absent(comparison, lane_version(lane)->outcome)) {
        comparison->on_extra(comparison->data, entry->key, &deletion);
    }
    meta_call_end(&lane->version);
    return reason;
}

/* Pages after the first one only finish the key that it ended in. */
enum reason stand_by_compare(struct lane *lane, struct slice after, struct comparison *comparison)
{
    REMOTE_SCRATCH(markers);
    struct remote_listing listing = { .versions = true, .after_key = after, .limit = PAGE_VERSIONS };
    for (bool is_first = true;;) {
        REMOTE_SCRATCH(arena);
        struct remote_page page;
        enum reason reason = lane_list(lane, &listing, &arena, &page);
        for (uint32_t i = 0; reason == REASON_NONE && i < page.count; i++) {
            if (!is_first && !slice_equal(page.entries[i].key, slice_of(comparison->last, comparison->last_len))) {
                return REASON_NONE;
            }
            reason = version_compare(lane, comparison, &page.entries[i]);
        }
        comparison->is_complete = reason == REASON_NONE && !remote_listing_advance(&listing, &page, &markers);
        if (reason != REASON_NONE || comparison->is_complete) {
            return reason;
        }
        is_first = is_first && page.count == 0;
    }
}
