#include "server/cluster/leader_link.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_echo.h"
#include "features/service/cluster_duty.h"
#include "server/cluster/cluster.h"

#include <stdio.h>
#include <sys/param.h>

#define SECOND_NS      UINT64_C(1000000000)
#define TICK_MS        400
#define QUIET_TICKS    3     /* between two probes while all is well */
#define BAD_TICKS      3     /* in a row */
#define QUEUE_US       60000 /* more than a delayed acknowledgement takes */
#define FIRST_PAUSE_NS (30 * SECOND_NS)
#define PAUSE_NS_MAX   (7680 * SECOND_NS)

#define WITNESS_TICKS       2  /* for which a voter must have been well before a witness hands over to it */
#define ZONE_TICKS          25 /* the same for another leader, which can afford to wait out a link that flaps */
#define RANK_FIRST_PAUSE_NS (5 * SECOND_NS)
#define RANK_PAUSE_NS_MAX   (320 * SECOND_NS)
#define RANK_CALM_NS        (60 * SECOND_NS) /* after a pause, from which the next one is short again */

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

    uint64_t successor; /* the member of a higher rank that has been well for successor_ticks; 0: none */
    unsigned successor_ticks;
    uint64_t rank_pause_ns, rank_paused_until_ns;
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

static bool link_is_bad(const struct leader_link *link, struct node_id node)
{
    for (unsigned i = 0; i < CLUSTER_VOTERS_MAX; i++) {
        if (node_id_equal(link->probes[i].node, node)) {
            return probe_is_bad(&link->probes[i]);
        }
    }
    return false;
}

/* The working member of the highest rank, if that is higher than this voter's. Otherwise 0. */
static uint64_t successor_find(const struct leader_link *link)
{
    struct server *server = link->server;
    const struct zone_settings settings = zone_settings_known(server);
    struct voter_place place = { .is_witness = server->options.is_witness };
    (void)snprintf(place.zone, sizeof(place.zone), "%s", server->options.zone);
    enum leader_rank best_rank = leader_rank_of(&place, settings.leader_zone);
    if (best_rank == RANK_OF_CHOICE) {
        return 0;
    }
    struct voter_status status;
    voter_status(server->voter, &status);
    uint64_t best = 0;
    for (const struct voter_member_status *member = status.members; member < status.members + status.member_count; member++) {
        struct node_id node;
        const bool is_well = !member->self && member->votes && member->condition == VOTER_WORKING &&
                             id_from_hex(member->node, strlen(member->node), node.bytes) && !link_is_bad(link, node);
        if (is_well && voter_links_place(server, node, &place) && leader_rank_of(&place, settings.leader_zone) > best_rank) {
            best_rank = leader_rank_of(&place, settings.leader_zone);
            best = member->id;
        }
    }
    return best;
}

/* A successor that cannot keep the lead returns it again and again, and each time clients wait. So the pauses grow. */
static bool rank_follow(struct leader_link *link, uint64_t now_ns)
{
    const uint64_t successor = voter_leads(link->server->voter) ? successor_find(link) : 0;
    link->successor_ticks = successor != 0 && successor == link->successor ? link->successor_ticks + 1 : 0;
    link->successor = successor;
    if (link->successor_ticks < (link->server->options.is_witness ? WITNESS_TICKS : ZONE_TICKS) || now_ns < link->rank_paused_until_ns) {
        return false;
    }
    const bool is_repeated = link->rank_pause_ns > 0 && now_ns < link->rank_paused_until_ns + RANK_CALM_NS;
    link->rank_pause_ns = is_repeated ? MIN(2 * link->rank_pause_ns, RANK_PAUSE_NS_MAX) : RANK_FIRST_PAUSE_NS;
    link->rank_paused_until_ns = now_ns + link->rank_pause_ns;
    link->successor_ticks = 0;
    LOG_INFO(log_event("leader_moves"),
             log_text("reason", link->server->options.is_witness ? "this voter is a witness" : "the leader should be in another zone"));
    voter_hand_over_to(link->server->voter, successor, on_handed_over, link);
    return true;
}

static void link_check(struct cluster_duty *duty)
{
    struct leader_link *link = container_of(duty, struct leader_link, duty);
    const uint64_t now_ns = env_now_ns(link->server->env);
    const bool is_bad = voter_leads(link->server->voter) && now_ns >= link->paused_until_ns && all_links_are_bad(link);
    link->bad_ticks = is_bad ? link->bad_ticks + 1 : 0;
    if (link->bad_ticks < BAD_TICKS) {
        if (!rank_follow(link, now_ns)) {
            cluster_duty_sleep(duty, TICK_MS);
        }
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
