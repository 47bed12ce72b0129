#include "features/backup/catalog.h"

#include <stdio.h>

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <stdlib.h>

#define BACKUP_FORMAT  1
#define FILE_BYTES_MIN 10 /* of its entry in a catalog */
#define NEWER_TEXT     "the backup was made by a newer release"

const char *catalog_id(struct piece_name name, char text[CATALOG_ID_BYTES])
{
    (void)snprintf(text, CATALOG_ID_BYTES, "%llx-%u", (unsigned long long)name.run, name.number);
    return text;
}

void catalog_free(struct catalog *catalog)
{
    mem_free(catalog->files);
    *catalog = (struct catalog){ .file_count = 0 };
}

/* ---- bytes ---- */

static void point_encode(struct enc *out, const struct backup_point *point)
{
    enc_u64(out, point->index);
    enc_u64(out, point->term);
    enc_u64(out, point->wall_ms);
    enc_u64(out, point->log_bytes);
    enc_u64(out, point->log_commands);
}

static void point_decode(struct dec *dec, struct backup_point *ret)
{
    ret->index = dec_u64(dec);
    ret->term = dec_u64(dec);
    ret->wall_ms = dec_u64(dec);
    ret->log_bytes = dec_u64(dec);
    ret->log_commands = dec_u64(dec);
}

static void span_encode(struct enc *out, struct piece_span span)
{
    enc_uint(out, span.run);
    enc_uint(out, span.first);
    enc_uint(out, span.count);
}

static bool span_decode(struct dec *dec, struct piece_span *ret)
{
    ret->run = dec_uint(dec);
    ret->first = dec_uint32(dec);
    ret->count = dec_uint32(dec);
    return ret->run <= PIECE_RUN_MAX && ret->count <= UINT32_MAX - ret->first;
}

void catalog_encode(struct enc *out, const struct catalog *catalog)
{
    enc_u8(out, BACKUP_FORMAT);
    point_encode(out, &catalog->checkpoint);
    enc_uint(out, catalog->log_count);
    enc_uint(out, catalog->file_count);
    for (unsigned i = 0; i < catalog->log_count; i++) {
        span_encode(out, catalog->log[i]);
    }
    for (size_t i = 0; i < catalog->file_count; i++) {
        enc_bytes(out, slice_str(catalog->files[i].file.name));
        enc_uint(out, catalog->files[i].file.size);
        enc_u32(out, catalog->files[i].file.crc);
        span_encode(out, catalog->files[i].pieces);
    }
}

static bool file_decode(struct dec *dec, struct catalog_file *ret)
{
    const struct slice name = dec_bytes(dec);
    if (name.len == 0 || name.len >= FILE_NAME_BYTES || name.data[0] == '.') {
        return false;
    }
    memcpy(ret->file.name, name.data, name.len);
    ret->file.size = dec_uint(dec);
    ret->file.crc = dec_u32(dec);
    return strcspn(ret->file.name, "/") == name.len && span_decode(dec, &ret->pieces) &&
           ret->pieces.count == catalog_file_pieces(ret->file.size);
}

static bool lists_decode(struct dec *dec, struct catalog *catalog)
{
    catalog->log_count = dec_uint32(dec);
    catalog->file_count = dec_uint32(dec);
    if (catalog->log_count > CATALOG_LOG_SPANS_MAX || catalog->file_count > dec_left(dec) / FILE_BYTES_MIN) {
        return false;
    }
    for (unsigned i = 0; i < catalog->log_count; i++) {
        if (!span_decode(dec, &catalog->log[i])) {
            return false;
        }
    }
    struct catalog_file *files = catalog->files = mem_zalloc((catalog->file_count + 1) * sizeof(*files));
    for (size_t i = 0; i < catalog->file_count; i++) {
        if (!file_decode(dec, &files[i]) || (i > 0 && strcmp(files[i - 1].file.name, files[i].file.name) >= 0)) {
            return false;
        }
    }
    return dec_done(dec);
}

enum errc catalog_decode(struct slice bytes, struct catalog *ret, struct error *e)
{
    struct dec dec = dec_of(bytes);
    *ret = (struct catalog){ .file_count = 0 };
    if (dec_u8(&dec) != BACKUP_FORMAT) {
        return error_set(e, ERRC_FORMAT, NEWER_TEXT);
    }
    point_decode(&dec, &ret->checkpoint);
    if (!lists_decode(&dec, ret)) {
        catalog_free(ret);
        return error_set(e, ERRC_CORRUPT, "the backup's catalog is malformed");
    }
    return ERRC_OK;
}

