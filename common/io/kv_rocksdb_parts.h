/*
 * kv_rocksdb_parts - what the files of the map over RocksDB share.
 */
#ifndef COMMON_IO_KV_ROCKSDB_PARTS_H
#define COMMON_IO_KV_ROCKSDB_PARTS_H

#include "common/base/kv.h"
#include "common/base/list.h"

#include <rocksdb/c.h>
#include <stdatomic.h>

#define LEVEL0_FILES_COMPACT 12 /* with blobs apart a flushed memtable is a table of 1 MiB: few are not worth rewriting the next level */

/* The blob files out of which compactions move the live values. */
enum rocks_blob_gc { BLOB_GC_NONE, BLOB_GC_OLDER_HALF, BLOB_GC_ALL };

struct rocks {
    struct kv kv;
    rocksdb_t *db;
    char *path;
    rocksdb_options_t *options;
    rocksdb_writeoptions_t *write;
    rocksdb_readoptions_t *read;
    rocksdb_readoptions_t *read_cached; /* kBlockCacheTier: never touches the disk */
    rocksdb_flushoptions_t *flush, *flush_later;
    int background_threads;
    _Atomic uint64_t table_bytes; /* of new tables; 0: the owner has fixed it */
    bool has_blobs;
    bool has_ranges;     /* range deletions of 0.1.0, for which there was no room to compact them away */
    _Atomic enum rocks_blob_gc blob_gc;
    _Atomic uint64_t deletions_passed; /* by walks, since one last asked for a compaction */
};

static inline struct rocks *rocks_of(struct kv *kv)
{
    return container_of(kv, struct rocks, kv);
}

/* Consumes RocksDB's error text, which may be NULL: then OK. */
enum errc rocks_check(char *text, struct error *e, const char *what);

enum errc rocks_options_set(struct rocks *rocks, int count, const char *const keys[], const char *const values[]);
uint64_t rocks_property(struct rocks *rocks, const char *name); /* 0 where RocksDB does not say */
uint64_t rocks_level_files(struct rocks *rocks, unsigned level);

/* ---- kv_rocksdb_deletions.c ---- */

uint64_t rocks_deletions_passed(void); /* by all walks of this thread so far */
/* A walk between these keys (empty: no bound) has stepped over so many. */
void rocks_deletions_note(struct rocks *rocks, uint64_t passed, struct slice first, struct slice end);
void rocks_bottom_make(struct rocks *rocks); /* may block, for as long as a compaction of a small map takes */
void rocks_blob_tune(struct rocks *rocks);
bool rocks_reclaim(struct kv *kv, uint64_t spare_bytes); /* see common/base/kv.h */

/* ---- kv_rocksdb_batch.c: see common/base/kv.h ---- */

struct kv_batch *rocks_batch_create(struct kv *kv);
void rocks_batch_destroy(struct kv_batch *batch);
void rocks_batch_clear(struct kv_batch *batch);
void rocks_batch_put(struct kv_batch *batch, struct slice key, struct slice value);
void rocks_batch_delete(struct kv_batch *batch, struct slice key);
void rocks_batch_delete_range(struct kv_batch *batch, struct slice first, struct slice end);
struct slice rocks_batch_bytes(struct kv_batch *batch);
enum errc rocks_batch_write(struct kv *kv, struct kv_batch *batch, struct error *e);

/* ---- kv_rocksdb_write.c ---- */

rocksdb_writeoptions_t *rocks_write_options(void);
/* Waits while flushes or compactions are behind, unless they fail. */
enum errc rocks_write(struct rocks *rocks, rocksdb_writebatch_t *batch, struct error *e, const char *what);

/* ---- kv_rocksdb_ranges.c ---- */

/* Compacts a map that was just opened until it holds no range deletion; those that there may be lie in [first, end). */
enum errc rocks_ranges_purge(struct rocks *rocks, struct slice first, struct slice end, struct error *e);

#endif
