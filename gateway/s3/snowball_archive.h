/* snowball_archive - turns an untrusted tar archive in memory into keys and their bytes (libarchive). Pure. */
#ifndef GATEWAY_S3_SNOWBALL_ARCHIVE_H
#define GATEWAY_S3_SNOWBALL_ARCHIVE_H

#include "common/base/codec.h"
#include "gateway/s3/s3_request.h"

#define SNOWBALL_ENTRIES_MAX    100000
#define SNOWBALL_KEYS_BYTES_MAX (16U << 20)

struct snowball_options {
    struct slice prefix;
    bool ignores_directories, trims_slashes;
};

struct snowball_entry {
    struct slice key, bytes;
};

struct snowball_archive {
    struct enc entries; /* an array of struct snowball_entry */
    size_t count;
    struct arena keys;
};

/* The entries borrow `tar`. Free the archive after an error too. InvalidRequest, NotImplemented. */
MUST_CHECK enum s3_error snowball_archive_read(struct snowball_archive *archive, struct slice tar, const struct snowball_options *options,
                                               struct s3_error_info *err);
struct snowball_entry snowball_archive_entry(const struct snowball_archive *archive, size_t index);
void snowball_archive_free(struct snowball_archive *archive);

#endif
