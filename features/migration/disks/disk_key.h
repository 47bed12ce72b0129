/* disk_key - reads the versions of one key from all of MinIO's drives. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_KEY_H
#define FEATURES_MIGRATION_DISKS_DISK_KEY_H

#include "common/base/arena.h"
#include "features/migration/disks/minio_drives.h"
#include "features/migration/disks/version_quorum.h"

#define DISK_KEY_BYTES_MAX     1024
#define DISK_KEY_FOLDER_SUFFIX "__XLDIR__" /* in place of the slash at the end of a key */
#define DISK_KEY_FREED_NAME    XL_META_NAME ".cairn-freed"

struct disk_key {
    struct slice bucket, name;
    struct slice folder;                   /* below the bucket, with its file xl.meta */
    const struct agreed_version *versions; /* the newest first */
    size_t version_count;                  /* 0: the key does not exist */
    bool has_marker;                       /* it is being freed, and so does not exist (key_removal.h) */
    struct arena arena;
    struct enc agreed;
};

/*
 * `only_id` selects one version, unless it is NULL. The key is to be ended in any case.
 * UNAVAILABLE: it takes drives that are missing. CORRUPT, FORMAT, LIMIT: their files do not tell.
 */
MUST_CHECK enum errc disk_key_read(const struct drive_view *view, struct slice bucket, struct slice name, const uint8_t *only_id,
                                   struct disk_key *ret, struct error *e);
void disk_key_end(struct disk_key *key); /* a zeroed one is fine */
#define DISK_KEY(name) __attribute__((cleanup(disk_key_end))) struct disk_key name = { .version_count = 0 }

/* Opens the shard of a part on one drive, which begins at *ret_offset of a file that the caller closes. False: it cannot be read. */
bool disk_key_shard_open(const struct drive_view *view, const struct disk_key *key, const struct xl_version *version, unsigned drive,
                         uint32_t part_number, int *ret_fd, uint64_t *ret_offset);

#endif
