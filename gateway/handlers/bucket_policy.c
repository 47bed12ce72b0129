/*
 * PutBucketPolicy, GetBucketPolicy, DeleteBucketPolicy, GetBucketPolicyStatus.
 *
 *   Put:          READING -> (conditional: ASKED ->) parsed -> (public: is that allowed? ASKED ->) PROPOSED -> answered
 *   Get, Status:  (the bucket's record says that there is none: answered) -> ASKED -> answered
 *   Delete:       PROPOSED -> answered
 *
 * The policy is returned as it was sent, to the byte. x-amz-confirm-remove-self-bucket-access changes nothing: as on AWS, a policy that
 * shuts its author out is taken, and root can always replace it. Source: S3-SURFACE 3, 4.16, 4.17.
 */
#include "common/io/log.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/revision.h"
#include "gateway/access/name_pin.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_edition.h"
#include "gateway/access/policy/policy_grants.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/request_revision.h"
#include "gateway/s3/documents/s3_xml_read.h"
#include "gateway/s3/documents/s3_xml_write.h"

/* A policy may let others in, but it is the owner's account that reads and changes it. True: refused, and answered. */
static bool is_foreign(struct request *r)
{
    const struct principal *principal = r->auth.principal;
    if (principal->kind == PRINCIPAL_ROOT || slice_equal(principal->account.canonical_id, r->bucket.owner)) {
        return false;
    }
    request_fail_with(r, S3_ERROR_METHOD_NOT_ALLOWED, NULL);
    return true;
}

/* ---- Put, Delete ---- */

static void change_decided(struct request *r)
{
    if (request_change_taken(r)) {
        request_reply_empty(r, 204);
    }
}

static void change_propose(struct request *r, struct slice text)
{
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    command.document_put.bucket_id = r->bucket.id;
    command.document_put.if_revision = request_revision_expected(r);
    command.document_put.document = (struct meta_document){ META_DOC_POLICY, SLICE_EMPTY, text };
    command.document_put.remove = text.len == 0;
    (void)request_propose(r, &command, change_decided); /* found again as r->calls */
}

struct put_state {
    struct slice former; /* the stored text that a conditional request edits */
    struct slice given;  /* what was sent, if r->body.document is now its adapted form */
    unsigned level;      /* of the cluster, with `given` */
    struct slice text;   /* what is to be stored */
};

static void block_known(struct request *r)
{
    if (r->access.account_block.block_policy) {
        request_cause(r, "BlockPublicPolicy");
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, NULL);
    } else {
        change_propose(r, ((struct put_state *)r->state)->text);
    }
}

/* An edit may leave a deleted user's statement in place, where it stays dead. Otherwise that statement would block every revocation. */
static bool was_named_before(const struct request *r, struct slice name)
{
    struct slice text = ((const struct put_state *)r->state)->former;
    return policy_mark_take(&text) && name_pins_find(name_pins_take(&text), name).is_set;
}

/* While one is missing all are taken, so that the others are asked for with him. */
static bool principal_exists(void *data, struct slice name)
{
    struct request *r = data;
    return request_account(r, ACCOUNT_BY_PRINCIPAL, name) != NULL || request_accounts_missing(r) ||
           request_config(r)->accounts.find == NULL || was_named_before(r, name);
}

static const struct principal *holder_find(void *data, struct slice arn)
{
    return request_account(data, ACCOUNT_BY_PRINCIPAL, arn);
}

static enum errc dead_grants_keep(struct request *r, const struct policy *policy, struct enc *pins, struct error *error)
{
    const struct slice text = ((struct put_state *)r->state)->former;
    struct policy *stored = NULL;
    if (text.len == 0 ||
        policy_parse(text, &(struct policy_scope){ .kind = POLICY_BUCKET, .bucket = r->s3.bucket }, &stored, NULL) != ERRC_OK) {
        return ERRC_OK;
    }
    const struct slice account = r->auth.principal->kind == PRINCIPAL_ROOT ? SLICE_EMPTY : r->auth.principal->account.number;
    const struct policy_edit edit = { stored, policy, text, r->body.document, holder_find, r, account };
    const enum errc rc = policy_pins_keep(&edit, pins, error);
    policy_destroy(stored);
    return rc;
}

