/*
 * Admin verbs that show buckets: the record, and what the documents say about who else may come in; and the one that sets their ETags.
 *
 * Cost: a question for each page, and two more for each bucket that has access settings. No object is looked at.
 */
#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "gateway/access/acl.h"
#include "gateway/access/bucket_access.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/keys/key_task.h"
#include "gateway/request/access/access_check.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/s3_lock.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/admin_compat.h"
#include "server/admin/buckets/admin_compression.h"
#include "server/admin/buckets/bucket_exposure.h"
#include "server/admin/buckets/bucket_rules.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/space/compression_saving.h"
#include "server/server.h"

#include <stdio.h>

#define PAGE 1000

/* ---- who may come in ---- */

struct bucket_doors {
    struct bucket_access *access;             /* what its documents say */
    struct public_access_block account_block; /* of its owner's account */
};

static enum errc account_block_get(struct server *server, struct slice owner, struct public_access_block *ret, struct error *e)
{
    char name[sizeof(META_SETTING_BLOCKS) + CANONICAL_ID_BYTES];
    (void)snprintf(name, sizeof(name), META_SETTING_BLOCKS "%.*s", (int)owner.len, (const char *)owner.data);
    META_CALL(call);
    const enum errc rc = meta_call_setting(&server->context, &call, name, e);
    *ret = public_access_block_parse(call.op.setting.value);
    return rc;
}

/* Of a bucket that is deleted meanwhile: no documents. Freed with bucket_access_unref(doors->access). */
static enum errc doors_get(struct server *server, const struct meta_bucket *bucket, struct bucket_doors *ret, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = ACCESS_DOCUMENTS };
    enum errc rc = account_block_get(server, bucket->owner, &ret->account_block, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = meta_call_query(&server->context, &call, &query, e);
    if (rc == ERRC_OK) {
        struct bucket_documents documents = access_documents(&call.op.documents);
        ret->access = bucket_access_create(bucket->name, &documents);
    }
    return rc;
}

/* ---- list ---- */

/* The user whose account it is, or root; null: nobody's any more. */
static json_t *owner_json(struct identity_set *set, struct slice canonical_id)
{
    struct principal *owner = identity_account(set, ACCOUNT_BY_CANONICAL_ID, canonical_id);
    json_t *json = owner == NULL ? json_null() : owner->name.len > 0 ? identity_text_json(owner->name) : json_string(ACCOUNT_ROOT_NAME);
    return json;
}

static json_t *bucket_json(const struct meta_bucket *bucket, struct identity_set *set, bool obeys_acls, const char *exposure)
{
    static const char *const versioning[] = { "unset", "enabled", "suspended" };
    char code[16];
    json_t *json = json_object();
    (void)snprintf(code, sizeof(code), "%u+%u", bucket->class_k, bucket->class_m);
    (void)json_object_set_new(json, "name", identity_text_json(bucket->name));
    (void)json_object_set_new(json, "created", identity_time_json(bucket->created_ms));
    (void)json_object_set_new(json, "erasure", json_string(code));
    json_medium_set(json, bucket->class_medium);
    (void)json_object_set_new(json, "own_medium", json_boolean(bucket->has_own_medium));
    (void)json_object_set_new(json, "versioning", json_string(versioning[bucket->versioning % 3]));
    json_number_set(json, "objects", bucket->objects);
    json_number_set(json, "bytes", bucket->bytes);
    (void)json_object_set_new(json, "owner", owner_json(set, bucket->owner));
    (void)json_object_set_new(json, "owner_id", identity_text_json(bucket->owner));
    (void)json_object_set_new(json, "object_lock", json_boolean(bucket->lock.enabled));
    (void)json_object_set_new(json, "public", json_boolean(strcmp(exposure, BUCKET_EXPOSURE_PRIVATE) != 0));
    (void)json_object_set_new(json, "exposure", json_string(exposure));
    (void)json_object_set_new(json, "acls_can_publish", json_boolean(obeys_acls));
    return json;
}

/* The last account's block, since neighbors in a page mostly have one owner. */
struct known_block {
    struct slice owner;
    struct public_access_block block;
};

