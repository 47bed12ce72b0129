/*
 * Capacity divides the primaries among the zones, a zone's among its racks, and so on. A domain gets no more than its cap in every
 * group, and what it cannot take goes to the others.
 */
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#define DISK_LEVEL SPREAD_LEVELS

/* A domain or a disk. Those with the same parent are adjacent. */
struct part {
    double weight, limit, amount;
    bool is_full;
    unsigned child_count;
    struct part *children;
};

/* Returns whether another child reached its limit. Each of those takes a primary of every group, so there are at most k+m rounds. */
static bool divide_round(const struct part *parent)
{
    double weights = 0;
    double rest = parent->amount;
    bool is_changed = false;
    for (unsigned i = 0; i < parent->child_count; i++) {
        const struct part *child = &parent->children[i];
        weights += child->is_full ? 0 : child->weight;
        rest -= child->is_full ? child->limit : 0;
    }
    for (unsigned i = 0; i < parent->child_count; i++) {
        struct part *child = &parent->children[i];
        double wanted = weights > 0 ? rest * child->weight / weights : 0;
        if (!child->is_full && wanted > child->limit + SHARE_EPSILON) {
            child->is_full = true;
            is_changed = true;
        }
        child->amount = child->is_full ? child->limit : wanted;
    }
    return is_changed;
}

static void divide(const struct part *parent)
{
    while (divide_round(parent)) {
    }
    for (unsigned i = 0; i < parent->child_count; i++) {
        divide(&parent->children[i]);
    }
}

/* Adds the parts of `level` within the range to `parent`. unused[level] is the next free part of each level. */
static void children_add(const struct plan *plan, struct part *parent, unsigned level, struct plan_range range, unsigned groups,
                         struct part *unused[DISK_LEVEL + 1])
{
    parent->children = unused[level];
    for (unsigned rank = range.first; rank < range.end; parent->child_count++) {
        struct part *child = unused[level]++;
        unsigned disk = plan->domains->order[rank];
        if (level == DISK_LEVEL) {
            child->weight = plan->disks[disk].standing == LAYOUT_LEAVES ? 0 : (double)plan->input->disks[disk].bytes;
            child->limit = child->weight > 0 ? groups : 0;
            rank++;
        } else {
            const struct plan_range inner = plan_domain_of(plan, level, disk)->disks;
            double cap = (double)plan->caps.cap[level] * groups;
            children_add(plan, child, level + 1, inner, groups, unused);
            child->limit = child->limit < cap ? child->limit : cap;
            rank = inner.end;
        }
        parent->weight += child->weight;
        parent->limit += child->limit;
    }
}

static void share_set(struct plan_disk *disk, double share, double data_per_primary)
{
    disk->share = share;
    disk->floor = (unsigned)(share + SHARE_EPSILON);
    disk->ceil = share > disk->floor + SHARE_EPSILON ? disk->floor + 1 : disk->floor;
    disk->data_share = share * data_per_primary;
}

void plan_shares(struct plan *plan, unsigned writable_groups)
{
    struct part cluster = { .amount = (double)writable_groups * plan->width };
    struct part *parts[DISK_LEVEL + 1];
    struct part *unused[DISK_LEVEL + 1];
    for (unsigned level = 0; level <= DISK_LEVEL; level++) {
        unsigned count = level == DISK_LEVEL ? plan->disk_count : plan->domains->count[level];
        parts[level] = unused[level] = mem_zalloc(count * sizeof(struct part));
    }
    children_add(plan, &cluster, 0, (struct plan_range){ 0, plan->disk_count }, writable_groups, unused);
    divide(&cluster);
    double data_per_primary = writable_groups > 0 ? plan->data / cluster.amount : 0;
    for (unsigned disk = 0; disk < plan->disk_count; disk++) {
        share_set(&plan->disks[disk], parts[DISK_LEVEL][plan->domains->ranks[disk]].amount, data_per_primary);
    }
    for (unsigned level = 0; level <= DISK_LEVEL; level++) {
        mem_free(parts[level]);
    }
}
