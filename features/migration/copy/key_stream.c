#include "features/migration/copy/key_stream.h"

#include "common/base/assert.h"
#include "features/migration/copy/expected_keys.h"

#define OBJECT_PAGE_ROWS 853 /* a prime that differs from the page sizes of the versions */
#define REPEATED_PAGES_MAX 100

void key_stream_init(struct key_stream *stream, enum key_stream_kind kind, struct slice after)
{
    *stream = (struct key_stream){ .kind = kind, .has_more = true, .listing = { .uses_tokens = true, .limit = OBJECT_PAGE_ROWS } };
    arena_init(&stream->marker_arena, REMOTE_PAGE_ARENA_BYTES);
    stream->listing.after_key = arena_copy(&stream->marker_arena, after);
}

void key_stream_end(struct key_stream *stream)
{
    meta_call_end(&stream->call);
    arena_done(&stream->page_arena);
    arena_done(&stream->marker_arena);
}

static enum errc metadata_page_read(struct copy_lane *lane, void *data)
{
    struct key_stream *stream = data;
    const struct service_context *process = lane->copier->config.process;
    const struct slice after = slice_of(stream->after.data, stream->after.len < KEY_BYTES_MAX ? stream->after.len : KEY_BYTES_MAX);
    const struct meta_query query = {
        .type = META_QRY_LIST_VERSIONS, .bucket_id = lane->bucket_id, .marker = after, .limit = LIST_ROWS_MAX
    };
    const enum errc rc = stream->kind == KEY_STREAM_LOCAL
                             ? meta_call_query(process, &stream->call, &query, &lane->error)
                             : expected_keys_take(process, lane->bucket_id, after, &stream->call, &lane->error);
    if (rc != ERRC_OK) {
        return ERRC_TIMEOUT;
    }
    stream->count = stream->call.op.list.count;
    stream->has_more = stream->call.op.list.truncated;
    return copy_lane_outcome(lane, stream->call.op.list.outcome);
}

/* SeaweedFS lists "d-1" after "d/1", when the job has passed it. Unless it has arrived, it now keeps the migration from finishing. */
static enum errc late_keys_expect(struct copy_lane *lane, const struct key_stream *stream)
{
    struct slice keys[META_ARRIVALS_MAX];
    uint32_t count = 0;
    for (; count < stream->page.count && slice_compare(stream->page.entries[count].key, stream->after) <= 0; count++) {
        if (count == META_ARRIVALS_MAX || stream->page.entries[count].key.len > KEY_BYTES_MAX) {
            return lane_error(lane, ERRC_CORRUPT, "the source does not list its objects in order");
        }
        keys[count] = stream->page.entries[count].key;
    }
    return expected_keys_put(lane->copier->config.process, lane->bucket_id, keys, count, &lane->error) == ERRC_OK ? ERRC_OK : ERRC_TIMEOUT;
}

/* It bypasses source_list(), so that it does not share the corrections that the copy relies on. */
static enum errc object_page_read(struct copy_lane *lane, void *data)
{
    struct key_stream *stream = data;
    struct remote_listing *listing = &stream->listing;
    listing->bucket = lane->bucket.migration.source_bucket;
    arena_done(&stream->page_arena);
    arena_init(&stream->page_arena, REMOTE_PAGE_ARENA_BYTES);
    enum errc rc = remote_list(lane->source, listing, &stream->page_arena, &stream->page, &lane->error);
    if (listing->uses_tokens && (rc == ERRC_UNSUPPORTED || rc == ERRC_NOT_FOUND)) { /* it lacks that call, or refuses this marker */
        error_clear(&lane->error);
        listing->uses_tokens = false;
        rc = source_list(lane->source, listing, &stream->page_arena, &stream->page, &lane->error);
    }
    if (rc == ERRC_OK) {
        rc = late_keys_expect(lane, stream);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    stream->count = stream->page.count;
    stream->has_more = remote_listing_advance(listing, &stream->page, &stream->marker_arena);
    listing->uses_tokens = listing->token.len > 0;
    return ERRC_OK;
}

enum errc key_stream_peek(struct key_stream *stream, struct copy_lane *lane, struct slice after, struct remote_entry *ret)
{
    const bool is_remote = stream->kind == KEY_STREAM_OBJECTS;
    ASSERT(stream->at <= stream->count);
    for (unsigned passed_pages = 0;;) {
        for (; stream->at < stream->count; stream->at++) {
            *ret =
                is_remote ? stream->page.entries[stream->at] : (struct remote_entry){ .key = stream->call.op.list.entries[stream->at].key };
            if (slice_compare(ret->key, after) > 0) {
                return ERRC_OK;
            }
        }
        ret->key = SLICE_EMPTY;
        if (!stream->has_more) {
            return ERRC_OK;
        }
        if (is_remote && stream->count > 0 && ++passed_pages > REPEATED_PAGES_MAX) {
            return lane_error(lane, ERRC_CORRUPT, "the source's listing of objects does not advance");
        }
        stream->at = stream->count = 0;
        stream->after = after;
        const enum errc rc = copy_lane_persist(lane, is_remote ? object_page_read : metadata_page_read, stream);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
}
