/* multipart - the beginning and the end of a multipart upload, whether its parts are sent or copied. Failures go to the item. */
#ifndef TOOLS_CLI_OBJECTS_MULTIPART_H
#define TOOLS_CLI_OBJECTS_MULTIPART_H

#include "common/base/checksum.h"
#include "tools/cli/objects/copy_batch.h"

#define MULTIPART_PARTS_MAX 10000
#define MULTIPART_CHECKSUM  CHECKSUM_CRC64NVME

struct multipart {
    struct copy_item *item;
    const struct object_url *url;
    char *id; /* NULL until it is created; the owner frees it */
};

uint64_t multipart_part_bytes(const struct copy_batch *batch, uint64_t object_bytes);
void multipart_checksum_attach(struct s3_call *request, const struct checksum_value *checksum);

/* The caller adds the object's headers between these two, and ends the request. */
void multipart_create_init(const struct multipart *upload, struct s3_call *request);
void multipart_create(struct multipart *upload, struct s3_session *session, struct s3_call *request);

void multipart_part_init(const struct multipart *upload, struct s3_call *request, unsigned number);
/* Appends a part to the list for multipart_complete(). */
void multipart_part_list(struct enc *parts, unsigned number, const char *etag);
/* The server compares the object with `whole`, unless that is NULL. */
void multipart_complete(const struct multipart *upload, struct s3_session *session, struct slice parts, const struct checksum_value *whole);
void multipart_abort(const struct multipart *upload, struct s3_session *session);

#endif
