#include "features/kms/kms_read_trial.h"

#include "features/kms/kms_rights.h"
#include "features/kms/kms_use.h"

static bool may_decrypt(struct kms *kms, struct kms_asker asker, const struct kms_record *key, enum policy_assume assume)
{
    struct kms_fault fault = { .trouble = KMS_FINE };
    asker.assume = assume;
    return kms_key_usable(key->json, &fault) && kms_may_use(kms, &asker, "kms:Decrypt", key->json, key->policy, &fault);
}

static enum kms_read_chance chance_of(struct kms *kms, struct key_asker reader, struct slice context, const struct kms_record *key)
{
    bool asks_address = false;
    const struct kms_asker asker = { .who = reader, .is_via_s3 = true, .context = context, .ret_asks_address = &asks_address };
    const bool is_allowed = may_decrypt(kms, asker, key, POLICY_ASSUME_NOTHING);
    if (!asks_address) {
        return is_allowed ? KMS_READ_ALWAYS : KMS_READ_NEVER;
    }
    if (may_decrypt(kms, asker, key, POLICY_ASSUME_WORST)) {
        return KMS_READ_ALWAYS;
    }
    return may_decrypt(kms, asker, key, POLICY_ASSUME_BEST) ? KMS_READ_FROM_SOME_ADDRESSES : KMS_READ_NEVER;
}

enum errc kms_read_trial(struct kms *kms, struct key_asker reader, const struct key_wrap *wrap, enum kms_read_chance *ret, struct error *e)
{
    struct kms_search search = { .account = reader.principal->account.number };
    struct kms_found found = { NULL, NULL };
    struct kms_fault fault = { .trouble = KMS_FINE };
    const bool is_found = kms_search_name(&search, wrap->arn, &fault) && kms_find(kms, &search, KMS_LEASED, &found, &fault) == KMS_GOT;
    *ret = is_found ? chance_of(kms, reader, wrap->context, found.key) : KMS_READ_NEVER;
    kms_found_end(&found);
    return is_found || fault.trouble == KMS_NOT_FOUND ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%s", fault.message);
}
