#include "gateway/data/read_unit.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_direct.h"
#include "common/rpc/rpc_schema.h"
#include "erasure/erasure_codec.h"
#include "gateway/data/bundle.h"
#include "gateway/data/shard_call.h"
#include "gateway/data/shard_choice.h"
#include "gateway/data/tier_read.h"

#define LIMITED_MAX 200 /* asks of a full node, one a tick, before its shard counts as unavailable */
#define PART_SAVING_BYTES_MIN 8192u                /* less does not repay the node's check and copy */
#define LOOKUP_NS UINT64_C(1000000000) /* that a cache's disk is waited for */
#define FORCED_HEDGE_NS UINT64_C(1000000000) /* a read that is so much later than late is hedged even without credit */

static void unit_step(struct read_unit *unit);
static void shard_ask(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end);

static unsigned shard_count(const struct read_unit *unit)
{
    return (unsigned)unit->geometry.code.k + unit->geometry.code.m;
}

static bool wanted(const struct unit_shard *s)
{
    return s->want_first < s->want_end;
}

/* where  NULL: as the map has them */
static enum errc unit_new(struct data_store *store, struct executor *executor, const struct extent *extent,
                          const struct cluster_map_shard *where, void (*on_change)(void *data), void *data, struct read_unit **ret_unit)
{
    static const struct extent_code blocks = { .matrix = MATRIX_COPIES, .k = 1, .cell_bytes = BUNDLE_BLOCK_BYTES };
    if (extent_is_tiered(extent) && store->tiers == NULL) {
        return ERRC_UNAVAILABLE;
    }
    struct read_unit *unit = mem_zalloc(sizeof(*unit));
    list_init(&unit->node);
    list_init(&unit->calls);
    unit->store = store;
    unit->executor = executor;
    unit->extent = extent;
    unit->on_change = on_change;
    unit->data = data;
    enum errc rc = geometry_init(&unit->geometry, extent->stored_bytes, extent_is_tiered(extent) ? &blocks : &extent->code);
    if (rc != ERRC_OK || extent->transform.kind > TRANSFORM_COMPRESSED) {
        mem_free(unit);
        return rc != ERRC_OK ? ERRC_CORRUPT : ERRC_FORMAT;
    }
    if (where != NULL) {
        memcpy(unit->where, where, sizeof(unit->where));
    } else if (!extent_is_tiered(extent)) {
        rc = cluster_map_locate(store->map, extent, unit->where);
    }
    if (rc != ERRC_OK) {
        mem_free(unit);
        return rc;
    }
    for (unsigned i = 0; i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        s->state = unit->where[i].readable && unit->where[i].channel != NULL ? UNIT_UNTRIED : UNIT_DOUBTED;
        if ((extent->missing >> i & 1) != 0) {
            s->state = UNIT_MARKED;
        }
    }
    *ret_unit = unit;
    return ERRC_OK;
}

enum errc read_unit_new(struct data_store *store, struct executor *executor, const struct extent *extent, void (*on_change)(void *data),
                        void *data, struct read_unit **ret_unit)
{
    return unit_new(store, executor, extent, NULL, on_change, data, ret_unit);
}

enum errc read_unit_new_at(struct data_store *store, struct executor *executor, const struct extent *extent,
                           const struct cluster_map_shard where[CODE_SHARDS_MAX], void (*on_change)(void *data), void *data,
                           struct read_unit **ret_unit)
{
    return unit_new(store, executor, extent, where, on_change, data, ret_unit);
}

void read_unit_want(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end)
{
    ASSERT(shard < shard_count(unit));
    ASSERT(end <= unit->geometry.stripe_count);
    struct unit_shard *s = &unit->shards[shard];
    if (!wanted(s)) {
        s->want_first = first;
        s->want_end = end;
        return;
    }
    s->want_first = first < s->want_first ? first : s->want_first;
    s->want_end = end > s->want_end ? end : s->want_end;
}

void read_unit_want_range(struct read_unit *unit, uint64_t offset, uint64_t length)
{
    for (uint64_t at = offset; at < offset + length;) {
        struct geometry_piece piece = geometry_piece_at(&unit->geometry, at, offset + length - at);
        read_unit_want(unit, piece.cell, piece.stripe, piece.stripe + 1);
        at += piece.length;
    }
}

