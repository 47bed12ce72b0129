/*
 * read_unit - a run of stripes of one extent: gets the cells that are wanted, by decoding where it must.
 *
 *   READING -> READY | FAILED
 *
 * Each shard stands somewhere in
 *   UNTRIED -> READING -> GOOD | BAD          READING -> LATE (a call under way that nobody waits for any more) -> GOOD
 *   DOUBTED: its disk is said to be out of service, or is slow and the owner in a hurry, or parity is nearer; asked only when nothing else
 * is left MARKED: the record says that it is missing, which nobody may have looked at since; asked last of all and one function (unit_step)
 * looks at all of them after every event: wanted shards that are bad, late, doubted or marked are made from any k good ones; shards are
 * asked until k are good or none is left.
 *
 * Every cell is checked against the CRC32C that came with it, unless a node of this process has just done so (rpc.h), and the reply
 * against the extent's record before use. A node in another process may leave the check to us, so a wrong answer is asked for once more
 * with SHARD_FETCH, which the node always checks. It then reports the damage, or sends good cells if they were damaged on the way.
 * A part of a cell comes with a CRC of its own, which the node computes before it checks the whole cell. Decoding always uses whole cells.
 * A tiered extent counts as a single shard whose cells are its blocks, and is fetched by tier_read.h.
 * Thread: its executor. on_change runs there, never inside a call of the owner.
 */
#ifndef GATEWAY_DATA_READ_UNIT_H
#define GATEWAY_DATA_READ_UNIT_H

#include "common/base/list.h"
#include "common/base/span.h"
#include "erasure/geometry.h"
#include "gateway/data/data_store.h"
#include "gateway/data/edge_cache.h"

#define READ_CALL_BYTES_MAX (1u << 20) /* of one shard in one call */
#define HEDGE_AS_MEASURED   0          /* for read_unit_tick(): by data_store_hedge_ns() */

enum read_unit_state { UNIT_READING, UNIT_READY, UNIT_FAILED };

enum unit_shard_state { UNIT_UNTRIED, UNIT_DOUBTED, UNIT_MARKED, UNIT_ASKED, UNIT_LATE, UNIT_LIMITED, UNIT_GOOD, UNIT_BAD };

struct unit_shard {
    enum unit_shard_state state;
    enum errc status;              /* of BAD */
    uint32_t want_first, want_end; /* stripes whose cell is wanted; equal: none */
    uint32_t ask_first, ask_end;   /* of the call under way */
    uint32_t have_first, have_end; /* of the buffer */
    struct buffer *buffer;
    bool has_part;                 /* the buffer has only the unit's `part`, and counts as holding no stripe */
    unsigned limited;              /* times that the node said LIMIT */
    bool is_rechecked;             /* an answer was wrong, so the node is asked to check the cells itself */
    bool is_doubted;               /* an answer was late, so the node has been asked whether it is there */
    uint64_t asked_ns;
};

/* How a unit's cells are named in a gateway's cache. They are kept, and filled, only as far as they lie in a given stretch. */
struct unit_cached {
    struct edge_cache *cache;      /* NULL: the unit has none */
    uint64_t nonce;
    uint64_t kept_first, kept_end; /* of the extent: that stretch */
    uint64_t first, end;           /* of that: what is wanted */
};

struct read_unit {
    struct list node;              /* the owner's */
    struct data_store *store;
    struct executor *executor;
    const struct extent *extent;   /* the owner's, outlives the unit */
    struct geometry geometry;
    struct cluster_map_shard where[CODE_SHARDS_MAX];
    enum read_unit_state state;
    enum errc status;              /* of FAILED: UNAVAILABLE, CORRUPT, INTERNAL */
    struct unit_shard shards[CODE_SHARDS_MAX];
    struct list calls;
    struct geometry_piece part;    /* of read_unit_narrow(); its length is 0 if whole cells are wanted */
    uint64_t first, end;           /* the owner's: object offsets that it holds */
    uint64_t budget_bytes;         /* the owner's */
    struct frame_table *frames;    /* the owner's, of a compressed extent */
    uint32_t chosen;               /* bits of shard_choice(); 0 unless read_unit_choose() was called */
    uint32_t spared;               /* bits of the data shards that are decoded although nothing is wrong with them */
    uint32_t run_end;              /* the owner will want the stripes up to here next */
    bool verify;                   /* the owner's, before the start: what is decoded is checked; INTERNAL: it was wrong */
    bool fetches;                  /* likewise: it asks by SHARD_FETCH */
    struct span_context span;      /* likewise: of which its calls are parts */
    struct unit_cached cached;     /* likewise, for read_unit_start_near() */
    struct edge_batch *lookup;     /* under way; no shard is asked meanwhile */
    uint64_t lookup_ns;
    bool is_for_client;          /* the owner's, before the start: as in struct tier_call */
    uint64_t account_tag;        /* likewise */
    struct tier_read *tier_read; /* under way */
    void (*on_change)(void *data);
    void *data;
};

/* CORRUPT: the record makes no sense. NOT_FOUND: its group is unknown here. The unit wants nothing yet. Gives. */
MUST_CHECK enum errc read_unit_new(struct data_store *store, struct executor *executor, const struct extent *extent,
                                   void (*on_change)(void *data), void *data, struct read_unit **ret_unit);
/* The same, of shards that stand `where` the caller says. */
MUST_CHECK enum errc read_unit_new_at(struct data_store *store, struct executor *executor, const struct extent *extent,
                                      const struct cluster_map_shard where[CODE_SHARDS_MAX], void (*on_change)(void *data), void *data,
                                      struct read_unit **ret_unit);
/* Wants the cells that hold [offset, offset + length) of the extent. */
void read_unit_want_range(struct read_unit *unit, uint64_t offset, uint64_t length);
/* Wants cells [first, end) of a shard, parity too. */
void read_unit_want(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end);
/* After that: nothing else of the extent will be used. If this is a small part of one cell, its node may send just the part. */
void read_unit_narrow(struct read_unit *unit, uint64_t offset, uint64_t length);
/* Memory that its buffers will take when nothing is lost. */
uint64_t read_unit_bytes(const struct read_unit *unit);
/* Before the start: does without slow disks where others have all that is wanted. For who would rather decode than wait. */
void read_unit_hurry(struct read_unit *unit);
/* After that, for an owner that goes on to the stored byte `run_end`: prefers this machine's shards, and lets disks read ahead. */
void read_unit_choose(struct read_unit *unit, uint64_t run_end);
/* Before the start: takes the cells that a node of this process has in memory. If they suffice, the start makes the unit READY. */
void read_unit_take_from_memory(struct read_unit *unit);
/* Start and tick may change the state at once, without on_change: the owner looks. */
void read_unit_start(struct read_unit *unit);
/* Instead of hurry and start, for clients' reads: those follow only where unit->cached does not have it all, and the cache then gets it. */
void read_unit_start_near(struct read_unit *unit);
/* Time goes on: hedges what is slow, gives up what is dead, asks again where the node was full. */
void read_unit_tick(struct read_unit *unit, uint64_t now_ns, uint64_t hedge_ns);
/* READY: wanted bytes of one cell; the buffer is borrowed from the unit. */
struct slice read_unit_piece(const struct read_unit *unit, struct geometry_piece piece, struct buffer **ret_buffer);
/* Likewise a whole cell, unless the unit was narrowed. */
struct slice read_unit_cell(const struct read_unit *unit, unsigned shard, uint32_t stripe, struct buffer **ret_buffer);
/* At any time; calls under way end by themselves. */
void read_unit_free(struct read_unit *unit);

#endif
