/*
 * Takes the place of directory.c in a build without LDAP (tools/dev/cmake/optional_deps.cmake). The codes are those for a library that is
 * not installed: nobody is taken for unknown because the directory cannot be asked.
 */
#include "features/identity/federation/directory.h"
#include "features/remote/library.h"

#ifdef CAIRN_WITHOUT_LDAP
#define REFUSAL LIBRARY_LEFT_OUT("LDAP", "LDAP")

enum errc directory_person(const struct provider *provider, const char *user, const char *password, json_t **ret_person, struct enc *ret_dn,
                           struct error *e)
{
    (void)provider;
    (void)user;
    (void)password;
    (void)ret_person;
    (void)ret_dn;
    return error_set(e, ERRC_UNAVAILABLE, REFUSAL);
}

enum errc directory_server_try(const struct provider *provider, struct slice url, struct error *e)
{
    (void)provider;
    (void)url;
    return error_set(e, ERRC_UNAVAILABLE, REFUSAL);
}

enum errc directory_settings_check(const struct provider *provider, struct error *e)
{
    (void)provider;
    return error_set(e, ERRC_UNSUPPORTED, REFUSAL);
}

enum errc directory_name_normalize(const char *dn, struct enc *out, struct error *e)
{
    (void)dn;
    (void)out;
    return error_set(e, ERRC_UNSUPPORTED, REFUSAL);
}
#endif
