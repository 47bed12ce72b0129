#include "features/tiering/tier_request.h"

#include "features/remote/remote_answer.h"
#include "features/remote/s3_link.h"
#include "gateway/data/bundle.h"

#include <stdio.h>

#define KEY_BYTES         (STORAGE_TIER_PREFIX_BYTES_MAX + 1 + BUNDLE_NAME_BYTES)
#define ID_DIGITS         (ID_HEX_BYTES - 1)
#define RANGE_TEXT_BYTES  64
#define FOREIGN_PAGES_MAX 100 /* consecutive pages of a listing without a bundle */

static struct slice key_make(const struct tier_request *request, char key[KEY_BYTES])
{
    const char *prefix = request->place.prefix;
    char name[BUNDLE_NAME_BYTES];
    bundle_name(request->cluster, request->call->bundle, name);
    (void)snprintf(key, KEY_BYTES, "%s%s%s", prefix, prefix[0] != '\0' && prefix[strlen(prefix) - 1] != '/' ? "/" : "", name);
    return slice_str(key);
}

/* A refusal or a malformed answer says nothing about the bundle. */
static enum errc status_of(enum errc rc)
{
    return rc == ERRC_OK || rc == ERRC_CANCELED ? rc : ERRC_UNAVAILABLE;
}

/* ---- writing ---- */

struct upload {
    struct remote *source;
    struct slice bytes;
    size_t sent;
};

static size_t upload_read(void *data, uint8_t *bytes, size_t most)
{
    struct upload *upload = data;
    const size_t left = upload->bytes.len - upload->sent;
    const size_t len = remote_bandwidth_wait(upload->source, left < most ? left : most);
    memcpy(bytes, upload->bytes.data + upload->sent, len);
    upload->sent += len;
    return len;
}

static bool upload_rewind(void *data)
{
    struct upload *upload = data;
    upload->sent = 0;
    return true;
}

static enum errc request_put(const struct tier_request *request, struct slice key)
{
    struct upload upload = { request->source, request->call->bytes, 0 };
    uint8_t md5[MD5_BYTES];
    S3_CALL(s3, "PUT", slice_str(request->place.bucket), key);
    digest_once(DIGEST_MD5, upload.bytes.data, upload.bytes.len, md5);
    s3_call_md5(&s3, md5);
    s3_call_header(&s3, "Content-Type", slice_str("application/octet-stream"));
    s3.length = upload.bytes.len;
    s3.read = upload_read;
    s3.rewind = upload_rewind;
    s3.data = &upload;
    return status_of(remote_call(request->source, &s3, &request->call->error));
}

static enum errc request_delete(const struct tier_request *request, struct slice key)
{
    S3_CALL(s3, "DELETE", slice_str(request->place.bucket), key);
    const enum errc rc = remote_call(request->source, &s3, &request->call->error);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : status_of(rc);
}

/* ---- reading ---- */

static enum errc download_begin(const struct tier_request *request, struct s3_call *s3)
{
    const enum errc rc = remote_download(request->source, s3, &request->call->error);
    const bool is_lost_in_minio =
        slice_equal_str(remote_answer_code(enc_slice(&s3->answer_headers), enc_slice(&s3->answer)), "SlowDownRead");
    request->call->is_forbidden = rc == ERRC_DENIED;
    request->call->is_refused = rc == ERRC_DENIED || rc == ERRC_UNSUPPORTED || rc == ERRC_IO || is_lost_in_minio;
    return rc == ERRC_NOT_FOUND ? rc : status_of(rc);
}

static enum errc request_compare(const struct tier_request *request, struct slice key)
{
    struct tier_call *call = request->call;
    S3_CALL(s3, "GET", slice_str(request->place.bucket), key);
    enum errc rc = download_begin(request, &s3);
    struct slice left = call->bytes, piece;
    while (rc == ERRC_OK && (rc = status_of(remote_read(request->source, &piece, &call->error))) == ERRC_OK) {
        if (piece.len == 0 && left.len == 0) {
            break;
        }
        if (piece.len == 0 || piece.len > left.len || memcmp(piece.data, left.data, piece.len) != 0) {
            return error_set(&call->error, ERRC_CORRUPT, "remote '%s' returns other bytes than were written", request->place.remote);
        }
        left = slice_skip(left, piece.len);
    }
    return rc;
}

/* Sets call->size, if the answer is for a range that begins at `first`. A service may answer 200 to a range that covers everything. */
static bool size_take(struct tier_call *call, const struct s3_call *s3, uint64_t first)
{
    if (s3->status != 206) {
        return first == 0 && remote_answer_number(s3_call_answer_header(s3, "Content-Length"), &call->size);
    }
    char start[RANGE_TEXT_BYTES];
    const size_t start_len = (size_t)snprintf(start, sizeof(start), "bytes %llu-", (unsigned long long)first);
    const struct slice range = s3_call_answer_header(s3, "Content-Range");
    const uint8_t *slash = range.len > start_len ? memchr(range.data, '/', range.len) : NULL;
    return slash != NULL && memcmp(range.data, start, start_len) == 0 &&
           remote_answer_number(slice_skip(range, (size_t)(slash + 1 - range.data)), &call->size);
}

