#include "gateway/s3/s3_tag_header.h"

#include "gateway/s3/s3_uri.h"

static const char header_name[] = "x-amz-tagging";

static bool has_twice(const struct s3_param *params, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        for (size_t j = 0; j < i; j++) {
            if (slice_equal(params[i].name, params[j].name)) {
                return true;
            }
        }
    }
    return false;
}

/* As in "a=1,b=2". No tag may contain a comma. */
static bool separates_with_comma(struct slice text)
{
    bool is_in_value = false, has_comma = false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '&') {
            is_in_value = has_comma = false;
        } else if (text.data[i] == '=' && has_comma) {
            return true;
        }
        is_in_value = is_in_value || text.data[i] == '=';
        has_comma = has_comma || (is_in_value && text.data[i] == ',');
    }
    return false;
}

enum s3_error s3_tag_header_read(const struct s3_request *request, struct s3_tag **ret, size_t *ret_count, struct s3_error_info *err)
{
    struct slice text = SLICE_EMPTY;
    struct s3_param *params;
    size_t count;
    *ret = NULL;
    *ret_count = 0;
    if (!s3_value_get(request, header_name, &text) || text.len == 0) {
        return S3_ERROR_NONE;
    }
    if (slice_equal_str(text, "=") || separates_with_comma(text) || s3_query_parse(request->arena, text, &params, &count) != ERRC_OK ||
        has_twice(params, count)) {
        return s3_fail_argument(err, "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters "
                                     "without tag name duplicates.", header_name, text);
    }
    struct s3_tag *tags = arena_alloc(request->arena, (count + 1) * sizeof(*tags));
    if (tags == NULL) {
        return s3_fail(err, S3_ERROR_REQUEST_HEADER_SECTION_TOO_LARGE, NULL);
    }
    for (size_t i = 0; i < count; i++) {
        tags[i] = (struct s3_tag){ params[i].name, params[i].value };
    }
    *ret = tags;
    *ret_count = count;
    return s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_BAD_REQUEST, err);
}

void s3_tag_header_write(struct enc *out, const struct s3_tag *tags, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        enc_raw(out, "&", i > 0 ? 1 : 0);
        s3_uri_encode(out, tags[i].key, false);
        enc_raw(out, "=", 1);
        s3_uri_encode(out, tags[i].value, false);
    }
}
