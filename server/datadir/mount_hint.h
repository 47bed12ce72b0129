/*
 * mount_hint - remembers outside the data directories that a path had a mounted disk (docs/formats/data-dir.md).
 *
 * While none of a machine's disks is mounted, nothing else tells its mount points from new directories. Hints are kept in the user's state
 * folder, and the machine works without them if it has none that is writable. Blocks; any thread.
 */
#ifndef SERVER_DATADIR_MOUNT_HINT_H
#define SERVER_DATADIR_MOUNT_HINT_H

#include "common/base/env.h"
#include "server/datadir/mount_place.h"

/* Whether there is a hint. If it cannot be read, *ret_place is 0, which matches no place. */
bool mount_hint_read(struct env *env, const char *path, uint32_t *ret_place);
/* For a directory that is in use. One on the system disk needs no hint, and loses the one that it has. */
MUST_CHECK enum errc mount_hint_update(struct env *env, const char *path, const struct mount_place *place, struct error *e);

#endif
