/*
 * A tournament tree over the disks' ranks. Entry 1 is the root, and entry n holds the lower of entries 2n and 2n + 1. A failure domain
 * is a range of ranks, so skipping one costs log(disks), however many disks it has.
 */
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#include <string.h>

#define KEY_FIELD_BITS 12
#define KEY_HASH_BITS  25

struct plan_queue_entry {
    uint64_t key;
    unsigned disk;
};

static const struct plan_queue_entry no_entry = { PLAN_NO_KEY, PLAN_NO_DISK };

uint64_t plan_key_then(uint64_t key, double value)
{
    const unsigned most = (1u << KEY_FIELD_BITS) - 1;
    double rounded = value > 0 ? value + 0.5 : 0;
    return key << KEY_FIELD_BITS | (rounded < most ? (unsigned)rounded : most);
}

uint64_t plan_key_end(uint64_t key, const struct plan *plan, unsigned disk, unsigned turn)
{
    struct extent_id id;
    memcpy(id.bytes, plan->input->disks[disk].id.bytes, ID_BYTES);
    store_le64(id.bytes + 8, load_le64(id.bytes + 8) + ((uint64_t)plan->group_count << 32 | turn));
    return key << KEY_HASH_BITS | placement_hash(id) >> (64 - KEY_HASH_BITS);
}

static unsigned lower_child(const struct plan_queue *queue, unsigned at)
{
    unsigned left = 2 * at;
    return queue->entries[left + 1].key < queue->entries[left].key ? left + 1 : left;
}

void plan_queue_init(struct plan_queue *queue, struct plan *plan, plan_key *key)
{
    *queue = (struct plan_queue){ .plan = plan, .key = key, .leaves = 1 };
    while (queue->leaves < plan->disk_count) {
        queue->leaves *= 2;
    }
    queue->entries = mem_alloc(2 * sizeof(*queue->entries) * queue->leaves);
    for (unsigned rank = 0; rank < queue->leaves; rank++) {
        const unsigned *order = plan->domains->order;
        queue->entries[queue->leaves + rank] =
            rank < plan->disk_count ? (struct plan_queue_entry){ key(plan, order[rank]), order[rank] } : no_entry;
    }
    for (unsigned at = queue->leaves - 1; at > 0; at--) {
        queue->entries[at] = queue->entries[lower_child(queue, at)];
    }
}

void plan_queue_done(struct plan_queue *queue)
{
    mem_free(queue->entries);
}

static void key_set(struct plan_queue *queue, unsigned disk, uint64_t key)
{
    unsigned at = queue->leaves + queue->plan->domains->ranks[disk];
    queue->entries[at].key = key;
    for (at /= 2; at > 0; at /= 2) {
        queue->entries[at] = queue->entries[lower_child(queue, at)];
    }
}

void plan_queue_update(struct plan_queue *queue, unsigned disk)
{
    key_set(queue, disk, queue->key(queue->plan, disk));
}

void plan_queue_remove(struct plan_queue *queue, unsigned disk)
{
    key_set(queue, disk, PLAN_NO_KEY);
}

unsigned plan_queue_first(const struct plan_queue *queue, struct plan_range range)
{
    struct plan_queue_entry best = no_entry;
    for (unsigned low = queue->leaves + range.first, end = queue->leaves + range.end; low < end; low = (low + 1) / 2, end /= 2) {
        if (queue->entries[low].key < best.key) {
            best = queue->entries[low];
        }
        if (queue->entries[end - 1].key < best.key) {
            best = queue->entries[end - 1];
        }
    }
    return best.disk;
}

void plan_mark(struct plan *plan, unsigned disk, bool is_marked)
{
    plan->disks[disk].is_marked = is_marked;
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        struct plan_domain *domain = plan_domain_of(plan, level, disk);
        domain->marks = is_marked ? domain->marks + 1 : domain->marks - 1;
    }
}

/* The widest range around the disk that is ruled out; empty if the disk fits. */
static struct plan_range blocked_range(const struct plan *plan, const struct spread_caps *caps, unsigned disk)
{
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        const struct plan_domain *domain = plan_domain_of(plan, level, disk);
        if (domain->marks >= caps->cap[level]) {
            return domain->disks;
        }
    }
    unsigned rank = plan->domains->ranks[disk];
    return (struct plan_range){ rank, rank + plan->disks[disk].is_marked };
}

/* Searches below entry `at`, which covers `span` ranks. */
static void fitting_search(const struct plan_queue *queue, const struct spread_caps *caps, unsigned at, unsigned span,
                           struct plan_queue_entry *best)
{
    const struct plan_queue_entry *entry = &queue->entries[at];
    if (entry->key >= best->key) {
        return;
    }
    queue->plan->steps++;
    const struct plan_range blocked = blocked_range(queue->plan, caps, entry->disk);
    unsigned first = at * span - queue->leaves;
    if (blocked.first == blocked.end) {
        *best = *entry;
    } else if (first < blocked.first || (first + span > blocked.end && blocked.end < queue->plan->disk_count)) {
        fitting_search(queue, caps, 2 * at, span / 2, best);
        fitting_search(queue, caps, 2 * at + 1, span / 2, best);
    }
}

unsigned plan_queue_fitting(const struct plan_queue *queue, const struct spread_caps *caps)
{
    struct plan_queue_entry best = no_entry;
    fitting_search(queue, caps, 1, queue->leaves, &best);
    return best.disk;
}
