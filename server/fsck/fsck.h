/*
 * fsck - `cairn fsck`: proves, while requests are served, that metadata and disks say the same.
 *
 * On a thread of its own: the audit of the state machine (metadata/machine/machine_audit.h), then every extent against the shards on
 * the disks, in both directions, then the names of the objects whose extents cannot be read. What looks wrong is looked at again
 * before it is reported: an extent's record is read before and after the disk was asked, and counts only if its epoch and the map
 * did not change, so writes, deletes and repair under way are no findings. Nothing is deleted; a shard that is absent is reported
 * to repair, as a read would.
 * One run at a time; its result is kept until the next one begins or the process ends. The voter that leads begins one by itself
 * every `--fsck-every`, has a follower do its audit if it can, and logs what comes out.
 * Thread: fsck_answer and fsck_start from any thread; create and destroy by the main thread.
 */
#ifndef SERVER_FSCK_FSCK_H
#define SERVER_FSCK_FSCK_H

#include "common/base/error.h"

#include <jansson.h>

struct server;
struct fsck;

struct fsck *fsck_create(struct server *server);
/* Stops a run and waits for it. NULL is fine. Before the services that it asks end. */
void fsck_destroy(struct fsck *fsck);
/* Begins a run; false: one is under way. Without reads_tiers, the bundles at remotes are only listed. */
bool fsck_start(struct fsck *fsck, bool reads_tiers);
/* Runs tier_scrub.h on fsck's thread, as soon as that is free. Any thread. */
void fsck_scrub_tiers(struct fsck *fsck);
/* Of the last complete run of this process: its age and what it found. False: there was none. Any thread. */
bool fsck_last(struct fsck *fsck, uint64_t *ret_age_s, uint64_t *ret_findings);
/* Names: server/admin/openapi/verify.yaml. Gives. */
json_t *fsck_answer(struct fsck *fsck);

#define FSCK_SURVEY_TOPIC "fsck"
/* On a follower, and on the thread `survey`: the state of the audit that it does for the leader, which begins one with `begins`. Gives. */
json_t *fsck_leader_answer(struct fsck *fsck, bool begins);

#endif
