/*
 * tier_watch - the leader tests the remote of each class every ten seconds, for `cairn status` and /metrics.
 *
 * Each round also runs the copy guard, and has the bundles checked when that is due.
 * Thread: started and stopped by the main thread, and read by any. It works on a thread of its own. A NULL watch is fine everywhere.
 */
#ifndef SERVER_METRICS_TIER_WATCH_H
#define SERVER_METRICS_TIER_WATCH_H

#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"

struct server;
struct tier_watch;

enum tier_condition {
    TIER_WORKING,
    TIER_UNREADABLE,
    TIER_UNMARKED, /* the remote answers, but lacks the marker of features/tiering/tier_probe.h */
    TIER_UNWRITABLE,
    TIER_ENDANGERED, /* by a lifecycle rule at the remote */
};

struct tier_health {
    enum tier_condition condition;
    struct error error;
    struct error rules_doubt; /* see struct tier_bucket_traits */
    struct error owner_error; /* the ownership cannot be checked, which stops deletions */
};

struct tier_figures {
    struct meta_tier_total total;
    struct meta_tier_usage usage; /* of all buckets */
    uint64_t bad_bundles, is_held, may_delete; /* only for the metrics */
};

struct tier_watch *tier_watch_start(struct server *server); /* NULL where the process has no voter */
void tier_watch_stop(struct tier_watch *watch);             /* before fsck ends. The results can still be read */
void tier_watch_free(struct tier_watch *watch);
/* Begins a full test now. Not after the stop, like the next. */
void tier_watch_hurry(struct tier_watch *watch);
/* The operator has said that no copy of this store needs its remote data. */
void tier_watch_claim(struct tier_watch *watch);
/* A tier that has not been tested yet counts as working. */
struct tier_health tier_watch_health(struct tier_watch *watch, uint64_t tier);
/* Prometheus text; nothing where another voter leads. */
void tier_watch_write(struct tier_watch *watch, struct enc *out);

const char *tier_condition_name(enum tier_condition condition);
struct tier_figures tier_figures_of(const struct meta_tiers_reply *reply, const struct storage_class *class);

#endif
