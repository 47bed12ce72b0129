#include "tools/cli/objects/object_listing.h"

#include "common/messages/metadata_messages.h"
#include "features/remote/remote_answer.h"
#include "features/remote/remote_listing.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#include <stdio.h>

static const char *text_of(struct arena *arena, struct slice text, const char *otherwise)
{
    return text.len > 0 ? arena_strndup(arena, text.data, text.len) : otherwise;
}

static enum errc entry_visit(const struct object_listing *listing, const struct remote_entry *found, struct arena *arena, struct error *e)
{
    char modified[S3_TIME_ISO_BYTES], etag[ETAG_BYTES_MAX + 3];
    struct listed_entry entry = { .kind = LISTED_FOLDER,
                                  .key = text_of(arena, found->key, NULL),
                                  .size_bytes = found->size,
                                  .version_id = text_of(arena, found->version_id, NULL),
                                  .is_latest = found->is_latest };
    if (entry.key == NULL || !s3_key_valid(found->key) || !slice_starts(found->key, slice_str(listing->url->key))) {
        return error_set(e, ERRC_CORRUPT, "the server listed a key that was not asked for");
    }
    if (!found->is_prefix) {
        s3_time_iso(found->mtime_ms, modified);
        entry.modified = modified;
        entry.modified_ms = found->mtime_ms;
        entry.kind = found->is_marker ? LISTED_DELETE_MARKER : LISTED_OBJECT;
    }
    if (entry.kind == LISTED_OBJECT) {
        (void)snprintf(etag, sizeof(etag), "\"%.*s\"", (int)found->etag.len, found->etag.len > 0 ? (const char *)found->etag.data : "");
        entry.etag = etag;
        entry.storage_class = text_of(arena, found->storage_class, "STANDARD");
    }
    return listing->scope == LISTING_KEY && !slice_equal_str(found->key, listing->url->key) ? ERRC_OK
                                                                                            : listing->visit(listing->data, &entry, e);
}

enum errc object_listing_run(struct s3_session *session, const struct object_listing *listing, struct error *e)
{
    REMOTE_SCRATCH(markers);
    struct remote_listing asked = { .prefix = slice_str(listing->url->key),
                                    .versions = listing->has_versions,
                                    .uses_tokens = true,
                                    .delimiter = slice_str(listing->scope != LISTING_TREE ? "/" : "") };
    for (;;) {
        struct remote_page page;
        S3_CALL(request, "GET", slice_str(listing->url->bucket), SLICE_EMPTY);
        remote_listing_ask(&asked, &request);
        enum errc rc = listing->outlasts_interrupt ? s3_session_run_to_end(session, &request, e) : s3_session_run(session, &request, e);
        if (rc == ERRC_OK) {
            rc = remote_listing_read(&asked, enc_slice(&request.answer), &request.arena, &page, e);
        }
        for (uint32_t i = 0; rc == ERRC_OK && i < 2 * page.count; i++) { /* first the objects, then the folders */
            const struct remote_entry *found = &page.entries[i < page.count ? i : i - page.count];
            rc = found->is_prefix == (i >= page.count) ? entry_visit(listing, found, &request.arena, e) : ERRC_OK;
        }
        /* A key sorts before all longer keys that begin with it. */
        if (rc != ERRC_OK || !remote_listing_advance(&asked, &page, &markers) ||
            (listing->scope == LISTING_KEY && page.count > 0 && !slice_equal(page.entries[page.count - 1].key, asked.prefix))) {
            return rc;
        }
    }
}

struct counted_listing {
    const struct object_listing *inner;
    uint64_t entry_count;
};

static enum errc entry_count(void *data, const struct listed_entry *entry, struct error *e)
{
    struct counted_listing *counted = data;
    counted->entry_count++;
    return counted->inner->visit(counted->inner->data, entry, e);
}

enum errc object_listing_run_named(struct s3_session *session, const struct object_listing *listing, struct error *e)
{
    struct object_url url = *listing->url;
    struct counted_listing counted = { .inner = listing };
    struct object_listing step = { &url, LISTING_KEY, listing->has_versions, entry_count, .data = &counted };
    if (!object_key_is_folder(url.key) && object_listing_run(session, &step, e) != ERRC_OK && e->code != ERRC_DENIED) {
        return e->code;
    }
    error_clear(e); /* a policy may allow the prefix only with its slash */
    object_url_make_folder(&url);
    step.scope = listing->scope;
    if (strlen(url.key) <= S3_KEY_BYTES_MAX && object_listing_run(session, &step, e) != ERRC_OK) {
        return e->code;
    }
    if (counted.entry_count == 0 && url.key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there is no object or folder s3://%s/%.100s%s", url.bucket, listing->url->key,
                         object_key_wildcard_hint(url.key));
    }
    return ERRC_OK;
}

enum errc bucket_listing_run(struct s3_session *session, bucket_visit_fn visit, void *data, struct error *e)
{
    struct s3_xml_node *root;
    S3_CALL(request, "GET", slice_str(""), SLICE_EMPTY);
    enum errc rc = s3_session_run_xml(session, &request, "ListAllMyBucketsResult", &root, e);
    if (rc == ERRC_DENIED) {
        return error_wrap(e, "these keys may not list buckets; name one, as in 'cairn ls s3://BUCKET'");
    }
    const struct s3_xml_node *node = s3_xml_child(s3_xml_child(root, "Buckets"), "Bucket");
    for (; node != NULL && rc == ERRC_OK; node = s3_xml_again(node)) {
        rc = visit(data, text_of(&request.arena, s3_xml_child_text(node, "Name"), ""),
                   text_of(&request.arena, s3_xml_child_text(node, "CreationDate"), ""), e);
    }
    return rc;
}
