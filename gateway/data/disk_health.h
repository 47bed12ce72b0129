/*
 * disk_health - what calls and nodes tell this process of one disk: does it answer, has it space, is it slow?
 *
 * It changes often and by itself, so it is no part of a map's view (gateway/data/map_view.h): the views that name a disk share its
 * health, and each holds a reference. Times are of env_now_ns().
 * Thread: any. Each field is an atomic, and no question needs two of them from one moment.
 */
#ifndef GATEWAY_DATA_DISK_HEALTH_H
#define GATEWAY_DATA_DISK_HEALTH_H

#include "common/messages/node_messages.h"

#include <stdatomic.h>

#define DISK_HEALTH_LATE_READS_MAX 3 /* in a row they make a disk slow; a single one may have been the machine's */

struct disk_health {
    _Atomic uint32_t references;
    _Atomic uint8_t told;         /* enum disk_state, the last word of its node; 0: none yet */
    _Atomic uint32_t returns;     /* how often it has come back online */
    _Atomic uint32_t late_reads;  /* in a row */
    _Atomic uint32_t sharers;     /* disks that report the same space, itself included; 0: unknown */
    _Atomic uint64_t total_bytes; /* 0: nobody said */
    _Atomic uint64_t free_bytes;
    _Atomic uint64_t failed_until_ns; /* of reads and writes */
    _Atomic uint64_t full_until_ns;
    _Atomic uint64_t silent_until_ns; /* its node does not answer us */
    _Atomic uint64_t avoided_until_ns; /* by writes, because its node calls it slow */
    _Atomic uint64_t slow_try_ns;     /* when a read may find out whether it still is slow */
    _Atomic uint64_t claims[2];       /* disk_health_claim(): for the even and the odd periods, a number and KiB */
};

struct disk_health *disk_health_create(void); /* with one reference */
struct disk_health *disk_health_ref(struct disk_health *health);
void disk_health_unref(struct disk_health *health);

/* What cluster_map_disk_state(), _failed(), _late(), _prompt() and _try() say (cluster_map.h). */
uint8_t disk_health_tell(struct disk_health *health, uint8_t state, uint64_t total_bytes, uint64_t free_bytes); /* returns the old state */
void disk_health_failed(struct disk_health *health, enum errc status, uint64_t now_ns);
void disk_health_late(struct disk_health *health, uint64_t now_ns);
void disk_health_prompt(struct disk_health *health);
bool disk_health_try(struct disk_health *health, uint64_t now_ns);
/* What its node answered when it was asked for its space. */
void disk_health_space(struct disk_health *health, bool full, uint64_t total_bytes, uint64_t free_bytes, uint64_t now_ns);
/* Did its node answer at all? */
void disk_health_silent(struct disk_health *health, bool silent, uint64_t now_ns);
/* A rewrite of this process takes so many bytes. They are remembered until the disk's report of its space must include them. */
void disk_health_claim(struct disk_health *health, uint64_t bytes, uint64_t now_ns);
uint64_t disk_health_claimed_bytes(const struct disk_health *health, uint64_t now_ns);

static inline bool disk_health_is_low(const struct disk_health *health, uint64_t more_bytes)
{
    return disk_space_is_low(atomic_load(&health->total_bytes), atomic_load(&health->free_bytes), more_bytes);
}

/* enum disk_state; ONLINE where nothing was told. */
static inline uint8_t disk_health_state(const struct disk_health *health)
{
    uint8_t told = atomic_load(&health->told);
    return told != 0 ? told : DISK_ONLINE;
}

/* By its state, whatever calls made of it. */
static inline bool disk_health_serves(const struct disk_health *health)
{
    uint8_t state = disk_health_state(health);
    return state == DISK_ONLINE || state == DISK_FULL;
}

static inline bool disk_health_is_silent(const struct disk_health *health, uint64_t now_ns)
{
    return now_ns < atomic_load(&health->silent_until_ns);
}

/* It serves, and neither calls nor questions to its node say otherwise. */
static inline bool disk_health_is_readable(const struct disk_health *health, uint64_t now_ns)
{
    return disk_health_serves(health) && now_ns >= atomic_load(&health->failed_until_ns) && !disk_health_is_silent(health, now_ns);
}

static inline bool disk_health_is_full(const struct disk_health *health, uint64_t now_ns)
{
    return atomic_load(&health->told) == DISK_FULL || now_ns < atomic_load(&health->full_until_ns);
}

static inline bool disk_health_is_slow(const struct disk_health *health)
{
    return atomic_load(&health->late_reads) >= DISK_HEALTH_LATE_READS_MAX;
}

#endif
