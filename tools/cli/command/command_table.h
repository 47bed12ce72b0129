/* command_table - the rows of commands.def as data, and lookups in them. It links without the commands' code. */
#ifndef TOOLS_CLI_COMMAND_COMMAND_TABLE_H
#define TOOLS_CLI_COMMAND_COMMAND_TABLE_H

#include "common/base/slice.h"

#include <stdbool.h>

struct command_option {
    const char *name;  /* with its dashes; NULL ends a list */
    const char *value; /* the placeholder of its value; empty for a switch */
    const char *help;
    const char *alias; /* another spelling, or NULL. Only a switch can have a short one, such as "-r" */
    bool is_required;
};

enum command_kind {
    COMMAND_KIND_TOPIC,   /* only has subcommands, which inherit its options */
    COMMAND_KIND_PARSED,  /* its function gets a struct command_call */
    COMMAND_KIND_PROGRAM, /* its function gets argc and argv, and prints its own help */
};

enum command_flag {
    COMMAND_KEYS_OPTIONAL = 1 << 0, /* runs even if no keys were found */
    COMMAND_LOCAL = 1 << 1,         /* takes no connection options, and reads no profile */
    COMMAND_NO_JSON = 1 << 2,
    COMMAND_TAIL = 1 << 3,     /* the words after "--" are for another command */
    COMMAND_FEATURED = 1 << 4, /* has a line of its own in `cairn --help` */
    COMMAND_HIDDEN = 1 << 5,
    COMMAND_S3 = 1 << 6, /* needs the store's S3 endpoint instead of its admin address, and declares --endpoint and --region */
};

struct command {
    const char *name;      /* all of its words: "kms key create" */
    const char *arguments; /* see commands.def */
    const char *help;
    const struct command_option *options; /* may be NULL */
    const char *group;                    /* the title of the group that begins with this row, or NULL */
    enum command_kind kind;
    unsigned flags;
    /* For scripts that were written for earlier releases. Both are names with spaces between, and default to those of the parent. */
    const char *tolerated;  /* options of its sibling commands that cause a warning instead of an error */
    const char *repeatable; /* options that may be given twice; the last value counts */
};

/* The first row is `cairn` itself, whose name is empty. A row whose name is NULL ends the table. */
extern const struct command command_table[];

const char *command_last_word(const struct command *command);
const struct command *command_parent(const struct command *command); /* NULL for the first row */
/* Is it a subcommand of `ancestor`, at any depth? Those rows directly follow `ancestor`. False for the end of the table. */
bool command_is_below(const struct command *row, const struct command *ancestor);
/* The direct subcommand that follows `previous`, or the first if that is NULL. NULL after the last. */
const struct command *command_next_child(const struct command *parent, const struct command *previous);

#define COMMAND_OPTIONS_MAX 32
struct command_option_list {
    const struct command_option *items[COMMAND_OPTIONS_MAX];
    unsigned count;
    unsigned own_count; /* the rest are the common options, such as --admin */
};
struct command_option_list command_options_of(const struct command *command);
/* Both return NULL if there is no such option. The second looks at all commands that begin with the same word. */
const struct command_option *command_option_find(const struct command *command, struct slice name);
const struct command_option *command_family_option_find(const struct command *command, struct slice name);

struct command_argument {
    struct slice placeholder; /* without the brackets around it and the dots; empty if there is no such argument */
    bool is_required;
    bool is_choice; /* the placeholder lists the allowed words: "account|key" */
};
struct command_argument command_argument_at(const struct command *command, unsigned index);

/* Removes the first item from a list whose items are separated by `separator`, and returns it. */
struct slice command_list_take(struct slice *list, char separator);
bool command_list_has(struct slice list, char separator, const char *item);

#endif
