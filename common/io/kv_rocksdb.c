/*
 * kv_rocksdb - the ordered map over RocksDB's C API. Its batches: kv_rocksdb_batch.c; deleted keys and their space:
 * kv_rocksdb_deletions.c; what older programs deleted by range: kv_rocksdb_ranges.c.
 *
 * One column family, no write-ahead log: a batch is in the map after write() and on the disk after the
 * next flush, which is a prefix of the batches because memtables are flushed in order and a batch never
 * spans two. flush_cf on one of several families would break that (a batch over two families could be cut),
 * so owners keep all state in this one family, with a table prefix in their keys.
 */
#include "common/io/dir_limit.h"
#include "common/io/kv_rocksdb_parts.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/thread_supply.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#define BLOOM_BITS_PER_KEY 10
#define MEMTABLE_BLOOM_RATIO   0.01
#define BLOCK_BYTES (16u << 10)
#define BLOCKS_PER_TABLE_MIN 32      /* of tables that were asked to be small */
#define BLOB_FILE_BYTES        (64ull << 20)
#define TABLE_BYTES (32ull << 20)    /* of one table; the first level that is merged holds as much */
#define TABLE_BYTES_MAX        (256ull << 20)
#define TABLES_WANTED          2048       /* a map that needs more gets larger ones */
#define INDEX_BLOCK_BYTES      (4u << 10) /* of indexes and filters: a lookup that misses the cache reads one for each level */
#define LEVEL0_FILES_SLOWDOWN 30
#define LEVEL0_FILES_STOP 48
#define LOG_LEVEL_NOTHING 6         /* above all of RocksDB's, also above that of the lines that begin a log */
#define DELETION_WINDOW 131072      /* of so many consecutive entries of a table, so many deletions ask for its compaction: */
#define DELETION_TRIGGER 65536      /* more than a memtable of small objects and their packing has */
#define OPEN_FILES             512        /* table files held open by one map */
#define CACHE_BYTES_MIN (1u << 20)
#define MEMTABLE_BYTES_MIN (64u << 10)
#define THREADS_MARGIN         4 /* for the timer thread, and for those that others start at the same moment */
#define BACKGROUND_THREADS_MIN 2
#define FLUSH_THREADS_PART 4        /* RocksDB lets one in so many of a map's background jobs be flushes, but always one */

struct kv_iterator {
    struct rocks *rocks;
    rocksdb_iterator_t *impl;
    uint64_t deletions_before; /* that this thread had passed */
    rocksdb_readoptions_t *read;
    struct enc bounds; /* first, then end: RocksDB borrows the upper bound */
    size_t first_bytes;
    bool went_back;
};

