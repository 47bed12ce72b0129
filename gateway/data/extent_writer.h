/*
 * extent_writer - makes one extent durable on the disks of one placement group.
 *
 *   NAMING -> FILLING -> STORING -> DONE          any -> FAILED
 *             ^------------ again: new id, other disks, while every batch so far is still in memory
 *
 * Small shards go by one SHARD_PUT each; large ones are opened at once and written batch by batch. Where a disk fails, a whole
 * set is written elsewhere, if it can be; else the shard is left out, and the extent is done when at least k shards are durable.
 * DONE does not mean safe: the owner must ask extent_writer_verdict(). While no placement would survive a node, NAMING waits for one.
 *
 * Thread: its executor. on_change runs there, never inside a call of the owner; the owner then looks at the state.
 * Memory: at most window.limit_bytes of batches, counted in the store's write budget. A batch stays until its nodes have taken
 * it and it is hashed. What is sealed and hashed is kept in clear as long, besides.
 */
#ifndef GATEWAY_DATA_EXTENT_WRITER_H
#define GATEWAY_DATA_EXTENT_WRITER_H

#include "common/base/span.h"
#include "gateway/data/data_store.h"
#include "gateway/data/transfer_window.h"

struct hash_feed;

/* Buffers of one stream that its nodes have not taken yet, or that are not hashed, over its extents. */
struct write_window {
    uint64_t used_bytes;
    uint64_t limit_bytes;
    struct transfer_window growth;
};

enum extent_writer_state { EXTENT_NAMING, EXTENT_FILLING, EXTENT_STORING, EXTENT_DONE, EXTENT_FAILED };

enum extent_verdict {
    EXTENT_SAFE,
    EXTENT_IMPROVABLE, /* it may be acknowledged, but a copy on other disks would survive more */
    EXTENT_UNSAFE,
};

struct extent_writer_params {
    struct executor *executor;
    struct span_context span;      /* of which its calls are parts */
    struct write_window *window;   /* the owner's, outlives the writer */
    uint64_t bytes;                /* stored: 1..EXTENT_BYTES_MAX */
    struct extent_transform transform;
    uint64_t logical_bytes;        /* only of a compressed one, whose stored bytes are pushed */
    uint64_t prepaid_bytes;        /* of the write budget, which it takes over and gives back, instead of waiting for each batch */
    const uint8_t *data_key;       /* of a sealed one: its logical bytes are pushed, and sealed here. NULL: the stored ones. Not kept */
    uint8_t k, m;                  /* wanted code; a smaller one is taken where disks are missing */
    uint8_t width;                 /* disks of the groups to use: k+m of the bucket's class */
    uint8_t medium;                /* of those groups */
    bool is_move;                  /* the data is stored already: fail at once rather than settle for a lower level or less parity */
    bool frees_space;              /* of a move: it may use disks that are low on space (cluster_map_rewrite.h) */
    struct extent_owner owner;     /* key borrowed until the end */
    struct hash_feed *feed;        /* of the stream that this extent is some of; NULL: none. Borrowed until the end */
    uint64_t feed_first;           /* offset of the extent in it */
    void (*on_change)(void *data); /* more room, DONE or FAILED */
    void *data;
};

struct extent_writer;

struct extent_writer *extent_writer_new(struct data_store *store, const struct extent_writer_params *params);
/* Takes a prefix; short: wait for on_change (or it failed: look). */
size_t extent_writer_push(struct extent_writer *writer, struct slice bytes);
/* The footer (copied) of each shard; what is pushed in full is then stored. Once; may be before the last push. */
void extent_writer_finish(struct extent_writer *writer, struct slice footer);
/* More of `feed` is hashed: batches that only it needed are given back. */
void extent_writer_hashed(struct extent_writer *writer);
/* Fails shards whose calls have made no progress for call_timeout_ms, or for gone_call_ms where their disk is gone and the extent can
 * be had without them, and asks nodes that keep it waiting whether they are there. Fails an extent that has waited as long
 * for its id. The owner calls it several times a second. */
void extent_writer_check(struct extent_writer *writer);
enum extent_writer_state extent_writer_state(const struct extent_writer *writer);
const struct error *extent_writer_error(const struct extent_writer *writer);
const struct extent *extent_writer_extent(const struct extent_writer *writer); /* when DONE */
uint64_t extent_writer_map_revision(const struct extent_writer *writer); /* when DONE: cluster_map_revision_of() */
/* When DONE: compares its durable shards with cluster_map_goal() as it is now. */
enum extent_verdict extent_writer_verdict(const struct extent_writer *writer);
/* When DONE: a finished writer for a copy under a new id, to which the stored bytes are to be pushed. */
struct extent_writer *extent_writer_new_copy(const struct extent_writer *original, struct write_window *window,
                                             void (*on_change)(void *data), void *data);
/* Stops: no on_change any more. discard: once its calls are answered, every shard named is freed. Frees the writer. */
void extent_writer_end(struct extent_writer *writer, bool discard);

#endif
