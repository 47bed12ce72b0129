/*
 * metadata_envelope - what the metadata service knows of sealed versions (docs/formats/encryption.md). From level 10 on.
 *
 * A sealed version or upload has an envelope in the place of its user metadata:
 *
 *   80 00 | bytes wrap | contents
 *
 * No pairs begin so. The wrap holds the object's key and may be replaced; both parts are the gateway's business (gateway/keys/envelope.h).
 */
#ifndef COMMON_MESSAGES_METADATA_ENVELOPE_H
#define COMMON_MESSAGES_METADATA_ENVELOPE_H

#include "common/base/codec.h"

#define META_SEAL_LEVEL 10u
#define META_WRAP_BYTES_MAX (16u << 10)

struct meta_envelope {
    struct slice wrap, contents;
};

static inline bool meta_is_envelope(struct slice user_metadata)
{
    return user_metadata.len >= 2 && user_metadata.data[0] == 0x80 && user_metadata.data[1] == 0;
}
/* Borrows the input. False: it is none. */
bool meta_envelope_split(struct slice user_metadata, struct meta_envelope *ret);
void meta_envelope_append(struct enc *out, const struct meta_envelope *in);

/*
 * A version's key is wrapped otherwise; nothing else of it changes. NO_VERSION; STALE: its wrap is not `before`, or it has none. LOCKED:
 * unless `keeps_key`, a lock protects it, which a key that can be destroyed would undo.
 */
struct meta_version_rewrap {
    uint64_t bucket_id;
    struct slice key;
    uint64_t seq, nonce;
    bool keeps_key; /* mode and key stay what they were: a rotation */
    struct slice before, after;
};

#endif
