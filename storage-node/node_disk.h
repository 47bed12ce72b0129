/*
 * node_disk - one disk of the node: its executors, state, files and queues (inside storage-node only).
 *
 *   log       serial: appends to the log, writes the index, owns counters   (node_log, node_replay)
 *   data      serial: streams large shards                                  (node_data)
 *   readers   pool: reads that must wait for the disk                       (node_read)
 *   runs      serial, only on hard disks: long reads, in turns              (node_read)
 *   care      serial: identity, space, punching, compaction, scrub          (node_care, _admit, _compact, _scrub)
 *   home      the node's: ticks, callbacks; never blocks                    (node)
 *
 * Each field names the executor that may touch it; atomics are for all. Memory lives until the node closes.
 */
#ifndef STORAGE_NODE_NODE_DISK_H
#define STORAGE_NODE_NODE_DISK_H

#include "common/base/env.h"
#include "common/base/kv.h"
#include "common/base/list.h"
#include "common/messages/node_messages.h"
#include "common/messages/repair_messages.h"
#include "common/rpc/rpc.h"
#include "storage-node/node.h"
#include "storage-node/node_index.h"
#include "storage-node/node_record.h"
#include "storage-node/node_segment.h"
#include "storage-node/node_turn.h"
#include "storage-node/node_watch.h"
#include "storage-node/superblock.h"

#include <stdatomic.h>

#define DISK_REASON_BYTES 240
#define INDEX_CONDEMNED_NAME "index.condemned" /* in DIR: the next start rebuilds the index */

struct node_disk;

/* ---- work of the log executor ---- */

enum log_kind {
    LOG_PUT,    /* a small shard: meta and cells */
    LOG_COMMIT, /* a large shard whose cells are durable: meta */
    LOG_FREE,   /* names */
    LOG_MOVE,   /* a record that compaction copies: meta and body as they were */
    LOG_VACATE, /* the tombstone for a large shard that compaction has copied, if it still is at data_segment and data_offset */
    LOG_SETTLE, /* the COMMIT record of that copy. It is the tombstone's partner: one frame holds both, or neither is written */
    LOG_NOTE,   /* an edit of the index alone */
};

/* One request to the log; lives in its owner until `done`, which runs on the log executor. */
struct log_op {
    struct task task;
    struct log_op *next;
    struct node_disk *disk;
    enum log_kind kind;
    bool met_sync;                     /* it came while a frame was being synced */
    bool (*begin)(struct log_op *op);  /* before anything of it is looked at; false: it is wanted no more. May be NULL */
    void (*done)(struct log_op *op, enum errc rc, struct error *e);
    void (*note)(struct log_op *op, struct kv_batch *batch);  /* NOTE; NULL: only waits for its turn */
    const struct shard_meta *meta;     /* PUT, COMMIT: borrowed */
    struct buffer *const *payloads;    /* PUT: the cells, borrowed */
    unsigned payload_count;
    struct slice names;                /* FREE: n x 17 bytes; MOVE of tombstones: n x TOMBSTONE_BYTES */
    struct record moved;               /* MOVE: the record as it lies in its segment; SETTLE: the new one */
    uint64_t data_segment, data_offset; /* COMMIT, VACATE */
    struct log_op *partner;             /* VACATE and SETTLE: each other */
    /* set while a frame is built */
    enum errc rc;
    struct error error;
    struct record_header header;
    struct slice meta_bytes;           /* in the log's staging memory */
    uint64_t offset;                   /* of its record */
    bool in_frame;                     /* has a record */
};

/* ---- calls ---- */

