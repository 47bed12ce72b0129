/*
 * trade - what the holder of a duty does: it takes events to a target (courier.h), or versions to a remote (features/replication/bucket).
 *
 * Thread: the shop's executor.
 */
#ifndef FEATURES_JOURNAL_TRADE_H
#define FEATURES_JOURNAL_TRADE_H

#include "features/journal/duty_record.h"
#include "features/journal/journal_shop.h"
#include "gateway/events/target_list.h"

/* What there is to do for a target. Its owner replaces the list; the worker takes out of it what it has worked off. */
struct backlog {
    uint64_t *buckets; /* ascending; or whatever else its trade calls a place */
    size_t count;
    uint64_t edition;  /* grows when the list is replaced */
    uint64_t tests;    /* target.tests */
};

/* Unless the list is a newer one, which may know of changes that the worker has not seen. */
static inline void backlog_remove(struct backlog *backlog, uint64_t place, uint64_t edition)
{
    size_t kept = 0;
    for (size_t i = 0; i < backlog->count; i++) {
        backlog->buckets[kept] = backlog->buckets[i];
        kept += backlog->buckets[i] != place || backlog->edition != edition;
    }
    backlog->count = kept;
}

/* A worker borrows backlog and record, in which it says how it goes; told(data): something there should be known soon. */
struct trade_post {
    struct backlog *backlog;
    struct duty_record *record;
    void (*told)(void *data);
    void *data;
};

struct trade {
    const char *setting; /* its target_list */
    /* Is it a reader of one of them? Then of which, and its place in the backlog. */
    bool (*reads)(const struct meta_reader_row *row, struct slice *ret_name, uint64_t *ret_place);
    void *(*start)(struct journal_shop *shop, const struct target *target, const struct trade_post *post);
    void (*kick)(void *worker);                           /* the backlog has changed */
    void (*stop)(void *worker, void (*done)(void *data)); /* freed before done(post.data), which runs later */
};

#endif