void read_unit_narrow(struct read_unit *unit, uint64_t offset, uint64_t length)
{
    const struct geometry_piece piece = geometry_piece_at(&unit->geometry, offset, length);
    const uint32_t unused_bytes = geometry_stripe_cell_bytes(&unit->geometry, piece.stripe) - piece.length;
    if (piece.length == length && unused_bytes >= PART_SAVING_BYTES_MIN && unit->where[piece.cell].reads_parts) {
        unit->part = piece;
    }
}

/* Bytes of cells [first, end) of any shard. */
static uint64_t run_bytes(const struct read_unit *unit, uint32_t first, uint32_t end)
{
    ASSERT(first < end);
    return geometry_cell_offset(&unit->geometry, end - 1) + geometry_stripe_cell_bytes(&unit->geometry, end - 1) -
           geometry_cell_offset(&unit->geometry, first);
}

uint64_t read_unit_bytes(const struct read_unit *unit)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        if (wanted(&unit->shards[i])) {
            sum += run_bytes(unit, unit->shards[i].want_first, unit->shards[i].want_end);
        }
    }
    return sum;
}

/* ---- one shard ---- */

static void shard_bad(struct read_unit *unit, unsigned shard, enum errc status)
{
    struct unit_shard *s = &unit->shards[shard];
    s->state = UNIT_BAD;
    s->status = status;
    bool news = (unit->extent->missing >> shard & 1) == 0;
    if (news && (status == ERRC_NOT_FOUND || status == ERRC_CORRUPT) && unit->store->repair != NULL) {
        unit->store->repair->suspect(unit->store->repair, unit->extent, shard, status);
    }
}

static uint64_t reply_bytes(const struct read_unit *unit, const struct shard_call *call)
{
    return call->is_part ? unit->part.length : run_bytes(unit, call->first_cell, call->first_cell + call->cell_count);
}

/* Is the reply what the record says and what its checksums say? */
static enum errc reply_check(const struct read_unit *unit, const struct shard_call *call)
{
    struct node_shard_read_reply reply;
    if (node_shard_read_reply_decode(enc_slice(&call->call.reply), &reply) != ERRC_OK ||
        call->call.reply_payload_count != 1) {
        return ERRC_CORRUPT;
    }
    const struct buffer *buffer = call->call.reply_payloads[0];
    uint32_t end = call->first_cell + call->cell_count;
    if (reply.cell_bytes != unit->extent->code.cell_bytes || reply.shard_cell_count != unit->geometry.stripe_count ||
        reply.cell_crcs.len != (size_t)call->cell_count * 4 || buffer->len != reply_bytes(unit, call)) {
        return ERRC_CORRUPT;
    }
    if (reply.shard_bytes != 0 && reply.shard_bytes != unit->geometry.shard_bytes) {
        return ERRC_CORRUPT; /* the extent was encoded again and moved while this read held its old record */
    }
    const uint8_t *at = buffer->data;
    for (uint32_t stripe = call->first_cell; stripe < end && !call->call.reply_checked; stripe++) {
        uint32_t bytes = call->is_part ? unit->part.length : geometry_stripe_cell_bytes(&unit->geometry, stripe);
        if (crc32c(at, bytes) != load_le32(reply.cell_crcs.data + (size_t)(stripe - call->first_cell) * 4)) {
            return ERRC_CORRUPT;
        }
        at += bytes;
    }
    return ERRC_OK;
}

static void shard_good(struct read_unit *unit, struct shard_call *call)
{
    struct unit_shard *s = &unit->shards[call->shard];
    buffer_unref(s->buffer);
    s->buffer = call->call.reply_payloads[0];
    call->call.reply_payload_count = 0; /* the reference is ours now */
    s->have_first = call->first_cell;
    s->have_end = call->is_part ? call->first_cell : call->first_cell + call->cell_count;
    s->has_part = call->is_part;
    s->state = UNIT_GOOD;
}

