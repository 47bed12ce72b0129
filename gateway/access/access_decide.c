#include "gateway/access/access_decide.h"

#include "gateway/access/acl.h"
#include "gateway/access/minio_rules.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/s3/s3_request.h"

#include <stdio.h>

#define ACTION_BYTES_MAX 160

struct run {
    const struct access_question *question;
    const struct access_need *need;
    struct policy_budget *budget;
    bool own_allows;     /* an identity policy */
    bool bucket_allows;  /* the bucket's policy */
    unsigned acl;        /* enum acl_match, or-ed */
    const char *why;
    struct access_ground own, of_bucket; /* the statement that denies, else the first that allows */
    bool is_foreign;                     /* it is another account that has to allow it */
    bool is_denied;                      /* by one of them */
    const char *beyond;                  /* which limit of the principal does not allow it; NULL: all do */
};

static bool is_account(const struct run *run, struct slice canonical_id)
{
    const struct principal *principal = run->question->principal;
    return principal->kind != PRINCIPAL_ANONYMOUS && slice_equal(principal->account.canonical_id, canonical_id);
}

static bool is_enforced(const struct run *run)
{
    return run->question->bucket->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED;
}

static bool has_minio_rules(const struct access_question *question)
{
    return question->bucket != NULL ? question->bucket->has_minio_rules : question->is_minio_exact;
}

/* ---- policies ---- */

bool access_wants(const struct principal *principal, const struct bucket_access *bucket, unsigned keys)
{
    const unsigned tags = POLICY_WANTS_EXISTING_TAGS | POLICY_WANTS_OBJECT_TAGS;
    if (bucket != NULL && bucket->has_minio_rules && (keys & tags) != 0) {
        keys |= tags; /* MinIO takes one kind for the other */
    }
    bool wants = bucket != NULL && bucket->policy != NULL && policy_wants(bucket->policy, keys);
    for (size_t i = 0; bucket != NULL && bucket->snapshot != NULL && i < bucket->snapshot->source_count && !wants; i++) {
        const struct policy *policy = bucket->snapshot->sources[i].access->policy;
        wants = policy != NULL && policy_wants(policy, keys);
    }
    for (size_t i = 0; i < principal->policy_count && !wants; i++) {
        wants = policy_wants(principal->policies[i], keys);
    }
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        for (size_t i = 0; i < principal->limits[kind].count && !wants; i++) {
            wants = policy_wants(principal->limits[kind].policies[i], keys);
        }
    }
    return wants;
}

static bool wants_tags(const struct run *run)
{
    return access_wants(run->question->principal, run->question->bucket, POLICY_WANTS_EXISTING_TAGS);
}

/* The bucket's tags are answered here, for whoever asks: a request, or somebody who tries one out. */
static bool tagged_value(void *data, struct slice key, struct policy_values *ret)
{
    static const char *const prefixes[] = { "aws:ResourceTag/", "s3:BucketTag/" };
    const struct access_question *question = data;
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        if (s3_name_starts(key, prefixes[i])) {
            return bucket_tag_values(question->bucket->tags, question->bucket->tag_count, slice_skip(key, strlen(prefixes[i])), ret);
        }
    }
    return question->value(question->data, key, ret);
}

static struct policy_request request_of(const struct run *run, const char *action)
{
    const struct access_question *question = run->question;
    const bool is_tagged = question->bucket != NULL && question->bucket->tag_count > 0;
    return (struct policy_request){
        .action = slice_str(action),
        .resource = question->resource,
        .principal = question->principal,
        .value = is_tagged ? tagged_value : question->value,
        .data = is_tagged ? (void *)(uintptr_t)question : question->data,
        .assume = question->assume,
        .ignores_public = has_minio_rules(question) && question->principal->kind != PRINCIPAL_ANONYMOUS,
        .budget = run->budget,
        .lookup_steps = question->lookup_steps + (is_tagged ? question->bucket->tag_count : 0),
    };
}

