/*
 * For each class: read its groups -> replace primaries that must go -> balance -> add groups -> positions and spares -> report
 *
 * The existing groups are balanced before any is added. Otherwise empty groups would satisfy a new disk's share, and it would get no data.
 */
#include "common/cluster/layout.h"

#include "common/base/assert.h"
#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#include <string.h>

#define ROOM_FOR_CLASSES       32 /* groups that are left for classes without any */
#define SMALL_NODES_MAX        256
#define SMALL_CLASS_GROUPS_MAX 96

_Static_assert(CLUSTER_NAMED_DISKS_MAX <= UINT16_MAX + 1, "groups name disks by 16 bits");
_Static_assert(PLACEMENT_GROUP_DISKS_MAX <= SPREAD_TAKEN_MAX, "all positions of a group can be taken");

struct layout_limits layout_limits(unsigned level)
{
    if (level < LEVEL_LARGE) {
        return (struct layout_limits){ SMALL_CLUSTER_NAMED_DISKS_MAX, SMALL_NODES_MAX, SMALL_CLUSTER_GROUPS_MAX, SMALL_CLASS_GROUPS_MAX };
    }
    return (struct layout_limits){ CLUSTER_NAMED_DISKS_MAX, CLUSTER_NAMED_DISKS_MAX, LAYOUT_GROUPS_MAX, LAYOUT_GROUPS_MAX / 2 };
}

bool layout_group_is_of(const struct layout_group *group, struct layout_class class)
{
    return group->class_k == class.k && group->class_m == class.m && group->medium == class.medium;
}

