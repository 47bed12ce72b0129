/* Keys and aliases of the KMS: each verb is an action of the protocol (features/kms/kms_request.h), for which no Allow of a key's
 * policy is needed. route_denial.h has looked for a Deny. */
#include "common/base/mem.h"
#include "features/identity/iam/bucket_walk.h"
#include "features/identity/store/users_change.h"
#include "features/kms/external/service_client.h"
#include "features/kms/kms_index.h"
#include "features/kms/kms_key.h"
#include "features/kms/kms_request.h"
#include "features/service/json_set.h"
#include "gateway/s3/documents/s3_documents.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/cluster/locked_versions.h"
#include "server/admin/security/admin_kms.h"
#include "server/server.h"

#define PAGE_ROWS        1000
#define REGION_BYTES_MAX 32

struct verb {
    struct kms *kms;
    const struct admin_query *query;
    char account[ACCOUNT_NUMBER_BYTES + 1]; /* whose aliases and new keys are meant */
    struct kms_fault fault;
    char id[KMS_ID_TEXT_BYTES];             /* of the key that it is about, once that is known */
    const char *service, *remote_key, *region;
};

/* NULL: not given. */
static const char *text_given(const struct admin_query *query, const char *name)
{
    return json_string_value(json_object_get(query->body, name));
}

static unsigned verb_begin(const struct admin_query *query, struct verb *ret, struct error *e)
{
    const char *name = text_given(query, "account");
    const struct principal *owner = NULL;
    struct identity_set *set = NULL;
    *ret = (struct verb){ .kms = kms_of(query->process), .query = query, .account = ACCOUNT_ROOT };
    if (name == NULL) {
        return 200;
    }
    unsigned status = users_view_open(query->process, &set, e) == ERRC_OK ? limit_account_find(query->server, set, name, &owner, e) : 503;
    if (status == 200) {
        memcpy(ret->account, owner->account.number.data, ACCOUNT_NUMBER_BYTES);
    }
    status = set == NULL || users_view_status(set, e) == ERRC_OK ? status : 503;
    users_view_close(set);
    return status;
}

/* in: taken. */
static bool action_run(struct verb *verb, const char *name, json_t *in)
{
    struct kms_request request = { .kms = verb->kms, .action = kms_action_find(slice_str(name)), .in = in, .service = verb->service,
                                   .remote_key = verb->remote_key, .region = verb->region };
    memcpy(request.account, verb->account, sizeof(request.account));
    const bool has_ended = kms_request_start(&request);
    ASSERT(has_ended); /* none of these asks a service */
    const char *id = request.target.key != NULL ? kms_text(request.target.key->json, "id")
                                                : kms_text(json_object_get(request.out, "KeyMetadata"), "KeyId");
    if (strlen(id) + 1 == sizeof(verb->id)) {
        memcpy(verb->id, id, sizeof(verb->id));
    }
    verb->fault = request.fault;
    admin_delay(verb->query, request.wait_ms);
    kms_request_end(&request);
    return verb->fault.trouble == KMS_FINE;
}

/* ---- showing ---- */

static bool alias_see(void *data, struct kms_record *alias)
{
    const char *id = kms_text(alias->json, "key");
    if (json_object_get(data, id) == NULL) {
        (void)json_object_set_new(data, id, json_array());
    }
    (void)json_array_append_new(json_object_get(data, id), json_string(kms_text(alias->json, "name")));
    return true;
}

/* aliases: their names, by the id of the key. */
static json_t *key_json(const struct kms *kms, const struct kms_record *record, const json_t *aliases)
{
    const json_t *key = record->json, *its = json_object_get(aliases, kms_text(key, "id"));
    const char *state = kms_key_is(key, KEY_STATE_ENABLED)   ? "enabled"
                        : kms_key_is(key, KEY_STATE_PENDING) ? "pending-deletion"
                                                             : "disabled";
    json_t *names = kms_key_is_default(key) ? json_pack("[s]", "alias/" KMS_DEFAULT_ALIAS)
                    : its != NULL           ? json_deep_copy(its)
                                            : json_array();
    json_t *json = json_pack("{s:s,s:s,s:s,s:o,s:s,s:s,s:o,s:s?,s:s?}", "id", kms_text(key, "id"), "arn", kms_text(key, "arn"), "account",
                             kms_text(key, "account"), "aliases", names, "description", kms_text(key, "description"), "state", state,
                             "created", identity_time_json(kms_number(key, "created")), "service",
                             json_string_value(json_object_get(key, "service")), "remote_key", json_string_value(json_object_get(key, "remote_key")));
    json_number_set(json, "versions", kms_key_versions(record));
    (void)json_object_set_new(json, "rotate_days", limit_json(kms_number(key, "rotation_days"), 0));
    (void)json_object_set_new(json, "next_rotation", identity_time_json(kms_key_rotation_ms(key, kms->day_ms)));
    (void)json_object_set_new(json, "deletion", identity_time_json(kms_key_deletion_ms(key, kms->day_ms)));
    (void)json_object_set_new(json, "tags", json_deep_copy(json_object_get(key, "tags")));
    return json;
}

