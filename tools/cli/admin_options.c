#include "tools/cli/admin_options.h"

#include "common/base/mem.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PROFILE_LINE_BYTES (ADMIN_TOKEN_BYTES + 256)
#define TEMPORARY_KEY "ASIA"

static enum errc text_copy(char target[ADMIN_TEXT_BYTES], const char *text, const char *what, struct error *e)
{
    if (strlen(text) >= ADMIN_TEXT_BYTES) {
        return error_set(e, ERRC_INVALID, "%s is longer than %d bytes", what, ADMIN_TEXT_BYTES - 1);
    }
    (void)snprintf(target, ADMIN_TEXT_BYTES, "%s", text);
    return ERRC_OK;
}

static enum errc token_copy(struct admin_options *options, const char *text, struct error *e)
{
    if (strlen(text) >= ADMIN_TOKEN_BYTES || strpbrk(text, " \t\r\n") != NULL) {
        return error_set(e, ERRC_INVALID, "a session token is one word of at most %d bytes", ADMIN_TOKEN_BYTES - 1);
    }
    (void)snprintf(options->session_token, ADMIN_TOKEN_BYTES, "%s", text);
    return ERRC_OK;
}

/* "ADDR:PORT" or a whole URL. */
static enum errc admin_add(struct admin_options *options, const char *text, size_t text_len, struct error *e)
{
    char url[ADMIN_TEXT_BYTES];
    bool has_scheme = strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0;
    int len = snprintf(url, sizeof(url), "%s%.*s", has_scheme ? "" : "http://", (int)text_len, text);
    if (len <= 0 || (size_t)len >= sizeof(url) || memchr(text, ':', text_len) == NULL) {
        return error_set(e, ERRC_INVALID, "--admin '%.*s' is not ADDR:PORT", (int)text_len, text);
    }
    if (options->admin_count == ADMIN_ADDRESSES_MAX) {
        return error_set(e, ERRC_INVALID, "--admin: at most %d addresses", ADMIN_ADDRESSES_MAX);
    }
    while (len > 0 && url[len - 1] == '/') {
        url[--len] = '\0';
    }
    return text_copy(options->admins[options->admin_count++], url, "--admin", e);
}

/* One, or several with commas between. */
static enum errc admin_set(struct admin_options *options, const char *text, struct error *e)
{
    enum errc rc = ERRC_OK;
    options->admin_count = 0;
    while (rc == ERRC_OK && text != NULL) {
        const char *comma = strchr(text, ',');
        rc = admin_add(options, text, comma != NULL ? (size_t)(comma - text) : strlen(text), e);
        text = comma != NULL ? comma + 1 : NULL;
    }
    return rc;
}

static char *trimmed(char *text)
{
    while (*text == ' ' || *text == '\t') {
        text++;
    }
    size_t len = strlen(text);
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
    return text;
}

static enum errc profile_line(struct admin_options *options, const char *path, unsigned number, char *line,
                              struct error *e)
{
    char *text = trimmed(line);
    if (*text == '\0' || *text == '#' || *text == '[') {
        return ERRC_OK;
    }
    char *equals = strchr(text, '=');
    if (equals == NULL) {
        return error_set(e, ERRC_INVALID, "%s:%u: not NAME = VALUE", path, number);
    }
    *equals = '\0';
    const char *name = trimmed(text);
    const char *value = trimmed(equals + 1);
    if (strcmp(name, "access_key") == 0) {
        return text_copy(options->access_key, value, "access_key", e);
    }
    if (strcmp(name, "secret_key") == 0) {
        return text_copy(options->secret_key, value, "secret_key", e);
    }
    if (strcmp(name, "session_token") == 0) {
        return token_copy(options, value, e);
    }
    if (strcmp(name, "admin") == 0) {
        return options->admin_count > 0 ? ERRC_OK : admin_set(options, value, e);
    }
    return error_set(e, ERRC_INVALID, "%s:%u: unknown name '%s'", path, number, name);
}

static enum errc profile_read(struct admin_options *options, const char *path, bool required, struct error *e)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return required ? error_set(e, ERRC_NOT_FOUND, "cannot read the profile '%s'", path) : ERRC_OK;
    }
    struct stat info;
    enum errc rc = ERRC_OK;
    if (fstat(fileno(file), &info) == 0 && (info.st_mode & 077) != 0) {
        rc = error_set(e, ERRC_DENIED, "'%s' is readable by others: chmod 600 it", path);
    }
    char line[PROFILE_LINE_BYTES];
    for (unsigned number = 1; rc == ERRC_OK && fgets(line, sizeof(line), file) != NULL; number++) {
        rc = profile_line(options, path, number, line, e);
    }
    mem_wipe(line, sizeof(line));
    (void)fclose(file); /* read only: nothing to lose */
    return rc;
}

