/*
 * kms - the key service of a process that has the secret of the cluster.
 *
 * Thread: main.
 */
#ifndef SERVER_KMS_KMS_H
#define SERVER_KMS_KMS_H

struct server;

/* Asks nobody: a process starts without its metadata and its key services. */
void kms_start(struct server *server);
/* Nobody asks any more, and the metadata are still there. Fine without a start. */
void kms_stop(struct server *server);

#endif
