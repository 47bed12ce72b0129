/*   SLEEPING -> (leads, and has rested) THE MAP -> BUCKETS, page by page -> NAMES OF THEIR OWNERS -> SLEEPING   */
#include "server/metrics/name_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_read.h"
#include "features/service/cluster_duty.h"
#include "gateway/access/identity_login.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/disk_media.h"
#include "server/metrics/usage_tally.h"
#include "server/server.h"

#include <stdio.h>

#define WAKE_MS 2000                   /* a voter that has taken the lead looks so soon */
#define REST_NS UINT64_C(10000000000)  /* between two looks, at least */
#define REST_FACTOR 20                 /* and so many times as long as the buckets took */
#define REST_NS_MAX      UINT64_C(3600000000000)
#define QUERY_NS UINT64_C(5000000000)
#define PAGE_BUCKETS 1000
#define PAGE_ARENA_BYTES (4u << 20)
#define MARKER_BYTES 256
#define READINGS_MAX 4

struct name_watch {
    struct server *server;
    struct cluster_duty duty;
    uint64_t began_ns, again_ns;
    struct meta_op op;
    struct arena arena;
    char marker[MARKER_BYTES]; /* the last bucket that was seen */
    struct usage_tally tally;
    struct users_read read;
    struct identity_set *set;
    unsigned readings; /* of it, in this look */
    pthread_mutex_t lock;
    struct enc disks, tenants; /* under it */
};

static void text_replace(struct name_watch *watch, struct enc *kept, struct enc text)
{
    (void)pthread_mutex_lock(&watch->lock);
    enc_free(kept);
    *kept = text;
    (void)pthread_mutex_unlock(&watch->lock);
}

void name_watch_write(struct name_watch *watch, bool tenants, struct enc *out)
{
    if (watch != NULL) {
        (void)pthread_mutex_lock(&watch->lock);
        enc_raw(out, watch->disks.data, watch->disks.len);
        enc_raw(out, watch->tenants.data, tenants ? watch->tenants.len : 0);
        (void)pthread_mutex_unlock(&watch->lock);
    }
}

/* ---- a look ---- */

/* After one that broke off the texts of the last one stand. */
static void look_end(struct name_watch *watch, bool is_whole)
{
    uint64_t now_ns = env_now_ns(watch->server->env), rest_ns = (now_ns - watch->began_ns) * REST_FACTOR;
    rest_ns = !is_whole || rest_ns < REST_NS ? REST_NS : rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX;
    watch->again_ns = now_ns + rest_ns;
    usage_tally_done(&watch->tally);
    cluster_duty_repeat(&watch->duty, WAKE_MS);
}

static void ask(struct name_watch *watch, const struct meta_query *query, void (*answered)(struct meta_op *op))
{
    arena_init(&watch->arena, PAGE_ARENA_BYTES);
    meta_op_init(&watch->op, watch->server->completions, &watch->arena, answered, watch);
    watch->op.deadline_ns = env_now_ns(watch->server->env) + QUERY_NS;
    meta_query(&watch->server->meta, &watch->op, query);
}

/* False: the look has ended. */
static bool answer_end(struct name_watch *watch)
{
    bool goes_on = watch->op.status == ERRC_OK && !watch->duty.stopping;
    meta_op_release(&watch->op);
    arena_done(&watch->arena);
    if (!goes_on) {
        look_end(watch, false);
    }
    return goes_on;
}

static void owners_ask(struct name_watch *watch);

/* The first text tells the set whom it lacks. */
static void on_owners(struct users_read *read)
{
    struct name_watch *watch = read->data;
    struct enc text = ENC_INIT;
    if (read->status == ERRC_OK) {
        usage_tally_write(&watch->tally, watch->set, &text);
    }
    const bool is_whole = read->status == ERRC_OK && !identity_set_wants(watch->set);
    if (is_whole) {
        text_replace(watch, &watch->tenants, text);
    } else {
        enc_free(&text);
    }
    if (!is_whole && read->status == ERRC_OK && !watch->duty.stopping && ++watch->readings < READINGS_MAX) {
        owners_ask(watch);
    } else {
        look_end(watch, is_whole);
    }
}