struct node_op {
    struct task task;
    struct node_disk *disk;
    struct rpc_call *call;             /* NULL: answered while it waited */
    struct turn *turn;                 /* while it waits */
    uint64_t queue_bytes;
    uint64_t shard_bytes;              /* of the shard that it adds; 0: none */
    uint64_t admitted_bytes;           /* its part of admission.promised_bytes */
    uint64_t held_ns;                  /* since when it waits for space */
    bool reading;                      /* counts in the read queue */
    union {
        struct node_shard_put put;
        struct node_shard_open open;
        struct node_shard_write write;
        struct node_shard_commit commit;
        struct node_shard_name name;
        struct node_shard_read read;
        struct node_shard_free free;
        struct node_shard_list list;
    } m;
    struct repair_lease lease; /* of LEND and FILL, whose `m` is that of OPEN and WRITE; else zero */
    struct node_id holder;     /* LEND */
    struct slice open_bytes;   /* OPEN, LEND: what m.open was decoded from */
    struct shard_meta meta;
    struct log_op log;
    struct open_shard *open;           /* COMMIT, while in the log */
    struct error error;
    struct node_op *next;
};

/* Before the op is posted to an executor of the disk, which begins with node_op_begin(). Nothing of the call may be touched
 * between the two. False: the disk hangs, and the op has ended. */
bool node_op_await(struct node_op *op);
/* False: the call was answered meanwhile, and the op is to be finished with whatever code. May be called again. */
bool node_op_begin(struct node_op *op);
/* Hands a call that has been checked and admitted to the executor that serves it. */
void node_op_dispatch(struct node_op *op);
/* Ends a call: queue accounting, error text, reply. Frees the op. Any thread. */
void node_op_finish(struct node_op *op, enum errc rc);

/* ---- the disk ---- */

struct log_part {                      /* of a frame: staged bytes (data NULL) or borrowed ones */
    const uint8_t *data;
    size_t offset;                     /* in staging */
    size_t len;
};

struct log_state {                     /* log executor */
    struct log_op *head, *tail;        /* waiting, in order of arrival */
    struct task flush;
    bool flush_posted; /* or gather_timer runs */
    struct timer gather_timer;
    atomic_bool is_syncing; /* any thread reads it */
    bool had_slow_sync;     /* the last frame was short, and took long all the same */
    struct segment *active;
    bool leftover;                     /* behind the last frame may lie one that was refused for want of space */
    unsigned frames_until_zeros;       /* short frames to go, since the last long one, before zeros are written ahead again */
    struct index_position position;
    struct enc staging;
    struct log_part *parts;
    unsigned part_count, part_capacity;
    struct iovec *iov;
    struct enc value;                  /* scratch for index values */
    struct enc value2;
    struct kv_batch *batch;
};

struct data_state {                    /* data executor */
    struct list opens;                 /* struct open_shard */
    struct node_op *head, *tail;       /* waiting */
    struct task flush;
    bool flush_posted;
    struct segment *active;
    _Atomic uint64_t uploads_idle_ns; /* any thread reads it: when all open shards of uploads will count as idle; 0: there are none */
};

#define VERIFY_ROUND_MAX 64

struct admission {                   /* care executor */
    struct node_op *head, *tail;     /* new shards that wait for space */
    atomic_uint held_count;          /* those, and the ones on their way here */
    _Atomic uint64_t held_bytes;     /* of their messages */
    _Atomic uint64_t held_total;     /* node_log_view */
    _Atomic uint64_t promised_bytes; /* admitted, and not yet taken from the file system */
    _Atomic uint64_t unseen_bytes;   /* written since our last commit, on a file system that shows writes only after one */
    uint64_t stuck_ns;               /* since when there has been no room and nothing to compact; 0: that is not so */
};

struct punch;
struct missing_files {
    bool is_searching, has_reported;
    struct shard_name next; /* where the search continues */
};

/* What one step of the scrub adds to its pass. */
struct scrub_progress {
    struct shard_name next;
    bool ends_pass;
    uint64_t cost, shards, bytes;
};

/* A step that has found damage counts only once its reports are accepted. */
struct held_step {
    bool is_waiting;
    uint64_t refused_before; /* node_refused_reports() before the step */
    struct scrub_progress progress;
};

