#include "server/admin/admin_routes.h"

#include "server/server.h"

static const struct admin_route routes[] = {
#define ROUTE(...) { .method = __VA_ARGS__ },
#include "server/admin/admin_routes.def"
#undef ROUTE
};
#define ROUTE_COUNT (sizeof(routes) / sizeof(routes[0]))

const struct admin_route *admin_route_find(struct slice method, struct slice path)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (slice_equal_str(path, routes[i].path) && slice_equal_str(method, routes[i].method)) {
            return &routes[i];
        }
    }
    return NULL;
}

enum admin_work admin_route_work(const struct admin_route *route)
{
    if (admin_work_is_long(route->work)) {
        ASSERT(route->lock == LOCK_NOTHING); /* `cairn status` would wait for it */
        return route->work;
    }
    return strcmp(route->method, "GET") == 0 ? WORK_SHORT_READ : WORK_SHORT_CHANGE;
}

bool admin_route_is_leaders(const struct admin_route *route)
{
    return route->place == BY_LEADER;
}

bool admin_route_is_nodes(const struct admin_route *route)
{
    return route->place == BY_NODE;
}

bool admin_route_is_served(const struct server *server, const struct admin_route *route)
{
    /* A machine's gateway forwards requests to the leader. Raw bytes cannot be forwarded, so backups use the route for pieces. */
    const bool is_forwarded =
        server->options.supervision != NULL && route->verb != admin_checkpoint_files && route->verb != admin_checkpoint_bytes;
    return route->place != BY_NODE && (server->voter != NULL || is_forwarded || route->place == BY_EACH);
}

bool admin_path_is_served(const struct server *server, struct slice path)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (slice_equal_str(path, routes[i].path) && admin_route_is_served(server, &routes[i])) {
            return true;
        }
    }
    return false;
}
