#include "gateway/request/access/access_check.h"

#include "common/base/assert.h"
#include "gateway/access/acl.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/access/session_token.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/request/access/access_cache.h"
#include "gateway/request/access/access_moved.h"
#include "gateway/request/access/access_need.h"
#include "gateway/request/access/public_grant.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/operations.h"
#include "gateway/request/read_events.h"
#include "gateway/request/request_end.h"
#include "gateway/request/request_migration.h"
#include "gateway/s3/s3_time.h"

#define CACHED_DOCUMENTS (ACCESS_DOCUMENTS | META_DOC_BIT(META_DOC_NOTIFICATION))
#define ACCESS_SETTINGS  (META_DOC_BIT(META_DOC_IGNORES_ACLS) | META_DOC_BIT(META_DOC_MINIO_ACCESS))
#define PRESUMED_SEQ     UINT64_MAX /* a real null version has the imported_seq 0 */
#define LINK_DATE_MARGIN_MS 2000       /* a URL's date has whole seconds, from another clock */
#define CONSOLE_MARGIN_MS   10000      /* the console corrects the browser's clock only if it is seconds off */

static void check_decide(struct request *r);

static void check_end(struct access_check *check, bool allowed)
{
    struct request *r = check->request;
    check->allowed = allowed;
    r->gate.is_authorized = r->gate.is_authorized || check->allowed;
    check->next(r);
}

/* True: metadata did not answer; that is the end of the request, or of this check. */
static bool check_failed(struct request *r, struct access_check *check, const struct request_call *call)
{
    if (!check->is_one_of_many || call->op.status == ERRC_OK) {
        return request_call_failed(r, call);
    }
    request_cause_errc(r, call->op.status, &call->op.error);
    check->failed = inner_errc_to_s3(call->op.status);
    check->status = call->op.status;
    check_end(check, false);
    return true;
}

/* ---- the bucket's documents ---- */

static struct access_cache *cache_of(const struct request *r)
{
    return r->gateway->access[r->http->loop_index];
}

/* Takes the reference. */
static void documents_hold(struct request *r, struct access_check *check, struct bucket_access *access)
{
    struct access_held *held = request_zalloc(r, sizeof(*held));
    *held = (struct access_held){ access, r->held };
    r->held = held;
    check->documents = access;
}

struct bucket_documents access_documents(const struct meta_documents_reply *reply)
{
    struct bucket_documents documents = { .kinds = reply->bucket.documents };
    const bool has_abac = (reply->bucket.documents & META_DOC_BIT(META_DOC_ABAC)) != 0;
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct meta_document *document = &reply->documents[i];
        switch (document->kind) {
        case META_DOC_POLICY: documents.policy = document->value; break;
        case META_DOC_ACL: documents.acl = document->value; break;
        case META_DOC_OWNERSHIP: documents.ownership = document->value; break;
        case META_DOC_PUBLIC_ACCESS: documents.public_access = document->value; break;
        case META_DOC_REQUEST_PAYMENT: documents.request_payment = document->value; break;
        case META_DOC_LIFECYCLE: documents.lifecycle = document->value; break;
        case META_DOC_ENCRYPTION: documents.encryption = document->value; break;
        case META_DOC_SNAPSHOT:
            documents.snapshot = document->value;
            break;
        case META_DOC_TAGGING: documents.tagging = has_abac ? document->value : SLICE_EMPTY; break;
        default: break;
        }
    }
    return documents;
}

static void documents_asked(struct request *r)
{
    struct access_check *check = r->checking;
    const struct request_call *call = r->calls;
    if (check_failed(r, check, call)) {
        return;
    }
    const struct meta_documents_reply *reply = &call->op.documents;
    if (reply->outcome != META_OK && check->is_one_of_many) {
        check->failed = outcome_to_s3((enum meta_outcome)reply->outcome);
        check_end(check, false);
        return;
    }
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
        return;
    }
    struct bucket_documents documents = access_documents(reply);
    struct bucket_access *access = bucket_access_create(check->bucket_name, &documents);
    read_events_rules_take(access, reply);
    access_cache_put(cache_of(r), check->bucket.id, reply->bucket.revision, access);
    if (check->is_one_of_many) {
        r->bucket.revision = reply->bucket.revision; /* for the next, which else asks again */
    }
    documents_hold(r, check, access);
    check_decide(r);
}