static bool text_starts(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Status texts of RocksDB 7.8 begin with the name of their code (Status::ToString). */
static enum errc rocks_code(const char *text)
{
    if (text_starts(text, "Corruption")) {
        return ERRC_CORRUPT;
    }
    if (text_starts(text, "Result incomplete")) {
        return ERRC_WOULD_BLOCK;
    }
    if (strstr(text, "No space left") != NULL || strstr(text, "Out of Space") != NULL || strstr(text, "quota exceeded") != NULL) {
        return ERRC_NO_SPACE;
    }
    if (text_starts(text, "Invalid argument") && strstr(text, "does not exist") != NULL) {
        return ERRC_NOT_FOUND;
    }
    if (text_starts(text, "Invalid argument")) {
        return ERRC_INVALID;
    }
    return text_starts(text, "NotFound") ? ERRC_NOT_FOUND : ERRC_IO;
}

enum errc rocks_check(char *text, struct error *e, const char *what)
{
    if (text == NULL) {
        return ERRC_OK;
    }
    enum errc code = rocks_code(text);
    const char *path = strchr(text, '/'); /* RocksDB names the file, and writes it without the env */
    if (code == ERRC_NO_SPACE && path != NULL) {
        (void)dir_limit_refused(path);
    }
    if (code != ERRC_WOULD_BLOCK) {
        (void)error_set(e, code, "%s: %s", what, text);
    }
    rocksdb_free(text);
    return code;
}

struct rocks_pools {
    int flush_threads, compaction_threads;
};

/* Apart from the locks that are held, for the sake of tests/tsan.supp. */
static void rocks_pools_grow(void *data)
{
    const struct rocks_pools *pools = data;
    rocksdb_env_t *shared = rocksdb_create_default_env(); /* a handle of the one that there is */
    rocksdb_env_set_high_priority_background_threads(shared, pools->flush_threads);
    rocksdb_env_set_low_priority_background_threads(shared, pools->compaction_threads);
    rocksdb_env_destroy(shared);
}

/* RocksDB aborts if a thread does not start. The first open map also starts one for its timers. */
static enum errc rocks_pools_ensure(struct rocks_pools *started, struct rocks_pools wanted, bool is_first, struct error *e)
{
    struct rocks_pools grown = { MAX(started->flush_threads, wanted.flush_threads),
                                 MAX(started->compaction_threads, wanted.compaction_threads) };
    const int added = grown.flush_threads - started->flush_threads + grown.compaction_threads - started->compaction_threads;
    if (added == 0 && !is_first) {
        return ERRC_OK;
    }
    const enum errc rc = thread_supply_admit((unsigned)added + THREADS_MARGIN, rocks_pools_grow, &grown, e);
    if (rc == ERRC_OK) {
        *started = grown;
    }
    return rc;
}

/*
 * All maps share the two pools of RocksDB's environment, and RocksDB makes them as large as the largest map wants: then
 * one disk that hangs holds the only flushing thread of the process. So the pools have as many threads as all open maps
 * may use at once. They never shrink: what a map leaves serves the next one.
 */
static enum errc rocks_threads_count(int background_threads, bool opens, struct error *e)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct rocks_pools used, started; /* under the mutex */
    int flushes = background_threads / FLUSH_THREADS_PART > 1 ? background_threads / FLUSH_THREADS_PART : 1;
    int compactions = background_threads - flushes;
    (void)pthread_mutex_lock(&mutex);
    const int sign = opens ? 1 : -1;
    const struct rocks_pools wanted = { used.flush_threads + sign * flushes, used.compaction_threads + sign * compactions };
    const enum errc rc = rocks_pools_ensure(&started, wanted, used.flush_threads == 0, e);
    if (rc == ERRC_OK) {
        used = wanted;
    }
    (void)pthread_mutex_unlock(&mutex);
    return rc;
}

static void rocks_close(struct kv *kv)
{
    struct rocks *rocks = rocks_of(kv);
    if (rocks->db != NULL) {
        rocksdb_close(rocks->db); /* waits for its background work */
    }
    (void)rocks_threads_count(rocks->background_threads, false, NULL); /* starts nothing */
    rocksdb_flushoptions_destroy(rocks->flush_later);
    rocksdb_flushoptions_destroy(rocks->flush);
    rocksdb_readoptions_destroy(rocks->read_cached);
    rocksdb_readoptions_destroy(rocks->read);
    rocksdb_writeoptions_destroy(rocks->write);
    rocksdb_options_destroy(rocks->options);
    mem_free(rocks->path);
    mem_free(rocks);
}

static enum errc rocks_get(struct kv *kv, struct slice key, bool cached_only, struct enc *ret_value,
                           struct error *e)
{
    struct rocks *rocks = rocks_of(kv);
    char *text = NULL;
    rocksdb_pinnableslice_t *value =
        rocksdb_get_pinned(rocks->db, cached_only ? rocks->read_cached : rocks->read,
                           (const char *)key.data, key.len, &text);
    enum errc rc = rocks_check(text, e, "get");
    if (rc != ERRC_OK) {
        return rc;
    }
    if (value == NULL) {
        return ERRC_NOT_FOUND;
    }
    size_t len = 0;
    const char *bytes = rocksdb_pinnableslice_value(value, &len);
    /* RocksDB says the same of a key that it can't know: where the table's file is not open, the key "may exist", with an empty value. */
    rc = cached_only && len == 0 ? ERRC_WOULD_BLOCK : ERRC_OK;
    enc_raw(ret_value, bytes, len);
    rocksdb_pinnableslice_destroy(value);
    return rc;
}

uint64_t rocks_property(struct rocks *rocks, const char *name)
{
    uint64_t value = 0;
    return rocksdb_property_int(rocks->db, name, &value) == 0 ? value : 0;
}

/* RocksDB tells this one as text only. */
uint64_t rocks_level_files(struct rocks *rocks, unsigned level)
{
    char name[48];
    (void)snprintf(name, sizeof(name), "rocksdb.num-files-at-level%u", level);
    char *text = rocksdb_property_value(rocks->db, name);
    uint64_t count = text != NULL ? strtoull(text, NULL, 10) : 0;
    rocksdb_free(text);
    return count;
}

