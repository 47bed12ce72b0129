#include "server/cluster/leader_link.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_echo.h"
#include "features/service/cluster_duty.h"
#include "server/cluster/cluster.h"

#define SECOND_NS      UINT64_C(1000000000)
#define TICK_MS        400
#define QUIET_TICKS    3     /* between two probes while all is well */
#define BAD_TICKS      3     /* in a row */
#define QUEUE_US       60000 /* more than a delayed acknowledgement takes */
#define FIRST_PAUSE_NS (30 * SECOND_NS)
#define PAUSE_NS_MAX   (7680 * SECOND_NS)

struct peer_probe {
    struct node_id node;
    struct rpc_call call;
    bool is_under_way;
    bool was_bad; /* the last one that ended */
    uint32_t least_round_trip_us;
};

struct leader_link {
    struct server *server;
    struct cluster_duty duty;
    struct task resume;
    struct peer_probe probes[CLUSTER_VOTERS_MAX];
    unsigned tick_count, bad_ticks;
    uint64_t pause_ns, paused_until_ns;
};

/* The round trip is the kernel's, so a busy processor is not taken for a busy link. */
static void probe_done(struct rpc_call *call)
{
    struct peer_probe *probe = call->data;
    const uint32_t round_trip_us = call->progress.round_trip_us;
    if (round_trip_us > 0 && (probe->least_round_trip_us == 0 || round_trip_us < probe->least_round_trip_us)) {
        probe->least_round_trip_us = round_trip_us;
    }
    probe->was_bad = call->status != ERRC_OK || round_trip_us > 2 * probe->least_round_trip_us + QUEUE_US;
    probe->is_under_way = false;
    rpc_echo_release(call);
}

static void probe_send(struct server *server, struct peer_probe *probe, const struct metadata_voter *peer)
{
    if (!node_id_equal(probe->node, peer->node)) {
        *probe = (struct peer_probe){ .node = peer->node };
    }
    probe->is_under_way = true;
    probe->call = (struct rpc_call){ .reply_to = server->completions, .done = probe_done, .data = probe };
    rpc_echo_start(peer->channel, &probe->call, RPC_ECHO_FRAME_BYTES);
}

static bool probe_is_bad(const struct peer_probe *probe)
{
    return probe->was_bad || (probe->is_under_way && atomic_load(&probe->call.progress.transit) != RPC_TRANSIT_NONE);
}

static bool is_connected(struct server *server, struct node_id node)
{
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    return voter_links_program(server, node, version, &level) && level >= LEVEL_MACHINES;
}

/* Also sends the probes that are due. With a single peer, either end could be at fault. */
static bool all_links_are_bad(struct leader_link *link)
{
    struct metadata_voter peers[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(link->server, peers);
    const bool is_due = link->tick_count++ % QUIET_TICKS == 0;
    unsigned connected = 0, bad = 0;
    for (unsigned i = 0; i < count; i++) {
        struct peer_probe *probe = &link->probes[i];
        if (!is_connected(link->server, peers[i].node)) {
            continue;
        }
        connected++;
        bad += probe_is_bad(probe);
        if (!probe->is_under_way && (is_due || probe->was_bad)) {
            probe_send(link->server, probe, &peers[i]);
        }
    }
    return connected >= 2 && bad == connected;
}

static void on_handed_over(void *data)
{
    struct leader_link *link = data;
    executor_post(link->server->completions, &link->resume);
}

static void resume(struct task *task)
{
    cluster_duty_sleep(&container_of(task, struct leader_link, resume)->duty, TICK_MS);
}

/* If every voter's link is bad, leadership must not go round for ever. */
static void pause_begin(struct leader_link *link, uint64_t now_ns)
{
    if (link->pause_ns == 0 || now_ns > link->paused_until_ns + PAUSE_NS_MAX) {
        link->pause_ns = FIRST_PAUSE_NS;
    } else if (link->pause_ns < PAUSE_NS_MAX) {
        link->pause_ns *= 4;
    }
    link->paused_until_ns = now_ns + link->pause_ns;
}

static void link_check(struct cluster_duty *duty)
{
    struct leader_link *link = container_of(duty, struct leader_link, duty);
    const uint64_t now_ns = env_now_ns(link->server->env);
    const bool is_bad = voter_leads(link->server->voter) && now_ns >= link->paused_until_ns && all_links_are_bad(link);
    link->bad_ticks = is_bad ? link->bad_ticks + 1 : 0;
    if (link->bad_ticks < BAD_TICKS) {
        cluster_duty_sleep(duty, TICK_MS);
        return;
    }
    LOG_WARN(log_event("leader_link_bad"), log_text("reason", "leadership is being transferred to another voter"));
    pause_begin(link, now_ns);
    voter_hand_over(link->server->voter, on_handed_over, link);
}

enum errc leader_link_start(struct server *server, struct error *e)
{
    (void)e;
    struct leader_link *link = mem_zalloc(sizeof(*link));
    link->server = server;
    link->resume.run = resume;
    server->cluster->leader_link = link;
    cluster_duty_init(&link->duty, server->completions, link_check);
    cluster_duty_begin(&link->duty);
    return ERRC_OK;
}

void leader_link_stop(struct leader_link *link)
{
    if (link != NULL) {
        cluster_duty_stop(&link->duty);
    }
}

void leader_link_free(struct leader_link *link)
{
    mem_free(link);
}
