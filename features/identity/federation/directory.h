/*
 * directory - asks LDAP or Active Directory who somebody is, whether this is his password, and which groups he is in.
 *
 *   connect, TLS -> bind as the service -> search for him -> bind as him -> bind as the service -> search for groups, and for theirs
 *
 * Servers are tried in turn, from the one that answered last. Names (DNs) are normal: as RFC 4514 writes them, with a-z for A-Z.
 * Thread: one that may wait. Source: RFC 4511, 4513, 4515.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_DIRECTORY_H
#define FEATURES_IDENTITY_FEDERATION_DIRECTORY_H

#include "features/identity/federation/provider.h"

#define DIRECTORY_GROUPS_MAX 1024 /* of one person, nested ones too */
#define DIRECTORY_NAME_BYTES_MAX 1024

/*
 * password    NULL: he is only looked up
 * ret_person  {"dn", "name", "groups": [DN]}; gives
 * ret_dn      gets the DN of whoever has the name, even if the password is wrong; may be NULL
 * Errors      DENIED: no such person, or not his password; UNAVAILABLE; CONFLICT: he is in too many groups
 */
MUST_CHECK enum errc directory_person(const struct provider *provider, const char *user, const char *password, json_t **ret_person,
                                      struct enc *ret_dn, struct error *e);
/* Does this one server let the service in, and know the bases? */
MUST_CHECK enum errc directory_server_try(const struct provider *provider, struct slice url, struct error *e);

MUST_CHECK enum errc directory_settings_check(const struct provider *provider, struct error *e);
/* Appends it. INVALID: it is no DN. */
MUST_CHECK enum errc directory_name_normalize(const char *dn, struct enc *out, struct error *e);
/* Appends the filter with `user` for %s and `dn` for %d, escaped, and a NUL. */
void directory_filter_fill(const char *pattern, const char *user, const char *dn, struct enc *out);

#endif