static struct kv_iterator *rocks_iterate(struct kv *kv, struct slice first, struct slice end)
{
    struct rocks *rocks = rocks_of(kv);
    struct kv_iterator *it = mem_zalloc(sizeof(*it));
    it->rocks = rocks;
    it->deletions_before = rocks_deletions_passed();
    it->read = rocksdb_readoptions_create();
    rocksdb_readoptions_set_verify_checksums(it->read, 1);
    /* A walk that looks for range deletions ends at an unreadable first block of a table, as if nothing came behind it, and says OK. */
    rocksdb_readoptions_set_ignore_range_deletions(it->read, !rocks->has_ranges);
    enc_raw(&it->bounds, first.data, first.len);
    it->first_bytes = first.len;
    enc_raw(&it->bounds, end.data, end.len);
    if (first.len > 0) {
        rocksdb_readoptions_set_iterate_lower_bound(it->read, (const char *)it->bounds.data, first.len);
    }
    if (end.len > 0) {
        rocksdb_readoptions_set_iterate_upper_bound(
            it->read, (const char *)it->bounds.data + first.len, end.len);
    }
    it->impl = rocksdb_create_iterator(rocks->db, it->read);
    return it;
}

static void rocks_iterator_seek(struct kv_iterator *it, struct slice key)
{
    rocksdb_iter_seek(it->impl, (const char *)key.data, key.len);
}

static void rocks_iterator_seek_for_prev(struct kv_iterator *it, struct slice key)
{
    it->went_back = true;
    rocksdb_iter_seek_for_prev(it->impl, (const char *)key.data, key.len);
}

static void rocks_iterator_next(struct kv_iterator *it)
{
    rocksdb_iter_next(it->impl);
}

static bool rocks_iterator_valid(struct kv_iterator *it)
{
    return rocksdb_iter_valid(it->impl) != 0;
}

static struct slice rocks_iterator_key(struct kv_iterator *it)
{
    size_t len = 0;
    const char *bytes = rocksdb_iter_key(it->impl, &len);
    return slice_of(bytes, len);
}

static struct slice rocks_iterator_value(struct kv_iterator *it)
{
    size_t len = 0;
    const char *bytes = rocksdb_iter_value(it->impl, &len);
    return slice_of(bytes, len);
}

static enum errc rocks_iterator_error(struct kv_iterator *it, struct error *e)
{
    char *text = NULL;
    rocksdb_iter_get_error(it->impl, &text);
    return rocks_check(text, e, "iterate");
}

static void rocks_iterator_destroy(struct kv_iterator *it)
{
    if (it == NULL) {
        return;
    }
    /* What it passed lies before the key where it stands: the bounds of a listing reach far beyond its page. */
    struct slice bounds = enc_slice(&it->bounds);
    struct slice end = !it->went_back && rocks_iterator_valid(it) ? rocks_iterator_key(it) : slice_skip(bounds, it->first_bytes);
    rocks_deletions_note(it->rocks, rocks_deletions_passed() - it->deletions_before, slice_of(bounds.data, it->first_bytes), end);
    rocksdb_iter_destroy(it->impl);
    rocksdb_readoptions_destroy(it->read);
    enc_free(&it->bounds);
    mem_free(it);
}

/* RocksDB 7.8 fails to write our options into their file, and leaves the unfinished file behind at each change. */
static void unfinished_options_remove(const char *path)
{
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (fnmatch("OPTIONS-*.dbtmp", entry->d_name, 0) == 0) {
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
        }
    }
    (void)closedir(dir);
}

enum errc rocks_options_set(struct rocks *rocks, int count, const char *const keys[], const char *const values[])
{
    char *text = NULL;
    rocksdb_set_options(rocks->db, count, keys, values, &text);
    unfinished_options_remove(rocks->path);
    return rocks_check(text, NULL, "options");
}

/* Every start and every checkpoint handles each file, so a large map gets large tables. A failure only delays that. */
static void rocks_table_tune(struct rocks *rocks)
{
    const uint64_t current_bytes = atomic_load(&rocks->table_bytes);
    const uint64_t map_bytes = rocks_property(rocks, "rocksdb.live-sst-files-size");
    uint64_t wanted_bytes = current_bytes;
    while (wanted_bytes > 0 && wanted_bytes < TABLE_BYTES_MAX && map_bytes / wanted_bytes > TABLES_WANTED) {
        wanted_bytes *= 2;
    }
    if (wanted_bytes == current_bytes) {
        return;
    }
    char number[24];
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)wanted_bytes);
    const char *const keys[] = { "target_file_size_base", "max_bytes_for_level_base" };
    const char *const values[] = { number, number };
    if (rocks_options_set(rocks, 2, keys, values) == ERRC_OK) {
        atomic_store(&rocks->table_bytes, wanted_bytes);
    }
}