/* Environment first, then the profile. */
static enum errc keys_find(struct admin_options *options, const char *profile, struct error *e)
{
    enum errc rc = ERRC_OK;
    const char *access_key = getenv("CAIRN_ACCESS_KEY");
    const char *secret_key = getenv("CAIRN_SECRET_KEY");
    if (access_key != NULL && secret_key != NULL) {
        rc = text_copy(options->access_key, access_key, "CAIRN_ACCESS_KEY", e);
        rc = rc == ERRC_OK ? text_copy(options->secret_key, secret_key, "CAIRN_SECRET_KEY", e) : rc;
        const char *token = getenv("CAIRN_SESSION_TOKEN") != NULL ? getenv("CAIRN_SESSION_TOKEN") : getenv("AWS_SESSION_TOKEN");
        if (rc == ERRC_OK && token != NULL && strncmp(access_key, TEMPORARY_KEY, strlen(TEMPORARY_KEY)) == 0) { /* else it is another's */
            rc = token_copy(options, token, e);
        }
    } else if (profile != NULL) {
        rc = profile_read(options, profile, true, e);
    } else if (getenv("HOME") != NULL) {
        char *path = mem_format("%s/.config/cairn/profile", getenv("HOME"));
        rc = profile_read(options, path, false, e);
        mem_free(path);
    }
    return rc;
}

/* What only some verbs have; the rest is in option_set(). Where a flag goes is a bool, where a value goes a const char *. */
static const struct option_row {
    const char *name, *commands; /* words, with a space before and behind each */
    bool is_flag;
    size_t offset;
} rows[] = {
    { "--dry-run", " node disk repair rebalance ", true, offsetof(struct admin_options, dry_run) },
    { "--partial", " metadata ", true, offsetof(struct admin_options, partial) },
    { "--existing-only", " metadata ", true, offsetof(struct admin_options, existing_only) },
    { "--discard", " metadata ", true, offsetof(struct admin_options, discard) },
    { "--for", " disk ", false, offsetof(struct admin_options, for_disk) },
    { "--wait", " status ca ", false, offsetof(struct admin_options, wait) },
    { "--version-id", " explain ", false, offsetof(struct admin_options, version_id) },
    { "--role", " token policy session ", false, offsetof(struct admin_options, role) },
    { "--expires", " token user key ", false, offsetof(struct admin_options, expires) },
    { "--display-name", " user account ", false, offsetof(struct admin_options, display_name) },
    { "--email", " user account ", false, offsetof(struct admin_options, email) },
    { "--account", " user role ", false, offsetof(struct admin_options, account) },
    { "--policy", " user key role ", false, offsetof(struct admin_options, policy) },
    { "--access-key", " user key ", false, offsetof(struct admin_options, new_access_key) },
    { "--secret-key-file", " user key ", false, offsetof(struct admin_options, secret_key_file) },
    { "--force", " user account site target remote ", true, offsetof(struct admin_options, force) },
    { "--user", " policy session ", false, offsetof(struct admin_options, user) },
    { "--group", " policy ", false, offsetof(struct admin_options, group) },
    { "--bucket", " trace access ", false, offsetof(struct admin_options, bucket) },
    { "--status", " trace ", false, offsetof(struct admin_options, status) },
    { "--output", " support ", false, offsetof(struct admin_options, output) },
    { "--to", " metadata ", false, offsetof(struct admin_options, place) },
    { "--from", " metadata ", false, offsetof(struct admin_options, place) },
    { "--endpoint", " metadata ", false, offsetof(struct admin_options, endpoint) },
    { "--days", " lifecycle ", false, offsetof(struct admin_options, days) },
    { "--keep", " metadata ", false, offsetof(struct admin_options, keep) },
};

/* The command line, word by word. */
struct words {
    int argc, at;
    char **argv;
    const char *value; /* behind the '=' of this word; NULL: there is none */
    const struct admin_own_option *own;
};

static bool word_is(const struct words *words, const char *name)
{
    const char *word = words->argv[words->at];
    size_t len = words->value != NULL ? (size_t)(words->value - word) - 1 : strlen(word);
    return strlen(name) == len && memcmp(word, name, len) == 0;
}

/* Of the option at hand: behind its '=', or the next word. */
static enum errc value_take(struct words *words, const char **ret_value, struct error *e)
{
    if (words->value == NULL && words->at + 1 == words->argc) {
        return error_set(e, ERRC_INVALID, "option '%s' wants a value", words->argv[words->at]);
    }
    *ret_value = words->value != NULL ? words->value : words->argv[++words->at];
    return ERRC_OK;
}

