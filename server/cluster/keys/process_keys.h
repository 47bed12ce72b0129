/*
 * process_keys - the credentials in the --data of a voter or a gateway.
 *
 * | they rest                       | of                                                                 | opened by                   |
 * | under --master-key-file         | a voter that is given one                                          | that                        |
 * | under the cluster secret itself | a gateway; a voter, once the voters share the key (voter_shares.h) | a voter, or enough shares   |
 * | in clear                        | any other voter; all, while the level is below MASTER_KEY_LEVEL    |                             |
 *
 * The file is replaced whole, so that a crash leaves the one way or the other. Thread: as key_keeper.h.
 */
#ifndef SERVER_CLUSTER_KEYS_PROCESS_KEYS_H
#define SERVER_CLUSTER_KEYS_PROCESS_KEYS_H

#include "common/secrets/credentials.h"

struct server;

/* `cairn cluster init`: writes server->credentials. */
MUST_CHECK enum errc process_keys_make(struct server *server, struct error *e);
/* The file that a process gets which joins. Any thread. */
size_t process_keys_print(struct server *server, char text[TEXT_FILE_BYTES_MAX]);
/* Before anybody is asked: server->credentials, unless it takes the voters. */
MUST_CHECK enum errc process_keys_read(struct server *server, struct error *e);
/* A step of the start, once a voter leads: server->credentials stand, after a wait if need be; and are kept as they should from now on. */
MUST_CHECK enum errc process_keys_start(struct server *server, struct error *e);
void process_keys_stop(struct server *server); /* waits */
/* On admin_jobs: now, what is otherwise done every two seconds. */
void process_keys_follow(struct server *server);
/* On admin_jobs: a voter's own file under another key of its key service. */
MUST_CHECK enum errc process_keys_rotate(struct server *server, struct error *e);

#endif
