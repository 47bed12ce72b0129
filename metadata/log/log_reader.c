#include "metadata/log/log_reader.h"

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "metadata/log/index_names.h"
#include "metadata/log/mirror_files.h"

void log_reader_close(struct log_reader *reader)
{
    if (reader->file != NULL) {
        reader->env->vt->close(reader->env, reader->file);
    }
    mem_free(reader->offsets);
    *reader = (struct log_reader){ .file = NULL };
}

static void offset_add(struct log_reader *reader, uint32_t offset)
{
    if (reader->count == reader->capacity) {
        reader->capacity = 2 * reader->capacity + 256;
        reader->offsets = mem_realloc(reader->offsets, reader->capacity * sizeof(*reader->offsets));
    }
    reader->offsets[reader->count++] = offset;
}

/* Opens the last segment with this prefix that begins at or before `index`. */
static bool segment_open(struct log_reader *reader, const struct mirror *mirror, const char *prefix, uint64_t index)
{
    struct env *env = mirror->env;
    struct index_names names;
    log_reader_close(reader);
    if (index_names_list(env, mirror->dir, prefix, &names, NULL) != ERRC_OK) {
        return false;
    }
    for (size_t i = 0; i < names.count && names.indexes[i] <= index; i++) {
        reader->first_index = names.indexes[i];
    }
    index_names_free(&names);
    char *path = index_names_path(mirror->dir, prefix, reader->first_index);
    const enum errc rc = env->vt->open(env, path, ENV_OPEN_READ, &reader->file, NULL);
    mem_free(path);
    reader->env = env;
    reader->mark = log_record_mark(mirror->cluster);
    offset_add(reader, SEGMENT_HEADER_BYTES);
    return rc == ERRC_OK;
}

static bool bytes_read(const struct log_reader *reader, void *target, size_t len, uint64_t offset)
{
    size_t read_len = 0;
    return len == 0 ||
           (reader->env->vt->pread(reader->env, reader->file, target, len, offset, &read_len, NULL) == ERRC_OK && read_len == len);
}

/* Reads the header of the segment's n-th record, whose offset is known, and thereby learns that of the next. */
static bool header_read(struct log_reader *reader, size_t n, struct log_record *ret_record)
{
    uint8_t header[LOG_RECORD_HEADER_BYTES];
    if (!bytes_read(reader, header, sizeof(header), reader->offsets[n]) || !log_record_header_parse(header, reader->mark, ret_record) ||
        ret_record->index != reader->first_index + n) {
        return false;
    }
    if (n + 1 == reader->count) {
        offset_add(reader, reader->offsets[n] + LOG_RECORD_HEADER_BYTES + ret_record->length);
    }
    return true;
}

static bool record_find(struct log_reader *reader, uint64_t index, struct log_record *ret_record)
{
    if (reader->file == NULL || index < reader->first_index) {
        return false;
    }
    while (index - reader->first_index >= reader->count) {
        if (!header_read(reader, reader->count - 1, ret_record)) {
            return false;
        }
    }
    return header_read(reader, (size_t)(index - reader->first_index), ret_record);
}

/* A segment enters the archive before it leaves the log, so this order finds one that moves meanwhile. */
static bool record_seek(struct log_reader *reader, const struct mirror *mirror, uint64_t index, struct log_record *ret_record)
{
    return record_find(reader, index, ret_record) ||
           (segment_open(reader, mirror, LOG_SEGMENT_PREFIX, index) && record_find(reader, index, ret_record)) ||
           (segment_open(reader, mirror, LOG_ARCHIVE_PREFIX, index) && record_find(reader, index, ret_record));
}

bool log_reader_read(struct log_reader *reader, const struct mirror *mirror, uint64_t index, struct raft_core_entry *ret_entry,
                     struct enc *ret_data)
{
    struct log_record record;
    if (!record_seek(reader, mirror, index, &record)) {
        return false;
    }
    uint8_t *data = record.length > 0 ? enc_reserve(ret_data, record.length) : NULL;
    *ret_entry = (struct raft_core_entry){ record.term, (uint8_t)record.type, slice_of(data, record.length) };
    return bytes_read(reader, data, record.length, reader->offsets[index - reader->first_index] + LOG_RECORD_HEADER_BYTES) &&
           crc32c(data, record.length) == record.data_crc;
}
