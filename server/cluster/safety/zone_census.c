#include "server/cluster/safety/zone_census.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/cluster.h"

#include <string.h>

static struct zone_row *row_get(struct zone_census *census, struct slice name)
{
    unsigned at = 0;
    while (at < census->count && slice_compare(census->rows[at].name, name) < 0) {
        at++;
    }
    struct zone_row *row = &census->rows[at];
    if (at == census->count || !slice_equal(row->name, name)) {
        memmove(row + 1, row, (census->count++ - at) * sizeof(*row));
        *row = (struct zone_row){ .name = name };
    }
    return row;
}

struct zone_census zone_census_take(struct server *server, const struct meta_cluster_reply *map)
{
    struct zone_census census = { .rows = mem_alloc((map->node_count + 1) * sizeof(*census.rows)) };
    FOR_EACH_OF (node, map->nodes, map->node_count) {
        if (node->role == ROLE_GATEWAY || node->state == META_NODE_REMOVED_FOR_EVER) {
            continue;
        }
        struct zone_row *row = row_get(&census, node->zone);
        if (node->role == ROLE_METADATA) {
            row->voter_count++;
        } else if (meta_node_is_witness(node)) {
            row->witness_count++;
            row->silent_witness_count += cluster_node_silent(server, node->id);
        } else {
            row->node_count++;
            row->silent_count += cluster_node_silent(server, node->id);
            row->has_maintenance |= node->state == META_NODE_MAINTENANCE;
        }
    }
    return census;
}

void zone_census_free(struct zone_census *census)
{
    mem_free(census->rows);
}

const struct zone_row *zone_census_find(const struct zone_census *census, struct slice name)
{
    FOR_EACH_OF (row, census->rows, census->count) {
        if (slice_equal(row->name, name)) {
            return row;
        }
    }
    return NULL;
}

bool zone_is_offline(struct server *server, const struct zone_row *zone)
{
    const unsigned nodes_min = cluster_map_rule(server->map) == DURABILITY_ZONE ? 1 : 2;
    return zone != NULL && zone->name.len > 0 && zone->node_count >= nodes_min && zone->silent_count == zone->node_count;
}
