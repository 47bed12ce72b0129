/*
 * duty - the lease under which one process at a time delivers to a target: its row of kind DUTY, held through features/service/row_lease.h.
 *
 * The row is taken when something waits, and a worker runs while it is held. It is given back after a long time idle or failing.
 *
 * The lease spares repeats; nothing else rests on it. Whoever sends begins at a cursor that was acknowledged, and keeps each key's order.
 * Thread: the shop's executor.
 */
#ifndef FEATURES_JOURNAL_DUTY_H
#define FEATURES_JOURNAL_DUTY_H

#include "features/journal/journal_shop.h"
#include "gateway/events/target_list.h"

struct duty;

struct duty *duty_start(struct journal_shop *shop, const struct target *target); /* copies it */
const struct target *duty_target(const struct duty *duty);
void duty_tests(struct duty *duty, uint64_t tests);
/* The buckets in which something waits for it, ascending; takes the memory, which may be NULL. */
void duty_backlog(struct duty *duty, uint64_t *buckets, size_t count);
/* Freed before done, which runs later. */
void duty_stop(struct duty *duty, void (*done)(void *data), void *data);

#endif
