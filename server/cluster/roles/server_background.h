/*
 * server_background - the work nobody waits for: freeing what was deleted, sweeping what sessions left behind,
 * marking and rebuilding what is missing. Each worker is gateway/data's; this file starts, feeds and stops them.
 * Thread: the `server` executor.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_BACKGROUND_H
#define SERVER_CLUSTER_ROLES_SERVER_BACKGROUND_H

#include "common/base/error.h"
#include "common/base/id.h"
#include "server/cluster/roles/server_poll.h"
#include "server/cluster/upkeep_setting.h"
#include "upkeep/repair_walk.h"

#include <stdint.h>

struct server;
struct server_background;

struct background_progress {
    uint64_t rebuilt_extents, rebuilt_bytes, failed_extents;
    double extents_per_second; /* of the repair under way; 0: none */
    uint64_t freed_extents;
    uint64_t swept_shards;     /* orphans */
    uint64_t packed_objects, unpacked_objects;
    uint64_t pack_backlog_bytes;
    bool pack_overflows;
    uint64_t repair_checks, bundle_sweeps;
    bool repair_paused;
    unsigned extents_under_way;     /* rebuilt or moved */
    double moved_bytes_per_second;  /* of the moves under way; 0: none */
    double moved_bytes_per_second_seen; /* of the last moves since the start; 0: there were none */
    struct repair_walk_counts walk; /* of shards that stand where they should not */
};

/* After the session is open; from the main thread. */
struct server_background *background_start(struct server *server, void (*on_disks_told)(struct server *server));
/* A disk's state changed: its extents are marked (lost) or checked (back). From any thread. */
void background_disk_changed(struct server_background *background, struct disk_id disk, bool usable);
/* Repair looks at once. From any thread. */
void background_look(struct server_background *background);
/* A disk is back that did not hear what was freed meanwhile: leftovers are looked for anew, of all sessions. From any thread; NULL
 * is fine. */
void background_sweep_again(struct server_background *background);
/* Likewise for the session of this extent, which fsck has found to be an orphan. */
void background_sweep_revisit(struct server_background *background, struct extent_id orphan);
/* What operators have said of it. From any thread. */
void background_upkeep(struct server_background *background, struct upkeep_setting upkeep);
/* A shard is absent, or does not match its checksums: it is marked missing and rebuilt. False: too many wait, say it again. From
 * any thread. */
bool background_shard_corrupt(struct server_background *background, struct disk_id disk, struct extent_id extent,
                              uint8_t index);
/* What disks and metadata answered last. From any thread; NULL: nothing yet. */
void background_view(struct server_background *background, struct server_poll_view *ret_view);
void background_progress(struct server_background *background, struct background_progress *ret_progress);
/* REPAIR_ASK and REPAIR_REPORT, on a voter of a cluster. From any thread; NULL refuses. */
void background_crew_call(struct server_background *background, struct rpc_call *call);
/* Who carries the bytes of repairs and moves; returns how many, none in `cairn server`. From a thread that may wait. */
unsigned background_crew(struct server_background *background, struct repair_crew_worker **ret_workers); /* the caller frees them */
/* No more work is given to other processes. From the main thread; NULL is fine. */
void background_dismiss(struct server_background *background);
/* Stops the workers and waits for calls under way; from the main thread. NULL is fine. */
void background_stop(struct server_background *background);
/* NULL except in a cluster's voter. */
struct backup_keeper *background_backup(struct server_background *background);
struct remote_keeper *background_remote_backup(struct server_background *background);

#endif