static enum errc entry_add(struct server *server, const struct meta_bucket *bucket, struct identity_set *set, struct known_block *known,
                           json_t *buckets, struct error *e)
{
    if (!slice_equal(known->owner, bucket->owner) && account_block_get(server, bucket->owner, &known->block, e) != ERRC_OK) {
        return e->code;
    }
    known->owner = bucket->owner;
    const char *exposure = BUCKET_EXPOSURE_PRIVATE;
    bool obeys_acls = !bucket_has(bucket, META_DOC_IGNORES_ACLS) && !known->block.ignore_acls;
    if (bucket_has(bucket, META_DOC_POLICY) || bucket_has(bucket, META_DOC_ACL) || bucket_has(bucket, META_DOC_OWNERSHIP) ||
        bucket_has(bucket, META_DOC_PUBLIC_ACCESS)) {
        struct bucket_doors doors;
        enum errc rc = doors_get(server, bucket, &doors, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        exposure = bucket_exposure_of(set, bucket, doors.access, &doors.account_block);
        obeys_acls = bucket_access_obeys_public_acls(doors.access, &doors.account_block);
        bucket_access_unref(doors.access);
    }
    (void)json_array_append_new(buckets, bucket_json(bucket, set, obeys_acls, exposure));
    return ERRC_OK;
}

static json_t *buckets_page(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct server *server = query->server;
    META_CALL(call);
    const char *after = admin_param_or(query, "after", "");
    const struct meta_query ask = { .type = META_QRY_BUCKETS, .marker = slice_str(after), .limit = PAGE };
    json_t *json = json_object();
    json_t *buckets = json_array();
    enum errc rc = meta_call_query(&server->context, &call, &ask, e);
    struct known_block known = { .owner = SLICE_EMPTY };
    uint32_t count = rc == ERRC_OK ? call.op.buckets.count : 0;
    for (uint32_t i = 0; rc == ERRC_OK && i < count; i++) {
        rc = entry_add(server, &call.op.buckets.buckets[i], set, &known, buckets, e);
    }
    bool more = count > 0 && call.op.buckets.truncated;
    (void)json_object_set_new(json, "buckets", buckets);
    (void)json_object_set_new(json, "next", more ? identity_text_json(call.op.buckets.buckets[count - 1].name) : json_null());
    *ret_status = rc == ERRC_OK ? 200 : 503;
    return json;
}

unsigned admin_buckets(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, buckets_page, ret_json, e);
}

/* ---- show ---- */

static json_t *retention_json(const struct meta_bucket_lock *lock)
{
    if (lock->mode == META_LOCK_NONE) {
        return json_null();
    }
    const char *mode = s3_lock_mode_name(lock->mode == META_LOCK_GOVERNANCE ? S3_LOCK_GOVERNANCE : S3_LOCK_COMPLIANCE);
    return json_pack("{s:s,s:I,s:I}", "mode", mode, "days", (json_int_t)lock->days, "years", (json_int_t)lock->years);
}

static json_t *event_hold_json(const struct meta_bucket_lock *lock)
{
    bool is_set = lock->event_days > 0 || lock->event_years > 0;
    return is_set ? json_pack("{s:I,s:I}", "days", (json_int_t)lock->event_days, "years", (json_int_t)lock->event_years) : json_null();
}

static json_t *grants_json(struct slice acl)
{
    static const char *const grantees[] = { [ACL_OWNER] = "owner", [ACL_ALL_USERS] = "AllUsers",
                                            [ACL_AUTHENTICATED_USERS] = "AuthenticatedUsers", [ACL_LOG_DELIVERY] = "LogDelivery" };
    struct acl_grant grant;
    json_t *grants = json_array();
    for (size_t at = 0; acl_next(acl, &at, &grant);) {
        json_t *json = json_object();
        (void)json_object_set_new(json, "grantee", grant.grantee == ACL_ACCOUNT ? identity_text_json(grant.canonical_id)
                                                                                : json_string(grantees[grant.grantee]));
        (void)json_object_set_new(json, "permission", json_string(s3_permission_name(grant.permission)));
        (void)json_array_append_new(grants, json);
    }
    return grants;
}

static json_t *block_json(const struct public_access_block *block)
{
    return json_pack("{s:b,s:b,s:b,s:b}", "block_public_acls", block->block_acls, "ignore_public_acls", block->ignore_acls,
                     "block_public_policy", block->block_policy, "restrict_public_buckets", block->restrict_buckets);
}

static const char *policy_text(const struct bucket_access *access)
{
    return access->is_unreadable ? "unreadable" : access->policy == NULL ? "none" : access->policy_is_public ? "public" : "private";
}

static void doors_set(json_t *json, const struct bucket_doors *doors)
{
    const struct bucket_access *access = doors->access;
    (void)json_object_set_new(json, "ownership", json_string(ownership_name(access->ownership)));
    (void)json_object_set_new(json, "grants", grants_json(access->acl));
    (void)json_object_set_new(json, "policy", json_string(policy_text(access)));
    (void)json_object_set_new(json, "public_access_block", block_json(&access->block));
    (void)json_object_set_new(json, "account_public_access_block", block_json(&doors->account_block));
}

