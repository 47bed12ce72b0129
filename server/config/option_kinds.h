/* option_kinds - values of options: one parser for each kind of row. Thread: any. */
#ifndef SERVER_CONFIG_OPTION_KINDS_H
#define SERVER_CONFIG_OPTION_KINDS_H

#include "server/config/option_rows.h"

/* Takes `value` into the row's member, or adds it to its list; texts are borrowed. NULL is a switch that stands alone.
 * ERRC_INVALID with what a value must be. */
MUST_CHECK enum errc option_apply(const struct option_row *row, const char *value, struct server_options *options, struct error *e);

#endif
