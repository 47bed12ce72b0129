/*
 * kms_index - finds the keys and aliases of one account without reading those of the others (docs/formats/keys.md).
 *
 * Records are written with a term for their account. Those of earlier releases lack it, so walks read all records until a task in the
 * background has added it to each. The first walk at LEVEL_TENANTS starts that task; from that level on no process writes without the term.
 * Thread: any that may wait for the metadata.
 */
#ifndef FEATURES_KMS_KMS_INDEX_H
#define FEATURES_KMS_KMS_INDEX_H

#include "features/kms/kms_parts.h"

struct kms_index *kms_index_create(struct kms *kms);
void kms_index_stop(struct kms_index *index);    /* before kms_store_drain(): the task ends early */
void kms_index_destroy(struct kms_index *index); /* after it */

/* Like kms_store_walk(), for the records of one account. prefix: KMS_KEY_RECORDS or KMS_ALIAS_RECORDS. */
bool kms_index_walk(struct kms_index *index, const char *account, const char *prefix, const char *after,
                    bool (*visit)(void *data, struct kms_record *record), void *data, struct kms_fault *fault);

#endif
