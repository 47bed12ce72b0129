/*
 * listing_turns - keeps one account's large listings from occupying the threads that read the metadata for all.
 *
 * An account that has received a large page within the last second runs only a few listings at a time, and its others wait in order.
 * That applies only while the gateway also serves another account, so a store with one account is never slowed down.
 * Thread: any, but each loop reports only its own requests.
 */
#ifndef GATEWAY_REQUEST_LISTING_TURNS_H
#define GATEWAY_REQUEST_LISTING_TURNS_H

#include "common/base/env.h"
#include "common/base/list.h"

struct listing_turns;
struct listing_queue;

struct listing_turn {
    struct task task; /* posted to `executor` when a turn that had to wait has come */
    struct executor *executor;
    struct listing_queue *queue; /* NULL: it is not counted */
    struct list link;
};

struct listing_turns *listing_turns_create(size_t loop_count);
void listing_turns_destroy(struct listing_turns *turns);

/* account: any name for it. For every request that has been authorized. */
void listing_turns_note_request(struct listing_turns *turns, unsigned loop_index, struct slice account, uint64_t now_ns);
void listing_turns_note_large_page(struct listing_turns *turns, struct slice account, uint64_t now_ns);

/* True: the listing may start now. */
bool listing_turn_take(struct listing_turns *turns, struct listing_turn *turn, struct slice account, uint64_t now_ns);
/* After the listing. Does nothing for a turn that was never taken. */
void listing_turn_end(struct listing_turns *turns, struct listing_turn *turn);

#endif
