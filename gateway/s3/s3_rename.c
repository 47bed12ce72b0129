#include "gateway/s3/s3_rename.h"

#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_uri.h"

#define SOURCE "x-amz-rename-source"
#define TOKEN "x-amz-client-token"
#define TOKEN_BYTES_MAX 64

/* The '?' of a key is encoded: a bare one would name a version, and only the current one can be renamed. */
static enum s3_error source_read(const struct s3_request *request, struct slice *ret_key, struct s3_error_info *err)
{
    struct slice value = SLICE_EMPTY, key = SLICE_EMPTY;
    bool reads = s3_value_get(request, SOURCE, &value) && value.len > 0 && memchr(value.data, '?', value.len) == NULL &&
                 s3_uri_decode_arena(request->arena, value, true, &key) == ERRC_OK;
    if (reads && value.data[0] == '/') {
        size_t len = request->bucket.len;
        if (key.len < len + 2 || !slice_starts(slice_skip(key, 1), request->bucket) || key.data[len + 1] != '/') {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, "An object can be renamed only within its bucket");
        }
        key = slice_skip(key, len + 2);
    }
    if (key.len > S3_KEY_BYTES_MAX) {
        return s3_fail(err, S3_ERROR_KEY_TOO_LONG, NULL);
    }
    if (!reads || !s3_key_valid(key)) {
        return s3_fail_argument(err, "The source of a rename must be key or /bucket/key, URL-encoded", SOURCE, value);
    }
    *ret_key = key;
    return slice_equal(key, request->key) ? s3_fail(err, S3_ERROR_INVALID_REQUEST, "The source and destination of a rename must differ")
                                          : S3_ERROR_NONE;
}

enum s3_error s3_rename_read(const struct s3_request *request, struct s3_rename *ret, struct s3_error_info *err)
{
    *ret = (struct s3_rename){ SLICE_EMPTY, SLICE_EMPTY };
    if (s3_value_get(request, TOKEN, &ret->token)) {
        bool fits = ret->token.len > 0 && ret->token.len <= TOKEN_BYTES_MAX;
        for (size_t i = 0; fits && i < ret->token.len; i++) {
            fits = ret->token.data[i] >= ' ' && ret->token.data[i] <= '~';
        }
        if (!fits) {
            return s3_fail_argument(err, "A client token must have 1 to 64 printable ASCII characters", TOKEN, ret->token);
        }
    }
    return source_read(request, &ret->source, err);
}

static struct slice field_take(struct slice *list)
{
    const uint8_t *comma = list->len > 0 ? memchr(list->data, ',', list->len) : NULL;
    const struct slice field = slice_of(list->data, comma != NULL ? (size_t)(comma - list->data) : list->len);
    *list = slice_skip(*list, field.len + (comma != NULL));
    return field;
}

size_t s3_renames_parse(struct arena *arena, struct slice list, struct s3_rename_entry ret_entries[S3_RENAMES_MAX])
{
    size_t count = 0;
    for (; list.len > 0 && count < S3_RENAMES_MAX; count++) {
        struct s3_rename_entry *entry = &ret_entries[count];
        const struct slice target = field_take(&list);
        entry->source = field_take(&list);
        entry->token = field_take(&list);
        if (entry->token.len == 0 || s3_uri_decode_arena(arena, target, true, &entry->target) != ERRC_OK || entry->target.len == 0 ||
            entry->target.len > S3_KEY_BYTES_MAX || !s3_key_valid(entry->target)) {
            return 0;
        }
    }
    return list.len == 0 ? count : 0;
}
