/*
 * minio_policy - rewrites an identity policy of MinIO where Cairn, which follows AWS, would read it differently. Pure.
 * The rules are in docs/start/migrate-users.md.
 */
#ifndef MIGRATION_USERS_MINIO_POLICY_H
#define MIGRATION_USERS_MINIO_POLICY_H

#include "common/base/codec.h"
#include "common/base/error.h"

#include <jansson.h>

/*
 * text    empty; receives a policy that Cairn accepts
 * notes   an array that receives a sentence for each change and warning, or NULL
 * Errors  INVALID: Cairn cannot read the policy, or it could allow more here
 */
MUST_CHECK enum errc minio_policy_translate(const json_t *document, struct enc *text, json_t *notes, struct error *e);
/* Ignores layout and the order within lists, which differs from one export to the next. */
bool minio_policy_equal(struct slice text, struct slice other_text);

#endif
