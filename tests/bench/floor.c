/*
 * floor - the CPU time of each step that moving an object cannot avoid, measured alone. tests/bench/peers_rows.py adds them up.
 *
 *   bench_floor DIR       DIR is on the disk that is measured; prints a JSON object of CPU seconds per GiB
 *
 * A step is repeated for STEP_MS, and only the calling thread's time counts, in the kernel too. Its bytes are in the processor's cache,
 * except for the file's. No server can do that well everywhere, which makes the sum a floor and not an estimate.
 */
#include "common/base/crc32c.h"
#include "common/base/crypto/aead.h"
#include "common/base/crypto/hash_lanes.h"
#include "common/base/mem.h"
#include "erasure/erasure_codec.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define STEP_MS      250
#define BLOCK_BYTES  ((size_t)256 << 10)
#define RECORD_BYTES ((size_t)16 << 10) /* the largest that TLS allows */
#define WRITE_BYTES  ((size_t)2 << 20)
#define SYNC_BYTES   ((size_t)16 << 20)  /* a full shard */
#define FILE_BYTES   ((size_t)256 << 20) /* more than the processor's caches hold */
#define MEMORY_BYTES ((size_t)4 << 20)
#define DATA_CELLS   4
#define ALL_CELLS    6
#define GIB          ((double)(1u << 30))

struct fixture {
    const char *folder;
    uint8_t *memory;
    size_t done_bytes;
    size_t stream_count;
    int fd;      /* a file or a socket; -1: none */
    int peer_fd; /* the socket's other end, which `peer` serves; -1: none */
    pthread_t peer;
    EVP_CIPHER_CTX *cipher;
    struct aead *aead;
};

struct step {
    const char *name;
    void (*prepare)(struct fixture *fixture); /* may be NULL */
    size_t (*run)(struct fixture *fixture);   /* returns the number of bytes that it handled */
    size_t stream_count;
};

static const uint8_t zeros[AEAD_KEY_BYTES_MAX]; /* as key and nonce: the ciphertext is thrown away */

static void require(bool has_worked, const char *what)
{
    if (!has_worked) {
        perror(what);
        exit(1);
    }
}

static void *peer_drain(void *data)
{
    const struct fixture *fixture = data;
    while (TEMP_FAILURE_RETRY(recv(fixture->peer_fd, fixture->memory + BLOCK_BYTES, BLOCK_BYTES, 0)) > 0) {
    }
    return NULL;
}

static void *peer_feed(void *data)
{
    const struct fixture *fixture = data;
    while (TEMP_FAILURE_RETRY(send(fixture->peer_fd, fixture->memory + BLOCK_BYTES, BLOCK_BYTES, MSG_NOSIGNAL)) > 0) {
    }
    return NULL;
}

static void loopback_connect(struct fixture *fixture, void *(*peer)(void *))
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof(address);
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    fixture->peer_fd = socket(AF_INET, SOCK_STREAM, 0);
    require(listener >= 0 && fixture->peer_fd >= 0, "socket");
    require(bind(listener, (struct sockaddr *)&address, len) == 0 && listen(listener, 1) == 0, "listen");
    require(getsockname(listener, (struct sockaddr *)&address, &len) == 0, "getsockname");
    require(connect(fixture->peer_fd, (struct sockaddr *)&address, len) == 0, "connect");
    fixture->fd = (int)TEMP_FAILURE_RETRY(accept(listener, NULL, NULL));
    require(fixture->fd >= 0, "accept");
    (void)close(listener);
    require(pthread_create(&fixture->peer, NULL, peer, fixture) == 0, "pthread_create");
}

static void send_prepare(struct fixture *fixture)
{
    loopback_connect(fixture, peer_drain);
}

static size_t send_run(struct fixture *fixture)
{
    const ssize_t sent = TEMP_FAILURE_RETRY(send(fixture->fd, fixture->memory, BLOCK_BYTES, 0));
    require(sent > 0, "send");
    return (size_t)sent;
}

static void receive_prepare(struct fixture *fixture)
{
    loopback_connect(fixture, peer_feed);
}

