#include "metadata/machine/disk_groups.h"
#include "server/recovery/salvage/salvage_parts.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/messages/map_copy.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/stripe_strength.h"
#include "server/recovery/salvage/salvage_bundles.h"
#include "server/server.h"

#define TEXT_ARENA_BYTES (1u << 30) /* keys and footers of all extents */
#define AUTOMATIC_RETRY_NS UINT64_C(20000000000)
#define FINDINGS_MAX     1000       /* in an answer; the salvage bucket lists all that were set aside */

bool salvage_stopped(const struct salvage_walk *walk)
{
    return atomic_load(&walk->salvage->cancel);
}

void salvage_report(struct salvage_walk *walk, const char *bucket, struct slice key, const char *reason, const char *kept_as)
{
    struct salvage *salvage = walk->salvage;
    const struct log_field fields[] = { log_event("salvage_finding"), log_text("bucket", bucket), log_slice("key", key),
                                        log_text("reason", reason), log_text("kept_as", kept_as != NULL ? kept_as : "") };
    log_write(NULL, LOG_LEVEL_WARN, fields, sizeof(fields) / sizeof(fields[0])); /* without a rate limit: each one counts */
    (void)pthread_mutex_lock(&salvage->lock);
    if (json_array_size(salvage->findings) < FINDINGS_MAX) {
        (void)json_array_append_new(salvage->findings, json_pack("{s:s,s:s%,s:s,s:s?}", "bucket", bucket, "key", (const char *)key.data,
                                                                 key.len, "reason", reason, "kept_as", kept_as));
    }
    (void)pthread_mutex_unlock(&salvage->lock);
}

static void walk_free(struct salvage_walk *walk)
{
    arena_done(&walk->texts);
    map_copy_unref(walk->map.copy);
    for (unsigned i = 0; i < SALVAGE_PACKS_KEPT; i++) {
        enc_free(&walk->packs[i].bytes);
    }
    salvage_bundles_free(walk->bundles);
    mem_free(walk->objects);
    mem_free(walk->extents);
    mem_free(walk->shards);
    mem_free(walk->sessions);
    disk_groups_free(&walk->disk_groups);
    mem_free(walk->disks);
    mem_free(walk);
}

static enum errc disks_check(const struct salvage_walk *walk, struct error *e)
{
    const struct salvage *salvage = walk->salvage;
    uint64_t away = atomic_load(&salvage->counts.disks_away);
    if (away == 0 || (salvage->partial && !salvage->discard)) {
        return ERRC_OK;
    }
    if (walk->unknown_disks > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "%u disks are newer than the backup and have not joined again yet: see 'cairn status'",
                         walk->unknown_disks);
    }
    return error_set(e, ERRC_UNAVAILABLE, "%llu disks are offline, and may have the rest of an object: bring them back%s",
                     (unsigned long long)away, salvage->discard ? "" : ", or use --partial if they are lost");
}

/* Nothing is freed that may come back. */
static enum errc held_check(const struct salvage *salvage, struct error *e)
{
    uint64_t held = atomic_load(&salvage->counts.held);
    if (held == 0 || !salvage->discard) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_CONFLICT,
                     "nothing is discarded while %llu objects can still be recovered: they are blocked by an object lock (enable their "
                     "bucket's versioning again) or by a process of an older version (upgrade it)",
                     (unsigned long long)held);
}

/* In this order, a disk that is just joining is seen either as unknown or in the map. */
static enum errc newcomers_check(struct salvage_walk *walk, struct error *e)
{
    const enum errc rc = salvage_map_take(walk, e);
    if (rc == ERRC_OK &&
        (walk->map.disk_count != walk->first_disk_count || cluster_unknown_disk_count(walk->server, &walk->map) > walk->unknown_disks)) {
        return error_set(e, ERRC_CONFLICT, "disks have joined during the salvage: run it again");
    }
    return rc;
}