struct care_state {                    /* care executor */
    struct task tick;
    struct segment *retiring;          /* waits for its grace period */
    struct segment *retired;           /* will get one */
    uint64_t files_from;               /* number of the segment whose file was closed last, because too many were open */
    uint64_t old_below;                /* the tombstones of lower numbers count as garbage */
    uint64_t flushed_next;             /* segments->next at the start, or when care_flush_index() last flushed */
    uint64_t unflushed_at_start;       /* segments that the start had to open; 0 after that flush */
    unsigned grace_slot;
    unsigned drops;                    /* dead segments on their way to deletion: no compaction meanwhile */
    bool is_compacting;                /* at most one compaction is under way */
    bool compaction_failed;            /* the next one waits for a tick */
    uint64_t paced_bytes;              /* of segments compacted ahead of the unhurried pace */
    struct segment *copy_target;       /* the data segment that compaction appends to */
    struct timer retry;                /* of care_reclaim(), between ticks */
    bool retry_is_set;
    struct timer scrub_timer;
    uint64_t scrub_bytes_per_second;   /* 0: off */
    bool scrub_running;
    struct missing_files missing;
    struct held_step held_step;
    struct index_scrub scrub;
    struct index_pace pace;
    uint64_t scrub_began_ms; /* the pass under way, by the scrub's clock. If it was restarted, pace.since_wall_ms is earlier */
    uint64_t scrub_step_ns; /* when the next step is due at the present rate */
    uint64_t scrub_seen_work, scrub_seen_ns; /* the disk's client reads and syncs at the last step, and its time */
    uint64_t scrub_saved_ns, scrub_flushed_ns;
    struct node_op *verifies[VERIFY_ROUND_MAX]; /* SHARD_VERIFY calls that wait for the next round */
    unsigned verify_count;
};

struct node_disk {
    struct node *node;
    struct watch watch;
    struct turns turns;
    atomic_bool stalls;                /* a call hangs, and others waited for it: no more are taken */
    struct env *env;                   /* that of `watch` */
    struct kv_factory *kv_factory;
    struct cluster_id cluster;
    struct disk_id id;
    struct node_disk_options options;  /* with defaults filled in */
    bool is_read_only;                 /* node_read_only.h */
    char *path, *segments_path, *index_path;
    struct executor *log_executor, *data_executor, *care_executor, *readers, *run_executor;

    atomic_int state;                  /* enum disk_state; ABSENT until open */
    atomic_bool fencing;               /* the first to set it writes `reason` */
    char reason[DISK_REASON_BYTES];    /* valid once state is FENCED */
    atomic_bool closing;
    atomic_bool opened;                /* opening ended, well or badly */
    atomic_bool closed;                /* files are closed */
    bool removed;                      /* home: node_disk_remove(), or it returned */
    atomic_bool gone;                  /* its folder was seen to be missing, or to be another's */
    atomic_bool is_back;               /* fenced and closed; its folder went, and was there again at the last look */
    atomic_bool returned;              /* node_disk_reopen(): to be opened anew */
    atomic_bool displaced;             /* fenced, and another disk of the cluster is in its folder */
    bool close_posted;                 /* home */
    bool scrub_is_stopped;             /* home: because it is fenced */
    struct node_disk *next_removed;    /* home */
    struct task remove_task;
    atomic_bool care_posted;           /* a tick is queued or runs */

