#include "tools/cli/connection.h"

#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "features/remote/http/url_parts.h"
#include "tools/cli/connection_probe.h"
#include "tools/cli/profile_store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEMPORARY_KEY "ASIA"
#define S3_PORT       9000
#define ADMIN_PORT    9001

static const char *first_given(const char *preferred, const char *other)
{
    return preferred != NULL ? preferred : other;
}

/* ---- addresses ---- */

static enum errc url_make(struct slice address, enum connection_port port, char ret_url[CONNECTION_TEXT_BYTES], struct error *e)
{
    struct url_parts parts;
    while (address.len > 0 && address.data[address.len - 1] == '/') {
        address.len--;
    }
    const bool has_scheme = memmem(address.data, address.len, "://", 3) != NULL;
    const int len =
        snprintf(ret_url, CONNECTION_TEXT_BYTES, "%s%.*s", has_scheme ? "" : "http://", (int)address.len, (const char *)address.data);
    const bool is_url = url_parts_read(ret_url, &parts) && len < CONNECTION_TEXT_BYTES && !parts.has_query &&
                        (strncmp(ret_url, "http://", 7) == 0 || strncmp(ret_url, "https://", 8) == 0);
    const bool is_valid = is_url && (has_scheme || parts.port != 0) && (port == CONNECTION_ADMIN || strcmp(parts.path, "/") == 0);
    url_parts_end(&parts);
    if (!is_valid) {
        return error_set(e, ERRC_INVALID, "%s '%.*s' is not ADDR:PORT or http(s)://HOST[:PORT]",
                         port == CONNECTION_S3 ? "--endpoint" : "--admin", (int)address.len, (const char *)address.data);
    }
    return ERRC_OK;
}

static enum errc admins_set(struct connection *connection, const char *list, struct error *e)
{
    while (list != NULL) {
        const size_t len = strcspn(list, ",");
        if (connection->admin_count == CONNECTION_ADMINS_MAX) {
            return error_set(e, ERRC_INVALID, "--admin: at most %d addresses", CONNECTION_ADMINS_MAX);
        }
        if (url_make(typed_text_trim(slice_of(list, len)), CONNECTION_ADMIN, connection->admins[connection->admin_count++], e) != ERRC_OK) {
            return ERRC_INVALID;
        }
        list = list[len] == ',' ? list + len + 1 : NULL;
    }
    return ERRC_OK;
}

/* One default address of this machine implies the other. From any other address nothing follows. */
static bool local_default_derive(const char *known, unsigned known_port, unsigned port, char ret_url[CONNECTION_TEXT_BYTES])
{
    struct url_parts parts;
    const bool is_default = url_parts_read(known, &parts) && parts.port == known_port &&
                            (strcmp(parts.host, "127.0.0.1") == 0 || strcmp(parts.host, "localhost") == 0);
    if (is_default) {
        (void)snprintf(ret_url, CONNECTION_TEXT_BYTES, "%s://%s:%u", parts.scheme, parts.host, port);
    }
    url_parts_end(&parts);
    return is_default;
}

