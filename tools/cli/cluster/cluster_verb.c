#include "tools/cli/cluster/cluster_verb.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "common/io/storage_key.h"
#include "tools/cli/admin_format.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RUNS_AGE_S_MAX 3 /* of the last heartbeat */
#define TOKEN_MINUTES  (24 * 60) /* its process may have to wait for its image, or for a voter */
#define EXIT_SIGNAL 128
#define ROUTES         "/admin/v1/"

static void on_signal(int number)
{
    _exit(EXIT_SIGNAL + number);
}

int cluster_verb_begin(const struct command_call *call, struct connection *ret_connection)
{
    const struct sigaction end = { .sa_handler = on_signal };
    struct error e = ERROR_INIT;
    *ret_connection = call->connection;
    (void)sigaction(SIGTERM, &end, NULL); /* the first process of a container gets no signal that it has no handler for */
    (void)sigaction(SIGINT, &end, NULL);
    if (ret_connection->access_key[0] == '\0' && storage_key_path() != NULL) {
        memcpy(ret_connection->access_key, STORAGE_KEY_ID, sizeof(STORAGE_KEY_ID));
        return storage_key_read(ret_connection->secret_key, &e) == ERRC_OK ? 0 : admin_fail(&e);
    }
    return admin_keys_check(call);
}

bool cluster_has_storage_key(const struct connection *connection)
{
    return strcmp(connection->access_key, STORAGE_KEY_ID) == 0;
}

