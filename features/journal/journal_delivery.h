/*
 * journal_delivery - a gateway's share in taking events to their targets: knows the targets, and tells the duty of each what waits for it.
 *
 * It reads the list of targets once a second. While there are some it asks ten times a second whether a journal has changed, which
 * the metadata answer from memory if none has; with many readers less often.
 * Thread: the shop's executor.
 */
#ifndef FEATURES_JOURNAL_JOURNAL_DELIVERY_H
#define FEATURES_JOURNAL_JOURNAL_DELIVERY_H

#include "features/journal/journal_shop.h"

struct journal_delivery;

struct journal_delivery *journal_delivery_start(struct journal_shop *shop); /* borrows it */
/* Gives its duties back. Freed before done, which runs later. */
void journal_delivery_stop(struct journal_delivery *delivery, void (*done)(void *data), void *data);

#endif
