/* policy_elements - Action, Resource and Condition. Source: AWS "IAM JSON policy elements reference"; S3-SURFACE 4.17. */
#include "gateway/access/policy/operator_action.h"
#include "gateway/access/policy/policy_names.h"
#include "gateway/access/policy/policy_parser.h"
#include "gateway/s3/s3_request.h"

#include <stdio.h>
#include <strings.h>

static enum errc refuse(const struct policy_parser *parser, const char *message)
{
    return error_set(parser->error, ERRC_INVALID, "%s", message);
}

static enum errc compile(struct policy_parser *parser, struct slice text, struct policy_syntax syntax, const char *message,
                         struct policy_pattern *ret)
{
    enum errc rc = policy_pattern_compile(&parser->policy->arena, text, syntax, ret);
    return rc == ERRC_LIMIT ? policy_too_large(parser) : rc == ERRC_OK ? ERRC_OK : refuse(parser, message);
}

/* s3:Get*: some action of S3. Identity policies may also speak of other services, whose actions nobody here knows. */
static bool action_known(const struct policy_parser *parser, struct slice text, struct slice pattern)
{
    unsigned kinds = 0;
    if (parser->scope->kind == POLICY_TRUST || parser->scope->kind == POLICY_KEY) {
        const char *service = parser->scope->kind == POLICY_TRUST ? "sts:" : "kms:";
        return slice_equal_str(text, "*") || (text.len > 4 && strncasecmp((const char *)text.data, service, 4) == 0);
    }
    bool is_foreign = text.len > 0 && memchr(text.data, ':', text.len) != NULL && text.data[0] != ':'
                      && strncasecmp((const char *)text.data, "s3:", 3) != 0;
    return (parser->scope->kind == POLICY_IDENTITY && is_foreign) || policy_action_kinds(pattern, &kinds);
}

static bool has_blank(struct slice text)
{
    return text.len > 0 && memchr(text.data, ' ', text.len) != NULL;
}

/* Many policies in use name an action such as s3:HeadObject. It is refused only where a typo would allow more than was meant. */
static bool unknown_action_is_harmless(const struct policy_parser *parser, struct slice text)
{
    const bool narrows = (parser->statement->effect == POLICY_ALLOW) != parser->statement->actions.negated;
    return parser->scope->kind == POLICY_IDENTITY && narrows && s3_name_starts(text, "s3:") && text.len > strlen("s3:") && !has_blank(text);
}

enum errc policy_parse_actions(struct policy_parser *parser, const json_t *value, struct policy_patterns *ret)
{
    const char *message = "Policy has invalid action";
    policy_parser_at(parser, ret->negated ? "NotAction" : "Action", value);
    size_t count = policy_list_size(value);
    struct policy_pattern *items = arena_alloc(&parser->policy->arena, count * sizeof(*items));
    if (count == 0 || items == NULL) {
        return count == 0 ? refuse(parser, message) : policy_too_large(parser);
    }
    for (size_t i = 0; i < count; i++) {
        parser->value = policy_list_at(value, i);
        struct slice text = policy_json_text(parser->value);
        enum errc rc = compile(parser, text, (struct policy_syntax){ .wildcards = true }, message, &items[i]);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (parser->scope->is_new && parser->scope->kind == POLICY_IDENTITY && operator_action_is_unknown(items[i].text)) {
            return refuse(parser, "Policy has invalid action: there is no such cairn: action ('cairn policy --help' lists them)");
        }
        if (parser->scope->is_new && parser->scope->star_is_iam && has_blank(text)) {
            return refuse(parser, message); /* the operator's commands warn instead (policy_review.h) */
        }
        if (action_known(parser, text, items[i].text)) {
            continue;
        }
        if (!unknown_action_is_harmless(parser, text)) {
            return refuse(parser, message);
        }
        parser->policy->needs_level_11 = true;
    }
    ret->items = items;
    ret->count = count;
    return ERRC_OK;
}

#define NAME_PATTERN_BYTES_MAX 128 /* that could cover a bucket's name */

/* A resource whose bucket is a pattern: does it cover this bucket, its objects? RGW takes such policies, AWS does not (S3-SURFACE P7). */
static unsigned pattern_kinds(struct slice bucket, struct slice name)
{
    uint8_t text[NAME_PATTERN_BYTES_MAX];
    uint8_t object[NAME_PATTERN_BYTES_MAX];
    size_t steps = 0; /* both are short */
    unsigned kinds = POLICY_ON_NOTHING;
    const uint8_t *slash = name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    size_t len = slash != NULL ? (size_t)(slash - name.data) : name.len;
    if (len > sizeof(text) || bucket.len + 1 > sizeof(object)) {
        return POLICY_ON_NOTHING;
    }
    memcpy(object, bucket.data, bucket.len);
    object[bucket.len] = '/';
    for (size_t i = 0; i < len; i++) {
        uint8_t c = name.data[i];
        text[i] = c == '*' ? PATTERN_MANY : c == '?' ? PATTERN_ONE : c;
        bool crosses = slash == NULL && c == '*'; /* a star takes slashes too */
        crosses = crosses && policy_text_matches(slice_of(text, i + 1), slice_of(object, bucket.len + 1), false, &steps);
        kinds |= crosses ? POLICY_ON_OBJECT : POLICY_ON_NOTHING;
    }
    bool covers = policy_text_matches(slice_of(text, len), bucket, false, &steps);
    return kinds | (!covers ? POLICY_ON_NOTHING : slash != NULL ? POLICY_ON_OBJECT : POLICY_ON_BUCKET);
}

