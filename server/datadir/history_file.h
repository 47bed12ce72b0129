/* history_file - the mark by which a data disk can prove that the cluster's metadata was rolled back (docs/formats/data-dir.md). Blocks. */
#ifndef SERVER_DATADIR_HISTORY_FILE_H
#define SERVER_DATADIR_HISTORY_FILE_H

#include "common/base/env.h"
#include "common/messages/metadata_history.h"

/* A directory without the file has the empty mark. Errors: CORRUPT, and those of reading. */
MUST_CHECK enum errc history_file_read(struct env *env, const char *dir, struct history_mark *ret_mark, struct error *e);
MUST_CHECK enum errc history_file_write(struct env *env, const char *dir, struct history_mark mark, struct error *e);
uint64_t history_file_written_ms(const char *dir); /* 0: unknown */

#endif
