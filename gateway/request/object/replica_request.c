/*
 * ReplicateAttributes (PUT ?replica) is here too: READING (a manifest) -> PROPOSED -> answered. After a 404 the sender brings the bytes.
 */
#include "gateway/request/object/replica_request.h"

#include "common/base/base64.h"
#include "gateway/access/acl.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/request/object/replica_manifest.h"
#include "gateway/request/operations.h"

#define AHEAD_MS_MAX (UINT64_C(24) * 3600 * 1000) /* a later time would stand above every write to its key until then */

static bool is_ahead(const struct request *r, const struct replica_manifest *manifest)
{
    bool ahead = manifest->mtime_ms > r->wall_ms + AHEAD_MS_MAX;
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        ahead = ahead || manifest->attributes.stamps[part] > r->wall_ms + AHEAD_MS_MAX;
    }
    return ahead;
}

/* From now on the conditions of policies see these tags and this lock as if they stood in headers. */
static void attributes_show(struct request *r, const struct meta_attributes *attributes)
{
    struct access_document *document = request_zalloc(r, sizeof(*document));
    document->attributes = attributes;
    r->sent = document;
    r->sent_tags = NULL;
    r->sent_tag_count = 0;
}

/* What a policy denies of tags and locks is not to be had this way. */
static bool may_set(struct request *r, const struct meta_attributes *in)
{
    attributes_show(r, in);
    bool makes = r->s3.operation == S3_OPERATION_PUT_OBJECT || r->s3.operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD;
    return (!makes || access_may_also(r, "s3:PutObject")) &&
           (r->s3.operation == S3_OPERATION_DELETE_OBJECT || access_may_also(r, "s3:ReplicateObject")) &&
           ((in->tags.len == 0 && in->stamps[META_STAMP_TAGS] == 0) || access_may_also(r, "s3:PutObjectTagging")) &&
           ((in->lock_mode == META_LOCK_NONE && in->stamps[META_STAMP_RETENTION] == 0) || access_may_also(r, "s3:PutObjectRetention")) &&
           ((in->hold == META_HOLD_UNSET && in->stamps[META_STAMP_HOLD] == 0) || access_may_also(r, "s3:PutObjectLegalHold"));
}

enum s3_error replica_request_headers_check(struct request *r)
{
    static const char *const ignored[] = { "x-amz-tagging", "x-amz-object-lock-mode", "x-amz-object-lock-legal-hold",
                                           "x-amz-object-lock-event-hold" };
    struct slice value;
    bool has_any = acl_headers_present(&r->s3);
    for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++) {
        has_any = has_any || s3_value_get(&r->s3, ignored[i], &value);
    }
    if (has_any) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "A replica request must not have ACL, tagging or Object Lock headers.");
    }
    return S3_ERROR_NONE;
}

static bool id_read(struct request *r, const struct replica_manifest *manifest, struct meta_version_id *ret)
{
    const char *text = memcpy(request_zalloc(r, sizeof(manifest->id)), manifest->id, sizeof(manifest->id));
    return version_id_import(request_cipher(r), slice_str(text), ret) == ERRC_OK && !ret->null_version &&
           (manifest->is_imported || ret->foreign_id.len == 0);
}

enum s3_error replica_request_take(struct request *r, struct slice bytes)
{
    struct replica_manifest manifest;
    struct meta_version_id id;
    if (!replica_manifest_decode(bytes, &manifest) || !id_read(r, &manifest, &id)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The manifest of the replica cannot be read.");
    }
    if (replica_request_headers_check(r) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (is_ahead(r, &manifest)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The replica's time is more than a day ahead of this clock.");
    }
    bool is_mirror = manifest.is_mirror || (r->replica != NULL && r->replica->is_mirror); /* it has passed a policy as one */
    r->replica = request_zalloc(r, sizeof(*r->replica));
    r->replica->is_mirror = is_mirror;
    r->replica->replica = (struct meta_replica){ .given = true,
                                                 .is_mirror = is_mirror,
                                                 .null_version = manifest.null_version,
                                                 .alias = id.seq,
                                                 .nonce = id.nonce,
                                                 .mtime_ms = manifest.mtime_ms,
                                                 .origin = manifest.origin,
                                                 .here = request_config(r)->origin + r->bucket.id,
                                                 .etag = manifest.etag,
                                                 .owner = manifest.owner,
                                                 .attributes = manifest.attributes,
                                                 .is_imported = manifest.is_imported,
                                                 .foreign_id = id.foreign_id };
    if (manifest.is_mirror ? r->auth.principal->kind != PRINCIPAL_ROOT : !may_set(r, &r->replica->replica.attributes)) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED,
                       manifest.is_mirror ? "Only root can mirror a site."
                                          : "You are not allowed to set the replica's tags or Object Lock settings.");
    }
    struct slice *tags = &r->replica->replica.attributes.tags;
    if (manifest.seals_tags && tags_close(request_store(r)->keys, request_config(r)->env, &r->scratch, tags) != ERRC_OK) {
        return s3_fail(&r->err, S3_ERROR_SERVICE_UNAVAILABLE, "This process has no keys to encrypt tags with.");
    }
    return S3_ERROR_NONE;
}

