#include "server/admin/live/survey.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "server/cluster/cluster.h"
#include "server/cluster/survey_desk.h"

#include <stdlib.h>

#define CURSOR_BYTES_MAX 4096 /* a longer one might not fit into a request when it is escaped, so it stays on the leader */
#define MEMBER_KEY_BYTES 6 /* of the node id: a cursor must fit into a URL */
#define RUNNING_MAX      32
#define POLL_MS          10
#define RESPONSE_BYTES   (1U << 20)
#define MAP_ARENA_BYTES  (16U << 20)
#define FORGOTTEN_NS     UINT64_C(300000000000) /* a gateway that is silent for longer was probably stopped on purpose */
#define NO_RESPONSE      "it does not respond"

static atomic_uint running_count;

struct survey_member {
    struct node_id node;
    char key[2 * MEMBER_KEY_BYTES + 1];
    struct rpc_channel *channel; /* NULL for a gateway */
    const char *obstacle;        /* why it is not asked, or NULL */
    uint64_t ticket;
};

struct survey {
    const struct survey_topic *topic;
    struct server *server;
    struct survey_result result;
    uint64_t deadline_ns;
    unsigned count;
    struct survey_member *members;
};

const char *survey_text(const json_t *json, const char *name)
{
    return json_string_value(json_object_get(json, name));
}

