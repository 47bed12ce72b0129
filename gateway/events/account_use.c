#include "gateway/events/account_use.h"

#include "common/messages/metadata_accounts.h"
#include "gateway/access/principal.h"

bool account_is_root(struct slice owner)
{
    char root[CANONICAL_ID_BYTES + 1];
    account_canonical_id(slice_str(ACCOUNT_ROOT), root);
    return slice_equal_str(owner, root);
}

bool account_may_use(struct slice accounts, struct slice owner)
{
    return meta_accounts_admit(accounts, owner) || account_is_root(owner);
}

bool account_may_use_target(const struct target *target, const char *audit_target, struct slice owner)
{
    if (audit_target != NULL && slice_equal_str(target->name, audit_target)) {
        return account_is_root(owner);
    }
    return account_may_use(target->accounts, owner);
}
