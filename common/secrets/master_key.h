/*
 * master_key - the key that seals the credentials, its id, and the file that an operator may keep it in.
 *
 * Bytes: docs/formats/data-dir.md. Thread: any; files block. Whoever holds one wipes it.
 */
#ifndef COMMON_SECRETS_MASTER_KEY_H
#define COMMON_SECRETS_MASTER_KEY_H

#include "common/secrets/credentials.h"

#define MASTER_KEY_BYTES 32
#define MASTER_KEY_ID_BYTES 8
#define MASTER_KEY_ID_TEXT_BYTES (2 * MASTER_KEY_ID_BYTES + 1)
#define MASTER_KEY_PLACE_BYTES 256

enum master_key_kind {
    MASTER_KEY_SHARES,  /* rests in shares, beside what it seals */
    MASTER_KEY_FILE,    /* in a file of the operator's */
    MASTER_KEY_SERVICE, /* wrapped by a key service, beside what it seals */
    MASTER_KEY_CLUSTER, /* follows from the cluster secret, which the voters tell */
    MASTER_KEY_KIND_COUNT
};

struct master_key {
    enum master_key_kind kind;
    uint8_t bytes[MASTER_KEY_BYTES];
    uint8_t id[MASTER_KEY_ID_BYTES];    /* follows from the bytes, and tells nothing of them */
    char place[MASTER_KEY_PLACE_BYTES]; /* FILE: its path, for messages. SERVICE: the wrapped key */
};

const char *master_key_kind_name(enum master_key_kind kind);
void master_key_init(struct master_key *key, enum master_key_kind kind, const uint8_t bytes[MASTER_KEY_BYTES]);
void master_key_of_cluster(const struct credentials *credentials, struct master_key *ret);

/* NOT_FOUND: no such file. INVALID: it holds no key. */
MUST_CHECK enum errc master_key_file_read(const char *path, struct master_key *ret, struct error *e);
/* The NAME of a file that holds NAME:KEY, for mem_free(). NULL: it has none, or cannot be read. */
char *master_key_file_name(const char *path);
/* A recovery file is the credentials in clear. The proof shows that one has it, and tells nothing of it. */
void recovery_proof(const struct credentials *credentials, char ret_text[MASTER_KEY_ID_TEXT_BYTES]);
/* A file that holds a secret: durable, mode 0600, never over another one (EXISTS). */
MUST_CHECK enum errc secret_file_create(const char *path, struct slice bytes, struct error *e);

#endif