static const struct option_row *row_find(const struct words *words)
{
    char command[ADMIN_TEXT_BYTES];
    (void)snprintf(command, sizeof(command), " %s ", words->argv[0]);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (word_is(words, rows[i].name) && strstr(rows[i].commands, command) != NULL) {
            return &rows[i];
        }
    }
    return NULL;
}

static enum errc row_set(struct words *words, struct admin_options *options, struct error *e)
{
    for (const struct admin_own_option *own = words->own; own != NULL && own->name != NULL; own++) {
        if (word_is(words, own->name) && own->value != NULL) {
            return *own->value == NULL ? value_take(words, own->value, e) : error_set(e, ERRC_INVALID, "%s is given twice", own->name);
        }
        if (word_is(words, own->name) && words->value == NULL) {
            *own->flag = true;
            return ERRC_OK;
        }
    }
    const struct option_row *row = row_find(words);
    if (row == NULL || (row->is_flag && words->value != NULL)) {
        return error_set(e, ERRC_INVALID, "unknown option '%s': see 'cairn %s --help'", words->argv[words->at], words->argv[0]);
    }
    void *target = (char *)options + row->offset;
    if (row->is_flag) {
        *(bool *)target = true;
        return ERRC_OK;
    }
    return value_take(words, target, e);
}

/* What every verb has, and the others. */
static enum errc option_set(struct words *words, struct admin_options *options, const char **profile, struct error *e)
{
    const char *value = NULL;
    if (word_is(words, "--json") && words->value == NULL) {
        options->json = true;
        return ERRC_OK;
    }
    if ((word_is(words, "--help") || word_is(words, "-h")) && words->value == NULL) {
        options->help = true;
        return ERRC_OK;
    }
    if (word_is(words, "--admin")) {
        enum errc rc = value_take(words, &value, e);
        return rc == ERRC_OK ? admin_set(options, value, e) : rc;
    }
    return word_is(words, "--profile") ? value_take(words, profile, e)
           : word_is(words, "--ca")    ? value_take(words, &options->ca_file, e)
                                       : row_set(words, options, e);
}

enum errc admin_options_parse(int argc, char **argv, struct admin_options *ret_options, struct error *e)
{
    return admin_options_parse_own(argc, argv, NULL, ret_options, e);
}

enum errc admin_options_parse_own(int argc, char **argv, const struct admin_own_option *own, struct admin_options *ret_options,
                                  struct error *e)
{
    struct admin_options options = { .argc = argc, .argv = argv };
    struct words words = { .argc = argc, .argv = argv, .own = own };
    const char *profile = NULL;
    enum errc rc = ERRC_OK;
    for (words.at = 1; words.at < argc && rc == ERRC_OK; words.at++) {
        const char *word = argv[words.at], *equals = strchr(word, '=');
        words.value = equals != NULL ? equals + 1 : NULL;
        if (word[0] == '-' && word[1] != '\0') { /* "-" is a file: the standard input */
            rc = option_set(&words, &options, &profile, e);
        } else if (options.argument_count == ADMIN_ARGUMENTS_MAX) {
            rc = error_set(e, ERRC_INVALID, "too many arguments");
        } else {
            options.arguments[options.argument_count++] = word;
        }
    }
    if (rc == ERRC_OK && !options.help) {
        rc = keys_find(&options, profile, e);
    }
    if (rc == ERRC_OK && options.admin_count == 0) {
        rc = admin_set(&options, "127.0.0.1:9001", e);
    }
    if (rc == ERRC_OK) {
        *ret_options = options;
    }
    return rc;
}

static void shell_word_print(const char *word)
{
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:,=";
    const char *quote = word[strspn(word, safe)] != '\0' ? "'" : "";
    (void)printf(" %s", quote);
    for (const char *at = word; *at != '\0'; at++) {
        (void)printf("%c%s", *at, *at == '\'' ? "\\''" : "");
    }
    (void)printf("%s", quote);
}

void admin_options_print_connection(const struct admin_options *options)
{
    for (int at = 1; at < options->argc; at++) {
        const char *equals = strchr(options->argv[at], '=');
        const struct words words = { .argv = options->argv, .at = at, .value = equals != NULL ? equals + 1 : NULL };
        if (!word_is(&words, "--admin") && !word_is(&words, "--profile") && !word_is(&words, "--ca")) {
            continue;
        }
        shell_word_print(options->argv[at]);
        if (equals == NULL && at + 1 < options->argc) {
            shell_word_print(options->argv[++at]);
        }
    }
}
