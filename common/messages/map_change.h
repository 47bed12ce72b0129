/*
 * map_change - the cluster map on the wire: pages of rows, and changes of rows (META_QRY_MAP).
 *
 * A change only assigns values. So replaying all changes since some state, over rows that were read at any time since then, gives the
 * newest state. Bytes: docs/formats/rpc.md, "The cluster map".
 */
#ifndef COMMON_MESSAGES_MAP_CHANGE_H
#define COMMON_MESSAGES_MAP_CHANGE_H

#include "common/messages/metadata_messages.h"

#define MAP_PAGE_BYTES       (512u << 10) /* a page ends with the row or command that passes this size */
#define MAP_CURSOR_BYTES_MAX 32

enum map_table { MAP_DISKS, MAP_GROUPS, MAP_SWEEPS, MAP_NODES, MAP_TABLE_COUNT };

/* Names a state of the map. The revision alone would not: sweeps advance without it, and a restore can repeat it. */
struct map_stamp {
    uint64_t revision;
    uint64_t digest; /* the sum of map_row_hash() over all rows */
};

union map_row {
    struct meta_disk disk;
    struct meta_group group;
    struct meta_sweep sweep;
    struct meta_node node;
};

struct map_change {
    uint8_t table;           /* enum map_table */
    bool removes;            /* the row is deleted */
    uint64_t kept_positions; /* of a group: bits of the positions whose disks are unchanged, and are not sent */
    union map_row row;
};

struct map_page {
    bool has_rows;          /* it lists rows as they are; otherwise it has the changes since the query's stamp */
    bool is_last;           /* the reader now has the newest state, which is `stamp` */
    struct map_stamp stamp; /* with rows: the state before they were read; otherwise the one after the changes */
    struct slice cursor;    /* where the list of rows continues; empty at its end */
    struct slice changes;   /* encoded, one after the other */
};

static inline bool map_stamp_equal(struct map_stamp a, struct map_stamp b)
{
    return a.revision == b.revision && a.digest == b.digest;
}

/* `row` is the table's member of union map_row. */
void map_row_encode(struct enc *enc, enum map_table table, const void *row); /* as a change that sets all of it */
uint64_t map_row_hash(enum map_table table, const void *row, struct enc *scratch);

void map_change_encode(struct enc *enc, const struct map_change *in);
void map_change_decode(struct dec *dec, struct map_change *ret); /* borrows the input; sets dec->failed */
void map_page_encode(struct enc *enc, const struct map_page *in);
MUST_CHECK enum errc map_page_decode(struct slice bytes, struct map_page *ret);

#endif
