/*
 * CreateBucket.
 *
 *   READING (document) -> PROPOSED -> (by a user) HIS NAME PROPOSED -> answered
 *                            | (there already, and his) may he change its ACL? -> ACL PROPOSED -> answered
 *
 * What the bucket begins with besides its record (ACL, ownership, public access block, kind of ETags) is part of the one command.
 */
#include "common/messages/scheme_setting.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/handlers/bucket_head.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/access/public_grant.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"

#define NAMESPACE_HEADER "x-amz-bucket-namespace"
#define LOCK_HEADER "x-amz-bucket-object-lock-enabled"
#define OWNERSHIP_HEADER "x-amz-object-ownership"
#define OWNER_HEADER "x-amz-cairn-owner" /* ours; named so that a signature must cover it */
#define DOCUMENTS_MAX    (6 + BUCKET_COMPAT_COUNT)
#define ROOTS_BUCKET "minio" /* its keys are the paths of health checks and of MinIO's admin API (server/minio/minio_door.h) */

struct create_state {
    struct meta_document documents[DOCUMENTS_MAX];
    uint32_t document_count;
    struct meta_command command;
    struct slice owner; /* canonical id */
    struct slice acl; /* empty: private */
    bool is_exact;    /* --compat minio-exact */
    char expiry[UPLOAD_EXPIRY_TEXT_BYTES];
    struct s3_create_bucket_request wanted;
    struct access_document document;
    struct access_check check; /* s3:TagResource, where the document has tags; s3:PutBucketAcl of a bucket that is there */
};

static bool region_is_classic(struct slice region)
{
    return slice_equal_str(region, "us-east-1");
}

static void create_reply(struct request *r)
{
    char *location = arena_format(&r->scratch, "/%.*s", (int)r->s3.bucket.len, (const char *)r->s3.bucket.data);
    ASSERT(location != NULL);
    request_header_str(r, "Location", location);
    bucket_arn_header(r);
    request_reply_empty(r, 200);
}

static void create_answer(struct request *r)
{
    const struct create_state *state = r->state;
    if (acl_is_public(state->acl)) {
        public_grant_note(r, create_reply);
    } else {
        create_reply(r);
    }
}

static void acl_decided(struct request *r)
{
    if (request_change_taken(r)) {
        create_answer(r);
    }
}

static void acl_checked(struct request *r)
{
    struct create_state *state = r->state;
    const struct bucket_access *documents = state->check.documents;
    if (!state->check.allowed || (documents->block.block_acls && acl_is_public(state->acl))) {
        access_refuse(r, &state->check);
        return;
    }
    if (documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED && state->acl.len > 0) {
        request_fail_with(r, S3_ERROR_ACCESS_CONTROL_LIST_NOT_SUPPORTED, NULL);
        return;
    }
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    command.document_put.bucket_id = state->check.bucket.id;
    command.document_put.document = (struct meta_document){ META_DOC_ACL, SLICE_EMPTY, state->acl };
    command.document_put.remove = state->acl.len == 0;
    (void)request_propose(r, &command, acl_decided); /* found again as r->calls */
}

/* Again by its owner: a success in us-east-1, where that is how S3 has always answered, and the ACL is set anew. That is a change of a
 * bucket that is there, with a policy and blocks of its own. */
static void create_again(struct request *r, const struct meta_bucket *bucket)
{
    struct create_state *state = r->state;
    if (bucket_has(bucket, META_DOC_IGNORES_ACLS) || (state->acl.len == 0 && !bucket_has(bucket, META_DOC_ACL))) {
        create_reply(r);
        return;
    }
    state->check = (struct access_check){ .bucket = *bucket, .bucket_name = r->s3.bucket, .need_count = 1 };
    state->check.needs[0] = (struct access_need){ .action = "s3:PutBucketAcl", .on = ACCESS_ON_BUCKET };
    access_check_run(r, &state->check, acl_checked);
}

static bool wants_lock(const struct request *r)
{
    struct slice value;
    return s3_value_get(&r->s3, LOCK_HEADER, &value) && s3_name_equal(value, "true");
}

/* Something that the bucket which is there has not, and does not get: that is no success (S3-SURFACE E12). */
static bool wants_more(const struct request *r, const struct meta_bucket *bucket)
{
    const struct create_state *state = r->state;
    struct slice ignored;
    return state->wanted.tag_count > 0 || (wants_lock(r) && !bucket->lock.enabled) ||
           (s3_value_get(&r->s3, OWNERSHIP_HEADER, &ignored) && (bucket->documents & META_DOC_BIT(META_DOC_OWNERSHIP)) == 0);
}

