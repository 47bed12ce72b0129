/*
 * apply_file - the file of `cairn apply`: its keys, and all that can be checked without a cluster (docs/reference/as-code.md).
 *
 * Keys that lie in files of their own are read with it, and stand as "access_key" and "secret_key" of their user.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_FILE_H
#define TOOLS_CLI_APPLY_APPLY_FILE_H

#include "common/base/codec.h"
#include "common/base/error.h"

#include <jansson.h>

#define APPLY_VOTERS_MAX 5 /* the leader accepts one more, which a replacement needs */

struct apply_file {
    const char *path; /* borrowed */
    json_t *root, *lines;
};

/* `path` "-" is the standard input. INVALID, with file and line. On any result the file is for apply_file_done(). */
MUST_CHECK enum errc apply_file_read(struct apply_file *file, const char *path, struct error *e);
MUST_CHECK enum errc apply_file_parse(struct apply_file *file, const char *path, struct slice text, struct error *e);
void apply_file_done(struct apply_file *file);

/* INVALID: "FILE:LINE: ...", by where that value of the file stood. */
__attribute__((format(printf, 4, 5))) enum errc apply_file_fail(const struct apply_file *file, const json_t *value, struct error *e,
                                                                const char *format, ...);
/* A path that the file names: from the file's folder, unless it is absolute. Gives. */
char *apply_file_path(const struct apply_file *file, const char *path);

/* The code of a cluster that it makes. */
const char *apply_file_erasure(const struct apply_file *file);
/* A whole file, with a zero behind it; "-" is the standard input. Returns an errno. */
int apply_bytes_read(const char *path, size_t bytes_max, struct enc *ret_text);

/* A member that is a text; NULL: there is none, or no such object. */
const char *apply_text(const json_t *object, const char *key);
/* Users, groups and policies are the same in any case of letters. */
bool apply_same(const char *one, const char *other); /* false where one is NULL */
json_t *apply_named(const json_t *table, const char *name);
bool apply_listed(const json_t *names, const char *name);

#endif
