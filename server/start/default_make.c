/*
 * Buckets and users that the environment names (server/config/default_things.h), made before anybody is served. What is there stays as it
 * is, also where the variable says something else now: a start changes nothing that somebody may have changed.
 */
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/replication/bucket/site_state.h"
#include "features/service/default_scheme.h"
#include "gateway/access/bucket_access.h"
#include "gateway/access/bucket_compat.h"
#include "server/admin/admin_api.h"
#include "server/config/default_things.h"
#include "server/config/supervision.h"
#include "server/datadir/bucket_folders.h"
#include "server/datadir/minio_layout.h"
#include "server/server.h"
#include "server/start/server_steps.h"

#include <string.h>

#define DOCUMENTS_MAX 3

/* ---- buckets ---- */

/* What strangers may do, as `mc anonymous set` gives it; NULL: nothing. */
static char *policy_make(const struct default_bucket *bucket)
{
    static const char *const on_bucket[] = {
        [DEFAULT_DOWNLOAD] = "\"s3:GetBucketLocation\",\"s3:ListBucket\"",
        [DEFAULT_UPLOAD] = "\"s3:GetBucketLocation\",\"s3:ListBucketMultipartUploads\"",
        [DEFAULT_PUBLIC] = "\"s3:GetBucketLocation\",\"s3:ListBucket\",\"s3:ListBucketMultipartUploads\"",
    };
    static const char *const on_objects[] = {
        [DEFAULT_DOWNLOAD] = "\"s3:GetObject\"",
        [DEFAULT_UPLOAD] = "\"s3:PutObject\",\"s3:DeleteObject\",\"s3:ListMultipartUploadParts\",\"s3:AbortMultipartUpload\"",
        [DEFAULT_PUBLIC] =
            "\"s3:GetObject\",\"s3:PutObject\",\"s3:DeleteObject\",\"s3:ListMultipartUploadParts\",\"s3:AbortMultipartUpload\"",
    };
    if (bucket->access == DEFAULT_PRIVATE) {
        return NULL;
    }
    return mem_format("{\"Version\":\"2012-10-17\",\"Statement\":["
                      "{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":[\"*\"]},\"Action\":[%s],\"Resource\":[\"arn:aws:s3:::%s\"]},"
                      "{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":[\"*\"]},\"Action\":[%s],\"Resource\":[\"arn:aws:s3:::%s/*\"]}]}",
                      on_bucket[bucket->access], bucket->name, on_objects[bucket->access], bucket->name);
}

/* What it begins with: a policy, or with --bucket-defaults aws what CreateBucket gives it then. */
static uint32_t documents_make(const struct server *server, const char *policy, struct enc texts[DOCUMENTS_MAX],
                               struct meta_document documents[DOCUMENTS_MAX])
{
    if (policy != NULL) {
        documents[0] = (struct meta_document){ META_DOC_POLICY, SLICE_EMPTY, slice_str(policy) };
        return 1;
    }
    if (strcmp(server->options.bucket_defaults, "aws") != 0) {
        return 0;
    }
    ownership_write(&texts[0], OWNERSHIP_BUCKET_OWNER_ENFORCED);
    public_access_block_write(&texts[1], &(struct public_access_block){ true, true, true, true });
    documents[0] = (struct meta_document){ META_DOC_OWNERSHIP, SLICE_EMPTY, enc_slice(&texts[0]) };
    documents[1] = (struct meta_document){ META_DOC_PUBLIC_ACCESS, SLICE_EMPTY, enc_slice(&texts[1]) };
    s3_bucket_encryption_write(&texts[2], true);
    documents[2] = (struct meta_document){ META_DOC_ENCRYPTION, SLICE_EMPTY, enc_slice(&texts[2]) };
    return 3;
}

static enum errc bucket_propose(struct server *server, const struct default_bucket *bucket, const struct meta_document *documents,
                                uint32_t document_count, struct error *e)
{
    META_CALL(call);
    struct meta_command command = {
        .type = META_CMD_BUCKET_CREATE,
        .bucket_create = { .bucket = { .name = slice_str(bucket->name),
                                       .owner = server->context.root->account.canonical_id,
                                       .region = server->s3.config.region,
                                       .created_ms = env_wall_ms(server->env) },
                           .document_count = document_count,
                           .documents = documents },
    };
    enum errc rc = default_scheme_assign(&server->context, &command.bucket_create.bucket, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = meta_call_propose(&server->context, &call, &command, e);
    if (rc == ERRC_OK && call.op.result.outcome == META_OK) {
        LOG_INFO(log_event("default_bucket_made"), log_text("bucket", bucket->name));
    } else if (rc == ERRC_NO_SPACE) { /* a full store must still start, in order to delete */
        LOG_WARN(log_event("metadata_full"), log_text("bucket", bucket->name), log_error_of(e));
        error_clear(e);
        rc = ERRC_OK;
    } else if (rc == ERRC_OK && call.op.result.outcome != META_BUCKET_EXISTS) {
        rc = error_set(e, ERRC_CONFLICT, "refused with outcome %u", call.op.result.outcome);
    }
    return rc == ERRC_OK ? rc : error_wrap(e, "creating the bucket '%s'", bucket->name);
}

static enum errc bucket_make(struct server *server, const struct default_bucket *bucket, struct error *e)
{
    struct enc texts[DOCUMENTS_MAX] = { ENC_INIT, ENC_INIT, ENC_INIT };
    struct meta_document documents[DOCUMENTS_MAX + BUCKET_COMPAT_COUNT + 1];
    char expiry[UPLOAD_EXPIRY_TEXT_BYTES];
    char *policy = policy_make(bucket);
    uint32_t count = documents_make(server, policy, texts, documents);
    if (server->context.is_minio_exact) {
        count += bucket_compat_documents(upload_expiry_write(server->options.minio.upload_expiry_ms, expiry), documents + count);
    }
    bool is_opaque = strcmp(server->options.bucket_etag, "opaque") == 0;
    documents[count] = (struct meta_document){ .kind = META_DOC_OPAQUE_ETAGS };
    enum errc rc = bucket_propose(server, bucket, documents, count + (is_opaque ? 1 : 0), e);
    if (is_opaque && (rc == ERRC_UNSUPPORTED || rc == ERRC_FORMAT)) { /* below level 6 all ETags are MD5 */
        rc = bucket_propose(server, bucket, documents, count, e);
    }
    for (size_t i = 0; i < DOCUMENTS_MAX; i++) {
        enc_free(&texts[i]);
    }
    mem_free(policy);
    return rc;
}

/* A stray folder must not keep a store from starting. */
static void on_bucket_folder(void *data, const char *name)
{
    struct server *server = data;
    struct error e = ERROR_INIT;
    struct site_state site = { .role = META_SITE_NONE };
    enum errc rc = site_state_get(&server->context, &site, &e);
    if (rc == ERRC_OK && site_is_writable(&site)) {
        rc = bucket_make(server, &(struct default_bucket){ name, DEFAULT_PRIVATE }, &e);
    }
    if (rc != ERRC_OK) {
        LOG_WARN(log_event("bucket_folder_ignored"), log_text("bucket", name), log_error_of(&e));
    }
}

static void folder_buckets_make(struct server *server)
{
    const struct supervision *machine = server->options.supervision;
    const unsigned count = machine != NULL ? machine->dir_count : server->options.dir_count;
    if (machine == NULL && minio_layout_applies(server->options.dirs, count)) {
        return; /* those folders are MinIO's buckets, which must not come back once they are deleted here */
    }
    for (unsigned i = 0; i < count; i++) {
        bucket_folders_walk(machine != NULL ? machine->dirs[i] : server->options.dirs[i], on_bucket_folder, server);
    }
}

/* ---- users ---- */

/* 200, 404, or another status with why. A namesake in another case is only reported, since a store that has one must still start. */
static unsigned user_look(const struct admin_query *query, struct error *why)
{
    json_t *answer = NULL;
    unsigned status = admin_user_show(query, &answer, why);
    const char *wanted = admin_param(query, "name"), *existing = json_string_value(json_object_get(answer, "name"));
    if (status == 200 && existing != NULL && strcmp(existing, wanted) != 0) {
        LOG_WARN(log_event("default_user_refused"), log_text("user", wanted), log_text("existing", existing));
    }
    json_decref(answer);
    return status;
}

/* By the verb that `cairn user create` is: in the operator's account, whose buckets the first ones are. */
static enum errc user_make(struct server *server, const struct default_user *user, struct error *e)
{
    struct error why = ERROR_INIT;
    json_t *answer = NULL;
    struct admin_query query = { .server = server,
                                 .process = &server->context,
                                 .params = json_pack("{s:o}", "name", json_string_nocheck(user->name)) };
    unsigned status = user_look(&query, &why);
    if (status == 404) {
        query.body = json_pack("{s:s,s:s,s:s,s:s,s:s}", "name", user->name, "account", "root", "access_key", user->name, "secret_key",
                               user->secret, "policy", user->policy);
        why = (struct error)ERROR_INIT;
        status = admin_user_create(&query, &answer, &why);
        json_decref(answer);
        json_decref(query.body);
        if (status == 200) {
            LOG_INFO(log_event("default_user_made"), log_text("user", user->name), log_text("policy", user->policy));
        } else if (why.code == ERRC_NO_SPACE) { /* a full store must still start, in order to delete */
            LOG_WARN(log_event("metadata_full"), log_text("user", user->name), log_error_of(&why));
            status = 200;
        } else if (status == 409 && user_look(&query, &(struct error)ERROR_INIT) == 200) { /* another gateway that starts was first */
            status = 200;
        }
    }
    json_decref(query.params);
    if (status == 404) { /* the name may be the end of a secret with a colon in it */
        return error_set(e, ERRC_INVALID, "creating the user '%s': CAIRN_DEFAULT_USERS names a policy that does not exist", user->name);
    }
    return status == 200 ? ERRC_OK : error_set(e, ERRC_INVALID, "creating the user '%s': %s", user->name, why.text);
}

enum errc server_step_defaults(struct server *server, struct error *e)
{
    struct default_things things;
    enum errc rc = default_things_read(&things, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct site_state site = { .role = META_SITE_NONE };
    if (things.bucket_count + things.user_count > 0 && site_state_get(&server->context, &site, e) != ERRC_OK) {
        rc = ERRC_UNAVAILABLE;
    }
    if (!site_is_writable(&site)) { /* it has those of the first site */
        default_things_free(&things);
        return ERRC_OK;
    }
    for (unsigned i = 0; rc == ERRC_OK && i < things.bucket_count; i++) {
        rc = bucket_make(server, &things.buckets[i], e);
    }
    if (rc == ERRC_OK) { /* after the named buckets, which may have a policy */
        folder_buckets_make(server);
    }
    for (unsigned i = 0; rc == ERRC_OK && i < things.user_count; i++) {
        rc = user_make(server, &things.users[i], e);
    }
    default_things_free(&things);
    return rc;
}
