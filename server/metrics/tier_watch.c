#include "server/metrics/tier_watch.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/cluster_duty.h"
#include "features/tiering/tier_damage.h"
#include "features/tiering/tier_probe.h"
#include "gateway/data/tier_io.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/copy_guard.h"
#include "server/cluster/file_identity.h"
#include "server/fsck/fsck.h"
#include "server/server.h"

#include <inttypes.h>

#define ROUND_MS          10000
#define STARTING_MS       1000
#define FULL_TEST_NS      UINT64_C(3600000000000) /* writes cost more than reads at most providers */
#define UPLOAD_FAILURE_MS 600000

struct watched_tier {
    struct storage_class class;
    struct tier_figures figures; /* without the borrowed name of the class */
    struct tier_health health;
    struct copy_guard guard;
    uint64_t full_test_ns; /* when the next is due */
};

struct watched_tiers {
    unsigned count;
    struct watched_tier tiers[STORAGE_CLASSES_MAX];
};

struct tier_watch {
    struct server *server;
    struct cluster_duty duty;
    json_t *file_identities;
    struct error files_error; /* of this round's check */
    struct task hurry_task;
    atomic_bool stops, hurries, is_claimed;
    pthread_mutex_t lock;
    struct watched_tiers shown; /* written under the lock, and only by the watch's thread */
};

const char *tier_condition_name(enum tier_condition condition)
{
    static const char *const names[] = { "ok", "unreadable", "unmarked", "unwritable", "endangered" };
    return names[condition];
}

struct tier_figures tier_figures_of(const struct meta_tiers_reply *reply, const struct storage_class *class)
{
    struct tier_figures figures = { .total.tier = class->tier.id };
    for (uint32_t i = 0; i < reply->total_count; i++) {
        if (reply->totals[i].tier == class->tier.id) {
            figures.total = reply->totals[i];
        }
    }
    for (uint32_t i = 0; i < reply->usage_count; i++) {
        if (reply->usages[i].bucket_id == 0 && slice_equal_str(reply->usages[i].storage_class, class->name)) {
            figures.usage = reply->usages[i];
            figures.usage.storage_class = SLICE_EMPTY;
        }
    }
    return figures;
}

static struct watched_tier shown_of(const struct tier_watch *watch, uint64_t tier)
{
    for (unsigned i = 0; i < watch->shown.count; i++) {
        if (watch->shown.tiers[i].class.tier.id == tier) {
            return watch->shown.tiers[i];
        }
    }
    return (struct watched_tier){ .health.condition = TIER_WORKING };
}

/* ---- tests ---- */

static enum tier_condition place_test(struct tier_watch *watch, struct watched_tier *watched, const struct tier_probe *probe, bool is_full,
                                      struct tier_health *health)
{
    struct tier_bucket_traits traits;
    struct error *e = &health->error;
    /* One lost request is no outage. */
    if (tier_probe_marker_read(probe, NULL) != ERRC_OK && tier_probe_marker_read(probe, e) != ERRC_OK) {
        return e->code == ERRC_NOT_FOUND ? TIER_UNMARKED : TIER_UNREADABLE;
    }
    health->owner_error = watch->files_error;
    if (watch->files_error.code == ERRC_OK &&
        copy_guard_check_tier(&watched->guard, watch->server, &watched->class.tier, probe, &health->owner_error) == ERRC_CANCELED) {
        *e = health->owner_error;
        return TIER_UNREADABLE;
    }
    if (!is_full && health->rules_doubt.code != ERRC_UNAVAILABLE) {
        return TIER_WORKING;
    }
    const enum errc rc = tier_probe_settings(probe, &traits, e);
    health->rules_doubt = traits.doubt;
    if (rc != ERRC_OK) {
        return TIER_ENDANGERED;
    }
    return is_full && tier_probe_marker_write(probe, e) != ERRC_OK ? TIER_UNWRITABLE : TIER_WORKING;
}

static struct tier_health health_test(struct tier_watch *watch, struct watched_tier *watched, bool is_full)
{
    struct server *server = watch->server;
    const struct storage_tier *tier = &watched->class.tier;
    struct tier_health health = { .condition = TIER_UNREADABLE, .rules_doubt = watched->health.rules_doubt };
    struct tier_probe probe = { .bucket = slice_str(tier->bucket), .prefix = slice_str(tier->prefix) };
    if (remote_open(server->context.sources, slice_str(tier->remote), &watch->stops, &probe.source, &health.error) == ERRC_OK) {
        health.condition = place_test(watch, watched, &probe, is_full, &health);
        remote_close(probe.source);
    }
    /* A remote that is nearly full still takes the small marker. */
    if (health.condition == TIER_WORKING && server->store.tiers != NULL &&
        tier_io_is_failing(server->store.tiers, tier->id, TIER_PUT, UPLOAD_FAILURE_MS)) {
        health.condition = TIER_UNWRITABLE;
        (void)error_set(&health.error, ERRC_UNAVAILABLE, "the latest upload failed");
    }
    return health;
}

