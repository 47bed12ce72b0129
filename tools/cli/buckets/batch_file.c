#include "tools/cli/buckets/batch_file.h"

#include "common/base/typed_text.h"
#include "common/io/text_input.h"
#include "gateway/s3/s3_error.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_uri.h"

#include <errno.h>
#include <stdlib.h>

/* One writer made the whole list, so this many keys show how it writes a '+' or a URL. */
#define LOOKUPS_MAX 1000

struct reading {
    const struct batch_file *file;
    struct batch_list *list;
    unsigned long line_number;
    bool has_rows;
    unsigned url_lookups;
    struct enc key, other_key; /* two readings of the current line */

    /* What shows whether a '+' is a space. It is judged at the end, because any line may settle it. */
    bool has_escaped_plus, has_raw_space, literal_may_exist;
    unsigned plus_lookups;
    struct error plus_doubt;
};

/* OK, NOT_FOUND, or why the store does not tell. */
static enum errc object_find(const struct reading *r, const struct key_line *line, struct slice key)
{
    struct enc target = ENC_INIT;
    json_t *answer = NULL;
    enc_format(&target, "/admin/v1/explain?limit=1&bucket=");
    s3_uri_encode(&target, line->bucket, false);
    enc_format(&target, "&key=");
    s3_uri_encode(&target, key, false);
    if (line->version.len > 0) {
        enc_format(&target, "&version-id=");
        s3_uri_encode(&target, line->version, false);
    }
    enc_u8(&target, 0);
    const enum errc rc = admin_request(r->list->options, "GET", (const char *)target.data, NULL, &answer, NULL);
    json_decref(answer);
    enc_free(&target);
    return rc;
}

