/* Goal: MD5 in lanes gives what OpenSSL's gives, whatever the number of streams, the lengths and the pieces. */
#include "common/base/crypto/md5_lanes.h"
#include "common/base/digest.h"
#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define STREAM_BYTES_MAX 5000

struct world {
    uint8_t bytes[MD5_LANES_MAX][STREAM_BYTES_MAX];
    size_t length[MD5_LANES_MAX], fed[MD5_LANES_MAX];
    struct md5_stream streams[MD5_LANES_MAX];
};

static void world_fill(struct world *w, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        w->length[i] = (size_t)random() % (STREAM_BYTES_MAX + 1);
        w->fed[i] = 0;
        for (size_t at = 0; at < w->length[i]; at++) {
            w->bytes[i][at] = (uint8_t)random();
        }
        md5_stream_init(&w->streams[i]);
    }
}

/* A random piece of each stream that has some left; false: there was none. */
static bool world_feed(struct world *w, size_t count)
{
    struct md5_input inputs[MD5_LANES_MAX];
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        size_t left = w->length[i] - w->fed[i];
        if (left > 0) {
            size_t piece = (size_t)random() % 3 == 0 ? left : (size_t)random() % (left + 1);
            inputs[used++] = (struct md5_input){ &w->streams[i], slice_of(w->bytes[i] + w->fed[i], piece) };
            w->fed[i] += piece;
        }
    }
    md5_streams_update(inputs, used);
    return used > 0;
}

static void lanes_agree_with_openssl(void **state)
{
    (void)state;
    struct world *w = mem_zalloc(sizeof(*w));
    for (size_t count = 1; count <= MD5_LANES_MAX; count++) {
        for (unsigned round = 0; round < 60; round++) {
            world_fill(w, count);
            while (world_feed(w, count)) {
            }
            for (size_t i = 0; i < count; i++) {
                uint8_t ours[MD5_BYTES], theirs[MD5_BYTES];
                md5_stream_final(&w->streams[i], ours);
                digest_once(DIGEST_MD5, w->bytes[i], w->length[i], theirs);
                assert_memory_equal(ours, theirs, MD5_BYTES);
            }
        }
    }
    mem_free(w);
}

/* The length is counted in 64 bits: the streams of 512 MiB and more are those that show it. */
static void long_streams_count_their_bits(void **state)
{
    (void)state;
    enum { PIECE_BYTES = 1 << 20, PIECES = 513 };
    uint8_t *piece = mem_zalloc(PIECE_BYTES);
    struct md5_stream streams[2];
    struct digest digest = { 0 };
    uint8_t ours[MD5_BYTES], theirs[MD5_BYTES];
    digest_init(&digest, DIGEST_MD5);
    md5_stream_init(&streams[0]);
    md5_stream_init(&streams[1]);
    for (unsigned i = 0; i < PIECES; i++) {
        struct md5_input inputs[2] = { { &streams[0], slice_of(piece, PIECE_BYTES) }, { &streams[1], slice_of(piece, PIECE_BYTES) } };
        md5_streams_update(inputs, 2);
        digest_update(&digest, piece, PIECE_BYTES);
    }
    digest_final(&digest, theirs);
    digest_done(&digest);
    for (unsigned i = 0; i < 2; i++) {
        md5_stream_final(&streams[i], ours);
        assert_memory_equal(ours, theirs, MD5_BYTES);
    }
    mem_free(piece);
}

int main(void)
{
    srandom(1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lanes_agree_with_openssl),
        cmocka_unit_test(long_streams_count_their_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
