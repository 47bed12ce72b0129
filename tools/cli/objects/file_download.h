/* file_download - fetches one object in parallel ranges, verifies it, and writes it to a file or a stream. */
#ifndef TOOLS_CLI_OBJECTS_FILE_DOWNLOAD_H
#define TOOLS_CLI_OBJECTS_FILE_DOWNLOAD_H

#include "tools/cli/objects/copy_batch.h"

struct download_order {
    const struct object_url *url;
    int root_fd; /* the folder that `path` must stay in, open until the batch has ended; -1: the user has typed `path` */
    const char *path;
    bool is_listed; /* the size is known, and has been counted for the progress line */
    uint64_t listed_bytes;
};

/* For the main thread. The result goes to the batch's totals. */
void file_download_start(struct copy_batch *batch, const struct download_order *order);

#endif
