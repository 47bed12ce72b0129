/*
 *   SLEEPING -> ASKING EVERY VOTER -> SLEEPING       (cluster_duty.h, on `completions`)
 */
#include "server/cluster/cluster_clock.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/cluster_duty.h"
#include "server/cluster/cluster.h"
#include "server/cluster/voter_links.h"

#include <stdlib.h>

#define ASK_MS 15000
#define ASK_OLDER_MS 600000 /* a voter that does not know the question logs each */
#define ASK_TIMEOUT_NS UINT64_C(5000000000) /* half of it may be between the two clocks */
#define SAY_NS         UINT64_C(600000000000)

struct question {
    struct cluster_clock *clock;
    struct rpc_call call;
    struct enc head;
};

struct cluster_clock {
    struct server *server;
    struct cluster_duty duty;
    struct question questions[CLUSTER_VOTERS_MAX];
    unsigned waiting;
    bool older;                    /* a voter of this round does not know the question */
    int64_t leads_ms[CLUSTER_VOTERS_MAX]; /* of this clock over each voter that has answered in this round */
    unsigned answer_count;
    _Atomic int64_t ahead_ms;
    uint64_t said_ns;              /* 0: never */
};

/* ---- at a gateway ---- */

static int lead_compare(const void *a, const void *b)
{
    const int64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

int64_t cluster_clock_majority_lead(int64_t *leads_ms, unsigned count)
{
    ASSERT(count > 0);
    qsort(leads_ms, count, sizeof(*leads_ms), lead_compare);
    const int64_t lower_median = leads_ms[(count - 1) / 2], upper_median = leads_ms[count / 2];
    if (lower_median > 0) {
        return lower_median;
    }
    return upper_median < 0 ? upper_median : 0;
}

static void round_end(struct cluster_clock *clock)
{
    uint64_t now_ns = env_now_ns(clock->server->env);
    const int64_t lead_ms = clock->answer_count > 0 ? cluster_clock_majority_lead(clock->leads_ms, clock->answer_count) : 0;
    bool off = llabs(lead_ms) > CLOCK_OFF_MS;
    if (clock->answer_count > 0) {
        atomic_store(&clock->ahead_ms, off ? lead_ms : 0);
    }
    if (off && (clock->said_ns == 0 || now_ns - clock->said_ns >= SAY_NS)) {
        clock->said_ns = now_ns;
        LOG_ERROR(log_event("clock_is_off"), log_u64("seconds", (uint64_t)llabs(lead_ms) / 1000),
                  log_text("direction", lead_ms > 0 ? "ahead of most voters" : "behind most voters"),
                  log_text("note", "at a difference of 900 s or more, every client is refused: correct the clock"));
    }
    cluster_duty_sleep(&clock->duty, clock->older ? ASK_OLDER_MS : ASK_MS);
}

static void on_answer(struct rpc_call *call)
{
    struct question *question = call->data;
    struct cluster_clock *clock = question->clock;
    struct dec dec = dec_of(enc_slice(&call->reply));
    uint64_t theirs_ms = dec_u64(&dec);
    if (call->status == ERRC_OK && dec_done(&dec)) {
        clock->leads_ms[clock->answer_count++] = (int64_t)(env_wall_ms(clock->server->env) - theirs_ms);
    }
    clock->older = clock->older || call->status == ERRC_UNSUPPORTED;
    rpc_call_release(call);
    if (--clock->waiting == 0) {
        round_end(clock);
    }
}

static void ask(struct cluster_duty *duty)
{
    struct cluster_clock *clock = container_of(duty, struct cluster_clock, duty);
    struct server *server = clock->server;
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    unsigned count = voter_links_list(server, voters);
    clock->answer_count = 0;
    clock->older = false;
    clock->waiting = count;
    for (unsigned i = 0; i < count; i++) {
        struct question *question = &clock->questions[i];
        question->clock = clock;
        enc_reset(&question->head);
        enc_u64(&question->head, env_wall_ms(server->env));
        question->call = (struct rpc_call){ .method = RPC_CLUSTER_CLOCK, .head = enc_slice(&question->head),
                                            .deadline_ns = env_now_ns(server->env) + ASK_TIMEOUT_NS,
                                            .reply_to = server->completions, .done = on_answer, .data = question };
        rpc_call_start(voters[i].channel, &question->call);
    }
    if (count == 0) {
        cluster_duty_sleep(duty, ASK_MS);
    }
}

enum errc cluster_clock_start(struct server *server, struct error *e)
{
    (void)e;
    struct cluster_clock *clock = mem_zalloc(sizeof(*clock));
    clock->server = server;
    cluster_duty_init(&clock->duty, server->completions, ask);
    server->cluster->clock = clock;
    cluster_duty_begin(&clock->duty);
    return ERRC_OK;
}

void cluster_clock_stop(struct server *server)
{
    struct cluster_clock *clock = server->cluster->clock;
    if (clock != NULL) {
        cluster_duty_stop(&clock->duty);
    }
}

int64_t cluster_clock_ahead_ms(struct server *server)
{
    struct cluster_clock *clock = server->cluster != NULL ? server->cluster->clock : NULL;
    return clock != NULL ? atomic_load(&clock->ahead_ms) : 0;
}

bool cluster_clock_is_useless(struct server *server)
{
    return llabs(cluster_clock_ahead_ms(server)) / 1000 >= CLOCK_USELESS_S;
}

void cluster_clock_free(struct cluster_clock *clock)
{
    for (unsigned i = 0; clock != NULL && i < CLUSTER_VOTERS_MAX; i++) {
        enc_free(&clock->questions[i].head);
    }
    mem_free(clock);
}

/* ---- at a voter ---- */

enum errc cluster_clock_answer(struct server *server, struct rpc_call *call)
{
    uint64_t now_ms = env_wall_ms(server->env);
    struct dec dec = dec_of(call->head);
    uint64_t theirs_ms = dec_u64(&dec);
    if (call->peer == NULL || !dec_done(&dec)) {
        return error_set(&call->error, ERRC_CORRUPT, "the time request is malformed");
    }
    cluster_hearing_clock(server->cluster, call->peer->node, (int64_t)(theirs_ms - now_ms));
    enc_u64(&call->reply, now_ms);
    return ERRC_OK;
}

struct clocks {
    const struct meta_cluster_reply *map;
    uint64_t now_ns;
    json_t *json;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    struct clocks *clocks = data;
    const struct meta_node *node = meta_cluster_node(clocks->map, heard->node);
    if (node != NULL && clocks->now_ns - heard->at_ns < CLUSTER_SILENT_NS && llabs(heard->ahead_ms) > CLOCK_OFF_MS) {
        (void)json_array_append_new(clocks->json, json_pack("{s:s%,s:I}", "node", (const char *)node->name.data, node->name.len,
                                                            "seconds", (json_int_t)(heard->ahead_ms / 1000)));
    }
}

json_t *cluster_clocks_json(struct server *server, const struct meta_cluster_reply *map)
{
    struct clocks clocks = { map, env_now_ns(server->env), json_array() };
    if (server->cluster != NULL) {
        cluster_hearing_walk(server->cluster, on_heard, &clocks);
    }
    return clocks.json;
}
