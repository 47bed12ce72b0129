#include "server/cluster/links/link_watch.h"

#include "common/base/cluster_size.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/cluster_duty.h"
#include "features/service/default_scheme.h"
#include "gateway/data/cluster_map_links.h"
#include "server/cluster/cluster.h"
#include "server/cluster/links/gateway_reach.h"
#include "server/cluster/links/repair_probes.h"

#include <limits.h>

#define ROUND_MS 1000

struct greeted_voter {
    struct node_id node;
    enum voter_answer answer;
};

struct link_watch {
    struct server *server;
    struct cluster_duty duty;
    uint64_t unready_ms;    /* when the process was last seen starting or stopping */
    struct id_table voters; /* of struct greeted_voter */
    struct link_history to_voters, to_nodes;
    struct repair_probes *probes;
    struct link_report report;
    struct meta_op scheme_op;
    atomic_uint unwritable_media;
    atomic_bool lacks_storage;
    struct link_fault faults[CLUSTER_NODES_MAX];
    pthread_mutex_t lock; /* of the table */
    struct link_table table;
};

static uint64_t clock_ms(const struct link_watch *watch)
{
    return env_now_ns(watch->server->env) / 1000000;
}

/* ---- this process's links ---- */

static void change_log(void *data, struct node_id to, uint8_t trouble)
{
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    cluster_link_address(data, to, address);
    if (trouble != 0) {
        LOG_WARN(log_event("link_failed"), log_text("address", address), log_text("state", link_trouble_name(trouble)));
    } else {
        LOG_INFO(log_event("link_recovered"), log_text("address", address));
    }
}

/* Returns whether a leader may be within reach. */
static bool voters_note(struct link_watch *watch, uint64_t now_ms)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(watch->server, voters);
    bool reaches_leader = false;
    for (unsigned i = 0; i < count; i++) {
        const struct greeted_voter *voter = id_table_find(&watch->voters, voters[i].node.bytes);
        const enum voter_answer answer = voter != NULL ? voter->answer : VOTER_MAY_LEAD;
        reaches_leader |= answer == VOTER_MAY_LEAD;
        if (answer == VOTER_IS_SILENT) {
            link_history_note(&watch->to_voters, voters[i].node, TROUBLE_UNREACHABLE, now_ms);
        }
    }
    return reaches_leader;
}

/* Returns whether a link of the map is down. */
static bool nodes_note(struct link_watch *watch, uint64_t now_ms)
{
    static const enum link_trouble troubles[] = {
        [LINK_SLOW] = TROUBLE_SLOW,
        [LINK_PROBATION] = TROUBLE_UNSTABLE,
        [LINK_STALLED] = TROUBLE_STALLED,
        [LINK_UNREACHABLE] = TROUBLE_UNREACHABLE,
    };
    struct server *server = watch->server;
    if (server->node != NULL) {
        repair_probes_note(watch->probes, &watch->to_nodes, now_ms);
        return false;
    }
    if (server->voter != NULL && !voter_leads(server->voter)) { /* a follower does not know which nodes are offline */
        return false;
    }
    cluster_map_links_watch(server->map);
    const struct link_survey survey = cluster_map_link_survey(server->map, watch->faults, CLUSTER_NODES_MAX);
    for (unsigned i = 0; i < survey.fault_count && i < CLUSTER_NODES_MAX; i++) {
        link_history_note(&watch->to_nodes, watch->faults[i].node, troubles[watch->faults[i].condition], now_ms);
    }
    return survey.down_count > 0;
}

/* Links to voters come first, so that a full report never hides them. Returns whether it has used the default scheme. */
static bool report_fill(struct link_watch *watch, uint64_t now_ms)
{
    struct server *server = watch->server;
    struct link_report *report = &watch->report;
    const bool reaches_leader = voters_note(watch, now_ms);
    link_history_round_end(&watch->to_voters, now_ms, change_log, server->cluster);
    link_history_report(&watch->to_voters, now_ms, report);
    const bool is_cut_from_leader = !reaches_leader && report->link_count > 0;

    const bool has_outage = nodes_note(watch, now_ms);
    link_history_round_end(&watch->to_nodes, now_ms, change_log, server->cluster);
    link_history_report(&watch->to_nodes, now_ms, report);

    struct gateway_reach reach = { .cannot_read = false };
    const bool judges_reach = has_outage && server->voter == NULL;
    if (judges_reach) {
        reach = gateway_reach_judge(server->map, &watch->to_nodes, default_scheme_last_seen(&server->context));
    }
    report->cannot_read = reach.cannot_read;
    report->cannot_write = reach.unwritable_media != 0;
    atomic_store(&watch->lacks_storage, report->cannot_read && report->cannot_write);
    report->uptime_ms = now_ms - watch->unready_ms;
    atomic_store(&watch->unwritable_media, is_cut_from_leader ? UINT_MAX : reach.unwritable_media);
    return judges_reach;
}

