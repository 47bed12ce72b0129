/* `cairn cluster resize`: numbered processes beyond a count are emptied before they are stopped, and removed afterwards. */
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WAIT_S_MAX (365 * 86400)
#define NS_PER_S UINT64_C(1000000000)
#define NUMBER_DIGITS_MAX 6

/* NAME=N */
struct series {
    const char *text;
    size_t name_len;
    long count;
};

struct resize {
    struct connection connection;
    struct series voters, storage_nodes;
    bool wants_strength; /* until it has been seen */
    bool removes;
};

/* -1: it is none. */
static long number_of(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    return digits > 0 && digits <= NUMBER_DIGITS_MAX && text[digits] == '\0' ? strtol(text, NULL, 10) : -1;
}

static bool series_parse(struct series *series)
{
    const char *equals = series->text != NULL ? strrchr(series->text, '=') : NULL;
    series->name_len = equals != NULL ? (size_t)(equals - series->text) : 0;
    series->count = equals != NULL ? number_of(equals + 1) : -1;
    return series->name_len > 0 && series->count > 0;
}

/* -1: the node is not of this series, or not any more. */
static long series_place(const struct series *series, const char *role, const json_t *node)
{
    const char *name = format_text(node, "name");
    bool is_of = cluster_is(node, "role", role) && !cluster_is(node, "state", "removed") &&
                 strncmp(name, series->text, series->name_len) == 0 && name[series->name_len] == '-';
    return is_of ? number_of(name + series->name_len + 1) : -1;
}

static enum errc empty_check(const struct connection *connection, const json_t *node, struct error *e)
{
    json_t *answer = NULL;
    json_t *body = json_pack("{s:s,s:s,s:b}", "node", format_text(node, "id"), "state", "draining", "dry_run", 1);
    enum errc rc = cluster_post(connection, "/admin/v1/nodes/state", body, &answer, e);
    long long shards = format_number(answer, "shards_on_it");
    json_decref(answer);
    return shards > 0 ? error_set(e, ERRC_UNAVAILABLE, "%s still has %s", format_text(node, "name"), COUNT_OF(shards, "shard")) : rc;
}

/* All drains begin before any is waited for, or shards would move to a node that goes next. */
static enum errc drains_set(const struct resize *resize, const json_t *nodes, struct error *e)
{
    enum errc rc = ERRC_OK;
    size_t index;
    json_t *node;
    json_array_foreach(nodes, index, node) {
        long place = series_place(&resize->storage_nodes, "storage-node", node);
        bool goes = place >= resize->storage_nodes.count;
        if (rc == ERRC_OK && place >= 0 && goes != cluster_is(node, "state", "draining") && (goes || cluster_node_runs(node))) {
            rc = cluster_node_change(&resize->connection, node, goes ? "draining" : "in", e);
        }
    }
    return rc;
}

/* ret_has_surplus: there are nodes that go. */
static enum errc surplus_see_off(const struct resize *resize, const json_t *nodes, bool *ret_has_surplus, struct error *e)
{
    enum errc rc = ERRC_OK;
    size_t index;
    json_t *node;
    json_array_foreach(nodes, index, node) {
        if (rc == ERRC_OK && series_place(&resize->storage_nodes, "storage-node", node) >= resize->storage_nodes.count) {
            *ret_has_surplus = true;
            rc = resize->removes ? cluster_node_change(&resize->connection, node, "removed", e) : empty_check(&resize->connection, node, e);
        }
    }
    json_array_foreach(nodes, index, node) {
        if (rc == ERRC_OK && series_place(&resize->voters, "metadata", node) >= resize->voters.count) {
            rc = cluster_node_change(&resize->connection, node, "removed", e);
        }
    }
    return rc;
}

static enum errc step(struct resize *resize, bool *ret_has_surplus, struct error *e)
{
    json_t *status = NULL, *nodes = NULL;
    enum errc rc = ERRC_OK;
    if (resize->wants_strength) {
        rc = admin_request(&resize->connection, "GET", "/admin/v1/status", NULL, &status, e);
        rc = rc == ERRC_OK ? cluster_strength_check(status, e) : rc;
        rc = rc == ERRC_OK ? cluster_spread_check(&resize->connection, e) : rc;
        resize->wants_strength = rc != ERRC_OK;
    }
    rc = rc == ERRC_OK ? admin_request(&resize->connection, "GET", "/admin/v1/nodes", NULL, &nodes, e) : rc;
    rc = rc == ERRC_OK ? drains_set(resize, json_object_get(nodes, "nodes"), e) : rc;
    rc = rc == ERRC_OK ? surplus_see_off(resize, json_object_get(nodes, "nodes"), ret_has_surplus, e) : rc;
    json_decref(status);
    json_decref(nodes);
    return rc;
}

/* A node must be found empty several times: gateways write to it until they have heard of the drain. */
static enum errc resize_await(struct resize *resize, uint64_t seconds, struct error *e)
{
    uint64_t until_ns = env_now_ns(env_real()) + seconds * NS_PER_S;
    for (unsigned good_looks = 0;; (void)sleep(1)) {
        struct error why = ERROR_INIT;
        bool has_surplus = false;
        enum errc rc = step(resize, &has_surplus, &why);
        good_looks = rc == ERRC_OK ? good_looks + 1 : 0;
        if (rc == ERRC_OK && (!has_surplus || good_looks == CLUSTER_STEADY_LOOKS)) {
            return ERRC_OK;
        }
        if (rc == ERRC_DENIED || (rc != ERRC_OK && env_now_ns(env_real()) >= until_ns)) {
            return error_set(e, ERRC_UNAVAILABLE, "%s%s",
                             rc == ERRC_DENIED ? "" : "timed out (run the command again to continue): ", why.text);
        }
        if (rc != ERRC_OK) {
            cluster_say(why.text);
        }
    }
}

int cluster_resize_command(const struct command_call *call)
{
    struct resize resize = { .voters.text = command_value(call, "--voters"),
                             .storage_nodes.text = command_value(call, "--storage-nodes"),
                             .wants_strength = command_has(call, "--full-strength"),
                             .removes = command_has(call, "--remove") };
    const char *wait = command_value(call, "--wait");
    struct error e = ERROR_INIT;
    const int status = cluster_verb_begin(call, &resize.connection);
    if (status != 0) {
        return status;
    }
    if (!series_parse(&resize.voters) || !series_parse(&resize.storage_nodes)) {
        return admin_usage_fail("--voters and --storage-nodes must be NAME=N, with N at least 1");
    }
    uint64_t seconds = duration_seconds(wait != NULL ? wait : "1h", WAIT_S_MAX);
    if (seconds == 0) {
        return admin_usage_fail("--wait must be a duration, such as 90s, 10m or 2h");
    }
    if (resize_await(&resize, seconds, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return node_list_command(call);
}
