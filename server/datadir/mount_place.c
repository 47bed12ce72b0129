#include "server/datadir/mount_place.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"

#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#define DEVICE_BYTES 24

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

static uint32_t text_checksum(const char *text)
{
    return crc32c(text, strlen(text));
}

static void place_set(struct mount_place *place, const char *root, const char *below)
{
    char *text = mem_format("%s%s", root, below);
    place->is_known = true;
    place->is_whole_disk = text[0] == '\0';
    place->checksum = text_checksum(place->is_whole_disk ? "/" : text);
    mem_free(text);
}

struct mount_place mount_place_in(FILE *table, const char *path)
{
    struct mount_place place = { .is_known = false };
    char *line = NULL, own_device[DEVICE_BYTES] = "", system_device[DEVICE_BYTES] = "";
    size_t capacity = 0, longest = 0;
    while (getline(&line, &capacity, table) > 0) {
        char *rest = line;
        const char *id = strsep(&rest, " ");
        (void)strsep(&rest, " "); /* the parent's id */
        char *device = strsep(&rest, " "), *root = strsep(&rest, " "), *point = strsep(&rest, " ");
        if (rest == NULL) {
            continue;
        }
        path_normalize(root);
        path_normalize(point);
        const size_t len = strlen(point);
        if (len == 0) {
            (void)snprintf(system_device, sizeof(system_device), "%s", device);
        }
        const bool contains_path = strncmp(path, point, len) == 0 && (path[len] == '/' || path[len] == '\0');
        if (contains_path && len >= longest) { /* a later mount at the same point covers the earlier one */
            longest = len;
            place.mount_id = strtoul(id, NULL, 10);
            place_set(&place, root, path + len);
            (void)snprintf(own_device, sizeof(own_device), "%s", device);
        }
    }
    free(line);
    place.is_on_system_disk = place.is_known && strcmp(own_device, system_device) == 0;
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

struct mount_place mount_place_of(const char *path)
{
    struct mount_place place = { .is_known = false };
    FILE *table = fopen("/proc/self/mountinfo", "re");
    if (table != NULL) {
        place = mount_place_in(table, path);
        (void)fclose(table); /* only read */
    }
    place.awaits_fstab = deepest_mount("/etc/fstab", path) > deepest_mount("/proc/self/mounts", path);
    return place;
}
