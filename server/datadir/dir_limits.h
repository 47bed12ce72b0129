/* dir_limits - hands a process's directories and their caps to common/io/dir_limit.h. */
#ifndef SERVER_DATADIR_DIR_LIMITS_H
#define SERVER_DATADIR_DIR_LIMITS_H

#include "server/config/server_options.h"

struct data_dirs;

/* Before anything is written. Only the disks' own process resolves links, because a voter must start while a disk hangs. */
void dir_limits_begin(const struct server_options *options);
/* For a disk that is added later, or returns. `path` is absolute, and has no links. */
void dir_limits_add(const struct server_options *options, const struct data_dirs *dirs, const char *path);

#endif
