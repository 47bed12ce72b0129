/*
 * admin_verb - one signed request of the admin port, answered: here, or by the voter that leads where only that one knows.
 *
 * What nodes say of their disks, repair and collection are known to the leader alone; so every voter answers for the whole
 * cluster, and a gateway or voter for itself (its log, its options).
 * Thread: that of a step of admin_turn.h; it may block on a call, but never sleeps.
 */
#ifndef SERVER_ADMIN_ADMIN_VERB_H
#define SERVER_ADMIN_ADMIN_VERB_H

#include "common/base/error.h"
#include "common/base/slice.h"
#include "server/admin/admin_turn.h"

#include <stdbool.h>

struct admin_route;

struct admin_answer {
    unsigned status; /* of HTTP */
    char *text;      /* JSON; free() it */
    bool is_binary;  /* `text` is not JSON, but `binary_bytes` of any value */
    size_t binary_bytes;
};

/* NULL: there is no such path, or not with that method. */
const struct admin_route *admin_route_find(struct slice method, struct slice path);
bool admin_route_is_leaders(const struct admin_route *route);
bool admin_route_is_nodes(const struct admin_route *route);

/* Runs the verb in this process. `query` as received, without '?'. */
struct admin_answer admin_verb_run(struct admin_turn *run, const struct admin_route *route, struct slice query, struct slice body);
unsigned admin_failure_status(unsigned status, const struct error *e); /* 507 in place of a 5xx whose cause is a full disk */
struct admin_answer admin_answer_error(unsigned status, const char *text);

#endif
