#include "common/messages/metadata_envelope.h"

static const uint8_t mark[] = { 0x80, 0 };

bool meta_envelope_split(struct slice user_metadata, struct meta_envelope *ret)
{
    *ret = (struct meta_envelope){ SLICE_EMPTY, SLICE_EMPTY };
    if (!meta_is_envelope(user_metadata)) {
        return false;
    }
    struct dec dec = dec_of(slice_skip(user_metadata, sizeof(mark)));
    ret->wrap = dec_bytes(&dec);
    ret->contents = dec_raw(&dec, dec_left(&dec));
    return dec_done(&dec);
}

void meta_envelope_append(struct enc *out, const struct meta_envelope *in)
{
    enc_raw(out, mark, sizeof(mark));
    enc_bytes(out, in->wrap);
    enc_raw(out, in->contents.data, in->contents.len);
}
