#include "upkeep/packer.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "gateway/data/object_writer.h"
#include "upkeep/pack_backlog.h"
#include "upkeep/pack_job.h"
#include "upkeep/unpacker.h"

#define REST_MS_DEFAULT      10000
#define LOOK_MS              1000 /* between looks at the backlog */
#define FILL_PERCENT_DEFAULT 75
#define FULL_PERCENT         50 /* of data, where records take the rest */
#define REST_SHARE           20 /* walking over what is not to be packed takes one part in so many of the time */
#define PAGE_BYTES           (2u << 20)
#define PAGE_ARENA_BYTES     (8u << 20)
#define JOBS_MIN             2
#define JOBS_MAX             64
#define BYTES_PER_JOB        (128u << 10) /* each such amount of work allows one more job at a time */
#define EARLY_SHARE          16           /* this part of the backlog's limit ends the fixed rest, */
#define URGENT_SHARE         4            /* and this part ends any rest */

/* A position in the queue. With an empty key it is the start of the bucket. */
struct pack_cursor {
    uint64_t bucket, seq;
    uint8_t key[KEY_BYTES_MAX];
    size_t key_len;
};

enum pass_state { PASS_RESTING, PASS_WALKING, PASS_AT_END, PASS_ABANDONED };

struct pack_pass {
    enum pass_state state;
    struct pack_cursor cursor;
    uint64_t failed_bucket; /* its scheme may need disks that are offline, while another bucket's does not */
    uint64_t packed_bytes;
    uint64_t walked_ns; /* for pages that gave nothing to pack */
    uint64_t ended_ns;
    bool is_next_wanted;
};

struct pack_page {
    struct meta_op op;
    struct arena arena;
    bool is_there, is_useful;
    uint32_t at; /* the first object that is not laid out yet */
    uint64_t asked_ns;
};

struct packer {
    struct packer_config config;
    struct timer step_timer, look_timer;
    struct pack_pass pass;
    struct pack_page page;
    struct meta_op look;
    bool asks; /* for a page or the backlog; never both, so that the counters arrive in order */
    unsigned job_count;
    struct pack_backlog backlog;
    struct unpacker *unpacker; /* NULL once it has stopped */
    void (*stop_done)(void *data);
    void *stop_data;
    _Atomic uint64_t packed_count, unpacked_count, backlog_bytes;
    atomic_bool overflows;
};

static uint64_t now_ns(const struct packer *packer)
{
    return env_now_ns(packer->config.store->env);
}

static bool may_work(const struct packer *packer)
{
    return packer->stop_done == NULL && (packer->config.may == NULL || packer->config.may(packer->config.may_data));
}

static void wake(struct packer *packer)
{
    timer_start(packer->config.executor, &packer->step_timer, 0);
}

/* ---- the backlog ---- */

static void backlog_publish(struct packer *packer)
{
    const bool overflows = pack_backlog_judge(&packer->backlog, packer->config.backlog_bytes_max);
    atomic_store(&packer->backlog_bytes, packer->backlog.bytes);
    if (atomic_exchange(&packer->overflows, overflows) != overflows && packer->config.on_overflow != NULL) {
        packer->config.on_overflow(packer->config.may_data, overflows);
    }
}

static void answer_note(struct packer *packer, const struct meta_op *op)
{
    packer->asks = false;
    if (op->status == ERRC_OK && op->inlined.is_from_queue) {
        pack_backlog_observe(&packer->backlog, op->inlined.queued_bytes);
    }
    wake(packer);
}

static void on_looked(struct meta_op *op)
{
    answer_note(op->data, op);
    meta_op_release(op);
}

