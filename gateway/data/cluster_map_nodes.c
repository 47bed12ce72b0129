/* How nodes are reached, and questions to them: are they there at all, and how full are their disks? */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/messages/slow_disk.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/cluster_map_parts.h"

#define QUESTION_MS 1000 /* for a node's answer to whether it is there */
#define QUICK_MS    500  /* a refusal within it keeps nobody waiting */

struct node_question {
    struct cluster_map *map;
    struct cluster_map_node *node;
    uint64_t asked_ns;
    bool is_routine;
    struct enc head;
    struct rpc_call call;
};

struct node_entry {
    struct node_id id;
    struct cluster_map_node *node;
};

/* Under the lock. */
static struct cluster_map_node *node_get(struct cluster_map *map, struct node_id id)
{
    struct node_entry *entry = id_table_put(&map->node_index, id.bytes, sizeof(*entry));
    if (entry->node == NULL) {
        entry->node = mem_alloc(sizeof(*entry->node));
        *entry->node = (struct cluster_map_node){ .next = atomic_load(&map->nodes), .id = id, .channel = map->config.local };
        spin_lock_init(&entry->node->link.lock);
        atomic_store(&map->nodes, entry->node); /* last: now others see it */
    }
    return entry->node;
}

void cluster_map_set_node(struct cluster_map *map, struct node_id id, struct rpc_channel *channel)
{
    spin_lock_take(&map->lock);
    struct cluster_map_node *node = node_get(map, id);
    node->is_set = true;
    atomic_store(&node->channel, channel);
    spin_lock_give(&map->lock);
}

void cluster_map_set_node_near(struct cluster_map *map, struct node_id id, bool is_near)
{
    spin_lock_take(&map->lock);
    atomic_store(&node_get(map, id)->link.is_near, is_near);
    spin_lock_give(&map->lock);
}

void cluster_map_links_set(struct cluster_map *map, struct map_view *view)
{
    for (unsigned i = 0; i < view->disk_count; i++) {
        struct map_view_disk *disk = &view->disks[i];
        if (disk->in_map && (disk->link == NULL || !node_id_equal(disk->link->id, disk->node))) {
            spin_lock_take(&map->lock);
            disk->link = node_get(map, disk->node);
            spin_lock_give(&map->lock);
        }
    }
}

struct rpc_channel *cluster_map_disk_channel(struct cluster_map *map, const struct map_view_disk *disk)
{
    return disk->link != NULL ? atomic_load(&disk->link->channel) : map->config.local;
}

/* ---- questions ---- */

static void question_done(struct rpc_call *call);

static void question_ask(struct node_question *question, struct rpc_channel *channel)
{
    struct env *env = question->map->config.env;
    question->asked_ns = env_now_ns(env);
    question->call = (struct rpc_call){
        .method = RPC_NODE_DISK_STATUS,
        .head = enc_slice(&question->head),
        .reply_to = question->map->config.executor,
        .deadline_ns = question->asked_ns + QUESTION_MS * UINT64_C(1000000),
        .progress.stall_ms = QUESTION_MS,
        .done = question_done,
        .data = question,
    };
    rpc_call_start(channel, &question->call);
}

/* An answer ends the silence, whatever it says. */
static void silence_note(struct cluster_map *map, struct node_id node, bool silent)
{
    uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    for (const struct map_view_disk *disk = map_view_first_of_node(view, node); disk != NULL; disk = map_view_next_of_node(view, disk)) {
        disk_health_silent(disk->health, silent, now_ns);
    }
    map_view_unref(view);
}