/* What a resource of a bucket policy can stand for; nothing: it lies elsewhere. */
static unsigned resource_kinds(struct slice bucket, struct slice text)
{
    struct slice prefix = slice_str("arn:aws:s3:::");
    struct slice name = slice_skip(text, prefix.len);
    struct slice rest = slice_skip(name, bucket.len);
    if (!slice_starts(text, prefix)) {
        return POLICY_ON_NOTHING;
    }
    if (slice_starts(name, bucket) && rest.len == 0) {
        return POLICY_ON_BUCKET;
    }
    if (slice_starts(name, bucket) && (rest.data[0] == '/' || rest.data[0] == '*')) {
        return rest.data[0] == '/' ? POLICY_ON_OBJECT : POLICY_ON_BUCKET | POLICY_ON_OBJECT;
    }
    return pattern_kinds(bucket, name);
}

/* arn:partition:service:region:account:resource. A wildcard may stand for missing parts. */
static bool arn_is_complete(struct slice text)
{
    size_t colons = 0;
    for (size_t i = 0; i < text.len; i++) {
        colons += text.data[i] == ':';
    }
    return colons >= 5 || (text.len > 0 && text.data[text.len - 1] == '*' && text.data[text.len - 2] == ':');
}

static bool resource_valid(const struct policy_scope *scope, struct slice text)
{
    if (scope->kind == POLICY_IDENTITY && scope->is_new && scope->star_is_iam && slice_starts(text, slice_str("arn:"))) {
        return arn_is_complete(text); /* as AWS does. The operator's commands warn instead (policy_review.h) */
    }
    return scope->kind == POLICY_BUCKET ? resource_kinds(scope->bucket, text) != POLICY_ON_NOTHING
                                        : slice_equal_str(text, "*") || slice_starts(text, slice_str("arn:"));
}

