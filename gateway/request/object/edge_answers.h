/*
 * edge_answers - what the metadata have lately said of objects, for buckets that allow stale reads (docs/reference/serve.md).
 *
 * An answer is given again until its bucket's seconds have passed since it was asked for, this gateway has changed its key or bucket, or a
 * later answer has shown another revision of the bucket. As long as it may be, the session pins its index: the extents that it names are
 * not freed, whether they are in edge_cache.h or not.
 * Thread: any; one of its own lets go of what has ended.   Memory: EDGE_ANSWERS_BYTES_MAX at most; beyond that nothing more is kept.
 */
#ifndef GATEWAY_REQUEST_OBJECT_EDGE_ANSWERS_H
#define GATEWAY_REQUEST_OBJECT_EDGE_ANSWERS_H

#include "gateway/access/bucket_access.h"
#include "gateway/data/session.h"

#define EDGE_ANSWERS_BYTES_MAX (64u << 20)

struct edge_answers;

struct edge_answer {
    uint64_t asked_ns;      /* or earlier */
    struct slice reply;     /* encoded: to OBJECT, of the current version with all of its data */
    bool has_account_block;
    struct public_access_block account_block;
};

struct edge_answers *edge_answers_create(struct env *env, struct session *session); /* gives */
void edge_answers_destroy(struct edge_answers *answers);                            /* before the session */
void edge_answers_stats(struct edge_answers *answers, uint64_t *ret_hits, uint64_t *ret_bytes);

/* Is it known what this revision of the bucket allows? Where it is not, answers of other revisions end here. */
bool edge_answers_knows(struct edge_answers *answers, const struct meta_bucket *bucket);
/* seconds: 0 to S3_STALE_SECONDS_MAX. */
void edge_answers_allow(struct edge_answers *answers, const struct meta_bucket *bucket, unsigned seconds);
bool edge_answers_wants(struct edge_answers *answers, struct slice bucket);
/* The next bucket of which answers may be kept. *at starts at 0. */
bool edge_answers_bucket_next(struct edge_answers *answers, size_t *at, char ret_name[BUCKET_NAME_BYTES_MAX + 1]);
/* The public access block that the bucket's owner has now. If that is news, the bucket's answers end. */
void edge_answers_block_set(struct edge_answers *answers, const struct meta_bucket *bucket, struct public_access_block block);

/* Copies it. pin: the caller's, at the answer's index or before; it has held since before the question. */
void edge_answers_keep(struct edge_answers *answers, const struct meta_bucket *bucket, struct slice key, const struct edge_answer *answer,
                       const struct session_read *pin);
/* True: the reply is a copy in the arena, and the pin has begun, for the caller to end. */
bool edge_answers_find(struct edge_answers *answers, struct slice bucket, struct slice key, struct arena *arena, struct session_read *pin,
                       struct edge_answer *ret_answer);
/* A command has ended: what was asked before now counts no more. Without a key: of the whole bucket; without a bucket: of all. */
void edge_answers_changed(struct edge_answers *answers, struct slice bucket, struct slice key);

#endif
