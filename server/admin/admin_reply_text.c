#include "server/admin/admin_reply_text.h"

#include "common/base/cluster_size.h"
#include "common/base/gzip.h"
#include "common/messages/cluster_messages.h"

#define UNPACKED_BYTES_MAX (64u << 20)
#define GZIP_MAGIC         "\x1f\x8b" /* JSON never begins like this */

bool admin_reply_text_encode(struct enc *out, unsigned status, struct slice text, unsigned peer_level)
{
    if (text.len <= ADMIN_FORWARD_TEXT_BYTES_MAX) {
        admin_reply_encode(out, &(struct admin_reply){ status, text });
        return true;
    }
    if (peer_level < LEVEL_LARGE || text.len > UNPACKED_BYTES_MAX) {
        return false;
    }
    struct enc packed = ENC_INIT;
    struct gzip_writer *writer = gzip_writer_create();
    gzip_writer_add(writer, text, true, &packed);
    gzip_writer_destroy(writer);
    const bool fits = packed.len <= ADMIN_FORWARD_PACKED_BYTES_MAX;
    if (fits) {
        admin_reply_encode(out, &(struct admin_reply){ status, enc_slice(&packed) });
    }
    enc_free(&packed);
    return fits;
}

static bool piece_take(void *data, struct slice bytes)
{
    struct enc *out = data;
    enc_raw(out, bytes.data, bytes.len);
    return out->len <= UNPACKED_BYTES_MAX;
}

bool admin_reply_text_unpack(struct slice text, struct enc *out)
{
    return slice_starts(text, slice_str(GZIP_MAGIC)) ? gzip_unpack(text, piece_take, out) : piece_take(out, text);
}
