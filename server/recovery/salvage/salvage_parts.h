/* salvage_parts - the inside of salvage, shared by its files only. */
#ifndef SERVER_RECOVERY_SALVAGE_SALVAGE_PARTS_H
#define SERVER_RECOVERY_SALVAGE_SALVAGE_PARTS_H

#include "common/base/env.h"
#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"
#include "common/messages/node_messages.h"
#include "common/rpc/rpc.h"
#include "server/recovery/salvage/salvage.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>

#define SALVAGE_SHARDS_MAX (4u << 20)
#define SALVAGE_ARENA_BYTES (4u << 20)
#define SALVAGE_PACKS_KEPT 256 /* of 128 KiB and more */

enum salvage_state { SALVAGE_NONE, SALVAGE_RUNNING, SALVAGE_DONE, SALVAGE_FAILED };

/* Numbers of a run. */
struct salvage_counts {
    _Atomic uint64_t disks_away;   /* not in service, or they did not answer */
    _Atomic uint64_t shards;       /* of forgotten sessions, and of no extent that is known */
    _Atomic uint64_t extents;
    _Atomic uint64_t objects, bytes; /* that are back */
    _Atomic uint64_t part_extents; /* of multipart uploads */
    _Atomic uint64_t lone_extents; /* of objects that are not whole, or whose record is not there */
    _Atomic uint64_t refused;      /* objects: there is something newer, or no such bucket, or a condition does not hold */
    _Atomic uint64_t held;         /* objects that can come back later: a lock keeps the place, or the cluster is of a lower level */
    _Atomic uint64_t displaced;    /* objects that a newer one has replaced, and that were set aside */
    _Atomic uint64_t set_aside;    /* those, and refused ones: they are in the salvage bucket */
    _Atomic uint64_t unreadable;   /* objects whose shards are damaged, or whose KMS key does not decrypt them */
    _Atomic uint64_t relocated;    /* extents of the backup whose shards were found on other disks */
    _Atomic uint64_t incomplete;   /* extents of the backup of which some shards were found, but too few */
    _Atomic uint64_t discarded;    /* sessions */
    _Atomic uint64_t lost;         /* versions that a voter with another history has, and that cannot be recovered */
    _Atomic uint64_t voters_read, voters_away; /* of such voters */
    _Atomic uint64_t tiers_away;
    _Atomic uint64_t bundles, bundles_damaged; /* that are newer than the metadata, with and without a readable index */
};

struct salvage {
    struct server *server;
    struct executor *executor;     /* one thread */
    struct task task;
    atomic_bool cancel;
    struct salvage_counts counts;
    uint64_t automatic_after_ns;   /* only salvage_start_if_due() uses it; UINT64_MAX: none is needed */
    pthread_mutex_t lock;          /* of what follows */
    enum salvage_state state;
    bool partial, discard, existing_only;
    bool is_automatic;
    _Atomic unsigned disks_lost;   /* how many an automatic run may do without */
    uint64_t run;                  /* counts from 1 */
    uint64_t started_ms, ended_ms;
    struct error error;
    json_t *findings; /* salvage_report() */
};

struct salvage_disk {
    struct disk_id id;
    struct rpc_channel *channel;
};

struct salvage_shard {
    struct extent_id extent;
    uint16_t disk;                 /* of salvage_walk.disks */
    uint8_t index;
};

/* An extent that no record knows. */
struct salvage_extent {
    struct extent extent;          /* as it is to be recorded; group and positions come last */
    uint64_t bucket, session, offset, wall_ms;
    bool part;
    bool is_whole_object;          /* it needs no other extent */
    bool moved;                    /* salvage_is_move(): it stands by itself */
    struct slice key;              /* of salvage_walk.bytes, as is the next */
    struct slice footer;
    uint32_t first, count;         /* of salvage_walk.shards */
};

/* Extents of one object: neighbours in salvage_walk.extents once these are sorted. Or a small one of an extent that it shares. */
struct salvage_object {
    bool is_tiered; /* the next two then count in salvage_bundles.pieces */
    size_t first, count;
    size_t record;                 /* the extent that has the footer; of a small one: its place in the extent */
    uint64_t mtime_ms;
    uint64_t seq;                  /* that a small one had; 0: it has extents of its own */
};

