/*
 * Goal: the promises of common/base/kv.h hold for RocksDB: order, bounds, atomic batches, durability at
 * flush only, checkpoints that stand alone, cached reads that never block, damage that is reported; and blobs are
 * rewritten for garbage only.
 */
#include "common/base/kv.h"
#include "common/base/mem.h"
#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 256

struct fixture {
    char dir[64];
    char path[PATH_BYTES];
    struct kv *kv;
};

static void fixture_open_blobs(struct fixture *f, size_t blob_min_bytes)
{
    struct kv_options options = { .cache_bytes = 1u << 20, .memtable_bytes = 1u << 20, .create = true,
                                  .blob_min_bytes = blob_min_bytes };
    struct error e = ERROR_INIT;
    assert_int_equal(kv_factory_rocksdb()->open(kv_factory_rocksdb(), f->path, &options, &f->kv, &e), ERRC_OK);
}

static void fixture_open(struct fixture *f)
{
    fixture_open_blobs(f, 0);
}

static void fixture_init_blobs(struct fixture *f, size_t blob_min_bytes)
{
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/cairn-kv-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->path, sizeof(f->path), "%s/kv", f->dir);
    fixture_open_blobs(f, blob_min_bytes);
}

static void fixture_init(struct fixture *f)
{
    fixture_init_blobs(f, 0);
}

static void fixture_done(struct fixture *f)
{
    if (f->kv != NULL) {
        f->kv->vt->close(f->kv);
    }
    char command[PATH_BYTES];
    (void)snprintf(command, sizeof(command), "rm -rf %s", f->dir);
    assert_int_equal(system(command), 0);
}

static void put(struct kv *kv, const char *key, const char *value)
{
    struct kv_batch *batch = kv->vt->batch_create(kv);
    kv->vt->batch_put(batch, slice_str(key), slice_str(value));
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
}

static enum errc get(struct kv *kv, const char *key, bool cached_only, char *text, size_t text_bytes)
{
    struct enc value = ENC_INIT;
    enum errc rc = kv->vt->get(kv, slice_str(key), cached_only, &value, NULL);
    assert_true(value.len < text_bytes);
    memcpy(text, value.len > 0 ? value.data : (const uint8_t *)"", value.len);
    text[value.len] = '\0';
    enc_free(&value);
    return rc;
}

static void batches_are_atomic_and_visible(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    f.kv->vt->batch_put(batch, slice_str("a"), slice_str("1"));
    f.kv->vt->batch_put(batch, slice_str("b"), slice_str(""));
    f.kv->vt->batch_delete(batch, slice_str("a"));
    assert_true(f.kv->vt->batch_bytes(batch).len > 0);
    char text[64];
    assert_int_equal(get(f.kv, "b", false, text, sizeof(text)), ERRC_NOT_FOUND);
    assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
    f.kv->vt->batch_destroy(batch);
    assert_int_equal(get(f.kv, "a", false, text, sizeof(text)), ERRC_NOT_FOUND);
    assert_int_equal(get(f.kv, "b", false, text, sizeof(text)), ERRC_OK);
    assert_string_equal(text, "");
    fixture_done(&f);
}

static void iteration_is_ordered_and_bounded(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "c", "3");
    put(f.kv, "a", "1");
    put(f.kv, "b", "2");
    put(f.kv, "d", "4");
    struct kv_iterator *it = f.kv->vt->iterate(f.kv, slice_str("b"), slice_str("d"));
    put(f.kv, "bb", "later"); /* the view is that of the start */
    assert_false(f.kv->vt->iterator_valid(it)); /* before the first seek */
    char seen[16] = "";
    for (f.kv->vt->iterator_seek(it, slice_str("a")); f.kv->vt->iterator_valid(it); f.kv->vt->iterator_next(it)) {
        struct slice key = f.kv->vt->iterator_key(it);
        size_t at = strlen(seen);
        memcpy(seen + at, key.data, key.len);
        seen[at + key.len] = '\0';
    }
    assert_int_equal(f.kv->vt->iterator_error(it, NULL), ERRC_OK);
    assert_string_equal(seen, "bc");
    f.kv->vt->iterator_seek_for_prev(it, slice_str("bzz"));
    assert_true(f.kv->vt->iterator_valid(it));
    assert_true(slice_equal_str(f.kv->vt->iterator_key(it), "b"));
    f.kv->vt->iterator_destroy(it);
    it = f.kv->vt->iterate(f.kv, slice_str("c"), slice_str("b"));
    f.kv->vt->iterator_seek(it, slice_str("a"));
    assert_false(f.kv->vt->iterator_valid(it));
    assert_int_equal(f.kv->vt->iterator_error(it, NULL), ERRC_OK);
    f.kv->vt->iterator_destroy(it);
    fixture_done(&f);
}

