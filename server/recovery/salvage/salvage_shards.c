/* The first half of salvage: which shards nobody knows, and what their headers and footers say. */
#include "common/base/backup_extent.h"
#include "server/recovery/salvage/salvage_parts.h"

#include "common/base/mem.h"
#include "common/messages/map_copy.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/wait.h"
#include "server/cluster/cluster_limits.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>

#define CALL_NS UINT64_C(60000000000)
#define LIST_NAMES 1000 /* more than one extent can have on a disk */
#define EXIST_IDS 1000
#define NAME_BYTES (ID_BYTES + 1)

/* ---- what is known ---- */

enum errc salvage_map_take(struct salvage_walk *walk, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_map(&walk->server->context, &call, e);
    if (rc == ERRC_OK) {
        map_copy_unref(walk->map.copy);
        walk->map = *map_copy_rows(map_copy_ref(call.op.cluster.copy));
    }
    return rc;
}

static void disks_take(struct salvage_walk *walk)
{
    walk->disks = mem_zalloc((walk->map.disk_count + 1) * sizeof(*walk->disks));
    for (uint32_t i = 0; i < walk->map.disk_count; i++) {
        struct salvage_disk disk = { .id = walk->map.disks[i].id };
        if (walk->map.disks[i].state == META_DISK_REMOVED) {
            continue;
        }
        if (strength_disk_up(walk->server, disk.id) && cluster_map_channel(walk->server->map, disk.id, &disk.channel) == ERRC_OK &&
            disk.channel != NULL) {
            walk->disks[walk->disk_count++] = disk;
        } else {
            atomic_fetch_add(&walk->salvage->counts.disks_away, 1);
        }
    }
}

static enum errc sessions_take(struct salvage_walk *walk)
{
    META_PAGES(pages, .type = META_QRY_SESSIONS, .limit = LIST_ROWS_MAX,
               .from = walk->session_count > 0 ? walk->sessions[walk->session_count - 1] + 1 : 0);
    const struct meta_sessions_reply *page = &pages.call.op.sessions;
    while (meta_pages_next(&walk->server->context, &pages, walk->e)) {
        walk->sessions = mem_realloc(walk->sessions, (walk->session_count + page->count + 1) * sizeof(*walk->sessions));
        for (uint32_t i = 0; i < page->count; i++) {
            walk->sessions[walk->session_count++] = page->sessions[i].id;
            if (walk->open_session == 0 && page->sessions[i].open) {
                walk->open_session = page->sessions[i].id;
            }
        }
    }
    return pages.status;
}

static int number_compare(const void *a, const void *b)
{
    const uint64_t *left = a;
    const uint64_t *right = b;
    return *left < *right ? -1 : *left > *right;
}

/* Higher than all that are known: opened since. */
static bool is_forgotten(const struct salvage_walk *walk, uint64_t session)
{
    return walk->session_count > 0 && session < walk->sessions[walk->session_count - 1] &&
           bsearch(&session, walk->sessions, walk->session_count, sizeof(session), number_compare) == NULL;
}

/* ---- lists ---- */

/*
 * A forgotten session may have written most of the store, so its recorded shards must not count towards SALVAGE_SHARDS_MAX. This drops
 * those from `first` on, except for one of each session, by which salvage_discard() finds it.
 */
static enum errc recorded_drop(struct salvage_walk *walk, size_t first)
{
    const size_t count = walk->shard_count - first;
    struct enc ids = ENC_INIT;
    META_CALL(call);
    for (size_t i = 0; i < count; i++) {
        enc_raw(&ids, walk->shards[first + i].extent.bytes, ID_BYTES);
    }
    const struct meta_query query = { .type = META_QRY_EXTENTS_EXIST, .ids = enc_slice(&ids) };
    const enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    uint64_t last_session = first > 0 ? load_be64(walk->shards[first - 1].extent.bytes) : 0;
    walk->shard_count = first;
    for (size_t i = 0; rc == ERRC_OK && i < count; i++) {
        const struct salvage_shard shard = walk->shards[first + i];
        const bool is_recorded = i / 8 < call.op.exist.bitmap.len && (call.op.exist.bitmap.data[i / 8] >> i % 8 & 1) != 0;
        if (!is_recorded || load_be64(shard.extent.bytes) != last_session) {
            walk->shards[walk->shard_count++] = shard;
        }
        last_session = load_be64(shard.extent.bytes);
    }
    enc_free(&ids);
    return rc;
}

