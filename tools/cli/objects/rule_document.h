/*
 * rule_document - lists, adds and removes the rules of a bucket's lifecycle or notification configuration.
 *
 * The other rules are passed through as XML, so they keep settings that the command line has no option for.
 */
#ifndef TOOLS_CLI_OBJECTS_RULE_DOCUMENT_H
#define TOOLS_CLI_OBJECTS_RULE_DOCUMENT_H

#include "tools/cli/objects/s3_session.h"

struct rule_kind {
    const char *setting; /* the query parameter */
    const char *root_element, *rule_element, *id_element;
    const char *absent_code;    /* the error for a bucket without rules; NULL: it has an empty document instead */
    const char *kept_header;    /* is part of the configuration; may be NULL */
    const char *removal_header; /* is sent as "true" when a rule is removed; may be NULL */
    /* Is called before existing rules are stored again; may be NULL. */
    enum errc (*rewrite_check)(const struct command_call *call, const char *bucket, struct error *e);
};

/* In all three, the command's first argument is the bucket. Each prints its result. */
MUST_CHECK enum errc rule_document_list(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session,
                                        struct error *e);
/* `settings` are the rule's elements without its ID. That comes from --id, or is derived from them. */
MUST_CHECK enum errc rule_document_add(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session,
                                       struct slice settings, struct error *e);
/* The second argument is the ID. */
MUST_CHECK enum errc rule_document_remove(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session,
                                          struct error *e);

#endif
