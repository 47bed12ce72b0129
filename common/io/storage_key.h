/*
 * storage_key - the secret with which `cairn cluster enter` and `attend` sign on a storage machine, in place of the root keys.
 *
 * Voters accept it only below STORAGE_KEY_ROUTES. It is not a user's key, because users cannot be created before the cluster has formed,
 * and a standby site gets its users from the primary. Both sides read the file at each use, so it can be replaced without a restart.
 */
#ifndef COMMON_IO_STORAGE_KEY_H
#define COMMON_IO_STORAGE_KEY_H

#include "common/base/error.h"

#define STORAGE_KEY_VARIABLE  "CAIRN_STORAGE_KEY_FILE"
#define STORAGE_KEY_ID        "cairn-storage-key"
#define STORAGE_KEY_ROUTES    "/admin/v1/storage/"
#define STORAGE_KEY_BYTES_MIN 16
#define STORAGE_KEY_BYTES_MAX 128

const char *storage_key_path(void); /* NULL: the variable is not set */
/* The first line of that file. The caller wipes it. */
MUST_CHECK enum errc storage_key_read(char ret_secret[STORAGE_KEY_BYTES_MAX + 1], struct error *e);

#endif
