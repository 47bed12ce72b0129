#include "gateway/data/link_health.h"

#include "common/base/assert.h"

#define MS_NS           UINT64_C(1000000)
#define FIRST_PERIOD_NS (2000 * MS_NS)
#define PERIOD_NS_MAX   (45000 * MS_NS)
#define PERIOD_GROWTH   4
#define FORGET_NS       (60000 * MS_NS) /* after so long in good condition, a failure counts as the first */

#define WINDOW_NS         (1000 * MS_NS)
#define WINDOW_COUNT_MIN  3
#define LATE_NS           (60 * MS_NS) /* on top of a few round trips */
#define LATE_ROUND_TRIPS  4
#define SLOW_BYTES_PER_MS 4096 /* a link that carries more is busy, not slow: under full load, the queue always forms at some node */
#define QUEUE_NS_MAX      (2000 * MS_NS) /* unless the queue is this long */
#define QUICKER_FACTOR    4
#define IDLE_NS           (30000 * MS_NS)
#define QUICK_PROBE_NS    (500 * MS_NS)
#define PROBE_ROUND_TRIPS 16 /* TCP's slow start, there and back */

static void strike(struct link_health *health, uint64_t now_ns)
{
    if (health->condition == LINK_GOOD && now_ns - health->since_ns >= FORGET_NS) {
        health->strikes = 0;
    }
    uint64_t period_ns = FIRST_PERIOD_NS;
    for (unsigned i = 0; i < health->strikes && period_ns < PERIOD_NS_MAX; i++) {
        period_ns *= PERIOD_GROWTH;
    }
    health->strikes++;
    health->avoid_until_ns = now_ns + (period_ns < PERIOD_NS_MAX ? period_ns : PERIOD_NS_MAX);
}

static void condition_enter(struct link_health *health, enum link_condition condition, uint64_t now_ns)
{
    health->condition = condition;
    health->since_ns = now_ns;
    health->window = (struct link_window){ .count = 0 };
}

void link_health_fail(struct link_health *health, enum link_condition condition, uint64_t now_ns)
{
    ASSERT(condition == LINK_SLOW || condition >= LINK_STALLED);
    if (condition <= health->condition) {
        return;
    }
    if (health->condition == LINK_STALLED) { /* the same outage */
        health->condition = condition;
        return;
    }
    strike(health, now_ns);
    condition_enter(health, condition, now_ns);
}

static void least_transit_note(struct link_health *health, uint64_t transit_ns)
{
    if (health->least_transit_ns == 0 || transit_ns < health->least_transit_ns) {
        health->least_transit_ns = transit_ns;
    }
}

void link_health_answered(struct link_health *health, uint64_t transit_ns)
{
    least_transit_note(health, transit_ns);
    if (health->condition == LINK_UNREACHABLE) {
        health->condition = LINK_STALLED;
    }
}

static bool window_is_slow(const struct link_window *window, uint64_t now_ns)
{
    const uint64_t length_ns = now_ns - window->began_ns;
    const uint64_t busy_ns = window->transit_ns < length_ns ? window->transit_ns : length_ns;
    if (window->late_count < WINDOW_COUNT_MIN || 2 * window->late_count < window->count) {
        return false;
    }
    return window->bytes < busy_ns / MS_NS * SLOW_BYTES_PER_MS || window->transit_ns / window->count > QUEUE_NS_MAX;
}

bool link_health_transfer(struct link_health *health, uint64_t bytes, uint64_t transit_ns, uint64_t now_ns)
{
    struct link_window *window = &health->window;
    if (window->count++ == 0) {
        window->began_ns = now_ns;
    }
    window->bytes += bytes;
    window->transit_ns += transit_ns;
    window->late_count += transit_ns > LATE_NS + LATE_ROUND_TRIPS * health->least_transit_ns;
    if (bytes > 0) {
        least_transit_note(health, transit_ns);
    }
    health->usual_transit_ns = health->usual_transit_ns - health->usual_transit_ns / 4 + transit_ns / 4;
    health->last_transfer_ns = now_ns;
    if (now_ns - window->began_ns < WINDOW_NS || window->count < WINDOW_COUNT_MIN) {
        return false;
    }
    const bool is_slow = window_is_slow(window, now_ns);
    *window = (struct link_window){ .count = 0 };
    return is_slow && health->condition == LINK_GOOD;
}

int link_health_compare(const struct link_health *other, uint64_t usual_transit_ns, uint64_t now_ns)
{
    if (other->last_transfer_ns == 0 || now_ns > other->last_transfer_ns + IDLE_NS) {
        return 0;
    }
    return other->usual_transit_ns * QUICKER_FACTOR < usual_transit_ns ? 1 : -1;
}

void link_health_probed(struct link_health *health, uint64_t transit_ns, uint64_t now_ns)
{
    if (health->condition >= LINK_STALLED) {
        condition_enter(health, now_ns < health->avoid_until_ns ? LINK_PROBATION : LINK_GOOD, now_ns);
        return;
    }
    if (health->condition != LINK_SLOW) {
        return;
    }
    if (transit_ns > QUICK_PROBE_NS + PROBE_ROUND_TRIPS * health->least_transit_ns) {
        strike(health, now_ns);
    } else {
        condition_enter(health, LINK_GOOD, now_ns);
    }
}

bool link_health_tick(struct link_health *health, uint64_t now_ns)
{
    const bool period_is_over = now_ns >= health->avoid_until_ns;
    if (health->condition == LINK_PROBATION && period_is_over) {
        condition_enter(health, LINK_GOOD, now_ns);
    }
    return health->condition == LINK_STALLED || (health->condition == LINK_SLOW && period_is_over);
}
