#include "tools/cli/command/command_table.h"

#include "common/base/assert.h"

#include <ctype.h>
#include <string.h>

// clang-format off
#define OPTION(text, placeholder, ...) { .name = (text), .value = (placeholder), .help = __VA_ARGS__ }
#define OPTIONS(...) .options = (const struct command_option[]){ __VA_ARGS__, { .name = NULL } }
#define ROW(row_kind, words, pattern, ...) { .kind = (row_kind), .name = (words), .arguments = (pattern), .help = __VA_ARGS__ },
#define TOPIC(words, ...) ROW(COMMAND_KIND_TOPIC, words, "COMMAND", __VA_ARGS__)
#define COMMAND(words, pattern, function, ...) ROW(COMMAND_KIND_PARSED, words, pattern, __VA_ARGS__)
#define PROGRAM(words, pattern, function, ...) ROW(COMMAND_KIND_PROGRAM, words, pattern, __VA_ARGS__)
// clang-format on

const struct command command_table[] = {
#include "tools/cli/command/commands.def"
    { .name = NULL },
};

const char *command_last_word(const struct command *command)
{
    const char *space = strrchr(command->name, ' ');
    return space != NULL ? space + 1 : command->name;
}

bool command_is_below(const struct command *row, const struct command *ancestor)
{
    if (row->name == NULL || row == ancestor) {
        return false;
    }
    const size_t len = strlen(ancestor->name);
    return len == 0 || (strncmp(row->name, ancestor->name, len) == 0 && row->name[len] == ' ');
}

const struct command *command_parent(const struct command *command)
{
    for (const struct command *row = command; row != command_table;) {
        if (command_is_below(command, --row)) {
            return row;
        }
    }
    return NULL;
}

const struct command *command_next_child(const struct command *parent, const struct command *previous)
{
    const struct command *row = (previous != NULL ? previous : parent) + 1;
    while (previous != NULL && command_is_below(row, previous)) {
        row++;
    }
    return command_is_below(row, parent) ? row : NULL;
}

static bool takes_common_option(const struct command *command, const char *name)
{
    if (strcmp(name, "--help") == 0) {
        return true;
    }
    const unsigned excluding = strcmp(name, "--json") == 0 ? COMMAND_NO_JSON : COMMAND_LOCAL;
    return command->kind != COMMAND_KIND_PROGRAM && (command->flags & excluding) == 0;
}

struct command_option_list command_options_of(const struct command *command)
{
    struct command_option_list list = { .count = 0 };
    for (const struct command *row = command; row != NULL; row = command_parent(row)) {
        if (row != command && row->kind != COMMAND_KIND_TOPIC) {
            continue;
        }
        list.own_count = list.count;
        for (const struct command_option *option = row->options; option != NULL && option->name != NULL; option++) {
            if (row != command_table || takes_common_option(command, option->name)) {
                ASSERT(list.count < COMMAND_OPTIONS_MAX);
                list.items[list.count++] = option;
            }
        }
    }
    return list;
}

const struct command_option *command_option_find(const struct command *command, struct slice name)
{
    const struct command_option_list list = command_options_of(command);
    for (unsigned i = 0; i < list.count; i++) {
        const struct command_option *option = list.items[i];
        if (slice_equal_str(name, option->name) || (option->alias != NULL && slice_equal_str(name, option->alias))) {
            return option;
        }
    }
    return NULL;
}

const struct command_option *command_family_option_find(const struct command *command, struct slice name)
{
    while (strchr(command->name, ' ') != NULL) {
        command = command_parent(command);
    }
    const struct command_option *option = command_option_find(command, name);
    for (const struct command *row = command + 1; option == NULL && command != command_table && command_is_below(row, command); row++) {
        option = command_option_find(row, name);
    }
    return option;
}

struct slice command_list_take(struct slice *list, char separator)
{
    const uint8_t *end = memchr(list->data, separator, list->len);
    const struct slice item = slice_of(list->data, end != NULL ? (size_t)(end - list->data) : list->len);
    const size_t taken = item.len + (end != NULL);
    *list = slice_of(list->data + taken, list->len - taken);
    return item;
}

bool command_list_has(struct slice list, char separator, const char *item)
{
    while (list.len > 0) {
        if (slice_equal_str(command_list_take(&list, separator), item)) {
            return true;
        }
    }
    return false;
}

struct command_argument command_argument_at(const struct command *command, unsigned index)
{
    struct slice rest = slice_str(command->arguments);
    for (unsigned at = 0; rest.len > 0; at++) {
        struct slice word = command_list_take(&rest, ' ');
        const bool repeats = word.data[word.len - 1] == '.';
        if (at < index && !repeats) {
            continue;
        }
        word.len -= repeats ? strlen("...") : 0;
        const bool is_optional = word.data[0] == '[';
        if (is_optional) {
            word = slice_of(word.data + 1, word.len - 2);
        }
        /* In "SOURCE... TARGET" the second argument is required too. */
        const bool is_required = !is_optional && (index == at || (index == at + 1 && rest.len > 0));
        return (struct command_argument){ word, is_required, islower(word.data[0]) && memchr(word.data, '|', word.len) != NULL };
    }
    return (struct command_argument){ .placeholder = SLICE_EMPTY };
}
