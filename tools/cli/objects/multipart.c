#include "tools/cli/objects/multipart.h"

#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"

#include <sys/param.h>

uint64_t multipart_part_bytes(const struct copy_batch *batch, uint64_t object_bytes)
{
    return MAX(batch->options.part_bytes, object_bytes / MULTIPART_PARTS_MAX + 1);
}

void multipart_checksum_attach(struct s3_call *request, const struct checksum_value *checksum)
{
    char text[CHECKSUM_TEXT_BYTES];
    s3_call_header(request, checksum_header(checksum->kind), slice_of(text, checksum_format(checksum, text)));
}

void multipart_create_init(const struct multipart *upload, struct s3_call *request)
{
    s3_call_for(request, "POST", upload->url);
    s3_call_param(request, "uploads", SLICE_EMPTY);
    s3_call_header(request, "x-amz-checksum-algorithm", slice_str(checksum_name(MULTIPART_CHECKSUM)));
    request->result_element = "UploadId";
}

/* This only saves sending the parts in vain. The condition on the last request is what protects the object. */
static bool destination_is_taken(const struct multipart *upload, struct s3_session *session)
{
    struct error e = ERROR_INIT;
    S3_CALL(request, "HEAD", slice_str(upload->url->bucket), slice_str(upload->url->key));
    return upload->item->batch->options.keeps_existing && s3_session_run(session, &request, &e) == ERRC_OK;
}

void multipart_create(struct multipart *upload, struct s3_session *session, struct s3_call *request)
{
    struct error e = ERROR_INIT;
    if (destination_is_taken(upload, session)) {
        (void)error_set(&e, ERRC_EXISTS, COPY_EXISTS_TEXT);
    } else if (s3_session_run_to_end(session, request, &e) == ERRC_OK) { /* without its ID the upload could not be aborted */
        const struct slice id = s3_call_answer_text(request, "UploadId");
        upload->id = mem_strndup((const char *)id.data, id.len);
        return;
    }
    copy_item_fail(upload->item, &e);
}

void multipart_part_init(const struct multipart *upload, struct s3_call *request, unsigned number)
{
    s3_call_for(request, "PUT", upload->url);
    s3_call_param(request, "partNumber", slice_str(arena_format(&request->arena, "%u", number)));
    s3_call_param(request, "uploadId", slice_str(upload->id));
}

void multipart_part_list(struct enc *parts, unsigned number, const char *etag)
{
    s3_xml_open(parts, "Part");
    s3_xml_element_u64(parts, "PartNumber", number);
    s3_xml_element_str(parts, "ETag", etag);
    s3_xml_close(parts, "Part");
}

void multipart_complete(const struct multipart *upload, struct s3_session *session, struct slice parts, const struct checksum_value *whole)
{
    struct error e = ERROR_INIT;
    struct enc body = ENC_INIT;
    s3_xml_root(&body, "CompleteMultipartUpload");
    enc_raw(&body, parts.data, parts.len);
    s3_xml_close(&body, "CompleteMultipartUpload");

    S3_CALL(request, "POST", slice_str(upload->url->bucket), slice_str(upload->url->key));
    s3_call_param(&request, "uploadId", slice_str(upload->id));
    if (whole != NULL) {
        s3_call_header(&request, "x-amz-checksum-type", slice_str(checksum_type_name(CHECKSUM_FULL_OBJECT)));
        multipart_checksum_attach(&request, whole);
    }
    copy_item_guard(upload->item, &request);
    request.body = enc_slice(&body);
    request.result_element = "ETag";
    request.may_trickle = true;
    if (s3_session_run_to_end(session, &request, &e) != ERRC_OK) {
        copy_refusal_explain(&request, &e);
        copy_item_fail(upload->item, &e);
    }
    enc_free(&body);
}

void multipart_abort(const struct multipart *upload, struct s3_session *session)
{
    struct error e = ERROR_INIT;
    S3_CALL(request, "DELETE", slice_str(upload->url->bucket), slice_str(upload->url->key));
    s3_call_param(&request, "uploadId", slice_str(upload->id));
    if (s3_session_run_to_end(session, &request, &e) != ERRC_OK && request.status != 404) {
        (void)error_wrap(&e, "an unfinished upload remains (see --abort-uploads of 'cairn lifecycle add')");
        copy_batch_warn(upload->item->batch, upload->item->name, e.text);
    }
}
