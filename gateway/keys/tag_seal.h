/*
 * tag_seal - the tags of a sealed version, under a key of the cluster: policies and lifecycle rules go by them without the object's key
 * (docs/formats/encryption.md). Thread: any.
 */
#ifndef GATEWAY_KEYS_TAG_SEAL_H
#define GATEWAY_KEYS_TAG_SEAL_H

#include "common/base/arena.h"
#include "gateway/keys/key_service.h"

/* Pairs become sealed ones, in the arena; none stay none. LIMIT; UNAVAILABLE: the process has no keys. */
MUST_CHECK enum errc tags_close(struct key_service *service, struct env *env, struct arena *arena, struct slice *tags);
/* The other way, of tags as they are stored; those that are not sealed stay. Also CORRUPT. */
MUST_CHECK enum errc tags_open(struct key_service *service, struct arena *arena, struct slice *tags);

#endif
