#include "features/migration/disks/key_removal.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/for_each.h"
#include "common/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define READER_PAUSE_US   10000
#define READER_PAUSES_MAX 1000 /* a slower download is cut short, and its repetition reads the copy */
#define HEAD_BYTES        16
#define PART_PREFIX       "part."

struct removal {
    const struct drive_view *view;
    const struct disk_key *key;
    int folders[MINIO_DRIVES_MAX]; /* the key's; -1: that drive has none */
    struct enc data_folders;       /* their ids */
};

/* False: errno has the cause. */
typedef bool drive_step(struct removal *removal, unsigned drive);

unsigned key_removal_reader_slot(struct slice bucket, struct slice name)
{
    return crc32c_update(crc32c_update(0, bucket.data, bucket.len), name.data, name.len) % MINIO_READER_SLOTS;
}

static bool is_regular(int folder, const char *name)
{
    struct stat stat;
    return fstatat(folder, name, &stat, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(stat.st_mode);
}

/* A folder with one of these names belongs to another key. */
static bool marker_set(struct removal *removal, unsigned drive)
{
    const int folder = removal->folders[drive];
    struct stat stat;
    if (fstatat(folder, XL_META_NAME, &stat, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno == ENOENT;
    }
    return S_ISDIR(stat.st_mode) || renameat(folder, XL_META_NAME, folder, DISK_KEY_FREED_NAME) == 0 || errno == ENOENT;
}

static bool folder_sync(struct removal *removal, unsigned drive)
{
    return fsync(removal->folders[drive]) == 0;
}

static void data_folders_add(struct removal *removal, int fd)
{
    uint8_t head[HEAD_BYTES];
    struct stat stat;
    size_t meta_bytes = 0;
    if (fstat(fd, &stat) != 0 || !drive_file_read(fd, 0, head, sizeof(head)) ||
        xl_meta_length(slice_of(head, sizeof(head)), (uint64_t)stat.st_size, &meta_bytes, NULL) != ERRC_OK) {
        return;
    }
    uint8_t *meta = mem_alloc(meta_bytes);
    struct enc versions = ENC_INIT;
    if (drive_file_read(fd, 0, meta, meta_bytes) && xl_meta_parse(slice_of(meta, meta_bytes), NULL, &versions, NULL) == ERRC_OK) {
        for (size_t at = 0; at < versions.len; at += sizeof(struct xl_version)) {
            struct xl_version version;
            memcpy(&version, versions.data + at, sizeof(version));
            enc_raw(&removal->data_folders, version.data_dir, version.is_marker ? 0 : XL_UUID_BYTES);
        }
    }
    enc_free(&versions);
    mem_free(meta);
}

/* A damaged marker names nothing. Those of the other drives name its folders too. */
static bool marker_read(struct removal *removal, unsigned drive)
{
    const int fd = openat(removal->folders[drive], DISK_KEY_FREED_NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT || errno == ELOOP;
    }
    data_folders_add(removal, fd);
    (void)close(fd);
    return true;
}

static bool parts_delete(DIR *folder)
{
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(folder);
        if (entry == NULL) {
            return errno == 0;
        }
        const bool is_part = slice_starts(slice_str(entry->d_name), slice_str(PART_PREFIX)) && is_regular(dirfd(folder), entry->d_name);
        if (is_part && unlinkat(dirfd(folder), entry->d_name, 0) != 0 && errno != ENOENT) {
            return false;
        }
    }
}

static bool data_folder_delete(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
    }
    DIR *folder = fdopendir(fd);
    if (folder == NULL) {
        (void)close(fd);
        return false;
    }
    const bool is_deleted = parts_delete(folder);
    const int cause = errno;
    (void)closedir(folder);
    (void)unlinkat(parent, name, AT_REMOVEDIR);
    errno = cause;
    return is_deleted;
}

static bool data_delete(struct removal *removal, unsigned drive)
{
    char name[XL_UUID_TEXT_BYTES];
    const uint8_t *ids = removal->data_folders.data;
    for (size_t at = 0; at < removal->data_folders.len; at += XL_UUID_BYTES) {
        const bool is_repeated = at > 0 && memcmp(ids + at - XL_UUID_BYTES, ids + at, XL_UUID_BYTES) == 0;
        if (!is_repeated && !data_folder_delete(removal->folders[drive], xl_uuid_text(ids + at, name))) {
            return false;
        }
    }
    return true;
}

