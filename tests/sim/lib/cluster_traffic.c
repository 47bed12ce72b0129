#include "tests/sim/lib/cluster_traffic.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/lib/object_sim.h"

#include <stdlib.h>

#define NUMBER_FIRST 1000000 /* behind the objects of whoever else writes */
#define WAITS_MAX    65536   /* of one verb, between a start and a stop */

struct cluster_traffic {
    struct cluster_sim *cluster;
    struct traffic_load load;
    struct timer tick;
    unsigned written, under_way;
    unsigned count[TRAFFIC_VERBS];
    uint64_t waits_ns[TRAFFIC_VERBS][WAITS_MAX];
};

struct request {
    struct object_sim op;
    struct cluster_traffic *traffic;
    enum traffic_verb verb;
    uint64_t begun_ns;
};

static uint64_t now_of(const struct cluster_traffic *traffic)
{
    return env_now_ns(env_sim_env(traffic->cluster->sim));
}

static unsigned one_of(struct cluster_traffic *traffic, unsigned count)
{
    return (unsigned)(env_sim_random(traffic->cluster->sim) % count);
}

static void on_answered(struct object_sim *op)
{
    struct request *request = container_of(op, struct request, op);
    struct cluster_traffic *traffic = request->traffic;
    ASSERT(traffic->count[request->verb] < WAITS_MAX);
    traffic->waits_ns[request->verb][traffic->count[request->verb]++] = now_of(traffic) - request->begun_ns;
    traffic->under_way--;
    mem_free(request);
}

static void request_begin(struct cluster_traffic *traffic, enum traffic_verb verb)
{
    struct cluster_sim *c = traffic->cluster;
    unsigned gateway = one_of(traffic, c->gateway_count);
    struct request *request = mem_zalloc(sizeof(*request));
    *request = (struct request){ .traffic = traffic, .verb = verb, .begun_ns = now_of(traffic) };
    request->op = (struct object_sim){
        .gateway = c->gateways[gateway],
        .bucket = c->bucket,
        .number = NUMBER_FIRST + (verb == TRAFFIC_PUT ? traffic->written++ : one_of(traffic, TRAFFIC_OBJECTS)),
        .bytes = traffic->load.object_bytes,
        .done = on_answered,
    };
    traffic->under_way++;
    c->hands[c->gateway_hosts[gateway]]->served++;
    (verb == TRAFFIC_PUT ? object_sim_put : object_sim_get)(&request->op);
}

static void on_tick(struct task *task)
{
    struct cluster_traffic *traffic = container_of(task, struct cluster_traffic, tick.task);
    const unsigned *per_second = traffic->load.per_second;
    unsigned lot = one_of(traffic, 1000);
    if (lot < per_second[TRAFFIC_GET] + per_second[TRAFFIC_PUT]) {
        request_begin(traffic, lot < per_second[TRAFFIC_GET] ? TRAFFIC_GET : TRAFFIC_PUT);
    }
    timer_start(traffic->cluster->home, &traffic->tick, 1);
}

static void answers_await(struct cluster_traffic *traffic)
{
    while (traffic->under_way > 0) {
        bool more = env_sim_step(traffic->cluster->sim);
        ASSERT(more);
    }
}

static int wait_compare(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static double percentile_ms(const uint64_t *sorted_ns, unsigned count, unsigned percent)
{
    return count > 0 ? (double)sorted_ns[(count * percent - 1) / 100] / 1e6 : 0;
}

/* ---- doors ---- */

struct cluster_traffic *cluster_traffic_open(struct cluster_sim *c, const struct traffic_load *load)
{
    ASSERT(load->per_second[TRAFFIC_GET] + load->per_second[TRAFFIC_PUT] < 1000);
    struct cluster_traffic *traffic = mem_zalloc(sizeof(*traffic));
    traffic->cluster = c;
    traffic->load = *load;
    traffic->tick.task.run = on_tick;
    for (unsigned i = 0; i < c->gateway_count; i++) {
        c->gateways[i]->store.config.inline_bytes_max = 0;
        c->gateways[i]->store.config.copies_bytes_max = 0;
    }
    while (traffic->written < TRAFFIC_OBJECTS) {
        request_begin(traffic, TRAFFIC_PUT);
        answers_await(traffic);
    }
    return traffic;
}

void cluster_traffic_start(struct cluster_traffic *traffic)
{
    memset(traffic->count, 0, sizeof(traffic->count));
    timer_start(traffic->cluster->home, &traffic->tick, 1);
}

struct traffic_waits cluster_traffic_stop(struct cluster_traffic *traffic)
{
    struct traffic_waits waits = { 0 };
    timer_stop(traffic->cluster->home, &traffic->tick);
    answers_await(traffic);
    for (unsigned verb = 0; verb < TRAFFIC_VERBS; verb++) {
        unsigned count = traffic->count[verb];
        qsort(traffic->waits_ns[verb], count, sizeof(uint64_t), wait_compare);
        waits.count[verb] = count;
        waits.p95_ms[verb] = percentile_ms(traffic->waits_ns[verb], count, 95);
        waits.p99_ms[verb] = percentile_ms(traffic->waits_ns[verb], count, 99);
    }
    return waits;
}

void cluster_traffic_close(struct cluster_traffic *traffic)
{
    ASSERT(traffic->under_way == 0 && !traffic->tick.armed);
    mem_free(traffic);
}