static bool key_show(struct verb *verb, const char *name, json_t **ret_json)
{
    struct kms_search search = { .account = slice_str(verb->account) };
    struct kms_found found = { NULL, NULL };
    json_t *aliases = json_object();
    const bool ok =
        kms_search_name(&search, slice_str(name), &verb->fault) &&
        kms_find(verb->kms, &search, KMS_FRESH, &found, &verb->fault) == KMS_GOT &&
        kms_index_walk(verb->kms->index, kms_text(found.key->json, "account"), KMS_ALIAS_RECORDS, NULL, alias_see, aliases, &verb->fault);
    if (ok) {
        *ret_json = key_json(verb->kms, found.key, aliases);
        (void)json_object_set_new(*ret_json, "policy", json_string(kms_text(found.key->json, "policy")));
    }
    json_decref(aliases);
    kms_found_end(&found);
    return ok;
}

unsigned admin_kms_key_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct verb verb = { .kms = kms_of(query->process), .query = query, .account = ACCOUNT_ROOT };
    if (admin_param(query, "name") == NULL || *admin_param(query, "name") == '\0') {
        return server_fail(e, 400, "specify a key by its id, ARN or alias");
    }
    return key_show(&verb, admin_param(query, "name"), ret_json) ? 200 : admin_kms_fail(&verb.fault, e);
}

unsigned admin_kms_key_locked(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct kms_search search = { .account = slice_str(ACCOUNT_ROOT) };
    struct kms_found found;
    struct kms_fault fault;
    if (admin_param(query, "name") == NULL || *admin_param(query, "name") == '\0') {
        return server_fail(e, 400, "specify a key by its id, ARN or alias");
    }
    if (!kms_search_name(&search, slice_str(admin_param(query, "name")), &fault) ||
        kms_find(kms_of(query->process), &search, KMS_FRESH, &found, &fault) != KMS_GOT) {
        return admin_kms_fail(&fault, e);
    }
    const unsigned status = locked_versions_count(query, kms_text(found.key->json, "arn"), ret_json, e);
    kms_found_end(&found);
    return status;
}

struct listing {
    struct kms *kms;
    json_t *aliases, *answer;
};

static bool key_see(void *data, struct kms_record *key)
{
    const struct listing *listing = data;
    json_t *rows = json_object_get(listing->answer, "keys");
    if (json_array_size(rows) == PAGE_ROWS) {
        (void)json_object_set(listing->answer, "next", json_object_get(json_array_get(rows, PAGE_ROWS - 1), "id"));
        return false;
    }
    (void)json_array_append_new(rows, key_json(listing->kms, key, listing->aliases));
    return true;
}

unsigned admin_kms_keys(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct listing listing = { kms_of(query->process), json_object(), json_pack("{s:[]}", "keys") };
    struct kms_fault fault = { .trouble = KMS_FINE };
    const char *after =
        admin_param(query, "after") != NULL && strlen(admin_param(query, "after")) < KMS_ID_TEXT_BYTES ? admin_param(query, "after") : NULL;
    (void)(kms_store_walk(listing.kms->store, KMS_ALIAS_RECORDS, NULL, alias_see, listing.aliases, &fault) &&
           kms_store_walk(listing.kms->store, KMS_KEY_RECORDS, after, key_see, &listing, &fault));
    json_decref(listing.aliases);
    *ret_json = listing.answer;
    return admin_kms_fail(&fault, e);
}

/* ---- aliases ---- */

/* With "alias/", whether it was given so or not. Gives. */
static char *alias_of(const char *name)
{
    return mem_format("%s%s", strncmp(name, "alias/", strlen("alias/")) == 0 ? "" : "alias/", name);
}

