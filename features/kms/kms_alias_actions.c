/* The actions of aliases. Each needs the right on the alias, by the caller's own policies, and on each key that it touches. */
#include "features/kms/kms_index.h"
#include "features/kms/kms_request.h"
#include "features/service/service_context.h"

#include <stdio.h>

#define ALIASES_OF_KEY_MAX 50
#define ALIASES_MAX 10000 /* of one account */
#define ARN_BYTES 400

enum alias_step { ALIAS_CREATE, ALIAS_UPDATE, ALIAS_DELETE };

struct alias_edit {
    struct kms_request *request;
    enum alias_step step;
    const char *alias; /* with "alias/" */
    size_t of_account, of_key;
};

/* In the region of its key. */
static void arn_make(const char *key_arn, const char *alias, char ret_arn[ARN_BYTES])
{
    const char *end = strrchr(key_arn, ':');
    (void)snprintf(ret_arn, ARN_BYTES, "%.*s:%s", end != NULL ? (int)(end - key_arn) : 0, key_arn, alias);
}

static bool alias_may(struct kms_request *request, const char *arn)
{
    char action[sizeof("kms:CreateAlias")];
    (void)snprintf(action, sizeof(action), "kms:%.11s", request->action->name);
    request->has_asked_policies = true;
    return kms_may(request->kms, &(struct kms_asker){ .who = request->who }, action, arn, &request->fault);
}

static bool former_key_may(struct kms_request *request, const json_t *alias)
{
    struct kms_record *key = NULL;
    char name[KMS_RECORD_NAME_BYTES];
    (void)snprintf(name, sizeof(name), KMS_KEY_RECORDS "%s", kms_text(alias, "key"));
    const bool ok = kms_store_get(request->kms->store, name, KMS_FRESH, &key, &request->fault) == KMS_GOT &&
                    (key == NULL || request_may(request, NULL, key, NULL));
    kms_record_unref(key);
    return ok;
}

static bool alias_decide(struct kms_change *change)
{
    const struct alias_edit *edit = change->data;
    struct kms_request *request = edit->request;
    const json_int_t now_ms = (json_int_t)env_wall_ms(request->kms->process->env);
    char arn[ARN_BYTES];
    if ((change->before != NULL) == (edit->step == ALIAS_CREATE)) {
        return edit->step == ALIAS_CREATE ? kms_fail(change->fault, KMS_EXISTS, "An alias with the name %s already exists.", edit->alias)
                                          : kms_fail(change->fault, KMS_NOT_FOUND, "Alias %s is not found.", edit->alias);
    }
    if (change->before != NULL) {
        change->remove = edit->step == ALIAS_DELETE;
        if (!alias_may(request, kms_text(change->json, "arn")) || !former_key_may(request, change->json)) {
            return false;
        }
    } else {
        arn_make(kms_text(request->target.key->json, "arn"), edit->alias, arn);
        (void)json_object_update_new(change->json, json_pack("{s:s,s:s,s:s,s:I}", "name", edit->alias, "arn", arn, "account",
                                                             request->account, "created", now_ms));
        if (!alias_may(request, arn)) {
            return false;
        }
    }
    return change->remove ||
           json_object_update_new(change->json, json_pack("{s:s,s:I}", "key", kms_text(request->target.key->json, "id"), "updated", now_ms)) == 0;
}

static bool alias_count(void *data, struct kms_record *alias)
{
    struct alias_edit *edit = data;
    edit->of_account++;
    edit->of_key += strcmp(kms_text(alias->json, "key"), kms_text(edit->request->target.key->json, "id")) == 0;
    return true;
}

static bool target_check(struct alias_edit *edit)
{
    struct kms_request *request = edit->request;
    if (!request_key_find(request, "TargetKeyId", KMS_FRESH, 0, &request->target, NULL) ||
        !request_may(request, NULL, request->target.key, NULL)) {
        return false;
    }
    const json_t *key = request->target.key->json;
    if (strcmp(kms_text(key, "account"), request->account) != 0 || kms_key_is_default(key)) {
        return kms_fail(&request->fault, KMS_INVALID, "An alias must refer to a key in its own account, other than the default key.");
    }
    return (!kms_key_is(key, KEY_STATE_PENDING) || kms_key_usable(key, &request->fault)) &&
           kms_index_walk(request->kms->index, request->account, KMS_ALIAS_RECORDS, NULL, alias_count, edit, &request->fault) &&
           ((edit->of_key < ALIASES_OF_KEY_MAX && (edit->of_account < ALIASES_MAX || edit->step == ALIAS_UPDATE)) ||
            kms_fail(&request->fault, KMS_TOO_MANY, "A key can have at most %d aliases, and an account at most %d.", ALIASES_OF_KEY_MAX,
                     ALIASES_MAX));
}

