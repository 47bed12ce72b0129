#include "features/replication/bucket/parcel_call.h"

#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_operations.h"

struct parcel {
    struct source_stream *stream;
    struct slice held; /* of the label, and in the end of the sum */
    uint32_t crc;
    uint8_t sum[PARCEL_SUM_BYTES];
};

static size_t parcel_read(void *data, uint8_t *bytes, size_t most)
{
    struct parcel *parcel = data;
    if (parcel->held.len == 0 && parcel->stream->at < parcel->stream->end) {
        const size_t len = source_stream_read(parcel->stream, bytes, most);
        parcel->crc = crc32c_update(parcel->crc, bytes, len);
        return len;
    }
    if (parcel->held.len == 0) {
        store_le32(parcel->sum, parcel->crc);
        parcel->held = slice_of(parcel->sum, sizeof(parcel->sum));
    }
    const size_t len = most < parcel->held.len ? most : parcel->held.len;
    memcpy(bytes, parcel->held.data, len);
    parcel->held = slice_skip(parcel->held, len);
    return len;
}

enum reason parcel_call_run(struct s3_call *call, struct parcel_label label, struct source_stream *stream)
{
    char header[PARCEL_HEADER_BYTES];
    struct enc bytes = ENC_INIT;
    label.pieces = mem_alloc(EXTENT_REFS_MAX * sizeof(*label.pieces));
    label.count = source_stream_begin_stored(stream, label.pieces);
    enum reason reason = REASON_SOURCE;
    if (stream->reason == REASON_NONE && !stream->is_gone) {
        parcel_label_encode(&bytes, &label);
        parcel_header_write(enc_slice(&bytes), header);
        struct parcel parcel = { .stream = stream, .held = enc_slice(&bytes) };
        s3_call_header(call, S3_SEALED_HEADER, slice_str(header));
        call->read = parcel_read;
        call->data = &parcel;
        call->length = bytes.len + parcel_stored_bytes(&label) + PARCEL_SUM_BYTES;
        reason = lane_call(stream->lane, call);
    }
    mem_free(label.pieces);
    enc_free(&bytes);
    return reason;
}
