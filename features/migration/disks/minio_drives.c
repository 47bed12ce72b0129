#include "features/migration/disks/minio_drives.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/disks/folder_names.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMAT_BYTES_MAX (64u << 10)
#define THROUGH_S3       "Run MinIO beside a Cairn with empty directories, and use 'cairn migrate' (docs/guides/from-minio.md)"

/* ---- files ---- */

/* Replaces *fd, which it closes unless it is `root`. A FIFO would block without O_NONBLOCK. */
static enum errc step_open(int root, int *fd, struct slice name, bool is_folder)
{
    char text[NAME_MAX + 1];
    struct stat stat;
    const int parent = *fd;
    enum errc rc = ERRC_NOT_FOUND;
    *fd = -1;
    if (name.len > 0 && name.len <= NAME_MAX && memchr(name.data, '\0', name.len) == NULL && !slice_equal_str(name, ".") &&
        !slice_equal_str(name, "..")) {
        (void)snprintf(text, sizeof(text), "%.*s", (int)name.len, (const char *)name.data);
        *fd = openat(parent, text, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | (is_folder ? O_DIRECTORY : 0));
        const bool is_absent =
            *fd < 0 &&
            (errno == ENOENT || (errno == ENOTDIR && fstatat(parent, text, &stat, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(stat.st_mode)));
        rc = is_absent ? ERRC_NOT_FOUND : ERRC_IO;
    }
    if (parent != root) {
        (void)close(parent);
    }
    return *fd >= 0 ? ERRC_OK : rc;
}

static enum errc regular_check(int *fd)
{
    struct stat stat = { .st_mode = 0 };
    if (fstat(*fd, &stat) == 0 && S_ISREG(stat.st_mode)) {
        return ERRC_OK;
    }
    (void)close(*fd);
    *fd = -1;
    return S_ISDIR(stat.st_mode) ? ERRC_NOT_FOUND : ERRC_IO;
}

static enum errc path_open(int root, int *fd, struct slice path, bool is_folder)
{
    for (;;) {
        const uint8_t *slash = path.len > 0 ? memchr(path.data, '/', path.len) : NULL;
        const struct slice name = slash != NULL ? slice_of(path.data, (size_t)(slash - path.data)) : path;
        const enum errc rc = step_open(root, fd, name, is_folder || slash != NULL);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (slash == NULL) {
            return is_folder ? ERRC_OK : regular_check(fd);
        }
        path = slice_skip(path, name.len + 1);
    }
}

enum errc drive_file_open(const struct drive_view *view, unsigned drive, struct slice bucket, struct slice path, bool is_folder,
                          int *ret_fd)
{
    const int root = view->of[drive].root;
    *ret_fd = root;
    if (root < 0 || step_open(root, ret_fd, bucket, true) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    const enum errc rc = path.len > 0 ? path_open(root, ret_fd, path, is_folder) : ERRC_OK;
    return rc == ERRC_NOT_FOUND && view->of[drive].is_healing ? ERRC_UNAVAILABLE : rc;
}

bool drive_file_read(int fd, uint64_t offset, void *target, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        const ssize_t got = TEMP_FAILURE_RETRY(pread(fd, (uint8_t *)target + done, bytes - done, (off_t)(offset + done)));
        if (got <= 0) {
            return false;
        }
        done += (size_t)got;
    }
    return true;
}

static bool stat_below(int root, const char *path, bool is_folder, struct stat *ret)
{
    int fd = root;
    if (path_open(root, &fd, slice_str(path), is_folder) != ERRC_OK) {
        return false;
    }
    const bool is_known = fstat(fd, ret) == 0;
    (void)close(fd);
    return is_known;
}

/* False: the drive has no such file that can be read. */
static bool format_read(int root, struct enc *ret_text)
{
    int fd = root;
    struct stat stat;
    if (path_open(root, &fd, slice_str(MINIO_MOVED_FORMAT_PATH), false) != ERRC_OK) {
        fd = root;
        if (path_open(root, &fd, slice_str(MINIO_FORMAT_PATH), false) != ERRC_OK) {
            return false;
        }
    }
    enc_reset(ret_text);
    const bool is_read = fstat(fd, &stat) == 0 && stat.st_size > 0 && stat.st_size <= FORMAT_BYTES_MAX &&
                         drive_file_read(fd, 0, enc_reserve(ret_text, (size_t)stat.st_size), (size_t)stat.st_size);
    (void)close(fd);
    return is_read;
}

/* ---- views ---- */

static unsigned drive_find(const struct minio_drives *drives, const char *id)
{
    unsigned drive = 0;
    while (drive < drives->drive_count && strncmp(drives->drive_ids[drive], id, XL_UUID_TEXT_BYTES - 1) != 0) {
        drive++;
    }
    return drive;
}

/* Every request takes a view, so this does without a JSON parser. */
static unsigned drive_identify(const struct minio_drives *drives, struct slice format)
{
    static const char member[] = "\"this\":\"";
    const uint8_t *at = memmem(format.data, format.len, member, strlen(member));
    const struct slice id = at != NULL ? slice_skip(format, (size_t)(at - format.data) + strlen(member)) : SLICE_EMPTY;
    return id.len >= XL_UUID_TEXT_BYTES ? drive_find(drives, (const char *)id.data) : drives->drive_count;
}

void drive_view_open(const struct minio_drives *drives, struct drive_view *ret)
{
    struct enc format = ENC_INIT;
    struct stat stat;
    ret->drives = drives;
    ret->missing_count = drives->drive_count;
    FOR_EACH_OF (drive, ret->of, drives->drive_count) {
        *drive = (struct view_drive){ .root = -1 };
    }
    FOR_EACH_OF (path, drives->paths, drives->path_count) {
        const int root = open(*path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        const unsigned drive = root >= 0 && format_read(root, &format) ? drive_identify(drives, enc_slice(&format)) : drives->drive_count;
        if (drive < drives->drive_count && ret->of[drive].root < 0) { /* a copy of a drive has no second vote */
            const bool is_healing = fstatat(root, MINIO_SYSTEM_FOLDER "/buckets/.healing.bin", &stat, AT_SYMLINK_NOFOLLOW) == 0;
            ret->of[drive] = (struct view_drive){ .root = root, .is_healing = is_healing, .path = *path };
            ret->missing_count--;
        } else if (root >= 0) {
            (void)close(root);
        }
    }
    enc_free(&format);
}

void drive_view_close(struct drive_view *view)
{
    for (unsigned i = 0; view->drives != NULL && i < view->drives->drive_count; i++) {
        if (view->of[i].root >= 0) {
            (void)close(view->of[i].root);
        }
    }
    view->drives = NULL;
}

uint64_t drive_view_last_write_ns(const struct drive_view *view)
{
    static const char *const folders[] = { MINIO_SYSTEM_FOLDER "/tmp", MINIO_SYSTEM_FOLDER "/tmp/.trash" };
    uint64_t last_ns = 0;
    FOR_EACH_OF (drive, view->of, view->drives->drive_count) {
        FOR_EACH_OF (folder, folders, sizeof(folders) / sizeof(folders[0])) {
            struct stat stat;
            if (drive->root >= 0 && stat_below(drive->root, *folder, true, &stat)) {
                last_ns = MAX(last_ns, (uint64_t)stat.st_mtim.tv_sec * 1000000000 + (uint64_t)stat.st_mtim.tv_nsec);
            }
        }
    }
    return last_ns;
}

/* ---- the layout ---- */

static bool is_uuid(const char *text)
{
    uint8_t id[XL_UUID_BYTES];
    return text != NULL && strlen(text) == XL_UUID_TEXT_BYTES - 1 && xl_uuid_parse(slice_str(text), id);
}

static bool pool_add(struct minio_drives *drives, const json_t *sets)
{
    for (size_t i = 0; i < json_array_size(sets); i++) {
        const json_t *set = json_array_get(sets, i);
        const size_t count = json_array_size(set);
        if (count == 0 || count > XL_SET_DRIVES_MAX || drives->drive_count + count > MINIO_DRIVES_MAX) {
            return false;
        }
        drives->sets[drives->set_count++] = (struct minio_set){ .first = drives->drive_count, .count = (unsigned)count };
        for (size_t j = 0; j < count; j++) {
            const char *id = json_string_value(json_array_get(set, j));
            if (!is_uuid(id) || drive_find(drives, id) < drives->drive_count) {
                return false;
            }
            memcpy(drives->drive_ids[drives->drive_count++], id, XL_UUID_TEXT_BYTES);
        }
    }
    drives->pool_count++;
    return true;
}

static enum errc format_take(struct minio_drives *drives, const char *path, json_t *format, struct error *e)
{
    const char *kind = "", *deployment = NULL, *version = "", *own_id = NULL;
    json_t *sets = NULL;
    if (json_unpack(format, "{s:s}", "format", &kind) == 0 && strcmp(kind, "fs") == 0) {
        return error_set(e, ERRC_FORMAT,
                         "'%s' has the plain files of a MinIO from before October 2022, which Cairn cannot read. " THROUGH_S3, path);
    }
    if (json_unpack(format, "{s:s,s:{s:s,s:s,s:o}}", "id", &deployment, "xl", "version", &version, "this", &own_id, "sets", &sets) != 0 ||
        (strcmp(kind, "xl") != 0 && strcmp(kind, "xl-single") != 0) || strcmp(version, "3") != 0 || !is_uuid(deployment) ||
        !is_uuid(own_id)) {
        return error_set(e, ERRC_FORMAT, "'%s' has a format of MinIO that Cairn does not know. " THROUGH_S3, path);
    }
    if (drives->pool_count > 0 && strcmp(drives->deployment, deployment) != 0) {
        return error_set(e, ERRC_INVALID, "'%s' is a drive of another MinIO than the directories before it: leave it out", path);
    }
    memcpy(drives->deployment, deployment, XL_UUID_TEXT_BYTES);
    if (drive_find(drives, own_id) == drives->drive_count &&
        (!pool_add(drives, sets) || drive_find(drives, own_id) == drives->drive_count)) {
        return error_set(e, ERRC_FORMAT, "'%s' names more than %u drives, or contradicts the other drives. " THROUGH_S3, path,
                         MINIO_DRIVES_MAX);
    }
    return ERRC_OK;
}

/* A drive whose description is damaged counts as missing. */
static enum errc path_take(struct minio_drives *drives, const char *path, struct error *e)
{
    struct enc text = ENC_INIT;
    const int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    json_auto_t *format = root >= 0 && format_read(root, &text) ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL;
    if (root >= 0) {
        (void)close(root);
    }
    enc_free(&text);
    drives->paths[drives->path_count++] = mem_strdup(path);
    return format != NULL ? format_take(drives, path, format, e) : ERRC_OK;
}

enum errc minio_drives_open(const char *const *paths, unsigned count, struct minio_drives **ret, struct error *e)
{
    struct minio_drives *drives = mem_zalloc(sizeof(*drives));
    enum errc rc = ERRC_OK;
    drives->folders = folder_cache_create();
    for (unsigned i = 0; i < count && i < MINIO_DRIVES_MAX && rc == ERRC_OK; i++) {
        rc = path_take(drives, paths[i], e);
    }
    if (rc == ERRC_OK && drives->pool_count == 0) {
        rc = error_set(e, ERRC_NOT_FOUND,
                       "no directory has a file " MINIO_FORMAT_PATH " that can be read: check the mounts and their owner");
    }
    if (rc != ERRC_OK) {
        minio_drives_close(drives);
        return rc;
    }
    *ret = drives;
    return ERRC_OK;
}

void minio_drives_close(struct minio_drives *drives)
{
    if (drives == NULL) {
        return;
    }
    FOR_EACH_OF (path, drives->paths, drives->path_count) {
        mem_free(*path);
    }
    folder_cache_destroy(drives->folders);
    mem_wipe(drives->master_key, sizeof(drives->master_key));
    mem_free(drives);
}
