#include "server/cluster/links/repair_probes.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_echo.h"
#include "features/service/cluster_duty.h"

#include <pthread.h>

#define PROBES_MAX 16
#define ROUND_MS   1000
#define FORGET_NS  UINT64_C(600000000000) /* after the last repair that needed the node, which may have been removed */

struct repair_probe {
    struct rpc_channel *channel; /* NULL: this slot is free */
    struct node_id node;
    uint64_t used_ns;
    bool has_failed;
    struct rpc_call call;
};

struct repair_probes {
    struct env *env;
    struct cluster_duty duty;
    unsigned pending;     /* calls of this round */
    pthread_mutex_t lock; /* of the slots */
    struct repair_probe slots[PROBES_MAX];
};

static void on_echo(struct rpc_call *call)
{
    struct repair_probes *probes = call->data;
    struct repair_probe *probe = container_of(call, struct repair_probe, call);
    (void)pthread_mutex_lock(&probes->lock);
    probe->has_failed = call->status == ERRC_UNAVAILABLE || call->status == ERRC_TIMEOUT;
    rpc_echo_release(call);
    if (!probe->has_failed || env_now_ns(probes->env) - probe->used_ns >= FORGET_NS) {
        *probe = (struct repair_probe){ .channel = NULL };
    }
    (void)pthread_mutex_unlock(&probes->lock);
    if (--probes->pending == 0) {
        cluster_duty_repeat(&probes->duty, ROUND_MS);
    }
}

static void probe_send(struct repair_probes *probes, struct repair_probe *probe)
{
    probe->call = (struct rpc_call){ .reply_to = probes->duty.executor, .done = on_echo, .data = probes };
    probes->pending++;
    rpc_echo_start(probe->channel, &probe->call, RPC_ECHO_FRAME_BYTES);
}

static void round_begin(struct cluster_duty *duty)
{
    struct repair_probes *probes = container_of(duty, struct repair_probes, duty);
    (void)pthread_mutex_lock(&probes->lock);
    for (unsigned i = 0; i < PROBES_MAX; i++) {
        if (probes->slots[i].channel != NULL) {
            probe_send(probes, &probes->slots[i]);
        }
    }
    (void)pthread_mutex_unlock(&probes->lock);
    if (probes->pending == 0) {
        cluster_duty_repeat(duty, ROUND_MS);
    }
}

static struct repair_probe *slot_for(struct repair_probes *probes, const struct rpc_channel *channel)
{
    struct repair_probe *unused = NULL;
    for (struct repair_probe *probe = probes->slots; probe < probes->slots + PROBES_MAX; probe++) {
        if (probe->channel == channel) {
            return probe;
        }
        if (probe->channel == NULL) {
            unused = probe;
        }
    }
    return unused;
}

void repair_probes_add(struct repair_probes *probes, struct node_id node, struct rpc_channel *channel)
{
    (void)pthread_mutex_lock(&probes->lock);
    struct repair_probe *probe = slot_for(probes, channel);
    if (probe != NULL) {
        probe->channel = channel;
        probe->node = node;
        probe->used_ns = env_now_ns(probes->env);
    }
    (void)pthread_mutex_unlock(&probes->lock);
}

void repair_probes_note(struct repair_probes *probes, struct link_history *history, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&probes->lock);
    for (unsigned i = 0; i < PROBES_MAX; i++) {
        if (probes->slots[i].has_failed) {
            link_history_note(history, probes->slots[i].node, TROUBLE_UNREACHABLE, now_ms);
        }
    }
    (void)pthread_mutex_unlock(&probes->lock);
}

struct repair_probes *repair_probes_start(struct env *env, struct executor *executor)
{
    struct repair_probes *probes = mem_zalloc(sizeof(*probes));
    probes->env = env;
    (void)pthread_mutex_init(&probes->lock, NULL);
    cluster_duty_init(&probes->duty, executor, round_begin);
    cluster_duty_begin(&probes->duty);
    return probes;
}

void repair_probes_stop(struct repair_probes *probes)
{
    cluster_duty_stop(&probes->duty);
}

void repair_probes_free(struct repair_probes *probes)
{
    (void)pthread_mutex_destroy(&probes->lock);
    mem_free(probes);
}
