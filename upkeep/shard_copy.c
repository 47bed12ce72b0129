#include "upkeep/shard_copy.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/read_unit.h"
#include "gateway/data/shard_call.h"
#include "gateway/data/write_batch.h"

#define COPY_STRIPES_MAX BATCH_CELLS_MAX
#define RECODE_BYTES_MAX (2u << 20) /* of one read */
#define TICK_MS          50
#define HEDGE_NS         UINT64_C(1000000000)
/* Foreground work and repair wait for the same disks: calls (1 MiB of each shard) that take longer say that it is kept waiting. */
#define CALL_TARGET_NS UINT64_C(50000000)
/* Without clients only so that queues stay well below HEDGE_NS: a slow network alone is no reason to rest. */
#define CALL_TARGET_IDLE_NS UINT64_C(500000000)
#define REST_NS_MAX         UINT64_C(2000000000)

struct shard_copy {
    struct data_store *store;
    struct executor *executor;
    struct shard_copy_work work;
    struct geometry geometry; /* of `work.after` */
    struct shard_copy_result result;
    struct read_unit *unit; /* READING */
    struct list writes;     /* WRITING */
    struct write_batch *batch;
    uint32_t next_stripe; /* of `work.after` */
    uint64_t next_offset; /* recode: stored bytes read so far */
    uint64_t read_ns;     /* when the unit was asked for */
    uint64_t resume_ns;   /* RESTING until then */
    unsigned rounds, slow_rounds;
    bool round_slow;
    struct timer timer;
    void (*done)(void *data, const struct shard_copy_result *result);
    void *data;
};

static void copy_step(struct shard_copy *copy);

static unsigned count_of(const struct extent *extent)
{
    return (unsigned)extent->code.k + extent->code.m;
}

static void copy_fail(struct shard_copy *copy, enum errc status, const char *why)
{
    if (copy->result.status == ERRC_OK) {
        copy->result.status = status;
        copy->result.why = why;
    }
}

static uint64_t target_ns(const struct shard_copy *copy)
{
    return copy->work.no_clients ? CALL_TARGET_IDLE_NS : CALL_TARGET_NS;
}

static void round_took(struct shard_copy *copy, uint64_t since_ns)
{
    bool slow = env_now_ns(copy->store->env) - since_ns > target_ns(copy);
    copy->slow_rounds += slow && !copy->round_slow;
    copy->round_slow = copy->round_slow || slow;
}

/* ---- writing ---- */

static void write_done(struct shard_call *call)
{
    struct shard_copy *copy = call->owner;
    if (call->status != ERRC_OK) {
        copy_fail(copy, call->status == ERRC_NO_SPACE ? ERRC_NO_SPACE : ERRC_UNAVAILABLE, "a disk did not store its shard");
    }
    round_took(copy, call->started_ns);
    shard_call_free(call);
    copy_step(copy);
}

static void write_encode(const struct shard_copy *copy, const struct node_shard_write *message, struct enc *head)
{
    struct enc write = ENC_INIT;
    if (copy->work.lease.count == 0) {
        node_shard_write_encode(head, message);
        return;
    }
    node_shard_write_encode(&write, message);
    const struct node_shard_fill fill = { copy->work.lease, enc_slice(&write) };
    node_shard_fill_encode(head, &fill);
    enc_free(&write);
}

static void write_send(struct shard_copy *copy, unsigned shard, uint32_t first, struct slice crcs, struct buffer *buffer)
{
    const struct cluster_map_shard *place = &copy->work.places[shard];
    uint16_t method = copy->work.lease.count > 0 ? RPC_NODE_SHARD_FILL : RPC_NODE_SHARD_WRITE;
    struct shard_call *call = shard_call_new(copy->store, copy->executor, method, place, shard, copy, write_done);
    const struct node_shard_write message = { call->disk, copy->work.after.id, (uint8_t)shard, first, crcs };
    write_encode(copy, &message, &call->head);
    shard_call_payload(call, buffer);
    list_append(&copy->writes, &call->node);
    copy->result.bytes_written += buffer->len;
    shard_call_start(call, place->channel);
}

static uint32_t run_end(const struct shard_copy *copy)
{
    uint32_t cells = READ_CALL_BYTES_MAX / copy->geometry.code.cell_bytes;
    cells = cells > COPY_STRIPES_MAX ? COPY_STRIPES_MAX : cells;
    uint32_t left = copy->geometry.stripe_count - copy->next_stripe;
    return copy->next_stripe + (cells < left ? cells : left);
}

