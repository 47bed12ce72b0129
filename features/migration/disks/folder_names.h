/*
 * folder_names - the names of the subfolders that any of MinIO's drives has in one folder, in byte order. Blocks. Thread: any.
 *
 * Each page of a listing would read and sort a large folder again, so those are kept for a while. MinIO is not running, and a name that
 * has gone since leads to nothing.
 */
#ifndef FEATURES_MIGRATION_DISKS_FOLDER_NAMES_H
#define FEATURES_MIGRATION_DISKS_FOLDER_NAMES_H

#include "features/migration/disks/minio_drives.h"

struct folder_names;

struct folder_name {
    struct slice text;
    bool is_folder_object; /* the folder's name is `text` and DISK_KEY_FOLDER_SUFFIX. It follows an ordinary one with this text */
};

struct folder_cache *folder_cache_create(void);
void folder_cache_destroy(struct folder_cache *cache);

/*
 * `path` is below the bucket, and may be empty. The caller releases *ret.
 * UNAVAILABLE: too few drives of a set can tell. DENIED: the same, because it cannot be opened there, as a link cannot.
 * LIMIT: the names take more than 256 MiB.
 */
MUST_CHECK enum errc folder_names_read(const struct drive_view *view, struct slice bucket, struct slice path, struct folder_names **ret,
                                       struct error *e);
void folder_names_release(struct folder_names *names); /* NULL is fine */
size_t folder_names_count(const struct folder_names *names);
struct folder_name folder_names_at(const struct folder_names *names, size_t index);
size_t folder_names_seek(const struct folder_names *names, struct slice text); /* the first that is not below it */

#endif
