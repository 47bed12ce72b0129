/*
 * Tags of one version (S3-SURFACE 4.9). They make no new version and leave Last-Modified alone.
 *
 *   GetObjectTagging: ASKED -> answered.   PutObjectTagging: READING (document) -> PROPOSED -> answered.
 *   DeleteObjectTagging: PROPOSED -> answered.
 */
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/operations.h"

static void tagging_answer(struct request *r)
{
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    size_t count = object_tags_decode(r->calls->op.object.attributes.tags, tags);
    s3_result_tagging(&r->out, tags, count);
    request_reply_xml(r, 200);
}

void object_tagging(struct request *r)
{
    object_attributes_ask(r, tagging_answer);
}

static void tagging_read(struct request *r)
{
    struct s3_xml_node *root;
    struct s3_tag *tags;
    size_t count;
    if (r->err.code != S3_ERROR_NONE ||
        s3_xml_document(&r->scratch, r->body.document, S3_XML_BYTES_MAX, &s3_tagging_rule, &root, &r->err) != S3_ERROR_NONE ||
        s3_tags_read(&r->scratch, s3_xml_child(root, "TagSet"), &tags, &count, &r->err) != S3_ERROR_NONE ||
        s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_BAD_REQUEST, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_attributes attributes = { .tags = object_tags_encode(r, tags, count) };
    object_attributes_set(r, META_SET_TAGS, &attributes, NULL, 200);
}

void object_tagging_put(struct request *r)
{
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    upload_body_run(r, NULL, tagging_read);
}

void object_tagging_delete(struct request *r)
{
    struct meta_attributes none = { .tags = SLICE_EMPTY };
    object_attributes_set(r, META_SET_TAGS, &none, NULL, 204);
}