/* The cells of the targets go out as they were read or decoded. */
static void write_targets(struct shard_copy *copy)
{
    uint32_t first = copy->next_stripe;
    uint32_t end = run_end(copy);
    for (unsigned i = 0; i < count_of(&copy->work.after); i++) {
        if ((copy->work.targets >> i & 1) == 0) {
            continue;
        }
        uint8_t crcs[COPY_STRIPES_MAX * 4];
        struct buffer *buffer = NULL;
        uint64_t bytes = 0;
        for (uint32_t stripe = first; stripe < end; stripe++) {
            struct slice cell = read_unit_cell(copy->unit, i, stripe, &buffer);
            store_le32(crcs + (size_t)(stripe - first) * 4, crc32c(cell.data, cell.len));
            bytes += cell.len;
        }
        ASSERT(buffer->len == bytes);
        write_send(copy, i, first, slice_of(crcs, (size_t)(end - first) * 4), buffer);
    }
    copy->next_stripe = end;
}

static void batch_send(struct shard_copy *copy)
{
    struct write_batch *batch = copy->batch;
    for (unsigned i = 0; i < count_of(&copy->work.after); i++) {
        write_send(copy, i, batch->first_stripe, slice_of(batch->crcs[i], (size_t)batch->stripe_count * 4), batch->buffers[i]);
    }
    copy->next_stripe = batch->first_stripe + batch->stripe_count;
    write_batch_free(batch);
    copy->batch = NULL;
}

/* The offset behind the data that the unit has. */
static uint64_t unit_end(const struct shard_copy *copy)
{
    const struct read_unit *unit = copy->unit;
    uint64_t end = copy->next_offset;
    for (unsigned i = 0; i < unit->extent->code.k; i++) {
        const struct unit_shard *s = &unit->shards[i];
        uint64_t stripe_end = (uint64_t)s->want_end * unit->geometry.code.k * unit->geometry.code.cell_bytes;
        end = s->want_end > s->want_first && stripe_end > end ? stripe_end : end;
    }
    return end < copy->work.after.stored_bytes ? end : copy->work.after.stored_bytes;
}

/* Data of the old set go into batches of the new. */
static void write_recoded(struct shard_copy *copy)
{
    uint64_t end = unit_end(copy);
    while (copy->next_offset < end) {
        struct geometry_piece piece = geometry_piece_at(&copy->unit->geometry, copy->next_offset, end - copy->next_offset);
        struct buffer *buffer = NULL;
        struct slice cell = read_unit_cell(copy->unit, piece.cell, piece.stripe, &buffer);
        size_t taken = 0;
        if (copy->batch == NULL) {
            copy->batch = write_batch_new(&copy->geometry, copy->next_stripe, write_batch_cells(&copy->geometry), 0);
        }
        if (write_batch_fill(copy->batch, copy->next_offset, slice_of(cell.data + piece.offset, piece.length), true, &taken) != ERRC_OK) {
            copy_fail(copy, ERRC_INTERNAL, "encoded cells do not decode");
            return;
        }
        copy->next_offset += taken;
        if (write_batch_full(copy->batch)) {
            batch_send(copy);
        }
    }
}

/* ---- resting ---- */

static void throttle(struct shard_copy *copy, uint64_t bytes)
{
    if (copy->work.bytes_per_second == 0) {
        return;
    }
    uint64_t now_ns = env_now_ns(copy->store->env);
    uint64_t from_ns = copy->resume_ns > now_ns ? copy->resume_ns : now_ns;
    copy->resume_ns = from_ns + bytes * 1000 / copy->work.bytes_per_second * UINT64_C(1000000);
}

/* Rests for twice what the read took too long. Not where one more loss would be the last: that comes before anybody's patience. */
static void give_way(struct shard_copy *copy)
{
    uint64_t now_ns = env_now_ns(copy->store->env);
    uint64_t took_ns = now_ns - copy->read_ns;
    bool urgent = (unsigned)__builtin_popcount(copy->work.before.missing) >= copy->work.before.code.m;
    if (!urgent && took_ns > target_ns(copy)) {
        uint64_t rest_ns = 2 * (took_ns - target_ns(copy));
        uint64_t until_ns = now_ns + (rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX);
        copy->resume_ns = until_ns > copy->resume_ns ? until_ns : copy->resume_ns;
    }
}

/* ---- reading ---- */

static void on_unit_changed(void *data)
{
    copy_step(data);
}

/* What the next write needs: the targets' cells themselves, or the data of the next stripes. */
static void unit_want(struct shard_copy *copy)
{
    struct read_unit *unit = copy->unit;
    if (copy->work.recode) {
        uint64_t left = copy->work.before.stored_bytes - copy->next_offset;
        uint64_t stripe = (uint64_t)unit->geometry.code.k * unit->geometry.code.cell_bytes;
        uint64_t length = stripe * (READ_CALL_BYTES_MAX / unit->geometry.code.cell_bytes);
        length = length > RECODE_BYTES_MAX ? RECODE_BYTES_MAX / stripe * stripe : length;
        length = length == 0 ? stripe : length;
        read_unit_want_range(unit, copy->next_offset, length < left ? length : left);
        return;
    }
    for (unsigned i = 0; i < count_of(&copy->work.after); i++) {
        if ((copy->work.targets >> i & 1) != 0) {
            read_unit_want(unit, i, copy->next_stripe, run_end(copy));
        }
    }
}