/* Parsing has looked up everybody whom the policy names. NULL: the edit would revive a grant, or the text is too long. */
static char *stored_text_make(struct request *r, const struct policy *policy, struct error *error)
{
    const struct put_state *state = r->state;
    struct enc stored = ENC_INIT, pins = ENC_INIT;
    char *text = NULL;
    enc_raw(&stored, r->body.document.data, r->body.document.len);
    if (dead_grants_keep(r, policy, &pins, error) == ERRC_OK &&
        (state->given.len == 0 || minio_policy_keep_written(&stored, state->given, state->level, error) == ERRC_OK)) {
        policy_pins_write(policy, holder_find, r, &pins);
        enc_raw(&stored, pins.data, pins.len);
        enc_format(&stored, POLICY_STRICT_MARK);
        text = memcpy(request_zalloc(r, stored.len + 1), stored.data, stored.len);
    }
    enc_free(&stored);
    enc_free(&pins);
    return text;
}

/* A policy from before the bucket had MinIO's rules must stay editable, or its grants could not be revoked one by one. */
static bool refuses_named_grants(const struct bucket_access *stored)
{
    return stored->has_minio_rules && (stored->policy == NULL || !minio_policy_grants_by_name(stored->policy, MINIO_POLICY_SENT));
}

static void put_read(struct request *r)
{
    struct policy_scope scope = { .kind = POLICY_BUCKET,
                                  .bucket = r->s3.bucket,
                                  .principal_exists = principal_exists,
                                  .data = r,
                                  .is_new = true,
                                  .is_adapted = ((struct put_state *)r->state)->given.len > 0,
                                  .author = r->auth.principal };
    struct policy *policy = NULL;
    struct error error = ERROR_INIT;
    if (is_foreign(r)) { /* now */
        return;
    }
    const enum errc rc = policy_parse(r->body.document, &scope, &policy, &error);
    if (request_accounts_await(r, put_read)) {
        policy_destroy(policy);
        return;
    }
    if (rc != ERRC_OK) {
        char where[POLICY_FLAW_BYTES];
        (void)s3_fail(&r->err, S3_ERROR_MALFORMED_POLICY, arena_strndup(&r->scratch, error.text, strlen(error.text)));
        if (policy_flaw(r->body.document, where)) { /* beside AWS's message, which does not say where */
            s3_error_add(&r->err, "Detail", slice_str(arena_strndup(&r->scratch, where, strlen(where))));
        }
        request_fail(r);
        return;
    }
    if (refuses_named_grants(r->access.documents) && minio_policy_grants_by_name(policy, MINIO_POLICY_SENT)) {
        policy_destroy(policy);
        request_fail_with(r, S3_ERROR_MALFORMED_POLICY,
                          "A grant to a named principal has no effect in MinIO, whose rules this bucket follows. Attach a policy to the "
                          "user, use 'cairn bucket allow', or have the operator run 'cairn compat set BUCKET --access aws'.");
        return;
    }
    if (r->access.documents->has_minio_rules && policy_has_denial(policy)) {
        LOG_WARN(
            log_event("policy_adapted"), log_slice("name", r->s3.bucket),
            log_text("note", "MinIO applies a bucket policy's denials only to anonymous requests, and Cairn applies them to users too"));
    }
    const char *text = stored_text_make(r, policy, &error);
    bool is_public = policy_is_public(policy);
    policy_destroy(policy);
    if (text == NULL) {
        request_fail_with(r, S3_ERROR_MALFORMED_POLICY, arena_strndup(&r->scratch, error.text, strlen(error.text)));
        return;
    }
    ((struct put_state *)r->state)->text = slice_str(text);
    if (is_public) {
        access_block_ask(r, block_known);
    } else {
        change_propose(r, slice_str(text));
    }
}

/* The commit checks the revision again, so the pins that are kept are those of the policy that is replaced. */
static void former_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_documents_reply *reply = &r->calls->op.documents;
    const struct slice former = reply->count > 0 ? reply->documents[0].value : SLICE_EMPTY;
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
    } else if (!revision_matches(request_revision_expected(r), former)) {
        request_fail_outcome(r, META_PRECONDITION);
    } else {
        ((struct put_state *)r->state)->former = former;
        put_read(r);
    }
}

/* A conditional request is an edit of the stored policy. Any other replaces it, and binds each name to its present holder. */
static void former_ask(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = r->bucket.id, .from = META_DOC_BIT(META_DOC_POLICY) };
    if (request_revision_expected(r).len == 0) {
        put_read(r);
        return;
    }
    (void)request_query(r, &query, former_asked); /* found again as r->calls */
}

static void level_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    struct dec value = dec_of(r->calls->op.setting.value);
    ((struct put_state *)r->state)->level = r->calls->op.setting.outcome == META_OK ? dec_uint32(&value) : LEVEL_FIRST;
    former_ask(r);
}

#define LOGGED_NOTES_MAX 10

