/*
 * Chooses the primaries of new groups, and replaces those that leave or break a cap.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#define FILL_PERCENT_MAX 1000
#define LOAD_STEPS 32 /* disks of nearly the same size count as equal, or each group would get the same neighbors */

void plan_add(struct plan *plan, struct plan_group *group, unsigned disk)
{
    struct plan_disk *to = &plan->disks[disk];
    ASSERT(group->count < CODE_SHARDS_MAX);
    group->disks[group->count++] = (uint16_t)disk;
    if (!group->group->taken) {
        return;
    }
    if (to->have == to->capacity) {
        to->capacity = 2 * to->capacity + LAYOUT_DISK_GROUPS;
        to->groups = mem_realloc(to->groups, to->capacity * sizeof(struct plan_group *));
    }
    to->groups[to->have++] = group;
    to->data += group->data;
}

void plan_drop(struct plan *plan, struct plan_group *group, unsigned disk)
{
    struct plan_disk *from = &plan->disks[disk];
    unsigned at = 0;
    while (at < group->count && group->disks[at] != disk) {
        at++;
    }
    ASSERT(at < group->count);
    group->disks[at] = group->disks[--group->count];
    for (unsigned i = 0; i < from->have; i++) {
        if (from->groups[i] == group) {
            from->groups[i] = from->groups[--from->have];
            from->data -= group->data;
            return;
        }
    }
}

static bool caps_allow(const struct plan *plan, const struct spread_caps *caps, const struct plan_group *group, unsigned disk,
                       unsigned without)
{
    const struct spread_place *places = plan->domains->places;
    unsigned beside[SPREAD_LEVELS] = { 0 };
    for (unsigned i = 0; i < group->count; i++) {
        unsigned other = group->disks[i];
        if (other == without) {
            continue;
        }
        for (unsigned level = 0; level < SPREAD_LEVELS && places[other].domain[level] == places[disk].domain[level]; level++) {
            if (other == disk || ++beside[level] >= caps->cap[level]) {
                return false;
            }
        }
    }
    return true;
}

bool plan_fits(const struct plan *plan, const struct plan_group *group, unsigned disk, unsigned without)
{
    return caps_allow(plan, &plan->caps, group, disk, without);
}

double plan_fill_percent(const struct plan_disk *disk)
{
    return 100 * disk->data / (disk->data_share + SHARE_EPSILON);
}

static double load(const struct plan_disk *disk)
{
    return (disk->have + 1) / (disk->share + SHARE_EPSILON);
}

static uint64_t load_key(const struct plan_disk *disk)
{
    return plan_key_then((uint64_t)(disk->have >= disk->floor) + (disk->have >= disk->ceil), load(disk) * LOAD_STEPS);
}

static void primaries_mark(struct plan *plan, const struct plan_group *group, bool is_marked)
{
    for (unsigned i = 0; i < group->count; i++) {
        plan_mark(plan, group->disks[i], is_marked);
    }
}

/* The group's primaries are marked. */
static unsigned taker_find(const struct plan_queue *takers)
{
    unsigned disk = plan_queue_fitting(takers, &takers->plan->caps);
    return disk != PLAN_NO_DISK ? disk : plan_queue_fitting(takers, &takers->plan->caps_now);
}

/* ---- new groups ---- */

/* Where only a few disks get a group more than the rest, they are the first to give one to the next new disk. So the fullest get it. */
static double extra_rank(const struct plan_disk *disk)
{
    bool is_extra = disk->have + 0.5 > disk->share;
    return is_extra ? FILL_PERCENT_MAX - plan_fill_percent(disk) : 0;
}

static uint64_t newcomer_key(const struct plan *plan, unsigned index)
{
    const struct plan_disk *disk = &plan->disks[index];
    return disk->takes ? plan_key_end(plan_key_then(load_key(disk), extra_rank(disk)), plan, index, disk->have) : PLAN_NO_KEY;
}