static void delete_range_leaves_the_end(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "a", "1");
    put(f.kv, "b", "2");
    put(f.kv, "c", "3");
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    f.kv->vt->batch_put(batch, slice_str("d"), slice_str("4"));
    f.kv->vt->batch_delete_range(batch, slice_str("a"), slice_str("c"));
    f.kv->vt->batch_put(batch, slice_str("a"), slice_str("5"));
    assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
    char text[64];
    assert_int_equal(get(f.kv, "a", false, text, sizeof(text)), ERRC_OK);
    assert_string_equal(text, "5");
    assert_int_equal(get(f.kv, "b", false, text, sizeof(text)), ERRC_NOT_FOUND);
    assert_int_equal(get(f.kv, "c", false, text, sizeof(text)), ERRC_OK);
    assert_int_equal(get(f.kv, "d", false, text, sizeof(text)), ERRC_OK);
    f.kv->vt->batch_destroy(batch);
    fixture_done(&f);
}

/* Voters of 0.1.0 write a range as one deletion, and all voters compare hashes of these bytes. */
static void the_bytes_of_a_range_are_those_of_0_1_0(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "b", "2");
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    f.kv->vt->batch_put(batch, slice_str("x"), slice_str("1"));
    f.kv->vt->batch_delete_range(batch, slice_str("a"), slice_str("c"));
    f.kv->vt->batch_delete(batch, slice_str("y"));
    rocksdb_writebatch_t *wanted = rocksdb_writebatch_create();
    rocksdb_writebatch_put(wanted, "x", 1, "1", 1);
    rocksdb_writebatch_delete_range(wanted, "a", 1, "c", 1);
    rocksdb_writebatch_delete(wanted, "y", 1);
    size_t len = 0;
    const char *bytes = rocksdb_writebatch_data(wanted, &len);
    assert_true(slice_equal(f.kv->vt->batch_bytes(batch), slice_of(bytes, len)));
    rocksdb_writebatch_destroy(wanted);
    f.kv->vt->batch_destroy(batch);
    fixture_done(&f);
}

/* As a program of 0.1.0 leaves it: "b" to "m" deleted by one range deletion, in a table of its own. */
static void delete_range_as_before(const char *path)
{
    char *text = NULL;
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_writeoptions_t *write = rocksdb_writeoptions_create();
    rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    rocksdb_t *db = rocksdb_open(options, path, &text);
    assert_null(text);
    rocksdb_writebatch_delete_range(batch, "b", 1, "m", 1);
    rocksdb_write(db, write, batch, &text);
    rocksdb_flush(db, flush, &text);
    assert_null(text);
    rocksdb_close(db);
    rocksdb_writebatch_destroy(batch);
    rocksdb_flushoptions_destroy(flush);
    rocksdb_writeoptions_destroy(write);
    rocksdb_options_destroy(options);
}

/* Every key of the map, one after the other. */
static void keys_of(struct kv *kv, char *text, size_t text_bytes)
{
    size_t len = 0;
    struct kv_iterator *it = kv->vt->iterate(kv, SLICE_EMPTY, SLICE_EMPTY);
    for (kv->vt->iterator_seek(it, SLICE_EMPTY); kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct slice key = kv->vt->iterator_key(it);
        assert_true(len + key.len < text_bytes);
        memcpy(text + len, key.data, key.len);
        len += key.len;
    }
    text[len] = '\0';
    assert_int_equal(kv->vt->iterator_error(it, NULL), ERRC_OK);
    kv->vt->iterator_destroy(it);
}

