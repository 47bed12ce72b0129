/*
 * cluster_verb - `cairn cluster enter`, `attend` and `resize`: the runbooks of a cluster, for a scheduler that has no hands.
 *
 * Each asks the admin port what is, takes the next step, and asks again; so each may be ended anywhere and begun anew. None removes what
 * the cluster needs: that the voters refuse. The rest of this header is what they share with each other and with server/supervisor.
 */
#ifndef TOOLS_CLI_CLUSTER_CLUSTER_VERB_H
#define TOOLS_CLI_CLUSTER_CLUSTER_VERB_H

#include "common/base/id.h"
#include "common/io/certificate.h"
#include "tools/cli/admin_run.h"

/* A process that has ended passes for one that runs for 3.5 s: what has held at so many looks, a second apart, is not of that kind. */
#define CLUSTER_STEADY_LOOKS 6

/* Sets up signals, and uses the storage key if there are no other keys. Returns 0, or the exit status of a failure. */
int cluster_verb_begin(const struct command_call *call, struct connection *ret_connection);
bool cluster_has_storage_key(const struct connection *connection);
/* Like admin_request(). With the storage key it asks the form of the route that this key opens. */
MUST_CHECK enum errc cluster_request(const struct connection *connection, const char *method, const char *target, const char *body,
                                     json_t **ret_json, struct error *e);
/* Prints a line, unless it is the same as the one before. */
void cluster_say(const char *text);
/* Who the process with this --data is, by its certificate. NOT_FOUND: it has not joined. */
MUST_CHECK enum errc cluster_self_read(const char *data, struct certificate_identity *ret_self, struct error *e);

bool cluster_is(const json_t *json, const char *name, const char *text); /* has it this member with this text? */
/* Of the answer of /admin/v1/nodes; NULL: it is not there. Borrows. */
const json_t *cluster_node_find(const json_t *nodes, struct node_id id);
bool cluster_node_runs(const json_t *node); /* of storage nodes and gateways only */
/* POST of `body`, whose reference is taken. ret_answer may be NULL. */
MUST_CHECK enum errc cluster_post(const struct connection *connection, const char *target, json_t *body, json_t **ret_answer,
                                  struct error *e);
MUST_CHECK enum errc cluster_token_create(const struct connection *connection, const char *role, json_t **ret_answer, struct error *e);
MUST_CHECK enum errc cluster_voter_promote(const struct connection *connection, const json_t *node, struct error *e);
/* Whether `self` has taken the place of `node`, which is still to be retired. */
bool cluster_is_predecessor(const json_t *node, const json_t *self);
/* A node of the list is put into that state; a voter, whose state can only be "removed", is taken out. */
MUST_CHECK enum errc cluster_node_state_set(const struct connection *connection, const json_t *node, const char *state, struct error *e);
/* The same, and prints what it did. */
MUST_CHECK enum errc cluster_node_change(const struct connection *connection, const json_t *node, const char *state, struct error *e);
/* OK: every stripe and every voter is at full strength, by this answer of /admin/v1/status. Else the error says what is lacking. */
MUST_CHECK enum errc cluster_strength_check(const json_t *status, struct error *e);
/*
 * OK: no stripe is lost with one node. What was written while a node was away may have two shards on another: that is full strength to
 * /admin/v1/status, and yet that other one must not be stopped. The leader looks at every group for it: ask seldom.
 */
MUST_CHECK enum errc cluster_spread_check(const struct connection *connection, struct error *e);

#endif