static void group_fill(struct plan_queue *takers, struct plan_group *group)
{
    struct plan *plan = takers->plan;
    while (group->count < plan->width) {
        unsigned disk = taker_find(takers);
        ASSERT(disk != PLAN_NO_DISK); /* within caps_now there is room for a whole group, whatever was chosen first: spread.h */
        plan_add(plan, group, disk);
        plan_mark(plan, disk, true);
        plan_queue_update(takers, disk);
    }
    primaries_mark(plan, group, false);
}

void plan_fill(struct plan *plan, unsigned first)
{
    struct plan_queue takers;
    plan_queue_init(&takers, plan, newcomer_key);
    for (unsigned i = first; i < plan->group_count; i++) {
        group_fill(&takers, &plan->groups[i]);
    }
    plan_queue_done(&takers);
}

/* ---- primaries that must go ---- */

/* The caps by which a group is repaired. Offline disks can put the first ones out of reach. */
enum aim {
    AIM_BEST,     /* those of all disks that stay */
    AIM_TOLERANT, /* up to m in a domain, which survives the same losses of single domains */
    AIM_NO_WORSE, /* what the disks that take data allow, as far as that weakens the group no further */
    AIM_ANY,      /* what those disks allow; this replaces only primaries that leave */
    AIM_COUNT
};

static void aims_find(const struct plan *plan, const struct plan_group *group, struct spread_caps ret_aims[AIM_COUNT])
{
    struct spread_taken taken;
    spread_begin(&taken);
    for (unsigned i = 0; i < group->count; i++) {
        spread_take(&taken, &plan->domains->places[group->disks[i]]);
    }
    ret_aims[AIM_BEST] = plan->caps;
    ret_aims[AIM_ANY] = plan->caps_now;
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        const unsigned most = spread_most(&taken, (enum spread_level)level);
        const unsigned tolerant = plan->caps.cap[level] > plan->class.m ? plan->caps.cap[level] : plan->class.m;
        const unsigned no_worse = most < plan->caps_now.cap[level] ? most : plan->caps_now.cap[level];
        ret_aims[AIM_TOLERANT].cap[level] = (uint16_t)tolerant;
        ret_aims[AIM_NO_WORSE].cap[level] = (uint16_t)(no_worse > tolerant ? no_worse : tolerant);
    }
}

/* A rebuild takes as long as its busiest node, so nodes take turns. */
static uint64_t successor_key(const struct plan *plan, unsigned index)
{
    const struct plan_disk *disk = &plan->disks[index];
    uint64_t key = plan_key_then(load_key(disk), plan->node_gains[plan->domains->places[index].domain[SPREAD_NODE]]);
    return disk->takes ? plan_key_end(plan_key_then(key, plan_fill_percent(disk)), plan, index, disk->have) : PLAN_NO_KEY;
}

/* Of the primaries that leave or break a cap, the one with the highest load. A disk that leaves has no share, so it comes first. */
static unsigned misfit_find(const struct plan *plan, const struct spread_caps *caps, const struct plan_group *group)
{
    unsigned worst = PLAN_NO_DISK;
    for (unsigned i = 0; i < group->count; i++) {
        unsigned disk = group->disks[i];
        bool stays = plan->disks[disk].standing != LAYOUT_LEAVES && caps_allow(plan, caps, group, disk, disk);
        if (!stays && (worst == PLAN_NO_DISK || load(&plan->disks[disk]) > load(&plan->disks[worst]))) {
            worst = disk;
        }
    }
    return worst;
}

/* Drops misfits, and takes back those that fit once the others have gone. */
static void group_prune(struct plan *plan, const struct spread_caps *caps, struct plan_group *group)
{
    unsigned dropped[CODE_SHARDS_MAX];
    unsigned count = 0;
    for (unsigned disk = misfit_find(plan, caps, group); disk != PLAN_NO_DISK; disk = misfit_find(plan, caps, group)) {
        plan_drop(plan, group, disk);
        dropped[count++] = disk;
    }
    while (count > 0) {
        unsigned disk = dropped[--count];
        if (plan->disks[disk].standing != LAYOUT_LEAVES && caps_allow(plan, caps, group, disk, PLAN_NO_DISK)) {
            plan_add(plan, group, disk);
        }
    }
}

