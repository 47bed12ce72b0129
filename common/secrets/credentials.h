/*
 * credentials - the root keys and the cluster secret, and their text; sealed_credentials.h keeps it on disks.
 *
 * The text ends with a CRC32C of what stands before it, and carries a generation: a rotation writes
 * generation + 1 to every DIR, and the highest good generation among the DIRs wins at the next start, so a
 * crash half-way leaves the old keys or the new ones, never none. Nothing here is ever logged.
 * Bytes: docs/formats/data-dir.md.
 */
#ifndef COMMON_SECRETS_CREDENTIALS_H
#define COMMON_SECRETS_CREDENTIALS_H

#include "common/base/env.h"
#include "common/base/id.h"
#include "common/secrets/text_file.h"

#define ACCESS_KEY_BYTES_MIN 3
#define ACCESS_KEY_BYTES_MAX 128
#define SECRET_KEY_BYTES_MIN 8
#define SECRET_KEY_BYTES_MAX 128
#define CLUSTER_SECRET_BYTES 32

#define CREDENTIALS_COMMENT "# Root credentials of this Cairn data set: whoever reads this file owns the data.\n" /* under the checksum */

struct credentials {
    struct cluster_id cluster;
    uint64_t generation; /* 1 at the first start */
    char access_key[ACCESS_KEY_BYTES_MAX + 1];
    char secret_key[SECRET_KEY_BYTES_MAX + 1];
    uint8_t cluster_secret[CLUSTER_SECRET_BYTES]; /* keys of version ids and list tokens derive from it */
};

#define CREDENTIALS_ID_BYTES 20
#define CREDENTIALS_SECRET_BYTES 40
/* The prefix (AKIA: an access key) and random A-Z2-7 behind it, as AWS makes them; and a secret key. */
void credentials_id_make(struct env *env, const char *prefix, char ret_id[CREDENTIALS_ID_BYTES + 1]);
void credentials_id_make_sized(struct env *env, const char *prefix, size_t id_bytes, char *ret_id); /* and a NUL */
void credentials_secret_make(struct env *env, char ret_secret[CREDENTIALS_SECRET_BYTES + 1]);

/* New random keys and secret, generation 1. */
void credentials_generate(struct env *env, struct cluster_id cluster, struct credentials *ret);

/* Characters and lengths that keys may have: printable ASCII without spaces, and no '/' in an access key. */
MUST_CHECK enum errc credentials_check(const char *access_key, const char *secret_key, struct error *e);

/* The text, with its CRC; and back. `name` is for messages. The caller wipes the text. */
size_t credentials_print(const struct credentials *in, char text[TEXT_FILE_BYTES_MAX]);
MUST_CHECK enum errc credentials_parse(const char *text, const char *name, struct credentials *ret, struct error *e);

/* A key of the cluster for one purpose. */
void credentials_derive(const struct credentials *credentials, const char *purpose, uint8_t *ret_key, size_t len);

#endif
