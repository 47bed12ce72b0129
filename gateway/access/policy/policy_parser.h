/*
 * policy_parser - what the parts of the parser share: policy_parse.c (document, statements), policy_elements.c (actions, resources,
 * conditions) and policy_principals.c. Nobody outside gateway/access includes this.
 *
 * Everything parsed is copied into the policy's arena; the JSON goes when policy_parse() returns.
 * Messages begin with AWS's words for the same mistake, as far as they are known, and end with the place.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_PARSER_H
#define GATEWAY_ACCESS_POLICY_POLICY_PARSER_H

#include "gateway/access/policy/policy_document.h"

#include <jansson.h>

struct policy_parser {
    struct policy *policy;
    const struct policy_scope *scope;
    bool variables; /* version 2012-10-17 */
    struct error *error;
    struct slice pins;

    /* What is being read, for the message of a refusal. */
    struct policy_statement *statement; /* NULL: none yet */
    const char *element;                /* NULL: none */
    const json_t *value;
};

static inline void policy_parser_at(struct policy_parser *parser, const char *element, const json_t *value)
{
    parser->element = element;
    parser->value = value;
}

/* A value that may stand for a list of one. */
static inline size_t policy_list_size(const json_t *value)
{
    return json_is_array(value) ? json_array_size(value) : 1;
}

static inline const json_t *policy_list_at(const json_t *value, size_t i)
{
    return json_is_array(value) ? json_array_get(value, i) : value;
}

static inline struct slice policy_json_text(const json_t *string) /* empty if it is something else */
{
    return json_is_string(string) ? slice_of(json_string_value(string), json_string_length(string)) : SLICE_EMPTY;
}

/* Full: the policy is too large. */
MUST_CHECK enum errc policy_too_large(const struct policy_parser *parser);

/* `value` is the element's; it isn't NULL. */
MUST_CHECK enum errc policy_parse_principals(struct policy_parser *parser, const json_t *value, struct policy_principals *ret);
MUST_CHECK enum errc policy_parse_actions(struct policy_parser *parser, const json_t *value, struct policy_patterns *ret);
MUST_CHECK enum errc policy_parse_resources(struct policy_parser *parser, const json_t *value, struct policy_patterns *ret);
MUST_CHECK enum errc policy_parse_conditions(struct policy_parser *parser, const json_t *value, struct policy_statement *statement);
/* In a bucket policy every action must act on something that the statement names. */
MUST_CHECK enum errc policy_check_actions(struct policy_parser *parser, const struct policy_statement *statement,
                                          const json_t *actions, const json_t *resources);

#endif
