#include "gateway/data/extent_writer.h"

#include "common/base/assert.h"
#include "common/base/buffer_arena.h"
#include "common/base/crypto/hash_feed.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/cluster/placement.h"
#include "common/rpc/rpc_own_links.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_links.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "gateway/data/object_seal.h"
#include "gateway/data/shard_call.h"
#include "gateway/data/write_batch.h"

#define ATTEMPTS_MAX 3
#define CLEAR_BYTES_MAX memory_share(256u << 10, 4096) /* of one buffer of bytes that wait to be hashed */
STATIC_ASSERT(MEMORY_LIMIT_BYTES_MIN / 4096 >= SEALED_TEXT_BYTES, "it holds a whole unit");
#define AVOID_MAX (ATTEMPTS_MAX * CODE_SHARDS_MAX)

enum shard_state { SHARD_IDLE, SHARD_OPENING, SHARD_OPEN, SHARD_CLOSING, SHARD_DURABLE, SHARD_FAILED };

struct shard_writer {
    enum shard_state state;
    enum errc status;          /* of FAILED */
    unsigned writes;           /* SHARD_WRITE under way */
    bool named;                /* the node has been told of it */
    bool keeps_to_own_link;    /* see struct rpc_call */
};

struct extent_writer {
    struct data_store *store;
    struct extent_writer_params params;
    struct data_budget *budget;
    enum extent_writer_state state;
    struct error error;
    struct extent extent;      /* grows into the result */
    uint64_t map_revision;     /* that it was placed by */
    struct geometry geometry;
    struct cluster_map_shard where[CODE_SHARDS_MAX];
    struct shard_writer shards[CODE_SHARDS_MAX];
    struct list calls;         /* of this attempt, under way */
    struct list batches;       /* oldest first; the last may be filling */
    struct write_batch *filling;
    uint32_t batch_cells;
    bool by_put;               /* one SHARD_PUT a shard */
    bool keeps_data;           /* one batch holds it all until the end */
    bool dropped;              /* a batch of this attempt is gone: its data are with its shards alone */
    uint64_t filled;           /* stored bytes so far */
    struct aead *sealer;       /* NULL: what is pushed is stored as it is */
    struct buffer *clear;      /* with a sealer and a feed: takes the next bytes for that */
    bool finishing;            /* footer is given */
    struct enc footer;
    unsigned attempts;
    struct disk_id avoid[AVOID_MAX];
    unsigned avoid_count;
    struct list earlier;          /* batches of the attempt before, until copied: all that was filled, in order */
    struct geometry earlier_geometry;
    uint64_t earlier_filled;
    uint64_t patience_end_ns; /* until then it waits for disks, and begins again however often; 0: no trouble yet */
    bool waits_for_disks;
    bool has_given_up;        /* its patience ended before enough disks were found */
    struct session_id_wait id_wait;
    uint64_t id_asked_ns;
    struct data_budget_wait budget_wait;
    bool waits_for_id, waits_for_budget;
    bool budget_held;          /* granted, not yet a batch */
    bool ended, discard;
};

static void writer_step(struct extent_writer *writer);
static void writer_free(struct extent_writer *writer);

static unsigned shard_count(const struct extent_writer *writer)
{
    return (unsigned)writer->extent.code.k + writer->extent.code.m;
}

static void writer_changed(struct extent_writer *writer)
{
    if (!writer->ended) {
        writer->params.on_change(writer->params.data);
    }
}

static void writer_fail(struct extent_writer *writer, enum errc code, const char *what)
{
    if (writer->state != EXTENT_FAILED) {
        writer->state = EXTENT_FAILED;
        (void)error_set(&writer->error, code, "write of an extent: %s", what); /* kept in the writer */
    }
}

/* ---- batches ---- */

static void batch_drop(struct extent_writer *writer, struct write_batch *batch)
{
    if (batch == writer->filling) {
        writer->filling = NULL;
    }
    data_budget_give(writer->budget, batch->budget_bytes);
    writer->params.window->used_bytes -= batch->budget_bytes;
    write_batch_free(batch);
}

/* Where in the stream that is hashed the unit or byte at this stored offset begins. */
static uint64_t hashed_offset(const struct extent_writer *writer, uint64_t stored)
{
    return writer->params.feed_first + (writer->sealer != NULL ? sealed_logical_bytes(stored) : stored);
}

/* Copies into the batch that is filling, and hands on what is new in it, also after a second attempt, to the feed. */
static size_t batch_fill(struct extent_writer *writer, struct slice bytes)
{
    struct write_batch *batch = writer->filling;
    struct hash_feed *feed = writer->params.feed;
    size_t taken = 0;
    enum errc rc = write_batch_fill(batch, writer->filled, bytes, writer->store->config.verify_encode, &taken);
    writer->filled += taken;
    while (feed != NULL && writer->sealer == NULL && hash_feed_added(feed) < writer->params.feed_first + writer->filled) {
        uint64_t at = hash_feed_added(feed) - writer->params.feed_first;
        struct buffer *buffer;
        struct slice piece = write_batch_peek(batch, at, &buffer);
        piece.len = piece.len < writer->filled - at ? piece.len : (size_t)(writer->filled - at);
        hash_feed_add(feed, buffer, piece);
    }
    if (rc != ERRC_OK) {
        writer_fail(writer, rc, "encoded cells do not decode");
    } else if (write_batch_full(batch)) {
        writer->filling = NULL;
    }
    return taken;
}

