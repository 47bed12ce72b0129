#include "features/jobs/job_rights.h"

#include "common/base/mem.h"
#include "features/jobs/job_run.h"
#include "gateway/access/access_decide.h"
#include "gateway/keys/tag_seal.h"

#include <stdio.h>

#define VALUES_BYTES_MAX (1u << 20)
#define DOCUMENTS                                                                                                                          \
    (META_DOC_BIT(META_DOC_POLICY) | META_DOC_BIT(META_DOC_OWNERSHIP) | META_DOC_BIT(META_DOC_PUBLIC_ACCESS) |                             \
     META_DOC_BIT(META_DOC_TAGGING) | META_DOC_BIT(META_DOC_SNAPSHOT))

struct job_rights {
    struct bucket_access *buckets[JOB_SIDES];
    char owners[JOB_SIDES][CANONICAL_ID_BYTES + 1];
    bool blocks_public_acls; /* the target, or its account */
    struct job_identities identities;
};

static const struct job_place *place_of(const struct job_head *head, enum job_side side)
{
    return side == JOB_TARGET && head->target.bucket_id != 0 ? &head->target : &head->source;
}

/* ---- reading: the source, the target, its account's block, the identities ---- */

static void identities_answered(struct job_act *act)
{
    struct run *run = run_of(act->run);
    if (run->rights->identities.author.principal == NULL) {
        run_lose(run); /* the leader is about to pause the job, and says why */
    }
    job_act_end(act, ROW_DONE);
}

static void block_answered(struct job_act *act)
{
    struct job_rights *rights = run_of(act->run)->rights;
    rights->blocks_public_acls =
        rights->buckets[JOB_TARGET]->block.block_acls || public_access_block_parse(act->call.op.setting.value).block_acls;
    rights->identities.stored_author = act->run->head.author;
    job_identities_ask(act, &rights->identities, identities_answered);
}

static void bucket_ask(struct job_act *act, enum job_side side, job_step *next)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = place_of(&act->run->head, side)->bucket_id,
                                      .from = DOCUMENTS };
    job_act_query(act, &query, next);
}

/* False: the act has ended. */
static bool bucket_take(struct job_act *act, enum job_side side)
{
    struct job_rights *rights = run_of(act->run)->rights;
    const struct meta_documents_reply *reply = &act->call.op.documents;
    if (reply->outcome != META_OK || reply->truncated) {
        job_fail(act->run, reply->truncated ? "the policies of one of its buckets cannot be read" : "one of its buckets was deleted");
        job_act_end(act, ROW_ERROR);
        return false;
    }
    const bool has_abac = (reply->bucket.documents & META_DOC_BIT(META_DOC_ABAC)) != 0;
    const struct bucket_documents documents = { .kinds = reply->bucket.documents,
                                                .policy = job_document_found(reply, META_DOC_POLICY),
                                                .ownership = job_document_found(reply, META_DOC_OWNERSHIP),
                                                .public_access = job_document_found(reply, META_DOC_PUBLIC_ACCESS),
                                                .snapshot = job_document_found(reply, META_DOC_SNAPSHOT),
                                                .tagging = has_abac ? job_document_found(reply, META_DOC_TAGGING) : SLICE_EMPTY };
    rights->buckets[side] = bucket_access_create(reply->bucket.name, &documents);
    (void)snprintf(rights->owners[side], sizeof(rights->owners[side]), "%.*s", (int)reply->bucket.owner.len,
                   (const char *)reply->bucket.owner.data);
    rights->identities.owner_ids[side] = slice_str(rights->owners[side]);
    return true;
}

static void target_answered(struct job_act *act)
{
    char name[sizeof(META_SETTING_BLOCKS) + CANONICAL_ID_BYTES];
    if (bucket_take(act, JOB_TARGET)) {
        (void)snprintf(name, sizeof(name), META_SETTING_BLOCKS "%s", run_of(act->run)->rights->owners[JOB_TARGET]);
        job_act_query(act, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) }, block_answered);
    }
}

static void source_answered(struct job_act *act)
{
    if (bucket_take(act, JOB_SOURCE)) {
        bucket_ask(act, JOB_TARGET, target_answered);
    }
}

void rights_read(struct run *run)
{
    struct job_run *job = &run->job;
    const uint8_t kind = job->head.kind;
    /* A clone inherits its source's denials, and the others leave objects as readers see them. */
    if (!job->head.has_author || kind == JOB_CLONE || kind == JOB_VERIFY || kind == JOB_CHANGE_CLASS || kind == JOB_REPACK ||
        job_changes_compression(kind)) {
        return;
    }
    job->wants_attributes = true;
    job->wants_wraps = job->wants_wraps || (kind != JOB_DELETE && kind != JOB_TAG);
    rights_free(run);
    run->rights = mem_zalloc(sizeof(*run->rights));
    bucket_ask(job_act_begin(job, NULL, 0, 0), JOB_SOURCE, source_answered);
}

void rights_free(struct run *run)
{
    if (run->rights == NULL) {
        return;
    }
    for (unsigned side = 0; side < JOB_SIDES; side++) {
        bucket_access_unref(run->rights->buckets[side]);
    }
    job_identities_end(&run->rights->identities);
    mem_free(run->rights);
    run->rights = NULL;
}

/* ---- one version ---- */

struct decision {
    struct job_run *run;
    const struct job_row *row;
    struct job_rights *rights;
    struct job_effect effect;
    struct arena arena;
    struct policy_budget budget;
    bool is_denied; /* also where a Deny may have been missed */
};

