/*
 * xl_meta - parses the file in which one of MinIO's drives describes the versions of a key (docs/formats/minio-disks.md).
 *
 * Any bytes are safe. Pure; results borrow the input. FORMAT: a kind or version that is not known. CORRUPT. LIMIT.
 */
#ifndef FEATURES_MIGRATION_DISKS_XL_META_H
#define FEATURES_MIGRATION_DISKS_XL_META_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define XL_META_NAME       "xl.meta"
#define XL_META_BYTES_MAX  (64u << 20) /* without inline data */
#define XL_UUID_BYTES      16
#define XL_UUID_TEXT_BYTES 37
#define XL_SET_DRIVES_MAX  16
#define XL_BLOCK_BYTES_MAX (16u << 20)
#define XL_PARTS_MAX       10000

struct xl_version {
    uint8_t id[XL_UUID_BYTES]; /* zeros: the null version */
    uint64_t mtime_ns;
    bool is_marker;
    /* The rest is of an object. */
    uint8_t data_dir[XL_UUID_BYTES];
    uint8_t data_count, parity_count, shard; /* this drive has the shard with that index, from 0 */
    uint32_t block_bytes, part_count;
    uint64_t stored_bytes;
    struct slice part_numbers, part_stored_sizes, part_sizes; /* encoded arrays */
    struct slice system, user;                                /* encoded maps of metadata */
};

struct xl_part {
    uint32_t number;
    uint64_t stored_bytes;
    int64_t size; /* before compression and encryption; negative: not recorded */
};

/* From the first 16 bytes or more: how many of the file's bytes xl_meta_parse() needs. Inline data follows them. */
MUST_CHECK enum errc xl_meta_length(struct slice start, uint64_t file_bytes, size_t *ret_bytes, struct error *e);
/* Appends a struct xl_version for each version, or only for those with `only_id` unless that is NULL. */
MUST_CHECK enum errc xl_meta_parse(struct slice file, const uint8_t *only_id, struct enc *versions, struct error *e);

void xl_version_parts(const struct xl_version *version, struct xl_part *ret_parts); /* part_count of them */
/* Names match in any case. False: there is no such entry. */
bool xl_metadata_find(struct slice metadata, const char *name, struct slice *ret_value);
/* Equal on all drives that have the version with the same tags, lock and keys. */
uint64_t xl_version_signature(const struct xl_version *version);

const char *xl_uuid_text(const uint8_t id[XL_UUID_BYTES], char room[XL_UUID_TEXT_BYTES]); /* "null" for zeros */
bool xl_uuid_parse(struct slice text, uint8_t ret_id[XL_UUID_BYTES]);

#endif
