#include "features/kms/kms_find.h"

#include "features/identity/store/users_view.h"
#include "features/kms/kms_key.h"
#include "gateway/access/key_access.h"

#include <stdio.h>

#define SHOWN_BYTES_MAX 120

bool kms_search_name(struct kms_search *search, struct slice text, struct kms_fault *fault)
{
    return kms_name_parse(text, &search->name) ||
           kms_fail(fault, KMS_NOT_FOUND, "Invalid keyId '%.*s'", (int)(text.len < SHOWN_BYTES_MAX ? text.len : SHOWN_BYTES_MAX),
                    (const char *)text.data);
}

void kms_service_record_name(const char *service, char ret_name[KMS_RECORD_NAME_BYTES])
{
    (void)snprintf(ret_name, KMS_RECORD_NAME_BYTES, KMS_SERVICE_RECORDS "%s", service);
}

void kms_found_end(struct kms_found *found)
{
    kms_record_unref(found->key);
    kms_record_unref(found->service);
    *found = (struct kms_found){ NULL, NULL };
}

static bool is_default(const struct kms_search *search)
{
    return slice_equal_str(search->name.alias, KMS_DEFAULT_ALIAS);
}

static struct slice canonical_of(struct slice account, char room[CANONICAL_ID_BYTES + 1])
{
    if (account.len == 0) {
        return SLICE_EMPTY;
    }
    account_canonical_id(account, room);
    return slice_of(room, CANONICAL_ID_BYTES);
}

static struct slice first_account(const struct kms_search *search, char room[CANONICAL_ID_BYTES + 1])
{
    const struct slice number = search->name.account.len > 0 ? search->name.account : search->account;
    return number.len > 0          ? canonical_of(number, room)
           : search->owner.len > 0 ? search->owner
                                   : canonical_of(slice_str(ACCOUNT_ROOT), room);
}

/* ret_name empty: there is none. */
static enum kms_got alias_follow(struct kms *kms, struct slice account, struct slice alias, enum kms_how how,
                                 char ret_name[KMS_RECORD_NAME_BYTES], struct kms_fault *fault)
{
    struct kms_record *record = NULL;
    kms_alias_record_name(account, alias, ret_name);
    const enum kms_got got = kms_store_get(kms->store, ret_name, how, &record, fault);
    *ret_name = '\0';
    if (record != NULL) {
        (void)snprintf(ret_name, KMS_RECORD_NAME_BYTES, KMS_KEY_RECORDS "%s", kms_text(record->json, "key"));
    }
    kms_record_unref(record);
    return got;
}

static enum kms_got record_name_find(struct kms *kms, const struct kms_search *search, enum kms_how how,
                                     char ret_name[KMS_RECORD_NAME_BYTES], struct kms_fault *fault)
{
    const struct kms_name *name = &search->name;
    char room[CANONICAL_ID_BYTES + 1];
    uint8_t id[KMS_ID_BYTES];
    if (is_default(search)) {
        kms_id_of_default(first_account(search, room), id);
    }
    if (name->alias.len == 0 || is_default(search)) {
        kms_key_record_name(name->alias.len == 0 ? name->id : id, ret_name);
        return KMS_GOT;
    }
    enum kms_got got = alias_follow(kms, first_account(search, room), name->alias, how, ret_name, fault);
    if (got == KMS_GOT && *ret_name == '\0' && name->account.len == 0 && search->owner.len > 0) {
        got = alias_follow(kms, search->owner, name->alias, how, ret_name, fault);
    }
    if (got == KMS_GOT && *ret_name == '\0' && name->account.len == 0) {
        got = alias_follow(kms, canonical_of(slice_str(ACCOUNT_ROOT), room), name->alias, how, ret_name, fault);
    }
    return got;
}

/* GOT without a key: there is none. */
static enum kms_got look(struct kms *kms, const struct kms_search *search, enum kms_how how, struct kms_found *ret, struct kms_fault *fault)
{
    char name[KMS_RECORD_NAME_BYTES];
    enum kms_got got = record_name_find(kms, search, how, name, fault);
    got = got == KMS_GOT && *name != '\0' ? kms_store_get(kms->store, name, how, &ret->key, fault) : got;
    if (ret->key != NULL && search->name.account.len > 0 && !slice_equal_str(search->name.account, kms_text(ret->key->json, "account"))) {
        kms_found_end(ret);
    }
    const char *service = ret->key != NULL ? kms_text(ret->key->json, "service") : "";
    if (*service != '\0') {
        kms_service_record_name(service, name);
        got = kms_store_get(kms->store, name, how, &ret->service, fault);
    }
    if (got != KMS_GOT) {
        kms_found_end(ret);
    }
    return got;
}

