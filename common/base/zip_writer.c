#include "common/base/zip_writer.h"

#include "common/base/assert.h"
#include "common/base/checksum.h"

#include <time.h>

#define VERSION_PLAIN       20
#define VERSION_ZIP64       45
#define MADE_ON_UNIX        0x0300
#define FLAG_DESCRIPTOR     0x0008 /* the checksum and sizes follow the content */
#define FLAG_UTF8           0x0800
#define FILE_ATTRIBUTES     (0100644U << 16)
#define FOLDER_ATTRIBUTES   (040755U << 16 | 0x10)
#define FIRST_DOS_TIME      0x00210000 /* 1980-01-01 */
#define HEADER_BYTES        30
#define ZIP64_TAG           1
#define HEADER_ZIP64_BYTES  20
#define LISTING_ZIP64_BYTES 28
#define END_ZIP64_BYTES     44
#define TIME_TAG            0x5455
#define TIME_BYTES          9

static bool is_large(uint64_t number)
{
    return number >= UINT32_MAX;
}

static uint32_t dos_time(uint64_t wall_ms)
{
    const time_t seconds = (time_t)(wall_ms / 1000);
    struct tm t;
    if (gmtime_r(&seconds, &t) == NULL || t.tm_year < 80) {
        return FIRST_DOS_TIME;
    }
    return (uint32_t)(t.tm_year - 80) << 25 |
           (uint32_t)((t.tm_mon + 1) << 21 | t.tm_mday << 16 | t.tm_hour << 11 | t.tm_min << 5 | t.tm_sec / 2);
}

/* What an entry's header and its listing in the directory share. */
static void description_write(struct enc *out, const struct zip_entry *entry, uint16_t zip64_bytes)
{
    const uint32_t size = zip64_bytes > 0 ? UINT32_MAX : (uint32_t)entry->size_bytes;
    enc_u16(out, zip64_bytes > 0 ? VERSION_ZIP64 : VERSION_PLAIN);
    enc_u16(out, FLAG_DESCRIPTOR | FLAG_UTF8);
    enc_u16(out, 0); /* stored */
    enc_u32(out, dos_time(entry->mtime_ms));
    enc_u32(out, entry->crc);
    enc_u32(out, size);
    enc_u32(out, size);
    enc_u16(out, (uint16_t)entry->name.len);
    enc_u16(out, (uint16_t)(TIME_BYTES + zip64_bytes));
}

/* The name, and the extra fields up to the sizes. The time is repeated there because a DOS time has no zone. */
static void name_write(struct enc *out, const struct zip_entry *entry, uint16_t zip64_bytes)
{
    enc_raw(out, entry->name.data, entry->name.len);
    enc_u16(out, TIME_TAG);
    enc_u16(out, TIME_BYTES - 4);
    enc_u8(out, 1); /* only the modification time */
    enc_u32(out, (uint32_t)(entry->mtime_ms / 1000));
    if (zip64_bytes > 0) {
        enc_u16(out, ZIP64_TAG);
        enc_u16(out, (uint16_t)(zip64_bytes - 4));
        enc_u64(out, entry->size_bytes);
        enc_u64(out, entry->size_bytes);
    }
}

static uint16_t header_zip64_bytes(const struct zip_entry *entry)
{
    return is_large(entry->size_bytes) ? HEADER_ZIP64_BYTES : 0;
}

/* The header has the size too, so that programs that extract from a pipe need not search for the end of the content. */
void zip_writer_begin(const struct zip_writer *zip, const struct zip_entry *entry)
{
    ASSERT(entry->name.len > 0 && entry->name.len <= UINT16_MAX);
    enc_raw(zip->out, "PK\3\4", 4);
    description_write(zip->out, entry, header_zip64_bytes(entry));
    name_write(zip->out, entry, header_zip64_bytes(entry));
}

static void last_name_set(struct zip_writer *zip, size_t shared_bytes, struct slice rest)
{
    zip->last_name.len = shared_bytes;
    enc_raw(&zip->last_name, rest.data, rest.len);
}

static void entry_remember(struct zip_writer *zip, const struct zip_entry *entry)
{
    size_t shared = 0;
    while (shared < zip->last_name.len && shared < entry->name.len && zip->last_name.data[shared] == entry->name.data[shared]) {
        shared++;
    }
    last_name_set(zip, shared, slice_skip(entry->name, shared));
    enc_uint(&zip->entries, shared);
    enc_bytes(&zip->entries, slice_skip(entry->name, shared));
    enc_uint(&zip->entries, entry->size_bytes);
    enc_uint(&zip->entries, entry->mtime_ms);
    enc_u32(&zip->entries, entry->crc);
    enc_uint(&zip->entries, zip->entry_bytes);
    zip->count++;
}