static enum errc rocks_flush(struct kv *kv, struct error *e)
{
    struct rocks *rocks = rocks_of(kv);
    char *text = NULL;
    rocks_blob_tune(rocks);
    rocks_table_tune(rocks);
    rocksdb_flush(rocks->db, rocks->flush, &text);
    enum errc rc = rocks_check(text, e, "flush");
    if (rc == ERRC_OK) {
        rocks_bottom_make(rocks);
    }
    return rc;
}

/* log_size_for_flush 0: the memtable is flushed first, so that nothing is left to a log we do not write. */
static enum errc rocks_checkpoint(struct kv *kv, const char *path, struct error *e)
{
    struct rocks *rocks = rocks_of(kv);
    char *text = NULL;
    rocks_blob_tune(rocks);
    rocks_table_tune(rocks);
    rocks_bottom_make(rocks);
    rocksdb_checkpoint_t *checkpoint = rocksdb_checkpoint_object_create(rocks->db, &text);
    enum errc rc = rocks_check(text, e, "checkpoint");
    if (rc != ERRC_OK) {
        return rc;
    }
    rocksdb_checkpoint_create(checkpoint, path, 0, &text);
    rocksdb_checkpoint_object_destroy(checkpoint);
    return rocks_check(text, e, "checkpoint");
}

static void rocks_sizes(struct kv *kv, struct kv_sizes *ret_sizes)
{
    struct rocks *rocks = rocks_of(kv);
    *ret_sizes = (struct kv_sizes){
        .disk_bytes = rocks_property(rocks, "rocksdb.total-sst-files-size") + rocks_property(rocks, "rocksdb.total-blob-file-size"),
        .compact_bytes = rocks_property(rocks, "rocksdb.estimate-pending-compaction-bytes"),
        .flushed_files = rocks_level_files(rocks, 0),
    };
}

static const struct kv_vt rocks_vt = {
    .close = rocks_close,
    .get = rocks_get,
    .batch_create = rocks_batch_create,
    .batch_destroy = rocks_batch_destroy,
    .batch_clear = rocks_batch_clear,
    .batch_put = rocks_batch_put,
    .batch_delete = rocks_batch_delete,
    .batch_delete_range = rocks_batch_delete_range,
    .batch_bytes = rocks_batch_bytes,
    .write = rocks_batch_write,
    .iterate = rocks_iterate,
    .iterator_seek = rocks_iterator_seek,
    .iterator_seek_for_prev = rocks_iterator_seek_for_prev,
    .iterator_next = rocks_iterator_next,
    .iterator_valid = rocks_iterator_valid,
    .iterator_key = rocks_iterator_key,
    .iterator_value = rocks_iterator_value,
    .iterator_error = rocks_iterator_error,
    .iterator_destroy = rocks_iterator_destroy,
    .checkpoint = rocks_checkpoint,
    .sizes = rocks_sizes,
    .flush = rocks_flush,
    .reclaim = rocks_reclaim,
};

static size_t rocks_block_bytes(const struct kv_options *given)
{
    size_t small = given->table_bytes / BLOCKS_PER_TABLE_MIN;
    return small > 0 && small < BLOCK_BYTES ? small : BLOCK_BYTES;
}

static void rocks_table_options(rocksdb_options_t *options, const struct kv_options *given)
{
    size_t block_bytes = rocks_block_bytes(given);
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    size_t cache_bytes = given->cache_bytes > CACHE_BYTES_MIN ? given->cache_bytes : CACHE_BYTES_MIN;
    rocksdb_cache_t *cache = rocksdb_cache_create_lru(cache_bytes);
    rocksdb_block_based_options_set_block_cache(table, cache); /* takes a reference */
    rocksdb_cache_destroy(cache);
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(BLOOM_BITS_PER_KEY)); /* takes it */
    rocksdb_block_based_options_set_block_size(table, block_bytes);
    rocksdb_block_based_options_set_format_version(table, 5);
    /* Of a table of small records index and filter have megabytes. As one block each they push one another out of the cache, and a
     * get reads them again; so they are trees of blocks. */
    rocksdb_block_based_options_set_index_type(table, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(table, 1);
    rocksdb_block_based_options_set_metadata_block_size(table, block_bytes < INDEX_BLOCK_BYTES ? block_bytes : INDEX_BLOCK_BYTES);
    rocksdb_block_based_options_set_pin_top_level_index_and_filter(table, 1);
    /* Index and filter blocks count against the cache, or memory would grow with the disk. */
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table);
}

