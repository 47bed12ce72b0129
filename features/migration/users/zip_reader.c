#include "features/migration/users/zip_reader.h"

#include <limits.h>
#include <minizip/unzip.h>

#define PATH_BYTES     1024
#define FLAG_ENCRYPTED 1u

struct memory_file {
    struct slice bytes;
    size_t offset;
};

static void *memory_open(void *file, const void *name, int mode)
{
    (void)name;
    (void)mode;
    return file;
}

static uLong memory_read(void *data, void *stream, void *buffer, uLong wanted_bytes)
{
    struct memory_file *file = stream;
    const size_t left_bytes = file->bytes.len - file->offset, read_bytes = wanted_bytes < left_bytes ? wanted_bytes : left_bytes;
    (void)data;
    if (read_bytes > 0) {
        memcpy(buffer, file->bytes.data + file->offset, read_bytes);
    }
    file->offset += read_bytes;
    return read_bytes;
}

static ZPOS64_T memory_tell(void *data, void *stream)
{
    (void)data;
    return ((const struct memory_file *)stream)->offset;
}

static long memory_seek(void *data, void *stream, ZPOS64_T offset, int origin)
{
    struct memory_file *file = stream;
    const size_t bases[] = {
        [ZLIB_FILEFUNC_SEEK_SET] = 0, [ZLIB_FILEFUNC_SEEK_CUR] = file->offset, [ZLIB_FILEFUNC_SEEK_END] = file->bytes.len
    };
    const ZPOS64_T position = bases[origin] + offset; /* minizip seeks backwards with an offset that wraps around */
    (void)data;
    if (position > file->bytes.len) {
        return -1;
    }
    file->offset = position;
    return 0;
}

static int memory_close(void *data, void *stream)
{
    (void)data;
    (void)stream;
    return 0;
}

/* minizip asks this after a short read, and would otherwise go on as if it had read zeros. */
static int memory_has_failed(void *data, void *stream)
{
    (void)data;
    (void)stream;
    return 1;
}

/* Some Windows programs separate folders with backslashes. */
static const char *base_name(const char *path)
{
    for (const char *separator = strpbrk(path, "/\\"); separator != NULL; separator = strpbrk(path, "/\\")) {
        path = separator + 1;
    }
    return path;
}

static enum errc entry_select(unzFile zip, const char *name, struct error *e)
{
    unz64_file_pos position = { 0 };
    unsigned entry_count = 0, match_count = 0;
    for (int status = unzGoToFirstFile(zip); status != UNZ_END_OF_LIST_OF_FILE; status = unzGoToNextFile(zip)) {
        char path[PATH_BYTES] = "";
        if (status != UNZ_OK || unzGetCurrentFileInfo64(zip, NULL, path, sizeof(path) - 1, NULL, 0, NULL, 0) != UNZ_OK) {
            return error_set(e, ERRC_INVALID, "the archive's directory is damaged");
        }
        if (++entry_count > ZIP_READER_ENTRIES_MAX) {
            return error_set(e, ERRC_INVALID, "the archive has more than %d files", ZIP_READER_ENTRIES_MAX);
        }
        if (strcmp(base_name(path), name) == 0 && unzGetFilePos64(zip, &position) == UNZ_OK) {
            match_count++;
        }
    }
    if (match_count > 1) {
        return error_set(e, ERRC_INVALID, "the archive has more than one %s", name);
    }
    if (match_count == 0 || unzGoToFilePos64(zip, &position) != UNZ_OK) {
        return error_set(e, ERRC_NOT_FOUND, "the archive has no %s", name);
    }
    return ERRC_OK;
}

static enum errc entry_unpack(unzFile zip, const char *name, size_t bytes_max, struct enc *out, struct error *e)
{
    unz_file_info64 entry;
    if (unzGetCurrentFileInfo64(zip, &entry, NULL, 0, NULL, 0, NULL, 0) != UNZ_OK || (entry.flag & FLAG_ENCRYPTED) != 0 ||
        (entry.compression_method != 0 && entry.compression_method != Z_DEFLATED)) {
        return error_set(e, ERRC_INVALID, "%s is encrypted, or compressed with a method other than Deflate", name);
    }
    if (entry.uncompressed_size > bytes_max || entry.uncompressed_size > INT_MAX) {
        return error_set(e, ERRC_LIMIT, "%s is too large", name);
    }
    const unsigned size_bytes = (unsigned)entry.uncompressed_size;
    if (unzOpenCurrentFile(zip) != UNZ_OK ||
        (size_bytes > 0 && unzReadCurrentFile(zip, enc_reserve(out, size_bytes), size_bytes) != (int)size_bytes) ||
        unzCloseCurrentFile(zip) != UNZ_OK) { /* closing checks the CRC */
        return error_set(e, ERRC_INVALID, "%s is damaged in the archive", name);
    }
    return ERRC_OK;
}

enum errc zip_reader_unpack(struct slice archive, const char *name, size_t bytes_max, struct enc *out, struct error *e)
{
    struct memory_file file = { .bytes = archive };
    zlib_filefunc64_def functions = { .zopen64_file = memory_open,
                                      .zread_file = memory_read,
                                      .ztell64_file = memory_tell,
                                      .zseek64_file = memory_seek,
                                      .zclose_file = memory_close,
                                      .zerror_file = memory_has_failed,
                                      .opaque = &file };
    unzFile zip = unzOpen2_64("", &functions);
    if (zip == NULL) {
        return error_set(e, ERRC_INVALID, "the file is not a ZIP archive, or is incomplete");
    }
    enum errc rc = entry_select(zip, name, e);
    if (rc == ERRC_OK) {
        rc = entry_unpack(zip, name, bytes_max, out, e);
    }
    (void)unzClose(zip);
    return rc;
}
