/*
 * Numbers the failure domains, and scores groups by how many primaries they have in each.
 */
#include "common/base/assert.h"
#include "common/base/medium.h"
#include "common/base/mem.h"
#include "common/cluster/layout_parts.h"

#include <stdlib.h>
#include <string.h>

static int domain_compare(const struct layout_disk *a, const struct layout_disk *b, unsigned level)
{
    switch (level) {
    case SPREAD_ZONE:
        return slice_compare(a->zone, b->zone);
    case SPREAD_RACK:
        return slice_compare(a->rack, b->rack);
    default:
        return memcmp(a->node.bytes, b->node.bytes, ID_BYTES);
    }
}

static int disk_compare(const void *left, const void *right)
{
    const struct layout_disk *a = *(const struct layout_disk *const *)left;
    const struct layout_disk *b = *(const struct layout_disk *const *)right;
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        int order = domain_compare(a, b, level);
        if (order != 0) {
            return order;
        }
    }
    return (a > b) - (a < b);
}

/* The disks' indices, sorted by domain. The caller frees them. */
static unsigned *order_make(const struct layout_disk *disks, unsigned count)
{
    const struct layout_disk **sorted = mem_alloc((count + 1) * sizeof(const struct layout_disk *));
    unsigned *order = mem_alloc((count + 1) * sizeof(*order));
    for (unsigned i = 0; i < count; i++) {
        sorted[i] = &disks[i];
    }
    qsort(sorted, count, sizeof(const struct layout_disk *), disk_compare);
    for (unsigned i = 0; i < count; i++) {
        order[i] = (unsigned)(sorted[i] - disks);
    }
    mem_free(sorted);
    return order;
}

static bool places_number(const struct layout_disk *disks, const unsigned *order, unsigned count, struct spread_place *ret_places,
                          unsigned ret_domains[SPREAD_LEVELS])
{
    memset(ret_domains, 0, SPREAD_LEVELS * sizeof(*ret_domains));
    for (unsigned rank = 0; rank < count; rank++) {
        bool begins = rank == 0;
        for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
            begins = begins || domain_compare(&disks[order[rank - 1]], &disks[order[rank]], level) != 0;
            ret_domains[level] += begins;
            ret_places[order[rank]].domain[level] = (uint16_t)(ret_domains[level] - 1);
        }
    }
    return ret_domains[SPREAD_NODE] <= UINT16_MAX + 1;
}

bool layout_places(const struct layout_disk *disks, unsigned disk_count, struct spread_place *ret_places)
{
    unsigned domains[SPREAD_LEVELS];
    unsigned *order = order_make(disks, disk_count);
    bool numbered = places_number(disks, order, disk_count, ret_places, domains);
    mem_free(order);
    return numbered;
}

static struct plan_domain *level_make(const struct plan_domains *domains, unsigned level, unsigned disk_count)
{
    struct plan_domain *all = mem_zalloc((domains->count[level] + 1) * sizeof(*all));
    for (unsigned rank = 0; rank < disk_count; rank++) {
        struct plan_range *disks = &all[domains->places[domains->order[rank]].domain[level]].disks;
        *disks = (struct plan_range){ disks->end == 0 ? rank : disks->first, rank + 1 };
    }
    return all;
}

void plan_domains_init(struct plan_domains *domains, const struct layout_input *input)
{
    unsigned count = input->disk_count;
    domains->order = order_make(input->disks, count);
    domains->places = mem_alloc((count + 1) * sizeof(*domains->places));
    domains->ranks = mem_alloc((count + 1) * sizeof(*domains->ranks));
    bool numbered = places_number(input->disks, domains->order, count, domains->places, domains->count);
    ASSERT(numbered); /* the limit of disks sees to that */
    for (unsigned rank = 0; rank < count; rank++) {
        domains->ranks[domains->order[rank]] = rank;
    }
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        domains->of[level] = level_make(domains, level, count);
    }
}

void plan_domains_done(struct plan_domains *domains)
{
    mem_free(domains->order);
    mem_free(domains->places);
    mem_free(domains->ranks);
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        mem_free(domains->of[level]);
    }
}

/* ---- the domains of one class ---- */

uint8_t plan_standing(const struct layout_disk *disk, struct layout_class class)
{
    return medium_fits(class.medium, disk->medium) ? disk->standing : LAYOUT_LEAVES;
}

/* The places of the disks whose standing is `worst` or better, by rank. The caller frees them. */
static struct spread_place *places_select(const struct layout_input *input, const struct plan_domains *domains, struct layout_class class,
                                          enum layout_standing worst, unsigned *ret_count)
{
    struct spread_place *places = mem_alloc((input->disk_count + 1) * sizeof(*places));
    *ret_count = 0;
    for (unsigned rank = 0; rank < input->disk_count; rank++) {
        unsigned disk = domains->order[rank];
        if (plan_standing(&input->disks[disk], class) <= worst && input->disks[disk].bytes > 0) {
            places[(*ret_count)++] = domains->places[disk];
        }
    }
    return places;
}

struct spread_caps plan_caps(const struct layout_input *input, const struct plan_domains *domains, struct layout_class class,
                             enum layout_standing worst)
{
    unsigned count = 0;
    struct spread_place *places = places_select(input, domains, class, worst, &count);
    struct spread_caps caps = spread_caps_all(places, count, (unsigned)class.k + class.m, class.m);
    mem_free(places);
    return caps;
}

/* Bits of the levels at which the class has more than one domain. */
static uint8_t levels_with_several(const struct layout_input *input, const struct plan_domains *domains, struct layout_class class)
{
    unsigned count = 0;
    unsigned levels = 0;
    struct spread_place *places = places_select(input, domains, class, LAYOUT_KEEPS, &count);
    for (unsigned level = 0; count > 0 && level < SPREAD_LEVELS; level++) {
        levels |= (unsigned)(places[0].domain[level] != places[count - 1].domain[level]) << level;
    }
    mem_free(places);
    return (uint8_t)levels;
}

static struct layout_score group_score(const struct plan_domains *domains, const struct layout_group *group, const struct spread_caps *caps)
{
    struct layout_score score = { { 0 }, 0, 0 };
    struct spread_taken taken;
    spread_begin(&taken);
    for (unsigned i = 0; i < group->count; i++) {
        if ((group->primary >> i & 1) != 0) {
            spread_take(&taken, &domains->places[group->disks[i]]);
        }
    }
    for (unsigned level = 0; level < SPREAD_LEVELS; level++) {
        unsigned most = spread_most(&taken, (enum spread_level)level);
        score.most[level] = (uint16_t)most;
        score.falls_short |= (uint8_t)((most > caps->cap[level]) << level);
        score.exposed |= (uint8_t)((most > group->class_m) << level);
    }
    return score;
}

struct layout_score *layout_scores(const struct layout_input *input, const struct layout_groups *groups)
{
    struct layout_score *scores = mem_zalloc((groups->count + 1) * sizeof(*scores));
    struct plan_domains domains;
    plan_domains_init(&domains, input);
    for (unsigned c = 0; c < input->class_count; c++) {
        const struct spread_caps caps = plan_caps(input, &domains, input->classes[c], LAYOUT_KEEPS);
        uint8_t several = levels_with_several(input, &domains, input->classes[c]);
        for (unsigned i = 0; i < groups->count; i++) {
            if (layout_group_is_of(&groups->at[i], input->classes[c])) {
                scores[i] = group_score(&domains, &groups->at[i], &caps);
                scores[i].exposed &= several;
            }
        }
    }
    plan_domains_done(&domains);
    return scores;
}
