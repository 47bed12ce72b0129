/*
 * provider_mapping - the records that give policies to somebody whom a provider vouches for, or to a group of his.
 *
 * One is called PROVIDER_ID-HASH in the provider's account: a later provider of the same name inherits none. Its subject is
 * "PROVIDER_ID user WHO" or "PROVIDER_ID group WHO", its description the provider's name. Thread: the set's.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_PROVIDER_MAPPING_H
#define FEATURES_IDENTITY_FEDERATION_PROVIDER_MAPPING_H

#include "gateway/access/identity_set.h"

#define MAPPING_WHO_BYTES_MAX 1024
#include <jansson.h>

#define MAPPING_HASH_BYTES 16
#define MAPPING_NAME_BYTES (IDENTITY_ID_BYTES + 1 + 2 * MAPPING_HASH_BYTES + 1)

void mapping_subject(const struct identity *provider, bool is_group, struct slice who, struct enc *out);
void mapping_name(struct slice subject, char ret_name[MAPPING_NAME_BYTES]); /* without the account */
/* Appends the spelling that names a new mapping from IDENTITY_FORMS_LEVEL on: a DN is folded (ldap_name.h). */
void mapping_who_fold(const struct identity *provider, struct slice who, struct enc *out);
/* The one named by this spelling, else by the folded one. */
const struct identity *mapping_find(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who);
/* Also finds one that an earlier release stored with a third spelling. Reads all of the provider's mappings. */
const struct identity *mapping_find_any_spelling(struct identity_set *set, const struct identity *provider, bool is_group,
                                                 struct slice who);
/*
 * Visits every mapping of a directory_person() and of that person's groups, in whichever spellings they are stored; the visitor's result is
 * ignored. Gives an object whose keys are the groups that have one. Reads all of the provider's mappings.
 */
json_t *mapping_walk_person(struct identity_set *set, const struct identity *provider, const json_t *person, identity_visit *visit,
                            void *data);
/* Whom it is for. */
struct slice mapping_who(const struct identity *mapping, bool *ret_is_group);
bool mapping_is_of(const struct identity *mapping, const struct identity *provider);
void mapping_walk(struct identity_set *set, const struct identity *provider, identity_visit *visit, void *data);

/* A policy that this provider can give: a canned one, or one of his account by its name there. NULL: there is none. */
const struct identity *mapping_policy_find(struct identity_set *set, struct slice account, struct slice name);

#endif
