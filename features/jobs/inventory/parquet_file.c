/*
 *   "PAR1" | column 1: page, page ... | column 2 ... | FileMetaData | u32 its length | "PAR1"
 *   page:  PageHeader | gzip of ( where it may be null: u32 length, one run of bits "is there" | the values that are there )
 *
 * Headers are Thrift's compact protocol. A field's number is that of parquet.thrift; the comment beside it has its name.
 */
#include "features/jobs/inventory/parquet_file.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define MAGIC "PAR1"
#define PAGE_BYTES (256u << 10) /* of values, and one more */
#define PAGE_ROWS 20000

enum { ENCODING_PLAIN = 0, ENCODING_RLE = 3, CODEC_GZIP = 2, PAGE_DATA = 0, CONVERTED_UTF8 = 0, CONVERTED_TIMESTAMP_MILLIS = 9 };

static const struct {
    uint8_t physical;
    const char *word, *meaning;
} types[] = {
    [PARQUET_TEXT] = { 6, "binary", " (STRING)" },
    [PARQUET_TRUTH] = { 0, "boolean", "" },
    [PARQUET_COUNT] = { 2, "int64", "" },
    [PARQUET_TIME] = { 2, "int64", " (TIMESTAMP(MILLIS,true))" },
};

struct chunk {
    struct parquet_column column;
    struct enc levels, values;       /* of the page that is begun */
    uint32_t row_count, value_count; /* likewise */
    struct enc pages;                /* that have ended */
    uint64_t plain_bytes;            /* of them, were they not compressed */
    uint64_t offset;                 /* in the file, once it ends */
};

struct parquet_file {
    const char *schema_name;
    struct gzip_writer *gzip;
    uint64_t row_count;
    size_t count;
    struct chunk chunks[PARQUET_COLUMNS_MAX];
    struct enc packed;
};

/* ---- Thrift ---- */

enum thrift_type { THRIFT_TRUE = 1, THRIFT_I32 = 5, THRIFT_I64 = 6, THRIFT_BINARY = 8, THRIFT_LIST = 9, THRIFT_STRUCT = 12 };

struct thrift { /* one struct that is being written */
    struct enc *out;
    unsigned last; /* field */
};

static void thrift_field(struct thrift *t, unsigned field, enum thrift_type type)
{
    ASSERT(field > t->last && field - t->last <= 15);
    enc_u8(t->out, (uint8_t)((field - t->last) << 4 | type));
    t->last = field;
}

/* Zigzag of what is never negative. */
static void thrift_number(struct thrift *t, unsigned field, enum thrift_type type, uint64_t value)
{
    thrift_field(t, field, type);
    enc_uint(t->out, value << 1);
}

static void thrift_text(struct thrift *t, unsigned field, const char *text)
{
    thrift_field(t, field, THRIFT_BINARY);
    enc_bytes(t->out, slice_str(text));
}

/* Its elements follow, without field headers. */
static void thrift_list(struct thrift *t, unsigned field, enum thrift_type type, size_t count)
{
    thrift_field(t, field, THRIFT_LIST);
    enc_u8(t->out, (uint8_t)((count < 15 ? count : 15) << 4 | type));
    if (count >= 15) {
        enc_uint(t->out, count);
    }
}

static struct thrift thrift_struct(struct thrift *t, unsigned field)
{
    thrift_field(t, field, THRIFT_STRUCT);
    return (struct thrift){ t->out, 0 };
}

static void thrift_end(struct thrift t)
{
    enc_u8(t.out, 0);
}

/* ---- pages ---- */

static void bit_append(struct enc *bits, uint32_t index, bool is_set)
{
    if (index % 8 == 0) {
        enc_u8(bits, 0);
    }
    bits->data[bits->len - 1] |= (uint8_t)((is_set ? 1u : 0) << index % 8);
}

static void page_header_write(struct chunk *chunk, size_t plain_bytes, size_t packed_bytes)
{
    struct thrift header = { &chunk->pages, 0 };
    thrift_number(&header, 1, THRIFT_I32, PAGE_DATA);      /* type */
    thrift_number(&header, 2, THRIFT_I32, plain_bytes);    /* uncompressed_page_size */
    thrift_number(&header, 3, THRIFT_I32, packed_bytes);   /* compressed_page_size */
    struct thrift data = thrift_struct(&header, 5);        /* data_page_header */
    thrift_number(&data, 1, THRIFT_I32, chunk->row_count); /* num_values, nulls among them */
    thrift_number(&data, 2, THRIFT_I32, ENCODING_PLAIN);   /* encoding */
    thrift_number(&data, 3, THRIFT_I32, ENCODING_RLE);     /* definition_level_encoding */
    thrift_number(&data, 4, THRIFT_I32, ENCODING_RLE);     /* repetition_level_encoding */
    thrift_end(data);
    thrift_end(header);
}