void replica_request_footer(const struct request *r, const struct meta_command *record, struct enc *ret_footer)
{
    struct meta_command command = *record;
    if (r->replica != NULL && r->replica->replica.is_imported && command.type == META_CMD_OBJECT_PUT) {
        const struct meta_replica *replica = &r->replica->replica;
        command.import = (struct meta_import){ .given = true,
                                               .id = { replica->alias, replica->nonce, replica->null_version, replica->foreign_id },
                                               .place = replica->origin };
        command.object_put.row.mtime_ms = replica->mtime_ms;
        command.object_put.row.etag = replica->etag;
    }
    meta_command_encode(ret_footer, &command);
}

/* False: there is no such header. The bytes are empty if it is not base64. */
static bool header_decode(struct request *r, struct slice *ret_bytes)
{
    struct slice text;
    size_t len = 0;
    if (r->s3.operation == S3_OPERATION_POST_OBJECT || !s3_value_get(&r->s3, S3_REPLICA_HEADER, &text)) {
        return false;
    }
    uint8_t *bytes = request_zalloc(r, base64_decoded_max(text.len)); /* bounded by the head */
    *ret_bytes = slice_of(bytes, base64_decode((const char *)text.data, text.len, bytes, &len) ? len : 0);
    return true;
}

void replica_request_preview(struct request *r)
{
    struct slice bytes;
    const bool makes_version = r->s3.operation == S3_OPERATION_PUT_OBJECT || r->s3.operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD;
    if (!makes_version || !header_decode(r, &bytes)) {
        return;
    }
    struct replica_manifest *manifest = request_zalloc(r, sizeof(*manifest));
    if (replica_manifest_decode(bytes, manifest)) { /* otherwise replica_request_read() refuses it */
        attributes_show(r, &manifest->attributes);
    }
}

enum s3_error replica_request_read(struct request *r)
{
    struct slice bytes;
    return header_decode(r, &bytes) ? replica_request_take(r, bytes) : S3_ERROR_NONE;
}

static bool mirrors_use(enum s3_operation operation)
{
    return operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_DELETE_OBJECT ||
           operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD || operation == S3_OPERATION_UPLOAD_PART ||
           operation == S3_OPERATION_COMPLETE_MULTIPART_UPLOAD || operation == S3_OPERATION_ABORT_MULTIPART_UPLOAD ||
           operation == S3_OPERATION_REPLICATE_ATTRIBUTES || operation == S3_OPERATION_GET_BUCKET_VERSIONING ||
           operation == S3_OPERATION_LIST_OBJECT_VERSIONS;
}

bool replica_request_mirror_mark(struct request *r)
{
    bool has_header = false;
    if (r->auth.principal->kind != PRINCIPAL_ROOT || !mirrors_use(r->s3.operation)) {
        return false;
    }
    for (size_t i = 0; i < r->s3.header_count; i++) {
        has_header = has_header || s3_name_equal(r->s3.headers[i].name, S3_MIRROR_HEADER);
    }
    if (has_header && r->replica == NULL) {
        r->replica = request_zalloc(r, sizeof(*r->replica));
        r->replica->replica = (struct meta_replica){ .given = true, .mtime_ms = r->wall_ms };
    }
    if (has_header) {
        r->replica->is_mirror = r->replica->replica.is_mirror = true;
    }
    return has_header;
}

/* ---- ReplicateAttributes ---- */

void replica_request_merged(struct request *r)
{
    const struct meta_result *result = &r->calls->op.result;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    if (result->outcome == META_NO_VERSION) { /* also to who may not list */
        request_fail_with(r, S3_ERROR_NO_SUCH_VERSION, NULL);
    } else if (result->outcome == META_OK || result->delete_marker) {
        request_reply_empty(r, 200);
    } else {
        request_fail_outcome(r, (enum meta_outcome)result->outcome);
    }
}

static void manifest_read(struct request *r)
{
    if (replica_request_take(r, r->body.document) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    const struct meta_command command = { .type = META_CMD_VERSION_SET, .version_set = {
        .bucket_id = r->bucket.id, .key = r->s3.key, .has_version = true,
        .version = { .seq = r->replica->replica.alias, .nonce = r->replica->replica.nonce },
        .parts = META_SET_TAGS | META_SET_ACL | META_SET_RETENTION | META_SET_HOLD,
        .bypass = r->replica->is_mirror || access_may_also(r, "s3:BypassGovernanceRetention") } };
    (void)request_propose(r, &command, replica_request_merged); /* found again as r->calls */
}

void replica_attributes_put(struct request *r)
{
    if (upload_body_prepare_document(r, REPLICA_MANIFEST_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, manifest_read);
}
