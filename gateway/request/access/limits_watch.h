/*
 * limits_watch - once a second a gateway asks for the rates, the transforms, and whether there are quotas; and, while somebody with a rate
 * is served, it tells the other gateways what it wants of that rate and hears what they want.
 *
 * While the metadata service does not answer, what was known last holds.
 * Thread: config.executor (serial). Memory: borrows the gateway until it has stopped.
 */
#ifndef GATEWAY_REQUEST_ACCESS_LIMITS_WATCH_H
#define GATEWAY_REQUEST_ACCESS_LIMITS_WATCH_H

#include "common/base/env.h"
#include "common/base/id.h"

#define LIMITS_ROUND_MS 1000
#define LIMITS_SILENT_ROUNDS 3 /* a gateway whose word has not changed for so long has ended, and wants nothing */

struct gateway;

struct limits_watch_config {
    struct executor *executor;
    struct node_id node;                   /* of this process; zero: there is no other gateway */
    void (*rates_unreadable)(enum errc why); /* once, until they can be read again; may be NULL */
};

/* `looked` runs once, on the executor, when the first look is over, however it went. */
void limits_watch_start(struct gateway *gateway, const struct limits_watch_config *config, void (*looked)(void *data), void *data);
/* After `looked`. Waits for the question under way; also where it never started. */
void limits_watch_stop(struct gateway *gateway, void (*done)(void *data), void *data);

#endif
