/* command_call - a command line, parsed and checked against the command table. Parsing reads no file and prints nothing. */
#ifndef TOOLS_CLI_COMMAND_COMMAND_CALL_H
#define TOOLS_CLI_COMMAND_COMMAND_CALL_H

#include "common/base/error.h"
#include "tools/cli/command/command_table.h"
#include "tools/cli/connection.h"

struct command_given {
    const struct command_option *option;
    char *value;       /* empty for a switch */
    bool is_tolerated; /* the option belongs to a sibling command */
};

struct command_call {
    const struct command *command; /* after an error: as much of it as was recognized */
    const char *action;            /* the last word of the command's name */
    char **arguments;              /* those after the command's name, followed by NULL */
    unsigned argument_count;
    struct command_given *given;
    unsigned given_count;
    bool json, help;
    int argc; /* the whole line without the program's name, borrowed */
    char **argv;
    int tail_at;                        /* index in argv of the words that are passed on, for a PROGRAM or COMMAND_TAIL */
    struct connection connection;       /* filled in by the caller of the parser */
};

/* The call must be released with command_call_done(), also after an error. */
MUST_CHECK enum errc command_call_parse(struct command_call *call, int argc, char **argv, struct error *e);
void command_call_done(struct command_call *call);

/* The option's value, or NULL if it was not given. The command or one of its siblings must declare the name. */
const char *command_value(const struct command_call *call, const char *name);
bool command_has(const struct command_call *call, const char *name);
bool command_is(const struct command_call *call, const char *action);

#endif
