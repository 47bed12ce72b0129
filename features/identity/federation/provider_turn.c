#include "features/identity/federation/provider_turn.h"

#include "common/base/env.h"

#include <pthread.h>
#include <time.h>

#define TURNS (PROVIDER_TURNS_OF_ROOT + PROVIDER_TURNS_OF_TENANTS)
#define PATIENCE_NS 500000000 /* since the youngest of the turns in the way began */
#define ROUNDS_MAX 500
#define STEP_NS 2000000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    uint8_t provider_id[IDENTITY_ID_BYTES];
    uint64_t began_ns; /* 0: free */
} turns[TURNS];        /* root's first */

/* TURNS: none is to be had, and *ret_youngest_ns says when the last of those in the way began. */
static unsigned turn_find(const struct provider *provider, uint64_t *ret_youngest_ns)
{
    unsigned unused = TURNS, own = 0;
    uint64_t youngest_ns = 0, youngest_own_ns = 0;
    for (unsigned i = provider->is_roots ? 0 : PROVIDER_TURNS_OF_ROOT; i < (provider->is_roots ? PROVIDER_TURNS_OF_ROOT : TURNS); i++) {
        const uint64_t began_ns = turns[i].began_ns;
        const bool is_own = began_ns != 0 && memcmp(turns[i].provider_id, provider->record->id.data, IDENTITY_ID_BYTES) == 0;
        unused = began_ns == 0 ? i : unused;
        own += is_own ? 1 : 0;
        youngest_ns = began_ns > youngest_ns ? began_ns : youngest_ns;
        youngest_own_ns = is_own && began_ns > youngest_own_ns ? began_ns : youngest_own_ns;
    }
    *ret_youngest_ns = own >= PROVIDER_TURNS_MAX ? youngest_own_ns : youngest_ns;
    return own >= PROVIDER_TURNS_MAX ? TURNS : unused;
}

enum errc provider_turn_take(const struct provider *provider, unsigned *ret_turn, struct error *e)
{
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        uint64_t youngest_ns;
        (void)pthread_mutex_lock(&lock);
        const uint64_t now_ns = env_now_ns(env_real());
        const unsigned turn = turn_find(provider, &youngest_ns);
        if (turn < TURNS) {
            memcpy(turns[turn].provider_id, provider->record->id.data, IDENTITY_ID_BYTES);
            turns[turn].began_ns = now_ns;
        }
        (void)pthread_mutex_unlock(&lock);
        if (turn < TURNS) {
            *ret_turn = turn;
            return ERRC_OK;
        }
        if (now_ns - youngest_ns > PATIENCE_NS) {
            break;
        }
        (void)nanosleep(&(struct timespec){ .tv_nsec = STEP_NS }, NULL); /* woken early: it looks sooner */
    }
    return error_set(e, ERRC_LIMIT, "Too many calls are waiting for the identity provider: try again");
}

void provider_turn_end(unsigned turn)
{
    (void)pthread_mutex_lock(&lock);
    turns[turn].began_ns = 0;
    (void)pthread_mutex_unlock(&lock);
}