/* The batches have only ciphertext to hash. */
static void clear_keep(struct extent_writer *writer, struct slice bytes)
{
    if (writer->clear == NULL || writer->clear->capacity - writer->clear->len < bytes.len) {
        uint64_t left = writer->params.bytes - writer->filled;
        buffer_unref(writer->clear);
        writer->clear = buffer_new(left < CLEAR_BYTES_MAX ? (size_t)left : CLEAR_BYTES_MAX);
    }
    uint8_t *target = writer->clear->data + writer->clear->len;
    memcpy(target, bytes.data, bytes.len);
    writer->clear->len += bytes.len;
    hash_feed_add(writer->params.feed, writer->clear, slice_of(target, bytes.len));
}

/* Seals some of one unit into the batch that is filling, in which all of that unit lies. */
static size_t batch_seal(struct extent_writer *writer, struct slice bytes)
{
    const uint64_t unit = writer->filled / SEALED_UNIT_BYTES, unit_end = (unit + 1) * SEALED_UNIT_BYTES;
    const uint64_t text_end = (unit_end < writer->params.bytes ? unit_end : writer->params.bytes) - SEALED_TAG_BYTES;
    if (writer->filled % SEALED_UNIT_BYTES == 0) {
        uint8_t nonce[AEAD_NONCE_BYTES];
        sealed_unit_nonce(&writer->params.transform, unit, nonce);
        aead_begin(writer->sealer, nonce, SLICE_EMPTY);
    }
    bytes.len = bytes.len < text_end - writer->filled ? bytes.len : (size_t)(text_end - writer->filled);
    uint8_t *target = write_batch_place(writer->filling, writer->filled, &bytes.len);
    if (writer->params.feed != NULL) {
        clear_keep(writer, bytes);
    }
    aead_update(writer->sealer, bytes, target);
    size_t taken = batch_fill(writer, slice_of(target, bytes.len));
    ASSERT(taken == bytes.len);
    if (writer->filled == text_end) {
        uint8_t tag[SEALED_TAG_BYTES];
        aead_seal_end(writer->sealer, tag);
        taken = batch_fill(writer, slice_of(tag, sizeof(tag)));
        ASSERT(taken == sizeof(tag));
    }
    return bytes.len;
}

static bool batch_hashed(const struct extent_writer *writer, const struct write_batch *batch)
{
    uint64_t end = write_batch_end(batch);
    end = end < writer->params.bytes ? end : writer->params.bytes;
    return writer->params.feed == NULL || hash_feed_want(writer->params.feed, hashed_offset(writer, end));
}

/* Bits of the shards whose node is on this machine. Without huge pages, its disk would lose more than the copy costs. */
static uint32_t shards_to_share(const struct extent_writer *writer)
{
    uint32_t local = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        local |= (uint32_t)writer->where[i].is_local << i;
    }
    return buffer_arena_has_huge_pages() ? local : 0;
}

static void batch_add(struct extent_writer *writer, uint64_t budget_bytes)
{
    uint32_t stripe = (uint32_t)(writer->filled / ((uint64_t)writer->geometry.code.k * writer->geometry.code.cell_bytes));
    struct write_batch *batch = write_batch_new(&writer->geometry, stripe, writer->batch_cells, shards_to_share(writer));
    batch->budget_bytes = budget_bytes;
    list_append(&writer->batches, &batch->node);
    writer->filling = batch;
}

static void budget_granted(struct task *task)
{
    struct extent_writer *writer =
        container_of(container_of(task, struct data_budget_wait, task), struct extent_writer, budget_wait);
    writer->waits_for_budget = false;
    writer->budget_held = true;
    if (writer->ended) {
        writer_free(writer);
        return;
    }
    writer_step(writer);
    writer_changed(writer);
}

/* True: there is a batch to fill. */
static bool batch_ready(struct extent_writer *writer)
{
    struct write_window *window = writer->params.window;
    if (writer->filling != NULL) {
        return true;
    }
    if (writer->waits_for_budget) {
        return false;
    }
    uint32_t stripe = (uint32_t)(writer->filled / ((uint64_t)writer->geometry.code.k * writer->geometry.code.cell_bytes));
    uint64_t bytes = write_batch_bytes(&writer->geometry, stripe, writer->batch_cells);
    if (!writer->budget_held) {
        /* One batch may always be there, so that a window smaller than a batch does not stop the stream. */
        if (window->used_bytes > 0 && window->used_bytes + bytes > window->limit_bytes &&
            !transfer_window_allows(&window->growth, window->used_bytes + bytes - window->limit_bytes, writer->budget)) {
            return false;
        }
        window->used_bytes += bytes;
        writer->budget_wait.executor = writer->params.executor;
        writer->budget_wait.task.run = budget_granted;
        if (!data_budget_take(writer->budget, bytes, &writer->budget_wait)) {
            writer->waits_for_budget = true;
            return false;
        }
    }
    writer->budget_held = false;
    batch_add(writer, bytes);
    return true;
}

/* ---- calls ---- */

static void shard_fail(struct extent_writer *writer, unsigned shard, enum errc status)
{
    struct shard_writer *s = &writer->shards[shard];
    if (s->state != SHARD_FAILED) {
        s->state = SHARD_FAILED;
        s->status = status;
    }
}

