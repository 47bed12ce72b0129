#include "tools/cli/command/command_spelling.h"

#include "common/base/duration.h"
#include "common/base/mem.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#define SCHEME           "s3://"
#define WORD_BYTES_MAX   32
#define SHORT_WORD_BYTES 4 /* two edits would turn such a word into almost any other */

/* The next subcommand after `previous` for which the word is a synonym. */
static const struct command *synonym_next(const struct command *parent, const struct command *previous, const char *word)
{
    static const char *const synonyms[] = { "create add", "delete remove rm", "list ls", "show info" };
    for (const struct command *child = previous; (child = command_next_child(parent, child)) != NULL;) {
        for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]); i++) {
            const struct slice set = slice_str(synonyms[i]);
            if (command_list_has(set, ' ', word) && command_list_has(set, ' ', command_last_word(child))) {
                return child;
            }
        }
    }
    return NULL;
}

const struct command *command_child_find(const struct command *parent, const char *word)
{
    if (parent == command_table && command_list_has(slice_str("--help -h"), ' ', word)) {
        word = "help";
    } else if (parent == command_table && command_list_has(slice_str("--version -V -v"), ' ', word)) {
        word = "version";
    }
    for (const struct command *child = NULL; (child = command_next_child(parent, child)) != NULL;) {
        if (strcmp(command_last_word(child), word) == 0) {
            return child;
        }
    }
    /* Not for the first word: `cairn delete user ann` must never be read as a command that deletes objects. */
    const struct command *synonym = parent != command_table ? synonym_next(parent, NULL, word) : NULL;
    return synonym != NULL && synonym_next(parent, synonym, word) == NULL ? synonym : NULL;
}

/* Counts insertions, deletions, substitutions and swaps of neighbours. */
static unsigned edit_distance(struct slice typed, struct slice name)
{
    unsigned edits[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1] = { { 0 } };
    if (typed.len > WORD_BYTES_MAX || name.len > WORD_BYTES_MAX) {
        return UINT_MAX;
    }
    for (unsigned i = 0; i <= WORD_BYTES_MAX; i++) {
        edits[i][0] = edits[0][i] = i;
    }
    for (size_t i = 1; i <= typed.len; i++) {
        for (size_t j = 1; j <= name.len; j++) {
            const unsigned by_gap = MIN(edits[i - 1][j], edits[i][j - 1]) + 1;
            const unsigned by_substitution = edits[i - 1][j - 1] + (tolower(typed.data[i - 1]) != name.data[j - 1]);
            edits[i][j] = MIN(by_gap, by_substitution);
            if (i > 1 && j > 1 && typed.data[i - 1] == name.data[j - 2] && typed.data[i - 2] == name.data[j - 1]) {
                edits[i][j] = MIN(edits[i][j], edits[i - 2][j - 2] + 1);
            }
        }
    }
    return edits[typed.len][name.len];
}

struct suggestion {
    struct slice typed;
    const char *best;
    unsigned distance;
};

static void suggestion_offer(struct suggestion *suggestion, const char *word, const char *shown)
{
    const struct slice typed = suggestion->typed;
    const unsigned distance = edit_distance(typed, slice_str(word));
    const bool is_abbreviation = typed.len >= SHORT_WORD_BYTES && slice_starts(slice_str(word), typed);
    const bool is_close = is_abbreviation || distance <= (typed.len <= SHORT_WORD_BYTES ? 1 : 2);
    if (is_close && (suggestion->best == NULL || distance < suggestion->distance)) {
        suggestion->best = shown;
        suggestion->distance = distance;
    }
}