static void older_range_deletions_leave_at_the_opening(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    for (const char *key = "abcklmz"; *key != '\0'; key++) {
        put(f.kv, (char[]){ *key, '\0' }, "1");
    }
    f.kv->vt->flush(f.kv, NULL);
    f.kv->vt->close(f.kv);
    for (unsigned narrow = 0; narrow < 2; narrow++) { /* said where they are, and said wrongly */
        delete_range_as_before(f.path);
        struct kv_options options = { .ranges_first = slice_str(narrow ? "x" : "b"), .ranges_end = slice_str(narrow ? "y" : "n") };
        assert_int_equal(kv_factory_rocksdb()->open(kv_factory_rocksdb(), f.path, &options, &f.kv, NULL), ERRC_OK);
        char text[16];
        keys_of(f.kv, text, sizeof(text));
        assert_string_equal(text, "amz");
        put(f.kv, "l", "1");
        f.kv->vt->flush(f.kv, NULL);
        f.kv->vt->close(f.kv);
    }
    fixture_open(&f);
    fixture_done(&f);
}

static void copy_tree(const char *source, const char *target)
{
    char command[2 * PATH_BYTES + 32];
    (void)snprintf(command, sizeof(command), "cp -a %s %s", source, target);
    assert_int_equal(system(command), 0);
}

/* A copy of the folder taken while the map is open is what a crash leaves. */
static void a_crash_keeps_what_was_flushed_only(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "durable", "1");
    assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    put(f.kv, "volatile", "2");
    struct fixture crashed = { .kv = NULL };
    (void)snprintf(crashed.path, sizeof(crashed.path), "%s/crashed", f.dir);
    copy_tree(f.path, crashed.path);
    fixture_open(&crashed);
    char text[64];
    assert_int_equal(get(crashed.kv, "durable", false, text, sizeof(text)), ERRC_OK);
    assert_int_equal(get(crashed.kv, "volatile", false, text, sizeof(text)), ERRC_NOT_FOUND);
    crashed.kv->vt->close(crashed.kv);
    fixture_done(&f);
}

static void a_checkpoint_holds_all_and_stands_alone(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "k", "1");
    struct fixture copy = { .kv = NULL };
    (void)snprintf(copy.path, sizeof(copy.path), "%s/checkpoint", f.dir);
    assert_int_equal(f.kv->vt->checkpoint(f.kv, copy.path, NULL), ERRC_OK);
    put(f.kv, "k", "2");
    f.kv->vt->close(f.kv);
    assert_int_equal(kv_factory_rocksdb()->destroy(kv_factory_rocksdb(), f.path, NULL), ERRC_OK);
    f.kv = NULL;
    fixture_open(&copy);
    char text[64];
    assert_int_equal(get(copy.kv, "k", false, text, sizeof(text)), ERRC_OK);
    assert_string_equal(text, "1");
    copy.kv->vt->close(copy.kv);
    fixture_done(&f);
}

static void a_cached_read_does_not_go_to_the_disk(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "k", "1");
    assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    f.kv->vt->close(f.kv);
    fixture_open(&f); /* a cold cache */
    char text[64];
    assert_int_equal(get(f.kv, "k", true, text, sizeof(text)), ERRC_WOULD_BLOCK);
    assert_int_equal(get(f.kv, "k", false, text, sizeof(text)), ERRC_OK);
    assert_int_equal(get(f.kv, "k", true, text, sizeof(text)), ERRC_OK);
    assert_string_equal(text, "1");
    fixture_done(&f);
}

#define TABLE_KEYS 8000u
#define TABLE_VALUE_BYTES 100u

/* Random bytes, so that a table is as large as what is put into it. */
static void table_value(unsigned number, uint8_t *ret)
{
    uint32_t x = number;
    for (unsigned i = 0; i < TABLE_VALUE_BYTES; i++) {
        x = x * 1103515245u + 12345u;
        ret[i] = (uint8_t)(x >> 16);
    }
}