static void watched_test(struct tier_watch *watch, struct watched_tier *watched)
{
    const uint64_t now_ns = env_now_ns(watch->server->env);
    const enum tier_condition before = watched->health.condition;
    const bool is_full = before != TIER_WORKING || now_ns >= watched->full_test_ns;
    const struct tier_health health = health_test(watch, watched, is_full);
    if (health.error.code == ERRC_CANCELED) {
        return;
    }
    watched->health = health;
    watched->figures.may_delete = tier_io_may_delete(watch->server->store.tiers, watched->class.tier.id);
    if (is_full) {
        watched->full_test_ns = now_ns + FULL_TEST_NS;
    }
    if (health.condition != before && health.condition != TIER_WORKING) {
        LOG_WARN(log_event("tier_test_failed"), log_text("class", watched->class.name), log_error_of(&health.error));
    } else if (health.condition != before) {
        LOG_INFO(log_event("tier_test_passed"), log_text("class", watched->class.name));
    }
}

static void figures_update(struct server *server, struct watched_tier *watched, const struct meta_tiers_reply *reply)
{
    const struct tier_figures before = watched->figures;
    struct tier_figures *figures = &watched->figures;
    struct tier_damage damage;
    const bool is_loaded = tier_damage_load(&server->context, watched->class.tier.id, &damage, NULL) == ERRC_OK;
    *figures = tier_figures_of(reply, &watched->class);
    figures->bad_bundles = is_loaded ? tier_damage_total(&damage) : before.bad_bundles;
    figures->is_held = copy_guard_is_held(reply);
    figures->may_delete = before.may_delete;
    if (figures->bad_bundles > before.bad_bundles) {
        LOG_ERROR(log_event("tier_damaged"), log_text("class", watched->class.name), log_u64("bundles", figures->bad_bundles));
    }
    /* A failed upload in any process leaves a dead bundle. */
    if (figures->total.dead_bundles > before.total.dead_bundles) {
        watched->full_test_ns = 0;
    }
}

static bool tiers_read(const struct tier_watch *watch, struct watched_tiers *tiers)
{
    META_CALL(call);
    struct storage_classes list = { .count = 0 };
    const struct meta_query query = { .type = META_QRY_TIERS, .want_body = watch->shown.count > 0 };
    if (meta_call_query(&watch->server->context, &call, &query, NULL) != ERRC_OK ||
        (call.op.tiers.classes.len > 0 && storage_classes_decode(call.op.tiers.classes, &list) != ERRC_OK)) {
        return false;
    }
    for (const struct storage_class *class = list.classes; class < list.classes + list.count; class ++) {
        if (!storage_class_is_remote(class)) {
            continue;
        }
        struct watched_tier *watched = &tiers->tiers[tiers->count++];
        *watched = shown_of(watch, class->tier.id);
        watched->class = *class;
        figures_update(watch->server, watched, &call.op.tiers);
    }
    return true;
}

static void tiers_show(struct tier_watch *watch, const struct watched_tiers *tiers)
{
    (void)pthread_mutex_lock(&watch->lock);
    watch->shown = *tiers;
    (void)pthread_mutex_unlock(&watch->lock);
}

static void round_run(struct cluster_duty *duty)
{
    struct tier_watch *watch = container_of(duty, struct tier_watch, duty);
    struct server *server = watch->server;
    struct watched_tiers tiers = { .count = 0 };
    const bool is_ready = atomic_load(&server->context.ready), is_claimed = atomic_exchange(&watch->is_claimed, false);
    const bool is_due = is_ready && voter_leads(server->voter) && voter_level(server->voter) >= META_TIER_LEVEL;
    if (!is_due || tiers_read(watch, &tiers)) {
        tiers_show(watch, &tiers);
    }
    if (tiers.count > 0) {
        error_clear(&watch->files_error);
        file_identities_renew(server, watch->file_identities);
        watch->files_error.code = copy_guard_check_files(server, watch->file_identities, &watch->files_error);
        fsck_scrub_tiers(server->proof.fsck);
    }
    for (unsigned i = 0; i < tiers.count && !atomic_load(&watch->stops); i++) {
        tiers.tiers[i].guard.is_claimed |= is_claimed;
        watched_test(watch, &tiers.tiers[i]);
        tiers_show(watch, &tiers);
    }
    cluster_duty_sleep(duty, is_ready ? ROUND_MS : STARTING_MS);
}

