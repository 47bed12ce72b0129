#include "common/messages/map_copy.h"

#include "common/base/assert.h"
#include "common/base/id_table.h"
#include "common/base/mem.h"

#include <stdatomic.h>
#include <stdlib.h>

struct table {
    _Atomic uint32_t references;
    uint32_t count;
    uint64_t digest;
    void *rows;
    struct arena text; /* that the rows point to */
};

struct map_copy {
    _Atomic uint32_t references;
    struct table *tables[MAP_TABLE_COUNT];
    struct table *past; /* the sorted ids of removed disks that no group names */
    struct meta_cluster_reply rows;
};

/* Where a change is in the encoded bytes. */
struct change_place {
    uint8_t key[ID_BYTES];
    size_t offset;
};

/* A table that is being made from an older one. */
struct merge {
    enum map_table kind;
    const struct table *base;
    uint32_t base_at;
    struct table *next;
    struct slice changes;
    struct enc scratch;
};

static const size_t row_bytes[MAP_TABLE_COUNT] = {
    [MAP_DISKS] = sizeof(struct meta_disk),
    [MAP_GROUPS] = sizeof(struct meta_group),
    [MAP_SWEEPS] = sizeof(struct meta_sweep),
    [MAP_NODES] = sizeof(struct meta_node),
};

/* ---- tables ---- */

static struct table *table_create(size_t bytes)
{
    struct table *table = mem_zalloc(sizeof(*table));
    atomic_init(&table->references, 1);
    table->rows = mem_alloc(bytes + 1);
    arena_init(&table->text, SIZE_MAX / 2); /* bounded by the rows, which are in memory already */
    return table;
}

static struct table *table_ref(struct table *table)
{
    atomic_fetch_add(&table->references, 1);
    return table;
}

static void table_unref(struct table *table)
{
    if (atomic_fetch_sub(&table->references, 1) == 1) {
        arena_done(&table->text);
        mem_free(table->rows);
        mem_free(table);
    }
}

static void *table_row(const struct table *table, enum map_table kind, uint32_t index)
{
    return (uint8_t *)table->rows + index * row_bytes[kind];
}

static void table_append(struct table *table, enum map_table kind, const void *from)
{
    void *row = memcpy(table_row(table, kind, table->count++), from, row_bytes[kind]);
    if (kind == MAP_DISKS) {
        struct meta_disk *disk = row;
        disk->path = arena_copy(&table->text, disk->path);
        disk->zone = arena_copy(&table->text, disk->zone);
        disk->rack = arena_copy(&table->text, disk->rack);
    } else if (kind == MAP_NODES) {
        struct meta_node *node = row;
        node->address = arena_copy(&table->text, node->address);
        node->name = arena_copy(&table->text, node->name);
        node->zone = arena_copy(&table->text, node->zone);
        node->rack = arena_copy(&table->text, node->rack);
    }
}

/* Of ids, and of structs that begin with one. */
static int id_compare(const void *a, const void *b)
{
    _Static_assert(offsetof(struct meta_disk, id) == 0 && offsetof(struct meta_node, id) == 0, "rows begin with their ids");
    return memcmp(a, b, ID_BYTES);
}

static void row_key(enum map_table kind, const void *row, uint8_t ret_key[ID_BYTES])
{
    memset(ret_key, 0, ID_BYTES);
    if (kind == MAP_GROUPS) {
        store_be32(ret_key, ((const struct meta_group *)row)->id);
    } else if (kind == MAP_SWEEPS) {
        const struct meta_sweep *sweep = row;
        store_be32(ret_key, sweep->group);
        ret_key[sizeof(sweep->group)] = sweep->position;
    } else {
        memcpy(ret_key, row, ID_BYTES);
    }
}

/* ---- applying changes ---- */

/* Keeps the old rows before `key`, or all if that is NULL. Returns the one that has the key, if any, and moves past it. */
static const void *merge_advance(struct merge *merge, const uint8_t *key)
{
    while (merge->base_at < merge->base->count) {
        const void *row = table_row(merge->base, merge->kind, merge->base_at);
        uint8_t own[ID_BYTES];
        row_key(merge->kind, row, own);
        const int order = key != NULL ? id_compare(own, key) : -1;
        if (order > 0) {
            return NULL;
        }
        merge->base_at++;
        if (order == 0) {
            return row;
        }
        table_append(merge->next, merge->kind, row);
    }
    return NULL;
}

/* Returns whether the row exists afterwards. */
static bool change_apply(struct slice encoded, union map_row *row)
{
    struct map_change change;
    struct dec dec = dec_of(encoded);
    map_change_decode(&dec, &change);
    ASSERT(!dec.failed);
    for (uint64_t kept = change.kept_positions; kept != 0; kept &= kept - 1) {
        const int position = __builtin_ctzll(kept);
        change.row.group.disks[position] = row->group.disks[position];
    }
    *row = change.row;
    return !change.removes;
}

