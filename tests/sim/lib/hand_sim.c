#include "tests/sim/lib/hand_sim.h"

#include "common/base/mem.h"

#define LINGER_MS 21000 /* calls that were left to themselves end within this */

static void on_own_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct hand_sim *h = container_of(channel, struct hand_sim, own);
    if (h->node != NULL) {
        rpc_call_start(node_channel(h->node), call);
    } else {
        rpc_call_finish(call, ERRC_UNAVAILABLE);
    }
}

static struct rpc_channel *reach(void *data, struct node_id node, struct slice address)
{
    struct hand_sim *h = data;
    unsigned host = process_sim_host(node);
    (void)address;
    if (h->trapped) {
        h->trapped = false;
        hand_sim_pause(h, true); /* behind this task, which sends the first reads */
    }
    return host == h->process.host ? &h->own : net_sim_channel(h->process.net, h->process.host, h->process.life, host);
}

static uint64_t served(void *data)
{
    const struct hand_sim *h = data;
    return h->node != NULL ? node_served(h->node) : h->served;
}

struct hand_sim *hand_sim_open(struct net_sim *net, struct env_sim *sim, unsigned host, struct node *node)
{
    static const struct rpc_channel_vt own_vt = { on_own_call };
    struct hand_sim *h = mem_zalloc(sizeof(*h));
    struct env *env = env_sim_machine_add(sim, 0);
    h->process = (struct process_sim){
        .net = net, .host = host, .life = net_sim_life(net, host), .env = env, .home = env->vt->executor_create(env, "repair", 1)
    };
    h->node = node;
    h->own.vt = &own_vt;
    const struct repair_hand_config config = {
        .executor = h->process.home, .role = node != NULL ? ROLE_STORAGE_NODE : ROLE_GATEWAY, .reach = reach, .served = served, .data = h
    };
    h->hand = repair_hand_start(&config);
    return h;
}

void hand_sim_leader(struct hand_sim *h, unsigned host)
{
    repair_hand_leader(h->hand, net_sim_channel(h->process.net, h->process.host, h->process.life, host));
}

void hand_sim_pause(struct hand_sim *h, bool paused)
{
    h->stands_still = paused;
    h->still_ns = env_now_ns(h->process.env);
    env_sim_machine_pause(h->process.env, paused);
}

static void on_gone(struct task *task)
{
    struct hand_sim *h = container_of(task, struct hand_sim, linger.task);
    repair_hand_free(h->hand);
    h->process.closed = true;
}

static void on_stop(struct task *task)
{
    struct hand_sim *h = container_of(task, struct hand_sim, stop);
    repair_hand_stop(h->hand);
    h->linger.task.run = on_gone;
    timer_start(h->process.home, &h->linger, LINGER_MS);
}

void hand_sim_close(struct hand_sim *h)
{
    h->node = NULL;
    h->trapped = false;
    hand_sim_pause(h, false);
    h->stop.run = on_stop;
    executor_post(h->process.home, &h->stop);
}
