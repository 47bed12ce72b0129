/* zip_reader - unpacks one file of an untrusted ZIP archive that is in memory (minizip). Pure. */
#ifndef FEATURES_MIGRATION_USERS_ZIP_READER_H
#define FEATURES_MIGRATION_USERS_ZIP_READER_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define ZIP_READER_ENTRIES_MAX 256

/*
 * Appends the file with this name, in whichever folder it is.
 * Errors   NOT_FOUND; LIMIT: it is longer than bytes_max; INVALID: the archive is damaged or encrypted, or has the name twice
 */
MUST_CHECK enum errc zip_reader_unpack(struct slice archive, const char *name, size_t bytes_max, struct enc *out, struct error *e);

#endif
