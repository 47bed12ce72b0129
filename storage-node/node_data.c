/*
 * Large shards: SHARD_OPEN reserves a range of a data segment, SHARD_WRITE streams cells into it, SHARD_COMMIT
 * syncs the segment and hands a COMMIT record to the log. Until that record is durable nothing points at the
 * range; after a crash it is a gap, which the next start punches.
 *
 * SHARD_LEND and SHARD_FILL are OPEN and WRITE under a lease. It is compared here, where the cells are written: however long a
 * call was on its way, it can't reach a shard that was opened for somebody else since.
 *
 * Repair opens small shards too. They are collected in memory and committed to the log, because whole blocks would make a rebuilt disk
 * fuller than the lost one was.
 *
 * The data executor is serial: calls run in the order of arrival; the commits of one round share a sync.
 */
#include "storage-node/node_disk.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"

#define OPENS_MAX 1024         /* large shards under way on one disk */
#define ROUND_OPS_MAX 64       /* calls of one round */
/* A gateway writes 2 MiB of an upload at once, and only a client that sends nothing at all for 20 s loses it. So one of 3.5 KiB/s
 * leaves its shards alone for ten minutes: they may go where others find no room. */
#define OPEN_IDLE_FULL_MS (10ull * 60 * 1000)
#define OPEN_IDLE_MS (6ull * 60 * 60 * 1000)
#define LENT_IDLE_MS      (60ull * 1000) /* no client waits for these, and a leader that dies leaves many */
#define STOP_IDLE_NS      UINT64_C(10000000000) /* a stop does not wait for a shard that is idle for longer: its gateway may be dead */

struct open_shard {
    struct list link;          /* data_state.opens; of no list once committing */
    struct node_disk *disk;
    struct shard_name name;
    uint8_t *head;             /* copy of the SHARD_OPEN message: the header borrows it */
    struct shard_header header;
    uint8_t *crcs;             /* 4 bytes for each cell, as they arrive */
    uint32_t next_cell;
    struct buffer *cells; /* of a small shard, which has no segment and no range */
    struct segment *segment;
    uint64_t offset;           /* of the range */
    struct repair_lease lease; /* zero: it is not lent */
    struct node_id holder;
    uint64_t promised_bytes;   /* without preallocation: admitted, and not written yet */
    uint64_t used_ns;          /* opened, or written to */
};

static struct open_shard *open_find(struct node_disk *disk, struct extent_id extent, uint8_t index)
{
    struct shard_name name = { .extent = extent, .index = index };
    list_for_each (node, &disk->data.opens) {
        struct open_shard *open = container_of(node, struct open_shard, link);
        if (shard_name_equal(&open->name, &name)) {
            return open;
        }
    }
    return NULL;
}

static void open_promise_reduce(struct open_shard *open, uint64_t bytes)
{
    const uint64_t left_bytes = bytes_above(open->promised_bytes, bytes);
    admit_promise_end(open->disk, open->promised_bytes - left_bytes);
    open->promised_bytes = left_bytes;
}

static void open_free(struct open_shard *open)
{
    open_promise_reduce(open, UINT64_MAX);
    list_remove(&open->link);
    buffer_unref(open->cells);
    mem_free(open->head);
    mem_free(open->crcs);
    mem_free(open);
}

static uint64_t open_range_bytes(const struct open_shard *open)
{
    return align_up(open->header.shard_bytes, DATA_ALIGN);
}

/* The segment may be deleted once its last open shard has gone. */
static void open_end(struct open_shard *open)
{
    if (open->segment != NULL) {
        const uint64_t number = open->segment->number;
        atomic_fetch_sub(&open->segment->opens, 1);
        segment_changed(open->disk->segments, number);
    }
    open_free(open);
}

/* Gives the range up. */
static void open_drop(struct open_shard *open)
{
    if (open->segment != NULL) {
        care_punch(open->disk, open->segment->number, open->offset, open_range_bytes(open));
    }
    open_end(open);
}

/* The abort of an upload that ended is sent once, and may be lost. Returns how many are left. */
static unsigned opens_expire(struct node_disk *disk, uint64_t idle_ms)
{
    uint64_t now_ns = env_now_ns(disk->env);
    unsigned count = 0;
    for (struct list *node = disk->data.opens.next; node != &disk->data.opens;) {
        struct open_shard *open = container_of(node, struct open_shard, link);
        node = node->next;
        if (now_ns - open->used_ns > (open->lease.count > 0 ? LENT_IDLE_MS : idle_ms) * 1000000) {
            open_drop(open);
        } else {
            count++;
        }
    }
    return count;
}

