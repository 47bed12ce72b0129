/* What /metrics and `cairn status` say of the composition: disks, metadata, repair; S3 counters are the gateway's. */
#include "server/metrics/server_observe.h"
#include "common/base/buffer.h"
#include "common/base/buffer_idle.h"
#include "common/base/build_id.h"
#include "common/base/mem.h"
#include "common/http/http_tls.h"
#include "common/io/executor_threads.h"
#include "features/identity/store/users_directory.h"
#include "features/kms/kms.h"
#include "features/replication/site/site_watch.h"
#include "features/service/default_scheme.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/request/access/sign_in_guard.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/gateway_readiness.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/cluster/roles/server_journal.h"
#include "server/cluster/roles/server_logs.h"
#include "server/cluster/roles/server_node.h"
#include "server/fsck/disk_logs.h"
#include "server/fsck/fsck.h"
#include "server/metrics/backup_view.h"
#include "server/metrics/name_watch.h"
#include "server/metrics/process_metrics.h"
#include "server/metrics/quota_watch.h"
#include "server/metrics/safety_watch.h"
#include "server/metrics/tier_watch.h"
#include "server/server.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

static void family(struct enc *text, const char *name, const char *type, const char *help)
{
    enc_format(text, "# HELP %s %s\n", name, help);
    enc_format(text, "# TYPE %s %s\n", name, type);
}

static void single(struct enc *text, const char *name, const char *type, const char *help, uint64_t value)
{
    family(text, name, type, help);
    enc_format(text, "%s %llu\n", name, (unsigned long long)value);
}

struct disk_gauge {
    const char *name, *type, *help;
    size_t offset; /* of the uint64_t in struct node_disk_status_entry */
};

static const struct disk_gauge disk_gauges[] = {
#define GAUGE(name, type, field, help) { "cairn_disk_" name, type, help, offsetof(struct node_disk_status_entry, field) }
    GAUGE("total_bytes", "gauge", total_bytes, "Size of the file system."),
    GAUGE("free_bytes", "gauge", free_bytes, "Free space in the file system."),
    GAUGE("used_bytes", "gauge", used_bytes, "Live bytes in segments."),
    GAUGE("dead_bytes", "gauge", dead_bytes, "Deleted bytes that compaction has not yet reclaimed."),
    GAUGE("shards", "gauge", shard_count, "Shards on the disk."),
    GAUGE("write_queue_bytes", "gauge", write_queue_bytes, "Bytes waiting to be synced."),
    GAUGE("fsyncs_total", "counter", fsync_count, "Syncs since the start."),
    GAUGE("scrub_overdue_seconds", "gauge", scrub_overdue_s, "Time since the current scrub should have been complete, or 0."),
#undef GAUGE
};

static void disk_gauges_write(const struct server_poll_view *view, struct enc *text)
{
    char id[ID_HEX_BYTES];
    for (size_t g = 0; g < sizeof(disk_gauges) / sizeof(disk_gauges[0]); g++) {
        const struct disk_gauge *gauge = &disk_gauges[g];
        family(text, gauge->name, gauge->type, gauge->help);
        for (uint32_t i = 0; i < view->disks.count; i++) {
            const struct node_disk_status_entry *entry = id_table_at(&view->disks, i);
            uint64_t value;
            memcpy(&value, (const char *)entry + gauge->offset, sizeof(value));
            id_hex(entry->disk.bytes, id);
            enc_format(text, "%s{disk=\"%s\"} %llu\n", gauge->name, id, (unsigned long long)value);
        }
    }
    family(text, "cairn_disk_scrub_age_seconds", "gauge", "Time since the last complete scrub. Absent before the first.");
    for (uint32_t i = 0; i < view->disks.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&view->disks, i);
        id_hex(entry->disk.bytes, id);
        if (entry->scrub_age_ms != UINT64_MAX) {
            enc_format(text, "cairn_disk_scrub_age_seconds{disk=\"%s\"} %llu\n", id, (unsigned long long)(entry->scrub_age_ms / 1000));
        }
    }
}

