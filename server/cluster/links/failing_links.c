#include "server/cluster/links/failing_links.h"

#include "features/service/json_set.h"
#include "server/cluster/cluster.h"
#include "server/cluster/links/link_watch.h"

#define LISTED_MAX 64 /* gateways, and links in each state */

struct search {
    const struct meta_cluster_reply *map;
    struct node_id leader;
    struct failing_links found;
    unsigned link_count;
    json_t *links, *gateways;
    outage_see *see; /* may be NULL */
    void *see_data;
};

static const struct meta_node *member_find(const struct meta_cluster_reply *map, struct node_id id)
{
    const struct meta_node *node = meta_cluster_node(map, id);
    return node != NULL && node->state != META_NODE_REMOVED_FOR_EVER ? node : NULL;
}

static void link_add(struct search *search, const struct meta_node *from, const struct meta_node *to, uint8_t trouble)
{
    const bool is_for_repair = from->role == ROLE_STORAGE_NODE && to->role == ROLE_STORAGE_NODE;
    const bool hinders_service = link_trouble_is_outage(trouble) && !is_for_repair;
    if (hinders_service && search->see != NULL) {
        search->see(search->see_data, from, to);
    }
    search->found.hinders_service |= hinders_service;
    search->link_count++;
    if (search->found.counts[trouble]++ >= LISTED_MAX) {
        return;
    }
    json_t *row = json_pack("{s:o,s:s,s:o,s:s,s:o,s:s}", "from", json_safe_text(from->name), "from_role", cluster_role_name(from->role),
                            "to", json_safe_text(to->name), "to_role", cluster_role_name(to->role), "address", json_safe_text(to->address),
                            "state", link_trouble_name(trouble));
    (void)json_array_append_new(search->links, row);
}

static void gateway_add(struct search *search, const struct meta_node *gateway, const struct link_report *report, bool reaches_leader)
{
    const bool reads = reaches_leader && !report->cannot_read, writes = reaches_leader && !report->cannot_write;
    if ((reads && writes) || search->found.gateway_count++ >= LISTED_MAX) {
        return;
    }
    json_t *row = json_pack("{s:o,s:b,s:b,s:b}", "name", json_safe_text(gateway->name), "reads", reads, "writes", writes, "reaches_leader",
                            reaches_leader);
    (void)json_array_append_new(search->gateways, row);
}

static void on_report(void *data, const struct link_report *report)
{
    struct search *search = data;
    const struct meta_node *from = member_find(search->map, report->from);
    if (from == NULL) {
        return;
    }
    bool has_outage = false, reaches_leader = true;
    for (const struct reported_link *link = report->links; link < report->links + report->link_count; link++) {
        const struct meta_node *to = member_find(search->map, link->to);
        if (to != NULL) {
            link_add(search, from, to, link->trouble);
            has_outage |= link_trouble_is_outage(link->trouble);
            reaches_leader &= !node_id_equal(link->to, search->leader);
        }
    }
    if (from->role == ROLE_GATEWAY && has_outage) {
        gateway_add(search, from, report, reaches_leader);
    }
}

struct failing_links failing_links_find(struct server *server, const struct meta_cluster_reply *map, json_t *status)
{
    json_auto_t *links = json_array(), *gateways = json_array();
    struct search search = { .map = map, .leader = server->node_id, .links = links, .gateways = gateways };
    if (server->cluster != NULL) {
        link_watch_walk(server->cluster->link_watch, on_report, &search);
    }
    if (status != NULL) {
        (void)json_object_set(status, "failing_links", links);
        json_number_set(status, "failing_link_count", search.link_count);
        (void)json_object_set(status, "failing_gateways", gateways);
        json_number_set(status, "failing_gateway_count", search.found.gateway_count);
    }
    return search.found;
}

void failing_links_walk_outages(struct server *server, const struct meta_cluster_reply *map, outage_see *see, void *data)
{
    json_auto_t *links = json_array(), *gateways = json_array();
    struct search search = { .map = map, .leader = server->node_id, .links = links, .gateways = gateways, .see = see, .see_data = data };
    link_watch_walk(server->cluster->link_watch, on_report, &search);
}
