/*
 * The process with the background workers, which is the voter that leads: it dies, or stands still or is cut off while another one
 * leads, and comes back to its work without knowing. What tells it apart is there as it is in `server/`: it asks whether it leads
 * (`may`), and storage nodes refuse its changes once they have heard of the other one (node_fence.h).
 *
 *   deposed:  0 s away   0.9 s its lease ends   2 s fenced   6 s the next one begins   `ms` back   45 s later it ends
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "tests/sim/lib/cluster_parts.h"

#define LEASE_NS UINT64_C(900000000)
#define FENCE_NS UINT64_C(2000000000)
#define NEXT_MS     2500 /* until another one leads, */
#define WAITS_MS    3500 /* and from there until it begins to work */
#define BACK_NS UINT64_C(45000000000)
#define STEP_MS 100
#define HOSTS_SPARE 4     /* for what is not a worker */

static uint64_t now_ns(const struct cluster_sim *c)
{
    return env_now_ns(env_sim_env(c->sim));
}

void cluster_coordinator_end(struct cluster_sim *c)
{
    struct coordinator_sim *coordinator = c->coordinator;
    c->coordinator = NULL;
    c->coordinator_ends = true; /* time goes on until it has: no other one begins yet */
    if (coordinator != NULL) {
        coordinator_sim_close(coordinator, c->sim);
    }
    c->coordinator_ends = false;
}

static void next_begin(struct cluster_sim *c, unsigned host)
{
    c->worker = cluster_data_begin(c, host, true);
    c->worker->late_ms = NEXT_MS;
    c->worker->waits_ms = WAITS_MS;
}

bool cluster_sim_worker_crash(struct cluster_sim *c)
{
    struct data_sim *d = c->worker;
    bool may = d->ready && !d->ending;
    if (may) {
        cluster_coordinator_end(c);
        cluster_data_kill(c, d);
        next_begin(c, d->process.host);
    }
    return may;
}

/* ---- one that led before ---- */

static void former_cut(struct cluster_sim *c, bool cut)
{
    unsigned own = c->former.worker->process.host;
    for (unsigned i = 0; i < c->host_count; i++) {
        if (i != own) {
            net_sim_cut(c->net, i, own, cut);
            net_sim_cut(c->net, own, i, cut);
        }
    }
}

bool cluster_sim_worker_depose(struct cluster_sim *c, unsigned ms, bool stands_still)
{
    struct data_sim *d = c->worker;
    bool may = c->former.worker == NULL && d->ready && !d->ending && c->host_count + HOSTS_SPARE < PROCESS_SIM_HOSTS;
    if (!may) {
        return false;
    }
    cluster_coordinator_end(c);
    c->former = (struct former_worker){ .worker = d, .since_ns = now_ns(c), .back_ns = now_ns(c) + ms * UINT64_C(1000000),
                                        .stands_still = stands_still, .away = true };
    if (stands_still) {
        env_sim_machine_pause(d->process.env, true);
    } else {
        former_cut(c, true);
    }
    next_begin(c, c->host_count);
    return true;
}

static void former_return(struct cluster_sim *c)
{
    c->former.away = false;
    if (c->former.stands_still) {
        env_sim_machine_pause(c->former.worker->process.env, false);
    } else {
        former_cut(c, false);
    }
}

static void former_follow(struct cluster_sim *c)
{
    struct former_worker *former = &c->former;
    uint64_t away_ns = now_ns(c) - former->since_ns;
    former->worker->deposed = away_ns >= LEASE_NS;
    if (away_ns >= FENCE_NS) {
        net_sim_fence(c->net, former->worker->process.host);
    }
    if (former->away && now_ns(c) >= former->back_ns) {
        former_return(c);
    } else if (now_ns(c) >= former->back_ns + BACK_NS) {
        struct data_sim *d = former->worker;
        former->worker = NULL;
        cluster_data_kill(c, d);
    }
}

/* ---- time ---- */

void cluster_worker_beat(struct cluster_sim *c)
{
    if (c->former.worker != NULL) {
        former_follow(c);
    }
    bool wanted = c->coordinated && c->coordinator == NULL && !c->coordinator_ends;
    if (wanted && c->worker->ready && !c->worker->ending) {
        c->coordinator = coordinator_sim_open(c->worker, c->repair_wait_s);
    }
}

void cluster_sim_worker_ready(struct cluster_sim *c)
{
    while (c->former.worker != NULL || !c->worker->ready || (c->coordinated && c->coordinator == NULL)) {
        env_sim_run_ms(c->sim, STEP_MS);
    }
}
