/*
 * access_cache - the access documents of the buckets that a loop has served lately, by bucket id and revision.
 *
 * A place for each of ACCESS_CACHE_BUCKETS buckets; ids are given in order, so that new buckets replace the oldest.
 * Thread: one loop.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACCESS_CACHE_H
#define GATEWAY_REQUEST_ACCESS_ACCESS_CACHE_H

#include "gateway/access/bucket_access.h"

#include <stdint.h>

#define ACCESS_CACHE_BUCKETS 1024

struct access_cache;
struct access_cache *access_cache_create(void);
void access_cache_destroy(struct access_cache *cache); /* NULL is fine */

/* What they return is a reference of the caller's. */
struct bucket_access *access_cache_none(struct access_cache *cache); /* of a bucket without documents */
struct bucket_access *access_cache_find(struct access_cache *cache, uint64_t bucket_id, uint64_t revision); /* NULL: not there */
/* Keeps a reference of its own. */
void access_cache_put(struct access_cache *cache, uint64_t bucket_id, uint64_t revision, struct bucket_access *access);

#endif
