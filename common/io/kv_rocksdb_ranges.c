/*
 * Range deletions that older programs left in a map. Walks do not see them, so what they hide would be there again: they leave before the
 * first walk. Whether there are any is counted in the tables themselves, so that no mark can be wrong when an older program ran between.
 */
#include "common/io/kv_rocksdb_parts.h"

#include <stdlib.h>
#include <string.h>

#define TABLE_PROPERTIES "rocksdb.aggregated-table-properties"
#define RANGE_DELETIONS "range deletions="
#define FORCE_BOTTOMMOST 2 /* BottommostLevelCompaction::kForce: without it the last level would keep them */

static enum errc ranges_count(struct rocks *rocks, uint64_t *ret_count, struct error *e)
{
    char *text = rocksdb_property_value(rocks->db, TABLE_PROPERTIES);
    const char *found = text != NULL ? strstr(text, RANGE_DELETIONS) : NULL;
    *ret_count = found != NULL ? strtoull(found + strlen(RANGE_DELETIONS), NULL, 10) : 0;
    rocksdb_free(text);
    return found != NULL ? ERRC_OK : error_set(e, ERRC_CORRUPT, "a table is damaged");
}

/* With empty bounds all of the map. RocksDB says nothing here of a failure, but refuses all writes after one, unless there was no room. */
static enum errc ranges_compact(struct rocks *rocks, struct slice first, struct slice end, struct error *e)
{
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    rocksdb_writebatch_t *nothing = rocksdb_writebatch_create();
    rocksdb_compactoptions_set_bottommost_level_compaction(options, FORCE_BOTTOMMOST);
    rocksdb_compact_range_opt(rocks->db, options, (const char *)first.data, first.len, (const char *)end.data, end.len);
    const enum errc rc = rocks_write(rocks, nothing, e, "compact");
    rocksdb_writebatch_destroy(nothing);
    rocksdb_compactoptions_destroy(options);
    return rc;
}

/* On a full disk they may stay: RocksDB says nothing of that. Then this life's walks look for them, as those of 0.1.0 did. */
enum errc rocks_ranges_purge(struct rocks *rocks, struct slice first, struct slice end, struct error *e)
{
    const struct slice bounds[][2] = { { first, end }, { SLICE_EMPTY, SLICE_EMPTY } };
    uint64_t count = 0;
    enum errc rc = ranges_count(rocks, &count, e);
    for (unsigned i = 0; i < 2 && rc == ERRC_OK && count > 0; i++) {
        rc = ranges_compact(rocks, bounds[i][0], bounds[i][1], e);
        rc = rc == ERRC_OK ? ranges_count(rocks, &count, e) : rc;
    }
    rocks->has_ranges = count > 0;
    return rc == ERRC_NO_SPACE ? ERRC_OK : rc;
}
