#include "server/cluster/revoked_ids.h"

#include "common/base/bytes.h"
#include "common/base/crc32c.h"

/* An age follows its id and has the same size, so that older programs take it for an id that matches nobody. */
#define AGE_HOURS_AT 8
#define AGE_CRC_AT   12

bool revoked_ids_add(struct id_table *list, struct slice ids)
{
    const uint32_t count_before = list->count;
    for (size_t at = 0; at + ID_BYTES <= ids.len; at += ID_BYTES) {
        (void)id_table_put(list, ids.data + at, sizeof(struct revoked_id));
    }
    return list->count > count_before;
}

bool revoked_ids_age(struct id_table *list, struct slice mapped_ids, uint32_t passed_hours)
{
    struct id_table mapped = { 0 };
    bool has_changed = false;
    (void)revoked_ids_add(&mapped, mapped_ids);
    for (uint32_t i = list->count; i > 0; i--) {
        struct revoked_id *entry = id_table_at(list, i - 1);
        const struct revoked_id before = *entry;
        entry->absent_hours = id_table_find(&mapped, before.node.bytes) != NULL ? 0 : before.absent_hours + passed_hours;
        has_changed |= entry->absent_hours != before.absent_hours;
        if (entry->absent_hours >= REVOKED_IDS_ABSENT_HOURS_MAX) {
            id_table_remove(list, before.node.bytes);
            has_changed = true;
        }
    }
    id_table_free(&mapped);
    return has_changed;
}

void revoked_ids_encode(const struct id_table *list, struct enc *out)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct revoked_id *entry = id_table_at(list, i);
        const size_t start = out->len;
        enc_raw(out, entry->node.bytes, ID_BYTES);
        if (entry->absent_hours > 0) {
            enc_u64(out, 0);
            enc_u32(out, entry->absent_hours);
            enc_u32(out, crc32c(out->data + start, ID_BYTES + AGE_CRC_AT));
        }
    }
}

void revoked_ids_decode(struct id_table *list, struct slice bytes)
{
    struct revoked_id *entry = NULL;
    for (size_t at = 0; at + ID_BYTES <= bytes.len; at += ID_BYTES) {
        const uint8_t *item = bytes.data + at;
        if (entry != NULL && load_le64(item) == 0 && load_le32(item + AGE_CRC_AT) == crc32c(item - ID_BYTES, ID_BYTES + AGE_CRC_AT)) {
            entry->absent_hours = load_le32(item + AGE_HOURS_AT);
            entry = NULL;
        } else {
            entry = id_table_put(list, item, sizeof(*entry));
        }
    }
}