/* A map of some thirty tables: a start opens sixteen. */
static void open_tables(struct fixture *f)
{
    struct kv_options options = { .cache_bytes = 1u << 20, .memtable_bytes = 64u << 10, .table_bytes = 32u << 10, .create = true };
    assert_int_equal(kv_factory_rocksdb()->open(kv_factory_rocksdb(), f->path, &options, &f->kv, NULL), ERRC_OK);
}

static void fixture_init_tables(struct fixture *f)
{
    fixture_init(f);
    f->kv->vt->close(f->kv);
    open_tables(f);
    struct kv_batch *batch = f->kv->vt->batch_create(f->kv);
    for (unsigned i = 0; i < TABLE_KEYS; i++) {
        char key[16];
        uint8_t value[TABLE_VALUE_BYTES];
        unsigned number = (unsigned)(i * 7919ull % TABLE_KEYS);
        table_value(number, value);
        (void)snprintf(key, sizeof(key), "%08u", number);
        f->kv->vt->batch_put(batch, slice_str(key), slice_of(value, sizeof(value)));
        if (i % 100 == 99) {
            assert_int_equal(f->kv->vt->write(f->kv, batch, NULL), ERRC_OK);
            f->kv->vt->batch_clear(batch);
        }
    }
    f->kv->vt->batch_destroy(batch);
    assert_int_equal(f->kv->vt->flush(f->kv, NULL), ERRC_OK);
    f->kv->vt->close(f->kv);
}

/* RocksDB answers such a read with OK and an empty value. */
static void a_cached_read_of_a_closed_table_knows_nothing(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init_tables(&f);
    open_tables(&f);
    for (unsigned i = 0; i < TABLE_KEYS; i += 7) {
        char key[16];
        uint8_t wanted[TABLE_VALUE_BYTES];
        struct enc value = ENC_INIT;
        (void)snprintf(key, sizeof(key), "%08u", i);
        table_value(i, wanted);
        if (f.kv->vt->get(f.kv, slice_str(key), true, &value, NULL) != ERRC_WOULD_BLOCK) {
            assert_true(slice_equal(enc_slice(&value), slice_of(wanted, sizeof(wanted))));
        }
        enc_reset(&value);
        assert_int_equal(f.kv->vt->get(f.kv, slice_str(key), false, &value, NULL), ERRC_OK);
        assert_true(slice_equal(enc_slice(&value), slice_of(wanted, sizeof(wanted))));
        enc_free(&value);
    }
    fixture_done(&f);
}

/* Flips one bit in the middle of every table file. */
static unsigned damage_tables(const char *path)
{
    unsigned damaged = 0;
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        size_t len = strlen(entry->d_name);
        if (len < 4 || strcmp(entry->d_name + len - 4, ".sst") != 0) {
            continue;
        }
        char file[2 * PATH_BYTES];
        (void)snprintf(file, sizeof(file), "%s/%s", path, entry->d_name);
        int fd = open(file, O_RDWR);
        assert_true(fd >= 0);
        uint8_t byte = 0;
        assert_int_equal(pread(fd, &byte, 1, 10), 1);
        byte ^= 1;
        assert_int_equal(pwrite(fd, &byte, 1, 10), 1);
        (void)close(fd);
        damaged++;
    }
    (void)closedir(dir);
    return damaged;
}

static void a_flipped_bit_is_reported(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    put(f.kv, "key", "value");
    assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    f.kv->vt->close(f.kv);
    assert_int_equal(damage_tables(f.path), 1);
    fixture_open(&f);
    char text[64];
    assert_int_equal(get(f.kv, "key", false, text, sizeof(text)), ERRC_CORRUPT);
    fixture_done(&f);
}

/* All keys of the map, from the first on or from the last back. */
static unsigned walk(struct kv *kv, bool backward, enum errc *ret_rc)
{
    unsigned count = 0;
    struct kv_iterator *it = kv->vt->iterate(kv, slice_str("0"), slice_str("1"));
    if (backward) {
        char key[16];
        for (unsigned i = TABLE_KEYS; i-- > 0;) {
            (void)snprintf(key, sizeof(key), "%08u", i);
            kv->vt->iterator_seek_for_prev(it, slice_str(key));
            if (!kv->vt->iterator_valid(it) || !slice_equal_str(kv->vt->iterator_key(it), key)) {
                break;
            }
            count++;
        }
    } else {
        for (kv->vt->iterator_seek(it, slice_str("0")); kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
            count++;
        }
    }
    *ret_rc = kv->vt->iterator_error(it, NULL);
    kv->vt->iterator_destroy(it);
    return count;
}

