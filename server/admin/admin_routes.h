/*
 * admin_routes - the table of admin verbs: method and path, who answers, and the action that a policy has to allow. Thread: any.
 */
#ifndef SERVER_ADMIN_ADMIN_ROUTES_H
#define SERVER_ADMIN_ADMIN_ROUTES_H

#include "features/service/admin_query.h"
#include "gateway/access/policy/operator_action.h"
#include "server/admin/admin_verb.h"

/* A BY_VOTER verb may return a bare string, whose bytes are then sent as they are. */
typedef unsigned (*admin_verb)(const struct admin_query *query, json_t **ret_json, struct error *e);

/* A row of the table also declares its function. */
#define ROUTE(method, path, function, ...) unsigned function(const struct admin_query *query, json_t **ret_json, struct error *e);
#include "server/admin/admin_routes.def"
#undef ROUTE

enum admin_place {
    BY_LEADER,  /* by voters, for the one that leads */
    BY_VOTER,   /* by voters, of themselves */
    BY_EACH,    /* gateways too, of themselves */
    BY_NODE     /* by storage nodes, whom the voter that leads asks over RPC; not served by HTTP */
};

/* When a command holds server->topology_lock. admin_map_run() takes it in any case. */
enum admin_lock {
    LOCK_NOTHING,
    LOCK_DIRS,     /* it uses server->dirs or server->keeper, which the topology thread of `cairn server` changes */
    LOCK_TOPOLOGY, /* it changes disks, nodes or classes */
};

struct admin_route {
    const char *method;
    const char *path;
    admin_verb verb;
    enum admin_place place;
    enum operator_action action;
    enum admin_lock lock;
    enum admin_work work; /* only for long work; see admin_route_work() */
};

enum admin_work admin_route_work(const struct admin_route *route);

bool admin_route_is_served(const struct server *server, const struct admin_route *route); /* by this process, over HTTP */
bool admin_path_is_served(const struct server *server, struct slice path);                /* with any method */

#endif
