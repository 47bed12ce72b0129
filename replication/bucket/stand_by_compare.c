#include "replication/bucket/stand_by_compare.h"

#include "gateway/s3/documents/s3_xml_tree.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/s3/version_id.h"

#include <stdio.h>
#include <string.h>

#define PAGE_VERSIONS "200"

struct listing {
    struct lane *lane;
    struct comparison *comparison;
    char last_id[VERSION_ID_TEXT_BYTES]; /* empty: no version has been read */
    bool is_done;
};

/* Only the metadata's definite answer that the version does not exist leads to a delete. */
static bool is_absent(const struct comparison *comparison, uint8_t outcome)
{
    return outcome == META_NO_KEY || outcome == META_NO_VERSION || (outcome == META_NO_BUCKET && comparison->is_bucket_deleted);
}

static enum reason version_compare(struct listing *listing, struct slice key, const struct item *deletion)
{
    struct lane *lane = listing->lane;
    const struct meta_query query = {
        .type = META_QRY_OBJECT, .bucket_id = lane->errand->bucket_id, .key = key, .has_version = true, .version = deletion->version
    };
    const enum reason reason = lane_ask(lane, &lane->version, &query);
    if (reason == REASON_NONE && is_absent(listing->comparison, lane_version(lane)->outcome)) {
        listing->comparison->on_extra(listing->comparison->data, key, deletion);
    }
    meta_call_end(&lane->version);
    return reason;
}

/* Pages after the first one only finish the key that it ended in. */
static enum reason page_compare(struct listing *listing, struct arena *arena, const struct s3_xml_node *root)
{
    struct comparison *comparison = listing->comparison;
    const bool is_first = listing->last_id[0] == '\0';
    enum reason reason = REASON_NONE;
    for (const struct s3_xml_node *node = root->child; node != NULL && reason == REASON_NONE; node = node->next) {
        struct item deletion = { .is_delete = true, .was_marker = strcmp(node->name, "DeleteMarker") == 0 };
        if (!deletion.was_marker && strcmp(node->name, "Version") != 0) {
            continue;
        }
        const struct slice id = s3_xml_child_text(node, "VersionId");
        struct slice key;
        if (s3_uri_decode_arena(arena, s3_xml_child_text(node, "Key"), true, &key) != ERRC_OK || key.len == 0 || key.len > KEY_BYTES_MAX ||
            version_id_find(listing->lane->partner->shop->cipher, id, &deletion.version) != ERRC_OK) {
            return lane_fail(listing->lane, REASON_BUSY, "its list of versions has an invalid key or version id");
        }
        if (!is_first && !slice_equal(key, slice_of(comparison->last, comparison->last_len))) {
            listing->is_done = true;
            return REASON_NONE;
        }
        comparison->last_len = key.len;
        memcpy(comparison->last, key.data, key.len);
        (void)snprintf(listing->last_id, sizeof(listing->last_id), "%.*s", (int)id.len, (const char *)id.data);
        memcpy(deletion.foreign_id, listing->last_id, sizeof(deletion.foreign_id));
        deletion.was_null = deletion.version.null_version;
        reason = version_compare(listing, key, &deletion);
    }
    comparison->is_complete = !slice_equal_str(s3_xml_child_text(root, "IsTruncated"), "true");
    listing->is_done = comparison->is_complete;
    return reason;
}

static enum reason page_ask(struct listing *listing, struct slice after)
{
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root = NULL;
    struct s3_call call;
    listing->lane->key = SLICE_EMPTY;
    lane_call_init(listing->lane, &call, "GET");
    s3_call_param(&call, "versions", SLICE_EMPTY);
    s3_call_param(&call, "encoding-type", slice_str("url"));
    s3_call_param(&call, "max-keys", slice_str(PAGE_VERSIONS));
    if (after.len > 0) {
        s3_call_param(&call, "key-marker", after);
    }
    if (listing->last_id[0] != '\0') {
        s3_call_param(&call, "version-id-marker", slice_str(listing->last_id));
    }
    call.result_element = "IsTruncated";
    enum reason reason = lane_call(listing->lane, &call);
    if (reason == REASON_NONE) {
        reason = s3_xml_tree_read(&call.arena, enc_slice(&call.answer), call.answer.len, &root, &err) == S3_ERROR_NONE
                     ? page_compare(listing, &call.arena, root)
                     : lane_fail(listing->lane, REASON_BUSY, "its list of versions cannot be read");
    }
    s3_call_end(&call);
    return reason;
}

enum reason stand_by_compare(struct lane *lane, struct slice after, struct comparison *comparison)
{
    struct listing listing = { .lane = lane, .comparison = comparison };
    enum reason reason = page_ask(&listing, after);
    while (reason == REASON_NONE && !listing.is_done) {
        reason = page_ask(&listing, slice_of(comparison->last, comparison->last_len));
    }
    return reason;
}
