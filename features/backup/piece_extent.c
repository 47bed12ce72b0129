#include "features/backup/piece_extent.h"

#include "common/base/assert.h"
#include "common/base/backup_extent.h"
#include "common/base/crc32c.h"
#include "common/rpc/rpc_schema.h"
#include "erasure/erasure_codec.h"
#include "erasure/geometry.h"

#include <sys/param.h>

#define PUT_BYTES_MAX (256u << 10) /* as for objects, larger shards bypass the disk's log */
#define CELLS_MAX     (PIECE_BYTES_MAX / CELL_BYTES_MAX)

/* An extent in memory. */
struct shards {
    const struct piece_extent *extent;
    struct cluster_id cluster;
    struct geometry geometry;
    unsigned count;
    struct buffer *of[CODE_SHARDS_MAX];
};

struct extent_id piece_extent_id(struct piece_name name, uint16_t copy, struct scheme scheme)
{
    struct extent_id id = BACKUP_EXTENT_FIRST;
    piece_name_encode(name, id.bytes + 1);
    store_le16(id.bytes + 1 + PIECE_NAME_BYTES, copy);
    id.bytes[ID_BYTES - 1] = (uint8_t)((scheme.k - 1) << 4 | scheme.m);
    return id;
}

struct piece_name piece_extent_name(struct extent_id id)
{
    return piece_name_decode(id.bytes + 1);
}

struct scheme piece_extent_scheme(struct extent_id id)
{
    const uint8_t packed = id.bytes[ID_BYTES - 1];
    return (struct scheme){ (uint8_t)((packed >> 4) + 1), (uint8_t)MIN(packed & 0xf, CODE_M_MAX) };
}

static void shards_allocate(struct shards *shards, uint64_t bytes)
{
    const struct extent_code code = geometry_code(bytes, shards->extent->place.scheme.k, shards->extent->place.scheme.m);
    const enum errc rc = geometry_init(&shards->geometry, bytes, &code);
    ASSERT(rc == ERRC_OK && shards->geometry.stripe_count <= CELLS_MAX);
    shards->count = (unsigned)code.k + code.m;
    for (unsigned i = 0; i < shards->count; i++) {
        shards->of[i] = buffer_new(shards->geometry.shard_bytes);
        shards->of[i]->len = shards->geometry.shard_bytes;
    }
}

static void shards_free(struct shards *shards)
{
    for (unsigned i = 0; i < shards->count; i++) {
        buffer_unref(shards->of[i]);
    }
}

/* Returns the size of the stripe's cells. */
static size_t stripe_cells(const struct shards *shards, uint32_t stripe, uint8_t *ret_cells[CODE_SHARDS_MAX])
{
    for (unsigned i = 0; i < shards->count; i++) {
        ret_cells[i] = shards->of[i]->data + geometry_cell_offset(&shards->geometry, stripe);
    }
    return geometry_stripe_cell_bytes(&shards->geometry, stripe);
}

static struct slice shard_crcs(const struct shards *shards, unsigned index, uint8_t memory[4 * CELLS_MAX])
{
    const struct geometry *geometry = &shards->geometry;
    for (uint32_t stripe = 0; stripe < geometry->stripe_count; stripe++) {
        store_le32(memory + 4 * (size_t)stripe,
                   crc32c(shards->of[index]->data + geometry_cell_offset(geometry, stripe), geometry_stripe_cell_bytes(geometry, stripe)));
    }
    return slice_of(memory, 4 * (size_t)geometry->stripe_count);
}

/* ---- writing ---- */

static void shards_encode(struct shards *shards, struct slice bytes)
{
    const struct extent_code *code = &shards->geometry.code;
    for (uint32_t stripe = 0; stripe < shards->geometry.stripe_count; stripe++) {
        uint8_t *cells[CODE_SHARDS_MAX];
        const size_t cell_bytes = stripe_cells(shards, stripe, cells);
        ASSERT(code->k <= shards->count);
        for (unsigned i = 0; i < code->k; i++) {
            const size_t used = MIN(cell_bytes, bytes.len);
            if (used > 0) {
                memcpy(cells[i], bytes.data, used);
            }
            memset(cells[i] + used, 0, cell_bytes - used);
            bytes = slice_skip(bytes, used);
        }
        codec_encode(code, cell_bytes, (const uint8_t *const *)cells, cells + code->k);
    }
}

