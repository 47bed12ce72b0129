#include "gateway/transform/transform_head.h"

#include "common/base/assert.h"
#include "common/messages/metadata_messages.h"
#include "gateway/s3/s3_request.h"

#define FORWARDED "x-amz-fwd-header-"
#define FIELDS_MAX 100
#define NUMBER_DIGITS_MAX 18
#define CODE_BYTES_MAX 64

struct head_fields {
    size_t count;
    struct s3_header all[FIELDS_MAX];
};

/* A function describes its body. Cookies, redirects and CORS are not its business: the answer comes from the store's origin. */
static const char *const passed[] = { "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type",
                                      "ETag", "Expires", "Last-Modified" };
static const char *const passed_families[] = { "x-amz-meta-", "x-amz-checksum-" };

static enum s3_error invalid(struct s3_error_info *err, const char *message)
{
    return s3_fail(err, S3_ERROR_LAMBDA_INVALID_RESPONSE, message);
}

static bool is_made_of(struct slice text, const char *bytes)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '\0' || strchr(bytes, text.data[i]) == NULL) {
            return false;
        }
    }
    return text.len > 0;
}

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool number_read(struct slice text, uint64_t *ret_number)
{
    if (text.len > NUMBER_DIGITS_MAX || !is_made_of(text, DIGITS)) {
        return false;
    }
    *ret_number = 0;
    for (size_t i = 0; i < text.len; i++) {
        *ret_number = *ret_number * 10 + (uint64_t)(text.data[i] - '0');
    }
    return true;
}

/* RFC 9110, 5.1 and 5.5. A folded line has no name. */
static bool field_read(struct slice line, struct s3_header *ret)
{
    const uint8_t *colon = line.len > 0 ? memchr(line.data, ':', line.len) : NULL;
    ret->name = slice_of(line.data, colon != NULL ? (size_t)(colon - line.data) : 0);
    ret->value = s3_trim(slice_skip(line, ret->name.len + 1));
    for (size_t i = 0; i < ret->value.len; i++) {
        if (ret->value.data[i] == 0x7f || (ret->value.data[i] < ' ' && ret->value.data[i] != '\t')) {
            return false;
        }
    }
    return is_made_of(ret->name, LETTERS DIGITS "!#$%&'*+-.^_`|~");
}

static bool head_split(struct slice lines, struct head_fields *ret)
{
    for (ret->count = 0; lines.len > 0; ret->count++) {
        const uint8_t *end = memchr(lines.data, '\n', lines.len);
        struct slice line = slice_of(lines.data, end != NULL ? (size_t)(end - lines.data) : lines.len);
        lines = slice_skip(slice_skip(lines, line.len), 1); /* in one step, gcc 14 warns of a length of SIZE_MAX */
        line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
        if (ret->count == FIELDS_MAX || !field_read(line, &ret->all[ret->count])) {
            return false;
        }
    }
    return true;
}

/* Returns how many there are; *ret_value is the last one. */
static unsigned field_find(const struct head_fields *fields, const char *name, struct slice *ret_value)
{
    unsigned count = 0;
    *ret_value = SLICE_EMPTY;
    for (size_t i = 0; i < fields->count; i++) {
        if (s3_name_equal(fields->all[i].name, name)) {
            *ret_value = fields->all[i].value;
            count++;
        }
    }
    return count;
}

/* ---- what it says of the request ---- */

static enum s3_error forwarded_judge(const struct head_fields *fields, struct arena *arena, struct s3_error_info *err)
{
    struct slice text, code, message;
    uint64_t status = 200;
    unsigned statuses = field_find(fields, "x-amz-fwd-status", &text);
    bool has_code = field_find(fields, "x-amz-fwd-error-code", &code) > 0;
    bool has_message = field_find(fields, "x-amz-fwd-error-message", &message) > 0;
    if (statuses > 1 || (statuses == 1 && !number_read(text, &status)) || (status != 200 && (status < 400 || status > 599))) {
        return invalid(err, "The function's x-amz-fwd-status is neither 200 nor from 400 to 599.");
    }
    if (status == 200) {
        return has_code || has_message ? invalid(err, "The function names an error without an x-amz-fwd-status of 400 or more.")
                                       : S3_ERROR_NONE;
    }
    if (has_code && (code.len > CODE_BYTES_MAX || !is_made_of(code, LETTERS DIGITS "."))) {
        return invalid(err, "The function's x-amz-fwd-error-code is not a word of up to 64 letters and digits.");
    }
    (void)s3_fail(err, S3_ERROR_LAMBDA_RUNTIME_ERROR,
                  message.len > 0 ? arena_strndup(arena, message.data, message.len) : "The function refused the request.");
    err->given_status = (unsigned)status;
    err->given_code = has_code ? arena_strndup(arena, code.data, code.len) : NULL;
    return err->code;
}