enum errc cluster_request(const struct connection *connection, const char *method, const char *target, const char *body, json_t **ret_json,
                          struct error *e)
{
    if (!cluster_has_storage_key(connection)) {
        return admin_request(connection, method, target, body, ret_json, e);
    }
    struct connection current = *connection;
    enum errc rc = storage_key_read(current.secret_key, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    char *narrower = mem_format(STORAGE_KEY_ROUTES "%s", target + strlen(ROUTES));
    rc = admin_request(&current, method, narrower, body, ret_json, e);
    mem_free(narrower);
    return rc;
}

void cluster_say(const char *text)
{
    static struct error said; /* one thread */
    if (strcmp(said.text, text) != 0) {
        (void)snprintf(said.text, sizeof(said.text), "%s", text);
        (void)fprintf(stderr, "%s\n", text);
    }
}

enum errc cluster_self_read(const char *data, struct certificate_identity *ret_self, struct error *e)
{
    struct env_stat stat;
    char *pem = NULL;
    char *path = mem_format("%s/identity", data); /* the last thing that a join writes */
    enum errc rc = env_real()->vt->stat_path(env_real(), path, &stat, NULL);
    mem_free(path);
    if (rc == ERRC_NOT_FOUND) {
        return error_set(e, rc, "'%s' has not joined a cluster", data);
    }
    rc = rc == ERRC_OK ? certificate_file_read(env_real(), data, "node.pem", &pem, NULL) : rc;
    rc = rc == ERRC_OK ? certificate_identity_of(pem, ret_self, NULL) : rc;
    mem_free(pem);
    return rc == ERRC_OK ? rc : error_set(e, ERRC_IO, "'%s/node.pem' cannot be read: %s", data, errc_text(rc));
}

bool cluster_is(const json_t *json, const char *name, const char *text)
{
    const char *value = json_string_value(json_object_get(json, name));
    return value != NULL && strcmp(value, text) == 0;
}

const json_t *cluster_node_find(const json_t *nodes, struct node_id id)
{
    char hex[ID_HEX_BYTES];
    size_t index;
    json_t *node;
    id_hex(id.bytes, hex);
    json_array_foreach(json_object_get(nodes, "nodes"), index, node) {
        if (cluster_is(node, "id", hex)) {
            return node;
        }
    }
    return NULL;
}

bool cluster_node_runs(const json_t *node)
{
    const json_t *age = json_object_get(node, "heartbeat_age_seconds");
    return json_is_integer(age) && json_integer_value(age) <= RUNS_AGE_S_MAX;
}

enum errc cluster_post(const struct connection *connection, const char *target, json_t *body, json_t **ret_answer, struct error *e)
{
    json_t *answer = NULL;
    char *text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    enum errc rc = cluster_request(connection, "POST", target, text, ret_answer != NULL ? ret_answer : &answer, e);
    json_decref(answer);
    free(text);
    return rc;
}

enum errc cluster_token_create(const struct connection *connection, const char *role, json_t **ret_answer, struct error *e)
{
    return cluster_post(connection, "/admin/v1/tokens", json_pack("{s:s,s:i}", "role", role, "expires_minutes", TOKEN_MINUTES), ret_answer,
                        e);
}

enum errc cluster_voter_promote(const struct connection *connection, const json_t *node, struct error *e)
{
    return cluster_post(connection, "/admin/v1/metadata/promote", json_pack("{s:s}", "node", format_text(node, "id")), NULL, e);
}

enum errc cluster_node_state_set(const struct connection *connection, const json_t *node, const char *state, struct error *e)
{
    const char *id = format_text(node, "id");
    enum errc rc = cluster_is(node, "role", "metadata")
                       ? cluster_post(connection, "/admin/v1/metadata/remove", json_pack("{s:s}", "node", id), NULL, e)
                       : cluster_post(connection, "/admin/v1/nodes/state", json_pack("{s:s,s:s}", "node", id, "state", state), NULL, e);
    return rc == ERRC_OK ? rc : error_wrap(e, "%s (%.8s) is not %s yet", format_text(node, "name"), id, state);
}

enum errc cluster_node_change(const struct connection *connection, const json_t *node, const char *state, struct error *e)
{
    const enum errc rc = cluster_node_state_set(connection, node, state, e);
    if (rc == ERRC_OK) {
        (void)fprintf(stderr, "%s (%.8s) is %s now\n", format_text(node, "name"), format_text(node, "id"), state);
    }
    return rc;
}

/* Voters send no heartbeats: one is gone if this one has its address. */
bool cluster_is_predecessor(const json_t *node, const json_t *self)
{
    bool is_voter = cluster_is(self, "role", "metadata");
    bool is_gone = is_voter ? cluster_is(node, "address", format_text(self, "address")) : !cluster_node_runs(node);
    return !cluster_is(node, "id", format_text(self, "id")) && is_gone && cluster_is(node, "name", format_text(self, "name")) &&
           cluster_is(node, "role", format_text(self, "role")) && !cluster_is(node, "state", "removed");
}

/* Unlike `cairn status --wait` it minds neither full disks nor absent ones that hold nothing: those are no reason to keep a node. */
enum errc cluster_strength_check(const json_t *status, struct error *e)
{
    long long behind = format_number(status, "metadata_replicas_behind");
    long long degraded = format_degraded_stripes(status);
    if (format_number(status, "placement_groups") == 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the cluster has too few disks to write to");
    }
    if (degraded > 0 || behind > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the cluster is not at full redundancy: %s degraded, %s behind",
                         COUNT_WITH(degraded, "stripe is", "stripes are"), COUNT_WITH(behind, "voter is", "voters are"));
    }
    if (format_number(status, "disks_in_doubt") > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "disks may be missing shards: 'cairn fsck' checks this");
    }
    return ERRC_OK;
}

enum errc cluster_spread_check(const struct connection *connection, struct error *e)
{
    json_t *answer = NULL;
    enum errc rc = cluster_request(connection, "GET", "/admin/v1/durability", NULL, &answer, e);
    long long crowded = format_number(answer, "crowded_stripes");
    json_decref(answer);
    return crowded > 0 ? error_set(e, ERRC_UNAVAILABLE,
                                   "the cluster is not at full redundancy: %s crowded into one failure domain and must move: "
                                   "see 'cairn rebalance status'",
                                   COUNT_WITH(crowded, "stripe is", "stripes are"))
                       : rc;
}
