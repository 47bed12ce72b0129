/*
 * hash_lanes - MD5 or SHA-256 of several streams at once, one in each lane of a vector register.
 *
 * Each step of these hashes depends on the one before it, so vector instructions do little for one stream. Further streams in the other
 * lanes cost almost nothing. MD5 serves only for ETags and Content-MD5, and promises nothing about security.
 * Thread: a stream has one owner.  Memory: none.
 */
#ifndef COMMON_BASE_CRYPTO_HASH_LANES_H
#define COMMON_BASE_CRYPTO_HASH_LANES_H

#include "common/base/digest.h"
#include "common/base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define HASH_LANES_MAX       16
#define HASH_BLOCK_BYTES     64
#define HASH_STATE_WORDS_MAX 8

enum hash_kind { HASH_MD5, HASH_SHA256, HASH_KIND_COUNT };

struct hash_stream {
    enum hash_kind kind;
    uint32_t state[HASH_STATE_WORDS_MAX];
    uint64_t bytes;                 /* fed so far */
    uint8_t tail[HASH_BLOCK_BYTES]; /* the last bytes % 64 of them */
};

struct hash_input {
    struct hash_stream *stream;
    struct slice bytes;
};

/* The most streams that this processor hashes at once. It is 1 where lanes gain nothing. */
size_t hash_lanes(enum hash_kind kind);
void hash_stream_init(struct hash_stream *stream, enum hash_kind kind);
/* Feeds each stream its bytes and empties the inputs. Takes at most HASH_LANES_MAX different streams of one kind, and is fastest if their
 * lengths are equal. */
void hash_streams_update(struct hash_input *inputs, size_t count);
void hash_stream_update(struct hash_stream *stream, struct slice bytes);
/* Writes MD5_BYTES or SHA256_BYTES. */
void hash_stream_final(struct hash_stream *stream, uint8_t *ret_bytes);

#endif
