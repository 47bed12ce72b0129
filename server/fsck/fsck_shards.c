/*
 * The second phase of fsck: the extent table page by page, in order of ids, and beside it the list of every disk over the
 * same range of ids. The last page has no upper bound: shards behind the last record are seen too.
 * A page grows with the number of disks, so that the calls for each extent do not.
 */
#include "common/base/backup_extent.h"
#include "server/cluster/safety/stripe_judge.h"
#include "server/fsck/fsck_parts.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/restore_state.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#include <stdio.h>
#include <stdlib.h>

#define PAGE_ROWS 1000
#define PAGE_EXTENTS_PER_DISK 16
#define LIST_NAMES 10000
#define LIST_TRIES 5 /* a second between: a node that was just started is connected to by then */
#define NAME_BYTES (ID_BYTES + 1)

/* A shard that a record places on a disk. */
struct expected {
    uint32_t extent; /* in the page */
    uint32_t next;   /* of the same disk: its index plus one, or 0 */
    uint8_t index;
};

struct page {
    struct extent *extents;
    uint32_t count;
    struct extent_id first, end; /* ids in [first, end); an end of zero is no bound */
    uint32_t *found;             /* for each extent, the shards that are at their place, as bits */
    struct enc expected;
    uint32_t *first_expected; /* for each disk, like `next` */
};

/* ---- the map ---- */

enum errc fsck_map_get(struct fsck_walk *walk, struct fsck_map *ret_map)
{
    ret_map->call = (struct meta_call){ .op.client = NULL };
    const enum errc rc = meta_call_map(&walk->server->context, &ret_map->call, walk->e);
    if (rc != ERRC_OK) {
        fsck_map_free(ret_map);
    }
    ret_map->reply = ret_map->call.op.cluster;
    return rc;
}

void fsck_map_free(struct fsck_map *map)
{
    meta_call_end(&map->call);
}

