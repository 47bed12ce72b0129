/* dialog - messages and questions on standard error. Control characters in them are escaped. */
#ifndef TOOLS_CLI_OBJECTS_DIALOG_H
#define TOOLS_CLI_OBJECTS_DIALOG_H

#include "tools/cli/command/command_call.h"

/* Prints "cairn: " and the text as one line. */
__attribute__((format(printf, 1, 2))) void dialog_say(const char *format, ...);
/* Asks unless --yes was given. CANCELED: declined. INVALID: there is no terminal. The error's text begins with `otherwise`. */
MUST_CHECK enum errc dialog_ask(const struct command_call *call, const char *otherwise, struct error *e);
/* The same, after saying what is about to be removed. */
MUST_CHECK enum errc dialog_confirm(const struct command_call *call, const char *what, struct error *e);
const char *dialog_plural(uint64_t count); /* "s" or "" */

#endif
