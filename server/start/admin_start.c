/* Start and end of the admin port, and of what its verbs prove. */
#include "common/base/mem.h"
#include "features/identity/store/users_lookup.h"
#include "features/replication/site/site_watch.h"
#include "features/service/json_setting.h"
#include "features/service/wait.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/bucket_report.h"
#include "server/admin/buckets/rights_watch.h"
#include "server/admin/cluster/admin_storage.h"
#include "server/admin/space/census_keeper.h"
#include "server/cluster/index_filler.h"
#include "server/console/console_port.h"
#include "server/fsck/disk_logs.h"
#include "server/fsck/fsck.h"
#include "server/metrics/name_watch.h"
#include "server/metrics/quota_watch.h"
#include "server/metrics/safety_watch.h"
#include "server/metrics/tier_watch.h"
#include "server/recovery/salvage/salvage.h"
#include "server/server.h"
#include "server/start/server_steps.h"
#include "server/start/waiting_port.h"

#include <time.h>

#define ADMIN_DRAIN_MS 3000
#define DRAIN_STEP_NS 5000000
#define ADMIN_CONNECTIONS_MAX 256
#define ADMIN_IDLE_MS 30000
#define ADMIN_STALL_MS 60000 /* of an answer that its client does not take */

/* The keys that are known without the metadata. */
static bool own_keys_find(void *data, struct slice access_key, struct auth_identity *ret)
{
    const struct server *server = data;
    return server_root_find(&server->context, access_key, ret) ||
           (server->options.command == SERVER_METADATA && admin_storage_key_find(access_key, ret));
}

/* Voters have no gateway, and answer admin verbs all the same. */
void server_admin_auth_prepare(struct server *server)
{
    server->s3.config.region = slice_str(server->options.region);
    server->admin.auth = (struct auth_config){ .identities = { .find = own_keys_find, .data = server },
                                               .region = server->s3.config.region,
                                               .any_region = true };
}

static void admin_prepare(struct server *server)
{
    waiting_port_end(server);
    server_admin_auth_prepare(server);
    server->admin.version_cipher = server_version_cipher(server);
    server_identities_on_demand(&server->context);
}

enum errc server_admin_loop_start(struct server *server, struct error *e)
{
    if (server->admin.loop != NULL) {
        return ERRC_OK;
    }
    const enum errc rc = loop_create(server->env, "admin-loop", &server->admin.loop, e);
    return rc == ERRC_OK ? loop_start(server->admin.loop, e) : rc;
}

static bool was_restored(struct server *server)
{
    json_auto_t *restore = json_setting_get(&server->context, SETTING_RESTORE, &(struct error)ERROR_INIT);
    return restore == NULL || json_object_size(restore) > 0;
}

enum errc server_step_admin(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    admin_prepare(server);
    enum errc rc = server_admin_loop_start(server, e);
    if (rc == ERRC_OK) {
        server->proof.fsck = server->voter != NULL ? fsck_create(server) : NULL;
        server->proof.disk_logs = server->voter != NULL ? disk_logs_create(server) : NULL;
        server->proof.salvage = server->voter != NULL && (server->cluster != NULL || was_restored(server)) ? salvage_create(server) : NULL;
        server->proof.on_map = salvage_start_if_due;
        server->admin.quotas = quota_watch_start(server);
        server->admin.names = name_watch_start(server);
        server->admin.site = site_watch_start(&server->context);
        server->admin.tiers = tier_watch_start(server);
        server->admin.safety = safety_watch_start(server);
        server->admin.rights = rights_watch_start(server);
        server->admin.bucket_report = bucket_report_start(server);
        server->admin.index_filler = index_filler_start(server);
        const struct http_front_options front = {
            .env = server->env,
            .loops = &server->admin.loop,
            .loop_count = 1,
            .address = server_address_listen_host(&options->admin_listen),
            .port = options->admin_listen.port,
            .tls = server->tls,
            .handler = server->console != NULL ? console_port_admin_handler(server->console) : admin_api_handler(server),
            .shares_port = server_console_shares_port(server),
            .connections_max = ADMIN_CONNECTIONS_MAX,
            .idle_deadline_ms = ADMIN_IDLE_MS,
            .body_deadline_ms = ADMIN_STALL_MS,
        };
        rc = http_front_start(&front, &server->admin.front, e);
    }
    return rc;
}

static void nothing(void *data)
{
    (void)data;
}

void server_admin_drain(struct server *server)
{
    struct waiter waiter;
    waiting_port_end(server);
    rights_watch_stop(server->admin.rights); /* before admin_jobs ends */
    server->admin.rights = NULL;
    if (server->admin.front == NULL) {
        return;
    }
    waiter_init(&waiter);
    http_front_drain(server->admin.front, ADMIN_DRAIN_MS, waiter_on_done, &waiter);
    (void)waiter_wait(&waiter);
    http_front_destroy(server->admin.front);
    server_s3_settle(server);                       /* the console's calls on this port */
    while (atomic_load(&server->admin.verbs) > 0) { /* they have all that they need until they end, though nobody hears how */
        (void)nanosleep(&(struct timespec){ .tv_nsec = DRAIN_STEP_NS }, NULL); /* some wait to hear who asks, which has a deadline */
        wait_run(server->admin_jobs, nothing, NULL);
    }
}

void server_proof_end(struct server *server)
{
    disk_logs_destroy(server->proof.disk_logs);
    server->proof.disk_logs = NULL;
    tier_watch_stop(server->admin.tiers);
    fsck_destroy(server->proof.fsck);
    salvage_destroy(server->proof.salvage);
}

void server_admin_end(struct server *server)
{
    quota_watch_stop(server->admin.quotas);
    name_watch_stop(server->admin.names);
    site_watch_stop(server->admin.site);
    tier_watch_free(server->admin.tiers);
    safety_watch_stop(server->admin.safety);
    bucket_report_stop(server->admin.bucket_report);
    census_keeper_stop(server->admin.census_keeper);
    index_filler_stop(server->admin.index_filler);
}
