/*
 * option_path - decides what a path in a configuration file means if it looks like a list or is followed by a comment.
 *
 * A name may hold '#', ',' and spaces, so the file system decides: what exists under the literal name is used under that name.
 */
#ifndef SERVER_CONFIG_OPTION_PATH_H
#define SERVER_CONFIG_OPTION_PATH_H

#include "common/io/option_file.h"

/* The entry's literal text if its comment is part of a name that exists, and otherwise its value. Borrowed from the entry. */
const char *option_path_text(const struct option_entry *entry);
/* The same for an entry of cairn.ini. INVALID: the path does not exist and is ambiguous. */
MUST_CHECK enum errc option_path_read(const struct option_file *file, const struct option_entry *entry, const char **ret_path,
                                      struct error *e);

#endif
