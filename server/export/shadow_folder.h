/*
 * shadow_folder - a stand-in for a part of a data directory, in which a replay may write. Blocks.
 *
 * Segments and RocksDB's tables and blobs are symbolic links, since nothing writes to them: the node is read-only, and RocksDB only
 * creates and deletes such files, under numbers above those that it finds. All other files are copies.
 */
#ifndef SERVER_EXPORT_SHADOW_FOLDER_H
#define SERVER_EXPORT_SHADOW_FOLDER_H

#include "common/base/error.h"

/* Makes SHADOW/NAME for the file or folder ORIGINAL/NAME, completely or not at all. ORIGINAL is absolute. SHADOW is created if necessary.
 */
MUST_CHECK enum errc shadow_folder_add(const char *original, const char *shadow, const char *name, struct error *e);

#endif