static enum policy_effect policy_says(const struct run *run, const struct policy *policy, const char *action, struct access_ground *ground)
{
    struct policy_request request = request_of(run, action);
    const bool is_no_user = request.principal->kind == PRINCIPAL_ROLE || request.principal->kind == PRINCIPAL_FEDERATED;
    const bool is_delegated = request.principal->kind == PRINCIPAL_USER && !request.principal->owns_account && policy_is_strict(policy);
    if ((is_no_user || is_delegated) &&
        is_account(run, run->question->bucket_owner)) { /* whoever can sign in at a provider is of some account */
        request.naming = POLICY_NAMES_HIM;
    }
    const struct policy_decision said = policy_evaluate(policy, &request);
    if (said.effect == POLICY_DENY || (said.effect == POLICY_ALLOW && ground->by == ACCESS_UNDECIDED && action == run->need->action)) {
        *ground = (struct access_ground){ .by = ground == &run->own ? ACCESS_BY_USER_POLICY : ACCESS_BY_BUCKET_POLICY, .action = action,
                                          .allows = said.effect == POLICY_ALLOW, .policy = policy_name(policy),
                                          .statement = said.statement, .sid = said.sid };
    }
    return said.effect;
}

/* Whom no bucket policy keeps from reading, replacing and deleting it. */
static bool is_above_policy(const struct run *run)
{
    const struct principal *principal = run->question->principal;
    return run->need->is_policy &&
           (principal->kind == PRINCIPAL_ROOT || (principal->owns_account && is_account(run, run->question->bucket_owner)));
}

/* False: a Deny. */
static bool limit_ask(struct run *run, enum principal_limit_kind kind)
{
    static const char *const beyond[] = { "the permissions boundary does not allow it", "the policy of the access key does not allow it",
                                          "the policy of the session does not allow it" };
    const struct principal_limit *limit = &run->question->principal->limits[kind];
    struct policy_request request = request_of(run, run->need->action);
    bool allows = false;
    request.is_limit = true;
    for (size_t i = 0; i < limit->count; i++) {
        const struct policy_decision said = policy_evaluate(limit->policies[i], &request);
        if (said.effect == POLICY_DENY) {
            run->own = (struct access_ground){ .by = ACCESS_BY_USER_POLICY, .action = run->need->action, .statement = said.statement,
                                               .policy = policy_name(limit->policies[i]), .sid = said.sid };
            run->why = beyond[kind];
            return false;
        }
        allows = allows || said.effect == POLICY_ALLOW;
    }
    run->beyond = allows ? run->beyond : beyond[kind];
    return true;
}

/* A user's key or session with a policy of its own has the user's ARN, and less than he has. */
static bool is_his_own_arn(const struct principal *principal)
{
    return principal->kind != PRINCIPAL_USER ||
           (!principal->limits[PRINCIPAL_KEY_POLICY].applies && !principal->limits[PRINCIPAL_SESSION_POLICY].applies);
}

static bool bucket_names_him(const struct run *run)
{
    struct policy_request request = request_of(run, run->need->action);
    request.naming = POLICY_NAMES_HIS_ARN;
    return run->bucket_allows && is_account(run, run->question->bucket_owner) && is_his_own_arn(request.principal) &&
           policy_evaluate(run->question->bucket->policy, &request).effect == POLICY_ALLOW;
}

/* False: a Deny. */
static bool policies_ask(struct run *run)
{
    const struct access_question *question = run->question;
    const struct principal *principal = question->principal;
    for (size_t i = 0; i < principal->policy_count; i++) {
        if (has_minio_rules(question) && minio_rule_withholds(principal->policies[i], run->need->action)) {
            continue;
        }
        enum policy_effect effect = policy_says(run, principal->policies[i], run->need->action, &run->own);
        if (effect == POLICY_DENY) {
            run->why = "denied by a policy of the user";
            return false;
        }
        run->own_allows = run->own_allows || effect == POLICY_ALLOW;
    }
    for (enum principal_limit_kind kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        if (principal->limits[kind].applies && !limit_ask(run, kind)) {
            return false;
        }
    }
    if (question->bucket == NULL || question->bucket->policy == NULL || is_above_policy(run)) {
        return true;
    }
    enum policy_effect effect = policy_says(run, question->bucket->policy, run->need->action, &run->of_bucket);
    if (effect != POLICY_DENY && run->need->denied_with != NULL && !question->is_versioned &&
        policy_says(run, question->bucket->policy, run->need->denied_with, &run->of_bucket) == POLICY_DENY) {
        effect = POLICY_DENY;
    }
    run->bucket_allows = effect == POLICY_ALLOW;
    run->why = effect == POLICY_DENY ? "denied by the bucket's policy" : NULL;
    return effect != POLICY_DENY;
}

