#include "server/datadir/minio_layout.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"

#include <string.h>
#include <sys/stat.h>

static bool has_entry(const char *dir, const char *name, mode_t type)
{
    struct stat found;
    char *path = mem_format("%s/%s", dir, name);
    const bool is_there = stat(path, &found) == 0 && (found.st_mode & S_IFMT) == type;
    mem_free(path);
    return is_there;
}

bool minio_layout_has_minio(const char *dir)
{
    return has_entry(dir, ".minio.sys", S_IFDIR);
}

bool minio_layout_applies(const char *const *dirs, unsigned count)
{
    bool has_minio = false, has_own_store = false;
    FOR_EACH_OF (dir, dirs, count) {
        if (has_entry(*dir, MINIO_LAYOUT_FOLDER "/disk", S_IFREG)) {
            return true;
        }
        has_minio |= minio_layout_has_minio(*dir);
        has_own_store |= has_entry(*dir, "disk", S_IFREG);
    }
    return has_minio && !has_own_store;
}

char *minio_layout_data_dir(const char *dir)
{
    return has_entry(dir, "disk", S_IFREG) ? mem_strdup(dir) : mem_format("%s/" MINIO_LAYOUT_FOLDER, dir);
}

char *minio_layout_drive(const char *data_dir)
{
    const char *name = strrchr(data_dir, '/');
    const bool is_below = name != NULL && name != data_dir && strcmp(name + 1, MINIO_LAYOUT_FOLDER) == 0;
    return mem_strndup(data_dir, is_below ? (size_t)(name - data_dir) : strlen(data_dir));
}
