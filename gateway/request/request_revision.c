#include "gateway/request/request_revision.h"

#include "common/base/revision.h"

#define CONDITION_HEADER "x-cairn-if-revision"
#define REVISION_HEADER  "x-cairn-revision"

enum s3_error request_revision_check(struct request *r, bool is_supported)
{
    struct slice revision;
    if (!s3_value_get(&r->s3, CONDITION_HEADER, &revision)) {
        return S3_ERROR_NONE;
    }
    if (!is_supported) {
        return s3_fail_argument(&r->err, "This operation cannot be made conditional on a revision.", CONDITION_HEADER, revision);
    }
    if (!revision_is_valid(revision)) {
        return s3_fail_argument(&r->err, "The revision must be a value of " REVISION_HEADER ", or none.", CONDITION_HEADER, revision);
    }
    return S3_ERROR_NONE;
}

struct slice request_revision_expected(const struct request *r)
{
    struct slice revision;
    return s3_value_get(&r->s3, CONDITION_HEADER, &revision) ? revision : SLICE_EMPTY;
}

void request_revision_header(struct request *r, struct slice stored)
{
    const struct revision revision = revision_of(stored);
    request_header_str(r, REVISION_HEADER, revision.text);
}
