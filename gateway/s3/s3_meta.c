#include "gateway/s3/s3_meta.h"

#include "common/base/base64.h"
#include "common/base/hex.h"
#include "gateway/s3/s3_uri.h"

#define META_PREFIX "x-amz-meta-"
#define META_COUNT_MAX 1024
#define META_WORD_BYTES 42 /* of text in one encoded word of base64: 75 characters is RFC 2047's limit */
#define META_Q_WORD_MAX 63 /* characters of Q in one: the same limit */
#define META_Q_CHARACTER_MAX 12 /* of one character: four bytes */

static bool meta_decode_q(struct slice text, uint8_t *out, size_t *len)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '=') {
            int high = text.len - i > 2 ? hex_digit((char)text.data[i + 1]) : -1;
            int low = text.len - i > 2 ? hex_digit((char)text.data[i + 2]) : -1;
            if (high < 0 || low < 0) {
                return false;
            }
            c = (uint8_t)(high << 4 | low);
            i += 2;
        } else if (c == '_') {
            c = ' ';
        }
        out[(*len)++] = c;
    }
    return true;
}

static int meta_b_digit(uint8_t c)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *at = c != 0 ? strchr(digits, c) : NULL;
    return at != NULL ? (int)(at - digits) : -1;
}

/* As far as it goes: what is no base64 ends it (S3-SURFACE E15). */
static void meta_decode_b(struct slice text, uint8_t *out, size_t *len)
{
    uint32_t bits = 0;
    unsigned count = 0;
    for (size_t i = 0; i < text.len && meta_b_digit(text.data[i]) >= 0; i++) {
        bits = bits << 6 | (uint32_t)meta_b_digit(text.data[i]);
        count += 6;
        if (count >= 8) {
            count -= 8;
            out[(*len)++] = (uint8_t)(bits >> count);
        }
    }
}

/* One "=?UTF-8?B?...?=" at the start of *text; advances it and appends to out. */
static bool meta_decode_word(struct slice *text, uint8_t *out, size_t *len)
{
    if (!s3_name_starts(*text, "=?UTF-8?") || text->len < 12 || text->data[9] != '?') {
        return false;
    }
    uint8_t encoding = (uint8_t)(text->data[8] | 32);
    struct slice rest = slice_skip(*text, 10);
    const uint8_t *end = memmem(rest.data, rest.len, "?=", 2);
    if (end == NULL) {
        return false;
    }
    struct slice body = slice_of(rest.data, (size_t)(end - rest.data));
    *text = slice_skip(rest, body.len + 2);
    if (encoding == 'q') {
        return meta_decode_q(body, out, len);
    }
    if (encoding == 'b') {
        const size_t before = *len;
        meta_decode_b(body, out, len);
        return *len > before || body.len == 0; /* a word of which nothing can be decoded is kept as text */
    }
    return false;
}

/* A value that is a sequence of encoded words becomes their text; any other stays as it is. */
bool s3_meta_decode(struct arena *arena, struct slice value, struct slice *ret_value)
{
    *ret_value = value;
    if (!s3_name_starts(value, "=?UTF-8?")) {
        return true;
    }
    uint8_t *out = arena_alloc(arena, value.len + 1); /* decoding never grows */
    size_t len = 0;
    if (out == NULL) {
        return false;
    }
    for (struct slice rest = value; rest.len > 0; rest = s3_trim(rest)) {
        if (!meta_decode_word(&rest, out, &len)) {
            return true;
        }
    }
    if (s3_utf8_valid(slice_of(out, len))) {
        *ret_value = slice_of(out, len);
    }
    return true;
}

static enum s3_error meta_too_large(struct s3_error_info *err)
{
    return s3_fail(err, S3_ERROR_METADATA_TOO_LARGE, NULL);
}