/* A page from beyond the last bucket has only the counter. This goes on while slow disks hold up a pass. */
static void on_look_due(struct task *task)
{
    struct packer *packer = container_of(task, struct packer, look_timer.task);
    const struct meta_query query = { .type = META_QRY_INLINE, .bucket_id = UINT64_MAX, .from = 1 };
    timer_start(packer->config.executor, &packer->look_timer, poll_delay_ms(packer->config.executor->env, LOOK_MS));
    if (!may_work(packer)) {
        packer->backlog = (struct pack_backlog){ .bytes = 0 };
        wake(packer);
    } else if (!packer->asks) {
        packer->asks = true;
        meta_op_init(&packer->look, packer->config.executor, NULL, on_looked, packer);
        meta_query(packer->config.store->meta, &packer->look, &query);
    }
}

/* ---- extents ---- */

static void cursor_set(struct pack_cursor *cursor, uint64_t bucket, struct slice key, uint64_t seq)
{
    cursor->bucket = bucket;
    cursor->seq = seq;
    cursor->key_len = key.len;
    if (key.len > 0) {
        memcpy(cursor->key, key.data, key.len);
    }
}

static void on_job_done(void *data, const struct pack_job_result *result)
{
    struct packer *packer = data;
    packer->job_count--;
    packer->pass.packed_bytes += result->bytes;
    pack_backlog_packed(&packer->backlog, result->bytes);
    atomic_fetch_add(&packer->packed_count, result->packed_count);
    if (result->write_status != ERRC_OK) {
        packer->pass.failed_bucket = result->bucket_id;
    } else if (result->command_status != ERRC_OK) {
        packer->pass.state = PASS_ABANDONED;
    }
    wake(packer);
}

/* A backlog that an earlier leader left is not in the estimate, and shows as a long pass. */
static bool has_room(const struct packer *packer)
{
    const uint64_t work_bytes = packer->backlog.bytes + packer->pass.packed_bytes;
    return packer->job_count < JOBS_MAX && packer->job_count < JOBS_MIN + work_bytes / BYTES_PER_JOB;
}

/* The bytes of objects below which an extent is mostly padding or records, and takes more space than copies do. */
static uint32_t data_bytes_min(const struct packer *packer, uint32_t extent_bytes, bool is_full)
{
    const unsigned percent = packer->config.fill_percent;
    return extent_bytes / 100 * (is_full && percent > FULL_PERCENT ? FULL_PERCENT : percent);
}

static struct pack *pack_lay_out(struct pack_page *page)
{
    const struct meta_inline_reply *reply = &page->op.inlined;
    struct pack *pack = mem_zalloc(sizeof(*pack));
    pack_begin(pack, reply->class_k);
    while (page->at < reply->count && !pack->full) {
        const struct meta_inline_object *object = &reply->objects[page->at];
        struct meta_command record;
        const bool is_valid = meta_command_decode(object->record, &page->arena, &record) == ERRC_OK;
        if (!is_valid || pack_add(pack, object->seq, &record) || pack->count == 0) { /* the last: it fits no extent */
            page->at++;
        }
    }
    return pack;
}

static void pack_drop(struct pack *pack)
{
    pack_done(pack);
    mem_free(pack);
}

static void pack_submit(struct packer *packer, struct pack *pack)
{
    const struct meta_inline_reply *reply = &packer->page.op.inlined;
    if (pack->count == 0 || pack->used < data_bytes_min(packer, pack->bytes, pack->full)) {
        pack_drop(pack);
        return;
    }
    const struct meta_packed *last = &pack->objects[pack->count - 1];
    cursor_set(&packer->pass.cursor, reply->bucket_id, last->key, last->seq);
    packer->page.is_useful = true;
    packer->job_count++;
    pack_job_start(&(struct pack_job_params){ packer->config.store, packer->config.executor, reply, pack, on_job_done, packer });
}

/* ---- pages ---- */

static void on_page(struct meta_op *op)
{
    struct packer *packer = op->data;
    packer->page.is_there = true;
    if (op->status != ERRC_OK) {
        packer->pass.state = PASS_ABANDONED;
    }
    answer_note(packer, op);
}