/* The budget counts only the wanted cells, and a slow client may keep the unit for long. */
static void sources_release(struct read_unit *unit)
{
    for (unsigned i = 0; i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        if (!wanted(s)) {
            buffer_unref(s->buffer);
            s->buffer = NULL;
            s->have_first = s->have_end = 0;
        }
    }
}

static void read_done(struct shard_call *call)
{
    struct read_unit *unit = call->owner;
    struct unit_shard *s = &unit->shards[call->shard];
    enum errc rc = call->status;
    if (rc == ERRC_OK) {
        rc = reply_check(unit, call);
    }
    if (rc == ERRC_OK) {
        shard_good(unit, call);
        data_store_read_note(unit->store, env_now_ns(unit->store->env) - call->started_ns, unit->where[call->shard].is_local);
    } else if (call->status == ERRC_OK && call->call.method == RPC_NODE_SHARD_READ && !call->call.reply_checked) {
        s->is_rechecked = true;
        shard_ask(unit, call->shard, s->ask_first, s->ask_end);
    } else if (rc == ERRC_LIMIT && ++s->limited < LIMITED_MAX) {
        s->state = UNIT_LIMITED;
    } else {
        shard_bad(unit, call->shard, rc);
    }
    shard_call_free(call);
    if (unit->state == UNIT_READY) {
        sources_release(unit);
    } else if (unit->state == UNIT_READING) {
        unit_step(unit);
        if (unit->state != UNIT_READING) {
            unit->on_change(unit->data); /* may free the unit */
        }
    }
}

static bool is_part_of_run(const struct read_unit *unit, unsigned shard, uint32_t end)
{
    return (unit->chosen >> shard & 1) != 0 && unit->where[shard].reads_runs && unit->run_end > end;
}

static struct shard_call *read_call_new(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end)
{
    uint16_t method = unit->fetches || unit->shards[shard].is_rechecked ? RPC_NODE_SHARD_FETCH : RPC_NODE_SHARD_READ;
    struct shard_call *call = shard_call_new(unit->store, unit->executor, method, &unit->where[shard], shard, unit, read_done);
    call->first_cell = first;
    call->span = unit->span;
    call->cell_count = end - first;
    call->tries = unit->where[shard].late;
    struct node_shard_read message = {
        .disk = call->disk,
        .extent = unit->extent->id,
        .index = (uint8_t)shard,
        .first_cell = first,
        .cell_count = end - first,
    };
    /* Only the first call is narrowed: a later one may have to serve as a source for decoding. */
    call->is_part = unit->part.length > 0 && shard == unit->part.cell && unit->shards[shard].state == UNIT_UNTRIED;
    if (call->is_part) {
        message.part_offset = unit->part.offset;
        message.part_bytes = unit->part.length;
    } else if (is_part_of_run(unit, shard, end)) {
        message.further_cells = unit->run_end - end;
    }
    call->call.reply_bytes = (uint32_t)reply_bytes(unit, call);
    node_shard_read_encode(&call->head, &message);
    return call;
}

static void shard_ask(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end)
{
    struct unit_shard *s = &unit->shards[shard];
    struct shard_call *call = read_call_new(unit, shard, first, end);
    s->state = UNIT_ASKED;
    s->ask_first = first;
    s->ask_end = end;
    s->asked_ns = call->started_ns;
    list_append(&unit->calls, &call->node);
    shard_call_start(call, unit->where[shard].channel);
}

/* ---- the whole ---- */

static void unit_fail(struct read_unit *unit)
{
    /* Damage is only said to be damage when every shard that is not good was looked at and is lost or wrong. */
    enum errc status = ERRC_CORRUPT;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (s->state == UNIT_BAD && s->status != ERRC_CORRUPT && s->status != ERRC_NOT_FOUND) {
            status = ERRC_UNAVAILABLE;
        }
        if (s->state == UNIT_BAD && !unit->where[i].readable) {
            status = ERRC_UNAVAILABLE;
        }
    }
    unit->state = UNIT_FAILED;
    unit->status = status;
}

