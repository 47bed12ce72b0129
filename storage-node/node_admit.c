/*
 * Admits new shards to a disk, holds them while space is coming back, and decides when the disk is full.
 *
 * A disk without room is not yet full. Compaction may be behind, and garbage collection frees an overwritten object only after some
 * seconds. Holding the calls slows the writers down to the rate at which space returns.
 */
#include "common/base/assert.h"
#include "common/base/backup_extent.h"
#include "common/rpc/rpc_schema.h"
#include "storage-node/node_disk.h"

#define MS_NS                 UINT64_C(1000000)
#define HOLD_MS_MAX           15000                 /* gateways give a call 20 s */
#define METADATA_BYTES_MAX    (UINT64_C(2) << 30)   /* a voter needs no more for a compaction (metadata/voter/voter_space.c) */
#define VOTER_RESERVE_PERCENT 85                    /* of the reserve: what a voter needs besides that, with a margin */
#define RESUME_BYTES_MAX      (UINT64_C(128) << 20) /* of room, for a full disk to accept shards again */
#define OVERFILLED_PERCENT    75                    /* of the reserve */

/*
 * The free space at which writers wait. A voter that shares the disk must not be the first to refuse them, and it wants room for a
 * compaction of the metadata even while one is running.
 */
static uint64_t kept_bytes(const struct node_disk *disk)
{
    const uint64_t reserve_bytes = disk_reserve_bytes(disk);
    const uint64_t metadata_bytes = node_metadata_bytes(disk->node);
    const uint64_t voter_bytes =
        reserve_bytes / 100 * VOTER_RESERVE_PERCENT + 2 * (metadata_bytes < METADATA_BYTES_MAX ? metadata_bytes : METADATA_BYTES_MAX);
    return voter_bytes > reserve_bytes ? voter_bytes : reserve_bytes;
}

/* Large metadata is probably on another disk, so it costs a small one at most a second reserve. */
static uint64_t room_bytes(const struct node_disk *disk)
{
    const uint64_t kept = kept_bytes(disk);
    const uint64_t kept_max = 2 * disk_reserve_bytes(disk);
    return bytes_above(disk_free_bytes(disk, true), kept < kept_max ? kept : kept_max);
}

static uint64_t one_percent_bytes(const struct node_disk *disk)
{
    return atomic_load(&disk->total_bytes) / 100 + 1;
}

bool admit_is_overfilled(const struct node_disk *disk)
{
    return disk_free_bytes(disk, true) + atomic_load(&disk->segments->dead_bytes) < disk_reserve_bytes(disk) / 100 * OVERFILLED_PERCENT;
}

/* It rises over the last percent of the disk. All space that is kept free sooner is paid for with more copying. */
unsigned admit_pressure_percent(const struct node_disk *disk)
{
    if (disk_state(disk) == DISK_FULL || atomic_load(&disk->admission.held_count) > 0) {
        return 100;
    }
    const uint64_t spare_bytes = bytes_above(disk_free_bytes(disk, true), kept_bytes(disk) + atomic_load(&disk->admission.promised_bytes));
    const uint64_t ample_bytes = one_percent_bytes(disk);
    return (unsigned)(bytes_above(ample_bytes, spare_bytes) * 100 / ample_bytes);
}

/* ---- calls ---- */

static uint64_t op_shard_bytes(const struct node_op *op)
{
    switch (op->call->method) {
    case RPC_NODE_SHARD_PUT:
        return op->m.put.header.shard_bytes;
    case RPC_NODE_SHARD_OPEN:
    case RPC_NODE_SHARD_LEND:
        return op->m.open.header.shard_bytes;
    default:
        return 0;
    }
}

static bool room_promise(struct node_op *op)
{
    struct admission *admission = &op->disk->admission;
    const uint64_t promised_bytes = atomic_fetch_add(&admission->promised_bytes, op->shard_bytes) + op->shard_bytes;
    if (promised_bytes + atomic_load(&admission->unseen_bytes) > room_bytes(op->disk)) {
        atomic_fetch_sub(&admission->promised_bytes, op->shard_bytes);
        return false;
    }
    op->admitted_bytes = op->shard_bytes;
    return true;
}

/* btrfs goes on reporting the old free space until it commits, which can be 30 seconds of writes later. */
void admit_promise_end(struct node_disk *disk, uint64_t bytes)
{
    if (disk->pins_extents) {
        atomic_fetch_add(&disk->admission.unseen_bytes, bytes);
    }
    atomic_fetch_sub(&disk->admission.promised_bytes, bytes);
}

/*
 * Asking at half of the room means that the writers of a disk with plenty of it need not wait for the commit. While calls are held, a
 * commit that cannot admit the first one would only delay the compaction that they wait for.
 */
bool admit_wants_commit(const struct node_disk *disk)
{
    const struct admission *admission = &disk->admission;
    const uint64_t unseen_bytes = atomic_load(&admission->unseen_bytes);
    if (admission->head == NULL) {
        return unseen_bytes > room_bytes(disk) / 2;
    }
    return unseen_bytes > 0 && atomic_load(&admission->promised_bytes) + admission->head->shard_bytes <= room_bytes(disk);
}

static enum errc full_refusal(const struct node_disk *disk, struct error *e)
{
    return error_set(e, ERRC_NO_SPACE, "disk %s is full", disk->path);
}

static void hold_begin(struct node_disk *disk, void *data)
{
    struct node_op *op = data;
    struct admission *admission = &disk->admission;
    op->next = NULL;
    if (admission->head != NULL) {
        admission->tail->next = op;
        admission->tail = op;
        return;
    }
    admission->head = op;
    admission->tail = op;
    care_reclaim(disk);
}

