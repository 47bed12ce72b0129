/* dir_limit_option - the option --dir-limit SIZE[:DIR], which caps what Cairn uses of a directory. */
#ifndef SERVER_CONFIG_DIR_LIMIT_OPTION_H
#define SERVER_CONFIG_DIR_LIMIT_OPTION_H

#include "server/config/server_options.h"

/* Takes the variable CAIRN_DIR_LIMIT, unless the command line or the file has the option. */
void dir_limit_option_inherit(struct server_options *options);
/* Each value must have a size, and its DIR must match a directory. The error is INVALID. */
MUST_CHECK enum errc dir_limit_option_check(const struct server_options *options, struct error *e);
/* The bytes given for this directory, or 0. */
uint64_t dir_limit_option_find(const struct server_options *options, const char *path);

#endif
