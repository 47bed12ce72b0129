/* tree_bytes - the space that a folder's files occupy. Thread: any that may block. */
#ifndef COMMON_IO_TREE_BYTES_H
#define COMMON_IO_TREE_BYTES_H

#include "common/base/error.h"

#include <stdbool.h>
#include <stdint.h>

/*
 * Adds that of `name` in the open folder `parent`. It follows no link, enters no other file system, and skips names that begin with a dot.
 * Checkpoints are hard links to the database's files, so each link counts for its share.
 * False: a part could not be read, for example for lack of descriptors, and the sum is too small.
 */
MUST_CHECK bool tree_bytes_add(int parent, const char *name, uint64_t *sum_bytes);

#endif
