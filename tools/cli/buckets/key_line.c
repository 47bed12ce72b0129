#include "tools/cli/buckets/key_line.h"

#include "common/base/hex.h"
#include "common/base/typed_text.h"
#include "gateway/s3/s3_request.h"

#define SCHEME     "s3://"
#define BAD_QUOTES "a quoted field is not closed, or is followed by other text"
enum { FIELD_BUCKET, FIELD_KEY, FIELD_VERSION, FIELD_COUNT };

struct field {
    struct slice text, padded;
};

struct slice key_line_bare(struct slice line, bool is_first)
{
    if (is_first) {
        line = typed_text_skip_mark(line);
    }
    line.len -= line.len > 0 && line.data[line.len - 1] == '\n';
    line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
    return line;
}

static bool is_separator(uint8_t c)
{
    return c == ',' || c == ';' || c == '\t';
}

/* A bucket's name holds no separator, so the first one in the line is the line's own. 0: there is none. */
static uint8_t separator_find(struct slice line)
{
    for (size_t i = 0; i < line.len; i++) {
        if (is_separator(line.data[i])) {
            return line.data[i];
        }
    }
    return 0;
}

bool key_line_is_filler(struct slice line)
{
    line = typed_text_trim(line);
    if (slice_starts(line, slice_str("#")) || slice_starts(line, slice_str("sep="))) {
        return true;
    }
    while (line.len > 0 && (is_separator(line.data[0]) || line.data[0] == '"')) {
        line = typed_text_trim(slice_skip(line, 1));
    }
    return line.len == 0;
}

/* Apart from "bucket", none of these titles can be the name of a bucket. */
bool key_line_is_header(struct slice line)
{
    struct key_line columns;
    struct enc copy = ENC_INIT;
    line = typed_text_trim(line);
    enc_raw(&copy, line.data, line.len);
    bool is_header =
        s3_name_equal(line, "url") || s3_name_equal(line, "uri") || s3_name_equal(line, "s3 uri") || s3_name_equal(line, "s3 url");
    if (key_line_split(copy.data, copy.len, &columns) == NULL && !columns.is_url) {
        is_header = (s3_name_equal(columns.bucket, "bucket") && s3_name_equal(columns.key, "key")) ||
                    slice_equal_str(columns.bucket, "Bucket") || slice_equal_str(columns.bucket, "BUCKET") ||
                    slice_equal_str(columns.bucket, "BucketName") || s3_name_equal(columns.bucket, "bucket name") ||
                    s3_name_equal(columns.bucket, "bucket_name");
    }
    enc_free(&copy);
    return is_header;
}

static struct slice until_separator(const uint8_t *line, size_t len, size_t at, uint8_t separator)
{
    const uint8_t *end = memchr(line + at, separator, len - at);
    return slice_of(line + at, end != NULL ? (size_t)(end - line) - at : len - at);
}

/* Removes the quotes in place, and moves *at past the separator. */
static bool field_take(uint8_t *line, size_t len, uint8_t separator, size_t *at, struct field *ret)
{
    ret->padded = until_separator(line, len, *at, separator);
    ret->text = typed_text_trim(ret->padded);
    if (!slice_starts(ret->text, slice_str("\""))) {
        *at += ret->padded.len + 1;
        return true;
    }
    size_t to = *at;
    for (size_t from = (size_t)(ret->text.data - line) + 1; from < len; from++) {
        if (line[from] == '"' && (from + 1 == len || line[from + 1] != '"')) {
            const struct slice rest = until_separator(line, len, from + 1, separator);
            ret->text = ret->padded = slice_of(line + *at, to - *at);
            *at = from + rest.len + 2;
            return typed_text_trim(rest).len == 0;
        }
        from += line[from] == '"';
        line[to++] = line[from];
    }
    return false;
}

static const char *url_split(uint8_t *line, size_t len, struct key_line *ret)
{
    struct field url;
    size_t at = 0;
    if (!field_take(line, len, '\n', &at, &url)) {
        return BAD_QUOTES;
    }
    const struct slice bucket = until_separator(url.text.data, url.text.len, strlen(SCHEME), '/');
    const struct slice key = slice_skip(url.text, strlen(SCHEME) + bucket.len + 1);
    if (bucket.len == 0 || key.len == 0 || separator_find(bucket) != 0) {
        return "a URL must have the form s3://BUCKET/KEY";
    }
    *ret = (struct key_line){
        .bucket = bucket, .key = key, .padded_key = slice_skip(url.padded, (size_t)(key.data - url.padded.data)), .is_url = true
    };
    return NULL;
}

const char *key_line_split(uint8_t *line, size_t len, struct key_line *ret)
{
    const struct slice text = typed_text_trim(slice_of(line, len));
    if (slice_starts(text, slice_str(SCHEME)) || slice_starts(text, slice_str("\"" SCHEME))) {
        return url_split(line, len, ret);
    }
    const uint8_t separator = separator_find(text);
    struct field fields[FIELD_COUNT] = { 0 };
    size_t at = 0;
    for (unsigned i = 0; separator != 0 && i < FIELD_COUNT && at < len; i++) {
        if (!field_take(line, len, separator, &at, &fields[i])) {
            return BAD_QUOTES;
        }
    }
    if (fields[FIELD_BUCKET].text.len == 0 || fields[FIELD_KEY].text.len == 0) {
        return "expected BUCKET,KEY[,VERSION] with commas, semicolons or tabs, or s3://BUCKET/KEY (a file of keys alone needs --bucket)";
    }
    *ret = (struct key_line){ .bucket = fields[FIELD_BUCKET].text,
                              .key = fields[FIELD_KEY].text,
                              .version = fields[FIELD_VERSION].text,
                              .padded_key = fields[FIELD_KEY].padded };
    return NULL;
}

bool key_line_decode(struct slice key, uint8_t plus, struct enc *out)
{
    for (size_t i = 0; i < key.len; i++) {
        uint8_t byte = key.data[i] == '+' ? plus : key.data[i];
        if (key.data[i] == '%') {
            if (i + 2 >= key.len || !hex_decode((const char *)key.data + i + 1, 2, &byte)) {
                return false;
            }
            i += 2;
        }
        enc_u8(out, byte);
    }
    return true;
}

const char *key_line_parse(uint8_t *line, size_t len, struct key_line *ret)
{
    const char *wrong = key_line_split(line, len, ret);
    if (wrong != NULL) {
        return wrong;
    }
    struct enc key = ENC_INIT;
    const bool is_encoded = key_line_decode(ret->key, ' ', &key) && key.len > 0;
    if (is_encoded) {
        ret->key = ret->padded_key = slice_of(memcpy(line + (ret->key.data - line), key.data, key.len), key.len);
    }
    enc_free(&key);
    return is_encoded ? NULL : "the key is not URL-encoded: a % must be written as %25";
}
