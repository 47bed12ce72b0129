#include "upkeep/packer.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/data/object_writer.h"
#include "upkeep/pack_layout.h"

#define REST_MS_DEFAULT 10000
#define FILL_PERCENT_DEFAULT 75
#define FULL_PERCENT 50             /* of data, where records take the rest */
#define REST_SHARE 20               /* walking over what is not to be packed takes one part in so many of the time */
#define PAGE_ARENA_BYTES (8u << 20)
#define SPARSE_PAGE 100
#define QUICK_NS UINT64_C(20000000) /* a step that takes longer has others waiting for the same disks: a rest as long follows */

struct packer {
    struct packer_config config;
    struct timer timer;
    void (*timer_next)(struct packer *packer);
    bool busy, stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    uint64_t step_began_ns;
    bool useful;                   /* the step */
    uint64_t walked_ns;            /* in steps of this pass that were not */

    struct meta_op page;           /* whose answer is being worked off */
    struct arena page_arena;
    struct meta_op command;

    uint64_t bucket, seq;          /* how far the walk of inline objects is */
    uint8_t key[KEY_BYTES_MAX];
    size_t key_len;
    uint32_t wanted_bytes;         /* in a page: what the last bucket's extents take */
    struct pack pack;
    struct slice rest;             /* of the pack: what the writer has not taken yet */
    struct object_writer *writer;
    struct meta_command packing; /* the last OBJECTS_PACK */

    uint32_t sparse_at;            /* of the page */
    struct extent_id sparse_after;
    struct session_read pin;       /* with `pinned` */
    bool pinned;
    struct object_reader *reader;
    struct enc unpacked;           /* the extent's bytes */
    struct arena unpack_arena;

    _Atomic uint64_t packed_count, unpacked_count;
};

static void inline_ask(struct packer *packer);
static void sparse_next(struct packer *packer);
static void pass_begin(struct packer *packer);

static void packer_free(struct packer *packer)
{
    void (*done)(void *data) = packer->stop_done;
    void *data = packer->stop_data;
    timer_stop(packer->config.executor, &packer->timer);
    pack_done(&packer->pack);
    enc_free(&packer->unpacked);
    mem_free(packer);
    done(data);
}

static void op_end(struct meta_op *op)
{
    if (op->client != NULL) {
        meta_op_release(op);
    }
    *op = (struct meta_op){ .client = NULL };
}

static void page_end(struct packer *packer)
{
    op_end(&packer->page);
    arena_done(&packer->page_arena);
}

static void page_ask(struct packer *packer, const struct meta_query *query, void (*done)(struct meta_op *op))
{
    page_end(packer);
    arena_init(&packer->page_arena, PAGE_ARENA_BYTES);
    meta_op_init(&packer->page, packer->config.executor, &packer->page_arena, done, packer);
    packer->step_began_ns = env_now_ns(packer->config.store->env);
    meta_query(packer->config.store->meta, &packer->page, query);
}

static void propose(struct packer *packer, const struct meta_command *command, void (*done)(struct meta_op *op))
{
    op_end(&packer->command);
    meta_op_init(&packer->command, packer->config.executor, NULL, done, packer);
    meta_propose(packer->config.store->meta, &packer->command, command);
}

static bool may_work(const struct packer *packer)
{
    return !packer->stopping && (packer->config.may == NULL || packer->config.may(packer->config.may_data));
}

static void pin_end(struct packer *packer)
{
    if (packer->pinned) {
        session_read_end(packer->config.store->session, &packer->pin);
        packer->pinned = false;
    }
}

static void pass_end(struct packer *packer)
{
    pin_end(packer);
    page_end(packer);
    op_end(&packer->command);
    packer->busy = false;
    if (packer->stopping) {
        packer_free(packer);
        return;
    }
    uint64_t rest_ms = packer->walked_ns / 1000000u * REST_SHARE;
    rest_ms = rest_ms > packer->config.rest_ms ? rest_ms : packer->config.rest_ms;
    packer->timer_next = pass_begin;
    timer_start(packer->config.executor, &packer->timer, rest_ms);
}

