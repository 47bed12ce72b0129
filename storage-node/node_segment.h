/*
 * node_segment - the segment files of one disk, and the table that finds them by number.
 *
 * Numbers grow and are never used again. Readers on any thread find a segment without a lock: the table is
 * three levels of atomic pointers, and a segment that has left the table is closed only after a grace period
 * in which every reader that may still hold it has left (grace_enter, grace_leave).
 * Thread: each function says. Counters are written by the disk's log executor alone.
 */
#ifndef STORAGE_NODE_NODE_SEGMENT_H
#define STORAGE_NODE_NODE_SEGMENT_H

#include "common/base/env.h"
#include "storage-node/node_index.h"
#include "storage-node/node_record.h"

#include <stdatomic.h>

#define SEGMENT_BYTES_MIN (64u << 10)
#define SEGMENT_TABLE_CHUNK 4096                /* entries at each of the table's three levels */
#define SEGMENT_NUMBER_END  (UINT64_C(1) << 36) /* 4 EiB of writes in segments of 64 MiB */
#define SPARSE_GRADE_COUNT  15                  /* node_victim.c */

struct segment {
    uint64_t number;
    uint8_t kind;                  /* enum segment_kind */
    atomic_bool checked;           /* its header was read: salt, device, inode and size are known from then on */
    _Atomic uint64_t salt;
    _Atomic(struct env_file *) file; /* through the page cache; NULL: closed (segment_open), never while it is written */
    struct env_file *direct;       /* O_DIRECT, while the segment is written; or NULL */
    _Atomic uint64_t device, inode; /* of the file; constant */
    _Atomic uint64_t size;          /* as preallocated */
    uint64_t zeroed_end;           /* LOG: written up to here, if only with zeros */
    uint64_t end;                  /* first free byte; owner: the executor that appends */
    atomic_bool sealed;            /* nothing will be appended */
    atomic_uint opens;             /* DATA: shards being written to it */
    /* written by the log executor, read by care and status */
    atomic_uint_fast64_t live_bytes, live_count, tombstones, sealed_end;
    atomic_uint_fast64_t overhead_bytes; /* LOG: headers and padding that a copy would need too; care resets it; not stored */
    atomic_uint_fast64_t newest_target;  /* LOG: the highest segment that its copied tombstones name; not stored */
    atomic_bool counted;           /* LOG: the index or the log itself gave the counters; zeros from nowhere are no proof */
    atomic_bool compacting;
    atomic_bool damaged;           /* compaction met bytes that do not match; it stays as it is */
    atomic_bool clean;             /* DATA: the index says that it has no gaps; written by the log executor */
    atomic_bool swept;             /* DATA: it has no gaps but those that `punches` counts; false after a punch has failed */
    atomic_uint punches;           /* DATA: queued on the care executor */
    uint64_t tallied_live_bytes, tallied_dead_bytes; /* log executor: its part of the table's totals */
    bool touched;                  /* log executor: counters to be stored with the next batch */
    struct segment *next_touched;
    struct segment *next_retired;  /* care executor */
    bool may_have_tail;            /* care executor: it is from before the start, and may have space allocated behind its end */
    bool dropping;                 /* care executor: on its way out of the table */
};

enum segment_set {
    SEGMENTS_CHANGED, /* the next tick decides whether they are open, dead or sparse */
    SEGMENTS_OPEN,    /* their file is open, only for reads */
    SEGMENTS_DEAD,
    SEGMENTS_COMPACTING,   /* segment_mark_compacting() */
    SEGMENTS_WITH_TARGETS, /* they have a newest_target, and overhead that may become garbage */
    SEGMENTS_UNSWEPT,      /* the start found them without the mark `clean` */
    SEGMENTS_SPARSE,       /* one set for each grade, the emptiest first */
    SEGMENT_SET_COUNT = SEGMENTS_SPARSE + SPARSE_GRADE_COUNT,
};

struct segment_chunk {
    _Atomic uint64_t set_bits[SEGMENT_SET_COUNT][SEGMENT_TABLE_CHUNK / 64];
    atomic_int set_counts[SEGMENT_SET_COUNT];
    _Atomic(struct segment *) entries[SEGMENT_TABLE_CHUNK];
};

struct segments {
    _Atomic(void *) directories[SEGMENT_TABLE_CHUNK]; /* struct segment_directory */
    bool can_punch;                /* a hole returns its space; otherwise data segments are compacted. Constant once in service */
    atomic_uint_fast64_t next;     /* number of the next new segment */
    atomic_uint_fast64_t count;
    atomic_uint_fast64_t live_bytes, dead_bytes; /* of all; written by the log executor */
    atomic_uint_fast64_t visits;                 /* node_log_view */
    atomic_int set_counts[SEGMENT_SET_COUNT];
    atomic_uint epoch;             /* grace periods */
    atomic_uint active[2];
    struct segment *touched;       /* log executor */
};

