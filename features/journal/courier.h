/*
 * courier - works off what waits for one target, while this process has its duty: a page of each bucket in turn.
 *
 *   IDLE -> ASKED (a page) -> SENT (carrier.h) -> ACKED -> IDLE, or where the target is away PAUSED -> IDLE
 *        -> SENT (an operator's test) -> IDLE
 *
 * Thread: the shop's executor.  Memory: one page.
 */
#ifndef FEATURES_JOURNAL_COURIER_H
#define FEATURES_JOURNAL_COURIER_H

#include "features/journal/trade.h"

extern const struct trade courier_trade;

#endif
