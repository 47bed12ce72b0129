/* store_copy - copies or moves one object within the store. No data passes through the command. */
#ifndef TOOLS_CLI_OBJECTS_STORE_COPY_H
#define TOOLS_CLI_OBJECTS_STORE_COPY_H

#include "tools/cli/objects/copy_batch.h"

struct store_copy_order {
    const struct object_url *source;
    const struct object_url *destination; /* its key is empty for the marker of a folder whose contents go to the top of a bucket */
    bool is_listed;                       /* the size is known, and has been counted for the progress line */
    uint64_t listed_bytes;
};

/* For the main thread. The result goes to the batch's totals. */
void store_copy_start(struct copy_batch *batch, const struct store_copy_order *order);

#endif
