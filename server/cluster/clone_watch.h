/*
 * clone_watch - the leader finds out which of two running processes with one id is the copy, and where it runs.
 *
 * Each voter keeps to the process that it heard first (cluster_hearing.h), which may be the copy. The original is the storage node that
 * others reach at its advertised address, so the leader calls there. It also asks the other voters whom they refuse, because a copy of the
 * leader's machine takes the leader's name for its own, and never reaches it.
 * Thread: one of its own; the functions may be called from any.
 */
#ifndef SERVER_CLUSTER_CLONE_WATCH_H
#define SERVER_CLUSTER_CLONE_WATCH_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

#define CLONE_SURVEY_TOPIC "contested-ids"

struct clone_watch;
struct server;

MUST_CHECK enum errc clone_watch_start(struct server *server, struct error *e);
void clone_watch_stop(struct clone_watch *watch); /* Waits. NULL is fine, as for the next. */
void clone_watch_free(struct clone_watch *watch);
/* A voter's answer to the survey: [{"id", "origin", "started_ms"}] of the running processes whose id is contested. Gives. */
json_t *clone_watch_claims_json(struct server *server);
/* For the status: [{"name", "address"}] of the copies that are running. Gives. */
json_t *clone_watch_clones_json(struct server *server, const struct meta_cluster_reply *map);

#endif
