/*
 * Reads of features that Cairn lacks. Nobody can create an annotation, a metadata table or a directory bucket, so the true answer is
 * that there is none. Tools ask on their way to something else, and would stop at a 501.
 */
#include "gateway/events/change_feed.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/operations.h"
#include "gateway/s3/documents/s3_xml_write.h"

#define PAGE_ROWS_MAX 1000

static bool is_page_size(struct slice text)
{
    uint64_t rows = 0;
    return change_feed_number(text, &rows) && rows <= PAGE_ROWS_MAX;
}

/* True: refused, and answered. No page has a successor, so every token is wrong. */
static bool paging_refuse(struct request *r, const char *limit_name)
{
    const struct s3_param *limit = s3_param_get(&r->s3, limit_name), *token = s3_param_get(&r->s3, "continuation-token");
    if (limit != NULL && !is_page_size(limit->value)) {
        (void)s3_fail_argument(&r->err, "The size of a page must be an integer from 0 to 1000", limit_name, limit->value);
    } else if (token != NULL && token->value.len > 0) {
        (void)s3_fail_argument(&r->err, "The continuation token provided is incorrect", "continuation-token", token->value);
    } else {
        return false;
    }
    request_fail(r);
    return true;
}

static void annotations_answer(struct request *r)
{
    const struct meta_object_reply *reply = &r->calls->op.object;
    if (reply->bucket.versioning != META_VERSIONING_UNSET) {
        request_header_version(r, "x-amz-object-version-id", &reply->row);
    }
    s3_xml_root(&r->out, "ListObjectAnnotationsOutput");
    s3_xml_element(&r->out, "Annotations", SLICE_EMPTY);
    s3_xml_element(&r->out, "Bucket", r->s3.bucket);
    s3_xml_element(&r->out, "Key", r->s3.key);
    s3_xml_element_u64(&r->out, "AnnotationCount", 0);
    s3_xml_close(&r->out, "ListObjectAnnotationsOutput");
    request_reply_xml(r, 200);
}

void annotations_list(struct request *r)
{
    if (!paging_refuse(r, "max-annotation-results")) {
        object_attributes_ask(r, annotations_answer);
    }
}

static void annotation_answer(struct request *r)
{
    request_fail_with(r, S3_ERROR_NO_SUCH_ANNOTATION, NULL);
}

void annotation_get(struct request *r)
{
    object_attributes_ask(r, annotation_answer);
}

void metadata_tables_get(struct request *r)
{
    request_fail_with(r, S3_ERROR_METADATA_CONFIGURATION_NOT_FOUND, NULL);
}

void directory_buckets_list(struct request *r)
{
    if (paging_refuse(r, "max-directory-buckets")) {
        return;
    }
    s3_xml_root(&r->out, "ListAllMyDirectoryBucketsResult");
    s3_xml_element(&r->out, "Buckets", SLICE_EMPTY);
    s3_xml_close(&r->out, "ListAllMyDirectoryBucketsResult");
    request_reply_xml(r, 200);
}