static enum s3_error meta_join(struct arena *arena, struct s3_meta *meta, struct slice more,
                               struct s3_error_info *err)
{
    uint8_t *joined = arena_alloc(arena, meta->value.len + more.len + 1);
    if (joined == NULL) {
        return meta_too_large(err);
    }
    if (meta->value.len > 0) {
        memcpy(joined, meta->value.data, meta->value.len);
    }
    joined[meta->value.len] = ',';
    if (more.len > 0) {
        memcpy(joined + meta->value.len + 1, more.data, more.len);
    }
    meta->value = slice_of(joined, meta->value.len + 1 + more.len);
    return S3_ERROR_NONE;
}

/* Inserts in name order, or joins with the entry of the same name. */
static enum s3_error meta_insert(struct arena *arena, struct s3_object_headers *headers, struct slice name,
                                 struct slice value, struct s3_error_info *err)
{
    size_t at = headers->meta_count;
    while (at > 0 && slice_compare(name, headers->meta[at - 1].name) < 0) {
        at--;
    }
    if (at > 0 && slice_equal(name, headers->meta[at - 1].name)) {
        return meta_join(arena, &headers->meta[at - 1], value, err);
    }
    if (headers->meta_count == META_COUNT_MAX) {
        return meta_too_large(err);
    }
    memmove(headers->meta + at + 1, headers->meta + at, (headers->meta_count - at) * sizeof(headers->meta[0]));
    headers->meta[at] = (struct s3_meta){ name, value };
    headers->meta_count++;
    return S3_ERROR_NONE;
}

/* A parameter of a presigned request can hold any byte; what comes as a header must be able to leave as one. */
static bool meta_name_valid(struct slice name)
{
    static const char others[] = "!#$%&'*+-.^_`|~";
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool is_word = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
        if (!is_word && (c == 0 || strchr(others, c) == NULL)) {
            return false;
        }
    }
    return name.len > 0;
}

static bool meta_is_header(const struct s3_request *request, struct slice name)
{
    return s3_name_starts(name, META_PREFIX) || (request->takes_minio_meta && s3_name_starts(name, S3_MINIO_META_PREFIX));
}

static enum s3_error meta_add(const struct s3_request *request, struct s3_object_headers *headers, struct slice header, struct slice value,
                              struct s3_error_info *err)
{
    const bool is_minio = s3_name_starts(header, S3_MINIO_META_PREFIX);
    const bool decodes = request->operation != S3_OPERATION_POST_OBJECT && !request->keeps_encoded_words;
    const struct slice name = slice_skip(header, strlen(is_minio ? S3_MINIO_META_PREFIX : META_PREFIX));
    if (!meta_name_valid(name)) {
        return s3_fail_argument(err, "The name of a metadata header is not valid", "x-amz-meta", name);
    }
    char *lower = is_minio ? arena_format(request->arena, S3_MINIO_META_STORED_PREFIX "%.*s", (int)name.len, (const char *)name.data)
                           : arena_strndup(request->arena, name.data, name.len);
    if (lower == NULL || (decodes && !s3_meta_decode(request->arena, value, &value))) {
        return meta_too_large(err);
    }
    for (size_t i = 0; lower[i] != '\0'; i++) {
        lower[i] = lower[i] >= 'A' && lower[i] <= 'Z' ? (char)(lower[i] + 32) : lower[i];
    }
    if (!s3_utf8_valid(value)) {
        return s3_fail_argument(err, "A metadata header is not valid UTF-8", "x-amz-meta", value);
    }
    return meta_insert(request->arena, headers, slice_str(lower), value, err);
}

static size_t meta_count_most(const struct s3_request *request)
{
    size_t count = 0;
    struct slice name;
    struct slice value;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        count += meta_is_header(request, name);
    }
    return count;
}

enum s3_error s3_meta_read(const struct s3_request *request, struct s3_object_headers *headers,
                           struct s3_error_info *err)
{
    size_t most = meta_count_most(request);
    headers->meta_count = 0;
    headers->meta = most > META_COUNT_MAX ? NULL : arena_zalloc(request->arena, (most + 1) * sizeof(headers->meta[0]));
    if (headers->meta == NULL) {
        return meta_too_large(err);
    }
    struct slice name;
    struct slice value;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        if (!meta_is_header(request, name)) {
            continue;
        }
        enum s3_error code = meta_add(request, headers, name, value, err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
    }
    size_t bytes = 0;
    for (size_t i = 0; i < headers->meta_count; i++) {
        bytes += headers->meta[i].name.len + headers->meta[i].value.len;
    }
    if (bytes <= S3_METADATA_BYTES_MAX) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = meta_too_large(err);
    s3_error_add_number(err, request->arena, "Size", bytes);
    s3_error_add_number(err, request->arena, "MaxSizeAllowed", S3_METADATA_BYTES_MAX);
    return code;
}

