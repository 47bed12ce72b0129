/*
 * unpacker - moves the remaining objects of half-deleted packed extents back inline, so that the extents can be freed.
 *
 *   a pass:  a page of SPARSE -> for several extents at once: READING -> OBJECTS_UNPACK -> the next page ... -> rest
 *
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_UNPACKER_H
#define UPKEEP_UNPACKER_H

#include "gateway/data/data_store.h"

struct unpacker;

struct unpacker_config {
    struct data_store *store;
    struct executor *executor;
    uint32_t rest_ms;
    bool (*may)(void *data); /* asked before each extent; false ends the pass */
    void (*on_unpacked)(void *data, uint64_t object_count);
    void (*on_pass_end)(void *data);
    void (*on_stopped)(void *data); /* the unpacker has been freed */
    void *data;
};

struct unpacker *unpacker_start(const struct unpacker_config *config);
void unpacker_stop(struct unpacker *unpacker); /* on_stopped follows later */

#endif