static void by_medium(struct enc *text, const char *name, const char *type, const char *help, const uint64_t values[MEDIUM_COUNT])
{
    family(text, name, type, help);
    for (uint8_t medium = MEDIUM_ANY; medium < MEDIUM_COUNT; medium++) {
        enc_format(text, "%s{medium=\"%s\"} %llu\n", name, medium_disk_name(medium), (unsigned long long)values[medium]);
    }
}

/* Notes the disk's space, and returns whether no disk before it shares that. */
static bool space_is_new(struct server *server, const struct cluster_map_disk *disk, struct id_table *spaces)
{
    struct disk_filesystem found;
    const uint32_t known_count = spaces->count;
    (void)id_table_put(spaces, disk_filesystems_find(server, disk->id, &found) ? found.space : disk->id.bytes, ID_BYTES);
    return spaces->count > known_count;
}

static void media_write(struct server *server, const struct cluster_map_disk *disks, unsigned count, struct enc *text)
{
    uint64_t writable[MEDIUM_COUNT] = { 0 }, total[MEDIUM_COUNT] = { 0 }, unused[MEDIUM_COUNT] = { 0 };
    struct id_table spaces[MEDIUM_COUNT] = { { 0 } };
    for (const struct cluster_map_disk *disk = disks; disk < disks + count; disk++) {
        if (disk->map_state != META_DISK_REMOVED && server_disk_serves(server, disk->id)) {
            writable[disk->medium] += server_disk_state(server, disk->id) == DISK_ONLINE;
            if (space_is_new(server, disk, &spaces[disk->medium])) {
                total[disk->medium] += disk->total_bytes;
                unused[disk->medium] += disk->free_bytes;
            }
        }
    }
    for (unsigned medium = 0; medium < MEDIUM_COUNT; medium++) {
        id_table_free(&spaces[medium]);
    }
    by_medium(text, "cairn_medium_disks_writable", "gauge", "Disks of the medium that are online and not full.", writable);
    by_medium(text, "cairn_medium_total_bytes", "gauge", "Size of the medium's online disks.", total);
    by_medium(text, "cairn_medium_free_bytes", "gauge", "Free and reclaimable space on the medium's online disks.", unused);
}

static enum errc placement_try(struct server *server, uint8_t k, uint8_t m, uint8_t medium)
{
    static const struct extent_id any;
    struct cluster_map_placement placed;
    return cluster_map_place(server->map, any, k, m, (uint8_t)(k + m), medium, NULL, 0, &placed);
}

static void refusals_write(struct server *server, const struct storage_classes *list, struct enc *text)
{
    uint64_t refused[MEDIUM_COUNT] = { 0 };
    const struct scheme scheme = default_scheme_last_seen(&server->context);
    refused[list->standard_medium] =
        list->standard_medium != MEDIUM_ANY && placement_try(server, scheme.k, scheme.m, list->standard_medium) != ERRC_OK;
    for (unsigned i = 0; i < list->count; i++) {
        const struct storage_class *class = &list->classes[i];
        refused[class->medium] |= class->medium != MEDIUM_ANY && placement_try(server, class->k, class->m, class->medium) != ERRC_OK;
    }
    single(text, "cairn_writes_refused", "gauge", "1 while new objects cannot be stored.",
           server_writes_refused(server, (struct layout_class){ scheme.k, scheme.m, list->standard_medium }) != NULL);
    by_medium(text, "cairn_medium_writes_refused", "gauge", "1 while a class that asks for the medium cannot store new objects.", refused);
}

/* The states are of this moment; a disk of the map that is not here counts too. */
static void disks_write(struct server *server, const struct server_poll_view *view, struct enc *text)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    char id[ID_HEX_BYTES];
    static const struct {
        const char *name;
        const char *help;
    } families[] = {
        { "cairn_disk_up", "1 while the disk serves reads." },
        { "cairn_disk_writable", "1 while the disk accepts writes." },
    };
    for (int writable = 0; writable < 2; writable++) {
        const char *name = families[writable].name;
        family(text, name, "gauge", families[writable].help);
        for (unsigned i = 0; i < count; i++) {
            enum disk_state state = server_disk_state(server, disks[i].id);
            if (disks[i].map_state != META_DISK_REMOVED) {
                id_hex(disks[i].id.bytes, id);
                enc_format(text, "%s{disk=\"%s\"} %d\n", name, id, state == DISK_ONLINE || (!writable && state == DISK_FULL));
            }
        }
    }
    media_write(server, disks, count, text);
    mem_free(disks);
    disk_gauges_write(view, text);
}