/* ---- the way out ---- */

/* Length of a piece of at most META_WORD_BYTES that ends between characters. */
static size_t meta_word_cut(struct slice text)
{
    size_t len = text.len < META_WORD_BYTES ? text.len : META_WORD_BYTES;
    while (len < text.len && len + 3 > META_WORD_BYTES && (text.data[len] & 0xc0) == 0x80) {
        len--;
    }
    return len;
}

/* What Q writes for a byte; returns how many characters that are. */
static size_t meta_q_byte(uint8_t c, char out[3])
{
    static const char digits[] = "0123456789ABCDEF";
    if (c > 0x20 && c < 0x7f && c != '=' && c != '?' && c != '_') {
        out[0] = (char)c;
        return 1;
    }
    if (c == ' ') {
        out[0] = '_';
        return 1;
    }
    out[0] = '=';
    out[1] = digits[c >> 4];
    out[2] = digits[c & 15];
    return 3;
}

/* Writes the text of one word, which ends between characters, and returns the length of what it holds. */
static size_t meta_word_q(struct slice text, char *out, size_t *len)
{
    size_t begin = *len;
    size_t at = 0;
    for (; at < text.len; at++) {
        bool is_first = (text.data[at] & 0xc0) != 0x80;
        if (is_first && *len - begin + META_Q_CHARACTER_MAX > META_Q_WORD_MAX) {
            break;
        }
        *len += meta_q_byte(text.data[at], out + *len);
    }
    return at;
}

static void meta_out(char *out, size_t *len, const char *text)
{
    size_t more = strlen(text);
    memcpy(out + *len, text, more);
    *len += more;
}

/* Holds what a reader would take for an encoded word: such text is encoded itself. */
static bool meta_looks_encoded(struct slice value)
{
    return s3_name_starts(value, "=?") && memmem(value.data + 2, value.len - 2, "?=", 2) != NULL;
}

bool s3_meta_fits_header(struct slice value)
{
    for (size_t i = 0; i < value.len; i++) {
        if ((value.data[i] < 0x20 && value.data[i] != '\t') || value.data[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

/* Base64 is for what is no text: control characters, and U+FFFD, which stands for bytes that were none (S3-SURFACE E15). */
static bool meta_is_binary(struct slice value)
{
    return !s3_meta_fits_header(value) || (value.len > 2 && memmem(value.data, value.len, "\xef\xbf\xbd", 3) != NULL);
}

static bool meta_is_plain(struct slice value)
{
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] >= 0x80) {
            return false;
        }
    }
    return !meta_looks_encoded(value);
}

bool s3_meta_header_value(struct arena *arena, struct slice value, struct slice *ret_text)
{
    bool is_binary = meta_is_binary(value);
    *ret_text = value;
    if (!is_binary && meta_is_plain(value)) {
        return true;
    }
    char *out = arena_alloc(arena, value.len * 4 + 80); /* of Q: three for a byte, and 13 for each word of 52 or more */
    size_t len = 0;
    if (out == NULL) {
        return false;
    }
    for (struct slice rest = value; rest.len > 0;) {
        size_t cut = meta_word_cut(rest);
        meta_out(out, &len, len > 0 ? " =?UTF-8?" : "=?UTF-8?");
        meta_out(out, &len, is_binary ? "B?" : "Q?");
        if (is_binary) {
            len += base64_encode(rest.data, cut, out + len);
        } else {
            cut = meta_word_q(rest, out, &len);
        }
        meta_out(out, &len, "?=");
        rest = slice_skip(rest, cut);
    }
    *ret_text = slice_of(out, len);
    return true;
}
