/*
 * Primaries go one by one from disks above their share to disks below it, where the caps of the group allow it. A disk that is a whole
 * primary off looks for a partner in three ways, the cheapest first: among the most deserving ones of the cluster, its zone, its rack and
 * its node; among all disks; and by way of a third disk.
 */
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#define CANDIDATES       16                              /* partners that are compared for one move */
#define SEARCH_STEPS_MAX 2000000                         /* for all searches among all disks together, which would otherwise be quadratic */
#define POSITIONS_MAX    (PLACEMENT_GROUP_DISKS_MAX - 8) /* the rest is kept for successors of disks that leave */
#define KEY_MIDDLE       2048
#define EXCESS_STEPS     4
#define MIXING_COST      0.02 /* for each earlier move in a group, so that disks that arrive together get different groups */
#define POSITION_COST    0.002 /* for each position of a group, because every move uses up another one */
#define OVERSHOOT_COST   4     /* these weights were found by letting clusters grow: tests/unit/cluster/layout_growth_test.c */
#define TAKER_WEIGHT     3

enum side { TAKER, GIVER, SIDES };

struct balance {
    struct plan *plan;
    enum plan_moves moves;
    struct plan_queue queues[SIDES];
    uint64_t search_steps;
    unsigned cursor; /* where the last search among all disks ended */
};

struct move {
    struct plan_group *group; /* NULL: none was found */
    unsigned from, to;
    bool is_free;
    double cost;
};

static enum side opposite(enum side side)
{
    return side == TAKER ? GIVER : TAKER;
}

static bool is_willing(const struct plan_disk *disk, enum side side)
{
    return side == TAKER ? disk->takes && disk->have < disk->ceil : disk->have > disk->floor;
}

static bool is_off(const struct plan_disk *disk, enum side side)
{
    return side == TAKER ? disk->takes && disk->have < disk->floor : disk->have > disk->ceil;
}

/* Of disks with the same urgency, the data decides. */
static uint64_t urgency(const struct plan_disk *disk, enum side side)
{
    double excess = (disk->have - disk->share) * EXCESS_STEPS;
    return plan_key_then(!is_off(disk, side), KEY_MIDDLE + (side == TAKER ? excess : -excess));
}

static uint64_t side_key(const struct plan *plan, unsigned index, enum side side)
{
    const struct plan_disk *disk = &plan->disks[index];
    if (!is_willing(disk, side)) {
        return PLAN_NO_KEY;
    }
    double fill = side == TAKER ? plan_fill_percent(disk) : KEY_MIDDLE - plan_fill_percent(disk);
    return plan_key_end(plan_key_then(urgency(disk, side), fill), plan, index, disk->have);
}

static uint64_t taker_key(const struct plan *plan, unsigned disk)
{
    return side_key(plan, disk, TAKER);
}

static uint64_t giver_key(const struct plan *plan, unsigned disk)
{
    return side_key(plan, disk, GIVER);
}

/* ---- one move ---- */

/* How much the squared error of a disk's data grows, if this is one of `moves` that are to make up for `gap`. */
static double error_growth(double gap, int moves, double data)
{
    double count = moves > 1 ? moves : 1;
    return data * (data - 2 * gap / count) / count;
}

/* Data that a disk takes beyond its share is moved in vain, and no later move makes up for it. */
static double overshoot_cost(double gap, double data)
{
    double room = gap > 0 ? gap : 0;
    return data > room ? OVERSHOOT_COST * (data - room) * (data - gap) : 0;
}

static double move_cost(const struct plan_group *group, const struct plan_disk *from, const struct plan_disk *to)
{
    double gap = to->data_share - to->data;
    return error_growth(from->data - from->data_share, (int)from->have - (int)from->floor, group->data) +
           TAKER_WEIGHT * error_growth(gap, (int)to->floor - (int)to->have, group->data) + overshoot_cost(gap, group->data) +
           MIXING_COST * group->moved + POSITION_COST * group->reserved;
}

static bool is_better(const struct move *move, const struct move *than)
{
    if (than->group == NULL) {
        return true;
    }
    return move->is_free != than->is_free ? move->is_free : move->cost < than->cost;
}

static bool has_position_for(const struct plan_group *group, unsigned disk)
{
    return group->is_new || group->reserved + group->moved < POSITIONS_MAX || plan_position_bit(group->group, disk) != 0;
}

/* Improves `best` with the groups in which the two disks can change places. */
static void pair_examine(struct balance *balance, unsigned disk, enum side side, unsigned partner, struct move *best)
{
    struct plan *plan = balance->plan;
    struct move move = { .from = side == GIVER ? disk : partner, .to = side == GIVER ? partner : disk };
    const struct plan_disk *from = &plan->disks[move.from];
    plan->steps += from->have;
    for (unsigned i = 0; i < from->have; i++) {
        move.group = from->groups[i];
        move.is_free = (plan_position_bit(move.group->group, move.from) & move.group->group->primary) == 0;
        move.cost = move_cost(move.group, from, &plan->disks[move.to]);
        if ((move.is_free || balance->moves == PLAN_ALL_MOVES) && is_better(&move, best) && has_position_for(move.group, move.to) &&
            plan_fits(plan, move.group, move.to, move.from)) {
            *best = move;
        }
    }
}

