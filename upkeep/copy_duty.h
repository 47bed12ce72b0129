/*
 * copy_duty - has the new shards of one extent opened and filled: by a worker under a lease, or by this process.
 *
 *   SEEKING a worker -> OPENING (the targets are lent to it, the sources' nodes let it read) -> WORKING -> done
 *      ^----------------------------- it failed, or its lease lapsed -----------------------------'
 *
 * Each attempt opens the shards anew under a higher fencing number, which shuts out the one before. The last attempt is this
 * process's own, and only its failure is the extent's: a worker may fail for reasons of its own, such as a firewall between nodes.
 * Whatever is open in the end, the owner commits or aborts.
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_COPY_DUTY_H
#define UPKEEP_COPY_DUTY_H

#include "upkeep/repair_crew.h"
#include "upkeep/shard_copy.h"

struct copy_duty;

struct copy_duty_params {
    struct executor *executor;
    struct repair_crew *crew;                                         /* NULL: this process does it */
    const struct rebuild_claim *claim;                                /* with a crew; borrowed */
    struct shard_copy_work work;                                      /* without a lease */
    struct shard_header header;                                       /* of the new shards, but for the index; its key is borrowed */
    void (*done)(void *data, const struct shard_copy_result *result); /* once, later */
    void *data;
};

struct copy_duty *copy_duty_start(struct data_store *store, const struct copy_duty_params *params);
/* At any time, also inside done, which does not run afterwards; calls under way end by themselves. */
void copy_duty_free(struct copy_duty *duty);

#endif
