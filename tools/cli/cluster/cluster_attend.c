/*
 * `cairn cluster attend`: runs beside a voter or a storage node, makes it a full member, and says whether it is ready.
 *
 *   NEW (a look a second) -- in service, and full strength at CLUSTER_STEADY_LOOKS in a row --> PROVEN (a look every 5 s)
 *
 * Ready is who is proven and in service. So the next process of a rolling change is stopped only at full strength, and one that is
 * lost later does not make all others unready.
 */
#include "common/base/role.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/beacon.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <signal.h>
#include <unistd.h>

#define PROVEN_LOOK_S 5

struct attendant {
    struct connection connection;
    const char *data;
    struct beacon beacon;
    unsigned strong_looks; /* in a row, up to CLUSTER_STEADY_LOOKS; there it stays */
};

/* It votes, and somebody leads. */
static enum errc voter_check(const struct connection *connection, const json_t *self, struct error *e)
{
    json_t *answer = NULL, *member;
    size_t index;
    bool votes = false, is_led = false;
    enum errc rc = cluster_request(connection, "GET", "/admin/v1/metadata", NULL, &answer, e);
    json_array_foreach(json_object_get(answer, "members"), index, member) {
        votes = votes || (cluster_is(member, "node", format_text(self, "id")) && cluster_is(member, "role", "voter"));
        is_led = is_led || format_flag(member, "leads");
    }
    json_decref(answer);
    if (rc == ERRC_OK && !votes) {
        rc = cluster_voter_promote(connection, self, e);
    }
    return rc == ERRC_OK && !is_led ? error_set(e, ERRC_UNAVAILABLE, "the voters have no leader") : rc;
}

/* It is heard, and so is a disk of it. One that has lost some serves with the others. */
static enum errc storage_check(const struct connection *connection, const json_t *self, struct error *e)
{
    json_t *answer = NULL, *disk;
    size_t index;
    bool serves = false;
    if (!cluster_node_runs(self)) {
        return error_set(e, ERRC_UNAVAILABLE, "the voters receive no heartbeat from this node");
    }
    enum errc rc = cluster_request(connection, "GET", "/admin/v1/disks", NULL, &answer, e);
    json_array_foreach(json_object_get(answer, "disks"), index, disk) {
        serves = serves || (cluster_is(disk, "node", format_text(self, "name")) &&
                            (cluster_is(disk, "state", "online") || cluster_is(disk, "state", "full")));
    }
    json_decref(answer);
    return rc == ERRC_OK && !serves ? error_set(e, ERRC_UNAVAILABLE, "none of its disks is in service: see 'cairn disk list'") : rc;
}

/* Draining has its shards rebuilt at once; removing is refused until they are. */
static enum errc predecessors_retire(const struct connection *connection, const json_t *nodes, const json_t *self, struct error *e)
{
    enum errc rc = ERRC_OK;
    size_t index;
    json_t *node;
    json_array_foreach(json_object_get(nodes, "nodes"), index, node) {
        if (rc == ERRC_OK && cluster_is_predecessor(node, self)) {
            bool drains = cluster_is(node, "role", "storage-node") && !cluster_is(node, "state", "draining");
            rc = cluster_node_change(connection, node, drains ? "draining" : "removed", e);
            rc = rc == ERRC_OK && drains ? error_set(e, ERRC_UNAVAILABLE, "the shards of the node that it replaces are being rebuilt") : rc;
        }
    }
    return rc;
}

/* A voter does not wait for stripes: their repair needs it. */
static enum errc strength_check(const struct connection *connection, bool is_voter, struct error *e)
{
    json_t *status = NULL;
    enum errc rc = cluster_request(connection, "GET", "/admin/v1/status", NULL, &status, e);
    if (rc == ERRC_OK && !is_voter) {
        rc = cluster_strength_check(status, e);
    } else if (rc == ERRC_OK && format_number(status, "metadata_replicas_behind") > 0) {
        rc = error_set(e, ERRC_UNAVAILABLE, "a voter is offline or behind: see 'cairn metadata list'");
    }
    json_decref(status);
    return rc;
}

static enum errc member_look(const struct attendant *attendant, const json_t *nodes, const json_t *self, struct error *e)
{
    const struct connection *connection = &attendant->connection;
    bool is_voter = cluster_is(self, "role", "metadata");
    if (self == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "'%s' belongs to another cluster: check --data and --admin", attendant->data);
    }
    if (cluster_is(self, "state", "removed")) {
        return error_set(e, ERRC_NOT_FOUND, "this node was removed from the cluster: run 'cairn cluster enter' to join again");
    }
    enum errc rc = is_voter ? voter_check(connection, self, e) : storage_check(connection, self, e);
    if (rc != ERRC_OK || attendant->strong_looks == CLUSTER_STEADY_LOOKS) {
        return rc;
    }
    rc = predecessors_retire(connection, nodes, self, e);
    rc = rc == ERRC_OK ? strength_check(connection, is_voter, e) : rc;
    bool is_last = attendant->strong_looks == CLUSTER_STEADY_LOOKS - 1;
    return rc == ERRC_OK && is_last && !is_voter ? cluster_spread_check(connection, e) : rc;
}

static enum errc readiness_check(struct attendant *attendant, struct error *e)
{
    struct certificate_identity self;
    enum errc rc = cluster_self_read(attendant->data, &self, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    json_t *nodes = NULL;
    rc = cluster_request(&attendant->connection, "GET", "/admin/v1/nodes", NULL, &nodes, e);
    if (rc == ERRC_OK) {
        rc = member_look(attendant, nodes, cluster_node_find(nodes, self.node), e);
    }
    json_decref(nodes);
    return rc;
}

/* Is it ready? */
static bool look(struct attendant *attendant)
{
    struct error why = ERROR_INIT;
    const enum errc rc = readiness_check(attendant, &why);
    if (attendant->strong_looks < CLUSTER_STEADY_LOOKS) {
        attendant->strong_looks = rc == ERRC_OK ? attendant->strong_looks + 1 : 0;
    }
    if (rc != ERRC_OK) {
        (void)error_wrap(&why, "not ready");
        cluster_say(why.text);
    }
    return rc == ERRC_OK && attendant->strong_looks == CLUSTER_STEADY_LOOKS;
}

static void on_stop(int number)
{
    (void)number;
    _exit(0);
}

int cluster_attend_command(const struct command_call *call)
{
    struct attendant attendant = { .data = command_value(call, "--data"),
                                   .beacon = { .address = command_value(call, "--beacon"), .line = "ready\n", .fd = -1 } };
    const struct sigaction stop = { .sa_handler = on_stop };
    struct error e = ERROR_INIT;
    const int status = cluster_verb_begin(call, &attendant.connection);
    if (status != 0) {
        return status;
    }
    (void)sigaction(SIGTERM, &stop, NULL);
    for (;;) {
        bool ready = look(&attendant);
        if (beacon_set(&attendant.beacon, ready, &e) != ERRC_OK) {
            return admin_fail(&e);
        }
        if (ready) {
            cluster_say("ready");
        }
        beacon_wait(&attendant.beacon, ready ? PROVEN_LOOK_S : 1);
    }
}
