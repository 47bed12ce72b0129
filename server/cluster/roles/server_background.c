#include "server/cluster/roles/server_background.h"

#include "common/base/backup_extent.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/backup/backup_keeper.h"
#include "features/backup/remote_keeper.h"
#include "features/tiering/bundle_collector.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_hand.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/zone_settings.h"
#include "server/server.h"
#include "upkeep/gc_worker.h"
#include "upkeep/orphan_sweep.h"
#include "upkeep/packer.h"
#include "upkeep/repair_worker.h"
#include "upkeep/suspect_queue.h"

#include <stdio.h>

#define RATE_WINDOW_NS 5000000000u
#define FAILED_WINDOW_NS UINT64_C(60000000000)
#define FAILED_LINES 5
#define LEADS_AFTER_NS UINT64_C(5000000000)
#define PACK_LEVEL 2

struct server_background {
    struct server *server;
    struct executor *executor; /* `server` */
    struct gc_worker *gc;
    struct repair_worker *repair;
    struct repair_crew *crew; /* the repair worker's, in a cluster */
    struct orphan_sweep *sweep;
    struct packer *packer;
    struct bundle_collector *collector;
    struct suspect_queue *suspects;
    struct server_poll *poll;
    struct backup_keeper *backup; /* of a cluster's voter, with its own thread */
    struct remote_keeper *remote_backup;
    struct executor *backup_executor;
    void (*on_disks_told)(struct server *server);
    uint64_t failed_since_ns;  /* of the window in which failures are logged */
    unsigned failed_lines;
    uint64_t term, term_taken_ns; /* of the lead that began then */
    /* repair rate, measured by whoever asks for progress: the admin executor and the admin loop */
    pthread_mutex_t rate_lock;
    uint64_t rate_since_ns, rate_repaired, rate_moved_bytes;
    double rate, moved_rate;
    double moved_rate_seen;        /* the last one that was not 0 */
    struct upkeep_setting upkeep;      /* as last told */
    bool stopping;             /* the executor's: gc and repair may be gone */
};

/* A message for the executor. */
struct notice {
    struct task task;
    struct server_background *background;
};

/* On the executor. */
static bool repairs(const struct server_background *background)
{
    return background->repair != NULL && !background->stopping;
}

static void workers_kick(struct server_background *background)
{
    if (repairs(background)) {
        repair_worker_kick(background->repair);
        gc_worker_kick(background->gc);
    }
}

static void notice_run(struct task *task)
{
    struct notice *notice = container_of(task, struct notice, task);
    workers_kick(notice->background);
    mem_free(notice);
}

/* A shard was marked missing: on the executor, also while the workers end, for the suspects' queue ends last. */
static void on_missing(void *data)
{
    struct server_background *background = data;
    if (repairs(background)) {
        repair_worker_kick(background->repair);
    }
}

/* On the executor. Some lines a minute: a disk that is away fails every extent alike. */
static void on_repair_failed(void *data, const struct extent *extent, const struct error *reason)
{
    struct server_background *background = data;
    uint64_t now_ns = env_now_ns(background->server->env);
    char id[ID_HEX_BYTES];
    if (now_ns - background->failed_since_ns >= FAILED_WINDOW_NS) {
        background->failed_since_ns = now_ns;
        background->failed_lines = 0;
    }
    background->failed_lines++;
    if (background->failed_lines <= FAILED_LINES) {
        id_hex(extent->id.bytes, id);
        LOG_WARN(log_event("repair_failed"), log_text("extent", id), log_u64("missing", extent->missing), log_error_of(reason),
                 log_text("note",
                          background->failed_lines == FAILED_LINES ? "further events of this kind are not logged during this minute" : ""));
    }
}