/* Wanted, and not to be had from its own disk, as far as known now. */
static bool shard_lost(const struct unit_shard *s)
{
    return wanted(s) && (s->state == UNIT_BAD || s->state == UNIT_LATE || s->state == UNIT_DOUBTED ||
                         s->state == UNIT_MARKED);
}

/* Stripes that must be decoded: one run over all lost shards. */
static uint32_t lost_run(const struct read_unit *unit, uint32_t *ret_first, uint32_t *ret_end)
{
    uint32_t lost = 0;
    uint32_t first = UINT32_MAX;
    uint32_t end = 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (shard_lost(s)) {
            lost |= 1u << i;
            first = s->want_first < first ? s->want_first : first;
            end = s->want_end > end ? s->want_end : end;
        }
    }
    *ret_first = first;
    *ret_end = end;
    return lost;
}

static bool covers(uint32_t have_first, uint32_t have_end, uint32_t first, uint32_t end)
{
    return have_first <= first && have_end >= end;
}

/* Good shards that hold all of [first, end), as bits; *ret_coming counts calls that will, if they go well. */
static uint32_t sources_now(const struct read_unit *unit, uint32_t first, uint32_t end, unsigned *ret_coming)
{
    uint32_t sources = 0;
    unsigned coming = 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (s->state == UNIT_GOOD && covers(s->have_first, s->have_end, first, end)) {
            sources |= 1u << i;
        }
        coming += (s->state == UNIT_ASKED || s->state == UNIT_LIMITED) && covers(s->ask_first, s->ask_end, first, end);
    }
    *ret_coming = coming;
    return sources;
}

/* The next shard to ask as a source: those already good but too short, then untried, doubted, marked ones. -1: none. */
static int source_next(const struct read_unit *unit, uint32_t first, uint32_t end)
{
    static const enum unit_shard_state order[] = { UNIT_GOOD, UNIT_UNTRIED, UNIT_DOUBTED, UNIT_MARKED };
    for (unsigned pass = 0; pass < sizeof(order) / sizeof(order[0]); pass++) {
        for (unsigned i = 0; i < shard_count(unit); i++) {
            const struct unit_shard *s = &unit->shards[i];
            bool useful = s->state != UNIT_GOOD || !covers(s->have_first, s->have_end, first, end);
            if (s->state == order[pass] && useful) {
                return (int)i;
            }
        }
    }
    return -1;
}

static void run_include_wanted(const struct unit_shard *s, uint32_t *first, uint32_t *end)
{
    if (wanted(s) && s->want_first < *first) {
        *first = s->want_first;
    }
    if (wanted(s) && s->want_end > *end) {
        *end = s->want_end;
    }
}

static void source_ask(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end)
{
    run_include_wanted(&unit->shards[shard], &first, &end);
    shard_ask(unit, shard, first, end);
}

/* Fresh buffers for the lost cells over [first, end); copies share the source's. */
static void decode_targets(struct read_unit *unit, uint32_t lost, unsigned source, uint32_t first, uint32_t end)
{
    for (unsigned i = 0; i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        if ((lost >> i & 1) == 0) {
            continue;
        }
        buffer_unref(s->buffer);
        s->have_first = first;
        s->have_end = end;
        s->has_part = false;
        if (unit->extent->code.matrix == MATRIX_COPIES) {
            s->buffer = buffer_ref(unit->shards[source].buffer);
            s->have_first = unit->shards[source].have_first;
            s->have_end = unit->shards[source].have_end;
        } else {
            s->buffer = buffer_new(run_bytes(unit, first, end));
            s->buffer->len = run_bytes(unit, first, end);
        }
    }
}

static uint8_t *cell_at(const struct read_unit *unit, unsigned shard, uint32_t stripe)
{
    const struct unit_shard *s = &unit->shards[shard];
    return s->buffer->data + geometry_cell_offset(&unit->geometry, stripe) -
           geometry_cell_offset(&unit->geometry, s->have_first);
}

static uint8_t *piece_at(const struct read_unit *unit, struct geometry_piece piece)
{
    const struct unit_shard *s = &unit->shards[piece.cell];
    if (!s->has_part) {
        ASSERT(s->have_first <= piece.stripe && piece.stripe < s->have_end);
        return cell_at(unit, piece.cell, piece.stripe) + piece.offset;
    }
    const struct geometry_piece *part = &unit->part;
    ASSERT(piece.stripe == part->stripe && piece.offset >= part->offset && piece.offset + piece.length <= part->offset + part->length);
    return s->buffer->data + (piece.offset - part->offset);
}

