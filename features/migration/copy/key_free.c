/* Frees the originals of a key that has been copied from MinIO's drives, if every version is as safe here as it was there. */
#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/cluster/rewrite_rule.h"
#include "common/rpc/rpc_schema.h"
#include "features/migration/copy/key_work.h"
#include "features/migration/copy/version_check.h"
#include "features/migration/copy/version_compare.h"
#include "features/remote/pool/local_source.h"
#include "gateway/data/cluster_map_disks.h"
#include "gateway/data/shard_call.h"

#include <limits.h>
#include <sys/param.h>

#define KEPT         "MinIO's files were kept because "
#define LACKS_SHARDS KEPT "its copy lacks shards: let repair finish (see 'cairn fsck') and repeat the command"

struct key_freeing {
    struct key_work *work;
    unsigned parity; /* the least of the copies */
    bool has_copy;   /* not every version was deleted or overwritten here */
};

struct shard_proof {
    struct copy_lane *lane;
    const struct extent *extent;
    struct cluster_map_shard shards[CODE_SHARDS_MAX];
    unsigned pending_count;
    enum errc status; /* of a shard that failed */
    struct waiter waiter;
};

/* The map takes a disk for online if it has heard nothing of it, as of one that has been missing since the start. */
static bool are_all_disks_online(struct cluster_map *map)
{
    unsigned count = 0;
    struct cluster_map_disk *disks = cluster_map_disks_copy(map, &count);
    bool are_online = true;
    FOR_EACH_OF (disk, disks, count) {
        const uint8_t told = cluster_map_disk_told(map, disk->id);
        are_online &= disk->map_state == META_DISK_REMOVED || told == DISK_ONLINE || told == DISK_FULL;
    }
    mem_free(disks);
    return are_online;
}

/* Gives how many mirrors of the metadata may be lost. */
static enum errc store_check(struct copy_lane *lane, unsigned *ret_parity)
{
    const struct copier_config *config = &lane->copier->config;
    const unsigned count = config->current_mirror_count(config->process);
    if (!are_all_disks_online(config->store->map)) {
        return lane_error(lane, ERRC_TIMEOUT, "freeing has stopped, because a disk is offline: see 'cairn status'");
    }
    if (count == 0) {
        return lane_error(lane, ERRC_TIMEOUT, "freeing has stopped, because a mirror of the metadata is behind: see 'cairn status'");
    }
    *ret_parity = count - 1;
    return ERRC_OK;
}

enum errc key_free_check(struct copy_lane *lane)
{
    unsigned unused = 0;
    const enum errc rc = lane->local->freeing_check(lane->local, &lane->error);
    return rc == ERRC_OK ? store_check(lane, &unused) : rc;
}

static bool extent_is_whole(const struct copy_lane *lane, const struct extent *extent)
{
    if (extent->code.matrix == MATRIX_TIERED || extent->is_stopgap ||
        !rewrite_is_complete(extent, (struct scheme){ extent->class_k, extent->class_m })) {
        return false;
    }
    const struct cluster_map_stand stand = cluster_map_stand(lane->copier->config.store->map, extent);
    return (stand.lost | stand.offline) == 0;
}

static void on_shard_proved(struct shard_call *call)
{
    struct shard_proof *proof = call->owner;
    if (call->status != ERRC_OK) {
        proof->status = call->status;
    }
    shard_call_free(call);
    if (--proof->pending_count == 0) {
        waiter_wake(&proof->waiter, proof->status);
    }
}

/* A packed extent serves thousands of keys, so its shards are only looked up, and not read in full for each. */
static void shard_calls_start(void *data)
{
    struct shard_proof *proof = data;
    const struct extent *extent = proof->extent;
    const uint16_t method = extent->packed > 0 ? RPC_NODE_SHARD_STAT : RPC_NODE_SHARD_VERIFY;
    const unsigned count = proof->pending_count = (unsigned)extent->code.k + extent->code.m;
    for (unsigned i = 0; i < count; i++) {
        struct shard_call *call = shard_call_new(proof->lane->copier->config.store, copy_lane_executor(proof->lane), method,
                                                 &proof->shards[i], i, proof, on_shard_proved);
        node_shard_name_encode(&call->head, &(const struct node_shard_name){ call->disk, extent->id, (uint8_t)i });
        shard_call_start(call, proof->shards[i].channel);
    }
}

/* The record has only the losses that were noticed, and reading the copy back touches no parity. The node reports damage to repair. */
static enum errc shards_prove(struct copy_lane *lane, const struct extent *extent)
{
    struct shard_proof proof = { .lane = lane, .extent = extent };
    if (cluster_map_locate(lane->copier->config.store->map, extent, proof.shards) != ERRC_OK) {
        return lane_error(lane, ERRC_CONFLICT, "it keeps changing here");
    }
    waiter_init(&proof.waiter);
    wait_run(copy_lane_executor(lane), shard_calls_start, &proof);
    const enum errc rc = waiter_wait(&proof.waiter);
    if (rc == ERRC_NOT_FOUND || rc == ERRC_CORRUPT) {
        return lane_error(lane, ERRC_CONFLICT, LACKS_SHARDS);
    }
    return rc == ERRC_OK ? rc : lane_error(lane, ERRC_TIMEOUT, "a shard of the copy cannot be checked: %s", errc_text(rc));
}

