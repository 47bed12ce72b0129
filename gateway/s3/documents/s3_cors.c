#include "gateway/s3/documents/s3_cors.h"

#include "gateway/s3/s3_request.h"

#include <strings.h>

#define HEADERS_MAX 100 /* that one preflight asks for */

/* ---- the document ---- */

static const struct s3_xml_rule cors_fields[] = {
    { .name = "ID", .max = 1, .kind = S3_XML_TEXT, .high = 255, .code = S3_ERROR_INVALID_REQUEST },
    { .name = "AllowedOrigin", .min = 1, .max = S3_XML_MANY, .kind = S3_XML_TOKEN }, /* may be empty: S3-SURFACE E33 */
    { .name = "AllowedMethod", .min = 1, .max = S3_XML_MANY, .kind = S3_XML_TOKEN },
    { .name = "AllowedHeader", .max = S3_XML_MANY, .kind = S3_XML_TOKEN, .low = 1 },
    { .name = "ExposeHeader", .max = S3_XML_MANY, .kind = S3_XML_TOKEN, .low = 1 },
    { .name = "MaxAgeSeconds", .max = 1, .kind = S3_XML_TOKEN },
    S3_XML_RULES_END
};
static const struct s3_xml_rule cors_rules[] = {
    { .name = "CORSRule", .min = 1, .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = cors_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule cors_rule = { .name = "CORSConfiguration", .children = cors_rules };

static size_t count_stars(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += text.data[i] == '*';
    }
    return count;
}

static enum s3_error stars_check(const struct s3_xml_node *rule, const char *name, size_t max, const char *message,
                                 struct s3_error_info *err)
{
    for (const struct s3_xml_node *value = s3_xml_child(rule, name); value != NULL; value = s3_xml_again(value)) {
        if (count_stars(value->text) > max) {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, message);
        }
    }
    return S3_ERROR_NONE;
}

bool s3_cors_method_valid(struct slice method)
{
    static const char *const methods[] = { "GET", "PUT", "POST", "DELETE", "HEAD" };
    bool is_valid = false;
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        is_valid = is_valid || slice_equal_str(method, methods[i]);
    }
    return is_valid;
}

static enum s3_error methods_check(struct arena *arena, const struct s3_xml_node *rule, struct s3_error_info *err)
{
    for (const struct s3_xml_node *value = s3_xml_child(rule, "AllowedMethod"); value != NULL; value = s3_xml_again(value)) {
        if (!s3_cors_method_valid(value->text)) {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                           arena_format(arena, "A CORS configuration cannot allow this HTTP method: %.*s", (int)value->text.len,
                                        (const char *)value->text.data));
        }
    }
    return S3_ERROR_NONE;
}

/* A number of 32 bits. A negative one is taken and sent on, as by AWS: browsers keep nothing then (S3-SURFACE B4). */
static enum s3_error max_age_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *value = s3_xml_child(rule, "MaxAgeSeconds");
    struct slice digits = value != NULL ? value->text : slice_str("0");
    int64_t seconds = 0;
    digits = slice_starts(digits, slice_str("-")) ? slice_skip(digits, 1) : digits;
    bool is_number = digits.len > 0;
    for (size_t i = 0; i < digits.len && is_number; i++) {
        is_number = digits.data[i] >= '0' && digits.data[i] <= '9';
        seconds = seconds * 10 + (digits.data[i] - '0');
        is_number = is_number && seconds <= INT32_MAX;
    }
    return is_number ? S3_ERROR_NONE : s3_fail_xml(err, "<MaxAgeSeconds> is '%.*s', which is not a 32-bit integer", S3_SHOWN(value->text));
}

static enum s3_error cors_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    if (s3_xml_count(root, "CORSRule") > S3_CORS_RULES_MAX) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "A CORS configuration can have at most 100 rules");
    }
    enum s3_error code = S3_ERROR_NONE;
    for (const struct s3_xml_node *rule = root->child; rule != NULL && code == S3_ERROR_NONE; rule = rule->next) {
        code = stars_check(rule, "AllowedOrigin", 1, "An AllowedOrigin can have one wildcard at most", err);
        if (code == S3_ERROR_NONE) {
            code = stars_check(rule, "AllowedHeader", 1, "An AllowedHeader can have one wildcard at most", err);
        }
        if (code == S3_ERROR_NONE) {
            code = stars_check(rule, "ExposeHeader", 0, "An ExposeHeader cannot contain a wildcard", err);
        }
        if (code == S3_ERROR_NONE) {
            code = methods_check(arena, rule, err);
        }
        if (code == S3_ERROR_NONE) {
            code = max_age_check(rule, err);
        }
    }
    return code;
}

