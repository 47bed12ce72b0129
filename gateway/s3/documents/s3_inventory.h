/*
 * s3_inventory - what an inventory configuration asks for: which columns, in which format, and where.
 *
 * Source: S3-SURFACE 4.26. Pure; thread: any. Memory: views of the document's tree, and the arena.
 */
#ifndef GATEWAY_S3_INVENTORY_H
#define GATEWAY_S3_INVENTORY_H

#include "gateway/s3/documents/s3_xml_tree.h"
#include "gateway/s3/s3_encryption.h"

/* In the order of AWS's files, whatever that of the request was. Stored as bits while a job lives. */
/*    name          as a field, and in CSV's schema  in Parquet                       type */
#define INVENTORY_COLUMNS(X)                                                                 \
    X(BUCKET,       "Bucket",                        "bucket",                        TEXT)  \
    X(KEY,          "Key",                           "key",                           TEXT)  \
    X(VERSION,      "VersionId",                     "version_id",                    TEXT)  \
    X(IS_LATEST,    "IsLatest",                      "is_latest",                     TRUTH) \
    X(IS_MARKER,    "IsDeleteMarker",                "is_delete_marker",              TRUTH) \
    X(SIZE,         "Size",                          "size",                          COUNT) \
    X(MODIFIED,     "LastModifiedDate",              "last_modified_date",            TIME)  \
    X(ETAG,         "ETag",                          "e_tag",                         TEXT)  \
    X(CLASS,        "StorageClass",                  "storage_class",                 TEXT)  \
    X(IS_MULTIPART, "IsMultipartUploaded",           "is_multipart_uploaded",         TRUTH) \
    X(REPLICATION,  "ReplicationStatus",             "replication_status",            TEXT)  \
    X(ENCRYPTION,   "EncryptionStatus",              "encryption_status",             TEXT)  \
    X(RETAINED,     "ObjectLockRetainUntilDate",     "object_lock_retain_until_date", TIME)  \
    X(LOCK_MODE,    "ObjectLockMode",                "object_lock_mode",              TEXT)  \
    X(HOLD,         "ObjectLockLegalHoldStatus",     "object_lock_legal_hold_status", TEXT)  \
    X(BUCKET_KEY,   "BucketKeyStatus",               "bucket_key_status",             TEXT)  \
    X(CHECKSUM,     "ChecksumAlgorithm",             "checksum_algorithm",            TEXT)  \
    X(ACL,          "ObjectAccessControlList",       "object_access_control_list",    TEXT)  \
    X(OWNER,        "ObjectOwner",                   "object_owner",                  TEXT)  \
    X(EXPIRES,      "LifecycleExpirationDate",       "lifecycle_expiration_date",     TIME)
enum inventory_column {
#define X(name, field, parquet, type) INVENTORY_##name,
    INVENTORY_COLUMNS(X)
#undef X
    INVENTORY_COLUMN_COUNT
};
#define INVENTORY_BIT(column) (1u << (column))
const char *inventory_field(enum inventory_column column); /* "LastModifiedDate" */

/* The longest key below a folder. */
#define INVENTORY_LONGEST_KEY "data/00000000-0000-4000-8000-000000000000.parquet"

struct s3_inventory {
    bool is_enabled, is_weekly, is_parquet;
    uint32_t columns;                 /* INVENTORY_BIT, or-ed; with that of VERSION it lists all versions */
    struct slice prefix;              /* of the keys that it lists */
    struct slice bucket, account;     /* that it is written to, and whose that has to be: a number, or empty */
    struct slice folder;              /* PREFIX/SOURCE/ID/ */
    enum sse_mode mode;               /* of its files; NONE: as the destination wants it */
    struct slice key_id;
};

/* Of a checked document of the bucket `source`. NotImplemented, with what is not offered; InvalidS3DestinationBucket; InvalidArgument. */
MUST_CHECK enum s3_error s3_inventory_of(struct arena *arena, const struct s3_xml_node *root, struct slice source, struct s3_inventory *ret,
                                         struct s3_error_info *err);
/* The same of a stored one. */
MUST_CHECK enum s3_error s3_inventory_read(struct arena *arena, struct slice stored, struct slice source, struct s3_inventory *ret);

#endif
