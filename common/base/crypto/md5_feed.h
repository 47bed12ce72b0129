/*
 * md5_feed - MD5 of a stream out of the buffers it lies in anyway, in lanes with that of other streams (md5_lanes.h).
 *
 *   md5_feed_add ... add -> md5_feed_want -> (on_hashed ... until so much is hashed) -> md5_feed_final
 *
 * Nothing is hashed before somebody wants it: until then other streams have bytes too, and whoever must hash his own takes along what
 * waits of theirs, whichever threads they are on. So a stream should be wanted late, but before its buffers are given back.
 * A stream that runs far ahead of its MD5, as a single one does, gets it from a thread of its own (md5_feed_help).
 * Thread: the calls and on_hashed are the executor's; the bytes may be read by any thread until they are hashed.
 * Memory: holds a reference to each buffer until its bytes are hashed.
 */
#ifndef COMMON_BASE_CRYPTO_MD5_FEED_H
#define COMMON_BASE_CRYPTO_MD5_FEED_H

#include "common/base/buffer.h"
#include "common/base/digest.h"
#include "common/base/env.h"

/* Less than this is hashed faster than it is handed over. */
#define MD5_FEED_BYTES_MIN (16u << 10)

struct md5_feed;

/* Of the whole process: where long streams are hashed before they are wanted. NULL: nowhere any more; the executor may then be destroyed,
 * before those of the streams. */
void md5_feed_help(struct executor *executor);

/* executor: a serial one. on_hashed: more may be hashed than at the last call; only while something is wanted. */
struct md5_feed *md5_feed_new(struct executor *executor, void (*on_hashed)(void *data), void *data);
/* At any time; no on_hashed any more. NULL is fine. */
void md5_feed_end(struct md5_feed *feed);

/* The next bytes of the stream, which lie in this buffer and do not change any more. */
void md5_feed_add(struct md5_feed *feed, struct buffer *buffer, struct slice bytes);
/* Gives up all that is not hashed, as if it were: the stream has failed, and its buffers are needed. */
void md5_feed_drop(struct md5_feed *feed);
uint64_t md5_feed_added(const struct md5_feed *feed);
/* True: so many bytes of the stream, which must have been added, are hashed. Else on_hashed comes. */
bool md5_feed_want(struct md5_feed *feed, uint64_t bytes);
/* Once all is hashed, and nothing more comes. */
void md5_feed_final(struct md5_feed *feed, uint8_t ret_bytes[MD5_BYTES]);

#endif
