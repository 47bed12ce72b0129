/*
 *   SLEEPING -> ASKING THE NODE -> METADATA -> RULE -> ZONES -> UPKEEP -> CLASSES -> SCHEME -> SLEEPING
 *
 * A single server skips ZONES. A stop waits for the question under way.
 */
#include "server/cluster/roles/server_poll.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "common/io/executor_threads.h"
#include "common/messages/slow_disk.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/default_scheme.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/cluster/disks/dir_change.h"
#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/durability_rule.h"
#include "server/server.h"

#define POLL_MS 3000
#define SETTING_ARENA_BYTES (64u << 10)

struct server_poll {
    struct server *server;
    struct executor *executor;
    struct timer timer;
    struct enc head;
    struct rpc_call call;
    struct meta_op op;
    struct arena arena; /* of a setting's answer */
    void (*on_upkeep)(void *data, struct upkeep_setting upkeep);
    void *on_upkeep_data;
    void (*on_disks_told)(struct server *server);
    bool asking;
    bool stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    pthread_mutex_t lock;          /* of view */
    struct server_poll_view view;
};

static void poll_free(struct server_poll *poll)
{
    void (*done)(void *data) = poll->stop_done;
    void *data = poll->stop_data;
    timer_stop(poll->executor, &poll->timer);
    enc_free(&poll->head);
    server_poll_view_free(&poll->view);
    (void)pthread_mutex_destroy(&poll->lock);
    mem_free(poll);
    done(data);
}

static void poll_sleep(struct server_poll *poll)
{
    poll->asking = false;
    if (poll->stopping) {
        poll_free(poll);
    } else {
        timer_start(poll->executor, &poll->timer, poll_delay_ms(poll->executor->env, POLL_MS));
    }
}

static void setting_ask(struct server_poll *poll, const char *name, void (*done)(struct meta_op *op))
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(name) };
    arena_init(&poll->arena, SETTING_ARENA_BYTES);
    meta_op_init(&poll->op, poll->executor, &poll->arena, done, poll);
    meta_query(&poll->server->meta, &poll->op, &query);
}

static void setting_ask_next(struct server_poll *poll, const char *name, void (*done)(struct meta_op *op))
{
    const bool goes_on = poll->op.status == ERRC_OK && !poll->stopping;
    meta_op_release(&poll->op);
    arena_done(&poll->arena);
    if (goes_on) {
        setting_ask(poll, name, done);
    } else {
        poll_sleep(poll);
    }
}

static void on_scheme(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    if (op->status == ERRC_OK) {
        default_scheme_remember(&poll->server->context, &op->setting);
    }
    meta_op_release(op);
    arena_done(&poll->arena);
    poll_sleep(poll);
}

static void on_classes(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    struct storage_classes classes;
    if (op->status == ERRC_OK && class_list_of(&op->setting, &classes) == ERRC_OK) {
        (void)pthread_mutex_lock(&poll->lock);
        poll->view.classes = classes;
        (void)pthread_mutex_unlock(&poll->lock);
    }
    setting_ask_next(poll, SCHEME_SETTING, on_scheme);
}

static void on_upkeep(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    if (op->status == ERRC_OK && !poll->stopping) {
        poll->on_upkeep(poll->on_upkeep_data, upkeep_setting_of(&op->setting));
    }
    setting_ask_next(poll, STORAGE_CLASSES_SETTING, on_classes);
}

static void on_zones(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    if (op->status == ERRC_OK) {
        zone_settings_remember(poll->server, zone_settings_of(&op->setting));
    }
    setting_ask_next(poll, UPKEEP_SETTING, on_upkeep);
}

/* The rule and the zones come first, because repair begins with the first answer about upkeep. */
static void on_rule(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    if (op->status == ERRC_OK) {
        cluster_map_set_rule(poll->server->map, durability_rule_of(&op->setting));
    }
    if (poll->server->cluster != NULL) {
        setting_ask_next(poll, ZONES_SETTING, on_zones);
    } else {
        setting_ask_next(poll, UPKEEP_SETTING, on_upkeep);
    }
}

static void on_meta(struct meta_op *op)
{
    struct server_poll *poll = op->data;
    bool answered = op->status == ERRC_OK;
    if (answered) {
        (void)pthread_mutex_lock(&poll->lock);
        poll->view.has_meta = true;
        poll->view.meta = op->service_status;
        (void)pthread_mutex_unlock(&poll->lock);
    }
    meta_op_release(op);
    if (poll->stopping || !answered) { /* a second question would wait as long as the first */
        poll_sleep(poll);
        return;
    }
    setting_ask(poll, META_SETTING_DURABILITY_RULE, on_rule);
}

static struct id_table disks_copy(const struct id_table *disks)
{
    struct id_table copies = { 0 };
    for (uint32_t i = 0; i < disks->count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(disks, i);
        struct node_disk_status_entry *copy = id_table_put(&copies, entry->disk.bytes, sizeof(*copy));
        *copy = *entry;
        copy->path = copy->reason = copy->device = copy->serial = SLICE_EMPTY;
    }
    return copies;
}