static void request_encode(const struct shards *shards, struct disk_call *call)
{
    const struct geometry *geometry = &shards->geometry;
    const struct disk_id disk = call->disk->id;
    const struct shard_header header = { .cluster = shards->cluster,
                                         .extent = shards->extent->id,
                                         .index = (uint8_t)call->tag,
                                         .code = geometry->code,
                                         .logical_bytes = geometry->stored_bytes,
                                         .stored_bytes = geometry->stored_bytes,
                                         .cell_count = geometry->stripe_count,
                                         .shard_bytes = (uint32_t)geometry->shard_bytes };
    uint8_t crcs[4 * CELLS_MAX], name[DISK_SHARD_BYTES];
    switch (call->rpc.method) {
    case RPC_NODE_SHARD_PUT:
        node_shard_put_encode(&call->head, &(struct node_shard_put){ disk, header, shard_crcs(shards, call->tag, crcs), SLICE_EMPTY });
        call->rpc.payloads[call->rpc.payload_count++] = shards->of[call->tag];
        break;
    case RPC_NODE_SHARD_OPEN:
        node_shard_open_encode(&call->head, &(struct node_shard_open){ disk, header });
        break;
    case RPC_NODE_SHARD_WRITE:
        node_shard_write_encode(&call->head,
                                &(struct node_shard_write){ disk, header.extent, header.index, 0, shard_crcs(shards, call->tag, crcs) });
        call->rpc.payloads[call->rpc.payload_count++] = shards->of[call->tag];
        break;
    case RPC_NODE_SHARD_COMMIT:
        node_shard_commit_encode(&call->head, &(struct node_shard_commit){ disk, header.extent, header.index, SLICE_EMPTY });
        break;
    case RPC_NODE_SHARD_FREE:
        memcpy(name, header.extent.bytes, ID_BYTES);
        name[ID_BYTES] = header.index;
        node_shard_free_encode(&call->head, &(struct node_shard_free){ disk, 1, slice_of(name, sizeof(name)) });
        break;
    default:
        node_shard_name_encode(&call->head, &(struct node_shard_name){ disk, header.extent, header.index });
    }
}

/* For the shards that have not failed yet. */
static enum errc round_run(struct disk_calls *calls, const struct shards *shards, uint16_t method, uint32_t *failed, struct error *e)
{
    for (unsigned i = 0; i < shards->count; i++) {
        if ((*failed >> i & 1) == 0) {
            request_encode(shards, disk_calls_add(calls, method, shards->extent->place.disks[i], i));
        }
    }
    const enum errc rc = disk_calls_run(calls, e);
    for (unsigned i = 0; i < calls->count; i++) {
        *failed |= (uint32_t)(calls->of[i].rpc.status != ERRC_OK) << calls->of[i].tag;
    }
    disk_calls_clear(calls);
    return rc;
}

/* A failed attempt takes back what it has stored, or its repetitions would fill the other disks. */
static enum errc shards_send(struct disk_calls *calls, const struct shards *shards, uint32_t *failed, struct error *e)
{
    const bool is_large = shards->geometry.shard_bytes > PUT_BYTES_MAX;
    if (is_large && (round_run(calls, shards, RPC_NODE_SHARD_OPEN, failed, e) != ERRC_OK ||
                     round_run(calls, shards, RPC_NODE_SHARD_WRITE, failed, e) != ERRC_OK)) {
        (void)round_run(calls, shards, RPC_NODE_SHARD_ABORT, failed, NULL);
        return e->code;
    }
    const enum errc rc = round_run(calls, shards, is_large ? RPC_NODE_SHARD_COMMIT : RPC_NODE_SHARD_PUT, failed, e);
    if (rc != ERRC_OK) {
        (void)round_run(calls, shards, RPC_NODE_SHARD_FREE, failed, NULL);
    }
    return rc;
}

enum errc piece_extent_write(struct disk_calls *calls, struct cluster_id cluster, const struct piece_extent *extent, struct slice bytes,
                             uint32_t *ret_failed, struct error *e)
{
    struct shards shards = { .extent = extent, .cluster = cluster };
    shards_allocate(&shards, bytes.len);
    shards_encode(&shards, bytes);
    *ret_failed = 0;
    const enum errc rc = shards_send(calls, &shards, ret_failed, e);
    shards_free(&shards);
    return rc;
}

/* ---- reading ---- */

static bool is_silence(enum errc status)
{
    return status != ERRC_OK && status != ERRC_CORRUPT && status != ERRC_NOT_FOUND;
}

