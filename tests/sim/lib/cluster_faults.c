#include "tests/sim/lib/cluster_faults.h"

#include "common/base/assert.h"

#include <errno.h>
#include <string.h>

#define NODES_AWAY_MAX 2
#define PAUSE_MS 5000
#define PAUSE_LONG_MS 32000 /* the voter closes a session that was silent for 30 s */
#define HAND_PAUSE_MS 60000 /* at most; mostly some seconds */
#define AWAY_MS 1500        /* at least: another voter leads by then */

static unsigned below(struct cluster_faults *f, unsigned limit)
{
    return (unsigned)(env_sim_random(f->cluster->sim) % limit);
}

/* ---- disks ---- */

#define WEAK_NODE 0 /* its disk loses what it holds, where the seed has such faults */

static bool has_weak(const struct cluster_faults *f)
{
    return (f->enabled & (1u << FAULT_FLIP | 1u << FAULT_WIPE)) != 0;
}

static bool flip(struct cluster_faults *f)
{
    const struct node_sim *n = f->cluster->nodes[WEAK_NODE];
    return n != NULL && env_sim_machine_flip(n->process.env, "/d/segments");
}

static bool wipe(struct cluster_faults *f)
{
    cluster_sim_node_wipe(f->cluster, WEAK_NODE);
    return true;
}

/* ---- power cuts ---- */

static bool node_whole(const struct cluster_faults *f, unsigned node)
{
    const struct node_sim *n = f->cluster->nodes[node];
    return n != NULL && n->online && !f->failing[node];
}

static unsigned nodes_away(const struct cluster_faults *f)
{
    unsigned away = 0;
    for (unsigned i = 0; i < f->cluster->node_count; i++) {
        away += !node_whole(f, i) && !f->cluster->node_gone[i] && !(i == WEAK_NODE && has_weak(f)) ? 1 : 0;
    }
    return away;
}

static unsigned voters_away(const struct cluster_sim *c)
{
    unsigned away = 0;
    for (unsigned i = 0; i < CLUSTER_VOTERS; i++) {
        away += c->voters[i] == NULL ? 1 : 0;
    }
    return away;
}

static bool node_may_fail(const struct cluster_faults *f, unsigned node)
{
    unsigned most = has_weak(f) ? NODES_AWAY_MAX - 1 : NODES_AWAY_MAX;
    return nodes_away(f) < most && (node != WEAK_NODE || !has_weak(f)) && node_whole(f, node);
}

static void calls_fail(struct cluster_faults *f, unsigned node, unsigned calls, int error)
{
    env_sim_machine_fail(f->cluster->nodes[node]->process.env, calls, error);
    f->failing[node] = true;
}

/* Writes and syncs of all nodes. No budget here: what failed was not acknowledged. */
static bool disk_error_everywhere(struct cluster_faults *f)
{
    int error = below(f, 2) == 0 ? ENOSPC : EIO;
    unsigned calls = error == ENOSPC ? ENV_SIM_WRITES : ENV_SIM_WRITES | ENV_SIM_SYNCS;
    for (unsigned i = 0; i < f->cluster->node_count; i++) {
        if (node_whole(f, i) && (i != WEAK_NODE || !has_weak(f))) {
            calls_fail(f, i, calls, error);
        }
    }
    return true;
}

static bool disk_error(struct cluster_faults *f)
{
    unsigned node = below(f, f->cluster->node_count);
    if (below(f, 4) == 0) {
        return disk_error_everywhere(f);
    }
    bool may = node_may_fail(f, node);
    if (may) {
        bool full = below(f, 4) == 0;
        calls_fail(f, node, full ? ENV_SIM_WRITES : 1 + below(f, 7), full ? ENOSPC : EIO);
    }
    return may;
}

static bool node_crash(struct cluster_faults *f)
{
    struct cluster_sim *c = f->cluster;
    unsigned node = below(f, c->node_count);
    bool may = node_may_fail(f, node);
    if (may) {
        cluster_sim_node_crash(c, node);
    }
    return may;
}

static bool voter_crash(struct cluster_faults *f)
{
    struct cluster_sim *c = f->cluster;
    unsigned voter = below(f, 2) == 0 ? cluster_sim_leader(c) : below(f, CLUSTER_VOTERS);
    bool may = voters_away(c) == 0 && voter < CLUSTER_VOTERS;
    if (may) {
        cluster_sim_voter_crash(c, voter);
    }
    return may;
}

