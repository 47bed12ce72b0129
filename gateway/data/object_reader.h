/*
 * object_reader - the bytes of a range of an object, in order, each verified before it is handed out.
 *
 *   open -> next, next, ... (on_ready after WOULD_BLOCK) -> end or error -> close
 *
 * Cells are read ahead in a bounded window. A lost, corrupt or slow shard is replaced by decoding from
 * the others; only when fewer than k of a stripe's cells can be had does the stream fail, before any wrong byte:
 * UNAVAILABLE when disks are away, CORRUPT when they are there and the bytes are not. A version that is deleted while it is read is read on
 * for some minutes, then UNAVAILABLE, too: nothing else may be freed meanwhile (metadata/README.md, "Sessions").
 * A tiered extent is read from its bundle: UNAVAILABLE when the remote fails, has lost the bundle or returns wrong bytes.
 *
 * Thread: the executor given at open (serial) calls everything and gets on_ready.
 * Memory: views of the nodes' reply buffers, no copy; counted in the budget. What is opened is a copy, of one cell at a time.
 */
#ifndef GATEWAY_DATA_OBJECT_READER_H
#define GATEWAY_DATA_OBJECT_READER_H

#include "common/base/span.h"
#include "gateway/data/data_store.h"
#include "gateway/data/object_seal.h"

struct edge_cache;
struct object_reader;

struct object_reader_params {
    struct executor *executor;
    struct span_context span;         /* of which its calls are parts */
    uint64_t first, length;           /* wanted range of the object (or of the part: as the extents count) */
    uint64_t session;                 /* of the pin that holds `index` so far; 0: the one of now */
    uint64_t index;                   /* meta_object_reply.index: pinned with the session until close, or with `more` until a later one
                                         will do; the handler's own pin must last until open returned */
    uint32_t extent_count;            /* as answered by OBJECT; copied */
    const struct meta_data_extent *extents;
    uint64_t extents_until;           /* likewise */
    const struct meta_query *more;    /* how to ask for what lies beyond: type (EXTENTS, PART), bucket_id, key, and what names the version
                                         or part; copied. NULL: the extents cover the range */
    const struct object_seal *seal;   /* of a sealed version; borrowed. NULL: bytes come as they are stored, and a sealed extent fails */
    struct edge_cache *cache;         /* NULL: none. Only for bytes that go to a client, and are stored nowhere */
    uint64_t nonce;                   /* with a cache: of the version */
    bool is_for_client;               /* as in struct tier_call */
    uint64_t account_tag;             /* likewise */
    void (*on_ready)(void *data);     /* once after WOULD_BLOCK, never inside a call */
    void *data;
};

struct object_reader *object_reader_open(struct data_store *store, const struct object_reader_params *params);
/* OK: the next bytes, and one reference to the buffer that they lie in (gives: buffer_unref). At the end of the range
 * OK with an empty slice and NULL. WOULD_BLOCK: on_ready will follow. Anything else: the stream is over, cut it. */
MUST_CHECK enum errc object_reader_next(struct object_reader *reader, struct slice *ret_bytes,
                                        struct buffer **ret_buffer);
/*
 * For a caller that may hold the bytes for long. From now on they count for the memory budget until object_reader_repay(), which must
 * not wait for on_ready: the reader may need that memory.
 */
void object_reader_lend(struct object_reader *reader);
void object_reader_repay(struct object_reader *reader);
/* Whether other readers wait for memory that this one holds of a tier's share. */
bool object_reader_holds_up_tier(const struct object_reader *reader);
const struct error *object_reader_error(const struct object_reader *reader);
/* After a failure: a tier has answered, but not with the bytes that were stored there. */
bool object_reader_found_tier_damage(const struct object_reader *reader);
/* At any time, once; no callback runs afterwards. Calls under way end behind the scenes. */
void object_reader_close(struct object_reader *reader);

#endif
