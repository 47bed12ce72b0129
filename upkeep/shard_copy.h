/*
 * shard_copy - fills the open new shards of one extent from those that it has: the part of a repair or a move that carries bytes.
 *
 *   READING some stripes (verified, decoded where need be) -> WRITING the new cells -> RESTING -> again, to the end
 *
 * It asks neither metadata nor map, and opens, commits and frees nothing: any process that reaches the nodes can do it, and one that
 * is stopped anywhere leaves nothing but cells in an open shard.
 * While its reads take long it rests in between, since foreground work waits for the same disks; but not where the next loss would
 * be one too many.
 * Thread: its executor (serial). Memory: a few MiB at a time, outside the streams' budgets.
 */
#ifndef UPKEEP_SHARD_COPY_H
#define UPKEEP_SHARD_COPY_H

#include "common/messages/repair_messages.h"
#include "gateway/data/data_store.h"

struct shard_copy;

struct shard_copy_work {
    struct extent before, after;
    uint32_t targets;                                  /* shards of `after` */
    bool recode;                                       /* all of them, in another code */
    bool no_clients;                                   /* nobody is known to wait for the disks: calls may take longer */
    struct cluster_map_shard sources[CODE_SHARDS_MAX]; /* of `before`; those that are not `readable` are asked last */
    struct cluster_map_shard places[CODE_SHARDS_MAX];  /* of `after` */
    struct repair_lease lease;                         /* that the targets are lent under; zero: they are plainly open */
    uint64_t bytes_per_second;                         /* of what is read; 0: as fast as it goes */
};

struct shard_copy_result {
    enum errc status; /* OK; UNAVAILABLE, CORRUPT too few good shards; INTERNAL miscomputed; NO_SPACE, UNAVAILABLE of a target */
    const char *why;  /* of another status than OK; static */
    bool slow;        /* most of its reads or writes took so long that foreground work would notice */
    uint64_t bytes_read, bytes_written;
};

/* done: once, later. Gives. */
struct shard_copy *shard_copy_start(struct data_store *store, struct executor *executor, const struct shard_copy_work *work,
                                    void (*done)(void *data, const struct shard_copy_result *result), void *data);
/* At any time, also inside done, which does not run afterwards; calls under way end by themselves. */
void shard_copy_free(struct shard_copy *copy);

#endif