/* On the executor. A worker that is told to go on looks at once: so it is told of changes only. */
static void upkeep_take(void *data, struct upkeep_setting upkeep)
{
    struct server_background *background = data;
    upkeep.repair_paused = upkeep.repair_paused || upkeep.awaits_salvage;
    if (repairs(background) && upkeep.rebalance_stopped != background->upkeep.rebalance_stopped) {
        repair_worker_balance(background->repair, !upkeep.rebalance_stopped);
    }
    if (repairs(background) && upkeep.repair_paused != background->upkeep.repair_paused) {
        repair_worker_pause(background->repair, upkeep.repair_paused);
    }
    background->upkeep = upkeep;
}

struct upkeep_notice {
    struct task task;
    struct server_background *background;
    struct upkeep_setting upkeep;
};

static void upkeep_run(struct task *task)
{
    struct upkeep_notice *notice = container_of(task, struct upkeep_notice, task);
    upkeep_take(notice->background, notice->upkeep);
    mem_free(notice);
}

struct start_workers {
    struct task task;
    struct server_background *background;
    struct waiter waiter;
};

/* One voter repairs, moves and collects: two would write and free under the same names. It stops within a moment of the end of its
 * lead, and begins when the leader before it has stopped and every node has heard of the new one (server/cluster/node_fence.h). */
static bool leads(void *data)
{
    return voter_leads_since(((struct server *)data)->voter, LEADS_AFTER_NS);
}

static uint64_t repair_limit(void *data)
{
    return zone_settings_known(data).repair_bytes_per_second;
}

static bool stores_marks(void *data)
{
    const struct server *server = data;
    return server->voter != NULL && voter_level(server->voter) >= LEVEL_LARGE;
}

static bool lists_lost(void *data)
{
    const struct server *server = data;
    return server->voter != NULL && voter_level(server->voter) >= LEVEL_LOST_SHARDS;
}

/* Gateways and voters of level 1 do not know of packed extents. */
static bool packs(void *data)
{
    struct server *server = data;
    return voter_level(server->voter) >= PACK_LEVEL && leads(server);
}

static void on_pack_overflow(void *data, bool overflows)
{
    voter_set_pack_overflow(((struct server *)data)->voter, overflows);
}

static void on_packs_given_up(uint32_t count)
{
    LOG_WARN(log_event("packs_given_up"), log_u64("extents", count),
             log_text("note", "disks are full, so earlier backups may now lack small objects. A schedule that is on makes a complete one"));
}

static bool collects_bundles(void *data)
{
    struct server *server = data;
    return voter_level(server->voter) >= META_TIER_LEVEL && leads(server);
}

/* Below that level a storage node may not know of leases. The status is large, and is looked at once in a lead. */
static uint64_t lease_term(void *data)
{
    struct server_background *background = data;
    struct voter *voter = background->server->voter;
    uint64_t taken_ns = voter_lead_taken_ns(voter);
    if (voter_level(voter) < REPAIR_LEVEL || !leads(background->server)) {
        return 0;
    }
    if (background->term == 0 || background->term_taken_ns != taken_ns) {
        struct voter_status status;
        voter_status(voter, &status);
        background->term = status.term;
        background->term_taken_ns = taken_ns;
    }
    return background->term;
}

static void node_address(void *data, struct node_id node, char ret_address[CLUSTER_ADDRESS_BYTES_MAX + 1])
{
    struct cluster *cluster = ((struct server_background *)data)->server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    const char *address = cluster_peer_address(cluster, node);
    (void)snprintf(ret_address, CLUSTER_ADDRESS_BYTES_MAX + 1, "%s", address != NULL ? address : "");
    (void)pthread_mutex_unlock(&cluster->guard);
}