static void data_expire_run(struct node_disk *disk, void *data)
{
    (void)data;
    (void)opens_expire(disk, OPEN_IDLE_MS);
}

void data_expire(struct node_disk *disk)
{
    disk_post(disk, disk->data_executor, data_expire_run, NULL);
}

/* ---- open ---- */

enum errc data_room(struct node_disk *disk, struct segment **place, uint64_t bytes, bool use_reserve, struct error *e)
{
    struct segment *active = *place;
    if (active != NULL && active->end + bytes <= active->size) {
        return ERRC_OK;
    }
    uint64_t last_bytes = active != NULL ? active->size : 0;
    if (active != NULL) {
        /* Gives the rest of the preallocation back: a quarter of the file with shards of 16 MiB. Needs no sync.
         * Only a truncation that shortens the file does so, and the open shards have not been written yet. */
        if (disk->preallocates) {
            (void)disk->env->vt->truncate(disk->env, active->file, active->size, NULL);
        }
        (void)disk->env->vt->truncate(disk->env, active->file, active->end, NULL);
        atomic_store(&active->sealed_end, active->end);
        const uint64_t number = active->number; /* once it is sealed, it may be deleted */
        atomic_store(&active->sealed, true);
        segment_changed(disk->segments, number);
        *place = NULL;
    }
    uint64_t bytes_min = SEGMENT_HEADER_BYTES + bytes;
    uint64_t wanted = segment_bytes_next(disk, SEGMENT_DATA, last_bytes, bytes_min);
    enum errc rc = segment_make(disk, SEGMENT_DATA, wanted, bytes_min, use_reserve, place, e);
    return disk_fault(disk, rc, e, "new segment");
}

static enum errc data_open(struct node_disk *disk, struct node_op *op, struct error *e)
{
    const struct shard_header *header = &op->m.open.header;
    /* Before the check, so that a stop either refuses this shard or sees it. The end of the round corrects the time. */
    atomic_store(&disk->data.uploads_idle_ns, env_now_ns(disk->env) + STOP_IDLE_NS);
    if (node_new_shard_check(disk->node, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    unsigned count = opens_expire(disk, OPEN_IDLE_MS);
    count = count >= OPENS_MAX ? opens_expire(disk, OPEN_IDLE_FULL_MS) : count;
    struct open_shard *former = open_find(disk, header->extent, header->index);
    if (former != NULL && !repair_lease_older(former->lease, op->lease)) {
        return error_set(e, ERRC_EXISTS, "this shard is being written");
    }
    if (former != NULL) {
        open_drop(former);
    }
    if (admit_refuses_as_full(disk, header->extent)) {
        return error_set(e, ERRC_NO_SPACE, "disk %s is full", disk->path);
    }
    if (count >= OPENS_MAX) {
        return error_set(e, ERRC_LIMIT, "%u shards are being written to %s", count, disk->path);
    }
    uint64_t bytes = align_up(header->shard_bytes, DATA_ALIGN);
    const bool is_small = header->shard_bytes <= disk->options.logged_bytes_max;
    enum errc rc = is_small ? ERRC_OK : data_room(disk, &disk->data.active, bytes, false, e);
    if (rc != ERRC_OK) {
        if (rc == ERRC_NO_SPACE) {
            disk_set_full(disk, true);
        }
        return rc;
    }
    struct open_shard *open = mem_zalloc(sizeof(*open));
    open->disk = disk;
    open->name = (struct shard_name){ .extent = header->extent, .index = header->index };
    open->lease = op->lease;
    open->holder = op->holder;
    open->head = mem_alloc(op->open_bytes.len);
    memcpy(open->head, op->open_bytes.data, op->open_bytes.len);
    struct node_shard_open message;
    rc = node_shard_open_decode(slice_of(open->head, op->open_bytes.len), &message);
    ASSERT(rc == ERRC_OK); /* the door has decoded the same bytes */
    open->header = message.header;
    open->crcs = mem_zalloc(4 * (size_t)header->cell_count);
    open->used_ns = env_now_ns(disk->env);
    if (is_small) {
        open->cells = buffer_new(header->shard_bytes);
    } else {
        open->segment = disk->data.active;
        open->offset = open->segment->end;
        open->segment->end += bytes;
        atomic_fetch_add(&open->segment->opens, 1);
    }
    if (is_small || !disk->preallocates) {
        open->promised_bytes = op->admitted_bytes;
        op->admitted_bytes = 0;
    }
    list_append(&disk->data.opens, &open->link);
    return ERRC_OK;
}

/* ---- write ---- */

static size_t payload_bytes(const struct rpc_call *call)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < call->payload_count; i++) {
        bytes += call->payloads[i]->len;
    }
    return bytes;
}

