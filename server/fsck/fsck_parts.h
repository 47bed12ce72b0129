/* fsck_parts - the inside of fsck, shared by fsck*.c only. */
#ifndef SERVER_FSCK_FSCK_PARTS_H
#define SERVER_FSCK_FSCK_PARTS_H

#include "common/base/env.h"
#include "common/messages/metadata_messages.h"
#include "common/rpc/rpc.h"
#include "features/service/meta_call.h"
#include "server/cluster/placement_judge.h"
#include "server/fsck/fsck.h"

#include <pthread.h>
#include <stdatomic.h>

#define FSCK_FINDINGS_MAX 1000 /* kept with their text; more are counted, but for disks */

enum fsck_state { FSCK_NONE, FSCK_RUNNING, FSCK_DONE, FSCK_FAILED };

enum fsck_scope {
    FSCK_ALL_HERE,
    FSCK_WITH_FOLLOWER, /* which audits the metadata */
    FSCK_AUDIT_ONLY,    /* that follower's part */
};

struct fsck {
    struct server *server;
    struct executor *executor;     /* one thread */
    struct task task, begin_task, scrub_task;
    atomic_bool is_scrub_queued;
    struct timer timer;            /* of the runs that nobody asks for */
    struct fsck *for_leader;       /* kept apart, so that an audit alone never passes for a whole run; NULL until one is asked for */
    unsigned next_follower;
    struct node_id suspect_follower; /* the last audit of its copy had findings; zero: none */
    bool suspects_own_copy;          /* likewise */
    atomic_bool cancel;
    _Atomic uint64_t done, total;  /* of the phase */
    _Atomic uint64_t shards, open_session_shards, gc_shards, bundles;
    pthread_mutex_t lock;          /* of what follows */
    pthread_cond_t wake;           /* cancel was set */
    enum fsck_state state;
    enum fsck_scope scope;
    bool reads_tiers;
    uint64_t run;                  /* counts from 1 */
    uint64_t started_ms, ended_ms;
    const char *phase;
    json_t *findings, *by_kind, *checked;
    uint64_t finding_count;
    struct error error;
    uint64_t checked_ns;           /* when the last complete run ended; 0: there was none */
    uint64_t checked_findings;
};

struct fsck_disk {
    struct disk_id id;
    struct rpc_channel *channel;
    bool up;
    char name[ID_HEX_BYTES];
};

enum fsck_doubt_kind {
    DOUBT_ABSENT,  /* the record says that the shard is on the disk, the disk does not have it */
    DOUBT_STRAY,   /* the disk has it, the record says that it stands elsewhere */
    DOUBT_ORPHAN,  /* the disk has it, there is no record */
    DOUBT_FORGOTTEN, /* likewise, and no row of its session: only a rebuild leaves such */
};

/* What looked wrong once. */
struct fsck_doubt {
    uint8_t kind, index;
    bool silent;                   /* the disk did not answer when it was last looked at */
    uint16_t disk;                 /* of fsck_walk.disks */
    struct extent_id extent;
};

/* The map as one answer had it, with memory of its own. */
struct fsck_map {
    struct meta_call call;
    struct meta_cluster_reply reply; /* borrows from the call */
};

struct fsck_walk {
    struct fsck *fsck;
    struct server *server;
    struct fsck_map map;
    struct placement_judge judge;
    struct fsck_disk *disks;
    unsigned disk_count;
    uint32_t *disk_numbers;        /* for each disk of the map that is not removed, its index in `disks` */
    uint64_t *open_sessions;       /* ascending */
    unsigned open_count;
    uint64_t *closed_sessions;     /* ascending */
    size_t closed_count, closed_capacity;
    uint64_t session_max;          /* a higher one was opened since */
    bool keeps_forgotten;          /* after a recovery, forgotten sessions count as open until the operator decides */
    struct fsck_doubt *doubts;
    unsigned doubt_count;
    uint64_t *up;                  /* of each group of the map: which of its disks serve, as bits */
    struct extent_id *lost;        /* extents that cannot be read; ascending */
    size_t lost_count;
    struct error *e;
};

#define FSCK_OBJECT_UNREADABLE "object_unreadable"
#define FSCK_LOST_MAX          (1u << 16) /* extents on the disks, or in one tier, whose objects a run names */
#define FSCK_DOUBTS_MAX 4096
#define FSCK_CALL_NS UINT64_C(60000000000)

/* kind: as in server/admin/openapi/verify.yaml */
void fsck_found(struct fsck *fsck, const char *kind, const char *text);
void fsck_phase(struct fsck *fsck, const char *phase); /* begins */
/* Waits, less if the run is stopped. */
void fsck_pause(struct fsck *fsck, unsigned seconds);
bool fsck_stopped(struct fsck *fsck);

/* fsck_follower.c: the first phase. False if no follower has done it. */
bool fsck_follower_audit(struct fsck *fsck);

/* fsck_shards.c: the second phase */
MUST_CHECK enum errc fsck_shards(struct fsck *fsck, struct error *e);
MUST_CHECK enum errc fsck_map_get(struct fsck_walk *walk, struct fsck_map *ret_map);
void fsck_map_free(struct fsck_map *map);
/* Does the record say that the shard is on this disk? */
bool fsck_expects(const struct meta_cluster_reply *map, const struct extent *extent, unsigned index, struct disk_id disk);
const struct meta_group *fsck_group(const struct meta_cluster_reply *map, uint32_t id);

/* fsck_objects.c: the third phase */
void fsck_lost_begin(struct fsck_walk *walk);
void fsck_lost_free(struct fsck_walk *walk);
void fsck_lost_look(struct fsck_walk *walk, const struct extent *extent); /* of each extent, in the order of ids */
MUST_CHECK enum errc fsck_objects(struct fsck_walk *walk);
MUST_CHECK enum errc fsck_tiered_objects(struct fsck_walk *walk, const struct extent_id *ascending, size_t count);

/* fsck_tiers.c: the fourth phase */
MUST_CHECK enum errc fsck_tiers(struct fsck_walk *walk);

/* fsck_recheck.c */
MUST_CHECK enum errc fsck_record_get(struct fsck_walk *walk, struct extent_id id, struct extent *ret_extent, bool *ret_there);
void fsck_disk_silent(struct fsck_walk *walk, unsigned disk); /* reported once */
/* Looks at every doubt again, reports those that stand, and forgets all. */
MUST_CHECK enum errc fsck_recheck(struct fsck_walk *walk);

#endif