/* The workers belong to the executor from their first moment. */
static void workers_start(struct task *task)
{
    struct start_workers *start = container_of(task, struct start_workers, task);
    struct server_background *background = start->background;
    struct server *server = background->server;
    const struct gc_worker_config gc = {
        .store = &server->store, .executor = background->executor, .may = leads, .may_data = server, .on_packs_given_up = on_packs_given_up
    };
    const struct repair_crew_config crew = { .self = server->node_id, .term = lease_term, .address = node_address, .data = background };
    const struct repair_worker_config repair = { .store = &server->store,
                                                 .executor = background->executor,
                                                 .may = leads,
                                                 .may_data = server,
                                                 .crew = server->cluster != NULL ? &crew : NULL,
                                                 .served = server->cluster == NULL ? server_gateway_served : NULL,
                                                 .limit = server->cluster != NULL ? repair_limit : NULL,
                                                 .on_failed = on_repair_failed,
                                                 .data = background };
    const struct orphan_sweep_config sweep = { .store = &server->store,
                                               .executor = background->executor,
                                               .node = server->node_id,
                                               .may = server->voter != NULL ? leads : NULL,
                                               .stores_marks = stores_marks,
                                               .lists_lost = lists_lost,
                                               .only_leftovers = server->voter == NULL,
                                               .may_data = server };
    const struct packer_config packer = {
        .store = &server->store, .executor = background->executor, .may = packs, .on_overflow = on_pack_overflow, .may_data = server
    };
    const struct suspect_queue_config suspects = { .store = &server->store, .executor = background->executor,
                                                   .on_missing = on_missing, .data = background };
    const struct bundle_collector_config collector = { .store = &server->store,
                                                       .executor = background->executor,
                                                       .may = collects_bundles,
                                                       .may_data = server,
                                                       .late_put_ms = server->options.lifecycle_day_s * UINT64_C(1000) };
    if (server->voter != NULL) {
        background->gc = gc_worker_start(&gc);
        background->repair = repair_worker_start(&repair);
        background->crew = repair_worker_crew(background->repair);
        background->packer = packer_start(&packer);
        background->collector = bundle_collector_start(&collector);
        background->upkeep.repair_paused = true; /* until the metadata say otherwise */
        repair_worker_pause(background->repair, true);
        background->poll = server_poll_start(server, background->on_disks_told, upkeep_take, background);
    }
    background->sweep = orphan_sweep_start(&sweep);
    background->suspects = suspect_queue_start(&suspects);
    server->store.repair = suspect_queue_hook(background->suspects); /* before the first reader */
    waiter_wake(&start->waiter, ERRC_OK);
}

/* A release before 0.11.0 has restored without noting leftovers. */
static bool keeps_other_histories(void *data, struct restore_record *ret_record)
{
    struct error e = ERROR_INIT;
    enum restore_state state = RESTORE_FINISHED;
    bool has_leftovers = false;
    return restore_record_get(data, ret_record, &e) != ERRC_OK || restore_leftovers_get(data, &has_leftovers, &e) != ERRC_OK ||
           has_leftovers || restore_state_get(data, &state, &e) != ERRC_OK || state != RESTORE_FINISHED;
}

/* It starts before the workers, because it limits what they free. */
static void backup_start(struct server_background *background)
{
    struct server *server = background->server;
    background->remote_backup = server->voter != NULL ? remote_keeper_start(&server->context, server->voter) : NULL;
    if (server->cluster == NULL || server->voter == NULL) {
        return;
    }
    background->backup_executor = server->env->vt->executor_create(server->env, "backup", 1);
    background->backup = backup_keeper_start(&(struct backup_keeper_config){ .store = &server->store,
                                                                             .voter = server->voter,
                                                                             .executor = background->backup_executor,
                                                                             .completions = server->completions,
                                                                             .credentials = &server->credentials,
                                                                             .may = leads,
                                                                             .keeps_others = keeps_other_histories,
                                                                             .data = server });
}

struct remote_keeper *background_remote_backup(struct server_background *background)
{
    return background != NULL ? background->remote_backup : NULL;
}

struct backup_keeper *background_backup(struct server_background *background)
{
    return background != NULL ? background->backup : NULL;
}

struct server_background *background_start(struct server *server, void (*on_disks_told)(struct server *server))
{
    struct server_background *background = mem_zalloc(sizeof(*background));
    background->server = server;
    background->on_disks_told = on_disks_told;
    background->executor = server->completions;
    (void)pthread_mutex_init(&background->rate_lock, NULL);
    background->rate_since_ns = env_now_ns(server->env);
    backup_start(background);
    struct start_workers start = { .task.run = workers_start, .background = background };
    waiter_init(&start.waiter);
    executor_post(background->executor, &start.task);
    (void)waiter_wait(&start.waiter); /* always OK */
    return background;
}

