#include "gateway/data/shard_choice.h"

static bool local_disks_keep_up(const struct data_store *store)
{
    const uint64_t all_ns = atomic_load_explicit(&store->read_latency_ns, memory_order_relaxed);
    return atomic_load_explicit(&store->local_read_latency_ns, memory_order_relaxed) <= all_ns + all_ns / 4;
}

/* Adds candidates in the order of their indexes, from `first` on and then from 0, until there are k. */
static uint32_t choice_fill(uint32_t choice, uint32_t candidates, unsigned first, const struct extent_code *code)
{
    const unsigned shard_count = (unsigned)code->k + code->m;
    for (unsigned i = 0; i < shard_count && __builtin_popcount(choice) < code->k; i++) {
        choice |= candidates & 1U << (first + i) % shard_count;
    }
    return choice;
}

uint32_t shard_choice(const struct data_store *store, const struct extent *extent, const struct cluster_map_shard where[CODE_SHARDS_MAX])
{
    const struct extent_code *code = &extent->code;
    uint32_t usable = 0, local = 0;
    for (unsigned i = 0; i < (unsigned)code->k + code->m; i++) {
        usable |= (uint32_t)(where[i].readable && where[i].channel != NULL && !where[i].slow) << i;
        local |= (uint32_t)where[i].is_local << i;
    }
    usable &= ~extent->missing;
    const uint32_t data = (1U << code->k) - 1;
    uint32_t choice = local_disks_keep_up(store) ? choice_fill(0, usable & local, 0, code) : 0;
    /* Extents leave out different data shards, which spreads the load over the other machines. */
    choice = choice_fill(choice, usable & data, extent->id.bytes[ID_BYTES - 1] % code->k, code);
    return choice_fill(choice, usable, 0, code);
}