/* The path of the map's n-th table; false: it has fewer. */
static bool table_path(const char *folder, unsigned number, char path[2 * PATH_BYTES])
{
    struct dirent **names = NULL;
    int count = scandir(folder, &names, NULL, alphasort);
    bool found = false;
    for (int i = 0; i < count; i++) {
        size_t len = strlen(names[i]->d_name);
        if (!found && len > 4 && strcmp(names[i]->d_name + len - 4, ".sst") == 0 && number-- == 0) {
            (void)snprintf(path, 2 * PATH_BYTES, "%s/%s", folder, names[i]->d_name);
            found = true;
        }
        free(names[i]);
    }
    free(names);
    return found;
}

static void flip(const char *path, off_t offset)
{
    int fd = open(path, O_RDWR);
    uint8_t byte = 0;
    assert_int_equal(pread(fd, &byte, 1, offset), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, offset), 1);
    (void)close(fd);
}

/* An unreadable first block of a table where a level goes on in another one ends a walk early in RocksDB, and the status is OK, as long
 * as the walk looks for range deletions. */
static void a_walk_over_a_damaged_table_says_so(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init_tables(&f);
    char path[2 * PATH_BYTES];
    enum errc rc = ERRC_OK;
    unsigned damaged = 0;
    for (unsigned i = 0; table_path(f.path, i, path); i += 4) {
        flip(path, 100);
        for (unsigned backward = 0; backward < 2; backward++) {
            open_tables(&f);
            unsigned count = walk(f.kv, backward == 1, &rc);
            f.kv->vt->close(f.kv);
            assert_true(count == TABLE_KEYS || rc == ERRC_CORRUPT);
            damaged += rc == ERRC_CORRUPT;
        }
        flip(path, 100);
    }
    assert_true(damaged > 4);
    open_tables(&f);
    assert_int_equal(walk(f.kv, false, &rc), TABLE_KEYS);
    assert_int_equal(rc, ERRC_OK);
    fixture_done(&f);
}

static void a_missing_map_is_not_made_unasked(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    struct kv_options options = { .create = false };
    struct kv *kv = NULL;
    struct error e = ERROR_INIT;
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/none", f.dir);
    assert_int_equal(kv_factory_rocksdb()->open(kv_factory_rocksdb(), path, &options, &kv, &e), ERRC_NOT_FOUND);
    assert_null(kv);
    fixture_done(&f);
}

#define BLOB_KEYS 200u
#define BLOB_BYTES 8192u

/* A value for each of the keys first, first + step, ...; then they are durable. */
static void blobs_put(struct kv *kv, unsigned first, unsigned step)
{
    static uint8_t value[BLOB_BYTES];
    for (unsigned i = 0; i < BLOB_KEYS; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "%08u", first + i * step);
        for (unsigned at = 0; at < BLOB_BYTES; at++) {
            value[at] = (uint8_t)((i * 2654435761u + at * 40503u) >> 7);
        }
        struct kv_batch *batch = kv->vt->batch_create(kv);
        kv->vt->batch_put(batch, slice_str(key), slice_of(value, sizeof(value)));
        assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
        kv->vt->batch_destroy(batch);
    }
    assert_int_equal(kv->vt->flush(kv, NULL), ERRC_OK);
}

static uint64_t disk_bytes(struct kv *kv)
{
    struct kv_sizes sizes;
    kv->vt->sizes(kv, &sizes);
    return sizes.disk_bytes;
}

static void compactions_end(struct kv *kv)
{
    struct kv_sizes sizes = { .compact_bytes = 1 };
    REPEAT_UNTIL(sizes.compact_bytes == 0) {
        kv->vt->sizes(kv, &sizes);
    }
    uint64_t before = 0; /* that estimate leaves out compactions that are not for size */
    for (unsigned i = 0; i < 100 && before != disk_bytes(kv); i++) {
        before = disk_bytes(kv);
        usleep(100000);
    }
}

