/*
 * salvage - `cairn metadata salvage`: after a rebuild, what the shards still say of objects that are newer than the backup.
 *
 * A shard's header says whose it is, and the last extent of an object carries the record that was then committed
 * (docs/formats/segment.md). So: all shards of forgotten sessions are listed and asked for both; an object whose extents are all
 * there with k shards each is committed again (OBJECT_ADOPT), in the order of the times of the lost commits, never over
 * something newer: in a bucket with versions below that (VERSION_ADOPT). Each is one command: a run that ends halfway is run
 * again, and finds the rest.
 * Small objects share extents (upkeep/packer.h), which say themselves what stands in them: one that the backup knows in an
 * extent that was emptied and freed since gets its bytes back (OBJECTS_UNPACK), one that it does not know is committed with them.
 * A version that went to another class gets its new extents (VERSION_MOVE). For remote classes, see salvage_bundles.h.
 * With `discard` what then is left belongs to nobody, and the sweep frees it (SESSION_SETTLE): never while a disk is away.
 *
 * One run at a time; its result is kept until the next one begins or the process ends.
 * Thread: salvage_start and salvage_answer from any thread; create and destroy by the main thread.
 */
#ifndef SERVER_RECOVERY_SALVAGE_SALVAGE_H
#define SERVER_RECOVERY_SALVAGE_SALVAGE_H

#include "common/base/error.h"

#include <jansson.h>
#include <stdbool.h>

struct meta_cluster_reply;
struct server;
struct salvage;

struct salvage_options {
    bool partial; /* also with disks away, whose shards then count as missing */
    bool discard;
    bool existing_only; /* adopts no object: shards cannot tell an acknowledged PUT from one that failed */
};

struct salvage *salvage_create(struct server *server);
/* Stops a run and waits for it. NULL is fine. Before the services that it asks end. */
void salvage_destroy(struct salvage *salvage);
/* Begins a run; false: one is under way. */
bool salvage_start(struct salvage *salvage, struct salvage_options options);
/* The leader calls it regularly, on topology_jobs. It starts the run that follows `cairn metadata recover`. */
void salvage_start_if_due(struct salvage *salvage, const struct meta_cluster_reply *map);
/* Names: server/admin/openapi/backup.yaml. Gives. */
json_t *salvage_answer(struct salvage *salvage);

#endif
