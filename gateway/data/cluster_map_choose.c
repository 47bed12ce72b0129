/*
 * Chooses the group for a new extent: draws one by weight, checks its disks, and draws again if they will not do.
 *
 * If no draw finds a group with all shards and room, the best one is taken provided that the last weighing knew of none better.
 * Only otherwise are all groups compared, and the class is then weighed again. So a write does not fail because its draws were unlucky.
 */
#include "common/base/mem.h"
#include "common/cluster/group_weights.h"
#include "common/cluster/placement.h"
#include "gateway/data/cluster_map_parts.h"

#define DRAWS_MAX      32
#define FEW_GROUPS_MAX 256 /* so few are always compared before a write is degraded or refused */

struct search {
    struct cluster_map *map;
    const struct offer_terms *terms;
    const struct group_wish *wish;
    struct group_choice choice;
    unsigned most_with_away, most_with_full;
};

static bool gives_code(const struct group_wish *wish, unsigned usable)
{
    uint8_t k, m;
    return placement_code(wish->k, wish->m, usable, &k, &m) == ERRC_OK;
}

/* Returns the grade of the best group drawn. */
static unsigned groups_draw(struct search *search, const struct map_view_class *class)
{
    const unsigned shards = (unsigned)search->wish->k + search->wish->m;
    uint64_t random = placement_hash(search->wish->id);
    unsigned best = 0;
    for (unsigned i = 0; i < DRAWS_MAX && i < class->group_count && best < group_offer_top_grade(shards); i++) {
        random = placement_hash_next(random);
        const uint32_t at = (uint32_t)((random >> 32) * class->group_count >> 32);
        const uint64_t slot = atomic_load_explicit(&class->weights.slots[at], memory_order_relaxed);
        const struct map_view_group *group = &class->groups[group_weights_draw(at, slot, (uint32_t)random)];
        const struct group_offer offer = group_offer_for_write(search->terms, group);
        const unsigned grade = group_offer_grade(&offer, group, shards);
        if (grade > best) {
            best = grade;
            search->choice = (struct group_choice){ group, offer };
        }
    }
    return best;
}

/* Whether drawing settles the choice, even if that is to have none. */
static bool draws_decide(struct search *search, struct map_view *view, struct map_view_class *class)
{
    const unsigned top_grade = group_offer_top_grade((unsigned)search->wish->k + search->wish->m);
    cluster_map_weigh_if_due(search->map, view, class, search->terms->now_ns);
    const unsigned grade = groups_draw(search, class);
    if (grade == top_grade || search->terms->avoid_links == LINK_SLOW) { /* avoiding slow nodes is not worth a comparison */
        return true;
    }
    if (class->group_count <= FEW_GROUPS_MAX || search->terms->counts_absent_disks) { /* the weights leave absent disks out */
        return false;
    }
    if (search->terms->optional_bytes > 0) { /* the weights do not know its stricter limit, and it can try again */
        search->most_with_full = (unsigned)search->wish->k + search->wish->m;
        return true;
    }
    if (cluster_map_weights_hold(search->map, class, search->terms->now_ns) &&
        grade >= group_offer_grade_limit(atomic_load(&class->weights.best_grade), top_grade)) {
        search->most_with_away = atomic_load(&class->weights.most_with_away);
        search->most_with_full = atomic_load(&class->weights.most_with_full);
        return true;
    }
    cluster_map_weigh(search->map, view, class);
    return false;
}

/* A disk's space is for all groups that write to it. */
static uint64_t room_of(const struct map_view *view, const struct map_view_group *group, const struct group_offer *offer)
{
    if (!group_offer_has_room(offer, group)) {
        return 0;
    }
    uint64_t least = UINT64_MAX;
    for (uint64_t left = offer->usable & group->primary; left != 0; left &= left - 1) {
        const struct map_view_disk *disk = &view->disks[group->disks[__builtin_ctzll(left)]];
        const uint64_t bytes = atomic_load(&disk->health->free_bytes) / disk->group_count;
        least = bytes < least ? bytes : least;
    }
    return least > 0 ? least : 1; /* its size may be unknown */
}

static struct placement_candidate candidate_of(struct search *search, const struct map_view_group *group, struct group_offer offer)
{
    const unsigned with_away = group_offer_width(search->terms, group, offer.usable | offer.away);
    const unsigned with_full = group_offer_width(search->terms, group, offer.usable | offer.full);
    search->most_with_away = with_away > search->most_with_away ? with_away : search->most_with_away;
    search->most_with_full = with_full > search->most_with_full ? with_full : search->most_with_full;
    return (struct placement_candidate){ offer.width, offer.shortfall, room_of(search->terms->view, group, &offer), group->writable };
}

static const struct map_view_group *group_at(const struct map_view_class *own, const struct map_view_class *classless, unsigned index)
{
    return index < own->group_count ? &own->groups[index] : &classless->groups[index - own->group_count];
}

/* Groups without a class that have another width come second: only where no other gives a code. */
static void groups_compare(struct search *search, const struct map_view_class *own, const struct map_view_class *classless)
{
    const struct group_wish *wish = search->wish;
    const unsigned count = own->group_count + classless->group_count;
    struct placement_candidate *candidates = mem_zalloc((count + 1) * sizeof(*candidates));
    struct group_offer *offers = mem_alloc((count + 1) * sizeof(*offers));
    atomic_fetch_add_explicit(&search->map->groups_compared, count, memory_order_relaxed);
    search->choice = (struct group_choice){ .group = NULL };
    for (unsigned pass = 0; pass < 2 && search->choice.group == NULL; pass++) {
        for (unsigned i = 0; i < count; i++) {
            const struct map_view_group *group = group_at(own, classless, i);
            const bool comes_first = group->class_k > 0 || group->disk_count == wish->width;
            if (comes_first == (pass == 0)) {
                offers[i] = group_offer_for_write(search->terms, group);
                candidates[i] = candidate_of(search, group, offers[i]);
            }
        }
        unsigned index;
        if (placement_choose(wish->id, wish->k, wish->m, candidates, count, &index) == ERRC_OK) {
            search->choice = (struct group_choice){ group_at(own, classless, index), offers[index] };
        }
    }
    mem_free(offers);
    mem_free(candidates);
}

enum errc cluster_map_choose(struct cluster_map *map, struct map_view *view, const struct offer_terms *terms, const struct group_wish *wish,
                             struct group_choice *ret)
{
    static const struct map_view_class none;
    struct search search = { .map = map, .terms = terms, .wish = wish };
    struct map_view_class *own = map_view_class(view, (unsigned)wish->width - wish->m, wish->m, wish->medium);
    const struct map_view_class *classless = map_view_class(view, 0, 0, wish->medium);
    const bool draws = own != NULL && (classless == NULL || own->group_count > FEW_GROUPS_MAX);
    if (!draws || !draws_decide(&search, view, own)) {
        groups_compare(&search, own != NULL ? own : &none, classless != NULL ? classless : &none);
    }
    if (gives_code(wish, search.choice.offer.width)) {
        *ret = search.choice;
        return ERRC_OK;
    }
    return !gives_code(wish, search.most_with_away) && gives_code(wish, search.most_with_full) ? ERRC_NO_SPACE : ERRC_UNAVAILABLE;
}
