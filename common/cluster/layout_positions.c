/*
 * Gives the planned primaries positions in their groups, and adds spares.
 */
#include "common/cluster/layout_parts.h"

#define POSITIONS_NEW (PLACEMENT_GROUP_DISKS_MAX / 2) /* of a group; more only while no other is free */
#define NO_POSITION   PLACEMENT_GROUP_DISKS_MAX
#define SPARE_STEPS   32
#define SPARE_TURNS   0x80000000u /* keeps the order of spares apart from that of primaries */

uint64_t plan_position_bit(const struct layout_group *group, unsigned disk)
{
    for (unsigned i = 0; i < group->count; i++) {
        if (group->disks[i] == disk) {
            return UINT64_C(1) << i;
        }
    }
    return 0;
}

static bool position_usable(const struct plan *plan, const struct layout_group *group, unsigned position)
{
    return plan->disks[group->disks[position]].standing != LAYOUT_LEAVES;
}

static bool position_vacant(const struct plan *plan, const struct layout_group *group, unsigned position)
{
    return ((group->occupied | group->primary) >> position & 1) == 0 && !position_usable(plan, group, position);
}

unsigned plan_positions_reserved(const struct plan *plan, const struct layout_group *group)
{
    unsigned count = 0;
    for (unsigned i = 0; i < group->count; i++) {
        count += !position_vacant(plan, group, i);
    }
    return count;
}

/* Every group picks the position of the same removed disk first, so that no group names it in the end. */
static unsigned vacancy_find(const struct plan *plan, const struct layout_group *group)
{
    unsigned found = NO_POSITION;
    for (unsigned i = 0; i < group->count; i++) {
        if (position_vacant(plan, group, i) && (found == NO_POSITION || group->disks[i] < group->disks[found])) {
            found = i;
        }
    }
    return found;
}

/* A position that gets another disk is swept, and nothing is rebuilt meanwhile. So vacant ones are used only when the group has many
 * positions, or when removed disks might fill the plan. */
static bool prefers_vacancy(const struct plan *plan, const struct layout_group *group)
{
    const struct layout_limits *limits = &plan->input->limits;
    return group->count >= POSITIONS_NEW || plan->disk_count > limits->disks / 2 || plan->domains->count[SPREAD_NODE] > limits->nodes / 2;
}

/* The bit of the disk's position, which it gets if it has none. 0: there is no room. */
static uint64_t position_take(const struct plan *plan, struct layout_group *group, unsigned disk)
{
    uint64_t bit = plan_position_bit(group, disk);
    if (bit != 0) {
        return bit;
    }
    unsigned position = prefers_vacancy(plan, group) ? vacancy_find(plan, group) : NO_POSITION;
    if (position == NO_POSITION && group->count < PLACEMENT_GROUP_DISKS_MAX) {
        position = group->count++;
    }
    if (position == NO_POSITION) {
        return 0;
    }
    group->disks[position] = (uint16_t)disk;
    group->changed = true;
    return UINT64_C(1) << position;
}

/* Returns how many primaries are on another disk than before. */
static unsigned primaries_write(const struct plan *plan, const struct plan_group *from)
{
    struct layout_group *group = from->group;
    struct layout_group trial = *group;
    uint64_t primary = 0;
    for (unsigned i = 0; i < from->count; i++) {
        uint64_t bit = position_take(plan, &trial, from->disks[i]);
        if (bit == 0) {
            return 0; /* positions have to be emptied first: the group stays */
        }
        primary |= bit;
    }
    unsigned moved = from->is_new ? 0 : (unsigned)__builtin_popcountll(primary & ~group->primary);
    trial.changed = trial.changed || primary != group->primary;
    trial.occupied |= trial.id == 0 ? 0 : group->primary;
    trial.primary = primary;
    *group = trial;
    return moved;
}

/* ---- spares ---- */

static uint64_t spare_key(const struct plan *plan, unsigned index)
{
    const struct plan_disk *disk = &plan->disks[index];
    uint64_t key = plan_key_then(0, SPARE_STEPS * disk->spares / (disk->share + SHARE_EPSILON));
    return disk->takes ? plan_key_end(key, plan, index, SPARE_TURNS + disk->spares) : PLAN_NO_KEY;
}

/* The disk whose node the group uses least, then its rack, then its zone. Of those, the one that is a spare least often. */
static unsigned spare_choose(const struct plan_queue *queue)
{
    struct spread_caps caps = { { UINT16_MAX, UINT16_MAX, UINT16_MAX } };
    unsigned best = plan_queue_fitting(queue, &caps);
    for (unsigned level = SPREAD_LEVELS; best != PLAN_NO_DISK && level-- > 0;) {
        for (unsigned better = best; better != PLAN_NO_DISK;) {
            best = better;
            caps.cap[level] = (uint16_t)plan_domain_of(queue->plan, level, best)->marks;
            better = caps.cap[level] > 0 ? plan_queue_fitting(queue, &caps) : PLAN_NO_DISK;
        }
        caps.cap[level]++;
    }
    return best;
}

static void usable_mark(struct plan *plan, const struct layout_group *group, bool is_marked)
{
    for (unsigned i = 0; i < group->count; i++) {
        if (position_usable(plan, group, i)) {
            plan_mark(plan, group->disks[i], is_marked);
        }
    }
}

static void spares_write(struct plan_queue *queue, struct layout_group *group)
{
    struct plan *plan = queue->plan;
    unsigned usable = 0;
    for (unsigned i = 0; i < group->count; i++) {
        usable += position_usable(plan, group, i);
    }
    if (usable >= 2 * plan->width) {
        return;
    }
    usable_mark(plan, group, true);
    for (; usable < 2 * plan->width; usable++) {
        unsigned disk = spare_choose(queue);
        if (disk == PLAN_NO_DISK || position_take(plan, group, disk) == 0) {
            break;
        }
        plan_mark(plan, disk, true);
        plan->disks[disk].spares++;
        plan_queue_update(queue, disk);
    }
    usable_mark(plan, group, false);
}

unsigned plan_positions_write(struct plan *plan)
{
    struct plan_queue queue;
    unsigned moved = 0;
    for (unsigned i = 0; i < plan->group_count; i++) {
        const struct layout_group *group = plan->groups[i].group;
        moved += primaries_write(plan, &plan->groups[i]);
        for (unsigned position = 0; position < group->count; position++) {
            plan->disks[group->disks[position]].spares += (group->primary >> position & 1) == 0;
        }
    }
    plan_queue_init(&queue, plan, spare_key);
    for (unsigned i = 0; i < plan->group_count; i++) {
        spares_write(&queue, plan->groups[i].group);
    }
    plan_queue_done(&queue);
    return moved;
}