static bool text_has(struct slice text, const char *part)
{
    return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

static bool is_encoded(const struct reading *r, const struct key_line *line)
{
    return r->file->encoding != NULL ? strcmp(r->file->encoding, "url") == 0 : r->file->bucket == NULL && !line->is_url;
}

static bool key_read(const struct reading *r, const struct key_line *line, struct slice written, uint8_t plus, struct enc *ret_key)
{
    enc_reset(ret_key);
    if (is_encoded(r, line)) {
        return key_line_decode(written, plus, ret_key);
    }
    enc_raw(ret_key, written.data, written.len);
    return true;
}

static void plus_observe(struct reading *r, const struct key_line *line)
{
    r->has_escaped_plus |= text_has(line->key, "%2B") || text_has(line->key, "%2b");
    r->has_raw_space |= text_has(line->key, " ");
    if (!text_has(line->key, "+") || r->has_escaped_plus || r->literal_may_exist || r->plus_lookups == LOOKUPS_MAX) {
        return;
    }
    r->plus_lookups++;
    r->literal_may_exist =
        key_read(r, line, line->key, '+', &r->other_key) && object_find(r, line, enc_slice(&r->other_key)) != ERRC_NOT_FOUND;
    error_clear(&r->plus_doubt);
    (void)error_set(&r->plus_doubt, ERRC_INVALID,
                    "line %lu: a '+' may be a plus sign (add --key-encoding raw) or a space (add --key-encoding url) in '%.*s'",
                    r->line_number, S3_SHOWN(line->key));
}

static enum errc key_add(struct reading *r, struct key_line line, struct error *e)
{
    if (!key_read(r, &line, line.key, ' ', &r->key)) {
        return error_set(e, ERRC_INVALID, "the key is not URL-encoded: write a %% as %%25, or add --key-encoding raw");
    }
    if (r->file->encoding == NULL && is_encoded(r, &line)) {
        plus_observe(r, &line);
    }
    line.key = enc_slice(&r->key);
    return batch_list_add(r->list, &line, e);
}

static bool only_other_exists(const struct reading *r, const struct key_line *line, struct slice other_key)
{
    return object_find(r, line, other_key) == ERRC_OK && object_find(r, line, line->key) == ERRC_NOT_FOUND;
}

/* The key of a URL is the rest of the line. With more columns, or with escapes, the job would miss the intended object. */
static enum errc url_check(struct reading *r, const struct key_line *line, struct error *e)
{
    size_t column_len = 0;
    while (column_len < line->key.len && strchr(",;\t", line->key.data[column_len]) == NULL) {
        column_len++;
    }
    const bool has_columns = column_len < line->key.len;
    if ((!has_columns && !text_has(line->key, "%")) || r->url_lookups == LOOKUPS_MAX) {
        return ERRC_OK;
    }
    r->url_lookups++;
    if (has_columns && only_other_exists(r, line, typed_text_trim(slice_of(line->key.data, column_len)))) {
        return error_set(e, ERRC_INVALID,
                         "a URL takes the whole line: remove the other columns, or add --key-encoding raw if the key is '%.*s'",
                         S3_SHOWN(line->key));
    }
    enc_reset(&r->other_key);
    if (text_has(line->key, "%") && key_line_decode(line->key, ' ', &r->other_key) &&
        only_other_exists(r, line, enc_slice(&r->other_key))) {
        return error_set(e, ERRC_INVALID, "add --key-encoding url or raw, because an object exists only under the decoded form of '%.*s'",
                         S3_SHOWN(line->key));
    }
    return ERRC_OK;
}

static enum errc row_take(struct reading *r, uint8_t *text, size_t len, struct error *e)
{
    struct key_line line;
    if (key_line_is_filler(slice_of(text, len))) {
        return ERRC_OK;
    }
    const bool is_header = !r->has_rows && key_line_is_header(slice_of(text, len));
    r->has_rows = true;
    if (is_header) {
        return ERRC_OK;
    }
    const char *wrong = key_line_split(text, len, &line);
    if (wrong != NULL) {
        return error_set(e, ERRC_INVALID, "%s", wrong);
    }
    if (r->line_number == 1 && !line.is_url && s3_name_equal(line.bucket, "key") && s3_name_equal(line.key, "bucket")) {
        return error_set(e, ERRC_INVALID, "the columns are in the wrong order: put the bucket before the key");
    }
    if (line.is_url && r->file->encoding == NULL && url_check(r, &line, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    const enum errc rc = key_add(r, line, e);
    if (rc == ERRC_OK && line.padded_key.len != line.key.len && key_read(r, &line, line.padded_key, ' ', &r->other_key) &&
        object_find(r, &line, enc_slice(&r->other_key)) != ERRC_NOT_FOUND) {
        return error_set(e, ERRC_INVALID, "the blanks around '%.*s' may belong to the key: remove them, or put the field in double quotes",
                         S3_SHOWN(line.padded_key));
    }
    return rc;
}

/* The key that a line names if its blanks, a carriage return and s3://BUCKET/ are not meant as a part of it. */
static struct slice key_undecorated(struct slice text, const char *bucket)
{
    struct enc prefix = ENC_INIT;
    struct slice key = typed_text_trim(typed_text_take_line(&text));
    enc_format(&prefix, "s3://%s/", bucket);
    if (slice_starts(key, enc_slice(&prefix))) {
        key = slice_skip(key, prefix.len);
    }
    enc_free(&prefix);
    return key;
}

static enum errc lone_key_take(struct reading *r, struct slice text, struct error *e)
{
    const struct key_line line = { .bucket = slice_str(r->file->bucket), .key = text };
    const struct slice plain = key_undecorated(text, r->file->bucket);
    if (r->file->encoding == NULL && plain.len > 0 && plain.len != text.len && only_other_exists(r, &line, plain)) {
        return error_set(e, ERRC_INVALID,
                         "with --bucket the whole line is the key: remove blanks, s3:// and CR, or add --key-encoding raw. "
                         "'%.*s' does not exist, but '%.*s' does",
                         S3_SHOWN(text), S3_SHOWN(plain));
    }
    return key_add(r, line, e);
}

/* Takes the text up to a line feed. It holds many rows if the file's lines end with a carriage return alone. */
static enum errc text_take(struct reading *r, uint8_t *text, size_t len, struct error *e)
{
    struct slice rest = key_line_bare(slice_of(text, len), ++r->line_number == 1);
    if (memchr(text, '\0', len) != NULL) {
        return error_set(e, ERRC_INVALID, "found a zero byte: save the list as text in UTF-8 or UTF-16");
    }
    if (r->file->bucket != NULL) {
        return rest.len > 0 ? lone_key_take(r, rest, e) : ERRC_OK;
    }
    while (rest.len > 0) {
        const struct slice row = typed_text_take_line(&rest);
        const enum errc rc = row_take(r, text + (row.data - text), row.len, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        r->line_number += rest.len > 0;
    }
    return ERRC_OK;
}

enum errc batch_file_read(const struct batch_file *file, struct batch_list *list, struct error *e)
{
    struct reading r = { .file = file, .list = list };
    char *text = NULL;
    size_t capacity = 0;
    enum errc rc = ERRC_OK;
    for (ssize_t len; rc == ERRC_OK && (len = getline(&text, &capacity, file->stream)) >= 0 && !ferror(file->stream);) {
        rc = text_take(&r, (uint8_t *)text, (size_t)len, e);
    }
    const int code = errno;
    free(text);
    enc_free(&r.key);
    enc_free(&r.other_key);
    if (rc != ERRC_OK) {
        return error_wrap(e, "%s, line %lu", file->name, r.line_number);
    }
    if (ferror(file->stream)) {
        return error_set(e, ERRC_IO, "cannot read '%s': %s", file->name, text_input_cause(code));
    }
    if (r.plus_lookups > 0 && !r.has_escaped_plus && (r.literal_may_exist || r.has_raw_space)) {
        return error_set(e, ERRC_INVALID, "%s, %s", file->name, r.plus_doubt.text);
    }
    return ERRC_OK;
}
