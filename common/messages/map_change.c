#include "common/messages/map_change.h"

#include "common/base/crc64nvme.h"
#include "common/messages/metadata_parts.h"

#define KIND_REMOVES 0x80u
#define KIND_KEEPS   0x40u /* kept_positions follows */
#define KIND_TABLE   0x3fu

/* clang-format off */
static FIELDS(map_page,
    FLAGS,
    FLAG(map_page, has_rows),
    FLAG(map_page, is_last),
    UINT(map_page, stamp.revision),
    U64(map_page, stamp.digest),
    BYTES(map_page, cursor, MAP_CURSOR_BYTES_MAX),
    BYTES(map_page, changes, BYTES_ANY));
/* clang-format on */
FIELDS_MESSAGE(map_page)

static const struct fields *const row_fields[MAP_TABLE_COUNT] = {
    [MAP_DISKS] = &meta_disk_fields,
    [MAP_GROUPS] = &meta_group_fields,
    [MAP_SWEEPS] = &meta_sweep_fields,
    [MAP_NODES] = &meta_node_fields,
};

void map_row_encode(struct enc *enc, enum map_table table, const void *row)
{
    enc_u8(enc, (uint8_t)table);
    fields_encode(enc, row_fields[table], row);
}

uint64_t map_row_hash(enum map_table table, const void *row, struct enc *scratch)
{
    enc_reset(scratch);
    map_row_encode(scratch, table, row);
    /* A CRC is linear, so the same change in two rows could cancel out in the sum. */
    const uint64_t hash = crc64nvme(scratch->data, scratch->len) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

void map_change_encode(struct enc *enc, const struct map_change *in)
{
    if (in->kept_positions == 0) {
        enc_u8(enc, (uint8_t)(in->table | (in->removes ? KIND_REMOVES : 0)));
        fields_encode(enc, row_fields[in->table], &in->row);
        return;
    }
    struct meta_group sent = in->row.group;
    sent.disk_count = 0;
    for (unsigned i = 0; i < in->row.group.disk_count; i++) {
        if ((in->kept_positions >> i & 1) == 0) {
            sent.disks[sent.disk_count++] = in->row.group.disks[i];
        }
    }
    enc_u8(enc, MAP_GROUPS | KIND_KEEPS);
    enc_uint(enc, in->kept_positions);
    meta_group_encode(enc, &sent);
}

/* Moves the disks that were sent to their positions. */
static bool group_expand(struct meta_group *group, uint64_t kept_positions)
{
    unsigned sent = group->disk_count;
    const unsigned count = sent + (unsigned)__builtin_popcountll(kept_positions);
    if (count > GROUP_DISKS_MAX || (count < GROUP_DISKS_MAX && kept_positions >> count != 0)) {
        return false;
    }
    for (unsigned i = count; i-- > 0;) {
        group->disks[i] = (kept_positions >> i & 1) != 0 ? (struct disk_id){ { 0 } } : group->disks[--sent];
    }
    group->disk_count = (uint8_t)count;
    return true;
}

void map_change_decode(struct dec *dec, struct map_change *ret)
{
    const unsigned kind = dec_u8(dec);
    const bool keeps = (kind & KIND_KEEPS) != 0;
    memset(ret, 0, sizeof(*ret));
    if ((kind & KIND_TABLE) >= MAP_TABLE_COUNT || (keeps && kind != (MAP_GROUPS | KIND_KEEPS))) {
        dec->failed = true;
        return;
    }
    ret->table = kind & KIND_TABLE;
    ret->removes = (kind & KIND_REMOVES) != 0;
    ret->kept_positions = keeps ? dec_uint(dec) : 0;
    fields_decode_part(dec, row_fields[ret->table], &ret->row);
    if (keeps && !dec->failed) {
        dec->failed = !group_expand(&ret->row.group, ret->kept_positions);
    }
}
