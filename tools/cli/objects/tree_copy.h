/* tree_copy - starts a copy for everything in a local folder, or under a prefix. */
#ifndef TOOLS_CLI_OBJECTS_TREE_COPY_H
#define TOOLS_CLI_OBJECTS_TREE_COPY_H

#include "tools/cli/objects/copy_batch.h"

/* The key of `folder` is empty or ends in a slash. Failures of single files go to the batch's totals. */
MUST_CHECK enum errc tree_copy_upload(struct copy_batch *batch, char *path, const struct object_url *folder, struct error *e);
/* *root_fd is -1 at first, and is opened for the first object. The caller closes it when the batch has ended. */
MUST_CHECK enum errc tree_copy_download(struct copy_batch *batch, const struct object_url *folder, const char *path, int *root_fd,
                                        struct error *e);
/* Both keys are empty or end in a slash, and the destination is not inside the folder. */
MUST_CHECK enum errc tree_copy_within(struct copy_batch *batch, const struct object_url *folder, const struct object_url *destination,
                                      struct error *e);

#endif
