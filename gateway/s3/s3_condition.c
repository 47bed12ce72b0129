#include "gateway/s3/s3_condition.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "gateway/s3/s3_time.h"

#include <stdio.h>

#define CONDITION_NAME_BYTES 64

/* If-Match or If-None-Match. Several lines of it are one list (RFC 9110, 5.3). */
static bool condition_etags(const struct s3_request *request, const char *prefix, const char *name, struct slice *ret_value)
{
    char full[CONDITION_NAME_BYTES];
    struct enc list = ENC_INIT;
    (void)snprintf(full, sizeof(full), "%s%s", prefix, name); /* both ours; fits */
    bool has = s3_value_get(request, full, ret_value);
    if (!has || s3_header_count(request, full) < 2) {
        return has;
    }
    for (size_t i = 0; i < request->header_count; i++) {
        const struct s3_header *header = &request->headers[i];
        if (s3_name_equal(header->name, full)) {
            enc_raw(&list, header->value.data, header->value.len);
            enc_u8(&list, ',');
        }
    }
    *ret_value = arena_copy(request->arena, enc_slice(&list));
    ASSERT(ret_value->data != NULL); /* less than a head */
    enc_free(&list);
    return true;
}

static bool condition_date(const struct s3_request *request, const char *prefix, const char *name,
                           uint64_t *ret_ms)
{
    char full[CONDITION_NAME_BYTES];
    struct slice value;
    (void)snprintf(full, sizeof(full), "%s%s", prefix, name); /* both ours; fits */
    return s3_value_get(request, full, &value) && (s3_time_parse_http(value, ret_ms) || s3_time_parse_iso(value, ret_ms));
}

void s3_conditions_read(const struct s3_request *request, const char *prefix,
                        struct s3_conditions *ret_conditions)
{
    struct s3_conditions c = { 0 };
    c.has_if_match = condition_etags(request, prefix, "if-match", &c.if_match);
    c.has_if_none_match = condition_etags(request, prefix, "if-none-match", &c.if_none_match);
    c.has_modified_since = condition_date(request, prefix, "if-modified-since", &c.modified_since_ms);
    c.has_unmodified_since = condition_date(request, prefix, "if-unmodified-since", &c.unmodified_since_ms);
    *ret_conditions = c;
}

enum s3_error s3_condition_dates_check(const struct s3_request *request, const char *prefix, struct s3_error_info *err)
{
    static const char *const names[] = { "if-modified-since", "if-unmodified-since" };
    struct slice value;
    uint64_t ignored;
    for (size_t i = 0; i < 2; i++) {
        const char *name = arena_format(request->arena, "%s%s", prefix, names[i]);
        ASSERT(name != NULL); /* less than a head */
        if (s3_value_get(request, name, &value) && !condition_date(request, "", name, &ignored)) {
            return s3_fail_argument(err, "The date of the condition cannot be read", name, value);
        }
    }
    return S3_ERROR_NONE;
}

struct slice s3_etag_bare(struct slice text)
{
    text = s3_trim(text);
    if (text.len > 2 && text.data[0] == 'W' && text.data[1] == '/') {
        text = slice_skip(text, 2);
    }
    if (text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"') {
        text = slice_of(text.data + 1, text.len - 2);
    }
    return text;
}

bool s3_etag_matches(struct slice list, struct slice etag)
{
    list = s3_trim(list);
    if (slice_equal_str(list, "*")) {
        return true;
    }
    while (list.len > 0) {
        const uint8_t *comma = memchr(list.data, ',', list.len);
        size_t len = comma == NULL ? list.len : (size_t)(comma - list.data);
        struct slice one = s3_etag_bare(slice_of(list.data, len));
        if (one.len > 0 && slice_equal(one, etag)) {
            return true;
        }
        list = slice_skip(list, len + 1);
    }
    return false;
}

static enum s3_condition_outcome condition_failed(const char *name, const char **ret_failed)
{
    *ret_failed = name;
    return S3_CONDITION_FAILED;
}

