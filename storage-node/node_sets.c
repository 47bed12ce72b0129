/*
 * Sets of segments, by which maintenance finds its work without a walk over all of them.
 *
 * A set is a bitmap of numbers in the chunks of the segment table, which are never freed. So any thread can add a number without a
 * lock, even if its segment is being deleted. The counts lag behind the bits while an addition is under way; the reader then finds
 * the number at its next tick.
 */
#include "storage-node/node_segment.h"

void segment_set_put(struct segments *segments, enum segment_set set, uint64_t number, bool is_member)
{
    struct segment_chunk *chunk = segments_chunk_find(segments, number);
    if (chunk == NULL) {
        return;
    }
    _Atomic uint64_t *word = &chunk->set_bits[set][number % SEGMENT_TABLE_CHUNK / 64];
    const uint64_t bit = UINT64_C(1) << (number % 64);
    const uint64_t before = is_member ? atomic_fetch_or(word, bit) : atomic_fetch_and(word, ~bit);
    if (((before & bit) != 0) != is_member) {
        atomic_fetch_add(&chunk->set_counts[set], is_member ? 1 : -1);
        atomic_fetch_add(&segments->set_counts[set], is_member ? 1 : -1);
    }
}

void segment_changed(struct segments *segments, uint64_t number)
{
    segment_set_put(segments, SEGMENTS_CHANGED, number, true);
}

/* 0: none. */
static uint64_t number_next(struct segments *segments, enum segment_set set, uint64_t number)
{
    const uint64_t end = atomic_load(&segments->set_counts[set]) > 0 ? atomic_load(&segments->next) : 0;
    while (number < end) {
        struct segment_chunk *chunk = segments_chunk_find(segments, number);
        if (chunk == NULL || atomic_load(&chunk->set_counts[set]) == 0) {
            number = align_up(number + 1, SEGMENT_TABLE_CHUNK);
            continue;
        }
        const uint64_t bits = atomic_load(&chunk->set_bits[set][number % SEGMENT_TABLE_CHUNK / 64]) >> (number % 64);
        if (bits != 0) {
            return number + (unsigned)__builtin_ctzll(bits);
        }
        number = align_up(number + 1, 64);
    }
    return 0;
}

struct segment *segment_set_next(struct segments *segments, enum segment_set set, uint64_t from)
{
    for (uint64_t number = number_next(segments, set, from); number != 0; number = number_next(segments, set, number + 1)) {
        struct segment *segment = segments_find(segments, number);
        if (segment != NULL) {
            atomic_fetch_add(&segments->visits, 1);
            return segment;
        }
        segment_set_put(segments, set, number, false);
    }
    return NULL;
}

void segment_sets_leave(struct segments *segments, uint64_t number)
{
    for (enum segment_set set = 0; set < SEGMENT_SET_COUNT; set++) {
        segment_set_put(segments, set, number, false);
    }
}
