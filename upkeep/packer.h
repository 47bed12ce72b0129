/*
 * packer - small objects leave the metadata, where their bytes lie once on each mirror, for erasure-coded extents that they share.
 *
 *   a pass:  a page of the pack queue -> laid out as several extents, each a pack_job.h -> the next page ... -> rest
 *
 * The longer the backlog (pack_backlog.h), the sooner a pass begins and the more extents are under way. Below level 11 there is no
 * queue, and a pass reads all inline objects. The packer also runs the unpacker.h.
 *
 * A PUT so costs one round of syncs, and the space of three copies only for a while. An extent that has lost half of its objects is
 * emptied, and what was left in it packed again. What is too little to fill an extent stays where it is.
 *
 *   | step | state left by a crash after it | who repairs it |
 *   | 1 the extent's shards are written, durable | shards that no record names | the orphan sweep, once the session is closed |
 *   | 2 OBJECTS_PACK is committed | done: every version's bytes are in one place, by one command | |
 *   | 3 OBJECTS_UNPACK, of another extent | done likewise; the extent is freed when no read can know it | gc_worker |
 *
 * Thread: its executor (serial).  Memory: a page of 2 MiB, and up to 96 extents of 128 to 512 KiB.
 */
#ifndef UPKEEP_PACKER_H
#define UPKEEP_PACKER_H

#include "gateway/data/data_store.h"

struct packer;

struct packer_config {
    struct data_store *store;
    struct executor *executor;
    bool (*may)(void *data);       /* asked before each extent; false: not this process's to do now. NULL: always */
    void (*on_overflow)(void *may_data, bool overflows); /* when that changes; may be NULL */
    void *may_data;
    uint64_t backlog_bytes_max;    /* 0: PACK_BACKLOG_BYTES_MAX */
    uint32_t rest_ms;              /* between passes while there is little to do; 0: 10 s */
    uint32_t object_bytes_min;     /* 0: PACK_OBJECT_BYTES_MIN. With any other value the queue is not used */
    uint8_t fill_percent;          /* of an extent, or there is none; 0: 75 */
};

struct packer *packer_start(const struct packer_config *config);
void packer_stop(struct packer *packer, void (*done)(void *data), void *data); /* freed before done */
uint64_t packer_packed(const struct packer *packer);   /* objects, since the start. Any thread */
uint64_t packer_unpacked(const struct packer *packer); /* likewise */
uint64_t packer_backlog_bytes(const struct packer *packer); /* any thread */
bool packer_overflows(const struct packer *packer);         /* any thread */

#endif
