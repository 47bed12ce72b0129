#include "server/cluster/clone_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/cluster_duty.h"
#include "features/service/json_set.h"
#include "server/cluster/cluster.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/survey_desk.h"

#include <string.h>

#define ROUND_MS       2000
#define ASK_TIMEOUT_NS UINT64_C(2000000000)

struct clone_watch {
    struct server *server;
    struct executor *executor;
    struct cluster_duty duty;
    uint64_t tickets[CLUSTER_VOTERS_MAX]; /* of the last round's questions to the other voters */
    unsigned ticket_count;
    pthread_mutex_t lock;
    json_t *reported; /* the claims in their answers; under the lock */
};

/* ---- claims ---- */

struct claim_search {
    uint64_t now_ns;
    json_t *claims;
};

static void claim_add(json_t *claims, struct node_id node, const char *origin, uint64_t started_ms)
{
    json_t *claim = json_pack("{s:s}", "origin", origin);
    json_id_set(claim, "id", node.bytes);
    json_number_set(claim, "started_ms", started_ms);
    (void)json_array_append_new(claims, claim);
}

static void on_heard(void *data, const struct cluster_heard *heard)
{
    const struct claim_search *search = data;
    if (!cluster_heard_is_contested(heard, search->now_ns)) {
        return;
    }
    claim_add(search->claims, heard->node, heard->rival.origin, heard->rival.started_ms);
    if (heard->at_ns + CLUSTER_SILENT_NS > search->now_ns) {
        claim_add(search->claims, heard->node, heard->origin, heard->started_ms);
    }
}

json_t *clone_watch_claims_json(struct server *server)
{
    struct claim_search search = { env_now_ns(server->env), json_array() };
    cluster_hearing_walk(server->cluster, on_heard, &search);
    return search.claims;
}

/* NULL if the claim is that of the process which this voter listens to. */
static json_t *clone_json(struct server *server, const struct meta_cluster_reply *map, const json_t *claim)
{
    struct node_id id;
    struct cluster_heard heard;
    const char *text = member_text(claim, "id");
    const struct meta_node *node = id_from_hex(text, strlen(text), id.bytes) ? meta_cluster_node(map, id) : NULL;
    if (node == NULL ||
        (cluster_hearing_find(server->cluster, id, &heard) && heard.started_ms == (uint64_t)member_number(claim, "started_ms"))) {
        return NULL;
    }
    return json_pack("{s:o,s:s}", "name", json_safe_text(node->name), "address", member_text(claim, "origin"));
}

static bool is_listed(const json_t *rows, const json_t *row)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (json_equal(json_array_get(rows, i), row)) {
            return true;
        }
    }
    return false;
}

json_t *clone_watch_clones_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct clone_watch *watch = server->cluster->clone_watch;
    json_auto_t *claims = clone_watch_claims_json(server);
    (void)pthread_mutex_lock(&watch->lock);
    json_auto_t *reported = json_deep_copy(watch->reported);
    (void)pthread_mutex_unlock(&watch->lock);
    (void)json_array_extend(claims, reported);
    json_t *clones = json_array();
    for (size_t i = 0; i < json_array_size(claims); i++) {
        json_auto_t *clone = clone_json(server, map, json_array_get(claims, i));
        if (clone != NULL && !is_listed(clones, clone)) {
            (void)json_array_append(clones, clone);
        }
    }
    return clones;
}

/* ---- the other voters ---- */

static void answers_collect(struct clone_watch *watch)
{
    json_t *reported = json_array();
    for (; watch->ticket_count > 0; watch->ticket_count--) {
        struct enc text = survey_desk_close(watch->server->surveys, watch->tickets[watch->ticket_count - 1]);
        json_auto_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
        (void)json_array_extend(reported, json_object_get(answer, "claims")); /* an older release answers with an error */
        enc_free(&text);
    }
    (void)pthread_mutex_lock(&watch->lock);
    json_decref(watch->reported);
    watch->reported = reported;
    (void)pthread_mutex_unlock(&watch->lock);
}

static void voters_ask(struct clone_watch *watch)
{
    struct server *server = watch->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_level(server->voter) >= SURVEY_LEVEL ? voter_links_list(server, voters) : 0;
    for (unsigned i = 0; i < count; i++) {
        watch->tickets[watch->ticket_count++] =
            survey_desk_ask(server->surveys, voters[i].node, voters[i].channel, slice_str("{\"topic\":\"" CLONE_SURVEY_TOPIC "\"}"));
    }
}

/* ---- which is the original ---- */

/* Where the copy runs. NULL if neither of the two answers at the node's address, or if it runs an older release. */
static const char *clone_origin(struct server *server, const struct cluster_heard *heard)
{
    struct error e = ERROR_INIT;
    json_auto_t *question = json_object();
    json_auto_t *answer = NULL;
    if (node_verb_ask(server, heard->node, "/node/v1/process", question, ASK_TIMEOUT_NS, &answer, &e) != 200) {
        return NULL;
    }
    const uint64_t started_ms = (uint64_t)member_number(answer, "started_ms");
    if (started_ms == heard->started_ms) {
        return heard->rival.origin;
    }
    return started_ms == heard->rival.started_ms ? heard->origin : NULL;
}

/* Nobody can call a gateway, so it shares the fate of its machine's storage node. */
static void machine_bar(struct server *server, struct node_id storage, const char *origin)
{
    META_CALL(call);
    const struct meta_cluster_reply *map = &call.op.cluster;
    const struct meta_node *machine = meta_call_map(&server->context, &call, NULL) == ERRC_OK ? meta_cluster_node(map, storage) : NULL;
    for (uint32_t i = 0; machine != NULL && i < map->node_count; i++) {
        if (slice_equal(map->nodes[i].name, machine->name)) {
            cluster_hearing_bar(server, map->nodes[i].id, origin);
        }
    }
}

static void contests_settle(struct server *server)
{
    struct cluster_heard heard;
    for (unsigned i = 0; atomic_load(&server->context.ready) && cluster_hearing_copy(server->cluster, i, &heard); i++) {
        enc_free(&heard.disks);
        if (heard.role != ROLE_STORAGE_NODE || !cluster_heard_is_contested(&heard, env_now_ns(server->env))) {
            continue;
        }
        const char *origin = clone_origin(server, &heard);
        if (origin != NULL) {
            machine_bar(server, heard.node, origin);
        }
    }
}

static void round_run(struct cluster_duty *duty)
{
    struct clone_watch *watch = container_of(duty, struct clone_watch, duty);
    struct server *server = watch->server;
    answers_collect(watch);
    if (atomic_load(&server->context.ready) && voter_leads(server->voter)) {
        voters_ask(watch);
        if (server->options.supervision != NULL) { /* separate roles may share a host, so an origin does not tell them apart */
            contests_settle(server);
        }
    }
    cluster_duty_repeat(duty, ROUND_MS);
}

/* ---- start and stop ---- */

enum errc clone_watch_start(struct server *server, struct error *e)
{
    (void)e;
    struct clone_watch *watch = server->cluster->clone_watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->executor = server->env->vt->executor_create(server->env, "clones", 1);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, watch->executor, round_run);
    cluster_duty_begin(&watch->duty);
    return ERRC_OK;
}

void clone_watch_stop(struct clone_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->executor);
    answers_collect(watch);
}

void clone_watch_free(struct clone_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    json_decref(watch->reported);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}
