/*
 * md5_lanes - MD5 (RFC 1321) of several streams at once, one in each lane of a vector register.
 *
 * A step of MD5 waits for the one before it, so one stream can't use more of a core than it does; others can, beside it. Of the whole
 * core's 600 MiB/s a single stream has all; 8 streams have 2,700 to 3,500 together with AVX2 (docs/internals/decisions.md).
 * Only for ETag and Content-MD5: it promises nothing about security.
 * Thread: a stream has one owner.  Memory: none.
 */
#ifndef COMMON_BASE_CRYPTO_MD5_LANES_H
#define COMMON_BASE_CRYPTO_MD5_LANES_H

#include "common/base/digest.h"
#include "common/base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define MD5_LANES_MAX 16
#define MD5_BLOCK_BYTES 64

struct md5_stream {
    uint32_t state[4];
    uint64_t bytes;                 /* fed so far */
    uint8_t tail[MD5_BLOCK_BYTES];  /* the last bytes % 64 of them */
};

struct md5_input {
    struct md5_stream *stream;
    struct slice bytes;
};

/* So many streams at once are the fastest on this processor: 4, 8 or 16. */
size_t md5_lanes(void);
void md5_stream_init(struct md5_stream *stream);
/* Feeds each stream its bytes. At most MD5_LANES_MAX inputs, no stream twice; `inputs` is used up. Fastest where lengths are alike. */
void md5_streams_update(struct md5_input *inputs, size_t count);
void md5_stream_update(struct md5_stream *stream, struct slice bytes);
void md5_stream_final(struct md5_stream *stream, uint8_t ret_bytes[MD5_BYTES]);

#endif