static unsigned spare_find(const struct plan *plan, const struct spread_caps *caps, const struct plan_group *group)
{
    unsigned best = PLAN_NO_DISK;
    for (unsigned i = 0; i < group->group->count; i++) {
        unsigned disk = group->group->disks[i];
        if (plan->disks[disk].takes && caps_allow(plan, caps, group, disk, PLAN_NO_DISK) &&
            (best == PLAN_NO_DISK || successor_key(plan, disk) < successor_key(plan, best))) {
            best = disk;
        }
    }
    return best;
}

static bool successor_add(struct plan_queue *takers, const struct spread_caps *caps, struct plan_group *group)
{
    struct plan *plan = takers->plan;
    primaries_mark(plan, group, true);
    const bool has_position = group->reserved + group->moved < PLACEMENT_GROUP_DISKS_MAX;
    unsigned disk = has_position ? plan_queue_fitting(takers, caps) : spare_find(plan, caps, group);
    primaries_mark(plan, group, false);
    if (disk == PLAN_NO_DISK) {
        return false;
    }
    plan_add(plan, group, disk);
    group->moved++;
    plan->node_gains[plan->domains->places[disk].domain[SPREAD_NODE]]++;
    const struct plan_range node = plan_domain_of(plan, SPREAD_NODE, disk)->disks;
    for (unsigned rank = node.first; rank < node.end; rank++) {
        plan_queue_update(takers, plan->domains->order[rank]);
    }
    return true;
}

static void keys_update(struct plan_queue *takers, const struct plan_group *group)
{
    for (unsigned i = 0; i < group->count; i++) {
        plan_queue_update(takers, group->disks[i]);
    }
}

static void group_restore(struct plan_queue *takers, struct plan_group *group, const struct plan_group *before)
{
    const struct plan_group failed = *group;
    for (unsigned i = 0; i < failed.count; i++) {
        plan_drop(takers->plan, group, failed.disks[i]);
    }
    for (unsigned i = 0; i < before->count; i++) {
        plan_add(takers->plan, group, before->disks[i]);
    }
    group->moved = before->moved;
    keys_update(takers, &failed);
    keys_update(takers, group);
}

/* False: the aim is out of reach, and the group is as it was. Each successor meets the best aim that it can. */
static bool aim_try(struct plan_queue *takers, struct plan_group *group, const struct spread_caps aims[AIM_COUNT], unsigned aim)
{
    static const struct spread_caps no_caps = { { UINT16_MAX, UINT16_MAX, UINT16_MAX } };
    const struct plan_group before = *group;
    group_prune(takers->plan, aim == AIM_ANY ? &no_caps : &aims[aim], group);
    keys_update(takers, &before);
    for (unsigned tried = AIM_BEST; tried <= aim && group->count < before.count;) {
        tried += !successor_add(takers, &aims[tried], group);
    }
    if (group->count < before.count) {
        group_restore(takers, group, &before);
        return false;
    }
    return true;
}

/* A group that cannot be filled stays as it was: data on a disk that leaves is better than none. */
static unsigned group_mend(struct plan_queue *takers, struct plan_group *group)
{
    const struct plan *plan = takers->plan;
    if (misfit_find(plan, &plan->caps, group) == PLAN_NO_DISK) {
        return 0;
    }
    struct spread_caps aims[AIM_COUNT];
    aims_find(plan, group, aims);
    for (unsigned aim = AIM_BEST; aim < AIM_COUNT; aim++) {
        if (aim_try(takers, group, aims, aim)) {
            return group->moved;
        }
    }
    return 0;
}

unsigned plan_mend(struct plan *plan)
{
    struct plan_queue takers;
    unsigned gone = 0;
    plan_queue_init(&takers, plan, successor_key);
    for (unsigned i = 0; i < plan->group_count; i++) {
        gone += group_mend(&takers, &plan->groups[i]);
    }
    plan_queue_done(&takers);
    return gone;
}
