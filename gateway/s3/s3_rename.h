/*
 * s3_rename - the headers of RenameObject (S3-SURFACE 4.27). Pure; thread: any. Memory: the request's arena.
 */
#ifndef GATEWAY_S3_RENAME_H
#define GATEWAY_S3_RENAME_H

#include "gateway/s3/s3_request.h"

#define S3_RENAMES_HEADER "x-amz-cairn-renames" /* of the console: docs/internals/console.md, "Renaming many files" */
#define S3_RENAMES_MAX    100

struct s3_rename {
    struct slice source; /* a key of the request's bucket, and not the request's own */
    struct slice token;  /* empty: none */
};

MUST_CHECK enum s3_error s3_rename_read(const struct s3_request *request, struct s3_rename *ret, struct s3_error_info *err);

struct s3_rename_entry {
    struct slice target;        /* decoded */
    struct slice source, token; /* as their headers would have them, and not checked yet */
};

/* Parses the value of S3_RENAMES_HEADER. Returns the number of entries, or 0 if the list is malformed. */
size_t s3_renames_parse(struct arena *arena, struct slice list, struct s3_rename_entry ret_entries[S3_RENAMES_MAX]);

#endif
