/* local_file - the destination of a download. A regular file gets its name only when it is complete. */
#ifndef TOOLS_CLI_OBJECTS_LOCAL_FILE_H
#define TOOLS_CLI_OBJECTS_LOCAL_FILE_H

#include "common/base/error.h"
#include "common/base/slice.h"

#define COPY_EXISTS_TEXT "the destination already exists; --overwrite replaces it"

struct local_file {
    int fd;
    int folder_fd;
    char *name, *temporary_name; /* NULL for a stream */
    bool keeps_existing;         /* set before it is opened */
};

#define LOCAL_FILE_INIT                                                                                                                    \
    {                                                                                                                                      \
        .fd = -1, .folder_fd = -1                                                                                                          \
    }

/* Standard output ("-"), a pipe, a device or /dev/fd/N. These are written directly. */
bool local_path_is_stream(const char *path);
/* Opens a folder that the user has named, and creates it and its parents if necessary. */
MUST_CHECK enum errc local_folder_open(const char *path, int *ret_fd, struct error *e);

/* For a path that the user has typed. It follows symbolic links. */
MUST_CHECK enum errc local_file_open(struct local_file *file, const char *path, struct error *e);
/* For a key. It never leaves the root, and follows no symbolic link. For a key that ends in a slash it only creates the folders. */
MUST_CHECK enum errc local_file_open_below(struct local_file *file, int root_fd, const char *key, struct error *e);
MUST_CHECK enum errc local_file_write(struct local_file *file, struct slice bytes, struct error *e);
MUST_CHECK enum errc local_file_commit(struct local_file *file, struct error *e);
/* Puts the name of a committed file, and those of its folders, on stable storage. */
MUST_CHECK enum errc local_file_sync_name(const struct local_file *file, struct error *e);
/* Removes the file unless it was committed. Call it also after a failed open. */
void local_file_close(struct local_file *file);

#endif
