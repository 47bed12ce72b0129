/*
 * environment - variables of this process, some of which may lie in files: secrets, and all that MINIO_CONFIG_ENV_FILE holds.
 *
 * Thread: main, before there are others: environment_load() changes what getenv() finds.
 */
#ifndef SERVER_CONFIG_ENVIRONMENT_H
#define SERVER_CONFIG_ENVIRONMENT_H

#include "common/base/error.h"
#include "common/secrets/credentials.h"

#include <stdbool.h>

/*
 * Takes the lines NAME=VALUE of the file that MINIO_CONFIG_ENV_FILE names, where NAME begins with MINIO_ or CAIRN_: they count more than
 * what the process was given. `export ` before them, quotes around values, empty lines and comments (#) are as in a shell. INVALID: the
 * file has a line of another form. UNAVAILABLE: it cannot be read.
 */
MUST_CHECK enum errc environment_load(struct error *e);

/*
 * The variable's value, or else the one line of the file that NAME_FILE names: a path, or a name in /run/secrets. Gives *ret_text, to be
 * freed with mem_wipe and mem_free; NULL: neither is there, or it is empty. UNAVAILABLE: the file is missing or holds no such line.
 */
MUST_CHECK enum errc environment_secret(const char *name, char **ret_text, struct error *e);
/* The same of a file with any number of lines: all of it. */
MUST_CHECK enum errc environment_secrets(const char *name, char **ret_text, struct error *e);
/* Would that find something? */
bool environment_has(const char *name);

/* A pair of variables that has root keys. */
struct environment_keys {
    char *access_key, *secret_key;                 /* NULL: none are given */
    const char *access_key_name, *secret_key_name; /* of the variables that they come from */
};
/*
 * Cairn's own pair wins over MinIO's, and another one that says something else is named in the log. INVALID: one without the other.
 * Gives what environment_keys_free() takes.
 */
MUST_CHECK enum errc environment_keys_read(struct environment_keys *ret_keys, struct error *e);
void environment_keys_free(struct environment_keys *keys);
/* Are the root keys somebody's choice, so that nobody has to be told them? */
bool environment_has_keys(void);
/* ... under their MinIO names? */
bool environment_keys_are_minios(void);

/* Keys that the environment has, into `credentials`: taken at the first start, rotated to later. INVALID: one without the other. */
MUST_CHECK enum errc credentials_from_environment(struct credentials *credentials, bool *ret_changed, struct error *e);

/* The path that the value of a _FILE variable means: a bare name may be in /run/secrets. The caller frees it. */
char *environment_secret_path(const char *file);

#endif