static bool alias_change(struct kms_request *request, enum alias_step step)
{
    struct alias_edit edit = { .request = request, .step = step };
    char canonical_id[CANONICAL_ID_BYTES + 1], name[KMS_RECORD_NAME_BYTES];
    if (!request_text(request, "AliasName", 1, KEY_ARN_BYTES_MAX, &edit.alias)) {
        return false;
    }
    const struct slice bare = slice_skip(slice_str(edit.alias), strlen("alias/"));
    if (!kms_alias_may_be_made(slice_str(edit.alias), &request->fault)) {
        return false;
    }
    account_canonical_id(slice_str(request->account), canonical_id);
    kms_alias_record_name(slice_str(canonical_id), bare, name);
    struct kms_change change = { .name = name, .decide = alias_decide, .data = &edit, .fault = &request->fault };
    const bool ok = (step == ALIAS_DELETE || target_check(&edit)) && kms_change_make(request->kms->store, &change);
    request->wait_ms = change.wait_ms;
    return ok;
}

static bool create_run(struct kms_request *request)
{
    return alias_change(request, ALIAS_CREATE);
}

static bool update_run(struct kms_request *request)
{
    return alias_change(request, ALIAS_UPDATE);
}

static bool delete_run(struct kms_request *request)
{
    return alias_change(request, ALIAS_DELETE);
}

/* ---- ListAliases ---- */

static json_t *row_of(struct kms_request *request, const char *name, const char *arn, const char *id, uint64_t created_ms,
                      uint64_t updated_ms)
{
    const struct kms_record *only = request->target.key;
    return only != NULL && strcmp(kms_text(only->json, "id"), id) != 0
               ? NULL : json_pack("{s:s,s:s,s:s,s:o,s:o}", "AliasName", name, "AliasArn", arn, "TargetKeyId", id, "CreationDate",
                                  request_time_json(created_ms), "LastUpdatedDate", request_time_json(updated_ms));
}

static json_t *alias_row(struct kms_request *request, const struct kms_record *record)
{
    const json_t *alias = record->json;
    return row_of(request, kms_text(alias, "name"), kms_text(alias, "arn"), kms_text(alias, "key"), kms_number(alias, "created"),
                  kms_number(alias, "updated"));
}

/* It has no record, and stands behind all others. */
static bool default_add(struct kms_request *request)
{
    char canonical_id[CANONICAL_ID_BYTES + 1], name[KMS_RECORD_NAME_BYTES], arn[ARN_BYTES];
    struct kms_record *key = NULL;
    uint8_t id[KMS_ID_BYTES];
    account_canonical_id(slice_str(request->account), canonical_id);
    kms_id_of_default(slice_str(canonical_id), id);
    kms_key_record_name(id, name);
    const bool ok = kms_store_get(request->kms->store, name, KMS_FRESH, &key, &request->fault) == KMS_GOT;
    if (key != NULL) {
        const uint64_t created_ms = kms_number(key->json, "created");
        arn_make(kms_text(key->json, "arn"), "alias/" KMS_DEFAULT_ALIAS, arn);
        (void)json_array_append_new(json_object_get(request->out, "Aliases"), /* takes NULL, and adds nothing */
                                    row_of(request, "alias/" KMS_DEFAULT_ALIAS, arn, kms_text(key->json, "id"), created_ms, created_ms));
    }
    kms_record_unref(key);
    return ok;
}

static bool list_run(struct kms_request *request)
{
    return request_may(request, NULL, NULL, NULL) &&
           (json_object_get(request->in, "KeyId") == NULL || request_key_find(request, "KeyId", KMS_FRESH, 0, &request->target, NULL)) &&
           request_page(request, KMS_ALIAS_RECORDS, "Aliases", alias_row) &&
           (json_is_true(json_object_get(request->out, "Truncated")) || default_add(request));
}

const struct kms_action kms_alias_actions[] = {
    { "CreateAlias", create_run, " AliasName TargetKeyId ", true },
    { "UpdateAlias", update_run, " AliasName TargetKeyId ", true },
    { "DeleteAlias", delete_run, " AliasName ", true },
    { "ListAliases", list_run, " KeyId Limit Marker ", false },
    { NULL, NULL, NULL, false },
};
