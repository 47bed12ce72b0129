/* backup_view - the continuous metadata backup in the status and the metrics. Thread: any. */
#ifndef SERVER_METRICS_BACKUP_VIEW_H
#define SERVER_METRICS_BACKUP_VIEW_H

#include "common/base/codec.h"

#include <jansson.h>

struct error;
struct server;

/* Gives; JSON's null for a single server, and for a cluster that is not upgraded yet. */
json_t *backup_view_json(struct server *server);
json_t *backup_view_remote_json(struct server *server); /* null without a schedule. Blocks */
void backup_view_write(struct server *server, struct enc *out);
/* What remains to be done after a restore. Gives; NULL: the metadata does not answer. Blocks. */
json_t *backup_view_restore_json(struct server *server, struct error *e);

#endif
