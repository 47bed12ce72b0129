#include "tools/bench/bench_upload.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <ctype.h>
#include <stdio.h>

#define ESCAPE_BYTES sizeof("%00")

static bool id_take(struct bench_upload *upload, const char *document)
{
    const char *element = strstr(document, "<UploadId>");
    const char *end = element != NULL ? strstr(element, "</UploadId>") : NULL;
    if (end == NULL) {
        return false;
    }
    size_t len = 0;
    for (const char *at = element + strlen("<UploadId>"); at < end; at++) {
        if (len + ESCAPE_BYTES > sizeof(upload->id)) {
            return false;
        }
        if (isalnum((unsigned char)*at) || strchr("-_.~", *at) != NULL) {
            upload->id[len++] = *at;
        } else {
            len += (size_t)snprintf(upload->id + len, ESCAPE_BYTES, "%%%02X", (unsigned char)*at);
        }
    }
    upload->id[len] = '\0';
    return len > 0;
}

static void parts_append(struct bench_upload *upload, const char *text)
{
    const size_t len = strlen(text);
    upload->parts = mem_realloc(upload->parts, upload->parts_len + len + 1);
    memcpy(upload->parts + upload->parts_len, text, len + 1);
    upload->parts_len += len;
}

static enum bench_upload_progress after_create(struct bench_upload *upload, const struct bench_response *response,
                                               struct bench_request *request)
{
    if (!id_take(upload, response->error)) {
        return BENCH_UPLOAD_FAILED;
    }
    upload->parts_len = 0;
    parts_append(upload, "<CompleteMultipartUpload>");
    request->step = BENCH_STEP_PART;
    request->upload_id = upload->id;
    return BENCH_UPLOAD_CONTINUES;
}

static enum bench_upload_progress after_part(struct bench_upload *upload, const struct bench_options *options,
                                             const struct bench_response *response, struct bench_request *request)
{
    if (response->etag[0] == '\0') {
        return BENCH_UPLOAD_FAILED;
    }
    char *part =
        mem_format("<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", bench_request_part(request, options), response->etag);
    parts_append(upload, part);
    mem_free(part);
    request->offset += options->part_bytes;
    if (request->offset >= options->object_bytes) {
        parts_append(upload, "</CompleteMultipartUpload>");
        request->step = BENCH_STEP_COMPLETE;
        request->document = slice_of(upload->parts, upload->parts_len);
    }
    return BENCH_UPLOAD_CONTINUES;
}

enum bench_upload_progress bench_upload_advance(struct bench_upload *upload, const struct bench_options *options,
                                                const struct bench_response *response, struct bench_request *request)
{
    if (request->step == BENCH_STEP_CREATE) {
        return after_create(upload, response, request);
    }
    if (request->step == BENCH_STEP_PART) {
        return after_part(upload, options, response, request);
    }
    ASSERT(request->step == BENCH_STEP_COMPLETE);
    /* S3 can report an error in the body of a 200. */
    return strstr(response->error, "<CompleteMultipartUploadResult") != NULL ? BENCH_UPLOAD_COMPLETE : BENCH_UPLOAD_FAILED;
}

bool bench_upload_abort(struct bench_request *request)
{
    if (request->step != BENCH_STEP_PART && request->step != BENCH_STEP_COMPLETE) {
        return false;
    }
    request->step = BENCH_STEP_ABORT;
    return true;
}

void bench_upload_done(struct bench_upload *upload)
{
    mem_free(upload->parts);
    upload->parts = NULL;
}
