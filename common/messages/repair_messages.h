/*
 * repair_messages - how the voter that leads has the bytes of a repair or a move carried by another process (method in [ ]).
 *
 * All of level 5. The order in which they are said: upkeep/README.md. All slices of a decoded message borrow the encoded bytes.
 */
#ifndef COMMON_MESSAGES_REPAIR_MESSAGES_H
#define COMMON_MESSAGES_REPAIR_MESSAGES_H

#include "common/base/error.h"
#include "common/base/extent.h"

#define REPAIR_LEVEL        5
#define REPAIR_PERMITS_MAX  256               /* at one storage node at a time */
#define REPAIR_SLOTS_MAX    8                 /* of one worker at a time */
#define REPAIR_LEASE_MS     3500              /* without a report */
#define REPAIR_LEASE_MS_MAX (15u * 60 * 1000) /* whatever is reported */
#define REPAIR_ASK_MS       2000              /* a leader without work answers after so long */

/* The fencing number of one attempt at one extent: a later attempt has a higher one, by term and then count. Zero: none. */
struct repair_lease {
    uint64_t term;  /* of the leader */
    uint64_t count; /* from 1 on */
};

static inline bool repair_lease_equal(struct repair_lease a, struct repair_lease b)
{
    return a.term == b.term && a.count == b.count;
}

static inline bool repair_lease_older(struct repair_lease a, struct repair_lease b)
{
    return a.term != b.term ? a.term < b.term : a.count < b.count;
}

/* ---- to storage nodes ---- */

/* [SHARD_LEND] as SHARD_OPEN, of a shard that takes cells by SHARD_FILL alone. It takes the place of one that is open under the same
 * name with an older lease or none; else EXISTS. SHARD_COMMIT and SHARD_ABORT end it, and a minute without cells does. */
struct node_shard_lend {
    struct repair_lease lease;
    struct node_id holder;
    struct slice open; /* an encoded node_shard_open */
};

/* [SHARD_FILL] as SHARD_WRITE. CONFLICT: the open shard is not lent to the caller under this lease. */
struct node_shard_fill {
    struct repair_lease lease;
    struct slice write; /* an encoded node_shard_write */
};

/* [SHARD_PERMIT] a storage node may read this extent's shards by SHARD_FETCH, until the place is given to another permit, and for
 * REPAIR_LEASE_MS_MAX at most. SHARD_FETCH has the messages of SHARD_READ; DENIED: without a permit. */
struct node_shard_permit {
    uint8_t place; /* the leader gives each lease its own place at this node */
    struct node_id holder;
    struct extent_id extent;
};

/* ---- between workers and the leader ---- */

/* [REPAIR_ASK] answered when there is work, by a repair_order, or after REPAIR_ASK_MS by nothing. */
struct repair_ask {
    uint8_t slots; /* orders that the caller takes at a time, those that it has among them */
    bool serves;   /* it is busy with clients */
};

struct repair_place {
    struct disk_id disk;
    struct node_id node;
    struct slice address; /* of the node; empty: it is not to be called */
    bool last;            /* read only where the others do not do */
};

struct repair_order {
    struct repair_lease lease;
    struct extent before, after; /* the record, as it is and as it shall be */
    uint32_t targets;            /* shards of `after` to be filled: they are lent */
    bool recode;                 /* all of them, in another code */
    bool no_clients;             /* neither the cluster nor a node of this extent is busy with clients */
    uint64_t bytes_per_second;   /* 0: no limit */
    uint32_t source_count, place_count;
    struct repair_place sources[CODE_SHARDS_MAX]; /* of `before`, by shard index */
    struct repair_place places[CODE_SHARDS_MAX];  /* of `after` */
};

/* [REPAIR_REPORT] once a second, and at the end. NOT_FOUND: the lease is over. */
struct repair_report {
    struct repair_lease lease;
    bool ended;
    bool slow;              /* the disks kept it waiting */
    uint8_t status;         /* enum errc, where it has ended */
    uint32_t lost, damaged; /* shards of `before` that were found so */
    uint64_t bytes_read, bytes_written;
};

/* For each message M: void M_encode(struct enc *, const struct M *) and
 * MUST_CHECK enum errc M_decode(struct slice, struct M *): CORRUPT unless the input is exactly one M. */
#define REPAIR_MESSAGES(X) X(node_shard_lend) X(node_shard_fill) X(node_shard_permit) X(repair_ask) X(repair_order) X(repair_report)
#define X(message)                                                                                                                         \
    void message##_encode(struct enc *enc, const struct message *in);                                                                      \
    MUST_CHECK enum errc message##_decode(struct slice bytes, struct message *ret);
REPAIR_MESSAGES(X)
#undef X

#endif
