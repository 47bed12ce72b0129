#include "gateway/s3/snowball_archive.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_name.h"

#include <archive.h>
#include <archive_entry.h>

#define BLOCK_BYTES      512
#define PIECE_BYTES      (16U << 10)
#define HEADER_BYTES_MAX (64U << 10) /* libarchive keeps a header's attributes and sparse map, at many times their size */
#define MALFORMED        "The body is not a complete tar archive. The only supported compression is gzip."

struct tar_reader {
    struct archive *library;
    struct slice tar;
    size_t given_bytes, allowed_bytes;
    struct enc key;
    const struct snowball_options *options;
    struct snowball_archive *archive;
    struct s3_error_info *err;
};

static la_ssize_t on_read(struct archive *library, void *data, const void **ret_bytes)
{
    struct tar_reader *reader = data;
    const struct slice rest = slice_skip(reader->tar, reader->given_bytes);
    const size_t bytes = rest.len < PIECE_BYTES ? rest.len : PIECE_BYTES;
    (void)library;
    if (reader->given_bytes > reader->allowed_bytes) {
        return ARCHIVE_FATAL;
    }
    reader->given_bytes += bytes;
    *ret_bytes = rest.data;
    return (la_ssize_t)bytes;
}

static size_t position_of(const struct tar_reader *reader)
{
    return (size_t)archive_filter_bytes(reader->library, 0);
}

static enum s3_error refuse(struct tar_reader *reader, const char *message)
{
    return s3_fail(reader->err, S3_ERROR_INVALID_REQUEST, message);
}

/* ---- keys ---- */

/* Appends each segment and a slash, except for empty segments and ".". False: there is a "..". */
static bool path_append(struct enc *key, struct slice path, bool trims_slashes)
{
    if (key->len == 0 && !trims_slashes && slice_starts(path, slice_str("/"))) {
        enc_u8(key, '/');
    }
    while (path.len > 0) {
        const uint8_t *slash = memchr(path.data, '/', path.len);
        const struct slice segment = slice_of(path.data, slash != NULL ? (size_t)(slash - path.data) : path.len);
        if (slice_equal_str(segment, "..")) {
            return false;
        }
        if (segment.len > 0 && !slice_equal_str(segment, ".")) {
            enc_raw(key, segment.data, segment.len);
            enc_u8(key, '/');
        }
        path = slice_skip(path, segment.len + 1);
    }
    return true;
}

static enum s3_error entry_keep(struct tar_reader *reader, struct slice key, struct slice bytes)
{
    if (!s3_key_valid(key)) {
        return refuse(reader, "A name in the archive is not valid UTF-8 of 1 to 1,024 bytes.");
    }
    const struct snowball_entry entry = { arena_copy(&reader->archive->keys, key), bytes };
    if (entry.key.data == NULL) {
        return refuse(reader, "The names in the archive take more than 16 MiB.");
    }
    enc_raw(&reader->archive->entries, &entry, sizeof(entry));
    reader->archive->count++;
    return S3_ERROR_NONE;
}

static enum s3_error entry_add(struct tar_reader *reader, struct slice name, bool is_directory, struct slice bytes)
{
    const struct snowball_options *options = reader->options;
    struct enc *key = &reader->key;
    enc_reset(key);
    const bool is_prefix_valid = path_append(key, options->prefix, options->trims_slashes);
    const size_t prefix_bytes = key->len;
    if (!is_prefix_valid || !path_append(key, name, options->trims_slashes)) {
        return refuse(reader, "A name in the archive, or the prefix, contains '..'.");
    }
    const bool is_root = key->len <= prefix_bytes + 1;
    if (!is_directory) {
        return entry_keep(reader, is_root ? SLICE_EMPTY : slice_of(key->data, key->len - 1), bytes);
    }
    return is_root || options->ignores_directories ? S3_ERROR_NONE : entry_keep(reader, enc_slice(key), SLICE_EMPTY);
}

/* ---- entries ---- */

/* libarchive skips PAX records that it does not know, so these would be lost without a word. */
static bool has_minio_records(struct slice header)
{
    static const char metadata[] = " minio.metadata.", version[] = " minio.versionId=";
    return header.len > BLOCK_BYTES && (memmem(header.data, header.len, metadata, strlen(metadata)) != NULL ||
                                        memmem(header.data, header.len, version, strlen(version)) != NULL);
}