struct node_disk;

struct segments *segments_create(void);
/* Closes the files; nobody may use the table any more. */
void segments_destroy(struct env *env, struct segments *segments);
void segments_close_files(struct env *env, struct segments *segments); /* when nothing reads or writes them any more */

/* Any thread, between grace_enter() and grace_leave() or on the executor that retires. NULL: none. */
struct segment *segments_find(struct segments *segments, uint64_t number);
/* NULL: no number near this one has been used since the start. Any thread. */
struct segment_chunk *segments_chunk_find(struct segments *segments, uint64_t number);
/* The first with a number of at least `number`. For the start and for assertions: a disk in service uses the sets. */
struct segment *segments_next(struct segments *segments, uint64_t number);
void segments_insert(struct segments *segments, struct segment *segment);
/* Log executor. */
void segments_remove(struct segments *segments, struct segment *segment);

/* node_sets.c. Any thread may add a number. Only the care executor removes numbers and reads the sets. */
void segment_set_put(struct segments *segments, enum segment_set set, uint64_t number, bool is_member);
void segment_changed(struct segments *segments, uint64_t number); /* after the change */
/* The first member with a number of at least `from`. NULL: none. */
struct segment *segment_set_next(struct segments *segments, enum segment_set set, uint64_t from);
void segment_sets_leave(struct segments *segments, uint64_t number);

unsigned grace_enter(struct segments *segments);
void grace_leave(struct segments *segments, unsigned slot);
/* Begins a new period; returns the slot that must be empty before what was removed so far is freed. */
unsigned grace_flip(struct segments *segments);
bool grace_over(struct segments *segments, unsigned slot);

/* Length of the next one: a quarter more than the last one's, so that a disk that holds little is not taken by preallocation.
 * last_bytes 0: the first of its kind since the start. */
uint64_t segment_bytes_next(const struct node_disk *disk, enum segment_kind kind, uint64_t last_bytes, uint64_t bytes_min);
/*
 * Makes a segment file of `bytes` (less, but at least `bytes_min`, where the disk has no room), durable with
 * its name, and puts it into the table. use_reserve: even from the last half of the disk's reserve.
 * Thread: log, data or care executor. Errors: NO_SPACE; IO and others: the disk is at fault.
 */
MUST_CHECK enum errc segment_make(struct node_disk *disk, enum segment_kind kind, uint64_t bytes,
                                  uint64_t bytes_min, bool use_reserve, struct segment **ret,
                                  struct error *e);
/* One whose name was found at the start. Its kind is 0 until the index or segment_check() gives it. */
struct segment *segment_listed(uint64_t number);
/* Reads its header, unless that has been done. Errors: as segment_open(). */
MUST_CHECK enum errc segment_check(struct node_disk *disk, struct segment *segment, struct error *e);
/*
 * The segment's file, opened if it is closed. It stays open until grace_leave(), on the care executor until its task ends.
 * Errors: LIMIT no descriptor is left; CORRUPT its header is damaged; IO, also if it is not this disk's segment.
 */
MUST_CHECK enum errc segment_open(struct node_disk *disk, struct segment *segment, struct env_file **ret_file,
                                  struct error *e);
/* A file of the caller's own, which he closes. `flags` of the env. Errors as above. */
MUST_CHECK enum errc segment_open_own(struct node_disk *disk, struct segment *segment, unsigned flags, struct env_file **ret_file,
                                      struct error *e);
void segment_free(struct env *env, struct segment *segment);
char *segment_path(const struct node_disk *disk, uint64_t number); /* gives */
/* Deletes the file and syncs the folder. */
MUST_CHECK enum errc segment_unlink(struct node_disk *disk, uint64_t number, struct error *e);

/* Nothing will be written to it any more. */
bool segment_written(const struct segment *segment);
/* Whether only a compaction can return the space of its freed shards. */
bool segment_keeps_dead_bytes(const struct segments *segments, const struct segment *segment);
/* Sealed, and nothing in it is needed. */
bool segment_dead(const struct segment *segment);

/* Log executor: counters. A missing segment is ignored (it was deleted after the log went on). */
void segment_account(struct segments *segments, uint64_t number, int64_t bytes, int64_t count);
/* After a change: the next batch stores its counters. Includes segment_tally(). */
void segment_touch(struct segments *segments, struct segment *segment);
/* Brings the table's totals up to date with it, and has the next tick look at it. */
void segment_tally(struct segments *segments, struct segment *segment);
void segment_mark_compacting(struct segments *segments, struct segment *segment);

#endif