/* A batch that every shard has taken or given up on, and that is hashed, is no longer needed, unless it is kept for another attempt. */
static void batches_trim(struct extent_writer *writer)
{
    uint32_t gone = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        gone |= (uint32_t)(writer->shards[i].state == SHARD_FAILED) << i;
    }
    uint32_t all = (uint32_t)((1u << shard_count(writer)) - 1);
    for (struct list *node = writer->batches.next; node != &writer->batches;) {
        struct write_batch *batch = container_of(node, struct write_batch, node);
        node = node->next;
        bool is_taken = writer->state == EXTENT_DONE || (write_batch_full(batch) && ((batch->answered | gone) & all) == all);
        if (!writer->keeps_data && is_taken && batch_hashed(writer, batch)) {
            const uint64_t round_trip_ns = cluster_map_links_round_trip_ns(writer->where, shard_count(writer));
            transfer_window_note(&writer->params.window->growth, batch->budget_bytes, round_trip_ns, env_now_ns(writer->store->env));
            batch_drop(writer, batch);
            writer->dropped = true;
        }
    }
}

/* The batch may be gone: dropped because the shard had failed by an earlier call, or with the stream. */
static void batch_answered(struct extent_writer *writer, uint32_t first_stripe, unsigned shard)
{
    list_for_each(node, &writer->batches) {
        struct write_batch *batch = container_of(node, struct write_batch, node);
        if (batch->first_stripe == first_stripe) {
            batch->answered |= 1u << shard;
        }
    }
}

static void shard_answered(struct extent_writer *writer, const struct shard_call *call)
{
    struct shard_writer *s = &writer->shards[call->shard];
    if (call->call.method == RPC_NODE_SHARD_WRITE) {
        ASSERT(s->writes > 0);
        s->writes--;
        batch_answered(writer, call->first_cell, call->shard);
    }
    if (call->status != ERRC_OK) {
        shard_fail(writer, call->shard, call->status);
    } else if (s->state == SHARD_OPENING) {
        s->state = SHARD_OPEN;
    } else if (s->state == SHARD_CLOSING && call->call.method != RPC_NODE_SHARD_WRITE) {
        s->state = SHARD_DURABLE;
    }
}

static void call_done(struct shard_call *call)
{
    struct extent_writer *writer = call->owner;
    shard_answered(writer, call);
    shard_call_free(call);
    if (writer->ended) {
        writer_free(writer);
        return;
    }
    writer_step(writer);
    writer_changed(writer);
}

static struct shard_call *call_new(struct extent_writer *writer, uint16_t method, unsigned shard)
{
    struct shard_call *call = shard_call_new(writer->store, writer->params.executor, method, &writer->where[shard], shard,
                                             writer, call_done);
    call->span = writer->params.span;
    call->call.progress.stall_ms = writer->store->config.call_timeout_ms; /* opens and commits share the link with transfers */
    list_append(&writer->calls, &call->node);
    writer->shards[shard].named = true;
    return call;
}

static struct shard_header header_of(const struct extent_writer *writer, unsigned shard)
{
    return (struct shard_header){
        .cluster = cluster_map_cluster(writer->store->map),
        .extent = writer->extent.id,
        .index = (uint8_t)shard,
        .code = writer->extent.code,
        .transform = writer->extent.transform,
        .logical_bytes = writer->extent.logical_bytes,
        .stored_bytes = writer->extent.stored_bytes,
        .cell_count = writer->geometry.stripe_count,
        .shard_bytes = (uint32_t)writer->geometry.shard_bytes,
        .owner = writer->params.owner,
    };
}

static void shard_open(struct extent_writer *writer, unsigned shard)
{
    struct shard_call *call = call_new(writer, RPC_NODE_SHARD_OPEN, shard);
    struct node_shard_open message = { .disk = call->disk, .header = header_of(writer, shard) };
    node_shard_open_encode(&call->head, &message);
    writer->shards[shard].state = SHARD_OPENING;
    writer->shards[shard].keeps_to_own_link = rpc_own_link_is_chosen(writer->where[shard].channel);
    shard_call_start(call, writer->where[shard].channel);
}

static void shard_put(struct extent_writer *writer, unsigned shard, const struct write_batch *batch)
{
    struct shard_call *call = call_new(writer, RPC_NODE_SHARD_PUT, shard);
    struct node_shard_put message = {
        .disk = call->disk,
        .header = header_of(writer, shard),
        .cell_crcs = slice_of(batch->crcs[shard], (size_t)batch->stripe_count * 4),
        .footer = enc_slice(&writer->footer),
    };
    node_shard_put_encode(&call->head, &message);
    shard_call_payload(call, batch->buffers[shard]);
    writer->shards[shard].state = SHARD_CLOSING;
    shard_call_start(call, writer->where[shard].channel);
}

static void shard_write(struct extent_writer *writer, unsigned shard, struct write_batch *batch)
{
    struct shard_call *call = call_new(writer, RPC_NODE_SHARD_WRITE, shard);
    struct node_shard_write message = {
        .disk = call->disk,
        .extent = writer->extent.id,
        .index = (uint8_t)shard,
        .first_cell = batch->first_stripe,
        .cell_crcs = slice_of(batch->crcs[shard], (size_t)batch->stripe_count * 4),
    };
    node_shard_write_encode(&call->head, &message);
    shard_call_payload(call, batch->buffers[shard]);
    call->first_cell = batch->first_stripe;
    /* A shard's cells are taken in order. Other shards may use other connections, each of which has a limited window. */
    call->call.order = load_be64(writer->extent.id.bytes + 8) * CODE_SHARDS_MAX + shard + 1;
    call->call.keeps_to_own_link = writer->shards[shard].keeps_to_own_link;
    batch->sent |= 1u << shard;
    writer->shards[shard].writes++;
    shard_call_start(call, writer->where[shard].channel);
}

