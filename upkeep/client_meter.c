#include "upkeep/client_meter.h"

#define SECOND_NS UINT64_C(1000000000)
#define UNIT_NS   (SECOND_NS / CLIENT_METER_LIGHT_PER_SECOND)
#define BURST_NS  SECOND_NS
#define AHEAD_NS  (4 * SECOND_NS)

bool client_meter_is_busy(struct client_meter *meter, uint64_t counter, uint64_t now_ns)
{
    const uint64_t units = counter > meter->counter ? counter - meter->counter : 0;
    const uint64_t room_ns = now_ns + AHEAD_NS - meter->drained_ns;
    meter->counter = counter;
    meter->drained_ns += units <= room_ns / UNIT_NS ? units * UNIT_NS : room_ns;
    if (meter->drained_ns < now_ns) {
        meter->drained_ns = now_ns;
    }
    return meter->drained_ns - now_ns > BURST_NS;
}
