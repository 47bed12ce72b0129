/* upload_target - the upload that a request names, and its record (UploadPart, copies, Complete, Abort, ListParts). */
#ifndef GATEWAY_REQUEST_OBJECT_UPLOAD_TARGET_H
#define GATEWAY_REQUEST_OBJECT_UPLOAD_TARGET_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/s3_multipart.h"

/* uploadId of the query. What can't be one becomes an id that no upload has, so that NoSuchUpload is answered where it is for others. */
void upload_target_read(const struct request *r, uint8_t ret_id[UPLOAD_ID_BYTES]);
/* META_QRY_UPLOAD; `next` finds the answer in r->calls. */
void upload_target_ask(struct request *r, const uint8_t id[UPLOAD_ID_BYTES], request_step *next);
/* Canonical id of who began it: it stands where the object will have its ETag. */
static inline struct slice upload_initiator(const struct meta_row *row)
{
    return row->etag;
}
/* The second half of a new upload's id. It cannot be guessed, and it proves who began the upload: the record names only the account. */
#define UPLOAD_NONCE_BYTES 8
void upload_nonce_make(const struct request *r, uint64_t initiated_ms, uint8_t ret_nonce[UPLOAD_NONCE_BYTES]);
bool upload_is_callers(const struct request *r, const struct meta_upload *upload);
/* Checksum rules as the record holds them: algorithm 0 means that nobody asked, CRC64NVME is ours. */
struct s3_multipart_rules upload_target_rules(struct request *r, const struct meta_row *row);
/* UploadPart: a COMPOSITE upload wants its algorithm declared with each part. InvalidRequest. */
MUST_CHECK enum s3_error upload_target_part_check(struct request *r, const struct s3_multipart_rules *rules);

#endif