static void shard_commit(struct extent_writer *writer, unsigned shard)
{
    struct shard_call *call = call_new(writer, RPC_NODE_SHARD_COMMIT, shard);
    struct node_shard_commit message = {
        .disk = call->disk,
        .extent = writer->extent.id,
        .index = (uint8_t)shard,
        .footer = enc_slice(&writer->footer),
    };
    node_shard_commit_encode(&call->head, &message);
    writer->shards[shard].state = SHARD_CLOSING;
    shard_call_start(call, writer->where[shard].channel);
}

/* ---- the attempt ---- */

static struct durability_goal writer_goal(const struct extent_writer *writer)
{
    const struct extent_writer_params *p = &writer->params;
    struct durability_goal goal = cluster_map_goal(writer->store->map, (struct scheme){ (uint8_t)(p->width - p->m), p->m }, p->medium);
    if (p->is_move) {
        goal.required = goal.wanted;
    }
    return goal;
}

static enum errc placement_find(const struct extent_writer *writer, const struct disk_id *avoid, unsigned avoid_count,
                                struct cluster_map_placement *ret)
{
    const struct extent_writer_params *p = &writer->params;
    if (!p->is_move) {
        return cluster_map_place(writer->store->map, writer->extent.id, p->k, p->m, p->width, p->medium, avoid, avoid_count, ret);
    }
    const struct rewrite_wish wish = { .id = writer->extent.id,
                                       .k = p->k,
                                       .m = p->m,
                                       .width = p->width,
                                       .medium = p->medium,
                                       .avoid = avoid,
                                       .avoid_count = avoid_count,
                                       .stored_bytes = p->bytes,
                                       .may_use_low_disks = p->frees_space };
    return cluster_map_place_move(writer->store->map, &wish, ret);
}

static void patience_begin(struct extent_writer *writer)
{
    if (writer->patience_end_ns == 0) {
        writer->patience_end_ns = env_now_ns(writer->store->env) + writer->store->config.call_timeout_ms * UINT64_C(1000000);
    }
}

/* A write that needs several nodes outlasts a short fault of the network. */
static bool writer_is_patient(const struct extent_writer *writer)
{
    return !writer->params.is_move && env_now_ns(writer->store->env) < writer->patience_end_ns &&
           writer_goal(writer).required >= DURABILITY_NODE;
}

/* extent_writer_check() places it, and gives the disks that failed another chance. */
static void disks_await(struct extent_writer *writer)
{
    writer->waits_for_disks = true;
    writer->avoid_count = 0;
}

static void placement_refused(struct extent_writer *writer, enum errc rc)
{
    patience_begin(writer);
    if (rc == ERRC_NO_SPACE) {
        writer_fail(writer, rc, "the disks are full");
    } else if (writer_is_patient(writer)) {
        disks_await(writer);
    } else if (writer_goal(writer).required == DURABILITY_ZONE) {
        writer_fail(writer, ERRC_UNAVAILABLE, "too few zones can be written to survive the loss of one");
    } else if (writer_goal(writer).required == DURABILITY_NODE) {
        writer_fail(writer, ERRC_UNAVAILABLE, "too few storage nodes can be written to survive the loss of one");
    } else {
        writer_fail(writer, ERRC_UNAVAILABLE, "too few disks can be written");
    }
}

static uint64_t logical_bytes_of(const struct extent_writer_params *p)
{
    if (p->transform.kind == TRANSFORM_COMPRESSED) {
        return p->logical_bytes;
    }
    return p->transform.kind == TRANSFORM_SEALED ? sealed_logical_bytes(p->bytes) : p->bytes;
}

static void writer_place(struct extent_writer *writer)
{
    struct extent_writer_params *p = &writer->params;
    struct cluster_map_placement placed;
    if (writer->attempts > ATTEMPTS_MAX && !writer->waits_for_disks) { /* further attempts are paced */
        disks_await(writer);
        return;
    }
    writer->waits_for_disks = false;
    enum errc rc = placement_find(writer, writer->avoid, writer->avoid_count, &placed);
    if (rc != ERRC_OK) {
        placement_refused(writer, rc);
        return;
    }
    struct extent *extent = &writer->extent;
    extent->code = geometry_code(p->bytes, placed.k, placed.m);
    extent->transform = p->transform;
    extent->logical_bytes = logical_bytes_of(p);
    extent->stored_bytes = p->bytes;
    extent->group = placed.group;
    writer->map_revision = placed.revision;
    extent->epoch = 1;
    extent->class_k = p->k;
    extent->class_m = p->m;
    extent->references = 1;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        extent->position[i] = placed.shards[i].position;
        writer->where[i] = placed.shards[i];
        writer->shards[i] = (struct shard_writer){ .state = SHARD_IDLE };
    }
    if (p->is_move) {
        cluster_map_rewrite_begins(writer->store->map, extent, UINT32_MAX);
    }
    rc = geometry_init(&writer->geometry, p->bytes, &extent->code);
    ASSERT(rc == ERRC_OK);
    writer->batch_cells = write_batch_cells(&writer->geometry);
    writer->keeps_data = writer->batch_cells >= writer->geometry.stripe_count;
    writer->dropped = false;
    writer->by_put = writer->keeps_data && writer->geometry.shard_bytes <= writer->store->config.put_bytes_max;
    writer->state = EXTENT_FILLING;
    for (unsigned i = 0; !writer->by_put && i < shard_count(writer); i++) {
        shard_open(writer, i);
    }
}

