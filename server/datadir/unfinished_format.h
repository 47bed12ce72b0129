/*
 * unfinished_format - what a DIR without a superblock holds: only what an unfinished format left there may be removed.
 *
 * Names alone prove nothing: `credentials` must read as ours, `metadata` must be a real folder beside such credentials (they
 * are written before it) with nothing in it but what the metadata service makes, `*.new` must begin like our files. No
 * symbolic link is ever followed: one is somebody else's. Blocks; any thread.
 */
#ifndef SERVER_DATADIR_UNFINISHED_FORMAT_H
#define SERVER_DATADIR_UNFINISHED_FORMAT_H

#include "common/base/env.h"

struct unfinished_format {
    bool some;           /* of ours, beside the lock */
    bool stored;         /* it has segments: a disk that lost its superblock */
    char foreign[64];    /* the first name that is not ours, "" if there is none */
};

MUST_CHECK enum errc unfinished_format_look(struct env *env, const char *dir, struct unfinished_format *ret, struct error *e);
/* Looks again and removes what is ours, except the lock. INVALID, and nothing was removed: something is there that is neither ours,
 * nor in system_files.h or bucket_folders.h. */
MUST_CHECK enum errc unfinished_format_remove(struct env *env, const char *dir, struct error *e);
/* Removes a folder of Cairn's own with its contents, if it exists. Links are not followed. */
MUST_CHECK enum errc folder_tree_remove(const char *path, struct error *e);

#endif