/* Goes on after one extent: at once, or after a rest. */
static void step_end(struct packer *packer, void (*next)(struct packer *packer))
{
    uint64_t took_ns = env_now_ns(packer->config.store->env) - packer->step_began_ns;
    packer->walked_ns += packer->useful ? 0 : took_ns;
    packer->useful = false;
    packer->timer_next = next;
    timer_start(packer->config.executor, &packer->timer, took_ns > QUICK_NS ? took_ns / 1000000u : 0);
}

static void timer_run(struct task *task)
{
    struct packer *packer = container_of(container_of(task, struct timer, task), struct packer, timer);
    packer->busy = true;
    if (may_work(packer)) {
        packer->timer_next(packer);
    } else {
        pass_end(packer);
    }
}

/* ---- unpacking ---- */

static void sparse_done(struct packer *packer)
{
    object_reader_close(packer->reader);
    packer->reader = NULL;
    arena_done(&packer->unpack_arena);
    packer->sparse_at++;
    step_end(packer, sparse_next);
}

static void unpack_answered(struct meta_op *op)
{
    struct packer *packer = op->data;
    if (op->status == ERRC_OK && op->result.outcome == META_OK) {
        atomic_fetch_add(&packer->unpacked_count, op->result.value);
        packer->useful = true;
    } /* else it stands in the next pass's list, if it still has to */
    sparse_done(packer);
}

static void unpack_propose(struct packer *packer)
{
    struct meta_command command = { .type = META_CMD_OBJECTS_UNPACK };
    if (pack_read(enc_slice(&packer->unpacked), &packer->unpack_arena, &command.objects_pack, NULL) != ERRC_OK) {
        sparse_done(packer);
        return;
    }
    command.objects_pack.extent.id = packer->sparse_after;
    propose(packer, &command, unpack_answered);
}

static void sparse_pump(void *data)
{
    struct packer *packer = data;
    for (;;) {
        struct slice bytes;
        struct buffer *buffer;
        enum errc rc = object_reader_next(packer->reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return; /* on_ready comes back here */
        }
        if (rc != ERRC_OK) { /* repair has heard of it */
            sparse_done(packer);
            return;
        }
        if (bytes.len == 0) {
            unpack_propose(packer);
            return;
        }
        enc_raw(&packer->unpacked, bytes.data, bytes.len);
        buffer_unref(buffer);
    }
}

static void sparse_read(struct packer *packer, const struct extent *extent)
{
    const struct meta_data_extent whole = { .extent = *extent, .length = extent->logical_bytes };
    const struct object_reader_params params = {
        .executor = packer->config.executor, .length = extent->logical_bytes, .session = packer->pin.session, .index = packer->pin.index,
        .extent_count = 1, .extents = &whole, .extents_until = extent->logical_bytes, .on_ready = sparse_pump, .data = packer,
    };
    packer->sparse_after = extent->id;
    enc_reset(&packer->unpacked);
    arena_init(&packer->unpack_arena, PAGE_ARENA_BYTES);
    packer->reader = object_reader_open(packer->config.store, &params);
    sparse_pump(packer);
}

static void sparse_answered(struct meta_op *op)
{
    struct packer *packer = op->data;
    packer->sparse_at = 0;
    if (op->status == ERRC_OK) {
        sparse_next(packer);
    } else {
        pass_end(packer);
    }
}

static void sparse_ask(struct packer *packer)
{
    const struct meta_query query = { .type = META_QRY_SPARSE, .extent = packer->sparse_after, .limit = SPARSE_PAGE };
    session_read_begin(packer->config.store->session, &packer->pin); /* until the page is done: what it names stays */
    packer->pinned = true;
    page_ask(packer, &query, sparse_answered);
}

