/*
 * sealed_credentials - the file `credentials` as it lies on a disk: in clear (format 1), or sealed under master keys (format 2).
 *
 * There is a seal for each master key, and more than one only while the key changes. Bytes: docs/formats/data-dir.md.
 * Thread: any; files block. Whoever holds one wipes it.
 */
#ifndef COMMON_SECRETS_SEALED_CREDENTIALS_H
#define COMMON_SECRETS_SEALED_CREDENTIALS_H

#include "common/secrets/master_key.h"
#include "common/secrets/secret_share.h"

#define CREDENTIALS_NAME "credentials"
#define SEALS_MAX 4
#define SEAL_BOX_BYTES_MAX 768
#define SEAL_THRESHOLD_MAX 64

struct seal {
    enum master_key_kind kind;
    uint8_t key_id[MASTER_KEY_ID_BYTES];
    uint8_t box[SEAL_BOX_BYTES_MAX];    /* the text of format 1 */
    size_t box_len;
    unsigned threshold;                 /* SHARES, like the next two */
    unsigned dealt;                     /* the highest x that anybody was given */
    struct secret_share share;
    char place[MASTER_KEY_PLACE_BYTES]; /* FILE, SERVICE */
};

/* All zeros: there is nothing. */
struct sealed_credentials {
    struct cluster_id cluster;
    bool is_clear;
    struct credentials clear;
    unsigned seal_count;
    struct seal seals[SEALS_MAX];
};

/* A seal without a share. */
void seal_close(struct env *env, const struct master_key *key, const struct credentials *credentials, struct seal *ret);
bool seal_open(const struct seal *seal, const struct master_key *key, struct credentials *ret);

/* Of one that is not clear. The caller wipes the text. */
size_t sealed_credentials_print(const struct sealed_credentials *in, char text[TEXT_FILE_BYTES_MAX]);
/* `name` is for messages. CORRUPT: it does not hold together. FORMAT: from a newer program. After an error *ret holds nothing. */
MUST_CHECK enum errc sealed_credentials_parse(const char *text, const char *name, struct sealed_credentials *ret, struct error *e);
/* The same, and NOT_FOUND. */
MUST_CHECK enum errc sealed_credentials_read(struct env *env, const char *dir, const char *name, struct sealed_credentials *ret,
                                             struct error *e);
/* Durable when it returns. The bytes of the file that it replaces are then overwritten, unless that has another name too. */
MUST_CHECK enum errc sealed_credentials_write(struct env *env, const char *dir, const char *name, const struct sealed_credentials *in,
                                              struct error *e);
/* The same for any other secret. */
MUST_CHECK enum errc secret_file_replace(struct env *env, const char *dir, const char *name, struct slice bytes, struct error *e);

#endif
