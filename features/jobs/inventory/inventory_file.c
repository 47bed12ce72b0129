#include "features/jobs/inventory/inventory_file.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#define SCHEMA_NAME "s3.inventory"
#define LINES_BYTES (64u << 10)

static const struct parquet_column all[INVENTORY_COLUMN_COUNT] = {
#define X(name, field, parquet, type) { parquet, PARQUET_##type, INVENTORY_##name <= INVENTORY_KEY },
    INVENTORY_COLUMNS(X)
#undef X
};

static size_t columns_pick(uint32_t columns, struct parquet_column ret_picked[INVENTORY_COLUMN_COUNT])
{
    size_t count = 0;
    for (unsigned i = 0; i < INVENTORY_COLUMN_COUNT; i++) {
        if ((columns & INVENTORY_BIT(i)) != 0) {
            ret_picked[count++] = all[i];
        }
    }
    return count;
}

void inventory_file_init(struct inventory_file *file, bool is_parquet, uint32_t columns)
{
    struct parquet_column picked[INVENTORY_COLUMN_COUNT];
    *file = (struct inventory_file){ .columns = columns, .gzip = gzip_writer_create() };
    file->parquet = is_parquet ? parquet_file_create(SCHEMA_NAME, picked, columns_pick(columns, picked), file->gzip) : NULL;
}

void inventory_file_done(struct inventory_file *file)
{
    parquet_file_destroy(file->parquet);
    gzip_writer_destroy(file->gzip);
    enc_free(&file->lines);
    enc_free(&file->bytes);
}

void inventory_key_write(struct enc *out, struct slice key)
{
    /* Of the characters that start a formula in a spreadsheet, URL encoding leaves only this one as it is. */
    if (slice_starts(key, slice_str("-"))) {
        enc_format(out, "%%2D");
        key = slice_skip(key, 1);
    }
    s3_uri_encode(out, key, true);
}

/* No value but the key can have a quote, a comma or a line's end in it. */
static void field_write(struct enc *out, unsigned column, const struct parquet_value *value)
{
    char time[S3_TIME_ISO_BYTES];
    if (column == INVENTORY_KEY) {
        inventory_key_write(out, value->text);
    } else if (all[column].type == PARQUET_TEXT) {
        enc_raw(out, value->text.data, value->text.len);
    } else if (all[column].type == PARQUET_TIME) {
        s3_time_iso(value->number, time);
        enc_raw(out, time, strlen(time));
    } else if (all[column].type == PARQUET_TRUTH) {
        enc_format(out, "%s", value->number != 0 ? "true" : "false");
    } else {
        enc_format(out, "%llu", (unsigned long long)value->number);
    }
}

static void line_add(struct inventory_file *file, const struct parquet_value *values)
{
    for (unsigned i = 0; i < INVENTORY_COLUMN_COUNT; i++) {
        if ((file->columns & INVENTORY_BIT(i)) == 0) {
            continue;
        }
        enc_u8(&file->lines, '"');
        if (values[i].is_there) {
            field_write(&file->lines, i, &values[i]);
        }
        enc_raw(&file->lines, "\",", 2);
    }
    file->lines.data[file->lines.len - 1] = '\n';
    if (file->lines.len >= LINES_BYTES) {
        gzip_writer_add(file->gzip, enc_slice(&file->lines), false, &file->bytes);
        enc_reset(&file->lines);
    }
}

void inventory_file_add(struct inventory_file *file, const struct parquet_value values[INVENTORY_COLUMN_COUNT])
{
    struct parquet_value picked[INVENTORY_COLUMN_COUNT];
    if (file->row_count++ == 0) {
        enc_reset(&file->bytes);
    }
    if (file->parquet == NULL) {
        line_add(file, values);
        return;
    }
    for (unsigned i = 0, count = 0; i < INVENTORY_COLUMN_COUNT; i++) {
        if ((file->columns & INVENTORY_BIT(i)) != 0) {
            picked[count++] = values[i];
        }
    }
    parquet_file_add(file->parquet, picked);
}

size_t inventory_file_bytes(const struct inventory_file *file)
{
    return file->row_count == 0 ? 0 : file->parquet != NULL ? parquet_file_bytes(file->parquet) : file->bytes.len;
}

struct slice inventory_file_end(struct inventory_file *file)
{
    ASSERT(file->row_count > 0);
    file->row_count = 0;
    if (file->parquet != NULL) {
        parquet_file_end(file->parquet, &file->bytes);
    } else {
        gzip_writer_add(file->gzip, enc_slice(&file->lines), true, &file->bytes);
        enc_reset(&file->lines);
    }
    return enc_slice(&file->bytes);
}

void inventory_schema_write(struct enc *out, bool is_parquet, uint32_t columns)
{
    struct parquet_column picked[INVENTORY_COLUMN_COUNT];
    if (is_parquet) {
        parquet_schema_write(out, SCHEMA_NAME, picked, columns_pick(columns, picked));
        return;
    }
    for (unsigned i = 0; i < INVENTORY_COLUMN_COUNT; i++) {
        if ((columns & INVENTORY_BIT(i)) != 0) {
            enc_format(out, "%s%s", i > 0 ? ", " : "", inventory_field(i));
        }
    }
}
