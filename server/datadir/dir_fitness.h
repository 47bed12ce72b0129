/* dir_fitness - warns about a file system that lacks working locks or stable inode numbers. It refuses nothing. */
#ifndef SERVER_DATADIR_DIR_FITNESS_H
#define SERVER_DATADIR_DIR_FITNESS_H

#include "common/base/env.h"

/* `lock` is FOLDER/lock, which this process holds. */
void dir_fitness_check(struct env *env, const char *folder, struct env_file *lock);

#endif
