#include "gateway/request/overload.h"

#include "common/base/assert.h"

#define NS_PER_MS UINT64_C(1000000)

void overload_init(struct overload *overload)
{
    *overload = (struct overload){ 0 };
    for (unsigned i = 0; i < OVERLOAD_KINDS; i++) {
        overload->queues[i].room = OVERLOAD_ROOM_MAX;
    }
}

static bool queue_has_room(struct overload_queue *queue, uint64_t now_ns)
{
    if (queue->waiting == 0 && now_ns - queue->began_ns >= OVERLOAD_CALM_MS * NS_PER_MS) {
        queue->answered = 0; /* what its last interval saw is long ago */
    }
    if (now_ns - queue->taken_ns >= OVERLOAD_TAKEN_MS * NS_PER_MS) {
        queue->taken_ns = now_ns;
        queue->taken = 0;
    }
    return queue->waiting + queue->taken < queue->room;
}

enum overload_kind overload_take(struct overload *overload, bool writes, uint64_t now_ns)
{
    unsigned count = writes ? OVERLOAD_KINDS : OVERLOAD_COMMANDS;
    for (unsigned i = 0; i < count; i++) {
        struct overload_queue *queue = &overload->queues[i];
        if (!queue_has_room(queue, now_ns)) {
            queue->refused_ns = now_ns;
            queue->refusing = true;
            return (enum overload_kind)i;
        }
    }
    for (unsigned i = 0; i < count; i++) {
        overload->queues[i].taken++;
    }
    return OVERLOAD_KINDS;
}

void overload_asked(struct overload *overload, enum overload_kind kind)
{
    struct overload_queue *queue = &overload->queues[kind];
    queue->waiting++;
    queue->taken -= queue->taken > 0; /* one that was taken earlier is not in it */
}

void overload_turned_away(struct overload *overload, enum overload_kind kind)
{
    ASSERT(overload->queues[kind].waiting > 0);
    overload->queues[kind].waiting--;
}

/* What the interval that ends now has shown. The one that is answered still counts as waiting. */
static void interval_judge(struct overload_queue *queue, uint64_t now_ns)
{
    uint64_t room = queue->room + queue->room / 4;
    if (queue->least_ns > OVERLOAD_STANDING_MS * NS_PER_MS && queue->waiting >= OVERLOAD_ROOM_MIN) {
        room = queue->answered * (uint64_t)OVERLOAD_DELAY_MS / ((now_ns - queue->began_ns) / NS_PER_MS);
    }
    room = room < OVERLOAD_ROOM_MIN ? OVERLOAD_ROOM_MIN : room;
    queue->room = room > OVERLOAD_ROOM_MAX ? OVERLOAD_ROOM_MAX : (uint32_t)room;
}

bool overload_answered(struct overload *overload, enum overload_kind kind, uint64_t asked_ns, uint64_t now_ns)
{
    struct overload_queue *queue = &overload->queues[kind];
    uint64_t delay_ns = now_ns - asked_ns;
    bool ends = queue->answered > 0 && now_ns - queue->began_ns >= OVERLOAD_INTERVAL_MS * NS_PER_MS;
    if (ends) {
        interval_judge(queue, now_ns);
    }
    if (ends || queue->answered == 0) {
        queue->began_ns = now_ns;
        queue->least_ns = UINT64_MAX;
        queue->answered = 0;
    }
    queue->least_ns = delay_ns < queue->least_ns ? delay_ns : queue->least_ns;
    queue->answered++;
    overload_turned_away(overload, kind);
    bool over = queue->refusing && now_ns - queue->refused_ns >= OVERLOAD_CALM_MS * NS_PER_MS;
    queue->refusing = queue->refusing && !over;
    return over;
}