/* RFC 9110 5.6.2: a token, here one of at least a character. */
bool s3_cors_header_valid(struct slice name)
{
    bool is_valid = name.len > 0;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool is_word = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
        is_valid = is_valid && c != 0 && (is_word || strchr("!#$%&'*+-.^_`|~", c) != NULL);
    }
    return is_valid;
}

static enum s3_error names_check(struct arena *arena, const struct s3_xml_node *rule, const char *element, struct s3_error_info *err)
{
    for (const struct s3_xml_node *value = s3_xml_child(rule, element); value != NULL; value = s3_xml_again(value)) {
        if (!s3_cors_header_valid(value->text)) {
            return s3_fail(
                err, S3_ERROR_INVALID_REQUEST,
                arena_format(arena, "%s is not a valid header name: %.*s", element, (int)value->text.len, (const char *)value->text.data));
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error cors_check_new(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    enum s3_error code = S3_ERROR_NONE;
    for (const struct s3_xml_node *rule = root->child; rule != NULL && code == S3_ERROR_NONE; rule = rule->next) {
        code = names_check(arena, rule, "AllowedHeader", err);
        code = code == S3_ERROR_NONE ? names_check(arena, rule, "ExposeHeader", err) : code;
    }
    return code;
}

const struct s3_document s3_document_cors = { &cors_rule, cors_check, cors_check_new };

/* ---- requests ---- */

static bool part_equal(const uint8_t *a, const uint8_t *b, size_t len, bool any_case)
{
    return len == 0 || (any_case ? strncasecmp((const char *)a, (const char *)b, len) : memcmp(a, b, len)) == 0;
}

/* pattern: text with at most one '*' */
static bool pattern_fits(struct slice pattern, struct slice text, bool any_case)
{
    const uint8_t *star = pattern.len > 0 ? memchr(pattern.data, '*', pattern.len) : NULL;
    if (star == NULL) {
        return pattern.len == text.len && part_equal(pattern.data, text.data, text.len, any_case);
    }
    size_t before = (size_t)(star - pattern.data);
    size_t after = pattern.len - before - 1;
    return text.len >= before + after && part_equal(pattern.data, text.data, before, any_case) &&
           part_equal(star + 1, text.data + text.len - after, after, any_case);
}

static const struct s3_xml_node *fitting(const struct s3_xml_node *rule, const char *name, struct slice text, bool any_case)
{
    const struct s3_xml_node *value = s3_xml_child(rule, name);
    while (value != NULL && !pattern_fits(value->text, text, any_case)) {
        value = s3_xml_again(value);
    }
    return value;
}

/* More names than HEADERS_MAX are no browser's: nobody may have them compared with every value of a long configuration. */
static bool headers_fit(const struct s3_xml_node *rule, struct slice headers)
{
    for (unsigned count = 0; headers.len > 0; count++) {
        const uint8_t *comma = memchr(headers.data, ',', headers.len);
        size_t len = comma != NULL ? (size_t)(comma - headers.data) : headers.len;
        struct slice name = s3_trim(slice_of(headers.data, len));
        if (count == HEADERS_MAX || (name.len > 0 && fitting(rule, "AllowedHeader", name, true) == NULL)) {
            return false;
        }
        headers = slice_skip(headers, len + 1);
    }
    return true;
}

static struct slice join(struct arena *arena, const struct s3_xml_node *rule, const char *name)
{
    struct enc text = ENC_INIT;
    for (const struct s3_xml_node *value = s3_xml_child(rule, name); value != NULL; value = s3_xml_again(value)) {
        enc_raw(&text, ", ", text.len > 0 ? 2 : 0);
        enc_raw(&text, value->text.data, value->text.len);
    }
    struct slice copy = arena_copy(arena, enc_slice(&text));
    enc_free(&text);
    return copy.data != NULL ? copy : SLICE_EMPTY;
}

bool s3_cors_allows(struct arena *arena, const struct s3_xml_node *configuration, const struct s3_cors_request *request,
                    struct s3_cors_answer *ret)
{
    for (const struct s3_xml_node *rule = s3_xml_child(configuration, "CORSRule"); rule != NULL; rule = s3_xml_again(rule)) {
        const struct s3_xml_node *origin = fitting(rule, "AllowedOrigin", request->origin, false);
        if (origin == NULL || fitting(rule, "AllowedMethod", request->method, false) == NULL ||
            !headers_fit(rule, request->headers)) {
            continue;
        }
        *ret = (struct s3_cors_answer){
            .origin = slice_equal_str(origin->text, "*") ? origin->text : request->origin,
            .methods = join(arena, rule, "AllowedMethod"),
            .exposed = join(arena, rule, "ExposeHeader"),
            .max_age = s3_xml_child_text(rule, "MaxAgeSeconds"),
        };
        return true;
    }
    return false;
}