/* How many blob files are there, and the number of the oldest. */
static unsigned blob_files(const struct fixture *f, unsigned long *ret_oldest)
{
    DIR *dir = opendir(f->path);
    assert_non_null(dir);
    unsigned count = 0;
    *ret_oldest = ULONG_MAX;
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        char *end = NULL;
        unsigned long number = strtoul(entry->d_name, &end, 10);
        if (strcmp(end, ".blob") == 0) {
            count++;
            *ret_oldest = number < *ret_oldest ? number : *ret_oldest;
        }
    }
    (void)closedir(dir);
    return count;
}

static void new_keys_leave_old_blobs_where_they_are(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init_blobs(&f, 1024);
    unsigned long first = 0;
    unsigned long oldest = 0;
    blobs_put(f.kv, 0, 100); /* every later round falls between these keys: each compaction meets them */
    assert_true(blob_files(&f, &first) >= 1);
    for (unsigned round = 1; round < 40; round++) {
        blobs_put(f.kv, round, 100);
    }
    compactions_end(f.kv);
    (void)blob_files(&f, &oldest);
    assert_int_equal(oldest, first);
    fixture_done(&f);
}

/* A window of keys slides: each file keeps ten live values of two hundred, so none becomes garbage as a whole. */
static void replaced_values_give_their_space_back(void **state)
{
    (void)state;
    const unsigned rounds = 200;
    struct fixture f = { .kv = NULL };
    fixture_init_blobs(&f, 1024);
    for (unsigned round = 0; round < rounds; round++) {
        blobs_put(f.kv, round * 10, 1);
    }
    compactions_end(f.kv);
    uint64_t live = (uint64_t)(rounds * 10 + BLOB_KEYS - 10) * BLOB_BYTES;
    WAIT_UNTIL(disk_bytes(f.kv) <= 4 * live);
    assert_in_range(disk_bytes(f.kv), live, 4 * live); /* eighteen times as much was written */
    fixture_done(&f);
}

/* What this thread has read from files, cached or not. */
static uint64_t thread_read_bytes(void)
{
    unsigned long long bytes = 0;
    FILE *file = fopen("/proc/thread-self/io", "re");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "rchar: %llu", &bytes), 1);
    (void)fclose(file);
    return bytes;
}

#define SMALL_KEYS 1000000u
#define GETS 200u

/* A table of a million small keys has a filter of more than a megabyte, as much as the cache. */
static void a_get_reads_blocks_whatever_the_table(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    char key[32];
    fixture_init(&f);
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    for (unsigned i = 0; i < SMALL_KEYS; i++) {
        (void)snprintf(key, sizeof(key), "%08u", (unsigned)(i * 7919ull % SMALL_KEYS)); /* all tables overlap: they are compacted */
        f.kv->vt->batch_put(batch, slice_str(key), slice_str("x"));
        if (i % 1000 == 999) {
            assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
            f.kv->vt->batch_clear(batch);
        }
    }
    f.kv->vt->batch_destroy(batch);
    assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    compactions_end(f.kv);
    struct enc value = ENC_INIT;
    uint64_t before = thread_read_bytes();
    for (unsigned i = 0; i < GETS; i++) {
        (void)snprintf(key, sizeof(key), "%08u", (unsigned)(i * 2654435761u % SMALL_KEYS));
        assert_int_equal(f.kv->vt->get(f.kv, slice_str(key), false, &value, NULL), ERRC_OK);
    }
    assert_in_range(thread_read_bytes() - before, 0, GETS * (128u << 10));
    enc_free(&value);
    fixture_done(&f);
}

#define DELETED_KEYS 10000u