static void documents_ask(struct request *r, const struct access_check *check, uint64_t kinds, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = check->bucket.id, .from = kinds, .limit = META_DOC_COUNT };
    (void)request_query(r, &query, next); /* found again as r->calls */
}

/* A huge notification configuration must not push a document that restricts access off the page. It loses its read events instead. */
static void cached_documents_asked(struct request *r)
{
    if (r->calls->op.status != ERRC_OK || !r->calls->op.documents.truncated) {
        documents_asked(r);
        return;
    }
    request_call_release(r, r->calls);
    documents_ask(r, r->checking, ACCESS_DOCUMENTS, documents_asked);
}

/* True when they are at hand; else they have been asked for. */
static bool documents_get(struct request *r, struct access_check *check)
{
    check->documents = NULL;
    if (check->bucket.id == 0) {
        return true;
    }
    struct bucket_access *access =
        (check->bucket.documents & (CACHED_DOCUMENTS | ACCESS_SETTINGS) & ~META_DOC_BIT(META_DOC_TAGGING)) == 0 /* labels */
            ? access_cache_none(cache_of(r))
            : access_cache_find(cache_of(r), check->bucket.id, check->bucket.revision);
    if (access != NULL) {
        documents_hold(r, check, access);
        return true;
    }
    documents_ask(r, check, CACHED_DOCUMENTS, cached_documents_asked);
    return false;
}

/* ---- the object, or the upload ---- */

void access_check_found(struct access_check *check, const struct meta_object_reply *reply)
{
    check->bucket = reply->bucket;
    check->has_object = reply->outcome != META_NOT_ARRIVED;
    bool is_found = reply->outcome == META_OK || reply->outcome == META_NO_PART; /* the object is there, only not that part */
    check->object.exists = is_found && !reply->row.delete_marker;
    check->object.owner = reply->row.owner.len > 0 ? reply->row.owner : reply->bucket.owner;
    check->object.acl = reply->attributes.acl;
    check->row = reply->row;
    check->attributes = reply->attributes;
}

/*
 * What a migration has yet to copy will belong to the bucket's owner and have no ACL. A need that asks for nothing else is decided without
 * the source, so a caller who is refused causes no request there. The presumption holds for that one need.
 */
static bool object_presume(struct request *r, struct access_check *check)
{
    if (check->needs[check->at].object_acl == 0 || access_wants(r->auth.principal, check->documents, POLICY_WANTS_EXISTING_TAGS)) {
        return false;
    }
    /* The row needs a printable id, because a request that fails during the decision is recorded with it. */
    const struct meta_row row = { .is_imported = true, .null_version = true, .imported_seq = PRESUMED_SEQ };
    access_check_found(check, &(struct meta_object_reply){ .bucket = check->bucket, .row = row });
    return true;
}

static bool object_is_presumed(const struct access_check *check)
{
    return migration_row_is_at_source(&check->row) && check->row.null_version && check->row.imported_seq == PRESUMED_SEQ;
}

static void object_asked(struct request *r)
{
    struct access_check *check = r->checking;
    const struct request_call *call = r->calls;
    if (check_failed(r, check, call)) {
        return;
    }
    if (call->op.object.outcome == META_NOT_ARRIVED && object_presume(r, check)) {
        check_decide(r);
        return;
    }
    if (request_migration_awaits(r, MIGRATION_DESCRIBE, check->version_id, object_asked)) {
        return;
    }
    struct meta_object_reply reply = call->op.object;
    reply.bucket = check->bucket; /* of the documents */
    access_check_found(check, &reply);
    check_decide(r);
}

static void upload_asked(struct request *r)
{
    struct access_check *check = r->checking;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_uploads_reply *reply = &call->op.uploads;
    check->has_object = true;
    check->object.exists = reply->outcome == META_OK && reply->count == 1;
    if (check->object.exists) {
        check->object.owner = upload_initiator(&reply->uploads[0].row);
        check->object.is_callers_upload = upload_is_callers(r, &reply->uploads[0]);
    }
    check_decide(r);
}

