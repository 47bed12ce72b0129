/* rename_batch - a RenameObject of the console that names many objects (docs/internals/console.md, "Renaming many files"). */
#ifndef GATEWAY_HANDLERS_RENAME_BATCH_H
#define GATEWAY_HANDLERS_RENAME_BATCH_H

#include <stdbool.h>

struct request;

/* False: the request names only one object, and nothing was done. */
bool rename_batch_takes(struct request *r);

#endif
