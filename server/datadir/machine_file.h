/*
 * machine_file - the record that a machine of `cairn server --cluster` keeps in each of its directories.
 *
 * It is a JSON object (docs/formats/data-dir.md). A valid one has the ids "cluster" and "machine", a "name" and a "serial".
 */
#ifndef SERVER_DATADIR_MACHINE_FILE_H
#define SERVER_DATADIR_MACHINE_FILE_H

#include "common/base/env.h"

#include <jansson.h>

#define MACHINE_FILE_NAME "machine"
#define MACHINE_FILE_HEAD "# This machine of a Cairn cluster"

/* Errors: CORRUPT, FORMAT, and those of reading. `name` is for messages. */
MUST_CHECK enum errc machine_file_parse(const char *text, const char *name, json_t **ret_record, struct error *e);
MUST_CHECK enum errc machine_file_read(struct env *env, const char *dir, json_t **ret_record, struct error *e);
MUST_CHECK enum errc machine_file_write(struct env *env, const char *dir, const json_t *record, struct error *e);

#endif