struct salvage_pack {              /* a shared extent that was read */
    size_t extent;                 /* of salvage_walk.extents */
    struct enc bytes;              /* empty: none */
};

struct salvage_walk {
    struct salvage *salvage;
    struct server *server;
    struct error *e;
    struct meta_cluster_reply map; /* holds a reference to its copy */
    struct history history;        /* as the run began */
    struct id_table disk_groups;   /* metadata/machine/disk_groups.h, as of `indexed_revision` */
    uint64_t indexed_revision;
    uint32_t planned_schemes[CODE_M_MAX + 1]; /* bit k of entry m: salvage_groups_make() has tried k+m */
    struct salvage_disk *disks;
    unsigned disk_count;
    unsigned unknown_disks;        /* that nodes report and the map lacks; they count as away */
    uint32_t first_disk_count;     /* of the map, when the disks were listed */
    bool has_copies;               /* an extent that is adopted or relocated has surplus shards */
    uint64_t *sessions;            /* that are known, ascending */
    size_t session_count;
    uint64_t open_session;         /* the lowest that is open: what those below it wrote is all that they ever will. 0: none */
    struct salvage_shard *shards;  /* in the order of extents */
    size_t shard_count, shard_capacity;
    struct salvage_extent *extents;
    size_t extent_count;
    struct arena texts;            /* keys and footers */
    struct salvage_object *objects; /* to be committed again */
    size_t object_count, object_capacity;
    struct salvage_pack packs[SALVAGE_PACKS_KEPT];
    struct salvage_bundles *bundles;
    uint64_t salvaged;             /* shared extents of sessions below this one are done */
    uint64_t aside_bucket;         /* the salvage bucket's id; 0: not looked up yet */
    char aside_name[BUCKET_NAME_BYTES_MAX + 1];
};

bool salvage_stopped(const struct salvage_walk *walk);
/* Names an object that is not readable under its own key, in the log and in the run's answer. kept_as: where it is; may be NULL. */
void salvage_report(struct salvage_walk *walk, const char *bucket, struct slice key, const char *reason, const char *kept_as);

/* salvage_verify.c */
/* Has the nodes read and check every shard, and marks damaged ones as missing. False: fewer than k are whole. */
bool salvage_extent_verify(struct salvage_walk *walk, struct extent *extent);
bool salvage_code_equal(const struct extent_code *a, const struct extent_code *b);
/*
 * A repair may have rewritten an extent in a larger code and not freed the old shards yet. Asks the nodes with `method` (SHARD_STAT or
 * SHARD_VERIFY), and keeps the good shards of the code that has the most to spare, in their order. False: no code has k of them.
 */
bool salvage_code_choose(struct salvage_walk *walk, uint16_t method, struct salvage_shard *shards, uint32_t *count,
                         struct extent_code *ret_code);
/* Whether fewer than k of its shards can exist on all disks together. */
bool salvage_extent_is_freed(struct salvage_walk *walk, const struct extent *extent);
/* False, with the reason: the version is encrypted, and its KMS key does not decrypt it. */
bool salvage_key_verify(struct salvage_walk *walk, const struct meta_body *body, struct error *e);

/* salvage_adopt.c */
struct salvage_bucket {
    bool exists;
    struct meta_bucket record;            /* without its texts */
    char name[BUCKET_NAME_BYTES_MAX + 1]; /* "unknown-bucket-ID" if it does not exist */
};
MUST_CHECK enum errc salvage_bucket_find(struct salvage_walk *walk, uint64_t id, struct salvage_bucket *ret);
/* Commits the object of an OBJECT_PUT again, and counts it. lost_seq: of its version id. */
MUST_CHECK enum errc salvage_adopt(struct salvage_walk *walk, struct meta_command *command, uint64_t lost_seq);
MUST_CHECK enum errc salvage_is_set_aside(struct salvage_walk *walk, uint64_t bucket, struct slice key, const struct meta_row *row,
                                          bool *ret_is_aside);

