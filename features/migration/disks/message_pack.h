/*
 * message_pack - reads MessagePack value by value, with libmpack. Any bytes are safe. Pure; results borrow the input.
 *
 * After the first value that is malformed or of another type, `failed` is set and every read yields zero.
 */
#ifndef FEATURES_MIGRATION_DISKS_MESSAGE_PACK_H
#define FEATURES_MIGRATION_DISKS_MESSAGE_PACK_H

#include "common/base/codec.h"

int64_t message_pack_integer(struct dec *input);
/* Nil counts as empty in all of these, as Go writes it for empty values. */
struct slice message_pack_bytes(struct dec *input);  /* a string or binary */
uint32_t message_pack_bytes_head(struct dec *input); /* only its length, so that the bytes need not be in memory */
uint32_t message_pack_array(struct dec *input);      /* the number of items, which follow */
uint32_t message_pack_map(struct dec *input);        /* the number of pairs */
uint32_t message_pack_map_head(struct dec *input);   /* the same, although they need not be in memory */
/* Any one value with all that it contains, still encoded. */
struct slice message_pack_value(struct dec *input);
/* The encoded value of a map's member; empty if it has none. A malformed map sets `failed`. */
struct dec message_pack_member(struct dec *map, const char *name);

#endif
