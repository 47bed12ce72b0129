#include "metadata/machine/read_cache.h"

#include "common/base/mem.h"

void read_cache_init(struct read_cache *cache)
{
    sharded_lock_init(&cache->lock);
}

void read_cache_resize(struct read_cache *cache, uint32_t slot_count)
{
    struct read_cache_slot *slots = mem_zalloc(slot_count * sizeof(*slots));
    sharded_lock_take_all(&cache->lock);
    struct read_cache_slot *previous = cache->slots;
    cache->slots = slots;
    cache->slot_count = slot_count;
    sharded_lock_give_all(&cache->lock);
    mem_free(previous);
}

void read_cache_done(struct read_cache *cache)
{
    mem_free(cache->slots);
}

void read_cache_clear(struct read_cache *cache)
{
    sharded_lock_take_all(&cache->lock);
    cache->generation++;
    sharded_lock_give_all(&cache->lock);
}

uint64_t read_cache_tag(struct slice name, uint64_t id)
{
    uint64_t hash = 0xcbf29ce484222325u; /* FNV-1a */
    for (size_t i = 0; i < name.len; i++) {
        hash = (hash ^ name.data[i]) * 0x100000001b3u;
    }
    return name.len > 0 ? hash : id * 0x9e3779b97f4a7c15u;
}

static struct read_cache_slot *slot_of(struct read_cache *cache, uint64_t tag)
{
    return &cache->slots[(tag ^ tag >> 32) & (cache->slot_count - 1)];
}

bool read_cache_get(struct read_cache *cache, uint64_t tag, struct enc *ret_value, uint64_t *ret_generation)
{
    uint8_t *copy = enc_reserve(ret_value, READ_CACHE_BYTES); /* no allocation while the lock is held */
    const unsigned shard = sharded_lock_take_own(&cache->lock);
    const struct read_cache_slot *slot = slot_of(cache, tag);
    *ret_generation = cache->generation;
    size_t len = slot->tag == tag && slot->generation == cache->generation ? slot->len : 0;
    memcpy(copy, slot->bytes, len);
    sharded_lock_give(&cache->lock, shard);
    ret_value->len -= READ_CACHE_BYTES - len;
    return len > 0;
}

void read_cache_put(struct read_cache *cache, uint64_t tag, uint64_t generation, struct slice value)
{
    if (value.len > READ_CACHE_BYTES) {
        return;
    }
    sharded_lock_take_all(&cache->lock);
    if (cache->generation == generation) {
        struct read_cache_slot *slot = slot_of(cache, tag);
        slot->generation = generation;
        slot->tag = tag;
        slot->len = (uint16_t)value.len;
        memcpy(slot->bytes, value.data, value.len);
    }
    sharded_lock_give_all(&cache->lock);
}
