#include "common/base/gzip.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <isa-l/igzip_lib.h>

#define PIECE_BYTES (64u << 10)

struct gzip_writer {
    struct isal_zstream stream;
    uint8_t tables[ISAL_DEF_LVL2_DEFAULT];
};

static void member_begin(struct gzip_writer *writer)
{
    isal_deflate_init(&writer->stream);
    writer->stream.gzip_flag = IGZIP_GZIP;
    writer->stream.level = 2;
    writer->stream.level_buf = writer->tables;
    writer->stream.level_buf_size = sizeof(writer->tables);
}

struct gzip_writer *gzip_writer_create(void)
{
    struct gzip_writer *writer = mem_zalloc(sizeof(*writer));
    member_begin(writer);
    return writer;
}

void gzip_writer_destroy(struct gzip_writer *writer)
{
    mem_free(writer);
}

void gzip_writer_add(struct gzip_writer *writer, struct slice bytes, bool is_last, struct enc *out)
{
    static const uint8_t nothing[1];
    struct isal_zstream *stream = &writer->stream;
    ASSERT(bytes.len <= UINT32_MAX);
    stream->next_in = (uint8_t *)(bytes.len > 0 ? bytes.data : nothing); /* only read */
    stream->avail_in = (uint32_t)bytes.len;
    stream->end_of_stream = is_last;
    while (is_last ? stream->internal_state.state != ZSTATE_END : stream->avail_in > 0) {
        stream->next_out = enc_reserve(out, PIECE_BYTES);
        stream->avail_out = PIECE_BYTES;
        int rc = isal_deflate(stream);
        ASSERT(rc == COMP_OK); /* it refuses nothing but wrong settings */
        out->len -= stream->avail_out;
    }
    if (is_last) {
        member_begin(writer);
    }
}

struct unpacking {
    struct inflate_state state;
    uint8_t piece[PIECE_BYTES];
};

/* Moves *packed behind the member. */
static bool member_unpack(struct unpacking *u, struct slice *packed, bool (*take)(void *data, struct slice bytes), void *data)
{
    struct inflate_state *state = &u->state;
    isal_inflate_init(state);
    state->crc_flag = ISAL_GZIP;
    state->next_in = (uint8_t *)packed->data; /* only read */
    state->avail_in = (uint32_t)packed->len;
    do {
        state->next_out = u->piece;
        state->avail_out = PIECE_BYTES;
        if (isal_inflate(state) != ISAL_DECOMP_OK || !take(data, slice_of(u->piece, PIECE_BYTES - state->avail_out))) {
            return false;
        }
    } while (state->block_state != ISAL_BLOCK_FINISH && state->avail_out < PIECE_BYTES);
    *packed = slice_skip(*packed, packed->len - state->avail_in);
    return state->block_state == ISAL_BLOCK_FINISH;
}

bool gzip_unpack(struct slice packed, bool (*take)(void *data, struct slice bytes), void *data)
{
    struct unpacking *u = mem_zalloc(sizeof(*u));
    bool is_whole = packed.len > 0 && packed.len <= UINT32_MAX;
    while (is_whole && packed.len > 0) {
        is_whole = member_unpack(u, &packed, take, data);
    }
    mem_free(u);
    return is_whole;
}