/* Who has begun an upload may see and abort it; everything else is about the object of that key. */
static void object_ask(struct request *r, struct access_check *check)
{
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = check->bucket.id, .key = check->key };
    const struct s3_param *upload = s3_param_get(&r->s3, "uploadId");
    if (upload != NULL && (r->s3.operation == S3_OPERATION_ABORT_MULTIPART_UPLOAD || r->s3.operation == S3_OPERATION_LIST_PARTS)) {
        query.type = META_QRY_UPLOAD;
        if (upload_id_decode(upload->value, query.upload_id)) {
            (void)request_query(r, &query, upload_asked); /* found again as r->calls */
            return;
        }
        check->has_object = true; /* no such upload */
        check_decide(r);
        return;
    }
    query.has_version = check->version_id.len > 0;
    if (query.has_version && version_id_find(request_cipher(r), check->version_id, &query.version) != ERRC_OK) {
        check->has_object = true; /* no such version: the handler says so */
        check_decide(r);
        return;
    }
    (void)request_query(r, &query, object_asked); /* found again as r->calls */
}

static void upload_seal_found(struct request *r, struct slice user_metadata)
{
    struct key_wrap wrap;
    if (key_wrap_find(user_metadata, &wrap)) { /* else the handler says that it is damaged */
        r->checking->upload_mode = wrap.mode;
        r->checking->upload_key_arn = wrap.arn;
    }
    check_decide(r);
}

static void completed_seal_asked(struct request *r)
{
    if (!request_call_failed(r, r->calls)) {
        const struct meta_object_reply *reply = &r->calls->op.object;
        upload_seal_found(r, reply->outcome == META_OK ? reply->body.user_metadata : SLICE_EMPTY);
    }
}

static void upload_seal_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_uploads_reply *reply = &r->calls->op.uploads;
    if (reply->outcome == META_OK && reply->count == 1) {
        upload_seal_found(r, reply->uploads[0].user_metadata);
        return;
    }
    /* Nothing can be written any more; but a complete that is sent again is to get its answer, so the object stands in. */
    const struct meta_query query = {
        .type = META_QRY_OBJECT, .bucket_id = r->checking->bucket.id, .key = r->checking->key, .want_body = true
    };
    (void)request_query(r, &query, completed_seal_asked); /* found again as r->calls */
}

/* Only CreateMultipartUpload names the encryption: a policy that denies uploads without it would deny every part. True: it is asked for. */
static bool upload_seal_awaits(struct request *r, struct access_check *check)
{
    const enum s3_operation operation = r->s3.operation;
    if ((operation != S3_OPERATION_UPLOAD_PART && operation != S3_OPERATION_UPLOAD_PART_COPY &&
         operation != S3_OPERATION_COMPLETE_MULTIPART_UPLOAD) ||
        check != &r->access || check->has_upload_seal || !access_wants(r->auth.principal, check->documents, POLICY_WANTS_ENCRYPTION)) {
        return false;
    }
    struct meta_query query = { .type = META_QRY_UPLOAD, .bucket_id = check->bucket.id, .key = check->key };
    const struct s3_param *upload = s3_param_get(&r->s3, "uploadId");
    check->has_upload_seal = true;
    if (upload == NULL || !upload_id_decode(upload->value, query.upload_id)) {
        return false;
    }
    (void)request_query(r, &query, upload_seal_asked); /* found again as r->calls */
    return true;
}

/* ---- the account's public access block ---- */

struct slice access_block_setting(struct arena *arena, struct slice canonical_id)
{
    char *name = arena_format(arena, META_SETTING_BLOCKS "%.*s", (int)canonical_id.len, (const char *)canonical_id.data);
    ASSERT(name != NULL);
    return slice_str(name);
}

