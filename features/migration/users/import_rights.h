/*
 * import_rights - decides about policies and groups, and gives a user exactly those that it has in the archive.
 *
 * A policy that is left out may hold a Deny, so whoever has it is left out too. Pure.
 */
#ifndef FEATURES_MIGRATION_USERS_IMPORT_RIGHTS_H
#define FEATURES_MIGRATION_USERS_IMPORT_RIGHTS_H

#include "features/migration/users/import_step.h"

import_decide import_rights_decide_policy;
import_decide import_rights_decide_group;

/* Gives the holder the mapping's policies, by the names that they have here. */
MUST_CHECK enum errc import_rights_attach(struct import_step *step, const json_t *mapping, struct identity *holder, struct error *e);
/* Sets the policies and groups of step->record, and disables it if one of the groups is disabled. */
MUST_CHECK enum errc import_rights_give(struct import_step *step, const char *user, json_t *notes, struct error *e);
/* Whether a user or group that exists has the wanted status, policies and groups, and nothing else. */
bool import_rights_equal(const struct identity *existing, const struct identity *wanted);

#endif
