#include "common/messages/node_messages.h"

#include "common/base/assert.h"
#include "common/messages/fields.h"

#define KEY_BYTES_LIMIT 1024 /* of an owner's key */
#define NAME_BYTES (ID_BYTES + 1)

/* Every cell has cell_bytes, the last 1..cell_bytes. */
static bool cells_fit(uint64_t cell_count, uint64_t cell_bytes, uint64_t shard_bytes)
{
    return cell_count >= 1 && cell_count <= SHARD_CELLS_MAX && shard_bytes <= cell_count * cell_bytes &&
           shard_bytes > (cell_count - 1) * cell_bytes;
}

static bool header_valid(const struct shard_header *header)
{
    return extent_code_valid(&header->code) && header->index < header->code.k + header->code.m &&
           header->logical_bytes <= EXTENT_BYTES_MAX && header->owner.key.len <= KEY_BYTES_LIMIT &&
           cells_fit(header->cell_count, header->code.cell_bytes, header->shard_bytes);
}

void shard_header_encode(struct enc *enc, const struct shard_header *header)
{
    ASSERT(header_valid(header));
    enc_raw(enc, header->cluster.bytes, ID_BYTES);
    enc_raw(enc, header->extent.bytes, ID_BYTES);
    enc_u8(enc, header->index);
    enc_u8(enc, header->code.matrix);
    enc_u8(enc, header->code.k);
    enc_u8(enc, header->code.m);
    enc_uint(enc, header->code.cell_bytes);
    extent_transform_encode(enc, &header->transform);
    enc_uint(enc, header->logical_bytes);
    enc_uint(enc, header->stored_bytes);
    enc_uint(enc, header->cell_count);
    enc_uint(enc, header->shard_bytes);
    extent_owner_encode(enc, &header->owner);
}

void shard_header_decode(struct dec *dec, struct shard_header *ret_header)
{
    struct shard_header header = { 0 };
    dec_copy(dec, header.cluster.bytes, ID_BYTES);
    dec_copy(dec, header.extent.bytes, ID_BYTES);
    header.index = dec_u8(dec);
    header.code.matrix = dec_u8(dec);
    header.code.k = dec_u8(dec);
    header.code.m = dec_u8(dec);
    header.code.cell_bytes = dec_uint32(dec);
    extent_transform_decode(dec, &header.transform);
    header.logical_bytes = dec_uint(dec);
    header.stored_bytes = dec_uint(dec);
    header.cell_count = dec_uint32(dec);
    header.shard_bytes = dec_uint32(dec);
    extent_owner_decode(dec, &header.owner);
    if (dec->failed || !header_valid(&header)) {
        dec->failed = true;
        header = (struct shard_header){ 0 };
    }
    *ret_header = header;
}

static void header_part_encode(struct enc *enc, const void *in)
{
    shard_header_encode(enc, in);
}

static void header_part_decode(struct dec *dec, void *ret)
{
    shard_header_decode(dec, ret);
}

static const struct fields shard_header_fields = { .encode = header_part_encode, .decode = header_part_decode };

/* Disk, extent and index of a shard, as several messages begin. */
#define NAME_FIELDS(message)    \
    RAW(message, disk.bytes),   \
    RAW(message, extent.bytes), \
    U8(message, index, 0, CODE_SHARDS_MAX - 1)

static bool put_is_whole(const void *message)
{
    const struct node_shard_put *put = message;
    return put->cell_crcs.len == 4ull * put->header.cell_count;
}

static FIELDS(node_shard_put,
    RAW(node_shard_put, disk.bytes),
    PART(node_shard_put, header, shard_header),
    BYTES(node_shard_put, cell_crcs, BYTES_ANY),
    BYTES(node_shard_put, footer, SHARD_FOOTER_BYTES_MAX),
    CHECK(put_is_whole));
static FIELDS(node_shard_open,
    RAW(node_shard_open, disk.bytes),
    PART(node_shard_open, header, shard_header));

static bool write_has_whole_crcs(const void *message)
{
    return ((const struct node_shard_write *)message)->cell_crcs.len % 4 == 0;
}

static FIELDS(node_shard_write,
    NAME_FIELDS(node_shard_write),
    UINT(node_shard_write, first_cell),
    BYTES(node_shard_write, cell_crcs, 4 * SHARD_CELLS_MAX),
    CHECK(write_has_whole_crcs));
static FIELDS(node_shard_commit,
    NAME_FIELDS(node_shard_commit),
    BYTES(node_shard_commit, footer, SHARD_FOOTER_BYTES_MAX));
static FIELDS(node_shard_name, NAME_FIELDS(node_shard_name));

static void further_cells_encode(struct enc *enc, const void *in)
{
    const struct node_shard_read *message = in;
    if (message->part_bytes != 0) {
        enc_u32(enc, 0);
        enc_u32(enc, message->part_offset);
        enc_u32(enc, message->part_bytes);
    } else if (message->further_cells != 0) {
        enc_u32(enc, message->further_cells);
    }
}

static void further_cells_decode(struct dec *dec, void *ret)
{
    struct node_shard_read *message = ret;
    if (dec_left(dec) == 0) {
        return;
    }
    message->further_cells = dec_u32(dec);
    if (message->further_cells == 0) {
        message->part_offset = dec_u32(dec);
        message->part_bytes = dec_u32(dec);
        dec->failed |= message->part_bytes == 0 || message->cell_count != 1;
    }
}

static const struct fields further_cells_fields = { .encode = further_cells_encode, .decode = further_cells_decode };

static FIELDS(node_shard_read,
    NAME_FIELDS(node_shard_read),
    UINT(node_shard_read, first_cell),
    UINT(node_shard_read, cell_count),
    SAME(further_cells));

