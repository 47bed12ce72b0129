/* kms_rights - the condition keys of a call to the KMS, and what its refusal says (gateway/access/key_access.h decides). Thread: any. */
#ifndef FEATURES_KMS_KMS_RIGHTS_H
#define FEATURES_KMS_KMS_RIGHTS_H

#include "features/kms/kms_parts.h"
#include "gateway/access/policy/policy.h"

struct kms_asker {
    struct key_asker who;
    bool is_via_s3;
    struct slice context; /* as in struct key_call */
    struct slice alias;   /* by which he has named the key, without "alias/"; may be empty */
    json_t *tags;         /* that he gives, as an object; may be NULL */
    struct policy_budget *budget; /* NULL: a whole one */
    enum policy_assume assume;    /* for reports, like the next */
    bool *ret_asks_address;       /* if not NULL, it is set when a policy asks for the client's address */
};

/* action: "kms:Decrypt". The key's policy counts, and his own. */
bool kms_may_use(struct kms *kms, const struct kms_asker *asker, const char *action, const json_t *key, const struct policy *policy,
                 struct kms_fault *fault);
/* For work that another right allows: does a policy of the asker or of the key deny it? */
bool kms_denies_use(struct kms *kms, const struct kms_asker *asker, const char *action, const struct kms_record *key);
/* Of what is no key: only his own policies count. */
bool kms_may(struct kms *kms, const struct kms_asker *asker, const char *action, const char *resource, struct kms_fault *fault);
/* The key of a deleted account still decrypts, but encrypts only for root and the cluster's own work (principal NULL). */
bool kms_may_encrypt_under(const struct kms_record *key, const struct principal *principal, struct kms_fault *fault);

#endif
