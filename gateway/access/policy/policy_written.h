/*
 * policy_written - keeps the text that a policy had before minio_policy.h adapted it, so that MinIO's tools can read it back.
 *
 * It follows the adapted text as white space, for the reasons that policy_edition.h gives, and is never evaluated
 * (docs/formats/identities.md). Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_WRITTEN_H
#define GATEWAY_ACCESS_POLICY_POLICY_WRITTEN_H

#include "common/base/codec.h"
#include "gateway/access/policy/policy.h"

#define POLICY_ADAPTED_BYTES_MAX (4 * POLICY_TEXT_BYTES_MAX)

/* `text` ends with the closing brace of the adapted policy. */
void policy_written_append(struct enc *text, struct slice written);
/* The stored text without the written one: what is evaluated. */
struct slice policy_written_strip(struct slice stored);
/* The stored text with an empty written one, so that it keeps the limit of an adapted text. `stored` has neither pins nor a mark. */
struct slice policy_written_drop(struct slice stored);
/* Appends the written text. False: there is none. `stored` has neither pins nor a mark. */
bool policy_written_read(struct slice stored, struct enc *out);

#endif
