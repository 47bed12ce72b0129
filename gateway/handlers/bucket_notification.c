/*
 * The second half of PutBucketNotificationConfiguration: the document is checked and written (bucket_document.c).
 *
 *   ASKED (the targets) -> PROPOSED (the document, and a reader for each target) -> answered
 *
 * No target is called: one that is away gets its events, and the test message before them, when it comes.
 */
#include "gateway/request/operations.h"

#include "common/base/level.h"
#include "gateway/events/notification.h"
#include "gateway/request/request_revision.h"

static void put_decided(struct request *r)
{
    if (r->calls->op.status == ERRC_OK && r->calls->op.result.outcome == META_TOO_LARGE) {
        request_fail_with(r, S3_ERROR_TOO_MANY_CONFIGURATIONS,
                          "Too many earlier configurations still have undelivered events. Try again when their targets have caught up.");
    } else if (request_change_taken(r)) {
        request_reply_empty(r, 200);
    }
}

static void put_propose(struct request *r, const struct target_list *targets)
{
    const struct s3_xml_node *root = r->state;
    struct slice skips = SLICE_EMPTY;
    struct meta_command command = { .type = META_CMD_NOTIFICATION_PUT };
    struct meta_notification_put *put = &command.notification_put;
    struct slice region = r->bucket.region.len > 0 ? r->bucket.region : request_config(r)->s3.region;
    put->greets = !s3_value_get(&r->s3, "x-amz-skip-destination-validation", &skips) || !s3_name_equal(skips, "true");
    const struct notification_scope scope = { .targets = targets,
                                              .audit_target = request_config(r)->audit_target,
                                              .region = region,
                                              .owner = r->bucket.owner,
                                              .skips_validation = !put->greets };
    if (notification_subscriptions(&r->scratch, root, &scope, put, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    put->bucket_id = r->bucket.id;
    put->if_revision = request_revision_expected(r);
    put->document = root->child != NULL ? enc_slice(&r->out) : SLICE_EMPTY;
    (void)request_propose(r, &command, put_decided); /* found again as r->calls */
}

static void targets_asked(struct request *r)
{
    struct target_list targets;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    enum errc rc = target_list_decode(r->calls->op.setting.value, &r->scratch, &targets);
    if (rc != ERRC_OK) {
        request_fail_errc(r, rc, NULL);
    } else {
        put_propose(r, &targets);
    }
}

static void targets_ask(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(TARGETS_SETTING) };
    (void)request_query(r, &query, targets_asked); /* found again as r->calls */
}

static void level_asked(struct request *r)
{
    if (request_level_reached(r, LEVEL_MINIO)) {
        targets_ask(r);
    }
}

static bool asks_for_reads(const struct s3_xml_node *root)
{
    struct enc filter = ENC_INIT;
    notification_read_filter(root, &filter);
    const bool asks = filter.len > 0;
    enc_free(&filter);
    return asks;
}

void bucket_notification_put(struct request *r)
{
    const struct s3_xml_node *root = r->state;
    if (root->child == NULL && (r->bucket.documents & META_DOC_BIT(META_DOC_NOTIFICATION)) == 0 && request_revision_expected(r).len == 0) {
        request_reply_empty(r, 200); /* at any level */
    } else if (asks_for_reads(root)) {
        request_level_ask(r, level_asked);
    } else {
        targets_ask(r);
    }
}