static bool account_answered(struct request *r, struct access_check *check)
{
    const struct request_call *call = r->calls;
    if (check_failed(r, check, call)) {
        return false;
    }
    const struct meta_setting_reply *reply = &call->op.setting;
    check->has_account_block = true;
    check->account_block = (struct public_access_block){ .block_acls = false };
    if (reply->outcome == META_OK) {
        check->account_block = public_access_block_parse(reply->value);
    }
    return true;
}

static void account_asked(struct request *r)
{
    if (account_answered(r, r->checking)) {
        check_decide(r);
    }
}

static void account_ask(struct request *r, const struct access_check *check, request_step *next)
{
    struct slice owner = check->bucket.id != 0 ? check->bucket.owner : r->auth.principal->account.canonical_id;
    struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(&r->scratch, owner) };
    (void)request_query(r, &query, next); /* found again as r->calls */
}

static void block_asked(struct request *r)
{
    struct access_check *check = &r->access;
    if (account_answered(r, check)) {
        if (check->documents != NULL) {
            check->account_block = public_access_block_join(&check->account_block, &check->documents->block);
        }
        check->next(r);
    }
}

void access_block_ask(struct request *r, request_step *next)
{
    r->access.next = next;
    account_ask(r, &r->access, block_asked);
}

/* ---- the decision ---- */

static struct access_need absence_need(const struct request *r)
{
    return r->site != NULL ? access_action_page() : access_action_list();
}

/* In MinIO, whoever may read a key may know that it is missing. With ACLs, that right is not decided for a missing key. */
static bool reveals_absence(const struct access_check *check)
{
    return check->documents != NULL && check->documents->has_minio_rules && check->documents->ignores_acls;
}

/* A key that isn't there is told from one that is by who may list the bucket. */
static void absence_guard(struct access_check *check, const struct access_need *need)
{
    if (need->object_acl != 0 && check->has_object && !check->object.exists && !reveals_absence(check)) {
        check->needs[check->need_count++] = absence_need(check->request);
    }
}

/* Conditions about what stands in the body, by operation. */
static const struct {
    enum s3_operation operation;
    unsigned wants; /* enum policy_want */
} of_documents[] = {
    { S3_OPERATION_PUT_OBJECT_TAGGING, POLICY_WANTS_OBJECT_TAGS },
    { S3_OPERATION_PUT_OBJECT_RETENTION, POLICY_WANTS_LOCK },
    { S3_OPERATION_PUT_OBJECT_LEGAL_HOLD, POLICY_WANTS_LOCK },
    { S3_OPERATION_CREATE_BUCKET, POLICY_WANTS_LOCATION | POLICY_WANTS_BUCKET_TAGS },
    { S3_OPERATION_TAG_RESOURCE, POLICY_WANTS_BUCKET_TAGS },
    { S3_OPERATION_PUT_BUCKET_INVENTORY, POLICY_WANTS_INVENTORY_FIELDS },
    { S3_OPERATION_RENAME_OBJECT, POLICY_WANTS_OBJECT_TAGS | POLICY_WANTS_ENCRYPTION | POLICY_WANTS_OTHER_HEADERS }, /* access_move() */
};

static bool awaits_document(const struct request *r, const struct access_check *check)
{
    bool awaits = false;
    for (size_t i = 0; i < sizeof(of_documents) / sizeof(of_documents[0]) && r->sent == NULL && check == &r->access && check->moved == NULL;
         i++) {
        awaits = awaits ||
                 (of_documents[i].operation == r->s3.operation && access_wants(r->auth.principal, check->documents, of_documents[i].wants));
    }
    return awaits;
}

bool access_is_foreign(const struct principal *principal, struct slice bucket_owner)
{
    return principal->kind != PRINCIPAL_ROOT && !slice_equal(principal->account.canonical_id, bucket_owner);
}

static const char undated_refusal[] =
    "version 2 has no date, and this bucket's name may have had another owner: sign with Signature Version 4, or with the owner's keys";

/*
 * A URL or form must not pass to a later bucket of the same name. A share link names its bucket. Of others at most the date is known, which
 * counts in another account's bucket. Root needs no grant there, so without a date the name must never have had another owner.
 * NULL: it may be used.
 */
