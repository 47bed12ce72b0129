#include "tools/cli/objects/object_listing.h"

#include "gateway/s3/s3_uri.h"

struct cursor {
    struct enc position; /* a continuation token, or for versions a key */
    struct enc version_id;
    bool has_more;
};

static const char *text_of(struct arena *arena, const struct s3_xml_node *node, const char *name)
{
    const struct slice text = s3_xml_child_text(node, name);
    return text.len > 0 ? arena_strndup(arena, text.data, text.len) : NULL;
}

/* NULL if it is missing or not a key. */
static const char *key_of(struct arena *arena, const struct s3_xml_node *node, const char *name)
{
    struct slice key;
    if (s3_uri_decode_arena(arena, s3_xml_child_text(node, name), true, &key) != ERRC_OK || !s3_key_valid(key)) {
        return NULL;
    }
    return arena_strndup(arena, key.data, key.len);
}

/* False for the elements of a page that are not entries. */
static bool entry_read(struct arena *arena, const struct s3_xml_node *node, struct listed_entry *ret)
{
    if (strcmp(node->name, "CommonPrefixes") == 0) {
        *ret = (struct listed_entry){ .kind = LISTED_FOLDER, .key = key_of(arena, node, "Prefix") };
        return true;
    }
    *ret = (struct listed_entry){
        .kind = strcmp(node->name, "DeleteMarker") == 0 ? LISTED_DELETE_MARKER : LISTED_OBJECT,
        .key = key_of(arena, node, "Key"),
        .modified = text_of(arena, node, "LastModified"),
        .etag = text_of(arena, node, "ETag"),
        .storage_class = text_of(arena, node, "StorageClass"),
        .version_id = text_of(arena, node, "VersionId"),
        .is_latest = !slice_equal_str(s3_xml_child_text(node, "IsLatest"), "false"),
    };
    (void)s3_answer_number(s3_xml_child_text(node, "Size"), &ret->size_bytes); /* a delete marker has none */
    return s3_xml_child(node, "Key") != NULL;
}

static enum errc page_visit(const struct object_listing *listing, struct arena *arena, const struct s3_xml_node *page,
                            struct cursor *cursor, struct error *e)
{
    for (const struct s3_xml_node *node = page->child; node != NULL; node = node->next) {
        struct listed_entry entry;
        if (!entry_read(arena, node, &entry)) {
            continue;
        }
        if (entry.key == NULL || !slice_starts(slice_str(entry.key), slice_str(listing->url->key))) {
            return error_set(e, ERRC_CORRUPT, "the server listed a key that was not asked for");
        }
        if (listing->scope == LISTING_KEY && strcmp(entry.key, listing->url->key) != 0) {
            cursor->has_more = false; /* a key sorts before all longer keys that begin with it */
            continue;
        }
        const enum errc rc = listing->visit(listing->data, &entry, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

static enum errc cursor_advance(struct cursor *cursor, const char *position, struct slice version_id, struct error *e)
{
    if (position == NULL ||
        (slice_equal_str(enc_slice(&cursor->position), position) && slice_equal(enc_slice(&cursor->version_id), version_id))) {
        return error_set(e, ERRC_CORRUPT, "the server's listing does not advance");
    }
    enc_reset(&cursor->position);
    enc_reset(&cursor->version_id);
    enc_raw(&cursor->position, position, strlen(position));
    enc_raw(&cursor->version_id, version_id.data, version_id.len);
    return ERRC_OK;
}

static void page_request(struct s3_call *request, const struct object_listing *listing, const struct cursor *cursor)
{
    s3_call_init(request, "GET", slice_str(listing->url->bucket), SLICE_EMPTY);
    if (listing->has_versions) {
        s3_call_param(request, "versions", SLICE_EMPTY);
    } else {
        s3_call_param(request, "list-type", slice_str("2"));
    }
    s3_call_param(request, "encoding-type", slice_str("url")); /* XML cannot carry every key */
    s3_call_param(request, "prefix", slice_str(listing->url->key));
    if (listing->scope != LISTING_TREE) {
        s3_call_param(request, "delimiter", slice_str("/"));
    }
    if (cursor->position.len > 0) {
        s3_call_param(request, listing->has_versions ? "key-marker" : "continuation-token", enc_slice(&cursor->position));
    }
    if (cursor->version_id.len > 0) {
        s3_call_param(request, "version-id-marker", enc_slice(&cursor->version_id));
    }
}

static enum errc page_run(struct s3_session *session, const struct object_listing *listing, struct cursor *cursor, struct error *e)
{
    struct s3_call request;
    struct s3_xml_node *page;
    page_request(&request, listing, cursor);
    enum errc rc = s3_session_run_xml(session, &request, listing->has_versions ? "ListVersionsResult" : "ListBucketResult", &page, e);
    if (rc == ERRC_OK) {
        cursor->has_more = slice_equal_str(s3_xml_child_text(page, "IsTruncated"), "true");
        rc = page_visit(listing, &request.arena, page, cursor, e);
    }
    if (rc == ERRC_OK && cursor->has_more) {
        const char *position =
            listing->has_versions ? key_of(&request.arena, page, "NextKeyMarker") : text_of(&request.arena, page, "NextContinuationToken");
        rc = cursor_advance(cursor, position, s3_xml_child_text(page, "NextVersionIdMarker"), e);
    }
    s3_call_end(&request);
    return rc;
}

enum errc object_listing_run(struct s3_session *session, const struct object_listing *listing, struct error *e)
{
    struct cursor cursor = { .has_more = true };
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && cursor.has_more) {
        rc = page_run(session, listing, &cursor, e);
    }
    enc_free(&cursor.position);
    enc_free(&cursor.version_id);
    return rc;
}
