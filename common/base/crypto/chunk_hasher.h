/*
 * chunk_hasher - the SHA-256 of each chunk of one stream. The chunks are independent, so several are hashed at once (hash_lanes.h).
 *
 *   begin, add ... add, begin, add ... -> (the lanes are full, or flush) -> take, take ...
 *
 * Thread: one owner, inside whose calls the hashing happens.
 * Memory: holds a reference to each buffer until its bytes are hashed.
 */
#ifndef COMMON_BASE_CRYPTO_CHUNK_HASHER_H
#define COMMON_BASE_CRYPTO_CHUNK_HASHER_H

#include "common/base/buffer.h"
#include "common/base/crypto/hash_lanes.h"

#include <stdbool.h>

#define CHUNK_HASHER_CHUNKS_MAX HASH_LANES_MAX /* that have begun and are not taken */

struct chunk_hasher;

struct chunk_hasher *chunk_hasher_new(void);
void chunk_hasher_free(struct chunk_hasher *hasher); /* NULL is fine */

/* Begins the next chunk, which is not empty. All bytes of the previous one must have been added, and all finished digests taken. */
void chunk_hasher_begin(struct chunk_hasher *hasher, uint64_t chunk_bytes);
/* The next bytes of the current chunk, which lie in this buffer and no longer change. */
void chunk_hasher_add(struct chunk_hasher *hasher, struct buffer *buffer, struct slice bytes);
/* Hashes all that was added, without waiting for further chunks. */
void chunk_hasher_flush(struct chunk_hasher *hasher);
uint64_t chunk_hasher_hashed_bytes(const struct chunk_hasher *hasher);
/* Takes the digest of the oldest chunk. Returns false if there is none, or if it is not finished. */
bool chunk_hasher_take(struct chunk_hasher *hasher, uint8_t ret_digest[SHA256_BYTES]);

#endif