/* Applies all changes of the first place's row, and returns how many those are. */
static size_t merge_row(struct merge *merge, const struct change_place *places, size_t count)
{
    union map_row row;
    memset(&row, 0, sizeof(row));
    const void *old = merge_advance(merge, places->key);
    if (old != NULL) {
        memcpy(&row, old, row_bytes[merge->kind]);
        merge->next->digest -= map_row_hash(merge->kind, old, &merge->scratch);
    }
    size_t used = 0;
    bool exists = false;
    for (; used < count && id_compare(places[used].key, places->key) == 0; used++) {
        exists = change_apply(slice_skip(merge->changes, places[used].offset), &row);
    }
    if (exists) {
        merge->next->digest += map_row_hash(merge->kind, &row, &merge->scratch);
        table_append(merge->next, merge->kind, &row);
    }
    return used;
}

static int place_compare(const void *left, const void *right)
{
    const struct change_place *a = left, *b = right;
    const int order = id_compare(a->key, b->key);
    return order != 0 ? order : (a->offset > b->offset) - (a->offset < b->offset);
}

static struct table *table_next(struct table *base, enum map_table kind, struct slice changes, const struct enc *place_array)
{
    static const struct table empty;
    struct change_place *places = (void *)place_array->data;
    const size_t count = place_array->len / sizeof(*places);
    if (count == 0) {
        return base != NULL ? table_ref(base) : table_create(0);
    }
    qsort(places, count, sizeof(*places), place_compare);
    struct merge merge = { .kind = kind, .base = base != NULL ? base : &empty, .changes = changes };
    merge.next = table_create((merge.base->count + count) * row_bytes[kind]);
    merge.next->digest = merge.base->digest;
    for (size_t at = 0; at < count;) {
        at += merge_row(&merge, &places[at], count - at);
    }
    (void)merge_advance(&merge, NULL);
    enc_free(&merge.scratch);
    return merge.next;
}

static bool places_find(struct slice changes, struct enc ret_places[MAP_TABLE_COUNT])
{
    struct dec dec = dec_of(changes);
    while (dec_left(&dec) > 0) {
        struct map_change change;
        struct change_place place = { .offset = dec.at };
        map_change_decode(&dec, &change);
        row_key(change.table, &change.row, place.key);
        enc_raw(&ret_places[change.table], &place, sizeof(place));
    }
    return dec_done(&dec);
}

static struct table *past_find(const struct meta_cluster_reply *map)
{
    struct id_table removed = { 0 };
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state == META_DISK_REMOVED) {
            (void)id_table_put(&removed, map->disks[i].id.bytes, ID_BYTES);
        }
    }
    for (uint32_t g = 0; g < map->group_count && removed.count > 0; g++) {
        for (unsigned i = 0; i < map->groups[g].disk_count; i++) {
            id_table_remove(&removed, map->groups[g].disks[i].bytes);
        }
    }
    struct table *past = table_create(removed.count * sizeof(struct disk_id));
    for (struct disk_id *ids = past->rows; past->count < removed.count; past->count++) {
        ids[past->count] = *(const struct disk_id *)id_table_at(&removed, past->count);
    }
    qsort(past->rows, past->count, ID_BYTES, id_compare);
    id_table_free(&removed);
    return past;
}

static struct map_copy *copy_create(const struct map_copy *base, struct slice changes, const struct enc *places, uint64_t revision)
{
    struct map_copy *copy = mem_zalloc(sizeof(*copy));
    atomic_init(&copy->references, 1);
    for (unsigned kind = 0; kind < MAP_TABLE_COUNT; kind++) {
        copy->tables[kind] = table_next(base != NULL ? base->tables[kind] : NULL, kind, changes, &places[kind]);
    }
    copy->rows = (struct meta_cluster_reply){
        .revision = revision,
        .disk_count = copy->tables[MAP_DISKS]->count,
        .disks = copy->tables[MAP_DISKS]->rows,
        .group_count = copy->tables[MAP_GROUPS]->count,
        .groups = copy->tables[MAP_GROUPS]->rows,
        .sweep_count = copy->tables[MAP_SWEEPS]->count,
        .sweeps = copy->tables[MAP_SWEEPS]->rows,
        .node_count = copy->tables[MAP_NODES]->count,
        .nodes = copy->tables[MAP_NODES]->rows,
        .copy = copy,
    };
    const bool past_stays = base != NULL && places[MAP_DISKS].len == 0 && places[MAP_GROUPS].len == 0;
    copy->past = past_stays ? table_ref(base->past) : past_find(&copy->rows);
    return copy;
}