static void id_arrived(struct session_id_wait *wait)
{
    struct extent_writer *writer = wait->data;
    writer->waits_for_id = false;
    if (writer->ended) {
        writer_free(writer);
        return;
    }
    writer->extent.id = wait->id;
    if (wait->status != ERRC_OK) {
        writer_fail(writer, ERRC_UNAVAILABLE, "no session");
    } else {
        writer_place(writer);
    }
    writer_step(writer);
    writer_changed(writer);
}

static void writer_name(struct extent_writer *writer)
{
    writer->state = EXTENT_NAMING;
    writer->attempts++;
    writer->id_wait.executor = writer->params.executor;
    writer->id_wait.done = id_arrived;
    writer->id_wait.data = writer;
    enum errc rc = session_take_id(writer->store->session, &writer->extent.id, &writer->id_wait);
    if (rc == ERRC_OK) {
        writer_place(writer);
    } else if (rc == ERRC_WOULD_BLOCK) {
        writer->waits_for_id = true;
        writer->id_asked_ns = env_now_ns(writer->store->env);
    } else {
        writer_fail(writer, ERRC_UNAVAILABLE, "no session");
    }
}

/* Tells the nodes to forget what this attempt left with them. */
static void attempt_free_shards(struct extent_writer *writer)
{
    uint32_t named = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        struct shard_writer *s = &writer->shards[i];
        if (s->named && !writer->by_put && s->state != SHARD_DURABLE) {
            struct shard_call *call = shard_call_new(writer->store, writer->params.executor, RPC_NODE_SHARD_ABORT,
                                                     &writer->where[i], i, NULL, NULL);
            struct node_shard_name name = { .disk = call->disk, .extent = writer->extent.id, .index = (uint8_t)i };
            node_shard_name_encode(&call->head, &name);
            shard_call_start(call, writer->where[i].channel);
        }
        /* Also after an abort: a commit may have been done whose answer was an error. */
        named |= (uint32_t)s->named << i;
    }
    shard_call_free_shards(writer->store, writer->params.executor, writer->extent.id, named, writer->where);
}

static void earlier_drop(struct extent_writer *writer)
{
    while (!list_empty(&writer->earlier)) {
        batch_drop(writer, container_of(writer->earlier.next, struct write_batch, node));
    }
}

/* Fills on from one batch of the attempt before. */
static void refill_from(struct extent_writer *writer, const struct write_batch *earlier)
{
    uint64_t end = write_batch_end(earlier);
    end = end < writer->earlier_filled ? end : writer->earlier_filled;
    while (writer->state == EXTENT_FILLING && writer->filled < end) {
        if (writer->filling == NULL) {
            uint32_t stripe =
                (uint32_t)(writer->filled / ((uint64_t)writer->geometry.code.k * writer->geometry.code.cell_bytes));
            uint64_t bytes = write_batch_bytes(&writer->geometry, stripe, writer->batch_cells);
            data_budget_force(writer->budget, bytes);
            writer->params.window->used_bytes += bytes;
            batch_add(writer, bytes);
        }
        struct slice bytes = write_batch_peek(earlier, writer->filled, NULL);
        bytes.len = bytes.len < end - writer->filled ? bytes.len : (size_t)(end - writer->filled);
        (void)batch_fill(writer, bytes); /* `filled` says how much */
    }
}

/* All data so far are in `earlier`: encode them again in whatever code the new place gives. */
static void attempt_refill(struct extent_writer *writer)
{
    writer->filled = 0;
    while (writer->state == EXTENT_FILLING && !list_empty(&writer->earlier)) {
        struct write_batch *batch = container_of(writer->earlier.next, struct write_batch, node);
        refill_from(writer, batch);
        batch_drop(writer, batch);
    }
    earlier_drop(writer);
    ASSERT(writer->state != EXTENT_FILLING || writer->filled == writer->earlier_filled);
}

static enum errc failure_code(const struct extent_writer *writer)
{
    for (unsigned i = 0; i < shard_count(writer); i++) {
        const struct shard_writer *s = &writer->shards[i];
        if (s->state == SHARD_FAILED && s->status != ERRC_NO_SPACE) {
            return ERRC_UNAVAILABLE;
        }
    }
    return ERRC_NO_SPACE;
}

/* A new id on other disks. The batches that keep the data outlive the geometry they were made for. */
static void attempt_again(struct extent_writer *writer)
{
    for (unsigned i = 0; i < shard_count(writer); i++) {
        if (writer->shards[i].state == SHARD_FAILED) {
            writer->avoid[writer->avoid_count++] = writer->where[i].disk;
        }
    }
    attempt_free_shards(writer);
    if (writer->budget_held) { /* measured for the code of this attempt */
        writer->budget_held = false;
        writer->params.window->used_bytes -= writer->budget_wait.bytes;
        data_budget_give(writer->budget, writer->budget_wait.bytes);
    }
    patience_begin(writer);
    writer->earlier_geometry = writer->geometry;
    writer->earlier_filled = writer->filled;
    list_move_all(&writer->earlier, &writer->batches);
    list_for_each(node, &writer->earlier) {
        container_of(node, struct write_batch, node)->geometry = &writer->earlier_geometry;
    }
    writer->filling = NULL;
    writer_name(writer);
}

/* ---- progress ---- */

/* Bits of the shards that are durable or may become so. */
static uint32_t shards_alive(const struct extent_writer *writer)
{
    uint32_t alive = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        alive |= (uint32_t)(writer->shards[i].state != SHARD_FAILED) << i;
    }
    return alive;
}