static bool owner_number(struct kms *kms, struct slice owner, char ret_number[ACCOUNT_NUMBER_BYTES + 1], struct kms_fault *fault)
{
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    enum errc rc = users_view_open(kms->process, &set, &e);
    const struct principal *found = rc == ERRC_OK ? identity_account(set, ACCOUNT_BY_CANONICAL_ID, owner) : NULL;
    if (found != NULL) {
        memcpy(ret_number, found->account.number.data, ACCOUNT_NUMBER_BYTES);
    }
    rc = rc == ERRC_OK ? users_view_status(set, &e) : rc;
    users_view_close(set);
    return rc != ERRC_OK ? kms_fail(fault, KMS_UNAVAILABLE, "%s", e.text)
                         : found != NULL || kms_fail(fault, KMS_NOT_FOUND, "The bucket's owner no longer exists and has no default key.");
}

static bool default_make(struct kms *kms, const struct kms_search *search, struct kms_fault *fault)
{
    char number[ACCOUNT_NUMBER_BYTES + 1] = ACCOUNT_ROOT;
    if (search->account.len == ACCOUNT_NUMBER_BYTES) {
        memcpy(number, search->account.data, ACCOUNT_NUMBER_BYTES);
    } else if (search->owner.len > 0 && !owner_number(kms, search->owner, number, fault)) {
        return false;
    }
    const bool is_anothers = search->name.account.len > 0 && !slice_equal_str(search->name.account, number);
    return is_anothers || kms_key_default_make(kms, number, fault);
}

static bool is_enough(const struct kms_search *search, const struct kms_found *found)
{
    return found->key != NULL && kms_key_versions(found->key) >= search->version;
}

static void absence_tell(const struct kms_search *search, struct kms_fault *fault)
{
    const struct slice alias = search->name.alias;
    char id[KMS_ID_TEXT_BYTES];
    if (alias.len > 0) {
        (void)kms_fail(fault, KMS_NOT_FOUND, "Alias alias/%.*s is not found.", (int)alias.len, (const char *)alias.data);
    } else {
        kms_id_text(search->name.id, id);
        (void)kms_fail(fault, KMS_NOT_FOUND, "Key '%s' does not exist.", id);
    }
}

void kms_find_conceal(const struct kms_search *search, const struct kms_record *key, const struct principal *asker, struct kms_fault *fault)
{
    const struct key_guard guard = { slice_str(kms_text(key->json, "account")), key->policy, kms_key_is_default(key->json), false };
    char room[CANONICAL_ID_BYTES + 1];
    if (slice_equal(canonical_of(guard.account, room), search->owner)) {
        return; /* its account lets the asker write to the bucket, so the refusal should name the missing right */
    }
    if (asker != NULL && key_access_is_hidden(asker, &guard)) {
        absence_tell(search, fault);
    }
}

enum kms_got kms_find(struct kms *kms, const struct kms_search *search, enum kms_how how, struct kms_found *ret, struct kms_fault *fault)
{
    *ret = (struct kms_found){ NULL, NULL };
    enum kms_got got = look(kms, search, how, ret, fault);
    if (got == KMS_GOT && how != KMS_FRESH && !is_enough(search, ret)) { /* another process may just have made it, or rotated it */
        kms_found_end(ret);
        got = how == KMS_KNOWN ? KMS_MUST_WAIT : look(kms, search, KMS_FRESH, ret, fault);
    }
    if (got == KMS_GOT && ret->key == NULL && is_default(search) && search->makes_default) {
        got = default_make(kms, search, fault) ? look(kms, search, KMS_FRESH, ret, fault) : KMS_FAILED;
    }
    if (got != KMS_GOT || ret->key != NULL) {
        return got;
    }
    if (kms_store_level_check(kms->store, fault)) {
        absence_tell(search, fault);
    }
    return KMS_FAILED;
}
