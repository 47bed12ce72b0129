#include "server/config/minio_options.h"

#include "common/base/assert.h"
#include "common/base/extent.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/secrets/master_key_variable.h"
#include "server/config/dir_pattern.h"
#include "server/config/environment.h"
#include "server/config/minio_restrictions.h"
#include "server/config/option_kinds.h"
#include "server/config/public_url.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#define LISTEN_EVERYWHERE ":9000"
#define USUAL_S3_PORT     9000
#define SEPARATORS        " \t\r\n"
#define SET_DRIVES_MAX    16 /* of a stripe there */
#define CODE_TEXT_BYTES   24
#define DURATION_MS_MAX   9e12 /* about the longest that Go has */

/* ---- values that mean one of our options ---- */

static const void *member_of(const struct server_options *options, const struct option_row *row)
{
    return (const char *)options + row->member;
}

static bool is_same(const struct option_row *row, const struct server_options *a, const struct server_options *b)
{
    if (row->kind == OPTION_ADDRESS) {
        const struct server_address *first = member_of(a, row), *second = member_of(b, row);
        return strcmp(first->host, second->host) == 0 && first->port == second->port;
    }
    if (row->kind == OPTION_DOMAIN) {
        bool same = a->domain_count == b->domain_count;
        for (unsigned i = 0; same && i < a->domain_count; i++) {
            same = strcasecmp(a->domains[i], b->domains[i]) == 0;
        }
        return same;
    }
    if (row->kind == OPTION_CODE) {
        return a->erasure_k == b->erasure_k && a->erasure_m == b->erasure_m;
    }
    const char *const *first = member_of(a, row), *const *second = member_of(b, row);
    return strcmp(*first, *second) == 0;
}

/* `next` is what the options would be with it. Whoever has spoken first wins. */
static void option_settle(struct server_options *options, const struct server_options *next, const struct option_row *row, const char *name)
{
    if (!option_is_given(options, row)) {
        *options = *next;
        options->given[row - option_rows] = true;
    } else if (!is_same(row, options, next)) {
        char *wins = mem_format("--%s", row->name);
        LOG_WARN(log_event("setting_contradicted"), log_text("name", name), log_text("wins", wins));
        mem_free(wins);
    }
}

/* One value, or a list with commas. The text is kept: the options point into it. */
static enum errc value_take(struct server_options *options, const char *option, const char *name, const char *value, struct error *e)
{
    const struct option_row *row = option_row_find(options->command, option, strlen(option));
    char *text = mem_strdup(value);
    enum errc rc = server_options_keep(options, text, e);
    struct server_options next = *options;
    if (row->list_count != 0) {
        next.domain_count = 0;
    }
    for (char *at = text; rc == ERRC_OK && at != NULL;) {
        char *comma = row->list_count != 0 ? strchr(at, ',') : NULL;
        if (comma != NULL) {
            *comma = '\0';
        }
        rc = option_apply(row, at, &next, e);
        at = comma != NULL ? comma + 1 : NULL;
    }
    if (rc != ERRC_OK) {
        return error_wrap(e, "%s", name);
    }
    option_settle(options, &next, row, name);
    return ERRC_OK;
}

/* ---- addresses ---- */

/* The name before the port is looked up: ADDR:PORT has numbers here. */
static char *address_numeric(const char *text)
{
    struct server_address numeric;
    const char *colon = strrchr(text, ':');
    char host[SERVER_HOST_BYTES];
    struct addrinfo *found = NULL;
    if (server_address_parse(text, &numeric, NULL) == ERRC_OK || colon == NULL) {
        return mem_strdup(text);
    }
    char *name = mem_strndup(text, (size_t)(colon - text));
    const struct addrinfo wanted = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
    bool known = getaddrinfo(name, NULL, &wanted, &found) == 0 &&
                 getnameinfo(found->ai_addr, found->ai_addrlen, host, sizeof(host), NULL, 0, NI_NUMERICHOST) == 0;
    bool v6 = known && strchr(host, ':') != NULL;
    char *result = known ? mem_format("%s%s%s%s", v6 ? "[" : "", host, v6 ? "]" : "", colon) : mem_strdup(text);
    if (found != NULL) {
        freeaddrinfo(found);
    }
    mem_free(name);
    return result;
}