/* Only the operator may let repair work on extents whose other shards may be on the disks that are offline. */
static enum errc automatic_check(const struct salvage *salvage, struct error *e)
{
    const uint64_t away = atomic_load(&salvage->counts.disks_away);
    if (!salvage->is_automatic || away == 0 ||
        (away <= atomic_load(&salvage->disks_lost) && atomic_load(&salvage->counts.incomplete) == 0)) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE, "offline disks may hold shards that are needed: see 'cairn status'");
}

static enum errc state_advance(const struct salvage *salvage, struct error *e)
{
    enum restore_state state = RESTORE_FINISHED;
    if (restore_state_get(salvage->server, &state, e) != ERRC_OK) {
        return e->code;
    }
    const bool keeps_shards = state != RESTORE_FINISHED && salvage->existing_only && !salvage->discard;
    return restore_state_put(salvage->server, keeps_shards ? RESTORE_KEEPS_SHARDS : RESTORE_FINISHED, e);
}

static enum errc run_finish(struct salvage_walk *walk, struct error *e)
{
    if (salvage_bundles_settle(walk) != ERRC_OK || newcomers_check(walk, e) != ERRC_OK || automatic_check(walk->salvage, e) != ERRC_OK ||
        (walk->salvage->discard && (salvage_discard(walk) != ERRC_OK || salvage_bundles_discard(walk) != ERRC_OK)) ||
        salvage_fork_end(walk) != ERRC_OK || state_advance(walk->salvage, e) != ERRC_OK) {
        return e->code;
    }
    if (walk->salvage->discard && restore_leftovers_end(walk->server, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = newcomers_check(walk, e); /* one may have asked for a salvage just before that was cleared */
    struct error later = ERROR_INIT;
    if (rc != ERRC_OK && restore_state_put(walk->server, RESTORE_AWAITS_OPERATOR, &later) != ERRC_OK) {
        LOG_WARN(log_event("topology_not_changed"), log_text("what", "the request for a salvage"), log_error_of(&later));
    }
    return rc;
}

static enum errc run(struct salvage *salvage, struct error *e)
{
    struct salvage_walk *walk = mem_zalloc(sizeof(*walk));
    *walk = (struct salvage_walk){ .salvage = salvage, .server = salvage->server, .e = e };
    arena_init(&walk->texts, TEXT_ARENA_BYTES);
    enum errc rc = salvage_fork_begin(walk);
    rc = rc == ERRC_OK ? salvage_shards(walk) : rc;
    rc = rc == ERRC_OK ? disks_check(walk, e) : rc;
    if (rc == ERRC_OK) {
        rc = salvage_relocate(walk);
    }
    if (rc == ERRC_OK) {
        rc = salvage_bundles_find(walk);
    }
    rc = rc == ERRC_OK ? salvage_objects(walk) : rc;
    rc = rc == ERRC_OK ? salvage_fork_read(walk) : rc;
    /* Copies would outlive a delete of their object, which the next salvage would undo. Bundles may have replaced incomplete extents. */
    if (rc == ERRC_OK && (walk->has_copies || (walk->bundles->piece_count > 0 && atomic_load(&salvage->counts.incomplete) > 0))) {
        atomic_store(&salvage->counts.incomplete, 0);
        rc = salvage_relocate(walk);
    }
    rc = rc == ERRC_OK ? disks_check(walk, e) : rc; /* some may have gone meanwhile */
    rc = rc == ERRC_OK ? held_check(salvage, e) : rc;
    if (rc == ERRC_OK) {
        rc = run_finish(walk, e);
    }
    walk_free(walk);
    return rc;
}

static void run_task(struct task *task)
{
    struct salvage *salvage = container_of(task, struct salvage, task);
    struct error e = ERROR_INIT;
    enum errc rc = run(salvage, &e);
    (void)pthread_mutex_lock(&salvage->lock);
    salvage->state = rc == ERRC_OK ? SALVAGE_DONE : SALVAGE_FAILED;
    salvage->error = e;
    salvage->ended_ms = env_wall_ms(salvage->server->env);
    (void)pthread_mutex_unlock(&salvage->lock);
}

static void counts_clear(struct salvage_counts *counts)
{
    atomic_store(&counts->disks_away, 0);
    atomic_store(&counts->shards, 0);
    atomic_store(&counts->extents, 0);
    atomic_store(&counts->objects, 0);
    atomic_store(&counts->bytes, 0);
    atomic_store(&counts->part_extents, 0);
    atomic_store(&counts->lone_extents, 0);
    atomic_store(&counts->refused, 0);
    atomic_store(&counts->held, 0);
    atomic_store(&counts->displaced, 0);
    atomic_store(&counts->set_aside, 0);
    atomic_store(&counts->unreadable, 0);
    atomic_store(&counts->relocated, 0);
    atomic_store(&counts->incomplete, 0);
    atomic_store(&counts->discarded, 0);
    atomic_store(&counts->lost, 0);
    atomic_store(&counts->voters_away, 0);
    atomic_store(&counts->voters_read, 0);
    atomic_store(&counts->tiers_away, 0);
    atomic_store(&counts->bundles, 0);
    atomic_store(&counts->bundles_damaged, 0);
}

static bool run_start(struct salvage *salvage, struct salvage_options options, bool is_automatic)
{
    (void)pthread_mutex_lock(&salvage->lock);
    bool begins = salvage->state != SALVAGE_RUNNING;
    if (begins) {
        counts_clear(&salvage->counts);
        (void)json_array_clear(salvage->findings);
        salvage->state = SALVAGE_RUNNING;
        salvage->partial = options.partial;
        salvage->discard = options.discard;
        salvage->existing_only = options.existing_only;
        salvage->is_automatic = is_automatic;
        salvage->run++;
        salvage->started_ms = env_wall_ms(salvage->server->env);
        error_clear(&salvage->error);
        salvage->task.run = run_task;
        executor_post(salvage->executor, &salvage->task);
    }
    (void)pthread_mutex_unlock(&salvage->lock);
    return begins;
}

bool salvage_start(struct salvage *salvage, struct salvage_options options)
{
    return run_start(salvage, options, false);
}

/* A draining disk never becomes OUT, however long it is offline. */
static bool is_lost(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    return disk->state == META_DISK_OUT ||
           (disk->state == META_DISK_DRAINING && cluster_watch_see(server, map, disk).away_s >= server->options.repair_wait_s);
}

/* Whether each disk is either online or lost. */
static bool disks_are_settled(struct server *server, const struct meta_cluster_reply *map, unsigned *ret_lost)
{
    *ret_lost = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk->state == META_DISK_REMOVED ||
            (strength_disk_up(server, disk->id) && cluster_heard_age(server, disk->node) < CLUSTER_SILENT_NS)) {
            continue;
        }
        if (!is_lost(server, map, disk)) {
            return false;
        }
        (*ret_lost)++;
    }
    return cluster_unknown_disk_count(server, map) == 0;
}

