/*
 * minio_drives - the drives of a stopped MinIO: which erasure set each belongs to, and how their files are opened.
 *
 * Files are opened for reading, and no link below a drive is followed. No descriptor is kept between two views, so a drive can be
 * unmounted. Blocks. Thread: any; the drives do not change, and a view has one owner.
 */
#ifndef FEATURES_MIGRATION_DISKS_MINIO_DRIVES_H
#define FEATURES_MIGRATION_DISKS_MINIO_DRIVES_H

#include "features/migration/disks/xl_meta.h"

#include <stdatomic.h>

#define MINIO_SYSTEM_FOLDER     ".minio.sys"
#define MINIO_FORMAT_PATH       MINIO_SYSTEM_FOLDER "/format.json"
#define MINIO_MOVED_FORMAT_PATH MINIO_FORMAT_PATH ".cairn" /* where it is once MinIO must not start any more */
#define MINIO_DRIVES_MAX        256
#define MINIO_MASTER_KEY_BYTES  32
#define MINIO_READER_SLOTS      4096

struct folder_cache;

struct minio_set {
    unsigned first, count; /* of drive_ids */
};

struct minio_drives {
    char deployment[XL_UUID_TEXT_BYTES];
    unsigned pool_count, set_count, drive_count;
    struct minio_set sets[MINIO_DRIVES_MAX];
    char drive_ids[MINIO_DRIVES_MAX][XL_UUID_TEXT_BYTES];
    unsigned path_count;
    char *paths[MINIO_DRIVES_MAX]; /* in any order; some may hold no drive */
    bool has_master_key;           /* the caller sets both: MINIO_KMS_SECRET_KEY */
    uint8_t master_key[MINIO_MASTER_KEY_BYTES];
    struct folder_cache *folders;
    /* The server sets these two from its record of the import. */
    atomic_bool is_being_freed;                    /* so a key that is absent may have been there */
    _Atomic uint64_t known_write_ns;               /* drive_view_last_write_ns() when the import began */
    atomic_uint reader_counts[MINIO_READER_SLOTS]; /* key_removal.h */
};

/* The drives that are there at one moment. */
struct drive_view {
    const struct minio_drives *drives;
    unsigned missing_count;
    struct view_drive {
        int root;         /* -1: it is missing */
        bool is_healing;  /* MinIO had not filled it yet, so a file that it lacks may exist */
        const char *path; /* NULL if it is missing */
    } of[MINIO_DRIVES_MAX];
};

/* NOT_FOUND: no path holds a drive. FORMAT, INVALID: they cannot be read, and the text has the remedy. */
MUST_CHECK enum errc minio_drives_open(const char *const *paths, unsigned count, struct minio_drives **ret, struct error *e);
void minio_drives_close(struct minio_drives *drives); /* NULL is fine */

void drive_view_open(const struct minio_drives *drives, struct drive_view *ret);
void drive_view_close(struct drive_view *view); /* a zeroed one is fine */
#define DRIVE_VIEW(name, drives)                                                                                                           \
    __attribute__((cleanup(drive_view_close))) struct drive_view name;                                                                     \
    drive_view_open(drives, &(name))

/*
 * Opens BUCKET/PATH, a regular file or a folder; PATH may be empty. The caller closes *ret_fd.
 * NOT_FOUND: the drive has the bucket, and proves that this does not exist. Every other error means that this drive cannot tell.
 */
MUST_CHECK enum errc drive_file_open(const struct drive_view *view, unsigned drive, struct slice bucket, struct slice path, bool is_folder,
                                     int *ret_fd);
bool drive_file_read(int fd, uint64_t offset, void *target, size_t bytes); /* all of them, or false */
/* When MinIO last wrote to any drive of the view, by the folders that each of its writes passes through. */
uint64_t drive_view_last_write_ns(const struct drive_view *view);

#endif