/* Returns the offset of the next entry to list. */
static uint64_t entry_recall(struct zip_writer *zip, struct zip_entry *ret)
{
    struct dec dec = dec_of(slice_skip(enc_slice(&zip->entries), zip->entries_listed_bytes));
    const size_t shared = dec_uint(&dec);
    last_name_set(zip, shared, dec_bytes(&dec));
    ret->name = enc_slice(&zip->last_name);
    ret->size_bytes = dec_uint(&dec);
    ret->mtime_ms = dec_uint(&dec);
    ret->crc = dec_u32(&dec);
    const uint64_t offset = dec_uint(&dec);
    zip->entries_listed_bytes = zip->entries.len - dec_left(&dec);
    return offset;
}

void zip_writer_end(struct zip_writer *zip, const struct zip_entry *entry)
{
    const size_t start = zip->out->len;
    enc_raw(zip->out, "PK\7\10", 4);
    enc_u32(zip->out, entry->crc);
    if (is_large(entry->size_bytes)) {
        enc_u64(zip->out, entry->size_bytes);
        enc_u64(zip->out, entry->size_bytes);
    } else {
        enc_u32(zip->out, (uint32_t)entry->size_bytes);
        enc_u32(zip->out, (uint32_t)entry->size_bytes);
    }
    entry_remember(zip, entry);
    zip->entry_bytes +=
        HEADER_BYTES + entry->name.len + TIME_BYTES + header_zip64_bytes(entry) + entry->size_bytes + (zip->out->len - start);
}

static void listing_write(struct enc *out, const struct zip_entry *entry, uint64_t offset)
{
    const uint16_t zip64_bytes = is_large(entry->size_bytes) || is_large(offset) ? LISTING_ZIP64_BYTES : 0;
    enc_raw(out, "PK\1\2", 4);
    enc_u16(out, MADE_ON_UNIX | VERSION_ZIP64);
    description_write(out, entry, zip64_bytes);
    enc_u16(out, 0); /* comment */
    enc_u32(out, 0); /* disk, internal attributes */
    enc_u32(out, entry->name.data[entry->name.len - 1] == '/' ? FOLDER_ATTRIBUTES : FILE_ATTRIBUTES);
    enc_u32(out, zip64_bytes > 0 ? UINT32_MAX : (uint32_t)offset);
    name_write(out, entry, zip64_bytes);
    if (zip64_bytes > 0) {
        enc_u64(out, offset);
    }
}

static void end_zip64_write(const struct zip_writer *zip)
{
    struct enc *out = zip->out;
    enc_raw(out, "PK\6\6", 4);
    enc_u64(out, END_ZIP64_BYTES);
    enc_u16(out, MADE_ON_UNIX | VERSION_ZIP64);
    enc_u16(out, VERSION_ZIP64);
    enc_u64(out, 0); /* disks */
    enc_u64(out, zip->count);
    enc_u64(out, zip->count);
    enc_u64(out, zip->directory_bytes);
    enc_u64(out, zip->entry_bytes);
    enc_raw(out, "PK\6\7", 4);
    enc_u32(out, 0); /* disk */
    enc_u64(out, zip->entry_bytes + zip->directory_bytes);
    enc_u32(out, 1); /* number of disks */
}

static void end_write(const struct zip_writer *zip)
{
    const bool is_zip64 = zip->count >= UINT16_MAX || is_large(zip->entry_bytes + zip->directory_bytes);
    const uint16_t count = is_zip64 ? UINT16_MAX : (uint16_t)zip->count;
    if (is_zip64) {
        end_zip64_write(zip);
    }
    enc_raw(zip->out, "PK\5\6", 4);
    enc_u32(zip->out, 0); /* disks */
    enc_u16(zip->out, count);
    enc_u16(zip->out, count);
    enc_u32(zip->out, is_zip64 ? UINT32_MAX : (uint32_t)zip->directory_bytes);
    enc_u32(zip->out, is_zip64 ? UINT32_MAX : (uint32_t)zip->entry_bytes);
    enc_u16(zip->out, 0); /* comment */
}

bool zip_writer_directory(struct zip_writer *zip, size_t out_bytes)
{
    while (zip->entries_listed_bytes < zip->entries.len) {
        const size_t start = zip->out->len;
        if (start >= out_bytes) {
            return false;
        }
        struct zip_entry entry;
        const uint64_t offset = entry_recall(zip, &entry);
        listing_write(zip->out, &entry, offset);
        zip->directory_bytes += zip->out->len - start;
    }
    end_write(zip);
    return true;
}

void zip_writer_free(struct zip_writer *zip)
{
    enc_free(&zip->entries);
    enc_free(&zip->last_name);
}

void zip_writer_add(struct zip_writer *zip, const char *name, struct slice content)
{
    const struct zip_entry entry = { .name = slice_str(name),
                                     .size_bytes = content.len,
                                     .crc = crc32_ieee_update(0, content.data, content.len) };
    zip_writer_begin(zip, &entry);
    enc_raw(zip->out, content.data, content.len);
    zip_writer_end(zip, &entry);
}

void zip_writer_finish(struct zip_writer *zip)
{
    (void)zip_writer_directory(zip, SIZE_MAX); /* complete, since there is no limit */
    zip_writer_free(zip);
}