static const char *signature_age_refusal(const struct request *r, const struct meta_bucket *bucket)
{
    static const char *const older = "the link is older than the bucket";
    const struct principal *caller = r->auth.principal;
    if ((r->auth.form != AUTH_FORM_PRESIGNED && r->auth.form != AUTH_FORM_POST) || bucket->id == 0) {
        return NULL;
    }
    const enum session_use use = caller->session != NULL ? caller->session->use : SESSION_FOR_STS;
    if (use == SESSION_FOR_LINK && caller->session->bucket_id != 0) {
        return caller->session->bucket_id != bucket->id ? older : NULL;
    }
    if (use != SESSION_FOR_LINK && slice_equal(caller->account.canonical_id, bucket->owner)) {
        return NULL;
    }
    uint64_t signed_ms;
    if (s3_time_parse_basic(slice_str(r->auth.date), &signed_ms)) {
        return bucket->created_ms >= signed_ms + (use == SESSION_FOR_CONSOLE ? CONSOLE_MARGIN_MS : LINK_DATE_MARGIN_MS) ? older : NULL;
    }
    return caller->kind == PRINCIPAL_ROOT && !bucket->has_had_one_owner ? undated_refusal : NULL;
}

/* The buckets of a deleted or suspended account are closed, whatever they grant. Its own principals cannot sign in anyway. */
static void owner_check(struct request *r)
{
    struct access_check *check = r->checking;
    const struct account_source *accounts = &request_config(r)->accounts;
    if (r->auth.principal->kind != PRINCIPAL_ROOT && accounts->admits_only_root != NULL && accounts->admits_only_root(accounts->data)) {
        request_fail_with(r, S3_ERROR_SERVICE_UNAVAILABLE, ROOT_ONLY_TEXT); /* anonymous; others cannot sign in */
        return;
    }
    const char *refusal = signature_age_refusal(r, &check->bucket);
    if (refusal != NULL) {
        check->why = refusal;
        check_end(check, false);
        return;
    }
    if (check->bucket.id == 0 || !access_is_foreign(r->auth.principal, check->bucket.owner) || request_config(r)->accounts.find == NULL) {
        check_end(check, true);
        return;
    }
    /* Asked as a principal, because an absence then counts only if it is fresh: the account may just have been made. */
    const struct principal *owner = request_account(r, ACCOUNT_BY_PRINCIPAL, check->bucket.owner);
    if (request_accounts_await(r, owner_check)) {
        return;
    }
    const bool is_open = owner != NULL && !owner->account.is_suspended;
    if (!is_open) {
        check->why = "the bucket's account is suspended or deleted";
    }
    check_end(check, is_open);
}

static void check_offloaded(struct request *r)
{
    struct access_check *check = r->checking;
    if (r->offload.has_run) {
        check_decide(r);
    } else if (check->is_one_of_many) {
        check->failed = S3_ERROR_SLOW_DOWN;
        check_end(check, false);
    } else {
        request_fail_with(r, S3_ERROR_SLOW_DOWN, OFFLOAD_REFUSAL);
    }
}

/* False: the answer cannot depend on it. */
static bool extra_need(const struct request *r, enum access_extra extra, struct access_need *ret_need)
{
    const struct access_check *check = &r->access;
    const bool reads = r->s3.operation == S3_OPERATION_GET_OBJECT || r->s3.operation == S3_OPERATION_HEAD_OBJECT;
    *ret_need = (struct access_need){ .on = ACCESS_ON_OBJECT };
    switch (extra) {
    case ACCESS_SEE_TAG_COUNT:
        ret_need->action = check->version_id.len > 0 ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging";
        return reads && check->attributes.tags.len > 0;
    case ACCESS_SEE_RETENTION:
        ret_need->action = "s3:GetObjectRetention";
        return reads && check->attributes.lock_mode != META_LOCK_NONE;
    case ACCESS_SEE_LEGAL_HOLD:
        ret_need->action = "s3:GetObjectLegalHold";
        return reads && check->attributes.hold != META_HOLD_UNSET;
    case ACCESS_SEE_ABSENCE:
    case ACCESS_EXTRAS:
        break;
    }
    *ret_need = absence_need(r);
    struct slice etag;
    if (r->s3.operation == S3_OPERATION_PUT_OBJECT && !s3_value_get(&r->s3, "if-match", &etag)) {
        return false; /* it cannot fail for a missing key */
    }
    return check->key.len > 0 && check->documents != NULL && !(reads && check->object.exists);
}

