/* Two passes: the first finds the command, since options may come before its last word, and the second reads the rest for it. */
#include "tools/cli/command/command_call.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tools/cli/command/command_spelling.h"

#include <string.h>

static bool is_option(const char *word)
{
    return word[0] == '-' && word[1] != '\0'; /* "-" is standard input */
}

static struct slice option_name(const char *word)
{
    return slice_of(word, strcspn(word, "="));
}

static const struct command_option *letter_find(const struct command *command, char letter)
{
    const char name[] = { '-', letter };
    return command_family_option_find(command, slice_of(name, sizeof(name)));
}

/* Several short options in one word, such as -rq. Short options take no value. */
static bool is_letter_group(const struct command *command, const char *word)
{
    for (const char *letter = word + 1; *letter != '\0'; letter++) {
        if (letter_find(command, *letter) == NULL) {
            return false;
        }
    }
    return strlen(word) > strlen("-r");
}

/* Marks the words of the command's name in `is_name`. Returns the word that should have been a subcommand but is none, or NULL. */
static const char *command_locate(struct command_call *call, bool *is_name)
{
    for (int at = 0; at < call->argc && command_next_child(call->command, NULL) != NULL; at++) {
        const char *word = call->argv[at];
        const struct command *child = command_child_find(call->command, word);
        if (child != NULL) {
            call->command = child;
            is_name[at] = true;
            continue;
        }
        if (!is_option(word)) {
            return word;
        }
        const struct command_option *option = is_letter_group(call->command, word)
                                                  ? letter_find(call->command, word[1])
                                                  : command_family_option_find(call->command, option_name(word));
        if (option == NULL || call->command->kind == COMMAND_KIND_PROGRAM) {
            break;
        }
        at += option->value[0] != '\0' && strchr(word, '=') == NULL;
    }
    return NULL;
}

static bool is_tolerated(const struct command *command, const char *name)
{
    while (command->tolerated == NULL) {
        command = command_parent(command);
    }
    return command_list_has(slice_str(command->tolerated), ' ', name);
}

static bool is_repeatable(const struct command *command, const char *name)
{
    while (command->repeatable == NULL) {
        command = command_parent(command);
    }
    return command_list_has(slice_str(command->repeatable), ' ', name) || command_option_find(command_table, slice_str(name)) != NULL;
}

/* Reads `word`, which stands at *at, and moves *at to its value if that is the next word. */
static enum errc option_take(struct command_call *call, const char *word, int *at, struct error *e)
{
    const struct command *command = call->command;
    const char *equals = strchr(word, '=');
    const struct command_option *own = command_option_find(command, option_name(word));
    const struct command_option *option = own != NULL ? own : command_family_option_find(command, option_name(word));
    if (option == NULL || (own == NULL && command->kind == COMMAND_KIND_PARSED && !is_tolerated(command, option->name))) {
        return command_option_unknown(command, option_name(word), e);
    }
    const bool is_switch = option->value[0] == '\0';
    if (is_switch && equals != NULL) {
        return error_set(e, ERRC_INVALID, "%s takes no value", option->name);
    }
    if (!is_switch && command_has(call, option->name) && !is_repeatable(command, option->name)) {
        return error_set(e, ERRC_INVALID, "%s is given twice", option->name);
    }
    const char *value = equals != NULL ? equals + 1 : "";
    if (!is_switch && equals == NULL) {
        if (*at + 1 == call->argc) {
            return error_set(e, ERRC_INVALID, "%s needs a value: %s", option->name, option->value);
        }
        value = call->argv[++*at];
    }
    call->given[call->given_count++] = (struct command_given){ option, mem_strdup(value), own == NULL };
    return ERRC_OK;
}