void log_piece_header_store(const struct log_piece *piece, uint8_t ret_header[LOG_PIECE_HEADER_BYTES])
{
    struct enc header = ENC_INIT;
    enc_u8(&header, BACKUP_FORMAT);
    enc_u64(&header, piece->after_index);
    point_encode(&header, &piece->end);
    ASSERT(header.len == LOG_PIECE_HEADER_BYTES);
    memcpy(ret_header, header.data, header.len);
    enc_free(&header);
}

enum errc log_piece_decode(struct slice bytes, struct log_piece *ret, struct error *e)
{
    struct dec dec = dec_of(bytes);
    if (dec_u8(&dec) != BACKUP_FORMAT) {
        return error_set(e, ERRC_FORMAT, NEWER_TEXT);
    }
    ret->after_index = dec_u64(&dec);
    point_decode(&dec, &ret->end);
    ret->entries = slice_skip(bytes, dec.at);
    uint64_t count = 0;
    for (; dec_left(&dec) > 0; count++) {
        (void)dec_u8(&dec);
        (void)dec_bytes(&dec);
    }
    if (dec.failed || ret->end.index <= ret->after_index || ret->end.index - ret->after_index != count) {
        return error_set(e, ERRC_CORRUPT, "a piece of the backup's log is malformed");
    }
    return ERRC_OK;
}

/* ---- what it consists of ---- */

uint64_t catalog_file_pieces(uint64_t size)
{
    return size / PIECE_TEXT_BYTES_MAX + (size % PIECE_TEXT_BYTES_MAX != 0);
}

uint64_t catalog_checkpoint_bytes(const struct catalog *catalog)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < catalog->file_count; i++) {
        bytes += catalog->files[i].file.size;
    }
    return bytes;
}

uint64_t catalog_log_pieces(const struct catalog *catalog)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < catalog->log_count; i++) {
        count += catalog->log[i].count;
    }
    return count;
}

static int file_compare(const void *name, const void *file)
{
    return strcmp(name, ((const struct catalog_file *)file)->file.name);
}

const struct catalog_file *catalog_find_file(const struct catalog *catalog, const struct manifest_file *file)
{
    if (catalog->file_count == 0) {
        return NULL;
    }
    const struct catalog_file *found = bsearch(file->name, catalog->files, catalog->file_count, sizeof(*found), file_compare);
    return found != NULL && found->file.size == file->size && found->file.crc == file->crc ? found : NULL;
}

bool catalog_has_checkpoint(const struct catalog *catalog, const struct piece_list *list)
{
    for (size_t i = 0; i < catalog->file_count; i++) {
        if (piece_list_readable(list, PIECE_FILE, catalog->files[i].pieces) < catalog->files[i].pieces.count) {
            return false;
        }
    }
    return true;
}

bool catalog_has_log(const struct catalog *catalog, const struct piece_list *list)
{
    for (unsigned i = 0; i < catalog->log_count; i++) {
        if (piece_list_readable(list, PIECE_LOG, catalog->log[i]) < catalog->log[i].count) {
            return false;
        }
    }
    return true;
}

void catalog_log_extend(struct catalog *catalog, const struct piece_list *list)
{
    if (catalog->log_count == 0) {
        return;
    }
    struct piece_span *span = &catalog->log[catalog->log_count - 1];
    const size_t end = piece_list_seek(list, (struct piece_name){ PIECE_LOG, span->run, UINT32_MAX });
    if (end > piece_list_seek(list, (struct piece_name){ PIECE_LOG, span->run, span->first + span->count })) {
        span->count = list->entries[end - 1].name.number + 1 - span->first;
    }
}

static void span_mark(const struct piece_list *list, uint8_t kind, struct piece_span span, bool *is_needed)
{
    const size_t end = piece_list_seek(list, (struct piece_name){ kind, span.run, span.first + span.count });
    for (size_t at = piece_list_seek(list, (struct piece_name){ kind, span.run, span.first }); at < end; at++) {
        is_needed[at] = true;
    }
}

void catalog_mark(const struct catalog *catalog, const struct piece_list *list, bool *is_needed)
{
    span_mark(list, PIECE_CATALOG, (struct piece_span){ catalog->name.run, catalog->name.number, 1 }, is_needed);
    for (unsigned i = 0; i < catalog->log_count; i++) {
        span_mark(list, PIECE_LOG, catalog->log[i], is_needed);
    }
    for (size_t i = 0; i < catalog->file_count; i++) {
        span_mark(list, PIECE_FILE, catalog->files[i].pieces, is_needed);
    }
}
