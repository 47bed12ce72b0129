/* policy_parse - from text to a policy: the document and its statements. Source: AWS "Grammar of the IAM JSON policy language". */
#include "common/base/mem.h"
#include "gateway/access/policy/policy_edition.h"
#include "gateway/access/policy/policy_parser.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/s3/s3_request.h"

#include <stdio.h>

/* A policy of POLICY_TEXT_BYTES_MAX made of the shortest elements there are needs less than half of this. */
#define POLICY_ARENA_BYTES ((size_t)1024 * 1024)
#define ARENA_SLACK_BYTES 4096 /* its last block */

enum errc policy_too_large(const struct policy_parser *parser)
{
    return error_set(parser->error, ERRC_INVALID, "Policy exceeds the maximum allowed document size.");
}

static enum errc refuse(const struct policy_parser *parser, const char *message)
{
    return error_set(parser->error, ERRC_INVALID, "%s", message);
}

static enum errc check_fields(const struct policy_parser *parser, const json_t *object, const char *const names[], size_t count)
{
    const char *field = NULL;
    json_t *value = NULL;
    json_object_foreach((json_t *)object, field, value) {
        size_t i = 0;
        while (i < count && strcmp(field, names[i]) != 0) {
            i++;
        }
        if (i == count) {
            return error_set(parser->error, ERRC_INVALID, "Unknown field %s", field);
        }
    }
    return ERRC_OK;
}

/* One of two elements, of which the second says the opposite. */
static enum errc find_element(struct policy_parser *parser, const json_t *statement, const char *name, const char *opposite,
                              const json_t **ret, bool *ret_negated)
{
    const json_t *value = json_object_get(statement, name);
    const json_t *negated = json_object_get(statement, opposite);
    policy_parser_at(parser, NULL, NULL);
    if (value == NULL && negated == NULL) {
        return error_set(parser->error, ERRC_INVALID, "Missing required field %s", name);
    }
    if (value != NULL && negated != NULL) {
        return error_set(parser->error, ERRC_INVALID, "Invalid policy syntax. Both %s and %s are given", name, opposite);
    }
    *ret = value != NULL ? value : negated;
    *ret_negated = value == NULL;
    return ERRC_OK;
}

static enum errc parse_effect(const struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const json_t *value = json_object_get(statement, "Effect");
    struct slice effect = policy_json_text(value);
    if (value == NULL) {
        return refuse(parser, "Missing required field Effect");
    }
    ret->effect = slice_equal_str(effect, "Allow") ? POLICY_ALLOW : slice_equal_str(effect, "Deny") ? POLICY_DENY : POLICY_NONE;
    return ret->effect != POLICY_NONE
               ? ERRC_OK
               : error_set(parser->error, ERRC_INVALID, "Invalid effect: %.*s", (int)effect.len, (const char *)effect.data);
}

static enum errc parse_sid(struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const json_t *value = json_object_get(statement, "Sid");
    policy_parser_at(parser, "Sid", value);
    if (value != NULL && !json_is_string(value)) {
        return refuse(parser, "Invalid policy syntax.");
    }
    ret->sid = arena_copy(&parser->policy->arena, policy_json_text(value));
    for (const struct policy_statement *other = parser->policy->statements; ret->sid.len > 0 && other < ret; other++) {
        if (slice_equal(other->sid, ret->sid)) {
            return refuse(parser, "Duplicate Sid in policy");
        }
    }
    return ret->sid.data == NULL ? policy_too_large(parser) : ERRC_OK;
}

static enum errc check_identity_principal(struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const bool is_negated = json_object_get(statement, "NotPrincipal") != NULL;
    const char *element = is_negated ? "NotPrincipal" : "Principal";
    policy_parser_at(parser, element, json_object_get(statement, element));
    if (parser->value == NULL) {
        return ERRC_OK;
    }
    if (is_negated || !parser->scope->takes_minio_forms) {
        return refuse(parser, "Policy document should not specify a principal.");
    }
    ret->ignores_principal = true;
    parser->policy->needs_level_11 = true;
    return ERRC_OK;
}

static enum errc parse_principal(struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const json_t *value = NULL;
    if (parser->scope->kind == POLICY_IDENTITY) {
        return check_identity_principal(parser, statement, ret);
    }
    enum errc rc = find_element(parser, statement, "Principal", "NotPrincipal", &value, &ret->principals.negated);
    if (rc == ERRC_OK && ret->principals.negated && ret->effect == POLICY_ALLOW) {
        return refuse(parser, "Allow with NotPrincipal is not allowed.");
    }
    return rc != ERRC_OK ? rc : policy_parse_principals(parser, value, &ret->principals);
}

