/* file_upload - sends one file or stream to an object, in parallel parts if it is large. */
#ifndef TOOLS_CLI_OBJECTS_FILE_UPLOAD_H
#define TOOLS_CLI_OBJECTS_FILE_UPLOAD_H

#include "tools/cli/objects/copy_batch.h"

/* For the main thread. Takes the descriptor; that of a folder gives an empty object. The result goes to the batch's totals. */
void file_upload_start(struct copy_batch *batch, int fd, const char *name, const struct object_url *url);

#endif
