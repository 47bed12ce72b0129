/*
 * replica_parcel - a sealed version, or a part of one, as it goes from one Cairn to another without being opened
 * (docs/formats/replication.md). Pure.
 *
 *   label | the stored bytes of each piece | their CRC32C
 */
#ifndef GATEWAY_HANDLERS_REPLICA_PARCEL_H
#define GATEWAY_HANDLERS_REPLICA_PARCEL_H

#include "common/base/crypto/sealed_box.h"
#include "common/base/digest.h"
#include "common/messages/metadata_messages.h"

#define PARCEL_LABEL_BYTES_MAX (256u << 10)
#define PARCEL_CONTENTS_BYTES_MAX (32u << 10) /* of an envelope: what a request's head can bring, and more */
#define PARCEL_SUM_BYTES 4
#define PARCEL_HEADER_BYTES (2 * (sizeof(uint32_t) + SHA256_BYTES) + 1)

/* One reference, with the whole units that hold its bytes; or, without a transform, all of a small object. */
struct parcel_piece {
    struct extent_transform transform;
    uint64_t stored_bytes;
    uint64_t offset, length; /* logical, in these units */
    struct wrapped_key key;
};

struct parcel_label {
    struct slice envelope;  /* not of a part. With a manifest its contents are empty */
    struct slice keys;      /* of a mirror, where the wrap needs the first site's cluster key: a box under parcel_keys_key() */
    struct slice manifest;  /* of ReplicateAttributes */
    struct slice etag_md5;  /* of a part */
    struct meta_checksum checksum;
    uint32_t count;
    struct parcel_piece *pieces;
};

void parcel_label_encode(struct enc *out, const struct parcel_label *in);
/* Borrows the bytes; the pieces stand in `room`. False: they are none, or say what no version can have. */
MUST_CHECK bool parcel_label_decode(struct slice bytes, struct parcel_piece room[EXTENT_REFS_MAX], struct parcel_label *ret);
uint64_t parcel_stored_bytes(const struct parcel_label *label);
uint64_t parcel_logical_bytes(const struct parcel_label *label);

/* S3_SEALED_HEADER, by which the request's signature holds for the label. */
void parcel_header_write(struct slice label, char ret_text[PARCEL_HEADER_BYTES]);
/* The length of the label that it tells of; 0: it is no such header. */
size_t parcel_header_read(struct slice text);

/* root_secret: the stand-by's. */
void parcel_keys_key(struct slice root_secret, uint8_t ret_key[SEALED_BOX_KEY_BYTES]);

#endif
