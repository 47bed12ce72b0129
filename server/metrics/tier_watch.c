#include "server/metrics/tier_watch.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/data/tier_io.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/copy_guard.h"
#include "server/server.h"
#include "service/cluster_duty.h"
#include "tiering/tier_probe.h"

#include <inttypes.h>

#define ROUND_MS          10000
#define FULL_TEST_NS      UINT64_C(3600000000000) /* writes cost more than reads at most providers */
#define UPLOAD_FAILURE_MS 600000

struct watched_tier {
    struct storage_class class;
    struct tier_figures figures; /* without the borrowed name of the class */
    struct tier_health health;
    uint64_t full_test_ns; /* when the next is due */
};

struct watched_tiers {
    unsigned count;
    struct watched_tier tiers[STORAGE_CLASSES_MAX];
};

struct tier_watch {
    struct server *server;
    struct cluster_duty duty;
    struct copy_guard copy_guard;
    atomic_bool stops;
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

static enum tier_condition place_test(const struct tier_probe *probe, bool is_full, struct error *e)
{
    struct tier_bucket_traits traits;
    /* One lost request is no outage. */
    if (tier_probe_marker_read(probe, NULL) != ERRC_OK && tier_probe_marker_read(probe, e) != ERRC_OK) {
        return e->code == ERRC_NOT_FOUND ? TIER_UNMARKED : TIER_UNREADABLE;
    }
    if (is_full && tier_probe_settings(probe, &traits, e) != ERRC_OK) {
        return TIER_ENDANGERED;
    }
    return is_full && tier_probe_marker_write(probe, e) != ERRC_OK ? TIER_UNWRITABLE : TIER_WORKING;
}

static struct tier_health health_test(struct tier_watch *watch, const struct storage_tier *tier, bool is_full)
{
    struct server *server = watch->server;
    struct tier_health health = { TIER_UNREADABLE, ERROR_INIT };
    struct tier_probe probe = { .bucket = slice_str(tier->bucket), .prefix = slice_str(tier->prefix) };
    if (remote_open(server->context.sources, slice_str(tier->remote), &watch->stops, &probe.source, &health.error) == ERRC_OK) {
        health.condition = place_test(&probe, is_full, &health.error);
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
    const struct tier_health health = health_test(watch, &watched->class.tier, is_full);
    if (health.error.code == ERRC_CANCELED) {
        return;
    }
    watched->health = health;
    if (is_full) {
        watched->full_test_ns = now_ns + FULL_TEST_NS;
    }
    if (health.condition != before && health.condition != TIER_WORKING) {
        LOG_WARN(log_event("tier_test_failed"), log_text("class", watched->class.name), log_error_of(&health.error));
    } else if (health.condition != before) {
        LOG_INFO(log_event("tier_test_passed"), log_text("class", watched->class.name));
    }
}

static bool tiers_read(const struct tier_watch *watch, struct watched_tiers *tiers)
{
    META_CALL(call);
    struct storage_classes list = { .count = 0 };
    if (meta_call_query(&watch->server->context, &call, &(const struct meta_query){ .type = META_QRY_TIERS }, NULL) != ERRC_OK ||
        (call.op.tiers.classes.len > 0 && storage_classes_decode(call.op.tiers.classes, &list) != ERRC_OK)) {
        return false;
    }
    for (const struct storage_class *class = list.classes; class < list.classes + list.count; class ++) {
        if (!storage_class_is_remote(class)) {
            continue;
        }
        const struct watched_tier before = shown_of(watch, class->tier.id);
        const struct tier_figures figures = tier_figures_of(&call.op.tiers, class);
        /* A failed upload in any process leaves a dead bundle. */
        const bool may_have_failed = figures.total.dead_bundles > before.figures.total.dead_bundles;
        tiers->tiers[tiers->count++] = (struct watched_tier){ *class, figures, before.health, may_have_failed ? 0 : before.full_test_ns };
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
    const bool is_due = atomic_load(&server->context.ready) && voter_leads(server->voter) && voter_level(server->voter) >= META_TIER_LEVEL;
    if (!is_due || tiers_read(watch, &tiers)) {
        if (tiers.count > 0) {
            copy_guard_run(&watch->copy_guard, &server->context);
        }
        tiers_show(watch, &tiers);
    }
    for (unsigned i = 0; i < tiers.count && !atomic_load(&watch->stops); i++) {
        watched_test(watch, &tiers.tiers[i]);
        tiers_show(watch, &tiers);
    }
    cluster_duty_sleep(duty, ROUND_MS);
}

struct tier_watch *tier_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct tier_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    if (server->cluster == NULL) {
        copy_guard_init(&watch->copy_guard, &server->dirs);
    }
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
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}

/* ---- results ---- */

struct tier_health tier_watch_health(struct tier_watch *watch, uint64_t tier)
{
    struct tier_health health = { TIER_WORKING, ERROR_INIT };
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
