/*
 * tier_owner - decides from a record at the remote whether another store with the same history uses a tier (README.md, "Ownership").
 *
 * A store notes each record in its metadata before it writes it. A record that it has not noted was therefore written by another store.
 * Bytes: docs/formats/tiering.md. Pure.
 */
#ifndef FEATURES_TIERING_TIER_OWNER_H
#define FEATURES_TIERING_TIER_OWNER_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define OWNER_RUNS_MAX  32      /* a PUT may arrive so many restarts late */
#define OWNER_SETTLE_MS 15000   /* in which a running copy reads the record, and contests it */
#define OWNER_RENEW_MS  3600000 /* a snapshot of a running store is out of date after this time */

struct owner_stamp {
    uint64_t run;    /* random, and not 0 */
    uint64_t serial; /* of the record within its run, from 1 */
};

/* At the remote. */
struct owner_record {
    struct owner_stamp stamp;
    uint64_t generation; /* rises when an operator chooses a store */
    bool is_contested;
    uint32_t place; /* names the history that has noted it; the caller sets it */
};

/* In the metadata. */
struct owner_history {
    uint64_t generation;
    bool is_contesting;
    unsigned count;
    struct owner_stamp stamps[OWNER_RUNS_MAX]; /* the highest of each run, the most recently used first */
};

/* In the leader's memory. It starts zeroed. */
struct owner_session {
    uint64_t run;
    uint64_t renew_ms;
    bool is_in_place; /* the remote has a record of this run, and deleting may begin at settled_ms */
    uint64_t settled_ms;
};

struct owner_view {
    const struct owner_record *record; /* NULL: there is none. It was read before the history */
    bool is_held;                      /* the store's deletions wait for the operator */
    uint64_t now_ms, random;
};

/* The caller holds deletions, stores the history, and writes the record, in this order. It stops at the first failure. */
struct owner_plan {
    bool holds, writes, may_delete;
    struct owner_record record;
};

struct owner_plan owner_plan_make(struct owner_history *history, struct owner_session *session, const struct owner_view *view);

void owner_record_encode(struct enc *out, const struct owner_record *record);
MUST_CHECK bool owner_record_decode(struct slice bytes, struct owner_record *ret);
void owner_history_encode(struct enc *out, const struct owner_history *history);
MUST_CHECK bool owner_history_decode(struct slice bytes, struct owner_history *ret); /* no bytes are an empty history */

#endif
