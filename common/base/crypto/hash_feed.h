/*
 * hash_feed - hashes a stream from the buffers that hold it anyway, in lanes with other streams (hash_lanes.h).
 *
 *   hash_feed_add ... add -> hash_feed_want -> (on_hashed ... until so much is hashed) -> hash_feed_final
 *
 * A pass takes the same time however many lanes are in use, so hashing is put off until other streams have bytes too.
 * - A short stream is hashed on its own executor once it is wanted, together with the pending bytes of other short streams.
 * - Long streams are hashed by the pool of hash_feed_use_pool(), whenever all of them have bytes or one cannot wait any longer.
 *
 * Thread: the calls and on_hashed belong to the feed's executor. Any thread may read the bytes until they are hashed.
 * Memory: holds a reference to each buffer until its bytes are hashed.
 */
#ifndef COMMON_BASE_CRYPTO_HASH_FEED_H
#define COMMON_BASE_CRYPTO_HASH_FEED_H

#include "common/base/buffer.h"
#include "common/base/crypto/hash_lanes.h"
#include "common/base/env.h"

#define HASH_FEED_BYTES_MIN   (16u << 10) /* Less than this is hashed faster than it is handed over. */
#define HASH_FEED_LONG_BYTES  (2u << 20)
#define HASH_FEED_PATIENCE_MS 20 /* Wanted bytes wait so long for other streams. */

struct chunk_hasher;
struct hash_feed;

struct hash_feed_params {
    struct executor *executor; /* a serial one */
    uint64_t length;
    bool computes[HASH_KIND_COUNT];
    bool hashes_chunks;            /* see hash_feed_chunks() */
    void (*on_hashed)(void *data); /* More may be hashed than before. Called only after hash_feed_want() has returned false. */
    void *data;
};

/* Sets the pool for the whole process. It needs a thread for each kind of hash. After a call with NULL, long streams are treated like short
 * ones, and the pool may be destroyed, before the executors of the streams. */
void hash_feed_use_pool(struct executor *pool, unsigned thread_count);
/* Whether this processor hashes even two streams faster in lanes than one after the other. */
bool hash_feed_pays_off(enum hash_kind kind);

struct hash_feed *hash_feed_new(const struct hash_feed_params *params);
/* May be called at any time, and with NULL. on_hashed is not called afterwards. */
void hash_feed_end(struct hash_feed *feed);
/* The hasher that receives all added bytes, or NULL without hashes_chunks. It belongs to the feed. */
struct chunk_hasher *hash_feed_chunks(const struct hash_feed *feed);

/* The next bytes of the stream, which lie in this buffer and no longer change. */
void hash_feed_add(struct hash_feed *feed, struct buffer *buffer, struct slice bytes);
/* Gives up the pending bytes as if they were hashed, because the stream has failed and its buffers are needed. */
void hash_feed_drop(struct hash_feed *feed);
uint64_t hash_feed_added(const struct hash_feed *feed);
/* True if so many bytes of the stream, which must have been added, are hashed. Otherwise on_hashed will be called. */
bool hash_feed_want(struct hash_feed *feed, uint64_t bytes);
/* The stream is blocked, so the bytes that it wants must not wait for other streams. Wanting the whole length implies this. */
void hash_feed_hurry(struct hash_feed *feed);
/* Call this after the whole stream is hashed. */
void hash_feed_final(struct hash_feed *feed, enum hash_kind kind, uint8_t *ret_bytes);

#endif