static void put_arrived(struct request *r)
{
    struct enc adapted = ENC_INIT;
    struct error error = ERROR_INIT;
    json_auto_t *notes = json_array();
    struct put_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    /* A longer text is refused by the parser, and must not be read into memory as JSON first. */
    if (r->access.documents->has_minio_rules && r->body.document.len <= POLICY_TEXT_BYTES_MAX &&
        minio_policy_adapt(r->body.document, MINIO_POLICY_SENT, &adapted, notes, &error) == ERRC_OK) {
        state->given = r->body.document;
        r->body.document = slice_of(memcpy(request_zalloc(r, adapted.len), adapted.data, adapted.len), adapted.len);
    }
    enc_free(&adapted);
    if (error.code != ERRC_OK) {
        request_fail_with(r, S3_ERROR_MALFORMED_POLICY, arena_strndup(&r->scratch, error.text, strlen(error.text)));
        return;
    }
    for (size_t i = 0; i < json_array_size(notes) && i < LOGGED_NOTES_MAX; i++) {
        LOG_WARN(log_event("policy_adapted"), log_slice("name", r->s3.bucket),
                 log_text("note", json_string_value(json_array_get(notes, i))));
    }
    if (state->given.len > 0) {
        request_level_ask(r, level_asked);
    } else {
        former_ask(r);
    }
}

/* No Content-MD5 or checksum is asked for: minio-go and mc send none (S3-SURFACE 1.8). What is sent is checked. */
void bucket_policy_put(struct request *r)
{
    if (is_foreign(r)) {
        return;
    }
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, put_arrived);
}

void bucket_policy_delete(struct request *r)
{
    if (!is_foreign(r)) {
        change_propose(r, SLICE_EMPTY);
    }
}

/* ---- Get, Status ---- */

static void absent_answer(struct request *r)
{
    (void)s3_fail(&r->err, S3_ERROR_NO_SUCH_BUCKET_POLICY, NULL); /* returns the code that was given */
    s3_error_add(&r->err, "BucketName", r->s3.bucket);
    request_fail(r);
}

/* One that this program can't read lets nobody in (gateway/access/bucket_access.h). */
static void status_answer(struct request *r, struct slice text)
{
    struct policy_scope scope = { .kind = POLICY_BUCKET, .bucket = r->s3.bucket };
    struct policy *policy = NULL;
    struct error error = ERROR_INIT;
    enum errc rc = policy_parse(text, &scope, &policy, &error);
    s3_xml_root(&r->out, "PolicyStatus");
    s3_xml_element_bool(&r->out, "IsPublic", rc == ERRC_OK && policy_is_public(policy));
    s3_xml_close(&r->out, "PolicyStatus");
    policy_destroy(policy);
    request_reply_xml(r, 200);
}

/*
 * The written text has the policy's meaning only where it would be adapted again. Another Cairn that migrates the bucket stores what it
 * reads without adapting it, and would lose a part of a Deny. It says so in a signed header. Earlier releases are known only by their
 * User-Agent, which a proxy may replace.
 */
static bool reads_written(const struct request *r)
{
    return (r->bucket.documents & META_DOC_BIT(META_DOC_MINIO_ACCESS)) != 0 &&
           http_header_find(r->http, POLICY_EVALUATED_HEADER).len == 0 &&
           !slice_starts(http_header_find(r->http, "User-Agent"), slice_str("cairn/"));
}

static void get_asked(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_documents_reply *reply = &call->op.documents;
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
    } else if (reply->count == 0) {
        absent_answer(r);
    } else if (r->s3.operation == S3_OPERATION_GET_BUCKET_POLICY_STATUS) {
        status_answer(r, reply->documents[0].value);
    } else {
        struct slice text = reply->documents[0].value;
        request_revision_header(r, text);
        if (policy_mark_take(&text)) {
            (void)name_pins_take(&text);
        }
        if (!reads_written(r) || !policy_written_read(text, &r->out)) {
            text = policy_written_strip(text);
            enc_raw(&r->out, text.data, text.len);
        }
        request_reply_json(r, 200);
    }
}

void bucket_policy_get(struct request *r)
{
    if (r->s3.operation == S3_OPERATION_GET_BUCKET_POLICY && is_foreign(r)) {
        return;
    }
    if ((r->bucket.documents & META_DOC_BIT(META_DOC_POLICY)) == 0) {
        absent_answer(r);
        return;
    }
    struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = r->bucket.id, .from = META_DOC_BIT(META_DOC_POLICY) };
    (void)request_query(r, &query, get_asked); /* found again as r->calls */
}