static enum durability writer_durability(const struct extent_writer *writer)
{
    return cluster_map_durability(writer->store->map, &writer->extent, writer->where, shards_alive(writer));
}

static unsigned shards_in(const struct extent_writer *writer, enum shard_state state)
{
    unsigned count = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        count += writer->shards[i].state == state;
    }
    return count;
}

/* Sends to one shard whatever it is ready for. */
static void shard_advance(struct extent_writer *writer, unsigned shard)
{
    struct shard_writer *s = &writer->shards[shard];
    bool complete = writer->filled == writer->params.bytes;
    if (writer->by_put) {
        if (s->state == SHARD_IDLE && complete && writer->finishing) {
            shard_put(writer, shard, container_of(writer->batches.next, struct write_batch, node));
        }
        return;
    }
    if (s->state != SHARD_OPEN) {
        return;
    }
    bool all_sent = complete;
    list_for_each(node, &writer->batches) {
        struct write_batch *batch = container_of(node, struct write_batch, node);
        if (!write_batch_full(batch)) {
            all_sent = false;
        } else if ((batch->sent >> shard & 1) == 0) {
            shard_write(writer, shard, batch);
        }
    }
    if (all_sent && s->writes == 0 && writer->finishing) {
        shard_commit(writer, shard);
    }
}

static void prepaid_return(struct extent_writer *writer)
{
    if (writer->params.prepaid_bytes > 0) {
        data_budget_give(&writer->store->write_budget, writer->params.prepaid_bytes);
        writer->params.prepaid_bytes = 0;
    }
}

static void writer_complete(struct extent_writer *writer)
{
    writer->extent.missing = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        writer->extent.missing |= (uint32_t)(writer->shards[i].state == SHARD_FAILED) << i;
    }
    if (writer->extent.missing != 0 || writer->extent.code.k != writer->extent.class_k ||
        writer->extent.code.m != writer->extent.class_m) {
        atomic_fetch_add(&writer->store->extents_degraded, 1);
    }
    writer->state = EXTENT_DONE;
    writer->keeps_data = false;
    batches_trim(writer);
    prepaid_return(writer);
}

static bool writer_can_restart(const struct extent_writer *writer)
{
    return !writer->dropped && (writer->attempts < ATTEMPTS_MAX || writer_is_patient(writer));
}

/* Some shards failed, and a whole set can be had on other disks: better than to leave the rest to the repair. Tried once, as it
 * writes all shards again; not where a node was only busy, which that would make worse. */
static bool writer_better_elsewhere(const struct extent_writer *writer)
{
    struct disk_id avoid[CODE_SHARDS_MAX];
    struct cluster_map_placement placed;
    unsigned count = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        const struct shard_writer *s = &writer->shards[i];
        if (s->state == SHARD_FAILED && s->status == ERRC_LIMIT) {
            return false;
        }
        if (s->state == SHARD_FAILED) {
            avoid[count++] = writer->where[i].disk;
        }
    }
    return count > 0 && writer->attempts == 1 && !writer->dropped && placement_find(writer, avoid, count, &placed) == ERRC_OK &&
           !placed.smaller && !placed.crowded;
}

/* It would wait for others, and they for what it holds until it has begun again. False: the memory is granted, and leads back here. */
static bool budget_wait_ends(struct extent_writer *writer)
{
    if (writer->waits_for_budget && data_budget_cancel(writer->budget, &writer->budget_wait)) {
        writer->waits_for_budget = false;
        writer->params.window->used_bytes -= writer->budget_wait.bytes;
    }
    return !writer->waits_for_budget;
}

/* Whether enough shards can still become durable; if not, begins again or fails. False: the step ends here. */
static bool writer_viable(struct extent_writer *writer)
{
    if (shards_in(writer, SHARD_FAILED) == 0) {
        return true;
    }
    const enum durability level = writer_durability(writer);
    if (!writer_can_restart(writer)) { /* from k shards, the owner can make a safe copy */
        writer->has_given_up = writer->has_given_up || (!writer->dropped && level < writer_goal(writer).required);
        if (level == DURABILITY_UNREADABLE) {
            writer_fail(writer, failure_code(writer), "too few disks stored their shards");
        }
        return level != DURABILITY_UNREADABLE;
    }
    if (level >= writer_goal(writer).required && !writer_better_elsewhere(writer)) {
        return true;
    }
    if (list_empty(&writer->calls) && budget_wait_ends(writer)) { /* the last call comes back here when it ends */
        attempt_again(writer);
        return writer->state == EXTENT_FILLING;
    }
    return false;
}

/* What must be so after each step. */
static void writer_check(const struct extent_writer *writer)
{
    bool whole = writer->filled == writer->params.bytes && writer->finishing;
    ASSERT(writer->filled <= writer->params.bytes);
    ASSERT(IMPLIES(writer->state == EXTENT_STORING || writer->state == EXTENT_DONE, whole));
    ASSERT(IMPLIES(writer->filling != NULL, writer->batches.prev == &writer->filling->node));
    ASSERT(!(writer->keeps_data && writer->dropped)); /* another attempt begins with what is kept */
    for (unsigned i = 0; i < shard_count(writer); i++) {
        const struct shard_writer *s = &writer->shards[i];
        bool ends = s->state == SHARD_CLOSING || s->state == SHARD_DURABLE;
        ASSERT(IMPLIES(ends, whole && s->writes == 0)); /* nothing is committed while cells of it are on their way */
        ASSERT(IMPLIES(writer->state == EXTENT_DONE, s->state == SHARD_DURABLE || (writer->extent.missing >> i & 1) != 0));
    }
    ASSERT(IMPLIES(writer->state == EXTENT_DONE, shards_in(writer, SHARD_DURABLE) >= writer->extent.code.k));
}

