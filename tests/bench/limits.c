/*
 * limits - what this machine's disk, memory and processors allow, for tools/bench/limits.py to hold Cairn's figures against.
 *
 *   bench_limits DIR       DIR lies on the disk that is measured; prints a JSON object of the names below
 *
 * A limit is one step that so many threads repeat for LIMIT_MS, each with a file and memory of its own; together they count.
 */
#include "common/base/crypto/md5_lanes.h"
#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "erasure/erasure_codec.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LIMIT_MS 2000u
#define BLOCK_BYTES (1u << 20)
#define SYNC_BLOCKS 16u
#define SYNC_BYTES 4096u
#define FILE_BYTES (512u << 20) /* reserved, as segments are */
#define COPY_BYTES (32u << 20)  /* two of them, for each processor: more than caches hold */
#define THREADS_MAX 64u

struct worker {
    const struct limit *limit;
    pthread_t thread;
    int fd;
    uint8_t *memory; /* 2 x COPY_BYTES */
    uint64_t steps;
    uint64_t deadline_ns;
};

struct limit {
    const char *name;
    unsigned threads; /* 0: one for each processor */
    double step_units; /* MiB, or 1 to count the steps */
    void (*step)(struct worker *worker);
    int open_flags;
};

static void fail(const char *what)
{
    perror(what);
    exit(1);
}

static void write_next(struct worker *worker, size_t len)
{
    if (pwrite(worker->fd, worker->memory, len, (off_t)(worker->steps * len % FILE_BYTES)) != (ssize_t)len) {
        fail("write");
    }
}

static void sync_file(struct worker *worker)
{
    if (fdatasync(worker->fd) != 0) {
        fail("fdatasync");
    }
}

/* Durable, as what is acknowledged: a disk's cache takes three times as much, for a while. */
static void step_write(struct worker *worker)
{
    write_next(worker, BLOCK_BYTES);
    if (worker->steps % SYNC_BLOCKS == SYNC_BLOCKS - 1) {
        sync_file(worker);
    }
}

static void step_sync(struct worker *worker)
{
    write_next(worker, SYNC_BYTES);
    sync_file(worker);
}

static void step_copy(struct worker *worker)
{
    memcpy(worker->memory + COPY_BYTES, worker->memory, COPY_BYTES);
}

static void step_md5(struct worker *worker)
{
    uint8_t digest[MD5_BYTES];
    digest_once(DIGEST_MD5, worker->memory, BLOCK_BYTES, digest);
}

static void step_md5_lanes(struct worker *worker)
{
    struct md5_stream streams[MD5_LANES_MAX];
    struct md5_input inputs[MD5_LANES_MAX];
    size_t lanes = md5_lanes();
    for (size_t i = 0; i < lanes; i++) {
        md5_stream_init(&streams[i]);
        inputs[i] = (struct md5_input){ &streams[i], slice_of(worker->memory + i * BLOCK_BYTES / lanes, BLOCK_BYTES / lanes) };
    }
    md5_streams_update(inputs, lanes);
}

static void step_encode(struct worker *worker)
{
    static const struct extent_code code = { MATRIX_CAUCHY, 4, 2, CELL_BYTES_MAX };
    uint8_t *cells[6];
    for (size_t i = 0; i < 6; i++) {
        cells[i] = worker->memory + i * CELL_BYTES_MAX;
    }
    codec_encode(&code, CELL_BYTES_MAX, (const uint8_t *const *)cells, cells + 4);
}

static const struct limit limits[] = {
    { "write_mib", 6, 1, step_write, O_DIRECT }, /* as many as there are directories */
    { "syncs", 1, 1, step_sync, 0 },
    { "syncs_of_16", 16, 1, step_sync, 0 },
    { "copy_mib", 0, COPY_BYTES >> 20, step_copy, 0 },
    { "md5_mib", 1, 1, step_md5, 0 }, /* one stream */
    { "md5_lanes_mib", 0, 1, step_md5_lanes, 0 },
    { "encode_mib", 0, 4.0 * CELL_BYTES_MAX / BLOCK_BYTES, step_encode, 0 },
};

static void *run(void *data)
{
    struct worker *worker = data;
    while (env_now_ns(env_real()) < worker->deadline_ns) {
        worker->limit->step(worker);
        worker->steps++;
    }
    if (worker->limit->step == step_write) {
        sync_file(worker);
    }
    return NULL;
}

static void worker_start(struct worker *worker, const struct limit *limit, const char *folder)
{
    char *path = mem_format("%s/limit-XXXXXX", folder);
    worker->limit = limit;
    worker->fd = mkostemp(path, limit->open_flags);
    if (worker->fd < 0 || unlink(path) != 0 || fallocate(worker->fd, 0, 0, FILE_BYTES) != 0) {
        fail(path);
    }
    mem_free(path);
    worker->memory = mem_map(2 * (size_t)COPY_BYTES);
    memset(worker->memory, 'x', 2 * (size_t)COPY_BYTES);
    worker->steps = 0;
}

/* Units in a second, of all threads. */
static double measure(const struct limit *limit, const char *folder)
{
    struct worker workers[THREADS_MAX];
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    unsigned count = limit->threads > 0 ? limit->threads : processors < THREADS_MAX ? (unsigned)processors : THREADS_MAX;
    for (unsigned i = 0; i < count; i++) {
        worker_start(&workers[i], limit, folder);
    }
    uint64_t start_ns = env_now_ns(env_real());
    for (unsigned i = 0; i < count; i++) {
        workers[i].deadline_ns = start_ns + LIMIT_MS * 1000000ull;
        if (pthread_create(&workers[i].thread, NULL, run, &workers[i]) != 0) {
            fail("pthread_create");
        }
    }
    uint64_t steps = 0;
    for (unsigned i = 0; i < count; i++) {
        (void)pthread_join(workers[i].thread, NULL);
        steps += workers[i].steps;
        (void)close(workers[i].fd);
        mem_unmap(workers[i].memory, 2 * (size_t)COPY_BYTES);
    }
    return (double)steps * limit->step_units * 1e9 / (double)(env_now_ns(env_real()) - start_ns);
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "usage: bench_limits DIR\n");
        return 2;
    }
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        printf("%s\"%s\": %.1f", i == 0 ? "{" : ", ", limits[i].name, measure(&limits[i], argv[1]));
    }
    printf("}\n");
    return 0;
}
