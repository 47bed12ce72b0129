/* dir_usage - how much of its file system a data directory occupies. Thread: any that may block. */
#ifndef SERVER_DATADIR_DIR_USAGE_H
#define SERVER_DATADIR_DIR_USAGE_H

#include "common/base/error.h"

#include <jansson.h>

/*
 * `dirs` is an array of objects with a "path". Returns copies of those that could be measured within a few seconds, with the members
 * "filesystem", "device" and "volume" (common/io/dir_pool.h), "size_bytes", "unused_bytes", "available_bytes" and "database_bytes".
 * "limit" is added if one leaves less room than the file system (common/io/dir_limit.h).
 * "segment_bytes" is added unless there are too many segment files to examine.
 * Returns NULL with UNAVAILABLE if too many earlier measurements hang, or if no thread can be started.
 */
json_t *dir_usage_measure(const json_t *dirs, struct error *e);

#endif
