/*
 * envelope - a version's record, sealed and opened with its key: headers, user metadata, checksum and inline bytes
 * (docs/formats/encryption.md). Pure; what is made stands in the arena. LIMIT: that is full.
 */
#ifndef GATEWAY_KEYS_ENVELOPE_H
#define GATEWAY_KEYS_ENVELOPE_H

#include "gateway/data/object_seal.h"

/* The body's headers, user metadata and the value of its checksum go into an envelope, which takes the place of its user metadata. */
MUST_CHECK enum errc envelope_close(struct env *env, const struct object_key *key, struct slice wrap, struct arena *arena,
                                    struct meta_body *body);
/* After that, once the body has its data: seals them if they are inline. */
MUST_CHECK enum errc envelope_close_inline(struct env *env, const struct object_key *key, struct arena *arena, struct meta_body *body);

/*
 * Makes an answer with want_body what it would be of a version that is not sealed, but for its extents: these are read
 * with *seal, whose key is given and whose rest is set here. Inline bytes are all of the object's. CORRUPT: something does not open.
 */
MUST_CHECK enum errc envelope_open(struct object_seal *seal, struct arena *arena, struct meta_object_reply *reply);

#endif