static void disks_publish(struct server_poll *poll, const struct disk_reports *reports)
{
    const struct id_table disks = disks_copy(&reports->table);
    (void)pthread_mutex_lock(&poll->lock);
    id_table_free(&poll->view.disks);
    poll->view.disks = disks;
    (void)pthread_mutex_unlock(&poll->lock);
}

/* The state is asked again: it may have changed since the node wrote its answer, and then the map was told. */
static void disks_take(struct server_poll *poll, const struct disk_reports *reports)
{
    struct server *server = poll->server;
    if (server->cluster == NULL) {
        disk_filesystems_tell_map(server, reports);
    }
    for (uint32_t i = 0; i < reports->table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&reports->table, i);
        cluster_map_disk_state(server->map, entry->disk, (uint8_t)node_disk_state(server->node, entry->disk), entry->total_bytes,
                               disk_available_bytes(entry));
        if (disk_entry_is_slow(entry)) {
            cluster_map_disk_slow(server->map, entry->disk);
        }
    }
    disks_publish(poll, reports);
}

static void meta_ask(struct server_poll *poll)
{
    const struct meta_query query = { .type = META_QRY_STATUS };
    meta_op_init(&poll->op, poll->executor, NULL, on_meta, poll);
    meta_query(&poll->server->meta, &poll->op, &query);
}

static void on_node(struct rpc_call *call)
{
    struct server_poll *poll = call->data;
    server_dirs_look(poll->server);
    poll->on_disks_told(poll->server);
    struct disk_reports reports = { .texts = NULL };
    if (call->status == ERRC_OK && disk_reports_add(&reports, enc_slice(&call->reply)) == ERRC_OK) {
        disks_take(poll, &reports);
    }
    disk_reports_free(&reports);
    rpc_call_release(call);
    if (poll->stopping) {
        poll_sleep(poll);
        return;
    }
    meta_ask(poll);
}

/* A voter has no node: its view is what nodes said in their heartbeats. */
static void poll_heard(struct server_poll *poll)
{
    struct disk_reports reports;
    voter_links_read(poll->server);
    cluster_map_refresh(poll->server->map, NULL, NULL); /* another voter may have changed it */
    cluster_silence_judge(poll->server);
    cluster_health_follow(poll->server);
    cluster_topology_kick(poll->server); /* disks that are away too long are noticed by nobody's word */
    poll->on_disks_told(poll->server);
    cluster_disk_reports(poll->server, &reports);
    disks_publish(poll, &reports);
    disk_reports_free(&reports);
}

static void poll_ask(struct task *task)
{
    struct server_poll *poll = container_of(task, struct server_poll, timer.task);
    poll->asking = true;
    const uint64_t busy_ns = executor_threads_busy_ns(poll->server->meta_executor);
    (void)pthread_mutex_lock(&poll->lock);
    load_average_add(&poll->view.meta_load, env_now_ns(poll->executor->env), busy_ns);
    (void)pthread_mutex_unlock(&poll->lock);
    if (poll->server->node == NULL) {
        poll_heard(poll);
        meta_ask(poll);
        return;
    }
    poll->call = (struct rpc_call){ .method = RPC_NODE_DISK_STATUS, .head = enc_slice(&poll->head),
                                    .reply_to = poll->executor, .done = on_node, .data = poll };
    rpc_call_start(node_channel(poll->server->node), &poll->call);
}

struct server_poll *server_poll_start(struct server *server, void (*on_disks_told)(struct server *server),
                                      void (*on_upkeep_told)(void *data, struct upkeep_setting upkeep), void *data)
{
    struct server_poll *poll = mem_zalloc(sizeof(*poll));
    const struct node_disk_status all = { 0 };
    poll->server = server;
    poll->on_upkeep = on_upkeep_told;
    poll->on_upkeep_data = data;
    poll->on_disks_told = on_disks_told;
    poll->executor = server->completions;
    poll->timer.task.run = poll_ask;
    (void)pthread_mutex_init(&poll->lock, NULL);
    poll->head = (struct enc)ENC_INIT;
    node_disk_status_encode(&poll->head, &all);
    poll_ask(&poll->timer.task);
    return poll;
}

void server_poll_copy(struct server_poll *poll, struct server_poll_view *ret_view)
{
    if (poll == NULL) {
        *ret_view = (struct server_poll_view){ .has_meta = false };
        return;
    }
    (void)pthread_mutex_lock(&poll->lock);
    *ret_view = poll->view;
    ret_view->disks = disks_copy(&poll->view.disks);
    (void)pthread_mutex_unlock(&poll->lock);
}

void server_poll_view_free(struct server_poll_view *view)
{
    id_table_free(&view->disks);
}

void server_poll_stop(struct server_poll *poll, void (*done)(void *data), void *data)
{
    poll->stop_done = done;
    poll->stop_data = data;
    poll->stopping = true;
    if (!poll->asking) {
        poll_free(poll);
    }
}
