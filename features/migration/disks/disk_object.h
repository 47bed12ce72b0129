/* disk_object - one version on MinIO's drives as a client sees it: its size, ETag and checksum, and its bytes. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_OBJECT_H
#define FEATURES_MIGRATION_DISKS_DISK_OBJECT_H

#include "common/base/checksum.h"
#include "features/migration/disks/minio_crypto.h"
#include "features/migration/disks/part_blocks.h"

#define DISK_ETAG_BYTES 128

struct disk_object {
    const struct drive_view *view;
    const struct disk_key *key;
    const struct agreed_version *agreed;
    uint64_t size;
    char etag[DISK_ETAG_BYTES];
    struct checksum_value checksum;
    enum sse_mode encryption;
    const char *obstacle; /* why its bytes cannot be read, and the remedy; NULL: nothing is in the way */
    uint32_t part_count;
    struct xl_part *parts; /* each has its size */

    bool is_compressed, has_part_keys;
    uint8_t object_key[MINIO_KEY_BYTES], part_key[MINIO_KEY_BYTES];
    uint32_t part;          /* that is being read */
    uint64_t position, end; /* of the next byte and behind the last one, counted from the beginning of that part */
    struct part_blocks blocks;
    struct enc sealed, clear; /* one package */
    uint64_t clear_start;
    struct enc chunk, plain; /* one chunk of S2 */
    uint64_t next_chunk, plain_start;
};

/* Borrows all of them. The version is no delete marker. It reads no data, and the object is to be ended. */
void disk_object_open(struct disk_object *ret, const struct drive_view *view, const struct disk_key *key,
                      const struct agreed_version *agreed);
/* Once, for an object without an obstacle. The range lies within it. A compressed part is decoded from its beginning. */
void disk_object_seek(struct disk_object *object, uint64_t first, uint64_t length);
/* The next bytes of the range, valid until the next call; empty at its end. CORRUPT. */
MUST_CHECK enum errc disk_object_read(struct disk_object *object, struct slice *ret_bytes, struct error *e);
void disk_object_end(struct disk_object *object); /* a zeroed one is fine */

#endif