static enum errc names_take(struct salvage_walk *walk, unsigned disk, const uint8_t *names, uint32_t count)
{
    const size_t first = walk->shard_count;
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *name = names + (size_t)i * NAME_BYTES;
        if (!is_forgotten(walk, load_be64(name)) || name[ID_BYTES] >= CODE_SHARDS_MAX) {
            continue;
        }
        if (walk->shard_count == SALVAGE_SHARDS_MAX) {
            return error_set(walk->e, ERRC_LIMIT, "there are more than %u shards of unknown sessions", SALVAGE_SHARDS_MAX);
        }
        if (walk->shard_count == walk->shard_capacity) {
            walk->shard_capacity = walk->shard_capacity > 0 ? 2 * walk->shard_capacity : 1024;
            walk->shards = mem_realloc(walk->shards, walk->shard_capacity * sizeof(*walk->shards));
        }
        struct salvage_shard *shard = &walk->shards[walk->shard_count++];
        *shard = (struct salvage_shard){ .disk = (uint16_t)disk, .index = name[ID_BYTES] };
        memcpy(shard->extent.bytes, name, ID_BYTES);
    }
    return walk->shard_count > first ? recorded_drop(walk, first) : ERRC_OK;
}

/* The shards of a page's last extent may go on behind it, so they are left to the next page. */
static void page_take(struct salvage_list *list, struct slice names, bool has_more)
{
    list->has_ended = !has_more || names.len == 0;
    if (!list->has_ended) {
        memcpy(list->from.bytes, names.data + names.len - NAME_BYTES, ID_BYTES);
        while (names.len > 0 && memcmp(names.data + names.len - NAME_BYTES, list->from.bytes, ID_BYTES) == 0) {
            names.len -= NAME_BYTES;
        }
    }
    enc_raw(&list->names, names.data, names.len);
}

void salvage_list_next(struct salvage_walk *walk, struct salvage_list *list)
{
    const struct salvage_disk *disk = &walk->disks[list->disk];
    const struct node_shard_list message = { .disk = disk->id, .first = list->from, .end = BACKUP_EXTENT_FIRST, .limit = LIST_NAMES };
    struct node_shard_list_reply reply = { .count = 0 };
    struct enc head = ENC_INIT;
    node_shard_list_encode(&head, &message);
    struct rpc_call call = { .method = RPC_NODE_SHARD_LIST, .head = enc_slice(&head),
                             .deadline_ns = env_now_ns(walk->server->env) + CALL_NS };
    enc_reset(&list->names);
    if (wait_call(disk->channel, walk->server->completions, &call) == ERRC_OK &&
        node_shard_list_reply_decode(enc_slice(&call.reply), &reply) == ERRC_OK && reply.names.len == (size_t)reply.count * NAME_BYTES) {
        page_take(list, reply.names, reply.more);
    } else {
        atomic_fetch_add(&walk->salvage->counts.disks_away, 1);
        list->has_ended = true;
    }
    rpc_call_release(&call);
    enc_free(&head);
}

static enum errc lists_take(struct salvage_walk *walk)
{
    enum errc rc = ERRC_OK;
    for (unsigned disk = 0; disk < walk->disk_count && rc == ERRC_OK; disk++) {
        struct salvage_list list = { .disk = disk };
        while (!list.has_ended && rc == ERRC_OK) {
            salvage_list_next(walk, &list);
            rc = salvage_stopped(walk) ? error_set(walk->e, ERRC_CANCELED, "the server is stopping")
                                       : names_take(walk, disk, list.names.data, (uint32_t)(list.names.len / NAME_BYTES));
        }
        enc_free(&list.names);
    }
    return rc;
}

