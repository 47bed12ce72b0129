#include "features/identity/federation/directory.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/io/timed_socket.h"
#include "features/identity/federation/bind_guard.h"
#include "features/remote/http/system_ca.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"

#include <ctype.h>
#include <ldap.h>
#include <stdio.h>

#define LOGIN_TIMEOUTS 4 /* all searches at one server take at most so many times `timeout` */
#define HINTS 64
#define ATTRIBUTE_BYTES 64
#define ON "on" /* any pointer; LDAP_OPT_ON would have to be linked */
#define NOT_HIM "The user name or the password is wrong"

static void library_begin(void);

#define FUNCTIONS(X)                                                                                                                   \
    X(ldap_initialize) X(ldap_set_option) X(ldap_get_option) X(ldap_start_tls_s) X(ldap_sasl_bind_s) X(ldap_search_ext_s)             \
    X(ldap_first_entry) X(ldap_next_entry) X(ldap_get_dn) X(ldap_get_values_len) X(ldap_value_free_len) X(ldap_msgfree) X(ldap_memfree) \
    X(ldap_unbind_ext_s) X(ldap_err2string) X(ldap_dn_normalize) X(ber_sockbuf_add_io)
LIBRARY(FUNCTIONS, LIBRARY_LDAP, library_begin);

struct link {
    const struct provider *provider;
    char *url;
    LDAP *ldap;
    int fd;
    struct timeval timeout;
    uint64_t deadline_ns;
    struct ldap_conncb on_connect;
    bool is_forbidden;
    bool is_password_refused; /* that of bind-dn */
};

/* Its first call sets its globals up. */
static void library_begin(void)
{
    int version;
    (void)lib.ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
}

/* ---- names and settings ---- */

enum errc directory_name_normalize(const char *dn, struct enc *out, struct error *e)
{
    char *normal = NULL;
    if (library_load(&library, e) != ERRC_OK) {
        return ERRC_UNSUPPORTED;
    }
    const bool ok = strlen(dn) <= DIRECTORY_NAME_BYTES_MAX &&
                    lib.ldap_dn_normalize(dn, LDAP_DN_FORMAT_LDAP, &normal, LDAP_DN_FORMAT_LDAPV3 | LDAP_DN_PRETTY) == LDAP_SUCCESS &&
                    normal != NULL && *normal != '\0';
    for (const char *at = normal; ok && *at != '\0'; at++) {
        enc_u8(out, (uint8_t)tolower((unsigned char)*at));
    }
    lib.ldap_memfree(normal);
    return ok ? ERRC_OK : error_set(e, ERRC_INVALID, "'%.100s' is not a distinguished name like cn=staff,dc=example,dc=org", dn);
}

static enum errc bases_check(const char *bases, struct error *e)
{
    struct enc normal = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (struct slice rest = slice_str(bases != NULL ? bases : ""), one; rc == ERRC_OK && provider_list_next(&rest, ';', &one);) {
        char *base = mem_strndup((const char *)one.data, one.len);
        rc = directory_name_normalize(base, &normal, e);
        mem_free(base);
    }
    enc_free(&normal);
    return rc;
}

enum errc directory_settings_check(const struct provider *provider, struct error *e)
{
    const char *of_users = provider_text(provider, "user-filter"), *of_groups = provider_text(provider, "group-filter");
    unsigned count = 0;
    bool are_urls = true;
    for (struct slice rest = slice_str(provider->url), url; provider_list_next(&rest, ',', &url); count++) {
        are_urls = are_urls && (slice_starts(url, slice_str("ldap://")) || slice_starts(url, slice_str("ldaps://"))) &&
                   url.len > strlen("ldaps://") && memchr(url.data, ' ', url.len) == NULL;
    }
    if (!are_urls || count == 0 || count > PROVIDER_SERVERS_MAX) {
        return error_set(e, ERRC_INVALID, "the URL must be ldap[s]://HOST[:PORT], or up to %d of them separated by commas",
                         PROVIDER_SERVERS_MAX);
    }
    if (provider_text(provider, "user-base") == NULL) {
        return error_set(e, ERRC_INVALID,
                         "user-base must give the DN under which users are searched, such as user-base=ou=people,dc=example,dc=org");
    }
    if ((provider_text(provider, "bind-dn") == NULL) != (provider_text(provider, "bind-password") == NULL)) {
        return error_set(e, ERRC_INVALID, "give both bind-dn and bind-password, or neither to search anonymously");
    }
    if (*of_users != '(' || strstr(of_users, "=%s") == NULL || *of_groups != '(' ||
        (strstr(of_groups, "%d") == NULL && strstr(of_groups, "%s") == NULL)) {
        return error_set(
            e, ERRC_INVALID,
            "user-filter must look like (uid=%%s) and group-filter like (member=%%d), where %%s is the user's name and %%d the user's DN");
    }
    const enum errc rc = bases_check(provider_text(provider, "user-base"), e);
    return rc == ERRC_OK ? bases_check(provider_text(provider, "group-base"), e) : rc;
}