static enum errc unit_decode(struct read_unit *unit, uint32_t sources, uint32_t lost, uint32_t first, uint32_t end)
{
    unsigned source = (unsigned)__builtin_ctz(sources);
    decode_targets(unit, lost, source, first, end);
    if ((lost & ~unit->spared) != 0) {
        atomic_fetch_add(&unit->store->reads_decoded, end - first);
    }
    if (unit->extent->code.matrix == MATRIX_COPIES) {
        return ERRC_OK;
    }
    struct codec_decoder decoder;
    enum errc rc = codec_decoder_prepare(&decoder, &unit->extent->code, sources, lost);
    for (uint32_t stripe = first; rc == ERRC_OK && stripe < end; stripe++) {
        uint8_t *cells[CODE_SHARDS_MAX] = { NULL };
        for (unsigned i = 0; i < shard_count(unit); i++) {
            if (((sources | lost) >> i & 1) != 0) {
                cells[i] = cell_at(unit, i, stripe);
            }
        }
        uint32_t bytes = geometry_stripe_cell_bytes(&unit->geometry, stripe);
        codec_decoder_run(&decoder, bytes, cells);
        if (unit->verify && codec_decoder_verify(&decoder, bytes, cells) != ERRC_OK) {
            rc = ERRC_INTERNAL;
        }
    }
    return rc;
}

/* Every wanted shard that is not lost is there. */
static bool rest_good(const struct read_unit *unit)
{
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (wanted(s) && !shard_lost(s) && s->state != UNIT_GOOD) {
            return false;
        }
    }
    return true;
}

static bool any_under_way(const struct read_unit *unit)
{
    for (unsigned i = 0; i < shard_count(unit); i++) {
        enum unit_shard_state state = unit->shards[i].state;
        if (state == UNIT_LATE || state == UNIT_ASKED || state == UNIT_LIMITED) {
            return true;
        }
    }
    return false;
}

/* Others were asked later and have answered: it is the disk that is slow, not the machine. */
static void late_note(const struct read_unit *unit)
{
    for (unsigned i = 0; unit->store->map != NULL && i < shard_count(unit); i++) {
        if (unit->shards[i].state == UNIT_LATE && !unit->where[i].slow) {
            cluster_map_disk_late(unit->store->map, unit->where[i].disk);
        }
    }
}

static void unit_recover(struct read_unit *unit, uint32_t lost, uint32_t first, uint32_t end)
{
    unsigned coming = 0;
    uint32_t sources = sources_now(unit, first, end, &coming);
    unsigned k = unit->extent->code.k;
    while ((unsigned)__builtin_popcount(sources) + coming < k) {
        int next = source_next(unit, first, end);
        if (next < 0) {
            /* Answers lead here again: of late ones, and of those that were asked for less and can be asked for more. */
            if (coming == 0 && !any_under_way(unit)) {
                unit_fail(unit);
            }
            return;
        }
        source_ask(unit, (unsigned)next, first, end);
        coming++;
        lost &= ~(1u << (unsigned)next); /* a doubted or marked shard that is asked after all */
    }
    if ((unsigned)__builtin_popcount(sources) < k || !rest_good(unit)) {
        return;
    }
    late_note(unit);
    enum errc rc = unit_decode(unit, sources, lost, first, end);
    unit->state = rc == ERRC_OK ? UNIT_READY : UNIT_FAILED;
    unit->status = rc;
}

