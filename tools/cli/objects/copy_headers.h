/* copy_headers - what a copy within the store takes over from its source: metadata, tags and encryption. */
#ifndef TOOLS_CLI_OBJECTS_COPY_HEADERS_H
#define TOOLS_CLI_OBJECTS_COPY_HEADERS_H

#include "tools/cli/objects/copy_batch.h"

/* Each adds headers to `request`, which creates the copy. `head` is the answer to a HEAD of the source. */

/* For a request that does not inherit the metadata by itself. */
MUST_CHECK enum errc copy_headers_metadata(const struct copy_options *options, const struct s3_call *head, struct s3_call *request,
                                           struct error *e);
MUST_CHECK enum errc copy_headers_tags(struct copy_item *item, struct s3_session *session, const struct object_url *source,
                                       struct s3_call *request, struct error *e);
/* S3 would store the copy of an encrypted object as plain text. It keeps its encryption, unless its bucket's default is a KMS key. */
MUST_CHECK enum errc copy_headers_encryption(struct copy_item *item, struct s3_session *session, const struct object_url *destination,
                                             const struct s3_call *head, struct s3_call *request, struct error *e);

#endif