/* MinIO's statements of admin: and kms: actions have none. */
static bool omits_resource(const json_t *statement)
{
    const json_t *actions = json_object_get(statement, "Action");
    for (size_t i = 0; i < policy_list_size(actions); i++) {
        const struct slice action = policy_json_text(policy_list_at(actions, i));
        if (!s3_name_starts(action, "admin:") && !s3_name_starts(action, "kms:")) {
            return false;
        }
    }
    return json_object_get(statement, "Resource") == NULL && json_object_get(statement, "NotResource") == NULL;
}

static enum errc parse_subject(struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const json_t *actions = NULL;
    const json_t *resources = NULL;
    enum errc rc = find_element(parser, statement, "Action", "NotAction", &actions, &ret->actions.negated);
    if (rc == ERRC_OK && parser->scope->kind == POLICY_TRUST) {
        bool named = json_object_get(statement, "Resource") != NULL || json_object_get(statement, "NotResource") != NULL;
        ret->resources.negated = true; /* of none: it holds for its role */
        return named ? refuse(parser, "Has prohibited field Resource") : policy_parse_actions(parser, actions, &ret->actions);
    }
    if (rc == ERRC_OK && parser->scope->takes_minio_forms && omits_resource(statement)) {
        ret->resources.negated = true; /* of none: it holds for every resource */
        parser->policy->needs_level_11 = true;
        return policy_parse_actions(parser, actions, &ret->actions);
    }
    if (rc == ERRC_OK) {
        rc = find_element(parser, statement, "Resource", "NotResource", &resources, &ret->resources.negated);
    }
    if (rc == ERRC_OK) {
        rc = policy_parse_actions(parser, actions, &ret->actions);
    }
    if (rc == ERRC_OK) {
        rc = policy_parse_resources(parser, resources, &ret->resources);
    }
    return rc != ERRC_OK ? rc : policy_check_actions(parser, ret, actions, resources);
}

static enum errc parse_statement(struct policy_parser *parser, const json_t *statement, struct policy_statement *ret)
{
    const char *const fields[] = { "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource",
                                   "Condition" };
    parser->statement = ret;
    policy_parser_at(parser, NULL, NULL);
    if (!json_is_object(statement)) {
        policy_parser_at(parser, "Statement", statement);
        return refuse(parser, "Invalid policy syntax.");
    }
    enum errc rc = check_fields(parser, statement, fields, sizeof(fields) / sizeof(fields[0]));
    if (rc == ERRC_OK) {
        rc = parse_effect(parser, statement, ret);
    }
    if (rc == ERRC_OK) {
        rc = parse_sid(parser, statement, ret);
    }
    if (rc == ERRC_OK) {
        rc = parse_principal(parser, statement, ret);
    }
    if (rc == ERRC_OK) {
        rc = parse_subject(parser, statement, ret);
    }
    const json_t *conditions = json_object_get(statement, "Condition");
    return rc != ERRC_OK || conditions == NULL ? rc : policy_parse_conditions(parser, conditions, ret);
}

static enum errc parse_statements(struct policy_parser *parser, const json_t *value)
{
    struct policy *policy = parser->policy;
    size_t count = policy_list_size(value);
    if (value == NULL || count == 0) {
        return refuse(parser, value == NULL ? "Missing required field Statement" : "Could not parse the policy: Statement is empty!");
    }
    struct policy_statement *statements = arena_zalloc(&policy->arena, count * sizeof(*statements));
    if (statements == NULL) {
        return policy_too_large(parser);
    }
    policy->statements = statements;
    for (size_t i = 0; i < count; i++) {
        enum errc rc = parse_statement(parser, policy_list_at(value, i), &statements[i]);
        if (rc != ERRC_OK) {
            return rc;
        }
        policy->statement_count++;
    }
    return ERRC_OK;
}

static enum errc parse_document(struct policy_parser *parser, const json_t *document)
{
    const char *const fields[] = { "Version", "Id", "Statement" };
    if (!json_is_object(document)) {
        return refuse(parser, "Policies must be valid JSON and the first byte must be '{'");
    }
    const json_t *version = json_object_get(document, "Version");
    const json_t *id = json_object_get(document, "Id");
    parser->variables = slice_equal_str(policy_json_text(version), "2012-10-17");
    if (version != NULL && !parser->variables && !slice_equal_str(policy_json_text(version), "2008-10-17")) {
        policy_parser_at(parser, "Version", version);
        return refuse(parser, "The policy must contain a valid version string");
    }
    if (id != NULL && !json_is_string(id)) {
        policy_parser_at(parser, "Id", id);
        return refuse(parser, "Invalid policy syntax.");
    }
    enum errc rc = check_fields(parser, document, fields, sizeof(fields) / sizeof(fields[0]));
    return rc != ERRC_OK ? rc : parse_statements(parser, json_object_get(document, "Statement"));
}