static void on_scheme(struct meta_op *op)
{
    struct link_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        default_scheme_remember(&watch->server->context, &op->setting);
    }
    meta_op_release(op);
    cluster_duty_repeat(&watch->duty, ROUND_MS);
}

/* For the next round: nothing else tells a gateway that the default scheme has changed. */
static void scheme_ask(struct link_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(SCHEME_SETTING) };
    meta_op_init(&watch->scheme_op, watch->duty.executor, NULL, on_scheme, watch);
    watch->scheme_op.deadline_ns = (clock_ms(watch) + ROUND_MS) * 1000000;
    meta_query(&watch->server->meta, &watch->scheme_op, &query);
}

static void round_run(struct cluster_duty *duty)
{
    struct link_watch *watch = container_of(duty, struct link_watch, duty);
    const uint64_t now_ms = clock_ms(watch);
    watch->report = (struct link_report){ .from = watch->server->cluster->identity.node };
    bool needs_scheme = false;
    if (atomic_load(&watch->server->context.ready)) {
        needs_scheme = report_fill(watch, now_ms);
    } else {
        watch->unready_ms = now_ms;
    }
    (void)pthread_mutex_lock(&watch->lock);
    link_table_put(&watch->table, &watch->report, false, now_ms);
    link_table_expire(&watch->table, now_ms);
    (void)pthread_mutex_unlock(&watch->lock);
    if (needs_scheme) {
        scheme_ask(watch);
    } else {
        cluster_duty_repeat(duty, ROUND_MS);
    }
}

void link_watch_voter_greeted(struct link_watch *watch, struct node_id voter, enum voter_answer answer)
{
    struct greeted_voter *greeted = id_table_put(&watch->voters, voter.bytes, sizeof(*greeted));
    greeted->answer = answer;
}

void link_watch_repair_uses(struct link_watch *watch, struct node_id node, struct rpc_channel *channel)
{
    repair_probes_add(watch->probes, node, channel);
}

bool link_watch_blocks_writes(struct link_watch *watch, uint8_t medium)
{
    return (atomic_load(&watch->unwritable_media) >> medium & 1) != 0;
}

bool link_watch_lacks_storage(struct link_watch *watch)
{
    return watch != NULL && atomic_load(&watch->lacks_storage);
}

/* ---- the exchange ---- */

void link_watch_reports_write(struct link_watch *watch, struct node_id voter, struct enc *out)
{
    struct link_reports reports = { .count = 1, .reports = { watch->report } };
    if (watch->server->options.command == SERVER_METADATA) {
        (void)pthread_mutex_lock(&watch->lock);
        link_table_relay(&watch->table, voter, clock_ms(watch), &reports);
        (void)pthread_mutex_unlock(&watch->lock);
    }
    link_reports_encode(out, &reports);
}

static bool reports_read(const struct rpc_peer *peer, struct slice bytes, struct link_reports *ret)
{
    if (bytes.len == 0) { /* an older release: it runs, and has nothing to report */
        *ret = (struct link_reports){ .count = 1, .reports = { { .from = peer->node, .uptime_ms = UINT64_MAX } } };
        return true;
    }
    return link_reports_decode(bytes, ret) == ERRC_OK && ret->count > 0 && node_id_equal(ret->reports[0].from, peer->node) &&
           (ret->count == 1 || peer->role == ROLE_METADATA);
}

enum errc link_watch_reports_take(struct link_watch *watch, const struct rpc_peer *peer, struct slice bytes)
{
    if (bytes.len == 0 && peer->level >= LEVEL_MACHINES) { /* it did not know our level yet */
        return ERRC_OK;
    }
    struct link_reports reports;
    if (!reports_read(peer, bytes, &reports)) {
        return ERRC_CORRUPT;
    }
    (void)pthread_mutex_lock(&watch->lock);
    for (uint32_t i = 0; i < reports.count; i++) {
        link_table_put(&watch->table, &reports.reports[i], i > 0, clock_ms(watch));
    }
    (void)pthread_mutex_unlock(&watch->lock);
    return ERRC_OK;
}

void link_watch_walk(struct link_watch *watch, link_table_see *see, void *data)
{
    (void)pthread_mutex_lock(&watch->lock);
    link_table_walk(&watch->table, see, data);
    (void)pthread_mutex_unlock(&watch->lock);
}

/* ---- start and stop ---- */

struct link_watch *link_watch_start(struct server *server)
{
    struct link_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->probes = repair_probes_start(server->env, server->completions);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, server->completions, round_run);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void link_watch_stop(struct link_watch *watch)
{
    if (watch != NULL) {
        cluster_duty_stop(&watch->duty);
        repair_probes_stop(watch->probes);
    }
}

void link_watch_free(struct link_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    repair_probes_free(watch->probes);
    id_table_free(&watch->voters);
    link_history_free(&watch->to_voters);
    link_history_free(&watch->to_nodes);
    link_table_free(&watch->table);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}