enum errc map_copy_next(const struct map_copy *base, struct slice changes, uint64_t revision, struct map_copy **ret_copy)
{
    struct enc places[MAP_TABLE_COUNT] = { ENC_INIT };
    const bool is_valid = places_find(changes, places);
    if (is_valid) {
        *ret_copy = copy_create(base, changes, places, revision);
    }
    for (unsigned kind = 0; kind < MAP_TABLE_COUNT; kind++) {
        enc_free(&places[kind]);
    }
    return is_valid ? ERRC_OK : ERRC_CORRUPT;
}

static void rows_encode(struct enc *enc, enum map_table kind, const void *rows, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        map_row_encode(enc, kind, (const uint8_t *)rows + i * row_bytes[kind]);
    }
}

enum errc map_copy_of(const struct meta_cluster_reply *map, struct map_copy **ret_copy)
{
    struct enc changes = ENC_INIT;
    rows_encode(&changes, MAP_DISKS, map->disks, map->disk_count);
    rows_encode(&changes, MAP_GROUPS, map->groups, map->group_count);
    rows_encode(&changes, MAP_SWEEPS, map->sweeps, map->sweep_count);
    rows_encode(&changes, MAP_NODES, map->nodes, map->node_count);
    const enum errc rc = map_copy_next(NULL, enc_slice(&changes), map->revision, ret_copy);
    enc_free(&changes);
    return rc;
}

struct map_copy *map_copy_ref(struct map_copy *copy)
{
    if (copy != NULL) {
        atomic_fetch_add(&copy->references, 1);
    }
    return copy;
}

void map_copy_unref(struct map_copy *copy)
{
    if (copy == NULL || atomic_fetch_sub(&copy->references, 1) != 1) {
        return;
    }
    for (unsigned kind = 0; kind < MAP_TABLE_COUNT; kind++) {
        table_unref(copy->tables[kind]);
    }
    table_unref(copy->past);
    mem_free(copy);
}

const struct meta_cluster_reply *map_copy_rows(const struct map_copy *copy)
{
    return &copy->rows;
}

uint64_t map_copy_layout_digest(const struct map_copy *copy)
{
    return copy->tables[MAP_DISKS]->digest + copy->tables[MAP_GROUPS]->digest + copy->tables[MAP_NODES]->digest;
}

struct map_stamp map_copy_stamp(const struct map_copy *copy)
{
    return (struct map_stamp){ copy->rows.revision, map_copy_layout_digest(copy) + copy->tables[MAP_SWEEPS]->digest };
}

/* ---- looking rows up ---- */

/* A caller may have replaced an array in its own meta_cluster_reply, to ask what would happen. */
static bool is_of_copy(const struct meta_cluster_reply *map, enum map_table kind, const void *rows)
{
    return map->copy != NULL && map->copy->tables[kind]->rows == rows;
}

static const void *row_find(const struct meta_cluster_reply *map, enum map_table kind, const void *rows, uint32_t count, const void *id,
                            int (*compare)(const void *id, const void *row))
{
    if (is_of_copy(map, kind, rows)) {
        return bsearch(id, rows, count, row_bytes[kind], compare);
    }
    for (uint32_t i = 0; i < count; i++) {
        const void *row = (const uint8_t *)rows + i * row_bytes[kind];
        if (compare(id, row) == 0) {
            return row;
        }
    }
    return NULL;
}

static int group_compare(const void *id, const void *row)
{
    const uint32_t a = *(const uint32_t *)id, b = ((const struct meta_group *)row)->id;
    return (a > b) - (a < b);
}

const struct meta_node *meta_cluster_node(const struct meta_cluster_reply *map, struct node_id id)
{
    return row_find(map, MAP_NODES, map->nodes, map->node_count, &id, id_compare);
}

const struct meta_disk *meta_cluster_disk(const struct meta_cluster_reply *map, struct disk_id id)
{
    return row_find(map, MAP_DISKS, map->disks, map->disk_count, &id, id_compare);
}

const struct meta_group *meta_cluster_group(const struct meta_cluster_reply *map, uint32_t id)
{
    return row_find(map, MAP_GROUPS, map->groups, map->group_count, &id, group_compare);
}

bool meta_disk_is_past(const struct meta_cluster_reply *map, const struct meta_disk *disk)
{
    if (disk->state != META_DISK_REMOVED) {
        return false;
    }
    if (is_of_copy(map, MAP_DISKS, map->disks) && is_of_copy(map, MAP_GROUPS, map->groups)) {
        return bsearch(&disk->id, map->copy->past->rows, map->copy->past->count, ID_BYTES, id_compare) != NULL;
    }
    for (uint32_t g = 0; g < map->group_count; g++) {
        for (unsigned i = 0; i < map->groups[g].disk_count; i++) {
            if (disk_id_equal(map->groups[g].disks[i], disk->id)) {
                return false;
            }
        }
    }
    return true;
}