static void rocks_blob_options(rocksdb_options_t *options, size_t blob_min_bytes)
{
    rocksdb_options_set_enable_blob_files(options, 1);
    rocksdb_options_set_min_blob_size(options, blob_min_bytes);
    rocksdb_options_set_blob_file_size(options, BLOB_FILE_BYTES);
    rocksdb_options_set_enable_blob_gc(options, 1);
    rocksdb_options_set_blob_gc_age_cutoff(options, 0); /* rocks_blob_tune raises it */
}

static int rocks_background_threads(const struct kv_options *given)
{
    return given->background_threads > BACKGROUND_THREADS_MIN ? (int)given->background_threads : BACKGROUND_THREADS_MIN;
}

#if CAIRN_ROCKSDB_MAJOR > 7
static void rocks_log_discard(void *data, unsigned level, char *line, size_t len)
{
    (void)data;
    (void)level;
    (void)line;
    (void)len;
}
#endif

/* RocksDB keeps a text log beside its tables, and ends the process when a line follows one that could not be written. What it has to say of
 * a failure comes with its answers, and ends in our own log. 7.8 takes no logger from C, and 9.10 refuses our level as an option. */
static void rocks_log_silence(rocksdb_options_t *options)
{
#if CAIRN_ROCKSDB_MAJOR > 7
    rocksdb_logger_t *logger = rocksdb_logger_create_callback_logger(LOG_LEVEL_NOTHING, rocks_log_discard, NULL);
    rocksdb_options_set_info_log(options, logger); /* takes a reference */
    rocksdb_logger_destroy(logger);
#else
    rocksdb_options_set_info_log_level(options, LOG_LEVEL_NOTHING);
#endif
}

/*
 * Searching the memtable is most of the cost of a write, and of a get of a new key. A key's first byte names its table, within which
 * consecutive writes tend to be close, so each table remembers where it inserted last. The C API has that option only as text.
 * With these hints, a range deletion corrupts the memtable of RocksDB 7.8 (rocksdb#12558). kv_rocksdb_batch.c never writes one.
 */
static rocksdb_options_t *rocks_memtable_options(void)
{
    rocksdb_options_t *defaults = rocksdb_options_create();
    rocksdb_options_t *options = rocksdb_options_create();
    char *text = NULL;
    rocksdb_get_options_from_string(defaults, "memtable_insert_with_hint_prefix_extractor=capped:1", options, &text);
    (void)rocks_check(text, NULL, "insert hints"); /* without them, writes are only slower */
    rocksdb_options_destroy(defaults);
    rocksdb_options_set_memtable_whole_key_filtering(options, 1);
    rocksdb_options_set_memtable_prefix_bloom_size_ratio(options, MEMTABLE_BLOOM_RATIO);
    return options;
}

static rocksdb_options_t *rocks_options(const struct kv_options *given)
{
    rocksdb_options_t *options = rocks_memtable_options();
    rocksdb_options_set_create_if_missing(options, given->create ? 1 : 0);
    rocksdb_options_set_paranoid_checks(options, 1);
    rocksdb_options_set_write_buffer_size(
        options, given->memtable_bytes > MEMTABLE_BYTES_MIN ? given->memtable_bytes : MEMTABLE_BYTES_MIN);
    rocksdb_options_set_max_write_buffer_number(options, 3);
    rocksdb_options_set_max_background_jobs(options, rocks_background_threads(given));
    rocksdb_options_set_max_file_opening_threads(options, 1); /* the caller's; it opens only a few tables */
    rocksdb_options_set_max_open_files(options, given->open_files > 0 ? (int)given->open_files : OPEN_FILES);
    rocksdb_options_set_target_file_size_base(options, given->table_bytes > 0 ? given->table_bytes : TABLE_BYTES);
    rocksdb_options_set_max_bytes_for_level_base(options, given->table_bytes > 0 ? given->table_bytes : TABLE_BYTES);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
    rocksdb_options_set_level0_file_num_compaction_trigger(options, LEVEL0_FILES_COMPACT);
    rocksdb_options_set_level0_slowdown_writes_trigger(options, LEVEL0_FILES_SLOWDOWN);
    rocksdb_options_set_level0_stop_writes_trigger(options, LEVEL0_FILES_STOP);
    rocksdb_options_set_compression(options, rocksdb_lz4_compression);
    rocksdb_options_set_bytes_per_sync(options, 1u << 20); /* smooths what a flush leaves to its fsync */
    rocks_log_silence(options);
    rocksdb_options_set_keep_log_file_num(options, 1);
    rocksdb_options_set_stats_dump_period_sec(options, 0);
    rocksdb_options_set_max_manifest_file_size(options, 4u << 20);
    rocksdb_options_set_manifest_preallocation_size(options, 64u << 10);
    rocks_table_options(options, given);
    /* Queues are written at one end and deleted at the other: a table full of deletions is compacted early. */
    rocksdb_options_add_compact_on_deletion_collector_factory(options, DELETION_WINDOW, DELETION_TRIGGER);
    if (given->blob_min_bytes > 0) {
        rocks_blob_options(options, given->blob_min_bytes);
    }
    return options;
}

