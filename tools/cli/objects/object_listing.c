#include "tools/cli/objects/object_listing.h"

#include "common/messages/metadata_messages.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "remote/remote_answer.h"
#include "remote/remote_listing.h"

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
        enum errc rc = s3_session_run(session, &request, e);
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
