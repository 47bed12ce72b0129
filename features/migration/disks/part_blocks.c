#include "features/migration/disks/part_blocks.h"

#include "common/base/for_each.h"
#include "features/migration/disks/highway_hash.h"

#include <isa-l/erasure_code.h>
#include <sys/param.h>
#include <unistd.h>

#define ISAL_TABLE_BYTES 32 /* for each coefficient */

/* The shards of one block that have been read. */
struct stripe {
    unsigned data_count, count;
    size_t shard_bytes;
    uint64_t file_offset;
    uint8_t indexes[XL_SET_DRIVES_MAX];
    uint8_t *shards[XL_SET_DRIVES_MAX];
    bool has_data[XL_SET_DRIVES_MAX];
};

static bool hash_matches(const uint8_t *bytes, size_t len, const uint8_t expected[HIGHWAY_HASH_BYTES])
{
    static const uint8_t key[HIGHWAY_HASH_BYTES] = { 0x4b, 0xe7, 0x34, 0xfa, 0x8e, 0x23, 0x8a, 0xcd, 0x26, 0x3e, 0x83,
                                                     0xe6, 0xbb, 0x96, 0x85, 0x52, 0x04, 0x0f, 0x93, 0x5d, 0xa3, 0x9f,
                                                     0x44, 0x14, 0x97, 0xe0, 0x9d, 0x13, 0x22, 0xde, 0x36, 0xa0 };
    uint8_t hash[HIGHWAY_HASH_BYTES];
#ifdef __x86_64__
    (__builtin_cpu_supports("avx2") ? highway_hash_avx2 : highway_hash_baseline)(key, bytes, len, hash);
#else
    highway_hash_baseline(key, bytes, len, hash);
#endif
    return memcmp(hash, expected, sizeof(hash)) == 0;
}

static bool shard_read(struct part_blocks *blocks, unsigned holder, const struct stripe *stripe, uint8_t *target)
{
    struct shard_file *file = &blocks->files[holder];
    uint8_t hash[HIGHWAY_HASH_BYTES];
    if (!file->was_tried && !disk_key_shard_open(blocks->view, blocks->key, &blocks->agreed->version, blocks->agreed->holders[holder].drive,
                                                 blocks->part.number, &file->fd, &file->offset)) {
        file->fd = -1;
    }
    file->was_tried = true;
    const uint64_t offset = file->offset + stripe->file_offset;
    return file->fd >= 0 && drive_file_read(file->fd, offset, hash, sizeof(hash)) &&
           drive_file_read(file->fd, offset + sizeof(hash), target, stripe->shard_bytes) && hash_matches(target, stripe->shard_bytes, hash);
}

static void shard_take(struct part_blocks *blocks, struct stripe *stripe, unsigned index, uint8_t *target)
{
    for (unsigned holder = 0; holder < blocks->agreed->holder_count; holder++) {
        if (blocks->agreed->holders[holder].shard == index && shard_read(blocks, holder, stripe, target)) {
            stripe->has_data[index] = true;
            stripe->indexes[stripe->count] = (uint8_t)index;
            stripe->shards[stripe->count++] = target;
            return;
        }
    }
}

static void vandermonde_row(uint8_t index, unsigned count, uint8_t *ret_row)
{
    ret_row[0] = 1;
    for (unsigned i = 1; i < count; i++) {
        ret_row[i] = gf_mul(ret_row[i - 1], index);
    }
}