static void on_hurry(struct task *task)
{
    struct tier_watch *watch = container_of(task, struct tier_watch, hurry_task);
    atomic_store(&watch->hurries, false);
    (void)pthread_mutex_lock(&watch->lock);
    for (unsigned i = 0; i < watch->shown.count; i++) {
        watch->shown.tiers[i].full_test_ns = 0;
    }
    (void)pthread_mutex_unlock(&watch->lock);
    timer_start(watch->duty.executor, &watch->duty.timer, 0);
}

void tier_watch_hurry(struct tier_watch *watch)
{
    if (watch != NULL && !atomic_exchange(&watch->hurries, true)) {
        watch->hurry_task.run = on_hurry;
        executor_post(watch->duty.executor, &watch->hurry_task);
    }
}

void tier_watch_claim(struct tier_watch *watch)
{
    if (watch != NULL) {
        atomic_store(&watch->is_claimed, true);
        tier_watch_hurry(watch);
    }
}

struct tier_watch *tier_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct tier_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->file_identities = file_identities_read(server);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, server->env->vt->executor_create(server->env, "tier-watch", 1), round_run);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void tier_watch_stop(struct tier_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    atomic_store(&watch->stops, true);
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->duty.executor);
}

void tier_watch_free(struct tier_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    json_decref(watch->file_identities);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}

/* ---- results ---- */

struct tier_health tier_watch_health(struct tier_watch *watch, uint64_t tier)
{
    struct tier_health health = { .condition = TIER_WORKING };
    if (watch != NULL) {
        (void)pthread_mutex_lock(&watch->lock);
        health = shown_of(watch, tier).health;
        (void)pthread_mutex_unlock(&watch->lock);
    }
    return health;
}

static const struct gauge {
    const char *name, *help;
    size_t offset; /* of a uint64_t */
} gauges[] = {
    { "cairn_tier_stored_bytes", "Bytes that a class occupies at its remote.", offsetof(struct tier_figures, total.bytes) },
    { "cairn_tier_live_bytes", "Bytes at the remote that versions refer to.", offsetof(struct tier_figures, total.live_bytes) },
    { "cairn_tier_deleted_bytes", "Bytes at the remote that wait to be deleted.", offsetof(struct tier_figures, total.dead_bytes) },
    { "cairn_tier_bad_bundles", "Bundles in use that are known to be missing or damaged.", offsetof(struct tier_figures, bad_bundles) },
    { "cairn_tier_deletions_held", "1 if deletions wait for the operator, because a copy of the store exists.",
      offsetof(struct tier_figures, is_held) },
    { "cairn_tier_owned", "1 if the remote has confirmed that this store may delete there.", offsetof(struct tier_figures, may_delete) },
    { "cairn_tier_versions", "Versions in a remote class.", offsetof(struct tier_figures, usage.versions) },
    { "cairn_tier_restoring_versions", "Archived versions that wait for their restore.", offsetof(struct tier_figures, usage.restoring) },
    { "cairn_tier_restored_bytes", "Size of the archived versions that are restored.",
      offsetof(struct tier_figures, usage.restored_bytes) },
};

static void gauges_write(const struct watched_tiers *shown, struct enc *out)
{
    const struct watched_tier *end = shown->tiers + shown->count;
    metric_text_family(out, "cairn_tier_failing", "gauge", "1 if the leader's latest test of a class's remote failed.");
    for (const struct watched_tier *tier = shown->tiers; tier < end; tier++) {
        enc_format(out, "cairn_tier_failing{class=\"%s\"} %d\n", tier->class.name, tier->health.condition != TIER_WORKING);
    }
    for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
        metric_text_family(out, gauges[i].name, "gauge", gauges[i].help);
        for (const struct watched_tier *tier = shown->tiers; tier < end; tier++) {
            uint64_t value;
            memcpy(&value, (const char *)&tier->figures + gauges[i].offset, sizeof(value));
            enc_format(out, "%s{class=\"%s\"} %" PRIu64 "\n", gauges[i].name, tier->class.name, value);
        }
    }
}

void tier_watch_write(struct tier_watch *watch, struct enc *out)
{
    if (watch == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&watch->lock);
    if (watch->shown.count > 0) {
        gauges_write(&watch->shown, out);
    }
    (void)pthread_mutex_unlock(&watch->lock);
}
