/* import_users - decides about a user and its keys, which are one record: no key ever works without the user's Deny statements. Pure. */
#ifndef FEATURES_MIGRATION_USERS_IMPORT_USERS_H
#define FEATURES_MIGRATION_USERS_IMPORT_USERS_H

#include "features/migration/users/import_step.h"

import_decide import_users_decide;
/* For a parent of service accounts that is not among the archive's users: root, or somebody unknown. */
import_decide import_users_decide_parent;
/* For a service account in single_keys, which gets a user of its own. */
import_decide import_users_decide_single_key;
/* For a mapping whose user or group is not in the archive. */
import_decide import_users_decide_user_mapping, import_users_decide_group_mapping, import_users_decide_external_mapping;

#endif