/* Handlers ask for these where they cannot wait, so they are decided beforehand. False: check_decide() runs again later. */
static bool extras_decide(struct request *r, struct access_check *check)
{
    for (; check == &r->access && check->extra_at < ACCESS_EXTRAS; check->extra_at++) {
        struct access_need need;
        if (!extra_need(r, check->extra_at, &need)) {
            continue;
        }
        if (!access_need_try(r, &need, check_decide, check_offloaded)) {
            return false;
        }
        check->extras[check->extra_at] = check->decision.verdict == ACCESS_ALLOWED ? ACCESS_EXTRA_ALLOWED : ACCESS_EXTRA_DENIED;
    }
    return true;
}

static bool ignores_acls(const struct request *r, const struct access_check *check)
{
    return check->documents != NULL ? check->documents->ignores_acls : request_config(r)->is_minio_exact;
}

static bool need_is_waived(const struct request *r, const struct access_check *check, const struct access_need *need)
{
    return (need->is_of_lock && !check->bucket.lock.enabled) || (need->is_of_acl_header && ignores_acls(r, check)) ||
           (need->is_aws_only && check->documents != NULL && check->documents->has_minio_rules);
}

static void check_decide(struct request *r)
{
    struct access_check *check = r->checking;
    if (awaits_document(r, check)) {
        check->allowed = true; /* so far: r->gate.is_authorized is not set */
        check->next(r);
        return;
    }
    if (upload_seal_awaits(r, check)) {
        return;
    }
    while (check->at < check->need_count) {
        const struct access_need *need = &check->needs[check->at];
        if (need_is_waived(r, check, need)) {
            check->at++;
            continue;
        }
        if (!access_need_try(r, need, check_decide, check_offloaded)) {
            return;
        }
        const struct access_ground ground = check->decision.ground;
        if (object_is_presumed(check)) {
            check->has_object = check->object.exists = false;
        }
        switch (check->decision.verdict) {
        case ACCESS_ALLOWED: check->ground = check->at == 0 || check->ground.by == ACCESS_BY_RULE ? ground : check->ground; break;
        case ACCESS_DENIED:
            check->ground = ground;
            check_end(check, false);
            return;
        case ACCESS_ASK_OBJECT: object_ask(r, check); return;
        case ACCESS_ASK_ACCOUNT: account_ask(r, check, account_asked); return;
        }
        check->at++;
        if (check->at == check->need_count) {
            absence_guard(check, need);
        }
    }
    if (extras_decide(r, check)) {
        owner_check(r);
    }
}

void access_check_run(struct request *r, struct access_check *check, request_step *next)
{
    ASSERT(check->need_count <= ACCESS_NEEDS_MAX);
    check->request = r;
    check->next = next;
    check->at = 0;
    check->extra_at = 0;
    memset(check->extras, 0, sizeof(check->extras));
    check->budget = (struct policy_budget){ 0 };
    r->checking = check;
    if (documents_get(r, check)) {
        check_decide(r);
    }
}

/* The canonical id is a function of the account's number: nobody has to be looked up. */
enum s3_error access_expected_owner(struct request *r, const char *header, struct slice owner)
{
    char id[CANONICAL_ID_BYTES + 1];
    struct slice account;
    if (!s3_value_get(&r->s3, header, &account)) {
        return S3_ERROR_NONE;
    }
    if (s3_expected_owner_check(&r->s3, header, account, &r->err) != S3_ERROR_NONE) { /* no account's number */
        return r->err.code;
    }
    account_canonical_id(account, id);
    return slice_equal_str(owner, id) ? S3_ERROR_NONE : s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, NULL);
}

void access_refusal_note(struct request *r, const struct access_check *check)
{
    const struct access_ground rule = { .by = ACCESS_BY_RULE, .action = check->need_count > 0 ? check->needs[0].action : "",
                                        .why = check->why };
    r->access.ground = check->ground.by != ACCESS_UNDECIDED && !check->ground.allows ? check->ground : rule;
}

