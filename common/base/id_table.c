#include "common/base/id_table.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define FIRST_CAPACITY 8

void *id_table_at(const struct id_table *table, uint32_t index)
{
    ASSERT(index < table->count);
    return table->items + index * table->item_bytes;
}

static uint32_t slot_mask(const struct id_table *table)
{
    return 2 * table->capacity - 1;
}

/* Every byte counts, because ids can be counters as well as random. */
static uint32_t home_slot(const struct id_table *table, const uint8_t *id)
{
    const uint64_t golden_ratio = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = load_le64(id) * golden_ratio ^ load_le64(id + 8);
    hash = (hash ^ hash >> 32) * golden_ratio;
    hash = (hash ^ hash >> 32) * golden_ratio;
    return (uint32_t)(hash >> 32) & slot_mask(table);
}

/* The slot that has the id, or the empty one where it belongs. */
static uint32_t slot_find(const struct id_table *table, const uint8_t *id)
{
    uint32_t slot = home_slot(table, id);
    while (table->slots[slot] != 0 && memcmp(id_table_at(table, table->slots[slot] - 1), id, ID_BYTES) != 0) {
        slot = (slot + 1) & slot_mask(table);
    }
    return slot;
}

void *id_table_find(const struct id_table *table, const uint8_t id[ID_BYTES])
{
    const uint32_t number = table->count > 0 ? table->slots[slot_find(table, id)] : 0;
    return number != 0 ? id_table_at(table, number - 1) : NULL;
}

static void table_grow(struct id_table *table)
{
    table->capacity = table->capacity > 0 ? 2 * table->capacity : FIRST_CAPACITY;
    table->items = mem_realloc(table->items, table->capacity * table->item_bytes);
    mem_free(table->slots);
    table->slots = mem_zalloc(sizeof(*table->slots) * 2 * table->capacity);
    for (uint32_t i = 0; i < table->count; i++) {
        table->slots[slot_find(table, id_table_at(table, i))] = i + 1;
    }
}

void *id_table_put(struct id_table *table, const uint8_t id[ID_BYTES], size_t item_bytes)
{
    ASSERT(item_bytes >= ID_BYTES && (table->item_bytes == 0 || table->item_bytes == item_bytes));
    void *item = id_table_find(table, id);
    if (item != NULL) {
        return item;
    }
    table->item_bytes = item_bytes;
    if (table->count == table->capacity) {
        table_grow(table);
    }
    const uint32_t slot = slot_find(table, id);
    table->slots[slot] = ++table->count;
    item = id_table_at(table, table->count - 1);
    memset(item, 0, item_bytes);
    return memcpy(item, id, ID_BYTES);
}

/* A search ends at an empty slot, so those that follow it are entered again. */
static void slot_clear(struct id_table *table, uint32_t cleared)
{
    table->slots[cleared] = 0;
    for (uint32_t slot = (cleared + 1) & slot_mask(table); table->slots[slot] != 0; slot = (slot + 1) & slot_mask(table)) {
        const uint32_t number = table->slots[slot];
        table->slots[slot] = 0;
        table->slots[slot_find(table, id_table_at(table, number - 1))] = number;
    }
}

void id_table_remove(struct id_table *table, const uint8_t id[ID_BYTES])
{
    void *item = id_table_find(table, id);
    if (item == NULL) {
        return;
    }
    const uint32_t slot = slot_find(table, id);
    const uint32_t number = table->slots[slot];
    slot_clear(table, slot);
    const void *last = id_table_at(table, table->count - 1);
    if (item != last) {
        table->slots[slot_find(table, last)] = number;
        memcpy(item, last, table->item_bytes);
    }
    table->count--;
}

void id_table_free(struct id_table *table)
{
    mem_free(table->items);
    mem_free(table->slots);
    *table = (struct id_table){ 0 };
}
