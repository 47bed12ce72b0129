/*
 * inventory_file - rows of an inventory become one data file in memory, and then the next: CSV with gzip, or Parquet.
 *
 * Source: S3-SURFACE 4.26. Thread: its owner's.
 */
#ifndef FEATURES_JOBS_INVENTORY_INVENTORY_FILE_H
#define FEATURES_JOBS_INVENTORY_INVENTORY_FILE_H

#include "features/jobs/inventory/parquet_file.h"
#include "gateway/s3/documents/s3_inventory.h"

struct inventory_file { /* zeroed: inventory_file_done() is fine */
    uint32_t columns;             /* INVENTORY_BIT, or-ed */
    uint64_t row_count;
    struct gzip_writer *gzip;
    struct parquet_file *parquet; /* NULL: CSV */
    struct enc lines;             /* of CSV, that are not compressed yet */
    struct enc bytes;
};

void inventory_file_init(struct inventory_file *file, bool is_parquet, uint32_t columns);
void inventory_file_done(struct inventory_file *file);
void inventory_file_add(struct inventory_file *file, const struct parquet_value values[INVENTORY_COLUMN_COUNT]);
size_t inventory_file_bytes(const struct inventory_file *file); /* so far; up to 256 KiB of each column are not counted yet */
/* Of one row at least. Valid until the next row, with which another file begins. */
struct slice inventory_file_end(struct inventory_file *file);

/* Appends a key as a CSV cell, URL-encoded. */
void inventory_key_write(struct enc *out, struct slice key);
/* A manifest's fileSchema. */
void inventory_schema_write(struct enc *out, bool is_parquet, uint32_t columns);

#endif
