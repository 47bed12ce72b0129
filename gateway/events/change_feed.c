#include "gateway/events/change_feed.h"

#include "gateway/events/change_json.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>
#include <stdio.h>

#define DIGITS_MAX 18
#define DATE_BYTES 10 /* 2026-11-23 */

bool change_feed_number(struct slice text, uint64_t *ret_number)
{
    uint64_t number = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        number = number * 10 + (uint64_t)(text.data[i] - '0');
    }
    *ret_number = number;
    return text.len > 0 && text.len <= DIGITS_MAX;
}

bool change_feed_since(struct slice text, struct meta_reader_put *put)
{
    char midnight[] = "0000-00-00T00:00:00Z";
    put->action = META_READER_SEEK;
    if (slice_equal_str(text, "oldest")) {
        put->cursor = 0;
        return true;
    }
    if (change_feed_number(text, &put->cursor)) {
        put->cursor += put->cursor == 0; /* sequences begin with 1 */
        return true;
    }
    if (text.len == DATE_BYTES) {
        memcpy(midnight, text.data, DATE_BYTES);
        text = slice_str(midnight);
    }
    put->action = META_READER_SEEK_TIME;
    return s3_time_parse_iso(text, &put->cursor);
}

bool change_feed_asker_forget(struct meta_reader_put *put)
{
    const bool had_asker = put->account.len > 0;
    put->account = SLICE_EMPTY;
    put->is_operator = false;
    return had_asker;
}

static json_t *said(struct slice text)
{
    return text.len > 0 ? change_json_text(text) : NULL;
}

static json_t *line_json(const struct meta_change *change, const struct block_cipher *cipher)
{
    static const char *const causes[META_CAUSE_END] = { "client", "rule", "job", "salvage", "replica", "migration" };
    static const char *const words[META_CHANGE_END] = {
#define X(name, number, word) [number] = word,
        META_CHANGES(X)
#undef X
    };
    bool was_marker = change->what == META_CHANGE_DELETE && change->delete_marker;
    json_t *expiry = change->what == META_CHANGE_RESTORED ? change_json_time(change->restored_until_ms) : NULL;
    return json_pack("{s:I,s:o,s:s,s:o*,s:o*,s:o*,s:o*,s:o*,s:o*,s:o*,s:o*,s:o*,s:s,s:o*,s:o*,s:o*}", "sequence",
                     (json_int_t)change->sequence, "time", change_json_time(change->time_ms), "what", words[change->what], "key",
                     said(change->key), "version_id", change_json_version(change, cipher), "delete_marker", was_marker ? json_true() : NULL,
                     "size", change_json_size(change), "etag", change_json_etag(change), "storage_class", change_json_class(change),
                     "restored_until", expiry, "upload_id", change_json_upload(change), "part_number", change_json_part(change), "cause",
                     causes[change->cause], "principal", said(change->principal), "address", said(change->address), "request_id",
                     said(change->request_id));
}

/* A restore changes no version, but it decides whether a consumer can read one. */
static bool is_in_feed(const struct meta_change *change)
{
    return !meta_change_is_only_event(change) || (change->what >= META_CHANGE_RESTORE_POST && change->what <= META_CHANGE_RESTORE_EXPIRED);
}

json_t *change_feed_page(const struct meta_changes_reply *reply, const struct block_cipher *cipher)
{
    json_t *lines = json_array();
    for (uint32_t i = 0; i < reply->count; i++) {
        if (!is_in_feed(&reply->changes[i])) {
            continue;
        }
        (void)json_array_append_new(lines, line_json(&reply->changes[i], cipher));
    }
    return json_pack("{s:I,s:b,s:o}", "cursor", (json_int_t)reply->through, "more", reply->through < reply->journal.last, "changes", lines);
}

/* ---- refusals ---- */

static struct change_refusal refusal_of(enum s3_error code, const char *text)
{
    struct change_refusal refusal = { .code = code };
    (void)snprintf(refusal.text, sizeof(refusal.text), "%s", text);
    return refusal;
}

static struct change_refusal gone(const char *what, uint64_t sequence, uint64_t time_ms)
{
    struct change_refusal refusal = { .code = S3_ERROR_CHANGES_GONE };
    char time[S3_TIME_ISO_BYTES];
    s3_time_iso(time_ms, time);
    (void)snprintf(refusal.text, sizeof(refusal.text),
                   "%s: the oldest available is sequence %" PRIu64
                   ", from %s on. Set 'since' to that or to 'oldest', and list the bucket for earlier objects.",
                   what, sequence, time);
    return refusal;
}

struct change_refusal change_feed_refusal(const struct meta_result *result)
{
    switch (result->outcome) {
    case META_OK: return refusal_of(S3_ERROR_NONE, "");
    case META_NO_BUCKET:
        return refusal_of(S3_ERROR_NO_SUCH_BUCKET, "The bucket no longer exists.");
    case META_NO_KEY: return refusal_of(S3_ERROR_NO_SUCH_READER, "The bucket has no reader of this name.");
    case META_TOO_LARGE:
        return refusal_of(S3_ERROR_TOO_MANY_CONFIGURATIONS, CHANGE_FEED_NO_ROOM ": remove some ('cairn journal' lists them).");
    case META_FOREIGN:
        return refusal_of(S3_ERROR_ACCESS_DENIED, "A reader of this name belongs to another account.");
    case META_PRECONDITION:
        return refusal_of(S3_ERROR_INVALID_ARGUMENT, "The journal has not reached this sequence number yet.");
    case META_STALE:
        return result->seq != 0 ? gone("Changes of that age are not kept", result->seq, result->mtime_ms)
                                : refusal_of(S3_ERROR_CHANGES_GONE, "The bucket has no reader, so its changes are not recorded. Start "
                                                                    "without 'since', then list the bucket to find existing objects.");
    default:
        return refusal_of(S3_ERROR_INTERNAL_ERROR, "The metadata service returned an unexpected result.");
    }
}

struct change_refusal change_feed_page_refusal(const struct meta_changes_reply *reply)
{
    return reply->has_gap
               ? gone("The reader fell behind by more than the journal's limits", reply->journal.floor + 1, reply->journal.floor_ms + 1)
               : change_feed_refusal(&(struct meta_result){ .outcome = reply->outcome });
}
