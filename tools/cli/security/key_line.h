/*
 * key_line - one line of a list of keys, as inventories, reports and the manifests of S3's batch operations have them.
 *
 *     bucket,key[,version id[,whatever]]      each field may stand in quotes; the key is URL-encoded, with + for a space
 *
 * Pure; thread: any.
 */
#ifndef TOOLS_CLI_SECURITY_KEY_LINE_H
#define TOOLS_CLI_SECURITY_KEY_LINE_H

#include "common/base/slice.h"

struct key_line {
    struct slice bucket, key, version; /* version empty: none */
};

/* Without its end, and without a byte order mark. */
struct slice key_line_bare(struct slice line, bool is_first);
/* Decodes a bare line in place. NULL, or what is wrong with it. */
const char *key_line_parse(uint8_t *line, size_t len, struct key_line *ret);

#endif
