#include "features/identity/federation/issuer_keys.h"

#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/io/log.h"
#include "features/identity/federation/issuer_fetch.h"
#include "features/identity/federation/provider_turn.h"
#include "features/remote/http/service_health.h"

#include <pthread.h>

#define SETS_OF_ROOT 64
#define SETS_MAX (SETS_OF_ROOT + 64) /* those of tenants push none of root's out */
#define AWAY_SECONDS_MAX 86400u

struct key_set {
    uint8_t mark[SHA256_BYTES];      /* of the provider's id and settings: other settings, another set */
    unsigned users;
    bool is_fetching;
    uint64_t used_ns, tried_ns, fetched_ns; /* 0: never */
    json_t *keys;                    /* never changed, only replaced */
    struct error failure;            /* of the last try */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t fetch_ended = PTHREAD_COND_INITIALIZER;
static struct key_set sets[SETS_MAX];

static bool is_older(uint64_t then_ns, unsigned seconds)
{
    return then_ns == 0 || env_now_ns(env_real()) - then_ns >= seconds * UINT64_C(1000000000);
}

/* NULL: each is in use. */
static struct key_set *set_hold(const struct provider *provider)
{
    uint8_t mark[SHA256_BYTES];
    struct key_set *found = NULL, *oldest = NULL;
    hmac_sha256(provider->record->id, provider->record->text, mark);
    (void)pthread_mutex_lock(&lock);
    for (size_t i = provider->is_roots ? 0 : SETS_OF_ROOT; i < (provider->is_roots ? SETS_OF_ROOT : SETS_MAX); i++) {
        found = memcmp(sets[i].mark, mark, sizeof(mark)) == 0 ? &sets[i] : found;
        oldest = sets[i].users == 0 && (oldest == NULL || sets[i].used_ns < oldest->used_ns) ? &sets[i] : oldest;
    }
    if (found == NULL && oldest != NULL) {
        found = oldest;
        json_decref(found->keys);
        *found = (struct key_set){ .failure = ERROR_INIT };
        memcpy(found->mark, mark, sizeof(mark));
    }
    if (found != NULL) {
        found->users++;
        found->used_ns = env_now_ns(env_real());
    }
    (void)pthread_mutex_unlock(&lock);
    return found;
}

/* Under the lock, which it lets go meanwhile. */
static void set_fetch(struct key_set *set, const struct provider *provider)
{
    struct error e = ERROR_INIT;
    json_t *keys = NULL;
    set->is_fetching = true;
    (void)pthread_mutex_unlock(&lock);
    if (issuer_fetch(provider, &keys, &e) != ERRC_OK) {
        LOG_WARN(log_event("provider_unreachable"), log_slice("provider", provider->record->name), log_text("reason", e.text));
    }
    service_health_note("issuer", provider->record->name, e.code != ERRC_OK ? e.text : NULL);
    (void)pthread_mutex_lock(&lock);
    set->is_fetching = false;
    set->failure = e;
    set->tried_ns = env_now_ns(env_real());
    if (keys != NULL) {
        json_decref(set->keys);
        set->keys = keys;
        set->fetched_ns = set->tried_ns;
    }
    (void)pthread_cond_broadcast(&fetch_ended);
}

/* Makes the set as new as it may be. Who has keys that may do does not wait for another's fetch. */
static enum errc set_renew(struct key_set *set, const struct provider *provider, bool is_needed, struct error *e)
{
    const unsigned pause_s = provider_number(provider, "refetch-seconds");
    unsigned turn;
    (void)pthread_mutex_lock(&lock);
    const bool is_due = is_needed || is_older(set->fetched_ns, provider_number(provider, "keys-seconds"));
    const bool waits = set->is_fetching ? is_needed : is_due && is_older(set->tried_ns, pause_s);
    (void)pthread_mutex_unlock(&lock);
    if (!waits) {
        return ERRC_OK;
    }
    if (provider_turn_take(provider, &turn, e) != ERRC_OK) {
        return ERRC_LIMIT;
    }
    (void)pthread_mutex_lock(&lock);
    while (set->is_fetching && is_needed) {
        (void)pthread_cond_wait(&fetch_ended, &lock);
    }
    if (!set->is_fetching && is_older(set->tried_ns, pause_s)) {
        set_fetch(set, provider);
    }
    (void)pthread_mutex_unlock(&lock);
    provider_turn_end(turn);
    return ERRC_OK;
}

static enum errc set_verify(struct key_set *set, const struct jwt *jwt, struct error *e)
{
    (void)pthread_mutex_lock(&lock);
    json_t *keys = is_older(set->fetched_ns, AWAY_SECONDS_MAX) ? NULL : json_incref(set->keys);
    const struct error failure = set->failure;
    (void)pthread_mutex_unlock(&lock);
    const enum errc rc = jwt_verify(jwt, keys, e);
    json_decref(keys);
    if (rc != ERRC_OK && failure.code != ERRC_OK) { /* it may be signed with a key that we could not get */
        *e = failure;
        return ERRC_UNAVAILABLE;
    }
    return rc;
}

enum errc issuer_keys_verify(const struct provider *provider, const struct jwt *jwt, struct error *e)
{
    struct key_set *set = set_hold(provider);
    if (set == NULL) {
        return error_set(e, ERRC_LIMIT, "Too many calls are waiting for identity providers: try again");
    }
    (void)set_renew(set, provider, false, e); /* without a turn, the keys that there are may do */
    error_clear(e);
    enum errc rc = set_verify(set, jwt, e);
    if (rc != ERRC_OK) {
        error_clear(e);
        rc = set_renew(set, provider, true, e);
        rc = rc == ERRC_OK ? set_verify(set, jwt, e) : rc;
    }
    (void)pthread_mutex_lock(&lock);
    set->users--;
    (void)pthread_mutex_unlock(&lock);
    return rc;
}