static enum s3_error entry_read(struct tar_reader *reader, struct archive_entry *entry, size_t header_at)
{
    const size_t data_at = position_of(reader);
    const uint64_t size = (uint64_t)archive_entry_size(entry);
    const char *name = archive_entry_pathname(entry);
    const bool is_directory = archive_entry_filetype(entry) == AE_IFDIR;
    const bool is_file = archive_entry_filetype(entry) == AE_IFREG && archive_entry_sparse_count(entry) == 0;
    if ((!is_directory && !is_file) || archive_entry_hardlink(entry) != NULL) {
        return refuse(reader, "The archive contains a link, a sparse file or a special file.");
    }
    reader->allowed_bytes = SIZE_MAX;
    if (name == NULL || archive_read_data_skip(reader->library) != ARCHIVE_OK || size > position_of(reader) - data_at) {
        return refuse(reader, MALFORMED);
    }
    if (has_minio_records(slice_of(reader->tar.data + header_at, data_at - header_at))) {
        return s3_fail(reader->err, S3_ERROR_NOT_IMPLEMENTED, "An entry of an archive cannot have its own headers or version id.");
    }
    return entry_add(reader, slice_str(name), is_directory, slice_of(reader->tar.data + data_at, size));
}

/* In the C locale, libarchive warns about a UTF-8 name and returns its bytes. In a UTF-8 locale it would normalize the name. */
static bool is_locale_warning(const struct tar_reader *reader, int status)
{
    const char *text = archive_error_string(reader->library);
    return status == ARCHIVE_WARN && text != NULL && strstr(text, "current locale") != NULL;
}

/* Anything after the end marker would be dropped: a second archive, or the entries behind a zeroed header. */
static enum s3_error end_check(struct tar_reader *reader, size_t end_at)
{
    for (size_t at = end_at; at < reader->tar.len; at++) {
        if (reader->tar.data[at] != 0) {
            return refuse(reader, MALFORMED);
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error entries_read(struct tar_reader *reader)
{
    for (size_t count = 0; count <= SNOWBALL_ENTRIES_MAX; count++) {
        struct archive_entry *entry;
        const size_t header_at = position_of(reader);
        reader->allowed_bytes = header_at + HEADER_BYTES_MAX;
        const int status = archive_read_next_header(reader->library, &entry);
        if (status == ARCHIVE_EOF) {
            return end_check(reader, header_at);
        }
        if (status != ARCHIVE_OK && !is_locale_warning(reader, status)) {
            return refuse(reader, MALFORMED);
        }
        const enum s3_error code = entry_read(reader, entry, header_at);
        if (code != S3_ERROR_NONE) {
            return code;
        }
    }
    return refuse(reader, "The archive has more than 100,000 entries.");
}

enum s3_error snowball_archive_read(struct snowball_archive *archive, struct slice tar, const struct snowball_options *options,
                                    struct s3_error_info *err)
{
    *archive = (struct snowball_archive){ .entries = ENC_INIT };
    arena_init(&archive->keys, SNOWBALL_KEYS_BYTES_MAX);
    if (tar.len == 0) { /* minio-go writes no end marker, so this is its empty archive */
        return S3_ERROR_NONE;
    }
    struct tar_reader reader = {
        .library = archive_read_new(), .tar = tar, .allowed_bytes = HEADER_BYTES_MAX, .options = options, .archive = archive, .err = err
    };
    ASSERT(reader.library != NULL);
    const bool is_open = archive_read_support_format_tar(reader.library) == ARCHIVE_OK &&
                         archive_read_open(reader.library, &reader, NULL, on_read, NULL) == ARCHIVE_OK;
    const enum s3_error code = is_open ? entries_read(&reader) : refuse(&reader, MALFORMED);
    (void)archive_read_free(reader.library); /* there is nothing to flush */
    enc_free(&reader.key);
    return code;
}

struct snowball_entry snowball_archive_entry(const struct snowball_archive *archive, size_t index)
{
    struct snowball_entry entry;
    ASSERT(index < archive->count);
    memcpy(&entry, archive->entries.data + index * sizeof(entry), sizeof(entry));
    return entry;
}

void snowball_archive_free(struct snowball_archive *archive)
{
    enc_free(&archive->entries);
    arena_done(&archive->keys);
}
