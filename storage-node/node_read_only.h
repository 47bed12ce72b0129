/* node_read_only - a node that only serves reads, for the disks of a stopped store. */
#ifndef STORAGE_NODE_NODE_READ_ONLY_H
#define STORAGE_NODE_NODE_READ_ONLY_H

#include "storage-node/node.h"

/*
 * Like node_open(), but existing segments are opened only for reading, the log's tail is not sealed, and no space is reclaimed.
 * The replay still writes the index, and may delete the name of an unfinished segment. To leave a disk unchanged, pass a folder with
 * links to its segments and a copy of its index. The caller sends no writes.
 */
MUST_CHECK enum errc node_open_read_only(const struct node_config *config, struct node **ret_node, struct error *e);

#endif
