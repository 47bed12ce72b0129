/*
 * id_table - a growing array of structs, each found in constant time by the 16-byte id that is its first member.
 *
 * A table that is all zero is empty. Items keep the order in which they were added, until one is removed. Adding or removing an item
 * invalidates pointers to the others. The hash has no key, so ids must not come from S3 clients. Thread: one at a time.
 */
#ifndef COMMON_BASE_ID_TABLE_H
#define COMMON_BASE_ID_TABLE_H

#include "common/base/id.h"

struct id_table {
    uint8_t *items;
    uint32_t *slots; /* twice `capacity` of them, each the index of an item plus one, or 0 */
    uint32_t count, capacity;
    size_t item_bytes;
};

/* NULL if there is no such item. */
void *id_table_find(const struct id_table *table, const uint8_t id[ID_BYTES]);
/* Finds the item, or adds one that is zero except for its id. `item_bytes` is the same in all calls for a table. */
void *id_table_put(struct id_table *table, const uint8_t id[ID_BYTES], size_t item_bytes);
/* `index` is below table->count. */
void *id_table_at(const struct id_table *table, uint32_t index);
/* The last item takes the place of the removed one. An unknown id is ignored. */
void id_table_remove(struct id_table *table, const uint8_t id[ID_BYTES]);
/* Leaves an empty table. */
void id_table_free(struct id_table *table);

#endif
