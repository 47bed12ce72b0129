/*
 * key_restore - after `cairn metadata rebuild`, brings the backup's KMS records up to date from their copies (key_copies.h).
 *
 * Until every disk has been asked the restore is *pending*, and all other changes of KMS records are refused: a rotation would reuse a
 * version that the backup does not know. It destroys no key. One that is pending deletion, or was destroyed after the backup, becomes
 * disabled. Each record is written by itself and the copies stay as they are, so an interrupted run is simply repeated.
 * It also follows `cairn metadata recover`, where scheduled deletions stay scheduled, and a fork, where it only adds.
 * The state is SETTING_RESTORED_KEYS. Thread: any that may block.
 */
#ifndef FEATURES_KMS_KEY_RESTORE_H
#define FEATURES_KMS_KEY_RESTORE_H

#include "features/kms/key_copy_set.h"
#include "features/kms/kms_fault.h"

#include <jansson.h>

struct kms;
struct service_context;

bool key_restore_is_pending(const json_t *state);
bool key_restore_is_of_fork(const json_t *state);
/* False, with the fault: records may not be changed now. */
bool key_restore_permits_changes(struct service_context *process, struct kms_fault *fault);
/* After a fork: adds the versions in one disk's copies to the keys that exist. */
MUST_CHECK enum errc key_restore_merge(struct kms *kms, const struct key_copy_set *records, const struct key_copy_set *copies,
                                       struct error *e);
/* final_revision: the identities' current revision, if this run ends the restore; otherwise NULL. */
MUST_CHECK enum errc key_restore_run(struct kms *kms, json_t *state, const struct key_copy_set *records, const struct key_copy_set *copies,
                                     const uint64_t *final_revision, struct error *e);

#endif
