/*
 * inventory_row - what an inventory says of one version, column by column.
 *
 * A delete marker has a key, a version and a time, and nothing else. Source: S3-SURFACE 4.26. Pure; thread: its owner's.
 */
#ifndef FEATURES_JOBS_INVENTORY_INVENTORY_ROW_H
#define FEATURES_JOBS_INVENTORY_INVENTORY_ROW_H

#include "features/jobs/inventory/parquet_file.h"
#include "features/jobs/lifecycle/lifecycle_walk.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/s3/documents/s3_inventory.h"
#include "gateway/s3/version_id.h"

struct inventory_source { /* the same for all rows */
    uint32_t columns;     /* the others may be left out */
    struct slice bucket, owner;
    bool owns_all;        /* BucketOwnerEnforced: ACLs are off */
    const struct block_cipher *cipher;
    struct lifecycle_rules rules;
    uint64_t now_ms, day_ms;
};

struct inventory_row { /* zeroed at first; its values borrow the entry, and last until the next row */
    struct parquet_value values[INVENTORY_COLUMN_COUNT];
    char version[VERSION_ID_TEXT_BYTES];
    struct enc acl, acl_text;
};

/* Do these columns need more than a listing has? */
bool inventory_wants_attributes(const struct inventory_source *source);
bool inventory_wants_wraps(const struct inventory_source *source);
/* wrap: NULL where it is not known. above, is_last: as lifecycle_walk_look() has them. */
void inventory_row_fill(struct inventory_row *row, const struct inventory_source *source, const struct meta_list_entry *entry,
                        const struct meta_attributes *attributes, const struct key_wrap *wrap, const struct lifecycle_above *above,
                        bool is_last);
void inventory_row_done(struct inventory_row *row);

#endif
