#include "server/datadir/dir_usage.h"

#include "common/base/hex.h"
#include "common/base/mem.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SEGMENT_FILES_MAX 2048
#define DEPTH_MAX         6
#define PATIENCE_S        3
#define STAT_BLOCK_BYTES  512
#define MEASUREMENTS_MAX  8

static atomic_uint measurement_count; /* of the process, because a hung thread can outlive its server */

/* A disk may hang, so a thread measures while the caller waits for a limited time. The last of the two frees this. */
struct measurement {
    pthread_mutex_t lock;
    pthread_cond_t ended;
    unsigned users;
    json_t *dirs, *measured;
};

static DIR *folder_open(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    if (folder == NULL && fd >= 0) {
        (void)close(fd);
    }
    return folder;
}

/* Checkpoints are hard links to the database's files, so each link counts for its share. */
static json_int_t tree_bytes(int parent, const char *name, dev_t device, unsigned depth) /* NOLINT(misc-no-recursion) */
{
    struct stat file;
    if (fstatat(parent, name, &file, AT_SYMLINK_NOFOLLOW) != 0 || file.st_nlink == 0) {
        return 0;
    }
    json_int_t bytes = (json_int_t)file.st_blocks * STAT_BLOCK_BYTES;
    if (!S_ISDIR(file.st_mode)) {
        return bytes / (json_int_t)file.st_nlink;
    }
    DIR *folder = depth < DEPTH_MAX && file.st_dev == device ? folder_open(parent, name) : NULL;
    if (folder == NULL) {
        return 0;
    }
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        bytes += entry->d_name[0] != '.' ? tree_bytes(dirfd(folder), entry->d_name, device, depth + 1) : 0;
    }
    (void)closedir(folder);
    return bytes;
}

static bool has_few_segments(int dir)
{
    DIR *folder = folder_open(dir, "segments");
    if (folder == NULL) {
        return false;
    }
    unsigned count = 0;
    while (count <= SEGMENT_FILES_MAX && readdir(folder) != NULL) {
        count++;
    }
    (void)closedir(folder);
    return count <= SEGMENT_FILES_MAX;
}

/* Containers on a host share its boot id. Subvolumes of btrfs have devices of their own, and a project quota has its own size. */
static json_t *filesystem_name(int dir, dev_t device, const struct statfs *filesystem)
{
    char host[HOST_NAME_MAX + 1] = "", volume[2 * BTRFS_FSID_SIZE + 1] = "";
    struct btrfs_ioctl_fs_info_args btrfs = { 0 };
    FILE *boot_id = fopen("/proc/sys/kernel/random/boot_id", "re");
    if (boot_id == NULL || fgets(host, sizeof(host), boot_id) == NULL) {
        (void)gethostname(host, sizeof(host) - 1);
    }
    if (boot_id != NULL) {
        (void)fclose(boot_id);
    }
    if (filesystem->f_type == BTRFS_SUPER_MAGIC && ioctl(dir, BTRFS_IOC_FS_INFO, &btrfs) == 0) {
        hex_encode(btrfs.fsid, BTRFS_FSID_SIZE, volume);
    } else {
        (void)snprintf(volume, sizeof(volume), "%llx", (unsigned long long)device);
    }
    return json_sprintf("%.*s/%s/%llu", (int)strcspn(host, "\n"), host, volume, (unsigned long long)filesystem->f_blocks);
}

/* NULL after an error. */
static json_t *figures_read(int dir)
{
    /* The folder "voter" is left out, because a voter measures its own directory. */
    static const char *const databases[] = { "index", "metadata", "metadata-moved", "voter.removed", "voter.forked", "key-copies" };
    struct stat root;
    struct statfs filesystem;
    if (fstat(dir, &root) != 0 || fstatfs(dir, &filesystem) != 0) {
        return NULL;
    }
    json_int_t database_bytes = 0;
    for (size_t i = 0; i < sizeof(databases) / sizeof(databases[0]); i++) {
        database_bytes += tree_bytes(dir, databases[i], root.st_dev, 0);
    }
    const json_int_t block_bytes = filesystem.f_frsize;
    return json_pack("{s:o,s:I,s:I,s:I,s:I,s:o*}", "filesystem", filesystem_name(dir, root.st_dev, &filesystem), "size_bytes",
                     (json_int_t)filesystem.f_blocks * block_bytes, "unused_bytes", (json_int_t)filesystem.f_bfree * block_bytes,
                     "available_bytes", (json_int_t)filesystem.f_bavail * block_bytes, "database_bytes", database_bytes, "segment_bytes",
                     has_few_segments(dir) ? json_integer(tree_bytes(dir, "segments", root.st_dev, 0)) : NULL);
}

static void dir_measure(struct measurement *measurement, json_t *dir)
{
    const int fd = open(json_string_value(json_object_get(dir, "path")), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    const bool is_measured = json_object_update_new(dir, figures_read(fd)) == 0;
    (void)close(fd);
    if (is_measured) {
        (void)pthread_mutex_lock(&measurement->lock);
        (void)json_array_append(measurement->measured, dir);
        (void)pthread_mutex_unlock(&measurement->lock);
    }
}

/* The caller holds the lock. */
static void measurement_leave(struct measurement *measurement)
{
    const bool is_last = --measurement->users == 0;
    (void)pthread_cond_signal(&measurement->ended);
    (void)pthread_mutex_unlock(&measurement->lock);
    if (is_last) {
        json_decref(measurement->dirs);
        json_decref(measurement->measured);
        mem_free(measurement);
        atomic_fetch_sub(&measurement_count, 1);
    }
}

static void *measurement_run(void *data)
{
    struct measurement *measurement = data;
    (void)pthread_setname_np(pthread_self(), "dir-usage");
    for (size_t i = 0; i < json_array_size(measurement->dirs); i++) {
        dir_measure(measurement, json_array_get(measurement->dirs, i));
    }
    (void)pthread_mutex_lock(&measurement->lock);
    measurement_leave(measurement);
    return NULL;
}

json_t *dir_usage_measure(const json_t *dirs, struct error *e)
{
    if (atomic_fetch_add(&measurement_count, 1) >= MEASUREMENTS_MAX) {
        atomic_fetch_sub(&measurement_count, 1);
        (void)error_set(e, ERRC_UNAVAILABLE, "earlier measurements are still waiting for a disk: see 'cairn disk list'");
        return NULL;
    }
    struct measurement *measurement = mem_alloc(sizeof(*measurement));
    *measurement = (struct measurement){ PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 1, json_deep_copy(dirs), json_array() };
    struct timespec deadline;
    pthread_t thread;
    (void)clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += PATIENCE_S;
    (void)pthread_mutex_lock(&measurement->lock);
    if (pthread_create(&thread, NULL, measurement_run, measurement) != 0) {
        measurement_leave(measurement);
        (void)error_set(e, ERRC_UNAVAILABLE, "cannot start a thread to measure the disks");
        return NULL;
    }
    measurement->users++;
    (void)pthread_detach(thread);
    bool is_late = false;
    while (measurement->users > 1 && !is_late) {
        is_late = pthread_cond_timedwait(&measurement->ended, &measurement->lock, &deadline) != 0;
    }
    json_t *measured = json_deep_copy(measurement->measured);
    measurement_leave(measurement);
    return measured;
}