static void sparse_next(struct packer *packer)
{
    const struct meta_repair_reply *page = &packer->page.repair;
    packer->step_began_ns = env_now_ns(packer->config.store->env);
    if (packer->sparse_at < page->count) {
        sparse_read(packer, &page->extents[packer->sparse_at]);
        return;
    }
    pin_end(packer);
    if (page->count == SPARSE_PAGE) {
        sparse_ask(packer);
    } else {
        inline_ask(packer);
    }
}

/* ---- packing ---- */

static void walk_to(struct packer *packer, uint64_t bucket, struct slice key, uint64_t seq)
{
    packer->bucket = bucket;
    packer->seq = seq;
    packer->key_len = key.len;
    if (key.len > 0) {
        memcpy(packer->key, key.data, key.len);
    }
}

static bool never_proposed(enum errc status)
{
    return status == ERRC_LIMIT || status == ERRC_INVALID || status == ERRC_UNSUPPORTED || status == ERRC_FORMAT || status == ERRC_NO_SPACE;
}

static void pack_answered(struct meta_op *op)
{
    struct packer *packer = op->data;
    const struct meta_packed *last = &packer->pack.objects[packer->pack.count - 1];
    if (op->status == ERRC_UNSUPPORTED && last->bytes.len > 0) { /* below level 11 the command cannot carry nonces */
        for (uint32_t i = 0; i < packer->pack.count; i++) {
            packer->pack.objects[i].bytes = SLICE_EMPTY;
        }
        propose(packer, &packer->packing, pack_answered);
        return;
    }
    bool refused = op->status == ERRC_OK && op->result.outcome != META_OK; /* all deleted, the session closed, or a new map */
    if (refused || never_proposed(op->status)) {
        object_writer_discard(packer->writer);
    } else {
        object_writer_keep(packer->writer); /* also where the outcome is unknown: the orphan sweep finds it out */
    }
    packer->writer = NULL;
    if (op->status != ERRC_OK) {
        pass_end(packer);
        return;
    }
    atomic_fetch_add(&packer->packed_count, op->result.value);
    packer->useful = !refused;
    walk_to(packer, packer->bucket, last->key, last->seq);
    step_end(packer, inline_ask);
}

static void pack_written(void *data, const struct object_writer_result *result)
{
    struct packer *packer = data;
    if (result->status != ERRC_OK) { /* its class may want disks that are away: another bucket's may not */
        object_writer_discard(packer->writer);
        packer->writer = NULL;
        walk_to(packer, packer->bucket + 1, SLICE_EMPTY, 0);
        step_end(packer, inline_ask);
        return;
    }
    ASSERT(result->extent_count == 1);
    packer->packing = (struct meta_command){
        .type = META_CMD_OBJECTS_PACK,
        .objects_pack = { .bucket_id = packer->bucket,
                          .session = result->session,
                          .map_revision = result->map_revision,
                          .extent = result->extents[0],
                          .count = packer->pack.count,
                          .objects = packer->pack.objects },
    };
    propose(packer, &packer->packing, pack_answered);
}

static void pack_push(void *data)
{
    struct packer *packer = data;
    packer->rest = slice_skip(packer->rest, object_writer_push(packer->writer, packer->rest));
    if (packer->rest.len == 0) { /* else on_ready comes back here */
        object_writer_finish(packer->writer, SLICE_EMPTY, pack_written);
    }
}

static void pack_write(struct packer *packer)
{
    const struct meta_inline_reply *page = &packer->page.inlined;
    const struct object_writer_params params = {
        .executor = packer->config.executor,
        .length = packer->pack.bytes,
        .class_k = page->class_k,
        .class_m = page->class_m,
        .class_medium = page->class_medium,
        .never_inline = true,
        .on_ready = pack_push,
        .data = packer,
        .owner = { .bucket_id = page->bucket_id, .key = slice_str(""), .proposer_wall_ms = env_wall_ms(packer->config.store->env) },
    };
    packer->bucket = page->bucket_id;
    packer->writer = object_writer_open(packer->config.store, &params);
    packer->rest = pack_finish(&packer->pack);
    pack_push(packer);
}

