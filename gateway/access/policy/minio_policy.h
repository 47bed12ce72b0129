/*
 * minio_policy - rewrites a policy of MinIO where Cairn, which follows AWS, would read it differently. Pure.
 * The rules are in docs/reference/from-minio.md.
 */
#ifndef GATEWAY_ACCESS_POLICY_MINIO_POLICY_H
#define GATEWAY_ACCESS_POLICY_MINIO_POLICY_H

#include "common/base/codec.h"
#include "common/base/error.h"

#include <jansson.h>

#define MINIO_POLICY_STRICTER_KEYS (POLICY_WANTS_EXISTING_TAGS | POLICY_WANTS_OBJECT_TAGS | POLICY_WANTS_VERSION_ID)
#define MINIO_POLICY_STRICTER_NOTE "conditions on tags and version ids differ from MinIO's: see docs/reference/minio-exact.md"

struct policy;

enum minio_policy_origin {
    MINIO_POLICY_EXPORTED, /* by another store, which must not hand out Cairn's own actions */
    MINIO_POLICY_SENT,     /* by a caller who may store any policy */
};

/*
 * text    empty; receives a policy that Cairn accepts
 * notes   an array that receives a sentence for each change and warning, or NULL
 * Errors  INVALID: Cairn cannot read the policy, or it could allow more here
 */
MUST_CHECK enum errc minio_policy_translate(const json_t *document, enum minio_policy_origin origin, struct enc *text, json_t *notes,
                                            struct error *e);
/* The same for a text, which stays as it is if it needs no change. */
MUST_CHECK enum errc minio_policy_adapt(struct slice given, enum minio_policy_origin origin, struct enc *text, json_t *notes,
                                        struct error *e);
/*
 * Makes the adapted `text` of `given` ready to be stored at the cluster's `level` (policy_written.h).
 * Errors  INVALID: it is too long
 */
MUST_CHECK enum errc minio_policy_keep_written(struct enc *text, struct slice given, unsigned level, struct error *e);
/* Both steps, for a document that another store has exported. */
MUST_CHECK enum errc minio_policy_import(const json_t *document, unsigned level, struct enc *text, json_t *notes, struct error *e);
/* Whether a bucket policy allows something to a user or an account, which has no effect in MinIO. Cairn's own tools may do so. */
bool minio_policy_grants_by_name(const struct policy *policy, enum minio_policy_origin origin);
/* Ignores layout and the order within lists, which differs from one export to the next. */
bool minio_policy_equal(struct slice text, struct slice other_text);

#endif