static json_t *encryption_json(const struct bucket_access *access)
{
    const struct s3_bucket_encryption *own = &access->encryption;
    const char *algorithm = access->has_bad_encryption ? "unreadable" : own->mode == SSE_NONE ? "none" : sse_algorithm(own->mode);
    return json_pack("{s:s,s:o,s:b,s:b}", "algorithm", algorithm, "kms_key",
                     own->key_id.len > 0 ? identity_text_json(own->key_id) : json_null(), "bucket_key", own->bucket_key,
                     "block_customer_keys", own->blocks_customer);
}

static enum errc tags_set(struct server *server, const struct meta_bucket *bucket, json_t *json, struct error *e)
{
    META_CALL(call);
    struct s3_xml_node *root = NULL;
    json_t *tags = json_array();
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = META_DOC_BIT(META_DOC_TAGGING) };
    enum errc rc = meta_call_query(&server->context, &call, &query, e);
    if (rc == ERRC_OK && call.op.documents.count > 0 &&
        s3_document_read(&call.arena, call.op.documents.documents[0].value, META_DOCUMENT_BYTES_MAX, &s3_document_tagging, &root, NULL) !=
            S3_ERROR_NONE) {
        rc = error_set(e, ERRC_CORRUPT, "the bucket's tags cannot be read");
    }
    for (const struct s3_xml_node *tag = s3_xml_child(s3_xml_child(root, "TagSet"), "Tag"); tag != NULL; tag = s3_xml_again(tag)) {
        (void)json_array_append_new(tags, json_pack("{s:o,s:o}", "key", identity_text_json(s3_xml_child_text(tag, "Key")), "value",
                                                    identity_text_json(s3_xml_child_text(tag, "Value"))));
    }
    (void)json_object_set_new(json, "tags", tags);
    return rc;
}

static void documents_set(json_t *json, uint64_t documents)
{
    static const struct {
        const char *name;
        enum meta_document_kind kind;
    } rows[] = { { "encryption", META_DOC_ENCRYPTION }, { "lifecycle", META_DOC_LIFECYCLE }, { "cors", META_DOC_CORS },
                 { "website", META_DOC_WEBSITE } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)json_object_set_new(json, rows[i].name, json_boolean((documents & META_DOC_BIT(rows[i].kind)) != 0));
    }
}

static enum errc lifecycle_set(struct server *server, const struct meta_bucket *bucket, json_t *json, struct error *e)
{
    struct bucket_rules rules;
    if ((bucket->documents & META_DOC_BIT(META_DOC_LIFECYCLE)) == 0) {
        (void)json_object_set_new(json, "lifecycle_rules", json_null());
        return ERRC_OK;
    }
    enum errc rc = bucket_rules_get(server, bucket->id, &rules, e);
    (void)json_object_set_new(json, "lifecycle_rules", rc == ERRC_OK ? bucket_rules_json(&rules) : json_null());
    bucket_rules_end(&rules);
    return rc;
}

