/*
 * courier - works off what waits for one target, while this process has its duty: a page of each bucket in turn.
 *
 *   IDLE -> ASKED (a page) -> SENT (carrier.h) -> ACKED -> IDLE, or where the target is away PAUSED -> IDLE
 *        -> SENT (an operator's test) -> IDLE
 *
 * Thread: the shop's executor.  Memory: one page.
 */
#ifndef JOURNAL_COURIER_H
#define JOURNAL_COURIER_H

#include "gateway/events/target_list.h"
#include "journal/duty_record.h"
#include "journal/journal_shop.h"

/* What there is to do for a target. Its owner replaces the list; the courier takes out of it what it has worked off. */
struct backlog {
    uint64_t *buckets; /* ascending */
    size_t count;
    uint64_t edition;  /* grows when the list is replaced */
    uint64_t tests;    /* target.tests */
};

struct courier;

/* Borrows backlog and record, in which it says how it goes; told(data): something there should be known soon. */
struct courier *courier_start(struct journal_shop *shop, const struct target *target, struct backlog *backlog, struct duty_record *record,
                              void (*told)(void *data), void *data);
void courier_kick(struct courier *courier); /* the backlog has changed */
/* Freed before done(data), which runs later. */
void courier_stop(struct courier *courier, void (*done)(void *data));

#endif
