#include "server/admin/buckets/bucket_clone.h"

#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/access/snapshot_mark.h"
#include "gateway/request/access/access_check.h"
#include "server/server.h"

#define COPIED_DOCUMENTS                                                                                                                   \
    (META_DOC_BIT(META_DOC_OWNERSHIP) | META_DOC_BIT(META_DOC_PUBLIC_ACCESS) | META_DOC_BIT(META_DOC_OPAQUE_ETAGS) |                       \
     META_DOC_BIT(META_DOC_ENCRYPTION) | META_DOC_BIT(META_DOC_COMPRESSION) | BUCKET_COMPAT_DOCUMENTS)

/* Below level 11 it stays empty, and the policy alone makes the snapshot read-only. */
static unsigned mark_make(struct server *server, const struct meta_documents_reply *source, bool read_only, struct enc *mark,
                          struct error *e)
{
    unsigned level = 0;
    if (meta_level_read(&server->context, &level, e) != ERRC_OK) {
        return 503;
    }
    const struct bucket_documents documents = access_documents(source);
    if (level < LEVEL_TENANTS || snapshot_mark_write(source->bucket.name, &documents, read_only, mark)) {
        return 200;
    }
    return identity_fail(e, 409,
                         "a chain of clones and snapshots is limited to %d: use 'cairn batch copy', or delete the source's policy to drop "
                         "the denials that it inherited",
                         SNAPSHOT_SOURCES_MAX);
}

static unsigned create(struct server *server, const struct meta_documents_reply *source, struct slice name, bool read_only,
                       uint64_t *ret_id, struct error *e)
{
    struct meta_document documents[META_DOC_COUNT];
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE, .bucket_create.documents = documents };
    struct enc policy = ENC_INIT, mark = ENC_INIT;
    META_CALL(call);
    const unsigned status = mark_make(server, source, read_only, &mark, e);
    if (status != 200) {
        enc_free(&mark);
        return status;
    }
    command.bucket_create.bucket = (struct meta_bucket){
        .name = name,
        .owner = source->bucket.owner,
        .region = source->bucket.region,
        .created_ms = env_wall_ms(server->env),
        .class_k = source->bucket.class_k,
        .class_m = source->bucket.class_m,
        .class_medium = source->bucket.class_medium,
        .has_own_medium = source->bucket.has_own_medium,
    };
    for (uint32_t i = 0; i < source->count; i++) {
        if ((META_DOC_BIT(source->documents[i].kind) & COPIED_DOCUMENTS) != 0) {
            documents[command.bucket_create.document_count++] = source->documents[i];
        }
    }
    if (mark.len > 0) {
        documents[command.bucket_create.document_count++] = (struct meta_document){ META_DOC_SNAPSHOT, SLICE_EMPTY, enc_slice(&mark) };
    }
    if (read_only) {
        snapshot_policy_write(name, &policy);
        documents[command.bucket_create.document_count++] = (struct meta_document){ META_DOC_POLICY, SLICE_EMPTY, enc_slice(&policy) };
    }
    enum errc rc = meta_call_propose(&server->context, &call, &command, e);
    bool made = rc == ERRC_OK && call.op.result.outcome == META_OK;
    *ret_id = made ? call.op.result.value : 0;
    const bool is_at_limit = rc == ERRC_OK && call.op.result.outcome == META_QUOTA;
    enc_free(&policy);
    enc_free(&mark);
    if (is_at_limit) {
        return server_fail(e, 409, "the account has reached its limit of buckets: see 'cairn account limits'");
    }
    return rc != ERRC_OK ? 503
           : made        ? 200
                         : server_fail(e, 409, "a bucket with that name already exists: use 'cairn batch copy' to copy into it");
}

static unsigned user_pass(struct server *server, uint64_t source_id, uint64_t id, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = source_id };
    META_CALL(call);
    uint8_t outcome;
    enum errc rc = meta_call_query(&server->context, &call, &query, e);
    if (rc == ERRC_OK && call.op.quotas.user.len > 0) {
        const struct meta_command command = { .type = META_CMD_BUCKET_USER, .bucket_user = { id, call.op.quotas.user } };
        rc = meta_call_outcome(&server->context, &command, &outcome, e);
    }
    return rc == ERRC_OK ? 200 : 503;
}

unsigned bucket_clone_make(struct server *server, uint64_t source_id, struct slice name, bool read_only, uint64_t *ret_id, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = source_id,
                                      .from = COPIED_DOCUMENTS | META_DOC_BIT(META_DOC_POLICY) | META_DOC_BIT(META_DOC_TAGGING) |
                                              META_DOC_BIT(META_DOC_SNAPSHOT) };
    META_CALL(call);
    unsigned status = meta_call_query(&server->context, &call, &query, e) != ERRC_OK ? 503
                      : call.op.documents.outcome != META_OK                         ? server_fail(e, 404, "the bucket no longer exists")
                                                             : create(server, &call.op.documents, name, read_only, ret_id, e);
    return status == 200 ? user_pass(server, source_id, *ret_id, e) : status;
}
