/* machine_options - the defaults and rules of `cairn server` as a machine of a cluster. */
#ifndef SERVER_CONFIG_MACHINE_OPTIONS_H
#define SERVER_CONFIG_MACHINE_OPTIONS_H

#include "server/config/server_options.h"

/* After all other options have been read. Sets options->machines, or refuses the options that need a cluster. */
MUST_CHECK enum errc machine_options_apply(struct server_options *options, struct error *e);
/* Whether the command line, the file or a variable has set this option of `cairn server`. */
bool machine_option_is_given(const struct server_options *options, const char *name);

#endif
