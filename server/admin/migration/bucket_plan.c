#include "server/admin/migration/bucket_plan.h"

#include "features/identity/store/users_change.h"
#include "features/kms/kms_use.h"
#include "features/migration/buckets/source_sample.h"
#include "features/service/json_set.h"
#include "gateway/events/account_use.h"
#include "gateway/request/access/access_check.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/admin_site.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/migration/source_errand.h"
#include "server/admin/migration/source_notes.h"
#include "server/admin/migration/source_tiers.h"
#include "server/server.h"

static unsigned owner_find(struct bucket_plan *plan, struct error *e)
{
    struct server *server = plan->query->server;
    const struct principal *owner = server->context.root;
    if (users_view_open(&server->context, &plan->identities, e) != ERRC_OK) {
        return 503;
    }
    const unsigned status = plan->account != NULL ? limit_account_find(server, plan->identities, plan->account, &owner, e) : 200;
    if (status != 200) {
        return status;
    }
    if (owner->account.is_suspended) {
        return server_fail(e, 409, "the account is suspended");
    }
    const struct slice id = plan->account == NULL && plan->here.record.phase != 0 ? plan->here.bucket.owner : owner->account.canonical_id;
    (void)snprintf(plan->owner, sizeof(plan->owner), "%.*s", S3_SHOWN(id));
    return 200;
}

/* NULL: the name is free, or belongs to this migration. */
static const char *name_refusal(const struct bucket_plan *plan)
{
    const struct migration_view *here = &plan->here;
    if (!s3_bucket_name_valid(slice_str(plan->bucket))) {
        return "Cairn does not allow this bucket name";
    }
    if (strcmp(plan->bucket, "minio") == 0 && !account_is_root(slice_str(plan->owner))) {
        return "only root's account can have a bucket with this name";
    }
    if (here->bucket.id == 0) {
        return NULL;
    }
    if (here->record.phase == 0 || !slice_equal_str(here->record.remote, plan->remote)) {
        return "the name is taken: a bucket with this name already exists here. Delete it, or migrate only the other buckets by naming "
               "them";
    }
    if (here->state == MIGRATION_ABANDONED) {
        return "the name is taken by an abandoned migration: delete that bucket to start again";
    }
    return slice_equal_str(here->bucket.owner, plan->owner) ? NULL : "its migration was started for another account";
}

static const struct principal *principal_find(void *data, struct slice name)
{
    const struct bucket_plan *plan = data;
    return identity_holder_of(plan->identities, name);
}

static bool key_is_usable(void *data, struct slice key_id)
{
    const struct bucket_plan *plan = data;
    struct kms_search search = { .owner = slice_str(plan->owner) };
    struct kms_found found;
    struct kms_fault fault;
    if (!kms_search_name(&search, key_id, &fault) ||
        kms_find(kms_of(plan->query->process), &search, KMS_FRESH, &found, &fault) != KMS_GOT) {
        return false;
    }
    const bool is_usable = kms_key_usable(found.key->json, &fault);
    kms_found_end(&found);
    return is_usable;
}

static unsigned scope_read(struct bucket_plan *plan, struct carry_scope *scope, struct error *e)
{
    const struct service_context *process = plan->query->process;
    META_CALL(call);
    if (meta_call_setting(process, &plan->targets_call, TARGETS_SETTING, e) != ERRC_OK ||
        meta_call_setting(process, &call, STORAGE_CLASSES_SETTING, e) != ERRC_OK) {
        return 503;
    }
    if (target_list_decode(plan->targets_call.op.setting.value, &plan->targets_call.arena, &plan->targets) != ERRC_OK ||
        (call.op.setting.value.len > 0 && storage_classes_decode(call.op.setting.value, &scope->classes) != ERRC_OK)) {
        return server_fail(e, 500, "the list of targets or of storage classes cannot be read");
    }
    const struct meta_query block = { .type = META_QRY_SETTING, .name = access_block_setting(&call.arena, slice_str(plan->owner)) };
    if (meta_level_read(process, &scope->level, e) != ERRC_OK || meta_call_query(process, &call, &block, e) != ERRC_OK) {
        return 503;
    }
    scope->blocks_public_policies = call.op.setting.outcome == META_OK && public_access_block_parse(call.op.setting.value).block_policy;
    return 200;
}

