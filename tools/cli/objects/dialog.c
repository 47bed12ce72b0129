#include "tools/cli/objects/dialog.h"

#include "common/base/mem.h"
#include "tools/cli/terminal.h"

#include <stdarg.h>
#include <strings.h>
#include <unistd.h>

#define MESSAGE_BYTES 8192
#define REPLY_BYTES   16

void dialog_say(const char *format, ...)
{
    char message[MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    char *shown = terminal_text(message, strlen(message));
    (void)fprintf(stderr, "cairn: %s\n", shown);
    mem_free(shown);
}

enum errc dialog_ask(const struct command_call *call, const char *otherwise, struct error *e)
{
    if (command_has(call, "--yes")) {
        return ERRC_OK;
    }
    if (!isatty(STDIN_FILENO)) {
        return error_set(e, ERRC_INVALID, "%s: without a terminal, confirm with --yes", otherwise);
    }
    char reply[REPLY_BYTES];
    (void)fputs("Continue? [y/N] ", stderr);
    if (fgets(reply, sizeof(reply), stdin) != NULL && (strcasecmp(reply, "y\n") == 0 || strcasecmp(reply, "yes\n") == 0)) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_CANCELED, "%s", otherwise);
}

enum errc dialog_confirm(const struct command_call *call, const char *what, struct error *e)
{
    dialog_say("this removes %s", what);
    return dialog_ask(call, "nothing was removed", e);
}

const char *dialog_plural(uint64_t count)
{
    return count == 1 ? "" : "s";
}
