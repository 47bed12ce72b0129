/*
 * tier_io - asynchronous calls about the bundles of tiers, and what this process has seen of each tier.
 *
 * features/tiering/remote_tiers.h implements it over S3, and tests/lib/tier_mock.h in memory.
 * Thread: any. No function blocks.
 */
#ifndef GATEWAY_DATA_TIER_IO_H
#define GATEWAY_DATA_TIER_IO_H

#include "common/base/codec.h"
#include "common/base/id.h"
#include "gateway/data/data_budget.h"

#include <stdatomic.h>

#define TIER_READ_BUDGET_BYTES (64u << 20) /* for each tier that clients read; background work gets half as much again */
#define TIER_LIST_ROWS_MAX     1000

enum tier_verb {
    TIER_PUT,     /* stores `bytes` */
    TIER_COMPARE, /* reads the whole bundle, in constant memory. CORRUPT: it differs from `bytes` */
    TIER_GET,     /* fills `target` with `length` bytes from `offset`. CORRUPT: the bundle ends before */
    TIER_STAT,    /* sets `size` */
    TIER_DELETE,  /* OK also if the bundle is not there */
    TIER_LIST,    /* fills `page` with this cluster's bundles after `bundle` (zero: from the first), in the order of their ids */
};

struct tier_listed {
    struct extent_id bundle;
    uint64_t size;
};

struct tier_page {
    struct tier_listed rows[TIER_LIST_ROWS_MAX];
    uint32_t count; /* 0: the listing has ended */
};

/* The caller's memory. It, and all that it points to, must stay until `done` runs. */
struct tier_call {
    enum tier_verb verb;
    uint64_t tier;
    struct extent_id bundle;
    struct slice bytes;
    uint64_t offset, length;
    uint8_t *target;
    struct tier_page *page;
    bool is_for_client; /* a client waits. Other calls keep to the remote's `bandwidth` and `parallel`, and have their own queue */
    uint64_t account_tag;   /* tells that client's account from others, so that accounts take turns */
    unsigned process_count; /* that share the bandwidth for this work; 0 counts as 1 */
    struct executor *executor;
    void (*done)(struct tier_call *call); /* exactly once, on the executor, never inside tier_io_start() */
    void *data;

    /*
     * NOT_FOUND: the remote has said that the bundle does not exist. CORRUPT: see the verbs. CANCELED. UNAVAILABLE: anything else, such
     * as a remote that is down, full or refuses. A PUT or DELETE that has failed in any way may still take effect.
     */
    enum errc status;
    struct error error; /* for operators; it may name the remote */
    bool is_refused;    /* with UNAVAILABLE: the remote answered a read with an error that may concern only this bundle */
    bool is_forbidden;  /* and that error is about permissions */
    uint64_t size;

    atomic_bool is_canceled;
    struct task task;
};

struct tier_counters {
    _Atomic uint64_t requests, failures, read_bytes, written_bytes;
    _Atomic uint64_t damaged_reads; /* of objects, which found a bundle missing, short or with a wrong checksum */
};

/* The first member of an implementation. */
struct tier_io {
    struct env *env;
    void (*start)(struct tier_io *io, struct tier_call *call); /* leads to tier_io_finish() */
    /* A read of an object has failed. May be NULL. */
    void (*read_failed)(struct tier_io *io, const struct tier_call *call);
    uint64_t read_budget_bytes;
    bool needs_permits; /* otherwise tier_io_may_delete() is always true */
    struct tier_counters counters;
    struct spin_lock lock; /* of the list */
    struct list states;
};

void tier_io_start(struct tier_io *io, struct tier_call *call);
/* `done` still runs, soon, and perhaps with another status than CANCELED. */
void tier_io_cancel(struct tier_call *call);
/* Whether the tier's latest call with this verb was UNAVAILABLE, and ended within the last `within_ms`. */
bool tier_io_is_failing(struct tier_io *io, uint64_t tier, enum tier_verb verb, uint64_t within_ms);
/* Bounds the buffers of reads. Each tier has its own, so that one that hangs holds up nothing else. It lasts as long as `io`. */
struct data_budget *tier_io_read_budget(struct tier_io *io, uint64_t tier, bool is_for_client);
/* The collector may delete the tier's bundles until this time (features/tiering/README.md, "Ownership"). */
void tier_io_permit_deletions(struct tier_io *io, uint64_t tier, uint64_t until_ns);
bool tier_io_may_delete(struct tier_io *io, uint64_t tier);

/* For implementations. */
void tier_io_init(struct tier_io *io, struct env *env, void (*start)(struct tier_io *io, struct tier_call *call));
void tier_io_finish(struct tier_io *io, struct tier_call *call, enum errc status);
void tier_io_done(struct tier_io *io);

#endif
