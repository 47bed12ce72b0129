#include "gateway/data/shard_choice.h"

static bool local_disks_keep_up(const struct data_store *store)
{
    const uint64_t remote_ns = atomic_load_explicit(&store->read_latency_ns, memory_order_relaxed);
    return remote_ns == 0 || atomic_load_explicit(&store->local_read_latency_ns, memory_order_relaxed) <= remote_ns + remote_ns / 2;
}

/* Adds candidates in the order of their indexes until there are k. */
static uint32_t choice_fill(uint32_t choice, uint32_t candidates, unsigned k)
{
    for (uint32_t left = candidates & ~choice; left != 0 && (unsigned)__builtin_popcount(choice) < k; left &= left - 1) {
        choice |= 1U << __builtin_ctz(left);
    }
    return choice;
}

/* The data shard among these whose machine has the most of them. Extents settle a tie differently. */
static unsigned most_crowded(uint32_t shards, const struct extent *extent, const struct cluster_map_shard *where)
{
    const unsigned k = extent->code.k;
    unsigned best = 0, best_count = 0;
    for (unsigned step = 0; step < k; step++) {
        const unsigned i = (extent->id.bytes[ID_BYTES - 1] + step) % k;
        unsigned count = 0;
        for (unsigned j = 0; j < k; j++) {
            count += (shards >> i & shards >> j & 1) != 0 && where[j].link == where[i].link;
        }
        if (count > best_count) {
            best = i;
            best_count = count;
        }
    }
    return best;
}

uint32_t shard_choice(const struct data_store *store, const struct extent *extent, const struct cluster_map_shard where[CODE_SHARDS_MAX])
{
    const unsigned k = extent->code.k;
    uint32_t usable = 0, local = 0, in_zone = 0;
    for (unsigned i = 0; i < k + extent->code.m; i++) {
        usable |= (uint32_t)(where[i].readable && where[i].channel != NULL && !where[i].slow) << i;
        local |= (uint32_t)where[i].is_local << i;
        in_zone |= (uint32_t)where[i].is_near << i;
    }
    usable &= ~extent->missing;
    const uint32_t on_machine = local_disks_keep_up(store) ? choice_fill(0, usable & local, k) : 0;
    const uint32_t near = choice_fill(on_machine, usable & in_zone, k);
    uint32_t data = usable & ((1U << k) - 1) & ~near;
    while ((unsigned)__builtin_popcount(near | data) > k) { /* so that the other machines' links carry equal loads */
        data &= ~(1U << most_crowded(data, extent, where));
    }
    return choice_fill(near | data, usable, k);
}