enum errc command_unknown(const struct command *parent, const char *word, struct error *e)
{
    const struct command *first = synonym_next(parent, NULL, word), *second = synonym_next(parent, first, word);
    if (first != NULL && second != NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is ambiguous. Did you mean 'cairn %s' or 'cairn %s'?", word, first->name, second->name);
    }
    static const char *const other_tools[][2] = { { "mb", "bucket create" }, { "rb", "bucket delete" }, { "presign", "share" } };
    for (size_t i = 0; parent == command_table && i < sizeof(other_tools) / sizeof(other_tools[0]); i++) {
        if (strcmp(word, other_tools[i][0]) == 0) {
            return error_set(e, ERRC_INVALID, "unknown command '%s'. Did you mean 'cairn %s'?", word, other_tools[i][1]);
        }
    }
    struct suggestion suggestion = { .typed = slice_str(word), .best = first != NULL ? first->name : NULL };
    for (const struct command *child = NULL; (child = command_next_child(parent, child)) != NULL;) {
        if ((child->flags & COMMAND_HIDDEN) == 0) {
            suggestion_offer(&suggestion, command_last_word(child), child->name);
        }
    }
    if (suggestion.best == NULL) {
        return error_set(e, ERRC_INVALID, "unknown command '%.64s'", word);
    }
    return error_set(e, ERRC_INVALID, "unknown command '%s'. Did you mean 'cairn %s'?", word, suggestion.best);
}

enum errc command_option_unknown(const struct command *command, struct slice name, struct error *e)
{
    const struct command_option_list options = command_options_of(command);
    struct suggestion suggestion = { .typed = name };
    for (unsigned i = 0; i < options.count; i++) {
        suggestion_offer(&suggestion, options.items[i]->name, options.items[i]->name);
    }
    if (suggestion.best == NULL) {
        return error_set(e, ERRC_INVALID, "unknown option '%.*s'", (int)name.len, (const char *)name.data);
    }
    return error_set(e, ERRC_INVALID, "unknown option '%.*s'. Did you mean '%s'?", (int)name.len, (const char *)name.data, suggestion.best);
}

const char *command_without_scheme(const char *text)
{
    return strncmp(text, SCHEME, strlen(SCHEME)) == 0 ? text + strlen(SCHEME) : text;
}

/* Allocates. NULL if there is nothing to change. */
static char *bucket_spelling(struct slice placeholder, const char *value)
{
    const char *bare = command_without_scheme(value);
    const size_t name_len = strcspn(bare, "/");
    if (name_len == 0) {
        return NULL; /* an empty name means "all buckets" to some commands */
    }
    if (slice_equal_str(placeholder, "BUCKET") || slice_equal_str(placeholder, "NEW-BUCKET")) {
        return strcmp(bare + name_len, "/") == 0 ? mem_strndup(bare, name_len) : mem_strdup(bare);
    }
    if (slice_starts(placeholder, slice_str("BUCKET"))) {
        return mem_strdup(bare);
    }
    /* A local path or another kind of URL is left for the command to refuse. */
    const bool can_be_bucket = isalnum((unsigned char)bare[0]) && memchr(bare, ':', name_len) == NULL;
    return can_be_bucket && slice_starts(placeholder, slice_str(SCHEME)) ? mem_format(SCHEME "%s", bare) : NULL;
}

enum errc command_value_normalize(struct slice placeholder, char **value, struct error *e)
{
    static const struct {
        const char *placeholder, *name;
        uint64_t seconds;
    } units[] = { { "SECONDS", "seconds", 1 }, { "MINUTES", "minutes", 60 }, { "DAYS", "days", 86400 } };
    const uint64_t seconds = duration_seconds(*value, INT64_MAX);
    char *normal = bucket_spelling(placeholder, *value);
    for (size_t i = 0; normal == NULL && seconds > 0 && i < sizeof(units) / sizeof(units[0]); i++) {
        if (!slice_equal_str(placeholder, units[i].placeholder)) {
            continue;
        }
        if (seconds % units[i].seconds != 0) {
            return error_set(e, ERRC_INVALID, "%s is not a whole number of %s", *value, units[i].name);
        }
        normal = mem_format("%" PRIu64, seconds / units[i].seconds);
    }
    if (normal != NULL) {
        mem_free(*value);
        *value = normal;
    }
    return ERRC_OK;
}