/* Shard i is the value at i of one polynomial. The inverse gives its coefficients, from which any other shard follows. */
static bool data_rebuild(struct stripe *stripe, uint8_t *block)
{
    const size_t count = stripe->data_count;
    uint8_t matrix[XL_SET_DRIVES_MAX * XL_SET_DRIVES_MAX], inverse[sizeof(matrix)];
    for (size_t i = 0; i < count; i++) {
        vandermonde_row(stripe->indexes[i], stripe->data_count, &matrix[i * count]);
    }
    if (gf_invert_matrix(matrix, inverse, (int)count) != 0) {
        return false;
    }
    for (size_t missing = 0; missing < count; missing++) {
        if (stripe->has_data[missing]) {
            continue;
        }
        uint8_t row[XL_SET_DRIVES_MAX], coefficients[XL_SET_DRIVES_MAX] = { 0 }, tables[XL_SET_DRIVES_MAX * ISAL_TABLE_BYTES];
        uint8_t *target = block + missing * stripe->shard_bytes;
        vandermonde_row((uint8_t)missing, stripe->data_count, row);
        for (size_t i = 0; i < count * count; i++) {
            coefficients[i % count] ^= gf_mul(row[i / count], inverse[i]);
        }
        ec_init_tables((int)count, 1, coefficients, tables);
        ec_encode_data((int)stripe->shard_bytes, (int)count, 1, tables, stripe->shards, &target);
    }
    return true;
}

static bool block_load(struct part_blocks *blocks, uint64_t number)
{
    const struct xl_version *version = &blocks->agreed->version;
    const uint64_t start = number * version->block_bytes;
    const size_t len = MIN(version->block_bytes, blocks->part.stored_bytes - start), data_count = version->data_count;
    struct stripe stripe = { .data_count = version->data_count,
                             .shard_bytes = howmany(len, data_count),
                             .file_offset = number * (HIGHWAY_HASH_BYTES + howmany((size_t)version->block_bytes, data_count)) };
    blocks->block_len = 0;
    enc_reset(&blocks->shards);
    /* The room for parity is only touched if it is needed. */
    uint8_t *block = enc_reserve(&blocks->shards, (data_count + MIN(data_count, version->parity_count)) * stripe.shard_bytes);
    for (unsigned index = 0; index < data_count; index++) {
        shard_take(blocks, &stripe, index, block + index * stripe.shard_bytes);
    }
    const unsigned intact_count = stripe.count;
    for (unsigned index = stripe.data_count; index < data_count + version->parity_count && stripe.count < data_count; index++) {
        shard_take(blocks, &stripe, index, block + (data_count + stripe.count - intact_count) * stripe.shard_bytes);
    }
    if (stripe.count < data_count || (intact_count < data_count && !data_rebuild(&stripe, block))) {
        return false;
    }
    blocks->block_start = start;
    blocks->block_len = len;
    return true;
}

void part_blocks_begin(struct part_blocks *blocks, const struct drive_view *view, const struct disk_key *key,
                       const struct agreed_version *agreed, struct xl_part part)
{
    *blocks = (struct part_blocks){ .view = view, .key = key, .agreed = agreed, .part = part };
}

enum errc part_blocks_read(struct part_blocks *blocks, uint64_t offset, struct slice *ret_bytes, struct error *e)
{
    if (offset >= blocks->part.stored_bytes) {
        return error_set(e, ERRC_CORRUPT, "its part %u is shorter than its metadata says", blocks->part.number);
    }
    const bool is_loaded = offset >= blocks->block_start && offset - blocks->block_start < blocks->block_len;
    if (!is_loaded && !block_load(blocks, offset / blocks->agreed->version.block_bytes)) {
        return error_set(e, ERRC_CORRUPT, "its part %u is damaged or missing on too many of MinIO's drives", blocks->part.number);
    }
    *ret_bytes = slice_skip(slice_of(blocks->shards.data, blocks->block_len), offset - blocks->block_start);
    return ERRC_OK;
}

void part_blocks_end(struct part_blocks *blocks)
{
    FOR_EACH_OF (file, blocks->files, XL_SET_DRIVES_MAX) {
        if (file->was_tried && file->fd >= 0) {
            (void)close(file->fd);
        }
    }
    enc_free(&blocks->shards);
    *blocks = (struct part_blocks){ .view = NULL };
}
