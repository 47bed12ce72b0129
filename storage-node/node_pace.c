#include "storage-node/node_pace.h"

#define SLOW_NS          UINT64_C(250000000) /* a busy hard disk stays below this, even beside an idle SSD */
#define SLOW_FACTOR      4
#define SLOW_WINDOWS     3  /* the calls that one spin-up, or one pause of the process, has held up can end in two */
#define IDLE_WINDOWS_MAX 12 /* writes avoid a slow disk, so only forgetting lets it show that it has recovered */

void pace_note(struct disk_pace *pace, enum pace_kind kind, uint64_t took_ns)
{
    atomic_fetch_add_explicit(&pace->meters[kind].total_ns, took_ns, memory_order_relaxed);
    atomic_fetch_add_explicit(&pace->meters[kind].call_count, 1, memory_order_relaxed);
}

static void meter_read(struct pace_meter *meter)
{
    const uint64_t call_count = atomic_exchange(&meter->call_count, 0);
    if (call_count > 0) {
        meter->mean_ns = atomic_exchange(&meter->total_ns, 0) / call_count;
        meter->is_measured = true;
        meter->idle_windows = 0;
    } else if (meter->is_measured && ++meter->idle_windows >= IDLE_WINDOWS_MAX) {
        meter->is_measured = false;
        meter->slow_windows = 0;
    }
}

/* Against at least half of the other disks that were measured. Without any, a slow disk cannot be told from a busy one. */
static bool is_outlier(const struct pace_meter *meter, enum pace_kind kind, struct disk_pace *const *paces, unsigned count)
{
    if (meter->mean_ns <= SLOW_NS) {
        return false;
    }
    unsigned peers = 0, quicker = 0;
    for (unsigned i = 0; i < count; i++) {
        const struct pace_meter *peer = &paces[i]->meters[kind];
        if (peer != meter && peer->is_measured) {
            peers++;
            quicker += peer->mean_ns <= meter->mean_ns / SLOW_FACTOR;
        }
    }
    return peers > 0 && 2 * quicker >= peers;
}

void pace_window_end(struct disk_pace *const *paces, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        meter_read(&paces[i]->meters[PACE_READ]);
        meter_read(&paces[i]->meters[PACE_SYNC]);
    }
    for (unsigned i = 0; i < count; i++) {
        bool is_slow = false;
        for (enum pace_kind kind = PACE_READ; kind < PACE_KINDS; kind++) {
            struct pace_meter *meter = &paces[i]->meters[kind];
            if (meter->is_measured && meter->idle_windows == 0) {
                meter->slow_windows = is_outlier(meter, kind, paces, count) ? meter->slow_windows + 1 : 0;
            }
            is_slow = is_slow || meter->slow_windows >= SLOW_WINDOWS;
        }
        atomic_store(&paces[i]->is_slow, is_slow);
    }
}
