#include "server/metrics/safety_watch.h"

#include "common/base/mem.h"
#include "features/service/cluster_duty.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/server.h"

#include <sys/param.h>

#define WAKE_MS     1000
#define REST_NS     UINT64_C(3000000000)
#define REST_NS_MAX UINT64_C(60000000000)
#define REST_FACTOR 20 /* times as long as the report took */

struct findings {
    bool has_report;
    struct stripe_census census;
    struct safety_report report;
};

struct safety_watch {
    struct server *server;
    struct cluster_duty duty;
    uint64_t again_ns;
    pthread_mutex_t lock; /* of `shown` */
    struct findings shown;
};

static struct findings findings_make(struct server *server)
{
    struct findings found = { .has_report = false };
    META_CALL(map);
    const enum errc rc = strength_count_all(server, &found.census.strength, NULL);
    if ((rc != ERRC_OK && rc != ERRC_NOT_FOUND) || meta_call_map(&server->context, &map, NULL) != ERRC_OK) {
        return found;
    }
    if (server->cluster != NULL) {
        struct disk_reports reports;
        cluster_disk_reports(server, &reports);
        disk_filesystems_learn(server, &map.op.cluster, &reports);
        disk_reports_free(&reports);
    }
    found.census.age = rc == ERRC_OK ? CENSUS_CURRENT : CENSUS_MISSING;
    found.has_report = safety_report_make(server, &map.op.cluster, &found.census, &found.report, NULL) == ERRC_OK;
    return found;
}

static void findings_show(struct safety_watch *watch, struct findings found)
{
    (void)pthread_mutex_lock(&watch->lock);
    watch->shown = found;
    (void)pthread_mutex_unlock(&watch->lock);
}

static struct findings findings_copy(struct safety_watch *watch)
{
    if (watch == NULL) {
        return (struct findings){ .has_report = false };
    }
    (void)pthread_mutex_lock(&watch->lock);
    const struct findings found = watch->shown;
    (void)pthread_mutex_unlock(&watch->lock);
    return found;
}

static void round_run(struct cluster_duty *duty)
{
    struct safety_watch *watch = container_of(duty, struct safety_watch, duty);
    struct server *server = watch->server;
    const uint64_t began_ns = env_now_ns(server->env);
    if (!atomic_load(&server->context.ready) || !voter_leads(server->voter)) {
        findings_show(watch, (struct findings){ .has_report = false });
        watch->again_ns = 0;
    } else if (began_ns >= watch->again_ns) {
        findings_show(watch, findings_make(server));
        const uint64_t ended_ns = env_now_ns(server->env);
        watch->again_ns = ended_ns + MIN(REST_NS + (ended_ns - began_ns) * REST_FACTOR, REST_NS_MAX);
    }
    cluster_duty_repeat(duty, WAKE_MS);
}

struct safety_watch *safety_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct safety_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, server->env->vt->executor_create(server->env, "safety", 1), round_run);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void safety_watch_stop(struct safety_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->duty.executor);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}

struct stripe_census safety_watch_census(struct safety_watch *watch)
{
    const struct stripe_census census = findings_copy(watch).census;
    if (census.age == CENSUS_MISSING) {
        return (struct stripe_census){ .age = CENSUS_MISSING };
    }
    return (struct stripe_census){ CENSUS_EARLIER, census.strength };
}

static void tolerance_write(struct enc *out, const char *of, struct loss_tolerance tolerance)
{
    enc_format(out, "cairn_failures_tolerated{of=\"%s\",domain=\"disk\"} %d\n", of, tolerance.disks);
    enc_format(out, "cairn_failures_tolerated{of=\"%s\",domain=\"machine\"} %d\n", of, tolerance.nodes);
    enc_format(out, "cairn_failures_tolerated{of=\"%s\",domain=\"zone\"} %d\n", of, tolerance.zones);
}

static void links_write(struct enc *out, const struct failing_links *links)
{
    metric_text_family(out, "cairn_links_failing", "gauge", "Failing links between running processes, by state. Only at the leader.");
    for (unsigned trouble = TROUBLE_SLOW; trouble <= TROUBLE_UNREACHABLE; trouble++) {
        enc_format(out, "cairn_links_failing{state=\"%s\"} %u\n", link_trouble_name((uint8_t)trouble), links->counts[trouble]);
    }
    metric_text_single(out, "cairn_gateways_failing", "gauge", "Gateways that failing links keep from serving. Only at the leader.",
                       links->gateway_count);
}

void safety_watch_write(struct safety_watch *watch, struct enc *out)
{
    const struct findings found = findings_copy(watch);
    if (!found.has_report) {
        return;
    }
    links_write(out, &found.report.links);
    metric_text_single(out, "cairn_zones_offline", "gauge", "Zones whose storage nodes are all offline. Only at the leader.",
                       found.report.offline_zone_count);
    metric_text_single(out, "cairn_witnesses_offline", "gauge", "Witnesses that are offline. Only at the leader.",
                       found.report.offline_witness_count);
    if (found.census.age == CENSUS_MISSING) {
        return;
    }
    metric_text_family(out, "cairn_failures_tolerated", "gauge",
                       "Disks, machines or zones that can fail now without a loss of data, or of service. Only at the leader.");
    tolerance_write(out, "data", found.report.data);
    tolerance_write(out, "service", found.report.service);
    metric_text_single(out, "cairn_stripes_crowded", "gauge", "Stripes with too many shards on one node or zone. Only at the leader.",
                       found.census.strength.stripes_crowded);
    metric_text_single(out, "cairn_stripes_narrow", "gauge", "Safe stripes that stay narrower than their class. Only at the leader.",
                       found.census.strength.stripes_narrow);
}
