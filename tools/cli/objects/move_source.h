/*
 * move_source - the last step of a move that is not a rename: removing the source, if it is still what was copied.
 *
 *   1. The copy is written under no name or a temporary one.   A crash leaves the source, and an upload or a temporary file.
 *   2. The copy is committed, and is on stable storage.        A crash leaves both.
 *   3. The source is removed, unless it has changed.
 *
 * Failures go to the item.
 */
#ifndef TOOLS_CLI_OBJECTS_MOVE_SOURCE_H
#define TOOLS_CLI_OBJECTS_MOVE_SOURCE_H

#include "tools/cli/objects/copy_batch.h"

#include <sys/stat.h>

/* Before step 1. `answer` has the object's headers. The new name would not have the lock, so a locked object stays where it is. */
MUST_CHECK enum errc move_source_lock_check(const struct s3_call *answer, struct error *e);

/* `modified` is the Last-Modified header: a change of metadata alone keeps the ETag. */
void move_source_delete(struct copy_item *item, struct s3_session *session, const struct object_url *url, struct slice etag,
                        struct slice modified);
/* The item's name is the path. The folders that this leaves empty are removed too, as far as the folder that is being moved. */
void move_source_unlink(struct copy_item *item, const struct stat *opened, uint64_t copied_bytes);

#endif
