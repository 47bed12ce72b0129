#include "features/remote/pool/claim_list.h"

#include "features/service/job_call.h"
#include "features/service/meta_call.h"

#define PAGE_BUCKETS 1000

typedef enum errc bucket_reader(const struct service_context *process, struct remote_claims *claims, struct slice bucket, struct error *e);

static enum errc unreadable(const char *record, struct slice name, struct error *e)
{
    return error_set(e, ERRC_UNAVAILABLE, "it is unknown what uses the remotes, because %s '%.*s' cannot be read", record, (int)name.len,
                     (const char *)name.data);
}

enum errc claim_list_read(const struct service_context *process, struct remote_claims *claims, struct error *e)
{
    META_CALL(call);
    for (unsigned i = 0; i < REMOTE_CLAIM_SETTINGS; i++) {
        const enum errc rc = meta_call_setting(process, &call, remote_claims_setting(i), e);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (remote_claims_take_setting(claims, i, call.op.setting.value) != ERRC_OK) {
            return unreadable("the setting", slice_str(remote_claims_setting(i)), e);
        }
    }
    return ERRC_OK;
}

static enum errc document_ask(const struct service_context *process, struct meta_call *call, struct slice bucket,
                              enum meta_document_kind kind, struct error *e)
{
    return meta_call_query(process, call, &(struct meta_query){ .type = META_QRY_DOCUMENTS, .bucket = bucket, .from = META_DOC_BIT(kind) },
                           e);
}

/* A migrating bucket keeps its name. */
enum errc claim_list_add_migration(const struct service_context *process, struct remote_claims *claims, struct slice bucket,
                                   struct error *e)
{
    META_CALL(call);
    struct meta_migration migration;
    const struct meta_documents_reply *reply = &call.op.documents;
    enum errc rc = document_ask(process, &call, bucket, META_DOC_MIGRATION, e);
    if (rc != ERRC_OK || reply->outcome != META_OK || !meta_bucket_is_migrating(&reply->bucket)) {
        return rc;
    }
    rc = meta_migration_decode(job_document_found(reply, META_DOC_MIGRATION), &migration);
    if (rc == ERRC_OK) {
        rc = remote_claims_add(
            claims, (struct remote_claim){ .use = REMOTE_USE_MIGRATION, .holder = bucket, .remote = migration.remote, .bucket = bucket });
    }
    return rc == ERRC_OK ? rc : unreadable("the migration of", bucket, e);
}

static enum errc rules_add(const struct service_context *process, struct remote_claims *claims, struct slice bucket, struct error *e)
{
    META_CALL(call);
    struct meta_plan plan;
    const struct meta_documents_reply *reply = &call.op.documents;
    enum errc rc = document_ask(process, &call, bucket, META_DOC_REPLICATION_PLAN, e);
    if (rc != ERRC_OK || reply->outcome != META_OK) {
        return rc;
    }
    rc = meta_plan_decode(job_document_found(reply, META_DOC_REPLICATION_PLAN), &plan) ? ERRC_OK : ERRC_FORMAT;
    for (unsigned slot = 0; rc == ERRC_OK && slot < META_SLOT_MIRROR; slot++) {
        if (plan.slots[slot].remote.len > 0) {
            rc = remote_claims_add(claims, remote_claim_of_rules(bucket, reply->bucket.owner, &plan.slots[slot]));
        }
    }
    return rc == ERRC_OK ? rc : unreadable("the replication rules of", bucket, e);
}

static enum errc buckets_read(const struct service_context *process, struct remote_claims *claims, enum meta_document_kind kind,
                              bucket_reader *read, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE_BUCKETS);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; pages.status == ERRC_OK && i < page->count; i++) {
            if ((page->buckets[i].documents & META_DOC_BIT(kind)) != 0) {
                pages.status = read(process, claims, page->buckets[i].name, e);
            }
        }
    }
    return pages.status;
}

enum errc claim_list_add_migrations(const struct service_context *process, struct remote_claims *claims, struct error *e)
{
    return buckets_read(process, claims, META_DOC_MIGRATION, claim_list_add_migration, e);
}

enum errc claim_list_add_rules(const struct service_context *process, struct remote_claims *claims, struct error *e)
{
    return buckets_read(process, claims, META_DOC_REPLICATION, rules_add, e);
}
