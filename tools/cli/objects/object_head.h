/* object_head - reads the headers and tags of one object, and explains why a typed name is not an object. */
#ifndef TOOLS_CLI_OBJECTS_OBJECT_HEAD_H
#define TOOLS_CLI_OBJECTS_OBJECT_HEAD_H

#include "tools/cli/objects/s3_session.h"

#include <jansson.h>

#define SSE_HEADER_MODE       "x-amz-server-side-encryption"
#define SSE_HEADER_KEY        SSE_HEADER_MODE "-aws-kms-key-id"
#define SSE_HEADER_BUCKET_KEY SSE_HEADER_MODE "-bucket-key-enabled"

/* The version may be NULL in both. The caller ends `head`, also after an error. */
MUST_CHECK enum errc object_head_read(struct s3_session *session, const struct object_url *url, const char *version_id,
                                      struct s3_call *head, struct error *e);
/* Adds a member to `tags` for each tag. */
MUST_CHECK enum errc object_tags_read(struct s3_session *session, const struct object_url *url, const char *version_id, json_t *tags,
                                      struct error *e);

uint64_t object_head_bytes(const struct s3_call *head);
/* Takes the next header of the user's metadata from the lines of an answer's headers. The name keeps its prefix. */
bool object_head_next_metadata(struct slice *lines, struct s3_header *ret);

/* Whether there are keys below the name. False if they cannot be listed. */
bool object_name_is_folder(struct s3_session *session, const struct object_url *url);
/* Rewrites the error of reading an object if its name is that of a folder, or looks like a pattern. */
void object_name_explain(struct s3_session *session, const struct object_url *url, const char *folder_advice, struct error *e);

#endif
