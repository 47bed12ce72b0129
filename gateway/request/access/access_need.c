#include "gateway/request/access/access_need.h"

#include "common/base/assert.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/object/replica_request.h"

#define VALUES_BYTES_MAX (1u << 20)
#define VALUE_BYTES_MAX  (64u << 10) /* no block of one value is longer: it comes from a head */

static struct slice resource_arn(struct request *r, const struct access_check *check, enum access_on on)
{
    struct slice bucket = on == ACCESS_ON_SERVICE ? slice_str("*") : check->bucket_name;
    static const char prefix[] = "arn:aws:s3:::";
    struct slice key = on == ACCESS_ON_OBJECT ? check->key : SLICE_EMPTY;
    uint8_t *text = arena_alloc(&r->values, sizeof(prefix) + bucket.len + key.len);
    ASSERT(text != NULL); /* the first of the decision */
    size_t len = sizeof(prefix) - 1;
    memcpy(text, prefix, len);
    memcpy(text + len, bucket.data, bucket.len);
    len += bucket.len;
    if (on == ACCESS_ON_OBJECT) {
        text[len++] = '/';
        memcpy(text + len, key.data, key.len); /* may hold NUL */
        len += key.len;
    }
    return slice_of(text, len);
}

bool access_accepts_charge(const struct request *r)
{
    struct slice payer;
    const struct s3_param *param = s3_param_get(&r->s3, "x-amz-request-payer");
    return (s3_value_get(&r->s3, "x-amz-request-payer", &payer) && s3_name_equal(payer, "requester")) ||
           (param != NULL && s3_name_equal(param->value, "requester"));
}

/* Until its source is known, a copy is only refused if no tags could help it. access_copy() then decides. */
static bool awaits_copied_tags(const struct request *r, const struct access_check *check)
{
    return check == &r->access && !check->knows_copied_tags && access_copies_tags(r) &&
           access_wants(r->auth.principal, check->documents, POLICY_WANTS_OBJECT_TAGS);
}

/* Likewise ReplicateAttributes, until its body is read. replica_request_take() then decides. */
static bool awaits_manifest(const struct request *r, const struct access_check *check)
{
    return r->s3.operation == S3_OPERATION_REPLICATE_ATTRIBUTES && r->sent == NULL &&
           access_wants(r->auth.principal, check->documents, POLICY_WANTS_OBJECT_TAGS | POLICY_WANTS_LOCK);
}

/* What policies ask for is held for one decision, and so much of it: the same header may be asked for by hundreds of conditions, and
 * DeleteObjects decides a thousand times. Whoever wants more may not, for a Deny could have been missed. */
static enum access_verdict need_evaluate(struct request *r, struct access_check *check, const struct access_need *need,
                                         struct access_ground *ret_ground)
{
    arena_init(&r->values, VALUES_BYTES_MAX + VALUE_BYTES_MAX);
    struct access_question question = {
        .principal = r->auth.principal,
        .resource = resource_arn(r, check, need->on),
        .bucket = check->documents,
        .bucket_owner = check->bucket.owner,
        .is_versioned = check->bucket.versioning != META_VERSIONING_UNSET,
        .is_minio_exact = request_config(r)->is_minio_exact,
        .accepts_charge = check->documents != NULL && check->documents->requester_pays && access_accepts_charge(r),
        .object = check->has_object ? &check->object : NULL,
        .account_block = check->has_account_block ? &check->account_block : NULL,
        .value = access_value,
        .data = check,
        .ground = ret_ground,
        .assume = awaits_copied_tags(r, check) || awaits_manifest(r, check) ? POLICY_ASSUME_BEST : POLICY_ASSUME_NOTHING,
        .budget = &check->budget,
        .lookup_steps = r->s3.header_count + r->s3.param_count,
    };
    check->deciding = need;
    enum access_verdict verdict = access_decide(&question, need, &check->why);
    /* MinIO's reading alone would let a client get around conditions on tags and version ids. So both must allow. */
    if (verdict == ACCESS_ALLOWED && check->documents != NULL && check->documents->has_minio_rules &&
        access_wants(r->auth.principal, check->documents, POLICY_WANTS_EXISTING_TAGS | POLICY_WANTS_VERSION_ID)) {
        check->reads_as_minio = true;
        verdict = access_decide(&question, need, &check->why);
        check->reads_as_minio = false;
    }
    check->deciding = NULL;
    if (r->values.used_bytes > VALUES_BYTES_MAX || request_accounts_missing(r)) {
        check->why = "evaluating the policies exceeds the cost limit for one request";
        verdict = ACCESS_DENIED;
        if (ret_ground != NULL) {
            *ret_ground = (struct access_ground){ .by = ACCESS_BY_RULE, .action = need->action, .why = check->why };
        }
    }
    arena_done(&r->values);
    return verdict;
}

static enum access_verdict mirror_exempt(struct request *r, const struct access_need *need, enum access_verdict verdict,
                                         struct access_ground *ret_ground)
{
    if (verdict == ACCESS_DENIED && replica_request_mirror_mark(r)) {
        verdict = ACCESS_ALLOWED;
        if (ret_ground != NULL) {
            *ret_ground = (struct access_ground){ .by = ACCESS_BY_ROOT, .allows = true, .action = need->action };
        }
    }
    return verdict;
}

enum access_verdict access_need_decide(struct request *r, struct access_check *check, const struct access_need *need)
{
    return mirror_exempt(r, need, need_evaluate(r, check, need, NULL), NULL);
}

/* Evaluates with a budget that is spent when the loop's share is. False: that was not enough, and nothing is counted. */
static bool decide_cheaply(struct request *r, struct access_check *check)
{
    const size_t withheld_steps = POLICY_STEPS_MAX - POLICY_LOOP_STEPS_MAX, steps = check->budget.steps;
    struct access_decision *decision = &check->decision;
    if (steps >= POLICY_LOOP_STEPS_MAX) {
        return false;
    }
    check->budget.steps += withheld_steps;
    decision->verdict = need_evaluate(r, check, &decision->need, &decision->ground);
    const bool is_decided = !policy_budget_is_spent(&check->budget);
    check->budget.steps = is_decided ? check->budget.steps - withheld_steps : steps;
    return is_decided;
}

static void decide_on_worker(struct request *r)
{
    struct access_decision *decision = &r->checking->decision;
    decision->verdict = need_evaluate(r, r->checking, &decision->need, &decision->ground);
    decision->is_ready = true;
}

bool access_need_try(struct request *r, const struct access_need *need, request_step *again, request_step *offloaded)
{
    struct access_check *check = r->checking;
    struct access_decision *decision = &check->decision;
    decision->need = *need;
    if (!decision->is_ready && !decide_cheaply(r, check)) {
        access_values_prepare(check);
        if (!request_accounts_await(r, again)) {
            request_offload(r, decide_on_worker, offloaded, NULL);
        }
        return false;
    }
    decision->is_ready = false;
    decision->verdict = mirror_exempt(r, need, decision->verdict, &decision->ground);
    return !request_accounts_await(r, again); /* a condition asks whose the bucket is */
}
