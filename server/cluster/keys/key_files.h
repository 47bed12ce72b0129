/*
 * key_files - opens sealed credentials with the files that the operator names; where that fails, says what would do.
 *
 * A key file holds the master key, or names the key service that wraps it (docs/reference/secure.md). Thread: any; blocks.
 */
#ifndef SERVER_CLUSTER_KEYS_KEY_FILES_H
#define SERVER_CLUSTER_KEYS_KEY_FILES_H

#include "common/secrets/key_holders.h"

/* Paths; NULL: not given. The last two need not be there while the credentials open without them. */
struct key_files {
    const char *master_key;
    const char *old_master_key;
    const char *recovery;
};

/*
 * The newest credentials of the holders, which are given the keys that were found. *ret_key: what files->master_key stands for.
 * Errors  UNAVAILABLE too few shares are here, and no key file was asked for; IO a file cannot be read, or its service fails;
 *         others: a key file is wrong or not given, nothing is readable
 */
MUST_CHECK enum errc key_files_open(const struct key_files *files, struct key_holders *holders, struct credentials *ret,
                                    struct master_key *ret_key, struct error *e);
/* The key of a key file; where it names a service, a new one that this has wrapped, and has shown that it opens. */
MUST_CHECK enum errc key_file_fresh(struct env *env, const char *path, struct master_key *ret, struct error *e);

#endif
