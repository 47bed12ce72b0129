#include "metadata/machine/map_rows.h"

#include "metadata/machine/machine_state.h"

#define SWEEP_KEY_BYTES 6

struct walk {
    struct kv *kv;
    struct slice from;
    map_row_visitor visit;
    void *data;
    bool goes_on;
};

bool map_rows_have(struct slice key)
{
    const uint8_t table = key.data[0];
    return table == TABLE_DISK || table == TABLE_GROUP || table == TABLE_SWEEP || table == TABLE_NODE;
}

static enum errc sweep_decode(struct slice key, struct slice value, struct meta_sweep *ret)
{
    struct slice cursor;
    const enum errc rc = record_bytes_decode(value, &cursor);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (key.len != SWEEP_KEY_BYTES || cursor.len != ID_BYTES) {
        return ERRC_CORRUPT;
    }
    *ret = (struct meta_sweep){ .group = load_be32(key.data + 1), .position = key.data[SWEEP_KEY_BYTES - 1] };
    memcpy(ret->from.bytes, cursor.data, ID_BYTES);
    return ERRC_OK;
}

static enum errc group_decode(struct slice value, struct meta_group *ret)
{
    struct group_record record;
    const enum errc rc = record_group_decode(value, &record);
    if (rc == ERRC_OK) {
        *ret = record.group;
    }
    return rc;
}

static enum errc row_decode(struct slice key, struct slice value, struct map_change *ret)
{
    switch (key.data[0]) {
    case TABLE_DISK:
        ret->table = MAP_DISKS;
        return record_disk_decode(value, &ret->row.disk);
    case TABLE_GROUP:
        ret->table = MAP_GROUPS;
        return group_decode(value, &ret->row.group);
    case TABLE_SWEEP:
        ret->table = MAP_SWEEPS;
        return sweep_decode(key, value, &ret->row.sweep);
    default:
        ret->table = MAP_NODES;
        return record_node_decode(value, &ret->row.node);
    }
}

enum errc map_rows_decode(struct slice key, struct slice value, struct map_change *ret_row, struct error *e)
{
    ret_row->removes = false;
    ret_row->kept_positions = 0;
    const enum errc rc = row_decode(key, value, ret_row);
    return rc == ERRC_OK ? ERRC_OK : record_error(e, rc, "the cluster map");
}

static enum errc tables_walk(struct walk *walk, uint8_t first_table, uint8_t end_table, struct error *e)
{
    struct kv *kv = walk->kv;
    const struct slice first = slice_of(&first_table, 1), end = slice_of(&end_table, 1);
    if (!walk->goes_on || slice_compare(walk->from, end) >= 0) {
        return ERRC_OK;
    }
    struct kv_iterator *it = kv->vt->iterate(kv, first, end);
    enum errc rc = ERRC_OK;
    kv->vt->iterator_seek(it, slice_compare(walk->from, first) > 0 ? walk->from : first);
    for (; walk->goes_on && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct map_change row;
        rc = map_rows_decode(kv->vt->iterator_key(it), kv->vt->iterator_value(it), &row, e);
        walk->goes_on = rc == ERRC_OK && walk->visit(walk->data, kv->vt->iterator_key(it), &row);
    }
    if (walk->goes_on) {
        rc = kv->vt->iterator_error(it, e);
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc map_rows_walk(struct kv *kv, struct slice from, map_row_visitor visit, void *data, struct error *e)
{
    struct walk walk = { kv, from, visit, data, true };
    const enum errc rc = tables_walk(&walk, TABLE_DISK, TABLE_SWEEP + 1, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return tables_walk(&walk, TABLE_NODE, TABLE_NODE + 1, e);
}