/* salvage_fork.c. They do nothing more than a query unless the history is forked. */
MUST_CHECK enum errc salvage_fork_begin(struct salvage_walk *walk); /* before the sessions are listed */
MUST_CHECK enum errc salvage_fork_read(struct salvage_walk *walk);
MUST_CHECK enum errc salvage_fork_end(struct salvage_walk *walk); /* shards may be freed again */

/* salvage_shards.c: fills shards and extents. */
MUST_CHECK enum errc salvage_shards(struct salvage_walk *walk);
/* Reads walk->map again; pointers into it become invalid. */
MUST_CHECK enum errc salvage_map_take(struct salvage_walk *walk, struct error *e);
struct salvage_list { /* begins as zeros, with `disk` set */
    unsigned disk;
    struct enc names; /* the current page: extent id and index, in order. The caller frees it */
    struct extent_id from;
    bool has_ended;
};
/* A disk that does not answer is counted as away, and its list ends. */
void salvage_list_next(struct salvage_walk *walk, struct salvage_list *list);

/* salvage_place.c. All but the first may read the map again. */
/* Sets the extent's group: of those that can name the most of its disks, the one that has most already. False: none fits its code. */
bool salvage_group_choose(struct salvage_walk *walk, struct salvage_extent *found, const struct meta_bucket *bucket);
/* The position of the shard's disk, which is added to the group if needed. GROUP_DISKS_MAX: it has none. */
unsigned salvage_group_position(struct salvage_walk *walk, uint32_t id, const struct salvage_shard *shard);
/* For a scheme that came into use after the backup. True: walk->map has groups for it now. */
bool salvage_groups_make(struct salvage_walk *walk, const struct extent_code *code);
/* Sets the extent's positions in its group; of two copies of a shard, the first counts. False: fewer than k have one. */
bool salvage_group_enter(struct salvage_walk *walk, const struct salvage_shard *shards, uint32_t count, struct extent *extent);
/* The same in the group that salvage_group_choose() finds, preferably one whose class is the extent's code. */
bool salvage_place(struct salvage_walk *walk, struct salvage_extent *found, const struct meta_bucket *bucket);

/* salvage_relocate.c: records where shards have moved, and retires the surplus copies of intact extents. */
MUST_CHECK enum errc salvage_relocate(struct salvage_walk *walk);

/* salvage_objects.c: commits what is whole. */
MUST_CHECK enum errc salvage_objects(struct salvage_walk *walk);
void salvage_object_add(struct salvage_walk *walk, const struct salvage_object *object);
/* What is left may be freed. */
MUST_CHECK enum errc salvage_discard(struct salvage_walk *walk);

/* salvage_moves.c: extents that took the place of others. */
struct meta_call;
struct salvage_version { /* as the lost history knew it */
    uint64_t bucket;
    struct slice key;
    uint64_t seq, public_seq, nonce;
};
/* Sets call->op.object.row, also if a salvage has given it another seq. NOT_FOUND, without an error text. */
MUST_CHECK enum errc salvage_version_find(struct salvage_walk *walk, const struct salvage_version *version, struct meta_call *call);
bool salvage_is_move(const struct salvage_extent *found);
bool salvage_is_twin(const struct salvage_extent *found); /* a temporary copy for RestoreObject, which is not recovered */
MUST_CHECK enum errc salvage_move_adopt(struct salvage_walk *walk, const struct salvage_extent *found, struct arena *arena);

/* salvage_tiered.c */
MUST_CHECK enum errc salvage_tiered_recover(struct salvage_walk *walk, const struct salvage_object *object);

/* salvage_packs.c: extents that small objects share. They are looked at until a run has seen all of them with no disk away: who deletes an
 * object after that has deleted it. */
MUST_CHECK enum errc salvage_packs_begin(struct salvage_walk *walk);
MUST_CHECK enum errc salvage_packs_end(struct salvage_walk *walk);
bool salvage_is_pack(const struct salvage_extent *found);
/* Gives back to objects that are known the bytes that they have lost, and adds those that are not. */
MUST_CHECK enum errc salvage_pack_look(struct salvage_walk *walk, size_t extent);
MUST_CHECK enum errc salvage_pack_adopt(struct salvage_walk *walk, const struct salvage_object *object);

#endif
