#include "server/config/server_options.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_known_names.h"
#include "server/config/default_things.h"
#include "server/config/dir_limit_option.h"
#include "server/config/machine_list.h"
#include "server/config/machine_options.h"
#include "server/config/medium_option.h"
#include "server/config/minio_line.h"
#include "server/config/minio_options.h"
#include "server/config/option_kinds.h"
#include "server/config/option_path.h"
#include "server/config/option_rows.h"
#include "server/config/public_url.h"

#include <string.h>
#include <strings.h>

#define KEY_BYTES_MAX 63 /* of a file; options have shorter names */

/* One "--name", "--name value" or "--name=value", found but not applied; *at is moved behind it. */
static enum errc flag_parse(enum server_command command, int argc, char **argv, int *at, const struct option_row **ret_row,
                            const char **ret_value, struct error *e)
{
    const char *text = argv[(*at)++];
    if (strcmp(text, "-h") == 0) {
        text = "--help";
    }
    const char *equals = strchr(text, '=');
    const char *long_name = command == SERVER_ALL ? minio_line_long_name(text) : NULL;
    const char *name = long_name != NULL ? long_name : text;
    const size_t name_len = strcspn(name, "=");
    const struct option_row *row = name_len > 2 && name[1] == '-' ? option_row_find(command, name + 2, name_len - 2) : NULL;
    if (row == NULL || row->place == OPTION_FILE) {
        const char *why = command == SERVER_ALL ? minio_flag_refused(name, name_len) : NULL;
        return error_set(e, ERRC_INVALID, "unknown option '%s'%s%s", text, why != NULL ? ": " : "", why != NULL ? why : "");
    }
    const char *value = equals != NULL ? equals + 1 : NULL;
    if (row->argument == NULL && value != NULL && row->place == OPTION_COMMAND_LINE) {
        return error_set(e, ERRC_INVALID, "--%s takes no value", row->name);
    }
    if (row->argument != NULL && value == NULL) {
        if (*at >= argc) {
            return error_set(e, ERRC_INVALID, "--%s requires %s", row->name, row->argument);
        }
        value = argv[(*at)++];
    }
    *ret_row = row;
    *ret_value = value;
    return ERRC_OK;
}

/* What stands nearer to the command line replaces a list as it replaces a value: the first of a level empties it. */
static enum errc row_apply(const struct option_row *row, const char *value, bool seen[], struct server_options *options,
                           struct error *e)
{
    if (row->list_count != 0 && !seen[row - option_rows]) {
        *(unsigned *)(void *)((char *)options + row->list_count) = 0;
    }
    seen[row - option_rows] = true;
    options->given[row - option_rows] = true;
    return option_apply(row, value, options, e);
}

/* Flags and DIRs. */
static enum errc line_apply(int argc, char **argv, struct server_options *options, struct error *e)
{
    bool seen[OPTION_ROWS_MAX] = { false };
    bool only_dirs = false, dirs_seen = false;
    /* of every command: options_check() refuses them where they have no use */
    const struct option_row *dir = option_row_find(SERVER_ALL, "dir", strlen("dir"));
    enum errc rc = ERRC_OK;
    for (int at = 1; rc == ERRC_OK && at < argc;) {
        const char *text = argv[at];
        if (!only_dirs && strcmp(text, "--") == 0) {
            only_dirs = true;
            at++;
        } else if (!only_dirs && options->command == SERVER_ALL && minio_line_is_bare_compat(text, at + 1 < argc ? argv[at + 1] : NULL)) {
            at++;
        } else if (!only_dirs && text[0] == '-') {
            const struct option_row *row = NULL;
            const char *value = NULL;
            rc = flag_parse(options->command, argc, argv, &at, &row, &value, e);
            if (rc == ERRC_OK && row_apply(row, value, seen, options, e) != ERRC_OK) {
                rc = error_wrap(e, "--%s", row->name);
            }
        } else {
            options->dir_count = dirs_seen ? options->dir_count : 0;
            dirs_seen = true;
            rc = option_apply(dir, argv[at++], options, e);
        }
    }
    return rc;
}

struct section {
    const char *name;
    unsigned commands; /* whose keys may stand in it */
};

/* `cairn cluster init` makes the first voter, and reads its section. */
static const struct section sections[] = {
    { "common", SERVER_ALL | SERVER_ROLES | SERVER_ONCE },
    { "server", SERVER_ALL },
    { "metadata", SERVER_METADATA | SERVER_ONCE },
    { "storage-node", SERVER_STORAGE_NODE },
    { "gateway", SERVER_GATEWAY },
};
#define SECTION_COUNT (sizeof(sections) / sizeof(sections[0]))