/*
 * RocksDB cannot open its files with O_NOATIME, so a read from the page cache would write to a sleeping disk. New files inherit this
 * flag from their folder. A file system without it just goes on recording the times.
 */
static void access_times_disable(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    int flags = 0;
    if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOATIME_FL) == 0) {
        flags |= FS_NOATIME_FL;
        (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
    }
    (void)close(fd);
}

static enum errc rocks_open(struct kv_factory *factory, const char *path, const struct kv_options *given,
                            struct kv **ret_kv, struct error *e)
{
    (void)factory; /* RocksDB needs nothing besides the path */
    if (rocks_threads_count(rocks_background_threads(given), true, e) != ERRC_OK) {
        return ERRC_LIMIT;
    }
    struct rocks *rocks = mem_zalloc(sizeof(*rocks));
    rocks->kv.vt = &rocks_vt;
    rocks->path = mem_strdup(path);
    rocks->table_bytes = given->table_bytes > 0 ? 0 : TABLE_BYTES;
    rocks->has_blobs = given->blob_min_bytes > 0;
    rocks->background_threads = rocks_background_threads(given);
    rocks->options = rocks_options(given);
    rocks->write = rocks_write_options();
    rocks->read = rocksdb_readoptions_create();
    rocksdb_readoptions_set_verify_checksums(rocks->read, 1);
    rocks->read_cached = rocksdb_readoptions_create();
    rocksdb_readoptions_set_read_tier(rocks->read_cached, 1); /* kBlockCacheTier */
    rocks->flush = rocksdb_flushoptions_create();
    rocksdb_flushoptions_set_wait(rocks->flush, 1);
    rocks->flush_later = rocksdb_flushoptions_create();
    rocksdb_flushoptions_set_wait(rocks->flush_later, 0);
    char *text = NULL;
    rocks->db = rocksdb_open(rocks->options, path, &text);
    bool lacks_file = text != NULL && text_starts(text, "IO error") && strstr(text, "No such file") != NULL;
    enum errc rc = rocks_check(text, e, path);
    if (rc == ERRC_IO && lacks_file) {
        rc = ERRC_CORRUPT; /* the device answers, the map is not whole: CURRENT names a MANIFEST that is gone */
        if (e != NULL) {
            e->code = rc;
        }
    }
    if (rc == ERRC_OK && given->ranges_end.len > 0) {
        struct error why = ERROR_INIT;
        rc = rocks_ranges_purge(rocks, given->ranges_first, given->ranges_end, &why);
        rc = rc == ERRC_OK ? rc : error_set(e, rc, "%s: %s", path, why.text);
    }
    if (rc != ERRC_OK) {
        rocks_close(&rocks->kv);
        return rc;
    }
    access_times_disable(path);
    *ret_kv = &rocks->kv;
    return ERRC_OK;
}

static enum errc rocks_destroy(struct kv_factory *factory, const char *path, struct error *e)
{
    (void)factory;
    rocksdb_options_t *options = rocksdb_options_create();
    char *text = NULL;
    rocksdb_destroy_db(options, path, &text);
    rocksdb_options_destroy(options);
    return rocks_check(text, e, path);
}

struct kv_factory *kv_factory_rocksdb(void)
{
    static struct kv_factory factory = { .open = rocks_open, .destroy = rocks_destroy };
    return &factory;
}
