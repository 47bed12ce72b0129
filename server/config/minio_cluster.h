/*
 * minio_cluster - http://node{1...4}/disk{1...2} is a whole cluster to MinIO, started by the same command on each machine. Cairn has
 * processes for that, with tokens: here is what to type on each machine, with the names filled in.
 */
#ifndef SERVER_CONFIG_MINIO_CLUSTER_H
#define SERVER_CONFIG_MINIO_CLUSTER_H

#include "server/config/server_options.h"

#include <stdio.h>

/* The commands, as a text for a shell; nothing where no DIR of the options is a URL. Looks no name up. */
void minio_cluster_print(const struct server_options *options, FILE *out);

#endif
