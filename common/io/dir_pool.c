#include "common/io/dir_pool.h"

#include "common/base/hex.h"
#include "common/base/mem.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#define LAYERS_MAX   8
#define NUMBER_BYTES 24

/* ---- block devices ---- */

static bool has_entry(const char *folder, const char *name)
{
    char *path = mem_format("%s/%s", folder, name);
    const bool exists = access(path, F_OK) == 0;
    mem_free(path);
    return exists;
}

static char *disk_below(const char *block, unsigned layer);

/* The folder of the disk on which all block devices in this folder lie, or NULL. Gives. */
static char *disk_below_all(const char *folder, unsigned layer) /* NOLINT(misc-no-recursion) */
{
    DIR *members = opendir(folder);
    if (members == NULL) {
        return NULL;
    }
    char *common = NULL;
    for (const struct dirent *entry = readdir(members); entry != NULL; entry = readdir(members)) {
        if (entry->d_name[0] == '.') {
            continue;
        }
        char *member = mem_format("%s/%s", folder, entry->d_name);
        char *disk = disk_below(member, layer + 1);
        const bool agrees = disk != NULL && (common == NULL || strcmp(common, disk) == 0);
        mem_free(member);
        mem_free(common);
        common = disk;
        if (!agrees) {
            mem_free(common);
            common = NULL;
            break;
        }
    }
    (void)closedir(members);
    return common;
}

/* Follows partitions, LVM and dm-crypt down from a device's folder in sysfs. An array of several disks counts as one device. Gives. */
static char *disk_below(const char *block, unsigned layer) /* NOLINT(misc-no-recursion) */
{
    char *real = layer < LAYERS_MAX ? realpath(block, NULL) : NULL;
    if (real == NULL) {
        return NULL;
    }
    const bool is_partition = has_entry(real, "partition");
    char *below = mem_format("%s/%s", real, is_partition ? ".." : "slaves");
    char *disk = is_partition ? disk_below(below, layer + 1) : disk_below_all(below, layer);
    if (disk == NULL) {
        disk = mem_strdup(real);
    }
    mem_free(below);
    mem_free(real);
    return disk;
}

char *dir_pool_disk_folder(const char *sysfs, uint64_t volume)
{
    char *block = mem_format("%s/dev/block/%u:%u", sysfs, major(volume), minor(volume));
    char *disk = disk_below(block, 0);
    mem_free(block);
    return disk;
}

static const char *disk_name(const char *disk, const char *otherwise)
{
    return disk != NULL ? strrchr(disk, '/') + 1 : otherwise;
}

/* ---- the table of mounts ---- */

static bool has_quota_option(char *options)
{
    for (const char *option = strsep(&options, ",\n"); option != NULL; option = strsep(&options, ",\n")) {
        if (strstr(option, "quota") != NULL && strcmp(option, "noquota") != 0) {
            return true;
        }
    }
    return false;
}

