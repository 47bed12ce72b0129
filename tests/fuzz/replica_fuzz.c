/*
 * Fuzz target: what another Cairn sends with a replica: its manifest, and the header, label and key wrap of an encrypted one.
 * Whatever is accepted encodes to bytes that are accepted again and mean the same.
 */
#include "common/messages/metadata_envelope.h"
#include "gateway/handlers/replica_parcel.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/request/object/replica_manifest.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Decodes, and encodes the result. False: the bytes are refused. */
typedef bool recode_fn(struct slice bytes, struct enc *out);

static void round_trip_check(recode_fn *recode, struct slice bytes)
{
    struct enc first = ENC_INIT, second = ENC_INIT;
    if (recode(bytes, &first) && (!recode(enc_slice(&first), &second) || !slice_equal(enc_slice(&first), enc_slice(&second)))) {
        abort();
    }
    enc_free(&first);
    enc_free(&second);
}

static bool manifest_recode(struct slice bytes, struct enc *out)
{
    struct replica_manifest manifest;
    if (!replica_manifest_decode(bytes, &manifest)) {
        return false;
    }
    if (!manifest.is_mirror && (manifest.owner.len > 0 || manifest.attributes.acl.len > 0)) {
        abort(); /* only a site's mirror may set these */
    }
    replica_manifest_encode(out, &manifest);
    return true;
}

static bool label_recode(struct slice bytes, struct enc *out)
{
    static struct parcel_piece pieces[EXTENT_REFS_MAX];
    struct parcel_label label;
    struct key_wrap wrap;
    if (!parcel_label_decode(bytes, pieces, &label)) {
        return false;
    }
    if (parcel_logical_bytes(&label) > parcel_stored_bytes(&label)) {
        abort();
    }
    if (key_wrap_find(label.envelope, &wrap) && wrap.bytes.len > META_WRAP_BYTES_MAX) {
        abort();
    }
    round_trip_check(manifest_recode, label.manifest);
    parcel_label_encode(out, &label);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice input = slice_of(data, size);
    round_trip_check(manifest_recode, input);
    round_trip_check(label_recode, input);
    if (parcel_header_read(input) > PARCEL_LABEL_BYTES_MAX) {
        abort();
    }
    return 0;
}