const struct meta_group *fsck_group(const struct meta_cluster_reply *map, uint32_t id)
{
    uint32_t low = 0;
    for (uint32_t high = map->group_count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (map->groups[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < map->group_count && map->groups[low].id == id ? &map->groups[low] : NULL;
}

/* Where the record says that the shard is, or would be if it were not missing; NULL: nowhere. */
static const struct disk_id *shard_place(const struct meta_cluster_reply *map, const struct extent *extent, unsigned index)
{
    const struct meta_group *group = fsck_group(map, extent->group);
    if (group == NULL || index >= (unsigned)extent->code.k + extent->code.m ||
        extent->position[index] >= group->disk_count) {
        return NULL;
    }
    return &group->disks[extent->position[index]];
}

bool fsck_expects(const struct meta_cluster_reply *map, const struct extent *extent, unsigned index, struct disk_id disk)
{
    const struct disk_id *place = shard_place(map, extent, index);
    return place != NULL && disk_id_equal(*place, disk) && (extent->missing >> index & 1) == 0 &&
           !strength_awaits_sweep(map, extent, index);
}

/* ---- what there is to compare with ---- */

static bool is_up(void *server, struct disk_id disk)
{
    return strength_disk_up(server, disk);
}

static void disks_take(struct fsck_walk *walk)
{
    const struct meta_cluster_reply *map = &walk->map.reply;
    walk->disks = mem_zalloc((map->disk_count + 1) * sizeof(*walk->disks));
    walk->disk_numbers = mem_zalloc((map->disk_count + 1) * sizeof(*walk->disk_numbers));
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state == META_DISK_REMOVED) {
            continue;
        }
        walk->disk_numbers[i] = walk->disk_count;
        struct fsck_disk *disk = &walk->disks[walk->disk_count++];
        disk->id = map->disks[i].id;
        id_hex(disk->id.bytes, disk->name);
        disk->up = strength_disk_up(walk->server, disk->id) &&
                   cluster_map_channel(walk->server->map, disk->id, &disk->channel) == ERRC_OK && disk->channel != NULL;
        if (!disk->up) {
            fsck_found(walk->fsck, "disk_unreachable", disk->name);
        }
    }
}

static void closed_add(struct fsck_walk *walk, uint64_t session)
{
    if (walk->closed_count == walk->closed_capacity) {
        walk->closed_capacity = walk->closed_capacity > 0 ? 2 * walk->closed_capacity : 64;
        walk->closed_sessions = mem_realloc(walk->closed_sessions, walk->closed_capacity * sizeof(*walk->closed_sessions));
    }
    walk->closed_sessions[walk->closed_count++] = session;
}

static enum errc sessions_take(struct fsck_walk *walk)
{
    META_PAGES(pages, .type = META_QRY_SESSIONS, .limit = PAGE_ROWS);
    const struct meta_sessions_reply *page = &pages.call.op.sessions;
    unsigned capacity = 0;
    while (meta_pages_next(&walk->server->context, &pages, walk->e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            walk->session_max = page->sessions[i].id;
            if (!page->sessions[i].open) {
                closed_add(walk, page->sessions[i].id);
                continue;
            }
            if (walk->open_count == capacity) {
                capacity = capacity == 0 ? 64 : capacity * 2;
                walk->open_sessions = mem_realloc(walk->open_sessions, capacity * sizeof(*walk->open_sessions));
            }
            walk->open_sessions[walk->open_count++] = page->sessions[i].id;
        }
    }
    return pages.status;
}

static int session_compare(const void *a, const void *b)
{
    const uint64_t *left = a;
    const uint64_t *right = b;
    return *left < *right ? -1 : *left > *right;
}

/* May a session that is open own it? One that was opened since the walk began counts too. */
static bool may_be_open(const struct fsck_walk *walk, const uint8_t *id)
{
    const uint64_t session = load_be64(id);
    return session > walk->session_max ||
           (walk->open_count > 0 && bsearch(&session, walk->open_sessions, walk->open_count, sizeof(session), session_compare) != NULL);
}

/* Neither open nor closed: a rebuild has left it out. */
static bool is_forgotten(const struct fsck_walk *walk, const uint8_t *id)
{
    uint64_t session = load_be64(id);
    return walk->closed_count == 0 || bsearch(&session, walk->closed_sessions, walk->closed_count, sizeof(session),
                                              session_compare) == NULL;
}

static enum errc doubt(struct fsck_walk *walk, enum fsck_doubt_kind kind, unsigned disk, const uint8_t *extent, unsigned index)
{
    struct fsck_doubt *added = &walk->doubts[walk->doubt_count++];
    *added = (struct fsck_doubt){ .kind = (uint8_t)kind, .index = (uint8_t)index, .disk = (uint16_t)disk };
    memcpy(added->extent.bytes, extent, ID_BYTES);
    return walk->doubt_count == FSCK_DOUBTS_MAX ? fsck_recheck(walk) : ERRC_OK;
}

/* ---- one page, one disk ---- */

static int64_t page_find(const struct page *page, const uint8_t *id)
{
    uint32_t low = 0;
    for (uint32_t high = page->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (memcmp(page->extents[middle].id.bytes, id, ID_BYTES) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < page->count && memcmp(page->extents[low].id.bytes, id, ID_BYTES) == 0 ? (int64_t)low : -1;
}

/* Names without a record: in the gc queue, of a session that is open, or doubtful. */
static enum errc unknown_names(struct fsck_walk *walk, unsigned disk, const uint8_t *names, uint32_t count)
{
    META_CALL(call);
    struct enc ids = ENC_INIT;
    for (uint32_t i = 0; i < count; i++) {
        enc_raw(&ids, names + (size_t)i * NAME_BYTES, ID_BYTES);
    }
    const struct meta_query query = { .type = META_QRY_EXTENTS_EXIST, .ids = enc_slice(&ids) };
    enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    for (uint32_t i = 0; rc == ERRC_OK && i < count && i / 8 < call.op.exist.bitmap.len; i++) {
        const uint8_t *name = names + (size_t)i * NAME_BYTES;
        if ((call.op.exist.bitmap.data[i / 8] >> i % 8 & 1) != 0) {
            atomic_fetch_add(&walk->fsck->gc_shards, 1); /* or it was written since the page was read */
        } else if (may_be_open(walk, name) || (walk->keeps_forgotten && is_forgotten(walk, name))) {
            atomic_fetch_add(&walk->fsck->open_session_shards, 1);
        } else {
            rc = doubt(walk, is_forgotten(walk, name) ? DOUBT_FORGOTTEN : DOUBT_ORPHAN, disk, name, name[ID_BYTES]);
        }
    }
    enc_free(&ids);
    return rc;
}

/* A shard that is at its place and marked missing is fine: repair has written it, and has yet to publish it. */
static enum errc known_name_take(struct fsck_walk *walk, struct page *page, unsigned disk, uint32_t at, unsigned index)
{
    const struct disk_id *place = shard_place(&walk->map.reply, &page->extents[at], index);
    if (place == NULL || !disk_id_equal(*place, walk->disks[disk].id)) {
        return doubt(walk, DOUBT_STRAY, disk, page->extents[at].id.bytes, index);
    }
    page->found[at] |= UINT32_C(1) << index;
    return ERRC_OK;
}

static enum errc names_take(struct fsck_walk *walk, struct page *page, unsigned disk, const uint8_t *names, uint32_t count)
{
    uint8_t unknown[PAGE_ROWS * NAME_BYTES];
    uint32_t unknown_count = 0;
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < count; i++) {
        const uint8_t *name = names + (size_t)i * NAME_BYTES;
        int64_t at = page_find(page, name);
        if (at >= 0 && name[ID_BYTES] < CODE_SHARDS_MAX) {
            rc = known_name_take(walk, page, disk, (uint32_t)at, name[ID_BYTES]);
            continue;
        }
        memcpy(unknown + (size_t)unknown_count++ * NAME_BYTES, name, NAME_BYTES);
        if (unknown_count == PAGE_ROWS) {
            rc = unknown_names(walk, disk, unknown, unknown_count);
            unknown_count = 0;
        }
    }
    return rc == ERRC_OK && unknown_count > 0 ? unknown_names(walk, disk, unknown, unknown_count) : rc;
}

static struct extent_id id_after(struct extent_id id)
{
    for (unsigned i = ID_BYTES; i-- > 0 && ++id.bytes[i] == 0;) {
    }
    return id;
}

/* One answer of the disk; *ret_more: another one is to be asked for, from *from on. UNAVAILABLE: the disk does not answer. */
static enum errc list_once(struct fsck_walk *walk, struct page *page, unsigned disk, struct extent_id *from, bool *ret_more)
{
    const struct extent_id end = extent_id_is_zero(page->end) ? BACKUP_EXTENT_FIRST : page->end;
    struct node_shard_list message = { .disk = walk->disks[disk].id, .first = *from, .end = end, .limit = LIST_NAMES };
    struct node_shard_list_reply reply;
    struct enc head = ENC_INIT;
    node_shard_list_encode(&head, &message);
    struct rpc_call call = { .method = RPC_NODE_SHARD_LIST, .head = enc_slice(&head),
                             .deadline_ns = env_now_ns(walk->server->env) + FSCK_CALL_NS };
    enum errc rc = wait_call(walk->disks[disk].channel, walk->server->completions, &call);
    rc = rc == ERRC_OK ? node_shard_list_reply_decode(enc_slice(&call.reply), &reply) : rc;
    *ret_more = false;
    if (rc != ERRC_OK || reply.names.len != (size_t)reply.count * NAME_BYTES) {
        rc = ERRC_UNAVAILABLE;
    } else if (reply.count > 0) {
        uint32_t count = reply.count;
        const uint8_t *last = reply.names.data + (size_t)(count - 1) * NAME_BYTES;
        *ret_more = reply.more;
        memcpy(from->bytes, last, ID_BYTES);
        *from = id_after(*from);
        while (reply.more && count > 1 && memcmp(last, reply.names.data + (size_t)(count - 1) * NAME_BYTES, ID_BYTES) == 0) {
            count--; /* shards of the last extent may go on behind it: it is left to the next answer */
            memcpy(from->bytes, last, ID_BYTES);
        }
        atomic_fetch_add(&walk->fsck->shards, count);
        rc = names_take(walk, page, disk, reply.names.data, count);
    }
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

static enum errc absent_find(struct fsck_walk *walk, const struct page *page, unsigned disk)
{
    const struct expected *all = (const void *)page->expected.data;
    enum errc rc = ERRC_OK;
    for (uint32_t at = page->first_expected[disk]; rc == ERRC_OK && at != 0; at = all[at - 1].next) {
        const struct expected *shard = &all[at - 1];
        if ((page->found[shard->extent] >> shard->index & 1) == 0) {
            rc = doubt(walk, DOUBT_ABSENT, disk, page->extents[shard->extent].id.bytes, shard->index);
        }
    }
    return rc;
}

static enum errc disk_compare(struct fsck_walk *walk, struct page *page, unsigned disk)
{
    struct extent_id from = page->first;
    enum errc rc = ERRC_OK;
    unsigned tries = 0;
    for (bool more = true; more && rc == ERRC_OK && !fsck_stopped(walk->fsck);) {
        rc = list_once(walk, page, disk, &from, &more);
        if (rc == ERRC_UNAVAILABLE && walk->e->code == ERRC_OK && ++tries < LIST_TRIES) { /* the disk, not metadata */
            fsck_pause(walk->fsck, 1);
            rc = ERRC_OK;
            more = true;
        }
    }
    if (rc == ERRC_UNAVAILABLE && walk->e->code == ERRC_OK) {
        fsck_disk_silent(walk, disk);
        return ERRC_OK;
    }
    return rc == ERRC_OK ? absent_find(walk, page, disk) : rc;
}

/* A long run meets the extents of groups that were added after it began. */
static bool group_is_new(struct fsck_walk *walk, uint32_t id)
{
    META_CALL(call);
    return meta_call_map(&walk->server->context, &call, &(struct error)ERROR_INIT) == ERRC_OK && fsck_group(&call.op.cluster, id) != NULL;
}

static void placement_check(struct fsck_walk *walk, const struct extent *extent)
{
    const struct meta_group *group = fsck_group(&walk->map.reply, extent->group);
    if (group == NULL && group_is_new(walk, extent->group)) {
        return;
    }
    char id[ID_HEX_BYTES];
    id_hex(extent->id.bytes, id);
    char text[96];
    struct stripe_judge stripes = { .map = walk->server->map };
    if (group == NULL) {
        (void)snprintf(text, sizeof(text), "extent %s: placement group %u is not in the map", id, extent->group);
        fsck_found(walk->fsck, "extent_nowhere", text);
    } else if (stripe_judge_placement(&stripes, &walk->judge, group, extent) == PLACEMENT_CROWDED) {
        (void)snprintf(text, sizeof(text), "extent %s: more than %u shards in one failure domain", id, extent->code.m);
        fsck_found(walk->fsck, "placement_crowded", text);
    }
}

static void expected_add(const struct fsck_walk *walk, struct page *page, uint32_t at)
{
    const struct meta_cluster_reply *map = &walk->map.reply;
    const struct extent *extent = &page->extents[at];
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        const struct disk_id *place = shard_place(map, extent, i);
        const struct meta_disk *disk = place != NULL ? meta_cluster_disk(map, *place) : NULL;
        if (disk != NULL && disk->state != META_DISK_REMOVED && fsck_expects(map, extent, i, *place)) {
            uint32_t *first = &page->first_expected[walk->disk_numbers[disk - map->disks]];
            const struct expected shard = { .extent = at, .next = *first, .index = (uint8_t)i };
            enc_raw(&page->expected, &shard, sizeof(shard));
            *first = (uint32_t)(page->expected.len / sizeof(shard));
        }
    }
}

static enum errc page_compare(struct fsck_walk *walk, struct page *page)
{
    enum errc rc = ERRC_OK;
    enc_reset(&page->expected);
    memset(page->first_expected, 0, walk->disk_count * sizeof(*page->first_expected));
    memset(page->found, 0, page->count * sizeof(*page->found));
    for (uint32_t i = 0; i < page->count; i++) {
        expected_add(walk, page, page->count - 1 - i); /* backwards, so that each disk's list ascends */
        placement_check(walk, &page->extents[i]);
        fsck_lost_look(walk, &page->extents[i]);
    }
    for (unsigned d = 0; rc == ERRC_OK && d < walk->disk_count; d++) {
        rc = walk->disks[d].up ? disk_compare(walk, page, d) : ERRC_OK;
    }
    return rc;
}

/* Reads the next records, until there are more than `least`. */
static enum errc page_read(struct fsck_walk *walk, struct meta_pages *rows, uint32_t least, struct page *page)
{
    const struct meta_repair_reply *reply = &rows->call.op.repair;
    page->count = 0;
    while (page->count <= least && meta_pages_next(&walk->server->context, rows, walk->e)) {
        if (reply->count > PAGE_ROWS) {
            return error_set(walk->e, ERRC_CORRUPT, "the metadata returned more extents than were requested");
        }
        for (uint32_t i = 0; i < reply->count; i++) {
            page->extents[page->count++] = reply->extents[i];
        }
    }
    page->first = page->end;
    page->end = rows->is_last ? (struct extent_id){ { 0 } } : id_after(rows->query.extent);
    return rows->status;
}

static enum errc pages_walk(struct fsck_walk *walk)
{
    const uint32_t least = walk->disk_count * PAGE_EXTENTS_PER_DISK;
    struct page page = { .extents = mem_alloc((least + PAGE_ROWS) * sizeof(*page.extents)),
                         .found = mem_alloc((least + PAGE_ROWS) * sizeof(*page.found)),
                         .first_expected = mem_alloc((walk->disk_count + 1) * sizeof(*page.first_expected)) };
    META_PAGES(rows, .type = META_QRY_EXTENT_ROWS, .limit = PAGE_ROWS);
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && !rows.is_last) {
        rc = page_read(walk, &rows, least, &page);
        if (rc == ERRC_OK) {
            rc = page_compare(walk, &page);
        }
        if (rc == ERRC_OK && fsck_stopped(walk->fsck)) {
            rc = error_set(walk->e, ERRC_CANCELED, "the server is stopping");
        }
        atomic_fetch_add(&walk->fsck->done, page.count);
    }
    enc_free(&page.expected);
    mem_free(page.first_expected);
    mem_free(page.found);
    mem_free(page.extents);
    return rc;
}

enum errc fsck_shards(struct fsck *fsck, struct error *e)
{
    struct fsck_walk *walk = mem_zalloc(sizeof(*walk));
    *walk = (struct fsck_walk){ .fsck = fsck, .server = fsck->server, .e = e };
    (void)pthread_mutex_lock(&fsck->lock);
    atomic_store(&fsck->total, (uint64_t)json_integer_value(json_object_get(fsck->checked, "extents")));
    (void)pthread_mutex_unlock(&fsck->lock);
    enum restore_state restore = RESTORE_FINISHED;
    enum errc rc = restore_state_get(walk->server, &restore, e);
    bool has_leftovers = false;
    if (rc == ERRC_OK) {
        rc = restore_leftovers_get(walk->server, &has_leftovers, e);
    }
    walk->keeps_forgotten = restore != RESTORE_AWAITS_OPERATOR && (has_leftovers || restore != RESTORE_FINISHED);
    if (rc == ERRC_OK) {
        rc = sessions_take(walk);
    }
    rc = rc == ERRC_OK ? fsck_map_get(walk, &walk->map) : rc;
    if (rc == ERRC_OK) {
        walk->doubts = mem_zalloc(FSCK_DOUBTS_MAX * sizeof(*walk->doubts));
        placement_judge_init(&walk->judge, &walk->map.reply, is_up, walk->server);
        disks_take(walk);
        fsck_lost_begin(walk);
        rc = pages_walk(walk);
        rc = rc == ERRC_OK ? fsck_recheck(walk) : rc;
        rc = rc == ERRC_OK ? fsck_objects(walk) : rc;
        if (rc == ERRC_OK) {
            rc = fsck_tiers(walk);
        }
        placement_judge_done(&walk->judge);
        fsck_map_free(&walk->map);
    }
    mem_free(walk->doubts);
    fsck_lost_free(walk);
    mem_free(walk->disks);
    mem_free(walk->disk_numbers);
    mem_free(walk->closed_sessions);
    mem_free(walk->open_sessions);
    mem_free(walk);
    return rc;
}
