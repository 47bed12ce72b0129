#include "remote/bandwidth.h"

#include "remote/http/backoff.h"

#define NS_PER_S      UINT64_C(1000000000)
#define BURST_NS      (NS_PER_S / 10)
#define PIECES_EACH_S 128 /* so that no thread waits long for its turn */

size_t bandwidth_piece(uint64_t rate, size_t wanted)
{
    const size_t piece = rate > PIECES_EACH_S ? (size_t)(rate / PIECES_EACH_S) : 1;
    return rate == 0 || wanted < piece ? wanted : piece;
}

size_t bandwidth_wait(struct env *env, _Atomic uint64_t *paid_until_ns, uint64_t rate, const atomic_bool *stops, size_t wanted)
{
    if (rate == 0) {
        return wanted;
    }
    const size_t len = bandwidth_piece(rate, wanted);
    uint64_t paid_ns = atomic_load(paid_until_ns), now_ns = env_now_ns(env), turn_ns;
    do {
        turn_ns = paid_ns + BURST_NS > now_ns ? paid_ns : now_ns - BURST_NS;
    } while (!atomic_compare_exchange_weak(paid_until_ns, &paid_ns, turn_ns + len * NS_PER_S / rate));
    (void)backoff_sleep(env, turn_ns, stops, stops); /* the transfer notices a stop itself */
    return len;
}
