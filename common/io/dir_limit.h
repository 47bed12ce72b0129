/*
 * dir_limit - makes the limits that statfs() hides look like the size of a disk.
 *
 * env_real's space() passes every measurement through here. So the reserve, the voter's refusals and all reports treat a directory at
 * its limit as a full disk, and need no rule of their own. The list of directories belongs to the process, and only grows.
 * Thread: any that may block, unless stated.
 */
#ifndef COMMON_IO_DIR_LIMIT_H
#define COMMON_IO_DIR_LIMIT_H

#include "common/base/env.h"
#include "common/io/dir_pool.h"

enum dir_limit_kind {
    DIR_LIMIT_NONE,
    DIR_LIMIT_OPTION, /* --dir-limit */
    DIR_LIMIT_QUOTA,  /* of a btrfs subvolume */
    DIR_LIMIT_HIDDEN, /* learned from a refused write (common/io/dir_ballast.h) */
};

/* What the last measurement found. */
struct dir_limit_view {
    struct dir_pool pool;     /* under a limit, `space` names what that limit covers */
    enum dir_limit_kind kind; /* of the limit that leaves the least room */
    uint64_t total_bytes, free_bytes;
};

/*
 * `path` is spelled as the paths of its files will be. `cap_bytes` is 0 for none. This process keeps a ballast there while the directory
 * contains `own_name`, which shows that it is no bare mount point; NULL leaves that to another process. It does not block.
 */
void dir_limit_add(const char *path, uint64_t cap_bytes, const char *own_name);
/* Corrects what statfs() has said about a path in one of the directories. */
void dir_limit_apply(const char *path, struct env_space *space);
/* A write to this path has found no space. Returns whether a ballast has made room for another attempt. */
bool dir_limit_refused(const char *path);
/* False if the path is in no directory that has been measured. It does not block. */
bool dir_limit_view(const char *path, struct dir_limit_view *ret);
const char *dir_limit_kind_name(enum dir_limit_kind kind); /* NULL for none */

#endif