/* The wanted cells, as they lie in the shards' buffers. */
static struct edge_batch *cached_batch(const struct read_unit *unit)
{
    const struct unit_cached *cached = &unit->cached;
    unsigned count = 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        count += unit->shards[i].want_end - unit->shards[i].want_first;
    }
    struct edge_batch *batch = edge_batch_new(cached->cache, count);
    for (uint64_t at = cached->first; at < cached->end;) {
        struct geometry_piece piece = geometry_piece_at(&unit->geometry, at, cached->kept_end - at);
        uint64_t cell_first = at - piece.offset, first = cell_first > cached->kept_first ? cell_first : cached->kept_first;
        at += piece.length;
        const struct edge_key key = { cached->nonce, unit->extent->id, (uint32_t)first, (uint32_t)(at - first) };
        edge_batch_add(batch, &key, unit->shards[piece.cell].buffer, piece_at(unit, geometry_piece_at(&unit->geometry, first, at - first)));
    }
    return batch;
}

static void on_tier_read(void *data, enum errc status, struct buffer *buffer)
{
    struct read_unit *unit = data;
    struct unit_shard *s = &unit->shards[0];
    unit->tier_read = NULL;
    unit->status = status;
    unit->state = status == ERRC_OK ? UNIT_READY : UNIT_FAILED;
    s->buffer = buffer;
    s->have_first = s->want_first;
    s->have_end = s->want_end;
    if (status == ERRC_OK && unit->cached.cache != NULL) {
        edge_batch_write(cached_batch(unit));
    }
    unit->on_change(unit->data); /* may free the unit */
}

static void tier_ask(struct read_unit *unit)
{
    const struct tier_read_params params = { .io = unit->store->tiers,
                                             .executor = unit->executor,
                                             .first_block = unit->shards[0].want_first,
                                             .end_block = unit->shards[0].want_end,
                                             .is_for_client = unit->is_for_client,
                                             .account_tag = unit->account_tag,
                                             .done = on_tier_read,
                                             .data = unit };
    ASSERT(unit->tier_read == NULL);
    unit->tier_read = tier_read_start(unit->extent, &params);
}

static void unit_step(struct read_unit *unit)
{
    ASSERT(unit->state == UNIT_READING);
    if (extent_is_tiered(unit->extent)) {
        tier_ask(unit);
        return;
    }
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (wanted(s) && s->state == UNIT_UNTRIED) {
            shard_ask(unit, i, s->want_first, s->want_end);
        }
    }
    uint32_t first = 0;
    uint32_t end = 0;
    uint32_t lost = lost_run(unit, &first, &end);
    if (lost != 0) {
        unit_recover(unit, lost, first, end);
    } else if (rest_good(unit)) {
        unit->state = UNIT_READY;
    }
    if (unit->state == UNIT_READY) {
        sources_release(unit);
    }
    if (unit->state == UNIT_READY && unit->cached.cache != NULL) {
        edge_batch_write(cached_batch(unit));
    }
}

void read_unit_hurry(struct read_unit *unit)
{
    unsigned slow = 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        slow += unit->where[i].slow;
    }
    for (unsigned i = 0; slow <= unit->extent->code.m && i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        if (!unit->where[i].slow || s->state != UNIT_UNTRIED) {
            continue;
        }
        s->state = UNIT_DOUBTED;
        if (wanted(s) && cluster_map_disk_try(unit->store->map, unit->where[i].disk)) {
            shard_ask(unit, i, s->want_first, s->want_end);
            s->state = UNIT_LATE; /* nobody waits for it */
        }
    }
}

/* Only then do any k shards have no more bytes than the wanted ones. */
static bool wants_whole_stripes(const struct read_unit *unit)
{
    for (unsigned i = 1; i < unit->geometry.code.k; i++) {
        if (unit->shards[i].want_first != unit->shards[0].want_first || unit->shards[i].want_end != unit->shards[0].want_end) {
            return false;
        }
    }
    return wanted(&unit->shards[0]);
}

static void local_parity_use(struct read_unit *unit)
{
    const unsigned k = unit->geometry.code.k;
    for (unsigned i = k; i < shard_count(unit); i++) {
        const bool is_close = unit->where[i].is_local || unit->where[i].is_near;
        if ((unit->chosen >> i & 1) != 0 && is_close && unit->shards[i].state == UNIT_UNTRIED) {
            shard_ask(unit, i, unit->shards[0].want_first, unit->shards[0].want_end);
        }
    }
    for (unsigned i = 0; i < k; i++) {
        if ((unit->chosen >> i & 1) == 0 && unit->shards[i].state == UNIT_UNTRIED && !unit->where[i].slow) {
            unit->shards[i].state = UNIT_DOUBTED;
            unit->spared |= 1U << i;
        }
    }
}

