/*
 * parquet_file - rows become one Parquet file in memory: flat columns, one row group, pages of version 1 with plain values, gzip.
 *
 * Source: apache/parquet-format, README and parquet.thrift. Thread: its owner's.
 * Memory: the pages as they are compressed, and of each column one that is not yet.
 */
#ifndef FEATURES_JOBS_INVENTORY_PARQUET_FILE_H
#define FEATURES_JOBS_INVENTORY_PARQUET_FILE_H

#include "common/base/gzip.h"

#define PARQUET_COLUMNS_MAX 32

enum parquet_type { PARQUET_TEXT, PARQUET_TRUTH, PARQUET_COUNT, PARQUET_TIME /* ms since 1970, UTC */ };

struct parquet_column {
    const char *name;
    enum parquet_type type;
    bool is_required;
};

struct parquet_value {
    bool is_there;     /* else null */
    struct slice text; /* UTF-8 */
    uint64_t number;   /* of the other types */
};

struct parquet_file;

/* Borrows the names, and `gzip`, which it uses for whole members only. */
struct parquet_file *parquet_file_create(const char *schema_name, const struct parquet_column *columns, size_t count,
                                         struct gzip_writer *gzip);
void parquet_file_destroy(struct parquet_file *file); /* NULL is fine */
void parquet_file_add(struct parquet_file *file, const struct parquet_value *values); /* one for each column */
size_t parquet_file_bytes(const struct parquet_file *file);                           /* of the pages that are compressed */
/* All of it, of one row at least, into an empty `out`. Another file begins. */
void parquet_file_end(struct parquet_file *file, struct enc *out);

/* "message NAME { ... }", as Parquet's own tools print a schema. */
void parquet_schema_write(struct enc *out, const char *schema_name, const struct parquet_column *columns, size_t count);

#endif