/* False: what there is does not fill an extent, or is more records than data: copies take less than that. */
static bool pack_fill(struct packer *packer)
{
    const struct meta_inline_reply *page = &packer->page.inlined;
    pack_begin(&packer->pack, page->class_k);
    for (uint32_t i = 0; i < page->count && !packer->pack.full; i++) {
        struct meta_command record;
        if (meta_command_decode(page->objects[i].record, &packer->page_arena, &record) == ERRC_OK) {
            (void)pack_add(&packer->pack, page->objects[i].seq, &record); /* `full` says it */
        }
    }
    unsigned percent = packer->config.fill_percent;
    percent = packer->pack.full && percent > FULL_PERCENT ? FULL_PERCENT : percent;
    return packer->pack.count > 0 && packer->pack.used >= packer->pack.bytes / 100 * percent;
}

/* An extent of whole copies would take as much as the metadata do. */
static bool is_coded(const struct packer *packer, const struct meta_inline_reply *page)
{
    return page->class_k > 1 &&
           object_writer_k(packer->config.store, pack_bytes(page->class_k), page->class_k, page->class_m) == page->class_k;
}

static void inline_answered(struct meta_op *op)
{
    struct packer *packer = op->data;
    const struct meta_inline_reply *page = &op->inlined;
    uint32_t asked_bytes = packer->wanted_bytes;
    if (op->status != ERRC_OK) {
        pass_end(packer);
        return;
    }
    if (page->count > 0 && !is_coded(packer, page)) {
        walk_to(packer, page->bucket_id + 1, SLICE_EMPTY, 0);
        step_end(packer, inline_ask);
        return;
    }
    packer->wanted_bytes = page->count > 0 ? pack_bytes(page->class_k) : asked_bytes;
    if (page->count > 0 && packer->wanted_bytes > asked_bytes) { /* again, for a wider class than the last bucket's */
        step_end(packer, inline_ask);
    } else if (page->count > 0 && pack_fill(packer)) {
        pack_write(packer);
    } else if (page->more) {
        walk_to(packer, page->bucket_id, page->key, page->seq);
        step_end(packer, inline_ask);
    } else {
        pass_end(packer);
    }
}

static void inline_ask(struct packer *packer)
{
    const struct meta_query query = {
        .type = META_QRY_INLINE, .bucket_id = packer->bucket, .key = slice_of(packer->key, packer->key_len), .marker_seq = packer->seq,
        .limit = packer->config.object_bytes_min, .range_length = packer->wanted_bytes,
    };
    page_ask(packer, &query, inline_answered);
}

/* ---- doors ---- */

static void pass_begin(struct packer *packer)
{
    packer->walked_ns = 0;
    packer->sparse_after = (struct extent_id){ { 0 } };
    packer->wanted_bytes = pack_bytes(1);
    walk_to(packer, 0, SLICE_EMPTY, 0);
    sparse_ask(packer);
}

struct packer *packer_start(const struct packer_config *config)
{
    struct packer *packer = mem_zalloc(sizeof(*packer));
    packer->config = *config;
    packer->config.rest_ms = config->rest_ms > 0 ? config->rest_ms : REST_MS_DEFAULT;
    packer->config.object_bytes_min = config->object_bytes_min > 0 ? config->object_bytes_min : PACK_OBJECT_BYTES_MIN;
    packer->config.fill_percent = config->fill_percent > 0 ? config->fill_percent : FILL_PERCENT_DEFAULT;
    packer->timer.task.run = timer_run;
    packer->timer_next = pass_begin;
    timer_start(config->executor, &packer->timer, packer->config.rest_ms);
    return packer;
}

void packer_stop(struct packer *packer, void (*done)(void *data), void *data)
{
    ASSERT(!packer->stopping);
    packer->stopping = true;
    packer->stop_done = done;
    packer->stop_data = data;
    if (!packer->busy) {
        packer_free(packer);
    }
}

uint64_t packer_packed(const struct packer *packer)
{
    return atomic_load(&packer->packed_count);
}

uint64_t packer_unpacked(const struct packer *packer)
{
    return atomic_load(&packer->unpacked_count);
}