static size_t receive_run(struct fixture *fixture)
{
    const ssize_t received = TEMP_FAILURE_RETRY(recv(fixture->fd, fixture->memory, BLOCK_BYTES, MSG_WAITALL));
    require(received > 0, "recv");
    return (size_t)received;
}

static void file_create(struct fixture *fixture, int flags)
{
    char *path = mem_format("%s/floor-XXXXXX", fixture->folder);
    fixture->fd = mkostemp(path, flags);
    require(fixture->fd >= 0 && unlink(path) == 0 && fallocate(fixture->fd, 0, 0, FILE_BYTES) == 0, path);
    mem_free(path);
}

static void read_prepare(struct fixture *fixture)
{
    file_create(fixture, 0);
    for (size_t offset = 0; offset < FILE_BYTES; offset += WRITE_BYTES) {
        require(write(fixture->fd, fixture->memory, WRITE_BYTES) == (ssize_t)WRITE_BYTES, "write");
    }
}

static size_t read_run(struct fixture *fixture)
{
    require(pread(fixture->fd, fixture->memory, BLOCK_BYTES, (off_t)(fixture->done_bytes % FILE_BYTES)) == (ssize_t)BLOCK_BYTES, "read");
    return BLOCK_BYTES;
}

static void write_prepare(struct fixture *fixture)
{
    file_create(fixture, O_DIRECT);
}

static size_t write_run(struct fixture *fixture)
{
    for (size_t offset = fixture->done_bytes; offset < fixture->done_bytes + SYNC_BYTES; offset += WRITE_BYTES) {
        require(pwrite(fixture->fd, fixture->memory, WRITE_BYTES, (off_t)(offset % FILE_BYTES)) == (ssize_t)WRITE_BYTES, "write");
    }
    require(fdatasync(fixture->fd) == 0, "fdatasync");
    return SYNC_BYTES;
}

/* The public port uses OpenSSL's cipher on every processor. GCM does the same work in both directions. */
static void https_prepare(struct fixture *fixture)
{
    fixture->cipher = EVP_CIPHER_CTX_new();
    require(EVP_EncryptInit_ex(fixture->cipher, EVP_aes_128_gcm(), NULL, zeros, zeros) == 1, "AES");
}

static size_t https_run(struct fixture *fixture)
{
    int len = 0;
    for (uint8_t *record = fixture->memory; record < fixture->memory + BLOCK_BYTES; record += RECORD_BYTES) {
        require(EVP_EncryptInit_ex(fixture->cipher, NULL, NULL, NULL, zeros) == 1, "AES");
        require(EVP_EncryptUpdate(fixture->cipher, record, &len, record, (int)RECORD_BYTES) == 1, "AES");
        require(EVP_EncryptFinal_ex(fixture->cipher, record, &len) == 1, "AES");
    }
    return BLOCK_BYTES;
}

static void cluster_cipher_prepare(struct fixture *fixture)
{
    fixture->aead = aead_new(aead_fastest(), AEAD_SEAL, zeros);
}

static void object_cipher_prepare(struct fixture *fixture)
{
    fixture->aead = aead_new(AEAD_AES_256_GCM, AEAD_SEAL, zeros);
}

static size_t cipher_run(struct fixture *fixture)
{
    uint8_t tag[AEAD_TAG_BYTES];
    aead_begin(fixture->aead, zeros, SLICE_EMPTY);
    aead_update(fixture->aead, slice_of(fixture->memory, BLOCK_BYTES), fixture->memory);
    aead_seal_end(fixture->aead, tag);
    return BLOCK_BYTES;
}

static size_t hash_run(struct fixture *fixture, enum hash_kind kind)
{
    struct hash_stream streams[HASH_LANES_MAX];
    struct hash_input inputs[HASH_LANES_MAX];
    const size_t stream_bytes = BLOCK_BYTES / fixture->stream_count;
    for (size_t i = 0; i < fixture->stream_count; i++) {
        hash_stream_init(&streams[i], kind);
        inputs[i] = (struct hash_input){ &streams[i], slice_of(fixture->memory + i * stream_bytes, stream_bytes) };
    }
    hash_streams_update(inputs, fixture->stream_count);
    return BLOCK_BYTES;
}