void background_disk_changed(struct server_background *background, struct disk_id disk, bool usable)
{
    (void)disk; /* repair and collection look at the whole map */
    if (usable) {
        background_look(background);
    }
}

void background_look(struct server_background *background)
{
    struct notice *notice = mem_zalloc(sizeof(*notice));
    notice->task.run = notice_run;
    notice->background = background;
    executor_post(background->executor, &notice->task);
}

static void sweep_run(struct task *task)
{
    struct notice *notice = container_of(task, struct notice, task);
    if (!notice->background->stopping) {
        orphan_sweep_again(notice->background->sweep);
    }
    mem_free(notice);
}

void background_sweep_again(struct server_background *background)
{
    if (background != NULL) {
        struct notice *notice = mem_zalloc(sizeof(*notice));
        notice->task.run = sweep_run;
        notice->background = background;
        executor_post(background->executor, &notice->task);
    }
}

struct revisit_notice {
    struct task task;
    struct server_background *background;
    uint64_t session;
};

static void revisit_run(struct task *task)
{
    struct revisit_notice *notice = container_of(task, struct revisit_notice, task);
    if (!notice->background->stopping) {
        orphan_sweep_revisit(notice->background->sweep, notice->session);
    }
    mem_free(notice);
}

void background_sweep_revisit(struct server_background *background, struct extent_id orphan)
{
    if (background != NULL) {
        struct revisit_notice *notice = mem_alloc(sizeof(*notice));
        *notice = (struct revisit_notice){ .task.run = revisit_run, .background = background, .session = load_be64(orphan.bytes) };
        executor_post(background->executor, &notice->task);
    }
}

void background_upkeep(struct server_background *background, struct upkeep_setting upkeep)
{
    struct upkeep_notice *notice = mem_zalloc(sizeof(*notice));
    *notice = (struct upkeep_notice){ .task.run = upkeep_run, .background = background, .upkeep = upkeep };
    executor_post(background->executor, &notice->task);
}

bool background_shard_corrupt(struct server_background *background, struct disk_id disk, struct extent_id extent,
                              uint8_t index)
{
    if (background->backup != NULL && (extent_id_is_zero(extent) || extent_id_is_backup(extent))) {
        return backup_keeper_report(background->backup, (struct node_shard_name){ disk, extent, index }) || extent_id_is_zero(extent);
    }
    return extent_id_is_zero(extent) || suspect_queue_report(background->suspects, extent, index, disk);
}

void background_view(struct server_background *background, struct server_poll_view *ret_view)
{
    server_poll_copy(background != NULL ? background->poll : NULL, ret_view);
}

void background_progress(struct server_background *background, struct background_progress *ret_progress)
{
    if (background->repair == NULL) {
        *ret_progress = (struct background_progress){ .swept_shards = orphan_sweep_freed(background->sweep) };
        return;
    }
    struct repair_progress repair = repair_worker_progress(background->repair);
    uint64_t now = env_now_ns(background->server->env);
    (void)pthread_mutex_lock(&background->rate_lock);
    if (now - background->rate_since_ns >= RATE_WINDOW_NS) {
        double seconds = (double)(now - background->rate_since_ns) / 1e9;
        background->rate = (double)(repair.repaired - background->rate_repaired) / seconds;
        background->moved_rate = (double)(repair.walk.moved_bytes - background->rate_moved_bytes) / seconds;
        background->moved_rate_seen = background->moved_rate > 0 ? background->moved_rate : background->moved_rate_seen;
        background->rate_since_ns = now;
        background->rate_repaired = repair.repaired;
        background->rate_moved_bytes = repair.walk.moved_bytes;
    }
    double rate = background->rate;
    double moved_rate = background->moved_rate;
    double moved_rate_seen = background->moved_rate_seen;
    (void)pthread_mutex_unlock(&background->rate_lock);
    *ret_progress = (struct background_progress){
        .rebuilt_extents = repair.repaired,
        .rebuilt_bytes = repair.bytes_written,
        .failed_extents = repair.failed,
        .extents_per_second = rate,
        .freed_extents = gc_worker_freed(background->gc),
        .swept_shards = orphan_sweep_freed(background->sweep),
        .packed_objects = packer_packed(background->packer),
        .unpacked_objects = packer_unpacked(background->packer),
        .pack_backlog_bytes = packer_backlog_bytes(background->packer),
        .pack_overflows = packer_overflows(background->packer),
        .bundle_sweeps = bundle_collector_sweeps(background->collector),
        .repair_checks = repair.checks,
        .repair_paused = repair.paused,
        .walk = repair.walk,
        .moved_bytes_per_second = moved_rate,
        .moved_bytes_per_second_seen = moved_rate_seen,
        .extents_under_way = repair.under_way,
    };
}

