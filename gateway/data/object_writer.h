/*
 * object_writer - makes the bytes of one object or part durable and says how to refer to them.
 *
 *   open -> push ... push -> finish -> (the handler commits the metadata) -> keep or discard
 *
 * Small objects come back as inline bytes for the metadata record; all others as extents, every shard of
 * which is on stable storage when finish's done runs with OK (or enough of them for the rule of
 * common/cluster/durability.h, and the rest marked missing). Hashes and checksums of the object are the handler's.
 *
 * The length is declared at open, because it decides how the bytes are laid out. Where only a limit is known, what may be the end
 * waits in memory (all of it, of a small object) and becomes an extent of its own.
 *
 * Thread: the executor given at open (serial) calls everything and gets every callback.
 * Memory: push copies; one stream holds config.write_window_bytes and what transfer_window.h adds, counted in the budget.
 * One that compresses also holds the extent that it is gathering (extent_compressor.h).
 */
#ifndef GATEWAY_DATA_OBJECT_WRITER_H
#define GATEWAY_DATA_OBJECT_WRITER_H

#include "common/base/digest.h"
#include "common/base/span.h"
#include "gateway/data/data_store.h"
#include "gateway/data/object_seal.h"

struct hash_feed;
struct object_writer;

/* Of a stream with slack, in memory until its end is known. Not counted in the budget: a client that never ends would keep
 * others waiting for it. */
#define WRITER_HELD_BYTES_MAX (128u << 10)

#define COMPRESS_BYTES_MIN ((64u << 10) + 1) /* smaller objects are packed or stored as copies */

enum write_compression {
    WRITE_PLAIN,
    WRITE_COMPRESSED,      /* what shrinks, unless it is encrypted or small. A move still makes one extent */
    WRITE_COMPRESSED_ONLY, /* for a move: fails with EXISTS where WRITE_COMPRESSED would store the bytes as they are */
};

struct object_writer_params {
    struct executor *executor;
    struct span_context span;         /* of which its calls are parts */
    uint64_t length;                  /* exactly so many bytes will be pushed, or */
    uint64_t slack_bytes;             /* up to so many less (at most WRITER_HELD_BYTES_MAX): the end is known when it comes.
                                         `length` itself: an open stream, of which only the limit is known; takes up to a quarter
                                         more room, of large objects an eighth */
    uint8_t class_k, class_m;         /* of the bucket, or of the object's storage class */
    uint8_t class_medium;             /* likewise */
    struct hash_feed *feed;           /* gets the bytes of a stream without slack that is too large to be inline; NULL: none.
                                         Borrowed; its on_hashed must call object_writer_hashed() */
    const struct object_key *key;     /* extents are sealed; inline bytes are the caller's to seal. NULL: no. Borrowed */
    struct extent_transform sealed_as; /* without a key: the bytes are whole units of one sealed extent (sealed_units_of) */
    enum write_compression compression;
    bool is_move, frees_space;        /* as in extent_writer_params */
    bool never_inline;                /* parts of uploads: an object then never mixes inline bytes with extents */
    struct extent_owner owner;        /* session and object_offset are filled in; key is copied */
    void (*on_ready)(void *data);     /* after a short push: push again. Also when the stream failed */
    void *data;                       /* of on_ready and done */
};

struct object_writer_result {         /* memory of the writer: valid until keep or discard */
    enum errc status;                 /* OK; UNAVAILABLE too few disks (503); NO_SPACE (507); IO; INVALID fewer
                                         bytes pushed than declared; CANCELED */
    struct error error;
    uint8_t data_kind;                /* META_DATA_NONE (0 bytes), META_DATA_INLINE or META_DATA_EXTENTS */
    struct slice inline_bytes;
    uint64_t session;                 /* for the command; 0 without extents */
    uint64_t map_revision;            /* for the command: of the newest map that has every shard where it was written; 0 without */
    uint32_t extent_count;            /* equal to the number of refs */
    const struct extent *extents;
    const struct extent_ref *refs;
};

/* The k of an extent of so many bytes of class k+m: small ones are whole copies. */
uint8_t object_writer_k(const struct data_store *store, uint64_t bytes, uint8_t class_k, uint8_t class_m);
struct object_writer *object_writer_open(struct data_store *store, const struct object_writer_params *params);
/* Takes a prefix of `bytes` (copied) and returns its length. Less than bytes.len: wait for on_ready. A failed
 * stream takes everything and drops it. More than params.length in all is an assert: the handler counts. */
size_t object_writer_push(struct object_writer *writer, struct slice bytes);
/* True: wait for on_ready. A move that compresses may wait long, and until then its source must hold no memory that others need. */
bool object_writer_awaits_memory(struct object_writer *writer);
void object_writer_hashed(struct object_writer *writer);
/* OK while nothing failed: lets the handler stop reading a body early. */
enum errc object_writer_status(const struct object_writer *writer);
/* All bytes are pushed. footer (copied, at most SHARD_FOOTER_BYTES_MAX, may be empty): the object's metadata
 * record, stored with the last extent. done runs once, later, on the executor. */
void object_writer_finish(struct object_writer *writer, struct slice footer,
                          void (*done)(void *data, const struct object_writer_result *result));
/* The writer's end, once, at any time on the executor; no callback runs afterwards.
 * keep: the metadata refer to the extents, or may (commit answered TIMEOUT or UNAVAILABLE: unknown).
 * discard: nothing refers to them and nothing will: calls under way are waited for behind the scenes, then
 * every shard named so far is freed (as far as disks answer; the orphan sweep finds the rest). */
void object_writer_keep(struct object_writer *writer);
void object_writer_discard(struct object_writer *writer);

#endif