static enum errc write_check_cells(const struct open_shard *open, const struct node_op *op, struct error *e)
{
    const struct node_shard_write *message = &op->m.write;
    uint32_t count = (uint32_t)(message->cell_crcs.len / 4);
    uint32_t checked = 0;
    for (unsigned i = 0; i < op->call->payload_count; i++) {
        struct slice bytes = buffer_slice(op->call->payloads[i]);
        uint32_t cell_bytes = open->header.code.cell_bytes;
        uint32_t cells = (uint32_t)((bytes.len + cell_bytes - 1) / cell_bytes);
        if (checked + cells > count || (bytes.len % cell_bytes != 0 && i + 1 < op->call->payload_count)) {
            return error_set(e, ERRC_INVALID, "payload buffers of a write must hold whole cells");
        }
        if (cells_verify(bytes, slice_skip(message->cell_crcs, 4 * (size_t)checked), cell_bytes, cells) != cells) {
            return error_set(e, ERRC_CORRUPT, "a cell does not match its checksum");
        }
        checked += cells;
    }
    return checked == count ? ERRC_OK : error_set(e, ERRC_INVALID, "cells are missing");
}

static enum errc write_check(const struct open_shard *open, const struct node_op *op, struct error *e)
{
    uint32_t count = (uint32_t)(op->m.write.cell_crcs.len / 4);
    uint32_t cell_count = open->header.cell_count;
    if (op->m.write.first_cell != open->next_cell || count == 0 || count > cell_count - open->next_cell) {
        return error_set(e, ERRC_INVALID, "cells %u+%u are not the next of this shard (%u)",
                         op->m.write.first_cell, count, open->next_cell);
    }
    uint64_t wanted = (uint64_t)(count - 1) * open->header.code.cell_bytes +
                      shard_cell_bytes(open->header.code.cell_bytes, cell_count, open->header.shard_bytes,
                                       open->next_cell + count - 1);
    if (payload_bytes(op->call) != wanted) {
        return error_set(e, ERRC_INVALID, "the payload length does not match %u cells", count);
    }
    return write_check_cells(open, op, e);
}

/* With O_DIRECT all but the last buffer must be whole blocks; the end is padded in a block of its own. */
static bool write_direct_fits(const struct open_shard *open, const struct rpc_call *call, uint64_t offset)
{
    if (open->segment->direct == NULL || offset % DATA_ALIGN != 0) {
        return false;
    }
    for (unsigned i = 0; i < call->payload_count; i++) {
        bool last = i + 1 == call->payload_count;
        if ((uintptr_t)call->payloads[i]->data % DATA_ALIGN != 0 ||
            (!last && call->payloads[i]->len % DATA_ALIGN != 0)) {
            return false;
        }
    }
    return true;
}

static enum errc write_cells(struct open_shard *open, const struct rpc_call *call, uint64_t offset,
                             struct error *e)
{
    struct iovec iov[RPC_PAYLOADS_MAX + 1];
    unsigned count = 0;
    bool direct = write_direct_fits(open, call, offset);
    struct buffer *tail = NULL;
    for (unsigned i = 0; i < call->payload_count; i++) {
        size_t len = call->payloads[i]->len;
        size_t whole = direct ? len / DATA_ALIGN * DATA_ALIGN : len;
        if (whole > 0) {
            iov[count++] = (struct iovec){ .iov_base = call->payloads[i]->data, .iov_len = whole };
        }
        if (whole < len) {
            tail = buffer_new(DATA_ALIGN);
            memset(tail->data, 0, DATA_ALIGN);
            memcpy(tail->data, call->payloads[i]->data + whole, len - whole);
            iov[count++] = (struct iovec){ .iov_base = tail->data, .iov_len = DATA_ALIGN };
        }
    }
    struct env *env = open->disk->env;
    enum errc rc = env->vt->pwritev(env, direct ? open->segment->direct : open->segment->file, iov, count,
                                    offset, e);
    buffer_unref(tail);
    return rc;
}

/* write_check() has found that they are the shard's next cells. */
static enum errc cells_collect(struct open_shard *open, const struct rpc_call *call)
{
    for (unsigned i = 0; i < call->payload_count; i++) {
        ASSERT(open->cells->len + call->payloads[i]->len <= open->header.shard_bytes);
        memcpy(open->cells->data + open->cells->len, call->payloads[i]->data, call->payloads[i]->len);
        open->cells->len += call->payloads[i]->len;
    }
    return ERRC_OK;
}