/* False: the job is not checked. */
static bool decision_begin(struct decision *decision, struct job_run *run, const struct job_row *row)
{
    if (run_of(run)->rights == NULL) {
        return false;
    }
    *decision = (struct decision){ .run = run, .row = row, .rights = run_of(run)->rights, .effect.existing_tags = row->attributes->tags };
    arena_init(&decision->arena, VALUES_BYTES_MAX + JOB_EFFECT_VALUE_BYTES_MAX);
    decision->is_denied = tags_open(run->shop->store->keys, &decision->arena, &decision->effect.existing_tags) != ERRC_OK;
    return true;
}

static bool decision_end(struct decision *decision)
{
    arena_done(&decision->arena);
    if (decision->is_denied) {
        job_row_count(decision->run, decision->row, ROW_DENIED);
    }
    return !decision->is_denied;
}

static bool decision_value(void *data, struct slice key, struct policy_values *ret)
{
    struct decision *decision = data;
    if (decision->arena.used_bytes > VALUES_BYTES_MAX) {
        decision->is_denied = true;
        return false;
    }
    return author_value(&decision->rights->identities.author, key, ret) || job_effect_value(&decision->effect, key, &decision->arena, ret);
}

static void action_check(struct decision *decision, enum job_side side, struct slice key, const char *action)
{
    const struct job_identities *identities = &decision->rights->identities;
    const struct slice bucket = place_of(&decision->run->head, side)->bucket;
    struct enc arn = ENC_INIT;
    enc_format(&arn, "arn:aws:s3:::%.*s/", (int)bucket.len, (const char *)bucket.data);
    enc_raw(&arn, key.data, key.len);
    decision->effect.bucket_account = identities->owners[side] != NULL ? identities->owners[side]->account.number : SLICE_EMPTY;
    const struct access_question question = { .principal = identities->author.principal,
                                              .resource = enc_slice(&arn),
                                              .bucket = decision->rights->buckets[side],
                                              .bucket_owner = identities->owner_ids[side],
                                              .value = decision_value,
                                              .data = decision,
                                              .budget = &decision->budget };
    if (!decision->is_denied && access_denies(&question, &(struct access_need){ .action = action, .on = ACCESS_ON_OBJECT })) {
        decision->is_denied = true;
    }
    enc_free(&arn);
}

/* A job needs no Allow, so naming the version must not be a way around a Deny of the plain action. */
static void source_check(struct decision *decision, const char *action, const char *version_action)
{
    const struct meta_list_entry *entry = decision->row->entry;
    action_check(decision, JOB_SOURCE, entry->key, action);
    if (!entry->latest) {
        action_check(decision, JOB_SOURCE, entry->key, version_action);
    }
}

bool job_may_delete(struct job_run *run, const struct job_row *row, bool is_permanent)
{
    struct decision decision;
    if (!decision_begin(&decision, run, row)) {
        return true;
    }
    action_check(&decision, JOB_SOURCE, row->entry->key, "s3:DeleteObject");
    if (is_permanent) {
        action_check(&decision, JOB_SOURCE, row->entry->key, "s3:DeleteObjectVersion");
    }
    return decision_end(&decision);
}

bool job_may_tag(struct job_run *run, const struct job_row *row, struct slice tags)
{
    struct decision decision;
    if (!decision_begin(&decision, run, row)) {
        return true;
    }
    decision.effect.tags = tags;
    source_check(&decision, "s3:PutObjectTagging", "s3:PutObjectVersionTagging");
    if (tags.len == 0) {
        source_check(&decision, "s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging");
    }
    return decision_end(&decision);
}

bool job_may_reencrypt(struct job_run *run, const struct job_row *row, struct job_encryption encryption)
{
    struct decision decision;
    if (!decision_begin(&decision, run, row)) {
        return true;
    }
    decision.effect.encryption = encryption;
    if (!decision.rights->buckets[JOB_SOURCE]->is_read_only) { /* retiring a key must reach snapshots too */
        action_check(&decision, JOB_SOURCE, row->entry->key, "s3:UpdateObjectEncryption");
    }
    return decision_end(&decision);
}

/* A copy keeps its tags and class, and within a bucket its ACL. */
static struct job_effect copy_effect(const struct decision *decision, struct job_encryption encryption)
{
    const struct job_head *head = &decision->run->head;
    const struct meta_row *version = &decision->row->entry->row;
    const struct slice bucket_owner = decision->rights->identities.owner_ids[JOB_TARGET];
    const bool keeps_acl = place_of(head, JOB_TARGET)->bucket_id == head->source.bucket_id &&
                           decision->rights->buckets[JOB_TARGET]->ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED;
    return (
        struct job_effect){ .tags = decision->effect.existing_tags,
                            .acl = keeps_acl ? decision->row->attributes->acl : SLICE_EMPTY,
                            .acl_place = { .owner = version->owner.len > 0 ? version->owner : bucket_owner, .bucket_owner = bucket_owner },
                            .storage_class = version->storage_class,
                            .encryption = encryption,
                            .is_creation = true };
}

bool job_may_copy(struct job_run *run, const struct job_row *row, struct slice key, struct job_encryption encryption)
{
    struct decision decision;
    if (!decision_begin(&decision, run, row)) {
        return true;
    }
    source_check(&decision, "s3:GetObject", "s3:GetObjectVersion");
    decision.effect = copy_effect(&decision, encryption);
    action_check(&decision, JOB_TARGET, key, "s3:PutObject");
    if (decision.effect.tags.len > 0) {
        action_check(&decision, JOB_TARGET, key, "s3:PutObjectTagging");
    }
    if (acl_has_grants(decision.effect.acl)) {
        action_check(&decision, JOB_TARGET, key, "s3:PutObjectAcl");
    }
    if (decision.rights->blocks_public_acls && acl_is_public(decision.effect.acl)) {
        decision.is_denied = true;
    }
    return decision_end(&decision);
}