/* White space before the brace is as wrong as anything else: AWS wants the brace first. */
static json_t *load(struct slice text)
{
    bool is_object = text.len > 0 && text.data[0] == '{';
    return is_object ? json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL) : NULL;
}

bool policy_flaw(struct slice text, char ret_where[POLICY_FLAW_BYTES])
{
    json_error_t error;
    json_t *document = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &error);
    bool is_json = document != NULL;
    json_decref(document);
    if (is_json || text.len == 0 || text.data[0] != '{') {
        return false;
    }
    (void)snprintf(ret_where, POLICY_FLAW_BYTES, "line %d, column %d: %s", error.line, error.column, error.text); /* its text is shorter */
    return true;
}

static int piece_append(const char *piece, size_t len, void *out)
{
    enc_raw(out, piece, len);
    return 0;
}

/* Appends to the message: (statement 2, Action: "s3:Get"). */
static void place_append(const struct policy_parser *parser, const json_t *document, struct slice text)
{
    struct enc place = ENC_INIT;
    char flaw[POLICY_FLAW_BYTES];
    if (document == NULL && policy_flaw(text, flaw)) {
        enc_format(&place, "%s", flaw);
    }
    if (parser->statement != NULL) {
        enc_format(&place, "statement %td%s", parser->statement - parser->policy->statements + 1, parser->element != NULL ? ", " : "");
    }
    if (parser->element != NULL) {
        enc_format(&place, "%s: ", parser->element);
        (void)json_dump_callback(parser->value, piece_append, &place, JSON_COMPACT | JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    }
    for (size_t i = 0; i < place.len; i++) { /* the message may be cut anywhere, and goes into XML and JSON */
        if (place.data[i] < ' ' || place.data[i] > '~') {
            place.data[i] = '?';
        }
    }
    if (place.len > 0) {
        const size_t len = strlen(parser->error->text);
        (void)snprintf(parser->error->text + len, ERROR_TEXT_BYTES - len, " (%.*s)", (int)place.len, (const char *)place.data);
    }
    enc_free(&place);
}

enum errc policy_parse(struct slice text, const struct policy_scope *scope, struct policy **ret, struct error *error)
{
    struct policy_parser parser = { .scope = scope, .error = error };
    const bool is_marked = scope->kind == POLICY_BUCKET && !scope->is_new && policy_mark_take(&text);
    parser.pins = is_marked ? name_pins_take(&text) : scope->pins;
    const bool has_written = policy_written_strip(text).len < text.len;
    if (has_written && scope->is_new) { /* it would read back as another policy than the one that acts */
        return refuse(&parser, "Remove the white space after the policy.");
    }
    text = policy_written_strip(text);
    if (text.len > (has_written || scope->is_adapted ? POLICY_ADAPTED_BYTES_MAX : POLICY_TEXT_BYTES_MAX)) {
        return policy_too_large(&parser);
    }
    struct policy *policy = mem_zalloc(sizeof(*policy));
    policy->kind = scope->kind;
    policy->star_is_iam = scope->star_is_iam;
    policy->is_strict = scope->is_strict || is_marked;
    arena_init(&policy->arena, POLICY_ARENA_BYTES);
    parser.policy = policy;
    json_t *document = load(text);
    enum errc rc = parse_document(&parser, document);
    if (rc != ERRC_OK && error != NULL) {
        place_append(&parser, document, text);
    }
    json_decref(document);
    if (rc != ERRC_OK) {
        policy_destroy(policy);
        return rc;
    }
    policy_keys_mark(policy);
    *ret = policy;
    return ERRC_OK;
}

void policy_name_set(struct policy *policy, struct slice name)
{
    policy->name = arena_copy(&policy->arena, name); /* stays empty where the arena is full */
}

struct slice policy_name(const struct policy *policy)
{
    return policy->name;
}

bool policy_is_strict(const struct policy *policy)
{
    return policy->is_strict;
}

bool policy_needs_level_11(const struct policy *policy)
{
    return policy->needs_level_11;
}

size_t policy_bytes(const struct policy *policy)
{
    return policy != NULL ? sizeof(*policy) + policy->arena.used_bytes + ARENA_SLACK_BYTES : 0;
}