static enum errc options_take(struct command_call *call, int *at, struct error *e)
{
    const char *word = call->argv[*at];
    if (!is_letter_group(call->command, word)) {
        return option_take(call, word, at, e);
    }
    for (const char *letter = word + 1; *letter != '\0'; letter++) {
        if (option_take(call, (const char[]){ '-', *letter, '\0' }, at, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    return ERRC_OK;
}

static enum errc words_take(struct command_call *call, const bool *is_name, struct error *e)
{
    bool takes_options = true;
    for (int at = 0; at < call->argc; at++) {
        const char *word = call->argv[at];
        if (is_name[at]) {
            continue;
        }
        if (!takes_options || !is_option(word)) {
            call->arguments[call->argument_count++] = mem_strdup(word);
        } else if (strcmp(word, "--") == 0 && (call->command->flags & COMMAND_TAIL) != 0) {
            call->tail_at = at + 1;
            break;
        } else if (strcmp(word, "--") == 0) {
            takes_options = false;
        } else if (options_take(call, &at, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    return ERRC_OK;
}

static enum errc call_check(const struct command_call *call, struct error *e)
{
    if (call->command->kind == COMMAND_KIND_TOPIC) {
        return error_set(e, ERRC_INVALID, "a command is missing");
    }
    for (unsigned i = 0; i <= call->argument_count; i++) {
        const struct command_argument argument = command_argument_at(call->command, i);
        const struct slice name = argument.placeholder;
        const char *word = call->arguments[i];
        if (word == NULL && argument.is_required) {
            return error_set(e, ERRC_INVALID, "an argument is missing: expected %s", call->command->arguments);
        }
        if (word != NULL && name.len == 0) {
            return error_set(e, ERRC_INVALID, "unexpected argument '%.*s'", (int)strcspn(word, "="), word); /* a value may be secret */
        }
        if (word != NULL && argument.is_choice && !command_list_has(name, '|', word)) {
            return error_set(e, ERRC_INVALID, "'%.64s' is not one of %.*s", word, (int)name.len, (const char *)name.data);
        }
    }
    const struct command_option_list options = command_options_of(call->command);
    for (unsigned i = 0; i < options.count; i++) {
        if (options.items[i]->is_required && !command_has(call, options.items[i]->name)) {
            return error_set(e, ERRC_INVALID, "the option %s %s is required", options.items[i]->name, options.items[i]->value);
        }
    }
    return ERRC_OK;
}

static enum errc values_normalize(struct command_call *call, struct error *e)
{
    bool names_bucket = false; /* as in `quota set bucket NAME` */
    for (unsigned i = 0; i < call->argument_count; i++) {
        const struct command_argument argument = command_argument_at(call->command, i);
        if (command_value_normalize(names_bucket ? slice_str("BUCKET") : argument.placeholder, &call->arguments[i], e) != ERRC_OK) {
            return ERRC_INVALID;
        }
        names_bucket = argument.is_choice && strcmp(call->arguments[i], "bucket") == 0;
    }
    for (unsigned i = 0; i < call->given_count; i++) {
        struct command_given *given = &call->given[i];
        if (command_value_normalize(slice_str(given->option->value), &given->value, e) != ERRC_OK) {
            return error_wrap(e, "%s", given->option->name);
        }
    }
    return ERRC_OK;
}

/* A program reads its own options, which all have to follow its name. */
static enum errc program_take(struct command_call *call, const bool *is_name, struct error *e)
{
    call->tail_at = 0;
    while (!is_name[call->tail_at]) {
        call->tail_at++;
    }
    const bool is_interrupted = call->action != call->command->name && !is_name[call->tail_at + 1];
    if (is_interrupted || (call->tail_at > 0 && !command_is(call, "help"))) {
        return error_set(e, ERRC_INVALID, "options must come after 'cairn %s'", call->command->name);
    }
    return ERRC_OK;
}

static enum errc line_take(struct command_call *call, bool *is_name, struct error *e)
{
    const char *unknown = command_locate(call, is_name);
    call->action = command_last_word(call->command);
    if (call->command->kind == COMMAND_KIND_PROGRAM && unknown == NULL) {
        return program_take(call, is_name, e);
    }
    const enum errc rc = words_take(call, is_name, unknown == NULL ? e : NULL);
    call->json = command_has(call, "--json");
    const bool asks_help = command_has(call, "--help") || (unknown != NULL && strcmp(unknown, "help") == 0);
    call->help = asks_help && call->command != command_table;
    if (rc == ERRC_OK && call->help) {
        return ERRC_OK;
    }
    if (unknown != NULL) {
        return command_unknown(call->command, unknown, e);
    }
    if (rc != ERRC_OK || call_check(call, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    return values_normalize(call, e);
}

static size_t options_count_max(int argc, char **argv)
{
    size_t count = 0;
    for (int at = 0; at < argc; at++) {
        const bool may_be_group = argv[at][0] == '-' && argv[at][1] != '-';
        count += may_be_group ? strlen(argv[at]) : 1;
    }
    return count;
}

enum errc command_call_parse(struct command_call *call, int argc, char **argv, struct error *e)
{
    const size_t capacity = (size_t)argc + 1;
    *call = (struct command_call){ .command = command_table, .argc = argc, .argv = argv, .tail_at = argc };
    call->arguments = mem_zalloc(capacity * sizeof(call->arguments[0]));
    call->given = mem_zalloc((options_count_max(argc, argv) + 1) * sizeof(call->given[0]));
    bool *is_name = mem_zalloc(capacity * sizeof(is_name[0]));
    const enum errc rc = line_take(call, is_name, e);
    mem_free(is_name);
    return rc;
}

void command_call_done(struct command_call *call)
{
    for (int i = 0; i < call->argc; i++) {
        mem_free(call->arguments[i]);
    }
    for (unsigned i = 0; i < call->given_count; i++) {
        mem_free(call->given[i].value);
    }
    mem_free(call->arguments);
    mem_free(call->given);
    mem_wipe(call, sizeof(*call));
}

const char *command_value(const struct command_call *call, const char *name)
{
    for (unsigned i = call->given_count; i-- > 0;) {
        if (strcmp(call->given[i].option->name, name) == 0) {
            return call->given[i].value;
        }
    }
    const struct slice wanted = slice_str(name);
    ASSERT(command_option_find(command_table, wanted) != NULL || command_family_option_find(call->command, wanted) != NULL);
    return NULL;
}

bool command_has(const struct command_call *call, const char *name)
{
    return command_value(call, name) != NULL;
}

bool command_is(const struct command_call *call, const char *action)
{
    return strcmp(call->action, action) == 0;
}
