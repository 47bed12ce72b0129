#include "features/identity/federation/bind_guard.h"

#include "common/base/digest.h"
#include "common/base/env.h"

#include <pthread.h>

#define REFUSALS_MAX 64 /* only root's account has directories */
#define PAUSE_NS     (BIND_GUARD_MINUTES * UINT64_C(60000000000))

struct refusal {
    uint8_t settings_hash[SHA256_BYTES];
    uint64_t retry_ns; /* 0: unused */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct refusal refusals[REFUSALS_MAX];

/* The provider's own entry, which replaces the oldest if it had none. */
static struct refusal *refusal_of(const struct provider *provider)
{
    struct refusal wanted = { .retry_ns = 0 }, *oldest = refusals;
    hmac_sha256(provider->record->id, provider->record->text, wanted.settings_hash);
    for (struct refusal *at = refusals; at < refusals + REFUSALS_MAX; at++) {
        if (memcmp(at->settings_hash, wanted.settings_hash, SHA256_BYTES) == 0) {
            return at;
        }
        if (at->retry_ns < oldest->retry_ns) {
            oldest = at;
        }
    }
    *oldest = wanted;
    return oldest;
}

bool bind_guard_admits(const struct provider *provider)
{
    const uint64_t now_ns = env_now_ns(env_real());
    (void)pthread_mutex_lock(&lock);
    struct refusal *refusal = refusal_of(provider);
    const bool admits = refusal->retry_ns <= now_ns;
    if (admits && refusal->retry_ns != 0) {
        refusal->retry_ns = now_ns + PAUSE_NS;
    }
    (void)pthread_mutex_unlock(&lock);
    return admits;
}

void bind_guard_note(const struct provider *provider, bool is_refused)
{
    (void)pthread_mutex_lock(&lock);
    refusal_of(provider)->retry_ns = is_refused ? env_now_ns(env_real()) + PAUSE_NS : 0;
    (void)pthread_mutex_unlock(&lock);
}