/* ---- one server ---- */

static enum errc link_fail(const struct link *link, const char *what, int code, struct error *e)
{
    const bool may_be_tls = code == LDAP_CONNECT_ERROR || (code == LDAP_SERVER_DOWN && strncmp(link->url, "ldaps:", 6) == 0);
    return error_set(e, ERRC_UNAVAILABLE, "%.80s: %s: %s%s", link->url, what,
                     link->is_forbidden ? TARGET_FORBIDDEN_TEXT : lib.ldap_err2string(code),
                     may_be_tls ? " (does its certificate match this name, and is its CA in ca-file?)" : "");
}

static int transport_setup(Sockbuf_IO_Desc *layer, void *link)
{
    layer->sbiod_pvt = link;
    return 0;
}

static int transport_control(Sockbuf_IO_Desc *layer, int option, void *value)
{
    return layer->sbiod_next != NULL ? LBER_SBIOD_CTRL_NEXT(layer, option, value) : 0;
}

static uint64_t transport_deadline_ns(const struct link *link)
{
    return timed_socket_deadline_ns((unsigned)link->timeout.tv_sec * 1000);
}

static ber_slen_t transport_read(Sockbuf_IO_Desc *layer, void *target, ber_len_t capacity)
{
    const struct link *link = layer->sbiod_pvt;
    return timed_socket_receive(link->fd, target, capacity, transport_deadline_ns(link));
}

static ber_slen_t transport_write(Sockbuf_IO_Desc *layer, void *bytes, ber_len_t len)
{
    const struct link *link = layer->sbiod_pvt;
    return timed_socket_send(link->fd, bytes, len, transport_deadline_ns(link));
}

/* A layer between the library's TLS and its socket. It limits each read and write, and the library never sees EINTR from them. */
static Sockbuf_IO transport = {
    .sbi_setup = transport_setup, .sbi_ctrl = transport_control, .sbi_read = transport_read, .sbi_write = transport_write
};

/*
 * Before anything is sent. The library heeds its timeout in the handshake of TLS only if it is told to be asynchronous, which it is not to
 * be while it connects; and never in the middle of a message.
 */
static int on_connected(LDAP *ldap, Sockbuf *buffer, LDAPURLDesc *url, struct sockaddr *address, struct ldap_conncb *callback)
{
    struct link *link = callback->lc_arg;
    (void)url;
    link->is_forbidden = !target_address_allowed(link->provider->forbidden, address);
    return link->is_forbidden || lib.ldap_set_option(ldap, LDAP_OPT_CONNECT_ASYNC, ON) != LDAP_OPT_SUCCESS ||
           lib.ldap_get_option(ldap, LDAP_OPT_DESC, &link->fd) != LDAP_OPT_SUCCESS ||
           lib.ber_sockbuf_add_io(buffer, &transport, LBER_SBIOD_LEVEL_PROVIDER + 1, link) != 0;
}

static void on_disconnected(LDAP *ldap, Sockbuf *buffer, struct ldap_conncb *callback)
{
    (void)ldap;
    (void)buffer;
    (void)callback;
}

static bool link_set(const struct link *link, int option, const void *value)
{
    return lib.ldap_set_option(link->ldap, option, value) == LDAP_OPT_SUCCESS;
}

static int link_bind(const struct link *link, const char *dn, const char *password)
{
    struct berval proof = { password != NULL ? strlen(password) : 0, (char *)(uintptr_t)password };
    return lib.ldap_sasl_bind_s(link->ldap, dn, LDAP_SASL_SIMPLE, &proof, NULL, NULL, NULL);
}

static enum errc service_bind(struct link *link, struct error *e)
{
    const int code = link_bind(link, provider_text(link->provider, "bind-dn"), provider_text(link->provider, "bind-password"));
    link->is_password_refused = code == LDAP_INVALID_CREDENTIALS;
    if (code == LDAP_SUCCESS || link->is_password_refused) {
        bind_guard_note(link->provider, link->is_password_refused);
    }
    return code == LDAP_SUCCESS ? ERRC_OK : link_fail(link, code < 0 ? "connecting" : "binding as bind-dn", code, e);
}