/* What can go on now. */
static void writer_advance(struct extent_writer *writer)
{
    if (writer->state != EXTENT_FILLING && writer->state != EXTENT_STORING) {
        return;
    }
    if (list_empty(&writer->earlier) && !writer_viable(writer)) {
        return;
    }
    if (!list_empty(&writer->earlier)) {
        attempt_refill(writer);
    }
    if (writer->state == EXTENT_FAILED) {
        return;
    }
    for (unsigned i = 0; i < shard_count(writer); i++) {
        shard_advance(writer, i);
    }
    if (writer->filled == writer->params.bytes && writer->finishing) {
        writer->state = EXTENT_STORING;
    }
    batches_trim(writer);
    if (writer->state == EXTENT_STORING &&
        shards_in(writer, SHARD_DURABLE) + shards_in(writer, SHARD_FAILED) == shard_count(writer)) {
        writer_complete(writer);
    }
}

static void writer_step(struct extent_writer *writer)
{
    writer_advance(writer);
    writer_check(writer);
}

/* ---- doors ---- */

struct extent_writer *extent_writer_new(struct data_store *store, const struct extent_writer_params *params)
{
    ASSERT(params->bytes >= 1 && params->bytes <= EXTENT_BYTES_MAX);
    ASSERT(params->on_change != NULL);
    struct extent_writer *writer = mem_zalloc(sizeof(*writer));
    writer->store = store;
    writer->budget = params->prepaid_bytes > 0 ? &store->copy_budget : &store->write_budget;
    writer->params = *params;
    writer->params.data_key = NULL;
    writer->sealer = params->data_key != NULL ? aead_new(AEAD_AES_256_GCM, AEAD_SEAL, params->data_key) : NULL;
    list_init(&writer->calls);
    list_init(&writer->batches);
    list_init(&writer->earlier);
    writer_name(writer);
    return writer;
}

size_t extent_writer_push(struct extent_writer *writer, struct slice bytes)
{
    size_t taken = 0;
    bool filled_some = false; /* a batch */
    while (taken < bytes.len && writer->state == EXTENT_FILLING && writer->filled < writer->params.bytes &&
           batch_ready(writer)) {
        taken += (writer->sealer != NULL ? batch_seal : batch_fill)(writer, slice_skip(bytes, taken));
        filled_some = filled_some || writer->filling == NULL;
    }
    if (writer->filled == writer->params.bytes) { /* the writer lives until the object's end */
        buffer_unref(writer->clear);
        writer->clear = NULL;
    }
    if (filled_some) {
        writer_step(writer);
    }
    return taken;
}

void extent_writer_finish(struct extent_writer *writer, struct slice footer)
{
    ASSERT(!writer->finishing);
    ASSERT(footer.len <= SHARD_FOOTER_BYTES_MAX);
    enc_raw(&writer->footer, footer.data, footer.len);
    writer->finishing = true;
    writer_step(writer);
}

void extent_writer_hashed(struct extent_writer *writer)
{
    if (writer->state == EXTENT_DONE) {
        batches_trim(writer);
    } else {
        writer_step(writer); /* which keeps them where the extent is to begin again */
    }
}

static bool shard_is_gone(const struct extent_writer *writer, unsigned shard)
{
    const struct cluster_map_shard *where = &writer->where[shard];
    return cluster_map_link_condition(where->link) >= LINK_STALLED || cluster_map_disk_gone(writer->store->map, where->disk);
}

/* Whether the extent can do without all shards that are gone or behind such a link: k others are left, or it can begin again. */
static bool writer_can_spare(const struct extent_writer *writer, enum link_condition condition)
{
    unsigned others = 0;
    for (unsigned i = 0; i < shard_count(writer); i++) {
        others += writer->shards[i].state != SHARD_FAILED && !shard_is_gone(writer, i) &&
                  cluster_map_link_condition(writer->where[i].link) < condition;
    }
    return others >= writer->extent.code.k || writer_can_restart(writer);
}

static bool writer_can_avoid_slow_nodes(const struct extent_writer *writer)
{
    struct cluster_map_placement placed;
    if (!writer_can_spare(writer, LINK_SLOW) || placement_find(writer, NULL, 0, &placed) != ERRC_OK) {
        return false;
    }
    for (unsigned i = 0; i < (unsigned)placed.k + placed.m; i++) {
        if (cluster_map_link_condition(placed.shards[i].link) != LINK_GOOD) {
            return false;
        }
    }
    return true;
}

/* OK, or why the call is not waited for any longer. To give one up early that the extent needs could only fail the upload, and its
 * node may come back: a busy machine, a network that stumbles. What the call does later is for the repair of the missing shard, or,
 * where the extent was begun again, for the sweep of its session. */