static bool is_running(struct salvage *salvage)
{
    (void)pthread_mutex_lock(&salvage->lock);
    const bool runs = salvage->state == SALVAGE_RUNNING;
    (void)pthread_mutex_unlock(&salvage->lock);
    return runs;
}

void salvage_start_if_due(struct salvage *salvage, const struct meta_cluster_reply *map)
{
    struct server *server = salvage->server;
    struct error e = ERROR_INIT;
    enum restore_state state = RESTORE_FINISHED;
    const uint64_t now_ns = env_now_ns(server->env);
    if (is_running(salvage)) { /* the pause after a run lets the operator start one */
        salvage->automatic_after_ns = now_ns + AUTOMATIC_RETRY_NS;
    }
    if (now_ns < salvage->automatic_after_ns || restore_state_get(server, &state, &e) != ERRC_OK) {
        return;
    }
    if (state != RESTORE_AWAITS_DISKS) { /* only an offline command sets it */
        salvage->automatic_after_ns = UINT64_MAX;
        return;
    }
    unsigned lost = 0;
    if (!disks_are_settled(server, map, &lost)) {
        return;
    }
    atomic_store(&salvage->disks_lost, lost);
    salvage->automatic_after_ns = now_ns + AUTOMATIC_RETRY_NS;
    (void)run_start(salvage, (struct salvage_options){ .partial = lost > 0, .existing_only = true }, true);
}