static void compaction_write(struct server *server, struct enc *text)
{
    uint64_t copied_bytes = 0, held_shards = 0;
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        struct node_log_view view;
        if (node_log_view(server->node, server->dirs.dirs[i].disk, &view) == ERRC_OK) {
            copied_bytes += view.compacted_bytes;
            held_shards += view.held_shards;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    single(text, "cairn_compaction_copied_bytes_total", "counter", "Bytes that this process's disks have copied to reclaim space.",
           copied_bytes);
    single(text, "cairn_compaction_delayed_shards_total", "counter", "New shards that have had to wait for space.", held_shards);
}

static void metadata_write(struct server *server, struct enc *text)
{
    struct voter_status status;
    voter_status(server->voter, &status);
    single(text, "cairn_metadata_leader", "gauge", "1 while this voter is the leader.", status.leading ? 1 : 0);
    single(text, "cairn_raft_term", "gauge", "Current raft term.", status.term);
    single(text, "cairn_raft_commit_index", "gauge", "Highest committed log index.", status.commit_index);
    single(text, "cairn_raft_applied_index", "gauge", "Highest applied log index.", status.applied_index);
    single(text, "cairn_raft_log_bytes", "gauge", "Size of the log since the last checkpoint.", status.log_bytes);
    single(text, "cairn_raft_retained_bytes", "gauge", "Old log and checkpoints kept for lagging voters and backups.",
           status.retained_bytes);
    single(text, "cairn_raft_retention_limit_bytes", "gauge", "Retained bytes above which the slowest reader is dropped.",
           status.retention_bytes);
    family(text, "cairn_metadata_busy_seconds_total", "counter", "Time in which the one thread that decides commands was busy.");
    enc_format(text, "cairn_metadata_busy_seconds_total %.3f\n", (double)executor_threads_busy_ns(server->meta_executor) / 1e9);
    single(text, "cairn_metadata_follower_reads_total", "counter", "Queries that this voter has answered for the leader.",
           status.follower_reads);
    single(text, "cairn_metadata_read_indexes_total", "counter", "Round trips to the leader for follower reads.", status.read_indexes);
    single(text, "cairn_metadata_replicas", "gauge", "Target number of metadata mirrors.", status.replicas_wanted);
    single(text, "cairn_metadata_replicas_behind", "gauge", "Metadata mirrors and, at the leader, other voters that are not current.",
           status.replicas_behind);
    struct kv_sizes sizes;
    voter_sizes(server->voter, &sizes);
    single(text, "cairn_metadata_store_bytes", "gauge", "Size of the metadata database.", sizes.disk_bytes);
    single(text, "cairn_metadata_compaction_pending_bytes", "gauge", "Bytes of the metadata database awaiting compaction.",
           sizes.compact_bytes);
    single(text, "cairn_metadata_flushed_files", "gauge", "Metadata tables awaiting their first compaction.", sizes.flushed_files);
}

/* As the metadata state counts them: stripes on disks that are away but may come back count as whole here;
 * `cairn status` looks at every extent. */
static void stored_write(struct server *server, const struct server_poll_view *view, struct enc *text)
{
    const struct meta_status *meta = &view->meta;
    if (!view->has_meta) {
        return;
    }
    const struct strength counted = safety_watch_census(server->admin.safety).strength;
    const bool has_narrow = counted.stripes_narrow > 0; /* the metadata counts those as waiting for repair */
    single(text, "cairn_buckets", "gauge", "Buckets.", meta->buckets);
    single(text, "cairn_objects", "gauge", "Current objects.", meta->objects);
    single(text, "cairn_object_bytes", "gauge", "Bytes of all versions.", meta->bytes);
    single(text, "cairn_uploads", "gauge", "Multipart uploads in progress.", meta->uploads);
    single(text, "cairn_extents", "gauge", "Extents.", meta->extents);
    single(text, "cairn_stripes", "gauge", "Stripes.", meta->stripes);
    single(text, "cairn_stripes_to_repair", "gauge",
           "Stripes with a shard marked missing, or with a smaller erasure scheme than their class. The leader omits narrow ones.",
           has_narrow ? counted.stripes_queued : meta->stripes_degraded);
    single(text, "cairn_extents_unreadable", "gauge", "Extents with too many shards marked missing to be read.", meta->extents_unreadable);
    single(text, "cairn_repair_queue_extents", "gauge", "Extents that wait for repair.",
           has_narrow ? counted.extents_queued : meta->extents - meta->extents_full);
    single(text, "cairn_gc_queue_items", "gauge", "Deleted extents and objects that wait to be freed.", meta->gc_items);
    single(text, "cairn_sessions_open", "gauge", "Open write sessions.", meta->sessions_open);
}

static void data_write(struct server *server, struct enc *text)
{
    struct background_progress progress = { 0 };
    struct server_background *background = atomic_load(&server->background);
    if (background != NULL) {
        background_progress(background, &progress);
    }
    single(text, "cairn_buffers_bytes", "gauge", "Payload buffers in use.", buffer_live_bytes());
    single(text, "cairn_buffers_idle_bytes", "gauge", "Payload buffers that are kept for reuse.", buffer_idle_bytes());
    single(text, "cairn_upload_budget_bytes", "gauge", "Memory budget for uploads.", server->store.write_budget.limit_bytes);
    single(text, "cairn_download_budget_bytes", "gauge", "Memory budget for downloads.",
           server->store.read_budget.limit_bytes + server->store.small_read_budget.limit_bytes);
    single(text, "cairn_upload_budget_used_bytes", "gauge", "Memory budget in use by uploads.",
           data_budget_used(&server->store.write_budget));
    single(text, "cairn_download_budget_used_bytes", "gauge", "Memory budget in use by downloads.",
           data_budget_used(&server->store.read_budget) + data_budget_used(&server->store.small_read_budget));
    single(text, "cairn_reads_decoded_total", "counter", "Stripes that were read from parity because a shard was lost or slow.",
           atomic_load(&server->store.reads_decoded));
    single(text, "cairn_reads_hedged_total", "counter", "Reads that fetched parity because a shard was slow.",
           atomic_load(&server->store.reads_hedged));
    single(text, "cairn_extents_degraded_written_total", "counter", "Extents written with a missing shard or a smaller erasure scheme.",
           atomic_load(&server->store.extents_degraded));
    single(text, "cairn_compression_input_bytes_total", "counter", "Original bytes of the compressed extents that this process has made.",
           atomic_load(&server->store.compressed_logical_bytes));
    single(text, "cairn_compression_output_bytes_total", "counter", "Stored bytes of those extents, before parity.",
           atomic_load(&server->store.compressed_stored_bytes));
    single(text, "cairn_compression_frames_expanded_total", "counter", "Frames of compressed extents that were expanded for reads.",
           atomic_load(&server->store.frames_expanded));
    single(text, "cairn_repair_extents_rebuilt_total", "counter", "Extents repaired.", progress.rebuilt_extents);
    single(text, "cairn_repair_rebuilt_bytes_total", "counter", "Bytes of shards written by repair.",
           progress.rebuilt_bytes);
    single(text, "cairn_repair_extents_failed_total", "counter", "Repairs that failed and are tried again.",
           progress.failed_extents);
    single(text, "cairn_repair_checks_total", "counter", "Times that repair was due at the leader, including while it is paused.",
           progress.repair_checks);
    single(text, "cairn_tier_sweeps_total", "counter", "Passes of the leader over the deleted bundles of a remote class.",
           progress.bundle_sweeps);
    single(text, "cairn_gc_extents_freed_total", "counter", "Deleted extents whose shards were freed.",
           progress.freed_extents);
    single(text, "cairn_sweep_shards_freed_total", "counter", "Orphaned shards of ended sessions that were freed.",
           progress.swept_shards);
    single(text, "cairn_objects_packed_total", "counter", "Small objects moved from the metadata into shared extents.",
           progress.packed_objects);
    single(text, "cairn_objects_unpacked_total", "counter", "Small objects moved out of half-deleted extents.", progress.unpacked_objects);
    single(text, "cairn_pack_backlog_bytes", "gauge", "Estimated bytes of small objects that wait to be packed.",
           progress.pack_backlog_bytes);
    single(text, "cairn_pack_overflow", "gauge", "1 while packing is so far behind that new small objects are stored as copies.",
           progress.pack_overflows);
}

/* Of the last complete run of this process: the voter that led then. */
static void fsck_write(struct server *server, struct enc *text)
{
    uint64_t age_s, findings;
    bool known = server->proof.fsck != NULL && fsck_last(server->proof.fsck, &age_s, &findings);
    family(text, "cairn_fsck_age_seconds", "gauge", "Time since the last fsck. Absent before the first.");
    if (known) {
        enc_format(text, "cairn_fsck_age_seconds %llu\n", (unsigned long long)age_s);
    }
    family(text, "cairn_fsck_findings", "gauge", "Findings of the last fsck. Absent before the first.");
    if (known) {
        enc_format(text, "cairn_fsck_findings %llu\n", (unsigned long long)findings);
    }
}

/* This process's own view of the cluster, which may lag behind the leader's. */
static void cluster_write(struct server *server, struct enc *text)
{
    unsigned count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(server->map, &count);
    unsigned absent = 0;
    for (unsigned i = 0; i < count; i++) {
        absent += disks[i].map_state != META_DISK_REMOVED && disks[i].state == DISK_ABSENT ? 1 : 0;
    }
    mem_free(disks);
    single(text, "cairn_map_revision", "gauge", "Revision of the cluster map that this process uses.", cluster_map_revision(server->map));
    single(text, "cairn_map_disks_absent", "gauge", "Disks that this process considers offline.", absent);
    single(text, "cairn_map_checks_total", "counter", "Times that the leader has compared the map with the nodes' reports.",
           atomic_load(&server->cluster->topology.checks));
    single(text, "cairn_metadata_follower_failures_total", "counter", "Reads of this process that a follower did not answer.",
           metadata_client_follower_failures(&server->meta));
}

static void front_write(struct server *server, struct enc *text)
{
    struct http_front_stats stats;
    if (server->s3.front == NULL) {
        return;
    }
    http_front_stats(server->s3.front, &stats);
    single(text, "cairn_http_connections", "gauge", "Open connections on the S3 port.", stats.connections_open);
    single(text, "cairn_http_connections_accepted_total", "counter", "Connections accepted.",
           stats.connections_accepted);
    single(text, "cairn_http_connections_refused_total", "counter", "Connections rejected at the limit.", stats.connections_refused);
    single(text, "cairn_http_bad_requests_total", "counter", "Requests refused by the HTTP parser.",
           stats.bad_requests);
    single(text, "cairn_http_timeouts_total", "counter", "Header, body and write timeouts.", stats.timeouts);
}

static void process_write(struct server *server, struct enc *text)
{
    char id[ID_HEX_BYTES];
    id_hex(server->dirs.cluster.bytes, id);
    family(text, "cairn_process_info", "gauge", "Always 1. The labels give the process's role and the store's ID.");
    enc_format(text, "cairn_process_info{role=\"%s\",cluster_id=\"%s\"} 1\n", server_command_name(server->options.command), id);
    process_metrics_write(text);
}

static void price_write(double price, struct enc *text)
{
    if (price > 0) {
        family(text, "cairn_cost_per_gib_month", "gauge", "Price of one GiB for 730 hours, from --cost-per-gib-month.");
        enc_format(text, "cairn_cost_per_gib_month %.15g\n", price);
    }
}

static void identities_write(struct users_directory *directory, struct enc *text)
{
    const struct users_directory_stats stats = users_directory_stats(directory);
    single(text, "cairn_identities_held", "gauge", "Records of identities and sessions in this process's memory.", stats.count);
    single(text, "cairn_identities_held_bytes", "gauge", "Memory of cached identities, which are evicted above 192 MiB.", stats.bytes);
}

void server_metrics_write(struct server *server, bool for_root, struct enc *text)
{
    bool names = for_root || server->options.metrics_names;
    struct server_poll_view *view = mem_zalloc(sizeof(*view));
    background_view(atomic_load(&server->background), view);
    family(text, "cairn_build_info", "gauge", "Version and commit of the program.");
    enc_format(text, "cairn_build_info{version=\"%s\",commit=\"%s\"} 1\n", CAIRN_VERSION, build_id_commit(build_id()));
    single(text, "cairn_ready", "gauge", "1 while requests are served.", gateway_readiness_holds(server) ? 1 : 0);
    process_write(server, text);
    if (server->s3.gateway != NULL) {
        gateway_metrics_write(server->s3.gateway, text);
    }
    if (server->context.identities != NULL) {
        identities_write(server->context.identities, text);
    }
    if (server->s3.gateway != NULL && names) {
        gateway_metrics_write_named(server->s3.gateway, text);
    }
    front_write(server, text);
    if (server->node != NULL) {
        compaction_write(server, text);
    }
    if (server->voter != NULL) {
        disks_write(server, view, text);
        metadata_write(server, text);
        stored_write(server, view, text);
        fsck_write(server, text);
        single(text, "cairn_disk_log_checks_total", "counter", "Checks after which the metadata recorded each disk's log position.",
               disk_logs_checks(server->proof.disk_logs));
        refusals_write(server, &view->classes, text);
        name_watch_write(server->admin.names, names, text);
        price_write(names ? server->options.cost_per_gib_month : 0, text);
        quota_watch_write(server->admin.quotas, names, text);
        site_watch_write(server->admin.site, text);
        tier_watch_write(server->admin.tiers, text);
        safety_watch_write(server->admin.safety, text);
        backup_view_write(server, text);
    }
    if (server->tls != NULL) {
        single(text, "cairn_https_certificate_expiry_seconds", "gauge", "Unix time at which this process's HTTPS certificate expires.",
               (uint64_t)http_tls_expiry_s(server->tls));
    }
    if (server->cluster != NULL) {
        single(text, "cairn_certificate_expiry_seconds", "gauge", "Unix time at which this process's certificate expires.",
               (uint64_t)atomic_load(&server->cluster->certificate_end_s));
        single(text, "cairn_ca_expiry_seconds", "gauge", "Unix time at which the cluster's certificate authority expires.",
               (uint64_t)atomic_load(&server->cluster->authority.not_after_s));
    }
    if (server->cluster != NULL && atomic_load(&server->context.ready) && server->map != NULL) {
        cluster_write(server, text);
    }
    server_jobs_metrics_write(atomic_load(&server->jobs), text);
    kms_metrics_write(&server->context, text);
    server_journal_metrics_write(atomic_load(&server->journal), text);
    server_logs_metrics_write(server->logs, text);
    if (server->sign_ins != NULL) {
        sign_in_guard_metrics_write(server->sign_ins, text);
    }
    data_write(server, text);
    server_poll_view_free(view);
    mem_free(view);
}

json_t *server_mirrors_json(struct server *server)
{
    struct voter_status status;
    json_t *json = json_array();
    voter_status(server->voter, &status);
    for (unsigned i = 0; i < status.mirror_count; i++) {
        const struct voter_mirror_status *mirror = &status.mirrors[i];
        json_t *item = json_object();
        (void)json_object_set_new(item, "path", json_string(mirror->path));
        (void)json_object_set_new(item, "state", json_string(mirror->state));
        (void)json_object_set_new(item, "active", json_boolean(mirror->active));
        (void)json_array_append_new(json, item);
    }
    return json;
}

static const char *metadata_refusal(struct server *server)
{
    struct voter_status voter;
    if (server->voter == NULL) {
        return NULL;
    }
    voter_status(server->voter, &voter);
    if (voter.is_read_only) {
        return "too few of the directories that hold the metadata can be written";
    }
    if (voter.room == VOTER_ROOM_ENOUGH) {
        return NULL;
    }
    return server->cluster != NULL ? "the disks of the metadata voters are full: delete objects, or add space there"
                                   : "the disks are full: free what 'cairn space' suggests, or add disks";
}

const char *server_writes_refused(struct server *server, struct layout_class standard)
{
    switch (placement_try(server, standard.k, standard.m, standard.medium)) {
    case ERRC_OK:
        return metadata_refusal(server);
    case ERRC_NO_SPACE:
        return "the disks are full: free what 'cairn space' suggests, or add disks";
    default:
        return "too few disks accept writes";
    }
}
