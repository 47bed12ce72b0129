/* dir_limits - hands a process's directories and their caps to common/io/dir_limit.h. */
#ifndef SERVER_DATADIR_DIR_LIMITS_H
#define SERVER_DATADIR_DIR_LIMITS_H

#include "server/config/server_options.h"

/* Before anything is written. Only the disks' own process resolves links, because a voter must start while a disk hangs. */
void dir_limits_begin(const struct server_options *options);
/* For a disk that is added later. `path` is absolute, and has no links. */
void dir_limits_add(const struct server_options *options, const char *path);

#endif