static const struct section *section_find(const char *name)
{
    for (size_t i = 0; i < SECTION_COUNT; i++) {
        if (strcasecmp(sections[i].name, name) == 0) {
            return &sections[i];
        }
    }
    return NULL;
}

/* A key of this section in any letter case, for whichever command: rows of one name differ by command only. */
static const struct option_row *key_find(const struct section *section, enum server_command command, const char *written)
{
    char key[KEY_BYTES_MAX + 1] = "";
    for (size_t i = 0; written[i] != '\0' && i < KEY_BYTES_MAX; i++) {
        key[i] = (char)(written[i] >= 'A' && written[i] <= 'Z' ? written[i] + ('a' - 'A') : written[i]);
    }
    const struct option_row *row = option_row_find(command, key, strlen(key));
    for (unsigned bit = SERVER_ALL; row == NULL && bit <= SERVER_METADATA_REBUILD; bit <<= 1) {
        row = (section->commands & bit) != 0 ? option_row_find((enum server_command)bit, key, strlen(key)) : NULL;
    }
    return row != NULL && row->place != OPTION_COMMAND_LINE && (row->commands & section->commands) != 0 ? row : NULL;
}

static struct server_options options_default(enum server_command command)
{
    struct server_options options = { .command = command, .zone = "", .rack = "", .name = "" };
    for (const struct option_row *row = option_rows; row->name != NULL; row++) {
        enum errc rc = row->initial != NULL ? option_apply(row, row->initial, &options, NULL) : ERRC_OK;
        ASSERT(rc == ERRC_OK);
    }
    return options;
}

static enum errc entry_apply(const struct section *section, const struct option_entry *entry, bool seen[],
                             struct server_options *options, struct error *e)
{
    const struct option_row *row = key_find(section, options->command, entry->key);
    if (row == NULL) {
        return error_set(e, ERRC_INVALID, "%s:%u: unknown key '%s' in [%s]", options->config, entry->line, entry->key,
                         section->name);
    }
    if (row->list_count == 0 && seen[row - option_rows]) {
        return error_set(e, ERRC_INVALID, "%s:%u: '%s' was set before in [%s]", options->config, entry->line, entry->key, section->name);
    }
    struct server_options other = { 0 }; /* of a role that shares the section: checked and dropped */
    const unsigned ignored_by = section == sections ? row->not_from_common : 0;
    bool is_ours = (row->commands & ~ignored_by & options->command) != 0;
    const char *value = entry->value;
    enum errc rc = is_ours && row->kind == OPTION_PATH ? option_path_read(&options->file, entry, &value, e) : ERRC_OK;
    if (rc == ERRC_OK) {
        rc = row_apply(row, value, seen, is_ours ? options : &other, e);
    }
    return rc == ERRC_OK ? rc : error_wrap(e, "%s:%u: %s", options->config, entry->line, entry->key);
}

/* [common] first, then the section of the command, wherever they stand. Sections of other roles are not looked into. */
static enum errc file_apply(struct server_options *options, struct error *e)
{
    const struct option_file *file = &options->file;
    enum errc rc = ERRC_OK;
    for (unsigned pass = 0; pass < 2; pass++) {
        bool seen[OPTION_ROWS_MAX] = { false };
        for (unsigned i = 0; rc == ERRC_OK && i < file->count; i++) {
            const struct option_entry *entry = &file->entries[i];
            const struct section *section = section_find(entry->section);
            if (entry->section[0] == '\0') {
                rc =
                    error_set(e, ERRC_INVALID, "%s:%u: a key must follow a section header, such as [common]", options->config, entry->line);
            } else if (section == NULL) {
                rc = error_set(e, ERRC_INVALID, "%s:%u: unknown section [%s]", options->config, entry->line, entry->section);
            } else if (entry->key != NULL && (section->commands & options->command) != 0 && (section == sections) == (pass == 0)) {
                rc = entry_apply(section, entry, seen, options, e);
            }
        }
    }
    return rc;
}

/* They are made by whoever serves S3, and read again then. */
static enum errc defaults_check(const struct server_options *options, struct error *e)
{
    struct default_things things;
    if ((options->command & SERVER_FRONT) == 0) {
        return ERRC_OK;
    }
    enum errc rc = default_things_read(&things, e);
    for (unsigned i = 0; rc == ERRC_OK && i < things.bucket_count; i++) {
        if (things.buckets[i].access != DEFAULT_PRIVATE && strcmp(options->bucket_defaults, "aws") == 0) {
            rc = error_set(e, ERRC_INVALID, "bucket '%s' cannot be public: --bucket-defaults aws blocks public access",
                           things.buckets[i].name);
        }
    }
    default_things_free(&things);
    return rc;
}

