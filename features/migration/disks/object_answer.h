/* object_answer - S3's answers about one version on MinIO's drives: its headers, tags, lock and parts. */
#ifndef FEATURES_MIGRATION_DISKS_OBJECT_ANSWER_H
#define FEATURES_MIGRATION_DISKS_OBJECT_ANSWER_H

#include "features/migration/disks/disk_object.h"
#include "features/remote/s3_link.h"

/* Its texts live as long as the call. */
struct disk_request {
    struct s3_call *call;
    struct slice bucket, key, query;
};

bool disk_request_parse(struct s3_call *call, struct disk_request *ret); /* false: it is neither a GET nor a HEAD */
bool disk_request_param(const struct disk_request *request, const char *name, struct slice *ret_value);

void disk_answer_refusal(struct s3_call *call, long status, const char *code, const char *message);
void disk_answer_failure(struct s3_call *call, const struct error *cause); /* never a 404 */
void disk_answer_marker(struct s3_call *call, const struct xl_version *marker, bool was_named);
/* Returns whether bytes follow, which disk_object_read() then gives. */
bool disk_answer_object(const struct disk_request *request, struct disk_object *object);

#endif