/* A cluster below level 5 has no quotas; NO_BUCKET: it has been deleted again. */
static void user_decided(struct request *r)
{
    if (request_call_unheard(r->calls) || !request_call_failed(r, r->calls)) {
        create_answer(r);
    }
}

/* What the bucket holds counts for the quota of the user who made it. */
static void create_done(struct request *r, uint64_t bucket_id)
{
    const struct principal *who = r->auth.principal;
    if (who->kind != PRINCIPAL_USER) {
        create_answer(r);
        return;
    }
    const struct meta_command command = { .type = META_CMD_BUCKET_USER, .bucket_user = { bucket_id, principal_full_name(who) } };
    (void)request_propose(r, &command, user_decided); /* found again as r->calls */
}

static void create_decided(struct request *r)
{
    struct create_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_unheard(call) && state->command.bucket_create.document_count > state->document_count) {
        state->command.bucket_create.document_count--; /* below level 6 all ETags are MD5 */
        (void)request_propose(r, &state->command, create_decided); /* found again as r->calls */
        return;
    }
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_result *result = &call->op.result;
    if (result->outcome == META_BUCKET_EXISTS && !slice_equal(result->bucket.owner, state->owner)) {
        request_fail_with(r, S3_ERROR_BUCKET_ALREADY_EXISTS, NULL);
        return;
    }
    if (acl_is_public(state->acl) && request_config(r)->answers_as_minio) {
        r->bucket = result->bucket;
    }
    if (result->outcome == META_OK) {
        create_done(r, result->bucket.id);
    } else if (result->outcome == META_BUCKET_EXISTS && !state->is_exact && region_is_classic(request_config(r)->s3.region) &&
               !wants_more(r, &result->bucket)) {
        create_again(r, &result->bucket);
    } else {
        request_fail_outcome(r, (enum meta_outcome)result->outcome);
    }
}

/* Shaped like a region's name (us-gov-west-1, ap-southeast-2): words of small letters with '-' between, the last a number, at
 * least three. AWS knows its regions by name; this does not age. */
static bool is_region_name(struct slice name)
{
    unsigned words = 1;
    bool empty = true;
    bool number = false;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        if (c == '-' && !empty && !number) {
            words++;
            empty = true;
        } else if ((c >= 'a' && c <= 'z' && !number) || (c >= '0' && c <= '9' && (empty || number))) {
            number = c <= '9';
            empty = false;
        } else {
            return false;
        }
    }
    return words >= 3 && number && !empty;
}

/* us-east-1 takes no constraint of another region; other regions want their own, or none (a choice: AWS asks
 * for it there). */
static enum s3_error constraint_check(struct request *r, struct slice location)
{
    struct slice region = request_config(r)->s3.region;
    if (location.len == 0 || slice_equal(location, region) || request_config(r)->any_region ||
        (slice_equal_str(location, "EU") && slice_equal_str(region, "eu-west-1"))) {
        return S3_ERROR_NONE;
    }
    bool known = !region_is_classic(region) || is_region_name(location) || slice_equal_str(location, "EU"); /* S3-SURFACE E43 */
    return s3_fail(&r->err, known ? S3_ERROR_ILLEGAL_LOCATION_CONSTRAINT : S3_ERROR_INVALID_LOCATION_CONSTRAINT, NULL);
}

static void document_add(struct request *r, struct create_state *state, enum meta_document_kind kind, struct enc *text)
{
    struct slice value = arena_copy(&r->scratch, enc_slice(text)); /* some hundred bytes */
    ASSERT(value.data != NULL && state->document_count < DOCUMENTS_MAX);
    state->documents[state->document_count++] = (struct meta_document){ (uint8_t)kind, SLICE_EMPTY, value };
    enc_free(text);
}