static bool alias_is_there(struct verb *verb, const char *alias, bool *ret_is)
{
    char canonical_id[CANONICAL_ID_BYTES + 1], name[KMS_RECORD_NAME_BYTES];
    struct kms_record *record = NULL;
    account_canonical_id(slice_str(verb->account), canonical_id);
    kms_alias_record_name(slice_str(canonical_id), slice_skip(slice_str(alias), strlen("alias/")), name);
    const bool ok = kms_alias_may_be_made(slice_str(alias), &verb->fault) &&
                    kms_store_get(verb->kms->store, name, KMS_FRESH, &record, &verb->fault) == KMS_GOT;
    *ret_is = record != NULL;
    kms_record_unref(record);
    return ok;
}

unsigned admin_kms_alias_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct verb verb;
    bool is_there = false;
    const unsigned status = verb_begin(query, &verb, e);
    char *alias = alias_of(identity_body_text(query, "alias"));
    (void)(status == 200 && alias_is_there(&verb, alias, &is_there) &&
           action_run(&verb, is_there ? "UpdateAlias" : "CreateAlias",
                      json_pack("{s:s,s:s}", "AliasName", alias, "TargetKeyId", identity_body_text(query, "key"))) &&
           key_show(&verb, verb.id, ret_json));
    mem_free(alias);
    return status == 200 ? admin_kms_fail(&verb.fault, e) : status;
}

unsigned admin_kms_alias_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct verb verb;
    const unsigned status = verb_begin(query, &verb, e);
    char *alias = alias_of(identity_body_text(query, "alias"));
    if (status == 200 && action_run(&verb, "DeleteAlias", json_pack("{s:s}", "AliasName", alias))) {
        *ret_json = json_pack("{s:s}", "alias", alias);
    }
    mem_free(alias);
    return status == 200 ? admin_kms_fail(&verb.fault, e) : status;
}

/* ---- making ---- */

/* A key that has never worked is not made. */
static bool service_check(struct verb *verb)
{
    struct kms_record *service = NULL;
    if ((verb->service == NULL) != (verb->remote_key == NULL)) {
        return kms_fail(&verb->fault, KMS_INVALID, "--service and --remote-key must be used together");
    }
    const bool ok = verb->service == NULL || (admin_kms_service_get(verb->kms, verb->service, &service, &verb->fault) &&
                                              service_key_check(service, verb->remote_key, &verb->fault) &&
                                              service_links_try(verb->kms->links, service, verb->remote_key, &verb->fault));
    kms_record_unref(service);
    verb->fault.trouble =
        verb->fault.trouble == KMS_UNAVAILABLE ? KMS_DISABLED : verb->fault.trouble; /* 409: no other voter is to be asked */
    return ok;
}

static bool region_check(struct verb *verb)
{
    const char *region = verb->region;
    return region == NULL ||
           (*region != '\0' && strlen(region) <= REGION_BYTES_MAX &&
            region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0') ||
           kms_fail(&verb->fault, KMS_INVALID, "--region must be a name like eu-west-1");
}

/* Machines that start together ask for the same alias. The key of the one that loses is of no use to anybody. */
static bool new_key_name(struct verb *verb, const char *alias)
{
    if (action_run(verb, "CreateAlias", json_pack("{s:s,s:s}", "AliasName", alias, "TargetKeyId", verb->id))) {
        return true;
    }
    if (verb->fault.trouble == KMS_EXISTS) {
        struct verb cleanup = *verb;
        (void)action_run(&cleanup, "ScheduleKeyDeletion", json_pack("{s:s}", "KeyId", verb->id)); /* otherwise it stays, unused */
    }
    return false;
}

unsigned admin_kms_key_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct verb verb;
    bool is_taken = false;
    const unsigned status = verb_begin(query, &verb, e);
    if (status != 200) {
        return status;
    }
    char *alias = text_given(query, "alias") != NULL ? alias_of(text_given(query, "alias")) : NULL;
    verb.service = text_given(query, "service");
    verb.remote_key = text_given(query, "remote_key");
    verb.region = text_given(query, "region");
    (void)((alias == NULL || alias_is_there(&verb, alias, &is_taken)) &&
           (!is_taken || kms_fail(&verb.fault, KMS_EXISTS, "there is a key called %s already: see 'cairn kms key list'", alias)) &&
           region_check(&verb) && service_check(&verb) &&
           action_run(&verb, "CreateKey",
                      json_pack("{s:s*,s:s*}", "Description", text_given(query, "description"), "Policy", text_given(query, "policy"))) &&
           (alias == NULL || new_key_name(&verb, alias)) && key_show(&verb, verb.id, ret_json));
    mem_free(alias);
    return admin_kms_fail(&verb.fault, e);
}

