#include "gateway/request/access/access_cache.h"

#include "common/base/mem.h"

struct place {
    uint64_t bucket_id, revision;
    struct bucket_access *access; /* NULL: free */
};

struct access_cache {
    struct bucket_access *none;
    struct place places[ACCESS_CACHE_BUCKETS];
};

struct access_cache *access_cache_create(void)
{
    struct access_cache *cache = mem_zalloc(sizeof(*cache));
    struct bucket_documents nothing = { .policy = SLICE_EMPTY };
    cache->none = bucket_access_create(SLICE_EMPTY, &nothing);
    return cache;
}

void access_cache_destroy(struct access_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    for (size_t i = 0; i < ACCESS_CACHE_BUCKETS; i++) {
        bucket_access_unref(cache->places[i].access);
    }
    bucket_access_unref(cache->none);
    mem_free(cache);
}

struct bucket_access *access_cache_none(struct access_cache *cache)
{
    return bucket_access_ref(cache->none);
}

struct bucket_access *access_cache_find(struct access_cache *cache, uint64_t bucket_id, uint64_t revision)
{
    const struct place *place = &cache->places[bucket_id % ACCESS_CACHE_BUCKETS];
    bool fits = place->access != NULL && place->bucket_id == bucket_id && place->revision == revision;
    return fits ? bucket_access_ref(place->access) : NULL;
}

void access_cache_put(struct access_cache *cache, uint64_t bucket_id, uint64_t revision, struct bucket_access *access)
{
    struct place *place = &cache->places[bucket_id % ACCESS_CACHE_BUCKETS];
    bucket_access_unref(place->access);
    *place = (struct place){ bucket_id, revision, bucket_access_ref(access) };
}
