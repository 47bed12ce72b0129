/*
 * key_line - one line of a list of keys, as inventories, reports, S3 batch manifests and spreadsheets have them. Pure.
 *
 *     BUCKET,KEY[,VERSION[,anything]]     also with ';' or a tab as the separator; each field may be in double quotes
 *     s3://BUCKET/KEY
 */
#ifndef TOOLS_CLI_BUCKETS_KEY_LINE_H
#define TOOLS_CLI_BUCKETS_KEY_LINE_H

#include "common/base/codec.h"

struct key_line {
    struct slice bucket, key, version; /* the version may be empty */
    struct slice padded_key;           /* with the unquoted blanks around it */
    bool is_url;
};

/* Without its end, and without a byte order mark. */
struct slice key_line_bare(struct slice line, bool is_first);
/* Whether a bare line is empty, an empty row, a comment, or a spreadsheet's "sep=;". */
bool key_line_is_filler(struct slice line);
bool key_line_is_header(struct slice line);
/* Splits a bare line in place, and leaves the key as it is written. Returns NULL, or what is wrong. */
const char *key_line_split(uint8_t *line, size_t len, struct key_line *ret);
/* The same for a key that is known to be URL-encoded, which it decodes. */
const char *key_line_parse(uint8_t *line, size_t len, struct key_line *ret);
/* Appends the URL-decoded key, with `plus` for each '+'. False: a '%' is not followed by two hex digits. */
bool key_line_decode(struct slice key, uint8_t plus, struct enc *out);

#endif