/* 0: no shard tells it. */
static uint64_t size_ask(struct disk_calls *calls, const struct piece_extent *extent, unsigned *silent_count)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < CODE_SHARDS_MAX && bytes == 0; i++) {
        if (extent->place.disks[i] == NULL) {
            continue;
        }
        struct node_shard_stat_reply reply;
        struct disk_call *call = disk_calls_add(calls, RPC_NODE_SHARD_STAT, extent->place.disks[i], i);
        node_shard_name_encode(&call->head, &(struct node_shard_name){ call->disk->id, extent->id, (uint8_t)i });
        if (disk_calls_run(calls, NULL) == ERRC_OK && node_shard_stat_reply_decode(enc_slice(&call->rpc.reply), &reply) == ERRC_OK &&
            reply.header.stored_bytes <= PIECE_BYTES_MAX) {
            bytes = reply.header.stored_bytes;
        }
        *silent_count += is_silence(call->rpc.status);
        disk_calls_clear(calls);
    }
    return bytes;
}

static bool shard_take(struct shards *shards, const struct disk_call *call)
{
    struct buffer *shard = shards->of[call->tag];
    struct node_shard_read_reply reply;
    uint8_t crcs[4 * CELLS_MAX];
    size_t filled = 0;
    if (call->rpc.status != ERRC_OK || node_shard_read_reply_decode(enc_slice(&call->rpc.reply), &reply) != ERRC_OK) {
        return false;
    }
    for (unsigned i = 0; i < call->rpc.reply_payload_count && call->rpc.reply_payloads[i]->len <= shard->len - filled; i++) {
        memcpy(shard->data + filled, call->rpc.reply_payloads[i]->data, call->rpc.reply_payloads[i]->len);
        filled += call->rpc.reply_payloads[i]->len;
    }
    return filled == shard->len && slice_equal(reply.cell_crcs, shard_crcs(shards, call->tag, crcs));
}

/* Returns a bit for each shard that it has read: k of them if it can. */
static uint32_t shards_fetch(struct disk_calls *calls, struct shards *shards, unsigned *silent_count)
{
    const struct piece_extent *extent = shards->extent;
    uint32_t have = 0;
    for (unsigned next = 0, missing = extent->place.scheme.k; missing > 0 && next < shards->count; disk_calls_clear(calls)) {
        for (; calls->count < missing && next < shards->count; next++) {
            const struct roster_disk *disk = extent->place.disks[next];
            if (disk != NULL) {
                node_shard_read_encode(
                    &disk_calls_add(calls, RPC_NODE_SHARD_FETCH, disk, next)->head,
                    &(struct node_shard_read){
                        .disk = disk->id, .extent = extent->id, .index = (uint8_t)next, .cell_count = shards->geometry.stripe_count });
            }
        }
        (void)disk_calls_run(calls, NULL);
        for (const struct disk_call *call = calls->of; call < calls->of + calls->count; call++) {
            *silent_count += is_silence(call->rpc.status);
            if (shard_take(shards, call)) {
                have |= 1u << call->tag;
                missing--;
            }
        }
    }
    return have;
}

static bool shards_decode(struct shards *shards, uint32_t have, struct enc *ret_bytes)
{
    const struct extent_code *code = &shards->geometry.code;
    struct codec_decoder decoder;
    if (codec_decoder_prepare(&decoder, code, have, ((1u << code->k) - 1) & ~have) != ERRC_OK) {
        return false;
    }
    size_t left = shards->geometry.stored_bytes;
    for (uint32_t stripe = 0; stripe < shards->geometry.stripe_count; stripe++) {
        uint8_t *cells[CODE_SHARDS_MAX];
        const size_t cell_bytes = stripe_cells(shards, stripe, cells);
        codec_decoder_run(&decoder, cell_bytes, cells);
        for (unsigned i = 0; i < code->k; i++) {
            const size_t used = MIN(cell_bytes, left);
            enc_raw(ret_bytes, cells[i], used);
            left -= used;
        }
    }
    return true;
}

enum errc piece_extent_read(struct disk_calls *calls, const struct piece_extent *extent, struct enc *ret_bytes, struct error *e)
{
    unsigned silent_count = 0;
    const uint64_t bytes = size_ask(calls, extent, &silent_count);
    if (bytes > 0) {
        struct shards shards = { .extent = extent };
        shards_allocate(&shards, bytes);
        const bool is_read = shards_decode(&shards, shards_fetch(calls, &shards, &silent_count), ret_bytes);
        shards_free(&shards);
        if (is_read) {
            return ERRC_OK;
        }
    }
    if (silent_count > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "disks with a piece of the backup do not answer");
    }
    return error_set(e, ERRC_CORRUPT, "too many shards of a piece of the backup are damaged or gone");
}
