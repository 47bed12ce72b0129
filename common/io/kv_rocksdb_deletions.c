/*
 * Deleted keys that walks must step over, and deleted values that take space, until a compaction takes them away.
 *
 * A flushed table spans nearly all keys, so to compact it rewrites much of the map: where every table with some thousand deletions asked
 * for that, it was a third of a small PUT's CPU time (docs/internals/decisions/metadata.md). So walks pay for stepping over them until
 * they have paid what the compaction costs, and ask for it then. Thread: any.
 */
#include "common/io/kv_rocksdb_parts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PASSED_MIN 2048       /* by one walk: fewer are not counted */
#define PRICE_MAX (4u << 20)  /* keys that one compaction rewrites, about */
#define MEMTABLE_DELETIONS_MAX 8192
#define LEVEL_LAST 6
#define DELETED_SHARE 16      /* where one entry of so many is a deletion, the values behind them are worth a compaction */
#define BLOB_GC_BEGIN_PERCENT  30      /* of all blob bytes garbage: compactions move live blobs out of old files */
#define BLOB_GC_END_PERCENT    15      /* and stop at this */

uint64_t rocks_deletions_passed(void)
{
    rocksdb_perfcontext_t *context = rocksdb_perfcontext_create(); /* a handle of the thread's own */
    uint64_t count = rocksdb_perfcontext_metric(context, rocksdb_internal_delete_skipped_count);
    rocksdb_perfcontext_destroy(context);
    return count;
}

/* Those in the memtable stay until it is full, and without further writes for ever. Not where flushes or compactions are behind already:
 * RocksDB would let the reader wait for them. */
static void memtable_flush(struct rocks *rocks)
{
    char *text = NULL;
    if (rocks_property(rocks, "rocksdb.num-deletes-active-mem-table") < MEMTABLE_DELETIONS_MAX ||
        rocks_property(rocks, "rocksdb.num-immutable-mem-table") > 0 ||
        rocks_level_files(rocks, 0) > LEVEL0_FILES_COMPACT) {
        return;
    }
    rocksdb_flush(rocks->db, rocks->flush_later, &text);
    (void)rocks_check(text, NULL, "flush"); /* a failure is met again by the next write */
}

/* Each time they go one step: into a table, to the next level, away. All of it behind the reader's back. */
void rocks_deletions_note(struct rocks *rocks, uint64_t passed, struct slice first, struct slice end)
{
    char *text = NULL;
    if (passed < PASSED_MIN) {
        return;
    }
    uint64_t paid = atomic_fetch_add(&rocks->deletions_passed, passed) + passed;
    if (paid < PRICE_MAX && paid < rocks_property(rocks, "rocksdb.estimate-num-keys")) {
        return;
    }
    atomic_store(&rocks->deletions_passed, 0);
    memtable_flush(rocks);
    rocksdb_suggest_compact_range(rocks->db, first.len > 0 ? (const char *)first.data : NULL, first.len,
                                  end.len > 0 ? (const char *)end.data : NULL, end.len, &text);
    (void)rocks_check(text, NULL, "compaction"); /* only a hint */
}

static uint64_t number_behind(const char *text, const char *name)
{
    const char *at = text != NULL ? strstr(text, name) : NULL;
    return at != NULL ? strtoull(at + strlen(name), NULL, 10) : 0;
}

static bool has_many_deletions(struct rocks *rocks)
{
    char *tables = rocksdb_property_value(rocks->db, "rocksdb.aggregated-table-properties");
    const bool has_many = number_behind(tables, "# deletions=") > number_behind(tables, "# entries=") / DELETED_SHARE;
    rocksdb_free(tables);
    return has_many;
}

/* A failure only delays the collection. */
static void blob_gc_set(struct rocks *rocks, enum rocks_blob_gc wanted)
{
    /* The second is the part of the oldest files that must be garbage, for RocksDB to start a compaction of its own. */
    static const char *const keys[] = { "blob_garbage_collection_age_cutoff", "blob_garbage_collection_force_threshold" };
    static const char *const values[][2] = { [BLOB_GC_NONE] = { "0", "1" },
                                             [BLOB_GC_OLDER_HALF] = { "0.5", "0.3" },
                                             [BLOB_GC_ALL] = { "1", "0.06" } };
    if (wanted != atomic_load(&rocks->blob_gc) && rocks_options_set(rocks, 2, keys, values[wanted]) == ERRC_OK) {
        atomic_store(&rocks->blob_gc, wanted);
    }
}

/*
 * RocksDB's collector moves every live blob that a compaction meets in the files below the age cutoff, garbage or not:
 * under new objects alone it would rewrite half of all data again and again. So the cutoff is 0 until enough is garbage.
 * Called where the owner makes things durable anyway.
 */
void rocks_blob_tune(struct rocks *rocks)
{
    if (!rocks->has_blobs) {
        return;
    }
    const uint64_t all_bytes = rocks_property(rocks, "rocksdb.live-blob-file-size");
    const uint64_t garbage_bytes = rocks_property(rocks, "rocksdb.live-blob-file-garbage-size");
    const unsigned percent = atomic_load(&rocks->blob_gc) != BLOB_GC_NONE ? BLOB_GC_END_PERCENT : BLOB_GC_BEGIN_PERCENT;
    blob_gc_set(rocks, garbage_bytes > all_bytes / 100 * percent ? BLOB_GC_OLDER_HALF : BLOB_GC_NONE);
}

/* In this order, a compaction that begins between the two questions is seen. */
static bool is_compacting(struct rocks *rocks)
{
    return rocks_property(rocks, "rocksdb.compaction-pending") > 0 || rocks_property(rocks, "rocksdb.num-running-compactions") > 0;
}

/*
 * Nobody walks a map at rest, and no table comes that would start a compaction: large values that packing has deleted would stay.
 * Each call moves the deletions down by one level. One live value keeps its whole blob file, so the compactions empty all the files.
 * With that cutoff, RocksDB also starts by itself on files whose garbage it already knows.
 */
bool rocks_reclaim(struct kv *kv, uint64_t spare_bytes)
{
    struct rocks *rocks = rocks_of(kv);
    char *text = NULL;
    if (!rocks->has_blobs) {
        return false;
    }
    if (is_compacting(rocks)) {
        return true;
    }
    const uint64_t blob_bytes = rocks_property(rocks, "rocksdb.live-blob-file-size");
    const uint64_t garbage_bytes = MIN(blob_bytes, rocks_property(rocks, "rocksdb.live-blob-file-garbage-size"));
    const uint64_t copy_bytes = rocks_property(rocks, "rocksdb.live-sst-files-size") + blob_bytes - garbage_bytes;
    const bool has_deletions = has_many_deletions(rocks);
    if ((has_deletions || garbage_bytes > blob_bytes / DELETED_SHARE) && copy_bytes <= spare_bytes) {
        blob_gc_set(rocks, BLOB_GC_ALL);
    } else {
        rocks_blob_tune(rocks);
    }
    if (has_deletions) {
        rocksdb_suggest_compact_range(rocks->db, NULL, 0, NULL, 0, &text);
        (void)rocks_check(text, NULL, "compaction"); /* only a hint */
    }
    return is_compacting(rocks);
}

/* RocksDB takes no suggestion for the last level that has tables, and in a young map that is the first. */
void rocks_bottom_make(struct rocks *rocks)
{
    if (rocks_level_files(rocks, LEVEL_LAST) == 0 && rocks_level_files(rocks, 0) > 0) {
        rocksdb_compact_range(rocks->db, NULL, 0, NULL, 0);
    }
}
