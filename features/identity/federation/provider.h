/*
 * provider - who vouches for people and programs that have no record here: the settings in his record (docs/reference/tenants.md).
 *
 * The record's text is {"type", "url", "client_ids", "settings"}, the last with a text for each name. Pure.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_PROVIDER_H
#define FEATURES_IDENTITY_FEDERATION_PROVIDER_H

#include "gateway/access/identity_set.h"

#include <jansson.h>

#define PROVIDER_SERVERS_MAX 8

enum provider_type { PROVIDER_OIDC, PROVIDER_LDAP, PROVIDER_CERTIFICATE, PROVIDER_UNKNOWN };

struct provider {
    const struct identity *record; /* borrowed */
    enum provider_type type;       /* UNKNOWN: damaged, or a newer program's */
    json_t *json;
    const char *url;               /* an issuer's; a directory's, with commas between; else empty */
    bool is_roots;                 /* of root's account */
    const char *forbidden;         /* --forbid-targets */
    const char *tenant_proxy;      /* --tenant-issuer-proxy; set by whoever fetches keys */
};

void provider_init(struct provider *provider, const struct identity *record, const char *forbidden);
void provider_done(struct provider *provider); /* all zeros are fine */

const char *provider_type_text(enum provider_type type);
enum provider_type provider_type_of(const char *text);
/* As it is set, else its default; NULL: neither. */
const char *provider_text(const struct provider *provider, const char *name);
unsigned provider_number(const struct provider *provider, const char *name);
bool provider_setting_is(const struct provider *provider, const char *name, const char *value);
/* The OpenID Connect client of the console. NULL: the console does not offer this issuer. */
const char *provider_console_client(const struct provider *provider);
/* All that was set, with url and client-id, and a secret as "(not shown)". Gives. */
json_t *provider_settings_shown(const struct provider *provider);

/* Lays `settings` over `json`, a record's text; an empty one is taken away. INVALID: the outcome would not work. */
MUST_CHECK enum errc provider_settings_apply(json_t *json, json_t *settings, bool is_roots, struct error *e);

/* An issuer's URL without its scheme and its last slash: the subject of his record. Empty: it is no such URL. */
struct slice provider_subject_of(const char *url);
/* Takes the first of a list off *rest, without spaces around it. False: there is none. */
bool provider_list_next(struct slice *rest, char separator, struct slice *ret);

#endif
