#include "remote/bandwidth.h"

#include <time.h>

#define NS_PER_S      UINT64_C(1000000000)
#define SLEEP_NS_MAX  (NS_PER_S / 10)
#define PIECES_EACH_S 128 /* so that no thread waits long for its turn */

size_t bandwidth_wait(struct env *env, _Atomic uint64_t *paid_until_ns, uint64_t rate, const atomic_bool *stops, size_t wanted)
{
    if (rate == 0) {
        return wanted;
    }
    const size_t piece = rate > PIECES_EACH_S ? (size_t)(rate / PIECES_EACH_S) : 1;
    const size_t len = wanted < piece ? wanted : piece;
    uint64_t paid_ns = atomic_load(paid_until_ns), now_ns = env_now_ns(env), turn_ns;
    do {
        turn_ns = paid_ns + SLEEP_NS_MAX > now_ns ? paid_ns : now_ns - SLEEP_NS_MAX;
    } while (!atomic_compare_exchange_weak(paid_until_ns, &paid_ns, turn_ns + len * NS_PER_S / rate));
    for (; now_ns < turn_ns && !atomic_load(stops); now_ns = env_now_ns(env)) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = (long)(turn_ns - now_ns < SLEEP_NS_MAX ? turn_ns - now_ns : SLEEP_NS_MAX) }, NULL);
    }
    return len;
}
