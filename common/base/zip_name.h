/*
 * zip_name - turns any path into a name that stays inside the folder where an archive is extracted.
 *
 * Dangerous characters are percent-encoded, and so is a percent sign that could be mistaken for such an escape. Different paths therefore
 * get different names. Pure.
 */
#ifndef COMMON_BASE_ZIP_NAME_H
#define COMMON_BASE_ZIP_NAME_H

#include "common/base/codec.h"

/* Appends the name. Only a folder keeps a slash at its end. */
void zip_name_write(struct enc *out, struct slice path, bool is_folder);

#endif
