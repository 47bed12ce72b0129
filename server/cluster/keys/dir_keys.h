/*
 * dir_keys - the credentials of `cairn server`, sealed in every DIR; the master key in shares over them, or in a key file.
 *
 * How many shares open it, and when new ones are made: docs/reference/secure.md. Thread: as key_keeper.h. All of it blocks.
 */
#ifndef SERVER_CLUSTER_KEYS_DIR_KEYS_H
#define SERVER_CLUSTER_KEYS_DIR_KEYS_H

#include "common/base/error.h"

#include <stdbool.h>

struct server;

/* Of `count` DIRs, `here` of which take a share: how many open the key. */
unsigned dir_keys_threshold(unsigned k, unsigned m, unsigned count, unsigned here);

/* A first start: into every DIR, none of which has a superblock yet. */
MUST_CHECK enum errc dir_keys_make(struct server *server, struct error *e);
/* server->credentials, from the DIRs that are known. Writes nothing. */
MUST_CHECK enum errc dir_keys_open(struct server *server, struct error *e);
/* Does the newest state of the metadata name a DIR that is not here? Needs no open voter. */
bool dir_keys_miss_dirs(const struct server *server);
/* After a change of the map's disks or codes, and at the start. Fails where there is no map; what cannot be written is logged. */
MUST_CHECK enum errc dir_keys_settle(struct server *server, struct error *e);
/* Reads every share again, and mends what is damaged or was not written. Needs no metadata. */
void dir_keys_check(struct server *server);
bool dir_keys_are_due(const struct server *server); /* for that; any thread */
/* Checks if it is due, or DIRs have gone or come back since. */
void dir_keys_follow(struct server *server);
/* Another master key, now. CONFLICT: that cannot be, and the text says why. */
MUST_CHECK enum errc dir_keys_rotate(struct server *server, struct error *e);

#endif