static enum errc call_overdue(const struct extent_writer *writer, const struct shard_call *call, uint64_t now_ns)
{
    const struct data_config *config = &writer->store->config;
    const uint64_t idle_ms = shard_call_idle_ms(call, now_ns);
    if (idle_ms > config->call_timeout_ms) {
        cluster_map_disk_failed(writer->store->map, call->disk, ERRC_TIMEOUT);
        return ERRC_TIMEOUT;
    }
    shard_call_watch(call, now_ns);
    if (idle_ms > config->doubt_call_ms) {
        cluster_map_disk_waits(writer->store->map, call->disk);
    }
    const bool given_up = writer->shards[call->shard].state == SHARD_FAILED; /* an older call to it was */
    const bool is_slow =
        cluster_map_link_condition(call->link) == LINK_SLOW && atomic_load(&call->call.progress.transit) != RPC_TRANSIT_NONE;
    if (is_slow && (given_up || writer_can_avoid_slow_nodes(writer))) {
        return ERRC_UNAVAILABLE;
    }
    if ((!given_up && idle_ms <= config->gone_call_ms) || !shard_is_gone(writer, call->shard)) {
        return ERRC_OK;
    }
    /* Others who wait for memory do not wait for a disk that may never come back. */
    struct data_budget *held = writer->params.prepaid_bytes > 0 ? &writer->store->write_budget : writer->budget;
    const bool ends = given_up || writer_can_spare(writer, LINK_STALLED) || data_budget_pressed(held);
    return ends ? ERRC_UNAVAILABLE : ERRC_OK;
}

void extent_writer_check(struct extent_writer *writer)
{
    uint64_t now_ns = env_now_ns(writer->store->env);
    bool changed = writer->waits_for_id && now_ns - writer->id_asked_ns > writer->store->config.call_timeout_ms * UINT64_C(1000000) &&
                   session_cancel_wait(writer->store->session, &writer->id_wait);
    if (changed) {
        writer->waits_for_id = false;
        writer_fail(writer, ERRC_UNAVAILABLE, "no session");
    }
    for (struct list *node = writer->calls.next; node != &writer->calls;) {
        struct shard_call *call = container_of(node, struct shard_call, node);
        node = node->next;
        enum errc overdue = call_overdue(writer, call, now_ns);
        if (overdue != ERRC_OK) {
            call->status = overdue;
            shard_answered(writer, call);
            shard_call_abandon(call);
            changed = true;
        }
    }
    if (writer->waits_for_disks) {
        writer_place(writer);
        changed = true;
    }
    if (changed) {
        writer_step(writer);
    }
}

enum extent_writer_state extent_writer_state(const struct extent_writer *writer)
{
    return writer->state;
}

const struct error *extent_writer_error(const struct extent_writer *writer)
{
    return &writer->error;
}

const struct extent *extent_writer_extent(const struct extent_writer *writer)
{
    ASSERT(writer->state == EXTENT_DONE);
    return &writer->extent;
}

uint64_t extent_writer_map_revision(const struct extent_writer *writer)
{
    ASSERT(writer->state == EXTENT_DONE);
    return cluster_map_revision_of(writer->store->map, &writer->extent, writer->where, writer->map_revision);
}

enum extent_verdict extent_writer_verdict(const struct extent_writer *writer)
{
    ASSERT(writer->state == EXTENT_DONE);
    const struct durability_goal goal = writer_goal(writer);
    const enum durability level = writer_durability(writer);
    if (writer->params.is_move && writer->extent.missing != 0) {
        return EXTENT_UNSAFE;
    }
    if (level >= goal.wanted) {
        return EXTENT_SAFE;
    }
    if (level < goal.required) {
        return EXTENT_UNSAFE;
    }
    struct cluster_map_placement placed;
    return placement_find(writer, NULL, 0, &placed) == ERRC_OK && placed.level > level ? EXTENT_IMPROVABLE : EXTENT_SAFE;
}

struct extent_writer *extent_writer_new_copy(const struct extent_writer *original, struct write_window *window,
                                             void (*on_change)(void *data), void *data)
{
    ASSERT(original->state == EXTENT_DONE && original->params.data_key == NULL);
    struct extent_writer_params params = original->params;
    params.window = window;
    params.feed = NULL;
    params.on_change = on_change;
    params.data = data;
    struct extent_writer *copy = extent_writer_new(original->store, &params);
    copy->budget = &original->store->copy_budget;
    if (original->has_given_up) { /* the client has waited for disks once already */
        copy->has_given_up = true;
        copy->patience_end_ns = original->patience_end_ns;
    }
    extent_writer_finish(copy, enc_slice(&original->footer));
    return copy;
}

/* The last act, when nothing of the writer is in anybody else's hands. */
static void writer_free(struct extent_writer *writer)
{
    if (writer->waits_for_id || writer->waits_for_budget || (writer->discard && !list_empty(&writer->calls))) {
        return;
    }
    if (writer->discard && writer->extent.code.k > 0) {
        attempt_free_shards(writer);
    }
    ASSERT(list_empty(&writer->calls));
    if (writer->budget_held) {
        data_budget_give(writer->budget, writer->budget_wait.bytes);
    }
    enc_free(&writer->footer);
    aead_free(writer->sealer);
    buffer_unref(writer->clear);
    mem_free(writer);
}

void extent_writer_end(struct extent_writer *writer, bool discard)
{
    ASSERT(!writer->ended);
    writer->ended = true;
    writer->discard = discard;
    if (writer->waits_for_id && session_cancel_wait(writer->store->session, &writer->id_wait)) {
        writer->waits_for_id = false;
    }
    if (writer->waits_for_budget && data_budget_cancel(writer->budget, &writer->budget_wait)) {
        writer->waits_for_budget = false;
    }
    earlier_drop(writer);
    while (!list_empty(&writer->batches)) {
        /* Calls under way hold references of their own to the buffers. */
        batch_drop(writer, container_of(writer->batches.next, struct write_batch, node));
    }
    prepaid_return(writer);
    while (!discard && !list_empty(&writer->calls)) {
        shard_call_detach(container_of(writer->calls.next, struct shard_call, node));
    }
    writer_free(writer);
}