void read_unit_choose(struct read_unit *unit, uint64_t run_end)
{
    if (extent_is_tiered(unit->extent)) {
        return;
    }
    unit->chosen = shard_choice(unit->store, unit->extent, unit->where);
    unit->run_end = geometry_piece_at(&unit->geometry, run_end - 1, 1).stripe + 1;
    if (unit->chosen >> unit->geometry.code.k != 0 && wants_whole_stripes(unit)) {
        local_parity_use(unit);
    }
}

void read_unit_start(struct read_unit *unit)
{
    unit_step(unit);
}

/* ---- reading without waiting ---- */

/* A failure leaves no trace: the ordinary call that follows reports it. A disk that was late needs such a call to clear its record. */
static bool shard_take_from_memory(struct read_unit *unit, unsigned shard, uint32_t first, uint32_t end)
{
    struct rpc_direct *node = rpc_direct_of(unit->where[shard].channel);
    if (node == NULL || unit->where[shard].late) {
        return false;
    }
    struct shard_call *call = read_call_new(unit, shard, first, end);
    call->call.head = enc_slice(&call->head);
    const bool is_good = node->try_call(node, &call->call) && reply_check(unit, call) == ERRC_OK;
    if (is_good) {
        shard_good(unit, call);
    }
    shard_call_free(call);
    return is_good;
}

void read_unit_take_from_memory(struct read_unit *unit)
{
    if (unit->store->ended || span_is_wanted(&unit->span)) { /* a trace shows every call */
        return;
    }
    uint32_t lost_first, lost_end;
    unsigned sources_needed = lost_run(unit, &lost_first, &lost_end) != 0 ? unit->extent->code.k : 0;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        const struct unit_shard *s = &unit->shards[i];
        if (s->state != UNIT_UNTRIED) {
            continue;
        }
        uint32_t first = UINT32_MAX, end = 0;
        if (sources_needed > 0) {
            sources_needed--;
            first = lost_first;
            end = lost_end;
        }
        run_include_wanted(s, &first, &end);
        if (first < end && !shard_take_from_memory(unit, i, first, end)) {
            return;
        }
    }
}

/* ---- the cache ---- */

static void lookup_missed(struct read_unit *unit)
{
    unit->lookup = NULL;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        buffer_unref(s->buffer);
        s->buffer = NULL;
        s->have_first = s->have_end = 0;
    }
    read_unit_hurry(unit);
    unit_step(unit);
}

static void lookup_done(void *data, bool is_hit)
{
    struct read_unit *unit = data;
    if (is_hit) {
        unit->lookup = NULL;
        unit->state = UNIT_READY;
    } else {
        lookup_missed(unit);
    }
    if (unit->state != UNIT_READING) {
        unit->on_change(unit->data); /* may free the unit */
    }
}

void read_unit_start_near(struct read_unit *unit)
{
    ASSERT(unit->cached.cache != NULL);
    for (unsigned i = 0; i < shard_count(unit); i++) {
        struct unit_shard *s = &unit->shards[i];
        if (wanted(s)) {
            s->have_first = s->want_first;
            s->have_end = s->want_end;
            s->buffer = buffer_new(run_bytes(unit, s->have_first, s->have_end));
            s->buffer->len = run_bytes(unit, s->have_first, s->have_end);
        }
    }
    unit->lookup = cached_batch(unit);
    unit->lookup_ns = env_now_ns(unit->store->env);
    if (!edge_batch_read(unit->lookup, unit->executor, lookup_done, unit)) {
        lookup_missed(unit);
    }
}

/* ---- time ---- */

static bool stalled_call_abandon(struct read_unit *unit, unsigned shard, uint64_t now_ns)
{
    list_for_each(node, &unit->calls)
    {
        struct shard_call *call = container_of(node, struct shard_call, node);
        if (call->shard == shard && shard_call_idle_ms(call, now_ns) > unit->store->config.call_timeout_ms) {
            shard_call_abandon(call);
            return true;
        }
    }
    return false;
}

