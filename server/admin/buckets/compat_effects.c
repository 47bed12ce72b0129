#include "server/admin/buckets/compat_effects.h"

#include "features/service/service_context.h"
#include "gateway/access/acl.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/request/access/access_check.h"

#define SAMPLE_ROWS 1000

struct preview {
    const struct service_context *process;
    const struct meta_document_put *change;
    const struct bucket_access *access;
    bool may_publish;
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

/* A bucket policy does not reach these objects today. */
struct shielded_versions {
    unsigned of_others, with_kms;
    bool is_sample;
};

static enum errc shielded_count(const struct preview *preview, struct shielded_versions *ret)
{
    META_CALL(list);
    META_CALL(object);
    enum errc rc = bucket_ask(preview, &list, (struct meta_query){ .type = META_QRY_LIST_VERSIONS, .limit = SAMPLE_ROWS });
    *ret = (struct shielded_versions){ .is_sample = rc == ERRC_OK && list.op.list.truncated };
    for (uint32_t i = 0; rc == ERRC_OK && i < list.op.list.count; i++) {
        const struct meta_row *row = &list.op.list.entries[i].row;
        const struct meta_query query = { .type = META_QRY_OBJECT,
                                          .key = list.op.list.entries[i].key,
                                          .has_version = true,
                                          .version = { row->seq, row->nonce, row->null_version },
                                          .want_body = true };
        struct key_wrap wrap;
        ret->of_others += !row->delete_marker && row->owner.len > 0 && !slice_equal(row->owner, list.op.list.bucket.owner);
        if (preview->change->document.kind == META_DOC_MINIO_ACCESS) {
            rc = bucket_ask(preview, &object, query);
            ret->with_kms += rc == ERRC_OK && key_wrap_find(object.op.object.body.user_metadata, &wrap) && sse_has_kms(wrap.mode);
        }
    }
    return rc;
}

/* For a setting that brings `what` within the reach of policies. */
static enum errc exposure_add(const struct preview *preview, const char *what, const char *option, bool is_found)
{
    const char *extent = is_found ? "" : ", if it has any beyond the first 1,000 versions";
    if (!preview->access->policy_is_public) {
        effect_add(preview, json_sprintf("whoever may read the bucket can then read %s%s", what, extent));
        return ERRC_OK;
    }
    if (!preview->may_publish) {
        return error_set(preview->e, ERRC_CONFLICT,
                         "%s is left out, because the bucket policy could publish %s%s: 'cairn compat set' sets it anyway", option, what,
                         extent);
    }
    effect_add(preview, json_sprintf("the bucket policy can make %s PUBLIC%s", what, extent));
    return ERRC_OK;
}

static enum errc owners_preview(const struct preview *preview)
{
    struct shielded_versions found;
    if (preview->change->remove || preview->access->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        return ERRC_OK;
    }
    if (shielded_count(preview, &found) != ERRC_OK) {
        return preview->e->code;
    }
    return found.of_others > 0 || found.is_sample
               ? exposure_add(preview, "the objects of other accounts", "--acls ignore", found.of_others > 0)
               : ERRC_OK;
}

static enum errc acls_preview(const struct preview *preview)
{
    if (owners_preview(preview) != ERRC_OK) {
        return preview->e->code;
    }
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
    struct shielded_versions found;
    if (shielded_count(preview, &found) != ERRC_OK) {
        return preview->e->code;
    }
    const bool ends = preview->change->remove, has_kms = found.with_kms > 0 || sse_has_kms(preview->access->encryption.mode);
    if (ends && has_kms) {
        effect_add(preview, json_string("its SSE-KMS objects will need kms: permissions"));
    }
    if (!ends && (has_kms || found.is_sample) && exposure_add(preview, "its SSE-KMS objects", "--access minio", has_kms) != ERRC_OK) {
        return preview->e->code;
    }
    if (preview->access->policy != NULL) {
        effect_add(preview, json_sprintf("what the bucket policy allows to \"*\" will %s to signed requests",
                                         ends ? "also apply" : "no longer apply"));
    }
    return ERRC_OK;
}

static bool policy_names_leading_slash(const struct policy *policy)
{
    for (size_t i = 0; policy != NULL && i < policy->statement_count; i++) {
        for (size_t k = 0; k < policy->statements[i].resources.count; k++) {
            const struct slice arn = policy->statements[i].resources.items[k].text;
            const uint8_t *slash = arn.len > 1 ? memchr(arn.data, '/', arn.len - 1) : NULL;
            if (slash != NULL && slash[1] == '/') {
                return true;
            }
        }
    }
    return false;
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
    if (policy_names_leading_slash(preview->access->policy)) {
        return error_set(preview->e, ERRC_CONFLICT, "slashes cannot be trimmed, because its policy names keys that begin with one");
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

static enum errc preview_run(const struct preview *preview)
{
    switch (preview->change->document.kind) {
    case META_DOC_IGNORES_ACLS:
        return acls_preview(preview);
    case META_DOC_MINIO_ACCESS:
        return access_preview(preview);
    case META_DOC_TRIMS_SLASHES:
        return slashes_preview(preview);
    default:
        return expiry_preview(preview);
    }
}

enum errc compat_effects_add(const struct service_context *process, const struct meta_document_put *change, bool may_publish,
                             json_t *effects, struct error *e)
{
    struct preview preview = { .process = process, .change = change, .may_publish = may_publish, .effects = effects, .e = e };
    META_CALL(call);
    if (bucket_ask(&preview, &call, (struct meta_query){ .type = META_QRY_DOCUMENTS, .from = ACCESS_DOCUMENTS }) != ERRC_OK) {
        return e->code;
    }
    const struct bucket_documents documents = access_documents(&call.op.documents);
    struct bucket_access *access = bucket_access_create(call.op.documents.bucket.name, &documents);
    preview.access = access;
    const enum errc rc = preview_run(&preview);
    bucket_access_unref(access);
    return rc;
}
