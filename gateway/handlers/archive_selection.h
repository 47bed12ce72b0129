/*
 * archive_selection - the files and folders that a POST for an archive names (docs/reference/s3.md).
 * Thread: any.
 */
#ifndef GATEWAY_HANDLERS_ARCHIVE_SELECTION_H
#define GATEWAY_HANDLERS_ARCHIVE_SELECTION_H

#include "common/base/arena.h"
#include "gateway/s3/s3_error.h"

#define ARCHIVE_SELECTION_BYTES_MAX (8U << 20)
#define ARCHIVE_SELECTION_NAMES_MAX 50000

/* The names are relative to the archive's prefix and in the order of keys. None repeats, and none is inside a folder that is named too. */
struct archive_selection {
    struct slice *names;
    size_t count;
};

static inline bool archive_name_is_folder(struct slice name)
{
    return name.len > 0 && name.data[name.len - 1] == '/';
}

/* The result lives in the arena, and borrows nothing of the form. Errors: InvalidArgument. */
MUST_CHECK enum s3_error archive_selection_read(struct arena *arena, struct slice form, size_t prefix_bytes, struct archive_selection *ret,
                                                struct s3_error_info *err);

#endif