static enum errc address_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    char *numeric = address_numeric(value);
    struct server_address named;
    const bool is_unresolved =
        server_address_parse(numeric, &named, NULL) != ERRC_OK && server_address_parse_named(numeric, &named, NULL) == ERRC_OK;
    const enum errc rc = is_unresolved ? error_set(e, ERRC_UNAVAILABLE, "%s: the name '%s' does not resolve", name, named.host)
                                       : value_take(options, "s3-listen", name, numeric, e);
    mem_free(numeric);
    return rc;
}

/* Several servers on one machine differ in --address alone: their admin ports differ too. */
static void admin_port_follow(struct server_options *options)
{
    const struct option_row *row = option_row_find(SERVER_ALL, "admin-listen", strlen("admin-listen"));
    uint16_t port = options->s3_listen.port;
    if (option_is_given(options, row)) {
        return;
    }
    if (options->minio.is_named_minio && port != USUAL_S3_PORT) {
        options->admin_listen.port = 0; /* a script that was written for MinIO may give the next port to its next server */
    } else if (port != 0 && port != UINT16_MAX) {
        options->admin_listen.port = (uint16_t)(port + 1);
    }
}

static enum errc addresses_take(struct server_options *options, struct error *e)
{
    const char *variable = getenv("MINIO_ADDRESS");
    enum errc rc = ERRC_OK;
    if (options->minio.address != NULL) {
        rc = address_take(options, "--address", options->minio.address, e);
    } else if (variable != NULL && *variable != '\0') {
        options->minio.address = variable;
        rc = address_take(options, "MINIO_ADDRESS", variable, e);
    }
    if (rc == ERRC_OK && options->minio.address != NULL) {
        admin_port_follow(options);
    }
    return rc;
}

/* ---- variables ---- */

typedef enum errc (*variable_take)(struct server_options *options, const char *name, const char *value, struct error *e);

static enum errc domain_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    char *hosts = mem_strdup(value);
    for (char *colon = strchr(hosts, ':'); colon != NULL; colon = strchr(colon, ':')) { /* a request's port is not compared */
        const char *rest = colon + 1 + strspn(colon + 1, "0123456789");
        if (*rest != ',' && *rest != '\0') {
            break;
        }
        memmove(colon, rest, strlen(rest) + 1);
    }
    const enum errc rc = value_take(options, "domain", name, hosts, e);
    mem_free(hosts);
    return rc;
}

static enum errc region_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    return value_take(options, "region", name, value, e);
}

static enum errc nothing_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)options, (void)name, (void)value, (void)e; /* it is read elsewhere, or says nothing to the server there either */
    return ERRC_OK;
}

static enum errc setting_ignore(const char *name, const char *why)
{
    LOG_WARN(log_event("setting_ignored"), log_text("name", name), log_text("error", why));
    return ERRC_OK;
}

static enum errc url_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    const char *host = strncmp(value, "http://", 7) == 0 ? value + 7 : strncmp(value, "https://", 8) == 0 ? value + 8 : "";
    size_t len = strcspn(host, "/");
    if (len == 0 || strcspn(host, "?#@ \"<>") < len || (host[len] == '/' && host[len + 1] != '\0')) {
        return error_set(e, ERRC_INVALID, "%s: '%s' is not http(s)://HOST[:PORT]", name, value);
    }
    return public_url_is_origin(value) ? value_take(options, "s3-url", name, value, e)
                                       : setting_ignore(name, "its host or port is invalid");
}

static enum errc browser_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    if (strcasecmp(value, "on") == 0 || strcasecmp(value, "off") == 0) {
        return value_take(options, "console", name, strcasecmp(value, "on") == 0 ? "on" : "off", e);
    }
    if (options->command == SERVER_GATEWAY) {
        return setting_ignore(name, "it is neither on nor off");
    }
    return error_set(e, ERRC_INVALID, "%s: '%s' is neither on nor off", name, value);
}