/* A plain write has no lease, as a plain open shard has none. A caller without a name is this process. */
static bool write_is_holders(const struct open_shard *open, const struct node_op *op)
{
    const struct rpc_peer *peer = op->call->peer;
    return repair_lease_equal(open->lease, op->lease) && (op->lease.count == 0 || peer == NULL || node_id_equal(peer->node, open->holder));
}

static enum errc data_write(struct node_disk *disk, struct node_op *op, struct error *e)
{
    const struct node_shard_write *message = &op->m.write;
    struct open_shard *open = open_find(disk, message->extent, message->index);
    if (open == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "this shard is not open");
    }
    if (!write_is_holders(open, op)) {
        return error_set(e, ERRC_CONFLICT, "this shard was opened by another writer");
    }
    enum errc rc = write_check(open, op, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    uint64_t offset = open->offset + (uint64_t)open->next_cell * open->header.code.cell_bytes;
    rc = open->cells != NULL ? cells_collect(open, op->call) : write_cells(open, op->call, offset, e);
    if (rc == ERRC_NO_SPACE) {
        disk_set_full(disk, true);
    }
    if (rc != ERRC_OK) {
        return disk_fault(disk, rc, e, "data write");
    }
    memcpy(open->crcs + 4 * (size_t)open->next_cell, message->cell_crcs.data, message->cell_crcs.len);
    if (open->segment != NULL && !disk->preallocates) {
        disk_space_taken(disk, payload_bytes(op->call));
        open_promise_reduce(open, payload_bytes(op->call));
    }
    open->next_cell += (uint32_t)(message->cell_crcs.len / 4);
    open->used_ns = env_now_ns(disk->env);
    return ERRC_OK;
}

/* ---- commit and abort ---- */

static enum errc data_abort(struct node_disk *disk, struct node_op *op, struct error *e)
{
    struct open_shard *open = open_find(disk, op->m.name.extent, op->m.name.index);
    if (open == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "this shard is not open");
    }
    open_drop(open);
    return ERRC_OK;
}

/* Names of the open shards in a range of extents, in no order; there are at most OPENS_MAX. */
static enum errc data_list(struct node_disk *disk, struct node_op *op)
{
    const struct node_shard_list *message = &op->m.list;
    struct node_shard_list_reply reply = { .count = 0 };
    struct enc names = ENC_INIT;
    list_for_each (node, &disk->data.opens) {
        const struct open_shard *open = container_of(node, struct open_shard, link);
        bool inside = memcmp(open->name.extent.bytes, message->first.bytes, ID_BYTES) >= 0 &&
                      (extent_id_is_zero(message->end) || memcmp(open->name.extent.bytes, message->end.bytes, ID_BYTES) < 0);
        reply.more = reply.more || (inside && reply.count == message->limit);
        if (inside && reply.count < message->limit) {
            enc_raw(&names, open->name.extent.bytes, ID_BYTES);
            enc_u8(&names, open->name.index);
            reply.count++;
        }
    }
    reply.names = enc_slice(&names);
    node_shard_list_reply_encode(&op->call->reply, &reply);
    enc_free(&names);
    return ERRC_OK;
}

static enum errc data_commit_check(struct node_disk *disk, struct node_op *op, struct error *e)
{
    struct open_shard *open = open_find(disk, op->m.commit.extent, op->m.commit.index);
    if (open == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "this shard is not open");
    }
    if (open->next_cell != open->header.cell_count) {
        return error_set(e, ERRC_INVALID, "%u of %u cells were written", open->next_cell,
                         open->header.cell_count);
    }
    list_remove(&open->link);
    op->open = open;
    return ERRC_OK;
}

/* Log executor: the record is durable, or nothing was stored. */
static void on_committed(struct log_op *log, enum errc rc, struct error *e)
{
    struct node_op *op = container_of(log, struct node_op, log);
    struct open_shard *open = op->open;
    if (rc != ERRC_OK || !log->in_frame) {
        open_drop(open);
    } else {
        open_end(open);
    }
    if (rc != ERRC_OK) {
        op->error = *e;
    }
    node_op_finish(op, rc);
}

static void data_commit_log(struct node_op *op)
{
    struct open_shard *open = op->open;
    op->meta = (struct shard_meta){
        .header = open->header,
        .cell_crcs = slice_of(open->crcs, 4 * (size_t)open->header.cell_count),
        .footer = op->m.commit.footer,
    };
    op->log.meta = &op->meta;
    if (open->cells != NULL) {
        op->log.kind = LOG_PUT;
        op->log.payloads = &open->cells;
        op->log.payload_count = 1;
    } else {
        op->log.kind = LOG_COMMIT;
        op->log.data_segment = open->segment->number;
        op->log.data_offset = open->offset;
    }
    op->log.done = on_committed;
    log_submit(open->disk, &op->log);
}

