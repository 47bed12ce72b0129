/*
 * remote_tiers - the tier_io of a real process: it finds each tier's remote, and runs the calls on threads.
 *
 * Each tier gets its own threads with its first call, half of them for clients, so a remote that hangs delays only its own calls.
 */
#ifndef FEATURES_TIERING_REMOTE_TIERS_H
#define FEATURES_TIERING_REMOTE_TIERS_H

#include "gateway/data/tier_io.h"

struct service_context;

struct tier_io *remote_tiers_create(struct service_context *process, struct cluster_id cluster);
void remote_tiers_metrics_write(struct tier_io *io, struct enc *text);

/* The steps of a shutdown. Each accepts NULL. */
void remote_tiers_stop(struct tier_io *io);    /* calls end with CANCELED within a second, and new ones at once */
void remote_tiers_join(struct tier_io *io);    /* waits for the threads, while the metadata client still works */
void remote_tiers_destroy(struct tier_io *io); /* every `done` has run */

#endif