/* What is over at once is seen by the next tick. */
static void read_begin(struct shard_copy *copy)
{
    enum errc rc =
        read_unit_new_at(copy->store, copy->executor, &copy->work.before, copy->work.sources, on_unit_changed, copy, &copy->unit);
    if (rc != ERRC_OK) {
        copy_fail(copy, rc, "its record does not describe readable data");
        return;
    }
    copy->unit->verify = true; /* what is made is stored */
    copy->unit->fetches = copy->work.lease.count > 0;
    unit_want(copy);
    copy->result.bytes_read += read_unit_bytes(copy->unit);
    copy->read_ns = env_now_ns(copy->store->env);
    copy->rounds++;
    copy->round_slow = false;
    read_unit_start(copy->unit);
}

/* A source that failed or kept it waiting is not waited for again in each round. */
static void sources_judge(struct shard_copy *copy)
{
    for (unsigned i = 0; i < count_of(&copy->work.before); i++) {
        enum unit_shard_state state = copy->unit->shards[i].state;
        copy->work.sources[i].readable = copy->work.sources[i].readable && state != UNIT_BAD && state != UNIT_LATE;
    }
}

static void read_end(struct shard_copy *copy)
{
    if (copy->unit->state == UNIT_FAILED) {
        copy_fail(copy, copy->unit->status,
                  copy->unit->status == ERRC_INTERNAL ? "the decoded data failed verification" : "too few good shards");
    } else {
        sources_judge(copy);
        round_took(copy, copy->read_ns);
        throttle(copy, read_unit_bytes(copy->unit));
        give_way(copy);
        (copy->work.recode ? write_recoded : write_targets)(copy);
    }
    read_unit_free(copy->unit);
    copy->unit = NULL;
}

/* ---- steps ---- */

static void calls_leave(struct shard_copy *copy)
{
    timer_stop(copy->executor, &copy->timer);
    if (copy->unit != NULL) {
        read_unit_free(copy->unit);
        copy->unit = NULL;
    }
    while (!list_empty(&copy->writes)) {
        shard_call_detach(container_of(copy->writes.next, struct shard_call, node));
    }
}

static void copy_end(struct shard_copy *copy)
{
    struct shard_copy_result result = copy->result; /* done may free it */
    result.slow = 2 * copy->slow_rounds > copy->rounds;
    calls_leave(copy);
    copy->done(copy->data, &result);
}

static void copy_step(struct shard_copy *copy)
{
    if (copy->unit != NULL && copy->unit->state != UNIT_READING) {
        read_end(copy);
    }
    bool rests = env_now_ns(copy->store->env) < copy->resume_ns; /* also behind the last stripe: most extents have one */
    bool waits = copy->unit != NULL || !list_empty(&copy->writes) || rests;
    if (copy->result.status != ERRC_OK || (!waits && copy->next_stripe == copy->geometry.stripe_count)) {
        copy_end(copy);
    } else if (!waits) {
        read_begin(copy);
    }
}

static void on_tick(struct task *task)
{
    struct shard_copy *copy = container_of(task, struct shard_copy, timer.task);
    uint64_t now_ns = env_now_ns(copy->store->env);
    if (copy->unit != NULL) {
        read_unit_tick(copy->unit, now_ns, HEDGE_NS);
    }
    list_for_each(node, &copy->writes) {
        if (shard_call_idle_ms(container_of(node, struct shard_call, node), now_ns) > copy->store->config.call_timeout_ms) {
            copy_fail(copy, ERRC_UNAVAILABLE, "a disk did not store its shard");
        }
    }
    timer_start(copy->executor, &copy->timer, TICK_MS);
    copy_step(copy);
}

struct shard_copy *shard_copy_start(struct data_store *store, struct executor *executor, const struct shard_copy_work *work,
                                    void (*done)(void *data, const struct shard_copy_result *result), void *data)
{
    struct shard_copy *copy = mem_zalloc(sizeof(*copy));
    *copy = (struct shard_copy){ .store = store, .executor = executor, .work = *work, .done = done, .data = data };
    list_init(&copy->writes);
    copy->timer.task.run = on_tick;
    timer_start(executor, &copy->timer, TICK_MS);
    if (geometry_init(&copy->geometry, work->after.stored_bytes, &work->after.code) == ERRC_OK) {
        read_begin(copy);
    } else {
        copy_fail(copy, ERRC_CORRUPT, "its erasure scheme is invalid");
    }
    return copy;
}

void shard_copy_free(struct shard_copy *copy)
{
    calls_leave(copy);
    if (copy->batch != NULL) {
        write_batch_free(copy->batch);
    }
    mem_free(copy);
}
