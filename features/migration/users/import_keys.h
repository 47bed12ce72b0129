/* import_keys - turns MinIO's service accounts into access keys of the user in step->record. Pure. */
#ifndef FEATURES_MIGRATION_USERS_IMPORT_KEYS_H
#define FEATURES_MIGRATION_USERS_IMPORT_KEYS_H

#include "features/migration/users/import_step.h"

/* Reads the secret of a user or a service account. */
MUST_CHECK enum errc import_keys_read_pair(const struct import_step *step, const char *access_key, const json_t *entry,
                                           struct identity_key *ret_key, struct error *e);
/* The user's key with the same access key and the same secret, or NULL. */
const struct identity_key *import_keys_find(const struct identity *user, const struct identity_key *key);
/* Adds a key to the record, unless that is full or somebody has the access key. */
MUST_CHECK enum errc import_keys_add(struct import_step *step, const struct identity_key *key, struct error *e);

void import_keys_decide_one(struct import_step *step, const char *name);
/* Each reports every service account of the parent. */
void import_keys_decide(struct import_step *step, const char *parent);
void import_keys_skip(struct import_step *step, const char *parent, const struct error *reason);

#endif