static enum errc body_take(const struct tier_request *request, uint8_t *target, uint64_t length)
{
    for (uint64_t at = 0;;) {
        struct slice piece;
        const enum errc rc = remote_read(request->source, &piece, &request->call->error);
        if (rc != ERRC_OK || (piece.len == 0 && at == length)) {
            return status_of(rc);
        }
        if (piece.len == 0 || piece.len > length - at) {
            return error_set(&request->call->error, ERRC_UNAVAILABLE, "remote '%s' answers with another length", request->place.remote);
        }
        memcpy(target + at, piece.data, piece.len);
        at += piece.len;
    }
}

static enum errc range_get(const struct tier_request *request, struct slice key, uint64_t first, uint64_t length, uint8_t *target)
{
    struct tier_call *call = request->call;
    char range[RANGE_TEXT_BYTES];
    S3_CALL(s3, "GET", slice_str(request->place.bucket), key);
    (void)snprintf(range, sizeof(range), "bytes=%llu-%llu", (unsigned long long)first, (unsigned long long)(first + length - 1));
    s3_call_header(&s3, "Range", slice_str(range));
    const enum errc rc = download_begin(request, &s3);
    if (rc != ERRC_OK) {
        return s3.status == 416 ? ERRC_CORRUPT : rc;
    }
    if (!size_take(call, &s3, first)) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "remote '%s' answers with another range", request->place.remote);
    }
    if (call->size < first + length) {
        return error_set(&call->error, ERRC_CORRUPT, "remote '%s' has only %llu bytes of the bundle", request->place.remote,
                         (unsigned long long)call->size);
    }
    return body_take(request, target, length);
}

/* Not a HEAD, whose 404 would not tell a missing bundle from a missing bucket. */
static enum errc request_stat(const struct tier_request *request, struct slice key)
{
    uint8_t byte;
    request->call->size = 0;
    const enum errc rc = range_get(request, key, 0, 1, &byte);
    return rc == ERRC_CORRUPT ? ERRC_OK : rc;
}

/* ---- listing ---- */

/* Other keys are ignored. Ids only ascend, so that a listing ends even if the remote repeats itself. */
static void page_take(const struct tier_call *call, struct slice folder, const struct remote_page *listed)
{
    struct tier_page *page = call->page;
    struct extent_id last = call->bundle, id;
    for (uint32_t i = 0; i < listed->count && page->count < TIER_LIST_ROWS_MAX; i++) {
        const struct slice key = listed->entries[i].key;
        if (key.len == folder.len + ID_DIGITS && memcmp(key.data, folder.data, folder.len) == 0 &&
            id_from_hex((const char *)key.data + folder.len, ID_DIGITS, id.bytes) && memcmp(id.bytes, last.bytes, ID_BYTES) > 0) {
            page->rows[page->count++] = (struct tier_listed){ id, listed->entries[i].size };
            last = id;
        }
    }
}

static enum errc request_list(const struct tier_request *request, struct slice key)
{
    REMOTE_SCRATCH(arena);
    struct tier_call *call = request->call;
    struct remote_listing listing = { .bucket = slice_str(request->place.bucket),
                                      .prefix = slice_of(key.data, key.len - ID_DIGITS),
                                      .after_key = extent_id_is_zero(call->bundle) ? SLICE_EMPTY : key };
    call->page->count = 0;
    for (unsigned i = 0; i < FOREIGN_PAGES_MAX; i++) {
        struct remote_page listed;
        const enum errc rc = remote_list(request->source, &listing, &arena, &listed, &call->error);
        if (rc != ERRC_OK) {
            return status_of(rc);
        }
        page_take(call, listing.prefix, &listed);
        if (call->page->count > 0 || !listed.is_truncated) {
            return ERRC_OK;
        }
        listing.after_key = listed.next_key;
    }
    return error_set(&call->error, ERRC_UNAVAILABLE, "remote '%s' lists too many objects that are not bundles", request->place.remote);
}

enum errc tier_request_run(const struct tier_request *request)
{
    const struct tier_call *call = request->call;
    char text[KEY_BYTES];
    const struct slice key = key_make(request, text);
    switch (call->verb) {
    case TIER_PUT:
        return request_put(request, key);
    case TIER_COMPARE:
        return request_compare(request, key);
    case TIER_GET:
        return range_get(request, key, call->offset, call->length, call->target);
    case TIER_STAT:
        return request_stat(request, key);
    case TIER_DELETE:
        return request_delete(request, key);
    case TIER_LIST:
        return request_list(request, key);
    }
    return ERRC_INTERNAL;
}