static enum errc bucket_describe(struct server *server, const struct meta_bucket *bucket, struct identity_set *set, json_t **ret_json,
                                 struct error *e)
{
    struct bucket_doors doors;
    enum errc rc = doors_get(server, bucket, &doors, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    json_t *json = bucket_json(bucket, set, bucket_access_obeys_public_acls(doors.access, &doors.account_block),
                               bucket_exposure_of(set, bucket, doors.access, &doors.account_block));
    (void)json_object_set_new(json, "default_retention", retention_json(&bucket->lock));
    (void)json_object_set_new(json, "default_event_hold", event_hold_json(&bucket->lock));
    bool is_tiering = (bucket->documents & META_DOC_BIT(META_DOC_DEFAULT_CLASS)) != 0;
    (void)json_object_set_new(json, "default_storage_class", json_string(is_tiering ? "INTELLIGENT_TIERING" : "STANDARD"));
    bool is_opaque = (bucket->documents & META_DOC_BIT(META_DOC_OPAQUE_ETAGS)) != 0;
    (void)json_object_set_new(json, "etag", json_string(is_opaque ? "opaque" : "md5"));
    (void)json_object_set_new(json, "compression", json_string(admin_compression_setting(bucket)));
    (void)json_object_set_new(json, "compresses", json_boolean(bucket->compresses));
    doors_set(json, &doors);
    (void)json_object_set_new(json, "default_encryption", encryption_json(doors.access));
    bucket_access_unref(doors.access);
    documents_set(json, bucket->documents);
    rc = json_object_set_new(json, "compat", admin_compat_settings(server, bucket, e)) == 0 ? tags_set(server, bucket, json, e) : e->code;
    rc = rc == ERRC_OK ? lifecycle_set(server, bucket, json, e) : rc;
    rc = rc == ERRC_OK ? quota_rows_of_bucket(server, bucket->id, set, json, e) : rc;
    const char *defaults = server_bucket_defaults(&server->options); /* NULL in a cluster: an option of each gateway, not of voters */
    (void)json_object_set_new(json, "bucket_defaults", defaults != NULL ? json_string(defaults) : json_null());
    const bool encrypts = key_choose(server->store.keys, NULL, &(const struct s3_bucket_encryption){ .mode = SSE_NONE }).mode != SSE_NONE;
    (void)json_object_set_new(json, "server_encrypts", defaults != NULL ? json_boolean(encrypts) : json_null());
    *ret_json = json;
    return rc;
}

static unsigned bucket_unknown(struct slice name, struct error *e)
{
    int len = (int)(name.len < BUCKET_NAME_BYTES_MAX ? name.len : BUCKET_NAME_BYTES_MAX);
    return identity_fail(e, 404, "there is no bucket '%.*s': see 'cairn bucket list'", len, (const char *)name.data);
}

/* It takes a census, so it is counted only on request. */
static json_t *saving_json(struct server *server, struct slice name)
{
    uint64_t age_seconds;
    json_auto_t *savings = compression_savings(server, false, &age_seconds);
    return savings != NULL ? json_integer(json_integer_value(json_object_getn(savings, (const char *)name.data, name.len))) : json_null();
}

static json_t *bucket_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct server *server = query->server;
    struct slice name = slice_str(admin_param_or(query, "name", ""));
    META_CALL(call);
    json_t *json = NULL;
    if (name.len == 0 || name.len > BUCKET_NAME_BYTES_MAX) { /* no question that can be asked */
        *ret_status = bucket_unknown(name, e);
        return NULL;
    }
    enum errc rc = meta_call_bucket(&server->context, &call, name, e);
    if (rc == ERRC_OK && call.op.buckets.count == 0) {
        *ret_status = bucket_unknown(name, e);
    } else {
        rc = rc == ERRC_OK ? bucket_describe(server, &call.op.buckets.buckets[0], set, &json, e) : rc;
        *ret_status = rc == ERRC_OK ? 200 : 503;
    }
    if (*ret_status == 200 && strcmp(admin_param_or(query, "saving", "false"), "true") == 0) {
        (void)json_object_set_new(json, "saved_bytes", saving_json(server, name));
    }
    return json;
}

unsigned admin_bucket_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, bucket_show, ret_json, e);
}

/* ---- etag ---- */

unsigned admin_bucket_etag(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *name = "";
    const char *kind = "";
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT, .document_put.document.kind = META_DOC_OPAQUE_ETAGS };
    uint8_t outcome = META_NO_BUCKET;
    if (json_unpack(query->body, "{s:s,s:s}", "bucket", &name, "etag", &kind) != 0 ||
        (strcmp(kind, "md5") != 0 && strcmp(kind, "opaque") != 0)) {
        return server_fail(e, 400, "the ETags of a bucket must be 'md5' or 'opaque'");
    }
    command.document_put.remove = strcmp(kind, "md5") == 0;
    enum errc rc = lifecycle_bucket_find(server, slice_str(name), &command.document_put.bucket_id, e);
    if (rc == ERRC_OK && command.document_put.bucket_id != 0) {
        rc = meta_call_outcome(&server->context, &command, &outcome, e);
    }
    if (rc == ERRC_UNSUPPORTED) {
        error_clear(e);
        return server_fail(e, 409, "opaque ETags need level 6: upgrade every process of the cluster, and see 'cairn status'");
    }
    if (rc != ERRC_OK || outcome != META_OK) {
        return rc != ERRC_OK                        ? 503
               : site_refusal_text(outcome) != NULL ? server_fail(e, 409, site_refusal_text(outcome))
                                                    : bucket_unknown(slice_str(name), e);
    }
    LOG_INFO(log_event("bucket_etag_set"), log_text("bucket", name), log_text("etag", kind));
    *ret_json = json_pack("{s:s,s:s}", "bucket", name, "etag", kind);
    return 200;
}