/* From the key's folder upwards. The bucket's own stays. */
static void empty_folders_delete(const struct removal *removal, unsigned drive)
{
    char name[NAME_MAX + 1];
    bool is_deleted = true;
    for (struct slice path = removal->key->folder; is_deleted && path.len > 0;) {
        const uint8_t *slash = memrchr(path.data, '/', path.len);
        const struct slice parent = slice_of(path.data, slash != NULL ? (size_t)(slash - path.data) : 0);
        const struct slice last = slice_skip(path, slash != NULL ? parent.len + 1 : 0);
        int fd = -1;
        if (drive_file_open(removal->view, drive, removal->key->bucket, parent, true, &fd) != ERRC_OK) {
            return;
        }
        (void)snprintf(name, sizeof(name), "%.*s", (int)last.len, (const char *)last.data);
        is_deleted = unlinkat(fd, name, AT_REMOVEDIR) == 0;
        (void)close(fd);
        path = parent;
    }
}

static bool marker_delete(struct removal *removal, unsigned drive)
{
    if (unlinkat(removal->folders[drive], DISK_KEY_FREED_NAME, 0) != 0 && errno != ENOENT && errno != EISDIR) {
        return false;
    }
    empty_folders_delete(removal, drive);
    return true;
}

static bool step_run(struct removal *removal, drive_step *step, struct error *e)
{
    for (unsigned drive = 0; drive < removal->view->drives->drive_count; drive++) {
        if (removal->folders[drive] >= 0 && !step(removal, drive)) {
            (void)error_set_sys(e, errno, "its files on '%s' cannot be deleted", removal->view->of[drive].path);
            return false;
        }
    }
    return true;
}

static void readers_await(const struct removal *removal)
{
    const atomic_uint *count = &removal->view->drives->reader_counts[key_removal_reader_slot(removal->key->bucket, removal->key->name)];
    for (unsigned pauses = 0; atomic_load(count) > 0 && pauses < READER_PAUSES_MAX; pauses++) {
        (void)usleep(READER_PAUSE_US);
    }
}

static int id_compare(const void *left, const void *right)
{
    return memcmp(left, right, XL_UUID_BYTES);
}

static bool steps_run(struct removal *removal, struct error *e)
{
    if (!step_run(removal, marker_set, e) || !step_run(removal, folder_sync, e) || !step_run(removal, marker_read, e)) {
        return false;
    }
    if (removal->data_folders.len > 0) {
        qsort(removal->data_folders.data, removal->data_folders.len / XL_UUID_BYTES, XL_UUID_BYTES, id_compare);
    }
    readers_await(removal);
    return step_run(removal, data_delete, e) && step_run(removal, marker_delete, e);
}

/* A drive that is there, but lacks the bucket or was never filled, has nothing to delete. */
static bool folders_open(struct removal *removal, struct error *e)
{
    const struct drive_view *view = removal->view;
    bool are_open = true;
    for (unsigned drive = 0; drive < view->drives->drive_count; drive++) {
        if (drive_file_open(view, drive, removal->key->bucket, removal->key->folder, true, &removal->folders[drive]) == ERRC_IO) {
            (void)error_set(e, ERRC_IO, "its folder on '%s' cannot be opened, or is behind a link", view->of[drive].path);
            are_open = false;
        }
    }
    return are_open;
}

enum errc key_removal_run(const struct drive_view *view, const struct disk_key *key, struct error *e)
{
    ASSERT(key->folder.len > 0);
    if (view->missing_count > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "drives of MinIO are missing: mount them");
    }
    struct removal removal = { .view = view, .key = key };
    const bool is_removed = folders_open(&removal, e) && steps_run(&removal, e);
    FOR_EACH_OF (folder, removal.folders, view->drives->drive_count) {
        if (*folder >= 0) {
            (void)close(*folder);
        }
    }
    enc_free(&removal.data_folders);
    return is_removed ? ERRC_OK : ERRC_IO;
}
