#include "server/cluster/links/gateway_reach.h"

#include "common/base/mem.h"

#define SAMPLE_GROUPS_MAX 512

struct search {
    struct cluster_map *map;
    const struct link_history *links;
    struct scheme class;
    bool cannot_read;
    unsigned hindered_media, writable_media;
};

/* Bits by position. */
struct group_losses {
    uint64_t cut_off, unreadable;
};

static struct group_losses losses_of(const struct search *search, uint32_t group)
{
    struct group_losses losses = { 0 };
    struct cluster_map_shard shards[GROUP_DISKS_MAX];
    const unsigned count = cluster_map_group(search->map, group, shards);
    for (unsigned i = 0; i < count; i++) {
        struct cluster_map_disk disk;
        const bool is_cut_off = cluster_map_disk_find(search->map, shards[i].disk, &disk) && link_history_is_down(search->links, disk.node);
        losses.cut_off |= (uint64_t)is_cut_off << i;
        losses.unreadable |= (uint64_t)(!shards[i].removed && (is_cut_off || !shards[i].readable)) << i;
    }
    return losses;
}

static void group_judge(struct search *search, uint32_t group)
{
    struct group_site site;
    if (!cluster_map_site(search->map, group, &site)) {
        return;
    }
    const struct group_losses losses = losses_of(search, group);
    const int m = cluster_map_group_bears(search->map, group);
    search->cannot_read |= (losses.cut_off & site.primary) != 0 && __builtin_popcountll(losses.unreadable & site.primary) > m;
    if (m != search->class.m || __builtin_popcountll(site.primary) != search->class.k + m) {
        return;
    }
    struct scheme scheme;
    const unsigned medium_bit = 1U << cluster_map_group_medium(search->map, group);
    if (durability_scheme(site.goal.required, site.places, site.usable & ~losses.cut_off, search->class, &scheme) == ERRC_OK) {
        search->writable_media |= medium_bit;
    } else if (losses.cut_off != 0) {
        search->hindered_media |= medium_bit;
    }
}

struct gateway_reach gateway_reach_judge(struct cluster_map *map, const struct link_history *links, struct scheme class)
{
    struct search search = { .map = map, .links = links, .class = class };
    const unsigned room = cluster_map_group_count(map) + 1;
    uint32_t *groups = mem_alloc(room * sizeof(*groups));
    const unsigned count = cluster_map_groups(map, groups, room);
    for (unsigned i = 0; i < count; i += count / SAMPLE_GROUPS_MAX + 1) {
        group_judge(&search, groups[i]);
    }
    mem_free(groups);
    return (struct gateway_reach){ search.cannot_read, search.hindered_media & ~search.writable_media };
}