static size_t md5_run(struct fixture *fixture)
{
    return hash_run(fixture, HASH_MD5);
}

static size_t sha256_run(struct fixture *fixture)
{
    return hash_run(fixture, HASH_SHA256);
}

static size_t crc_run(struct fixture *fixture)
{
    fixture->memory[0] = (uint8_t)crc32c(fixture->memory, BLOCK_BYTES);
    return BLOCK_BYTES;
}

static size_t encode_run(struct fixture *fixture)
{
    static const struct extent_code code = { MATRIX_CAUCHY, DATA_CELLS, ALL_CELLS - DATA_CELLS, BLOCK_BYTES / DATA_CELLS };
    uint8_t *cells[ALL_CELLS];
    for (size_t i = 0; i < ALL_CELLS; i++) {
        cells[i] = fixture->memory + i * BLOCK_BYTES / DATA_CELLS;
    }
    codec_encode(&code, BLOCK_BYTES / DATA_CELLS, (const uint8_t *const *)cells, cells + DATA_CELLS);
    return BLOCK_BYTES;
}

static const struct step steps[] = {
    { "send", send_prepare, send_run, 1 },
    { "receive", receive_prepare, receive_run, 1 },
    { "cached read", read_prepare, read_run, 1 },
    { "disk write", write_prepare, write_run, 1 },
    { "HTTPS cipher", https_prepare, https_run, 1 },
    { "cluster cipher", cluster_cipher_prepare, cipher_run, 1 },
    { "object cipher", object_cipher_prepare, cipher_run, 1 },
    { "1-stream MD5", NULL, md5_run, 1 },
    { "4-stream MD5", NULL, md5_run, 4 },
    { "8-stream MD5", NULL, md5_run, 8 },
    { "1-stream SHA-256", NULL, sha256_run, 1 },
    { "4-stream SHA-256", NULL, sha256_run, 4 },
    { "8-stream SHA-256", NULL, sha256_run, 8 },
    { "CRC", NULL, crc_run, 1 },
    { "erasure code", NULL, encode_run, 1 },
};

static double clock_seconds(clockid_t clock)
{
    struct timespec now;
    require(clock_gettime(clock, &now) == 0, "clock_gettime");
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void fixture_done(struct fixture *fixture)
{
    if (fixture->fd >= 0) {
        (void)close(fixture->fd); /* which ends the peer's loop */
    }
    if (fixture->peer_fd >= 0) {
        (void)pthread_join(fixture->peer, NULL);
        (void)close(fixture->peer_fd);
    }
    EVP_CIPHER_CTX_free(fixture->cipher);
    aead_free(fixture->aead);
    mem_unmap(fixture->memory, MEMORY_BYTES);
}

static double cpu_seconds_per_gib(const struct step *step, const char *folder)
{
    struct fixture fixture = {
        .folder = folder, .memory = mem_map(MEMORY_BYTES), .stream_count = step->stream_count, .fd = -1, .peer_fd = -1
    };
    memset(fixture.memory, 'x', MEMORY_BYTES);
    if (step->prepare != NULL) {
        step->prepare(&fixture);
    }
    const double deadline = clock_seconds(CLOCK_MONOTONIC) + STEP_MS / 1e3;
    const double cpu_before = clock_seconds(CLOCK_THREAD_CPUTIME_ID);
    do {
        fixture.done_bytes += step->run(&fixture);
    } while (clock_seconds(CLOCK_MONOTONIC) < deadline);
    const double cpu_seconds = clock_seconds(CLOCK_THREAD_CPUTIME_ID) - cpu_before;
    fixture_done(&fixture);
    return cpu_seconds * GIB / (double)fixture.done_bytes;
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        (void)fprintf(stderr, "usage: bench_floor DIR\n");
        return 2;
    }
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        (void)printf("%s\"%s\": %.4f", i == 0 ? "{" : ", ", steps[i].name, cpu_seconds_per_gib(&steps[i], argv[1]));
    }
    (void)printf("}\n");
    return 0;
}
