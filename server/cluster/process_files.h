/*
 * process_files - reads and writes the certificates and private keys in the --data of a cluster's process.
 *
 * Under a supervisor, a voter's private keys are encrypted with the cluster secret. Its storage node and gateway have no directory: they
 * join at every start, so nothing is written and nothing is found. Thread: any; blocks.
 */
#ifndef SERVER_CLUSTER_PROCESS_FILES_H
#define SERVER_CLUSTER_PROCESS_FILES_H

#include "common/base/error.h"

struct process_identity;
struct server;

/* As certificate_file_read() and certificate_file_write(). */
MUST_CHECK enum errc process_file_read(const struct server *server, const char *name, char **ret_text, struct error *e);
MUST_CHECK enum errc process_file_write(const struct server *server, const char *name, const char *text, struct error *e);
/* Whether --data belongs to the voter of a machine, which only its supervisor can run. */
bool process_files_are_supervised(const struct server *server);
/* Whether a voter could start with the keys and certificates in that folder. */
bool process_files_are_intact(const struct server *server, const char *folder);
/* Does nothing in a process that keeps no files. */
MUST_CHECK enum errc process_identity_save(const struct server *server, const struct process_identity *identity, struct error *e);

#endif
