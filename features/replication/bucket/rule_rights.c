#include "features/replication/bucket/rule_rights.h"

#include "common/base/mem.h"
#include "features/identity/store/users_view.h"
#include "features/remote/pool/claim_list.h"
#include "features/replication/bucket/bucket_twin.h"
#include "gateway/access/access_actions.h"
#include "gateway/data/bundle.h"
#include "gateway/events/account_use.h"
#include "gateway/request/access/access_check.h"

#define TAG_KEY "s3:ExistingObjectTag/"

/* ---- one decision ---- */

struct subject {
    struct rule_rights *rights;
    const struct meta_object_reply *version; /* NULL: the bucket itself */
    struct meta_pair tags[S3_OBJECT_TAGS_MAX];
    size_t tag_count;
};

static bool subject_value(void *data, struct slice key, struct policy_values *ret)
{
    const struct subject *subject = data;
    if (s3_name_equal(key, "aws:ResourceAccount") || s3_name_equal(key, "s3:ResourceAccount")) {
        *ret = (struct policy_values){ &subject->rights->owner->account.number, 1 };
        return true;
    }
    for (size_t i = 0; i < subject->tag_count && s3_name_starts(key, TAG_KEY); i++) {
        if (slice_equal(subject->tags[i].name, slice_skip(key, strlen(TAG_KEY)))) {
            *ret = (struct policy_values){ &subject->tags[i].value, 1 };
            return true;
        }
    }
    return author_value(&subject->rights->author, key, ret);
}

static struct access_ground subject_decide(struct subject *subject, struct slice key, const char *action)
{
    const struct rule_rights *rights = subject->rights;
    const struct meta_bucket *bucket = &rights->bucket.op.documents.bucket;
    const struct meta_object_reply *version = subject->version;
    struct access_object object = { .exists = true, .owner = bucket->owner };
    struct access_need need = access_action_need(action, ACCESS_ON_BUCKET);
    struct access_ground ground = { .allows = false };
    struct enc arn = ENC_INIT;
    const char *why;
    enc_format(&arn, "arn:aws:s3:::%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    if (version != NULL) {
        enc_u8(&arn, '/');
        enc_raw(&arn, key.data, key.len);
        need = (struct access_need){ .action = action, .on = ACCESS_ON_OBJECT, .object_acl = S3_PERMISSION_READ };
        object.acl = version->attributes.acl;
        if (version->row.owner.len > 0) {
            object.owner = version->row.owner;
        }
    }
    const struct access_question question = { .principal = rights->author.principal,
                                              .resource = enc_slice(&arn),
                                              .bucket = rights->documents,
                                              .bucket_owner = bucket->owner,
                                              .is_versioned = true,
                                              .accepts_charge = true,
                                              .object = &object,
                                              .account_block = &rights->account_block,
                                              .value = subject_value,
                                              .data = subject,
                                              .ground = &ground };
    (void)access_decide(&question, &need, &why); /* it lacks nothing, so the ground has the verdict */
    enc_free(&arn);
    return ground;
}

/* Policies name reading by any of these actions. One Allow is enough, and so is one Deny. */
enum reason rule_rights_check_version(struct rule_rights *rights, struct lane *lane)
{
    static const char *const actions[] = { "s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectVersionForReplication" };
    struct subject subject = { .rights = rights, .version = lane_version(lane) };
    bool is_allowed = subject.version->row.delete_marker; /* it has none of the tags that an Allow may depend on */
    bool is_denied = false;
    if (rights->documents == NULL) {
        return REASON_NONE;
    }
    size_t at = 0;
    while (subject.tag_count < S3_OBJECT_TAGS_MAX &&
           meta_pairs_next(subject.version->attributes.tags, &at, &subject.tags[subject.tag_count])) {
        subject.tag_count++;
    }
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        const struct access_ground ground = subject_decide(&subject, lane->key, actions[i]);
        is_allowed = is_allowed || ground.allows;
        is_denied = is_denied || (!ground.allows && ground.statement > 0);
    }
    if (is_allowed && !is_denied) {
        return REASON_NONE;
    }
    return lane_fail(lane, REASON_DENIED, "%s, who put the rules, may not read this version", rights->author.arn);
}

/* ---- the destination ---- */

static enum reason destination_check(struct lane *lane, struct slice owner)
{
    char name[META_DESTINATION_SETTING_BYTES];
    const struct partner *partner = lane->partner;
    const struct meta_query query = { .type = META_QRY_SETTING,
                                      .name = meta_destination_setting(slice_str(partner->service), lane->errand->far_bucket, name) };
    META_CALL(call);
    if (!account_may_use(enc_slice(&partner->accounts), owner)) {
        return lane_fail(lane, REASON_DENIED, "the remote's --accounts do not include the bucket's account");
    }
    enum reason reason = lane_ask(lane, &call, &query);
    if (reason == REASON_NONE && !meta_accounts_admit(call.op.setting.value, owner)) {
        reason = lane_fail(lane, REASON_DENIED, "the destination belongs to another account: see 'cairn remote share'");
    }
    return reason;
}

/* Two addresses may lead to one store, so other accounts than root's need proof that a claimed bucket of this name is another one. */
static bool is_told_apart(struct lane *lane, const struct remote_claim *wanted, const struct remote_claim *held)
{
    if (wanted->use == REMOTE_USE_ROOT_RULES) {
        return true;
    }
    char *known_key =
        mem_format("%.*s%s", (int)held->prefix.len, (const char *)held->prefix.data, held->use == REMOTE_USE_TIER ? TIER_MARKER_NAME : "");
    const bool differs = bucket_twin_differs(lane, held->remote, slice_str(known_key));
    mem_free(known_key);
    return differs;
}