/* ---- changing ---- */

struct bucket_search {
    struct verb *verb;
    json_t *buckets;
};

static bool is_the_key(struct verb *verb, struct slice name, struct slice owner)
{
    struct kms_search search = { .owner = owner };
    struct kms_found found = { NULL, NULL };
    struct kms_fault fault;
    const bool is = name.len > 0 && kms_search_name(&search, name, &fault) &&
                    kms_find(verb->kms, &search, KMS_LEASED, &found, &fault) == KMS_GOT &&
                    strcmp(kms_text(found.key->json, "id"), verb->id) == 0;
    kms_found_end(&found);
    return is;
}

static enum errc bucket_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    const struct bucket_search *search = data;
    struct server *server = server_of(search->verb->kms->process);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = META_DOC_BIT(META_DOC_ENCRYPTION) };
    struct s3_xml_node *root = NULL;
    META_CALL(call);
    (void)user;
    if ((bucket->documents & META_DOC_BIT(META_DOC_ENCRYPTION)) == 0) {
        return ERRC_OK;
    }
    const enum errc rc = meta_call_query(&server->context, &call, &query, e);
    const bool is_read = rc == ERRC_OK && call.op.documents.count > 0 &&
                         s3_document_read(&call.arena, call.op.documents.documents[0].value, META_DOCUMENT_BYTES_MAX,
                                          &s3_document_encryption, &root, NULL) == S3_ERROR_NONE;
    for (const struct s3_xml_node *rule = is_read ? s3_xml_child(root, "Rule") : NULL; rule != NULL; rule = s3_xml_again(rule)) {
        const struct s3_xml_node *by_default = s3_xml_child(rule, "ApplyServerSideEncryptionByDefault");
        if (by_default != NULL && is_the_key(search->verb, s3_xml_child_text(by_default, "KMSMasterKeyID"), bucket->owner)) {
            (void)json_array_append_new(search->buckets, identity_text_json(bucket->name));
        }
    }
    return rc;
}

/* The change is made: where the buckets cannot be read, null says so. */
static void buckets_tell(struct verb *verb, json_t *json)
{
    struct bucket_search search = { verb, json_array() };
    struct error e = ERROR_INIT;
    const enum errc rc = bucket_walk_run(verb->kms->process, &(struct bucket_walk){ .see = bucket_see, .data = &search }, &e);
    (void)json_object_set(json, "default_of_buckets", rc == ERRC_OK ? search.buckets : json_null());
    json_decref(search.buckets);
}

unsigned admin_kms_key_change(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    static const struct {
        const char *word, *action;
        const char *member, *parameter; /* of the body, and what the action calls it; NULL: none */
        bool tells_buckets;
    } changes[] = {
        { "enable", "EnableKey", NULL, NULL, false },
        { "disable", "DisableKey", NULL, NULL, true },
        { "schedule-delete", "ScheduleKeyDeletion", "days", "PendingWindowInDays", true },
        { "cancel-delete", "CancelKeyDeletion", NULL, NULL, false },
        { "rotate", "RotateKeyOnDemand", NULL, NULL, false },
        { "rotate-every", "EnableKeyRotation", "days", "RotationPeriodInDays", false },
        { "rotate-never", "DisableKeyRotation", NULL, NULL, false },
        { "policy", "PutKeyPolicy", "policy", "Policy", false },
    };
    struct verb verb = { .kms = kms_of(query->process), .query = query, .account = ACCOUNT_ROOT };
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        if (strcmp(changes[i].word, identity_body_text(query, "action")) != 0) {
            continue;
        }
        json_t *in = json_pack("{s:s}", "KeyId", identity_body_text(query, "key"));
        if (changes[i].member != NULL && json_object_get(query->body, changes[i].member) != NULL) {
            (void)json_object_set(in, changes[i].parameter, json_object_get(query->body, changes[i].member));
        }
        if (json_object_get(query->body, "if_revision") != NULL) {
            (void)json_object_set(in, "IfRevision", json_object_get(query->body, "if_revision"));
        }
        if (action_run(&verb, changes[i].action, in) && key_show(&verb, verb.id, ret_json) && changes[i].tells_buckets) {
            buckets_tell(&verb, *ret_json);
        }
        return admin_kms_fail(&verb.fault, e);
    }
    return server_fail(e, 400,
                       "the action must be enable, disable, schedule-delete, cancel-delete, rotate, rotate-every, rotate-never or policy");
}