static enum s3_error status_judge(unsigned status, struct arena *arena, struct s3_error_info *err)
{
    if (status == 200) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = status < 400 ? S3_ERROR_LAMBDA_INVALID_RESPONSE
        : status == 401 || status == 403 ? S3_ERROR_LAMBDA_PERMISSION_ERROR
        : status == 404 ? S3_ERROR_LAMBDA_NOT_FOUND
        : status == 429 || status == 503 ? S3_ERROR_SLOW_DOWN : S3_ERROR_LAMBDA_RUNTIME_ERROR;
    return s3_fail(
        err, code,
        arena_format(arena, "The function returned HTTP %u%s.", status, status / 100 == 3 ? ", and redirects are not followed" : ""));
}

/* ---- what it says of its body ---- */

/* One that ends with its connection looks the same whether it is whole or not. */
static enum s3_error length_read(const struct head_fields *fields, uint64_t *ret_length, struct s3_error_info *err)
{
    struct slice length, coding;
    unsigned ways = field_find(fields, "Content-Length", &length) + field_find(fields, "Transfer-Encoding", &coding);
    *ret_length = TRANSFORM_LENGTH_UNKNOWN;
    return ways == 1 && (s3_name_equal(coding, "chunked") || number_read(length, ret_length))
               ? S3_ERROR_NONE
               : invalid(err, "The function's response needs either a Content-Length or Transfer-Encoding: chunked.");
}

/* As the client gets it; empty: he does not. */
static struct slice name_passed(struct slice name)
{
    name = s3_name_starts(name, FORWARDED) ? slice_skip(name, strlen(FORWARDED)) : name;
    for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++) {
        if (s3_name_equal(name, passed[i])) {
            return slice_str(passed[i]);
        }
    }
    return s3_name_starts(name, passed_families[0]) || s3_name_starts(name, passed_families[1]) ? name : SLICE_EMPTY;
}

static bool is_forwarded(const struct head_fields *fields, struct slice name)
{
    for (size_t i = 0; i < fields->count; i++) {
        if (s3_name_starts(fields->all[i].name, FORWARDED) && s3_names_equal(slice_skip(fields->all[i].name, strlen(FORWARDED)), name)) {
            return true;
        }
    }
    return false;
}

static struct slice headers_gather(const struct head_fields *fields, struct arena *arena)
{
    struct enc pairs = ENC_INIT;
    for (size_t i = 0; i < fields->count; i++) {
        struct slice name = name_passed(fields->all[i].name);
        if (name.len > 0 && !is_forwarded(fields, fields->all[i].name)) {
            meta_pairs_append(&pairs, name, fields->all[i].value);
        }
    }
    struct slice kept = arena_copy(arena, enc_slice(&pairs));
    ASSERT(IMPLIES(pairs.len > 0, kept.data != NULL));
    enc_free(&pairs);
    return kept;
}

enum s3_error transform_head_read(unsigned status, struct slice lines, struct arena *arena, struct transform_head *ret,
                                  struct s3_error_info *err)
{
    struct head_fields fields;
    ASSERT(lines.len <= TRANSFORM_HEAD_BYTES_MAX);
    if (!head_split(lines, &fields)) {
        return invalid(err, "The function's response has a malformed header, or more than 100 headers.");
    }
    if (forwarded_judge(&fields, arena, err) != S3_ERROR_NONE || status_judge(status, arena, err) != S3_ERROR_NONE ||
        length_read(&fields, &ret->length, err) != S3_ERROR_NONE) {
        return err->code;
    }
    ret->headers = headers_gather(&fields, arena);
    return S3_ERROR_NONE;
}