/* Syncs every segment that the commits of this round wrote to, once each. */
static void data_commit_all(struct node_disk *disk, struct node_op *commits)
{
    while (commits != NULL) {
        struct node_op *op = commits;
        struct segment *segment = op->open->segment;
        struct error e = ERROR_INIT;
        enum errc rc = disk->env->vt->fdatasync(disk->env, segment->file, &e);
        atomic_fetch_add(&disk->fsync_count, 1);
        if (rc != ERRC_OK) {
            rc = ERRC_IO;
            disk_fence(disk, &e, "data sync");
        }
        struct node_op **place = &commits;
        while (*place != NULL) {
            struct node_op *each = *place;
            if (each->open->segment != segment) {
                place = &each->next;
                continue;
            }
            *place = each->next;
            if (rc == ERRC_OK) {
                data_commit_log(each);
            } else {
                each->error = e;
                each->error.code = rc;
                open_drop(each->open);
                node_op_finish(each, rc);
            }
        }
    }
}

/* ---- rounds ---- */

static enum errc data_run(struct node_disk *disk, struct node_op *op, struct error *e)
{
    if (!node_op_begin(op) || !disk_readable(disk)) {
        return disk_refusal(disk, e);
    }
    switch (op->call->method) {
    case RPC_NODE_SHARD_OPEN:
    case RPC_NODE_SHARD_LEND:
        return data_open(disk, op, e);
    case RPC_NODE_SHARD_WRITE:
    case RPC_NODE_SHARD_FILL:
        return data_write(disk, op, e);
    case RPC_NODE_SHARD_ABORT:
        return data_abort(disk, op, e);
    case RPC_NODE_SHARD_OPENS:
        return data_list(disk, op);
    case RPC_NODE_SHARD_COMMIT:
        return data_commit_check(disk, op, e);
    default:
        UNREACHABLE();
    }
}

/* No client waits for a lent shard, and repair begins it again. */
static void uploads_publish(struct node_disk *disk)
{
    uint64_t idle_ns = 0;
    list_for_each(node, &disk->data.opens)
    {
        const struct open_shard *open = container_of(node, struct open_shard, link);
        if (open->lease.count == 0 && open->used_ns + STOP_IDLE_NS > idle_ns) {
            idle_ns = open->used_ns + STOP_IDLE_NS;
        }
    }
    atomic_store(&disk->data.uploads_idle_ns, idle_ns);
}

static void data_flush(struct task *task)
{
    struct node_disk *disk = container_of(task, struct node_disk, data.flush);
    struct data_state *data = &disk->data;
    struct node_op *commits = NULL;
    struct node_op **tail = &commits;
    data->flush_posted = false;
    for (unsigned i = 0; i < ROUND_OPS_MAX && data->head != NULL; i++) {
        struct node_op *op = data->head;
        data->head = op->next;
        data->tail = data->head == NULL ? NULL : data->tail;
        op->next = NULL;
        enum errc rc = data_run(disk, op, &op->error);
        if (rc == ERRC_OK && op->open != NULL && op->open->cells != NULL) {
            data_commit_log(op);
        } else if (rc == ERRC_OK && op->open != NULL) {
            *tail = op;
            tail = &op->next;
        } else {
            node_op_finish(op, rc);
        }
    }
    data_commit_all(disk, commits);
    uploads_publish(disk);
    disk_check_data(disk);
    if (data->head != NULL) {
        data->flush_posted = true;
        executor_post(disk->data_executor, &data->flush);
    }
}

static void data_arrive(struct task *task)
{
    struct node_op *op = container_of(task, struct node_op, task);
    struct data_state *data = &op->disk->data;
    op->next = NULL;
    if (data->tail != NULL) {
        data->tail->next = op;
    } else {
        data->head = op;
    }
    data->tail = op;
    if (!data->flush_posted) {
        data->flush_posted = true;
        data->flush.run = data_flush;
        executor_post(op->disk->data_executor, &data->flush);
    }
}

void data_submit(struct node_op *op)
{
    op->task.run = data_arrive;
    if (node_op_await(op)) {
        executor_post(op->disk->data_executor, &op->task);
    }
}

void data_init(struct node_disk *disk)
{
    list_init(&disk->data.opens);
}

void data_abort_all(struct node_disk *disk)
{
    while (!list_empty(&disk->data.opens)) {
        open_free(container_of(disk->data.opens.next, struct open_shard, link));
    }
}