/* ---- snapshots ---- */

/* Asks the same of the source, by its name, policy and tags, and heeds only a Deny. */
static bool source_denies(const struct run *run, const struct snapshot_source *source)
{
    const struct slice prefix = slice_str("arn:aws:s3:::"), name = slice_skip(run->question->resource, prefix.len);
    const uint8_t *slash = name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    struct enc arn = ENC_INIT;
    enc_raw(&arn, prefix.data, prefix.len);
    enc_raw(&arn, source->name.data, source->name.len);
    if (slash != NULL) {
        enc_raw(&arn, slash, (size_t)(name.data + name.len - slash));
    }
    struct access_question question = *run->question;
    question.resource = enc_slice(&arn);
    question.bucket = source->access;
    const bool denies = !policies_ask(&(struct run){ .question = &question, .need = run->need, .budget = run->budget });
    enc_free(&arn);
    return denies;
}

/* Any Deny counts, because the keys and conditions of the caller's later requests are not known. */
static bool may_inherit_denials(const struct principal *principal, const struct snapshot_mark *mark)
{
    bool found = false;
    for (size_t i = 0; i < mark->source_count && !found; i++) {
        found = policy_has_denial(mark->sources[i].access->policy);
    }
    for (size_t i = 0; i < principal->policy_count && !found; i++) {
        found = policy_has_denial(principal->policies[i]);
    }
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        for (size_t i = 0; i < principal->limits[kind].count && !found; i++) {
            found = policy_has_denial(principal->limits[kind].policies[i]);
        }
    }
    return found;
}

/* NULL: the bucket is no snapshot or clone, or has nothing against it. */
static const char *snapshot_refusal(const struct run *run)
{
    const struct bucket_access *bucket = run->question->bucket;
    if (bucket == NULL || (!bucket->is_read_only && (bucket->snapshot == NULL || !snapshot_clone_inherits(run->need->action)))) {
        return NULL;
    }
    if (bucket->is_read_only && !snapshot_permits(run->need->action)) {
        return "the bucket is a read-only snapshot";
    }
    if (bucket->snapshot != NULL && strcmp(run->need->action, "s3:DeleteBucketPolicy") == 0 && !is_above_policy(run) &&
        may_inherit_denials(run->question->principal, bucket->snapshot)) {
        return "it would drop the denials inherited from the bucket's source, which only the account's administrator may do";
    }
    for (size_t i = 0; bucket->snapshot != NULL && i < bucket->snapshot->source_count; i++) {
        if (source_denies(run, &bucket->snapshot->sources[i])) {
            return bucket->is_read_only ? "it is denied for the snapshot's source" : "it is denied for the clone's source";
        }
    }
    return NULL;
}

/* ---- grants ---- */

static void grants_ask(struct run *run)
{
    const struct access_question *question = run->question;
    if (is_enforced(run)) {
        return; /* ACLs are off */
    }
    if (run->need->object_acl != 0) {
        const struct access_object *object = question->object;
        run->acl = acl_match(object->acl, object->owner, question->principal, run->need->object_acl);
    } else if (run->need->bucket_acl != 0) {
        run->acl = acl_match(question->bucket->acl, question->bucket_owner, question->principal, run->need->bucket_acl);
    }
}

static bool began_upload(const struct run *run)
{
    const struct access_object *upload = run->question->object;
    return upload->exists && run->question->principal->kind != PRINCIPAL_ANONYMOUS &&
           slice_equal(upload->owner, principal_owner_id(run->question->principal));
}