void access_refuse(struct request *r, const struct access_check *check)
{
    const char *message = NULL;
    access_refusal_note(r, check);
    if (check->why != NULL) {
        request_cause(r, check->why);
    }
    if (policy_budget_is_spent(&check->budget)) {
        message = "Access Denied: " POLICY_BUDGET_REFUSAL;
    } else if (check->why == undated_refusal) {
        message = arena_format(&r->scratch, "Access Denied: %s", undated_refusal);
    } else if (r->auth.principal->kind == PRINCIPAL_ANONYMOUS && check->need_count > 0 && check->needs[0].takes_account) {
        message = arena_format(&r->scratch, "%s is never open to anonymous users: sign the request", s3_operation_name(r->s3.operation));
    }
    request_fail_with(r, S3_ERROR_ACCESS_DENIED, message);
}

/* DeleteObjects is decided key by key, but who could not delete any is refused before his body is read. */
static bool is_hopeless(const struct request *r)
{
    const struct bucket_access *documents = r->access.documents;
    return r->s3.operation == S3_OPERATION_DELETE_OBJECTS && r->auth.principal->kind == PRINCIPAL_ANONYMOUS && documents->policy == NULL &&
           documents->acl.len == 0;
}

static void public_acl_known(struct request *r)
{
    if (r->access.account_block.block_acls) {
        r->access.why = "public ACLs are blocked";
        access_refuse(r, &r->access);
    } else {
        public_grant_note(r, r->access_next);
    }
}

/* Headers that ask for a public ACL, beside an operation that is more than that: Put...Acl look at theirs with acl_guard(). Where ACLs are
 * off the handler refuses them for that. */
static bool wants_public_acl(const struct request *r)
{
    const struct bucket_access *documents = r->access.documents;
    bool has_acls = documents != NULL ? documents->ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED : !ignores_acls(r, &r->access);
    if (r->s3.operation == S3_OPERATION_RENAME_OBJECT) {
        return has_acls && r->access.moved != NULL && acl_is_public(r->access.moved->attributes.acl);
    }
    return r->access.need_count > 1 && has_acls && acl_headers_public(&r->s3);
}

static void operation_decided(struct request *r)
{
    if ((!r->access.allowed && !bucket_list_is_filtered(r)) || is_hopeless(r)) {
        access_refuse(r, &r->access);
    } else if (r->auth.has_unsigned_acl &&
               (!ignores_acls(r, &r->access) || access_wants(r->auth.principal, r->access.documents, POLICY_WANTS_OTHER_HEADERS))) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "There were headers present in the request which were not signed: x-amz-acl");
    } else if (r->body_error != S3_ERROR_NONE) {
        request_fail_with(r, r->body_error, NULL);
    } else if (wants_public_acl(r)) {
        access_block_ask(r, public_acl_known);
    } else {
        r->access_next(r);
    }
}

static size_t operation_needs(const struct request *r, struct access_need ret_needs[ACCESS_NEEDS_MAX])
{
    const struct access_check *check = &r->access;
    if (r->s3.operation == S3_OPERATION_GET_PART) {
        return access_actions_part(check->bucket.versioning != META_VERSIONING_UNSET, check->row.seq == 0, ret_needs);
    }
    size_t count = access_actions(&r->s3, ret_needs);
    if (check->moved != NULL) {
        count = access_actions_carry(access_moved_has_grants(r, check->moved), check->moved->attributes.tags.len > 0, ret_needs, count);
    }
    return count;
}

static void operation_metered(struct request *r)
{
    access_check_run(r, &r->access, operation_decided);
}

static void operation_check(struct request *r, request_step *next)
{
    struct access_check *check = &r->access;
    const struct s3_param *version = s3_param_get(&r->s3, "versionId");
    check->bucket = r->bucket;
    check->bucket_name = r->s3.bucket;
    check->key = r->s3.key;
    check->version_id = version != NULL ? version->value : SLICE_EMPTY;
    check->need_count = operation_needs(r, check->needs);
    r->access_next = next;
    request_meter_prepare(r, operation_metered);
}

