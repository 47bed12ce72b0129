#include "server/admin/migration/report_place.h"

#include "common/base/hex.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/own_object.h"
#include "features/service/default_scheme.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/events/account_use.h"
#include "gateway/s3/s3_name.h"
#include "server/server.h"

#define SUFFIX_BYTES 4 /* of the cluster's id, so that the name differs from that in a source which is a Cairn too */

static enum errc bucket_read(struct server *server, struct slice name, struct meta_call *call, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = name, .from = META_DOC_BIT(META_DOC_SNAPSHOT) };
    return meta_call_query(&server->context, call, &query, e);
}

unsigned report_place_read(struct server *server, json_t *report, struct job_place *ret, struct error *e)
{
    const char *bucket = "", *prefix = "";
    META_CALL(call);
    if (report == NULL) {
        return 200;
    }
    if (json_unpack(report, "{s:s,s?s!}", "bucket", &bucket, "prefix", &prefix) != 0 || !s3_bucket_name_valid(slice_str(bucket)) ||
        strlen(prefix) > KEY_BYTES_MAX) {
        return server_fail(e, 400, "the report needs a valid bucket name, and may have a prefix");
    }
    if (bucket_read(server, slice_str(bucket), &call, e) != ERRC_OK) {
        return 503;
    }
    if (call.op.documents.outcome != META_OK) {
        return identity_fail(e, 404, "there is no bucket '%s' for the report: create it with 'cairn bucket create'", bucket);
    }
    if (own_bucket_is_read_only(&call.op.documents)) {
        return server_fail(e, 409, "the bucket for the report is a read-only snapshot");
    }
    *ret = (struct job_place){ call.op.documents.bucket.id, slice_str(bucket), slice_str(prefix) };
    return 200;
}

/* Also succeeds if the bucket exists or was refused, so the caller has to look at it. */
static enum errc bucket_propose(const struct service_context *process, const char *name, bool follows_minio, struct error *e)
{
    struct meta_document documents[BUCKET_COMPAT_COUNT];
    char expiry[UPLOAD_EXPIRY_TEXT_BYTES];
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE,
                                    .bucket_create.bucket = { .name = slice_str(name),
                                                              .owner = process->root->account.canonical_id,
                                                              .region = slice_str(process->region),
                                                              .created_ms = env_wall_ms(process->env) } };
    if (follows_minio) { /* users from MinIO reach it with their policies for all buckets */
        command.bucket_create.documents = documents;
        command.bucket_create.document_count = bucket_compat_documents(upload_expiry_write(0, expiry), documents);
    }
    uint8_t outcome;
    const enum errc rc = default_scheme_assign(process, &command.bucket_create.bucket, e);
    return rc == ERRC_OK ? meta_call_outcome(process, &command, &outcome, e) : rc;
}

static unsigned default_place_make(const struct migration_view *view, char name[BUCKET_NAME_BYTES_MAX + 1], struct job_place *ret,
                                   struct error *e)
{
    META_CALL(call);
    const struct meta_documents_reply *found = &call.op.documents;
    char suffix[2 * SUFFIX_BYTES + 1] = "";
    hex_encode(view->server->dirs.cluster.bytes, SUFFIX_BYTES, suffix);
    (void)snprintf(name, BUCKET_NAME_BYTES_MAX + 1, "cairn-reports-%s", suffix);
    if (bucket_propose(&view->server->context, name, bucket_has(&view->bucket, META_DOC_MINIO_ACCESS), e) != ERRC_OK ||
        bucket_read(view->server, slice_str(name), &call, e) != ERRC_OK) {
        return 503;
    }
    if (found->outcome != META_OK) {
        return identity_fail(e, 409, "the bucket %s for the report cannot be created: name an existing one with --report", name);
    }
    if (!account_is_root(found->bucket.owner) || own_bucket_is_read_only(found)) {
        return identity_fail(e, 409, "the bucket %s belongs to another account or is read-only: name another one with --report", name);
    }
    *ret = (struct job_place){ found->bucket.id, slice_str(name), view->bucket.name };
    return 200;
}

unsigned report_place_choose(const struct migration_view *view, char name[BUCKET_NAME_BYTES_MAX + 1], struct job_place *ret,
                             struct error *e)
{
    if (view->verify == NULL || view->verify->job.head.report.bucket_id == 0) {
        return default_place_make(view, name, ret, e);
    }
    META_CALL(call);
    *ret = view->verify->job.head.report;
    if (bucket_read(view->server, ret->bucket, &call, e) != ERRC_OK) {
        return 503;
    }
    const bool still_exists = call.op.documents.outcome == META_OK && call.op.documents.bucket.id == ret->bucket_id;
    return still_exists ? 200 : default_place_make(view, name, ret, e);
}
