#include "features/backup/disk_store.h"

#include "common/base/assert.h"
#include "common/base/backup_extent.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/cluster/placement.h"
#include "common/rpc/rpc_schema.h"

#include <stdlib.h>
#include <sys/param.h>

#define AVOID_NS     UINT64_C(30000000000)
#define STALL_MS_MAX 32000u

STATIC_ASSERT(PIECE_FILE == BACKUP_EXTENT_FILE_KIND, "storage nodes tell the log from a checkpoint");

struct disk_failure {
    struct disk_id disk;
    uint64_t until_ns;
};

static struct disk_store *store_of(struct piece_store *pieces)
{
    return container_of(pieces, struct disk_store, pieces);
}

/* ---- the listing ---- */

static int shard_compare(const void *a, const void *b)
{
    return memcmp(a, b, DISK_SHARD_BYTES);
}

static size_t shards_seek(const struct disk_store *store, struct extent_id id)
{
    size_t low = 0, high = store->shard_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(store->shards[middle].extent.bytes, id.bytes, ID_BYTES) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static size_t copies_seek(const struct disk_store *store, struct piece_name name)
{
    return shards_seek(store, piece_extent_id(name, 0, (struct scheme){ 1, 0 }));
}

/* Takes the copy whose shards begin at `at`, and moves past them. False: they belong to another piece. */
static bool copy_next(const struct disk_store *store, struct piece_name name, size_t *at, struct piece_extent *ret)
{
    if (*at == store->shard_count || piece_name_compare(piece_extent_name(store->shards[*at].extent), name) != 0) {
        return false;
    }
    const struct extent_id id = store->shards[*at].extent;
    *ret = (struct piece_extent){ .id = id, .place.scheme = piece_extent_scheme(id) };
    for (; *at < store->shard_count && extent_id_equal(store->shards[*at].extent, id); ++*at) {
        const struct listed_shard *shard = &store->shards[*at];
        if (shard->index < ret->place.scheme.k + ret->place.scheme.m) {
            ret->place.disks[shard->index] = &store->roster.disks[shard->disk];
        }
    }
    return true;
}

static bool copy_is_readable(const struct piece_extent *copy)
{
    return piece_place_shards(&copy->place) >= copy->place.scheme.k;
}

static bool copy_is_complete(const struct piece_extent *copy)
{
    return piece_place_tolerance(&copy->place).disks == copy->place.scheme.m;
}

struct piece_extent disk_store_best_copy(const struct disk_store *store, struct piece_name name)
{
    struct piece_extent best = { .place.scheme.k = 1 }, copy;
    unsigned best_rank = 0;
    for (size_t at = copies_seek(store, name); copy_next(store, name, &at, &copy);) {
        const unsigned rank = 4 * piece_place_grade(&copy.place) + copy_is_complete(&copy) + copy_is_readable(&copy);
        if (rank > best_rank) {
            best = copy;
            best_rank = rank;
        }
    }
    return best;
}

/* Returns where the next page begins, or zero. That page repeats the last shard, which does no harm. */
static struct extent_id page_take(struct disk_store *store, const struct disk_call *call, struct enc *shards)
{
    struct node_shard_list_reply reply;
    struct listed_shard shard = { .disk = call->tag };
    if (call->rpc.status != ERRC_OK || node_shard_list_reply_decode(enc_slice(&call->rpc.reply), &reply) != ERRC_OK) {
        store->pieces.list.silent_disks++;
        return shard.extent;
    }
    for (size_t at = 0; at + DISK_SHARD_BYTES <= reply.names.len; at += DISK_SHARD_BYTES) {
        memcpy(shard.extent.bytes, reply.names.data + at, ID_BYTES);
        shard.index = reply.names.data[at + ID_BYTES];
        if (extent_id_is_backup(shard.extent)) {
            enc_raw(shards, &shard, sizeof(shard));
        }
    }
    return reply.more ? shard.extent : (struct extent_id){ { 0 } };
}

static void disks_list(struct disk_store *store, unsigned first, unsigned count, struct enc *shards)
{
    struct disk_calls *calls = &store->calls;
    struct extent_id from[DISK_CALLS_MAX];
    for (unsigned i = 0; i < count; i++) {
        from[i] = BACKUP_EXTENT_FIRST;
        store->pieces.list.silent_disks += store->roster.disks[first + i].channel == NULL;
    }
    for (bool has_asked = true; has_asked; disk_calls_clear(calls)) {
        for (unsigned i = 0; i < count; i++) {
            const struct roster_disk *disk = &store->roster.disks[first + i];
            if (disk->channel != NULL && extent_id_is_backup(from[i])) {
                node_shard_list_encode(&disk_calls_add(calls, RPC_NODE_SHARD_LIST, disk, first + i)->head,
                                       &(struct node_shard_list){ .disk = disk->id, .first = from[i], .limit = NODE_FREE_MAX });
            }
        }
        (void)disk_calls_run(calls, NULL);
        for (unsigned i = 0; i < calls->count; i++) {
            from[calls->of[i].tag - first] = page_take(store, &calls->of[i], shards);
        }
        has_asked = calls->count > 0;
    }
}

static void entries_make(struct disk_store *store)
{
    struct enc entries = ENC_INIT;
    for (size_t at = 0; at < store->shard_count; store->pieces.list.count++) {
        struct piece_entry entry = { .name = piece_extent_name(store->shards[at].extent) };
        for (struct piece_extent copy; copy_next(store, entry.name, &at, &copy);) {
            entry.is_readable |= copy_is_readable(&copy);
        }
        enc_raw(&entries, &entry, sizeof(entry));
    }
    store->pieces.list.entries = (void *)entries.data;
}

static enum errc store_list(struct piece_store *pieces, struct error *e)
{
    struct disk_store *store = store_of(pieces);
    struct enc shards = ENC_INIT;
    (void)e; /* disks that fail are counted instead */
    mem_free(store->roster.disks);
    mem_free(store->shards);
    mem_free(pieces->list.entries);
    pieces->list = (struct piece_list){ .count = 0 };
    store->wants_listing = false;
    store->roster = store->config.roster(store->config.data);
    for (unsigned first = 0; first < store->roster.count; first += DISK_CALLS_MAX) {
        disks_list(store, first, MIN(store->roster.count - first, DISK_CALLS_MAX), &shards);
    }
    store->shards = (void *)shards.data;
    store->shard_count = shards.len / sizeof(*store->shards);
    if (store->shard_count > 0) {
        qsort(store->shards, store->shard_count, sizeof(*store->shards), shard_compare);
    }
    entries_make(store);
    return ERRC_OK;
}

/* ---- reading and writing ---- */

static enum errc store_get(struct piece_store *pieces, struct piece_name name, struct enc *ret_box, struct error *e)
{
    struct disk_store *store = store_of(pieces);
    struct error worst = { .code = ERRC_NOT_FOUND, .text = "too few shards of a piece of the backup were found" };
    struct piece_extent copy;
    for (size_t at = copies_seek(store, name); copy_next(store, name, &at, &copy);) {
        struct error why = ERROR_INIT;
        if (!copy_is_readable(&copy)) {
            continue;
        }
        if (piece_extent_read(&store->calls, &copy, ret_box, &why) == ERRC_OK) {
            return ERRC_OK;
        }
        if (worst.code != ERRC_UNAVAILABLE) {
            worst = why;
        }
    }
    return error_set(e, worst.code, "%s", worst.text);
}

/* A full disk still accepts the log, until it has refused a piece. */
static struct map_roster roster_for_writing(struct disk_store *store, enum piece_kind kind)
{
    const struct map_roster roster = store->config.roster(store->config.data);
    for (struct roster_disk *disk = roster.disks; disk < roster.disks + roster.count; disk++) {
        const struct disk_failure *failure = id_table_find(&store->failures, disk->id.bytes);
        if (failure != NULL && env_now_ns(store->pieces.env) < failure->until_ns) {
            disk->standing = MIN(disk->standing, ROSTER_DOUBTFUL);
        } else if (disk->standing == ROSTER_FULL && kind != PIECE_FILE) {
            disk->standing = ROSTER_DOUBTFUL;
        }
    }
    return roster;
}

/* A piece always gets the same disks from the same roster, so rewriting it yields the grade that was foreseen. */
static struct piece_place place_of(const struct map_roster *roster, struct piece_name name)
{
    return piece_place_choose(roster, placement_hash(piece_extent_id(name, 0, (struct scheme){ 1, 0 })));
}

unsigned disk_store_grade(struct disk_store *store, struct piece_name name)
{
    const struct map_roster roster = roster_for_writing(store, name.kind);
    const struct piece_place place = place_of(&roster, name);
    const unsigned grade = piece_place_grade(&place);
    mem_free(roster.disks);
    return grade;
}

static enum errc placement_refusal(const struct map_roster *roster, struct error *e)
{
    if (piece_place_among(roster, ROSTER_FULL, 0).scheme.k > 0) {
        return error_set(e, ERRC_NO_SPACE, "the disks are full");
    }
    return error_set(e, ERRC_UNAVAILABLE, "too few disks are online");
}

enum errc disk_store_check_room(struct disk_store *store, enum piece_kind kind, struct error *e)
{
    const struct map_roster roster = roster_for_writing(store, kind);
    const enum errc rc = piece_place_choose(&roster, 0).scheme.k > 0 ? ERRC_OK : placement_refusal(&roster, e);
    mem_free(roster.disks);
    return rc;
}

/* Never that of a listed copy, which a failed write would free. */
static struct extent_id unused_id(const struct disk_store *store, struct piece_name name, struct scheme scheme)
{
    for (;;) {
        uint16_t copy = 0;
        env_random(store->pieces.env, &copy, sizeof(copy));
        const struct extent_id id = piece_extent_id(name, copy, scheme);
        const size_t at = shards_seek(store, id);
        if (at == store->shard_count || !extent_id_equal(store->shards[at].extent, id)) {
            return id;
        }
    }
}

static enum errc copy_write(struct disk_store *store, const struct map_roster *roster, struct piece_name name, struct slice box,
                            struct error *e)
{
    struct piece_extent copy = { .place = place_of(roster, name) };
    if (copy.place.scheme.k == 0) {
        return placement_refusal(roster, e);
    }
    const struct piece_place ideal = piece_place_among(roster, ROSTER_OFFLINE, 0);
    uint32_t failed = 0;
    copy.id = unused_id(store, name, copy.place.scheme);
    const enum errc rc = piece_extent_write(&store->calls, store->pieces.cluster, &copy, box, &failed, e);
    for (; failed != 0; failed &= failed - 1) {
        struct disk_failure *failure = id_table_put(&store->failures, copy.place.disks[__builtin_ctz(failed)]->id.bytes, sizeof(*failure));
        failure->until_ns = env_now_ns(store->pieces.env) + AVOID_NS;
    }
    store->wants_listing |= rc != ERRC_OK || piece_place_grade(&copy.place) < piece_place_grade(&ideal);
    return rc;
}

static enum errc store_put(struct piece_store *pieces, struct piece_name name, struct slice box, struct error *e)
{
    struct disk_store *store = store_of(pieces);
    const struct map_roster roster = roster_for_writing(store, name.kind);
    const enum errc rc = copy_write(store, &roster, name, box, e);
    mem_free(roster.disks);
    store->written_bytes += rc == ERRC_OK ? box.len : 0;
    /* One hung disk is given up quickly. If all are slow, a longer wait is the only way forward. */
    store->calls.stall_ms = rc == ERRC_TIMEOUT ? MIN(2 * store->calls.stall_ms, STALL_MS_MAX) : store->config.stall_ms;
    return rc;
}

/* ---- freeing ---- */

/* `names` has those of each disk of the roster, and is emptied. */
static bool names_free(struct disk_store *store, struct enc *names)
{
    struct disk_calls *calls = &store->calls;
    bool is_confirmed = true;
    for (bool has_asked = true; has_asked; disk_calls_clear(calls)) {
        for (unsigned i = 0; i < store->roster.count && calls->count < DISK_CALLS_MAX; i++) {
            const size_t bytes = MIN(names[i].len, (size_t)NODE_FREE_MAX * DISK_SHARD_BYTES);
            if (bytes > 0) {
                names[i].len -= bytes;
                const struct node_shard_free message = { store->roster.disks[i].id, (uint32_t)(bytes / DISK_SHARD_BYTES),
                                                         slice_of(names[i].data + names[i].len, bytes) };
                node_shard_free_encode(&disk_calls_add(calls, RPC_NODE_SHARD_FREE, &store->roster.disks[i], i)->head, &message);
            }
        }
        is_confirmed &= disk_calls_run(calls, NULL) == ERRC_OK;
        for (unsigned i = 0; i < calls->count; i++) {
            if (calls->of[i].rpc.status != ERRC_OK) {
                enc_reset(&names[calls->of[i].tag]);
            }
        }
        has_asked = calls->count > 0;
    }
    return is_confirmed;
}

bool disk_store_sweep(struct disk_store *store, const bool *is_needed)
{
    struct enc *names = mem_zalloc((store->roster.count + 1) * sizeof(*names));
    size_t at = 0;
    for (size_t i = 0; i < store->pieces.list.count; i++) {
        const struct piece_name name = store->pieces.list.entries[i].name;
        const struct piece_extent best = disk_store_best_copy(store, name);
        for (struct piece_extent copy; copy_next(store, name, &at, &copy);) {
            const bool is_surplus = !is_needed[i] || (copy_is_complete(&best) && !extent_id_equal(copy.id, best.id));
            for (unsigned shard = 0; is_surplus && shard < CODE_SHARDS_MAX; shard++) {
                if (copy.place.disks[shard] != NULL) {
                    struct enc *of_disk = &names[copy.place.disks[shard] - store->roster.disks];
                    enc_raw(of_disk, copy.id.bytes, ID_BYTES);
                    enc_u8(of_disk, (uint8_t)shard);
                }
            }
        }
    }
    const bool is_confirmed = names_free(store, names);
    for (unsigned i = 0; i < store->roster.count; i++) {
        enc_free(&names[i]);
    }
    mem_free(names);
    return is_confirmed;
}

void disk_store_drop_damaged(struct disk_store *store, struct node_shard_name shard)
{
    struct disk_calls *calls = &store->calls;
    uint8_t name[DISK_SHARD_BYTES] = { [ID_BYTES] = shard.index };
    memcpy(name, shard.extent.bytes, ID_BYTES);
    for (unsigned i = 0; i < store->roster.count && extent_id_is_backup(shard.extent); i++) {
        const struct roster_disk *disk = &store->roster.disks[i];
        if (disk->channel == NULL || !disk_id_equal(disk->id, shard.disk)) {
            continue;
        }
        node_shard_name_encode(&disk_calls_add(calls, RPC_NODE_SHARD_VERIFY, disk, i)->head, &shard);
        const bool is_damaged = disk_calls_run(calls, NULL) == ERRC_CORRUPT;
        disk_calls_clear(calls);
        if (is_damaged) {
            node_shard_free_encode(&disk_calls_add(calls, RPC_NODE_SHARD_FREE, disk, i)->head,
                                   &(struct node_shard_free){ disk->id, 1, slice_of(name, sizeof(name)) });
            (void)disk_calls_run(calls, NULL); /* the next scrub reports it again */
            disk_calls_clear(calls);
        }
    }
}

struct disk_store *disk_store_create(const struct disk_store_config *config)
{
    static const struct piece_store_vt vt = { store_put, store_get, store_list };
    struct disk_store *store = mem_zalloc(sizeof(*store));
    piece_store_init(&store->pieces, &vt, config->completions->env, config->credentials);
    store->config = *config;
    store->calls.completions = config->completions;
    store->calls.stall_ms = config->stall_ms;
    return store;
}

void disk_store_destroy(struct disk_store *store)
{
    if (store == NULL) {
        return;
    }
    piece_store_done(&store->pieces);
    id_table_free(&store->failures);
    mem_free(store->roster.disks);
    mem_free(store->shards);
    mem_free(store);
}