bool admit_refuses_as_full(const struct node_disk *disk, struct extent_id extent)
{
    return disk_state(disk) == DISK_FULL && !extent_id_is_backup_log(extent);
}

/* Deleted objects are freed only once the backup has their deletion, so it must not wait for that space. It may use some of the reserve. */
static bool backup_may_pass(struct node_op *op)
{
    struct node_disk *disk = op->disk;
    const struct shard_header *header = op->call->method == RPC_NODE_SHARD_PUT ? &op->m.put.header : &op->m.open.header;
    return extent_id_is_backup(header->extent) && !admit_refuses_as_full(disk, header->extent) &&
           disk_free_bytes(disk, true) >= disk_reserve_bytes(disk) / 100 * VOTER_RESERVE_PERCENT + op->shard_bytes;
}

void admit_call(struct node_op *op)
{
    struct node_disk *disk = op->disk;
    op->shard_bytes = op_shard_bytes(op);
    if (op->shard_bytes > 0 && disk_state(disk) == DISK_FULL) {
        if (backup_may_pass(op)) {
            node_op_dispatch(op);
        } else {
            node_op_finish(op, full_refusal(disk, &op->error));
        }
        return;
    }
    if (op->shard_bytes == 0 || (atomic_load(&disk->admission.held_count) == 0 && room_promise(op)) || backup_may_pass(op)) {
        node_op_dispatch(op);
        return;
    }
    /* What other processes have sent occupies the node's port, which its other disks need too. */
    if (op->call->peer != NULL && atomic_load(&disk->admission.held_bytes) > disk->options.queue_bytes_max) {
        node_op_finish(op, error_set(&op->error, ERRC_LIMIT, "too many shards are waiting for space on %s", disk->path));
        return;
    }
    op->held_ns = env_now_ns(disk->env);
    if (node_op_await(op)) {
        /* It no longer counts in the write queue, where it would crowd out frees and admitted uploads. */
        atomic_fetch_sub(&disk->write_queue_bytes, op->queue_bytes);
        atomic_fetch_add(&disk->admission.held_bytes, op->queue_bytes);
        atomic_fetch_add(&disk->admission.held_count, 1);
        atomic_fetch_add(&disk->admission.held_total, 1);
        disk_post(disk, disk->care_executor, hold_begin, op);
    }
}

/* ---- the review ---- */

static bool space_is_coming(const struct node_disk *disk)
{
    return disk->care.is_compacting || disk->care.drops > 0;
}

/* Dispatches or refuses the first held call, unless it was answered while the disk hung. */
static void hold_end(struct admission *admission, enum errc verdict)
{
    struct node_op *op = admission->head;
    admission->head = op->next;
    const unsigned held_before = atomic_fetch_sub(&admission->held_count, 1);
    ASSERT(held_before > 0);
    atomic_fetch_sub(&admission->held_bytes, op->queue_bytes);
    op->queue_bytes = 0;
    if (node_op_begin(op) && verdict == ERRC_OK) {
        node_op_dispatch(op);
    } else {
        node_op_finish(op, verdict);
    }
}

void admit_release(struct node_disk *disk)
{
    struct admission *admission = &disk->admission;
    while (admission->head != NULL && room_promise(admission->head)) {
        admission->stuck_ns = 0;
        hold_end(admission, ERRC_OK);
    }
}

/* OK: it goes on waiting. */
static enum errc hold_check(struct node_op *op, uint64_t now_ns)
{
    struct node_disk *disk = op->disk;
    if (atomic_load(&disk->closing) || !disk_readable(disk)) {
        return disk_refusal(disk, &op->error);
    }
    const bool is_overdue = now_ns - op->held_ns >= HOLD_MS_MAX * MS_NS;
    if (is_overdue && space_is_coming(disk)) {
        return error_set(&op->error, ERRC_UNAVAILABLE, "disk %s is reclaiming space", disk->path); /* the writer tries other disks */
    }
    if (is_overdue) {
        disk_set_full(disk, true);
    }
    if (disk_state(disk) == DISK_FULL) {
        return full_refusal(disk, &op->error);
    }
    return node_new_shard_check(disk->node, &op->error);
}

/* It becomes full without any writer too, if others have filled it, so that writes go elsewhere. */
static void state_review(struct node_disk *disk, uint64_t now_ns)
{
    struct admission *admission = &disk->admission;
    const uint64_t room = room_bytes(disk);
    if (disk_state(disk) == DISK_FULL) {
        admission->stuck_ns = 0;
        const uint64_t unpromised_bytes = bytes_above(room, atomic_load(&admission->promised_bytes));
        if (unpromised_bytes > RESUME_BYTES_MAX || unpromised_bytes > one_percent_bytes(disk)) {
            disk_set_full(disk, false);
        }
        return;
    }
    if ((room > 0 && admission->head == NULL) || space_is_coming(disk)) {
        admission->stuck_ns = 0;
    } else if (admission->stuck_ns == 0) {
        admission->stuck_ns = now_ns;
    }
    const bool has_waited = admission->stuck_ns != 0 && now_ns - admission->stuck_ns >= disk->options.space_wait_ms * MS_NS;
    if (has_waited || admit_is_overfilled(disk)) {
        disk_set_full(disk, true);
    }
}

void admit_review(struct node_disk *disk)
{
    const uint64_t now_ns = env_now_ns(disk->env);
    state_review(disk, now_ns);
    while (disk->admission.head != NULL) {
        const enum errc refusal = hold_check(disk->admission.head, now_ns);
        if (refusal == ERRC_OK) {
            return;
        }
        hold_end(&disk->admission, refusal);
    }
}