/* What a command cannot do without. */
static enum errc options_check(const struct server_options *options, struct error *e)
{
    bool joins = (options->command & SERVER_ROLES) != 0;
    bool listens = (options->command & SERVER_PORTS) != 0;
    bool needs_dirs = (options->command & (SERVER_ALL | SERVER_STORAGE_NODE)) != 0;
    bool takes_dirs = needs_dirs || (options->command == SERVER_CLUSTER_INIT && options->from != NULL);
    if (options->tls_self_signed && (options->tls_cert != NULL || options->tls_key != NULL)) {
        return error_set(e, ERRC_INVALID, "--tls-self-signed cannot be combined with --tls-cert or --tls-key");
    }
    const bool has_tls_policy = options->tls_policy.min_version != NULL || options->tls_policy.ciphers != NULL;
    if (has_tls_policy && options->tls_cert == NULL && !options->tls_self_signed) {
        return error_set(e, ERRC_INVALID, "--tls-min-version and --tls-ciphers need --tls-cert and --tls-key");
    }
    if (has_tls_policy && tls_policy_check(options->tls_policy, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    if (options->tls_asks_clients && options->tls_cert == NULL && !options->tls_self_signed) {
        return error_set(e, ERRC_INVALID, "--tls-client-certificates needs --tls-cert and --tls-key");
    }
    if (options->client_address_header != NULL && options->trusted_proxies == NULL) {
        return error_set(e, ERRC_INVALID, "--client-address-header needs --trusted-proxies, or any client could choose its address");
    }
    if (options->client_address_header != NULL && s3_name_equal(slice_str(options->client_address_header), "forwarded")) {
        return error_set(e, ERRC_INVALID, "--client-address-header takes a header that lists plain addresses, such as X-Forwarded-For");
    }
    struct slice refused;
    if (options->ignore_headers != NULL && !s3_headers_are_unknown(slice_str(options->ignore_headers), &refused)) {
        return error_set(e, ERRC_INVALID, "--ignore-headers takes only x-amz- headers that Cairn does not know, not '%.*s'",
                         (int)refused.len, (const char *)refused.data);
    }
    if ((options->tls_cert == NULL) != (options->tls_key == NULL)) {
        return error_set(e, ERRC_INVALID, "--tls-cert and --tls-key must be given together");
    }
    if (options->command == SERVER_CLUSTER_INIT && options->from != NULL && options->has_erasure) {
        return error_set(e, ERRC_INVALID, "--erasure cannot be combined with --from: the existing data keeps its erasure scheme");
    }
    if (options->command == SERVER_GATEWAY && options->cache == NULL &&
        option_is_given(options, option_row_find(SERVER_GATEWAY, "cache-size", strlen("cache-size")))) {
        return error_set(e, ERRC_INVALID, "--cache-size requires --cache DIR");
    }
    if (needs_dirs && options->dir_count == 0) {
        return error_set(e, ERRC_INVALID, "name at least one directory");
    }
    if (takes_dirs && options->dir_count > server_dirs_max(options->command)) {
        return error_set(e, ERRC_INVALID, "%u directories are too many: a server can have at most %d, and a storage node of a cluster %d",
                         options->dir_count, SERVER_ALL_DIRS_MAX, SERVER_DIRS_MAX);
    }
    if (!takes_dirs && options->dir_count > 0) {
        return error_set(e, ERRC_INVALID, "unexpected argument '%s'", options->dirs[0]);
    }
    if ((joins || (options->command & SERVER_ONCE) != 0) && options->data == NULL) {
        return error_set(e, ERRC_INVALID, "--data DIR is needed: it stores the identity of this process");
    }
    if (listens && options->listen.port == 0) {
        return error_set(e, ERRC_INVALID, "--listen ADDR:PORT is needed, with a port other than 0");
    }
    if (listens && options->advertise.port == 0 && server_address_is_any(&options->listen)) {
        return error_set(e, ERRC_INVALID,
                         "--listen covers all interfaces: add --advertise with the address that other processes should use");
    }
    if (joins && (options->token != NULL || options->token_file != NULL) && options->join_count == 0) {
        return error_set(e, ERRC_INVALID, "a token requires --join with the address of a voter");
    }
    return medium_option_check(options, e) == ERRC_OK ? dir_limit_option_check(options, e) : ERRC_INVALID;
}

/* Before MinIO's settings are added, whose mistakes only cause warnings. */
static enum errc urls_check(const struct server_options *options, struct error *e)
{
    if (options->s3_url != NULL && !public_url_is_origin(options->s3_url)) {
        return error_set(e, ERRC_INVALID, "--s3-url: '%s' is not http(s)://HOST[:PORT]", options->s3_url);
    }
    if (options->console_url != NULL && public_url_origin(options->console_url).len == 0) {
        return error_set(e, ERRC_INVALID, "--console-url: '%s' is not http(s)://HOST[:PORT][/PATH]", options->console_url);
    }
    if (public_urls_share_origin(options->console_url, options->s3_url)) {
        return error_set(e, ERRC_INVALID,
                         "--console-url and --s3-url must differ in host or port, or an object could read the console's keys");
    }
    return ERRC_OK;
}

/* The line is taken apart twice: for --config and --help, then over what the file said. */
static enum errc options_read(int argc, char **argv, struct server_options *options, struct error *e)
{
    struct server_options first = options_default(options->command);
    enum errc rc = line_apply(argc, argv, &first, e);
    options->help = first.help;
    if (rc != ERRC_OK || first.help) {
        return rc;
    }
    options->config = first.config;
    if (first.config != NULL) {
        rc = option_file_open(first.config, OPTION_SYNTAX_INI, &options->file, e);
        rc = rc == ERRC_OK ? file_apply(options, e) : rc;
    }
    rc = rc == ERRC_OK ? line_apply(argc, argv, options, e) : rc;
    if (rc == ERRC_OK) {
        dir_limit_option_inherit(options);
        rc = urls_check(options, e);
    }
    rc = rc == ERRC_OK ? minio_options_apply(options, e) : rc;
    rc = rc == ERRC_OK ? machine_options_apply(options, e) : rc;
    rc = rc == ERRC_OK ? options_check(options, e) : rc;
    rc = rc == ERRC_OK ? defaults_check(options, e) : rc;
    if (rc == ERRC_OK && options->token_file != NULL) {
        rc = option_secret_read(options->token_file, &options->token_text, e);
        options->token = options->token_text;
        rc = rc == ERRC_OK ? rc : error_wrap(e, "token-file");
    }
    return rc;
}

/* Other users of the machine see command lines: the token moves into memory of our own, and 'x's stay. */
static void token_hide(int argc, char **argv, struct server_options *options)
{
    static const char flag[] = "--token=";
    for (int i = 1; i < argc && options->token != NULL; i++) {
        char *value = strncmp(argv[i], flag, strlen(flag)) == 0 ? argv[i] + strlen(flag) : argv[i];
        if (value == options->token) {
            options->token_text = mem_strdup(value);
            options->token = options->token_text;
            memset(value, 'x', strlen(value));
            return;
        }
    }
}

enum errc server_options_parse(enum server_command command, int argc, char **argv, struct server_options *ret_options,
                               struct error *e)
{
    *ret_options = options_default(command);
    enum errc rc = options_read(argc, argv, ret_options, e);
    token_hide(argc, argv, ret_options);
    return rc;
}

enum errc server_options_keep(struct server_options *options, char *text, struct error *e)
{
    if (options->text_count == SERVER_TEXTS_MAX) {
        mem_free(text);
        return error_set(e, ERRC_INVALID, "too many values");
    }
    options->texts[options->text_count++] = text;
    return ERRC_OK;
}

void server_options_close(struct server_options *options)
{
    option_file_close(&options->file);
    machine_list_destroy(options->machines);
    options->machines = NULL;
    for (unsigned i = 0; i < options->text_count; i++) {
        mem_free(options->texts[i]);
    }
    options->text_count = 0;
    if (options->token_text != NULL) {
        mem_wipe(options->token_text, strlen(options->token_text));
    }
    mem_free(options->token_text);
    options->token_text = NULL;
}

unsigned server_dirs_max(enum server_command command)
{
    return command == SERVER_STORAGE_NODE ? SERVER_DIRS_MAX : SERVER_ALL_DIRS_MAX;
}

void server_erasure_default(unsigned dir_count, uint8_t *ret_k, uint8_t *ret_m)
{
    static const uint8_t codes[][2] = { { 1, 0 }, { 1, 1 }, { 2, 1 }, { 2, 2 }, { 3, 2 } };
    ASSERT(dir_count > 0);
    if (dir_count <= 5) {
        *ret_k = codes[dir_count - 1][0];
        *ret_m = codes[dir_count - 1][1];
    } else {
        *ret_k = dir_count < 12 ? 4 : 8;
        *ret_m = dir_count < 12 ? 2 : 4;
    }
}

const char *server_bucket_defaults(const struct server_options *options)
{
    return (options->command & SERVER_FRONT) != 0 ? options->bucket_defaults : NULL;
}