/* The rules may be older than the claim, or than a change of their remote. */
static enum reason claims_check(struct lane *lane, const struct meta_bucket *bucket, const struct meta_destination *destination)
{
    CLAIM_LIST(claims);
    struct error e = ERROR_INIT;
    const struct service_context *process = lane->partner->shop->process;
    struct remote_claim wanted = remote_claim_of_rules(bucket->name, bucket->owner, destination);
    wanted.service = slice_str(lane->partner->service);
    if (claim_list_read(process, &claims, &e) != ERRC_OK || claim_list_add_migration(process, &claims, wanted.bucket, &e) != ERRC_OK) {
        return lane_fail(lane, REASON_SOURCE, "%s", e.text);
    }
    for (const struct remote_claim *held = claims.reserved; held != NULL; held = held->next) {
        const enum remote_clash clash = remote_claim_clash(&wanted, held);
        if (clash == REMOTE_CLASH_CERTAIN) {
            return lane_fail(lane, REASON_DENIED, "%s", remote_uses[held->use].pause);
        }
        if (clash == REMOTE_CLASH_POSSIBLE && !is_told_apart(lane, &wanted, held)) {
            return lane_fail(lane, REASON_DENIED, "%s. If it only has the same name, it must answer s3:ListBucketVersions",
                             remote_uses[held->use].pause);
        }
    }
    return REASON_NONE;
}

static enum reason principals_read(struct rule_rights *rights, struct lane *lane, struct slice author)
{
    const struct journal_shop *shop = lane->partner->shop;
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    enum errc rc = users_view_open(shop->process, &set, &e);
    if (rc == ERRC_OK) {
        struct principal *owner = identity_account(set, ACCOUNT_BY_CANONICAL_ID, rights->bucket.op.documents.bucket.owner);
        rights->owner = owner != NULL ? principal_ref(owner) : NULL;
        if (author.len > 0) {
            author_open(&rights->author, author, set, shop->region, env_wall_ms(shop->caller.env));
        }
        rc = users_view_status(set, &e);
        users_view_close(set);
    }
    return rc == ERRC_OK ? REASON_NONE : lane_fail(lane, REASON_SOURCE, "%s", e.text);
}

static enum reason author_check(struct rule_rights *rights, struct lane *lane)
{
    const struct meta_documents_reply *reply = &rights->bucket.op.documents;
    if (rights->author.principal == NULL) {
        return lane_fail(lane, REASON_DENIED, "%s, who put the rules, is deleted, disabled, renamed or revoked: put them again",
                         rights->author.arn);
    }
    const struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(&rights->bucket.arena, reply->bucket.owner) };
    META_CALL(call);
    const enum reason reason = lane_ask(lane, &call, &query);
    if (reason == REASON_NONE && call.op.setting.outcome == META_OK) {
        rights->account_block = public_access_block_parse(call.op.setting.value);
    }
    if (reason != REASON_NONE) {
        return reason;
    }
    const struct bucket_documents documents = access_documents(reply);
    rights->documents = bucket_access_create(reply->bucket.name, &documents);
    if (!subject_decide(&(struct subject){ .rights = rights }, SLICE_EMPTY, "s3:PutReplicationConfiguration").allows) {
        return lane_fail(lane, REASON_DENIED, "%s, who put the rules, has lost s3:PutReplicationConfiguration: put them again",
                         rights->author.arn);
    }
    return REASON_NONE;
}

enum reason rule_rights_open(struct rule_rights *rights, struct lane *lane, uint64_t edition)
{
    const uint64_t kinds = ACCESS_DOCUMENTS | META_DOC_BIT(META_DOC_REPLICATION_PLAN) | META_DOC_BIT(META_DOC_REPLICATION_AUTHOR);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = lane->errand->bucket_id,
                                      .from = kinds & ~META_DOC_BIT(META_DOC_LIFECYCLE) }; /* with that, the answer might be too large */
    const struct meta_documents_reply *reply = &rights->bucket.op.documents;
    struct meta_plan plan;
    rule_rights_close(rights);
    enum reason reason = lane_ask(lane, &rights->bucket, &query);
    if (reason != REASON_NONE) {
        return reason;
    }
    /* Rules that were just deleted have no author any more, and would pass for those of an earlier release. */
    if (reply->truncated || !meta_plan_decode(job_document_found(reply, META_DOC_REPLICATION_PLAN), &plan) ||
        plan.slots[lane->errand->slot].edition != edition) {
        return lane_fail(lane, REASON_SOURCE, "the rules have just changed");
    }
    const struct slice author = job_document_found(reply, META_DOC_REPLICATION_AUTHOR);
    reason = destination_check(lane, reply->bucket.owner);
    if (reason == REASON_NONE) {
        reason = claims_check(lane, &reply->bucket, &plan.slots[lane->errand->slot]);
    }
    if (reason == REASON_NONE) {
        reason = principals_read(rights, lane, author);
    }
    if (reason != REASON_NONE || (rights->author.principal != NULL && rights->author.principal->kind == PRINCIPAL_ROOT)) {
        return reason;
    }
    if (rights->owner == NULL || rights->owner->account.is_suspended) {
        return lane_fail(lane, REASON_DENIED, "the bucket's account is suspended or deleted");
    }
    return author.len > 0 ? author_check(rights, lane) : REASON_NONE;
}

void rule_rights_close(struct rule_rights *rights)
{
    bucket_access_unref(rights->documents);
    author_close(&rights->author);
    principal_unref(rights->owner);
    meta_call_end(&rights->bucket);
    *rights = (struct rule_rights){ .owner = NULL };
}
