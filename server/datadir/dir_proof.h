/*
 * dir_proof - applies format_proof.h to the directories of a single server or a storage node, and leaves the hints that it needs.
 *
 * It guards what these format by themselves. `cairn disk replace` and `disk add` name a directory, which is proof enough. Blocks.
 */
#ifndef SERVER_DATADIR_DIR_PROOF_H
#define SERVER_DATADIR_DIR_PROOF_H

#include "server/datadir/data_dir.h"

/* `dir` is an empty or absent one of `dirs`. UNAVAILABLE: it may be the mount point of a disk; *e has the remedy. */
MUST_CHECK enum errc dir_proof_check(const struct data_dirs *dirs, const struct data_dir *dir, bool allows_system_disk, struct error *e);
/* For a directory that is in use. Without a writable place for hints, it does nothing. */
void dir_proof_note(struct env *env, const struct data_dir *dir);

#endif
