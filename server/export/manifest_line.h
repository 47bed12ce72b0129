/* manifest_line - a version's line in the manifest of an export (docs/reference/restore.md). Pure. */
#ifndef SERVER_EXPORT_MANIFEST_LINE_H
#define SERVER_EXPORT_MANIFEST_LINE_H

#include "common/messages/metadata_messages.h"
#include "gateway/keys/key_wrap.h"
#include "server/export/export_path.h"

#include <jansson.h>

/* What a listing knows. Gives. */
json_t *manifest_line_create(const struct export_name *name, const struct meta_bucket *bucket, const struct meta_row *row);
/* Adds the rest, from an answer whose envelope and tags are open. Of the wrap, it takes only the mode and the name of the KMS key. */
void manifest_line_complete(json_t *line, const struct meta_object_reply *reply, const struct key_wrap *wrap);

#endif
