#include "gateway/s3/documents/s3_xml_schema.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_time.h"

#define INTEGER_DIGITS_MAX 18

size_t s3_utf8_count(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += (text.data[i] & 0xc0) != 0x80;
    }
    return count;
}

static enum s3_error value_refuse(const struct s3_xml_rule *rule, struct slice text, struct s3_error_info *err)
{
    const char *subject = rule->kind == S3_XML_INTEGER ? "it" : "its length";
    if (rule->kind == S3_XML_ENUM) {
        return s3_fail_xml(err, "<%s> is '%.*s', but must be one of %s", rule->name, S3_SHOWN(text), rule->values);
    }
    if (rule->kind == S3_XML_DATE) {
        return s3_fail_xml(err, "<%s> is '%.*s', which is not an ISO 8601 date", rule->name, S3_SHOWN(text));
    }
    if (rule->high == 0) {
        return s3_fail_xml(err, "<%s> is '%.*s', but %s must be at least %llu", rule->name, S3_SHOWN(text), subject,
                           (unsigned long long)rule->low);
    }
    return s3_fail_xml(err, "<%s> is '%.*s', but %s must be from %llu to %llu", rule->name, S3_SHOWN(text), subject,
                       (unsigned long long)rule->low, (unsigned long long)rule->high);
}

static enum s3_error out_of_bounds(const struct s3_xml_rule *rule, struct slice text, struct s3_error_info *err)
{
    if (rule->code == S3_ERROR_NONE && rule->message == NULL) {
        return value_refuse(rule, text, err);
    }
    enum s3_error code = s3_fail(err, rule->code != S3_ERROR_NONE ? rule->code : S3_ERROR_MALFORMED_XML, rule->message);
    if (code == S3_ERROR_INVALID_ARGUMENT || code == S3_ERROR_INVALID_REQUEST) {
        s3_error_add(err, "ArgumentName", slice_str(rule->name));
        s3_error_add(err, "ArgumentValue", text);
    }
    return code;
}

static enum s3_error check_bounds(const struct s3_xml_rule *rule, struct slice text, uint64_t value, struct s3_error_info *err)
{
    bool fits = value >= rule->low && (rule->high == 0 || value <= rule->high);
    return fits ? S3_ERROR_NONE : out_of_bounds(rule, text, err);
}

static bool is_one_of(struct slice text, const char *values)
{
    for (const char *at = values; *at != '\0';) {
        size_t len = strcspn(at, "|");
        if (slice_equal(text, slice_of(at, len))) {
            return true;
        }
        at += len + (at[len] == '|');
    }
    return false;
}

/* Digits only, few enough for 64 bits. */
static bool parse_integer(struct slice text, uint64_t *ret)
{
    *ret = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        *ret = *ret * 10 + (uint64_t)(text.data[i] - '0');
    }
    return text.len > 0 && text.len <= INTEGER_DIGITS_MAX;
}

static enum s3_error check_integer(const struct s3_xml_node *node, const struct s3_xml_rule *rule, struct s3_error_info *err)
{
    uint64_t value;
    if (parse_integer(node->text, &value)) {
        return check_bounds(rule, node->text, value, err);
    }
    bool is_negative = node->text.len > 1 && node->text.data[0] == '-' && parse_integer(slice_skip(node->text, 1), &value);
    return is_negative
               ? out_of_bounds(rule, node->text, err)
               : s3_fail_xml(err, "<%s> is '%.*s', which is not a whole number of at most 18 digits", rule->name, S3_SHOWN(node->text));
}

static bool parse_date(struct slice text, uint64_t *ret_ms)
{
    char midnight[] = "0000-00-00T00:00:00Z";
    if (text.len != 10) {
        return s3_time_parse_iso(text, ret_ms);
    }
    memcpy(midnight, text.data, text.len);
    return s3_time_parse_iso(slice_str(midnight), ret_ms);
}