/* ---- blocks ---- */

/* Takes away what was given to the public: what is left holds whatever the blocks say. */
static void block_apply(struct run *run, const struct public_access_block *block)
{
    const struct access_question *question = run->question;
    if (block->ignore_acls) {
        run->acl &= ~(unsigned)ACL_MATCH_PUBLIC;
    }
    if (block->restrict_buckets && question->bucket->policy_is_public && !is_account(run, question->bucket_owner)) {
        run->bucket_allows = false;
    }
}

static bool is_allowed(const struct run *run, struct slice authority)
{
    bool bucket_side = run->bucket_allows || run->acl != 0;
    if (run->question->principal->kind == PRINCIPAL_ANONYMOUS) {
        return bucket_side;
    }
    if (is_account(run, authority)) {
        return run->own_allows || run->bucket_allows || (run->acl & ACL_MATCH_PUBLIC) != 0;
    }
    return run->own_allows && bucket_side;
}

/* The bucket's WRITE lets others add objects, but replace and delete only their own. */
static enum access_verdict overwrite_check(struct run *run)
{
    const struct access_object *object = run->question->object;
    const struct principal *principal = run->question->principal;
    if (run->need->on != ACCESS_ON_OBJECT || run->need->bucket_acl != S3_PERMISSION_WRITE || run->bucket_allows ||
        is_account(run, run->question->bucket_owner)) {
        return ACCESS_ALLOWED;
    }
    if (object == NULL) {
        return ACCESS_ASK_OBJECT;
    }
    if (object->exists && !slice_equal(object->owner, principal_owner_id(principal))) {
        run->why = "the object belongs to another account";
        return ACCESS_DENIED;
    }
    return ACCESS_ALLOWED;
}

static bool pays(struct run *run)
{
    const struct access_question *question = run->question;
    if (!question->bucket->requester_pays || is_account(run, question->bucket_owner)) {
        return true;
    }
    run->why = "the bucket is requester-pays";
    return question->principal->kind != PRINCIPAL_ANONYMOUS && question->accepts_charge;
}

static enum access_verdict bucket_decide(struct run *run)
{
    const struct access_question *question = run->question;
    struct slice authority = question->bucket_owner;
    if (question->bucket->is_unreadable) {
        run->why = "this program cannot read the bucket's policy";
        return ACCESS_DENIED;
    }
    if (has_minio_rules(question) && question->principal->has_disabled_group) {
        run->why = "one of the user's groups is disabled";
        return ACCESS_DENIED;
    }
    if (question->is_owner_gone) {
        run->why = "the bucket's account is suspended or deleted";
        return ACCESS_DENIED;
    }
    if (!pays(run)) {
        return ACCESS_DENIED;
    }
    const bool is_open_in_minio = has_minio_rules(question) && strcmp(run->need->action, "s3:PutObject") == 0;
    if (run->need->takes_account && !is_open_in_minio && question->principal->kind == PRINCIPAL_ANONYMOUS) {
        run->why = "anonymous users may not do this, whatever is granted";
        return ACCESS_DENIED;
    }
    if (run->need->object_acl != 0 && !is_enforced(run)) {
        if (question->object == NULL) {
            return ACCESS_ASK_OBJECT;
        }
        if (!question->object->exists) {
            return ACCESS_ALLOWED; /* nothing to protect but the absence: s3:ListBucket decides about that */
        }
        authority = question->object->owner;
        run->bucket_allows = run->bucket_allows && slice_equal(authority, question->bucket_owner);
    }
    run->is_foreign = !is_account(run, authority);
    grants_ask(run);
    block_apply(run, &question->bucket->block);
    if (run->need->of_upload && !has_minio_rules(question) && !is_allowed(run, authority)) {
        if (question->object == NULL) {
            return ACCESS_ASK_OBJECT;
        }
        run->acl |= began_upload(run) ? ACL_MATCH_ACCOUNT : 0;
        run->own_allows = run->own_allows || (question->object->is_callers_upload && run->beyond == NULL);
    }
    if (!is_allowed(run, authority)) {
        run->why = run->own_allows ? "it belongs to another account, which does not allow it" : "nothing allows it";
        return ACCESS_DENIED;
    }
    struct run blocked = *run;
    block_apply(&blocked, &(struct public_access_block){ true, true, true, true });
    if (!is_allowed(&blocked, authority)) { /* the account's block would change it */
        if (question->account_block == NULL) {
            return ACCESS_ASK_ACCOUNT;
        }
        block_apply(run, question->account_block);
        run->why = "the account blocks public access";
        if (!is_allowed(run, authority)) {
            return ACCESS_DENIED;
        }
    }
    return overwrite_check(run);
}

