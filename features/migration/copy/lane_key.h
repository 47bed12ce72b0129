/*
 * lane_key - makes or unwraps an object's key for a lane, which blocks for it.
 */
#ifndef FEATURES_MIGRATION_COPY_LANE_KEY_H
#define FEATURES_MIGRATION_COPY_LANE_KEY_H

#include "features/migration/copy/copy_lane.h"
#include "gateway/keys/key_task.h"

struct lane_key { /* zeroed at first */
    bool is_used; /* the object is encrypted */
    struct key_task task;

    struct key_choice choice;
    struct key_wrap wrap;
    struct task begin;
    struct waiter waiter;
};

/* As the source encrypts the object, or otherwise as the bucket or the server asks. */
MUST_CHECK enum errc lane_key_make(struct copy_lane *lane, struct lane_key *key, struct slice name, const struct source_object *object);
/* Of a stored version or upload, whose user_metadata is borrowed. */
MUST_CHECK enum errc lane_key_open(struct copy_lane *lane, struct lane_key *key, struct slice user_metadata);
/* Encrypts the record and the tags, if the key is used. */
MUST_CHECK enum errc lane_key_seal(struct copy_lane *lane, const struct lane_key *key, struct arena *arena, struct meta_body *body,
                                   struct meta_attributes *attributes);
void lane_key_end(struct lane_key *key);

static inline const struct object_key *lane_key_secret(const struct lane_key *key)
{
    return key->is_used ? &key->task.seal.key : NULL;
}

#endif
