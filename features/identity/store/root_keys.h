/* root_keys - the user of root's account that holds root's further access keys, since root has no record to keep them in. */
#ifndef FEATURES_IDENTITY_STORE_ROOT_KEYS_H
#define FEATURES_IDENTITY_STORE_ROOT_KEYS_H

#include "gateway/access/identity_set.h"

#define ROOT_KEY_HOLDER "root-service-accounts" /* made with the first key */
#define ROOT_KEY_POLICY "readwrite"

/* NULL: there is none yet. A user whose name differs in case, or who has another account, is somebody else, and must not get root's keys.
 */
static inline const struct identity *root_keys_holder(struct identity_set *set)
{
    const struct identity *user = identity_set_find(set, IDENTITY_USER, slice_str(ROOT_KEY_HOLDER));
    return user != NULL && slice_equal_str(user->name, ROOT_KEY_HOLDER) && slice_equal_str(user->account, ACCOUNT_ROOT) ? user : NULL;
}

#endif