static enum errc console_url_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    if (public_url_origin(value).len == 0) {
        return setting_ignore(name, "it is not http(s)://HOST[:PORT][/PATH]");
    }
    /* MinIO's proxy guide puts the console under a path of the S3 host. MINIO_SERVER_URL has been read by now. */
    if (options->console_url == NULL && options->s3_url == NULL && !public_url_is_origin(value) && strcmp(options->console, "on") == 0) {
        LOG_WARN(log_event("console_disabled"),
                 log_text("note", "the console's URL has a path, so it may share its origin with S3: set MINIO_SERVER_URL or --s3-url"));
        options->console = "off";
    }
    return value_take(options, "console-url", name, value, e);
}

static enum errc console_address_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    struct error why = ERROR_INIT;
    const bool is_first = options->console_listen.host[0] == '\0';
    char *numeric = address_numeric(value);
    const enum errc rc = value_take(options, "console-listen", name, numeric, &why);
    (void)e;
    mem_free(numeric);
    options->minio.chose_console_listen = options->minio.chose_console_listen || is_first;
    return rc == ERRC_OK ? ERRC_OK : setting_ignore(name, why.text);
}

static enum errc metrics_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    if (strcasecmp(value, "public") != 0 && strcasecmp(value, "jwt") != 0) {
        return error_set(e, ERRC_INVALID, "%s: '%s' is neither jwt nor public", name, value);
    }
    options->minio.metrics_are_public = strcasecmp(value, "public") == 0;
    if (options->minio.metrics_are_public && options->metrics_auth) {
        LOG_WARN(log_event("setting_contradicted"), log_text("name", name), log_text("wins", "--metrics-auth"));
        options->minio.metrics_are_public = false;
    }
    return ERRC_OK;
}

/* "EC:M": of the drives of a stripe, 16 at most, M have parity. */
static enum errc parity_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    char *end = NULL;
    char code[CODE_TEXT_BYTES];
    const bool is_machine = options->cluster != NULL || options->minio.names_cluster;
    unsigned drives = options->dir_count < SET_DRIVES_MAX && !is_machine ? options->dir_count : SET_DRIVES_MAX;
    unsigned long parity = strncasecmp(value, "EC:", 3) == 0 ? strtoul(value + 3, &end, 10) : 0;
    if (end == NULL || end == value + 3 || *end != '\0' || parity >= drives) {
        return error_set(e, ERRC_INVALID, "%s: '%s' is not EC:M with an M below the number of directories", name, value);
    }
    if (is_machine && !options->has_erasure) {
        options->minio.has_parity = true;
        options->minio.parity = (uint8_t)parity;
        return parity <= CODE_M_MAX ? ERRC_OK : error_set(e, ERRC_INVALID, "%s: '%s' is above the limit of EC:%d", name, value, CODE_M_MAX);
    }
    (void)snprintf(code, sizeof(code), "%lu+%lu", drives - parity, parity);
    return value_take(options, "erasure", name, code, e);
}

/* A duration of Go's, such as 1h30m or 1.5h. 0: it is none. */
static uint64_t duration_ms(const char *text)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = { { "ms", 1 }, { "s", 1e3 }, { "m", 60e3 }, { "h", 3600e3 }, { "d", 86400e3 }, { NULL, 0 } };
    double sum = 0;
    while (*text >= '0' && *text <= '9') {
        char *end = NULL;
        const double number = strtod(text, &end);
        size_t i = 0;
        while (units[i].name != NULL && !slice_starts(slice_str(end), slice_str(units[i].name))) {
            i++;
        }
        if (units[i].name == NULL) {
            return 0;
        }
        sum += number * units[i].ms;
        text = end + strlen(units[i].name);
    }
    return *text == '\0' && sum <= DURATION_MS_MAX ? (uint64_t)sum : 0;
}

static enum errc upload_expiry_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)e;
    options->minio.upload_expiry_ms = duration_ms(value);
    return options->minio.upload_expiry_ms > 0 ? ERRC_OK : setting_ignore(name, "it is not a duration such as 24h or 1h30m");
}

static enum errc encryption_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    const char *word = strcasecmp(value, "on") == 0 ? "on" : strcasecmp(value, "off") == 0 ? "off" : value;
    return value_take(options, "encryption", name, word, e);
}

