#include "gateway/data/transfer_window.h"

#define ROUND_TRIP_NS_MIN UINT64_C(500000) /* the fixed windows cover 8 GB/s at this distance */
#define BUDGET_DIVISOR    8

void transfer_window_note(struct transfer_window *window, uint64_t bytes, uint64_t round_trip_ns, uint64_t now_ns)
{
    if (round_trip_ns < ROUND_TRIP_NS_MIN) {
        return;
    }
    if (window->period_began_ns == 0) { /* the first bytes have been under way for a round trip */
        window->period_began_ns = now_ns > round_trip_ns ? now_ns - round_trip_ns : 1;
    }
    window->period_bytes += bytes;
    const uint64_t period_ns = now_ns - window->period_began_ns;
    if (period_ns < round_trip_ns) {
        return;
    }
    const uint64_t measured_bytes = (uint64_t)(2.0 * (double)window->period_bytes * (double)round_trip_ns / (double)period_ns);
    const uint64_t kept_bytes = window->extra_bytes / 2; /* replies come in bursts, so one quiet period says little */
    const uint64_t extra_bytes = measured_bytes > kept_bytes ? measured_bytes : kept_bytes;
    *window = (struct transfer_window){
        .extra_bytes = extra_bytes < TRANSFER_EXTRA_BYTES_MAX ? extra_bytes : TRANSFER_EXTRA_BYTES_MAX,
        .period_began_ns = now_ns,
    };
}

bool transfer_window_allows(const struct transfer_window *window, uint64_t excess_bytes, struct data_budget *budget)
{
    return excess_bytes <= window->extra_bytes && excess_bytes <= budget->limit_bytes / BUDGET_DIVISOR &&
           data_budget_used(budget) < budget->limit_bytes / 2;
}