/* Bytes that are in the metadata will be packed in the bucket's scheme. */
static enum errc shards_check(struct copy_lane *lane, struct key_freeing *freeing, const struct meta_row *row)
{
    META_CALL(call);
    const struct meta_object_reply *reply = &call.op.object;
    struct meta_query query = { .type = META_QRY_EXTENTS,
                                .bucket_id = lane->bucket_id,
                                .key = freeing->work->match.key,
                                .has_version = true,
                                .version = { .seq = row->seq, .nonce = row->nonce },
                                .want_data = true };
    for (; query.range_first < row->size; query.range_first = reply->extents_until) {
        query.range_length = row->size - query.range_first;
        const enum errc rc = copy_lane_query(lane, &call, &query);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (reply->outcome != META_OK || reply->extents_until <= query.range_first ||
            (reply->extent_count == 0 && reply->inline_bytes.len == 0)) {
            return lane_error(lane, ERRC_CONFLICT, "it keeps changing here");
        }
        freeing->parity = MIN(freeing->parity, reply->extent_count == 0 ? lane->bucket.record.class_m : UINT_MAX);
        for (uint32_t i = 0; i < reply->extent_count; i++) {
            if (!extent_is_whole(lane, &reply->extents[i].extent)) {
                return lane_error(lane, ERRC_INVALID, LACKS_SHARDS);
            }
            if (shards_prove(lane, &reply->extents[i].extent) != ERRC_OK) {
                return lane->error.code;
            }
            freeing->parity = MIN(freeing->parity, reply->extents[i].extent.code.m);
        }
    }
    return ERRC_OK;
}

/* The copy was checked against MinIO's sum when it was made. Reading it back shows that it still is what was checked. */
static enum errc version_prove(struct copy_lane *lane, struct key_freeing *freeing, const struct version_match *version)
{
    if (version_match_is_superseded(version)) {
        return ERRC_OK;
    }
    if (version->row == NULL) {
        return lane_error(lane, ERRC_CONFLICT, "it keeps changing here");
    }
    struct version_check check = { .version = version,
                                   .depth = CHECK_BYTES,
                                   .difference = version_compare_row(version->entry, version->row) };
    const bool has_bytes = check.difference == NULL && !version->entry->is_marker;
    const enum errc rc = has_bytes ? version_check_run(lane, &check) : ERRC_OK;
    remote_download_end(lane->source);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (check.difference != NULL) {
        return lane_error(lane, ERRC_CONFLICT, KEPT "%s", check.difference);
    }
    if (has_bytes && !check.has_sum && !freeing->work->order->accepts_weaker) {
        return lane_error(lane, ERRC_EXISTS, "MinIO has no checksum or usable ETag for a version");
    }
    freeing->has_copy = true;
    return shards_check(lane, freeing, version->row);
}

static enum errc versions_prove(struct copy_lane *lane, struct key_freeing *freeing)
{
    struct key_match *match = &freeing->work->match;
    enum errc rc = key_match_load(lane, match);
    if (rc == ERRC_OK && !match->has_arrived) {
        return lane_error(lane, ERRC_CONFLICT, "it keeps changing here");
    }
    for (uint32_t i = 0; i < match->history.count && rc == ERRC_OK; i++) {
        rc = version_prove(lane, freeing, &match->versions[i]);
    }
    return rc;
}

/* The mirrors are checked last, so that they have what was proved. Checking them first too keeps waiting cheap. */
static enum errc free_step(struct copy_lane *lane, void *data)
{
    struct key_freeing freeing = { .work = data, .parity = UINT_MAX };
    unsigned mirror_parity = 0;
    if (key_free_check(lane) != ERRC_OK) {
        return lane->error.code;
    }
    const enum errc rc = versions_prove(lane, &freeing);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (store_check(lane, &mirror_parity) != ERRC_OK) {
        return lane->error.code;
    }
    const bool needs_parity = freeing.has_copy && !freeing.work->order->accepts_weaker;
    const struct local_freeing order = { .bucket = lane->bucket.migration.source_bucket,
                                         .key = freeing.work->match.key,
                                         .history = &freeing.work->match.history,
                                         .parity = needs_parity ? MIN(freeing.parity, mirror_parity) : UINT_MAX };
    return lane->local->key_free(lane->local, &order, &lane->error);
}

void key_free_round(struct key_work *work)
{
    struct copy_lane *lane = work->lane;
    if (work->failure.code != ERRC_OK || work->findings.failures.len > 0 || work->match.history.count == 0) {
        return;
    }
    const enum errc rc = copy_lane_persist(lane, free_step, work);
    if (rc == ERRC_EXISTS) {
        struct error reason = ERROR_INIT;
        (void)error_set(&reason, rc, KEPT "%s", lane->error.text);
        key_work_note(work, NULL, ROW_WEAKER, reason.text);
    } else if (rc != ERRC_OK) {
        key_work_fail(work, NULL, rc);
    }
}
