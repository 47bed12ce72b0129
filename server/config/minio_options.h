/*
 * minio_options - the command line and the variables of MinIO's server, in terms of our options.
 *
 * What Cairn's own options and configuration file say wins, and a contradiction is named in the log, as is a variable that nobody
 * understands. What would change a meaning and is not offered is refused. docs/reference/from-minio.md has both sides.
 * Thread: main.
 */
#ifndef SERVER_CONFIG_MINIO_OPTIONS_H
#define SERVER_CONFIG_MINIO_OPTIONS_H

#include "server/config/server_options.h"

#include <stddef.h>

/* After the file and the command line, before what they lack is refused. Takes patterns of directories apart too (dir_pattern.h). */
MUST_CHECK enum errc minio_options_apply(struct server_options *options, struct error *e);

/* Why an option of MinIO ("--ftp", of `len` bytes) is not offered; NULL: it is none. */
const char *minio_flag_refused(const char *flag, size_t len);

#endif
