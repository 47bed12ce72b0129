#include "server/admin/buckets/bucket_report.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/cluster_duty.h"
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/admin_replication.h"
#include "server/admin/buckets/quota_rows.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/migration/migration_view.h"
#include "server/admin/security/account_limits.h"
#include "server/admin/space/weak_schemes.h"
#include "server/server.h"

#define FEW_BUCKETS 1000
#define WAKE_MS     2000
#define SECOND_NS   UINT64_C(1000000000)
#define REST_NS     (10 * SECOND_NS)
#define REST_FACTOR 20 /* times as long as the reading took */

struct bucket_report {
    struct server *server;
    struct cluster_duty duty;
    uint64_t again_ns;
    pthread_mutex_t lock; /* of what follows */
    json_t *parts;        /* NULL: none were read in this lead, or the last attempt failed */
    uint64_t read_ns;
};

/* Takes `asleep`. */
static enum errc parts_read(struct server *server, json_t *asleep, json_t *json, struct error *e)
{
    (void)json_object_set_new(json, "lifecycle_asleep", asleep);
    (void)json_object_set_new(json, "targets_failing", admin_targets_failing(server));
    (void)json_object_set_new(json, "replication_troubled", admin_replication_troubled(server));
    (void)json_object_set_new(json, "replication_paused", remote_guard_paused_rules(server));
    enum errc rc = quota_rows_warnings(server, json, e);
    if (rc == ERRC_OK) {
        rc = account_limits_warnings(server, json, e);
    }
    if (rc == ERRC_OK) {
        rc = weak_schemes_buckets_add(server, json, e);
    }
    return rc == ERRC_OK ? migrations_status_add(server, json, e) : rc;
}

/* NULL if there are few buckets, or after an error. */
static json_t *many_buckets_read(struct server *server)
{
    META_CALL(call);
    struct error e = ERROR_INIT;
    if (meta_call_query(&server->context, &call, &(struct meta_query){ .type = META_QRY_STATUS }, &e) != ERRC_OK ||
        call.op.service_status.buckets <= FEW_BUCKETS) {
        return NULL;
    }
    bool is_complete = false;
    json_t *parts = json_object();
    if (parts_read(server, lifecycle_asleep_find(server, &is_complete), parts, &e) != ERRC_OK || !is_complete) {
        json_decref(parts);
        return NULL;
    }
    return parts;
}

static void parts_replace(struct bucket_report *report, json_t *parts, uint64_t read_ns)
{
    (void)pthread_mutex_lock(&report->lock);
    json_decref(report->parts);
    report->parts = parts;
    report->read_ns = read_ns;
    (void)pthread_mutex_unlock(&report->lock);
}

static void refresh(struct cluster_duty *duty)
{
    struct bucket_report *report = container_of(duty, struct bucket_report, duty);
    struct server *server = report->server;
    const uint64_t began_ns = env_now_ns(server->env);
    if (!atomic_load(&server->context.ready) || !voter_leads(server->voter)) {
        parts_replace(report, NULL, 0);
        report->again_ns = 0;
    } else if (began_ns >= report->again_ns) {
        json_t *parts = many_buckets_read(server);
        report->again_ns = began_ns + REST_NS + (parts != NULL ? (env_now_ns(server->env) - began_ns) * REST_FACTOR : 0);
        parts_replace(report, parts, began_ns);
    }
    cluster_duty_repeat(duty, WAKE_MS);
}

static bool kept_parts_add(struct bucket_report *report, json_t *status)
{
    (void)pthread_mutex_lock(&report->lock);
    const bool has_parts = report->parts != NULL;
    if (has_parts) {
        (void)json_object_update_new(status, json_deep_copy(report->parts));
        json_number_set(status, "bucket_report_age_seconds", (env_now_ns(report->server->env) - report->read_ns) / SECOND_NS);
    }
    (void)pthread_mutex_unlock(&report->lock);
    return has_parts;
}

enum errc bucket_report_add(struct server *server, uint64_t bucket_count, json_t *status, struct error *e)
{
    if (bucket_count > FEW_BUCKETS && server->admin.bucket_report != NULL && kept_parts_add(server->admin.bucket_report, status)) {
        return ERRC_OK;
    }
    (void)json_object_set_new(status, "bucket_report_age_seconds", json_null());
    return parts_read(server, lifecycle_asleep_json(server), status, e);
}

struct bucket_report *bucket_report_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct bucket_report *report = mem_zalloc(sizeof(*report));
    report->server = server;
    (void)pthread_mutex_init(&report->lock, NULL);
    cluster_duty_init(&report->duty, server->env->vt->executor_create(server->env, "bucket-report", 1), refresh);
    cluster_duty_begin(&report->duty);
    return report;
}

void bucket_report_stop(struct bucket_report *report)
{
    if (report == NULL) {
        return;
    }
    cluster_duty_stop(&report->duty);
    executor_destroy(report->duty.executor);
    json_decref(report->parts);
    (void)pthread_mutex_destroy(&report->lock);
    mem_free(report);
}