static void page_ask(struct packer *packer)
{
    const struct pack_cursor *cursor = &packer->pass.cursor;
    const struct meta_query query = {
        .type = META_QRY_INLINE,
        .bucket_id = cursor->bucket,
        .key = slice_of(cursor->key, cursor->key_len),
        .marker_seq = cursor->seq,
        .limit = packer->config.object_bytes_min,
        .range_length = PAGE_BYTES,
        .from = packer->config.object_bytes_min == PACK_OBJECT_BYTES_MIN ? data_bytes_min(packer, pack_bytes(1), true) : 0,
    };
    packer->asks = true;
    packer->page = (struct pack_page){ .asked_ns = now_ns(packer) };
    arena_init(&packer->page.arena, PAGE_ARENA_BYTES);
    meta_op_init(&packer->page.op, packer->config.executor, &packer->page.arena, on_page, packer);
    meta_query(packer->config.store->meta, &packer->page.op, &query);
}

static void page_release(struct packer *packer)
{
    struct pack_page *page = &packer->page;
    if (page->is_there) {
        packer->pass.walked_ns += page->is_useful ? 0 : now_ns(packer) - page->asked_ns;
        page->is_there = false;
        meta_op_release(&page->op);
        arena_done(&page->arena);
    }
}

static bool page_is_full(const struct meta_inline_reply *reply)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < reply->count; i++) {
        bytes += reply->objects[i].record.len;
    }
    return reply->more && (bytes >= PAGE_BYTES || reply->count == PACKED_OBJECTS_MAX);
}

static void page_leave(struct packer *packer, bool leaves_bucket)
{
    const struct meta_inline_reply *reply = &packer->page.op.inlined;
    if (!reply->more) {
        packer->pass.state = PASS_AT_END;
    } else if (leaves_bucket) {
        cursor_set(&packer->pass.cursor, reply->bucket_id + 1, SLICE_EMPTY, 0);
    } else {
        cursor_set(&packer->pass.cursor, reply->bucket_id, reply->key, reply->seq);
    }
    page_release(packer);
}

/* An extent of whole copies would take as much as the metadata do. */
static bool is_coded(const struct packer *packer, const struct meta_inline_reply *reply)
{
    return reply->class_k > 1 &&
           object_writer_k(packer->config.store, pack_bytes(reply->class_k), reply->class_k, reply->class_m) == reply->class_k;
}

/* Lays out one extent, or ends the page. */
static void page_step(struct packer *packer)
{
    struct pack_page *page = &packer->page;
    const struct meta_inline_reply *reply = &page->op.inlined;
    if (reply->count == 0 || !is_coded(packer, reply) || reply->bucket_id == packer->pass.failed_bucket) {
        page_leave(packer, reply->count > 0);
        return;
    }
    struct pack *pack = pack_lay_out(page);
    if (!pack->full && page->is_useful && page_is_full(reply)) { /* these objects begin the next page */
        pack_drop(pack);
        page_release(packer);
        return;
    }
    pack_submit(packer, pack);
    if (page->at == reply->count) { /* following a bucket's new objects would starve the other buckets */
        page_leave(packer, reply->is_from_queue && !page_is_full(reply));
    }
}

/* ---- passes ---- */

static bool pass_is_due(const struct packer *packer)
{
    const uint64_t rested_ns = now_ns(packer) - packer->pass.ended_ns;
    const uint64_t limit_bytes = packer->config.backlog_bytes_max;
    if (rested_ns < packer->pass.walked_ns * REST_SHARE) {
        return packer->backlog.bytes >= limit_bytes / URGENT_SHARE;
    }
    return packer->pass.is_next_wanted || packer->backlog.bytes >= limit_bytes / EARLY_SHARE;
}

/* The next look at the backlog decides when another pass begins. */
static void pass_end(struct packer *packer)
{
    if (packer->pass.state == PASS_AT_END) {
        pack_backlog_pass_end(&packer->backlog);
    }
    page_release(packer);
    packer->pass.state = PASS_RESTING;
    packer->pass.ended_ns = now_ns(packer);
}

