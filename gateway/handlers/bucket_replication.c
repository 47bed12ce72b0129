/*
 * The second half of PutBucketReplication (bucket_document.c), and DeleteBucketReplication.
 *
 *   ASKED (for keys of a KMS the level; the remotes and their claims) -> PROPOSED (the document, its destinations and their readers) ->
 * answered
 *
 * No remote is called: what is wrong there `cairn replication status` tells, and nothing is lost meanwhile.
 */
#include "gateway/request/operations.h"

#include "gateway/access/author.h"
#include "gateway/events/remote_claim.h"
#include "gateway/events/replication_rules.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/request_revision.h"

#define AUTHOR_VALUES_BYTES (1u << 20) /* more than all headers of a request */

static void decided(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    struct meta_command *put = r->s3.operation == S3_OPERATION_PUT_BUCKET_REPLICATION ? r->state : NULL;
    if (request_call_unheard(r->calls) && put != NULL && put->replication_put.author.len > 0) { /* below level 11 rules have no author */
        put->replication_put.author = SLICE_EMPTY;
        (void)request_propose(r, put, decided); /* found again as r->calls */
    } else if (op->status == ERRC_OK && op->result.outcome == META_FOREIGN) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "A destination bucket belongs to another account. The operator can share it.");
    } else if (op->status == ERRC_OK && op->result.outcome == META_BUCKET_STATE) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "Versioning must be 'Enabled' on the bucket to apply a replication configuration.");
    } else if (op->status == ERRC_OK && op->result.outcome == META_TOO_LARGE) {
        request_fail_with(r, S3_ERROR_TOO_MANY_CONFIGURATIONS, "The bucket's journal has too many readers.");
    } else if (request_change_taken(r)) {
        request_reply_empty(r, r->s3.operation == S3_OPERATION_PUT_BUCKET_REPLICATION ? 200 : 204);
    }
}

static const struct principal *assumer_find(struct request *r)
{
    const struct slice key = author_assumer_key(r->auth.principal);
    return key.len > 0 ? request_account(r, ACCOUNT_BY_ACCESS_KEY, key) : NULL;
}

/* From here on r->state is the command. */
static void put_propose(struct request *r, const struct meta_command *command)
{
    struct author_request request = { r->auth.principal, r->auth.access_key, SLICE_EMPTY, access_value, &r->access };
    struct enc author = ENC_INIT;
    (void)s3_value_get(&r->s3, "x-amz-security-token", &request.token); /* only sessions have one */
    arena_init(&r->values, AUTHOR_VALUES_BYTES);
    author_write_assumed(&request, assumer_find(r), &author);
    arena_done(&r->values);
    struct meta_command *kept = r->state = request_zalloc(r, sizeof(*kept) + author.len);
    *kept = *command;
    kept->replication_put.if_revision = request_revision_expected(r);
    kept->replication_put.author = slice_of(memcpy(kept + 1, author.data, author.len), author.len);
    enc_free(&author);
    (void)request_propose(r, kept, decided); /* found again as r->calls */
}

struct put_state {
    const struct s3_xml_node *root;
    struct remote_claims claims;
    unsigned settings_taken;
};

/* The source of a migration is not among these claims. That one ends by itself, so a rule may wait for it. */
static enum s3_error claims_check(struct request *r, const struct remote_claims *claims, const struct meta_replication_put *put)
{
    for (uint32_t i = 0; i < put->count; i++) {
        char service[REMOTE_SERVICE_BYTES];
        struct remote_claim wanted = remote_claim_of_rules(r->s3.bucket, r->bucket.owner, &put->destinations[i]);
        wanted.service = remote_claims_service(claims, wanted.remote, service);
        if (remote_claims_obstacle(claims, &wanted) != NULL) {
            (void)s3_fail(&r->err, S3_ERROR_ACCESS_DENIED,
                          "The operator has reserved a destination for this store's own data: choose another.");
            s3_error_add(&r->err, "Remote", wanted.remote);
            s3_error_add(&r->err, "Destination", wanted.bucket);
            return S3_ERROR_ACCESS_DENIED;
        }
    }
    return S3_ERROR_NONE;
}

static void rules_judge(struct request *r, const struct put_state *state)
{
    struct meta_command command = { .type = META_CMD_REPLICATION_PUT,
                                    .replication_put = { .bucket_id = r->bucket.id, .document = enc_slice(&r->out) } };
    struct meta_replication_put *put = &command.replication_put;
    const struct slice author =
        r->auth.principal->kind == PRINCIPAL_ROOT ? SLICE_EMPTY : author_access_key(r->auth.principal, r->auth.access_key);
    if (replication_destinations(&r->scratch, state->root, &state->claims.remotes, r->bucket.owner, author, put, &r->err) !=
            S3_ERROR_NONE ||
        claims_check(r, &state->claims, put) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        put_propose(r, &command);
    }
}

static void setting_ask(struct request *r);

static void setting_asked(struct request *r)
{
    struct put_state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const enum errc rc = remote_claims_take_setting(&state->claims, state->settings_taken++, r->calls->op.setting.value);
    if (rc != ERRC_OK) {
        request_fail_errc(r, rc, NULL);
    } else if (state->settings_taken < REMOTE_CLAIM_SETTINGS) {
        setting_ask(r);
    } else {
        rules_judge(r, state);
    }
}

static void setting_ask(struct request *r)
{
    const struct put_state *state = r->state;
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(remote_claims_setting(state->settings_taken)) };
    (void)request_query(r, &query, setting_asked); /* found again as r->calls */
}

static void remotes_ask(struct request *r)
{
    struct put_state *state = request_zalloc(r, sizeof(*state));
    *state = (struct put_state){ .root = r->state, .claims.arena = &r->scratch };
    r->state = state;
    setting_ask(r);
}

/* Each version under a key of a KMS is opened as its rule's author, long after this request. */
void bucket_replication_put(struct request *r)
{
    const struct principal *principal = r->auth.principal;
    const bool lacks_assumer = author_assumer_key(principal).len > 0 && assumer_find(r) == NULL;
    if (request_accounts_await(r, bucket_replication_put)) {
        return;
    }
    if (lacks_assumer) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "The access key that assumed this role has been deleted: assume the role again.");
    } else if (!replication_takes_kms(r->state)) {
        remotes_ask(r);
    } else if ((principal->session != NULL && !session_acts_as_key(principal->session)) ||
               (principal->kind != PRINCIPAL_ROOT && principal->kind != PRINCIPAL_USER)) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "A rule with SseKmsEncryptedObjects decrypts with the rights of the access key that "
                                                     "puts it: use one that is not temporary.");
    } else {
        request_seal_probe(r, remotes_ask);
    }
}

void bucket_replication_delete(struct request *r)
{
    const struct meta_command command = { .type = META_CMD_REPLICATION_PUT,
                                          .replication_put = { .bucket_id = r->bucket.id, .if_revision = request_revision_expected(r) } };
    if ((r->bucket.documents & META_DOC_BIT(META_DOC_REPLICATION)) == 0 && command.replication_put.if_revision.len == 0) {
        request_reply_empty(r, 204); /* at any level */
    } else {
        (void)request_propose(r, &command, decided); /* found again as r->calls */
    }
}