/* The table shows the quotas of these. Of ZFS, and of what lies behind NFS or FUSE, it says nothing. */
static bool shows_quotas(const char *type)
{
    static const char *const types[] = { "ext2", "ext3", "ext4", "xfs", "tmpfs", "overlay", "f2fs", "vfat", "exfat" };
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (strcmp(type, types[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* `tail` is what follows " - " in a row: the type, the source and the options. */
static void mount_apply(char *tail, struct dir_pool *pool)
{
    const char *type = strsep(&tail, " "), *source = strsep(&tail, " ");
    if (tail == NULL) {
        return;
    }
    (void)snprintf(pool->type, sizeof(pool->type), "%s", type);
    pool->may_hide_limit = !shows_quotas(type) || has_quota_option(tail);
    if (strcmp(type, "zfs") == 0 || strcmp(type, "fuse.zfs") == 0) {
        (void)snprintf(pool->space, sizeof(pool->space), "zfs:%.*s", (int)strcspn(source, "/@"), source);
        memcpy(pool->device, pool->space, sizeof(pool->device));
    }
}

static void mounts_apply(FILE *mounts, const char *number, struct dir_pool *pool)
{
    char *line = NULL;
    size_t capacity = 0;
    while (mounts != NULL && pool->type[0] == '\0' && getline(&line, &capacity, mounts) > 0) {
        char *rest = line, *tail = strstr(line, " - ");
        (void)strsep(&rest, " "); /* the mount's id, and its parent's */
        (void)strsep(&rest, " ");
        const char *own_number = strsep(&rest, " ");
        if (tail != NULL && own_number != NULL && strcmp(own_number, number) == 0) {
            mount_apply(tail + strlen(" - "), pool);
        }
    }
    mem_free(line);
}

/* ---- the pool ---- */

static void btrfs_deduce(const struct dir_pool_clues *clues, struct dir_pool *pool)
{
    char *root = mem_format("%s/fs/btrfs/%s", clues->sysfs, clues->btrfs_uuid);
    char *devices = mem_format("%s/devices", root);
    char *disk = disk_below_all(devices, 0);
    (void)snprintf(pool->type, sizeof(pool->type), "btrfs");
    (void)snprintf(pool->space, sizeof(pool->space), "btrfs:%s", clues->btrfs_uuid);
    (void)snprintf(pool->device, sizeof(pool->device), "%s", disk_name(disk, pool->space));
    (void)snprintf(pool->qgroup, sizeof(pool->qgroup), "%s/qgroups/0_%" PRIu64, root, clues->btrfs_subvolume);
    pool->may_hide_limit = !has_entry(root, "devices") || has_entry(root, "qgroups"); /* sysfs does not tell a qgroup's parents */
    mem_free(disk);
    mem_free(devices);
    mem_free(root);
}

void dir_pool_deduce(const struct dir_pool_clues *clues, struct dir_pool *ret)
{
    *ret = (struct dir_pool){ .volume = clues->volume };
    if (clues->btrfs_uuid[0] != '\0') {
        btrfs_deduce(clues, ret);
        return;
    }
    char number[NUMBER_BYTES];
    (void)snprintf(number, sizeof(number), "%u:%u", major(clues->volume), minor(clues->volume));
    char *disk = dir_pool_disk_folder(clues->sysfs, clues->volume);
    (void)snprintf(ret->space, sizeof(ret->space), "%s", number);
    (void)snprintf(ret->device, sizeof(ret->device), "%s", disk_name(disk, number));
    mounts_apply(clues->mounts, number, ret);
    if (strcmp(ret->type, "xfs") == 0 || strcmp(ret->type, "ext4") == 0) { /* a folder with a project quota has a size of its own */
        (void)snprintf(ret->space, sizeof(ret->space), "%s/%" PRIu64, number, clues->block_count);
    }
    mem_free(disk);
}

/* Neither call needs a privilege. */
static void btrfs_ask(int dir, struct dir_pool_clues *clues)
{
    struct btrfs_ioctl_fs_info_args info = { 0 };
    struct btrfs_ioctl_ino_lookup_args lookup = { .objectid = BTRFS_FIRST_FREE_OBJECTID };
    char hex[2 * BTRFS_FSID_SIZE + 1] = "";
    if (ioctl(dir, BTRFS_IOC_FS_INFO, &info) != 0) {
        return;
    }
    hex_encode(info.fsid, BTRFS_FSID_SIZE, hex);
    (void)snprintf(clues->btrfs_uuid, sizeof(clues->btrfs_uuid), "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12, hex + 16, hex + 20);
    clues->btrfs_subvolume = ioctl(dir, BTRFS_IOC_INO_LOOKUP, &lookup) == 0 ? lookup.treeid : 0;
}

bool dir_pool_find(const char *path, struct dir_pool *ret)
{
    const int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) {
        return false;
    }
    struct stat status;
    struct statfs filesystem;
    const bool is_known = fstat(dir, &status) == 0 && fstatfs(dir, &filesystem) == 0;
    if (is_known) {
        struct dir_pool_clues clues = {
            .volume = status.st_dev, .block_count = filesystem.f_blocks, .sysfs = "/sys", .mounts = fopen("/proc/self/mountinfo", "re")
        };
        if ((uint32_t)filesystem.f_type == BTRFS_SUPER_MAGIC) {
            btrfs_ask(dir, &clues);
        }
        dir_pool_deduce(&clues, ret);
        if (clues.mounts != NULL) {
            (void)fclose(clues.mounts);
        }
    }
    (void)close(dir);
    return is_known;
}