/* A run waits for its turn at a hard disk, so it is often late without anything being wrong. */
static bool hedge_begins(struct read_unit *unit, unsigned shard, uint64_t now_ns, uint64_t hedge_ns)
{
    struct unit_shard *s = &unit->shards[shard];
    if (hedge_ns == HEDGE_AS_MEASURED) {
        hedge_ns = data_store_hedge_ns(unit->store, unit->where[shard].is_local);
    }
    if (s->state != UNIT_ASKED || now_ns - s->asked_ns <= hedge_ns) {
        return false;
    }
    if (!s->is_doubted && unit->store->map != NULL) {
        s->is_doubted = true;
        cluster_map_disk_waits(unit->store->map, unit->where[shard].disk); /* or the next reads would be late as well */
    }
    if (now_ns - s->asked_ns > hedge_ns + FORCED_HEDGE_NS) {
        return true;
    }
    return !is_part_of_run(unit, shard, s->ask_end) && data_store_hedge_take(unit->store);
}

/* What is slow is asked of others too; what is dead is given up; full nodes are asked again. */
static bool shard_tick(struct read_unit *unit, unsigned shard, uint64_t now_ns, uint64_t hedge_ns)
{
    struct unit_shard *s = &unit->shards[shard];
    if (s->state == UNIT_LIMITED) {
        shard_ask(unit, shard, s->ask_first, s->ask_end);
        return false;
    }
    if ((s->state == UNIT_ASKED || s->state == UNIT_LATE) && stalled_call_abandon(unit, shard, now_ns)) {
        if (unit->store->map != NULL) {
            cluster_map_disk_failed(unit->store->map, unit->where[shard].disk, ERRC_TIMEOUT);
        }
        shard_bad(unit, shard, ERRC_TIMEOUT);
        return true;
    }
    if (hedge_begins(unit, shard, now_ns, hedge_ns)) {
        s->state = UNIT_LATE;
        atomic_fetch_add(&unit->store->reads_hedged, 1);
        return true;
    }
    return false;
}

void read_unit_tick(struct read_unit *unit, uint64_t now_ns, uint64_t hedge_ns)
{
    if (unit->state != UNIT_READING) {
        return;
    }
    if (unit->lookup != NULL) {
        if (now_ns - unit->lookup_ns > LOOKUP_NS) {
            edge_batch_abandon(unit->lookup, true);
            lookup_missed(unit);
        }
        return;
    }
    bool changed = false;
    for (unsigned i = 0; i < shard_count(unit); i++) {
        changed |= shard_tick(unit, i, now_ns, hedge_ns);
    }
    if (changed) {
        unit_step(unit);
    }
}

struct slice read_unit_piece(const struct read_unit *unit, struct geometry_piece piece, struct buffer **ret_buffer)
{
    ASSERT(unit->state == UNIT_READY);
    *ret_buffer = unit->shards[piece.cell].buffer;
    return slice_of(piece_at(unit, piece), piece.length);
}

struct slice read_unit_cell(const struct read_unit *unit, unsigned shard, uint32_t stripe, struct buffer **ret_buffer)
{
    ASSERT(unit->state == UNIT_READY);
    const struct unit_shard *s = &unit->shards[shard];
    ASSERT(s->have_first <= stripe && stripe < s->have_end);
    *ret_buffer = s->buffer;
    return slice_of(cell_at(unit, shard, stripe), geometry_stripe_cell_bytes(&unit->geometry, stripe));
}

void read_unit_free(struct read_unit *unit)
{
    list_remove(&unit->node);
    if (unit->lookup != NULL) {
        edge_batch_abandon(unit->lookup, false);
    }
    if (unit->tier_read != NULL) {
        tier_read_abandon(unit->tier_read);
    }
    while (!list_empty(&unit->calls)) {
        shard_call_detach(container_of(unit->calls.next, struct shard_call, node));
    }
    for (unsigned i = 0; i < shard_count(unit); i++) {
        buffer_unref(unit->shards[i].buffer);
    }
    mem_free(unit);
}
