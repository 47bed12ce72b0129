/*
 * The public access block of an account: PutPublicAccessBlock, GetPublicAccessBlock and DeletePublicAccessBlock of S3 Control.
 *
 *   Put:    READING (document) -> PROPOSED -> answered
 *   Get:    ASKED -> answered
 *   Delete: PROPOSED -> answered
 *
 * It is a setting of the metadata service, the document as it is written here; empty: deleted. Each decision that rests on something
 * public asks for it anew (access_check.c), so a change holds from its answer on.
 */
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/documents/s3_xml_write.h"

/* The canonical id of the account that is named: one's own, or for root any. Empty, and r->err set, where it is neither. */
static struct slice account_read(struct request *r)
{
    const struct principal *principal = r->auth.principal;
    struct slice number = SLICE_EMPTY;
    (void)s3_value_get(&r->s3, "x-amz-account-id", &number); /* the router has found it */
    if (number.len != ACCOUNT_NUMBER_BYTES) {
        (void)s3_fail(&r->err, S3_ERROR_INVALID_REQUEST,
                      "x-amz-account-id is not a valid account id"); /* returns the code that was given */
        return SLICE_EMPTY;
    }
    if (slice_equal(number, principal->account.number)) {
        return principal->account.canonical_id;
    }
    if (principal->kind != PRINCIPAL_ROOT) {
        (void)s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, NULL); /* likewise */
        return SLICE_EMPTY;
    }
    char *id = request_zalloc(r, CANONICAL_ID_BYTES + 1);
    account_canonical_id(number, id);
    return slice_str(id);
}

static void change_decided(struct request *r)
{
    if (request_change_taken(r)) {
        request_reply_empty(r, r->s3.operation == S3_OPERATION_DELETE_ACCOUNT_BLOCK ? 204 : 200);
    }
}

static void change_propose(struct request *r, struct slice document)
{
    struct slice account = account_read(r);
    if (account.len == 0) {
        request_fail(r);
        return;
    }
    struct meta_command command = { .type = META_CMD_SETTING_PUT };
    command.setting_put = (struct meta_setting_put){ access_block_setting(&r->scratch, account), document };
    (void)request_propose(r, &command, change_decided); /* found again as r->calls */
}

static void put_read(struct request *r)
{
    struct s3_xml_node *root;
    if (r->err.code != S3_ERROR_NONE ||
        s3_document_read_new(&r->scratch, r->body.document, S3_XML_BYTES_MAX, &s3_document_public_access, &root, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct enc text = ENC_INIT;
    s3_xml_tree_write(&text, root);
    change_propose(r, enc_slice(&text)); /* encoded before it returns */
    enc_free(&text);
}

void account_block_put(struct request *r)
{
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    upload_body_run(r, NULL, put_read);
}

void account_block_delete(struct request *r)
{
    change_propose(r, SLICE_EMPTY);
}

static void get_asked(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_setting_reply *reply = &call->op.setting;
    if (reply->outcome != META_OK || reply->value.len == 0) {
        request_fail_with(r, S3_ERROR_NO_SUCH_PUBLIC_ACCESS_BLOCK_CONFIGURATION, NULL);
        return;
    }
    struct public_access_block block = public_access_block_parse(reply->value);
    s3_xml_raw(&r->out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<PublicAccessBlockConfiguration xmlns=\"" S3_XML_CONTROL_NAMESPACE "\">");
    s3_xml_element_bool(&r->out, "BlockPublicAcls", block.block_acls);
    s3_xml_element_bool(&r->out, "IgnorePublicAcls", block.ignore_acls);
    s3_xml_element_bool(&r->out, "BlockPublicPolicy", block.block_policy);
    s3_xml_element_bool(&r->out, "RestrictPublicBuckets", block.restrict_buckets);
    s3_xml_close(&r->out, "PublicAccessBlockConfiguration");
    request_reply_xml(r, 200);
}

void account_block_get(struct request *r)
{
    struct slice account = account_read(r);
    if (account.len == 0) {
        request_fail(r);
        return;
    }
    struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(&r->scratch, account) };
    (void)request_query(r, &query, get_asked); /* found again as r->calls */
}