    atomic_uint_fast64_t pending;      /* calls and background work not finished */
    atomic_uint_fast64_t write_queue_bytes, read_queue_bytes;
    atomic_uint_fast64_t total_bytes, free_bytes;
    atomic_uint_fast64_t shard_count;
    atomic_uint_fast64_t backup_shard_count; /* among those. The status omits them, because its count is compared with records */
    atomic_uint_fast64_t fsync_count;
    _Atomic uint64_t scrub_boot_ms;                     /* the scrub's clock, minus the monotonic one (node_scrub.c) */
    atomic_uint_fast64_t scrub_pass_ms, scrub_next_ms;  /* node_scrub_view, by the scrub's clock */
    atomic_uint_fast64_t scrub_shards, scrub_bytes;     /* looked at in the pass under way */
    atomic_uint_fast64_t scrub_rate, scrub_due_ms;      /* likewise */
    atomic_uint_fast64_t scrub_freed_cost;              /* of the shards that were freed since the scrub's last step */
    _Atomic uint64_t client_reads;                      /* that had to wait for the disk */
    atomic_uint_fast64_t damage_count;
    _Atomic uint64_t compacted_bytes; /* node_log_view */

    atomic_uint_fast64_t log_written;  /* sequence of the last frame that is durable */
    _Atomic uint64_t indexed_segment;  /* the log segment of the index's position */
    _Atomic uint64_t flushed_segment;  /* the same at its last flush: no start replays a lower number */
    uint64_t log_found, opened_ms;     /* node_log_view; constant once in service */
    uint64_t device, inode;            /* of the superblock at the start; constant */
    uint64_t lock_inode;               /* of DIR/lock at the start; 0: there is none; constant */
    bool direct;                       /* O_DIRECT works here; constant */
    bool preallocates;                 /* a new segment takes all its space at once; constant */
    bool pins_extents;                 /* see env_space; constant */
    struct kv *kv;                     /* reads: any thread while in service; writes: log executor */
    struct segments *segments;
    struct log_state log;
    struct data_state data;
    struct care_state care;
    struct admission admission;
    struct last_run { /* run executor */
        struct shard_name name;
        uint64_t first, end; /* bytes of the shard */
    } last_run;
};

/* node_disk.c */
bool node_is_read_only(const struct node *node);
struct node_disk *disk_create(struct node *node, const struct node_config *config,
                              const struct node_disk_config *disk_config);
void disk_open_start(struct node_disk *disk);   /* posts to its executors; on_disk_state tells the end */
void disk_close_start(struct node_disk *disk);  /* home; when pending is 0. Sets `closed` */
void disk_end_threads(struct node_disk *disk);  /* home; after `closed` */
void disk_destroy(struct node_disk *disk);      /* home; after `closed` */
enum disk_state disk_state(const struct node_disk *disk);
bool disk_readable(const struct node_disk *disk);
/* What a call gets from a disk that is not in service; sets *e. */
enum errc disk_refusal(const struct node_disk *disk, struct error *e);
/* Fences: the disk is at fault. Only the first reason counts. Any thread. */
#define FAULT_INDEX "index" /* `what` of failures of the index */
void disk_fence(struct node_disk *disk, const struct error *cause, const char *what);
MUST_CHECK enum errc disk_flush_index(struct node_disk *disk, struct error *e); /* fences on failure */
bool disk_flush_index_if_room(struct node_disk *disk);                          /* for a flush that can wait. False: it was not done */
/* Has the next start rebuild the index from the log; durable on OK. */
enum errc disk_condemn_index(struct node_disk *disk, struct error *e);
/* Fences on what a failed file or index call says, except NO_SPACE and LIMIT (the process has no descriptor left: no fault of
 * the disk). Returns rc. */
enum errc disk_fault(struct node_disk *disk, enum errc rc, const struct error *cause, const char *what);
void disk_set_full(struct node_disk *disk, bool full);
uint64_t disk_reserve_bytes(const struct node_disk *disk);
uint64_t disk_free_bytes(const struct node_disk *disk, bool use_reserve);
MUST_CHECK enum errc disk_check_identity(struct node_disk *disk, struct error *e); /* sets `gone` */
/* Is its folder there (again)? Sets `gone` and `displaced`. */
bool disk_folder_is_there(struct node_disk *disk);
MUST_CHECK enum errc disk_check_space(struct node_disk *disk, struct error *e);
void disk_space_taken(struct node_disk *disk, uint64_t bytes);
/* Runs `run(disk, data)` on an executor; counts as pending. */
void disk_post(struct node_disk *disk, struct executor *executor,
               void (*run)(struct node_disk *disk, void *data), void *data);
