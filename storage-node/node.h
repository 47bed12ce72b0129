/*
 * node - the storage node: keeps shards on the disks of one process.
 *
 * A shard that was acknowledged survives power loss; a freed one does not come back; a byte whose checksum
 * does not hold is never handed out. The order of steps that makes it so: storage-node/README.md. Bytes on
 * the disk: docs/formats/segment.md. Placement, redundancy and repair are the business of others.
 *
 * Thread: the functions below may be called from any thread, but not at the same time as node_close().
 *         Callbacks run on config.home, never inside a call of the user.
 * Memory: the node owns everything it opens; env, kv_factory and home are borrowed until node_close() has
 *         called back.
 */
#ifndef STORAGE_NODE_NODE_H
#define STORAGE_NODE_NODE_H

#include "common/base/env.h"
#include "common/base/error.h"
#include "common/base/id.h"
#include "common/base/kv.h"
#include "common/messages/node_messages.h"
#include "common/rpc/rpc.h"

struct node;

struct node_disk_options {       /* a zero means the default */
    unsigned reserve_percent;    /* 5: kept free, so that deletes and compaction always work */
    uint64_t segment_bytes;      /* length of a segment file, once some are there: 1 to 64 MiB by the disk's size */
    uint64_t data_segment_bytes; /* the same for large shards: segment_bytes if that is given, else up to 1 GiB by the disk's size */
    uint32_t logged_bytes_max;   /* none: a shard of up to this size goes to the log even if it is opened, as repair does */
    unsigned reader_threads;     /* 2 */
    uint64_t queue_bytes_max;    /* 64 MiB waiting writes, and as much of waiting reads; above: LIMIT */
    size_t index_cache_bytes;    /* 16 MiB block cache of the index */
    size_t index_memtable_bytes; /* 4 MiB */
    size_t index_table_bytes;    /* see kv.h */
    uint64_t hang_ms;            /* 30,000: a call of the disk or its index that takes longer fences it */
    uint64_t stall_ms;           /* 15,000: after so long in one call, what waits for the disk is answered UNAVAILABLE */
    uint64_t space_wait_ms;      /* 8,000: a disk is full once it has had no room, and nothing to compact, for so long */
    unsigned segment_files_max;  /* 2,048: open files of segments that are only read; more for a second */
    uint64_t scrub_period_ms;    /* none: a pass begins this long after the previous one began, and speeds up to end within it */
    bool limits_scrub_reads;     /* a large disk gets a longer period: README.md, "Scrub" */
    bool is_hard_disk;           /* bytes are cheap and seeks are dear: README.md, "Hard disks" */
    bool buffered_only;          /* never O_DIRECT, even where the probe says that it works */
};

struct node_disk_config {
    struct disk_id id;           /* must be that of DIR's superblock */
    const char *path;            /* DIR; copied */
    struct node_disk_options options;
};

struct node_callbacks {
    /* A disk came into service (ONLINE, FULL), left it (FENCED) or was removed (ABSENT). One that is FENCED comes into service
     * again by node_disk_reopen(). `reason` is borrowed for the call; empty where there is nothing to explain. */
    void (*on_disk_state)(void *data, struct disk_id disk, enum disk_state state, const char *reason);
    /* A stored shard does not match its checksums; found by a read, by scrub or at the start. A zero extent
     * says that damage was found in the log whose shards cannot be named: compare all of the disk.
     * Returns false if too many reports wait. The scrub then repeats its own until they are accepted. */
    bool (*on_corrupt)(void *data, struct disk_id disk, struct extent_id extent, uint8_t index);
    void *data;
};

struct node_config {
    struct env *env;
    struct kv_factory *kv_factory;
    struct executor *home;       /* serial, with timers; does not block. Callbacks run here */
    struct cluster_id cluster;
    struct node_callbacks callbacks;
    unsigned disk_count;
    const struct node_disk_config *disks;
};

/*
 * Starts the node. Each disk is opened on threads of its own; on_disk_state tells the end of that: ONLINE,
 * FULL, or FENCED with the reason. Until then its calls get UNAVAILABLE.
 * Errors  INVALID an option out of range, LIMIT more than NODE_DISKS_MAX disks, EXISTS one given twice.
 */
MUST_CHECK enum errc node_open(const struct node_config *config, struct node **ret_node, struct error *e);

/* Serves the methods of RPC_SERVICE_NODE but SHARD_PERMIT; calls to a disk that is not there get UNAVAILABLE. */
struct rpc_channel *node_channel(struct node *node);
/* Reads and writes that gateways of other processes have asked for on behalf of their clients, since the start. */
uint64_t node_served(struct node *node);

