/*
 * key_copy_files - the copies of KMS records on one disk of a storage node: DIR/key-copies, one file for each record.
 *
 * The records are encrypted, and the node cannot read them. A file is replaced whole. Bytes: docs/formats/keys.md.
 * Thread: one at a time for a DIR; blocks.
 */
#ifndef SERVER_DATADIR_KEY_COPY_FILES_H
#define SERVER_DATADIR_KEY_COPY_FILES_H

#include "common/base/env.h"
#include "common/messages/recovery_messages.h"

/* Durable when it returns. It does nothing if the stored copy has a higher revision. */
MUST_CHECK enum errc key_copy_files_put(struct env *env, const char *dir, const struct key_copy *copy, struct error *e);
/* Appends an encoded key_copy_page. A damaged file counts as absent, so the leader writes it again. */
MUST_CHECK enum errc key_copy_files_list(struct env *env, const char *dir, struct slice after, struct enc *ret_page, struct error *e);

#endif