/* They would stay, in the memtable or in a table that no compaction is worth, and every later reader would walk over them. */
static void deletions_are_cleaned_up(bool flushed)
{
    struct fixture f = { .kv = NULL };
    char key[32];
    fixture_init(&f);
    struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
    for (unsigned i = 0; i < DELETED_KEYS; i++) {
        (void)snprintf(key, sizeof(key), "%08u", i);
        f.kv->vt->batch_put(batch, slice_str(key), slice_str("x"));
    }
    assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
    assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    f.kv->vt->batch_clear(batch);
    for (unsigned i = 0; i < DELETED_KEYS; i++) {
        (void)snprintf(key, sizeof(key), "%08u", i);
        f.kv->vt->batch_delete(batch, slice_str(key));
    }
    assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
    f.kv->vt->batch_destroy(batch);
    if (flushed) {
        assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
        struct kv_sizes sizes;
        usleep(300000);
        f.kv->vt->sizes(f.kv, &sizes);
        assert_int_equal(sizes.flushed_files, 1);
    }
    assert_true(disk_bytes(f.kv) > 0); /* nothing is compacted for nobody */
    REPEAT_UNTIL(disk_bytes(f.kv) == 0) {
        struct kv_iterator *it = f.kv->vt->iterate(f.kv, SLICE_EMPTY, SLICE_EMPTY);
        f.kv->vt->iterator_seek(it, SLICE_EMPTY);
        assert_false(f.kv->vt->iterator_valid(it));
        f.kv->vt->iterator_destroy(it);
    }
    assert_int_equal(disk_bytes(f.kv), 0);
    fixture_done(&f);
}

static void a_reader_has_deletions_cleaned_up(void **state)
{
    (void)state;
    deletions_are_cleaned_up(false);
    deletions_are_cleaned_up(true);
}

/* As packing leaves a map: nobody walks over them, and nothing is written any more. */
static void deleted_large_values_leave_a_map_at_rest(void **state)
{
    (void)state;
    static const uint8_t value[4096];
    struct fixture f = { .kv = NULL };
    char key[32];
    fixture_init_blobs(&f, 1024);
    put(f.kv, "0", "stays");
    put(f.kv, "1", "stays");
    for (unsigned deletes = 0; deletes < 2; deletes++) {
        struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
        for (unsigned i = 0; i < 200; i++) {
            (void)snprintf(key, sizeof(key), "%08u", i);
            deletes == 1 ? f.kv->vt->batch_delete(batch, slice_str(key))
                : f.kv->vt->batch_put(batch, slice_str(key), slice_of(value, sizeof(value)));
        }
        assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
        f.kv->vt->batch_destroy(batch);
        assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
        (void)f.kv->vt->reclaim(f.kv, 0);
        assert_true(deletes == 1 || disk_bytes(f.kv) > 200 * sizeof(value));
    }
    WAIT_UNTIL(disk_bytes(f.kv) <= sizeof(value));
    assert_true(disk_bytes(f.kv) <= sizeof(value));
    fixture_done(&f);
}

static void nine_of_ten_delete(struct kv *kv)
{
    struct kv_batch *batch = kv->vt->batch_create(kv);
    for (unsigned i = 0; i < BLOB_KEYS; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "%08u", i);
        if (i % 10 != 0) {
            kv->vt->batch_delete(batch, slice_str(key));
        }
    }
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
    assert_int_equal(kv->vt->flush(kv, NULL), ERRC_OK);
}

static void only_a_tenth_remains(struct kv *kv)
{
    WAIT_UNTIL(disk_bytes(kv) < BLOB_KEYS * BLOB_BYTES / 5);
    assert_in_range(disk_bytes(kv), BLOB_KEYS * BLOB_BYTES / 10, BLOB_KEYS * BLOB_BYTES / 5);
}

static void a_few_live_values_do_not_keep_their_files(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init_blobs(&f, 1024);
    blobs_put(f.kv, 0, 1);
    nine_of_ten_delete(f.kv);
    WAIT_UNTIL(!f.kv->vt->reclaim(f.kv, UINT64_MAX));
    only_a_tenth_remains(f.kv);

    char pattern[PATH_BYTES + 32];
    glob_t found;
    (void)snprintf(pattern, sizeof(pattern), "%s/OPTIONS-*.dbtmp", f.path);
    assert_int_equal(glob(pattern, 0, NULL, &found), GLOB_NOMATCH);
    fixture_done(&f);
}

