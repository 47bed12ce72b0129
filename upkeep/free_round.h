/*
 * free_round - frees shards of many extents with one call to each disk, and tells afterwards of which all are gone.
 *
 *   free_round_begin -> free_round_add ... -> free_round_run -> done: free_round_freed of each item -> free_round_end
 *
 * Thread: its executor (serial). Memory: the owner's; no call is under way after done.
 */
#ifndef UPKEEP_FREE_ROUND_H
#define UPKEEP_FREE_ROUND_H

#include "common/base/id_table.h"
#include "gateway/data/data_store.h"

struct free_round {
    struct data_store *store;
    struct executor *executor;
    struct id_table disks;
    unsigned pending;
    void (*done)(void *data);
    void *data;
};

struct free_item {
    uint16_t disks[CODE_SHARDS_MAX]; /* of the round, that must have answered OK */
    uint8_t disk_count;
    bool unknown;           /* its group is not known here: a newer map is asked for */
};

void free_round_begin(struct free_round *round, struct data_store *store, struct executor *executor);
/* Adds the shards of these bits. A round takes at most NODE_FREE_MAX extents. */
void free_round_add(struct free_round *round, const struct extent *extent, uint32_t shards, struct free_item *ret_item);
/* done on the executor, inside this call where there is nobody to call. */
void free_round_run(struct free_round *round, void (*done)(void *data), void *data);
bool free_round_freed(const struct free_round *round, const struct free_item *item);
void free_round_end(struct free_round *round);

#endif