enum errc policy_parse_resources(struct policy_parser *parser, const json_t *value, struct policy_patterns *ret)
{
    const char *message = "Policy has invalid resource";
    policy_parser_at(parser, ret->negated ? "NotResource" : "Resource", value);
    size_t count = policy_list_size(value);
    struct policy_pattern *items = arena_alloc(&parser->policy->arena, count * sizeof(*items));
    if (count == 0 || items == NULL) {
        return count == 0 ? refuse(parser, message) : policy_too_large(parser);
    }
    for (size_t i = 0; i < count; i++) {
        parser->value = policy_list_at(value, i);
        struct slice text = policy_json_text(parser->value);
        struct policy_syntax syntax = { .wildcards = true, .variables = parser->variables };
        enum errc rc = resource_valid(parser->scope, text) ? compile(parser, text, syntax, message, &items[i])
                                                           : refuse(parser, message);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    ret->items = items;
    ret->count = count;
    return ERRC_OK;
}

enum errc policy_check_actions(struct policy_parser *parser, const struct policy_statement *statement, const json_t *actions,
                               const json_t *resources)
{
    if (parser->scope->kind != POLICY_BUCKET || statement->actions.negated || statement->resources.negated) {
        return ERRC_OK;
    }
    unsigned named = POLICY_ON_NOTHING;
    for (size_t i = 0; i < policy_list_size(resources); i++) {
        named |= resource_kinds(parser->scope->bucket, policy_json_text(policy_list_at(resources, i)));
    }
    for (size_t i = 0; i < statement->actions.count; i++) {
        unsigned kinds = POLICY_ON_NOTHING;
        if (policy_action_kinds(statement->actions.items[i].text, &kinds) && (kinds & named) == 0) {
            policy_parser_at(parser, "Action", policy_list_at(actions, i));
            return refuse(parser, "Action does not apply to any resource(s) in statement");
        }
    }
    return ERRC_OK;
}

/* Numbers and booleans may stand without quotes. */
static struct slice scalar_text(const json_t *value, char *room, size_t room_bytes)
{
    if (json_is_boolean(value)) {
        return slice_str(json_is_true(value) ? "true" : "false");
    }
    if (json_is_number(value)) {
        int len = json_is_integer(value) ? snprintf(room, room_bytes, "%" JSON_INTEGER_FORMAT, json_integer_value(value))
                                         : snprintf(room, room_bytes, "%.15g", json_real_value(value));
        return slice_of(room, (size_t)len);
    }
    return policy_json_text(value);
}

static struct policy_syntax condition_syntax(const struct policy_parser *parser, enum policy_comparison comparison)
{
    bool wildcards = comparison == POLICY_COMPARE_STRING_LIKE || comparison == POLICY_COMPARE_ARN;
    bool is_text = wildcards || comparison == POLICY_COMPARE_STRING || comparison == POLICY_COMPARE_STRING_ANY_CASE;
    return (struct policy_syntax){ .wildcards = wildcards, .variables = parser->variables && is_text };
}

static enum errc parse_value(struct policy_parser *parser, enum policy_comparison comparison, const json_t *value,
                             struct policy_pattern *ret)
{
    const char *message = "Policy has an invalid condition value";
    char room[32];
    parser->value = value;
    if (json_is_null(value) || json_is_object(value) || json_is_array(value)) {
        return refuse(parser, message);
    }
    struct slice text = scalar_text(value, room, sizeof(room));
    enum errc rc = compile(parser, text, condition_syntax(parser, comparison), message, ret);
    return rc != ERRC_OK || ret->pieces != NULL || policy_value_valid(comparison, ret->text) ? rc : refuse(parser, message);
}

/* Of a new policy: the key is one that some action of the statement has, and addresses are compared with addresses, under Null too. */
static enum errc check_new_condition(const struct policy_parser *parser, const struct policy_statement *statement,
                                     const struct policy_condition *condition)
{
    bool applies = statement->actions.negated;
    for (size_t i = 0; i < statement->actions.count && !applies; i++) {
        applies = policy_key_applies(condition->key, statement->actions.items[i].text);
    }
    if (!applies) {
        return refuse(parser, "Conditions do not apply to combination of actions and resources in statement");
    }
    bool of_addresses = policy_names_equal(condition->key, slice_str("aws:SourceIp"));
    for (size_t i = 0; i < condition->value_count && of_addresses; i++) {
        struct policy_range range;
        if (condition->values[i].pieces == NULL && !policy_range_parse(condition->values[i].text, &range)) {
            return refuse(parser, "Policy has an invalid condition value");
        }
    }
    return ERRC_OK;
}

static enum errc parse_condition(struct policy_parser *parser, const struct policy_operator *operator, const char *key,
                                 const json_t *value, struct policy_condition *ret)
{
    policy_parser_at(parser, key, value);
    struct arena *arena = &parser->policy->arena;
    size_t count = policy_list_size(value);
    struct policy_pattern *values = arena_alloc(arena, count * sizeof(*values));
    *ret = (struct policy_condition){ *operator, arena_copy(arena, slice_str(key)), values, count };
    if (values == NULL || ret->key.data == NULL) {
        return policy_too_large(parser);
    }
    if (parser->scope->kind == POLICY_BUCKET ? !policy_key_known(ret->key) : strchr(key, ':') == NULL) {
        return refuse(parser, "Policy has an invalid condition key");
    }
    for (size_t i = 0; i < count; i++) {
        enum errc rc = parse_value(parser, operator->comparison, policy_list_at(value, i), &values[i]);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

static size_t conditions_count(const json_t *value)
{
    size_t count = 0;
    const char *name = NULL;
    json_t *keys = NULL;
    json_object_foreach((json_t *)value, name, keys) {
        count += json_object_size(keys);
    }
    return count;
}

enum errc policy_parse_conditions(struct policy_parser *parser, const json_t *value, struct policy_statement *statement)
{
    policy_parser_at(parser, "Condition", value);
    struct policy_condition *next = arena_alloc(&parser->policy->arena, conditions_count(value) * sizeof(*next));
    if (next == NULL || !json_is_object(value)) {
        return next == NULL ? policy_too_large(parser) : refuse(parser, "Invalid policy syntax.");
    }
    statement->conditions = next;
    const char *name = NULL;
    json_t *keys = NULL;
    json_object_foreach((json_t *)value, name, keys) {
        struct policy_operator operator;
        policy_parser_at(parser, name, keys);
        if (!policy_operator_parse(slice_str(name), &operator)) {
            return error_set(parser->error, ERRC_INVALID, "Invalid Condition type : %s", name);
        }
        if (!json_is_object(keys)) {
            return refuse(parser, "Invalid policy syntax.");
        }
        const char *key = NULL;
        json_t *values = NULL;
        json_object_foreach(keys, key, values) {
            enum errc rc = parse_condition(parser, &operator, key, values, next);
            if (rc == ERRC_OK && parser->scope->kind == POLICY_BUCKET && parser->scope->is_new) {
                parser->value = values;
                rc = check_new_condition(parser, statement, next);
            }
            next++;
            if (rc != ERRC_OK) {
                return rc;
            }
            statement->condition_count++;
        }
    }
    return ERRC_OK;
}