/* ---- other processes that work for this one ---- */

void background_crew_call(struct server_background *background, struct rpc_call *call)
{
    if (background == NULL || background->crew == NULL) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not assigning work"));
    } else {
        rpc_call_start(repair_crew_channel(background->crew), call);
    }
}

struct crew_look {
    struct repair_crew *crew;
    struct repair_crew_worker *workers;
    unsigned count;
};

static void crew_look_there(void *data)
{
    struct crew_look *look = data;
    look->count = repair_crew_workers(look->crew, &look->workers);
}

unsigned background_crew(struct server_background *background, struct repair_crew_worker **ret_workers)
{
    struct crew_look look = { background->crew, NULL, 0 };
    if (look.crew != NULL) {
        wait_run(background->executor, crew_look_there, &look);
    }
    *ret_workers = look.workers;
    return look.count;
}

static void dismiss_there(void *data)
{
    repair_crew_dismiss(data);
}

void background_dismiss(struct server_background *background)
{
    if (background != NULL && background->crew != NULL) {
        wait_run(background->executor, dismiss_there, background->crew);
    }
}

/* ---- stop ---- */

struct stop_workers {
    struct task task;
    struct server_background *background;
    struct waiter waiter;
    unsigned left;
};

static void on_all_stopped(void *data)
{
    struct stop_workers *stop = data;
    waiter_wake(&stop->waiter, ERRC_OK);
}

/* The workers report suspects too, so their queue ends last. */
static void on_stopped(void *data)
{
    struct stop_workers *stop = data;
    if (--stop->left == 0) {
        stop->background->server->store.repair = NULL;
        suspect_queue_stop(stop->background->suspects, on_all_stopped, stop);
    }
}

static struct stop_workers *awaited(struct stop_workers *stop)
{
    stop->left++;
    return stop;
}

static void workers_stop(struct task *task)
{
    struct stop_workers *stop = container_of(task, struct stop_workers, task);
    struct server_background *background = stop->background;
    background->stopping = true;
    stop->left = 1; /* this function's own, so that none is the last before all are counted */
    if (background->repair != NULL) {
        gc_worker_stop(background->gc, on_stopped, awaited(stop));
        repair_worker_stop(background->repair, on_stopped, awaited(stop));
        packer_stop(background->packer, on_stopped, awaited(stop));
        bundle_collector_stop(background->collector, on_stopped, awaited(stop));
        server_poll_stop(background->poll, on_stopped, awaited(stop));
    }
    orphan_sweep_stop(background->sweep, on_stopped, awaited(stop));
    on_stopped(stop);
}

void background_stop(struct server_background *background)
{
    if (background == NULL) {
        return;
    }
    struct stop_workers stop = { .task.run = workers_stop, .background = background };
    waiter_init(&stop.waiter);
    executor_post(background->executor, &stop.task);
    (void)waiter_wait(&stop.waiter); /* always OK */
    remote_keeper_stop(background->remote_backup);
    if (background->backup != NULL) {
        backup_keeper_stop(background->backup);
        executor_destroy(background->backup_executor);
    }
    (void)pthread_mutex_destroy(&background->rate_lock);
    mem_free(background);
}