static void owners_ask(struct name_watch *watch)
{
    struct server *server = watch->server;
    watch->read = (struct users_read){ .meta = &server->meta, .executor = server->completions, .credentials = &server->credentials,
                                       .set = watch->set, .deadline_ns = env_now_ns(server->env) + QUERY_NS, .done = on_owners,
                                       .data = watch };
    users_read_start(&watch->read);
}

static void buckets_ask(struct name_watch *watch);

static void on_buckets(struct meta_op *op)
{
    struct name_watch *watch = op->data;
    uint32_t count = op->status == ERRC_OK ? op->buckets.count : 0;
    bool has_more = count > 0 && op->buckets.truncated;
    for (uint32_t i = 0; i < count; i++) {
        usage_tally_add(&watch->tally, &op->buckets.buckets[i]);
    }
    if (has_more) {
        struct slice last = op->buckets.buckets[count - 1].name;
        (void)snprintf(watch->marker, sizeof(watch->marker), "%.*s", (int)last.len, (const char *)last.data);
    }
    if (answer_end(watch)) {
        (has_more ? buckets_ask : owners_ask)(watch);
    }
}

static void buckets_ask(struct name_watch *watch)
{
    const struct meta_query query = { .type = META_QRY_BUCKETS, .marker = slice_str(watch->marker), .limit = PAGE_BUCKETS };
    ask(watch, &query, on_buckets);
}

static void disk_write(const struct meta_cluster_reply *map, const struct meta_disk *disk, const struct block_device *device,
                       struct enc *out)
{
    const struct meta_node *node = meta_cluster_node(map, disk->node);
    char id[ID_HEX_BYTES];
    id_hex(disk->id.bytes, id);
    enc_format(out, "cairn_disk_info{disk=\"%s\",node=\"", id);
    metric_text_label(out, node != NULL ? node->name : SLICE_EMPTY);
    enc_format(out, "\",path=\"");
    metric_text_label(out, disk->path);
    enc_format(out, "\",device=\"");
    metric_text_label(out, slice_str(device->name));
    enc_format(out, "\",serial=\"");
    metric_text_label(out, slice_str(device->serial));
    enc_format(out, "\"} 1\n");
}

static void disks_write(struct server *server, const struct meta_cluster_reply *map, struct enc *out)
{
    struct disk_reports reports = { .texts = NULL };
    if (server->cluster != NULL) {
        cluster_disk_reports(server, &reports);
    }
    metric_text_family(out, "cairn_disk_info", "gauge", "Always 1. The labels give a disk's node, path, block device and serial number.");
    for (const struct meta_disk *disk = map->disks; disk < map->disks + map->disk_count; disk++) {
        if (disk->state != META_DISK_REMOVED) {
            const struct block_device device = disk_device_of(server, disk->id, disk_reports_find(&reports, disk->id));
            disk_write(map, disk, &device, out);
        }
    }
    disk_reports_free(&reports);
}

static void on_map(struct meta_op *op)
{
    struct name_watch *watch = op->data;
    if (op->status == ERRC_OK) {
        struct enc text = ENC_INIT;
        disks_write(watch->server, &op->cluster, &text);
        text_replace(watch, &watch->disks, text);
    }
    if (answer_end(watch)) {
        watch->marker[0] = '\0';
        watch->readings = 0;
        watch->began_ns = env_now_ns(watch->server->env);
        buckets_ask(watch);
    }
}

static void look_begin(struct cluster_duty *duty)
{
    struct name_watch *watch = container_of(duty, struct name_watch, duty);
    if (!voter_leads(watch->server->voter)) {
        text_replace(watch, &watch->disks, (struct enc)ENC_INIT);
        text_replace(watch, &watch->tenants, (struct enc)ENC_INIT);
        watch->again_ns = 0;
    } else if (env_now_ns(watch->server->env) >= watch->again_ns) {
        ask(watch, &(const struct meta_query){ .type = META_QRY_CLUSTER }, on_map);
        return;
    }
    cluster_duty_repeat(duty, WAKE_MS);
}

struct name_watch *name_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct name_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->set = users_set_create(&server->credentials, server->context.root, NULL);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, server->completions, look_begin);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void name_watch_stop(struct name_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    cluster_duty_stop(&watch->duty);
    identity_set_destroy(watch->set);
    enc_free(&watch->disks);
    enc_free(&watch->tenants);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}