static bool read_has_whole_crcs(const void *message)
{
    return ((const struct node_shard_read_reply *)message)->cell_crcs.len % 4 == 0;
}

static void shard_bytes_encode(struct enc *enc, const void *in)
{
    const struct node_shard_read_reply *reply = in;
    if (reply->shard_bytes != 0) {
        enc_u32(enc, reply->shard_bytes);
    }
}

static void shard_bytes_decode(struct dec *dec, void *ret)
{
    struct node_shard_read_reply *reply = ret;
    if (dec_left(dec) > 0) {
        reply->shard_bytes = dec_u32(dec);
        dec->failed |= reply->shard_bytes == 0;
    }
}

static const struct fields shard_bytes_fields = { .encode = shard_bytes_encode, .decode = shard_bytes_decode };

static FIELDS(node_shard_read_reply,
    BYTES(node_shard_read_reply, cell_crcs, BYTES_ANY),
    UINT(node_shard_read_reply, cell_bytes),
    UINT(node_shard_read_reply, shard_cell_count),
    SAME(shard_bytes),
    CHECK(read_has_whole_crcs));
static FIELDS(node_shard_stat_reply,
    PART(node_shard_stat_reply, header, shard_header),
    BYTES(node_shard_stat_reply, footer, BYTES_ANY),
    UINT(node_shard_stat_reply, segment),
    UINT(node_shard_stat_reply, offset));

static FIELDS(node_shard_free,
    RAW(node_shard_free, disk.bytes),
    PACKED(node_shard_free, count, names, NODE_FREE_MAX, NAME_BYTES));
#define LIST_INCLUDES_LOST 1u

static void list_options_encode(struct enc *enc, const void *in)
{
    if (((const struct node_shard_list *)in)->includes_lost) {
        enc_u32(enc, LIST_INCLUDES_LOST);
    }
}

static void list_options_decode(struct dec *dec, void *ret)
{
    if (dec_left(dec) > 0) {
        ((struct node_shard_list *)ret)->includes_lost = true;
        const uint32_t options = dec_u32(dec);
        dec->failed |= options != LIST_INCLUDES_LOST;
    }
}

static const struct fields list_options_fields = { .encode = list_options_encode, .decode = list_options_decode };

static FIELDS(node_shard_list,
    RAW(node_shard_list, disk.bytes),
    RAW(node_shard_list, first.bytes),
    RAW(node_shard_list, end.bytes),
    UINT(node_shard_list, limit),
    SAME(list_options));
static FIELDS(node_shard_list_reply,
    PACKED(node_shard_list_reply, count, names, UINT32_MAX, NAME_BYTES),
    BOOL(node_shard_list_reply, more));

/* In place of an age. A disk that is on time thus has the encoding that older releases know. */
#define SCRUB_OVERDUE_MARK (UINT64_MAX - 0xff)
#define DEVICE_MARK        (UINT64_MAX - 0xfe) /* likewise, for a disk whose device is known */

static void scrub_state_encode(struct enc *enc, const void *in)
{
    const struct node_disk_status_entry *entry = in;
    if (entry->device.len > 0) {
        enc_u64(enc, DEVICE_MARK);
        enc_bytes(enc, entry->device);
        enc_bytes(enc, entry->serial);
    }
    if (entry->scrub_overdue_s > 0) {
        enc_u64(enc, SCRUB_OVERDUE_MARK);
        enc_uint(enc, entry->scrub_overdue_s);
    }
    enc_u64(enc, entry->scrub_age_ms);
}

static void scrub_state_decode(struct dec *dec, void *ret)
{
    struct node_disk_status_entry *entry = ret;
    entry->scrub_age_ms = dec_u64(dec);
    if (entry->scrub_age_ms == DEVICE_MARK) {
        entry->device = dec_bytes(dec);
        entry->serial = dec_bytes(dec);
        entry->scrub_age_ms = dec_u64(dec);
        dec->failed =
            dec->failed || entry->device.len == 0 || entry->device.len > DEVICE_TEXT_BYTES_MAX || entry->serial.len > DEVICE_TEXT_BYTES_MAX;
    }
    if (entry->scrub_age_ms == SCRUB_OVERDUE_MARK) {
        entry->scrub_overdue_s = dec_uint(dec);
        entry->scrub_age_ms = dec_u64(dec);
        dec->failed = dec->failed || entry->scrub_overdue_s == 0;
    }
}

static const struct fields scrub_state_fields = { .encode = scrub_state_encode, .decode = scrub_state_decode, .least_bytes = 8 };

static FIELDS(node_disk_status, RAW(node_disk_status, disk.bytes));
static FIELDS(node_disk_status_entry,
    RAW(node_disk_status_entry, disk.bytes),
    U8_MEDIUM(node_disk_status_entry, state, DISK_ONLINE, DISK_ABSENT, medium),
    WHEN(node_disk_status_entry, medium, MEDIUM_HDD, MEDIUM_COUNT),
    U8(node_disk_status_entry, medium_source, 0, MEDIUM_FROM_COMMAND),
    BYTES(node_disk_status_entry, path, BYTES_ANY),
    BYTES(node_disk_status_entry, reason, BYTES_ANY),
    UINT(node_disk_status_entry, total_bytes),
    UINT(node_disk_status_entry, free_bytes),
    UINT(node_disk_status_entry, used_bytes),
    UINT(node_disk_status_entry, dead_bytes),
    UINT(node_disk_status_entry, shard_count),
    UINT(node_disk_status_entry, write_queue_bytes),
    UINT(node_disk_status_entry, fsync_count),
    SAME(scrub_state));
static FIELDS(node_disk_status_reply,
    LIST(node_disk_status_reply, count, entries, NODE_DISKS_MAX, node_disk_status_entry));

NODE_MESSAGES(FIELDS_MESSAGE)
