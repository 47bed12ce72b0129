#include "server/supervisor/mount_place.h"

#include "common/base/mem.h"

#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#define FIELDS_BEFORE_ROOT 3

/* Decodes escapes such as \040 in place, and turns "/" into "", so that paths can be joined. */
static void path_normalize(char *path)
{
    char *out = path;
    for (const char *in = strcmp(path, "/") == 0 ? "" : path; *in != '\0'; out++) {
        if (in[0] == '\\' && strspn(in + 1, "01234567") >= 3) {
            *out = (char)((in[1] - '0') << 6 | (in[2] - '0') << 3 | (in[3] - '0'));
            in += 4;
        } else {
            *out = *in++;
        }
    }
    *out = '\0';
}

char *mount_place_in(FILE *table, const char *path)
{
    char *line = NULL, *place = NULL;
    size_t capacity = 0, longest = 0;
    while (getline(&line, &capacity, table) > 0) {
        char *rest = line;
        for (unsigned i = 0; i < FIELDS_BEFORE_ROOT; i++) {
            (void)strsep(&rest, " ");
        }
        char *root = strsep(&rest, " "), *point = strsep(&rest, " ");
        if (rest == NULL) {
            continue;
        }
        path_normalize(root);
        path_normalize(point);
        const size_t len = strlen(point);
        const bool contains_path = strncmp(path, point, len) == 0 && (path[len] == '/' || path[len] == '\0');
        if (contains_path && len >= longest) { /* a later mount at the same point covers the earlier one */
            longest = len;
            mem_free(place);
            place = root[0] == '\0' && path[len] == '\0' ? mem_strdup("/") : mem_format("%s%s", root, path + len);
        }
    }
    free(line);
    return place;
}

char *mount_place_of(const char *path)
{
    FILE *table = fopen("/proc/self/mountinfo", "re");
    if (table == NULL) {
        return NULL;
    }
    char *place = mount_place_in(table, path);
    (void)fclose(table); /* only read */
    return place;
}

/* The length of the table's longest mount point that contains the path. */
static size_t deepest_mount(const char *table_path, const char *path)
{
    FILE *table = setmntent(table_path, "re");
    if (table == NULL) {
        return 0;
    }
    struct mntent entry;
    char line[2 * PATH_MAX];
    size_t longest = 0;
    while (getmntent_r(table, &entry, line, sizeof(line)) != NULL) {
        size_t len = strlen(entry.mnt_dir);
        len -= len > 0 && entry.mnt_dir[len - 1] == '/';
        if (len > longest && strncmp(path, entry.mnt_dir, len) == 0 && (path[len] == '/' || path[len] == '\0')) {
            longest = len;
        }
    }
    (void)endmntent(table);
    return longest;
}

bool mount_is_missing(const char *path)
{
    return deepest_mount("/etc/fstab", path) > deepest_mount("/proc/self/mounts", path);
}