void disk_report_corrupt(struct node_disk *disk, struct extent_id extent, uint8_t index);

/* node.c: UNAVAILABLE once the node is stopping. */
MUST_CHECK enum errc node_new_shard_check(struct node *node, struct error *e);

uint64_t node_metadata_bytes(struct node *node);

/* node_admit.c */
void admit_call(struct node_op *op);                    /* any thread; dispatches it, now or when there is room */
bool admit_refuses_as_full(const struct node_disk *disk, struct extent_id extent); /* any thread */
/* Any thread: promised bytes have been written, or never will be. */
void admit_promise_end(struct node_disk *disk, uint64_t bytes);
bool admit_wants_commit(const struct node_disk *disk);  /* care executor: unseen_bytes hold calls back, or soon will */
void admit_release(struct node_disk *disk);             /* care executor: dispatches the held calls for which there is room */
void admit_review(struct node_disk *disk);              /* care executor: sets FULL or ONLINE, and refuses the calls that cannot wait */
bool admit_is_overfilled(const struct node_disk *disk); /* so far into the reserve that waiting is pointless */
unsigned admit_pressure_percent(const struct node_disk *disk); /* 0: ample room; 100: none */

/* node.c: callbacks, on home */
void node_tell_state(struct node_disk *disk, enum disk_state state, const char *reason);
void node_tell_corrupt(struct node_disk *disk, struct extent_id extent, uint8_t index);
bool node_has_pending_callbacks(const struct node *node);
uint64_t node_refused_reports(const struct node *node); /* of all disks, since the start */

/* node_check.c */
void disk_check_log(const struct node_disk *disk);           /* log executor */
void disk_check_data(const struct node_disk *disk);          /* data executor */

/* node_log.c */
void log_submit(struct node_disk *disk, struct log_op *op);  /* with all that follow by `next`; any thread */
void log_put(struct node_op *op);                            /* any thread */
void log_free(struct node_op *op);                           /* any thread */
/* Applies a record to the batch and the counters: what the live path and replay have in common. */
MUST_CHECK enum errc log_apply(struct node_disk *disk, const struct record_header *header,
                               struct slice meta, const struct segment *segment, uint64_t offset,
                               bool known_absent, struct error *e);
MUST_CHECK enum errc log_index_commit(struct node_disk *disk, struct error *e); /* writes and clears the batch */
MUST_CHECK enum errc log_seal(struct node_disk *disk, struct segment *segment, struct error *e);
MUST_CHECK enum errc index_get(struct node_disk *disk, const struct shard_name *name, bool cached_only,
                               struct enc *memory, struct index_entry *ret, struct error *e);

/* node_replay.c: log executor */
MUST_CHECK enum errc replay_disk(struct node_disk *disk, struct error *e);
MUST_CHECK enum errc index_load_value(struct node_disk *disk, struct index_key key, struct error *e); /* into log.value */

/* node_gaps.c */
void gaps_enlist(struct node_disk *disk, struct segment *segment); /* each DATA segment, before gaps_begin() */
void gaps_begin(struct node_disk *disk);                     /* log executor, once all is replayed */
void gaps_tick(struct node_disk *disk);                      /* care executor */
void gaps_mark_clean(struct node_disk *disk, const struct segment *segment);    /* if it is. Care executor */
bool gaps_segment_empty(struct node_disk *disk, const struct segment *segment); /* DATA; by the index. Care executor */
/* node_tail.c: log executor, at the start. Durably; fences on failure */
MUST_CHECK enum errc tail_rewrite(struct node_disk *disk, struct segment *segment, struct error *e);