static void create_propose(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct gateway_config *config = request_config(r);
    const struct scheme scheme =
        scheme_setting_of(&r->calls->op.setting, (struct scheme){ config->class_k, config->class_m });
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE };
    struct create_state *state = r->state;
    bool lock = wants_lock(r);
    command.bucket_create.bucket = (struct meta_bucket){
        .name = r->s3.bucket,
        .owner = state->owner,
        .region = config->s3.region,
        .created_ms = r->wall_ms,
        .versioning = lock ? META_VERSIONING_ENABLED : META_VERSIONING_UNSET, /* a lock is one of versions */
        .lock = { .enabled = lock },
        .class_k = scheme.k,
        .class_m = scheme.m,
    };
    const struct s3_create_bucket_request *wanted = &state->wanted;
    if (wanted->tag_count > 0) {
        struct enc text = ENC_INIT;
        s3_result_tagging(&text, wanted->tags, wanted->tag_count);
        document_add(r, state, META_DOC_TAGGING, &text);
    }
    ASSERT(state->document_count < DOCUMENTS_MAX);
    state->documents[state->document_count] = (struct meta_document){ .kind = META_DOC_OPAQUE_ETAGS };
    command.bucket_create.document_count = state->document_count + (config->buckets_opaque ? 1 : 0);
    command.bucket_create.documents = state->documents;
    state->command = command;
    (void)request_propose(r, &command, create_decided); /* found again as r->calls */
}

static void scheme_ask(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(SCHEME_SETTING) };
    (void)request_query(r, &query, create_propose); /* found again as r->calls */
}

static void tagging_decided(struct request *r)
{
    struct create_state *state = r->state;
    if (state->check.allowed) {
        scheme_ask(r);
    } else {
        access_refuse(r, &state->check);
    }
}

static void create_allowed(struct request *r)
{
    struct create_state *state = r->state;
    if (state->wanted.tag_count == 0) {
        scheme_ask(r);
        return;
    }
    state->check = (struct access_check){ .bucket_name = r->s3.bucket, .need_count = 1 };
    state->check.needs[0] = (struct access_need){ .action = "s3:TagResource", .on = ACCESS_ON_BUCKET };
    access_check_run(r, &state->check, tagging_decided);
}

static void create_read(struct request *r)
{
    struct create_state *state = r->state;
    if (r->err.code != S3_ERROR_NONE ||
        s3_xml_read_create_bucket(&r->scratch, r->body.document, &state->wanted, &r->err) != S3_ERROR_NONE ||
        constraint_check(r, state->wanted.location) != S3_ERROR_NONE) {
        if (r->err.code == S3_ERROR_MALFORMED_XML && !slice_starts(r->body.document, slice_str("<"))) {
            s3_error_add(&r->err, "Hint",
                         slice_str("This was read as CreateBucket. To name a bucket in the host, the server needs --domain."));
        }
        request_fail(r);
        return;
    }
    state->document = (struct access_document){ .location = state->wanted.location, .tags = state->wanted.tags,
                                                .tag_count = state->wanted.tag_count };
    access_document(r, &state->document, create_allowed);
}

/* Whether it has twelve digits in a row, and so may lie in the namespace of some account. */
static bool names_account(struct slice name)
{
    size_t digits = 0;
    for (size_t i = 0; i < name.len && digits < ACCOUNT_NUMBER_BYTES; i++) {
        digits = name.data[i] >= '0' && name.data[i] <= '9' ? digits + 1 : 0;
    }
    return digits == ACCOUNT_NUMBER_BYTES;
}

/* Only in the account's own namespace, and always there, names end in -an: after the account's number and the region. */
static enum s3_error namespace_check(struct request *r)
{
    struct slice name = r->s3.bucket;
    struct slice value = slice_str("global");
    (void)s3_value_get(&r->s3, NAMESPACE_HEADER, &value); /* absent: global */
    bool regional = slice_equal_str(value, "account-regional");
    if (!regional && !slice_equal_str(value, "global")) {
        return s3_fail_argument(&r->err, "The namespace is neither global nor account-regional.", NAMESPACE_HEADER, value);
    }
    struct slice number = r->auth.principal->account.number;
    struct slice region = request_config(r)->s3.region;
    const char *end = regional ? arena_format(&r->scratch, "-%.*s-%.*s-an", (int)number.len, (const char *)number.data,
                                              (int)region.len, (const char *)region.data) : "-an";
    ASSERT(end != NULL); /* a few bytes of a fresh arena */
    size_t len = strlen(end);
    bool ends = name.len > len && memcmp(name.data + name.len - len, end, len) == 0;
    if (ends == regional || (!regional && request_config(r)->answers_as_minio && !names_account(name))) {
        return S3_ERROR_NONE;
    }
    (void)s3_fail(&r->err, S3_ERROR_INVALID_BUCKET_NAME,
                  regional /* returned below, with an element */
                      ? "A bucket in the account's regional namespace must be named PREFIX-ACCOUNT-REGION-an."
                      : "Only buckets in an account's regional namespace can have names that end in -an.");
    s3_error_add(&r->err, "BucketName", name);
    return S3_ERROR_INVALID_BUCKET_NAME;
}

/* ---- what it begins with ---- */

