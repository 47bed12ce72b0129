#include "features/identity/iam/access_trial.h"

#include "common/base/assert.h"
#include "features/identity/store/users_change.h"
#include "features/service/service_context.h"
#include "gateway/access/access_actions.h"
#include "gateway/access/policy/policy_names.h"
#include "gateway/request/access/access_check.h"

#define ARENA_BYTES (4u << 20)

void access_trial_begin(struct access_trial *trial, struct service_context *process, struct error *e)
{
    *trial = (struct access_trial){ .process = process,
                                    .e = e,
                                    .question = { .accepts_charge = true, .is_minio_exact = process->is_minio_exact } };
    arena_init(&trial->arena, ARENA_BYTES);
}

void access_trial_end(struct access_trial *trial)
{
    for (unsigned i = 0; i < trial->op_count; i++) {
        meta_call_end(&trial->calls[i]);
    }
    bucket_access_unref(trial->documents);
    arena_done(&trial->arena);
}

unsigned access_trial_subject(struct access_trial *trial, const char *resource, const char *action)
{
    struct slice arn = slice_str(resource);
    unsigned kinds;
    if (!slice_starts(arn, slice_str(ACCESS_TRIAL_ARN_PREFIX))) {
        arn = slice_str(arena_format(&trial->arena, ACCESS_TRIAL_ARN_PREFIX "%s", resource));
    }
    struct slice name = slice_skip(arn, strlen(ACCESS_TRIAL_ARN_PREFIX));
    const uint8_t *slash = name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    trial->bucket = slash == NULL ? name : slice_of(name.data, (size_t)(slash - name.data));
    trial->key = slash == NULL ? SLICE_EMPTY : slice_skip(name, trial->bucket.len + 1);
    if (trial->bucket.len > BUCKET_NAME_BYTES_MAX || trial->key.len > KEY_BYTES_MAX) {
        return identity_fail(trial->e, 400, "invalid BUCKET/KEY: a bucket name can have at most %d bytes, and a key at most %d",
                             BUCKET_NAME_BYTES_MAX, KEY_BYTES_MAX);
    }
    if (strchr(action, '*') != NULL || strchr(action, '?') != NULL || !policy_action_kinds(slice_str(action), &kinds)) {
        return identity_fail(trial->e, 400, "'%.64s' is not an S3 action such as s3:GetObject", action);
    }
    enum access_on without_key = slice_equal_str(trial->bucket, "*") ? ACCESS_ON_SERVICE : ACCESS_ON_BUCKET;
    trial->need = access_action_need(action, trial->key.len > 0 ? ACCESS_ON_OBJECT : without_key);
    trial->question.resource = arn;
    return 200;
}

/* ---- what is there ---- */

/* Answers stay until the end: what was found points into them. */
static struct meta_op *ask(struct access_trial *trial, const struct meta_query *query)
{
    ASSERT(trial->op_count < ACCESS_TRIAL_OPS_MAX);
    struct meta_call *call = &trial->calls[trial->op_count++];
    return meta_call_query(trial->process, call, query, trial->e) == ERRC_OK ? &call->op : NULL;
}

static unsigned owner_find(struct access_trial *trial)
{
    struct access_question *question = &trial->question;
    const struct principal *asker = question->principal;
    struct identity_set *set = NULL;
    if (slice_equal(question->bucket_owner, trial->process->root->account.canonical_id)) {
        return 200;
    }
    if (asker != NULL && slice_equal(question->bucket_owner, asker->account.canonical_id)) {
        question->is_owner_gone = asker->account.is_suspended;
        return 200;
    }
    if (users_view_open(trial->process, &set, trial->e) != ERRC_OK) {
        return 503;
    }
    question->is_owner_gone = identity_account_is_gone(set, question->bucket_owner);
    const enum errc rc = users_view_status(set, trial->e);
    users_view_close(set);
    return rc == ERRC_OK ? 200 : 503;
}

static unsigned bucket_find(struct access_trial *trial)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = trial->bucket, .from = ACCESS_DOCUMENTS };
    const struct meta_op *op = ask(trial, &query);
    if (op == NULL) {
        return 503;
    }
    if (op->documents.outcome != META_OK || (trial->only_owner.len > 0 && !slice_equal(trial->only_owner, op->documents.bucket.owner))) {
        return identity_fail(trial->e, 404, "there is no bucket '%.*s'", (int)trial->bucket.len, (const char *)trial->bucket.data);
    }
    const struct bucket_documents documents = access_documents(&op->documents);
    trial->documents = bucket_access_create(trial->bucket, &documents);
    trial->question.bucket = trial->documents;
    trial->question.bucket_owner = op->documents.bucket.owner;
    trial->question.is_versioned = op->documents.bucket.versioning != META_VERSIONING_UNSET;
    return owner_find(trial);
}

/* Reading one that isn't there is decided as if the bucket's owner had just written it: the question is about rights. */
static unsigned object_find(struct access_trial *trial)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = trial->bucket, .key = trial->key };
    const struct meta_op *op = ask(trial, &query);
    if (op == NULL) {
        return 503;
    }
    trial->object.exists = op->object.outcome == META_OK || trial->need.object_acl != 0;
    trial->object.owner = op->object.row.owner.len > 0 ? op->object.row.owner : trial->question.bucket_owner;
    trial->object.acl = op->object.attributes.acl;
    trial->question.object = &trial->object;
    return 200;
}

static unsigned account_find(struct access_trial *trial)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(&trial->arena, trial->question.bucket_owner) };
    const struct meta_op *op = ask(trial, &query);
    if (op == NULL) {
        return 503;
    }
    if (op->setting.outcome == META_OK) {
        trial->block = public_access_block_parse(op->setting.value);
    }
    trial->question.account_block = &trial->block;
    return 200;
}

unsigned access_trial_decide(struct access_trial *trial, bool *ret_allowed, const char **ret_why)
{
    unsigned status = trial->need.on == ACCESS_ON_SERVICE ? 200 : bucket_find(trial);
    enum access_verdict verdict = ACCESS_ASK_OBJECT;
    while (status == 200 && (verdict == ACCESS_ASK_OBJECT || verdict == ACCESS_ASK_ACCOUNT)) {
        verdict = access_decide(&trial->question, &trial->need, ret_why);
        status = verdict == ACCESS_ASK_OBJECT ? object_find(trial) : verdict == ACCESS_ASK_ACCOUNT ? account_find(trial) : 200;
    }
    *ret_allowed = verdict == ACCESS_ALLOWED;
    return status;
}

unsigned access_trial_load(struct access_trial *trial, struct slice bucket)
{
    trial->bucket = bucket;
    const unsigned status = bucket_find(trial);
    return status == 200 ? account_find(trial) : status;
}
