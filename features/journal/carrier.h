/*
 * carrier - takes changes to one target: makes messages of them, and sends these on a thread of its own, which the target may hold up.
 *
 * Changes of one key leave in their order, the next only when the one before is taken.
 * Thread: the shop's executor; one load at a time.  Memory: a load borrows what it points to until `done`.
 */
#ifndef FEATURES_JOURNAL_CARRIER_H
#define FEATURES_JOURNAL_CARRIER_H

#include "features/journal/journal_shop.h"
#include "gateway/events/target_list.h"

struct carrier;

struct carrier_record {
    struct slice id, body;
};

struct carrier_load {
    const struct meta_changes_reply *page; /* NULL: audit records; without those an operator's test */
    const struct carrier_record *records;
    uint32_t record_count;                 /* at most TARGET_RUN_MAX */
    bool greets;                           /* the page's test message, instead of its changes */
    void (*done)(struct carrier_load *load);

    /* set before done */
    struct error error;                    /* as target_kind.send has it */
    uint32_t passed;                       /* so many changes or records, from the first on, need no more */
    uint32_t delivered;
};

/* A target that cannot be used, for its kind or its settings, fails each load. */
struct carrier *carrier_create(struct journal_shop *shop, const struct target *target);
unsigned carrier_tries(const struct carrier *carrier); /* target_kind.tries */
void carrier_send(struct carrier *carrier, struct carrier_load *load);
void carrier_hurry(struct carrier *carrier); /* the load under way ends soon, and all further ones */
/* No load is under way. Freed before done. */
void carrier_destroy(struct carrier *carrier, void (*done)(void *data), void *data);

#endif
