/* compat_effects - what a change of one of MinIO's bucket settings would do to the bucket's present contents. Blocks. */
#ifndef SERVER_ADMIN_BUCKETS_COMPAT_EFFECTS_H
#define SERVER_ADMIN_BUCKETS_COMPAT_EFFECTS_H

#include "features/service/meta_call.h"

#include <jansson.h>

/* Appends a sentence for each effect. It samples the first objects and uploads. CONFLICT: the change would hide objects,
 * or could publish some without `may_publish`. */
MUST_CHECK enum errc compat_effects_add(const struct service_context *process, const struct meta_document_put *change, bool may_publish,
                                        json_t *effects, struct error *e);

#endif
