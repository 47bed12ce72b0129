/*
 * The second half of PutBucketNotificationConfiguration: the document is checked and written (bucket_document.c).
 *
 *   ASKED (the targets) -> PROPOSED (the document, and a reader for each target) -> answered
 *
 * No target is called: one that is away gets its events, and the test message before them, when it comes.
 */
#include "gateway/handlers/operations.h"

#include "gateway/events/account_use.h"
#include "gateway/events/notification.h"

static void put_decided(struct request *r)
{
    if (r->calls->op.status == ERRC_OK && r->calls->op.result.outcome == META_TOO_LARGE) {
        request_fail_with(r, S3_ERROR_TOO_MANY_CONFIGURATIONS, "Events of too many earlier configurations still wait for their targets.");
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
    if (notification_subscriptions(&r->scratch, root, targets, region, r->bucket.owner, put, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    put->bucket_id = r->bucket.id;
    put->document = root->child != NULL ? enc_slice(&r->out) : SLICE_EMPTY;
    put->greets = !s3_value_get(&r->s3, "x-amz-skip-destination-validation", &skips) || !s3_name_equal(skips, "true");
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
        account_targets_keep(&targets, request_config(r)->audit_target, r->bucket.owner);
        put_propose(r, &targets);
    }
}

void bucket_notification_put(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(TARGETS_SETTING) };
    const struct s3_xml_node *root = r->state;
    if (root->child == NULL && (r->bucket.documents & META_DOC_BIT(META_DOC_NOTIFICATION)) == 0) {
        request_reply_empty(r, 200); /* at any level */
    } else {
        (void)request_query(r, &query, targets_asked); /* found again as r->calls */
    }
}