void access_operation(struct request *r, request_step *next)
{
    replica_request_preview(r);
    operation_check(r, next);
}

void access_again(struct request *r, request_step *next)
{
    if (r->access.has_object || object_is_presumed(&r->access)) {
        r->access.has_object = false;
        operation_check(r, next);
    } else {
        next(r);
    }
}

void access_document(struct request *r, const struct access_document *document, request_step *next)
{
    if (r->gate.is_authorized && !r->access.has_object) {
        next(r);
        return;
    }
    r->access.has_object = false;
    r->sent = document;
    operation_check(r, next);
}

void access_move(struct request *r, const struct meta_object_reply *moved, request_step *next)
{
    struct access_check *check = &r->access;
    struct key_wrap wrap;
    if (!key_wrap_find(moved->body.user_metadata, &wrap)) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The encryption of the source cannot be read.");
        return;
    }
    check->moved = moved;
    check->has_object = false;
    check->has_upload_seal = true;
    check->upload_mode = wrap.mode;
    check->upload_key_arn = wrap.arn;
    access_tags_set(r, moved->attributes.tags);
    operation_check(r, next);
}

void access_copy(struct request *r, struct slice tags, request_step *next)
{
    r->access.knows_copied_tags = true;
    access_tags_set(r, tags);
    if (access_wants(r->auth.principal, r->access.documents, POLICY_WANTS_OBJECT_TAGS)) {
        operation_check(r, next);
    } else {
        next(r);
    }
}

void access_object_read(struct request *r, const struct meta_object_reply *reply, request_step *next)
{
    r->bucket = reply->bucket;
    if (reply->outcome == META_NO_BUCKET) {
        request_fail_outcome(r, META_NO_BUCKET);
    } else if (access_expected_owner(r, "x-amz-expected-bucket-owner", r->bucket.owner) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        access_check_found(&r->access, reply);
        operation_check(r, next);
    }
}

bool access_may_see(struct request *r, enum access_extra extra)
{
    struct access_check *check = &r->access;
    struct access_need need;
    if (check->extras[extra] != ACCESS_EXTRA_UNDECIDED) {
        return check->extras[extra] == ACCESS_EXTRA_ALLOWED;
    }
    (void)extra_need(r, extra, &need); /* it matters after all, for example because the object has just been deleted */
    return check->documents != NULL && access_need_decide(r, check, &need) == ACCESS_ALLOWED;
}

bool access_may_list(struct request *r)
{
    return reveals_absence(&r->access) || access_may_see(r, ACCESS_SEE_ABSENCE);
}

bool access_charges(const struct request *r)
{
    const struct bucket_access *documents = r->access.documents;
    return r->gate.is_authorized && documents != NULL && documents->requester_pays && access_accepts_charge(r);
}

bool access_may_also(struct request *r, const char *action)
{
    const struct access_need need = { .action = action, .on = ACCESS_ON_OBJECT };
    return access_need_decide(r, &r->access, &need) == ACCESS_ALLOWED;
}

bool access_would_allow(struct request *r, struct principal *principal, const struct bucket_access *documents,
                        const struct public_access_block *account_block)
{
    struct access_check check = r->access;
    struct principal *first_principal = r->auth.principal; /* the request's record points into its policies */
    const uint64_t first_wall_ms = r->wall_ms;
    check.documents = documents;
    check.has_account_block = true;
    check.account_block = *account_block;
    check.budget = (struct policy_budget){ 0 };
    r->auth.principal = principal;
    r->wall_ms = env_wall_ms(request_config(r)->env);
    bool allows = true;
    for (size_t i = 0; i < check.need_count && allows; i++) {
        allows = access_need_decide(r, &check, &check.needs[i]) == ACCESS_ALLOWED;
    }
    r->auth.principal = first_principal;
    r->wall_ms = first_wall_ms;
    return allows;
}

void access_done(struct request *r)
{
    for (struct access_held *held = r->held; held != NULL; held = held->older) {
        bucket_access_unref(held->access);
    }
    r->held = NULL;
}