static int shard_compare(const void *a, const void *b)
{
    const struct salvage_shard *left = a;
    const struct salvage_shard *right = b;
    int order = memcmp(left->extent.bytes, right->extent.bytes, ID_BYTES);
    order = order != 0 ? order : (int)left->index - (int)right->index;
    return order != 0 ? order : (int)left->disk - (int)right->disk;
}

static void shards_sort(struct salvage_walk *walk)
{
    if (walk->shard_count > 0) {
        qsort(walk->shards, walk->shard_count, sizeof(*walk->shards), shard_compare);
    }
}

/* ---- extents ---- */

static void extents_group(struct salvage_walk *walk)
{
    walk->extents = mem_zalloc((walk->shard_count + 1) * sizeof(*walk->extents));
    for (size_t i = 0; i < walk->shard_count; i++) {
        struct salvage_extent *last = walk->extent_count > 0 ? &walk->extents[walk->extent_count - 1] : NULL;
        if (last == NULL || !extent_id_equal(last->extent.id, walk->shards[i].extent)) {
            last = &walk->extents[walk->extent_count++];
            last->extent.id = walk->shards[i].extent;
            last->first = (uint32_t)i;
        }
        walk->has_copies = walk->has_copies || (last->count > 0 && walk->shards[i - 1].index == walk->shards[i].index);
        last->count++;
    }
}

/* Those that a record knows, or that are in the gc queue, go: a rebuild forgets sessions whose earlier writes are recorded. */
static enum errc known_drop(struct salvage_walk *walk, size_t first, size_t count, size_t *kept)
{
    struct enc ids = ENC_INIT;
    META_CALL(call);
    for (size_t i = first; i < first + count; i++) {
        enc_raw(&ids, walk->extents[i].extent.id.bytes, ID_BYTES);
    }
    const struct meta_query query = { .type = META_QRY_EXTENTS_EXIST, .ids = enc_slice(&ids) };
    enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    for (size_t i = 0; rc == ERRC_OK && i < count; i++) {
        bool known = i / 8 >= call.op.exist.bitmap.len || (call.op.exist.bitmap.data[i / 8] >> i % 8 & 1) != 0;
        if (!known) {
            walk->extents[(*kept)++] = walk->extents[first + i];
        }
    }
    enc_free(&ids);
    return rc;
}

static enum errc extents_filter(struct salvage_walk *walk)
{
    size_t kept = 0;
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < walk->extent_count && rc == ERRC_OK; i += EXIST_IDS) {
        rc = known_drop(walk, i, walk->extent_count - i < EXIST_IDS ? walk->extent_count - i : EXIST_IDS, &kept);
    }
    walk->extent_count = kept;
    return rc;
}

static int extent_id_order(const void *id, const void *element)
{
    const struct salvage_extent *found = element;
    return memcmp(id, found->extent.id.bytes, ID_BYTES);
}

/* An extent that has a retired set and no record was deleted. Its remaining shards are about to be freed. */
static enum errc retired_drop(struct salvage_walk *walk)
{
    META_PAGES(pages, .type = META_QRY_RETIRED, .limit = LIST_ROWS_MAX);
    const struct meta_gc_reply *page = &pages.call.op.gc;
    while (meta_pages_next(&walk->server->context, &pages, walk->e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            struct salvage_extent *found =
                bsearch(page->items[i].extent.id.bytes, walk->extents, walk->extent_count, sizeof(*found), extent_id_order);
            if (found != NULL) {
                found->count = 0;
            }
        }
    }
    if (pages.status != ERRC_OK) {
        return pages.status;
    }
    size_t kept = 0;
    for (size_t i = 0; i < walk->extent_count; i++) {
        if (walk->extents[i].count > 0) {
            walk->extents[kept++] = walk->extents[i];
        }
    }
    walk->extent_count = kept;
    return ERRC_OK;
}