static void count_add(json_t *json, const char *name, const _Atomic uint64_t *count)
{
    (void)json_object_set_new(json, name, json_integer((json_int_t)atomic_load(count)));
}

json_t *salvage_answer(struct salvage *salvage)
{
    static const char *const states[] = { "none", "running", "done", "failed" };
    const struct salvage_counts *counts = &salvage->counts;
    (void)pthread_mutex_lock(&salvage->lock);
    bool failed = salvage->state == SALVAGE_FAILED;
    json_t *json = json_pack("{s:I,s:s,s:I,s:I,s:b}", "run", (json_int_t)salvage->run, "state", states[salvage->state], "started_ms",
                             (json_int_t)salvage->started_ms, "ended_ms",
                             (json_int_t)(salvage->state == SALVAGE_RUNNING ? 0 : salvage->ended_ms), "discard",
                             salvage->discard ? 1 : 0);
    (void)json_object_set_new(json, "existing_only", json_boolean(salvage->existing_only));
    (void)json_object_set_new(json, "automatic", json_boolean(salvage->is_automatic));
    (void)json_object_set_new(json, "error", failed ? json_string(salvage->error.text) : json_null());
    (void)json_object_set_new(json, "findings", json_deep_copy(salvage->findings));
    (void)pthread_mutex_unlock(&salvage->lock);
    count_add(json, "disks_away", &counts->disks_away);
    count_add(json, "shards", &counts->shards);
    count_add(json, "extents", &counts->extents);
    count_add(json, "objects_back", &counts->objects);
    count_add(json, "bytes_back", &counts->bytes);
    count_add(json, "part_extents", &counts->part_extents);
    count_add(json, "lone_extents", &counts->lone_extents);
    count_add(json, "objects_refused", &counts->refused);
    count_add(json, "objects_displaced", &counts->displaced);
    count_add(json, "objects_set_aside", &counts->set_aside);
    count_add(json, "objects_unreadable", &counts->unreadable);
    count_add(json, "extents_relocated", &counts->relocated);
    count_add(json, "extents_incomplete", &counts->incomplete);
    count_add(json, "objects_held", &counts->held);
    count_add(json, "sessions_discarded", &counts->discarded);
    count_add(json, "objects_lost", &counts->lost);
    count_add(json, "voters_away", &counts->voters_away);
    count_add(json, "voters_read", &counts->voters_read);
    count_add(json, "tiers_away", &counts->tiers_away);
    count_add(json, "bundles", &counts->bundles);
    count_add(json, "bundles_damaged", &counts->bundles_damaged);
    return json;
}

struct salvage *salvage_create(struct server *server)
{
    struct salvage *salvage = mem_zalloc(sizeof(*salvage));
    salvage->server = server;
    salvage->findings = json_array();
    salvage->executor = server->env->vt->executor_create(server->env, "salvage", 1);
    (void)pthread_mutex_init(&salvage->lock, NULL);
    return salvage;
}

void salvage_destroy(struct salvage *salvage)
{
    if (salvage == NULL) {
        return;
    }
    atomic_store(&salvage->cancel, true);
    executor_destroy(salvage->executor); /* waits for the run */
    (void)pthread_mutex_destroy(&salvage->lock);
    json_decref(salvage->findings);
    mem_free(salvage);
}
