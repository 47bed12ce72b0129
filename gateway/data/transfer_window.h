/*
 * transfer_window - how much more than its fixed window one upload or download may have in flight, because its nodes are far away.
 *
 * The addition is twice what the stream has lately moved in one round trip. It triples with each round trip while the window is the
 * limit, and stops growing when the client, a link or a disk is. The round trip is that of an empty link, so a queue adds nothing.
 * Thread: the stream's.
 */
#ifndef GATEWAY_DATA_TRANSFER_WINDOW_H
#define GATEWAY_DATA_TRANSFER_WINDOW_H

#include "gateway/data/data_budget.h"

#define TRANSFER_EXTRA_BYTES_MAX (UINT64_C(48) << 20)

struct transfer_window {
    uint64_t extra_bytes;
    uint64_t period_began_ns, period_bytes;
};

/* So many bytes have left the window. */
void transfer_window_note(struct transfer_window *window, uint64_t bytes, uint64_t round_trip_ns, uint64_t now_ns);
/* Whether the stream may hold so many bytes beyond its fixed window. Streams that grow and then stall can take only half of the budget. */
bool transfer_window_allows(const struct transfer_window *window, uint64_t excess_bytes, struct data_budget *budget);

#endif
