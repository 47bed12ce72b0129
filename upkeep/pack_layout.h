/*
 * pack_layout - how small objects of one bucket lie in an extent that they share.
 *
 *   | cell: whole objects, one behind the other | cell | ... | zeros | entries | u32 bytes of the entries |
 *
 * An object lies within one cell, so that a GET reads one disk. An entry is `uint` offset, `uint` length, `uint` sequence and `bytes` of
 * the command that would make the object again, without its data: whose bytes these are is known without the metadata.
 * Thread: any.  Memory: the caller's struct; pack_done() ends it.
 */
#ifndef UPKEEP_PACK_LAYOUT_H
#define UPKEEP_PACK_LAYOUT_H

#include "common/base/arena.h"
#include "common/messages/metadata_messages.h"

struct pack {
    uint32_t bytes, cell_bytes;
    uint8_t *data;                  /* `bytes` of them */
    uint32_t used;
    struct enc entries;
    uint32_t count;
    bool full;                      /* an object did not fit */
    struct meta_packed objects[PACKED_OBJECTS_MAX]; /* keys borrowed from what was added */
    uint8_t nonces[PACKED_OBJECTS_MAX][8];          /* what their `bytes` point to */
};

/* Of the extent of a class with so many data cells. */
uint32_t pack_bytes(unsigned k);
void pack_begin(struct pack *pack, unsigned k);
/* An OBJECT_PUT with inline bytes, which are copied, and a key, which is borrowed. False, and nothing added: there is no room. */
bool pack_add(struct pack *pack, uint64_t seq, const struct meta_command *command);
/* The extent's bytes, until the next begin or done. */
struct slice pack_finish(struct pack *pack);
void pack_done(struct pack *pack);

/* What lies in a whole extent, as a command that takes it out again (but for the extent's id): the array in the arena, keys and
 * bytes borrowed from `bytes`. ret_records: NULL, or room for PACKED_OBJECTS_MAX, to be filled with what would make each of them
 * again, without its data. CORRUPT, LIMIT. */
MUST_CHECK enum errc pack_read(struct slice bytes, struct arena *arena, struct meta_objects_pack *ret, struct meta_command *ret_records);

#endif