/* It is refused where it would have no effect: its owner believes that the data cannot be read without it. */
static enum errc master_key_path_take(struct server_options *options, const char *name, const char *path, struct error *e)
{
    if (options->command == SERVER_GATEWAY) {
        return error_set(e, ERRC_INVALID, "%s: a gateway has no master key. Unset the variable, and give the voters --master-key-file",
                         name);
    }
    const enum errc rc = value_take(options, "master-key-file", name, path, e);
    if (rc == ERRC_OK && options->master_key_file != NULL && strcmp(options->master_key_file, path) == 0) {
        options->minio.static_key_file = options->master_key_file;
    }
    return rc;
}

static enum errc master_key_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)value;
    return master_key_path_take(options, name, MASTER_KEY_VARIABLE_PATH, e);
}

/* MinIO's image names the file kms_master_key whether it is there or not. */
static enum errc master_key_file_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    char *path = environment_secret_path(value);
    const bool is_idle = strcmp(value, "kms_master_key") == 0 && access(path, F_OK) != 0;
    const enum errc rc = is_idle ? ERRC_OK : master_key_path_take(options, name, path, e);
    mem_free(path);
    return rc;
}

/* The other MINIO_KMS_* say how to speak to that server, and nothing without it. */
static enum errc key_server_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)options, (void)value;
    return error_set(e, ERRC_INVALID,
                     "%s: Cairn does not support KES or MinIO's KMS. Unset the MINIO_KMS_* variables for that server; "
                     "'cairn kms --help' describes built-in keys, Vault and AWS KMS",
                     name);
}

/* default_things.c reads it, unless ours is there. */
static enum errc buckets_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    const char *own = getenv("CAIRN_DEFAULT_BUCKETS");
    (void)options, (void)e;
    if (own != NULL && strcmp(own, value) != 0) {
        LOG_WARN(log_event("setting_contradicted"), log_text("name", name), log_text("wins", "CAIRN_DEFAULT_BUCKETS"));
    }
    return ERRC_OK;
}

static enum errc compression_filter_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)options, (void)value, (void)e;
    return setting_ignore(name, "Cairn does not compress by name or type: it compresses whatever shrinks, in the buckets that you choose");
}

static enum errc compression_encryption_take(struct server_options *options, const char *name, const char *value, struct error *e)
{
    (void)options, (void)e;
    return strcasecmp(value, "off") == 0
               ? ERRC_OK
               : setting_ignore(
                     name,
                     "Cairn never compresses encrypted objects, because their stored sizes would reveal something about their contents");
}

struct variable {
    const char *name;
    unsigned commands;
    variable_take take;
};