static void page_end(struct parquet_file *file, struct chunk *chunk)
{
    struct enc levels = ENC_INIT, run = ENC_INIT;
    if (!chunk->column.is_required) {
        enc_uint(&run, chunk->levels.len << 1 | 1); /* so many times 8 values, packed as bits */
        enc_u32(&levels, (uint32_t)(run.len + chunk->levels.len));
        enc_raw(&levels, run.data, run.len);
        enc_raw(&levels, chunk->levels.data, chunk->levels.len);
    }
    enc_reset(&file->packed);
    gzip_writer_add(file->gzip, enc_slice(&levels), false, &file->packed);
    gzip_writer_add(file->gzip, enc_slice(&chunk->values), true, &file->packed);
    size_t before = chunk->pages.len, plain_bytes = levels.len + chunk->values.len;
    page_header_write(chunk, plain_bytes, file->packed.len);
    chunk->plain_bytes += chunk->pages.len - before + plain_bytes;
    enc_raw(&chunk->pages, file->packed.data, file->packed.len);
    enc_reset(&chunk->levels);
    enc_reset(&chunk->values);
    chunk->row_count = chunk->value_count = 0;
    enc_free(&levels);
    enc_free(&run);
}

static void value_append(struct chunk *chunk, const struct parquet_value *value)
{
    if (chunk->column.type == PARQUET_TEXT) {
        enc_u32(&chunk->values, (uint32_t)value->text.len);
        enc_raw(&chunk->values, value->text.data, value->text.len);
    } else if (chunk->column.type == PARQUET_TRUTH) {
        bit_append(&chunk->values, chunk->value_count, value->number != 0);
    } else {
        enc_u64(&chunk->values, value->number);
    }
    chunk->value_count++;
}

void parquet_file_add(struct parquet_file *file, const struct parquet_value *values)
{
    for (size_t i = 0; i < file->count; i++) {
        struct chunk *chunk = &file->chunks[i];
        ASSERT(values[i].is_there || !chunk->column.is_required);
        bit_append(&chunk->levels, chunk->row_count++, values[i].is_there);
        if (values[i].is_there) {
            value_append(chunk, &values[i]);
        }
        if (chunk->values.len >= PAGE_BYTES || chunk->row_count == PAGE_ROWS) {
            page_end(file, chunk);
        }
    }
    file->row_count++;
}

size_t parquet_file_bytes(const struct parquet_file *file)
{
    size_t bytes = 0;
    for (size_t i = 0; i < file->count; i++) {
        bytes += file->chunks[i].pages.len;
    }
    return bytes;
}

/* ---- the footer ---- */

/* In both ways: readers of before 2018 know only the first. */
static void meaning_write(struct thrift *element, enum parquet_type type)
{
    thrift_number(element, 6, THRIFT_I32, type == PARQUET_TEXT ? CONVERTED_UTF8 : CONVERTED_TIMESTAMP_MILLIS); /* converted_type */
    struct thrift logical = thrift_struct(element, 10);                         /* logicalType */
    struct thrift kind = thrift_struct(&logical, type == PARQUET_TEXT ? 1 : 8); /* STRING, TIMESTAMP */
    if (type == PARQUET_TIME) {
        thrift_field(&kind, 1, THRIFT_TRUE);          /* isAdjustedToUTC */
        struct thrift unit = thrift_struct(&kind, 2); /* unit */
        thrift_end(thrift_struct(&unit, 1));          /* MILLIS */
        thrift_end(unit);
    }
    thrift_end(kind);
    thrift_end(logical);
}

static void elements_write(struct enc *out, const struct parquet_file *file)
{
    struct thrift root = { out, 0 };
    thrift_text(&root, 4, file->schema_name);         /* name */
    thrift_number(&root, 5, THRIFT_I32, file->count); /* num_children */
    thrift_end(root);
    for (size_t i = 0; i < file->count; i++) {
        const struct parquet_column *column = &file->chunks[i].column;
        struct thrift element = { out, 0 };
        thrift_number(&element, 1, THRIFT_I32, types[column->type].physical); /* type */
        thrift_number(&element, 3, THRIFT_I32, column->is_required ? 0 : 1);  /* repetition_type */
        thrift_text(&element, 4, column->name);                               /* name */
        if (column->type == PARQUET_TEXT || column->type == PARQUET_TIME) {
            meaning_write(&element, column->type);
        }
        thrift_end(element);
    }
}