/* No budget here: whatever was acknowledged is on stable storage. */
static bool blackout(struct cluster_faults *f)
{
    struct cluster_sim *c = f->cluster;
    for (unsigned i = 0; i < c->node_count; i++) {
        if (c->nodes[i] != NULL && c->nodes[i]->online && (i != WEAK_NODE || !has_weak(f))) {
            cluster_sim_node_crash(c, i);
        }
    }
    for (unsigned i = 0; i < CLUSTER_VOTERS; i++) {
        if (c->voters[i] != NULL) {
            cluster_sim_voter_crash(c, i);
        }
    }
    return true;
}

static void restart_some(struct cluster_faults *f, bool all)
{
    struct cluster_sim *c = f->cluster;
    for (unsigned i = 0; i < c->node_count; i++) {
        bool chosen = (all || below(f, 4) == 0) && !c->node_gone[i];
        if (chosen && f->failing[i] && c->nodes[i] != NULL) { /* a disk that failed is in service again after the next start */
            cluster_sim_node_crash(c, i);
        }
        if (chosen && c->nodes[i] == NULL) {
            f->failing[i] = false;
            cluster_sim_node_start(c, i);
        }
    }
    for (unsigned i = 0; i < CLUSTER_VOTERS; i++) {
        if (c->voters[i] == NULL && (all || below(f, 4) == 0)) {
            cluster_sim_voter_start(c, i);
        }
    }
}

/* ---- gateways ---- */

static bool gateway_crash(struct cluster_faults *f)
{
    unsigned gateway = below(f, f->cluster->gateway_count);
    bool may = cluster_sim_gateway(f->cluster, gateway) != NULL && f->paused_until_ns[gateway] == 0;
    if (may) {
        cluster_sim_gateway_crash(f->cluster, gateway);
    }
    return may;
}

static uint64_t now_ns(const struct cluster_faults *f)
{
    return env_now_ns(env_sim_env(f->cluster->sim));
}

static bool gateway_pause(struct cluster_faults *f)
{
    unsigned gateway = below(f, f->cluster->gateway_count);
    struct data_sim *d = cluster_sim_gateway(f->cluster, gateway);
    bool may = d != NULL && f->paused_until_ns[gateway] == 0;
    if (may) {
        uint64_t ms = below(f, 2) == 0 ? below(f, PAUSE_MS) : PAUSE_LONG_MS + below(f, PAUSE_LONG_MS);
        f->paused_until_ns[gateway] = now_ns(f) + ms * 1000000;
        env_sim_machine_pause(d->process.env, true);
    }
    return may;
}

/* `all`: waits for those whose time has not come. */
static void gateways_resume(struct cluster_faults *f, bool all)
{
    for (unsigned i = 0; i < f->cluster->gateway_count; i++) {
        uint64_t until_ns = f->paused_until_ns[i];
        if (all && until_ns > now_ns(f)) {
            env_sim_run_ms(f->cluster->sim, (until_ns - now_ns(f)) / 1000000 + 1);
        }
        if (until_ns != 0 && until_ns <= now_ns(f)) {
            env_sim_machine_pause(f->cluster->gateways[i]->process.env, false);
            f->paused_until_ns[i] = 0;
        }
    }
}

static void gateways_start(struct cluster_faults *f, bool all)
{
    for (unsigned i = 0; i < f->cluster->gateway_count; i++) {
        if (f->cluster->gateways[i] == NULL && (all || below(f, 4) == 0)) {
            cluster_sim_gateway_start(f->cluster, i, below(f, 2) == 0);
        }
    }
}

/* ---- background workers ---- */

static bool worker_crash(struct cluster_faults *f)
{
    return cluster_sim_worker_crash(f->cluster);
}

static bool worker_away(struct cluster_faults *f)
{
    unsigned ms = AWAY_MS + below(f, PAUSE_LONG_MS);
    return cluster_sim_worker_depose(f->cluster, ms, below(f, 2) == 0);
}

static bool hands_trap(struct cluster_faults *f)
{
    for (unsigned host = 0; host < f->cluster->host_count; host++) {
        if (f->cluster->hands[host] != NULL && below(f, 2) == 0) {
            f->cluster->hands[host]->trapped = true;
        }
    }
    return true;
}

static void hands_resume(struct cluster_faults *f, bool all)
{
    for (unsigned host = 0; host < f->cluster->host_count; host++) {
        struct hand_sim *h = f->cluster->hands[host];
        if (h != NULL && (all || (h->stands_still && now_ns(f) - h->still_ns > below(f, HAND_PAUSE_MS) * UINT64_C(1000000)))) {
            h->trapped = h->trapped && !all;
            hand_sim_pause(h, false);
        }
    }
}

/* ---- clocks ---- */

