/* server_observe - what /metrics and the status say about this process. */
#ifndef SERVER_METRICS_SERVER_OBSERVE_H
#define SERVER_METRICS_SERVER_OBSERVE_H

#include "common/base/codec.h"
#include "common/cluster/layout.h"

#include <jansson.h>

struct server;

/* Why a new object of an ordinary bucket could not be stored, or NULL. On voters, from any thread. */
const char *server_writes_refused(struct server *server, struct layout_class standard);
/* for_root: the caller has proved the root keys, and is told names. */
void server_metrics_write(struct server *server, bool for_root, struct enc *text);
json_t *server_mirrors_json(struct server *server);

#endif
