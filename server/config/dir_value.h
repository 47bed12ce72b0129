/* dir_value - values of the form WORD[:DIR], for options that apply to all directories or to some. Pure functions. */
#ifndef SERVER_CONFIG_DIR_VALUE_H
#define SERVER_CONFIG_DIR_VALUE_H

#include "server/config/server_options.h"

#define DIR_VALUE_WORD_BYTES 64

const char *dir_value_word(const char *value, char word[DIR_VALUE_WORD_BYTES]); /* returns `word` */
/* Whether it has no DIR, or one that matches a directory. */
bool dir_value_is_used(const struct server_options *options, const char *value);
/* The value for this directory, or "". A value with a DIR beats one without, and a later one an earlier one. */
const char *dir_value_find(const char *const *values, unsigned count, const char *path);

#endif
