#include "server/datadir/dir_limits.h"

#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "server/config/dir_limit_option.h"
#include "server/config/supervision.h"
#include "server/datadir/data_dir.h"
#include "server/datadir/minio_layout.h"
#include "storage-node/superblock.h"

#include <string.h>

static void disk_add(const char *given, uint64_t cap_bytes)
{
    char *path = data_dir_path_resolve(given);
    dir_limit_add(path != NULL ? path : given, cap_bytes, SUPERBLOCK_NAME);
    mem_free(path);
}

static void supervised_dirs_add(const struct supervision *shared)
{
    for (unsigned i = 0; i < shared->dir_count; i++) {
        if (shared->command == SERVER_STORAGE_NODE) {
            disk_add(shared->dirs[i], shared->dir_cap_bytes[i]);
        } else if (shared->command == SERVER_METADATA) {
            dir_limit_add(shared->dirs[i], shared->dir_cap_bytes[i], NULL);
        }
    }
    for (unsigned i = shared->dir_count; i < shared->folder_count; i++) { /* of --metadata-dir, outside the disks */
        dir_limit_add(shared->folders[i].path, 0, NULL); /* no ballast, because the supervisor moves and deletes these folders */
    }
}

void dir_limits_begin(const struct server_options *options)
{
    if (options->supervision != NULL) {
        supervised_dirs_add(options->supervision);
        return;
    }
    const bool is_beside_minio = options->command == SERVER_ALL && minio_layout_applies(options->dirs, options->dir_count);
    for (unsigned i = 0; i < options->dir_count; i++) {
        char *data_dir = is_beside_minio ? minio_layout_data_dir(options->dirs[i]) : mem_strdup(options->dirs[i]);
        disk_add(data_dir, dir_limit_option_find(options, options->dirs[i]));
        mem_free(data_dir);
    }
    if (options->command == SERVER_METADATA && options->data != NULL) {
        dir_limit_add(options->data, 0, "metadata");
    }
}

/* The links of a directory that was absent at the start could not be followed then. Other disks are not asked, since they may hang. */
static const char *name_as_given(const struct server_options *options, const struct data_dirs *dirs, const char *path)
{
    for (unsigned i = 0; i < options->dir_count && i < dirs->count; i++) {
        const enum data_dir_kind kind = dirs->dirs[i].kind;
        char *resolved = kind == DATA_DIR_ABSENT || kind == DATA_DIR_UNREADABLE ? data_dir_path_resolve(dirs->dirs[i].path) : NULL;
        const bool is_same = resolved != NULL && strcmp(resolved, path) == 0;
        mem_free(resolved);
        if (is_same) {
            return options->dirs[i];
        }
    }
    return path;
}

void dir_limits_add(const struct server_options *options, const struct data_dirs *dirs, const char *path)
{
    const char *name = options->dir_limit_count > 0 ? name_as_given(options, dirs, path) : path;
    dir_limit_add(path, dir_limit_option_find(options, name), SUPERBLOCK_NAME);
}
