/*
 * data_store - what the readers and writers of one process share: clients, limits, the memory budget.
 *
 * Filled in by the program that composes the roles; nothing here is global.
 * Thread: fields are fixed before the first stream; the budget is safe from any thread.
 */
#ifndef GATEWAY_DATA_DATA_STORE_H
#define GATEWAY_DATA_DATA_STORE_H

#include "gateway/data/cluster_map.h"
#include "gateway/data/data_budget.h"
#include "gateway/data/metadata_client.h"
#include "gateway/data/session.h"

#define SMALL_READ_BYTES (64u << 10)

struct data_config {
    uint32_t inline_bytes_max;    /* objects up to here ride in the metadata record; at most INLINE_BYTES_MAX */
    uint32_t copies_bytes_max;    /* objects up to here are 1+m whole copies */
    uint32_t put_bytes_max;       /* shards up to here go by one SHARD_PUT; at most SHARD_PUT_BYTES_MAX */
    uint32_t write_window_bytes;  /* buffers of one upload, with parity: one fills, one is hashed, two are written while a disk syncs */
    uint32_t read_window_bytes;   /* read ahead of one download. Both windows grow with distance: transfer_window.h */
    uint64_t write_budget_bytes;  /* buffers of all uploads together */
    uint64_t read_budget_bytes;   /* of all downloads: apart, or copies (which are both) could wait for one another */
    uint32_t call_timeout_ms;     /* that a call to a node may go without progress, and an extent may wait for safe disks */
    uint32_t doubt_call_ms;       /* of one call of a write, before its node is asked whether it is there (cluster_map_disk_waits) */
    uint32_t gone_call_ms;        /* of one call of a write, once its disk is gone (cluster_map_disk_gone) */
    uint32_t hedge_ms_min;        /* parity is asked for no earlier than this after a slow shard */
    bool verify_encode;           /* decode a random k-subset after each encode and compare (erasure/README.md); expand each frame */
};

/* Sensible values for every field (docs/reference/configuration.md). */
struct data_config data_config_default(void);

/* A shard was found lost (NOT_FOUND on a disk in service) or corrupt while reading; called on the reader's executor. */
struct data_repair_hook {
    void (*suspect)(struct data_repair_hook *hook, const struct extent *extent, unsigned shard, enum errc why);
};

struct key_service; /* gateway/keys/key_service.h */
struct tier_io;     /* gateway/data/tier_io.h */

struct data_store {
    struct env *env;
    struct data_config config;
    struct metadata_client *meta;
    struct session *session; /* NULL for a stopped store, which is only read */
    struct cluster_map *map; /* NULL where only shard_call and read_unit_new_at() are used: nobody keeps the disks' health */
    struct data_budget write_budget, read_budget;
    struct data_budget small_read_budget; /* of pieces up to SMALL_READ_BYTES: they do not queue behind large downloads */
    struct data_budget copy_budget;       /* unlimited: extent_guard.h limits the number of copies, and compressed extents have prepaid */
    atomic_uint copy_count;
    struct data_budget whole_budget;   /* the share of write_budget that moves may hold to compress whole extents; counted in both */
    struct executor *compression_pool; /* NULL: each stream compresses on its own executor */
    struct data_repair_hook *repair; /* may be NULL */
    struct key_service *keys;        /* NULL in a process without the cluster's secret */
    struct tier_io *tiers;           /* likewise */
    /* A call to a disk has failed, for the log; on the caller's executor. May be NULL. */
    void (*shard_failed)(void *data, struct disk_id disk, const struct rpc_call *call);
    void *shard_failed_data;
    bool ended;                   /* the nodes' channels are gone: calls end with CANCELED. Set where the store is used last */
    _Atomic uint64_t read_latency_ns; /* moving average of shard reads: the hedge delay grows from it */
    _Atomic uint64_t local_read_latency_ns; /* those from other processes of this machine count here instead */
    _Atomic int32_t hedge_credit;           /* in reads */
    _Atomic uint64_t reads_decoded;   /* stripes that needed parity: metrics */
    _Atomic uint64_t reads_hedged;
    _Atomic uint64_t last_request_ms;  /* in the shards of the latest object that may have several extents */
    _Atomic uint64_t extents_degraded; /* written with a shard missing or in a smaller code */
    _Atomic uint64_t compressed_logical_bytes, compressed_stored_bytes; /* of the compressed extents that were written */
    _Atomic uint64_t frames_expanded;
};

void data_store_init(struct data_store *store, struct env *env, const struct data_config *config,
                     struct metadata_client *meta, struct session *session, struct cluster_map *map);
/* Which bounds a piece of a download that takes so much memory. */
struct data_budget *data_store_read_budget(struct data_store *store, uint64_t bytes);
/* Whether a new object must not be inline, because it would add to a backlog of the packer that has reached its limit. */
bool data_store_bypasses_packer(const struct data_store *store, uint64_t bytes, unsigned class_k);
/* After so long a read of a shard is late: others are asked as well. */
uint64_t data_store_hedge_ns(const struct data_store *store, bool is_local);
void data_store_read_note(struct data_store *store, uint64_t latency_ns, bool is_local); /* of one that succeeded */
/* Whether one more late read may be repeated elsewhere. When many are late, the hardware is busy, and more reads would make that worse. */
bool data_store_hedge_take(struct data_store *store);

#endif