static bool header_take(struct salvage_walk *walk, struct salvage_extent *found, const struct node_shard_stat_reply *reply)
{
    static const uint8_t no_upload[16];
    const struct shard_header *header = &reply->header;
    const struct extent_owner *owner = &header->owner;
    found->extent.code = header->code;
    found->extent.transform = header->transform;
    found->extent.logical_bytes = header->logical_bytes;
    found->extent.stored_bytes = header->stored_bytes;
    found->bucket = owner->bucket_id;
    found->session = owner->session;
    found->offset = owner->object_offset;
    found->wall_ms = owner->proposer_wall_ms;
    found->part = memcmp(owner->upload_id, no_upload, sizeof(no_upload)) != 0;
    found->key = arena_copy(&walk->texts, owner->key);
    found->footer = arena_copy(&walk->texts, reply->footer);
    return (owner->key.len == 0 || found->key.data != NULL) && (reply->footer.len == 0 || found->footer.data != NULL);
}

static enum errc shard_ask(struct salvage_walk *walk, struct salvage_extent *found, const struct salvage_shard *shard)
{
    const struct salvage_disk *disk = &walk->disks[shard->disk];
    const struct node_shard_name name = { disk->id, shard->extent, shard->index };
    struct node_shard_stat_reply reply;
    struct enc head = ENC_INIT;
    node_shard_name_encode(&head, &name);
    struct rpc_call call = { .method = RPC_NODE_SHARD_STAT, .head = enc_slice(&head),
                             .deadline_ns = env_now_ns(walk->server->env) + CALL_NS };
    enum errc rc = wait_call(disk->channel, walk->server->completions, &call);
    rc = rc == ERRC_OK ? node_shard_stat_reply_decode(enc_slice(&call.reply), &reply) : rc;
    if (rc == ERRC_OK && !extent_id_equal(reply.header.extent, shard->extent)) {
        rc = ERRC_CORRUPT;
    }
    if (rc == ERRC_OK && !header_take(walk, found, &reply)) {
        rc = error_set(walk->e, ERRC_LIMIT, "the records of the lost objects need too much memory");
    }
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

/* All shards of an extent say the same; one that answers will do. One of which none does stays without a code. */
static enum errc extents_ask(struct salvage_walk *walk)
{
    for (size_t i = 0; i < walk->extent_count; i++) {
        struct salvage_extent *found = &walk->extents[i];
        enum errc rc = ERRC_UNAVAILABLE;
        bool away = false;
        for (uint32_t s = 0; s < found->count && rc != ERRC_OK && rc != ERRC_LIMIT; s++) {
            rc = shard_ask(walk, found, &walk->shards[found->first + s]);
            away = away || (rc != ERRC_CORRUPT && rc != ERRC_NOT_FOUND);
        }
        if (rc == ERRC_LIMIT || salvage_stopped(walk)) {
            return rc == ERRC_LIMIT ? rc : error_set(walk->e, ERRC_CANCELED, "the server is stopping");
        }
        if (rc != ERRC_OK && away) { /* shards that are damaged or gone will not answer later either */
            atomic_fetch_add(&walk->salvage->counts.disks_away, 1); /* as if: nothing is to be discarded */
        }
        atomic_fetch_add(&walk->salvage->counts.shards, found->count);
        atomic_fetch_add(&walk->salvage->counts.extents, 1);
    }
    return ERRC_OK;
}

enum errc salvage_shards(struct salvage_walk *walk)
{
    enum errc rc = salvage_map_take(walk, walk->e);
    if (rc == ERRC_OK) {
        disks_take(walk);
        walk->first_disk_count = walk->map.disk_count;
        walk->unknown_disks = cluster_unknown_disk_count(walk->server, &walk->map);
        atomic_fetch_add(&walk->salvage->counts.disks_away, walk->unknown_disks);
        rc = sessions_take(walk);
    }
    rc = rc == ERRC_OK ? lists_take(walk) : rc;
    if (rc == ERRC_OK) {
        shards_sort(walk);
        extents_group(walk);
        rc = extents_filter(walk);
    }
    if (rc == ERRC_OK) {
        rc = retired_drop(walk);
    }
    return rc == ERRC_OK ? extents_ask(walk) : rc;
}
