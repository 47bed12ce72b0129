/* system_files - what a file system, a NAS or a desktop puts into a new volume. Cairn neither uses nor removes these entries. */
#ifndef SERVER_DATADIR_SYSTEM_FILES_H
#define SERVER_DATADIR_SYSTEM_FILES_H

#include <stdbool.h>

/* `folder` is a descriptor. The entry must have both the name and the type, and a link never counts. */
bool system_files_include(int folder, const char *name);

#endif