MUST_CHECK enum errc node_disk_add(struct node *node, const struct node_disk_config *config, struct error *e);

/* Takes a disk out of service; what is under way ends first. on_disk_state(ABSENT) when its files are closed.
 * NOT_FOUND if it is not here. The same id may be added again after that. */
MUST_CHECK enum errc node_disk_remove(struct node *node, struct disk_id disk);

/* DISK_ABSENT for one that is not here or not open yet. */
enum disk_state node_disk_state(struct node *node, struct disk_id disk);
uint64_t node_disk_dead_bytes(struct node *node, struct disk_id disk); /* that compaction can reclaim; 0 for an unknown disk */

/* Is it out of service, and its folder gone? *ret_displaced: another disk of the cluster is there. It does not touch the disk, which
 * may hang: its own thread looks once a second. */
bool node_disk_gone(struct node *node, struct disk_id disk, bool *ret_displaced);
/* Is it fenced, with all its files closed? That takes a few seconds, or until a call that hangs has returned.
 * *ret_is_back: its folder had gone, and is there again. */
bool node_disk_is_let_go(struct node *node, struct disk_id disk, bool *ret_is_back);
/* Counts as its folder having gone, for a fenced disk that was mounted again between two looks. */
void node_disk_was_unmounted(struct node *node, struct disk_id disk);
/* Opens a disk that is back, as a restart would; on_disk_state tells the end. The caller must hold the folder's lock. It must not
 * call node_disk_remove() at the same time. */
void node_disk_reopen(struct node *node, struct disk_id disk);

/* Starts (or goes on with) scrubbing: every shard is read and checked, once in each period, at about
 * `bytes_per_second`, or faster if scrub_period_ms requires it; 0 stops.
 * A disk that is not open yet begins when it is. NOT_FOUND if the disk is not here. */
MUST_CHECK enum errc node_scrub_start(struct node *node, struct disk_id disk, uint64_t bytes_per_second);
/* A pass begins at once, in place of any that is under way. NOT_FOUND: no such disk. */
MUST_CHECK enum errc node_scrub_again(struct node *node, struct disk_id disk);
struct node_scrub_view {
    uint64_t pass_wall_ms;         /* when the last complete pass ended; 0: there was none */
    uint64_t shards, bytes;        /* looked at in the pass under way, since its beginning or the process's start */
    uint64_t shards_there;         /* on the disk */
    uint64_t bytes_per_second;     /* that it aims at now */
    uint64_t period_ms;            /* 0: there is none */
    uint64_t next_wall_ms;         /* when the next pass begins; 0: one is under way */
    uint64_t due_wall_ms;          /* when the pass under way, or else the next, should be complete; 0: there is no period */
    uint64_t overdue_s;            /* how long ago that was; 0: it is on time */
    uint64_t damaged;              /* shards found damaged since the process's start, by scrub or a read */
};
MUST_CHECK enum errc node_scrub_view(struct node *node, struct disk_id disk, struct node_scrub_view *ret_view);

/* How far the disk's log is, in frames, whose numbers grow over all restarts. */
struct node_log_view {
    uint64_t opened_ms;            /* wall clock: tells one opening from another */
    uint64_t device;               /* the st_dev of its directory then */
    uint64_t found;                /* the last frame that was there when it was opened */
    uint64_t written;              /* the last one that is durable now */
    uint64_t segments;             /* files, with those of large shards */
    uint64_t segment_visits;       /* how often maintenance has looked at one in memory, since the disk was opened */
    uint64_t compacted_bytes;      /* that compaction has copied since then */
    uint64_t held_shards;          /* that have had to wait for space since then */
};
/* UNAVAILABLE: the disk is not here, or not in service. */
MUST_CHECK enum errc node_log_view(struct node *node, struct disk_id disk, struct node_log_view *ret_view);

/* The size of the metadata's database, which may be on any of the disks. Small disks keep more space free for its compaction. */
void node_set_metadata_bytes(struct node *node, uint64_t bytes);

/* The first step of a stop: SHARD_PUT, SHARD_OPEN and SHARD_LEND get UNAVAILABLE from now on. All other calls are still served. */
void node_refuse_new_shards(struct node *node);
/* Is an open shard worth waiting for? Those that are lent for repair, or have received nothing for 10 s, are not. */
bool node_has_uploads(struct node *node);

/* Ends what is under way, closes all disks and frees the node; then calls done(data) on home. No call may be
 * started after this. A disk that hangs delays it until its call returns: on_disk_state tells FENCED then. */
void node_close(struct node *node, void (*done)(void *data), void *data);

#endif
