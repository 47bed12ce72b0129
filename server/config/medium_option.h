/* medium_option - the option --medium MEDIUM[:DIR], which overrides detection. Pure functions. */
#ifndef SERVER_CONFIG_MEDIUM_OPTION_H
#define SERVER_CONFIG_MEDIUM_OPTION_H

#include "server/config/server_options.h"

/* Each value must name a medium, and its DIR must match a directory. The error is INVALID. */
MUST_CHECK enum errc medium_option_check(const struct server_options *options, struct error *e);
/* The enum medium given for this directory, or MEDIUM_ANY. A value with a DIR beats one without, and a later one an earlier one. */
uint8_t medium_option_find(const struct server_options *options, const char *path);

#endif
