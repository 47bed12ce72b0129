#include "tools/cli/command/command_help.h"

#include <stdarg.h>
#include <string.h>

#define LINE_COLUMNS   79
#define OPTION_COLUMNS 26
#define NAME_COLUMNS   16
#define DETAIL_COLUMNS 6
#define WORD_BYTES     160

/* Output that is wrapped between words. */
struct flow {
    FILE *out;
    int indent, column;
};

__attribute__((format(printf, 2, 3))) static void flow_word(struct flow *flow, const char *format, ...)
{
    char word[WORD_BYTES];
    va_list arguments;
    va_start(arguments, format);
    const int len = vsnprintf(word, sizeof(word), format, arguments);
    va_end(arguments);
    if (flow->column > flow->indent && flow->column + 1 + len > LINE_COLUMNS) {
        (void)fputc('\n', flow->out);
        flow->column = 0;
    }
    const int gap = flow->column < flow->indent ? flow->indent - flow->column : flow->column > 0;
    flow->column += fprintf(flow->out, "%*s%s", gap, "", word);
}

static void paragraph_print(struct flow flow, struct slice text)
{
    while (text.len > 0) {
        const struct slice word = command_list_take(&text, ' ');
        flow_word(&flow, "%.*s", (int)word.len, (const char *)word.data);
    }
    (void)fputc('\n', flow.out);
}

static void text_print(struct slice text)
{
    bool was_verbatim = false;
    while (text.len > 0) {
        const struct slice line = command_list_take(&text, '\n');
        const bool is_verbatim = slice_starts(line, slice_str("  "));
        (void)fputs(is_verbatim && was_verbatim ? "" : "\n", stdout);
        if (is_verbatim) {
            (void)printf("%.*s\n", (int)line.len, (const char *)line.data);
        } else {
            paragraph_print((struct flow){ stdout, 0, 0 }, line);
        }
        was_verbatim = is_verbatim;
    }
}

struct slice command_summary(const char *help)
{
    size_t len = 0;
    while (help[len] != '\0' && !(help[len] == '.' && strchr(" \n", help[len + 1]) != NULL)) {
        len++;
    }
    return slice_of(help, len);
}

void command_synopsis_print(FILE *out, const char *label, const struct command *command)
{
    const struct command_option_list options = command_options_of(command);
    struct flow flow = { out, (int)(strlen(label) + strlen("cairn ")), fprintf(out, "%scairn %s", label, command->name) };
    if (command->arguments[0] != '\0') {
        flow_word(&flow, "%s", command->arguments);
    }
    for (unsigned i = 0; i < options.own_count; i++) {
        const struct command_option *option = options.items[i];
        flow_word(&flow, option->is_required ? "%s%s%s" : "[%s%s%s]", option->name, option->value[0] != '\0' ? " " : "", option->value);
    }
    (void)fputc('\n', out);
}

static void option_print(const struct command_option *option)
{
    const bool has_letter = option->alias != NULL && option->alias[1] != '-';
    int column = printf("  %s%s%s%s%s", option->name, has_letter ? ", " : "", has_letter ? option->alias : "",
                        option->value[0] != '\0' ? " " : "", option->value);
    if (column + 2 > OPTION_COLUMNS) {
        (void)putchar('\n');
        column = 0;
    }
    paragraph_print((struct flow){ stdout, OPTION_COLUMNS, column }, slice_str(option->help));
}

void command_subcommands_print(const struct command *command)
{
    if (command_next_child(command, NULL) == NULL) {
        return;
    }
    (void)printf("\nCommands (each has its own --help):\n");
    for (const struct command *row = command + 1; command_is_below(row, command); row++) {
        if (row->kind != COMMAND_KIND_TOPIC && (row->flags & COMMAND_HIDDEN) == 0) {
            command_synopsis_print(stdout, "  ", row);
            paragraph_print((struct flow){ stdout, DETAIL_COLUMNS, 0 }, command_summary(row->help));
        }
    }
}

void command_help_print(const struct command *command)
{
    const struct command_option_list options = command_options_of(command);
    const struct command *parent = command_parent(command);
    command_synopsis_print(stdout, "Usage: ", command);
    text_print(slice_str(command->help));
    if (parent->kind == COMMAND_KIND_TOPIC && strchr(parent->help, '\n') != NULL) {
        text_print(slice_str(strchr(parent->help, '\n') + 1));
    }
    command_subcommands_print(command);
    for (unsigned i = 0; i < options.count; i++) {
        if (i == 0 || i == options.own_count) {
            (void)puts(i == options.own_count ? "\nCommon options:" : "\nOptions:");
        }
        option_print(options.items[i]);
    }
}

void command_usage_print(const struct command *command)
{
    if (command == command_table) {
        (void)fprintf(stderr, "Run 'cairn --help' for a list of commands.\n");
        return;
    }
    const char *label = "usage: ";
    for (const struct command *row = command; row == command || command_is_below(row, command); row++) {
        if (row->kind != COMMAND_KIND_TOPIC && (row->flags & COMMAND_HIDDEN) == 0) {
            command_synopsis_print(stderr, label, row);
            label = "   or: ";
        }
    }
    (void)fprintf(stderr, "Run 'cairn %s --help' for details.\n", command->name);
}

static const struct command *next_in_group(const struct command *row)
{
    do {
        row = command_next_child(command_table, row);
    } while (row != NULL && (row->flags & COMMAND_HIDDEN) != 0);
    return row != NULL && row->group == NULL ? row : NULL;
}

static void group_print(FILE *out, const struct command *first, bool describes_all)
{
    (void)fprintf(out, "\n%s:\n", first->group);
    for (const struct command *row = first; row != NULL; row = next_in_group(row)) {
        if (describes_all || (row->flags & COMMAND_FEATURED) != 0) {
            paragraph_print((struct flow){ out, NAME_COLUMNS, fprintf(out, "  %s", row->name) }, command_summary(row->help));
        }
    }
    struct flow others = { out, (int)strlen("  Also: "), 0 };
    for (const struct command *row = first; row != NULL && !describes_all; row = next_in_group(row)) {
        if ((row->flags & COMMAND_FEATURED) == 0) {
            others.column += fprintf(out, others.column == 0 ? "  Also:" : ",");
            flow_word(&others, "%s", row->name);
        }
    }
    (void)fputs(others.column > 0 ? "\n" : "", out);
}

void command_overview_print(FILE *out, bool describes_all)
{
    (void)fprintf(out, "Usage: cairn COMMAND [ARGUMENT]... [OPTION]...\n%s\n", command_table->help);
    for (const struct command *row = command_table; row->name != NULL; row++) {
        if (row->group != NULL) {
            group_print(out, row, describes_all);
        }
    }
    (void)fprintf(out, "\nTo begin:   cairn server ./disk1 ./disk2 ./disk3 ./disk4 ./disk5 ./disk6\n"
                       "More help:  cairn COMMAND --help, cairn help --all, man cairn\n");
}