enum s3_condition_outcome s3_condition_read(const struct s3_conditions *conditions, struct slice etag,
                                            uint64_t modified_ms, uint64_t now_ms, const char **ret_failed)
{
    uint64_t modified = modified_ms / 1000;
    if (conditions->has_if_match) {
        if (!s3_etag_matches(conditions->if_match, etag)) {
            return condition_failed("If-Match", ret_failed);
        }
    } else if (conditions->has_unmodified_since && modified > conditions->unmodified_since_ms / 1000) {
        return condition_failed("If-Unmodified-Since", ret_failed);
    }
    if (conditions->has_if_none_match) {
        if (s3_etag_matches(conditions->if_none_match, etag)) {
            *ret_failed = "If-None-Match";
            return S3_CONDITION_NOT_MODIFIED;
        }
    } else if (conditions->has_modified_since && conditions->modified_since_ms <= now_ms &&
               modified <= conditions->modified_since_ms / 1000) {
        *ret_failed = "If-Modified-Since";
        return S3_CONDITION_NOT_MODIFIED;
    }
    return S3_CONDITION_PASS;
}

enum s3_condition_outcome s3_condition_copy_source(const struct s3_conditions *conditions, struct slice etag,
                                                   uint64_t modified_ms, uint64_t now_ms,
                                                   const char **ret_failed)
{
    static const char *const names[][2] = {
        { "If-Match", "x-amz-copy-source-If-Match" },
        { "If-None-Match", "x-amz-copy-source-If-None-Match" },
        { "If-Modified-Since", "x-amz-copy-source-If-Modified-Since" },
        { "If-Unmodified-Since", "x-amz-copy-source-If-Unmodified-Since" },
    };
    const char *failed = "";
    enum s3_condition_outcome outcome = s3_condition_read(conditions, etag, modified_ms, now_ms, &failed);
    for (size_t i = 0; outcome != S3_CONDITION_PASS && i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(failed, names[i][0]) == 0) {
            *ret_failed = names[i][1];
        }
    }
    return outcome == S3_CONDITION_PASS ? S3_CONDITION_PASS : S3_CONDITION_FAILED;
}

bool s3_condition_range(const struct s3_request *request, struct slice etag, uint64_t modified_ms)
{
    struct slice value;
    uint64_t date_ms;
    if (!s3_value_get(request, "if-range", &value)) {
        return true;
    }
    if (s3_time_parse_http(value, &date_ms)) {
        return date_ms / 1000 == modified_ms / 1000;
    }
    return !slice_starts(value, slice_str("W/")) && slice_equal(s3_etag_bare(value), etag);
}

enum s3_error s3_condition_not_offered(struct s3_error_info *err, const char *header, const char *message)
{
    enum s3_error code = s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, message);
    s3_error_add(err, "Header", slice_str(header));
    return code;
}

/* "*" or one ETag, of If-Match or If-None-Match. */
static enum s3_error write_etag(const struct s3_request *request, const char *header, struct slice *ret_etag, struct s3_error_info *err)
{
    struct slice value;
    if (!condition_etags(request, "", header, &value)) {
        return S3_ERROR_NONE;
    }
    if (value.len > 0 && memchr(value.data, ',', value.len) != NULL) {
        return s3_condition_not_offered(err, header, "A condition on a write accepts only one ETag");
    }
    *ret_etag = s3_etag_bare(value);
    return ret_etag->len == 0 ? s3_fail_argument(err, "The condition is empty", header, value) : S3_ERROR_NONE;
}

enum s3_error s3_write_condition_read(const struct s3_request *request, struct s3_write_condition *ret, struct s3_error_info *err)
{
    struct s3_write_condition condition = { 0 };
    struct slice value;
    enum s3_error code = write_etag(request, "If-None-Match", &condition.if_none_match, err);
    if (code == S3_ERROR_NONE) {
        code = write_etag(request, "If-Match", &condition.if_match, err);
    }
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (condition.if_match.len > 0 && condition.if_none_match.len > 0) { /* S3-SURFACE B18 */
        return s3_condition_not_offered(err, "If-Match,If-None-Match", "If-Match and If-None-Match are not supported together on a write");
    }
    if (s3_value_get(request, "if-unmodified-since", &value) || s3_value_get(request, "if-modified-since", &value)) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "Date conditions are not supported on writes");
    }
    *ret = condition;
    return S3_ERROR_NONE;
}