static void primary_pass(struct balance *balance, struct plan_group *group, unsigned from, unsigned to)
{
    plan_drop(balance->plan, group, from);
    plan_add(balance->plan, group, to);
    for (unsigned side = 0; side < SIDES; side++) {
        plan_queue_update(&balance->queues[side], from);
        plan_queue_update(&balance->queues[side], to);
    }
}

static bool move_make(struct balance *balance, const struct move *move)
{
    if (move->group == NULL) {
        return false;
    }
    primary_pass(balance, move->group, move->from, move->to);
    move->group->moved++;
    return true;
}

static void move_undo(struct balance *balance, const struct move *move)
{
    primary_pass(balance, move->group, move->to, move->from);
    move->group->moved--;
}

/* ---- finding a partner ---- */

static bool move_within(struct balance *balance, unsigned disk, enum side side, struct plan_range range)
{
    const struct plan_disk *disks = balance->plan->disks;
    const enum side other = opposite(side);
    struct plan_queue *partners = &balance->queues[other];
    struct move best = { .group = NULL };
    unsigned tried[CANDIDATES];
    unsigned count = 0;
    while (count < CANDIDATES) {
        unsigned partner = plan_queue_first(partners, range);
        if (partner == PLAN_NO_DISK ||
            (best.group != NULL && urgency(&disks[partner], other) != urgency(&disks[tried[count - 1]], other))) {
            break;
        }
        pair_examine(balance, disk, side, partner, &best);
        plan_queue_remove(partners, partner);
        tried[count++] = partner;
    }
    while (count > 0) {
        plan_queue_update(partners, tried[--count]);
    }
    return move_make(balance, &best);
}

/* A domain that is at its cap in every group can exchange primaries only within itself. */
static bool move_with_best(struct balance *balance, unsigned disk, enum side side)
{
    bool moved = move_within(balance, disk, side, (struct plan_range){ 0, balance->plan->disk_count });
    for (unsigned level = 0; !moved && level < SPREAD_LEVELS; level++) {
        moved = move_within(balance, disk, side, plan_domain_of(balance->plan, level, disk)->disks);
    }
    return moved;
}

static bool move_with_any(struct balance *balance, unsigned disk, enum side side)
{
    struct plan *plan = balance->plan;
    struct move best = { .group = NULL };
    for (unsigned i = 0; best.group == NULL && i < plan->disk_count && balance->search_steps < SEARCH_STEPS_MAX; i++) {
        uint64_t steps_before = plan->steps++;
        balance->cursor = (balance->cursor + 1) % plan->disk_count;
        if (is_willing(&plan->disks[balance->cursor], opposite(side))) {
            pair_examine(balance, disk, side, balance->cursor, &best);
        }
        balance->search_steps += plan->steps - steps_before;
    }
    return move_make(balance, &best);
}

/* The third disk gives one primary and takes another. */
static bool move_by_detour(struct balance *balance, unsigned disk, enum side side)
{
    struct plan *plan = balance->plan;
    for (unsigned third = 0; third < plan->disk_count && balance->search_steps < SEARCH_STEPS_MAX; third++) {
        struct move first = { .group = NULL };
        balance->search_steps += LAYOUT_DISK_GROUPS;
        if (third != disk && plan->disks[third].takes) {
            pair_examine(balance, disk, side, third, &first);
        }
        if (move_make(balance, &first)) {
            if (move_with_any(balance, third, side)) {
                return true;
            }
            move_undo(balance, &first);
        }
    }
    return false;
}

static bool move_one(struct balance *balance, unsigned disk, enum side side)
{
    if (plan_queue_first(&balance->queues[opposite(side)], (struct plan_range){ 0, balance->plan->disk_count }) == PLAN_NO_DISK) {
        return false;
    }
    return move_with_best(balance, disk, side) || move_with_any(balance, disk, side) || move_by_detour(balance, disk, side);
}

/* The disks take turns, one primary each, until each has its share or finds no partner. */
static unsigned side_settle(struct balance *balance, enum side side)
{
    struct plan *plan = balance->plan;
    unsigned count = plan->disk_count;
    unsigned moved = 0;
    unsigned *waiting = mem_alloc(count * sizeof(*waiting));
    for (unsigned i = 0; i < count; i++) {
        waiting[i] = i;
    }
    while (count > 0) {
        unsigned kept = 0;
        for (unsigned i = 0; i < count; i++) {
            if (is_off(&plan->disks[waiting[i]], side) && move_one(balance, waiting[i], side)) {
                waiting[kept++] = waiting[i];
            }
        }
        moved += kept;
        count = kept;
    }
    mem_free(waiting);
    return moved;
}

unsigned plan_balance(struct plan *plan, enum plan_moves moves)
{
    struct balance balance = { .plan = plan, .moves = moves };
    unsigned total = 0;
    unsigned moved = 0;
    plan_queue_init(&balance.queues[TAKER], plan, taker_key);
    plan_queue_init(&balance.queues[GIVER], plan, giver_key);
    do { /* a move can open the way for a disk that had found no partner; each one brings the disks closer to their shares */
        moved = side_settle(&balance, TAKER);
        moved += side_settle(&balance, GIVER);
        total += moved;
    } while (moved > 0);
    plan_queue_done(&balance.queues[TAKER]);
    plan_queue_done(&balance.queues[GIVER]);
    return total;
}