/* Of what is another account's both sides must allow: that one's is named. */
static struct access_ground ground_of(const struct run *run, bool allows)
{
    struct access_ground ground = { .by = ACCESS_BY_RULE, .allows = allows, .action = run->need->action };
    if (run->is_denied) {
        ground = run->own.by != ACCESS_UNDECIDED && !run->own.allows ? run->own : run->of_bucket;
    } else if (!allows) {
        ground.why = run->why;
    } else if (run->question->principal->kind == PRINCIPAL_ROOT) {
        ground.by = ACCESS_BY_ROOT;
    } else if (run->own_allows && !run->is_foreign) {
        ground = run->own;
    } else if (run->bucket_allows) {
        ground = run->of_bucket;
    } else if (run->acl != 0) {
        ground.by = ACCESS_BY_ACL;
    }
    return ground;
}

static enum access_verdict action_decide(const struct access_question *question, const struct access_need *need, const char **ret_why)
{
    struct policy_budget own_budget = { 0 };
    struct run run = { .question = question, .need = need, .budget = question->budget != NULL ? question->budget : &own_budget };
    enum access_verdict verdict;
    if (need->on == ACCESS_ON_OBJECT && question->object == NULL && wants_tags(&run)) {
        return ACCESS_ASK_OBJECT;
    }
    run.is_denied = !policies_ask(&run);
    const char *by_snapshot = run.is_denied ? NULL : snapshot_refusal(&run);
    if (run.is_denied) {
        verdict = ACCESS_DENIED;
    } else if (by_snapshot != NULL) {
        verdict = ACCESS_DENIED;
        run.why = by_snapshot;
    } else if (question->principal->kind == PRINCIPAL_ROOT) {
        verdict = ACCESS_ALLOWED;
    } else if (run.beyond != NULL && !bucket_names_him(&run)) {
        verdict = ACCESS_DENIED;
        run.why = run.beyond;
    } else if (question->bucket == NULL) {
        verdict = run.own_allows ? ACCESS_ALLOWED : ACCESS_DENIED;
        run.why = "no policy of the user allows it";
    } else {
        run.own_allows = run.own_allows && run.beyond == NULL; /* beyond a limit he has what the bucket gives him, and no more */
        verdict = bucket_decide(&run);
    }
    if (policy_budget_is_spent(run.budget)) { /* no statement is to blame */
        verdict = ACCESS_DENIED;
        run.is_denied = false;
        run.why = POLICY_BUDGET_REFUSAL;
    }
    if (question->ground != NULL && (verdict == ACCESS_ALLOWED || verdict == ACCESS_DENIED)) {
        *question->ground = ground_of(&run, verdict == ACCESS_ALLOWED);
    }
    *ret_why = run.why;
    return verdict;
}

static enum access_verdict minio_rule_decide(struct access_question question, const struct minio_rule *rule, const char **ret_why)
{
    const uint8_t *slash = memchr(question.resource.data, '/', question.resource.len);
    if (rule->on == ACCESS_ON_BUCKET && slash != NULL) {
        question.resource.len = (size_t)(slash - question.resource.data);
    }
    const struct access_need need = { .action = rule->minio_action, .on = rule->on };
    if (rule->need == MINIO_NOT_DENIED && !access_denies(&question, &need)) {
        return ACCESS_ALLOWED;
    }
    return action_decide(&question, &need, ret_why);
}

