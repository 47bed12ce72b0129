/*
 * build_id - tells apart builds that have the same version.
 *
 * Only the program `cairn` is linked with its commit (tools/dev/cmake/commit.cmake), so that a new commit relinks no test program.
 */
#ifndef COMMON_BASE_BUILD_ID_H
#define COMMON_BASE_BUILD_ID_H

/* "VERSION+COMMIT", or only the version if the commit is unknown. Processes send this to each other. */
const char *build_id(void);

/* The commit within such an id, or "" if it has none, as in all releases before 0.10.0. */
const char *build_id_commit(const char *id);

#endif