/* What the node says of the space on its disks. Which of them are in service is told by others (cluster_map_disk_state). */
static void space_note(struct cluster_map *map, struct node_id node, struct slice answer)
{
    struct node_disk_status_reply *word = mem_zalloc(sizeof(*word));
    uint32_t count = node_disk_status_reply_decode(answer, word) == ERRC_OK ? word->count : 0; /* no sense: no news */
    uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    for (uint32_t i = 0; i < count; i++) {
        const struct node_disk_status_entry *entry = &word->entries[i];
        const struct map_view_disk *disk = map_view_disk(view, entry->disk);
        if (disk != NULL && node_id_equal(disk->node, node)) {
            disk_health_space(disk->health, entry->state == DISK_FULL, entry->total_bytes, disk_available_bytes(entry), now_ns);
            if (disk_entry_is_slow(entry)) {
                cluster_map_disk_slow(map, entry->disk);
            }
        }
    }
    map_view_unref(view);
    atomic_fetch_add(&map->fill, 1);
    mem_free(word);
}

/* A node that is silent is asked again at once: each question lasts its second. One that refuses quickly does so to calls, too. */
static void question_done(struct rpc_call *call)
{
    struct node_question *question = call->data;
    struct cluster_map *map = question->map;
    struct cluster_map_node *node = question->node;
    struct list quiet;
    bool refused = call->status == ERRC_UNAVAILABLE || call->status == ERRC_CANCELED;
    const uint64_t took_ns = env_now_ns(map->config.env) - question->asked_ns;
    bool waited = took_ns >= QUICK_MS * UINT64_C(1000000);
    bool silent = call->status == ERRC_TIMEOUT || (call->status == ERRC_UNAVAILABLE && waited);
    if (call->status == ERRC_OK) {
        space_note(map, node->id, enc_slice(&call->reply));
        cluster_map_link_set_local(node, call->served.is_local);
    }
    rpc_call_release(call);
    if (silent || !refused) {
        silence_note(map, node->id, silent);
    }
    if (silent && waited) {
        cluster_map_link_fail(map, node, LINK_UNREACHABLE);
    } else if (silent || refused) {
        cluster_map_link_refused(map, node);
    } else {
        cluster_map_link_answered(map, node, took_ns, question->is_routine);
    }
    spin_lock_take(&map->lock);
    struct rpc_channel *again = silent && !map->ending ? atomic_load(&node->channel) : NULL;
    node->asked = again != NULL;
    map->pending -= again == NULL;
    cluster_map_quiet_take(map, &quiet);
    spin_lock_give(&map->lock);
    if (again != NULL) {
        question_ask(question, again);
        return;
    }
    enc_free(&question->head);
    mem_free(question);
    cluster_map_waits_end(&quiet, ERRC_OK);
}

void cluster_map_node_ask(struct cluster_map *map, struct cluster_map_node *node, bool is_routine)
{
    spin_lock_take(&map->lock);
    struct rpc_channel *channel = !node->is_set || node->asked || map->ending ? NULL : atomic_load(&node->channel);
    node->asked = node->asked || channel != NULL;
    map->pending += channel != NULL;
    spin_lock_give(&map->lock);
    if (channel != NULL) {
        struct node_question *question = mem_zalloc(sizeof(*question));
        const struct node_disk_status all = { 0 };
        question->map = map;
        question->node = node;
        question->is_routine = is_routine;
        node_disk_status_encode(&question->head, &all);
        question_ask(question, channel);
    }
}

void cluster_map_disk_waits(struct cluster_map *map, struct disk_id id)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_disk *disk = map_view_disk(view, id);
    struct cluster_map_node *node = disk != NULL ? disk->link : NULL;
    map_view_unref(view);
    if (node != NULL) {
        cluster_map_node_ask(map, node, false);
    }
}

void cluster_map_ask_space(struct cluster_map *map)
{
    uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    for (struct cluster_map_node *node = atomic_load(&map->nodes); node != NULL; node = node->next) {
        const struct map_view_disk *disk = map_view_first_of_node(view, node->id);
        while (disk != NULL && !cluster_map_disk_takes(disk, now_ns)) {
            disk = map_view_next_of_node(view, disk);
        }
        if (disk != NULL) {
            cluster_map_node_ask(map, node, true);
        }
    }
    map_view_unref(view);
}