static void live_values_move_only_when_their_copy_fits(void **state)
{
    (void)state;
    struct fixture f = { .kv = NULL };
    fixture_init_blobs(&f, 1024);
    blobs_put(f.kv, 0, 1);
    nine_of_ten_delete(f.kv);
    WAIT_UNTIL(!f.kv->vt->reclaim(f.kv, BLOB_BYTES));
    assert_true(disk_bytes(f.kv) > BLOB_KEYS * BLOB_BYTES);

    /* The deletions are gone now, and the garbage that they have left needs no room. */
    WAIT_UNTIL(!f.kv->vt->reclaim(f.kv, BLOB_KEYS * BLOB_BYTES / 5));
    only_a_tenth_remains(f.kv);
    fixture_done(&f);
}

/* Tables of 16 KiB give a small map the levels of a large one. */
static void deletions_reach_their_values_through_all_levels(void **state)
{
    (void)state;
    enum { ROUNDS = 10, KEYS = 2000, VALUE_BYTES = 1024 };
    static const uint8_t value[VALUE_BYTES];
    const struct kv_options options = {
        .cache_bytes = 1u << 20, .memtable_bytes = 8u << 20, .blob_min_bytes = VALUE_BYTES, .table_bytes = 16u << 10
    };
    struct fixture f = { .kv = NULL };
    fixture_init(&f);
    f.kv->vt->close(f.kv);
    assert_int_equal(kv_factory_rocksdb()->open(kv_factory_rocksdb(), f.path, &options, &f.kv, NULL), ERRC_OK);
    for (unsigned round = 0; round <= ROUNDS; round++) {
        struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
        for (unsigned i = 0; i < ROUNDS * KEYS; i++) {
            char key[32];
            (void)snprintf(key, sizeof(key), "%08x%08x", i * 2654435761u, i);
            if (i % ROUNDS == round) {
                f.kv->vt->batch_put(batch, slice_str(key), slice_of(value, sizeof(value)));
            } else if (round == ROUNDS && i % 4 == 0) {
                f.kv->vt->batch_delete(batch, slice_str(key));
            }
        }
        assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
        f.kv->vt->batch_destroy(batch);
        assert_int_equal(f.kv->vt->flush(f.kv, NULL), ERRC_OK);
    }
    const uint64_t wanted_bytes = (uint64_t)ROUNDS * KEYS * VALUE_BYTES / 100 * 90;
    WAIT_UNTIL(!f.kv->vt->reclaim(f.kv, UINT64_MAX) && disk_bytes(f.kv) < wanted_bytes);
    fixture_done(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(batches_are_atomic_and_visible),
        cmocka_unit_test(iteration_is_ordered_and_bounded),
        cmocka_unit_test(delete_range_leaves_the_end),
        cmocka_unit_test(the_bytes_of_a_range_are_those_of_0_1_0),
        cmocka_unit_test(older_range_deletions_leave_at_the_opening),
        cmocka_unit_test(a_crash_keeps_what_was_flushed_only),
        cmocka_unit_test(a_checkpoint_holds_all_and_stands_alone),
        cmocka_unit_test(a_cached_read_does_not_go_to_the_disk),
        cmocka_unit_test(a_cached_read_of_a_closed_table_knows_nothing),
        cmocka_unit_test(a_flipped_bit_is_reported),
        cmocka_unit_test(a_walk_over_a_damaged_table_says_so),
        cmocka_unit_test(a_missing_map_is_not_made_unasked),
        cmocka_unit_test(new_keys_leave_old_blobs_where_they_are),
        cmocka_unit_test(replaced_values_give_their_space_back),
        cmocka_unit_test(a_get_reads_blocks_whatever_the_table),
        cmocka_unit_test(a_reader_has_deletions_cleaned_up),
        cmocka_unit_test(deleted_large_values_leave_a_map_at_rest),
        cmocka_unit_test(a_few_live_values_do_not_keep_their_files),
        cmocka_unit_test(live_values_move_only_when_their_copy_fits),
        cmocka_unit_test(deletions_reach_their_values_through_all_levels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
