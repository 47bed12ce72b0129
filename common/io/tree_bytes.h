/* tree_bytes - the space that a folder's files occupy. Thread: any that may block. */
#ifndef COMMON_IO_TREE_BYTES_H
#define COMMON_IO_TREE_BYTES_H

#include <stdint.h>

/*
 * Of `name` in the open folder `parent`. It follows no link, enters no other file system, and skips names that begin with a dot.
 * Checkpoints are hard links to the database's files, so each link counts for its share.
 */
uint64_t tree_bytes(int parent, const char *name);

#endif