static enum s3_error check_value(struct s3_xml_node *node, const struct s3_xml_rule *rule, struct s3_error_info *err)
{
    uint64_t ignored;
    if (rule->kind == S3_XML_TEXT) {
        return check_bounds(rule, node->text, s3_utf8_count(node->text), err);
    }
    node->text = s3_xml_strip(node->text);
    switch ((enum s3_xml_kind)rule->kind) {
    case S3_XML_TOKEN:
        return check_bounds(rule, node->text, s3_utf8_count(node->text), err);
    case S3_XML_ENUM:
        return is_one_of(node->text, rule->values) ? S3_ERROR_NONE : out_of_bounds(rule, node->text, err);
    case S3_XML_INTEGER:
        return check_integer(node, rule, err);
    case S3_XML_BOOLEAN:
        if (!s3_name_equal(node->text, "true") && !s3_name_equal(node->text, "false")) {
            return s3_fail_xml(err, "<%s> is '%.*s', but must be true or false", rule->name, S3_SHOWN(node->text));
        }
        node->text = slice_str(s3_name_equal(node->text, "true") ? "true" : "false");
        return S3_ERROR_NONE;
    case S3_XML_DATE:
        return parse_date(node->text, &ignored) ? S3_ERROR_NONE : out_of_bounds(rule, node->text, err);
    case S3_XML_GROUP:
    case S3_XML_TEXT:
    case S3_XML_ANY:
    case S3_XML_UNSUPPORTED:
        break;
    }
    UNREACHABLE();
}

static enum s3_error check_children(struct s3_xml_node *node, const struct s3_xml_rule *rules, struct s3_error_info *err)
{
    uint32_t counts[S3_XML_RULES_MAX] = { 0 };
    for (struct s3_xml_node *child = node->child; child != NULL; child = child->next) {
        size_t i = 0;
        while (rules != NULL && rules[i].name != NULL && strcmp(rules[i].name, child->name) != 0) {
            i++;
        }
        if (rules == NULL || rules[i].name == NULL) {
            return s3_fail_xml(err, "<%.64s> is not an element of <%s>", child->name, node->name);
        }
        if (++counts[i] > rules[i].max && rules[i].max != S3_XML_MANY) {
            return s3_fail_xml(err, "<%s> may hold at most %u <%s>", node->name, (unsigned)rules[i].max, child->name);
        }
        enum s3_error code = s3_xml_check(child, &rules[i], err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
    }
    for (size_t i = 0; rules != NULL && rules[i].name != NULL; i++) {
        ASSERT(i < S3_XML_RULES_MAX);
        if (counts[i] < rules[i].min) {
            return s3_fail_xml(err, "<%s> lacks <%s>", node->name, rules[i].name);
        }
    }
    return S3_ERROR_NONE;
}

/* Recursive no deeper than the tables are. */
enum s3_error s3_xml_check(struct s3_xml_node *node, const struct s3_xml_rule *rule, struct s3_error_info *err)
{
    bool is_group = rule->kind == S3_XML_GROUP || rule->kind == S3_XML_ANY;
    if (strcmp(node->name, rule->name) != 0) {
        return s3_fail_xml(err, "<%s> was expected, not <%.64s>", rule->name, node->name);
    }
    if (rule->kind == S3_XML_UNSUPPORTED) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, rule->message);
    }
    if (is_group && !s3_xml_blank(node->text)) {
        return s3_fail_xml(err, "<%s> must hold elements, not the text '%.*s'", rule->name, S3_SHOWN(node->text));
    }
    if (!is_group && node->child != NULL) {
        return s3_fail_xml(err, "<%s> must hold a value, not the element <%.64s>", rule->name, node->child->name);
    }
    if (!is_group) {
        return check_value(node, rule, err);
    }
    node->text = SLICE_EMPTY;
    return rule->kind == S3_XML_GROUP ? check_children(node, rule->children, err) : S3_ERROR_NONE;
}

enum s3_error s3_xml_document(struct arena *arena, struct slice body, size_t bytes_max, const struct s3_xml_rule *root,
                              struct s3_xml_node **ret, struct s3_error_info *err)
{
    enum s3_error code = s3_xml_tree_read(arena, body, bytes_max, ret, err);
    return code == S3_ERROR_NONE ? s3_xml_check(*ret, root, err) : code;
}

uint64_t s3_xml_integer(const struct s3_xml_node *node)
{
    uint64_t value = 0;
    bool is_integer = node == NULL || parse_integer(node->text, &value);
    ASSERT(is_integer);
    return value;
}

bool s3_xml_true(const struct s3_xml_node *node)
{
    return node != NULL && slice_equal_str(node->text, "true");
}

uint64_t s3_xml_date_ms(const struct s3_xml_node *node)
{
    uint64_t ms = 0;
    bool is_date = node == NULL || parse_date(node->text, &ms);
    ASSERT(is_date);
    return ms;
}