static unsigned lesser(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

static unsigned surplus(unsigned a, unsigned b)
{
    return a > b ? a - b : 0;
}

unsigned layout_disk_groups(struct layout_class class)
{
    unsigned wanted = (((unsigned)class.k + class.m) * 4 + 2) / 3;
    return LAYOUT_DISK_GROUPS + lesser(surplus(wanted, LAYOUT_DISK_GROUPS), LAYOUT_DISK_GROUPS);
}

/* ---- the groups as they are ---- */

static enum errc group_check(const struct layout_group *group, unsigned disk_count, struct error *e)
{
    int primaries = __builtin_popcountll(group->primary);
    if (group->count > PLACEMENT_GROUP_DISKS_MAX || primaries != group->class_k + group->class_m) {
        return error_set(e, ERRC_INVALID, "group %u of class %u+%u has %d primaries", group->id, group->class_k, group->class_m, primaries);
    }
    for (unsigned i = 0; i < PLACEMENT_GROUP_DISKS_MAX && (i < group->count || group->primary >> i != 0); i++) {
        if (i >= group->count || group->disks[i] >= disk_count) {
            return error_set(e, ERRC_INVALID, "group %u has no disk at position %u", group->id, i);
        }
    }
    return ERRC_OK;
}

/* What a class has before it is planned. */
struct census {
    unsigned takers, keepers, groups, writable;
    double bytes; /* of the writable groups */
};

static bool disk_takes(const struct layout_disk *disk, struct layout_class class)
{
    return plan_standing(disk, class) == LAYOUT_TAKES && disk->bytes > 0;
}

static struct census census_take(const struct layout_input *input, const struct layout_groups *groups, struct layout_class class)
{
    struct census census = { 0 };
    for (unsigned i = 0; i < input->disk_count; i++) {
        census.takers += disk_takes(&input->disks[i], class);
        census.keepers += plan_standing(&input->disks[i], class) == LAYOUT_KEEPS;
    }
    for (unsigned i = 0; i < groups->count; i++) {
        const struct layout_group *group = &groups->at[i];
        if (layout_group_is_of(group, class)) {
            census.groups++;
            census.writable += group->taken;
            census.bytes += group->taken ? (double)group->bytes : 0;
        }
    }
    return census;
}

static void group_read(struct plan *plan, struct layout_group *from, const struct census *census)
{
    struct plan_group *group = &plan->groups[plan->group_count++];
    *group = (struct plan_group){ .group = from,
                                  .data = census->bytes > 0 ? (double)from->bytes * census->writable / census->bytes : 1,
                                  .reserved = (uint8_t)plan_positions_reserved(plan, from) };
    for (unsigned i = 0; i < from->count; i++) {
        if ((from->primary >> i & 1) != 0) {
            plan_add(plan, group, from->disks[i]);
            plan->disks[from->disks[i]].had += from->taken;
        }
    }
}

static void plan_load(struct plan *plan, const struct layout_groups *groups, const struct census *census, unsigned added)
{
    plan->disks = mem_zalloc(plan->disk_count * sizeof(*plan->disks));
    plan->node_gains = mem_zalloc(plan->domains->count[SPREAD_NODE] * sizeof(*plan->node_gains));
    plan->groups = mem_alloc((census->groups + added) * sizeof(*plan->groups));
    plan->group_count = 0;
    plan->writable_count = census->writable;
    plan->data = (double)census->writable * plan->width;
    plan->moved_min = 0;
    for (unsigned i = 0; i < plan->disk_count; i++) {
        plan->disks[i].standing = plan_standing(&plan->input->disks[i], plan->class);
        plan->disks[i].takes = disk_takes(&plan->input->disks[i], plan->class);
    }
    for (unsigned i = 0; i < groups->count; i++) {
        if (layout_group_is_of(&groups->at[i], plan->class)) {
            group_read(plan, &groups->at[i], census);
        }
    }
    plan_shares(plan, plan->writable_count);
}

static void plan_unload(struct plan *plan)
{
    for (unsigned i = 0; i < plan->disk_count; i++) {
        mem_free(plan->disks[i].groups);
    }
    mem_free(plan->disks);
    mem_free(plan->node_gains);
    mem_free(plan->groups);
}

/* ---- one class ---- */

/* What a node lacks of its share has to move there, except for the primaries that it can get in the added groups. */
static void minimum_raise(struct plan *plan, unsigned added)
{
    unsigned lack = 0;
    for (unsigned node = 0; node < plan->domains->count[SPREAD_NODE]; node++) {
        const struct plan_range range = plan->domains->of[SPREAD_NODE][node].disks;
        unsigned node_lack = 0;
        for (unsigned rank = range.first; rank < range.end; rank++) {
            const struct plan_disk *disk = &plan->disks[plan->domains->order[rank]];
            node_lack += surplus(disk->floor, disk->had);
        }
        lack += surplus(node_lack, added * plan->caps.cap[SPREAD_NODE]);
    }
    plan->moved_min += surplus(lack, plan->moved_min);
}

/* Returns whether data moves. */
static bool groups_balance(struct plan *plan)
{
    unsigned forced = plan_mend(plan);
    plan->moved_min = forced;
    minimum_raise(plan, 0);
    return plan_balance(plan, PLAN_ALL_MOVES) + forced > 0;
}

/* Returns whether data moves, which it does only if the new groups alone cannot give every disk its larger share. */
static bool groups_add(struct plan *plan, struct layout_group *added, unsigned count)
{
    const struct layout_class class = plan->class;
    for (unsigned i = 0; i < count; i++) {
        added[i] = (struct layout_group){ .class_k = class.k, .class_m = class.m, .medium = class.medium, .taken = true, .changed = true };
        plan->groups[plan->group_count++] = (struct plan_group){ .group = &added[i], .is_new = true };
    }
    plan->writable_count += count;
    plan_shares(plan, plan->writable_count);
    minimum_raise(plan, count);
    plan_fill(plan, plan->group_count - count);
    (void)plan_balance(plan, PLAN_FREE_MOVES); /* these move no data */
    return plan_balance(plan, PLAN_ALL_MOVES) > 0;
}

static void class_report(const struct plan *plan, struct layout_report *report)
{
    for (unsigned i = 0; i < plan->disk_count; i++) {
        const struct plan_disk *disk = &plan->disks[i];
        report->primaries += disk->have;
        report->over += surplus(disk->have, disk->ceil);
        report->under += surplus(disk->floor, disk->have);
    }
    for (unsigned i = 0; i < plan->group_count; i++) {
        report->groups_new += plan->groups[i].is_new;
        report->groups_changed += plan->groups[i].group->changed && !plan->groups[i].is_new;
    }
    report->moved_min += plan->moved_min;
    report->steps += plan->steps;
}

/* Groups that are made while disks are offline have to change when those return. That is accepted only if data moves anyway, and if the
 * groups keep the caps. */
static bool awaits_keepers(const struct plan *plan, const struct census *census, bool data_moves)
{
    return data_moves ? memcmp(&plan->caps, &plan->caps_now, sizeof(plan->caps)) != 0 : census->keepers > 0;
}

/* New groups are no reason to move data, after an upgrade for example. If they would be the only one, they wait for the next change of
 * disks, unless there are so few groups that some disks have none. */
static void class_plan(struct plan *plan, struct layout_groups *groups, const struct census *census, unsigned added,
                       struct layout_report *report)
{
    groups->at = mem_realloc(groups->at, (groups->count + added) * sizeof(*groups->at));
    plan->caps = plan_caps(plan->input, plan->domains, plan->class, LAYOUT_KEEPS);
    plan->caps_now = plan_caps(plan->input, plan->domains, plan->class, LAYOUT_TAKES);
    plan_load(plan, groups, census, added);
    bool is_sparse = census->writable * plan->width < census->takers;
    bool may_move = groups_balance(plan) || is_sparse;
    if (!is_sparse && awaits_keepers(plan, census, may_move)) {
        added = 0;
    }
    if (added > 0 && groups_add(plan, &groups->at[groups->count], added) && !may_move) {
        added = 0;
        plan_unload(plan);
        plan_load(plan, groups, census, added);
    }
    groups->count += added;
    report->moved += plan_positions_write(plan);
    class_report(plan, report);
    plan_unload(plan);
}

/* Rounded up: placement can spare a disk that has a group too many, but can hardly fill one that has too few. */
static unsigned groups_lacking(const struct layout_input *input, const struct census *census, struct layout_class class)
{
    unsigned width = (unsigned)class.k + class.m;
    unsigned wanted = census->takers < width ? 0 : (census->takers * layout_disk_groups(class) + width - 1) / width;
    return surplus(lesser(wanted, input->limits.class_groups), census->writable);
}

/* Where the limit does not allow all that the classes lack, they get the same fraction of it, and each at least its first group. */
static unsigned groups_granted(const struct layout_input *input, const struct census *censuses, unsigned index, unsigned group_count)
{
    unsigned room = surplus(input->limits.groups, group_count + ROOM_FOR_CLASSES);
    unsigned lacking = groups_lacking(input, &censuses[index], input->classes[index]);
    uint64_t all_lacking = 0;
    for (unsigned i = index; i < input->class_count; i++) {
        all_lacking += groups_lacking(input, &censuses[i], input->classes[i]);
    }
    unsigned granted = all_lacking > room ? (unsigned)((uint64_t)lacking * room / all_lacking) : lacking;
    return granted == 0 && censuses[index].writable == 0 ? 1 : granted;
}

static enum errc classes_plan(const struct layout_input *input, struct plan_domains *domains, const struct census *censuses,
                              struct layout_groups *groups, struct layout_report *report, struct error *e)
{
    for (unsigned i = 0; i < input->class_count; i++) {
        const struct layout_class class = input->classes[i];
        struct plan plan = {
            .input = input, .domains = domains, .class = class, .width = (unsigned)class.k + class.m, .disk_count = input->disk_count
        };
        if (censuses[i].takers < plan.width) {
            report->classes_without++; /* its groups stay as they are, because there is nowhere to go */
            continue;
        }
        if (censuses[i].writable == 0 && groups->count >= input->limits.groups) {
            return error_set(e, ERRC_LIMIT, "more than %u placement groups", input->limits.groups);
        }
        class_plan(&plan, groups, &censuses[i], groups_granted(input, censuses, i, groups->count), report);
    }
    return ERRC_OK;
}

static enum errc input_check(const struct layout_input *input, const struct layout_groups *groups, struct error *e)
{
    if (input->disk_count > input->limits.disks) {
        return error_set(e, ERRC_LIMIT, "a plan can hold at most %u disks", input->limits.disks);
    }
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; rc == ERRC_OK && i < groups->count; i++) {
        rc = group_check(&groups->at[i], input->disk_count, e);
    }
    return rc;
}

enum errc layout_plan(const struct layout_input *input, struct layout_groups *groups, struct layout_report *ret_report, struct error *e)
{
    enum errc rc = input_check(input, groups, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct plan_domains domains;
    struct census *censuses = mem_alloc((input->class_count + 1) * sizeof(*censuses));
    for (unsigned i = 0; i < input->class_count; i++) {
        ASSERT(input->classes[i].k >= 1 && input->classes[i].k + input->classes[i].m <= CODE_SHARDS_MAX);
        censuses[i] = census_take(input, groups, input->classes[i]);
    }
    *ret_report = (struct layout_report){ 0 };
    plan_domains_init(&domains, input);
    rc = classes_plan(input, &domains, censuses, groups, ret_report, e);
    plan_domains_done(&domains);
    mem_free(censuses);
    return rc;
}
