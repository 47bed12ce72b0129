#include "features/migration/copy/import_room.h"

#include "common/base/disk_space.h"
#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "features/migration/copy/key_work.h"
#include "features/remote/http/backoff.h"
#include "features/remote/pool/local_source.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/request/disk_room.h"

#include <string.h>
#include <sys/param.h>

#define MEASUREMENT_NS UINT64_C(100000000) /* for which one is used */
#define PAUSE_NS       UINT64_C(10000000)
#define PAUSES_MAX     200                   /* in one step, after which the job shows that it waits */
#define PATIENCE_NS    UINT64_C(60000000000) /* after a crash, unfinished shards hold the room until they are swept */
#define VERSION_BYTES  2048                  /* of metadata */
#define CLAIMED_PART   4                     /* of the room, at most, for several keys at once: what a crash leaves must not take it all */

struct disk_space {
    char pool[DIR_POOL_NAME_BYTES];  /* equal for disks that share their free space */
    uint64_t free_bytes, kept_bytes; /* of its file system */
    uint64_t dead_bytes;
};

/* The cluster map's figures are seconds old, and do not tell which disks share a file system. */
static size_t spaces_measure(const struct copy_lane *lane, unsigned kept_percent, struct disk_space **ret_spaces)
{
    struct env *env = copy_lane_env(lane);
    const struct copier_config *config = &lane->copier->config;
    unsigned disk_count = 0;
    struct cluster_map_disk *disks = cluster_map_disks_copy(config->store->map, &disk_count);
    size_t count = 0;
    *ret_spaces = mem_alloc(((size_t)disk_count + 1) * sizeof(**ret_spaces));
    for (const struct cluster_map_disk *disk = disks; disk < disks + disk_count; disk++) {
        struct env_space space;
        struct dir_limit_view view;
        if (disk->map_state == META_DISK_IN && (disk->state == DISK_ONLINE || disk->state == DISK_FULL) &&
            medium_fits(lane->bucket.record.class_medium, disk->medium) && env->vt->space(env, disk->path, &space, NULL) == ERRC_OK &&
            dir_limit_view(disk->path, &view)) {
            struct disk_space *found = &(*ret_spaces)[count++];
            *found = (struct disk_space){ .free_bytes = space.free_bytes,
                                          .kept_bytes = space.total_bytes / 100 * kept_percent,
                                          .dead_bytes = config->dead_bytes(config->process, disk->id) };
            memcpy(found->pool, view.pool.space, sizeof(found->pool));
        }
    }
    mem_free(disks);
    return count;
}

/* In bytes of the bucket's objects. */
static uint64_t room_measure(const struct copy_lane *lane, unsigned kept_percent)
{
    struct disk_space *spaces = NULL;
    const size_t count = spaces_measure(lane, kept_percent, &spaces);
    uint64_t *rooms = mem_alloc((count + 1) * sizeof(*rooms));
    for (size_t i = 0; i < count; i++) {
        uint64_t sharer_count = 1, available_bytes = spaces[i].free_bytes + spaces[i].dead_bytes;
        for (size_t j = 0; j < count; j++) {
            if (j != i && strcmp(spaces[j].pool, spaces[i].pool) == 0) {
                sharer_count++;
                available_bytes += spaces[j].dead_bytes;
            }
        }
        rooms[i] = (available_bytes - MIN(available_bytes, spaces[i].kept_bytes)) / sharer_count;
    }
    const uint64_t bytes = disk_room_of_scheme(rooms, count, lane->bucket.record.class_k, lane->bucket.record.class_m);
    mem_free(rooms);
    mem_free(spaces);
    return bytes;
}

/* A small object is stored as whole copies, each of which takes k times as much of a disk as a shard would. */
static uint64_t needed_bytes(const struct copy_lane *lane, const struct key_match *match)
{
    uint64_t bytes = 0;
    for (const struct version_match *version = match->versions; version < match->versions + match->history.count; version++) {
        if (!version_match_is_copied(version) && !version_match_is_superseded(version)) {
            const uint64_t size = version->entry->size + VERSION_BYTES;
            bytes += version->entry->size <= CELL_BYTES_MAX ? size * lane->bucket.record.class_k : size;
        }
    }
    return bytes;
}

/* What is claimed counts in full until it is released, even if a part of it is written. Returns how many keys hold claims. */
static unsigned claim_try(const struct copy_lane *lane, struct room_claim *claim)
{
    struct room_ledger *ledger = &lane->copier->room;
    const uint64_t now_ns = env_now_ns(copy_lane_env(lane));
    (void)pthread_mutex_lock(&ledger->lock);
    if (claim->bytes > ledger->left_bytes || now_ns >= ledger->until_ns || ledger->frees != claim->frees) {
        const uint64_t room_bytes = room_measure(lane, claim->frees ? IMPORT_ROOM_FREEING_PERCENT : DISK_LOW_PERCENT);
        ledger->left_bytes = room_bytes - MIN(room_bytes, ledger->claimed_bytes);
        ledger->until_ns = now_ns + MEASUREMENT_NS;
        ledger->frees = claim->frees;
    }
    const uint64_t share_bytes = (ledger->left_bytes + ledger->claimed_bytes) / CLAIMED_PART;
    const bool must_wait =
        claim->frees && claim->bytes > 0 && ledger->holder_count > 0 && ledger->claimed_bytes + claim->bytes > share_bytes;
    claim->is_held = claim->bytes <= ledger->left_bytes && !must_wait;
    if (claim->is_held) {
        ledger->left_bytes -= claim->bytes;
        ledger->claimed_bytes += claim->bytes;
        ledger->holder_count++;
    }
    const unsigned holder_count = ledger->holder_count;
    (void)pthread_mutex_unlock(&ledger->lock);
    return holder_count;
}

enum errc import_room_claim(struct copy_lane *lane, void *data)
{
    struct room_claim *claim = data;
    struct env *env = copy_lane_env(lane);
    if (claim->frees && key_free_check(lane) != ERRC_OK) {
        return lane->error.code; /* or the copies would take the room that is lent for freeing */
    }
    claim->bytes = needed_bytes(lane, claim->match);
    unsigned holder_count = claim_try(lane, claim), pauses = 0;
    while (!claim->is_held && holder_count > 0 && pauses++ < PAUSES_MAX &&
           backoff_sleep(env, env_now_ns(env) + PAUSE_NS, lane->stops, lane->stops)) {
        holder_count = claim_try(lane, claim);
    }
    if (claim->is_held) {
        return ERRC_OK;
    }
    if (!claim->frees) {
        return lane_error(lane, ERRC_NO_SPACE,
                          "the import leaves the last %u%% of each disk to clients: add disks, or free MinIO's files with "
                          "'cairn migrate reclaim " LOCAL_SOURCE_REMOTE "'",
                          DISK_LOW_PERCENT);
    }
    if (pauses > 0 || claim->alone_since_ns == 0) {
        claim->alone_since_ns = env_now_ns(env);
    }
    if (env_now_ns(env) - claim->alone_since_ns >= PATIENCE_NS) {
        return ERRC_OK;
    }
    return lane_error(lane, ERRC_NO_SPACE, "a key needs more room than has been freed");
}

void import_room_release(struct copy_lane *lane, struct room_claim *claim)
{
    struct room_ledger *ledger = &lane->copier->room;
    if (claim->is_held) {
        (void)pthread_mutex_lock(&ledger->lock);
        ledger->claimed_bytes -= claim->bytes;
        ledger->holder_count--;
        (void)pthread_mutex_unlock(&ledger->lock);
        claim->is_held = false;
    }
}
