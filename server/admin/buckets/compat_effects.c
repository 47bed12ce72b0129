#include "server/admin/buckets/compat_effects.h"

#include "gateway/access/acl.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/request/access/access_check.h"
#include "service/service_context.h"

#define SAMPLE_ROWS 1000

struct preview {
    const struct service_context *process;
    const struct meta_document_put *change;
    json_t *effects;
    struct error *e;
};

static enum errc bucket_ask(const struct preview *preview, struct meta_call *call, struct meta_query query)
{
    query.bucket_id = preview->change->bucket_id;
    return meta_call_query(preview->process, call, &query, preview->e);
}

static void effect_add(const struct preview *preview, json_t *text)
{
    (void)json_array_append_new(preview->effects, text);
}

static enum errc acls_preview(const struct preview *preview)
{
    META_CALL(list);
    META_CALL(object);
    const char *fate = preview->change->remove ? "will take effect" : "will grant nothing";
    enum errc rc = bucket_ask(preview, &list, (struct meta_query){ .type = META_QRY_LIST, .limit = SAMPLE_ROWS });
    unsigned with_acl = 0, are_public = 0;
    for (uint32_t i = 0; rc == ERRC_OK && i < list.op.list.count; i++) {
        if (list.op.list.entries[i].row.has_attributes) {
            rc = bucket_ask(preview, &object, (struct meta_query){ .type = META_QRY_OBJECT, .key = list.op.list.entries[i].key });
            with_acl += rc == ERRC_OK && object.op.object.attributes.acl.len > 0;
            are_public += rc == ERRC_OK && acl_is_public(object.op.object.attributes.acl);
        }
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (bucket_has(&list.op.list.bucket, META_DOC_ACL)) {
        effect_add(preview, json_sprintf("the bucket's ACL %s", fate));
    }
    if (with_acl > 0 || list.op.list.truncated) {
        effect_add(preview, json_sprintf("object ACLs %s: %u of %s%u objects have one, and %u of those are public", fate, with_acl,
                                         list.op.list.truncated ? "the first " : "", list.op.list.count, are_public));
    }
    return ERRC_OK;
}

static enum errc access_preview(const struct preview *preview)
{
    META_CALL(call);
    if (bucket_ask(preview, &call, (struct meta_query){ .type = META_QRY_DOCUMENTS, .from = ACCESS_DOCUMENTS }) != ERRC_OK) {
        return preview->e->code;
    }
    const bool ends = preview->change->remove;
    const struct bucket_documents documents = access_documents(&call.op.documents);
    struct bucket_access *access = bucket_access_create(call.op.documents.bucket.name, &documents);
    if (access->policy != NULL) {
        effect_add(preview, json_sprintf("what the bucket policy allows to \"*\" will %s to signed requests",
                                         ends ? "also apply" : "no longer apply"));
    }
    if (sse_has_kms(access->encryption.mode)) {
        effect_add(preview, json_sprintf("its SSE-KMS objects will %s kms: permissions%s", ends ? "need" : "no longer need",
                                         access->policy_is_public && !ends ? ", so the bucket policy will make them PUBLIC" : ""));
    }
    bucket_access_unref(access);
    return ERRC_OK;
}

static enum errc slashes_preview(const struct preview *preview)
{
    META_CALL(versions);
    META_CALL(uploads);
    if (preview->change->remove) {
        effect_add(preview, json_string("a client that asks for /KEY will no longer find KEY"));
        return ERRC_OK;
    }
    if (bucket_ask(preview, &uploads, (struct meta_query){ .type = META_QRY_LIST_UPLOADS, .prefix = slice_str("/"), .limit = 1 }) !=
            ERRC_OK ||
        bucket_ask(preview, &versions, (struct meta_query){ .type = META_QRY_LIST_VERSIONS, .prefix = slice_str("/"), .limit = 1 }) !=
            ERRC_OK) {
        return preview->e->code;
    }
    if (meta_bucket_is_migrating(&versions.op.list.bucket)) {
        return error_set(preview->e, ERRC_CONFLICT, "slashes cannot be trimmed until its migration has finished");
    }
    if (versions.op.list.count > 0 || uploads.op.uploads.count > 0) {
        return error_set(preview->e, ERRC_CONFLICT, "slashes cannot be trimmed, because it has keys that begin with one");
    }
    return ERRC_OK;
}

static enum errc expiry_preview(const struct preview *preview)
{
    META_CALL(call);
    if (preview->change->remove) {
        return ERRC_OK;
    }
    if (bucket_ask(preview, &call, (struct meta_query){ .type = META_QRY_LIST_UPLOADS, .limit = SAMPLE_ROWS }) != ERRC_OK) {
        return preview->e->code;
    }
    const uint64_t idle_ms = 1000 * upload_expiry_seconds(preview->change->document.value);
    unsigned old = 0;
    for (uint32_t i = 0; i < call.op.uploads.count; i++) {
        old += call.op.uploads.uploads[i].initiated_ms + idle_ms < env_wall_ms(preview->process->env);
    }
    if (old > 0 || call.op.uploads.truncated) {
        effect_add(preview, json_sprintf("%u of %s%u unfinished uploads are old enough to be aborted", old,
                                         call.op.uploads.truncated ? "the first " : "", call.op.uploads.count));
    }
    return ERRC_OK;
}

enum errc compat_effects_add(const struct service_context *process, const struct meta_document_put *change, json_t *effects,
                             struct error *e)
{
    const struct preview preview = { process, change, effects, e };
    switch (change->document.kind) {
    case META_DOC_IGNORES_ACLS:
        return acls_preview(&preview);
    case META_DOC_MINIO_ACCESS:
        return access_preview(&preview);
    case META_DOC_TRIMS_SLASHES:
        return slashes_preview(&preview);
    default:
        return expiry_preview(&preview);
    }
}
