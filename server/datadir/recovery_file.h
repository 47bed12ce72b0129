/*
 * recovery_file - the secrets that a restore needs in addition to a backup: the credentials and, for a cluster, its certificate authority.
 *
 * It is the text of credentials.h with two more lines, so whatever reads the one reads the other. Bytes: docs/formats/data-dir.md.
 * Thread: any; files block.
 */
#ifndef SERVER_DATADIR_RECOVERY_FILE_H
#define SERVER_DATADIR_RECOVERY_FILE_H

#include "common/base/codec.h"
#include "common/secrets/credentials.h"

#define RECOVERY_PEM_BYTES_MAX 3072

/* Whoever holds one wipes it. */
struct recovery_file {
    struct credentials credentials;
    char ca_pem[RECOVERY_PEM_BYTES_MAX]; /* both are empty for `cairn server`, and in a file from before level 11 */
    char ca_key_pem[RECOVERY_PEM_BYTES_MAX];
};

/* Adds the certificate authority of a voter's --data. NOT_FOUND: the folder is no voter's. A failure adds nothing. */
MUST_CHECK enum errc recovery_file_authority_read(struct env *env, const char *data, struct recovery_file *file, struct error *e);
size_t recovery_file_print(const struct recovery_file *in, char text[TEXT_FILE_BYTES_MAX]);
/* INVALID, with `name` in the message: it is damaged, or no recovery file. */
MUST_CHECK enum errc recovery_file_parse(const char *text, const char *name, struct recovery_file *ret, struct error *e);
MUST_CHECK enum errc recovery_file_load(const char *path, struct recovery_file *ret, struct error *e);
MUST_CHECK enum errc recovery_file_create(const char *path, const struct recovery_file *in, struct error *e);
/* The credentials alone, whatever the state of the certificate authority in the file. */
MUST_CHECK enum errc recovery_file_read(const char *path, struct credentials *ret, struct error *e);

/* The admin port may have no TLS, so the file travels encrypted under the root secret key. Gives hexadecimal digits. */
char *recovery_file_wrap(struct env *env, const struct recovery_file *in);
MUST_CHECK enum errc recovery_file_unwrap(const char *hex, const char *secret_key, struct recovery_file *ret, struct error *e);
/* Like recovery_file_authority_read(), from texts. */
MUST_CHECK enum errc recovery_file_authority_set(struct recovery_file *file, const char *ca_pem, const char *ca_key_pem, struct error *e);
/* Takes CA certificates that are genuine, and of a later step of a rotation. */
void recovery_file_authority_follow(struct recovery_file *file, struct slice ca_pem);

#endif