static enum errc addresses_set(struct connection *connection, const struct connection_settings *settings, struct error *e)
{
    const char *endpoint = settings->endpoint == NULL && settings->admin == NULL ? "127.0.0.1:9000" : settings->endpoint;
    if (admins_set(connection, settings->admin, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (endpoint == NULL) {
        (void)local_default_derive(connection->admins[0], ADMIN_PORT, S3_PORT, connection->endpoint);
        return ERRC_OK;
    }
    if (url_make(slice_str(endpoint), CONNECTION_S3, connection->endpoint, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (settings->admin == NULL && local_default_derive(connection->endpoint, S3_PORT, ADMIN_PORT, connection->admins[0])) {
        connection->admin_count = 1;
    }
    return ERRC_OK;
}

/* ---- settings ---- */

static bool word_copy(char *target, size_t capacity, const char *word, const char *what, struct error *e)
{
    if (word != NULL && (strlen(word) >= capacity || strpbrk(word, " \t\r\n") != NULL)) {
        (void)error_set(e, ERRC_INVALID, "%s must be one word of at most %zu bytes", what, capacity - 1);
        return false;
    }
    (void)snprintf(target, capacity, "%s", first_given(word, ""));
    return true;
}

enum errc connection_from_settings(const struct connection_settings *settings, struct connection *ret, struct error *e)
{
    *ret = (struct connection){ .source = CONNECTION_FROM_ENVIRONMENT, .is_endpoint_given = settings->endpoint != NULL };
    (void)snprintf(ret->ca_file, sizeof(ret->ca_file), "%s", first_given(settings->ca_file, ""));
    const bool are_words = word_copy(ret->access_key, sizeof(ret->access_key), settings->access_key, "an access key", e) &&
                           word_copy(ret->secret_key, sizeof(ret->secret_key), settings->secret_key, "a secret key", e) &&
                           word_copy(ret->session_token, sizeof(ret->session_token), settings->session_token, "a session token", e) &&
                           word_copy(ret->region, sizeof(ret->region), first_given(settings->region, "us-east-1"), "a region", e);
    return are_words ? addresses_set(ret, settings, e) : ERRC_INVALID;
}

static enum errc options_apply(const struct connection_options *options, struct connection_settings settings, struct connection *ret,
                               struct error *e)
{
    settings.endpoint = first_given(options->endpoint, settings.endpoint);
    settings.admin = first_given(options->admin, settings.admin);
    settings.region = first_given(options->region, settings.region);
    settings.ca_file = first_given(options->ca_file, settings.ca_file);
    return connection_from_settings(&settings, ret, e);
}

/* ---- sources ---- */

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

struct connection_settings connection_environment(void)
{
    struct connection_settings settings = { .endpoint = variable("CAIRN_ENDPOINT"),
                                            .admin = variable("CAIRN_ADMIN"),
                                            .region = variable("CAIRN_REGION"),
                                            .ca_file = variable("CAIRN_CA") };
    /* Empty keys count as given: a script whose secret is missing must not fall back to a profile of another store. */
    const char *access_key = getenv("CAIRN_ACCESS_KEY");
    const char *secret_key = getenv("CAIRN_SECRET_KEY");
    if (access_key == NULL || secret_key == NULL) {
        return settings;
    }
    settings.access_key = access_key;
    settings.secret_key = secret_key;
    if (strncmp(access_key, TEMPORARY_KEY, strlen(TEMPORARY_KEY)) == 0) { /* otherwise the token belongs to other keys */
        settings.session_token = first_given(variable("CAIRN_SESSION_TOKEN"), variable("AWS_SESSION_TOKEN"));
    }
    return settings;
}

static void quotes_restore(char target[CONNECTION_TEXT_BYTES], const struct option_entry *entry)
{
    if (entry != NULL && entry->quote != '\0') {
        (void)snprintf(target, CONNECTION_TEXT_BYTES, "%c%s%c", entry->quote, entry->value, entry->quote);
    }
}

/* Release 0.9.0 read quotes in a profile as a part of the key, and a key may really have them. Only the server knows which is meant. */
static void quoted_keys_settle(struct connection *connection, const struct profile *profile)
{
    struct connection literal = *connection;
    quotes_restore(literal.access_key, profile->entries[PROFILE_ACCESS_KEY]);
    quotes_restore(literal.secret_key, profile->entries[PROFILE_SECRET_KEY]);
    const bool has_quotes =
        strcmp(literal.access_key, connection->access_key) != 0 || strcmp(literal.secret_key, connection->secret_key) != 0;
    if (has_quotes && connection_probe_keys(connection) == ERRC_DENIED && connection_probe_keys(&literal) == ERRC_OK) {
        *connection = literal;
    }
    mem_wipe(&literal, sizeof(literal));
}

static enum errc profile_apply(const struct connection_options *options, const char *name, enum connection_source source,
                               struct connection *ret, struct error *e)
{
    struct profile profile;
    enum errc rc =
        source == CONNECTION_FROM_CURRENT_PROFILE ? profile_open(name, &profile, e) : profile_open_name_or_file(name, &profile, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct connection_settings settings = profile_settings(&profile);
    if (source == CONNECTION_FROM_CURRENT_PROFILE && (options->endpoint != NULL || options->admin != NULL)) {
        settings.endpoint = settings.admin = NULL; /* the option may name another store, and a command must not act on two */
    }
    rc = options_apply(options, settings, ret, e);
    if (rc == ERRC_OK) {
        ret->source = source;
        (void)snprintf(ret->profile, sizeof(ret->profile), "%s", name);
        quoted_keys_settle(ret, &profile);
    }
    profile_close(&profile);
    return rc == ERRC_OK ? rc : error_wrap(e, "with the profile '%s'", name);
}

static enum errc environment_apply(const struct connection_options *options, struct connection_settings environment, struct connection *ret,
                                   struct error *e)
{
    char url[CONNECTION_TEXT_BYTES];
    /* Scripts for release 0.9.0 may use the name for something else. */
    if (options->admin != NULL && !options->needs_endpoint && environment.endpoint != NULL &&
        url_make(slice_str(environment.endpoint), CONNECTION_S3, url, NULL) != ERRC_OK) {
        environment.endpoint = NULL;
    }
    const enum errc rc = options_apply(options, environment, ret, e);
    const bool uses_address =
        (environment.endpoint != NULL && options->endpoint == NULL) || (environment.admin != NULL && options->admin == NULL);
    return rc != ERRC_OK && uses_address ? error_wrap(e, "with CAIRN_ENDPOINT or CAIRN_ADMIN") : rc;
}

enum errc connection_resolve(const struct connection_options *options, struct connection *ret, struct error *e)
{
    if (options->profile != NULL) {
        return profile_apply(options, options->profile, CONNECTION_FROM_NAMED_PROFILE, ret, e);
    }
    const struct connection_settings environment = connection_environment();
    const bool has_address_option = options->endpoint != NULL || options->admin != NULL;
    const bool has_address_variable = environment.endpoint != NULL || environment.admin != NULL;
    const bool uses_environment = environment.access_key != NULL || (has_address_variable && !has_address_option);
    const char *named = variable("CAIRN_PROFILE");
    if (named != NULL && uses_environment) {
        return error_set(e, ERRC_INVALID,
                         "CAIRN_PROFILE is set together with CAIRN_ACCESS_KEY, CAIRN_ENDPOINT or CAIRN_ADMIN: "
                         "unset one of them, or use --profile");
    }
    if (named != NULL) {
        return profile_apply(options, named, CONNECTION_FROM_NAMED_PROFILE, ret, e);
    }
    char current[PROFILE_NAME_BYTES] = "";
    if (!uses_environment && profile_current(current, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (current[0] == '\0') {
        return environment_apply(options, environment, ret, e);
    }
    return profile_apply(options, current, CONNECTION_FROM_CURRENT_PROFILE, ret, e);
}

enum errc connection_require(const struct connection *connection, enum connection_port port, struct error *e)
{
    const bool has_keys = connection->access_key[0] != '\0' && connection->secret_key[0] != '\0';
    const bool has_profile = connection->source != CONNECTION_FROM_ENVIRONMENT;
    if (!has_keys && has_profile) {
        return error_set(e, ERRC_INVALID, "no keys: the profile '%s' needs access_key and secret_key", connection->profile);
    }
    if (!has_keys) {
        return error_set(e, ERRC_INVALID,
                         "no keys: set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY, or use a profile (see 'cairn profile --help'). "
                         "The current profile is not used while CAIRN_ENDPOINT or CAIRN_ADMIN is set");
    }
    if (port == CONNECTION_S3 && connection->endpoint[0] == '\0') {
        return error_set(e, ERRC_INVALID, "the S3 endpoint that belongs to %s is not known: give --endpoint URL, or %s",
                         connection->admins[0], has_profile ? "--profile with a profile that has it" : "set CAIRN_ENDPOINT");
    }
    if (port == CONNECTION_ADMIN && connection->admin_count == 0) {
        return error_set(e, ERRC_INVALID, "the admin address that belongs to %s is not known: give --admin ADDR:PORT, or %s",
                         connection->endpoint, has_profile ? "--profile with a profile that has it" : "set CAIRN_ADMIN");
    }
    return ERRC_OK;
}

const char *connection_ca_file(const struct connection *connection)
{
    return connection->ca_file[0] != '\0' ? connection->ca_file : NULL;
}

struct connection connection_only(const struct connection *connection, unsigned index)
{
    struct connection one = *connection;
    memcpy(one.admins[0], connection->admins[index], sizeof(one.admins[0]));
    one.admin_count = 1;
    return one;
}