static void chunk_write(struct enc *out, const struct chunk *chunk, uint64_t row_count)
{
    struct thrift outer = { out, 0 };
    thrift_number(&outer, 2, THRIFT_I64, 0);                                 /* file_offset: not in use */
    struct thrift meta = thrift_struct(&outer, 3);                           /* meta_data */
    thrift_number(&meta, 1, THRIFT_I32, types[chunk->column.type].physical); /* type */
    thrift_list(&meta, 2, THRIFT_I32, 2);                                    /* encodings */
    enc_uint(out, ENCODING_PLAIN << 1);
    enc_uint(out, ENCODING_RLE << 1);
    thrift_list(&meta, 3, THRIFT_BINARY, 1);                 /* path_in_schema */
    enc_bytes(out, slice_str(chunk->column.name));
    thrift_number(&meta, 4, THRIFT_I32, CODEC_GZIP);         /* codec */
    thrift_number(&meta, 5, THRIFT_I64, row_count);          /* num_values */
    thrift_number(&meta, 6, THRIFT_I64, chunk->plain_bytes); /* total_uncompressed_size */
    thrift_number(&meta, 7, THRIFT_I64, chunk->pages.len);   /* total_compressed_size */
    thrift_number(&meta, 9, THRIFT_I64, chunk->offset);      /* data_page_offset */
    thrift_end(meta);
    thrift_end(outer);
}

static void group_write(struct enc *out, const struct parquet_file *file)
{
    struct thrift group = { out, 0 };
    uint64_t plain_bytes = 0;
    thrift_list(&group, 1, THRIFT_STRUCT, file->count); /* columns */
    for (size_t i = 0; i < file->count; i++) {
        chunk_write(out, &file->chunks[i], file->row_count);
        plain_bytes += file->chunks[i].plain_bytes;
    }
    thrift_number(&group, 2, THRIFT_I64, plain_bytes);     /* total_byte_size */
    thrift_number(&group, 3, THRIFT_I64, file->row_count); /* num_rows */
    thrift_end(group);
}

static void footer_write(struct enc *out, const struct parquet_file *file)
{
    struct thrift meta = { out, 0 };
    size_t before = out->len;
    thrift_number(&meta, 1, THRIFT_I32, 1);                /* version */
    thrift_list(&meta, 2, THRIFT_STRUCT, file->count + 1); /* schema */
    elements_write(out, file);
    thrift_number(&meta, 3, THRIFT_I64, file->row_count);  /* num_rows */
    thrift_list(&meta, 4, THRIFT_STRUCT, 1);               /* row_groups */
    group_write(out, file);
    thrift_text(&meta, 6, "cairn version " CAIRN_VERSION); /* created_by */
    thrift_end(meta);
    enc_u32(out, (uint32_t)(out->len - before));
    enc_format(out, MAGIC);
}

void parquet_file_end(struct parquet_file *file, struct enc *out)
{
    ASSERT(out->len == 0 && file->row_count > 0);
    enc_format(out, MAGIC);
    for (struct chunk *chunk = file->chunks; chunk < file->chunks + file->count; chunk++) {
        if (chunk->row_count > 0) {
            page_end(file, chunk);
        }
        chunk->offset = out->len;
        enc_raw(out, chunk->pages.data, chunk->pages.len);
    }
    footer_write(out, file);
    for (struct chunk *chunk = file->chunks; chunk < file->chunks + file->count; chunk++) {
        enc_free(&chunk->pages);
        chunk->plain_bytes = 0;
    }
    file->row_count = 0;
}

/* ---- life cycle ---- */

struct parquet_file *parquet_file_create(const char *schema_name, const struct parquet_column *columns, size_t count,
                                         struct gzip_writer *gzip)
{
    ASSERT(count > 0 && count <= PARQUET_COLUMNS_MAX);
    struct parquet_file *file = mem_zalloc(sizeof(*file));
    file->schema_name = schema_name;
    file->gzip = gzip;
    file->count = count;
    for (size_t i = 0; i < count; i++) {
        file->chunks[i].column = columns[i];
    }
    return file;
}

void parquet_file_destroy(struct parquet_file *file)
{
    if (file == NULL) {
        return;
    }
    for (size_t i = 0; i < file->count; i++) {
        enc_free(&file->chunks[i].levels);
        enc_free(&file->chunks[i].values);
        enc_free(&file->chunks[i].pages);
    }
    enc_free(&file->packed);
    mem_free(file);
}

void parquet_schema_write(struct enc *out, const char *schema_name, const struct parquet_column *columns, size_t count)
{
    enc_format(out, "message %s {", schema_name);
    for (size_t i = 0; i < count; i++) {
        enc_format(out, "  %s %s %s%s;", columns[i].is_required ? "required" : "optional", types[columns[i].type].word, columns[i].name,
                   types[columns[i].type].meaning);
    }
    enc_u8(out, '}');
}
