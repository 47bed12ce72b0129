/* setting_words - SETTING=VALUE and SETTING=@FILE of a command line. */
#ifndef TOOLS_CLI_SETTING_WORDS_H
#define TOOLS_CLI_SETTING_WORDS_H

#include "tools/cli/command/command_call.h"

#include <jansson.h>

/* From the argument `first` on, into the object. */
MUST_CHECK enum errc setting_words_read(const struct command_call *call, unsigned first, json_t *settings, struct error *e);
/* Rewrites durations such as timeout=1m as the number of seconds that the server expects. */
void setting_durations_convert(json_t *settings);
/* The value of SETTING=@FILE: the file's text without the end of its last line. Gives. */
MUST_CHECK enum errc setting_file_read(const char *path, json_t **ret_text, struct error *e);

#endif