static void pass_advance(struct packer *packer)
{
    struct pack_pass *pass = &packer->pass;
    if (!may_work(packer)) {
        pass->state = PASS_ABANDONED;
    }
    while (pass->state == PASS_WALKING && packer->page.is_there && has_room(packer)) {
        page_step(packer);
    }
    if (packer->asks) {
        return;
    }
    if (pass->state == PASS_WALKING && !packer->page.is_there) {
        page_ask(packer);
    } else if (pass->state != PASS_WALKING && packer->job_count == 0) {
        pass_end(packer);
    }
}

static void packer_free(struct packer *packer)
{
    void (*done)(void *data) = packer->stop_done;
    void *data = packer->stop_data;
    timer_stop(packer->config.executor, &packer->step_timer);
    timer_stop(packer->config.executor, &packer->look_timer);
    mem_free(packer);
    done(data);
}

static void on_step(struct task *task)
{
    struct packer *packer = container_of(task, struct packer, step_timer.task);
    if (packer->pass.state == PASS_RESTING && may_work(packer) && pass_is_due(packer)) {
        packer->pass = (struct pack_pass){ .state = PASS_WALKING };
        pack_backlog_pass_begin(&packer->backlog);
    }
    if (packer->pass.state != PASS_RESTING) {
        pass_advance(packer);
    }
    backlog_publish(packer);
    if (packer->unpacker == NULL && packer->pass.state == PASS_RESTING && !packer->asks) {
        packer_free(packer);
    }
}

/* ---- the unpacker ---- */

/* What it unpacks joins the backlog, and must not cause an overflow. */
static bool may_unpack(void *data)
{
    const struct packer *packer = data;
    return may_work(packer) && packer->backlog.bytes < packer->config.backlog_bytes_max / 2;
}

static void on_unpacked(void *data, uint64_t object_count)
{
    atomic_fetch_add(&((struct packer *)data)->unpacked_count, object_count);
}

/* A routine pass follows each of the unpacker's, so that what was unpacked shares extents with new objects. */
static void on_unpacker_pass_end(void *data)
{
    struct packer *packer = data;
    packer->pass.is_next_wanted = may_work(packer);
    wake(packer);
}

static void on_unpacker_stopped(void *data)
{
    struct packer *packer = data;
    packer->unpacker = NULL;
    wake(packer);
}

/* ---- interface ---- */

struct packer *packer_start(const struct packer_config *config)
{
    struct packer *packer = mem_zalloc(sizeof(*packer));
    packer->config = *config;
    packer->config.rest_ms = config->rest_ms > 0 ? config->rest_ms : REST_MS_DEFAULT;
    packer->config.object_bytes_min = config->object_bytes_min > 0 ? config->object_bytes_min : PACK_OBJECT_BYTES_MIN;
    packer->config.fill_percent = config->fill_percent > 0 ? config->fill_percent : FILL_PERCENT_DEFAULT;
    packer->config.backlog_bytes_max = config->backlog_bytes_max > 0 ? config->backlog_bytes_max : PACK_BACKLOG_BYTES_MAX;
    packer->step_timer.task.run = on_step;
    packer->look_timer.task.run = on_look_due;
    packer->pass.ended_ns = now_ns(packer);
    packer->unpacker = unpacker_start(&(struct unpacker_config){ config->store, config->executor, packer->config.rest_ms, may_unpack,
                                                                 on_unpacked, on_unpacker_pass_end, on_unpacker_stopped, packer });
    timer_start(config->executor, &packer->look_timer, 0);
    return packer;
}

void packer_stop(struct packer *packer, void (*done)(void *data), void *data)
{
    ASSERT(packer->stop_done == NULL);
    packer->stop_done = done;
    packer->stop_data = data;
    unpacker_stop(packer->unpacker);
}

uint64_t packer_packed(const struct packer *packer)
{
    return atomic_load(&packer->packed_count);
}

uint64_t packer_unpacked(const struct packer *packer)
{
    return atomic_load(&packer->unpacked_count);
}

uint64_t packer_backlog_bytes(const struct packer *packer)
{
    return atomic_load(&packer->backlog_bytes);
}

bool packer_overflows(const struct packer *packer)
{
    return atomic_load(&packer->overflows);
}
