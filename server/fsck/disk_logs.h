/*
 * disk_logs - how far each disk's log was, so that one that lacks what the records have on it is noticed.
 *
 * A directory restored from a snapshot, or a disk that lost what it had called synced, is whole as far as it can tell itself. So the
 * voter that leads keeps in the metadata what disks say of their logs (node_log_view). Where one begins behind what it had said, or
 * has damage in its log whose shards cannot be named, a fsck begins at once, again and again until no shard is absent: each absent
 * one is reported to repair.
 * Bytes: docs/formats/metadata.md, setting "disk_logs". A disk that lost less than its last ten seconds may pass
 * unnoticed where the voters restarted too: the daily fsck finds that. With 1,024 nodes it is half a minute.
 * Thread: admin_jobs, but where it is said.
 */
#ifndef SERVER_FSCK_DISK_LOGS_H
#define SERVER_FSCK_DISK_LOGS_H

#include "common/base/id.h"

#include <jansson.h>
#include <stdbool.h>

struct server;
struct disk_logs;

struct disk_logs *disk_logs_create(struct server *server);
void disk_logs_destroy(struct disk_logs *logs); /* NULL is fine; after admin_jobs */
/* Posts a look to admin_jobs, unless one is under way. On `completions` of a voter, every few seconds. */
void disk_logs_kick(struct server *server);
/* Disks of which it is not known yet what they lack; `disk`: that one only. On admin_jobs. */
unsigned disk_logs_doubts(const struct disk_logs *logs, const struct disk_id *disk);
/* Looks after which the metadata held everything that the disks had reported. Any thread; NULL is fine. */
uint64_t disk_logs_checks(const struct disk_logs *logs);
/* What the disks of this process say: {"disks": [{"id", "opened_ms", "found", "written", "damage_unnamed"}]}. Any thread. */
json_t *disk_logs_own(struct server *server);

#endif