static unsigned tiers_check(struct bucket_plan *plan, struct error *e)
{
    json_t *tiers = json_array();
    const unsigned status = source_tiers_find(plan->query->server, slice_str(plan->remote), slice_str(plan->bucket), tiers, e);
    for (size_t i = 0; i < json_array_size(tiers); i++) {
        const json_t *tier = json_array_get(tiers, i);
        const bool is_certain = json_is_true(json_object_get(tier, "is_certain"));
        char reason[ERROR_TEXT_BYTES];
        (void)snprintf(reason, sizeof(reason),
                       "%s holds the only copy of this store's class %s. A migration does not bring that data back, so never delete "
                       "that bucket",
                       is_certain ? "it" : "a bucket with this name", json_string_value(json_object_get(tier, "class")));
        if (strcmp(json_string_value(json_object_get(tier, "bucket")), plan->bucket) == 0) {
            carried_settings_problem(&plan->settings, "tier", is_certain, reason);
        }
    }
    json_decref(tiers);
    return status;
}

static unsigned settings_make(struct bucket_plan *plan, struct error *e)
{
    const struct server_options *options = &plan->query->server->options;
    struct carry_scope scope = { .bucket = slice_str(plan->bucket),
                                 .events = { &plan->targets, options->audit_target, slice_str(options->region),
                                             .owner = slice_str(plan->owner) },
                                 .upload_expiry_ms = options->minio.upload_expiry_ms,
                                 .principal_find = principal_find,
                                 .key_is_usable = key_is_usable,
                                 .data = plan };
    json_t *found = NULL;
    source_question *question = plan->reads_sample ? source_sample_with_settings : source_survey_settings;
    unsigned status = source_errand_ask(plan->query, plan->remote, plan->bucket, question, &found, e);
    if (status == 200) {
        status = scope_read(plan, &scope, e);
    }
    if (status == 200 && carried_settings_make(found, &scope, &plan->settings, &plan->refusal) == ERRC_OK &&
        users_view_status(plan->identities, e) != ERRC_OK) {
        status = 503;
    }
    json_decref(found);
    if (status != 200 || plan->refusal.code != ERRC_OK) {
        return status;
    }
    status = tiers_check(plan, e);
    return status == 200 ? source_notes_add(plan, e) : status;
}

struct remote_claim bucket_plan_claim(const struct bucket_plan *plan)
{
    const struct slice bucket = slice_str(plan->bucket);
    return (struct remote_claim){ .use = REMOTE_USE_MIGRATION, .holder = bucket, .remote = slice_str(plan->remote), .bucket = bucket };
}

static unsigned claim_check(struct bucket_plan *plan, struct error *e)
{
    struct error cause = ERROR_INIT;
    const unsigned status = remote_guard_check(plan->query->server, bucket_plan_claim(plan), &plan->restricts_remote, &cause);
    if (status == 409) {
        (void)error_set(&plan->refusal, ERRC_CONFLICT, "%s", cause.text);
        return 200;
    }
    return status == 200 ? 200 : server_fail(e, status, cause.text);
}

unsigned bucket_plan_store_check(struct server *server, struct error *e)
{
    const unsigned status = http_status_of(service_level_check(&server->context, "migrations", META_MIGRATION_LEVEL, e));
    return status == 200 ? admin_site_writes_check(server, e) : status;
}

unsigned bucket_plan_make(struct bucket_plan *plan, struct error *e)
{
    unsigned status = bucket_plan_store_check(plan->query->server, e);
    if (status == 200) {
        status = migration_view_read(plan->query->server, slice_str(plan->bucket), &plan->here, e);
    }
    if (status == 200) {
        status = owner_find(plan, e);
    }
    if (status != 200) {
        return status;
    }
    const char *refusal = name_refusal(plan);
    if (refusal != NULL) {
        (void)error_set(&plan->refusal, ERRC_CONFLICT, "%s", refusal);
        return 200;
    }
    plan->has_started = plan->here.record.phase > META_MIGRATION_PREPARING;
    if (plan->has_started) {
        return 200;
    }
    status = claim_check(plan, e);
    return status == 200 && plan->refusal.code == ERRC_OK ? settings_make(plan, e) : status;
}

json_t *bucket_plan_json(const struct bucket_plan *plan)
{
    const struct carried_settings *settings = &plan->settings;
    return json_pack("{s:o,s:s?,s:o?,s:o,s:o,s:b}", "bucket", json_safe_text(slice_str(plan->bucket)), "state",
                     plan->has_started ? migration_state_word(plan->here.state) : NULL, "refusal",
                     plan->refusal.code != ERRC_OK ? json_safe_text(slice_str(plan->refusal.text)) : NULL, "settings",
                     settings->names != NULL ? json_incref(settings->names) : json_array(), "problems",
                     settings->problems != NULL ? json_incref(settings->problems) : json_array(), "restricts_remote",
                     plan->restricts_remote);
}

void bucket_plan_end(struct bucket_plan *plan)
{
    carried_settings_end(&plan->settings);
    meta_call_end(&plan->targets_call);
    users_view_close(plan->identities);
    migration_view_end(&plan->here);
}