uint64_t survey_number(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

uint64_t survey_available_bytes(const json_t *disk)
{
    return disk_space_available(survey_number(disk, "total_bytes"), survey_number(disk, "free_bytes"), survey_number(disk, "dead_bytes"));
}

uint64_t survey_count_param(const json_t *params, const char *name, uint64_t fallback, uint64_t most)
{
    const char *text = survey_text(params, name);
    char *end = NULL;
    if (text == NULL) {
        return fallback;
    }
    const uint64_t count = strtoull(text, &end, 10);
    return *end == '\0' && count <= most ? count : 0;
}

json_t *survey_cursor_text(struct server *server, const json_t *cursor)
{
    char *text = json_dumps(cursor, JSON_COMPACT);
    const bool is_long = text != NULL && strlen(text) > CURSOR_BYTES_MAX;
    json_t *json =
        is_long ? json_sprintf("%llu", (unsigned long long)survey_desk_keep(server->surveys, slice_str(text))) : json_string(text);
    free(text);
    return json;
}

json_t *survey_cursor_read(struct server *server, const char *after)
{
    char *end = NULL;
    const uint64_t number = strtoull(after, &end, 10);
    if (number == 0 || *end != '\0') {
        return json_loads(after, 0, NULL);
    }
    struct enc text = survey_desk_recall(server->surveys, number);
    json_t *cursor = json_loadb((const char *)text.data, text.len, 0, NULL);
    enc_free(&text);
    return cursor;
}

/* ---- asking ---- */

/* Level 0 means that the process cannot be reached. */
static void member_add(struct survey *survey, struct node_id node, struct rpc_channel *channel, unsigned level)
{
    struct survey_member member = { .node = node, .channel = channel };
    hex_encode(node.bytes, MEMBER_KEY_BYTES, member.key);
    if (level < SURVEY_LEVEL) {
        member.obstacle = level == 0 ? NO_RESPONSE : "it runs an older release";
    }
    if (!survey->topic->is_finite || survey->result.cursor == NULL || json_object_get(survey->result.cursor, member.key) != NULL) {
        survey->members = mem_realloc(survey->members, (survey->count + 1) * sizeof(member));
        survey->members[survey->count++] = member;
    }
}

static void gateway_add(void *data, const struct cluster_heard *heard)
{
    struct survey *survey = data;
    const uint64_t silent_ns = env_now_ns(survey->server->env) - heard->at_ns;
    const bool is_continued = survey->topic->is_finite && survey->result.cursor != NULL;
    if (heard->role == ROLE_GATEWAY && heard->at_ns != 0 && (silent_ns < FORGOTTEN_NS || is_continued)) {
        member_add(survey, heard->node, NULL, silent_ns < CLUSTER_SILENT_NS ? heard->level : 0);
    }
}

static void voters_add(struct survey *survey)
{
    struct server *server = survey->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(server, voters);
    member_add(survey, server->cluster->identity.node, survey_desk_channel(server->surveys), SURVEY_LEVEL);
    for (unsigned i = 0; i < count; i++) {
        char version[IDENTITY_TEXT_BYTES];
        unsigned level = 0;
        (void)voter_links_program(server, voters[i].node, version, &level); /* otherwise it stays 0 */
        member_add(survey, voters[i].node, voters[i].channel, level);
    }
}

static void members_find(struct survey *survey)
{
    struct server *server = survey->server;
    if (server->cluster == NULL) {
        member_add(survey, server->node_id, survey_desk_channel(server->surveys), SURVEY_LEVEL);
        return;
    }
    cluster_hearing_walk(server->cluster, gateway_add, survey);
    if (survey->topic->asks_voters) {
        voters_add(survey);
    }
}

static void member_ask(struct survey *survey, struct survey_member *member, json_t *params)
{
    json_t *question = json_pack("{s:s,s:O*,s:O*,s:I,s:I}", "topic", survey->topic->name, "params", params, "position",
                                 json_object_get(survey->result.cursor, member->key), "asked_ms", (json_int_t)survey->result.asked_ms,
                                 "bytes_max", (json_int_t)(RESPONSE_BYTES / survey->count));
    char *text = json_dumps(question, JSON_COMPACT);
    if (text != NULL && member->obstacle == NULL) {
        member->ticket = survey_desk_ask(survey->server->surveys, member->node, member->channel, slice_str(text));
    }
    free(text);
    json_decref(question);
}

static unsigned survey_begin(const struct survey_topic *topic, const struct admin_query *query, struct error *e)
{
    struct server *server = query->server;
    const char *after = admin_param_or(query, "after", "");
    if (atomic_load(&running_count) >= RUNNING_MAX) {
        return server_fail(e, 503, "too many requests are waiting for the gateways: try again");
    }
    if (json_dumpb(query->params, NULL, 0, JSON_COMPACT) == 0) {
        return server_fail(e, 400, "the query must be valid UTF-8");
    }
    json_t *cursor = survey_cursor_read(server, after);
    if (*after != '\0' && !json_is_object(cursor)) {
        json_decref(cursor);
        return server_fail(e, 400, "'after' must come from the previous response");
    }
    struct survey *survey = query->wait->state = mem_alloc(sizeof(*survey));
    *survey = (struct survey){ .topic = topic,
                               .server = server,
                               .result = { .asked_ms = env_wall_ms(server->env), .cursor = cursor },
                               .deadline_ns = env_now_ns(server->env) + SURVEY_TIMEOUT_NS };
    (void)atomic_fetch_add(&running_count, 1);
    members_find(survey);
    for (unsigned i = 0; i < survey->count; i++) {
        member_ask(survey, &survey->members[i], query->params);
    }
    return 200;
}

/* ---- collecting ---- */

static bool survey_waits(const struct survey *survey)
{
    for (unsigned i = 0; i < survey->count; i++) {
        if (survey_desk_is_pending(survey->server->surveys, survey->members[i].ticket)) {
            return env_now_ns(survey->server->env) < survey->deadline_ns;
        }
    }
    return false;
}

static json_t *member_name(const struct survey *survey, const struct survey_member *member, const struct meta_cluster_reply *map)
{
    const struct meta_node *node = meta_cluster_node(map, member->node);
    if (node != NULL) {
        return identity_text_json(node->name);
    }
    return json_string(survey->server->cluster != NULL ? member->key : "server");
}

/* Takes the name. */
static void member_collect(struct survey *survey, const struct survey_member *member, json_t *name, json_t *silent)
{
    struct enc text = survey_desk_close(survey->server->surveys, member->ticket);
    json_t *answer = json_loadb((const char *)text.data, text.len, JSON_ALLOW_NUL, NULL);
    const char *reason = json_is_object(answer) ? survey_text(answer, "error") : NO_RESPONSE;
    if (reason != NULL) {
        (void)json_array_append_new(silent,
                                    json_pack("{s:o,s:s}", "node", name, "reason", member->obstacle != NULL ? member->obstacle : reason));
    } else {
        (void)json_object_set_new(answer, "node", name);
        (void)json_object_set_new(answer, "member", json_string(member->key));
        (void)json_array_append(survey->result.answers, answer);
    }
    json_decref(answer);
    enc_free(&text);
}

static void members_collect(struct survey *survey, json_t *silent)
{
    struct meta_cluster_reply map;
    struct enc map_bytes = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    if (survey->server->cluster == NULL || !voter_own_map(survey->server, &arena, &map_bytes, &map)) {
        map = (struct meta_cluster_reply){ .node_count = 0 };
    }
    for (unsigned i = 0; i < survey->count; i++) {
        member_collect(survey, &survey->members[i], member_name(survey, &survey->members[i], &map), silent);
    }
    if (survey->topic->is_finite && survey->count < json_object_size(survey->result.cursor)) {
        (void)json_array_append_new(silent, json_pack("{s:s,s:s}", "node", "unknown", "reason", "it has left since the previous page"));
    }
    arena_done(&arena);
    enc_free(&map_bytes);
}

static json_t *survey_end(struct survey *survey, const struct admin_query *query)
{
    json_t *silent = json_array();
    survey->result.answers = json_array();
    members_collect(survey, silent);
    json_t *response = survey->topic->merge(query, &survey->result);
    (void)json_object_set_new(response, "silent", silent);
    json_decref(survey->result.answers);
    json_decref(survey->result.cursor);
    mem_free(survey->members);
    (void)atomic_fetch_sub(&running_count, 1);
    return response;
}

unsigned survey_run(const struct survey_topic *topic, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = query->wait->state == NULL ? survey_begin(topic, query, e) : 200;
    if (query->wait->state == NULL) {
        return status;
    }
    if (survey_waits(query->wait->state)) {
        admin_repeat(query->wait, POLL_MS);
        *ret_json = json_object();
    } else {
        *ret_json = survey_end(query->wait->state, query);
    }
    return 200;
}
