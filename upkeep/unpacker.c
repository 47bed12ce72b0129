#include "upkeep/unpacker.h"

#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "upkeep/pack_layout.h"

#define PAGE_EXTENTS 512
#define ARENA_BYTES  (8u << 20)
#define JOBS_MIN     4 /* at a time; more for a longer page */
#define JOBS_MAX     32

struct unpacker {
    struct unpacker_config config;
    struct timer timer;
    struct meta_op page;
    struct arena arena;
    struct session_read pin; /* keeps the page's extents from being freed */
    bool asks, has_page, stopping;
    uint32_t page_at, page_count;
    struct extent_id after;
    unsigned job_count;
};

struct unpack_job {
    struct unpacker *unpacker;
    struct extent_id extent;
    struct object_reader *reader;
    struct enc bytes;
    struct meta_op op;
};

static void wake(struct unpacker *unpacker)
{
    timer_start(unpacker->config.executor, &unpacker->timer, 0);
}

/* ---- one extent ---- */

/* After a failure the extent is in the next pass's list. */
static void job_end(struct unpack_job *job)
{
    object_reader_close(job->reader);
    enc_free(&job->bytes);
    job->unpacker->job_count--;
    wake(job->unpacker);
    mem_free(job);
}

static void on_answered(struct meta_op *op)
{
    struct unpack_job *job = op->data;
    const struct unpacker_config *config = &job->unpacker->config;
    if (op->status == ERRC_OK && op->result.outcome == META_OK) {
        config->on_unpacked(config->data, op->result.value);
    }
    meta_op_release(op);
    job_end(job);
}

static void job_propose(struct unpack_job *job)
{
    const struct unpacker_config *config = &job->unpacker->config;
    struct meta_command command = { .type = META_CMD_OBJECTS_UNPACK };
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    if (pack_read(enc_slice(&job->bytes), &arena, &command.objects_pack, NULL) == ERRC_OK) {
        command.objects_pack.extent.id = job->extent;
        meta_op_init(&job->op, config->executor, NULL, on_answered, job);
        meta_propose(config->store->meta, &job->op, &command);
    } else {
        job_end(job);
    }
    arena_done(&arena);
}

static void job_read(void *data)
{
    struct unpack_job *job = data;
    for (;;) {
        struct slice bytes;
        struct buffer *buffer;
        const enum errc rc = object_reader_next(job->reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return; /* on_ready comes back here */
        }
        if (rc != ERRC_OK) { /* repair has heard of it */
            job_end(job);
            return;
        }
        if (bytes.len == 0) {
            job_propose(job);
            return;
        }
        enc_raw(&job->bytes, bytes.data, bytes.len);
        buffer_unref(buffer);
    }
}

static void job_start(struct unpacker *unpacker, const struct extent *extent)
{
    struct unpack_job *job = mem_zalloc(sizeof(*job));
    const struct meta_data_extent whole = { .extent = *extent, .length = extent->logical_bytes };
    const struct object_reader_params params = {
        .executor = unpacker->config.executor,
        .length = extent->logical_bytes,
        .session = unpacker->pin.session,
        .index = unpacker->pin.index,
        .extent_count = 1,
        .extents = &whole,
        .extents_until = extent->logical_bytes,
        .on_ready = job_read,
        .data = job,
    };
    unpacker->job_count++;
    unpacker->after = extent->id;
    job->unpacker = unpacker;
    job->extent = extent->id;
    job->reader = object_reader_open(unpacker->config.store, &params);
    job_read(job);
}

/* ---- pages ---- */

static void on_page(struct meta_op *op)
{
    struct unpacker *unpacker = op->data;
    unpacker->asks = false;
    unpacker->has_page = true;
    unpacker->page_at = 0;
    unpacker->page_count = op->status == ERRC_OK ? op->repair.count : 0;
    wake(unpacker);
}

static void page_ask(struct unpacker *unpacker)
{
    const struct meta_query query = { .type = META_QRY_SPARSE, .extent = unpacker->after, .limit = PAGE_EXTENTS };
    unpacker->asks = true;
    session_read_begin(unpacker->config.store->session, &unpacker->pin);
    arena_init(&unpacker->arena, ARENA_BYTES);
    meta_op_init(&unpacker->page, unpacker->config.executor, &unpacker->arena, on_page, unpacker);
    meta_query(unpacker->config.store->meta, &unpacker->page, &query);
}

static void page_end(struct unpacker *unpacker)
{
    if (unpacker->has_page) {
        session_read_end(unpacker->config.store->session, &unpacker->pin);
        meta_op_release(&unpacker->page);
        arena_done(&unpacker->arena);
        unpacker->has_page = false;
        unpacker->page_count = 0;
    }
}

static void unpacker_free(struct unpacker *unpacker)
{
    const struct unpacker_config config = unpacker->config;
    timer_stop(config.executor, &unpacker->timer);
    mem_free(unpacker);
    config.on_stopped(config.data);
}

static void on_timer(struct task *task)
{
    struct unpacker *unpacker = container_of(task, struct unpacker, timer.task);
    const bool may = !unpacker->stopping && unpacker->config.may(unpacker->config.data);
    const bool more = !unpacker->has_page || unpacker->page_count == PAGE_EXTENTS;
    const unsigned jobs_max = JOBS_MIN + (JOBS_MAX - JOBS_MIN) * unpacker->page_count / PAGE_EXTENTS;
    while (may && unpacker->page_at < unpacker->page_count && unpacker->job_count < jobs_max) {
        job_start(unpacker, &unpacker->page.repair.extents[unpacker->page_at++]);
    }
    if (unpacker->asks || unpacker->job_count > 0) {
        return;
    }
    page_end(unpacker);
    if (unpacker->stopping) {
        unpacker_free(unpacker);
    } else if (may && more) {
        page_ask(unpacker);
    } else {
        unpacker->after = (struct extent_id){ { 0 } };
        timer_start(unpacker->config.executor, &unpacker->timer, unpacker->config.rest_ms);
        unpacker->config.on_pass_end(unpacker->config.data);
    }
}

struct unpacker *unpacker_start(const struct unpacker_config *config)
{
    struct unpacker *unpacker = mem_zalloc(sizeof(*unpacker));
    unpacker->config = *config;
    unpacker->timer.task.run = on_timer;
    timer_start(config->executor, &unpacker->timer, config->rest_ms);
    return unpacker;
}

void unpacker_stop(struct unpacker *unpacker)
{
    unpacker->stopping = true;
    wake(unpacker);
}
