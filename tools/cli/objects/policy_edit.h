/*
 * policy_edit - reads a bucket's policy, or changes some of its statements.
 *
 * A change is conditional on the revision that was read (docs/reference/s3.md). So nobody else's change is lost, and the
 * server does not pass a statement for a deleted user to a new user of that name.
 */
#ifndef TOOLS_CLI_OBJECTS_POLICY_EDIT_H
#define TOOLS_CLI_OBJECTS_POLICY_EDIT_H

#include "tools/cli/objects/s3_session.h"

#include <jansson.h>

/* A new array, which is empty if there is no policy. */
MUST_CHECK enum errc policy_edit_read(struct s3_session *session, const char *bucket, json_t **ret_statements, struct error *e);

struct policy_edit {
    const char *bucket;
    enum errc (*change)(void *data, json_t *statements, struct error *e); /* is called again if the policy has changed meanwhile */
    void *data;
    bool drops_stale_grants; /* `change` calls grant_owner_stale_drop() */
};

/* Saves nothing if the statements stay as they are. */
MUST_CHECK enum errc policy_edit_run(struct s3_session *session, const struct policy_edit *edit, struct error *e);

#endif
