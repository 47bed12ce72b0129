/*
 * zip_writer - writes a ZIP archive as a stream, without compression, and with ZIP64 where it is needed. Source: PKWARE APPNOTE 4.3.
 *
 * The caller may send and reset `out` between calls. The directory at the end repeats every name, so the writer remembers about 20 bytes
 * for each entry, plus the part of its name that differs from the previous one. Pure.
 */
#ifndef COMMON_BASE_ZIP_WRITER_H
#define COMMON_BASE_ZIP_WRITER_H

#include "common/base/codec.h"

struct zip_entry {
    struct slice name; /* UTF-8, below 64 KiB. A folder's ends with a slash */
    uint64_t size_bytes;
    uint64_t mtime_ms;
    uint32_t crc; /* only needed by zip_writer_end() */
};

struct zip_writer {
    struct enc *out; /* the other members are zero at first */
    struct enc entries, last_name;
    uint64_t count, entry_bytes, directory_bytes;
    size_t entries_listed_bytes;
};

/* Writes an entry's header, after which the caller sends its content. To abandon the entry, discard the header. */
void zip_writer_begin(const struct zip_writer *zip, const struct zip_entry *entry);
void zip_writer_end(struct zip_writer *zip, const struct zip_entry *entry);
/* Writes the directory until `out` holds that many bytes. True: the archive is complete. */
bool zip_writer_directory(struct zip_writer *zip, size_t out_bytes);
void zip_writer_free(struct zip_writer *zip);

/* For small archives: a whole entry, and the whole directory followed by zip_writer_free(). */
void zip_writer_add(struct zip_writer *zip, const char *name, struct slice content);
void zip_writer_finish(struct zip_writer *zip);

#endif
