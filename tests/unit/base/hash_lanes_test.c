/* Goal: every kernel that this processor can run agrees with OpenSSL, whatever the number of streams, their lengths and their pieces. */
#include "common/base/crypto/hash_kernel.h"
#include "common/base/digest.h"
#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define STREAM_BYTES_MAX 5000

struct world {
    enum hash_kind kind;
    const struct hash_kernel *kernel; /* NULL: the fastest */
    uint8_t bytes[HASH_LANES_MAX][STREAM_BYTES_MAX];
    size_t length[HASH_LANES_MAX], fed[HASH_LANES_MAX];
    struct hash_stream streams[HASH_LANES_MAX];
};

static void world_fill(struct world *w, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        w->length[i] = (size_t)random() % (STREAM_BYTES_MAX + 1);
        w->fed[i] = 0;
        for (size_t at = 0; at < w->length[i]; at++) {
            w->bytes[i][at] = (uint8_t)random();
        }
        hash_stream_init(&w->streams[i], w->kind);
    }
}

/* A random piece of each stream that has some left; false: there was none. */
static bool world_feed(struct world *w, size_t count)
{
    struct hash_input inputs[HASH_LANES_MAX];
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        size_t left = w->length[i] - w->fed[i];
        if (left > 0) {
            size_t piece = (size_t)random() % 3 == 0 ? left : (size_t)random() % (left + 1);
            inputs[used++] = (struct hash_input){ &w->streams[i], slice_of(w->bytes[i] + w->fed[i], piece) };
            w->fed[i] += piece;
        }
    }
    hash_streams_update_with(w->kernel, inputs, used);
    return used > 0;
}

static void world_compare(struct world *w, size_t count)
{
    const enum digest_kind kind = w->kind == HASH_MD5 ? DIGEST_MD5 : DIGEST_SHA256;
    for (size_t i = 0; i < count; i++) {
        uint8_t ours[SHA256_BYTES], theirs[SHA256_BYTES];
        hash_stream_final(&w->streams[i], ours);
        digest_once(kind, w->bytes[i], w->length[i], theirs);
        assert_memory_equal(ours, theirs, digest_bytes(kind));
    }
}

static void kernel_check(enum hash_kind kind, const struct hash_kernel *kernel)
{
    struct world *w = mem_zalloc(sizeof(*w));
    w->kind = kind;
    w->kernel = kernel;
    for (size_t count = 1; count <= HASH_LANES_MAX; count++) {
        for (unsigned round = 0; round < 8; round++) {
            world_fill(w, count);
            while (world_feed(w, count)) {
            }
            world_compare(w, count);
        }
    }
    mem_free(w);
}

static void kernels_check(enum hash_kind kind, const struct hash_kernel *kernels)
{
    for (const struct hash_kernel *kernel = kernels; kernel->run != NULL; kernel++) {
        if (hash_instructions_supported(kernel->instructions)) {
            kernel_check(kind, kernel);
        } else {
            print_message("This processor cannot run kernel %td.\n", kernel - kernels);
        }
    }
    kernel_check(kind, NULL);
}

static void md5_kernels_agree_with_openssl(void **state)
{
    (void)state;
    kernels_check(HASH_MD5, md5_kernels);
}

static void sha256_kernels_agree_with_openssl(void **state)
{
    (void)state;
    kernels_check(HASH_SHA256, sha256_kernels);
}

/* The length is counted in 64 bits: the streams of 512 MiB and more are those that show it. */
static void long_streams_count_their_bits(void **state)
{
    (void)state;
    enum { PIECE_BYTES = 1 << 20, PIECES = 513 };
    uint8_t *piece = mem_zalloc(PIECE_BYTES);
    struct hash_stream streams[2];
    struct digest digest = { 0 };
    uint8_t ours[MD5_BYTES], theirs[MD5_BYTES];
    digest_init(&digest, DIGEST_MD5);
    hash_stream_init(&streams[0], HASH_MD5);
    hash_stream_init(&streams[1], HASH_MD5);
    for (unsigned i = 0; i < PIECES; i++) {
        struct hash_input inputs[2] = { { &streams[0], slice_of(piece, PIECE_BYTES) }, { &streams[1], slice_of(piece, PIECE_BYTES) } };
        hash_streams_update(inputs, 2);
        digest_update(&digest, piece, PIECE_BYTES);
    }
    digest_final(&digest, theirs);
    digest_done(&digest);
    for (unsigned i = 0; i < 2; i++) {
        hash_stream_final(&streams[i], ours);
        assert_memory_equal(ours, theirs, MD5_BYTES);
    }
    mem_free(piece);
}

int main(void)
{
    srandom(1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(md5_kernels_agree_with_openssl),
        cmocka_unit_test(sha256_kernels_agree_with_openssl),
        cmocka_unit_test(long_streams_count_their_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
