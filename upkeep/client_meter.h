/*
 * client_meter - tells a process that is busy with clients from one that is idle or lightly loaded.
 *
 * It watches a counter of work, whose unit is about one request or 1 MiB. A process is busy once it is a second's worth ahead of the
 * light rate, and stays so for at most three seconds after the work has stopped. No clock, no calls. It begins as zeros.
 */
#ifndef UPKEEP_CLIENT_METER_H
#define UPKEEP_CLIENT_METER_H

#include <stdbool.h>
#include <stdint.h>

#define CLIENT_METER_LIGHT_PER_SECOND 20

struct client_meter {
    uint64_t counter;
    uint64_t drained_ns; /* when the light rate would have finished the work seen so far */
};

bool client_meter_is_busy(struct client_meter *meter, uint64_t counter, uint64_t now_ns);

#endif