/* node_data.c: any thread; they move to the data executor */
void data_submit(struct node_op *op);
/* Makes *place a data segment with room for the range, and seals one that has none. On the executor that owns *place. */
MUST_CHECK enum errc data_room(struct node_disk *disk, struct segment **place, uint64_t bytes, bool use_reserve, struct error *e);
void data_init(struct node_disk *disk);
void data_expire(struct node_disk *disk);                    /* gives up open shards that nobody has used for long */
void data_abort_all(struct node_disk *disk);                 /* data executor */

/* node_read.c */
void read_start(struct node_op *op);                         /* any thread: page cache first */
void read_fetch(struct node_op *op);                         /* on the care executor */
void read_prefetch(struct node_op *op);                      /* answers at once, and reads on the care executor */
bool read_from_memory(struct node_op *op);                   /* any thread; true: the reply is set. Does not finish the op */
void read_submit(struct node_op *op);                        /* stat, list: on the readers; verify: as fetch */
struct shard_check {
    struct shard_meta meta;     /* borrows memory */
    struct enc memory;          /* owner: the caller */
    struct spans *spans;        /* reads that it shares with other checks; may be NULL */
};
void shard_plan_reads(const struct index_entry *entry, struct spans *spans);
/* Reads all of a shard and checks it. Blocks. CORRUPT, NOT_FOUND (freed meanwhile), IO. */
MUST_CHECK enum errc shard_verify(struct node_disk *disk, const struct shard_name *name, bool cells,
                                  struct shard_check *ret, struct index_entry *ret_entry, struct error *e);

/* node_care.c: care executor */
void care_tick(struct task *task);
void care_reclaim(struct node_disk *disk); /* does what can be done now to return space, and reviews the calls that wait for it */
void care_compaction_ended(struct node_disk *disk, bool failed);
/* From the log executor, or from whoever has a shard open in the segment. */
void care_punch(struct node_disk *disk, uint64_t segment, uint64_t offset, uint64_t bytes);
MUST_CHECK enum errc care_punch_file(struct node_disk *disk, struct env_file *file, uint64_t offset, uint64_t bytes, struct error *e);
void care_punch_failed(struct node_disk *disk, struct segment *segment, enum errc rc, const struct error *e);
void care_retire(struct node_disk *disk, struct segment *segment); /* after it has left the table */
void care_close(struct node_disk *disk);

/* node_victim.c: care executor */
struct segment *victim_pick(struct node_disk *disk);                     /* NULL: nothing is worth a compaction now */
void victim_sort(struct node_disk *disk, const struct segment *segment); /* into the sets of the sparse, or out of them */
void victim_segment_dropped(struct node_disk *disk, const struct segment *dropped);

/* node_compact.c and node_relocate.c: care executor. They call care_compaction_ended() later. */
void compact_start(struct node_disk *disk, struct segment *log_segment);
void relocate_start(struct node_disk *disk, struct segment *data_segment);

/* node_missing.c */
#define MISSING_MARKER_SEGMENT 0 /* no file has this number, so each start takes its row for that of a missing file */
/* Log executor, at the start: the index or the log names a segment with shards whose file is gone. */
void missing_segment_note(struct node_disk *disk);
/* Whether this row of the index is a shard without its file. Listings leave those out, so that fsck finds them. Any executor. */
bool missing_hides(struct node_disk *disk, struct slice key, struct slice value);
MUST_CHECK enum errc missing_search_step(struct node_disk *disk); /* care executor, while care.missing.is_searching */

/* node_scrub.c: care executor */
void scrub_set(struct node_disk *disk, uint64_t bytes_per_second);
void scrub_again(struct node_disk *disk);
void scrub_opened(struct node_disk *disk);                  /* it has come into service. Any thread */
MUST_CHECK enum errc scrub_load(struct node_disk *disk, struct error *e); /* log executor, at the start */
uint64_t scrub_cost(const struct index_entry *entry);                     /* of checking the shard, in bytes */
struct node_scrub_view scrub_view(const struct node_disk *disk);          /* any thread */

#endif
