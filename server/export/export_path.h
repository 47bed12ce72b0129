/*
 * export_path - where a version goes in an export. Pure. Each path is relative, and is freed with mem_free().
 *
 * Paths of different versions may still collide, as on a file system that ignores case. export_folder.h never overwrites a file.
 */
#ifndef SERVER_EXPORT_EXPORT_PATH_H
#define SERVER_EXPORT_EXPORT_PATH_H

#include "common/base/slice.h"

struct export_name {
    struct slice bucket, key;
    const char *version_id;
    bool is_current;
};

/* objects/BUCKET/KEY, or versions/BUCKET/KEY@ID. NULL if a part of that is empty, ".", "..", too long, or has a zero byte. */
char *export_path_plain(const struct export_name *name);
/* renamed/HASH-END, which any file system accepts. The hash is of the whole name, and END is the harmless end of the key. */
char *export_path_renamed(const struct export_name *name);
bool export_path_is_renamed(const char *path);
/* objects/BUCKET, or NULL as above. */
char *export_path_of_bucket(struct slice bucket);

#endif
