/*
 * kms - the key service of a process that has the secret of the cluster.
 *
 * It is found as server->store.keys (gateway/keys/key_service.h). Thread: main, but for the metrics.
 */
#ifndef KMS_KMS_H
#define KMS_KMS_H

struct enc;
struct server;

/* Asks nobody: a process starts without its metadata and its key services. All others are fine without it. */
void kms_start(struct server *server);
/* The process stops: a key service that hangs is not waited for. */
void kms_hurry(struct server *server);
/* Nobody asks any more, admin_jobs has ended, and the metadata are still there. */
void kms_stop(struct server *server);

void kms_metrics_write(const struct server *server, struct enc *out);

#endif
