/*
 * key_copies - every disk of a cluster keeps a copy of every KMS record, so that keys survive the loss of all metadata.
 *
 * A change of a record, and what a crash after each step leaves:
 *   1 committed in the metadata        the copies are old, and the change is not acknowledged; the leader's next pass writes them
 *   2 written to the disks in service  some copies are new, and the highest revision counts
 *   3 acknowledged
 * A destroyed record leaves an empty copy. Copies flow back into the metadata only after a rebuild or a recovery (key_restore.h).
 * Thread: any that may block, except where noted. `cairn server` has no copies, since its metadata is on the same disks.
 */
#ifndef FEATURES_KMS_KEY_COPIES_H
#define FEATURES_KMS_KEY_COPIES_H

#include "common/messages/recovery_messages.h"

struct key_copies;
struct kms;
struct service_context;

struct key_copies *key_copies_create(struct kms *kms);
void key_copies_destroy(struct key_copies *copies); /* the store's threads have ended */
/* Step 2. */
void key_copies_write(struct service_context *process, const struct key_copy *copy);
/* On the leader, every second, on process->completions: begins a pass if one may be needed. */
void key_copies_tick(struct key_copies *copies);
enum key_restore_cause {
    KEY_RESTORE_OF_RECOVERY,
    KEY_RESTORE_OF_FORK, /* both histories have used the same revisions, so missing keys and versions are added, and nothing is replaced */
};
/* Before the identities' revision jumps: the next passes read back the copies that are newer. */
MUST_CHECK enum errc key_copies_restore_begin(struct service_context *process, enum key_restore_cause cause, struct error *e);
/* A pass, now. is_partial: a restore stops waiting for the disks that do not answer. */
MUST_CHECK enum errc key_copies_pass(struct key_copies *copies, bool is_partial, struct error *e);

#endif
