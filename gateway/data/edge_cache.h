/*
 * edge_cache - verified bytes of objects on a gateway's own disk, so that it need not fetch them again (docs/reference/serve.md).
 *
 * A key names bytes that never change, so nothing is ever invalidated: the metadata say which keys an object has now. The newest records
 * overwrite the oldest; one that is read shortly before its turn is written anew. Whatever goes wrong with the disk is a miss.
 * Thread: any; no call but open, stop and destroy waits for the disk, which threads of its own read and write.
 * Memory: an index of a thousandth of the size, and the buffers of batches, up to EDGE_QUEUE_BYTES_MAX each way.
 */
#ifndef GATEWAY_DATA_EDGE_CACHE_H
#define GATEWAY_DATA_EDGE_CACHE_H

#include "common/base/buffer.h"
#include "gateway/data/edge_file.h"

#define EDGE_QUEUE_BYTES_MAX (64u << 20)

struct edge_cache;
struct edge_batch;

struct edge_cache_config {
    struct env *env;
    const char *folder;
    struct cluster_id cluster;
    uint64_t bytes;
    /* A write has failed and the one before has not; on the writing thread. May be NULL. */
    void (*writes_fail)(const struct error *why);
};

struct edge_cache_stats {
    uint64_t hit_bytes, miss_bytes;
    uint64_t written_bytes, skipped_bytes; /* skipped: the disk did not keep up */
    uint64_t read_errors, write_errors, late_reads;
    uint64_t used_bytes, size_bytes;       /* of the ring */
    uint64_t queued_bytes;                 /* wait to be written */
    bool is_loading;                       /* what an earlier run has left is not all known yet */
};

/* Errors of edge_file_open(). Gives. */
MUST_CHECK enum errc edge_cache_open(const struct edge_cache_config *config, struct edge_cache **ret_cache, struct error *e);
/* When nobody reads or writes any more: works off what waits, and ends the threads. Ends of reads are posted to their executors, which
 * must run them before edge_cache_destroy(). */
void edge_cache_stop(struct edge_cache *cache);
void edge_cache_destroy(struct edge_cache *cache);
void edge_cache_stats(struct edge_cache *cache, struct edge_cache_stats *ret_stats);

/* Pieces that are read or written together. Gives: to edge_batch_read() or edge_batch_write(). */
struct edge_batch *edge_batch_new(struct edge_cache *cache, unsigned count_max);
/* bytes: key->length of them in the buffer, of which a reference is taken. */
void edge_batch_add(struct edge_batch *batch, const struct edge_key *key, struct buffer *buffer, uint8_t *bytes);
/* Keeps those that are not there yet, later and if there is room in the queue. */
void edge_batch_write(struct edge_batch *batch);
/* Fills all pieces. False: a miss, and the batch is gone. Else `done` runs once, later, on the executor (serial), and it is gone then;
 * after a miss the pieces hold anything. */
bool edge_batch_read(struct edge_batch *batch, struct executor *executor, void (*done)(void *data, bool is_hit), void *data);
/* On that executor, before `done`, which will not run; the pieces may still be written to. is_late: the disk takes too long, and is not
 * read again until it has answered. */
void edge_batch_abandon(struct edge_batch *batch, bool is_late);

#endif