/* In the order in which they are taken: of several names for one thing the first wins. */
static const struct variable variables[] = {
    { "MINIO_DOMAIN", SERVER_FRONT, domain_take },
    { "MINIO_SITE_REGION", SERVER_FRONT, region_take },
    { "MINIO_REGION", SERVER_FRONT, region_take },
    { "MINIO_REGION_NAME", SERVER_FRONT, region_take },
    { "MINIO_SERVER_URL", SERVER_FRONT, url_take },
    { "MINIO_BROWSER", SERVER_FRONT, browser_take },
    { "MINIO_BROWSER_REDIRECT_URL", SERVER_FRONT, console_url_take },
    { "MINIO_CONSOLE_ADDRESS", SERVER_ALL, console_address_take },
    { "MINIO_PROMETHEUS_AUTH_TYPE", SERVER_FRONT, metrics_take },
    { "MINIO_STORAGE_CLASS_STANDARD", SERVER_ALL, parity_take },
    { "MINIO_KMS_AUTO_ENCRYPTION", SERVER_FRONT, encryption_take },
    { "MINIO_KMS_SECRET_KEY", SERVER_FRONT, master_key_take },
    { "MINIO_KMS_SECRET_KEY_FILE", SERVER_FRONT, master_key_file_take },
    { "MINIO_KMS_KES_ENDPOINT", SERVER_FRONT, key_server_take },
    { "MINIO_KMS_SERVER", SERVER_FRONT, key_server_take },
    { "MINIO_API_STALE_UPLOADS_EXPIRY", SERVER_FRONT, upload_expiry_take },
    { "MINIO_DEFAULT_BUCKETS", SERVER_FRONT, buckets_take },
    { "MINIO_COMPRESSION_ENABLE", SERVER_FRONT, nothing_take },
    { "MINIO_COMPRESS_ENABLE", SERVER_FRONT, nothing_take },
    { "MINIO_COMPRESS", SERVER_FRONT, nothing_take },
    { "MINIO_COMPRESSION_EXTENSIONS", SERVER_FRONT, compression_filter_take },
    { "MINIO_COMPRESSION_MIME_TYPES", SERVER_FRONT, compression_filter_take },
    { "MINIO_COMPRESS_EXTENSIONS", SERVER_FRONT, compression_filter_take },
    { "MINIO_COMPRESS_MIME_TYPES", SERVER_FRONT, compression_filter_take },
    { "MINIO_COMPRESS_MIMETYPES", SERVER_FRONT, compression_filter_take },
    { "MINIO_COMPRESSION_ALLOW_ENCRYPTION", SERVER_FRONT, compression_encryption_take },
    { "MINIO_COMPRESS_ALLOW_ENCRYPTION", SERVER_FRONT, compression_encryption_take },
    { "MINIO_ADDRESS", SERVER_ALL, nothing_take },
    { "MINIO_VOLUMES", SERVER_ALL, nothing_take },
    { "MINIO_CONFIG_ENV_FILE", SERVER_FRONT, nothing_take },
    { "MINIO_OPTS", SERVER_FRONT, nothing_take }, /* of the service manager, which has put it on the command line */
    { "MINIO_ROOT_USER", SERVER_FRONT, nothing_take },
    { "MINIO_ROOT_USER_FILE", SERVER_FRONT, nothing_take },
    { "MINIO_ROOT_PASSWORD", SERVER_FRONT, nothing_take },
    { "MINIO_ROOT_PASSWORD_FILE", SERVER_FRONT, nothing_take },
    { "MINIO_ACCESS_KEY", SERVER_FRONT, nothing_take },
    { "MINIO_ACCESS_KEY_FILE", SERVER_FRONT, nothing_take },
    { "MINIO_SECRET_KEY", SERVER_FRONT, nothing_take },
    { "MINIO_SECRET_KEY_FILE", SERVER_FRONT, nothing_take },
};
#define VARIABLE_COUNT (sizeof(variables) / sizeof(variables[0]))

static enum errc variables_take(struct server_options *options, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < VARIABLE_COUNT; i++) {
        const char *value = getenv(variables[i].name);
        if ((variables[i].commands & options->command) != 0 && value != NULL && *value != '\0') {
            rc = variables[i].take(options, variables[i].name, value, e);
        }
    }
    return rc;
}

static bool is_known(const char *name, size_t len, enum server_command command)
{
    for (size_t i = 0; i < VARIABLE_COUNT; i++) {
        if (strlen(variables[i].name) == len && strncmp(variables[i].name, name, len) == 0) {
            return (variables[i].commands & command) != 0;
        }
    }
    return minio_restrictions_include(slice_of(name, len));
}

/* Every one of them, however many there are: LOG_WARN would leave some out. */
static void unknown_log(enum server_command command)
{
    for (char **at = environ; *at != NULL; at++) {
        size_t len = strcspn(*at, "=");
        if (strncmp(*at, "MINIO_", strlen("MINIO_")) == 0 && !is_known(*at, len, command)) {
            const struct log_field fields[] = { log_event("setting_ignored"),
                                                log_slice("name", slice_of(*at, len)), /* no value: a secret? */
                                                log_text("error", "not supported by Cairn") };
            log_write(NULL, LOG_LEVEL_WARN, fields, sizeof(fields) / sizeof(fields[0]));
        }
    }
}

/* ---- directories ---- */