/* Up to half a day: certificates, which are not here, allow a day. */
static bool clock_wrong(struct cluster_faults *f)
{
    struct cluster_sim *c = f->cluster;
    unsigned which = below(f, 3);
    struct env *env = NULL;
    if (which == 0) {
        const struct data_sim *d = c->gateways[below(f, c->gateway_count)];
        env = d != NULL ? d->process.env : NULL;
    } else if (which == 1) {
        const struct node_sim *n = c->nodes[below(f, c->node_count)];
        env = n != NULL ? n->process.env : NULL;
    } else {
        const struct voter_sim *v = c->voters[below(f, CLUSTER_VOTERS)];
        env = v != NULL ? v->process.env : NULL;
    }
    if (env != NULL) {
        env_sim_machine_wall(env, (int64_t)below(f, 86400000) - 43200000);
    }
    return env != NULL;
}

/* ---- the network ---- */

static void cut_pair(struct cluster_faults *f, unsigned a, unsigned b, bool both)
{
    net_sim_cut(f->cluster->net, a, b, true);
    net_sim_cut(f->cluster->net, b, a, both || net_sim_is_cut(f->cluster->net, b, a));
}

static void cut_off(struct cluster_faults *f, unsigned host, bool both)
{
    for (unsigned i = 0; i < f->cluster->host_count; i++) {
        if (i != host) {
            cut_pair(f, host, i, both);
        }
    }
}

static void cut_halves(struct cluster_faults *f)
{
    unsigned side = below(f, 1u << 16);
    for (unsigned a = 0; a < f->cluster->host_count; a++) {
        for (unsigned b = 0; b < a; b++) {
            if ((side >> a & 1) != (side >> b & 1)) {
                cut_pair(f, a, b, true);
            }
        }
    }
}

/* Each sees only its neighbours. */
static void cut_ring(struct cluster_faults *f)
{
    unsigned count = f->cluster->host_count;
    for (unsigned a = 0; a < count; a++) {
        for (unsigned b = 0; b < a; b++) {
            if (a - b > 1 && a - b < count - 1) {
                cut_pair(f, a, b, true);
            }
        }
    }
}

static bool partition(struct cluster_faults *f)
{
    struct cluster_sim *c = f->cluster;
    unsigned leader = cluster_sim_leader(c);
    switch (below(f, 5)) {
    case 0:
        cut_off(f, below(f, c->host_count), true);
        break;
    case 1:
        cut_halves(f);
        break;
    case 2:
        cut_off(f, leader < CLUSTER_VOTERS ? leader : 0, true);
        break;
    case 3:
        cut_ring(f);
        break;
    default:
        cut_off(f, below(f, c->host_count), false);
        break;
    }
    return true;
}

static bool disconnect(struct cluster_faults *f)
{
    unsigned host = below(f, f->cluster->host_count);
    for (unsigned i = 0; i < f->cluster->host_count; i++) {
        if (i != host && below(f, 2) == 0) {
            net_sim_disconnect(f->cluster->net, host, i);
        }
    }
    return true;
}

static bool slow(struct cluster_faults *f)
{
    net_sim_delay(f->cluster->net, 1000 + below(f, 200000));
    return true;
}

/* ---- steps ---- */

void cluster_faults_open(struct cluster_faults *f, struct cluster_sim *cluster, unsigned enabled)
{
    memset(f, 0, sizeof(*f));
    f->cluster = cluster;
    f->enabled = enabled;
}

static void fault_begin(struct cluster_faults *f)
{
    static bool (*const begin[FAULT_KINDS])(struct cluster_faults *f) = {
        node_crash, voter_crash, partition, disconnect, slow, flip, blackout, disk_error, clock_wrong, gateway_crash, gateway_pause, wipe,
        worker_crash, worker_away, hands_trap,
    };
    unsigned kind = below(f, FAULT_KINDS);
    if ((f->enabled >> kind & 1) != 0 && begin[kind](f)) {
        f->counts[kind]++;
    }
}

void cluster_faults_step(struct cluster_faults *f)
{
    unsigned choice = below(f, 10);
    gateways_resume(f, false);
    hands_resume(f, false);
    if (choice < 3) {
        fault_begin(f);
    } else if (choice < 5) {
        net_sim_heal(f->cluster->net);
        net_sim_delay(f->cluster->net, 500);
    } else if (choice < 6) {
        restart_some(f, false);
        gateways_start(f, false);
    }
}

void cluster_faults_heal(struct cluster_faults *f)
{
    net_sim_heal(f->cluster->net);
    net_sim_delay(f->cluster->net, 500);
    restart_some(f, true);
    gateways_resume(f, true);
    hands_resume(f, true);
    gateways_start(f, true);
}
