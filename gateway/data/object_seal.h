/*
 * object_seal - the key of a sealed object, and what follows from it for the object's bytes (docs/formats/encryption.md). Pure.
 *
 * An extent that was written for the object has a data key that is derived; a reference to another object's carries it, wrapped. Both are
 * bound to the place of the bytes in their part or object. An object that began inline is one message, wherever it lies by now.
 */
#ifndef GATEWAY_DATA_OBJECT_SEAL_H
#define GATEWAY_DATA_OBJECT_SEAL_H

#include "common/base/crypto/aead.h"
#include "common/base/env.h"
#include "common/messages/metadata_messages.h"

#define DATA_KEY_BYTES 32

struct object_key {
    uint8_t boxes[32];   /* seals: the envelope's contents, small bytes, wrapped data keys */
    uint8_t extents[32]; /* data keys are derived from it */
};

struct object_seal { /* its owner wipes it */
    struct object_key key;
    bool is_small;   /* the bytes are one message of `size`, with this nonce and tag */
    uint64_t size;
    uint8_t nonce[AEAD_NONCE_BYTES], tag[AEAD_TAG_BYTES];
};

/* Of a new extent whose first byte is `offset` of its part (0: of the object). */
void extent_key_derive(const struct object_key *key, const struct extent_transform *transform, uint16_t part_number, uint64_t offset,
                       uint8_t ret_key[DATA_KEY_BYTES]);
/* Of a reference to a sealed extent. False: its wrapped key is damaged, or none of this object and place. */
MUST_CHECK bool extent_key_find(const struct object_key *key, const struct meta_data_extent *ref, uint8_t ret_key[DATA_KEY_BYTES]);
/* The wrapped key with which the bytes of `ref`, which is `from`'s, stand at `offset` of a part of `to`. False: as above. */
MUST_CHECK bool extent_key_share(struct env *env, const struct object_key *from, const struct meta_data_extent *ref,
                                 const struct object_key *to, uint16_t part_number, uint64_t offset, struct wrapped_key *ret);

/* index: from 0 in its extent. */
void sealed_unit_nonce(const struct extent_transform *transform, uint64_t index, uint8_t ret_nonce[AEAD_NONCE_BYTES]);
/*
 * For who moves sealed bytes without a key: the whole units that hold those of `ref`, as a reference to an extent that is not sealed.
 * *ret_transform is that of a new extent of just these units.
 */
struct meta_data_extent sealed_units_of(const struct meta_data_extent *ref, struct extent_transform *ret_transform);

/* As many bytes to `target`, which may be where they are; sets all of the seal but its key. */
void small_seal_close(struct env *env, struct object_seal *seal, struct slice text, uint8_t *target);
MUST_CHECK bool small_seal_open(const struct object_seal *seal, struct slice sealed, uint8_t *target);

#endif