static enum errc volumes_split(char *text, struct server_options *options, struct error *e)
{
    const struct option_row *row = option_row_find(SERVER_ALL, "dir", strlen("dir"));
    enum errc rc = ERRC_OK;
    for (char *at = text + strspn(text, SEPARATORS); rc == ERRC_OK && *at != '\0';) {
        char *end = at + strcspn(at, SEPARATORS);
        char *next = end + strspn(end, SEPARATORS);
        *end = '\0';
        rc = option_apply(row, at, options, e);
        at = next;
    }
    return rc == ERRC_OK ? rc : error_wrap(e, "MINIO_VOLUMES");
}

static bool has_same_dirs(const struct server_options *a, const struct server_options *b)
{
    bool same = a->dir_count == b->dir_count;
    for (unsigned i = 0; same && i < a->dir_count; i++) {
        same = strcmp(a->dirs[i], b->dirs[i]) == 0;
    }
    return same;
}

/* Where the command line and the file name none. A unit of MinIO's puts the variable on the command line too. */
static enum errc volumes_take(struct server_options *options, struct error *e)
{
    const char *value = getenv("MINIO_VOLUMES");
    if (value == NULL) {
        return ERRC_OK;
    }
    char *text = mem_strdup(value);
    enum errc rc = server_options_keep(options, text, e);
    struct server_options next = *options;
    next.dir_count = 0;
    rc = rc == ERRC_OK ? volumes_split(text, &next, e) : rc;
    if (rc == ERRC_OK && options->dir_count == 0) {
        *options = next;
    } else if (rc == ERRC_OK && next.dir_count > 0 && !has_same_dirs(options, &next)) {
        LOG_WARN(log_event("setting_contradicted"), log_text("name", "MINIO_VOLUMES"), log_text("wins", "DIR"));
    }
    return rc;
}

static bool is_url(const char *dir)
{
    return strncmp(dir, "http://", 7) == 0 || strncmp(dir, "https://", 8) == 0;
}

/* A directory that has such a name stays what it is. */
static enum errc dirs_expand(struct server_options *options, struct error *e)
{
    const char *given[SERVER_DIRS_MAX];
    const unsigned most = server_dirs_max(options->command);
    unsigned count = options->dir_count;
    enum errc rc = ERRC_OK;
    memcpy(given, options->dirs, sizeof(given));
    options->dir_count = 0;
    for (unsigned i = 0; rc == ERRC_OK && i < count; i++) {
        char *made[SERVER_DIRS_MAX];
        unsigned made_count = 0, room = most - options->dir_count;
        if (room == 0) {
            return error_set(e, ERRC_INVALID, "'%s' is one too many: at most %u directories", given[i], most);
        }
        if (!dir_pattern_is(given[i]) || access(given[i], F_OK) == 0) {
            options->dirs[options->dir_count++] = given[i];
            continue;
        }
        rc = dir_pattern_expand(given[i], room, made, &made_count, e);
        for (unsigned k = 0; k < made_count; k++) {
            enum errc kept = server_options_keep(options, made[k], NULL);
            ASSERT(kept == ERRC_OK); /* there is room for SERVER_DIRS_MAX */
            options->dirs[options->dir_count++] = made[k];
        }
    }
    return rc;
}

static enum errc dirs_take(struct server_options *options, struct error *e)
{
    enum errc rc = volumes_take(options, e);
    for (unsigned i = 0; rc == ERRC_OK && i < options->dir_count; i++) {
        if (is_url(options->dirs[i])) {
            options->minio.names_cluster = true;
            return ERRC_OK; /* machine_options.c reads them */
        }
    }
    return rc == ERRC_OK ? dirs_expand(options, e) : rc;
}

/* ---- certificates ---- */

static char *certificates_folder(const struct minio_options *minio)
{
    if (minio->certs_dir != NULL) {
        return mem_strdup(minio->certs_dir);
    }
    if (minio->config_dir != NULL) {
        return mem_format("%s/certs", minio->config_dir);
    }
    const char *home = getenv("HOME");
    return mem_format("%s/.minio/certs", home != NULL ? home : "");
}

