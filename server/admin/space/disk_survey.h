/* disk_survey - asks all storage nodes what their disks and file systems hold. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_DISK_SURVEY_H
#define SERVER_ADMIN_SPACE_DISK_SURVEY_H

#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"
#include "server/admin/live/survey.h"
#include "server/cluster/disks/disk_reports.h"

struct surveyed_filesystem {
    uint8_t id[ID_BYTES];
    unsigned disk_count;
    uint64_t size_bytes, used_bytes; /* as df shows them */
    uint64_t free_bytes;             /* for new shards, so without the reserves */
    uint64_t system_reserve_bytes;   /* unused, but kept from Cairn by the file system */
    uint64_t database_bytes, segment_bytes;
    uint64_t live_bytes; /* in those segments */
};

struct surveyed_disk {
    struct disk_id id;
    uint8_t filesystem[ID_BYTES];
    uint64_t shard_count;
    uint64_t live_bytes, dead_bytes, open_bytes; /* of its segment files; the last are allocated and not counted by the disk yet */
};

struct disk_survey {
    struct id_table disks, filesystems;
    json_t *limits;         /* of the type SpaceLimit */
    unsigned missing_count; /* disks of the map that are offline or did not answer */
};

/* What the disks last reported, without measuring them. Free the result also after an error. */
MUST_CHECK enum errc disk_survey_reports(struct server *server, struct disk_reports *ret, struct error *e);
/* It fails, with an empty result, if a single server cannot measure. In a cluster, the disks of such a node count as missing. */
MUST_CHECK enum errc disk_survey_take(struct server *server, const struct meta_cluster_reply *map, struct disk_survey *ret,
                                      struct error *e);
void disk_survey_free(struct disk_survey *survey);

/* The data directory of a voter, which may be on the file system of a disk. */
extern const struct survey_topic voter_space_topic;

#endif