/* link_close() follows in any case. */
static enum errc link_open(struct link *link, const struct provider *provider, struct slice url, struct error *e)
{
    static const int version = LDAP_VERSION3, demand = LDAP_OPT_X_TLS_DEMAND, least = LDAP_OPT_X_TLS_PROTOCOL_TLS1_2, as_client = 0;
    const char *ca_file = provider_text(provider, "ca-file");
    const unsigned seconds = provider_number(provider, "timeout");
    const bool is_ldaps = slice_starts(url, slice_str("ldaps:")), starts_tls = !is_ldaps && !provider_setting_is(provider, "tls", "none");
    *link = (struct link){ .provider = provider, .url = mem_strndup((const char *)url.data, url.len), .timeout.tv_sec = seconds,
                           .deadline_ns = env_now_ns(env_real()) + LOGIN_TIMEOUTS * seconds * UINT64_C(1000000000),
                           .on_connect = { on_connected, on_disconnected, link } };
    if (library_load(&library, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (lib.ldap_initialize(&link->ldap, link->url) != LDAP_SUCCESS || !link_set(link, LDAP_OPT_PROTOCOL_VERSION, &version) ||
        !link_set(link, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) || !link_set(link, LDAP_OPT_RESTART, ON) ||
        !link_set(link, LDAP_OPT_NETWORK_TIMEOUT, &link->timeout) || !link_set(link, LDAP_OPT_TIMEOUT, &link->timeout) ||
        !link_set(link, LDAP_OPT_CONNECT_CB, &link->on_connect)) {
        return link_fail(link, "the URL", LDAP_PARAM_ERROR, e);
    }
    ca_file = ca_file != NULL ? ca_file : system_ca_find().bundle;
    if ((is_ldaps || starts_tls) &&
        (!link_set(link, LDAP_OPT_X_TLS_CACERTFILE, ca_file) || !link_set(link, LDAP_OPT_X_TLS_REQUIRE_CERT, &demand) ||
         !link_set(link, LDAP_OPT_X_TLS_PROTOCOL_MIN, &least) || !link_set(link, LDAP_OPT_X_TLS_NEWCTX, &as_client))) {
        return error_set(e, ERRC_UNAVAILABLE, "the CA certificates in '%s' cannot be read: check ca-file", ca_file);
    }
    const int code = starts_tls ? lib.ldap_start_tls_s(link->ldap, NULL, NULL) : LDAP_SUCCESS;
    return code == LDAP_SUCCESS ? service_bind(link, e) : link_fail(link, code == LDAP_SERVER_DOWN ? "connecting" : "StartTLS", code, e);
}

static void link_close(struct link *link)
{
    if (link->ldap != NULL) {
        (void)lib.ldap_unbind_ext_s(link->ldap, NULL, NULL); /* frees it whatever happens */
    }
    mem_free(link->url);
}

/* ---- searches ---- */

/* found: {normal DN: [DN as the server has it, the attribute's first value or null]}. False: its DN cannot be used. */
static bool entry_add(const struct link *link, LDAPMessage *entry, char *attribute, json_t *found)
{
    struct error e = ERROR_INIT;
    struct enc normal = ENC_INIT;
    char *dn = lib.ldap_get_dn(link->ldap, entry);
    struct berval **values = lib.ldap_get_values_len(link->ldap, entry, attribute);
    bool is_added = false;
    if (dn != NULL && directory_name_normalize(dn, &normal, &e) == ERRC_OK) {
        json_t *value = values != NULL && values[0] != NULL ? json_stringn(values[0]->bv_val, values[0]->bv_len) : NULL;
        is_added = json_object_setn_new(found, (const char *)normal.data, normal.len, json_pack("[s,o?]", dn, value)) == 0;
    }
    lib.ldap_value_free_len(values);
    lib.ldap_memfree(dn);
    enc_free(&normal);
    return is_added;
}

/* Under each of the bases. CONFLICT: a server has more than `most`, or than it will tell. */
static enum errc search(struct link *link, const char *bases, int scope, const char *filter, char *attribute, int most, json_t *found,
                        struct error *e)
{
    int code = LDAP_SUCCESS;
    for (struct slice rest = slice_str(bases), one; code == LDAP_SUCCESS && provider_list_next(&rest, ';', &one);) {
        char *base = mem_strndup((const char *)one.data, one.len), *attributes[] = { attribute, NULL };
        LDAPMessage *answer = NULL;
        code = env_now_ns(env_real()) > link->deadline_ns
                   ? LDAP_TIMEOUT
                   : lib.ldap_search_ext_s(link->ldap, base, scope, filter, attributes, 0, NULL, NULL, &link->timeout, most, &answer);
        for (LDAPMessage *entry = code == LDAP_SUCCESS ? lib.ldap_first_entry(link->ldap, answer) : NULL; entry != NULL;
             entry = lib.ldap_next_entry(link->ldap, entry)) {
            if (!entry_add(link, entry, attribute, found)) {
                code = LDAP_INVALID_DN_SYNTAX; /* a Deny may depend on the group that would be missing */
            }
        }
        (void)lib.ldap_msgfree(answer);
        mem_free(base);
    }
    return code == LDAP_SUCCESS ? ERRC_OK : code == LDAP_SIZELIMIT_EXCEEDED ? ERRC_CONFLICT : link_fail(link, "searching", code, e);
}

/* Those that have `dn` as a member, into `groups`, which keeps the order in which they came. */
static enum errc groups_search(struct link *link, const char *user, const char *dn, json_t *groups, struct error *e)
{
    char no_attribute[] = LDAP_NO_ATTRS;
    struct enc filter = ENC_INIT;
    directory_filter_fill(provider_text(link->provider, "group-filter"), user, dn, &filter);
    const enum errc rc = search(link, provider_text(link->provider, "group-base"), LDAP_SCOPE_SUBTREE, (const char *)filter.data,
                                no_attribute, DIRECTORY_GROUPS_MAX, groups, e);
    enc_free(&filter);
    return rc == ERRC_CONFLICT || (rc == ERRC_OK && json_object_size(groups) > DIRECTORY_GROUPS_MAX)
               ? error_set(e, ERRC_CONFLICT,
                           "The user is in more than %d groups, or more than the directory returns: narrow group-base or group-filter",
                           DIRECTORY_GROUPS_MAX)
               : rc;
}

/* Breadth first; a group that is known is not asked for again, so circles end. */
static enum errc groups_find(struct link *link, const char *user, const char *dn, json_t *ret_names, struct error *e)
{
    const bool can_nest = strstr(provider_text(link->provider, "group-filter"), "%d") != NULL; /* else each search would be the same */
    const unsigned nesting = can_nest ? provider_number(link->provider, "nesting") : 0;
    json_t *groups = json_object();
    enum errc rc = groups_search(link, user, dn, groups, e);
    size_t level_end = json_object_size(groups);
    unsigned level = 0;
    for (void *at = json_object_iter(groups); rc == ERRC_OK && at != NULL; at = json_object_iter_next(groups, at)) {
        if (json_array_size(ret_names) == level_end) {
            level++;
            level_end = json_object_size(groups);
        }
        (void)json_array_append_new(ret_names, json_string(json_object_iter_key(at)));
        json_t *group = json_incref(json_object_iter_value(at)); /* the search may replace it */
        rc = level < nesting ? groups_search(link, user, json_string_value(json_array_get(group, 0)), groups, e) : ERRC_OK;
        json_decref(group);
    }
    json_decref(groups);
    return rc;
}

/* The attribute that the filter compares first with what was typed. "ANN " finds ann, and is to be called ann. */
static void name_attribute(const char *filter, char ret[ATTRIBUTE_BYTES])
{
    const char *end = strstr(filter, "=%s"), *start = end;
    while (start > filter && start[-1] != '(') {
        start--;
    }
    (void)snprintf(ret, ATTRIBUTE_BYTES, "%.*s", (int)strcspn(start, ":="), start);
}

static enum errc password_check(struct link *link, const char *dn, const char *password, struct error *e)
{
    const int code = link_bind(link, dn, password);
    if (code < 0 || code == LDAP_BUSY || code == LDAP_UNAVAILABLE) {
        return link_fail(link, "binding as the user", code, e);
    }
    return code == LDAP_SUCCESS ? service_bind(link, e) : error_set(e, ERRC_DENIED, NOT_HIM);
}

static enum errc person_find(struct link *link, const char *user, const char *password, json_t **ret_person, struct enc *ret_dn,
                             struct error *e)
{
    const char *pattern = provider_text(link->provider, "user-filter"), *dn = NULL;
    json_t *found = json_object(), *groups = json_array(), *name = NULL;
    struct enc filter = ENC_INIT;
    char attribute[ATTRIBUTE_BYTES];
    name_attribute(pattern, attribute);
    directory_filter_fill(pattern, user, "", &filter);
    enum errc rc =
        search(link, provider_text(link->provider, "user-base"), LDAP_SCOPE_SUBTREE, (const char *)filter.data, attribute, 2, found, e);
    void *only = rc == ERRC_OK && json_object_size(found) == 1 ? json_object_iter(found) : NULL;
    if (rc != ERRC_UNAVAILABLE && (only == NULL || json_unpack(json_object_iter_value(only), "[s,o]", &dn, &name) != 0)) {
        rc = error_set(e, ERRC_DENIED, "%s",
                       password != NULL ? NOT_HIM : "user-filter matches no user with this name under user-base, or more than one");
    }
    if (rc == ERRC_OK && ret_dn != NULL) {
        enc_reset(ret_dn);
        enc_format(ret_dn, "%s", json_object_iter_key(only));
    }
    user = json_is_string(name) ? json_string_value(name) : user;
    rc = rc == ERRC_OK && password != NULL ? password_check(link, dn, password, e) : rc;
    rc = rc == ERRC_OK && provider_text(link->provider, "group-base") != NULL ? groups_find(link, user, dn, groups, e) : rc;
    if (rc == ERRC_OK) {
        *ret_person = json_pack("{s:s,s:s,s:O}", "dn", json_object_iter_key(only), "name", user, "groups", groups);
    }
    json_decref(found);
    json_decref(groups);
    enc_free(&filter);
    return rc;
}

/* ---- all servers ---- */

enum errc directory_person(const struct provider *provider, const char *user, const char *password, json_t **ret_person, struct enc *ret_dn,
                           struct error *e)
{
    static atomic_uint hints[HINTS]; /* which server answered last; providers that share one only try another first */
    struct slice urls[PROVIDER_SERVERS_MAX], rest = slice_str(provider->url);
    unsigned count = 0, hash = 0;
    if (password != NULL && *password == '\0') { /* a server would take that as a bind without a name, and agree */
        return error_set(e, ERRC_DENIED, NOT_HIM);
    }
    if (!bind_guard_admits(provider)) {
        return error_set(e, ERRC_UNAVAILABLE,
                         "the directory has refused bind-password; it is tried again after %d minutes, or when a setting changes",
                         BIND_GUARD_MINUTES);
    }
    while (count < PROVIDER_SERVERS_MAX && provider_list_next(&rest, ',', &urls[count])) {
        count++;
    }
    for (size_t i = 0; i < provider->record->id.len; i++) {
        hash = hash * 31 + provider->record->id.data[i];
    }
    const unsigned first = atomic_load(&hints[hash % HINTS]);
    enum errc rc = ERRC_UNAVAILABLE;
    for (unsigned i = 0; i < count && rc == ERRC_UNAVAILABLE; i++) {
        struct link link;
        error_clear(e);
        rc = link_open(&link, provider, urls[(first + i) % count], e);
        rc = rc == ERRC_OK ? person_find(&link, user, password, ret_person, ret_dn, e) : rc;
        link_close(&link);
        if (rc == ERRC_UNAVAILABLE) {
            LOG_WARN(log_event("provider_unreachable"), log_slice("provider", provider->record->name), log_text("reason", e->text));
        } else {
            atomic_store(&hints[hash % HINTS], (first + i) % count);
        }
        if (link.is_password_refused) {
            break; /* each server would count another failure */
        }
    }
    return rc;
}

enum errc directory_server_try(const struct provider *provider, struct slice url, struct error *e)
{
    static const char *const settings[] = { "user-base", "group-base" };
    char no_attribute[] = LDAP_NO_ATTRS;
    json_t *found = json_object();
    struct link link;
    enum errc rc = link_open(&link, provider, url, e);
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(settings) / sizeof(settings[0]); i++) {
        const char *bases = provider_text(provider, settings[i]);
        if (bases != NULL && search(&link, bases, LDAP_SCOPE_BASE, "(objectClass=*)", no_attribute, 0, found, e) == ERRC_UNAVAILABLE) {
            rc = error_wrap(e, "%s", settings[i]);
        }
    }
    link_close(&link);
    json_decref(found);
    return rc;
}
