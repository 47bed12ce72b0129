#include "server/admin/cluster/node_find.h"

#include "common/base/role.h"
#include "server/server.h"

#include <string.h>

#define ID_TEXT_MIN 8

static unsigned matches_count(const struct meta_cluster_reply *map, uint8_t role, const char *text, const struct meta_node **ret_node)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        char id[ID_HEX_BYTES];
        size_t len = strlen(text);
        id_hex(node->id.bytes, id);
        if (node->role == role && node->state != META_NODE_REMOVED_FOR_EVER &&
            (slice_equal_str(node->name, text) || (len >= ID_TEXT_MIN && strncmp(id, text, len) == 0))) {
            *ret_node = node;
            count++;
        }
    }
    return count;
}

unsigned node_or_gateway_find(const struct meta_cluster_reply *map, const char *text, const struct meta_node **ret_node, struct error *e)
{
    unsigned gateways = matches_count(map, ROLE_STORAGE_NODE, text, ret_node) == 0 ? matches_count(map, ROLE_GATEWAY, text, ret_node) : 0;
    if (gateways == 0) {
        return node_find(map, text, ret_node, e);
    }
    return gateways == 1 ? 200 : server_fail(e, 409, "several gateways have that name: give the id from 'cairn node list'");
}

unsigned node_find(const struct meta_cluster_reply *map, const char *text, const struct meta_node **ret_node, struct error *e)
{
    if (text == NULL) {
        return server_fail(e, 400, "specify the node");
    }
    unsigned count = matches_count(map, ROLE_STORAGE_NODE, text, ret_node);
    if (count == 1) {
        return 200;
    }
    (void)error_set(e, ERRC_NOT_FOUND,
                    count == 0 ? "no storage node is called '%s': see 'cairn node list'"
                               : "several storage nodes are called '%s': specify the id",
                    text);
    return count == 0 ? 404 : 409;
}