static void ownership_add(struct request *r, struct create_state *state, enum bucket_ownership ownership)
{
    struct enc text = ENC_INIT;
    ownership_write(&text, ownership);
    document_add(r, state, META_DOC_OWNERSHIP, &text);
}

static void block_add(struct request *r, struct create_state *state)
{
    struct enc text = ENC_INIT;
    public_access_block_write(&text, &(struct public_access_block){ true, true, true, true });
    document_add(r, state, META_DOC_PUBLIC_ACCESS, &text);
}

static enum s3_error documents_make(struct request *r, struct create_state *state)
{
    struct acl_place place = { .is_bucket = true, .owner = state->owner, .bucket_owner = state->owner };
    enum bucket_ownership ownership = request_config(r)->buckets_as_aws ? OWNERSHIP_BUCKET_OWNER_ENFORCED : OWNERSHIP_OBJECT_WRITER;
    struct slice name;
    bool is_named = s3_value_get(&r->s3, OWNERSHIP_HEADER, &name);
    if (is_named && !ownership_parse(name, &ownership)) {
        return s3_fail_argument(&r->err, "Invalid x-amz-object-ownership header", OWNERSHIP_HEADER, name);
    }
    if (state->is_exact) {
        state->document_count =
            bucket_compat_documents(upload_expiry_write(request_config(r)->upload_expiry_ms, state->expiry), state->documents);
    } else if (acl_headers_resolve(r, &place, OWNERSHIP_OBJECT_WRITER, &state->acl) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED && !acl_is_owners(state->acl, &place)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_BUCKET_ACL_WITH_OBJECT_OWNERSHIP, NULL);
    }
    if (state->acl.len > 0) {
        state->documents[state->document_count++] = (struct meta_document){ META_DOC_ACL, SLICE_EMPTY, state->acl };
    }
    if (is_named || request_config(r)->buckets_as_aws) {
        ownership_add(r, state, ownership);
    }
    if (request_config(r)->buckets_as_aws) {
        struct enc text = ENC_INIT;
        block_add(r, state);
        s3_bucket_encryption_write(&text, true);
        document_add(r, state, META_DOC_ENCRYPTION, &text);
    }
    return S3_ERROR_NONE;
}

/* The operator has no user's secret, and yet makes buckets for them. */
static enum s3_error owner_choose(struct request *r, struct create_state *state)
{
    state->owner = r->auth.principal->account.canonical_id;
    if (!s3_value_get(&r->s3, OWNER_HEADER, &state->owner)) {
        return S3_ERROR_NONE;
    }
    if (r->auth.principal->kind != PRINCIPAL_ROOT) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, "Only the root keys can create a bucket for another account.");
    }
    bool is_id = state->owner.len == CANONICAL_ID_BYTES;
    for (size_t i = 0; is_id && i < state->owner.len; i++) {
        uint8_t c = state->owner.data[i];
        is_id = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
    }
    return is_id ? S3_ERROR_NONE : s3_fail_argument(&r->err, "The value is not a canonical user id.", OWNER_HEADER, state->owner);
}

/* Settings of a new bucket that are not offered are refused: a lock or a namespace must not be dropped. */
static enum s3_error create_headers(struct request *r)
{
    struct slice value;
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (slice_equal_str(r->s3.bucket, ROOTS_BUCKET) && r->auth.principal->kind != PRINCIPAL_ROOT) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, "Only the root keys can create a bucket with this name.");
    }
    if (s3_value_get(&r->s3, LOCK_HEADER, &value) && !s3_name_equal(value, "true") && !s3_name_equal(value, "false")) {
        return s3_fail_argument(&r->err, "The value is neither true nor false.", LOCK_HEADER, value);
    }
    bool is_fine = owner_choose(r, r->state) == S3_ERROR_NONE && namespace_check(r) == S3_ERROR_NONE;
    return is_fine ? documents_make(r, r->state) : r->err.code;
}

static void mode_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    struct create_state *state = r->state = request_zalloc(r, sizeof(*state));
    const struct slice stored = r->calls->op.setting.value;
    json_auto_t *mode = json_loadb((const char *)stored.data, stored.len, 0, NULL);
    state->is_exact = request_config(r)->is_minio_exact || json_is_true(json_object_get(mode, "exact"));
    if (create_headers(r) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    upload_body_run(r, NULL, create_read);
}

/* The store may have adopted another mode since this gateway started. */
void bucket_create(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(COMPAT_SETTING) };
    (void)request_query(r, &query, mode_asked);
}
