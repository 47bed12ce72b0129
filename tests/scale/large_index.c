/*
 * A disk whose index has the size of a real one: restarted, damaged, read. Small indexes hide what RocksDB does with many tables.
 *
 *   large_index DIR MEGABYTES      DIR: where there is room for three times as much
 *
 * The disk has SHARDS shards, which a client put; the rest of the index are entries of shards that nobody asks for, written into it
 * while the node is down. Prints what it did; exit status 0: every shard was there each time.
 */
#include "common/base/mem.h"
#include "storage-node/node_index.h"
#include "tests/lib/node_fixture.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SHARDS 2000u
#define CELLS 64u            /* of a filling entry: 256 bytes of checksums */
#define ENTRY_BYTES 300u
#define BATCH_ENTRIES 500u
#define DAMAGED 3u

static double seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static struct test_shard shard_of(uint64_t id)
{
    return (struct test_shard){ .id = id, .bytes = 100, .cell_bytes = 4096 };
}

/* `how` and one or two paths are a command. */
static void run(const char *how, const char *from, const char *to)
{
    char command[1000];
    (void)snprintf(command, sizeof(command), "%s %s %s", how, from, to);
    if (system(command) != 0) {
        (void)fprintf(stderr, "failed: %s\n", command);
        exit(1);
    }
}

/* Random, so that nothing packs: names by a generator with the same seed each time. */
static void random_bytes(uint64_t *state, uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        *state = *state * 6364136223846793005ull + 1442695040888963407ull;
        bytes[i] = (uint8_t)(*state >> 56);
    }
}

static bool fill(const struct node_fixture *f, uint64_t entries)
{
    char path[300];
    struct kv *kv = NULL;
    uint8_t crcs[4 * CELLS];
    uint64_t state = 1;
    const struct kv_options options = { .cache_bytes = 16u << 20, .memtable_bytes = 32u << 20, .background_threads = 2 };
    (void)snprintf(path, sizeof(path), "%s/index", f->dir);
    if (f->kv_factory->open(f->kv_factory, path, &options, &kv, NULL) != ERRC_OK) {
        return false;
    }
    struct kv_batch *batch = kv->vt->batch_create(kv);
    struct enc value = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (uint64_t i = 1; i <= entries && rc == ERRC_OK; i++) {
        struct shard_name name = { .index = 0 };
        random_bytes(&state, name.extent.bytes, ID_BYTES);
        random_bytes(&state, crcs, sizeof(crcs));
        const struct index_entry entry = { .log_segment = 1, .log_offset = 4096, .body_bytes = CELLS, .cell_bytes = 1, .cell_count = CELLS,
                                           .shard_bytes = CELLS, .cell_crcs = slice_of(crcs, sizeof(crcs)) };
        struct index_key key = index_key_shard(&name);
        enc_reset(&value);
        index_entry_encode(&value, &entry);
        kv->vt->batch_put(batch, index_key_slice(&key), enc_slice(&value));
        if (i % BATCH_ENTRIES == 0 || i == entries) {
            rc = kv->vt->write(kv, batch, NULL);
            kv->vt->batch_clear(batch);
        }
    }
    rc = rc == ERRC_OK ? kv->vt->flush(kv, NULL) : rc;
    enc_free(&value);
    kv->vt->batch_destroy(batch);
    kv->vt->close(kv);
    return rc == ERRC_OK;
}

/* How many of the shards can't be read. */
static unsigned lacking(struct node_fixture *f)
{
    unsigned count = 0;
    for (uint64_t id = 1; id <= SHARDS; id++) {
        struct test_shard shard = shard_of(id);
        count += node_client_read(&f->client, &shard) != ERRC_OK;
    }
    return count;
}

static unsigned tables(const char *folder, unsigned number, char path[700])
{
    char index[400];
    unsigned count = 0;
    (void)snprintf(index, sizeof(index), "%s/index", folder);
    DIR *dir = opendir(index);
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (strstr(entry->d_name, ".sst") != NULL && count++ == number) {
            (void)snprintf(path, 700, "%s/%s", index, entry->d_name);
        }
    }
    (void)closedir(dir);
    return count;
}

static void damage(const char *path)
{
    uint8_t byte = 0;
    int fd = open(path, O_RDWR);
    off_t middle = lseek(fd, 0, SEEK_END) / 2;
    if (pread(fd, &byte, 1, middle) == 1) {
        byte ^= 1;
        (void)!pwrite(fd, &byte, 1, middle);
    }
    (void)close(fd);
}

int main(int argc, char **argv)
{
    char path[700] = "";
    char whole[200];
    unsigned lost = 0;
    struct node_fixture f;
    uint64_t megabytes = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
    if (megabytes == 0) {
        (void)fprintf(stderr, "usage: large_index DIR MEGABYTES\n");
        return 2;
    }
    node_fixture_init(&f, argv[1], NULL);
    (void)snprintf(whole, sizeof(whole), "%s.whole", f.dir);
    (void)node_fixture_start(&f);
    for (uint64_t id = 1; id <= SHARDS; id++) {
        struct test_shard shard = shard_of(id);
        lost += node_client_put(&f.client, &shard) != ERRC_OK;
    }
    node_fixture_stop(&f);
    double begin = seconds();
    if (!fill(&f, megabytes * (1u << 20) / ENTRY_BYTES)) {
        return 1;
    }
    unsigned count = tables(f.dir, 0, path);
    (void)printf("%u tables, made in %.0f s\n", count, seconds() - begin);
    begin = seconds();
    enum disk_state state = node_fixture_start(&f);
    (void)printf("started in %.2f s: %s; ", seconds() - begin, state == DISK_ONLINE ? "online" : f.client.reason);
    unsigned missing = lacking(&f);
    (void)printf("%u of %u shards can't be read\n", missing, SHARDS);
    lost += missing;
    node_fixture_stop(&f);
    run("cp -a --sparse=always", f.dir, whole);
    for (unsigned i = 0; i < DAMAGED; i++) {
        run("rm -rf", f.dir, "");
        run("cp -a --sparse=always", whole, f.dir);
        (void)tables(f.dir, count * (i + 1) / (DAMAGED + 1), path);
        damage(path);
        state = node_fixture_start(&f);
        unsigned refused = state == DISK_ONLINE ? lacking(&f) : SHARDS;
        node_fixture_stop(&f);
        begin = seconds();
        state = node_fixture_start(&f);
        missing = lacking(&f);
        (void)printf("one bit of the index flipped: %u refused; after the next start, %.1f s, %u\n", refused, seconds() - begin, missing);
        lost += missing;
        node_fixture_stop(&f);
    }
    node_fixture_done(&f);
    return lost == 0 ? 0 : 1;
}
