#include "server/admin/speedtest/speedtest_crew.h"

#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "features/service/meta_call.h"
#include "server/admin/speedtest/speedtest_agent.h"
#include "server/cluster/cluster.h"
#include "server/cluster/survey_desk.h"

#include <stdlib.h>
#include <time.h>

#define POLL_NS    50000000
#define SILENT_NS  UINT64_C(15000000000)
#define DISMISS_NS UINT64_C(5000000000)

static void members_add(struct speedtest_crew *crew, const struct meta_cluster_reply *map, uint8_t role)
{
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        if (node->role != role || node->state == META_NODE_REMOVED_FOR_EVER || meta_node_is_witness(node) ||
            cluster_node_silent(crew->server, node->id)) {
            continue;
        }
        crew->members[crew->count++] =
            (struct crew_member){ .node = node->id,
                                  .name = json_safe_text(node->name),
                                  .address = json_safe_text(node->address),
                                  .has_disks = role == ROLE_STORAGE_NODE,
                                  .is_gateway = role == ROLE_GATEWAY,
                                  .channel = role == ROLE_STORAGE_NODE ? cluster_node_channel(crew->server->cluster, node->id) : NULL };
    }
}

enum errc speedtest_crew_gather(struct speedtest_crew *crew, struct error *e)
{
    struct server *server = crew->server;
    META_CALL(call);
    if (meta_call_map(&server->context, &call, e) != ERRC_OK) {
        return e->code;
    }
    crew->members = mem_zalloc((call.op.cluster.node_count + 1) * sizeof(*crew->members));
    if (server->cluster != NULL) {
        members_add(crew, &call.op.cluster, ROLE_STORAGE_NODE);
        members_add(crew, &call.op.cluster, ROLE_GATEWAY);
        return ERRC_OK;
    }
    crew->members[crew->count++] = (struct crew_member){ .node = server->node_id,
                                                         .name = json_string("server"),
                                                         .has_disks = true,
                                                         .is_gateway = true,
                                                         .channel = survey_desk_channel(server->surveys) };
    return ERRC_OK;
}

static void member_ask(struct speedtest_crew *crew, struct crew_member *member, uint32_t id, bool sends_order)
{
    json_auto_t *question = json_pack("{s:s,s:{s:I,s:O*}}", "topic", speedtest_topic.name, "params", "id", (json_int_t)id + 1, "order",
                                      sends_order ? member->order : NULL);
    char *text = json_dumps(question, JSON_COMPACT);
    member->asked_ns = env_now_ns(crew->server->env);
    member->ticket = text != NULL ? survey_desk_ask(crew->server->surveys, member->node, member->channel, slice_str(text)) : 0;
    free(text);
}

static void member_hear(struct speedtest_crew *crew, struct crew_member *member)
{
    struct enc text = survey_desk_close(crew->server->surveys, member->ticket);
    json_auto_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
    const json_t *is_busy = json_object_get(answer, "is_busy");
    enc_free(&text);
    member->ticket = 0;
    if (is_busy != NULL) {
        member->heard_ns = env_now_ns(crew->server->env);
        member->is_idle = json_is_false(is_busy);
        member->result = json_incref(json_object_get(answer, "result"));
    }
}

static void member_poll(struct speedtest_crew *crew, struct crew_member *member, uint32_t id, bool sends_order)
{
    const uint64_t now_ns = env_now_ns(crew->server->env);
    if (survey_desk_is_pending(crew->server->surveys, member->ticket) && now_ns - member->asked_ns < SURVEY_TIMEOUT_NS) {
        return;
    }
    member_hear(crew, member);
    if (member->result == NULL && now_ns > member->heard_ns + SILENT_NS) {
        member->result = json_pack("{s:s}", "error", "the process does not respond");
    }
    if (member->result == NULL) {
        member_ask(crew, member, id, sends_order);
    }
}

/* Polls the members that have an order. Returns whether each has a result or, if no orders are sent, is idle. */
static bool members_poll(struct speedtest_crew *crew, uint32_t id, bool sends_orders)
{
    bool is_complete = true;
    (void)nanosleep(&(struct timespec){ .tv_nsec = POLL_NS }, NULL);
    for (struct crew_member *member = crew->members; member < crew->members + crew->count; member++) {
        if (member->order != NULL && member->result == NULL) {
            member_poll(crew, member, id, sends_orders);
            is_complete = is_complete && (member->result != NULL || (!sends_orders && member->is_idle));
        }
    }
    return is_complete;
}

/* Returns the id of the new measurement. */
static uint32_t round_begin(struct speedtest_crew *crew)
{
    uint32_t id = 0;
    env_random(crew->server->env, &id, sizeof(id));
    for (struct crew_member *member = crew->members; member < crew->members + crew->count; member++) {
        json_decref(member->result);
        member->result = NULL;
        member->is_idle = false;
        member->heard_ns = env_now_ns(crew->server->env);
    }
    return id;
}

static void round_end(struct speedtest_crew *crew)
{
    for (struct crew_member *member = crew->members; member < crew->members + crew->count; member++) {
        struct enc unread = survey_desk_close(crew->server->surveys, member->ticket);
        enc_free(&unread);
        member->ticket = 0;
        if (member->order != NULL && member->result == NULL) {
            member->result = json_pack("{s:s}", "error", "the measurement did not finish in time");
        }
        json_decref(member->order);
        member->order = NULL;
    }
}

/* A gateway learns of a first question only with its next heartbeat. So that all begin together, orders wait until each has answered. */
void speedtest_crew_measure(struct speedtest_crew *crew, uint64_t limit_ms)
{
    const uint32_t id = round_begin(crew);
    const uint64_t end_ns = env_now_ns(crew->server->env) + limit_ms * 1000000;
    bool sends_orders = false;
    while (crew->continues(crew->data) && env_now_ns(crew->server->env) < end_ns) {
        const bool is_complete = members_poll(crew, id, sends_orders);
        if (is_complete && sends_orders) {
            break;
        }
        sends_orders = sends_orders || is_complete;
    }
    round_end(crew);
}

void speedtest_crew_dismiss(struct speedtest_crew *crew)
{
    const uint32_t id = round_begin(crew);
    const uint64_t end_ns = env_now_ns(crew->server->env) + DISMISS_NS;
    for (unsigned i = 0; i < crew->count; i++) {
        crew->members[i].order = json_null(); /* it is only polled */
    }
    for (bool is_complete = false; !is_complete && atomic_load(&crew->server->context.ready) && env_now_ns(crew->server->env) < end_ns;) {
        is_complete = members_poll(crew, id, false);
    }
    round_end(crew);
}

void speedtest_crew_free(struct speedtest_crew *crew)
{
    for (unsigned i = 0; i < crew->count; i++) {
        json_decref(crew->members[i].name);
        json_decref(crew->members[i].address);
        json_decref(crew->members[i].result);
    }
    mem_free(crew->members);
}
