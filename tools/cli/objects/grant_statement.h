/*
 * grant_statement - the statements of a bucket policy that `cairn bucket allow` writes, and how to recognize them. Pure.
 *
 * A user's statement has a Sid that ends in the user's unique ID. A public one has no Sid, and is known by its form. The console writes
 * and reads the same statements (console/src/pages/buckets/model/policy.ts).
 */
#ifndef TOOLS_CLI_OBJECTS_GRANT_STATEMENT_H
#define TOOLS_CLI_OBJECTS_GRANT_STATEMENT_H

#include "tools/cli/objects/object_url.h"

#include <jansson.h>

enum grant_right { GRANT_READ, GRANT_WRITE, GRANT_RIGHT_COUNT };

struct grant_terms {
    enum grant_right right;
    const char *user_id, *user_arn; /* NULL: the public */
    struct object_url place;        /* its key is empty, or a folder with its slash */
};

/* Sets the place from the arguments. `prefix` may be NULL. `is_new` refuses what could be meant as a pattern. */
MUST_CHECK enum errc grant_place_read(const char *bucket, const char *prefix, bool is_new, struct object_url *ret, struct error *e);

/* False for a statement that somebody else has written. The terms borrow from it. */
bool grant_statement_read(const json_t *statement, const char *bucket, struct grant_terms *ret);
/* Whether a pattern such as BUCKET/www* could match a key in the place. Only its text before the first wildcard or variable counts. */
bool grant_pattern_may_reach(const char *pattern, const struct object_url *place);
/* Whether the statement allows something to everyone, perhaps in the place. Its actions and conditions are not evaluated. */
bool grant_statement_may_publish(const json_t *statement, const struct object_url *place);
/* Appends the statements that are missing. */
void grant_statements_add(json_t *statements, const struct grant_terms *terms);
/* Removes this grantee's statements for the right in the place, and in the folders below it. */
void grant_statements_remove(json_t *statements, const struct grant_terms *terms);

#endif