/* As there, https is served where the files are, and http where they are not. */
static enum errc certificates_take(struct server_options *options, struct error *e)
{
    if (options->tls_self_signed) {
        return options->minio.certs_dir == NULL ? ERRC_OK
                                                : error_set(e, ERRC_INVALID, "--tls-self-signed cannot be combined with --certs-dir");
    }
    char *folder = certificates_folder(&options->minio);
    char *cert = mem_format("%s/public.crt", folder);
    char *key = mem_format("%s/private.key", folder);
    const bool is_awaited = options->minio.certs_dir != NULL && options->minio.names_cluster &&
                            strncmp(options->dirs[0], "https://", strlen("https://")) == 0; /* the machine waits for the files */
    bool there = is_awaited || (access(cert, F_OK) == 0 && access(key, F_OK) == 0);
    enum errc rc = server_options_keep(options, cert, e);
    enum errc kept = server_options_keep(options, key, rc == ERRC_OK ? e : NULL);
    rc = rc == ERRC_OK ? kept : rc;
    if (rc == ERRC_OK && there && options->tls_cert == NULL && options->tls_key == NULL) {
        options->tls_cert = cert;
        options->tls_key = key;
    } else if (options->minio.certs_dir != NULL) {
        LOG_WARN(
            log_event(there ? "setting_contradicted" : "setting_ignored"), log_text("name", "--certs-dir"),
            log_text(there ? "wins" : "error", there ? "--tls-cert" : "public.crt or private.key is missing, so it does not enable HTTPS"));
    }
    mem_free(folder);
    return rc;
}

/* ---- all of it ---- */

static bool is_given(const struct server_options *options, const char *option)
{
    return option_is_given(options, option_row_find(options->command, option, strlen(option)));
}

/* Where nothing is said, a start that MinIO would take does what it does there: S3 on every address, signatures for any region. */
static enum errc defaults_take(struct server_options *options, struct error *e)
{
    enum errc rc = ERRC_OK;
    struct minio_options *minio = &options->minio;
    minio->is_minio_start = minio->is_named_minio || minio->names_cluster || environment_keys_are_minios() || minio->address != NULL ||
                            minio->console_address != NULL || minio->certs_dir != NULL || minio->config_dir != NULL;
    if (!minio->is_minio_start) {
        return rc;
    }
    minio->chose_admin_port = !is_given(options, "admin-listen");
    if (!is_given(options, "s3-listen") && options->cluster == NULL && !minio->names_cluster) {
        rc = value_take(options, "s3-listen", "--address", LISTEN_EVERYWHERE, e);
        LOG_INFO(log_event("listens_everywhere"),
                 log_text("note", "S3 listens on all interfaces, as in MinIO; use --s3-listen 127.0.0.1:9000 for local access only"));
    }
    if (!is_given(options, "region") && !is_given(options, "any-region")) {
        options->any_region = true;
    }
    return rc == ERRC_OK ? certificates_take(options, e) : rc;
}

enum errc minio_options_apply(struct server_options *options, struct error *e)
{
    enum errc rc = ERRC_OK;
    log_set_json(options->minio.json);
    if ((options->command & (SERVER_FRONT | SERVER_METADATA)) != 0) {
        minio_restrictions_apply(options);
    }
    if ((options->command & SERVER_FRONT) == 0) {
        return rc;
    }
    if (options->minio.quiet) {
        log_set_level(LOG_LEVEL_WARN);
    }
    if (options->command == SERVER_ALL) {
        rc = dirs_take(options, e);
        rc = rc == ERRC_OK ? addresses_take(options, e) : rc;
        if (rc == ERRC_OK && options->minio.console_address != NULL) {
            rc = console_address_take(options, "--console-address", options->minio.console_address, e);
        }
    }
    rc = rc == ERRC_OK ? variables_take(options, e) : rc;
    rc = rc == ERRC_OK && options->command == SERVER_ALL ? defaults_take(options, e) : rc;
    if (rc == ERRC_OK) {
        unknown_log(options->command);
    }
    return rc;
}

const char *minio_flag_refused(const char *flag, size_t len)
{
    static const char *const flags[][2] = {
        { "--ftp", "files are not served over FTP" },
        { "--sftp", "files are not served over SFTP" },
        { "--anonymous", "names of objects and clients cannot be hidden from the log" },
    };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (strlen(flags[i][0]) == len && strncmp(flags[i][0], flag, len) == 0) {
            return flags[i][1];
        }
    }
    return NULL;
}