enum access_verdict access_decide(const struct access_question *question, const struct access_need *need, const char **ret_why)
{
    const bool has_rules = question->bucket != NULL && has_minio_rules(question) && question->principal->kind != PRINCIPAL_ROOT;
    const struct minio_rule *rule = has_rules ? minio_rule_find(need->action) : NULL;
    if (rule != NULL && rule->need == MINIO_REPLACES_ACL_RIGHT) {
        return question->bucket->ignores_acls ? minio_rule_decide(*question, rule, ret_why) : action_decide(question, need, ret_why);
    }
    const enum access_verdict verdict = action_decide(question, need, ret_why);
    return verdict == ACCESS_ALLOWED && rule != NULL ? minio_rule_decide(*question, rule, ret_why) : verdict;
}

bool access_denies(const struct access_question *question, const struct access_need *need)
{
    struct policy_budget own_budget = { 0 };
    struct run run = { .question = question, .need = need, .budget = question->budget != NULL ? question->budget : &own_budget };
    return question->bucket->is_unreadable || !policies_ask(&run) || snapshot_refusal(&run) != NULL || policy_budget_is_spent(run.budget);
}

/* ---- what is not about buckets ---- */

static bool any_denies(const struct policy *const *policies, size_t count, const struct policy_request *request)
{
    for (size_t i = 0; i < count; i++) {
        if (policy_evaluate(policies[i], request).effect == POLICY_DENY) {
            return true;
        }
    }
    return false;
}

bool access_is_denied(const struct policy_request *request)
{
    const struct principal *principal = request->principal;
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        if (any_denies(principal->limits[kind].policies, principal->limits[kind].count, request)) {
            return true;
        }
    }
    return any_denies(principal->policies, principal->policy_count, request);
}

bool access_allows(const struct policy_request *request, struct access_ground *ret_ground)
{
    char action[ACTION_BYTES_MAX];
    const char *why;
    (void)snprintf(action, sizeof(action), "%.*s", (int)request->action.len, (const char *)request->action.data);
    const struct access_need need = { .action = action, .on = ACCESS_ON_SERVICE };
    const struct access_question question = { .principal = request->principal,
                                              .resource = request->resource,
                                              .value = request->value,
                                              .data = request->data,
                                              .ground = ret_ground,
                                              .budget = request->budget,
                                              .lookup_steps = request->lookup_steps };
    const bool allows = access_decide(&question, &need, &why) == ACCESS_ALLOWED;
    if (ret_ground != NULL) {
        ret_ground->action = NULL; /* the caller's */
        ret_ground->why = allows ? NULL : why;
    }
    return allows;
}

const char *access_operator_refusal(const struct principal *principal, bool is_minio_exact)
{
    if (!slice_equal_str(principal->account.number, ACCOUNT_ROOT)) {
        return "the user is not in root's account, and only its users operate the store. A tenant lists its buckets with 'cairn ls', "
               "and sees their sizes with 'cairn du' or in the console";
    }
    return is_minio_exact && principal->has_disabled_group ? "one of the user's groups is disabled" : NULL;
}

bool access_trusts(const struct policy_request *request, const struct policy *trust, struct slice account)
{
    const struct principal *principal = request->principal;
    struct policy_budget budget = { 0 };
    struct policy_request named = *request;
    struct access_ground ground;
    named.budget = &budget;
    if (policy_evaluate(trust, &named).effect != POLICY_ALLOW) {
        return false;
    }
    if (request->provider.len > 0 || access_allows(&named, &ground)) {
        return true;
    }
    bool is_limited = false;
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        is_limited = is_limited || principal->limits[kind].applies;
    }
    named.naming = is_limited ? POLICY_NAMES_HIS_ARN : POLICY_NAMES_HIM;
    return ground.statement == 0 /* no Deny */ && slice_equal(principal->account.number, account) && is_his_own_arn(principal) &&
           policy_evaluate(trust, &named).effect == POLICY_ALLOW;
}
